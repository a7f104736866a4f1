//! Tests `--keep-history` and `--keep-trash` on documents that were last edited long ago.

use std::path::Path;
use std::process::Command;

use rustidocs_runtime::testing::{BlockingConnection, Service, TestDir, binary, ports, wait};
use rustidocs_runtime::time::now_ms;
use serde_json::{Value, json};

use super::clock::fake_time_env;
use crate::support::team::TestUser;
use crate::support::tokens::write_keys;

/// Sends a command to the node of a data directory.
fn call_node(data: &Path, port: u16, command: &[&str]) {
    let settings = std::fs::read_to_string(data.join("node.conf")).unwrap();
    let password = settings.lines().find_map(|line| line.strip_prefix("requirepass ")).unwrap();
    let mut node = BlockingConnection::connect(port);
    node.call(&["AUTH", password]);
    assert!(node.call(command).as_error().is_none());
}

/// Restarts a service, and waits until it has uploaded, expired and counted all histories.
pub(super) fn restart_and_review(service: &mut Service, env: &[String]) {
    service.terminate();
    service.start_with_env(env);
    wait::until("the last start was followed by a review", || {
        let log = service.process().unwrap().log();
        log.rsplit("Ready to accept connections on").next().unwrap().contains("reviewed the history")
    });
}

#[test]
fn old_versions_and_trash_expire_without_being_opened() {
    let directory = TestDir::new("retention");
    let port = ports::free_port();
    let keys = write_keys(directory.path());
    let options = [&keys[0], &keys[1], "--log", "info,doc_service=debug"];
    let mut service = Service::start_standalone(directory.path(), port, &options);
    let root = TestUser::admin(&service);
    let ana = root.add_member("Ana", "write");
    // The trash clock would take hours to follow these jumps.
    let set_trash_clock = |time_ms: u64| {
        call_node(directory.path(), port, &["SET", "docs:trash-clock", &time_ms.to_string()]);
    };
    let usage = || root.get(&format!("/members/{}/usage", ana.id))["storage_bytes"].as_u64().unwrap();

    // Ten days ago, Ana wrote and removed a draft, and deleted a document.
    let mut past = fake_time_env();
    past.push("FAKETIME=-10d".into());
    restart_and_review(&mut service, &past);
    set_trash_clock(now_ms() - 10 * 86_400_000);
    let plan = ana.create_text("Plan", "one");
    let named = ana.name_version(&plan, "First");
    let draft: String = (0..4_000_u64).map(|number| format!("{:x} ", number.pow(5) % 999_983)).collect();
    ana.append(&plan, &draft);
    let replace = json!([{ "do": "replace", "find": draft, "with": " two" }]);
    ana.request(&format!("POST /documents/{plan}/commands"), json!({ "commands": replace }));
    let gone = ana.create_text("Gone", "text");
    ana.request(&format!("DELETE /documents/{gone}"), Value::Null);
    root.request("POST /documents", json!({ "kind": "sheet", "id": "shop" }));
    root.request("PUT /documents/shop/values/A1", json!({ "values": [["tea", 3]] }));
    let prices = root.name_version("shop", "Prices");
    root.request("PUT /documents/shop/values/B1", json!({ "values": [[4]] }));
    let revisions = format!("/documents/{plan}/revisions");

    // By default, everything is still there today.
    restart_and_review(&mut service, &[]);
    set_trash_clock(now_ms());
    restart_and_review(&mut service, &[]);
    assert_eq!(ana.list_field(&revisions, "reason"), ["time", "before_deletion", "named"]);
    assert_eq!(ana.list_field("/trash", "title"), ["Gone"]);
    let old = ana.list_field(&revisions, "revision").remove(1);

    // Earlier releases did not record the size of a history.
    call_node(directory.path(), port, &["HDEL", &format!("doc:{{{plan}}}:meta"), "history_bytes"]);
    restart_and_review(&mut service, &[]);
    let before = usage();

    restart_and_review(&mut service, &["RUSTIDOCS_KEEP_HISTORY=7d".into(), "RUSTIDOCS_KEEP_TRASH=7d".into()]);
    wait::until("the trash is empty", || ana.list_field("/trash", "title").is_empty());
    assert!(usage() + 10_000 < before, "{} {before}", usage());
    assert_eq!(ana.list_field(&revisions, "reason"), ["start", "named"]);
    assert_eq!(ana.status(&format!("GET {revisions}/{}", old.as_str().unwrap()), Value::Null), 404);
    assert_eq!([ana.get(&format!("{named}?as=text")), ana.read(&plan)], ["one", "one two"]);

    assert_eq!(root.list_field("/documents/shop/revisions", "reason"), ["start", "named"]);
    assert_eq!(root.get(&format!("{prices}?as=csv")), "tea,3\n");
    let base = prices.rsplit('/').next().unwrap();
    let changes = root.get(&format!("/documents/shop/revisions/current/changes?base={base}"));
    let cell = &changes["sheets"][0]["rows"][0]["cells"][1];
    assert_eq!([&cell[0]["text"], &cell[1]["text"]], ["3", "4"], "{changes}");

    let mut backup = Command::new(binary::workspace_binary(binary::SERVER));
    backup.arg("backup").arg(directory.path().join("backup.zip")).arg("--data").arg(directory.path());
    let backup = backup.output().unwrap();
    assert!(backup.status.success(), "{backup:?}");

    // Comparing, reverting and restoring work across the expired edits.
    let delete = json!([{ "do": "delete", "find": "two" }]);
    let base = named.rsplit('/').next().unwrap();
    let changes = ana.get(&format!("{revisions}/current/changes?base={base}"));
    let runs = changes["runs"].as_array().unwrap().iter();
    let runs: Vec<_> = runs.map(|run| [&run["change"], &run["text"]]).collect();
    assert_eq!(json!(runs), json!([["kept", "one"], ["added", " two"]]));
    ana.request(&format!("POST /documents/{plan}/commands"), json!({ "commands": delete }));
    let revert = json!({ "author": { "id": ana.id }, "since": "1970-01-01T00:00:00Z" });
    ana.request(&format!("POST /documents/{plan}/revert"), revert);
    assert_eq!(ana.read(&plan), "one two");
    ana.request(&format!("POST {named}/restore"), Value::Null);
    assert_eq!(ana.read(&plan), "one");
}
