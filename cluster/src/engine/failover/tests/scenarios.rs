//! Tests for how a shard responds to a single fault.

use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::shards::Shards;
use crate::engine::Effect;
use crate::engine::admin::ClusterAdminError;
use crate::engine::failover::handover::{FailoverError, FailoverMode};
use crate::engine::tests::network::TIMEOUT_MS;
use crate::topology::{CopyId, TransferId};

#[test]
fn replica_is_elected_within_two_node_timeouts_of_primary_failure() {
    let mut shards = Shards::new(1, 1);
    shards.write_until_saved(0, 5);
    let shard = shards.shard(0);
    shards.network.silent[0] = true;
    let fell = shards.network.now;
    assert!(shards.run_until(5_000, |shards| shards.primary(shard) == Some(3)), "{}", shards.dump_state());
    // The failure can only be detected by timeout, and the next ping is half a timeout away.
    assert!(shards.network.now - fell < 2 * TIMEOUT_MS, "after {} ms", shards.network.now - fell);
    shards.network.silent[0] = false;
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
    assert_eq!(shards.network.engines[0].topology().me().primary, Some(shards.network.id(3)));
}

#[test]
fn replica_with_the_longer_log_wins_the_election() {
    for seed in 0..4 {
        let mut shards = Shards::new(2, seed);
        shards.write_until_saved(0, 5);
        // Isolate one replica from the primary. The primary keeps writing, but not long enough to drop the
        // replica from the set.
        shards.network.blocked.insert((0, 3));
        for _ in 0..15 {
            shards.write(0);
            shards.step();
        }
        shards.network.silent[0] = true;
        let shard = shards.shard(6);
        let elected = |shards: &Shards| [Some(3), Some(6)].contains(&shards.primary(shard));
        assert!(shards.run_until(10_000, elected), "{}", shards.dump_state());
        assert_eq!(shards.primary(shard), Some(6), "seed {seed}: {}", shards.dump_state());
    }
}

#[test]
fn replica_with_lower_priority_number_wins_a_tied_election() {
    for (seed, first) in [(1, 3), (2, 6), (3, 3), (4, 6)] {
        let mut shards = Shards::new(2, seed);
        shards.network.configure(first, |settings| settings.replica_priority = 10);
        shards.write_until_saved(0, 5);
        // Both replicas are caught up and have exchanged priorities.
        shards.run(5_000);
        shards.network.silent[0] = true;
        let shard = shards.shard(3);
        let elected = |shards: &Shards| [Some(3), Some(6)].contains(&shards.primary(shard));
        assert!(shards.run_until(10_000, elected), "{}", shards.dump_state());
        assert_eq!(shards.primary(shard), Some(first), "seed {seed}: {}", shards.dump_state());
    }
}

#[test]
fn replica_takes_over_when_primary_loses_its_data() {
    let mut shards = Shards::new(1, 2);
    shards.write_until_saved(1, 5);
    let shard = shards.shard(1);
    shards.wipe(1);
    assert!(!shards.network.engines[1].is_active_primary());
    assert!(shards.run_until(10_000, |shards| shards.primary(shard) == Some(4)), "{}", shards.dump_state());
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
    assert_eq!(shards.log(1).len(), 5, "the node recovered its whole log");
}

#[test]
fn stale_replica_keeps_its_data_when_primary_is_wiped() {
    let mut shards = Shards::new(1, 8);
    shards.write_until_saved(0, 5);
    shards.network.silent[3] = true;
    shards.write_until_saved(0, 8);
    shards.wipe(0);
    shards.network.silent[3] = false;
    shards.taken_over = true;
    shards.run(20_000);
    assert_eq!(
        shards.primary(shards.shard(0)),
        None,
        "an operator must choose the primary: {}",
        shards.dump_state()
    );
    assert!(shards.log(3).len() >= 5);
    shards.network.execute(3, |engine, now, rng| engine.fail_over(FailoverMode::TakeOver, now, rng)).unwrap();
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
    assert!(shards.log(0).len() >= 5);
}

#[test]
fn newer_replica_takes_over_when_primary_is_rolled_back() {
    let mut shards = Shards::new(1, 3);
    shards.write_until_saved(2, 6);
    let shard = shards.shard(2);
    shards.roll_back(2, 4);
    assert!(shards.run_until(20_000, |shards| shards.primary(shard) == Some(5)), "{}", shards.dump_state());
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
    assert!(shards.log(2).starts_with(&shards.saved[&shard]));
}

#[test]
fn rolled_back_primary_waits_for_its_replica_to_be_elected() {
    let mut shards = Shards::new(1, 3);
    shards.write_until_saved(0, 6);
    let shard = shards.shard(0);
    shards.network.blocked.extend([(3, 1), (1, 3)]);
    shards.roll_back(0, 4);
    shards.run(8 * TIMEOUT_MS);
    shards.network.blocked.clear();
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
    assert_eq!((shards.primary(shard), shards.log(0).len()), (Some(3), 6));
}

/// Each election needs the vote of the primary that the other election is about to replace.
#[test]
fn concurrent_elections_with_several_candidates_take_turns() {
    let mut shards = Shards::new(2, 0);
    for primary in [0, 1] {
        shards.write_until_saved(primary, 5);
    }
    shards.break_disk(0);
    shards.break_disk(1);
    let links = [(3, 1), (6, 1), (4, 0), (7, 0)];
    shards.network.blocked.extend(links.into_iter().flat_map(|(one, other)| [(one, other), (other, one)]));
    shards.run(3 * TIMEOUT_MS);
    shards.network.blocked.clear();
    let is_replaced = |shards: &Shards, old| shards.primary(shards.shard(old)).is_some_and(|new| new != old);
    let is_done = shards.run_until(4 * TIMEOUT_MS, |shards| is_replaced(shards, 0) && is_replaced(shards, 1));
    assert!(is_done, "{}", shards.dump_state());
}

#[test]
fn replica_that_lost_its_data_is_not_elected() {
    let mut shards = Shards::new(1, 4);
    shards.write_until_saved(0, 5);
    shards.network.blocked.insert((0, 3));
    shards.wipe(3);
    shards.network.silent[0] = true;
    shards.run(10_000);
    let shard = shards.shard(3);
    assert_eq!(shards.primary(shard).filter(|&node| node == 3), None, "{}", shards.dump_state());
    let refused =
        shards.network.execute(3, |engine, now, rng| engine.fail_over(FailoverMode::Force, now, rng));
    assert_eq!(refused, Err(FailoverError::NotInSync));
    // The administrator accepts the loss of saved writes.
    shards.taken_over = true;
    shards.network.execute(3, |engine, now, rng| engine.fail_over(FailoverMode::TakeOver, now, rng)).unwrap();
    assert!(shards.run_until(10_000, |shards| shards.primary(shard) == Some(3)));
}

#[test]
fn no_writes_are_lost_when_a_stalled_replica_leaves_the_in_sync_set() {
    let mut shards = Shards::new(2, 5);
    shards.write_until_saved(0, 3);
    shards.stall(3, true);
    shards.write_until_saved(0, 6);
    shards.network.silent[0] = true;
    let shard = shards.shard(3);
    assert!(shards.run_until(20_000, |shards| shards.primary(shard) == Some(6)), "{}", shards.dump_state());
    shards.stall(3, false);
    shards.network.silent[0] = false;
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
}

#[test]
fn handover_and_forced_failover_work_while_primary_is_running() {
    let mut shards = Shards::new(1, 6);
    shards.write_until_saved(0, 5);
    let shard = shards.shard(0);
    for (mode, from, to) in
        [(FailoverMode::HandOver, 0, 3), (FailoverMode::Force, 3, 0), (FailoverMode::HandOver, 0, 3)]
    {
        // The primary marks the replica as in sync shortly before the replica is notified.
        let received = |shards: &Shards| shards.network.engines[to].is_electable();
        assert!(shards.run_until(1_000, received), "{}", shards.dump_state());
        shards.network.execute(to, |engine, now, rng| engine.fail_over(mode, now, rng)).unwrap();
        assert!(
            shards.run_until(5_000, |shards| shards.primary(shard) == Some(to)),
            "{}",
            shards.dump_state()
        );
        assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
        let refused = shards.network.execute(to, |engine, now, rng| engine.fail_over(mode, now, rng));
        assert_eq!(refused, Err(FailoverError::NotAReplica));
        assert!(shards.network.engines[from].topology().me().primary.is_some());
    }
}

#[test]
fn resigned_primary_is_reelected_if_its_successor_fails() {
    for seed in 0..20 {
        let mut shards = Shards::new(1, seed);
        shards.write_until_saved(0, 5);
        let (shard, slot, to) = (shards.shard(0), Slot::new(7).unwrap(), shards.network.id(1));
        shards.network.execute(0, |engine, _, _| engine.migrate_slot(slot, to)).unwrap();
        let knows =
            |shards: &Shards| !shards.network.engines[3].topology().primary_moves.migrating.is_empty();
        assert!(shards.run_until(5_000, knows), "seed {seed}: {}", shards.dump_state());
        shards
            .network
            .execute(3, |engine, now, rng| engine.fail_over(FailoverMode::HandOver, now, rng))
            .unwrap();
        let elected = |shards: &Shards| shards.network.engines[3].is_active_primary();
        assert!(shards.run_until(5_000, elected), "seed {seed}: {}", shards.dump_state());
        // The new primary becomes unreachable before its in-sync set and migrating slots propagate to the
        // other nodes.
        shards.network.silent[3] = true;
        let follows = |shards: &Shards| shards.network.engines[0].topology().me().primary.is_some();
        assert!(shards.run_until(5_000, follows), "seed {seed}: {}", shards.dump_state());
        let elected = |shards: &Shards| shards.network.engines[0].is_active_primary();
        assert!(shards.run_until(20_000, elected), "seed {seed}: {}", shards.dump_state());
        assert_eq!(shards.primary(shard), Some(0));
        let moves = &shards.network.engines[0].topology().moves.migrating;
        assert_eq!(moves.get(&slot), Some(&to), "seed {seed}: migrated keys are redirected to the target");
    }
}

#[test]
fn resigned_primary_can_be_reelected_by_a_new_voter() {
    let mut shards = Shards::new(1, 9);
    shards.write_until_saved(0, 5);
    let (shard, other) = (shards.shard(0), shards.shard(1));
    shards.network.execute(3, |engine, now, rng| engine.fail_over(FailoverMode::HandOver, now, rng)).unwrap();
    assert!(shards.run_until(5_000, |shards| shards.primary(shard) == Some(3)), "{}", shards.dump_state());
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
    // A replica reports that it is ahead, then goes silent.
    let copy = CopyId { node: shards.network.id(0), store: shards.store(0) };
    let term = shards.network.engines[3].topology().me().term;
    shards.network.silent[0] = true;
    shards.network.execute(3, |engine, now, _| engine.handle_replica_ahead(copy, term, now));
    assert!(!shards.network.engines[3].is_active_primary(), "the primary has resigned");
    shards.network.silent[1] = true;
    assert!(shards.run_until(10_000, |shards| shards.primary(other) == Some(4)), "{}", shards.dump_state());
    let serves = |shards: &Shards| shards.network.engines[3].is_active_primary();
    assert!(shards.run_until(20_000, serves), "{}", shards.dump_state());
    for node in [0, 1] {
        shards.network.silent[node] = false;
    }
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
}

#[test]
fn primary_in_minority_partition_loses_lease_within_node_timeout() {
    let mut shards = Shards::new(1, 7);
    shards.write_until_saved(0, 3);
    for other in (1..6).filter(|other| *other != 3) {
        shards.network.blocked.extend([(0, other), (other, 0), (3, other), (other, 3)]);
    }
    shards.run(TIMEOUT_MS);
    let leased = shards.network.engines[0].lease_expiry().unwrap();
    assert!(leased <= shards.now());
    shards.run(5 * TIMEOUT_MS);
    assert_eq!(
        shards.network.engines[3].topology().me().primary,
        Some(shards.network.id(0)),
        "a minority cannot elect a primary"
    );
    shards.network.blocked.clear();
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
}

#[test]
fn primary_hands_over_to_replica_after_disk_failure() {
    let mut shards = Shards::new(1, 9);
    shards.write_until_saved(0, 5);
    let shard = shards.shard(0);
    shards.break_disk(0);
    assert!(shards.run_until(10_000, |shards| shards.primary(shard) == Some(3)), "{}", shards.dump_state());
    shards.write_until_saved(3, 6);
}

/// Creates a cluster of three shards with three nodes each, in which the first shard has lost its replicas.
/// `migration_barrier` is the minimum number of replicas that each primary must retain.
fn with_orphaned_primary(migration_barrier: usize) -> Shards {
    let mut shards = Shards::new(2, 10);
    for node in 0..9 {
        shards.network.configure(node, |settings| {
            (settings.allow_replica_migration, settings.migration_barrier) = (true, migration_barrier);
        });
    }
    shards.write_until_saved(0, 5);
    let lost = [3, 6].map(|node| {
        shards.network.silent[node] = true;
        shards.network.id(node)
    });
    // Forget the replicas permanently, as if the primary never had any.
    for node in [0, 1, 2, 4, 5, 7, 8] {
        for id in lost {
            shards.network.execute(node, |engine, now, _| engine.forget(id, now)).unwrap();
        }
    }
    shards
}

#[test]
fn replica_migration_respects_the_migration_barrier() {
    let mut shards = with_orphaned_primary(2);
    shards.run(20 * TIMEOUT_MS);
    assert!(
        [4, 5, 7, 8].into_iter().all(|node| shards.shard(node) != shards.shard(0)),
        "{}",
        shards.dump_state()
    );
}

#[test]
fn orphaned_primary_gets_spare_replica() {
    let mut shards = with_orphaned_primary(1);
    let shard = shards.shard(0);
    let moved =
        |shards: &Shards| [4, 5, 7, 8].into_iter().filter(|&node| shards.shard(node) == shard).count();
    let spared =
        shards.run_until(10 * TIMEOUT_MS, |shards| moved(shards) == 1 && shards.in_sync_count(0) == 2);
    assert!(spared, "{}", shards.dump_state());
    // One replica migrated, and its old shard keeps the other.
    shards.run(10 * TIMEOUT_MS);
    assert_eq!(moved(&shards), 1);
    // The new replica can take over now.
    shards.network.silent[0] = true;
    let elected = |shards: &Shards| shards.primary(shard).is_some_and(|primary| primary != 0);
    assert!(shards.run_until(10 * TIMEOUT_MS, elected), "{}", shards.dump_state());
}

#[test]
fn shrinking_the_in_sync_set_requires_a_majority() {
    let mut shards = Shards::new(1, 11);
    shards.write_until_saved(0, 3);
    shards.network.blocked.extend([(0, 1), (0, 2)]);
    shards.stall(3, true);
    let shard = shards.shard(0);
    for _ in 0..40 {
        shards.write(0);
        shards.step();
    }
    assert_eq!(shards.saved[&shard].len(), 3, "{}", shards.dump_state());
    // One voter plus the primary is a majority.
    shards.network.blocked.remove(&(0, 1));
    let more = |shards: &Shards| shards.saved[&shard].len() > 3;
    assert!(shards.run_until(2 * TIMEOUT_MS, more), "{}", shards.dump_state());
}

#[test]
fn election_requires_a_strict_majority() {
    let mut shards = Shards::new(1, 12);
    shards.write_until_saved(0, 3);
    let (shard, voted) = (shards.shard(3), shards.network.engines[1].topology().last_vote_epoch);
    shards.network.blocked.extend([(3, 2), (2, 3)]);
    shards.network.silent[0] = true;
    let force = |shards: &mut Shards| {
        shards
            .network
            .execute(3, |engine, now, rng| engine.fail_over(FailoverMode::Force, now, rng))
            .unwrap();
    };
    force(&mut shards);
    shards.run(10 * TIMEOUT_MS);
    assert!(shards.network.engines[1].topology().last_vote_epoch > voted, "one vote was granted");
    assert_eq!(shards.network.engines[3].topology().me().primary, Some(shards.network.id(0)));
    shards.network.blocked.clear();
    force(&mut shards);
    assert!(
        shards.run_until(10 * TIMEOUT_MS, |shards| shards.primary(shard) == Some(3)),
        "{}",
        shards.dump_state()
    );
}

#[test]
fn slots_can_be_reclaimed_from_a_dead_shard() {
    let mut shards = Shards::new(1, 10);
    let (slots, to): (SlotSet, _) = (Slot::all().take(3).collect(), shards.network.id(1));
    let transfer = TransferId(NodeId::from_bytes([5; 20]));
    shards.network.execute(0, |engine, _, _| engine.hand_off_slots(transfer, slots.clone(), to)).unwrap();
    shards.network.execute(0, |engine, _, _| engine.detach_transfer(transfer));
    [1, 4].into_iter().for_each(|lost| shards.network.silent[lost] = true);
    shards.run(5 * TIMEOUT_MS);
    assert_eq!(
        shards.network.engines[0].topology().outgoing_slots(),
        slots,
        "the outcome of the transfer is unknown"
    );
    shards.network.execute(0, |engine, _, _| engine.delete_slots(&slots)).unwrap();
    shards.run(TIMEOUT_MS);
    shards.network.execute(0, |engine, _, _| engine.add_slots(&slots)).unwrap();
    let forgotten = |(node, effect): &(usize, Effect)| *node == 0 && matches!(effect, Effect::Forget(_));
    assert!(!shards.network.moves.iter().any(forgotten));
    let topology = shards.network.engines[0].topology();
    assert!(topology.outgoing_slots().is_empty() && slots.difference(topology.me().slots()).is_empty());
}

#[test]
fn slot_with_temporarily_unknown_owner_is_not_claimed() {
    let mut shards = Shards::new(1, 16);
    shards.write_until_saved(0, 5);
    let (slot, claim) = (Slot::new(7).unwrap(), TransferId(NodeId::from_bytes([5; 20])));
    let [from, to] = [0, 1].map(|node| shards.network.id(node));
    shards.network.execute(1, |engine, _, _| engine.import_slot(slot, from)).unwrap();
    shards.network.execute(0, |engine, _, _| engine.migrate_slot(slot, to)).unwrap();
    shards.network.execute(1, |engine, _, _| engine.claim_imported(claim, slot)).unwrap();
    let knows =
        |shards: &Shards| shards.network.engines[3].topology().primary_moves.migrating.contains_key(&slot);
    assert!(shards.run_until(5_000, knows), "{}", shards.dump_state());
    // The importing node is notified that the old owner became a replica, but cannot reach the new primary
    // yet.
    shards.network.blocked.extend([(3, 1), (1, 3)]);
    shards.taken_over = true;
    shards.network.execute(3, |engine, now, rng| engine.fail_over(FailoverMode::TakeOver, now, rng)).unwrap();
    let owner = |shards: &Shards| shards.network.engines[1].topology().owner(slot).map(|owner| owner.id);
    for _ in 0..200 {
        shards.network.run(10);
        assert_ne!(owner(&shards), Some(to), "{}", shards.dump_state());
        shards.network.execute(1, |engine, _, _| engine.complete_transfer(claim)).unwrap_err();
    }
    assert_eq!(owner(&shards), None, "{}", shards.dump_state());
    shards.network.blocked.clear();
    shards.network.execute(1, |engine, _, _| engine.send_claim_request(claim));
    let claims = |shards: &Shards| owner(shards) == Some(to);
    let asks = |shards: &mut Shards| {
        shards.network.execute(1, |engine, _, _| engine.send_claim_request(claim));
        shards.run(200);
        shards.network.execute(1, |engine, _, _| engine.complete_transfer(claim)).is_ok()
    };
    assert!((0..20).any(|_| asks(&mut shards)) && claims(&shards), "{}", shards.dump_state());
}

#[test]
fn new_primary_allows_a_released_slot_to_be_claimed() {
    let mut shards = Shards::new(1, 12);
    shards.write_until_saved(0, 5);
    let slot = Slot::new(7).unwrap();
    let [from, to, successor] = [0, 1, 3].map(|node| shards.network.id(node));
    let claim = TransferId(NodeId::from_bytes([5; 20]));
    shards.network.execute(1, |engine, _, _| engine.import_slot(slot, from)).unwrap();
    shards.network.execute(0, |engine, _, _| engine.migrate_slot(slot, to)).unwrap();
    shards.network.execute(1, |engine, _, _| {
        engine.claim_imported(claim, slot).unwrap();
        engine.send_claim_request(claim);
    });
    let answered = |shards: &Shards| !shards.network.engines[1].is_awaiting_claim_reply(claim);
    assert!(shards.run_until(5_000, answered), "{}", shards.dump_state());
    let knows = |shards: &Shards| shards.network.engines[3].topology().primary_moves.let_go.contains(&slot);
    assert!(shards.run_until(5_000, knows), "{}", shards.dump_state());
    // The importing node claims the slot while isolated, so the claim has a lower epoch than that of the
    // replica elected in the meantime.
    shards.network.silent[1] = true;
    shards.network.execute(1, |engine, _, _| engine.complete_transfer(claim)).unwrap();
    shards.network.silent[0] = true;
    shards.run(TIMEOUT_MS);
    shards.network.silent[1] = false;
    let elected = |shards: &Shards| shards.network.engines[3].is_active_primary();
    assert!(shards.run_until(20_000, elected), "{}", shards.dump_state());
    let owner = |shards: &Shards, node: usize| {
        shards.network.engines[node].topology().owner(slot).map(|owner| owner.id)
    };
    let all = |shards: &Shards| [1, 2, 3, 4, 5].into_iter().all(|node| owner(shards, node) == Some(to));
    assert!(shards.run_until(5_000, all), "{successor}: {}", shards.dump_state());
}

#[test]
fn new_primary_completes_pending_slot_claim() {
    let mut shards = Shards::new(1, 11);
    shards.write_until_saved(1, 5);
    let (slot, from) = (Slot::new(7).unwrap(), shards.network.id(0));
    let claim = TransferId(NodeId::from_bytes([5; 20]));
    let to = shards.network.id(1);
    shards.network.execute(1, |engine, _, _| engine.import_slot(slot, from)).unwrap();
    shards.network.execute(0, |engine, _, _| engine.migrate_slot(slot, to)).unwrap();
    shards.network.execute(1, |engine, _, _| engine.claim_imported(claim, slot)).unwrap();
    let knows = |shards: &Shards| shards.network.engines[4].topology().transfers.contains_key(&claim);
    assert!(shards.run_until(5_000, knows), "{}", shards.dump_state());
    assert_eq!(
        shards.network.engines[2].topology().owner(slot).map(|owner| owner.id),
        Some(from),
        "the slot has not moved yet"
    );
    shards.network.silent[1] = true;
    let elected = |shards: &Shards| shards.network.engines[4].is_active_primary();
    assert!(shards.run_until(20_000, elected), "{}", shards.dump_state());
    assert_eq!(shards.network.engines[4].unfinished_transfers(), [claim]);
    // The new primary resends the claim request to the old owner.
    let asked = shards.network.execute(4, |engine, _, _| engine.complete_transfer(claim));
    assert_eq!(asked, Err(ClusterAdminError::NotLetGo(slot.number())));
    shards.network.execute(4, |engine, _, _| engine.send_claim_request(claim));
    let answered = |shards: &Shards| !shards.network.engines[4].is_awaiting_claim_reply(claim);
    assert!(shards.run_until(5_000, answered), "{}", shards.dump_state());
    shards.network.execute(4, |engine, _, _| engine.complete_transfer(claim)).unwrap();
    let successor = shards.network.id(4);
    let has = |engine: &crate::engine::Engine| {
        engine.topology().owner(slot).map(|owner| owner.id) == Some(successor)
    };
    let all = |shards: &Shards| [0, 2, 3, 4, 5].into_iter().all(|node| has(&shards.network.engines[node]));
    assert!(shards.run_until(5_000, all), "{}", shards.dump_state());
    assert!(shards.network.engines[4].topology().transfers.is_empty());
}

#[test]
fn primary_does_not_resign_if_election_is_impossible() {
    let mut shards = Shards::new(1, 16);
    shards.write_until_saved(0, 3);
    (shards.network.silent[2], shards.network.silent[5]) = (true, true);
    assert!(shards.run_until(5 * TIMEOUT_MS, |shards| shards.network.is_failed(3, 2)));
    let refused =
        shards.network.execute(3, |engine, now, rng| engine.fail_over(FailoverMode::HandOver, now, rng));
    assert_eq!(refused, Err(FailoverError::NoMajority));
    shards.run(5 * TIMEOUT_MS);
    assert_eq!(shards.primary(shards.shard(0)), Some(0), "{}", shards.dump_state());
}
