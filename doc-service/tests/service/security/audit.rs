//! The audit log as evidence.

use rustidocs_runtime::testing::wait;
use serde_json::{Value, json};

use crate::support::http::send;
use crate::support::team::{TestUser, start_fixture};

/// Creates a document that has no entries in the log yet.
fn create_unopened(owner: &TestUser) -> String {
    let created = owner.request("POST /documents", json!({ "kind": "text", "content": "Salaries" }));
    created["id"].as_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn reader_cannot_flood_the_log_which_can_be_filtered_and_exported() {
    let (stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let (id, other) = (ana.create_text("=Pay", "text"), ana.create_text("Other", "text"));
    let guest = ana.create_link(&id, json!({ "role": "read" }));
    let _tabs = (guest.open(&id).await, ana.open(&other).await);
    root.request("POST /webhooks", json!({ "url": "http://127.0.0.1:1/secret" }));
    for number in 0..100 {
        let (bearer, from) = (format!("Bearer {}", guest.token), format!("10.0.0.{number}"));
        let headers = [("authorization", &bearer[..]), ("x-forwarded-for", &from)];
        assert_eq!(
            send(&stage.address(), "GET", &format!("/documents/{id}/content?as=text"), &headers, None).status,
            200
        );
    }
    let actions = |query: &str| root.list_field(&format!("/audit?{query}"), "action");
    wait::until("the opening is recorded", || actions(&format!("document={other}")) == ["opened"; 2]);
    let by_guest = actions(&format!("user={}&document={id}", guest.id));
    assert_eq!((by_guest.len(), by_guest.last()), (21, Some(&json!("opened"))));
    assert!(actions("").contains(&json!("added_webhook")));

    let csv = root.try_request("GET /audit/export", Value::Null).body;
    assert!(
        csv.contains(r#""exported","80","#) && csv.contains("\"'=Pay") && !csv.contains("secret"),
        "{csv}"
    );
    assert_eq!(csv.lines().filter(|line| line.starts_with('"')).count(), actions("").len());
}

#[test]
fn every_way_to_read_a_document_is_recorded_but_its_title_is_not() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    for (path, expected) in [
        ("content", "exported"),
        ("content?as=json", "exported"),
        ("comments", "opened"),
        ("revisions", "opened"),
        ("references", "opened"),
        ("roots", "opened"),
    ] {
        let id = create_unopened(&ana);
        let actions = || root.list_field(&format!("/audit?document={id}"), "action");
        ana.get(&format!("/documents/{id}"));
        ana.get(&format!("/documents/{id}/access"));
        assert_eq!(ana.status(&format!("GET /documents/{id}/{path}"), Value::Null), 200, "{path}");
        wait::until(path, || actions() == [expected]);
    }
}

#[test]
fn edits_and_comments_count_as_opening_because_their_responses_can_quote_the_document() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    for (path, body) in [
        ("comments", json!({ "do": "add", "find": "Salaries", "text": "Sure?" })),
        ("commands", json!({ "commands": [{ "do": "replace", "find": "Bonus", "with": "" }] })),
    ] {
        let id = create_unopened(&ana);
        ana.status(&format!("POST /documents/{id}/{path}"), body);
        wait::until(path, || root.list_field(&format!("/audit?document={id}"), "action") == ["opened"]);
    }
}

#[test]
fn request_that_changes_nothing_leaves_no_entry() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let group = root.request("POST /groups", json!({ "name": "Finance" }))["id"].take();
    let before = root.list_field("/audit", "action");
    root.request(&format!("DELETE /groups/{}/members/{}", group.as_str().unwrap(), ana.id), Value::Null);
    root.request(&format!("DELETE /members/{}/sessions/unknown", ana.id), Value::Null);
    assert_eq!(root.list_field("/audit", "action"), before);
}

#[test]
fn move_that_would_change_access_is_recorded_as_denied() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, eve] = ["Ana", "Eve"].map(|name| root.add_member(name, "write"));
    let id = create_unopened(&ana);
    ana.share_with_all(&id);
    let own = json!({ "folder_id": eve.create_folder("Mine", "private") });
    assert_eq!(eve.status(&format!("PATCH /documents/{id}"), own), 403);
    let actions = || root.list_field(&format!("/audit?user={}&document={id}", eve.id), "action");
    wait::until("the denial is recorded", || actions().contains(&json!("denied")));
}

#[test]
fn only_changes_that_succeed_are_recorded_and_the_trash_records_denials() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, eve] = ["Ana", "Eve"].map(|name| root.add_member(name, "write"));
    let id = create_unopened(&ana);
    let actions = || root.list_field(&format!("/audit?document={id}"), "action");
    let share_with_stranger = json!({ "people": { "nobody": "read" } });
    assert!(ana.status(&format!("PATCH /documents/{id}/sharing"), share_with_stranger) >= 400);
    ana.request(&format!("DELETE /documents/{id}"), Value::Null);
    ana.request(&format!("POST /trash/{id}/restore"), Value::Null);
    ana.request(&format!("DELETE /documents/{id}"), Value::Null);
    assert_eq!(actions(), ["deleted", "restored", "deleted"]);

    assert_eq!(eve.status(&format!("DELETE /trash/{id}"), Value::Null), 404);
    wait::until("the denial is recorded", || actions().contains(&json!("denied")));
}

#[test]
fn denials_are_recorded_but_cannot_flood_the_log() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, eve] = ["Ana", "Eve"].map(|name| root.add_member(name, "write"));
    let id = ana.create_text("Salaries", "text");
    assert_eq!(eve.status(&format!("GET /documents/{id}"), Value::Null), 403);
    let actions = |query: &str| root.list_field(&format!("/audit?user={}{query}", eve.id), "action");
    wait::until("the denial is recorded", || actions(&format!("&document={id}")) == ["denied"]);

    for number in 0..100 {
        assert_eq!(eve.status(&format!("GET /documents/guess-{number}"), Value::Null), 403);
    }
    assert!(actions("").len() < 30, "{:?}", actions(""));
}

#[test]
fn repeated_denials_are_counted_for_their_own_action_and_document() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, eve] = ["Ana", "Eve"].map(|name| root.add_member(name, "write"));
    let ids = ["Salaries", "Reviews"].map(|title| ana.create_text(title, "text"));
    for (id, tries) in ids.iter().zip([3, 2]) {
        for _ in 0..tries {
            assert_eq!(eve.status(&format!("GET /documents/{id}"), Value::Null), 403);
        }
    }

    for (id, repeats) in ids.iter().zip([2, 1]) {
        let export = format!("GET /audit/export?user={}&document={id}", eve.id);
        let csv = root.try_request(&export, Value::Null).body;
        assert!(csv.contains(&format!(r#""denied","{repeats}","#)), "{csv}");
    }
}
