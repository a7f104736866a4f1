//! Tests the short log that a large document keeps when it closes.

use rustidocs_runtime::testing::{Cluster, wait};
use shared::protocol::Message;

use crate::support::fixture::ServiceFixture;
use crate::support::http::request;
use crate::support::resp::{connect_to_owner, log_length, snapshot, stored_text, wait_for_snapshot};
use crate::support::team::new_object_store;
use crate::support::ws::Ws;

/// The prefix of all deleted text.
const GONE: &str = "Gone_";

/// Returns a service with a large, closed document.
async fn start(has_history: bool) -> ServiceFixture {
    let cluster = Cluster::start_rustidocs(1, 0);
    let objects = new_object_store(cluster.dir().path());
    let mut options = vec!["--save-every", "50ms", "--idle-after", "100ms"];
    if has_history {
        options.extend(["--objects", &objects]);
    }
    let stage = ServiceFixture::with_cluster(cluster, &options);
    edit_and_close(&stage, 0, &format!("{GONE}old {}", "line of text\n".repeat(6_000))).await;
    assert_eq!(log_length(&stage.cluster, "notes"), 0);
    stage
}

fn wait_until_closed(stage: &ServiceFixture) {
    let metrics = || request(&stage.service, "GET", "/metrics", None).body;
    wait::until("the document is closed", || metrics().contains("\nrustidocs_rooms 0\n"));
}

/// Replaces the start of the text. Returns the new text.
async fn edit_and_close(stage: &ServiceFixture, deleted: u32, inserted: &str) -> String {
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.splice(0, deleted, inserted).await;
    let text = ana.text();
    wait_for_snapshot(&stage.cluster, "notes", &text);
    drop(ana);
    wait_until_closed(stage);
    text
}

fn state_header(stage: &ServiceFixture) -> Vec<u8> {
    let header =
        connect_to_owner(&stage.cluster, "notes").call(&["GETRANGE", "doc:{notes}:state", "0", "16"]);
    header.as_bytes().unwrap().to_vec()
}

#[tokio::test(flavor = "multi_thread")]
async fn few_edits_stay_in_the_log_until_they_add_up() {
    let stage = start(true).await;
    let header = state_header(&stage);
    edit_and_close(&stage, 0, "Gone_new ").await;
    let text = edit_and_close(&stage, 18, "Kept ").await;
    assert!(!text.contains(GONE));
    assert_eq!((state_header(&stage), log_length(&stage.cluster, "notes")), (header.clone(), 2));

    // Reading writes nothing, and yields no deleted text.
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    let meta = wire.call(&["HGETALL", "doc:{notes}:meta"]);
    let mut ben = Ws::connect(&stage.address(), "notes").await;
    ben.send(&Message::SyncStep1(&[0]).encode()).await;
    while ben.text() != text {
        assert!(!String::from_utf8_lossy(&ben.receive().await.unwrap()).contains(GONE));
    }
    drop(ben);
    wait_until_closed(&stage);
    assert_eq!(wire.call(&["HGETALL", "doc:{notes}:meta"]), meta);

    edit_and_close(&stage, 0, &"more ".repeat(1_000)).await;
    assert_eq!(state_header(&stage), header);
    let text = edit_and_close(&stage, 0, &"more ".repeat(1_000)).await;
    assert_eq!(log_length(&stage.cluster, "notes"), 0);
    assert_eq!(stored_text(&mut wire, "notes"), text);
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_of_a_tail_reach_the_object_store() {
    let stage = start(true).await;
    edit_and_close(&stage, 0, "first ").await;
    edit_and_close(&stage, 0, "second ").await;

    let mut wire = connect_to_owner(&stage.cluster, "notes");
    let tail = wire.call(&["HGET", "doc:{notes}:meta", "tail"]);
    let (_, end) = tail.as_str().unwrap().split_once(' ').unwrap();
    wait::until("the history is uploaded", || {
        wire.call(&["EXISTS", "doc:{notes}:history"]).as_int() == Some(0)
    });
    // Without the log, only the object store has these edits.
    wire.call(&["DEL", "doc:{notes}:log"]);
    let version = request(&stage.service, "GET", &format!("/documents/notes/revisions/{end}?as=text"), None);
    assert!(version.body.starts_with("second first "), "{:.200}", version.body);
}

#[tokio::test(flavor = "multi_thread")]
async fn entries_that_the_room_has_not_vouched_for_are_validated_and_trimmed() {
    let stage = start(true).await;
    let text = edit_and_close(&stage, 0, "first ").await;
    connect_to_owner(&stage.cluster, "notes").call(&["XADD", "doc:{notes}:log", "*", "u", "no update"]);

    assert_eq!(Ws::join(&stage.address(), "notes").await.text(), text);
    wait::until("the log is trimmed", || log_length(&stage.cluster, "notes") == 0);
    assert_eq!(snapshot(&stage.cluster, "notes"), Some(text));
}

#[tokio::test(flavor = "multi_thread")]
async fn closing_erases_deleted_text_if_there_is_no_history() {
    let stage = start(false).await;
    edit_and_close(&stage, 9, "Kept ").await;
    assert_eq!(log_length(&stage.cluster, "notes"), 0);
}
