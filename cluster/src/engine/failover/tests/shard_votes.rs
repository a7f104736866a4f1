//! Tests for elections during which a voter is itself replaced by failover.

use shared::epoch::Epoch;

use super::shards::Shards;
use crate::engine::failover::handover::FailoverMode;
use crate::engine::tests::network::{Network, TIMEOUT_MS};

/// Creates a network partition between the given nodes and the rest of the cluster.
fn partition_nodes(shards: &mut Shards, side: &[usize]) {
    for node in 0..shards.nodes() {
        if !side.contains(&node) {
            shards.network.blocked.extend(side.iter().flat_map(|&at| [(at, node), (node, at)]));
        }
    }
}

/// Makes a replica start an election and receive a vote from exactly one primary.
fn become_candidate_with_one_vote(shards: &mut Shards, candidate: usize, voter: usize) {
    let others = (0..shards.count).filter(|&other| other != voter && other != candidate % shards.count);
    shards.network.blocked.extend(others.flat_map(|other| [(candidate, other), (other, candidate)]));
    shards
        .network
        .execute(candidate, |engine, now, rng| engine.fail_over(FailoverMode::Force, now, rng))
        .unwrap();
    let (shard, id) = (shards.shard(candidate), shards.network.id(candidate));
    let voted = |shards: &Shards| {
        let known = shards.network.engines[voter].topology().shard(shard);
        known.is_some_and(|known| known.votes.contains_key(&id))
    };
    assert!(shards.run_until(5_000, voted), "{}", shards.dump_state());
    shards.network.blocked.clear();
}

#[test]
fn replaced_voter_cannot_form_a_quorum_with_nodes_that_voted_it_out() {
    let mut shards = Shards::new(1, 21);
    shards.write_until_saved(0, 3);
    become_candidate_with_one_vote(&mut shards, 4, 2);
    // Node 0 casts the deciding vote while partitioned with the candidate. The replaced primary and the
    // earlier voter keep running on the other side of the partition.
    partition_nodes(&mut shards, &[0, 4]);
    assert!(
        shards.run_until(5_000, |shards| shards.network.engines[4].is_active_primary()),
        "{}",
        shards.dump_state()
    );
    let alone = |shards: &Shards| shards.in_sync_count(0) == 1;
    assert!(shards.run_until(5_000, alone), "{}", shards.dump_state());
    shards.write_until_saved(0, 6);
    shards.run(10 * TIMEOUT_MS);
    assert_eq!(
        shards.primary(shards.shard(0)),
        Some(0),
        "no other node has the saved writes: {}",
        shards.dump_state()
    );
    shards.network.blocked.clear();
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
}

#[test]
fn primary_ignores_acks_from_a_node_it_voted_to_replace() {
    let mut shards = Shards::new(1, 22);
    shards.write_until_saved(0, 3);
    let shard = shards.shard(0);
    become_candidate_with_one_vote(&mut shards, 4, 0);
    // The third primary casts the deciding vote. The first primary, which voted earlier, is isolated and
    // never receives the result.
    partition_nodes(&mut shards, &[0, 1]);
    assert!(
        shards.run_until(5_000, |shards| shards.network.engines[4].is_active_primary()),
        "{}",
        shards.dump_state()
    );
    for _ in 0..100 {
        shards.write(0);
        shards.step();
    }
    assert!(
        shards.run_until(10 * TIMEOUT_MS, |shards| shards.primary(shard) == Some(3)),
        "{}",
        shards.dump_state()
    );
    shards.network.blocked.clear();
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
}

#[test]
fn vote_is_discarded_when_the_candidate_concedes() {
    let mut shards = Shards::new(1, 23);
    shards.write_until_saved(0, 3);
    become_candidate_with_one_vote(&mut shards, 4, 0);
    shards.network.blocked.extend([(4, 2), (2, 4)]);
    shards.run(10 * TIMEOUT_MS);
    shards.network.blocked.clear();
    assert_eq!(shards.primary(shards.shard(1)), Some(1), "{}", shards.dump_state());
    // Both remaining primaries are now needed for a majority.
    shards.network.silent[2] = true;
    let elected = |shards: &Shards| shards.primary(shards.shard(2)) == Some(5);
    assert!(shards.run_until(10 * TIMEOUT_MS, elected), "{}", shards.dump_state());
}

#[test]
fn vote_for_forgotten_node_is_discarded() {
    let mut shards = Shards::new(1, 25);
    shards.write_until_saved(0, 3);
    become_candidate_with_one_vote(&mut shards, 4, 0);
    shards.network.silent[4] = true;
    let gone = shards.network.id(4);
    for node in [0, 1, 2, 3, 5] {
        shards.network.execute(node, |engine, now, _| engine.forget(gone, now)).unwrap();
    }
    // Both remaining primaries are now needed for a majority.
    shards.network.silent[2] = true;
    let elected = |shards: &Shards| shards.primary(shards.shard(2)) == Some(5);
    assert!(shards.run_until(10 * TIMEOUT_MS, elected), "{}", shards.dump_state());
}

#[test]
fn conflicting_vote_blocks_quorum_until_it_is_discarded() {
    let mut shards = Shards::with_count(5, 1, 24);
    shards.write_until_saved(0, 3);
    become_candidate_with_one_vote(&mut shards, 6, 2);
    shards.network.silent[6] = true;
    // The first primary has no record of that vote. It can reach only the voter and the primary that the vote
    // was cast against.
    shards.network.blocked.extend([3, 4, 5].into_iter().flat_map(|other| [(0, other), (other, 0)]));
    let is_leased =
        |shards: &Shards| shards.network.engines[0].lease_expiry().is_some_and(|until| until > shards.now());
    shards.run(5 * TIMEOUT_MS);
    assert!(!is_leased(&shards), "{}", shards.dump_state());
    assert_eq!(shards.in_sync_count(0), 0, "a set without its replica waits: {}", shards.dump_state());
    shards.network.silent[6] = false;
    let settled = |shards: &Shards| is_leased(shards) && shards.in_sync_count(0) == 1;
    assert!(shards.run_until(5 * TIMEOUT_MS, settled), "{}", shards.dump_state());
}

#[test]
fn new_primary_inherits_in_sync_sets_from_its_voters() {
    let mut shards = Shards::new(1, 13);
    shards.write_until_saved(0, 3);
    // Of the surviving nodes, only the third shard's primary learns that the replica is out of sync.
    shards.network.blocked.extend([(0, 1), (0, 3)]);
    for _ in 0..100 {
        shards.write(0);
        shards.step();
    }
    assert_eq!(shards.in_sync_count(0), 1, "{}", shards.dump_state());
    // The third shard's primary hands over to its replica, which receives no further messages from the first
    // shard's primary.
    shards.network.execute(5, |engine, now, rng| engine.fail_over(FailoverMode::HandOver, now, rng)).unwrap();
    let elected = |network: &Network| network.engines[5].is_active_primary();
    assert!(shards.network.run_until(5_000, elected), "{}", shards.dump_state());
    shards.network.silent[0] = true;
    shards.run(10 * TIMEOUT_MS);
    assert_eq!(
        shards.primary(shards.shard(0)),
        Some(0),
        "no other node has the saved writes: {}",
        shards.dump_state()
    );
    shards.network.silent[0] = false;
    shards.network.blocked.clear();
    assert!(shards.run_until(20_000, Shards::all_in_sync), "{}", shards.dump_state());
}

#[test]
fn only_the_latest_primary_can_vote_on_behalf_of_a_shard() {
    let mut shards = Shards::new(1, 17);
    let (shard, old) = (shards.shard(1), shards.network.id(1));
    let engine = &mut shards.network.engines[3];
    assert!(engine.voters().contains(&old));
    // The shard has elected a new primary, whose slots are not known yet.
    engine.topology.shard_mut(shard).term = Epoch(9);
    assert!(!engine.voters().contains(&old));
}
