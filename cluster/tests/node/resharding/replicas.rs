//! Tests manual slot migration when a replica in either shard is lagging or is promoted.

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::{BlockingConnection, wait};

use crate::clustering::failure_modes::long_timeout_cluster;
use crate::resharding::manual::{id, tag_with_slot_below};

/// Returns true if the primary's shard has the given number of in-sync nodes.
fn has_in_sync_count(cluster: &Cluster, node: usize, copies: usize) -> bool {
    let info = cluster.node(node).connect().call(&["INFO", "replication"]);
    info.as_str().is_some_and(|info| info.contains(&format!("in_sync_copies:{copies}\r\n")))
}

/// Starts three primaries with one replica each, and begins migrating a slot from the first to the second.
/// Also returns the slot and a key in it.
fn migrating_cluster() -> (Cluster, String, String) {
    let cluster = Cluster::start_rustidocs(3, 1);
    wait::until("all replicas are in sync", || (0..3).all(|node| has_in_sync_count(&cluster, node, 2)));
    let (tag, slot) = tag_with_slot_below(5_000);
    let slot = slot.to_string();
    let (mut source, mut target) = (cluster.node(0).connect(), cluster.node(1).connect());
    assert!(source.call(&["SET", &tag, "old"]).is_ok());
    let (from_id, to_id) = (id(&mut source), id(&mut target));
    assert!(target.call(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &from_id]).is_ok());
    assert!(source.call(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &to_id]).is_ok());
    (cluster, slot, tag)
}

/// Like [`migrating_cluster`], but also migrates the key to the target.
fn migrated_cluster() -> (Cluster, String) {
    let (cluster, slot, key) = migrating_cluster();
    let port = cluster.node(1).port().to_string();
    assert!(cluster.node(0).connect().call(&["MIGRATE", "127.0.0.1", &port, &key, "0", "5000"]).is_ok());
    (cluster, slot)
}

/// Returns true if node `at` reports that `owner` owns the slot.
fn owns_slot(cluster: &Cluster, at: usize, owner: &str, slot: &str) -> bool {
    let nodes = cluster.node(at).connect().call(&["CLUSTER", "NODES"]);
    let owns = |line: &str| line.starts_with(owner) && line.split(' ').any(|word| word == slot);
    nodes.as_str().is_some_and(|nodes| nodes.lines().any(owns))
}

/// Waits until `observer` lists `promoted` as a primary and is serving requests again.
fn wait_for_promotion(cluster: &Cluster, observer: usize, promoted: usize) {
    let (promoted, mut observer) =
        (id(&mut cluster.node(promoted).connect()), cluster.node(observer).connect());
    wait::until("the election result has propagated", || {
        let nodes = observer.call(&["CLUSTER", "NODES"]);
        nodes.as_str().unwrap().lines().any(|line| line.starts_with(&promoted) && line.contains(" master "))
    });
    cluster.wait_until_healthy();
}

#[test]
fn migrated_keys_are_still_redirected_after_source_failover() {
    let mut cluster = long_timeout_cluster();
    let (tag, slot) = tag_with_slot_below(5_000);
    let (slot, gone, stays) = (slot.to_string(), format!("{{{tag}}}gone"), format!("{{{tag}}}stays"));
    let (from, to) = (cluster.owner_of(&gone), 1);
    let replica = from + 3;
    let (from_id, to_id) = (id(&mut cluster.node(from).connect()), id(&mut cluster.node(to).connect()));
    let mut source = cluster.node(from).connect();
    assert!(source.call(&["SET", &gone, "saved"]).is_ok() && source.call(&["SET", &stays, "1"]).is_ok());
    assert!(cluster.node(to).connect().call(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &from_id]).is_ok());
    assert!(source.call(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &to_id]).is_ok());
    let port = cluster.node(to).port().to_string();
    assert!(source.call(&["MIGRATE", "127.0.0.1", &port, &gone, "0", "5000"]).is_ok());
    let asks = format!("ASK {slot} 127.0.0.1:{port}");
    let is_sent_on = |node: &mut BlockingConnection| {
        let answer = node.call(&["SET", &gone, "never was"]);
        assert!(answer.as_error().is_some_and(|error| error.to_string() == asks), "{answer}");
    };
    // This is the source's last reply before it is killed. From here on, a client may have written the key on
    // the target.
    is_sent_on(&mut source);
    cluster.node_mut(from).kill();

    let mut elected = cluster.node(replica).connect();
    wait::until("the replica is promoted", || elected.call(&["SET", &stays, "2"]).is_ok());
    is_sent_on(&mut elected);
    // The redirect also survives a restart: the old primary rejoins as a replica, receives the migration
    // state, and is promoted again.
    cluster.node_mut(from).start();
    wait::until("the old primary is replicating", || has_in_sync_count(&cluster, replica, 2));
    cluster.node_mut(replica).kill();
    let mut elected = cluster.node(from).connect();
    wait::until("the old primary takes over again", || elected.call(&["SET", &stays, "3"]).is_ok());
    is_sent_on(&mut elected);
    // The target replies CLUSTERDOWN until it has learned of the election.
    wait_for_promotion(&cluster, to, from);
    let mut there = cluster.node(to).connect();
    assert!(there.call(&["ASKING"]).is_ok());
    assert_eq!(there.call(&["GET", &gone]).as_str(), Some("saved"));
}

#[test]
fn redirect_waits_until_key_deletion_is_replicated() {
    let (cluster, slot, key) = migrating_cluster();
    let mut source = cluster.node(0).connect();
    let asks = |answer: shared::resp::Value| answer.as_error().is_some_and(|error| error.code() == "ASK");
    assert!(asks(source.call(&["GET", &format!("{{{key}}}none")])), "all replicas are up to date");
    let replica = cluster.node(3).process().expect("the node is running");
    replica.pause();
    // The deletion is acknowledged at level ONE, so a failover may resurrect the key, but only if no client
    // has written the key on the target.
    assert_eq!(source.call(&["DEL", &key]).as_int(), Some(1), "slot {slot}");
    assert!(asks(source.call(&["RPUSH", &key, "new"])));
    assert!(has_in_sync_count(&cluster, 0, 1), "the skipped replica could still be elected");
    replica.resume();
}

#[test]
fn slot_claim_waits_for_electable_replicas_in_both_shards() {
    // Test with the new owner's replica paused, then with the old owner's.
    for (primary, replica) in [(1, 4), (0, 3)] {
        let (cluster, slot) = migrated_cluster();
        let mut target = cluster.node(1).connect();
        let to_id = id(&mut target);
        // Once this returns, the key migration has reached all replicas, so later messages are only about the
        // slot claim.
        let asked = cluster.node(0).connect().call(&["GET", &tag_with_slot_below(5_000).0]);
        assert!(asked.as_error().is_some_and(|error| error.code() == "ASK"), "{asked}");
        let paused = cluster.node(replica).process().expect("the node is running");
        paused.pause();
        assert!(target.call(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]).is_ok());
        wait::until("the old owner sees the change", || owns_slot(&cluster, 0, &to_id, &slot));
        assert!(
            has_in_sync_count(&cluster, primary, 1),
            "node {replica} was skipped but could still be elected"
        );
        paused.resume();
        wait::until("the replica sees the new slot owner", || owns_slot(&cluster, replica, &to_id, &slot));
    }
}

#[test]
fn slot_cannot_be_claimed_while_source_still_has_keys() {
    let (cluster, slot, key) = migrating_cluster();
    let (mut source, mut target) = (cluster.node(0).connect(), cluster.node(1).connect());
    let to_id = id(&mut target);
    assert!(target.call(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]).is_ok());
    // This command returns after the old owner has been queried.
    let moved = target.call(&["GET", &key]);
    assert!(moved.as_error().is_some_and(|error| error.code() == "MOVED"), "{moved}");
    let holds = source.call(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]).to_string();
    assert!(holds.contains("while I still hold keys for this hash slot"), "{holds}");
    assert_eq!(source.call(&["GET", &key]).as_str(), Some("old"));
    let port = cluster.node(1).port().to_string();
    assert!(source.call(&["MIGRATE", "127.0.0.1", &port, &key, "0", "5000"]).is_ok());
    assert!(target.call(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]).is_ok());
    assert_eq!(target.call(&["GET", &key]).as_str(), Some("old"));
}

#[test]
fn released_slot_stays_released_after_crash_or_failover() {
    let (mut cluster, slot) = migrated_cluster();
    let to_id = id(&mut cluster.node(1).connect());
    let mut source = cluster.node(0).connect();
    // This command blocks until the key has reached the target.
    let asked = source.call(&["GET", &tag_with_slot_below(5_000).0]);
    assert!(asked.as_error().is_some_and(|error| error.code() == "ASK"), "{asked}");
    assert!(source.call(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]).is_ok());
    let stays =
        |node: &mut BlockingConnection| node.call(&["CLUSTER", "SETSLOT", &slot, "STABLE"]).to_string();
    let refused = stays(&mut source);
    assert!(refused.starts_with(&format!("ERR Slot {slot} was handed over to node {to_id}")), "{refused}");
    // This command blocks until the key's migration has been replicated.
    let asked = source.call(&["GET", &format!("{{{}}}none", tag_with_slot_below(5_000).0)]);
    assert!(asked.as_error().is_some_and(|error| error.code() == "ASK"), "{asked}");
    wait::until("the change is saved to nodes.conf", || {
        let conf = std::fs::read_to_string(cluster.node(0).dir().join("nodes.conf")).unwrap();
        conf.contains(&format!("[{slot}->>-{to_id}]"))
    });
    cluster.node_mut(0).kill();
    let mut elected = cluster.node(3).connect();
    wait::until("the replica is promoted", || stays(&mut elected) == refused);
    wait_for_promotion(&cluster, 1, 3);
    let mut target = cluster.node(1).connect();
    assert!(target.call(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]).is_ok());
    wait::until("the new primary accepts the claim", || owns_slot(&cluster, 3, &to_id, &slot));
}

#[test]
fn promoted_replica_inherits_pending_slot_claim() {
    let (mut cluster, slot) = migrated_cluster();
    let mut target = cluster.node(1).connect();
    let to_id = id(&mut target);
    target.send(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]);
    // Wait until the source reports the target as the slot's owner.
    wait::until("the old owner sees the change", || owns_slot(&cluster, 0, &to_id, &slot));
    cluster.node_mut(1).kill();
    let successor = id(&mut cluster.node(4).connect());
    wait::until("the promoted replica owns the slot", || {
        owns_slot(&cluster, 0, &successor, &slot) && owns_slot(&cluster, 2, &successor, &slot)
    });
}

#[test]
fn slot_cannot_be_migrated_manually_during_streamed_migration() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let (mut source, mut target) = (cluster.node(0).connect(), cluster.node(1).connect());
    let (from_id, to_id) = (id(&mut source), id(&mut target));
    // The new owner is unresponsive, so the migration stays unfinished.
    cluster.node(1).process().expect("the node is running").pause();
    assert!(source.call(&["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "9", "NODE", &to_id]).is_ok());
    for argv in [["MIGRATING", &to_id], ["NODE", &to_id]] {
        let answer = source.call(&["CLUSTER", "SETSLOT", "5", argv[0], argv[1]]);
        let error = answer.as_error().map(ToString::to_string);
        assert_eq!(error.as_deref(), Some("ERR Slot 5 is already being migrated"));
    }
    assert!(source.call(&["CLUSTER", "SETSLOT", "10", "MIGRATING", &to_id]).is_ok());
    cluster.node(1).process().expect("the node is running").resume();
    wait::until("the slot migration completes", || owns_slot(&cluster, 0, &to_id, "0-9"));
    assert!(target.call(&["CLUSTER", "SETSLOT", "10", "IMPORTING", &from_id]).is_ok());
}
