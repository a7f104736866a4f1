//! Resolves conflicting slot claims (Redis Cluster specification, hash slots configuration propagation).

use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::{Member, ShardId, Topology};

/// The result of a claim.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ClaimOutcome {
    /// True if any slot changed owner.
    pub changed: bool,
    /// Slots that this node lost.
    pub lost: SlotSet,
    /// The current owner of a claimed slot, if that owner's epoch is higher than the epoch of the claim. The
    /// claiming node should be notified.
    pub overruled_by: Option<NodeId>,
}

impl Topology {
    /// Handles a peer's claim to `slots` as of `epoch`. Slots that are unassigned or were claimed in a lower
    /// epoch are assigned to the peer. Claims from unknown nodes or replicas, and claims about this node, are
    /// ignored.
    pub fn claim(&mut self, claimant: NodeId, epoch: Epoch, slots: &SlotSet) -> ClaimOutcome {
        let mut outcome = ClaimOutcome::default();
        let Some(member) = self.member(claimant).filter(|member| member.primary.is_none()) else {
            return outcome;
        };
        if claimant == self.my_id() {
            return outcome;
        }
        let (shard, term) = (member.shard, member.term);
        // The peer no longer claims these slots, so it has recorded this node as their owner.
        self.won.retain(|slot, from| *from != shard || slots.contains(*slot));
        let Some(member) = self.member(claimant).filter(|member| member.slots() != slots) else {
            return outcome;
        };
        // The intended recipient shard is claiming these slots, so the old owner's higher epoch no longer
        // applies.
        let given = self.outgoing_slots_to(shard);
        for slot in slots.difference(member.slots()).iter() {
            // While this node imports a slot, only the source determines the slot's owner. Until the
            // migration completes, the slot belongs to the old owner or the replica elected to replace it.
            // Any claim to an unassigned slot is accepted, because this node would otherwise report the
            // cluster as down.
            let source = self.moves.importing.get(&slot).filter(|_| self.owner(slot).is_some());
            if source.is_some_and(|from| self.shard_of(*from) != Some(shard)) {
                continue;
            }
            // The claimant has released the slot but has not yet received this node's claim.
            if self.won.get(&slot) == Some(&shard) {
                outcome.overruled_by.get_or_insert(self.my_id());
                continue;
            }
            // Within a shard, compare terms, since only elections increase the term. Config epochs also
            // increase when slots move.
            let to = self.moves.migrating.get(&slot).filter(|_| self.moves.let_go.contains(&slot));
            let let_go = to.is_some_and(|to| self.shard_of(*to) == Some(shard));
            let given_up = self.is_claim_withdrawn(slot) || given.contains(slot) || let_go;
            let succeeds = |owner: &Member| given_up || (owner.shard == shard && owner.term < term);
            match self.owner(slot).map(|owner| (owner.id, owner.config_epoch, succeeds(owner))) {
                Some((owner, held_since, false)) if held_since >= epoch => {
                    if held_since > epoch {
                        outcome.overruled_by.get_or_insert(owner);
                    }
                }
                holder => {
                    if holder.is_some_and(|(owner, ..)| owner == self.my_id()) {
                        outcome.lost.insert(slot);
                        self.moves.end(slot);
                    }
                    self.assign(slot, claimant);
                    if let Some(from) = self.moves.importing.get_mut(&slot) {
                        *from = claimant;
                    }
                    outcome.changed = true;
                }
            }
        }
        outcome
    }

    fn shard_of(&self, node: NodeId) -> Option<ShardId> {
        self.member(node).map(|member| member.shard)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::tests::{id, three_nodes};
    use crate::topology::{Transfer, TransferId, TransferRole};
    use shared::slot::Slot;

    fn slots(numbers: &[u16]) -> SlotSet {
        numbers.iter().filter_map(|&n| Slot::new(n)).collect()
    }

    #[test]
    fn unassigned_slot_is_assigned_to_the_node_that_claims_it() {
        let mut topology = three_nodes();
        let outcome = topology.claim(id(2), Epoch(0), &slots(&[1, 2]));
        assert!(outcome.changed && outcome.lost.is_empty() && outcome.overruled_by.is_none());
        assert_eq!(topology.member(id(2)).unwrap().slots(), &slots(&[1, 2]));
    }

    #[test]
    fn higher_epoch_wins_and_losing_claim_is_reported() {
        let mut topology = three_nodes();
        topology.member_mut(id(2)).unwrap().config_epoch = Epoch(5);
        topology.claim(id(2), Epoch(5), &slots(&[1]));
        let outcome = topology.claim(id(3), Epoch(4), &slots(&[1]));
        assert_eq!(outcome, ClaimOutcome { overruled_by: Some(id(2)), ..ClaimOutcome::default() });
        assert!(
            !topology.claim(id(3), Epoch(5), &slots(&[1])).changed,
            "an equal epoch is a collision, not a win"
        );
        assert!(topology.claim(id(3), Epoch(6), &slots(&[1])).changed);
        assert!(topology.member(id(2)).unwrap().slots().is_empty());
    }

    #[test]
    fn claim_outcome_lists_slots_lost_by_this_node() {
        let mut topology = three_nodes();
        topology.assign(Slot::new(9).unwrap(), id(1));
        let outcome = topology.claim(id(2), Epoch(1), &slots(&[8, 9]));
        assert_eq!(outcome.lost, slots(&[9]));
        assert!(topology.me().slots().is_empty());
    }

    #[test]
    fn only_transfer_target_can_claim_a_slot_without_a_higher_epoch() {
        let mut topology = three_nodes();
        let slot = Slot::new(9).unwrap();
        topology.assign(slot, id(1));
        topology.me_mut().config_epoch = Epoch(7);
        let transfer = Transfer {
            side: TransferRole::Giving,
            shard: ShardId(id(2)),
            epoch: Epoch(7),
            slots: slots(&[9]),
        };
        topology.transfers.insert(TransferId(id(5)), transfer);
        assert!(!topology.claim(id(3), Epoch(6), &slots(&[9])).changed, "a former owner's claim is ignored");
        assert_eq!(topology.claim(id(2), Epoch(6), &slots(&[9])).lost, slots(&[9]));
        assert_eq!(topology.owner(slot).unwrap().id, id(2));
    }

    #[test]
    fn any_node_can_claim_a_released_slot() {
        let mut topology = three_nodes();
        topology.member_mut(id(2)).unwrap().config_epoch = Epoch(5);
        topology.claim(id(2), Epoch(5), &slots(&[1, 2]));
        topology.update_claimed_slots(id(2), &slots(&[2]));
        assert_eq!(
            topology.owner(Slot::new(1).unwrap()).unwrap().id,
            id(2),
            "the previous owner is still listed"
        );
        topology.claim(id(3), Epoch(4), &slots(&[1, 2]));
        assert_eq!(topology.member(id(3)).unwrap().slots(), &slots(&[1]));
        assert!(!topology.is_claim_withdrawn(Slot::new(1).unwrap()));
    }

    #[test]
    fn import_continues_from_new_primary_after_failover() {
        let mut topology = three_nodes();
        let slot = Slot::new(9).unwrap();
        topology.assign(slot, id(2));
        topology.moves.importing.insert(slot, id(2));
        let replica = topology.member_mut(id(3)).unwrap();
        (replica.term, replica.config_epoch) = (Epoch(4), Epoch(4));
        assert!(
            !topology.claim(id(3), Epoch(4), &slots(&[9])).changed,
            "a claim from another shard is ignored"
        );
        let shard = topology.member(id(2)).unwrap().shard;
        topology.member_mut(id(3)).unwrap().shard = shard;
        assert!(topology.claim(id(3), Epoch(4), &slots(&[9])).changed);
        assert_eq!(topology.owner(slot).unwrap().id, id(3));
        assert_eq!(topology.moves.importing.get(&slot), Some(&id(3)));
        assert!(!topology.claim(id(2), Epoch(1), &slots(&[9])).changed, "the old owner comes back");
    }

    #[test]
    fn unowned_slot_can_be_claimed_by_another_node_during_import() {
        let (mut topology, slot) = (three_nodes(), Slot::new(9).unwrap());
        topology.moves.importing.insert(slot, id(2));
        assert!(topology.owner(slot).is_none());
        topology.claim(id(3), Epoch(4), &slots(&[9]));
        assert_eq!(topology.owner(slot).map(|owner| owner.id), Some(id(3)));
    }

    #[test]
    fn ignores_claims_from_self_and_unknown_nodes() {
        let mut topology = three_nodes();
        assert_eq!(topology.claim(id(8), Epoch(9), &slots(&[1])), ClaimOutcome::default());
        assert_eq!(topology.claim(id(1), Epoch(9), &slots(&[1])), ClaimOutcome::default());
        assert_eq!(topology.assigned_count(), 0);
    }

    #[test]
    fn omitting_a_slot_from_a_claim_does_not_change_its_owner() {
        let mut topology = three_nodes();
        topology.claim(id(2), Epoch(1), &slots(&[1, 2]));
        topology.claim(id(2), Epoch(1), &slots(&[1]));
        assert_eq!(topology.owner(Slot::new(2).unwrap()).unwrap().id, id(2));
    }
}
