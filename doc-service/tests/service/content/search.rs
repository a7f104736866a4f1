//! Tests search, list views, folders and copying documents.

use rustidocs_runtime::testing::wait;
use serde_json::{Value, json};

use crate::support::team::{TestUser, start_fixture};

const NULL: Value = Value::Null;

fn titles(user: &TestUser, query: &str) -> Vec<Value> {
    user.list_field(&format!("/documents?{query}"), "documents", "title")
}

#[test]
fn search_ignores_word_order_and_respects_permissions() {
    let (mut stage, root) = start_fixture(&[]);
    let (ana, ben) = (root.add_member("Ana", "write"), root.add_member("Ben", "write"));
    let id = ana.create_text("Minutes", "> The **budget** of the [café](https://example.org) was approved.");
    root.request("POST /documents", json!({ "kind": "sheet", "id": "shop", "title": "Shop" }));
    root.request("PUT /documents/shop/values/A1", json!({ "values": [["Budget, \"final\"", null, 3]] }));
    wait::until("both documents are found", || titles(&ana, "search=budget") == ["Shop", "Minutes"]);
    assert_eq!(titles(&ben, "search=budget"), ["Shop"]);
    assert_eq!(ben.get("/documents?search=budget")["documents"][0]["excerpt"], "Budget, \"final\" · 3");
    let found = ana.get("/documents?search=approv+CAFE+minutes")["documents"].take();
    assert_eq!(
        [&found[0]["excerpt"], &found[0]["changed_by"]],
        ["The budget of the café was approved.", "Ana"]
    );

    ana.request(
        &format!("POST /documents/{id}/edits"),
        json!([{ "do": "replace", "find": "budget", "with": "menu" }]),
    );
    wait::until("the new word is found", || titles(&ana, "search=menu") == ["Minutes"]);
    root.request("DELETE /documents/shop", NULL);
    assert_eq!(titles(&ana, "search=budget"), [NULL; 0]);
    stage.service.kill();
    stage.service.start();
    assert_eq!(titles(&ana, "search=menu"), ["Minutes"]);
}

#[test]
fn document_list_views_are_specific_to_each_user() {
    let (_stage, root) = start_fixture(&[]);
    let (ana, ben) = (root.add_member("Ana", "write"), root.add_member("Ben", "write"));
    let (plan, diary) = (ana.create_text("Plan", "one"), ana.create_text("Diary", "two"));
    ana.request(&format!("PUT /sharing/{plan}"), json!({ "owner": ana.id, "people": { &ben.id: "read" } }));
    ana.request(&format!("PATCH /documents/{plan}"), json!({ "folder": "Projects/2026" }));
    ana.request(&format!("PUT /stars/{diary}"), NULL);
    ben.request(&format!("PUT /recent/{plan}"), NULL);
    for (query, of_ana, of_ben) in [
        ("view=starred", json!(["Diary"]), json!([])),
        ("view=recent", json!([]), json!(["Plan"])),
        ("view=shared", json!([]), json!(["Plan"])),
        ("folder=Projects", json!(["Plan"]), json!(["Plan"])),
        ("folder=Pro", json!([]), json!([])),
    ] {
        assert_eq!(json!([titles(&ana, query), titles(&ben, query)]), json!([of_ana, of_ben]), "{query}");
    }
    let copy = ben.request(&format!("POST /copies/{plan}"), json!({ "title": "Mine" }))["id"]
        .as_str()
        .unwrap()
        .to_owned();
    ben.append(&copy, " more");
    assert_eq!([ben.read(&copy), ben.read(&plan)], ["one more", "one"]);
    assert_eq!(titles(&ana, "").len(), 2);
}
