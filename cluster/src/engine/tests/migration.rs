//! Slot migration with CLUSTER SETSLOT.

use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::network::Network;
use crate::engine::Claim;
use crate::engine::admin::ClusterAdminError;
use crate::keyspace::SlotKeys;
use crate::topology::tests::id;
use crate::topology::{SlotMoves, TransferId};

/// A three-node cluster, and a slot owned by the first node.
fn cluster_with_slot(seed: u64) -> (Network, Slot) {
    let network = Network::with_cluster(3, seed);
    let slot = network.engines[0].topology().me().slots().iter().next().unwrap();
    (network, slot)
}

fn claim_id() -> TransferId {
    TransferId(id(200))
}

/// A slot migrating from the first node to the second.
fn cluster_with_migration(seed: u64) -> (Network, Slot) {
    let (mut network, slot) = cluster_with_slot(seed);
    begin_migration(&mut network, slot, 0, 1);
    (network, slot)
}

fn begin_migration(network: &mut Network, slot: Slot, from: usize, to: usize) {
    let ids = [network.id(from), network.id(to)];
    network.execute(to, |engine, _, _| engine.import_slot(slot, ids[0])).unwrap();
    network.execute(from, |engine, _, _| engine.migrate_slot(slot, ids[1])).unwrap();
}

fn release_slot(network: &mut Network, slot: Slot, from: usize, to: NodeId) {
    network.execute(from, |engine, _, _| engine.set_slot_node(slot, to, SlotKeys::None)).unwrap();
}

/// Claims an imported slot on a node. Fails unless the owner agrees promptly.
fn claim(network: &mut Network, slot: Slot, node: usize) -> Result<(), ClusterAdminError> {
    network.execute(node, |engine, _, _| engine.claim_imported(claim_id(), slot)).unwrap();
    complete(network, node)
}

fn complete(network: &mut Network, node: usize) -> Result<(), ClusterAdminError> {
    let mut claimed = Ok(());
    for try_number in 0..400 {
        claimed = network.execute(node, |engine, _, _| engine.complete_transfer(claim_id())).map(drop);
        if !matches!(claimed, Err(ClusterAdminError::NotLetGo(_))) {
            break;
        }
        if try_number % 40 == 0 {
            network.execute(node, |engine, _, _| engine.send_claim_request(claim_id()));
        }
        network.run(5);
    }
    claimed
}

fn owner(network: &Network, node: usize, slot: Slot) -> NodeId {
    network.engines[node].topology().owner(slot).unwrap().id
}

#[test]
fn all_nodes_learn_new_owner_of_migrated_slot() {
    let (mut network, slot) = cluster_with_migration(1);
    let to = network.id(1);
    let before = network.engines[1].topology().me().config_epoch;
    // The command is sent only to the new owner, which contacts the old owner. The remaining nodes are
    // updated by the new owner's higher-epoch claim.
    claim(&mut network, slot, 1).unwrap();
    assert!(network.engines[1].topology().me().config_epoch > before);
    assert!(network.run_until(2_000, |n| n.all_agree() && (0..3).all(|node| owner(n, node, slot) == to)));
    let lost: SlotSet = [slot].into_iter().collect();
    assert_eq!(network.lost[0], lost, "the slot's subscribers are notified");
    assert!(network.engines.iter().all(|e| e.topology().moves == SlotMoves::default()));
}

#[test]
fn slot_keeps_old_owner_if_migration_state_is_lost_in_a_crash() {
    for forgetful in [&[0][..], &[1], &[0, 1]] {
        let (mut network, slot) = cluster_with_migration(6);
        let (from, to) = (network.id(0), network.id(1));
        for &node in forgetful {
            network.restart(node);
            assert_eq!(network.engines[node].topology().moves, SlotMoves::default());
        }
        network.run(3_000);
        assert!((0..3).all(|node| owner(&network, node, slot) == from));
        // Retrying the migration succeeds.
        begin_migration(&mut network, slot, 0, 1);
        claim(&mut network, slot, 1).unwrap();
        assert!(network.run_until(5_000, |n| n.all_agree() && (0..3).all(|node| owner(n, node, slot) == to)));
    }
}

#[test]
fn slot_is_not_claimed_until_released() {
    // The old owner is unresponsive and marked as failed, but it may recover and still have keys in the slot.
    let (mut network, slot) = cluster_with_migration(9);
    let (from, to) = (network.id(0), network.id(1));
    network.silent[0] = true;
    assert_eq!(claim(&mut network, slot, 1), Err(ClusterAdminError::NotLetGo(slot.number())));
    let failed = |n: &Network| !n.engines[1].topology().member(from).unwrap().is_reachable();
    assert!(network.run_until(10_000, failed));
    network.run(5_000);
    assert_eq!(complete(&mut network, 1), Err(ClusterAdminError::NotLetGo(slot.number())));
    network.silent[0] = false;
    assert!(network.run_until(10_000, |n| n.all_agree()));
    assert_eq!(complete(&mut network, 1), Ok(()));
    assert!(network.run_until(2_000, |n| (0..3).all(|node| owner(n, node, slot) == to)));

    // The owner has canceled the migration, or is migrating to another node.
    for third in [false, true] {
        let (mut network, slot) = cluster_with_migration(10);
        let (from, other) = (network.id(0), network.id(2));
        network.execute(0, |engine, _, _| match third {
            true => engine.migrate_slot(slot, other).unwrap(),
            false => engine.set_slot_stable(slot).unwrap(),
        });
        assert_eq!(claim(&mut network, slot, 1), Err(ClusterAdminError::TransferOver));
        let topology = network.engines[1].topology();
        assert!(topology.moves.importing.contains_key(&slot) && topology.transfers.is_empty());
        assert!((0..3).all(|node| owner(&network, node, slot) == from));
    }

    // The old owner is forgotten and its data lost.
    let (mut network, slot) = cluster_with_migration(11);
    let from = network.id(0);
    network.silent[0] = true;
    assert_eq!(claim(&mut network, slot, 1), Err(ClusterAdminError::NotLetGo(slot.number())));
    network.execute(1, |engine, now, _| engine.forget(from, now)).unwrap();
    assert_eq!(complete(&mut network, 1), Ok(()));
}

#[test]
fn released_slot_keeps_its_owner_until_claimed() {
    for restarts in [false, true] {
        let (mut network, slot) = cluster_with_migration(7);
        let (from, to) = (network.id(0), network.id(1));
        release_slot(&mut network, slot, 0, to);
        network.run(3_000);
        assert_eq!((owner(&network, 0, slot), owner(&network, 2, slot)), (from, from));
        assert_eq!(network.engines[0].topology().moves.migrating.get(&slot), Some(&to));
        network.execute(1, |engine, _, _| {
            engine.claim_imported(claim_id(), slot).unwrap();
            engine.send_claim_request(claim_id());
        });
        assert!(network.run_until(1_000, |n| !n.engines[1].is_awaiting_claim_reply(claim_id())));
        // The old owner bumps its epoch for an unrelated reason, and the change has not reached the new owner
        // yet.
        network.silent[1] = true;
        network.execute(0, |engine, _, _| engine.assign_new_epoch());
        complete(&mut network, 1).unwrap();
        network.execute(0, |engine, _, _| engine.assign_new_epoch());
        if restarts {
            network.restart(0);
        }
        let claim = Claim::for_member(network.engines[1].topology(), network.engines[1].topology().me());
        assert!(claim.config_epoch < network.engines[0].topology().me().config_epoch);
        network.execute(0, |engine, _, _| engine.handle_claim_update(to, &claim));
        assert_eq!(owner(&network, 0, slot), to);
    }
}

#[test]
fn new_owner_can_claim_a_released_slot_after_losing_its_importing_state() {
    let (mut network, slot) = cluster_with_migration(14);
    let to = network.id(1);
    release_slot(&mut network, slot, 0, to);
    network.execute(0, |engine, _, _| engine.assign_new_epoch());
    network.restart(1);
    network.run(3_000);
    assert_eq!(network.engines[1].topology().moves, SlotMoves::default());
    assert!(network.engines[1].is_import_target(slot, to));
    claim(&mut network, slot, 1).unwrap();
    assert!(network.run_until(2_000, |n| n.all_agree() && (0..3).all(|node| owner(n, node, slot) == to)));
}

#[test]
fn released_slot_cannot_be_modified_by_other_commands() {
    let (mut network, slot) = cluster_with_migration(12);
    let [from, to, third] = [0, 1, 2].map(|node| network.id(node));
    release_slot(&mut network, slot, 0, to);
    let before = network.engines[0].topology().moves.clone();
    network.execute(0, |engine, _, _| {
        let refused = Err(ClusterAdminError::LetGo(slot.number(), to));
        assert_eq!(engine.set_slot_stable(slot), refused);
        assert_eq!(engine.migrate_slot(slot, third), refused);
        assert_eq!(engine.set_slot_node(slot, from, SlotKeys::None), refused);
        // This is accepted because the slot may since have moved on to the third node.
        assert_eq!(engine.set_slot_node(slot, third, SlotKeys::None), Ok(()));
        assert_eq!(
            (engine.migrate_slot(slot, to), engine.set_slot_node(slot, to, SlotKeys::None)),
            (Ok(()), Ok(()))
        );
        assert_eq!(engine.topology().moves, before);
        assert!(engine.is_awaiting_claims());
    });
    // Simulate keys reappearing after a crash.
    network.execute(0, |engine, _, _| {
        assert_eq!(
            engine.set_slot_node(slot, to, SlotKeys::Present),
            Err(ClusterAdminError::HoldsKeys(slot.number()))
        );
        assert_eq!((engine.set_slot_stable(slot), engine.migrate_slot(slot, to)), (Ok(()), Ok(())));
        engine.set_slot_node(slot, to, SlotKeys::None).unwrap();
    });
    // The new owner has failed permanently.
    network.execute(0, |engine, now, _| engine.forget(to, now)).unwrap();
    assert!(!network.engines[0].is_awaiting_claims());
    network.execute(0, |engine, _, _| engine.set_slot_stable(slot)).unwrap();
}

#[test]
fn claim_is_irreversible_once_slot_is_released() {
    let (mut network, slot) = cluster_with_migration(13);
    let to = network.id(1);
    network.execute(1, |engine, _, _| {
        engine.claim_imported(claim_id(), slot).unwrap();
        engine.send_claim_request(claim_id());
    });
    assert!(network.run_until(1_000, |n| !n.engines[1].is_awaiting_claim_reply(claim_id())));
    network.execute(1, |engine, _, _| engine.cancel_claim(claim_id()));
    assert_eq!(network.engines[1].unfinished_transfers(), [claim_id()]);
    // The claim also survives a restart of the new owner, which then retries.
    network.execute(1, |engine, _, _| engine.assign_new_epoch());
    network.restart(1);
    assert!(
        network.run_until(10_000, |n| n.engines[1].unfinished_transfers() == [claim_id()] && n.all_agree())
    );
    complete(&mut network, 1).unwrap();
    assert!(network.run_until(2_000, |n| (0..3).all(|node| owner(n, node, slot) == to)));
}

#[test]
fn slot_claim_is_sent_to_the_migration_source_not_a_stale_owner() {
    let (mut network, slot) = cluster_with_migration(14);
    let to = network.id(1);
    // The third node still lists the first node as the owner.
    network.silent[2] = true;
    claim(&mut network, slot, 1).unwrap();
    network.run(10);
    network.silent[2] = false;
    begin_migration(&mut network, slot, 1, 2);
    assert_ne!(owner(&network, 2, slot), to);
    claim(&mut network, slot, 2).unwrap();
    assert!(
        network.run_until(2_000, |n| { n.all_agree() && (0..3).all(|node| owner(n, node, slot) == n.id(2)) })
    );
}

#[test]
fn claim_survives_concurrent_epoch_bumps_by_old_owner() {
    let (mut network, slot) = cluster_with_migration(15);
    let to = network.id(1);
    network.execute(1, |engine, _, _| {
        engine.claim_imported(claim_id(), slot).unwrap();
        engine.send_claim_request(claim_id());
    });
    assert!(network.run_until(1_000, |n| !n.engines[1].is_awaiting_claim_reply(claim_id())));
    network.blocked.extend([(1, 0), (2, 0)]);
    network.execute(1, |engine, _, _| engine.complete_transfer(claim_id())).unwrap();
    for _ in 0..10 {
        network.execute(0, |engine, _, _| engine.assign_new_epoch());
        network.run(100);
        assert_eq!(owner(&network, 1, slot), to);
    }
    network.blocked.clear();
    assert!(network.run_until(5_000, |n| n.all_agree() && (0..3).all(|node| owner(n, node, slot) == to)));
    assert!(network.engines[1].topology().won.is_empty());
}

#[test]
fn claim_propagates_immediately_after_epoch_bump() {
    let (mut network, slot) = cluster_with_migration(16);
    let to = network.id(1);
    network.execute(1, |engine, _, _| engine.assign_new_epoch());
    network.run(3_000);
    claim(&mut network, slot, 1).unwrap();
    // Run long enough to deliver one message, but not long enough to trigger a ping.
    network.run(10);
    assert!((0..3).all(|node| owner(&network, node, slot) == to));
}

#[test]
fn admin_can_cancel_a_pending_slot_claim() {
    let (mut network, slot) = cluster_with_migration(17);
    network.silent[0] = true;
    claim(&mut network, slot, 1).unwrap_err();
    network.execute(1, |engine, _, _| engine.set_slot_stable(slot)).unwrap();
    let topology = network.engines[1].topology();
    assert!(topology.transfers.is_empty() && topology.moves == SlotMoves::default());
}

#[test]
fn other_nodes_update_slot_ownership_only_after_the_slot_is_claimed() {
    let (mut network, slot) = cluster_with_migration(8);
    let (from, to) = (network.id(0), network.id(1));
    network.execute(2, |engine, _, _| engine.set_slot_node(slot, to, SlotKeys::None)).unwrap();
    assert_eq!(owner(&network, 2, slot), from);
}

#[test]
fn slot_being_imported_is_not_reassigned_by_other_claims() {
    let (mut network, slot) = cluster_with_migration(2);
    let (from, third) = (network.id(0), network.id(2));
    // Meanwhile, the third node takes the slot in a higher epoch.
    begin_migration(&mut network, slot, 0, 2);
    claim(&mut network, slot, 2).unwrap();
    network.run(3_000);
    assert_eq!(owner(&network, 0, slot), third);
    assert_eq!(owner(&network, 1, slot), from, "the node imports from the specified source");
    // The old owner also rejects the importing node's claim.
    assert_eq!(claim(&mut network, slot, 1), Err(ClusterAdminError::NotLetGo(slot.number())));
    network.execute(1, |engine, _, _| {
        engine.cancel_claim(claim_id());
        engine.set_slot_stable(slot).unwrap();
    });
    assert!(network.run_until(10_000, |n| n.all_agree()));
}

#[test]
fn invalid_slot_commands_have_no_effect() {
    let (mut network, slot) = cluster_with_slot(3);
    let (me, peer, stranger) = (network.id(0), network.id(1), id(77));
    let before = network.engines[0].topology().moves.clone();
    network.execute(0, |engine, _, _| {
        let number = slot.number();
        assert_eq!(engine.import_slot(slot, peer), Err(ClusterAdminError::AlreadyOwner(number)));
        assert_eq!(
            engine.migrate_slot(slot, stranger),
            Err(ClusterAdminError::Stranger(stranger.to_string()))
        );
        assert_eq!(
            engine.set_slot_node(slot, stranger, SlotKeys::None),
            Err(ClusterAdminError::UnknownNode(stranger.to_string()))
        );
        assert_eq!(
            engine.set_slot_node(slot, peer, SlotKeys::Present),
            Err(ClusterAdminError::HoldsKeys(number))
        );
        assert_eq!(engine.topology().owner(slot).unwrap().id, me);
    });
    network.execute(1, |engine, _, _| {
        assert_eq!(engine.migrate_slot(slot, me), Err(ClusterAdminError::NotOwner(slot.number())));
    });
    assert_eq!(network.engines[0].topology().moves, before);
}

#[test]
fn forgetting_a_node_cancels_its_slot_migrations() {
    let (mut network, slot) = cluster_with_slot(4);
    let peer = network.id(1);
    network.execute(0, |engine, now, _| {
        engine.migrate_slot(slot, peer).unwrap();
        engine.forget(peer, now).unwrap();
        assert!(engine.topology().moves.migrating.is_empty());
    });
}

#[test]
fn each_slot_move_uses_a_new_epoch() {
    let (mut network, slot) = cluster_with_slot(5);
    for round in 0..6 {
        let (from, to) = (round % 2, (round + 1) % 2);
        let ids = [network.id(from), network.id(to)];
        begin_migration(&mut network, slot, from, to);
        release_slot(&mut network, slot, from, ids[1]);
        claim(&mut network, slot, to).unwrap();
        // Run long enough to deliver one message, but not long enough to trigger a ping.
        network.run(10);
        let epochs = [from, to].map(|node| network.engines[node].topology().me().config_epoch);
        assert!(epochs[1] > epochs[0], "round {round}: {epochs:?}");
        assert_eq!(network.engines[from].topology().member(ids[1]).unwrap().config_epoch, epochs[1]);
    }
    assert!(network.run_until(5_000, |n| n.all_agree()));
}

#[test]
fn replica_cannot_own_or_receive_slots() {
    let mut network = Network::with_cluster(3, 1);
    let [primary, replica] = [network.id(0), network.id(2)];
    let mine = network.engines[2].topology().me().slots().clone();
    let slot = mine.iter().next().unwrap();
    network.execute(2, |engine, now, rng| {
        engine.flush_slots();
        // These nodes have no logs.
        assert_eq!(engine.replicate(primary, true, now, rng), Err(ClusterAdminError::KeepsNoLog(primary)));
        engine.topology.member_mut(primary).unwrap().keeps_log = true;
        engine.replicate(primary, true, now, rng).unwrap();
        assert_eq!(engine.add_slots(&mine), Err(ClusterAdminError::OwnsNothing));
        assert_eq!(engine.set_slot_node(slot, primary, SlotKeys::None), Err(ClusterAdminError::NotPrimary));
    });
    network.run(2_000);
    for engine in &mut network.engines[..2] {
        assert_eq!(engine.topology().member(replica).unwrap().primary, Some(primary));
        assert!(engine.topology().member(replica).unwrap().slots().is_empty());
        assert_eq!(
            engine.set_slot_node(slot, replica, SlotKeys::None),
            Err(ClusterAdminError::TargetIsReplica)
        );
    }
}
