//! Random fault injection. Checks that no saved write is ever lost and that, once the faults stop, every
//! shard becomes available and its nodes converge.

use proptest::prelude::*;
use rustidocs_runtime::testing::cases;

use super::shards::Shards;

/// A fault or an admin command.
#[derive(Debug, Clone, Copy)]
enum Disruption {
    Crash,
    Wipe,
    Silence,
    Block(usize),
    Stall,
    HandOver,
    Force,
    Move(usize),
    Calm,
}

fn disruptions() -> impl Strategy<Value = Vec<(usize, Disruption, u64)>> {
    let kinds = prop_oneof![
        3 => Just(Disruption::Crash),
        1 => Just(Disruption::Wipe),
        3 => Just(Disruption::Silence),
        2 => (0..10_usize).prop_map(Disruption::Block),
        2 => Just(Disruption::Stall),
        1 => Just(Disruption::HandOver),
        1 => Just(Disruption::Force),
        4 => (0..10_usize).prop_map(Disruption::Move),
        2 => Just(Disruption::Calm),
    ];
    prop::collection::vec((0..10_usize, kinds, 0..3_000_u64), 1..14)
}

fn inject(shards: &mut Shards, node: usize, disruption: Disruption, wiped: &mut Vec<usize>) {
    // Without a minimum, wiping the last in-sync node would lose data, and counts as more than a single
    // fault.
    let has_minimum = shards.network.engines[node].settings().min_in_sync_copies > 1;
    let may_wipe = (has_minimum || shards.in_sync_count(node) > 1) && !wiped.contains(&(node % shards.count));
    match disruption {
        Disruption::Crash => shards.crash(node),
        Disruption::Wipe if may_wipe => {
            wiped.push(node % shards.count);
            shards.wipe(node);
        }
        Disruption::Wipe => {}
        Disruption::Silence => shards.network.silent[node] = !shards.network.silent[node],
        Disruption::Block(other) => {
            let pair = (node, other % shards.nodes());
            if !shards.network.blocked.remove(&pair) {
                shards.network.blocked.insert(pair);
            }
        }
        Disruption::Stall => shards.stall(node, true),
        Disruption::HandOver | Disruption::Force => {
            let mode = match disruption {
                Disruption::HandOver => crate::engine::failover::handover::FailoverMode::HandOver,
                _ => crate::engine::failover::handover::FailoverMode::Force,
            };
            // A command that does not apply right now is rejected.
            let _ = shards.network.execute(node, |engine, now, rng| engine.fail_over(mode, now, rng));
        }
        Disruption::Move(target) => shards.begin_transfer(target % shards.nodes()),
        Disruption::Calm => {
            shards.network.silent.fill(false);
            shards.network.blocked.clear();
            (0..shards.nodes()).for_each(|node| shards.stall(node, false));
        }
    }
}

fn assert_survives(replicas_each: usize, seed: u64, disruptions: &[(usize, Disruption, u64)]) {
    run_with_disruptions(Shards::new(replicas_each, seed), seed, disruptions);
}

fn run_with_disruptions(mut shards: Shards, seed: u64, disruptions: &[(usize, Disruption, u64)]) {
    let mut wiped = Vec::new();
    for &(node, disruption, ms) in disruptions {
        let node = node % shards.nodes();
        inject(&mut shards, node, disruption, &mut wiped);
        let end = shards.network.now + ms;
        while shards.network.now < end {
            let writer = shards.rng.below(shards.nodes() as u64) as usize;
            shards.write(writer);
            (0..shards.nodes()).for_each(|node| shards.write_to_migrating_slots(node));
            shards.step();
        }
    }
    inject(&mut shards, 0, Disruption::Calm, &mut wiped);
    let healed = shards.run_until(60_000, |shards| shards.all_in_sync() && shards.all_transfers_complete());
    assert!(healed, "seed {seed}: not healed\n{}", shards.dump_state());
    for (&shard, saved) in &shards.saved {
        let primary = shards.primary(shard).unwrap();
        assert!(shards.log(primary).starts_with(saved));
    }
    shards.check_transferred_writes();
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(10, 200), ..ProptestConfig::default() })]

    #[test]
    fn two_node_shards_preserve_committed_writes(seed: u64, schedule in disruptions()) {
        assert_survives(1, seed, &schedule);
    }

    #[test]
    fn three_node_shards_preserve_committed_writes(seed: u64, schedule in disruptions()) {
        assert_survives(2, seed, &schedule);
    }

    #[test]
    fn minimum_of_two_copies_survives_a_lost_disk_during_any_other_faults(
        seed: u64,
        mut schedule in disruptions(),
        victim in 0..9_usize,
    ) {
        let mut shards = Shards::new(2, seed);
        shards.set_minimum(2);
        schedule.push((victim, Disruption::Wipe, 500));
        run_with_disruptions(shards, seed, &schedule);
    }
}

proptest! {
    // Each run takes twice as long.
    #![proptest_config(ProptestConfig { cases: cases(4, 80), ..ProptestConfig::default() })]

    #[test]
    fn five_shard_cluster_preserves_committed_writes(seed: u64, schedule in disruptions()) {
        run_with_disruptions(Shards::with_count(5, 1, seed), seed, &schedule);
    }
}

/// Regression test: two candidates received one vote each in an epoch higher than the primary's, and neither
/// won. After that, no voter would grant the primary a lease.
#[test]
fn split_vote_does_not_leave_primary_without_voters() {
    use Disruption::{Block, Calm, Force, HandOver, Silence, Stall, Wipe};
    let disruptions = [
        (4, Silence, 1_696),
        (5, Stall, 2_157),
        (3, Wipe, 31),
        (8, Calm, 2_771),
        (0, Block(2), 310),
        (1, Block(5), 451),
        (5, HandOver, 1_609),
        (5, Silence, 1_065),
        (2, Force, 2_179),
        (3, Silence, 2_093),
        (6, Calm, 312),
        (4, Calm, 1_116),
        (2, Stall, 277),
    ];
    assert_survives(2, 7_760_800_717_706_299_975, &disruptions);
}

/// Covers the case where the primary adds its replica to the in-sync set and then loses its data directory.
/// The voters have received the new set, but the replica has not.
#[test]
fn voters_notify_replica_that_it_is_in_sync() {
    assert_survives(1, 10_890_187_948_589_909_665, &[(0, Disruption::Wipe, 508)]);
}

/// Regression test: a replica was elected after its primary had handed off slots. The replica had received
/// heartbeats that omitted the slots, but not the transfer record, so it did not detect that it still owned
/// them.
#[test]
fn elected_replica_keeps_its_slots_after_missing_a_transfer_record() {
    use Disruption::{Calm, Crash, Force, Move, Silence, Stall};
    let disruptions = [
        (1, Stall, 2_769),
        (0, Move(1), 2_202),
        (0, Silence, 255),
        (5, Crash, 2_205),
        (6, Silence, 2_965),
        (7, Calm, 669),
        (2, Force, 704),
        (5, Move(0), 2_467),
    ];
    assert_survives(2, 207, &disruptions);
}

/// Covers the case where a slot transfer copies unsaved writes to the target shard, which saves them. The
/// source primary then fails and loses those writes, and the slots remain in the source shard.
#[test]
fn aborted_transfer_does_not_commit_copied_writes() {
    use Disruption::{Block, Crash, HandOver, Move, Silence, Wipe};
    let disruptions = [
        (0, Block(4), 281),
        (6, Silence, 21),
        (6, Silence, 2_881),
        (6, HandOver, 241),
        (0, Wipe, 1_541),
        (0, Move(1), 2_421),
        (3, Silence, 181),
        (0, Crash, 1_181),
    ];
    assert_survives(1, 28_851_628_858_222_025, &disruptions);
}

/// Regression test: when queried about slots that it had never accepted, a node replied with an outdated
/// owner.
#[test]
fn target_node_reports_when_a_slot_transfer_was_never_accepted() {
    use Disruption::{Crash, Move, Silence};
    let disruptions =
        [(3, Move(0), 2_949), (2, Crash, 81), (6, Move(5), 838), (4, Silence, 1_352), (1, Move(4), 271)];
    assert_survives(2, 482, &disruptions);
}

/// Regression test: a primary and its successor both voted for a candidate in the same epoch. The candidate
/// counted that shard's vote twice and became primary, while the old primary still held a lease from the only
/// other voter.
#[test]
fn shard_vote_is_not_counted_twice_after_failover() {
    use Disruption::{Calm, Crash, Silence, Stall, Wipe};
    let disruptions = [
        (1, Stall, 241),
        (0, Stall, 1_961),
        (2, Crash, 681),
        (1, Silence, 1_981),
        (0, Stall, 2_241),
        (7, Silence, 1_581),
        (0, Stall, 61),
        (0, Calm, 341),
        (0, Silence, 841),
        (8, Wipe, 1_681),
    ];
    assert_survives(1, 2_537_016_398_951_294_419, &disruptions);
}

/// Regression test: replicas in two shards became candidates simultaneously. The node that voted for both
/// could not form a quorum with either old primary, so both elections kept failing.
#[test]
fn concurrent_elections_in_two_shards_do_not_livelock() {
    use Disruption::{Crash, Silence, Stall};
    let disruptions =
        [(0, Stall, 2_521), (7, Silence, 141), (4, Silence, 2_321), (0, Crash, 1_281), (2, Crash, 941)];
    assert_survives(1, 10_504_511_811_744_227_602, &disruptions);
}

/// Regression test: a voter that had just restarted told a replaced primary about its successor, but did not
/// know the successor's term. The old primary gave up its slots without becoming a replica.
#[test]
fn replaced_primary_ignores_an_update_that_lacks_the_new_term() {
    use Disruption::{Block, Calm, Crash, Silence};
    let disruptions = [
        (0, Crash, 1_241),
        (3, Crash, 2_281),
        (2, Silence, 2_761),
        (1, Crash, 321),
        (0, Block(5), 2_761),
        (0, Crash, 2_501),
        (0, Calm, 0),
        (3, Crash, 0),
    ];
    assert_survives(2, 1_248_043_415_146_690_212, &disruptions);
}
