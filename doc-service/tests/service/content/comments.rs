//! Threads, suggestions, and the role `comment`.

use serde_json::{Value, json};

use crate::support::team::{User, stage};
use crate::support::yjs::Yjs;

const NULL: Value = Value::Null;

fn post(id: &str) -> String {
    format!("POST /documents/{id}/comments")
}

fn threads(user: &User, id: &str, field: &str) -> Value {
    user.lists(&format!("/documents/{id}/comments"), "threads", field).into()
}

#[test]
fn a_commenter_suggests_and_only_a_writer_changes_the_text_once() {
    let (_stage, root) = stage(&[]);
    let (ana, cleo) = (root.welcomes("Ana", "write"), root.welcomes("Cleo", "comment"));
    let id = ana.writes("Plan", "Bring tea on Monday.");
    let [guest, reader] = ["comment", "read"].map(|role| ana.links(&id, json!({ "role": role })));
    ana.does(&format!("PUT /sharing/{id}"), json!({ "owner": ana.id, "people": { &cleo.id: "write" } }));
    let tea = json!({ "do": "add", "id": "tea", "name": "Gil", "find": "tea", "suggestion": "tea and cake" });
    assert_eq!(reader.tries(&post(&id), tea.clone()).status, 403);
    let added = guest.does(&post(&id), tea.clone());
    assert_eq!(added["thread"]["comments"][0]["author"], json!({ "link": guest.id, "name": "Gil" }));
    let day = json!({ "do": "add", "id": "day", "name": "Ana", "find": "Monday", "suggestion": "Sunday" });
    assert_eq!(cleo.does(&post(&id), day)["thread"]["comments"][0]["author"]["name"], "Cleo");
    for commenter in [&guest, &cleo] {
        for (request, body) in [
            (post(&id), json!({ "do": "accept", "thread": "tea" })),
            (format!("POST /documents/{id}/edits"), json!([{ "do": "append", "text": "!" }])),
            (format!("PATCH /documents/{id}"), json!({ "title": "Mine" })),
            (format!("GET /documents/{id}/versions"), NULL),
            ("POST /documents".to_owned(), json!({ "kind": "text" })),
        ] {
            assert_eq!(commenter.tries(&request, body).status, 403, "{request}");
        }
    }
    std::thread::scope(|scope| {
        for writer in [&ana, &root] {
            scope.spawn(|| writer.does(&post(&id), json!({ "do": "accept", "thread": "tea" })));
        }
    });
    guest.does(&post(&id), tea);
    ana.does(&format!("POST /documents/{id}/edits"), json!([{ "do": "insert", "after": "Mo", "text": "o" }]));
    let refused = ana.tries(&post(&id), json!({ "do": "accept", "thread": "day" }));
    assert_eq!((refused.status, refused.json()["code"].take()), (409, json!("words_changed")));
    assert_eq!(ana.reads(&id), "Bring tea and cake on Moonday.");
    assert_eq!(threads(&reader, &id, "state"), json!(["accepted", "open"]));
}

#[test]
fn a_thread_waits_for_those_who_should_answer_and_a_repeated_command_changes_nothing() {
    let (_stage, root) = stage(&[]);
    let [ana, ben, eve] = ["Ana", "Ben", "Eve"].map(|name| root.welcomes(name, "write"));
    let id = ana.writes("Plan", "Bring tea.");
    ana.does(&format!("PUT /sharing/{id}"), json!({ "owner": ana.id, "people": { &ben.id: "comment" } }));
    let waiting =
        || [&ana, &ben, &eve].map(|it| it.lists("/documents?view=comments", "documents", "id").len());
    let add = json!({ "do": "add", "id": "a", "find": "tea", "text": "@ben, @Eve: green?" });
    let added = ana.does(&post(&id), add.clone());
    assert_eq!(added["thread"]["comments"][0]["mentions"], json!([{ "id": ben.id, "name": "Ben" }]));
    assert_eq!((waiting(), threads(&ben, &id, "for_me")), ([0, 1, 0], json!([true])));
    let resolve = json!({ "do": "resolve", "id": "r", "thread": "a" });
    ana.does(&post(&id), resolve.clone());
    assert_eq!(waiting(), [0, 0, 0]);
    let reply = json!({ "do": "reply", "id": "b", "thread": "a", "text": "Black." });
    for (user, command) in [(&ben, &reply), (&ben, &reply), (&ana, &resolve)] {
        let thread = user.does(&post(&id), command.clone())["thread"].take();
        assert_eq!((&thread["state"], thread["comments"].as_array().unwrap().len()), (&json!("open"), 2));
    }
    assert_eq!(waiting(), [1, 0, 0]);
    let revision = ana.gets(&format!("/documents/{id}/comments"))["revision"].take();
    let known = format!("/documents/{id}/comments?known={}", revision.as_str().unwrap());
    assert_eq!(ana.gets(&known)["threads"], NULL);
    root.does(&format!("DELETE /members/{}", ben.id), NULL);
    assert_eq!(threads(&ana, &id, "comments")[0][1]["author"]["name"], "Ben");
    assert_eq!(ben.tries(&post(&id), reply).status, 401);
    ana.does(&post(&id), json!({ "do": "delete", "thread": "a", "comment": "a" }));
    assert_eq!(ana.does(&post(&id), add)["thread"], NULL);
    assert_eq!(ana.gets(&known)["threads"], json!([]));
}

#[test]
fn threads_outlast_their_words_a_restored_version_and_the_trash_but_are_not_copied() {
    let (_stage, root) = stage(&[]);
    let id = root.writes("Plan", "We meet on Monday.");
    root.does("POST /documents", json!({ "kind": "sheet", "id": "shop" }));
    root.does("PUT /documents/shop/values/A1", json!({ "values": [["tea", 3], ["cake", 4]] }));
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
        let anchor = root.does(&post(id), add)["thread"]["anchor"].take();
        root.does(&format!("POST /documents/{id}/edits"), moving);
        assert_eq!(threads(&root, id, "place")[0], place);
        let version = root.names(id, "Before");
        root.does(&format!("POST /documents/{id}/edits"), deleting);
        assert_eq!(
            [threads(&root, id, "place"), threads(&root, id, "anchor")],
            [json!([NULL]), json!([anchor])]
        );
        root.does(&format!("POST {version}/restore"), NULL);
        assert_eq!(threads(&root, id, "place")[0], place);
        let copy = root.does(&format!("POST /copies/{id}"), json!({}))["id"].take();
        assert_eq!(threads(&root, copy.as_str().unwrap(), "id"), json!([]));
        root.does(&format!("DELETE /documents/{id}"), NULL);
        assert_eq!(root.tries(&format!("GET /documents/{id}/comments"), NULL).status, 404);
        root.does(&format!("POST /trash/{id}/restore"), NULL);
        assert_eq!(threads(&root, id, "place")[0], place);
    }
}

#[test]
fn a_guest_reviews_in_the_browser_also_while_the_service_is_away() {
    let (mut stage, root) = stage(&[]);
    let id = root.writes("Plan", "We meet on Monday.");
    root.does("POST /documents", json!({ "kind": "sheet", "id": "shop" }));
    let guest = root.links(&id, json!({ "role": "comment" }));
    let mut people = Yjs::run(&["comments.mjs", &stage.address()]);
    people.ask("open", json!({ "id": id, "guest": guest.token, "writer": root.token }));
    stage.service.kill();
    people.ask("suggestOffline", json!({}));
    stage.service.start();
    people.ask("accept", json!({}));
    assert_eq!(root.reads(&id), "We meet on Sunday.");
    people.ask("commentOnCell", json!({}));
    assert_eq!(threads(&root, "shop", "place"), json!([{ "cell": "Sheet1!B2" }]));
    assert_eq!(people.ask("faults", json!({})), json!([]));
}
