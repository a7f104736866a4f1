//! Tests a full disk on the node that owns the document. No edit is reported as saved, and the service
//! continues when there is room again.

use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::{Duration, Instant};
use shared::names::DocumentId;

use crate::support::http::request;
use crate::support::resp::{owner, stored_text};
use crate::support::stage::Stage;
use crate::support::ws::Ws;

/// Maximum length of a file of the node, bytes.
const ROOM: u64 = 128 * 1024;

/// Length of one edit, bytes. There is no room for [`EDITS`] of them.
const EDIT: usize = 8 * 1024;
const EDITS: usize = 40;

/// Lets Ana fill the disk of the node that owns her document, and waits until the service reports it.
async fn filled(stage: &Stage) -> Ws {
    let mut ana = Ws::join(&stage.address(), "notes?saved=1").await;
    ana.type_in("before ").await;
    let (client, before) = ana.own();
    ana.wait_saved(client, before).await;
    stage.cluster.node(owner_of(stage)).process().unwrap().limit_files(Some(ROOM));
    for _ in 0..EDITS {
        ana.type_in(&"x".repeat(EDIT)).await;
    }
    wait::until("the service says that a disk is full", || {
        let health = request(&stage.service, "GET", "/healthz", None);
        health.status == 503 && health.error().contains("disk")
    });
    ana
}

fn owner_of(stage: &Stage) -> usize {
    let id: DocumentId = "notes".parse().unwrap();
    stage.cluster.owner_of(&id.snapshot_key())
}

#[tokio::test]
async fn what_is_called_saved_on_a_full_disk_is_there_when_all_is_started_again() {
    let mut stage = Stage::ours();
    let mut ana = filled(&stage).await;
    ana.hear_until(Instant::now() + Duration::from_secs(1)).await;
    let (client, end) = ana.own();
    let told = ana.saved.clock(client);
    assert!(told < end, "more is called saved than the disk holds");
    // The service is killed, so that nobody can send again an edit that the node did not keep.
    stage.service.kill();
    let node = owner_of(&stage);
    stage.cluster.node_mut(node).kill();
    stage.cluster.node_mut(node).start();
    stage.cluster.wait_ok();
    let kept = stored_text(&mut owner(&stage.cluster, "notes"), "notes").len();
    assert!(kept >= told as usize, "{told} letters are called saved, {kept} are there");
    stage.service.start();
    let mut back = Ws::with_doc(&stage.address(), "notes?saved=1", ana.into_doc()).await;
    back.sync().await;
    back.wait_saved(client, end).await;
    assert_eq!(stored_text(&mut owner(&stage.cluster, "notes"), "notes").len(), end as usize);
}

#[tokio::test]
async fn edits_wait_for_room_on_the_disk_and_their_author_stays() {
    // A redis-server accepts writes again by itself.
    let stage = Stage::redis();
    let mut ana = filled(&stage).await;
    stage.cluster.node(owner_of(&stage)).process().unwrap().limit_files(None);
    let (client, end) = ana.own();
    ana.wait_saved(client, end).await;
    assert_eq!(stored_text(&mut owner(&stage.cluster, "notes"), "notes").len(), end as usize);
    wait::until("the service is well again", || {
        request(&stage.service, "GET", "/healthz", None).status == 200
    });
}

#[tokio::test]
async fn a_stop_on_a_full_disk_says_that_edits_are_not_saved() {
    let mut stage = Stage::ours();
    let _ana = filled(&stage).await;
    let (status, log) = stage.service.stop();
    assert_eq!(status.code(), Some(1));
    assert!(log.contains("stopped with edits that are not saved") && !log.contains("every open document"));
}
