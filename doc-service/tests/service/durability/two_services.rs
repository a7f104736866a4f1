//! Tests two services sharing a document.

use rustidocs_runtime::testing::Cluster;

use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::resp::{connect_to_owner, stored_text, wait_for_snapshot};
use crate::support::ws::Ws;

#[tokio::test]
async fn only_one_instance_saves_a_shared_document() {
    let stage = ServiceFixture::with_cluster(Cluster::start_redis(3, 0), &["--save-every", "300ms"]);
    let mut second = start_service_on(&stage.cluster, &["--save-every", "300ms"]);
    let (mut ana, mut ben) =
        (Ws::join(&stage.address(), "notes").await, Ws::join(&second.address(), "notes").await);
    ana.type_text("ana ").await;
    ben.wait_for_text("ana ").await;
    ben.type_text("ben ").await;
    ana.wait_for_text("ana ben ").await;
    wait_for_snapshot(&stage.cluster, "notes", "ana ben ");
    ana.type_text("more").await;
    ben.wait_for_text("ana ben more").await;
    wait_for_snapshot(&stage.cluster, "notes", "ana ben more");
    // Only one service holds the lease. After the second service stops, the first one saves the document.
    second.terminate();
    ana.type_text("!").await;
    ana.wait_for_echo().await;
    wait_for_snapshot(&stage.cluster, "notes", "ana ben more!");
    assert_eq!(stored_text(&mut connect_to_owner(&stage.cluster, "notes"), "notes"), "ana ben more!");
}

#[tokio::test]
async fn stale_instance_merges_before_saving() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "300ms"]);
    let second = start_service_on(&stage.cluster, &["--save-every", "300ms"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("first ").await;
    wait_for_snapshot(&stage.cluster, "notes", "first ");
    let mut ben = Ws::join(&second.address(), "notes").await;
    assert_eq!(ben.text(), "first ");
    // Pause the first service while it holds the lease. The second takes over, saves and trims the log.
    stage.service.process().unwrap().pause();
    ben.type_text("second ").await;
    ben.wait_for_echo().await;
    wait_for_snapshot(&stage.cluster, "notes", "first second ");
    // The first service resumes with stale state and unsaved edits.
    ana.type_text("third").await;
    stage.service.process().unwrap().resume();
    wait_for_snapshot(&stage.cluster, "notes", &{
        let text = loop {
            ben.receive().await.unwrap();
            if ben.text().contains("third") {
                break ben.text();
            }
        };
        assert!(text.contains("second") && text.contains("first"), "{text}");
        text
    });
}

#[tokio::test]
async fn second_instance_takes_over_after_a_crash() {
    let mut stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "300ms"]);
    let second = start_service_on(&stage.cluster, &["--save-every", "300ms"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("ana ").await;
    wait_for_snapshot(&stage.cluster, "notes", "ana ");
    let mut ben = Ws::join(&second.address(), "notes").await;
    ben.type_text("ben ").await;
    ana.wait_for_text("ana ben ").await;
    ana.type_text("last words ").await;
    ana.wait_for_echo().await;
    // The killed service never releases its lease.
    stage.service.kill();
    ben.wait_for_text("ana ben last words ").await;
    ben.type_text("and on").await;
    ben.wait_for_echo().await;
    wait_for_snapshot(&stage.cluster, "notes", "ana ben last words and on");
    // A client of the killed service reconnects to the other one.
    let mut back = Ws::with_doc(&second.address(), "notes", ana.into_doc()).await;
    back.sync().await;
    assert_eq!(back.text(), "ana ben last words and on");
}
