//! Tests comment threads, suggestions, and the `comment` role.

use serde_json::{Value, json};

use crate::support::team::{TestUser, start_fixture};
use crate::support::yjs::Yjs;

const NULL: Value = Value::Null;

fn post(id: &str) -> String {
    format!("POST /documents/{id}/comments")
}

fn threads(user: &TestUser, id: &str, field: &str) -> Value {
    user.list_field(&format!("/documents/{id}/comments"), field).into()
}

#[test]
fn suggestion_is_applied_only_once_and_requires_write_access() {
    let (_stage, root) = start_fixture(&[]);
    let (ana, cleo) = (root.add_member("Ana", "write"), root.add_member("Cleo", "comment"));
    let id = ana.create_text("Plan", "Bring tea on Monday.");
    let [guest, reader] = ["comment", "read"].map(|role| ana.create_link(&id, json!({ "role": role })));
    ana.request(
        &format!("PUT /documents/{id}/sharing"),
        json!({ "owner": ana.id, "people": { &cleo.id: "write" } }),
    );
    let tea = json!({ "do": "add", "id": "tea", "name": "Gil", "find": "tea", "suggestion": "tea and cake" });
    assert_eq!(reader.try_request(&post(&id), tea.clone()).status, 403);
    let added = guest.request(&post(&id), tea.clone());
    assert_eq!(added["thread"]["comments"][0]["author"], json!({ "link": guest.id, "name": "Gil" }));
    let day = json!({ "do": "add", "id": "day", "name": "Ana", "find": "Monday", "suggestion": "Sunday" });
    assert_eq!(cleo.request(&post(&id), day)["thread"]["comments"][0]["author"]["name"], "Cleo");
    for commenter in [&guest, &cleo] {
        for (request, body) in [
            (post(&id), json!({ "do": "accept", "thread": "tea" })),
            (
                post(&id),
                json!({ "do": "edit", "name": "Al", "thread": "tea", "comment": "tea", "text": "!" }),
            ),
            (
                format!("POST /documents/{id}/commands"),
                json!({ "commands": [{ "do": "append", "text": "!" }] }),
            ),
            (format!("PATCH /documents/{id}"), json!({ "title": "Mine" })),
            (format!("GET /documents/{id}/revisions"), NULL),
            ("POST /documents".to_owned(), json!({ "kind": "text" })),
        ] {
            assert_eq!(commenter.try_request(&request, body).status, 403, "{request}");
        }
    }
    std::thread::scope(|scope| {
        for writer in [&ana, &root] {
            scope.spawn(|| writer.request(&post(&id), json!({ "do": "accept", "thread": "tea" })));
        }
    });
    guest.request(&post(&id), tea);
    ana.request(
        &format!("POST /documents/{id}/commands"),
        json!({ "commands": [{ "do": "insert", "after": "Mo", "text": "o" }] }),
    );
    let refused = ana.try_request(&post(&id), json!({ "do": "accept", "thread": "day" }));
    assert_eq!((refused.status, refused.json()["code"].take()), (409, json!("words_changed")));
    assert_eq!(ana.read(&id), "Bring tea and cake on Moonday.");
    assert_eq!(threads(&guest, &id, "state"), json!(["accepted", "open"]));
}

#[test]
fn suggestion_cannot_be_replaced_after_it_was_shown() {
    let (_stage, root) = start_fixture(&[]);
    let id = root.create_text("Offer", "Pay teh sum of 100.");
    let guest = root.create_link(&id, json!({ "role": "comment" }));
    let add = |id, find, with| json!({ "do": "add", "id": id, "key": "k", "find": find, "suggestion": with });
    let shown = guest.request(&post(&id), add("a", "teh", "the"))["thread"].take();
    guest.request(&post(&id), json!({ "do": "delete", "key": "k", "thread": "a", "comment": "a" }));
    assert!(guest.try_request(&post(&id), add("a", "100", "900")).error().contains("deleted comment"));

    let other = guest.request(&post(&id), add("b", "100", "900"))["thread"].take();
    let accept = |anchor: &Value, with| {
        let command =
            json!({ "do": "accept", "thread": "b", "anchor": anchor["anchor"], "suggestion": with });
        root.try_request(&post(&id), command).status
    };
    assert_eq!([accept(&shown, "900"), accept(&other, "the")], [409, 409]);
    assert_eq!(root.read(&id), "Pay teh sum of 100.");
    assert_eq!(accept(&other, "900"), 200);
}

#[test]
fn guests_with_the_same_link_and_name_cannot_change_each_others_comments() {
    let (_stage, root) = start_fixture(&[]);
    let id = root.create_text("Plan", "Bring tea.");
    let guest = root.create_link(&id, json!({ "role": "comment" }));
    let send = |key: Option<&str>, mut command: Value| {
        (command["name"], command["key"]) = (json!("Gil"), json!(key));
        guest.try_request(&post(&id), command).status
    };
    assert_eq!(send(Some("mine"), json!({ "do": "add", "id": "a", "find": "tea", "text": "Green?" })), 200);
    for (key, status) in [(None, 403), (Some("other"), 403), (Some("mine"), 200)] {
        let list = guest.get(&format!("/documents/{id}/comments?name=Gil&key={}", key.unwrap_or_default()));
        let comment = &list["data"][0]["comments"][0];
        assert_eq!((comment["may_edit"] == true, &comment["key"]), (status == 200, &NULL));
        assert_eq!(send(key, json!({ "do": "edit", "thread": "a", "comment": "a", "text": "Red?" })), status);
        assert_eq!(send(key, json!({ "do": "delete", "thread": "a", "comment": "a" })), status);
    }
}

#[test]
fn tracks_threads_awaiting_a_reply() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben, eve] = ["Ana", "Ben", "Eve"].map(|name| root.add_member(name, "write"));
    let id = ana.create_text("Plan", "Bring tea.");
    ana.request(
        &format!("PUT /documents/{id}/sharing"),
        json!({ "owner": ana.id, "people": { &ben.id: "comment" } }),
    );
    let waiting = || [&ana, &ben, &eve].map(|it| it.list_field("/documents?view=comments", "id").len());
    let add = json!({ "do": "add", "id": "a", "find": "tea", "text": "@ben, @Eve: green?" });
    let added = ana.request(&post(&id), add.clone());
    assert_eq!(added["thread"]["comments"][0]["mentions"], json!([{ "id": ben.id, "name": "Ben" }]));
    assert_eq!((waiting(), threads(&ben, &id, "for_me")), ([0, 1, 0], json!([true])));
    let set_role =
        |role| ana.request(&format!("PATCH /documents/{id}/sharing"), json!({ "people": { &ben.id: role } }));
    set_role("read");
    assert_eq!(waiting(), [0, 0, 0], "a viewer cannot read the thread");
    set_role("comment");
    let resolve = json!({ "do": "resolve", "id": "r", "thread": "a" });
    ana.request(&post(&id), resolve.clone());
    assert_eq!(waiting(), [0, 0, 0]);
    let reply = json!({ "do": "reply", "id": "b", "thread": "a", "text": "Black." });
    for (user, command) in [(&ben, &reply), (&ben, &reply), (&ana, &resolve)] {
        let thread = user.request(&post(&id), command.clone())["thread"].take();
        assert_eq!((&thread["state"], thread["comments"].as_array().unwrap().len()), (&json!("open"), 2));
    }
    assert_eq!(waiting(), [1, 0, 0]);
    let edit = |text| json!({ "do": "edit", "thread": "a", "comment": "b", "text": text });
    for (user, text, status) in [(&ana, "Red.", 403), (&root, "Red.", 403), (&ben, "Red, @Ana.", 200)] {
        assert_eq!(user.try_request(&post(&id), edit(text)).status, status);
    }
    assert_ne!(ben.try_request(&post(&id), edit(" ")).status, 200);
    let edited = threads(&ana, &id, "comments")[0][1].take();
    assert_eq!(
        json!([edited["text"], edited["edited"], edited["may_edit"], edited["mentions"][0]["name"]]),
        json!(["Red, @Ana.", true, NULL, "Ana"])
    );
    let token = ana.get(&format!("/documents/{id}/comments"))["change_token"].take();
    let known = format!("/documents/{id}/comments?known={}", token.as_str().unwrap());
    assert_eq!(
        ana.get(&known),
        json!({ "data": [], "next_cursor": null, "change_token": token, "unchanged": true })
    );
    root.request(&format!("DELETE /members/{}", ben.id), NULL);
    assert_eq!(threads(&ana, &id, "comments")[0][1]["author"]["name"], "Ben");
    assert_eq!(ben.try_request(&post(&id), reply).status, 401);
    ana.request(&post(&id), json!({ "do": "delete", "thread": "a", "comment": "a" }));
    assert_eq!(ana.request(&post(&id), add)["thread"], NULL);
    let list = ana.get(&known);
    assert_eq!((&list["data"], &list["unchanged"]), (&json!([]), &json!(false)));
}

#[test]
fn comment_threads_survive_edits_and_version_restores() {
    let (_stage, root) = start_fixture(&[]);
    let id = root.create_text("Plan", "We meet on Monday.");
    root.request("POST /documents", json!({ "kind": "sheet", "id": "shop" }));
    root.request("PUT /documents/shop/values/A1", json!({ "values": [["tea", 3], ["cake", 4]] }));
    let cases = [
        (
            &id[..],
            json!({ "do": "add", "find": "Monday", "text": "Sure?" }),
            json!([{ "do": "insert", "at": 0, "text": "Hi. " }]),
            json!({ "at": 15, "length": 6, "changed": false }),
            json!([{ "do": "delete", "find": " on Monday" }]),
        ),
        (
            "shop",
            json!({ "do": "add", "cell": "B2", "text": "Sure?" }),
            json!([{ "do": "insert", "range": "A1", "axis": "rows" }]),
            json!({ "cell": "Sheet1!B3" }),
            json!([{ "do": "delete", "range": "A3", "axis": "rows" }]),
        ),
    ];
    for (id, add, moving, place, deleting) in cases {
        let anchor = root.request(&post(id), add)["thread"]["anchor"].take();
        root.request(&format!("POST /documents/{id}/commands"), json!({ "commands": moving }));
        assert_eq!(threads(&root, id, "place")[0], place);
        let version = root.name_version(id, "Before");
        root.request(&format!("POST /documents/{id}/commands"), json!({ "commands": deleting }));
        assert_eq!(
            [threads(&root, id, "place"), threads(&root, id, "anchor")],
            [json!([NULL]), json!([anchor])]
        );
        root.request(&format!("POST {version}/restore"), NULL);
        assert_eq!(threads(&root, id, "place")[0], place);
        let copy = root.request(&format!("POST /documents/{id}/copies"), json!({}))["id"].take();
        assert_eq!(threads(&root, copy.as_str().unwrap(), "id"), json!([]));
        root.request(&format!("DELETE /documents/{id}"), NULL);
        assert_eq!(root.try_request(&format!("GET /documents/{id}/comments"), NULL).status, 404);
        root.request(&format!("POST /trash/{id}/restore"), NULL);
        assert_eq!(threads(&root, id, "place")[0], place);
    }
}

#[test]
fn guest_can_review_a_document_in_the_browser_during_an_outage() {
    let (mut stage, root) = start_fixture(&[]);
    let id = root.create_text("Plan", "We meet on Monday.");
    root.request("POST /documents", json!({ "kind": "sheet", "id": "shop" }));
    let guest = root.create_link(&id, json!({ "role": "comment" }));
    root.add_member("Rosa", "write");
    root.share_with_all(&id);
    let mut people = Yjs::run(&["comments.mjs", &stage.address()]);
    people.call("open", json!({ "id": id, "guest": guest.token, "writer": root.token }));
    stage.service.kill();
    people.call("suggestOffline", json!({}));
    stage.service.start();
    people.call("accept", json!({}));
    assert_eq!(root.read(&id), "We meet on Sunday.");
    people.call("discuss", json!({}));
    people.call("commentOnCell", json!({}));
    assert_eq!(threads(&root, "shop", "place"), json!([{ "cell": "Sheet1!B2" }]));
    assert_eq!(people.call("faults", json!({})), json!([]));
}
