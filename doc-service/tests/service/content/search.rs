//! Tests search, list views, folders and copying documents.

use rustidocs_runtime::testing::{TestDir, wait};
use serde_json::{Value, json};
use sha1::{Digest, Sha1};

use crate::support::fixture::ServiceFixture;
use crate::support::team::{TestUser, start_fixture};

const NULL: Value = Value::Null;

fn titles(user: &TestUser, query: &str) -> Vec<Value> {
    user.list_field(&format!("/documents?{query}"), "title")
}

#[test]
fn search_ignores_word_order_and_respects_permissions() {
    let (mut stage, root) = start_fixture(&[]);
    let (ana, ben) = (root.add_member("Ana", "write"), root.add_member("Ben", "write"));
    let id = ana.create_text("Minutes", "> The **budget** of the [café](https://example.org) was approved.");
    root.request("POST /documents", json!({ "kind": "sheet", "id": "shop", "title": "Shop" }));
    root.share_with_all("shop");
    root.request("PUT /documents/shop/values/A1", json!({ "values": [["Budget, \"final\"", null, 3]] }));
    wait::until("both documents are found", || titles(&ana, "search=budget") == ["Shop", "Minutes"]);
    assert_eq!(titles(&ben, "search=budget"), ["Shop"]);
    assert_eq!(ben.get("/documents?search=budget")["data"][0]["excerpt"], "Budget, \"final\" · 3");
    let found = ana.get("/documents?search=approv+CAFE+minutes")["data"].take();
    assert_eq!(
        [&found[0]["excerpt"], &found[0]["changed_by"]],
        ["The budget of the café was approved.", "Ana"]
    );

    ana.request(
        &format!("POST /documents/{id}/commands"),
        json!({ "commands": [{ "do": "replace", "find": "budget", "with": "menu" }] }),
    );
    wait::until("the new word is found", || titles(&ana, "search=menu") == ["Minutes"]);
    root.request("DELETE /documents/shop", NULL);
    assert_eq!(titles(&ana, "search=budget"), [NULL; 0]);
    stage.service.kill();
    stage.service.start();
    assert_eq!(titles(&ana, "search=menu"), ["Minutes"]);
}

#[test]
fn search_finds_the_words_that_are_shown() {
    let (_stage, root) = start_fixture(&[]);
    root.create_text("Air", "---\ntags: smog\n---\nCO<sub>2</sub> in [Łódź](https://example.org) %%secret%%");
    wait::until("the document is found", || titles(&root, "search=co2+lodz+smog") == ["Air"]);
    assert_eq!(root.get("/documents?search=lodz")["data"][0]["excerpt"], "CO2 in Łódź");
    for markup in ["sub", "example", "secret"] {
        assert_eq!(titles(&root, &format!("search={markup}")), [NULL; 0], "{markup}");
    }
}

/// Runs a command directly on the cluster.
fn call(stage: &ServiceFixture, command: &str) {
    let argv: Vec<_> = command.split(' ').collect();
    assert!(stage.cluster.node(stage.cluster.owner_of(argv[1])).connect().call(&argv).as_error().is_none());
}

/// Writes a snapshot as the service does, so that it does not count as an edit.
fn store_snapshot(stage: &ServiceFixture, id: &str, text: &str) {
    let digest = base16ct::lower::encode_string(&Sha1::digest(text));
    call(stage, &format!("HSET doc:{{{id}}}:meta snapshot {digest} snapshot_bytes {}", text.len()));
    call(stage, &format!("SET doc:{{{id}}} {text}"));
}

fn store_document(stage: &ServiceFixture, id: &str, time: u64, text: &str) {
    call(stage, &format!("HSET doc:{{{id}}}:meta created 1 modified {time}"));
    store_snapshot(stage, id, text);
    call(stage, &format!("ZADD docs:{{default}} {time} {id}"));
}

#[test]
fn index_on_disk_catches_up_after_a_restart_and_is_only_used_with_its_cluster() {
    let directory = TestDir::new("index");
    let options = ["--index", directory.path().to_str().unwrap()];
    let is_on_disk = |id: &str| {
        let files = std::fs::read_dir(directory.path().join("text-index")).unwrap().flatten();
        files.flat_map(|it| std::fs::read(it.path())).any(|it| String::from_utf8_lossy(&it).contains(id))
    };
    let (mut stage, root) = start_fixture(&options);
    // The list must be long enough to be compared in parts.
    let others: String = (1..600).map(|time| format!(" {time} other-{time}")).collect();
    call(&stage, &format!("ZADD docs:{{default}}{others}"));
    for (id, time) in [("kept", 300), ("edited", 200), ("doomed", 100)] {
        store_document(&stage, id, time, "tea");
    }
    assert_eq!(titles(&root, "search=tea"), ["kept", "edited", "doomed"]);
    assert!(is_on_disk("doomed"));

    stage.service.kill();
    call(&stage, "DEL doc:{doomed} doc:{doomed}:meta");
    call(&stage, "ZREM docs:{default} doomed");
    store_document(&stage, "edited", rustidocs_runtime::time::now_ms(), "cake");
    store_snapshot(&stage, "kept", "unread");
    stage.service.start();
    wait::until("the document is erased without a search", || !is_on_disk("doomed"));
    assert_eq!(titles(&root, "search=cake"), ["edited"]);
    assert_eq!(titles(&root, "search=tea"), ["kept"], "unchanged documents should not be read again");

    stage.service.kill();
    let (other, root) = start_fixture(&options);
    store_document(&other, "kept", 300, "milk");
    assert_eq!(titles(&root, "search=milk"), ["kept"]);
    assert!(!is_on_disk("edited"));
}

#[test]
fn pages_are_filled_when_candidates_are_rejected() {
    let (stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    (1..=4).for_each(|time| store_document(&stage, &format!("plan-{time}"), time, "tea"));
    call(&stage, "HSET doc:{plan-4}:meta quarantined 1");
    let first = ana.get("/documents?limit=1");
    assert_eq!(first["data"][0]["title"], "plan-3");
    assert_eq!(
        titles(&ana, &format!("limit=1&cursor={}", first["next_cursor"].as_str().unwrap())),
        ["plan-2"]
    );
}

#[test]
fn document_list_views_are_specific_to_each_user() {
    let (_stage, root) = start_fixture(&[]);
    let (ana, ben) = (root.add_member("Ana", "write"), root.add_member("Ben", "write"));
    let (plan, diary) = (ana.create_text("Plan", "one"), ana.create_text("Diary", "two"));
    ana.request(
        &format!("PUT /documents/{plan}/sharing"),
        json!({ "owner": ana.id, "people": { &ben.id: "read" } }),
    );
    ana.request(&format!("PATCH /documents/{plan}"), json!({ "folder": "Projects/2026" }));
    ana.request(&format!("PUT /documents/{diary}/star"), NULL);
    ben.request(&format!("PUT /documents/{plan}/recent"), NULL);
    let projects = ana.list_field("/folders", "id").remove(0);
    for (query, of_ana, of_ben) in [
        ("view=starred", json!(["Diary"]), json!([])),
        ("view=recent", json!([]), json!(["Plan"])),
        ("view=shared", json!([]), json!(["Plan"])),
        (&format!("folder_id={}", projects.as_str().unwrap()), json!(["Plan"]), json!(["Plan"])),
        ("folder_id=unknown", json!([]), json!([])),
    ] {
        assert_eq!(json!([titles(&ana, query), titles(&ben, query)]), json!([of_ana, of_ben]), "{query}");
    }
    let copy = ben.request(&format!("POST /documents/{plan}/copies"), json!({ "title": "Mine" }))["id"]
        .as_str()
        .unwrap()
        .to_owned();
    ben.append(&copy, " more");
    assert_eq!([ben.read(&copy), ben.read(&plan)], ["one more", "one"]);
    assert_eq!(titles(&ana, "").len(), 2);
}
