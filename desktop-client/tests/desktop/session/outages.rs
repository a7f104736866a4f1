//! Tests for editing while the service is unavailable.

use desktop_client::session::ServerAddress;
use desktop_client::session::journal::StateDir;
use rustidocs_document::DocumentKind;
use rustidocs_sheet::Axis;
use rustidocs_sheet::document::genesis::FIRST_SHEET;

use super::SessionClient;
use crate::OFFLINE;
use crate::backend::Backend;

#[test]
fn offline_edits_are_merged_when_the_service_recovers() {
    let mut backend = Backend::new();
    let [mut ana, mut ben] = ["Ana", "Ben"].map(|user| SessionClient::text(&backend, user, "notes"));
    ana.wait_saved();
    ana.insert(0, "one");
    ben.wait_for_text("one");
    ana.wait_saved();
    backend.service.kill();
    ana.wait_for_banner(OFFLINE);
    ben.wait_for_banner(OFFLINE);
    ana.insert(3, " ana");
    ana.wait_for_label("4 unsaved changes");
    ben.insert(0, "ben ");
    backend.service.start();
    for mut client in [ana, ben] {
        client.wait_for_text("ben one ana");
        client.wait_saved();
        assert_eq!(client.reported.status.banner(), None);
    }
}

#[test]
fn background_document_syncs_when_shown_again() {
    let backend = Backend::new();
    let [mut ana, mut ben] = ["Ana", "Ben"].map(|user| SessionClient::text(&backend, user, "notes"));
    ana.wait_saved();
    ben.wait_for("Ana joins", |client| !client.reported.peers.is_empty());
    let session = ana.session.as_mut().expect("the session should be open");
    session
        .open("other".parse().expect("the ID should be valid"), DocumentKind::Text, true)
        .expect("the session should be running");
    ben.wait_for("Ana leaves", |client| client.reported.peers.is_empty());
    ben.insert(0, "missed");
    ben.wait_saved();
    session.show(&ana.handle).expect("the session should be running");
    ana.wait_for_text("missed");
}

#[test]
fn session_goes_offline_when_service_is_unresponsive() {
    let backend = Backend::new();
    let mut ana = SessionClient::text(&backend, "Ana", "notes");
    ana.wait_saved();
    let service = backend.service.process().expect("the service should be running");
    service.pause();
    ana.wait_for_banner(OFFLINE);
    ana.insert(0, "while it slept");
    service.resume();
    ana.wait_saved();
    SessionClient::text(&backend, "Ben", "notes").wait_for_text("while it slept");
}

#[test]
fn unsaved_edits_survive_restart_and_sync_in_background() {
    let mut backend = Backend::new();
    let mut ana = SessionClient::text(&backend, "Ana", "notes");
    ana.wait_saved();
    ana.insert(0, "saved ");
    // Until the edit has been sent, the status may be stale.
    SessionClient::text(&backend, "Ben", "notes").wait_for_text("saved ");
    ana.wait_saved();
    backend.service.kill();
    ana.wait_for_banner(OFFLINE);
    // A session started at this point finds the same files as it would after a crash.
    SessionClient::text(&backend, "Ana", "notes").wait_for_text("saved ");
    ana.insert(6, "unsaved");
    ana.wait_for_label("7 unsaved changes");
    drop(ana);
    SessionClient::text(&backend, "Ana", "notes").wait_for_label("7 unsaved changes");

    backend.service.start();
    let mut ana = SessionClient::text(&backend, "Ana", "other");
    SessionClient::text(&backend, "Ben", "notes").wait_for_text("saved unsaved");
    ana.wait_saved();
}

#[test]
fn offline_text_is_not_merged_into_spreadsheet_with_same_id() {
    let mut backend = Backend::new();
    let created = backend.service.request("POST", "/documents", r#"{"id":"R&D","kind":"sheet"}"#).unwrap();
    assert!(created.starts_with("HTTP/1.1 201"), "{created}");
    backend.service.kill();
    let mut ana = SessionClient::text(&backend, "Ana", "R&D");
    // Earlier versions let the user type here, and their journals may still exist.
    ana.wait_for_label("Offline");
    ana.insert(0, "words");
    ana.wait_for_label("5 unsaved changes");
    backend.service.start();
    ana.wait_for("the actual document kind is reported", |ana| {
        ana.reported.reopen_as == Some(DocumentKind::Sheet)
    });
    assert_eq!(ana.reported.notices, ["“R&D” is a spreadsheet. Your changes are saved on this computer."]);
    drop(ana);

    // The next session does not send the text either.
    let mut ana = SessionClient::sheet(&backend, "Ana", "R&D");
    ana.wait_saved();
    assert_eq!(ana.cell("A1"), "");
    let roots = backend.service.get("/documents/R%26D/roots").unwrap();
    assert!(roots.contains(r#""total":0"#), "{roots}");
}

#[test]
fn offline_cell_edits_are_merged_after_a_restart() {
    let mut backend = Backend::new();
    let [mut ana, mut ben] = ["Ana", "Ben"].map(|user| SessionClient::sheet(&backend, user, "plan"));
    ana.wait_saved();
    ana.fill("A1", "1");
    ben.wait_for_cell("A1", "1");
    backend.service.kill();
    ana.wait_for_banner(OFFLINE);
    ben.wait_for_banner(OFFLINE);
    ana.fill("C1", "ana");
    ben.fill("C1", "ben");
    ana.fill("B1", "=A1+10");
    ben.fill("B2", "=A1+20");
    drop(ana);

    backend.service.start();
    let mut ana = SessionClient::sheet(&backend, "Ana", "plan");
    for client in [&mut ana, &mut ben] {
        client.wait_saved();
        client.wait_for_cell("B1", "=A1+10");
        client.wait_for_cell("B2", "=A1+20");
    }
    let winner = ana.cell("C1");
    assert_eq!(ben.cell("C1"), winner);
    assert!(winner == "ana" || winner == "ben", "{winner}");
    let conflicts = ana.spreadsheet.conflicts(&Default::default());
    assert_eq!(conflicts, ben.spreadsheet.conflicts(&Default::default()));
    assert_eq!(conflicts.conflicts[0].lost.value, if winner == "ana" { "ben" } else { "ana" });
}

#[test]
fn only_starred_and_recent_documents_are_available_offline() {
    let mut backend = Backend::new();
    let request = |method, path: &str, body: &str| {
        let response = backend.service.request(method, path, body).unwrap();
        assert!(response.starts_with("HTTP/1.1 2"), "{response}");
    };
    for id in ["starred", "recent", "other"] {
        request("POST", "/documents", &format!(r#"{{"id":"{id}","kind":"sheet"}}"#));
        request("PUT", &format!("/documents/{id}/values/A1"), r#"{"values":[["data"]]}"#);
    }
    request("PUT", "/documents/starred/star", "");
    request("PUT", "/documents/recent/recent", "");
    let server: ServerAddress = backend.url().parse().unwrap();
    let folder = StateDir::new(&backend.dir().join("state-Ana"), &server.to_string());
    SessionClient::text(&backend, "Ana", "notes").wait_for("the downloads finish", |_| {
        ["starred", "recent"]
            .iter()
            .all(|id| folder.has_local_copy(&id.parse().unwrap(), DocumentKind::Sheet))
    });
    backend.service.kill();
    for id in ["starred", "recent"] {
        SessionClient::sheet(&backend, "Ana", id).wait_for_cell("A1", "data");
    }

    SessionClient::text(&backend, "Ana", "starred").wait_for("the app switches to the stored kind", |ana| {
        ana.reported.reopen_as == Some(DocumentKind::Sheet)
    });

    let mut ana = SessionClient::sheet(&backend, "Ana", "other");
    ana.wait_for("the document is unavailable", |ana| ana.reported.status.is_unavailable);
    assert_eq!((ana.reported.is_ready, ana.reported.status.banner()), (false, None));
    backend.service.start();
    ana.wait_for("the document loads", |ana| ana.reported.is_ready && !ana.reported.status.is_unavailable);
    assert_eq!(ana.cell("A1"), "data");
}

#[test]
fn starred_document_stays_current_after_the_user_leaves_it() {
    let mut backend = Backend::new();
    let mut ana = SessionClient::text(&backend, "Ana", "notes");
    ana.wait_saved();
    let session = ana.session.as_mut().unwrap();
    session.open("other".parse().unwrap(), DocumentKind::Text, true).unwrap();
    for (method, path, body) in [
        ("POST", "/documents/notes/commands", r#"{"commands":[{"do":"append","text":"news"}]}"#),
        ("PUT", "/documents/notes/star", ""),
    ] {
        let response = backend.service.request(method, path, body).unwrap();
        assert!(response.starts_with("HTTP/1.1 2"), "{response}");
    }
    let server: ServerAddress = backend.url().parse().unwrap();
    let folder = StateDir::new(&backend.dir().join("state-Ana"), &server.to_string());
    ana.wait_for("the local copy is updated", |ana| {
        let copy = folder.read_local_copy(&ana.handle.document, DocumentKind::Text).unwrap_or_default();
        copy.windows(4).any(|bytes| bytes == b"news")
    });
    backend.service.kill();
    ana.session.as_mut().unwrap().show(&ana.handle).unwrap();
    ana.wait_for_text("news");
}

#[test]
fn offline_formula_conflict_is_reported_on_reopen() {
    let mut backend = Backend::new();
    let mut ana = SessionClient::sheet(&backend, "Ana", "budget");
    ana.wait_saved();
    backend.service.kill();
    ana.wait_for_banner(OFFLINE);
    ana.fill("A5", "=SUM(A1:A3)");
    ana.wait_for_label("1 unsaved change");
    drop(ana);

    backend.service.start();
    let mut ben = SessionClient::sheet(&backend, "Ben", "budget");
    ben.wait_saved();
    ben.fill("A1", "moved");
    let moved = ben.spreadsheet.move_dimension(FIRST_SHEET, Axis::Row, 0, 1, 3).unwrap();
    ben.send_edit(moved);
    ben.wait_saved();

    // Ana's formula is synced in the background while she works on another document.
    let ana = SessionClient::text(&backend, "Ana", "other");
    backend.wait_for_csv("budget", "Sheet1", "moved\n\"\"\n0");
    drop(ana);
    SessionClient::sheet(&backend, "Ana", "budget")
        .wait_for("the conflict appears", |ana| ana.spreadsheet.conflicts(&Default::default()).total == 1);
}

#[test]
fn banner_explains_why_edits_are_pending_until_the_servers_are_back() {
    let mut backend = Backend::with_nodes(3);
    let mut ana = SessionClient::text(&backend, "Ana", "notes");
    ana.wait_saved();
    let owner = backend.cluster.owner_of("doc:{notes}");
    backend.cluster.node_mut(owner).kill();
    ana.insert(0, "pending");
    ana.wait_for_banner(
        "Your changes can’t be saved yet because too many servers are down. They’re stored on this device \
         and will sync automatically.",
    );

    backend.cluster.node_mut(owner).start();
    ana.wait_saved();
    assert_eq!(ana.reported.status.banner(), None);
}
