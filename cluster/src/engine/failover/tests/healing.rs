//! Recovery from partial failures: unstable replicas, restored directories and cut links.

use shared::epoch::Epoch;
use shared::format::FORMAT_FRESHNESS;

use super::shards::Shards;
use crate::engine::failover::ConnectedReplica;
use crate::engine::failover::handover::FailoverMode;
use crate::engine::tests::network::{Network, TIMEOUT_MS};

fn hand_over(shards: &mut Shards, to: usize) {
    shards.run(2 * TIMEOUT_MS);
    shards
        .network
        .execute(to, |engine, now, rng| engine.fail_over(FailoverMode::HandOver, now, rng))
        .unwrap();
    wait_for_primary(shards, to);
}

fn wait_for_primary(shards: &mut Shards, node: usize) {
    let done = |shards: &Shards| shards.primary(shards.shard(node)) == Some(node) && shards.all_in_sync();
    assert!(shards.run_until(10_000, done), "{}", shards.dump_state());
}

#[test]
fn replica_that_reconnects_without_acknowledging_leaves_the_set() {
    let mut shards = Shards::new(1, 1);
    shards.write_until_saved(0, 5);
    let replica = ConnectedReplica { level: false, ..shards.network.logs[0].followers[0] };
    for _ in 0..10 {
        for followers in [vec![replica], Vec::new()] {
            shards.network.logs[0].followers = followers;
            shards.network.run(100);
        }
    }
    assert_eq!(shards.in_sync_count(0), 1);
}

#[test]
fn primary_with_a_hung_disk_is_replaced() {
    let mut shards = Shards::new(1, 1);
    shards.write_until_saved(0, 5);
    shards.stall(0, true);
    shards.write(0);
    let shard = shards.shard(0);
    assert!(shards.run_until(8_000, |shards| shards.primary(shard) == Some(3)), "{}", shards.dump_state());
    shards.write_until_saved(3, 10);
    shards.stall(0, false);
    wait_for_primary(&mut shards, 3);
}

#[test]
fn primary_stays_if_its_replica_is_just_as_slow() {
    let mut shards = Shards::new(1, 1);
    [0, 3].into_iter().for_each(|node| shards.stall(node, true));
    shards.write(0);
    shards.run(8_000);
    assert_eq!(shards.primary(shards.shard(0)), Some(0));
}

#[test]
fn primary_that_cannot_receive_does_not_remove_its_replica() {
    let mut shards = Shards::new(1, 1);
    shards.write_until_saved(0, 5);
    shards.network.blocked.extend((1..6).map(|from| (from, 0)));
    let shard = shards.shard(0);
    assert!(shards.run_until(8_000, |shards| shards.primary(shard) == Some(3)), "{}", shards.dump_state());
}

#[test]
fn restored_primary_keeps_a_replica_that_is_slow_to_reconnect() {
    let mut shards = Shards::new(1, 1);
    shards.write_until_saved(0, 5);
    shards.roll_back(0, 5);
    // Only gossip runs, so the replica does not reconnect yet.
    shards.network.run(2_000);
    wait_for_primary(&mut shards, 3);
    assert_eq!(shards.log(0).len(), 5);
}

#[test]
fn primary_restored_as_a_replica_is_replaced() {
    for seed in 0..4 {
        let mut shards = Shards::new(1, seed);
        let backup = shards.network.saved[3].clone();
        hand_over(&mut shards, 3);
        shards.write_until_saved(3, 5);
        shards.restore(3, backup, 5);
        wait_for_primary(&mut shards, 0);
        assert_eq!(shards.log(3).len(), 5, "seed {seed}");
    }
}

#[test]
fn restarted_replica_does_not_follow_a_restored_primary_back_to_its_predecessor() {
    for seed in 0..4 {
        let mut shards = Shards::new(2, seed);
        let predecessor = 6;
        hand_over(&mut shards, predecessor);
        let backups = shards.network.saved.clone();
        shards.network.silent[predecessor] = true;
        assert!(shards.run_until(10_000, |shards| shards.in_sync_count(0) == 2), "{}", shards.dump_state());
        let (primary, replica) = if shards.primary(shards.shard(0)) == Some(0) { (0, 3) } else { (3, 0) };
        shards.write_until_saved(primary, 5);

        // No node can tell the predecessor that it has been replaced.
        shards.network.silent.fill(true);
        shards.crash(predecessor);
        shards.restore(primary, backups[primary].clone(), 5);
        shards.run(TIMEOUT_MS);
        // The replica hears from the predecessor first.
        shards.network.silent[primary] = true;
        shards.crash(replica);
        shards.run(TIMEOUT_MS);
        shards.network.silent[primary] = false;
        shards.run(TIMEOUT_MS);

        shards.network.silent.fill(false);
        wait_for_primary(&mut shards, replica);
        assert_eq!(shards.log(primary).len(), 5, "seed {seed}");
    }
}

#[test]
fn primary_restored_to_an_earlier_term_is_not_reelected() {
    let mut shards = Shards::new(1, 1);
    let backup = shards.network.saved[0].clone();
    hand_over(&mut shards, 3);
    hand_over(&mut shards, 0);
    shards.write_until_saved(0, 5);
    shards.network.silent[3] = true;
    shards.restore(0, backup, 5);
    shards.run(10 * TIMEOUT_MS);
    assert_eq!(shards.primary(shards.shard(0)), None);
    shards.network.silent[3] = false;
    wait_for_primary(&mut shards, 3);
    assert_eq!(shards.log(0).len(), 5);
}

#[test]
fn primary_restored_to_an_earlier_in_sync_set_does_not_serve() {
    let mut shards = Shards::new(1, 1);
    shards.stall(3, true);
    shards.write_until_saved(0, 1);
    assert_eq!(shards.in_sync_count(0), 1);
    let backup = shards.network.saved[0].clone();
    shards.stall(3, false);
    wait_for_primary(&mut shards, 0);
    shards.write_until_saved(0, 5);
    shards.network.silent[3] = true;
    shards.restore(0, backup, 5);
    // This is shorter than the startup delay, during which the node does not serve clients yet.
    shards.network.run(400);
    assert!(!shards.network.engines[0].may_serve());
    shards.run(10 * TIMEOUT_MS);
    assert_eq!(shards.primary(shards.shard(0)), None);
    shards.network.silent[3] = false;
    wait_for_primary(&mut shards, 3);
    assert!(shards.log(0).len() >= 5);
}

#[test]
fn empty_nodes_do_not_remain_replicas_of_each_other() {
    let mut shards = Shards::unconnected(1, 1, 1);
    shards.network.meet_all();
    shards.run(2 * TIMEOUT_MS);
    for node in 0..2 {
        let other = shards.network.id(1 - node);
        shards.network.execute(node, |engine, now, rng| engine.replicate(other, true, now, rng)).unwrap();
    }
    assert!(shards.run_until(5_000, |shards| shards.in_sync_count(0) == 2), "{}", shards.dump_state());
}

#[test]
fn all_shards_keep_saving_while_two_of_three_machines_are_disconnected() {
    let mut shards = Shards::new(1, 1);
    // Each machine runs a primary and the replica of another shard.
    for (one, other) in [(0, 1), (0, 3), (5, 1), (5, 3)] {
        shards.network.blocked.extend([(one, other), (other, one)]);
    }
    shards.run(5 * TIMEOUT_MS);
    (0..3).for_each(|primary| shards.write_until_saved(primary, 5));
    shards.network.blocked.clear();
    assert!(shards.run_until(3_000, Shards::all_in_sync), "{}", shards.dump_state());
}

#[test]
fn replica_joins_the_new_shard_of_a_primary_that_was_reset() {
    let mut network = Network::new(5, 1);
    network.distribute_slots_among(3);
    network.meet_all();
    network.run(2 * TIMEOUT_MS);

    // Node 4 still knows the old shard when it becomes a replica.
    let primary = network.id(3);
    network.execute(3, |engine, now, rng| engine.reset(None, now, rng));
    network.execute(4, |engine, now, rng| {
        engine.topology.member_mut(primary).unwrap().keeps_log = true;
        engine.replicate(primary, true, now, rng).unwrap();
    });
    network.meet(3, 0);
    network.run(4 * TIMEOUT_MS);

    let shards = [3, 4].map(|node| network.execute(node, |engine, _, _| engine.topology().me().shard));
    assert_eq!(shards[0], shards[1]);
}

#[test]
fn in_sync_replica_stays_in_its_shard_when_the_primary_is_reset() {
    let mut shards = Shards::new(1, 1);
    shards.write_until_saved(0, 5);
    hand_over(&mut shards, 3);
    let shard = shards.shard(0);

    shards.network.execute(3, |engine, now, rng| engine.reset(None, now, rng));
    shards.network.meet(3, 0);
    shards.network.run(4 * TIMEOUT_MS);
    assert_eq!(shards.shard(0), shard);
}

#[test]
fn replica_ignores_the_term_that_its_former_primary_has_in_another_shard() {
    let mut shards = Shards::new(2, 1);
    let shard = shards.shard(0);
    let other_shard = shards.shard(1);
    let replicas: Vec<usize> = (1..shards.nodes()).filter(|node| shards.shard(*node) == shard).collect();
    let former = shards.network.id(0);
    let successor = shards.network.id(replicas[0]);

    let followed = shards.network.execute(replicas[1], |engine, _, _| {
        let former = engine.topology.member_mut(former).unwrap();
        former.shard = other_shard;
        former.term = Epoch(200);
        engine.handle_new_primary(successor, shard, Epoch(100));
        engine.topology().me().primary
    });
    assert_eq!(followed, Some(successor));
}

#[test]
fn restored_primary_is_replaced_before_other_shards_hold_their_elections() {
    for restored in 0..3 {
        let mut shards = Shards::new(2, 1);
        shards.write_until_saved(restored, 5);
        shards.network.saved[restored].is_restored = true;
        shards.network.saved[restored].format = FORMAT_FRESHNESS;
        shards.wipe(restored);
        for primary in (0..3).filter(|primary| *primary != restored) {
            shards.network.execute(primary, |engine, now, _| engine.resign(now));
        }

        let is_replaced =
            |shards: &Shards| shards.primary(shards.shard(restored)).is_some_and(|node| node != restored);
        assert!(shards.run_until(2 * TIMEOUT_MS, is_replaced), "{}", shards.dump_state());
        assert!(shards.run_until(20 * TIMEOUT_MS, Shards::all_in_sync), "{}", shards.dump_state());
    }
}
