//! Claims to slots: decides which of two claims is valid (Redis Cluster specification, hash slots
//! configuration propagation).

use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::{Member, ShardId, Topology};

/// The result of a claim.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ClaimOutcome {
    /// True if any slot changed its owner.
    pub changed: bool,
    /// Slots that this node lost.
    pub lost: SlotSet,
    /// The owner of a claimed slot whose epoch is higher than the claim's. The claimant should hear from it.
    pub overruled_by: Option<NodeId>,
}

impl Topology {
    /// Handles a peer's claim that it owns these slots since `epoch`. The peer gets the slots without an
    /// owner, and those whose owner claimed them in a lower epoch. Claims of unknown nodes and of replicas,
    /// and claims about this node itself, change nothing.
    pub fn claim(&mut self, claimant: NodeId, epoch: Epoch, slots: &SlotSet) -> ClaimOutcome {
        let mut outcome = ClaimOutcome::default();
        let Some(member) = self.member(claimant).filter(|member| member.primary.is_none()) else {
            return outcome;
        };
        if claimant == self.my_id() {
            return outcome;
        }
        let (shard, term) = (member.shard, member.term);
        // The claimant no longer claims these slots, so it has heard that they are this node's.
        self.won.retain(|slot, from| *from != shard || slots.contains(*slot));
        let Some(member) = self.member(claimant).filter(|member| member.slots() != slots) else {
            return outcome;
        };
        // The shard that was to get these slots claims them. The higher epoch of the old owner does not count
        // any more.
        let given = self.given_to(shard);
        for slot in slots.minus(member.slots()).iter() {
            // While this node imports a slot, only the node that moves it says who owns it. Until the move is
            // complete, the slot belongs to the old owner, or to the replica that is elected in its place.
            // A slot without an owner takes any claim, or this node would report the cluster as down.
            let source = self.moves.importing.get(&slot).filter(|_| self.owner(slot).is_some());
            if source.is_some_and(|from| self.shard_of(*from) != Some(shard)) {
                continue;
            }
            // The claimant has let go of the slot, but has not heard this node's claim yet.
            if self.won.get(&slot) == Some(&shard) {
                outcome.overruled_by.get_or_insert(self.my_id());
                continue;
            }
            // Inside a shard the term decides, as only elections raise it. Config epochs also rise when slots
            // move.
            let to = self.moves.migrating.get(&slot).filter(|_| self.moves.let_go.contains(&slot));
            let let_go = to.is_some_and(|to| self.shard_of(*to) == Some(shard));
            let given_up = self.is_disclaimed(slot) || given.contains(slot) || let_go;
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
}

impl Topology {
    fn shard_of(&self, node: NodeId) -> Option<ShardId> {
        self.member(node).map(|member| member.shard)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::tests::{id, three_nodes};
    use crate::topology::{Side, Transfer, TransferId};
    use shared::slot::Slot;

    fn slots(numbers: &[u16]) -> SlotSet {
        numbers.iter().filter_map(|&n| Slot::new(n)).collect()
    }

    #[test]
    fn a_free_slot_goes_to_who_claims_it() {
        let mut topology = three_nodes();
        let outcome = topology.claim(id(2), Epoch(0), &slots(&[1, 2]));
        assert!(outcome.changed && outcome.lost.is_empty() && outcome.overruled_by.is_none());
        assert_eq!(topology.member(id(2)).unwrap().slots(), &slots(&[1, 2]));
    }

    #[test]
    fn the_higher_epoch_holds_and_the_loser_is_named() {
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
    fn a_node_learns_which_of_its_own_slots_it_lost() {
        let mut topology = three_nodes();
        topology.assign(Slot::new(9).unwrap(), id(1));
        let outcome = topology.claim(id(2), Epoch(1), &slots(&[8, 9]));
        assert_eq!(outcome.lost, slots(&[9]));
        assert!(topology.me().slots().is_empty());
    }

    #[test]
    fn what_a_node_gives_away_goes_to_whom_it_is_given_in_any_epoch_and_to_others_in_a_higher_one() {
        let mut topology = three_nodes();
        let slot = Slot::new(9).unwrap();
        topology.assign(slot, id(1));
        topology.me_mut().config_epoch = Epoch(7);
        let transfer =
            Transfer { side: Side::Giving, shard: ShardId(id(2)), epoch: Epoch(7), slots: slots(&[9]) };
        topology.transfers.insert(TransferId(id(5)), transfer);
        assert!(!topology.claim(id(3), Epoch(6), &slots(&[9])).changed, "an old owner that comes back");
        assert_eq!(topology.claim(id(2), Epoch(6), &slots(&[9])).lost, slots(&[9]));
        assert_eq!(topology.owner(slot).unwrap().id, id(2));
    }

    #[test]
    fn what_its_owner_does_not_claim_any_more_goes_to_whoever_claims_it() {
        let mut topology = three_nodes();
        topology.member_mut(id(2)).unwrap().config_epoch = Epoch(5);
        topology.claim(id(2), Epoch(5), &slots(&[1, 2]));
        topology.disclaim(id(2), &slots(&[2]));
        assert_eq!(
            topology.owner(Slot::new(1).unwrap()).unwrap().id,
            id(2),
            "until then it is shown as before"
        );
        topology.claim(id(3), Epoch(4), &slots(&[1, 2]));
        assert_eq!(topology.member(id(3)).unwrap().slots(), &slots(&[1]));
        assert!(!topology.is_disclaimed(Slot::new(1).unwrap()));
    }

    #[test]
    fn a_slot_that_is_imported_comes_from_whoever_is_elected_in_its_owners_place() {
        let mut topology = three_nodes();
        let slot = Slot::new(9).unwrap();
        topology.assign(slot, id(2));
        topology.moves.importing.insert(slot, id(2));
        let replica = topology.member_mut(id(3)).unwrap();
        (replica.term, replica.config_epoch) = (Epoch(4), Epoch(4));
        assert!(!topology.claim(id(3), Epoch(4), &slots(&[9])).changed, "of another shard");
        let shard = topology.member(id(2)).unwrap().shard;
        topology.member_mut(id(3)).unwrap().shard = shard;
        assert!(topology.claim(id(3), Epoch(4), &slots(&[9])).changed);
        assert_eq!(topology.owner(slot).unwrap().id, id(3));
        assert_eq!(topology.moves.importing.get(&slot), Some(&id(3)));
        assert!(!topology.claim(id(2), Epoch(1), &slots(&[9])).changed, "the old owner comes back");
    }

    #[test]
    fn importing_slot_without_an_owner_accepts_a_third_nodes_claim() {
        let (mut topology, slot) = (three_nodes(), Slot::new(9).unwrap());
        topology.moves.importing.insert(slot, id(2));
        assert!(topology.owner(slot).is_none());
        topology.claim(id(3), Epoch(4), &slots(&[9]));
        assert_eq!(topology.owner(slot).map(|owner| owner.id), Some(id(3)));
    }

    #[test]
    fn claims_of_strangers_and_about_oneself_change_nothing() {
        let mut topology = three_nodes();
        assert_eq!(topology.claim(id(8), Epoch(9), &slots(&[1])), ClaimOutcome::default());
        assert_eq!(topology.claim(id(1), Epoch(9), &slots(&[1])), ClaimOutcome::default());
        assert_eq!(topology.assigned(), 0);
    }

    #[test]
    fn a_slot_no_longer_claimed_stays_where_it_was() {
        let mut topology = three_nodes();
        topology.claim(id(2), Epoch(1), &slots(&[1, 2]));
        topology.claim(id(2), Epoch(1), &slots(&[1]));
        assert_eq!(topology.owner(Slot::new(2).unwrap()).unwrap().id, id(2));
    }
}
