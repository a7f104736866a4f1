//! Chooses the copy that takes over each shard, and determines what could be lost. There is no I/O.

use std::collections::BTreeSet;

use rustidocs_document::api::Timestamp;
use shared::limits::{MACHINE_NODES, MACHINES_FOR_FAILOVER, SHARD_COPIES, SLOTS};
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use crate::auth::members::MEMBERS_KEY;
use crate::runtime::cluster_status::NodeStatus;

/// The changes that a recovery makes.
pub(super) struct Plan<'n> {
    nodes: &'n [NodeStatus],
    /// The nodes of the lost machines and disks.
    pub(super) dead: Vec<&'n NodeStatus>,
    /// The shards that still have a copy, in slot order.
    pub(super) shards: Vec<ShardPlan<'n>>,
    /// The slots that have no remaining copy.
    pub(super) lost_slots: SlotSet,
}

/// The recovery of one shard.
pub(super) struct ShardPlan<'n> {
    /// The node that owns the slots now.
    owner: &'n NodeStatus,
    /// The most recent of the remaining copies, which will be the primary.
    pub(super) successor: &'n NodeStatus,
    /// True if no saved edit can have been on the lost copies alone.
    has_all_saved_edits: bool,
}

impl<'n> Plan<'n> {
    pub(super) fn new(nodes: &'n [NodeStatus]) -> Plan<'n> {
        let dead = nodes.iter().filter(|node| node.info.is_none()).collect();
        let owners = nodes.iter().filter(|node| node.has_slots());
        let mut shards = Vec::from_iter(owners.filter_map(|owner| ShardPlan::new(owner, nodes)));
        shards.sort_by_key(|shard| shard.owner.slots.iter().next());
        let lost_slots =
            shards.iter().fold(SlotSet::full(), |lost, shard| lost.difference(&shard.owner.slots));
        Plan { nodes, dead, shards, lost_slots }
    }

    /// Returns the shards that get a new primary.
    pub(super) fn takeovers(&self) -> impl Iterator<Item = &ShardPlan<'n>> {
        self.shards.iter().filter(|shard| !is_serving_primary(shard.successor))
    }

    /// Returns the machines that are unreachable, have lost their disk, or were restored from a copy.
    pub(super) fn lost_machines(&self) -> BTreeSet<&'n str> {
        let restored = self.nodes.iter().filter(|node| node.is_restored());
        let mut lost: Vec<&NodeStatus> = self.dead.iter().copied().chain(restored).collect();
        if lost.is_empty() && !self.is_safe() {
            // A primary that has not recognized its restore steps down when it finds that a replica is ahead.
            lost.extend(self.owners().filter(|owner| !self.can_vote(owner)));
        }
        lost.into_iter().map(|node| &*node.machine).collect()
    }

    /// Returns the slots whose primary may lack saved edits after the recovery.
    pub(super) fn stale_slots(&self) -> SlotSet {
        let stale = self.shards.iter().filter(|shard| self.may_be_stale(shard));
        stale.flat_map(|shard| shard.owner.slots.iter()).collect()
    }

    fn may_be_stale(&self, shard: &ShardPlan) -> bool {
        // Without a majority, a primary may have been replaced while it was cut off.
        let is_confirmed = is_serving_primary(shard.successor) && self.has_majority();
        !shard.has_all_saved_edits && !is_confirmed
    }

    /// Checks that the cluster cannot recover through an election.
    ///
    /// # Errors
    ///
    /// Returns a message for the operator if it can, or if the nodes' state is uncertain.
    pub(super) fn check_is_needed(&self) -> Result<(), String> {
        // A machine that joined after the failure never heard from the lost primaries. It would take their
        // slots for lost, although other machines have copies.
        if self.nodes.iter().map(|node| node.slots.len()).sum::<usize>() < SLOTS {
            return Err(
                "this machine does not know the whole cluster: run this command on another one".into()
            );
        }

        let lost: Vec<_> = self.owners().filter(|owner| !self.can_vote(owner)).collect();
        if lost.is_empty() {
            return Err("every shard has a reachable primary, so there is nothing to recover. To remove a \
                        failed machine, use `leave --dead NAME`"
                .into());
        }

        let has_candidate = |primary: &&NodeStatus| {
            let is_electable = |node: &NodeStatus| node.info.is_some() && node.election_obstacle().is_none();
            self.nodes.iter().any(|node| node.is_replica_of(primary) && is_electable(node))
        };
        if self.has_majority() && lost.iter().all(has_candidate) {
            return Err("the cluster can still elect new primaries: wait a few seconds, and try again".into());
        }

        for node in &self.dead {
            let is_partly_running = (1..usize::from(MACHINE_NODES)).contains(&self.running_on(&node.machine));
            if !node.is_failed || is_partly_running {
                return Err(format!("{} may still be running: check it, and try again", node.machine));
            }
        }
        Ok(())
    }

    /// Returns true if the plan needs no confirmation: no election is possible, every machine is running, and
    /// nothing is lost.
    pub(super) fn is_safe(&self) -> bool {
        // After a disk replacement, a full set of new nodes runs under the same name.
        let is_replaced = |node: &&NodeStatus| self.running_on(&node.machine) >= usize::from(MACHINE_NODES);
        let can_write = |shard: &ShardPlan| shard.successor.field("aof_last_write_status") != Some("err");
        self.check_is_needed().is_ok()
            && !self.has_majority()
            && self.dead.iter().all(is_replaced)
            && self.lost_slots.is_empty()
            && self.stale_slots().is_empty()
            && self.takeovers().all(can_write)
    }

    /// Returns true if most primaries can vote.
    fn has_majority(&self) -> bool {
        2 * self.owners().filter(|owner| self.can_vote(owner)).count() > self.owners().count()
    }

    fn owners(&self) -> impl Iterator<Item = &'n NodeStatus> {
        self.nodes.iter().filter(|node| node.has_slots())
    }

    fn can_vote(&self, owner: &NodeStatus) -> bool {
        // Too few primaries cannot hold an election, so one that has stepped down would never serve again.
        let is_stuck = self.owners().count() < MACHINES_FOR_FAILOVER && has_stepped_down(owner);
        self.is_still_primary(owner) && !is_stuck
    }

    /// Returns true if the owner of some slots is running with its own data, and is still their primary.
    /// Machines disagree on the owner if it has forgotten its election, but they agree on this result.
    fn is_still_primary(&self, owner: &NodeStatus) -> bool {
        let term = |node: &NodeStatus| node.in_sync_set().map(|(term, _)| term);
        let mut copies = self.nodes.iter().filter(|node| node.field("shard_id") == owner.field("shard_id"));
        // A new primary may have no set yet. A former one has none once it learns of a set without itself.
        let is_comparable = term(owner).is_some() || has_stepped_down(owner);
        let is_replaced = is_comparable && copies.any(|copy| term(copy) > term(owner));
        owner.info.is_some() && !owner.is_restored() && owner.field("role") != Some("slave") && !is_replaced
    }

    fn running_on(&self, machine: &str) -> usize {
        self.nodes.iter().filter(|node| node.info.is_some() && node.machine == machine).count()
    }

    /// Describes the plan, one paragraph at a time.
    pub(super) fn describe(&self) -> Vec<String> {
        let is_affected =
            |shard: &&ShardPlan| !is_serving_primary(shard.successor) || self.may_be_stale(shard);
        let mut lines: Vec<String> =
            self.shards.iter().filter(is_affected).map(ShardPlan::describe).collect();
        let lost = self.lost_slots.len();
        if lost > 0 {
            lines.push(format!(
                "{lost} of {SLOTS} slots have no remaining copy. About {}% of the documents will be lost, \
                 with their comments and links.",
                (100 * lost).div_ceil(SLOTS)
            ));
        }
        if self.lost_slots.contains(Slot::for_key(MEMBERS_KEY.as_bytes())) {
            lines.push(
                "The member list will be lost. Members will have no access until it is restored.".into(),
            );
        }
        if !self.stale_slots().is_empty() {
            lines.push(
                "Documents that may be outdated will be listed. Their permissions may be outdated too, so only \
                 administrators can open them until one confirms access."
                    .into(),
            );
        }
        lines
    }
}

impl<'n> ShardPlan<'n> {
    /// Returns `None` if the shard has no remaining copy.
    fn new(owner: &'n NodeStatus, nodes: &'n [NodeStatus]) -> Option<ShardPlan<'n>> {
        let is_listed = |node: &&NodeStatus| node.id == owner.id || node.is_replica_of(owner);
        // A node that was down during an election may still follow an earlier primary.
        let shard = nodes.iter().filter(is_listed).find_map(|node| node.field("shard_id"));
        let is_copy =
            |node: &&NodeStatus| is_listed(node) || (shard.is_some() && node.field("shard_id") == shard);
        let remaining: Vec<&NodeStatus> =
            nodes.iter().filter(is_copy).filter(|it| it.info.is_some()).collect();
        // Lost replicas may already have been forgotten, so this counts the copies that remain.
        let copies = nodes.iter().filter(is_copy).count().max(SHARD_COPIES);

        let intact = || remaining.iter().copied().filter(|node| is_complete(node) && !node.is_restored());
        let lost = (copies - intact().count()) as u64;
        if let Some(successor) = most_recent(intact(), owner)
            && successor.in_sync_set().is_some()
            && successor.number("min_copies") > Some(lost)
        {
            return Some(ShardPlan { owner, successor, has_all_saved_edits: true });
        }

        // If several machines were moved to new disks, no copy anywhere is more recent than this one.
        let successor = most_recent(remaining.iter().copied(), owner)?;
        let are_all_present = remaining.iter().filter(|node| is_complete(node)).count() == copies;
        let has_all_saved_edits = are_all_present && last_in_sync_set(successor).is_some();
        Some(ShardPlan { owner, successor, has_all_saved_edits })
    }

    fn describe(&self) -> String {
        let ShardPlan { owner, successor, has_all_saved_edits } = self;
        let outcome = match successor.number("in_sync_at_ms").map(Timestamp::from_millis) {
            _ if *has_all_saved_edits && successor.is_restored() => {
                "It was restored from a copy, and no machine has more recent data. Any edits made after that \
                 copy was taken are lost."
                    .to_owned()
            }
            _ if *has_all_saved_edits => "It has all saved edits.".to_owned(),
            Some(time) => format!(
                "It was last known to be in sync at {time}. Later edits may be lost, and so may new documents."
            ),
            None => "It is not known when it was last in sync, so saved edits may be lost.".to_owned(),
        };
        let machine = &successor.machine;
        let slots = owner.slots.len();
        if is_serving_primary(successor) {
            format!("The copy on {machine} will remain the primary of {slots} slots. {outcome}")
        } else {
            format!("The copy on {machine} will take over {slots} slots from {}. {outcome}", owner.machine)
        }
    }
}

/// Returns the copy that is most likely to have all saved edits.
fn most_recent<'n>(
    copies: impl Iterator<Item = &'n NodeStatus>,
    owner: &NodeStatus,
) -> Option<&'n NodeStatus> {
    copies.max_by_key(|node| {
        // A longer log may just end in writes that were never saved, so the in-sync set comes first.
        let set = last_in_sync_set(node);
        let term = set.map(|(term, _)| term);
        let is_current = node.id == owner.id && is_serving_primary(node);
        (is_complete(node), term, is_current, set, node.number("master_repl_offset"))
    })
}

fn last_in_sync_set(node: &NodeStatus) -> Option<(u64, u64)> {
    node.in_sync_set().or(node.in_sync_set_before_restore())
}

fn is_complete(node: &NodeStatus) -> bool {
    node.field("loading") != Some("1")
}

fn has_stepped_down(owner: &NodeStatus) -> bool {
    is_complete(owner) && !is_serving_primary(owner)
}

/// Returns true if the node is a primary that has not stepped down.
pub(super) fn is_serving_primary(node: &NodeStatus) -> bool {
    node.field("in_sync_copies").is_some()
}

#[cfg(test)]
#[path = "plan_tests.rs"]
mod tests;
