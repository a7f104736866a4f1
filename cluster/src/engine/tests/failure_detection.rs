//! Tests for detecting node failure and recovery.

use super::network::{Network, TIMEOUT_MS};
use crate::topology::Health;

fn silence(network: &mut Network, node: usize) {
    network.silent[node] = true;
}

fn wake(network: &mut Network, node: usize) {
    network.silent[node] = false;
}

#[test]
fn unresponsive_node_is_marked_pfail_and_then_fail() {
    let mut network = Network::with_cluster(3, 1);
    silence(&mut network, 2);
    network.run(TIMEOUT_MS - 100);
    assert!(!network.is_failed(0, 2), "not before the timeout");
    assert!(network.run_until(2 * TIMEOUT_MS, |n| n.is_failed(0, 2) && n.is_failed(1, 2)));
    assert!(!network.engines[0].is_up() && !network.engines[1].is_up(), "its slots are not served");
}

#[test]
fn one_failure_report_does_not_mark_a_node_as_failed() {
    let mut network = Network::with_cluster(5, 2);
    // Isolate node 0. The other four stay connected.
    silence(&mut network, 0);
    network.run(3 * TIMEOUT_MS);
    assert!((1..5).all(|n| network.is_failed(n, 0)));
    let (back, before) = (0, network.engines[0].topology().clone());
    assert!(
        before.peers().all(|p| !matches!(p.health, Health::Failed { .. })),
        "a single node cannot mark peers as failed"
    );
    wake(&mut network, back);
    assert!(network.run_until(10 * TIMEOUT_MS, Network::all_up));
}

#[test]
fn primary_stops_serving_while_majority_is_unreachable() {
    let mut network = Network::with_cluster(3, 3);
    silence(&mut network, 1);
    silence(&mut network, 2);
    assert!(network.run_until(3 * TIMEOUT_MS, |n| !n.engines[0].is_up()));
    assert!(!network.is_failed(0, 1) && network.health(0, 1) == Health::Suspected);
    wake(&mut network, 1);
    wake(&mut network, 2);
    assert!(network.run_until(10 * TIMEOUT_MS, Network::all_up));
}

#[test]
fn fail_flag_on_a_primary_is_cleared_only_after_two_timeouts() {
    let mut network = Network::with_cluster(3, 4);
    silence(&mut network, 2);
    assert!(network.run_until(3 * TIMEOUT_MS, |n| n.is_failed(0, 2)));
    let failed_at = network.now;
    wake(&mut network, 2);
    assert!(network.run_until(10 * TIMEOUT_MS, |n| !n.is_failed(0, 2)));
    assert!(network.now - failed_at > 2 * TIMEOUT_MS);
    assert!(network.run_until(10 * TIMEOUT_MS, Network::all_up));
}

#[test]
fn brief_network_outage_does_not_mark_nodes_as_failed() {
    let mut network = Network::with_cluster(4, 5);
    for node in 0..4 {
        network.cut_links(node);
    }
    let failed = |n: &Network| (0..4).any(|a| (0..4).any(|b| n.is_failed(a, b)) || !n.engines[a].is_up());
    assert!(!network.run_until(5 * TIMEOUT_MS, failed));
}

#[test]
fn link_is_reset_on_pong_timeout_despite_incoming_traffic() {
    let mut network = Network::with_cluster(3, 9);
    let asked_on =
        |n: &Network, of| n.engines[0].topology().member(n.id(of)).and_then(|m| m.contact.open_link());
    let old = [asked_on(&network, 1), asked_on(&network, 2)];
    network.blackhole(0);
    network.run(4 * TIMEOUT_MS);
    assert!(asked_on(&network, 1) != old[0] && asked_on(&network, 2) != old[1]);
    let now = crate::topology::MonotonicTime::from_ms(network.now);
    assert!(network.engines[0].lease_expiry().is_some_and(|until| until > now), "the lease is valid again");
}

#[test]
fn restarted_node_serves_requests_only_after_contacting_a_majority() {
    let mut network = Network::with_cluster(3, 6);
    silence(&mut network, 1);
    silence(&mut network, 2);
    network.restart(0);
    network.run(5 * TIMEOUT_MS);
    assert!(!network.engines[0].is_up(), "the node has not reached any peer since startup");
    wake(&mut network, 1);
    wake(&mut network, 2);
    assert!(network.run_until(10 * TIMEOUT_MS, Network::all_up));
}

#[test]
fn failure_reports_expire() {
    let mut network = Network::with_cluster(5, 7);
    silence(&mut network, 4);
    assert!(network.run_until(3 * TIMEOUT_MS, |n| n.is_failed(0, 4)));
    let (id, now) = (network.id(4), crate::topology::MonotonicTime::from_ms(network.now));
    // The node that declared the failure has reports from two peers. Nodes that only received its FAIL
    // message may have fewer.
    let judge = network.engines[..4].iter().find(|engine| engine.failure_reports(id, now) >= 2);
    assert_eq!(judge.map(|engine| engine.failure_reports(id, now.after(2 * TIMEOUT_MS + 1))), Some(0));
}

#[test]
fn healthy_shards_stay_available_when_full_coverage_is_not_required() {
    let mut network = Network::with_cluster(3, 8);
    for node in 0..3 {
        network.configure(node, |settings| settings.require_full_coverage = false);
    }
    silence(&mut network, 2);
    network.run(4 * TIMEOUT_MS);
    assert!(network.is_failed(0, 2) && network.engines[0].is_up() && network.engines[1].is_up());
}
