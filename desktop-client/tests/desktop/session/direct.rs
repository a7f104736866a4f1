//! Sessions that connect to the cluster directly (`--server redis://…`).

use desktop_client::session::DirectoryRequest;
use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::json;

use super::SessionClient;
use crate::backend::Backend;

/// Timeout for a snapshot to appear. The service writes one every 3 s after a change, and the extra time
/// allows for a heavily loaded machine.
const SNAPSHOT_WITHIN: Duration = Duration::from_secs(12);

fn connect(backend: &Backend, user: &str, kind: &str, document: &str) -> SessionClient {
    let mut client =
        SessionClient::open(backend, user, &["--server", &backend.cluster.url(), "--kind", kind, document]);
    client.wait_saved();
    client
}

fn wait_for_snapshot(backend: &Backend, document: &str, text: &str) {
    let key = format!("doc:{{{document}}}");
    let mut wire = backend.cluster.node(backend.cluster.owner_of(&key)).connect();
    wait::until("GET returns the text", || wire.call(&["GET", &key]).as_str() == Some(text));
}

#[test]
fn editing_works_without_the_service() {
    let mut backend = Backend::with_nodes(3);
    backend.service.kill();
    let [mut ana, mut ben] = ["Ana", "Ben"].map(|user| connect(&backend, user, "sheet", "costs"));
    ana.fill("A1", "6");
    ben.fill("B2", "=A1*7");
    for mut client in [ana, ben] {
        client.wait_for_cell("A1", "6");
        client.wait_for_cell("B2", "=A1*7");
        client.wait_saved();
    }

    let [mut ana, mut ben] = ["Ana", "Ben"].map(|user| connect(&backend, user, "text", "plan"));
    ana.wait_for("Ben joins", |ana| ana.reported.peers == ["Ben"]);
    ana.insert(0, "direct");
    ben.wait_for_text("direct");
    ana.wait_saved();

    backend.service.start();
    let mut carla = SessionClient::text(&backend, "Carla", "plan");
    carla.wait_for_text("direct");
    carla.insert(6, "!");
    ana.wait_for_text("direct!");
}

#[test]
fn deleting_a_document_closes_it_for_all_users() {
    let backend = Backend::with_nodes(3);
    let [mut ana, carl] = ["Ana", "Carl"].map(|user| connect(&backend, user, "sheet", "plan"));
    let mut ben = SessionClient::sheet(&backend, "Ben", "plan");
    ben.wait_saved();
    ana.wait_for("the document list loads", |ana| ana.reported.titles == ["plan"]);
    ana.session().request(DirectoryRequest::Delete(ana.handle.document.clone())).unwrap();
    for mut client in [ana, ben, carl] {
        client.wait_for("the document closes", |client| client.reported.closed.is_some());
        assert_eq!(client.reported.closed.as_deref(), Some("This document was deleted."));
    }
}

#[test]
fn edits_in_direct_mode_survive_service_restarts() {
    let mut backend = Backend::with_nodes(3);
    let mut ana = connect(&backend, "Ana", "text", "plan");
    ana.insert(0, "one\n");
    ana.wait_saved();
    let saved = Instant::now();
    wait_for_snapshot(&backend, "plan", "one\n");
    assert!(saved.elapsed() < SNAPSHOT_WITHIN, "{:?}", saved.elapsed());
    drop(ana);

    // The save request gets no response while the service is down. The session retries once the service has
    // restarted.
    backend.service.kill();
    let mut ana = connect(&backend, "Ana", "text", "later");
    ana.insert(0, "two\n");
    ana.wait_saved();
    backend.service.start();
    wait_for_snapshot(&backend, "later", "two\n");
}

#[test]
fn unsaved_edits_are_kept_when_a_background_document_is_deleted() {
    let mut backend = Backend::new();
    let mut ana = SessionClient::text(&backend, "Ana", "notes");
    let mut ben = connect(&backend, "Ben", "text", "notes");
    ana.wait_saved();
    backend.service.kill();
    ana.insert(0, "draft");
    ana.wait_for_label("5 unsaved changes");
    ana.session.as_mut().unwrap().open("other".parse().unwrap(), ana.handle.kind, true).unwrap();
    ben.session().request(DirectoryRequest::Delete(ben.handle.document.clone())).unwrap();
    ben.wait_for("the deletion is reported", |ben| ben.reported.closed.is_some());
    backend.service.start();
    ana.wait_for("the warning appears", |ana| ana.reported.unsaved == ["notes"]);
    drop(ana);
    backend.service.kill();
    SessionClient::text(&backend, "Ana", "notes").wait_for_text("draft");
    backend.service.start();
    SessionClient::text(&backend, "Ana", "other").wait_for("the warning appears at the next launch", |ana| {
        ana.reported.notices.iter().any(|notice| notice == "Your changes to “notes” couldn’t be saved.")
    });
}

#[test]
fn copy_of_a_deleted_document_is_not_merged_into_a_new_one_with_its_id() {
    let backend = Backend::with_nodes(3);
    for (id, server) in [("served", backend.url()), ("direct", backend.cluster.url())] {
        let open = || SessionClient::open(&backend, "Ana", &["--server", &server, id]);
        let mut ana = open();
        ana.wait_saved();
        ana.insert(0, "old secret");
        ana.wait_saved();
        drop(ana);

        backend.service.request("DELETE", &format!("/documents/{id}"), "").unwrap();
        let new = json!({ "kind": "text", "id": id, "content": "new" });
        backend.service.request("POST", "/documents", &new.to_string()).unwrap();

        open().wait_stale();
        let mut ana = open();
        ana.wait_for_text("new");
        ana.insert(3, "!");
        ana.wait_saved();
        wait_for_snapshot(&backend, id, "new!");
    }
}
