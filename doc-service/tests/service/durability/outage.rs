//! Tests cluster outages. During a short outage, clients simply wait. During a long outage, their connections
//! are closed with a reason and they reconnect automatically.

use rustidocs_runtime::testing::{Cluster, wait};
use rustidocs_runtime::time::{Duration, Instant};
use shared::names::DocumentId;

use crate::support::fixture::ServiceFixture;
use crate::support::http::request;
use crate::support::resp::{connect_to_owner, stored_text, wait_for_snapshot};
use crate::support::ws::{Ws, append_text, new_doc};
use crate::support::yjs::Yjs;

/// A typical process supervisor's timeout for `/healthz`. It is longer than the service's internal 2 s
/// timeout to allow for a busy machine, and shorter than the 15 s timeout for pending edits.
const HEALTH_MAX: Duration = Duration::from_secs(10);

/// Duration of a short outage: longer than the reply timeout (5 s), so connections are dropped, but shorter
/// than the edit timeout (15 s).
const SHORT: Duration = Duration::from_secs(7);

#[tokio::test]
async fn edits_stay_pending_while_nodes_are_paused() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = Ws::join(&stage.address(), "notes?saved=1").await;
    let mut ben = Ws::join(&stage.address(), "notes").await;
    ana.type_text("before ").await;
    let (client, before) = ana.own_clock();
    ana.wait_saved(client, before).await;
    ben.wait_for_text("before ").await;

    stage.cluster.nodes().iter().for_each(|node| node.process().unwrap().pause());
    let back_at = Instant::now() + SHORT;
    for number in 0..20 {
        ana.type_text(&format!("{number} ")).await;
    }
    ana.receive_until(back_at - Duration::from_secs(1)).await;
    ben.receive_until(back_at).await;
    assert_eq!(
        (ana.saved.clock(client), ben.text().as_str()),
        (before, "before "),
        "the edit should be neither saved nor delivered"
    );
    let metrics = request(&stage.service, "GET", "/metrics", None).body;
    assert!(metrics.contains("\nrustidocs_edits_waiting 20\n"), "{metrics}");
    stage.cluster.nodes().iter().for_each(|node| node.process().unwrap().resume());

    let (_, end) = ana.own_clock();
    ana.wait_saved(client, end).await;
    ben.wait_for_text(&ana.text()).await;
    wait_for_snapshot(&stage.cluster, "notes", &ana.text());
    let metrics = request(&stage.service, "GET", "/metrics", None).body;
    assert!(metrics.contains("\nrustidocs_edits_waiting 0\n"), "{metrics}");
    assert!(metrics.contains("\nrustidocs_away_total 0\n"), "{metrics}");
}

#[tokio::test]
async fn quick_node_restart_keeps_clients_connected_on_redis() {
    quick_node_restart_keeps_clients_connected(ServiceFixture::redis()).await;
}

#[tokio::test]
async fn quick_node_restart_keeps_clients_connected_on_rustidocs_nodes() {
    quick_node_restart_keeps_clients_connected(ServiceFixture::rustidocs()).await;
}

async fn quick_node_restart_keeps_clients_connected(mut stage: ServiceFixture) {
    let mut ana = Ws::join(&stage.address(), "notes?saved=1").await;
    let mut ben = Ws::join(&stage.address(), "notes").await;
    ana.type_text("before ").await;
    let (client, before) = ana.own_clock();
    ana.wait_saved(client, before).await;
    for node in 0..3 {
        stage.cluster.node_mut(node).kill();
    }
    for number in 0..20 {
        ana.type_text(&format!("{number} ")).await;
    }
    for node in 0..3 {
        stage.cluster.node_mut(node).start();
    }
    let (_, end) = ana.own_clock();
    ana.wait_saved(client, end).await;
    ben.wait_for_text(&ana.text()).await;
    wait_for_snapshot(&stage.cluster, "notes", &ana.text());
}

#[tokio::test]
async fn clients_reconnect_after_a_long_outage_closes_their_documents() {
    let mut stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "trip"), Yjs::join(&address, "trip"));
    // This document is idle, so the outage can only be detected through its channel subscription.
    let mut quiet = Yjs::join(&address, "quiet");
    ana.append("before ");
    ben.wait_for_text("before ");
    wait_for_snapshot(&stage.cluster, "trip", "before ");
    for node in 0..3 {
        stage.cluster.node_mut(node).kill();
    }
    ana.append("typed into silence ");
    wait::until("the service reports that the cluster is unavailable", || {
        let asked_at = Instant::now();
        let health = request(&stage.service, "GET", "/healthz", None);
        let took = asked_at.elapsed();
        assert!(took < HEALTH_MAX, "the health check took too long: {took:?}");
        health.status == 503 && !health.error().is_empty()
    });
    for client in [&mut ana, &mut ben, &mut quiet] {
        wait::until("the client is disconnected with code 1013", || {
            client.call("closed", serde_json::json!({}))["code"] == 1013
        });
    }
    let metrics = request(&stage.service, "GET", "/metrics", None).body;
    assert!(!metrics.contains("\nrustidocs_away_total 0\n"), "{metrics}");
    ben.append("typed offline ");
    for node in 0..3 {
        stage.cluster.node_mut(node).start();
    }
    wait::until("both clients have each other's edits", || {
        let (a, b) = (ana.text(), ben.text());
        a == b && a.contains("typed into silence ") && a.contains("typed offline ")
    });
    wait_for_snapshot(&stage.cluster, "trip", &ana.text());
    quiet.wait_synced();
    wait::until("the service is healthy again", || {
        request(&stage.service, "GET", "/healthz", None).status == 200
    });
}

#[tokio::test]
async fn updates_missed_during_channel_outage_are_read_from_log() {
    // With no saves running, the room only reads the log when the outage ends.
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "1h"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("heard ").await;
    ana.wait_for_echo().await;
    let id: DocumentId = "notes".parse().unwrap();
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    for missed in ["once ", "twice "] {
        let update = append_text(&new_doc(), missed);
        wire.call(&[b"XADD", id.log_key().as_bytes(), b"*", b"u", &update]);
        let killed = wire.call(&["CLIENT", "KILL", "TYPE", "pubsub"]);
        assert!(killed.as_int() >= Some(1), "{killed}");
        while !ana.text().contains(missed) {
            ana.receive().await.unwrap();
        }
    }
    assert_eq!(ana.text(), stored_text(&mut wire, "notes"));
}
