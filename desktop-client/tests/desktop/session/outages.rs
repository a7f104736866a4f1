//! Editing while the service is unavailable.

use desktop_client::session::Server;
use desktop_client::session::journal::Folder;
use rustidocs_document::Kind;
use rustidocs_sheet::Axis;
use rustidocs_sheet::document::genesis::FIRST_SHEET;

use super::Client;
use crate::OFFLINE;
use crate::backend::Backend;

#[test]
fn offline_edits_merge_when_the_service_is_back() {
    let mut backend = Backend::new();
    let [mut ana, mut ben] = ["Ana", "Ben"].map(|user| Client::text(&backend, user, "notes"));
    ana.wait_saved();
    ana.insert(0, "one");
    ben.wait_text("one");
    ana.wait_saved();
    backend.service.kill();
    ana.wait_banner(OFFLINE);
    ben.wait_banner(OFFLINE);
    ana.insert(3, " ana");
    ana.wait_label("4 changes not saved");
    ben.insert(0, "ben ");
    backend.service.start();
    for mut client in [ana, ben] {
        client.wait_text("ben one ana");
        client.wait_saved();
        assert_eq!(client.reported.status.banner(), None);
    }
}

#[test]
fn a_frozen_service_counts_as_offline() {
    let backend = Backend::new();
    let mut ana = Client::text(&backend, "Ana", "notes");
    ana.wait_saved();
    let service = backend.service.process().expect("the service runs");
    service.pause();
    ana.wait_banner(OFFLINE);
    ana.insert(0, "while it slept");
    service.resume();
    ana.wait_saved();
    Client::text(&backend, "Ben", "notes").wait_text("while it slept");
}

#[test]
fn unsaved_edits_survive_restarts_and_are_delivered_in_the_background() {
    let mut backend = Backend::new();
    let mut ana = Client::text(&backend, "Ana", "notes");
    ana.wait_saved();
    ana.insert(0, "saved ");
    // Until the edit has been sent, the status may still be the one from before it.
    Client::text(&backend, "Ben", "notes").wait_text("saved ");
    ana.wait_saved();
    backend.service.kill();
    ana.wait_banner(OFFLINE);
    // A session that starts now finds what a crash would leave behind.
    Client::text(&backend, "Ana", "notes").wait_text("saved ");
    ana.insert(6, "unsaved");
    ana.wait_label("7 changes not saved");
    drop(ana);
    Client::text(&backend, "Ana", "notes").wait_label("7 changes not saved");

    backend.service.start();
    let mut ana = Client::text(&backend, "Ana", "other");
    Client::text(&backend, "Ben", "notes").wait_text("saved unsaved");
    ana.wait_saved();
}

#[test]
fn text_typed_offline_stays_out_of_a_spreadsheet_with_the_same_id() {
    let mut backend = Backend::new();
    let created = backend.service.request("POST", "/documents", r#"{"id":"R&D","kind":"sheet"}"#).unwrap();
    assert!(created.starts_with("HTTP/1.1 201"), "{created}");
    backend.service.kill();
    let mut ana = Client::text(&backend, "Ana", "R&D");
    // Earlier versions let the user type here, and their journals may still exist.
    ana.wait_label("Offline");
    ana.insert(0, "words");
    ana.wait_label("5 changes not saved");
    backend.service.start();
    ana.wait_for("the real kind", |ana| ana.reported.reopen_as == Some(Kind::Sheet));
    assert_eq!(ana.reported.notices, ["“R&D” is a sheet. What you typed is kept on this computer."]);
    drop(ana);

    // The next session does not send the text either.
    let mut ana = Client::sheet(&backend, "Ana", "R&D");
    ana.wait_saved();
    assert_eq!(ana.cell("A1"), "");
    let roots = backend.service.get("/roots/R%26D").unwrap();
    assert!(roots.contains(r#""count":0"#), "{roots}");
}

#[test]
fn cells_filled_offline_merge_after_a_restart() {
    let mut backend = Backend::new();
    let [mut ana, mut ben] = ["Ana", "Ben"].map(|user| Client::sheet(&backend, user, "plan"));
    ana.wait_saved();
    ana.fill("A1", "1");
    ben.wait_cell("A1", "1");
    backend.service.kill();
    ana.wait_banner(OFFLINE);
    ben.wait_banner(OFFLINE);
    ana.fill("C1", "ana");
    ben.fill("C1", "ben");
    ana.fill("B1", "=A1+10");
    ben.fill("B2", "=A1+20");
    drop(ana);

    backend.service.start();
    let mut ana = Client::sheet(&backend, "Ana", "plan");
    for client in [&mut ana, &mut ben] {
        client.wait_saved();
        client.wait_cell("B1", "=A1+10");
        client.wait_cell("B2", "=A1+20");
    }
    let winner = ana.cell("C1");
    assert_eq!(ben.cell("C1"), winner);
    assert!(winner == "ana" || winner == "ben", "{winner}");
    let conflicts = ana.spreadsheet.conflicts(&Default::default());
    assert_eq!(conflicts, ben.spreadsheet.conflicts(&Default::default()));
    assert_eq!(conflicts.conflicts[0].lost.value, if winner == "ana" { "ben" } else { "ana" });
}

#[test]
fn starred_and_recent_documents_open_offline_and_others_are_unavailable() {
    let mut backend = Backend::new();
    let request = |method, path: &str, body: &str| {
        let response = backend.service.request(method, path, body).unwrap();
        assert!(response.starts_with("HTTP/1.1 2"), "{response}");
    };
    for id in ["starred", "recent", "other"] {
        request("POST", "/documents", &format!(r#"{{"id":"{id}","kind":"sheet"}}"#));
        request("PUT", &format!("/documents/{id}/values/A1"), r#"{"values":[["data"]]}"#);
    }
    request("PUT", "/stars/starred", "");
    request("PUT", "/recent/recent", "");
    let server: Server = backend.url().parse().unwrap();
    let folder = Folder::new(&backend.folder().join("state-Ana"), &server.to_string());
    Client::text(&backend, "Ana", "notes").wait_for("the downloads", |_| {
        ["starred", "recent"].iter().all(|id| folder.has_copy(&id.parse().unwrap(), Kind::Sheet))
    });
    backend.service.kill();
    for id in ["starred", "recent"] {
        Client::sheet(&backend, "Ana", id).wait_cell("A1", "data");
    }

    let mut ana = Client::sheet(&backend, "Ana", "other");
    ana.wait_for("the document to be unavailable", |ana| ana.reported.status.is_unavailable);
    assert_eq!((ana.reported.is_ready, ana.reported.status.banner()), (false, None));
    backend.service.start();
    ana.wait_for("the document", |ana| ana.reported.is_ready && !ana.reported.status.is_unavailable);
    assert_eq!(ana.cell("A1"), "data");
}

#[test]
fn reopening_reports_a_move_that_broke_a_range_written_offline() {
    let mut backend = Backend::new();
    let mut ana = Client::sheet(&backend, "Ana", "budget");
    ana.wait_saved();
    backend.service.kill();
    ana.wait_banner(OFFLINE);
    ana.fill("A5", "=SUM(A1:A3)");
    ana.wait_label("1 change not saved");
    drop(ana);

    backend.service.start();
    let mut ben = Client::sheet(&backend, "Ben", "budget");
    ben.wait_saved();
    ben.fill("A1", "moved");
    let moved = ben.spreadsheet.move_dimension(FIRST_SHEET, Axis::Row, 0, 1, 3).unwrap();
    ben.send_edit(moved);
    ben.wait_saved();

    // Her formula is delivered while she works on something else.
    let ana = Client::text(&backend, "Ana", "other");
    backend.wait_csv("budget", "Sheet1", "moved\n\"\"\n0");
    drop(ana);
    Client::sheet(&backend, "Ana", "budget")
        .wait_for("the conflict", |ana| ana.spreadsheet.conflicts(&Default::default()).total == 1);
}
