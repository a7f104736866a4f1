//! Search, views, folders and copies.

use rustidocs_runtime::testing::wait;
use serde_json::{Value, json};

use crate::support::team::{User, stage};

const NULL: Value = Value::Null;

fn titles(user: &User, query: &str) -> Vec<Value> {
    user.lists(&format!("/documents?{query}"), "documents", "title")
}

#[test]
fn a_search_finds_words_in_any_order_and_only_what_the_person_may_read() {
    let (mut stage, root) = stage(&[]);
    let (ana, ben) = (root.welcomes("Ana", "write"), root.welcomes("Ben", "write"));
    let id = ana.writes("Minutes", "The budget of the café was approved.");
    root.does("POST /documents", json!({ "kind": "sheet", "id": "shop", "title": "Shop" }));
    root.does("PUT /documents/shop/values/A1", json!({ "values": [["Budget", 3]] }));
    wait::until("both are found", || titles(&ana, "search=budget") == ["Shop", "Minutes"]);
    assert_eq!(titles(&ben, "search=budget"), ["Shop"]);
    let found = ana.gets("/documents?search=approv+CAFE+minutes")["documents"].take();
    assert_eq!(
        [&found[0]["excerpt"], &found[0]["changed_by"]],
        ["The budget of the café was approved.", "Ana"]
    );

    ana.does(
        &format!("POST /documents/{id}/edits"),
        json!([{ "do": "replace", "find": "budget", "with": "menu" }]),
    );
    wait::until("the new word is found", || titles(&ana, "search=menu") == ["Minutes"]);
    root.does("DELETE /documents/shop", NULL);
    assert_eq!(titles(&ana, "search=budget"), [NULL; 0]);
    stage.service.kill();
    stage.service.start();
    assert_eq!(titles(&ana, "search=menu"), ["Minutes"]);
}

#[test]
fn each_person_has_their_own_views_and_a_copy_is_theirs() {
    let (_stage, root) = stage(&[]);
    let (ana, ben) = (root.welcomes("Ana", "write"), root.welcomes("Ben", "write"));
    let (plan, diary) = (ana.writes("Plan", "one"), ana.writes("Diary", "two"));
    ana.does(&format!("PUT /sharing/{plan}"), json!({ "owner": ana.id, "people": { &ben.id: "read" } }));
    ana.does(&format!("PATCH /documents/{plan}"), json!({ "folder": "Projects/2026" }));
    ana.does(&format!("PUT /stars/{diary}"), NULL);
    ben.does(&format!("PUT /recent/{plan}"), NULL);
    for (query, of_ana, of_ben) in [
        ("view=starred", json!(["Diary"]), json!([])),
        ("view=recent", json!([]), json!(["Plan"])),
        ("view=shared", json!([]), json!(["Plan"])),
        ("folder=Projects", json!(["Plan"]), json!(["Plan"])),
        ("folder=Pro", json!([]), json!([])),
    ] {
        assert_eq!(json!([titles(&ana, query), titles(&ben, query)]), json!([of_ana, of_ben]), "{query}");
    }
    let copy = ben.does(&format!("POST /copies/{plan}"), json!({ "title": "Mine" }))["id"]
        .as_str()
        .unwrap()
        .to_owned();
    ben.appends(&copy, " more");
    assert_eq!([ben.reads(&copy), ben.reads(&plan)], ["one more", "one"]);
    assert_eq!(titles(&ana, "").len(), 2);
}
