//! Tests that a restore recovers everything that is intact, and lists the rest.

use std::fs;
use std::io::Cursor;

use rustidocs_runtime::testing::{Service, TestDir, binary, ports};
use serde_json::json;
use zip::ZipArchive;

use super::{NULL, run, run_subcommand};
use crate::support::team::{TestUser, start_fixture};

/// Flips a bit in the first entry with each prefix, and in the zip directory. Returns the entries' names.
fn damage(file: &str, prefixes: &[&str]) -> Vec<String> {
    let mut bytes = fs::read(file).unwrap();
    let mut zip = ZipArchive::new(Cursor::new(bytes.clone())).unwrap();
    let mut damaged = Vec::new();
    for prefix in prefixes {
        let name = zip.file_names().flatten().find(|name| name.starts_with(prefix)).unwrap().into_owned();
        // This bit is part of the deflate block type. Some other bits are padding.
        bytes[zip.by_name(&name).unwrap().data_start().unwrap() as usize] ^= 2;
        damaged.push(name);
    }
    bytes[zip.central_directory_start() as usize] ^= 1;
    fs::write(file, bytes).unwrap();
    damaged
}

/// Runs a restore that must report errors. Returns its output, and a service with the restored data.
fn restore_with_errors(file: &str, data: &TestDir) -> (String, Service) {
    let service = Service::start_standalone(data.path(), ports::free_port(), &[]);
    let (is_done, printed) = run(binary::SERVER, &["restore", file, "--data", data.path().to_str().unwrap()]);
    assert!(!is_done, "{printed}");
    (printed, service)
}

#[test]
fn damaged_entries_are_listed_and_all_others_are_restored() {
    let (old, user) = start_fixture(&[]);
    for id in ["a", "b", "c", "d"] {
        user.request("POST /documents", json!({ "kind": "text", "id": id }));
        user.append(id, "one");
    }
    let named = user.name_version("a", "First");
    user.append("a", " two");
    user.request("POST /documents/a/comments", json!({ "do": "add", "find": "two", "text": "Why?" }));
    user.request("DELETE /documents/c", NULL);
    user.request("DELETE /documents/d", NULL);
    let file = old.cluster.dir().path().join("all.zip").display().to_string();
    run_subcommand(&old, &["backup", &file]);
    let prefixes = ["backup.json", "chain.json", "audit.json", "documents/1/comments", "objects/trash/"];
    let damaged = damage(&file, &prefixes);

    let data = TestDir::new("damaged-archive");
    let (printed, service) = restore_with_errors(&file, &data);
    for name in damaged {
        assert!(printed.contains(&format!("{name} is damaged")), "{name}: {printed}");
    }
    let user = TestUser::admin(&service);
    assert_eq!(user.get(&format!("{named}?as=text")), "one");
    user.request("POST /trash/d/restore", NULL);
    assert_eq!(["a", "b", "d"].map(|id| user.read(id)), ["one two", "one", "one"]);
}

#[test]
fn incremental_backup_is_restored_even_if_an_earlier_archive_is_lost() {
    let (old, user) = start_fixture(&[]);
    let path = |name| old.cluster.dir().path().join(name).display().to_string();
    user.request(&format!("DELETE /documents/{}", user.create_text("Gone", "one")), NULL);
    run_subcommand(&old, &["backup", &path("1.zip")]);
    let added = user.create_text("Added", "two");
    run_subcommand(&old, &["backup", &path("2.zip"), "--since", &path("1.zip")]);
    fs::remove_file(path("1.zip")).unwrap();

    let data = TestDir::new("lost-archive");
    let (printed, service) = restore_with_errors(&path("2.zip"), &data);
    assert!(printed.contains("skipped object trash/") && printed.contains("it is in 1.zip"), "{printed}");
    assert_eq!(TestUser::admin(&service).read(&added), "two");
}
