//! Slot ownership.

use super::network::Network;
use crate::engine::admin::{BumpResult, ClusterAdminError};
use crate::engine::{Claim, EngineEvent, LinkId, Message};
use crate::topology::ShardId;
use shared::epoch::Epoch;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

fn slots(numbers: std::ops::Range<u16>) -> SlotSet {
    numbers.filter_map(Slot::new).collect()
}

#[test]
fn epoch_collision_resolves_to_distinct_epochs() {
    let mut network = Network::new(3, 1);
    for node in 0..3 {
        let range = slots(node as u16 * 5_461..(node as u16 + 1) * 5_461);
        network.execute(node, |engine, _, _| engine.add_slots(&range)).unwrap();
    }
    network.meet_all();
    network.run(10_000);
    let mut epochs: Vec<Epoch> = network.engines.iter().map(|e| e.topology().me().config_epoch).collect();
    epochs.sort();
    epochs.dedup();
    assert_eq!(epochs.len(), 3, "every primary has its own epoch");
    assert!(network.all_agree());
}

#[test]
fn claim_with_higher_epoch_wins_and_losing_node_is_notified() {
    let mut network = Network::with_cluster(3, 2);
    let all_of_first = network.engines[0].topology().me().slots().clone();
    // Node 1 takes node 0's slots in a new epoch while node 0 is unreachable.
    network.silent[0] = true;
    network.execute(1, |engine, _, _| {
        engine.delete_slots(&all_of_first).unwrap();
        engine.add_slots(&all_of_first).unwrap();
        assert_eq!(engine.bump_epoch(), BumpResult::To(Epoch(4)));
    });
    network.run(5_000);
    network.silent[0] = false;
    assert!(network.run_until(20_000, |n| n.all_agree() && n.all_up()));
    assert!(network.engines[0].topology().me().slots().is_empty());
    assert_eq!(network.lost[0], all_of_first);
}

#[test]
fn slot_ownership_update_requires_a_higher_epoch() {
    let mut network = Network::with_cluster(3, 3);
    let (me, peer, other) = (network.id(0), network.id(1), network.id(2));
    let update = |node, epoch| EngineEvent::Received {
        link: LinkId::In(1),
        local: [127, 0, 0, 1].into(),
        remote: [127, 0, 0, 2].into(),
        sender: peer,
        message: Message::Update(Claim {
            node,
            config_epoch: Epoch(epoch),
            shard: ShardId(node),
            term: Epoch(0),
            slots: SlotSet::full(),
        }),
    };
    let before = network.ownership_view(0);
    network.dispatch(0, update(me, 100));
    network.dispatch(0, update(other, 3));
    assert_eq!(network.ownership_view(0), before);
    network.dispatch(0, update(other, 100));
    assert_eq!(network.engines[0].topology().member(other).unwrap().slots().len(), 16_384);
}

#[test]
fn rejected_admin_commands_have_no_partial_effect() {
    let mut network = Network::with_cluster(2, 4);
    let taken = slots(0..10);
    assert_eq!(network.execute(0, |e, _, _| e.add_slots(&taken)), Err(ClusterAdminError::Busy(0)));
    network.execute(0, |e, _, _| e.delete_slots(&taken)).unwrap();
    assert_eq!(
        network.execute(0, |e, _, _| e.delete_slots(&slots(5..20))),
        Err(ClusterAdminError::Unassigned(5))
    );
    assert_eq!(network.execute(0, |e, _, _| e.add_slots(&slots(5..20))), Err(ClusterAdminError::Busy(10)));
    assert_eq!(network.engines[0].topology().unassigned(), taken);
    assert_eq!(network.execute(0, |e, _, _| e.set_config_epoch(9)), Err(ClusterAdminError::NotAlone));
    let me = network.id(0);
    assert_eq!(network.execute(0, |e, now, _| e.forget(me, now)), Err(ClusterAdminError::ForgetMyself));
}

#[test]
fn reset_clears_peers_and_slots() {
    let mut network = Network::with_cluster(3, 5);
    let old = network.id(0);
    let new = shared::node_id::NodeId::from_bytes([5; 20]);
    network.execute(0, |engine, now, rng| engine.reset(Some(new), now, rng));
    let topology = network.engines[0].topology();
    assert_eq!((topology.len(), topology.assigned_count(), topology.my_id()), (1, 0, new));
    assert_eq!((topology.current_epoch, network.lost[0].len()), (Epoch(0), 8_192 - 2_730));
    assert!(topology.member(old).is_none());
}

#[test]
fn single_node_bumps_epoch_only_once() {
    let mut network = Network::new(1, 6);
    assert_eq!(network.execute(0, |e, _, _| e.bump_epoch()), BumpResult::To(Epoch(1)));
    assert_eq!(network.execute(0, |e, _, _| e.bump_epoch()), BumpResult::Still(Epoch(1)));
    assert_eq!(network.execute(0, |e, _, _| e.set_config_epoch(5)), Err(ClusterAdminError::EpochSet));
    assert_eq!(network.execute(0, |e, _, _| e.set_config_epoch(-5)), Err(ClusterAdminError::BadEpoch(-5)));
}
