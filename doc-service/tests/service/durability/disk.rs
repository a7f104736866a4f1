//! Tests a full disk on the node that owns the document. No edit is reported as saved, and the service
//! resumes once space is available.

use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::{Duration, Instant};
use shared::names::DocumentId;

use crate::support::fixture::ServiceFixture;
use crate::support::http::request;
use crate::support::resp::{connect_to_owner, stored_text};
use crate::support::ws::Ws;

/// The node's file size limit in bytes.
const ROOM: u64 = 128 * 1024;

/// Size of one edit in bytes, chosen so that [`EDITS`] edits exceed the file size limit.
const EDIT: usize = 8 * 1024;
const EDITS: usize = 40;

/// Sends edits as Ana until the disk of the node that owns the document is full, and waits for the service to
/// report the problem.
async fn fill_disk(stage: &ServiceFixture) -> Ws {
    let mut ana = Ws::join(&stage.address(), "notes?saved=1").await;
    ana.type_text("before ").await;
    let (client, before) = ana.own_clock();
    ana.wait_saved(client, before).await;
    stage.cluster.node(owning_node(stage)).process().unwrap().limit_file_size(Some(ROOM));
    for _ in 0..EDITS {
        ana.type_text(&"x".repeat(EDIT)).await;
    }
    wait::until("the service reports a full disk", || {
        request(&stage.service, "GET", "/healthz", None).json()["problems"][0]["kind"] == "log_failed"
    });
    ana
}

fn owning_node(stage: &ServiceFixture) -> usize {
    let id: DocumentId = "notes".parse().unwrap();
    stage.cluster.owner_of(&id.snapshot_key())
}

#[tokio::test]
async fn acknowledged_edits_survive_full_disk_and_restart() {
    let mut stage = ServiceFixture::rustidocs();
    let mut ana = fill_disk(&stage).await;
    ana.receive_until(Instant::now() + Duration::from_secs(1)).await;
    let (client, end) = ana.own_clock();
    let reported = ana.saved.clock(client);
    assert!(reported < end, "more data was reported as saved than fits on the disk");
    // Kill the service so that nothing can resend an edit the node did not persist.
    stage.service.kill();
    let node = owning_node(&stage);
    stage.cluster.node_mut(node).kill();
    stage.cluster.node_mut(node).start();
    stage.cluster.wait_until_healthy();
    let kept = stored_text(&mut connect_to_owner(&stage.cluster, "notes"), "notes").len();
    assert!(
        kept >= reported as usize,
        "{reported} characters were reported as saved, but only {kept} were stored"
    );
    stage.service.start();
    let mut back = Ws::with_doc(&stage.address(), "notes?saved=1", ana.into_doc()).await;
    back.sync().await;
    back.wait_saved(client, end).await;
    assert_eq!(stored_text(&mut connect_to_owner(&stage.cluster, "notes"), "notes").len(), end as usize);
}

#[tokio::test]
async fn client_stays_connected_while_the_disk_is_full() {
    // redis-server resumes writes automatically.
    let stage = ServiceFixture::redis();
    let mut ana = fill_disk(&stage).await;
    stage.cluster.node(owning_node(&stage)).process().unwrap().limit_file_size(None);
    let (client, end) = ana.own_clock();
    ana.wait_saved(client, end).await;
    assert_eq!(stored_text(&mut connect_to_owner(&stage.cluster, "notes"), "notes").len(), end as usize);
    wait::until("the service is healthy again", || {
        request(&stage.service, "GET", "/healthz", None).json()["status"] == "ok"
    });
}

#[tokio::test]
async fn shutdown_on_full_disk_reports_unsaved_edits() {
    let mut stage = ServiceFixture::rustidocs();
    let _ana = fill_disk(&stage).await;
    let (status, log) = stage.service.stop();
    assert_eq!(status.code(), Some(1));
    assert!(log.contains("stopped with unsaved edits") && !log.contains("all open documents"));
}
