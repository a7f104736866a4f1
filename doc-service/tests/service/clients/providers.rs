//! Tests the providers in `docs/building/yjs.md`, unmodified from npm, and updates with missing dependencies
//! that reach the service in other ways.

use rustidocs_runtime::testing::{Cluster, wait};
use serde_json::json;
use shared::limits::PIECE_BYTES;
use shared::names::DocumentId;
use shared::protocol::Message;

use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::{request, send_bytes};
use crate::support::resp::{connect_to_owner, spublish, stored_text, wait_for_snapshot};
use crate::support::tokens::{token, write_keys};
use crate::support::ws::{Ws, append_text, new_doc};
use crate::support::yjs::Yjs;

const PROVIDERS: [&str; 4] = ["y-websocket", "hocuspocus", "partykit", "y-sweet"];

/// Starts a client without connecting it.
fn start(kind: &str, address: &str, document: &str, token: &str) -> Yjs {
    Yjs::run(&["providers/provider.mjs", kind, address, document, token])
}

#[tokio::test]
async fn every_provider_syncs_despite_its_url_parameters_and_pending_updates() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let keys = write_keys(cluster.dir().path());
    let options = keys.each_ref().map(String::as_str);
    let stage = ServiceFixture::with_cluster(cluster, &options);
    let second = start_service_on(&stage.cluster, &options);
    let token = token(json!({ "everything": true, "role": "write" }));

    for kind in PROVIDERS {
        let mut ana = start(kind, &stage.address(), kind, &token);
        let late: Vec<u8> = serde_json::from_value(ana.call("receiveOutOfOrder", json!({}))).unwrap();
        // The sync reply is large enough to be split into chunks.
        ana.call("paste", json!({ "bytes": PIECE_BYTES + 1 }));
        ana.call("connect", json!({}));
        ana.wait_synced();
        ana.append(&"tea ".repeat(50));
        ana.wait_synced();
        let mut ben = Yjs::join(&second.address(), &format!("{kind}?token={token}"));
        ben.wait_for_text(&ana.text());
        assert_eq!(ana.call("closings", json!({})), 0, "{kind}");
        drop(ana);

        let mut cleo = Ws::join(&second.address(), &format!("{kind}?token={token}")).await;
        cleo.send(&Message::Update(&late).encode()).await;
        wait::until(&format!("the edits that were pending in {kind} arrive"), || {
            ben.call("text", json!({ "root": "other" })) == "ate early"
        });
    }
}

#[test]
fn y_sweet_has_local_changes_until_they_are_saved() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = start("y-sweet", &stage.address(), "notes", "");
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    ana.append("offline ");
    ana.call("connect", json!({}));
    ana.wait_synced();
    assert_eq!(stored_text(&mut wire, "notes"), "offline ");

    stage.cluster.nodes().iter().for_each(|node| node.process().unwrap().pause());
    ana.append("paused");
    // The client waits for a reply for 3 s, and sends a heartbeat after 2 s of silence.
    let heartbeats = |client: &mut Yjs| client.call("statuses", json!({})).as_u64().unwrap();
    let before = heartbeats(&mut ana);
    wait::until("the client has sent three heartbeats", || heartbeats(&mut ana) >= before + 3);
    assert_eq!(ana.call("synced", json!({})), false);
    stage.cluster.nodes().iter().for_each(|node| node.process().unwrap().resume());

    ana.wait_synced();
    assert_eq!(stored_text(&mut wire, "notes"), "offline paused");
    assert_eq!(ana.call("closings", json!({})), 0);
}

/// Returns an update that inserts "ready " and has a pending edit, and the edit that it is waiting for.
fn incomplete_update() -> (Vec<u8>, Vec<u8>) {
    let doc = new_doc();
    let [ready, late, early] = ["ready ", "late ", "early"].map(|letters| append_text(&doc, letters));
    (yrs::merge_updates_v1([ready, early]).unwrap(), late)
}

#[test]
fn put_saves_what_it_can_apply_and_reports_the_rest() {
    let stage = ServiceFixture::rustidocs();
    request(&stage.service, "POST", "/documents", Some(json!({ "kind": "text", "id": "notes" })));
    let put = |update: &[u8], headers: &[(&str, &str)]| {
        send_bytes(&stage.address(), ("PUT", "/documents/notes/content?as=yjs"), headers, update)
    };
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    let (incomplete, late) = incomplete_update();

    let read = request(&stage.service, "GET", "/documents/notes/content?as=text", None);
    let revision = read.head.lines().find_map(|line| line.strip_prefix("etag: ")).unwrap();
    assert_eq!(put(&incomplete, &[("if-match", revision)]).json()["code"], "missing_edits");
    assert_eq!(stored_text(&mut wire, "notes"), "", "a conditional write should be atomic");

    assert_eq!(put(&incomplete, &[]).json()["code"], "missing_edits");
    assert_eq!(stored_text(&mut wire, "notes"), "ready ");
    assert_eq!(put(&late, &[]).status, 200);
    wait_for_snapshot(&stage.cluster, "notes", "ready late early");
    assert_eq!(put(&incomplete, &[]).status, 200);
}

#[test]
fn log_entry_with_a_pending_edit_is_applied_as_far_as_possible() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = Yjs::join(&stage.address(), "notes");
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    let id: DocumentId = "notes".parse().unwrap();
    let mut publish = |update: &[u8]| {
        wire.call(&[b"XADD", id.log_key().as_bytes(), b"*", b"u", update]);
        spublish(&mut wire, "notes", &Message::Update(update).encode());
    };
    let (incomplete, late) = incomplete_update();

    publish(&incomplete);
    ana.wait_for_text("ready ");
    publish(&late);
    ana.wait_for_text("ready late early");
}
