//! What guests can see, and the team's rules for their links.

use std::io::{Cursor, read_to_string};

use serde_json::{Value, json};
use zip::ZipArchive;

use crate::support::browser::Browser;
use crate::support::http::download;
use crate::support::team::start_fixture;
use crate::support::tokens::{seconds_from_now, unix_seconds};

const NULL: Value = Value::Null;

#[test]
fn link_never_allows_sharing_or_deleting() {
    let (_stage, root) = start_fixture(&[]);
    let id = root.create_text("Plan", "text");
    let guest = root.create_link(&id, json!({ "role": "write" }));
    let admin = json!({ "role": "admin" });
    assert_eq!(root.status(&format!("POST /documents/{id}/links"), admin.clone()), 400);
    assert_eq!(root.status(&format!("PATCH /documents/{id}/links/{}", guest.id), admin), 400);
}

#[tokio::test(flavor = "multi_thread")]
async fn turning_links_off_disconnects_guests_until_they_are_allowed_again() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let id = ana.create_text("Plan", "text");
    let guest = ana.create_link(&id, json!({ "role": "read" }));
    let mut socket = guest.open(&id).await;
    let forbidden = json!({ "allowed": false, "max_days": null });
    assert_eq!([ana.status("PUT /link-policy", forbidden.clone()), ana.status("GET /links", NULL)], [403; 2]);

    root.request("PUT /link-policy", forbidden);
    assert_eq!(socket.wait_closed().await.code, 4403);
    assert_eq!(guest.role(&id), NULL);
    assert_eq!(ana.status(&format!("POST /documents/{id}/links"), json!({ "role": "read" })), 403);
    assert_eq!(root.list_field("/links", "title"), ["Plan"]);

    root.request("PUT /link-policy", json!({ "allowed": true, "max_days": null }));
    assert_eq!(guest.role(&id), "read");
}

#[test]
fn limit_on_the_lifetime_applies_to_new_and_existing_links() {
    let (_stage, root) = start_fixture(&[]);
    let id = root.create_text("Plan", "text");
    root.create_link(&id, json!({ "role": "read" }));
    root.request("PUT /link-policy", json!({ "allowed": true, "max_days": 7 }));
    root.create_link(&id, json!({ "role": "read" }));

    let too_long = json!({ "role": "read", "expires_in": "8d" });
    assert_eq!(root.status(&format!("POST /documents/{id}/links"), too_long), 400);
    let expiries = root.list_field("/links", "expires");
    assert_eq!(expiries.len(), 2);
    let in_a_week = seconds_from_now(6 * 86_400)..=seconds_from_now(7 * 86_400);
    assert!(expiries.iter().all(|time| in_a_week.contains(&unix_seconds(time))), "{expiries:?}");
}

#[test]
fn viewer_gets_no_comments() {
    let (stage, root) = start_fixture(&[]);
    let id = root.create_text("Offer", "The price is 500.");
    let comment = json!({ "do": "add", "find": "500", "text": "We could go down to 400." });
    root.request(&format!("POST /documents/{id}/comments"), comment);

    for (role, can_read) in [("read", false), ("comment", true)] {
        let guest = root.create_link(&id, json!({ "role": role }));
        let list = guest.try_request(&format!("GET /documents/{id}/comments"), NULL);
        assert_eq!(list.body.contains("400."), can_read, "{role}: {list:?}");
        let docx = download(&stage.address(), &format!("/documents/{id}/content?as=docx"), &guest.token);
        let mut docx = ZipArchive::new(Cursor::new(docx)).unwrap();
        let comments = read_to_string(docx.by_name("word/comments.xml").unwrap()).unwrap();
        assert_eq!(comments.contains("400."), can_read, "{role}");
    }
}

#[test]
fn share_warns_about_hidden_text() {
    let (_stage, root) = start_fixture(&[]);
    let id = root.create_text("Offer", "The price is 500, and `%%` is code.");
    let has_hidden = || root.get(&format!("/documents/{id}/links"))["has_hidden"].take();
    assert_eq!(has_hidden(), false);
    root.append(&id, " %%We could go down to 400.%%");
    assert_eq!(has_hidden(), true);
}

#[test]
fn share_warns_that_embeds_need_access_to_their_spreadsheet() {
    let (_stage, root) = start_fixture(&[]);
    let id = root.create_text("Report", "[Only a link](/documents/sales/values/A1)");
    let has_embeds = || root.get(&format!("/documents/{id}/links"))["has_embeds"].take();
    assert_eq!(has_embeds(), false);
    root.append(&id, "\n\n![Sales](/documents/sales/values/A1)");
    assert_eq!(has_embeds(), true);
}

#[tokio::test(flavor = "multi_thread")]
async fn guest_is_marked_in_notes_and_cannot_replace_those_of_a_member() {
    let (stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let created = ana.request("POST /documents", json!({ "kind": "sheet" }));
    let id = created["id"].as_str().unwrap();
    let script = ana.create_link(id, json!({ "role": "write", "name": "Ana" }));
    for (user, text) in [(&ana, "member"), (&script, "script")] {
        let note = json!({ "do": "note", "cell": "A1", "text": text });
        user.request(&format!("POST /documents/{id}/commands"), json!({ "commands": [note] }));
    }

    let guest = ana.create_link(id, json!({ "role": "write" }));
    let mut browser = Browser::open(&stage.address(), &format!("{id}?token={}", guest.token), "Ben").await;
    browser.perform(json!({ "do": "note", "cell": [0, 0], "text": "browser" })).await;
    let notes = |browser: &Browser| json!(browser.latest.get("cell_notes")).to_string();
    browser.wait("the new note", |browser| notes(browser).contains("browser")).await;
    for line in ["Ana: member", "Ana (guest): script", "Ben (guest): browser"] {
        assert!(notes(&browser).contains(line), "{}", notes(&browser));
    }
}
