//! Computes the smallest set of moves that gives every primary the same number of slots. Performs no I/O.

use std::cmp::Reverse;

use shared::limits::SLOTS;
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::overview::{Primary, first_unassigned_slot};

/// Slots to move from one primary to another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SlotMove {
    /// The current owner.
    pub from: NodeId,
    /// The new owner.
    pub to: NodeId,
    /// The slots.
    pub slots: SlotSet,
}

/// Computes the plan. Primaries in `drained` end up with no slots, and the slot counts of the remaining
/// primaries differ by at most one.
///
/// # Errors
/// Fails if a slot has no owner, a primary with slots is unreachable, or no primaries would remain.
pub fn plan(primaries: &[Primary], drained: &[NodeId]) -> Result<Vec<SlotMove>, String> {
    if let Some(slot) = first_unassigned_slot(primaries) {
        return Err(format!("slot {slot} has no owner: run redis-cli --cluster fix"));
    }
    let silent = |primary: &&Primary| !primary.reachable && !primary.slots.is_empty();
    if let Some(primary) = primaries.iter().find(silent) {
        return Err(format!("primary {} is not responding, so its slots cannot be migrated", primary.id));
    }
    let mut kept: Vec<&Primary> =
        primaries.iter().filter(|p| p.reachable && !drained.contains(&p.id)).collect();
    if kept.is_empty() {
        return Err("no primaries remain to take over the slots".into());
    }
    // Give any remainder to the primaries with the most slots, one each, to minimize moves.
    kept.sort_by_key(|primary| (Reverse(primary.slots.len()), primary.id));
    let (each, more) = (SLOTS / kept.len(), SLOTS % kept.len());
    let quota = |id: NodeId| {
        let place = kept.iter().position(|primary| primary.id == id);
        place.map_or(0, |place| each + usize::from(place < more))
    };
    let mut surplus: Vec<(NodeId, Vec<Slot>)> = Vec::new();
    let mut wanting: Vec<(NodeId, usize)> = Vec::new();
    for primary in primaries {
        let (has, quota) = (primary.slots.len(), quota(primary.id));
        if has > quota {
            surplus.push((primary.id, primary.slots.iter().skip(quota).collect()));
        } else if quota > has {
            wanting.push((primary.id, quota - has));
        }
    }
    let mut steps = Vec::new();
    let mut wanting = wanting.into_iter();
    let mut next = wanting.next();
    for (from, slots) in surplus {
        let mut rest = &slots[..];
        while let (Some((to, wants)), false) = (&mut next, rest.is_empty()) {
            let (gone, left) = rest.split_at(rest.len().min(*wants));
            steps.push(SlotMove { from, to: *to, slots: gone.iter().copied().collect() });
            *wants -= gone.len();
            rest = left;
            if *wants == 0 {
                next = wanting.next();
            }
        }
    }
    Ok(steps)
}

/// Returns the command that migrates `slots` to a node, with spaces between its arguments.
pub(crate) fn migrate_request(slots: &SlotSet, to: NodeId) -> String {
    let ranges = slots.ranges().into_iter().map(|range| format!("{} {} ", range.start(), range.end()));
    format!("CLUSTER MIGRATESLOTS SLOTSRANGE {}NODE {to}", String::from_iter(ranges))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rustidocs_runtime::rng::Rng;

    use super::*;

    fn id(number: u8) -> NodeId {
        NodeId::from_bytes([number; NodeId::BYTES])
    }

    fn primary(number: u8, slots: SlotSet) -> Primary {
        Primary { id: id(number), address: ("h".into(), 1), slots, reachable: true }
    }

    fn range(first: u16, last: u16) -> SlotSet {
        (first..=last).filter_map(Slot::new).collect()
    }

    fn three_primaries() -> Vec<Primary> {
        vec![primary(1, range(0, 5_460)), primary(2, range(5_461, 10_922)), primary(3, range(10_923, 16_383))]
    }

    /// Returns each primary's slot count after the plan, and the number of slots moved.
    fn apply_plan(primaries: &[Primary], steps: &[SlotMove]) -> (Vec<usize>, usize) {
        let mut owned: Vec<SlotSet> = primaries.iter().map(|primary| primary.slots.clone()).collect();
        let place = |id| primaries.iter().position(|primary| primary.id == id).unwrap();
        for step in steps {
            for slot in step.slots.iter() {
                assert!(owned[place(step.from)].remove(slot), "the source owns the slot");
                assert!(owned[place(step.to)].insert(slot));
            }
        }
        (owned.iter().map(SlotSet::len).collect(), steps.iter().map(|step| step.slots.len()).sum())
    }

    #[test]
    fn adding_a_node_moves_only_its_share_of_slots() {
        assert_eq!(plan(&three_primaries(), &[]).unwrap(), []);
        let mut four = three_primaries();
        four.push(primary(4, SlotSet::new()));
        assert_eq!(apply_plan(&four, &plan(&four, &[]).unwrap()), (vec![4_096; 4], 4_096));
    }

    #[test]
    fn drained_node_hands_off_all_slots() {
        let steps = plan(&three_primaries(), &[id(2)]).unwrap();
        assert_eq!(apply_plan(&three_primaries(), &steps), (vec![8_192, 0, 8_192], 5_462));
        assert!(
            plan(&three_primaries(), &[id(1), id(2), id(3)]).unwrap_err().starts_with("no primaries remain")
        );
    }

    #[test]
    fn rejects_infeasible_rebalance() {
        let mut silent = three_primaries();
        silent[0].reachable = false;
        assert!(plan(&silent, &[]).unwrap_err().contains("is not responding"));
        assert!(plan(&three_primaries()[..2], &[]).unwrap_err().starts_with("slot 10923 has no owner"));
        let mut empty = three_primaries();
        empty.push(Primary { reachable: false, ..primary(4, SlotSet::new()) });
        assert_eq!(plan(&empty, &[]).unwrap(), [], "an unreachable empty node gets no slots");
    }

    proptest! {
        #[test]
        fn balances_slots_with_minimal_moves(
            seed: u64,
            drained in proptest::collection::vec(0_u8..6, 0..3),
        ) {
            let mut rng = Rng::from_seed(seed);
            let owners: Vec<u8> = Slot::all().map(|_| rng.below(6) as u8).collect();
            let of = |n: u8| Slot::all().zip(&owners).filter(|(_, o)| **o == n).map(|(s, _)| s).collect();
            let primaries: Vec<Primary> = (0..6).map(|n| primary(n, of(n))).collect();
            let gone: Vec<NodeId> = drained.iter().map(|n| id(*n)).collect();
            let steps = plan(&primaries, &gone).unwrap();
            let (owned, moved) = apply_plan(&primaries, &steps);
            let kept: Vec<usize> = (0..6).filter(|n| !drained.contains(n)).map(usize::from).collect();
            let each = SLOTS / kept.len();
            prop_assert!(kept.iter().all(|n| owned[*n] == each || owned[*n] == each + 1), "{owned:?}");
            prop_assert_eq!(kept.iter().map(|n| owned[*n]).sum::<usize>(), SLOTS);
            let must: usize = kept.iter().map(|n| each.saturating_sub(primaries[*n].slots.len())).sum();
            prop_assert!(moved >= must && moved <= must + kept.len(), "{moved} slots moved, {must} required");
        }
    }
}
