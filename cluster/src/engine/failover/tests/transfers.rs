//! Simulates slot transfers under fault injection, including the messages sent outside the gossip protocol,
//! and checks invariants.

use std::collections::{BTreeMap, BTreeSet};

use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::shards::Shards;
use crate::engine::slots::transfer::ShardSlots;
use crate::topology::{ShardId, TransferId};

/// Number of slots to transfer. The first node owns them initially.
const SLOTS: usize = 10;

/// The slots being moved, and the transfer in progress.
#[derive(Debug, Default)]
pub(super) struct MovingSlots {
    run: Option<ActiveTransfer>,
    runs: u8,
    /// The last slot update each replica received from its primary on the current link.
    announced: BTreeMap<(usize, usize), ShardSlots>,
    /// Writes to the migrating slots, each with the shard that received it.
    written: BTreeMap<u32, ShardId>,
    saved: BTreeSet<u32>,
}

/// A slot transfer in progress. The source and the target each run a task for it.
#[derive(Debug)]
struct ActiveTransfer {
    id: TransferId,
    source: usize,
    target: usize,
    /// The start counts of the source and target nodes at the time the transfer began.
    starts: (u64, u64),
    stage: Stage,
}

#[derive(Debug, Clone, Copy)]
enum Stage {
    Gives,
    /// The source handed off the slots in this epoch, and is sending the target the missing entries.
    Sends(Epoch),
    /// The target will be caught up once its log has been saved up to the given entry.
    Offers(Epoch, usize),
    Takes,
}

pub(super) fn slots() -> SlotSet {
    Slot::all().take(SLOTS).collect()
}

fn first_slot() -> Slot {
    Slot::all().next().unwrap()
}

impl Shards {
    /// True if a node serves the migrating slots and holds a valid lease.
    fn serves_migrating_slots(&self, node: usize) -> bool {
        let engine = &self.network.engines[node];
        let topology = engine.topology();
        engine.may_serve()
            && engine.lease_expiry().is_none_or(|until| until > self.now())
            && topology.me().slots().contains(first_slot())
            && !topology.outgoing_slots().contains(first_slot())
    }

    /// Writes to the migrating slots on the given node, if it serves them.
    pub(super) fn write_to_migrating_slots(&mut self, node: usize) {
        let before = self.log(node).len();
        if self.serves_migrating_slots(node) {
            self.write(node);
            let new = self.log(node)[before..].to_vec();
            let shard = self.shard(node);
            self.moving.written.extend(new.into_iter().map(|write| (write, shard)));
        }
    }

    /// Records writes that were reported as saved to a shard's clients. A write to the migrating slots counts
    /// only in the shard where it originated, because the target never acknowledges copied writes to a client
    /// and may never take over the slots.
    pub(super) fn record_saved_slot_writes(&mut self, shard: ShardId, saved: &[u32]) {
        let MovingSlots { written, saved: all, .. } = &mut self.moving;
        all.extend(saved.iter().filter(|write| written.get(write) == Some(&shard)));
    }

    /// Starts moving the slots to another shard's primary, if possible.
    pub(super) fn begin_transfer(&mut self, target: usize) {
        let source = (0..self.nodes()).find(|node| self.serves_migrating_slots(*node));
        let target = self.primary(self.shard(target));
        let (Some(source), Some(target), None) = (source, target, &self.moving.run) else { return };
        self.moving.runs += 1;
        let id = TransferId(NodeId::from_bytes([self.moving.runs; NodeId::BYTES]));
        let starts = (self.starts[source], self.starts[target]);
        self.moving.run = Some(ActiveTransfer { id, source, target, starts, stage: Stage::Gives });
    }

    /// Sends the shard's slot state to a replica.
    pub(super) fn send_shard_slots(&mut self, from: usize, node: usize) {
        let Some(now) = self.network.engines[from].shard_slots() else { return };
        if self.moving.announced.get(&(from, node)) != Some(&now) {
            let primary = self.network.id(from);
            self.network.execute(node, |engine, _, _| engine.handle_shard_slots(primary, now.clone()));
            self.moving.announced.insert((from, node), now);
        }
    }

    pub(super) fn clear_sent_slots(&mut self, node: usize) {
        self.moving.announced.retain(|(from, to), _| *from != node && *to != node);
    }

    /// True if a node's current state has reached all electable replicas in its shard.
    fn is_state_replicated(&self, node: usize) -> bool {
        let engine = &self.network.engines[node];
        let (Some(waits), Some(now)) = (engine.required_replicas(), engine.shard_slots()) else {
            return false;
        };
        let knows = |copy: &crate::topology::CopyId| {
            let replica =
                (0..self.nodes()).find(|&n| self.network.id(n) == copy.node && self.store(n) == copy.store);
            replica.is_some_and(|n| {
                self.is_linked(n, node) && self.moving.announced.get(&(node, n)) == Some(&now)
            })
        };
        engine.may_serve() && waits.iter().all(knows)
    }

    /// Advances the active transfer, and completes any transfers that no longer have a running task.
    pub(super) fn drive_transfers(&mut self) {
        if let Some(run) = self.moving.run.take() {
            self.moving.run = self.drive_transfer(run);
        }
        for node in 0..self.nodes() {
            for id in self.network.engines[node].unfinished_transfers() {
                if !self.network.silent[node] && self.is_state_replicated(node) {
                    let _ = self.network.execute(node, |engine, _, _| engine.complete_transfer(id));
                }
            }
        }
        let serving: Vec<usize> =
            (0..self.nodes()).filter(|node| self.serves_migrating_slots(*node)).collect();
        assert!(
            serving.len() <= 1 || self.taken_over,
            "two serve one slot: {serving:?}\n{}",
            self.dump_state()
        );
    }

    fn drive_transfer(&mut self, mut run: ActiveTransfer) -> Option<ActiveTransfer> {
        let ActiveTransfer { id, source, target, starts, .. } = run;
        let alive = (self.starts[source] == starts.0, self.starts[target] == starts.1);
        let engines = &self.network.engines;
        let serve = engines[source].may_serve() && engines[target].may_serve();
        if !(alive.0 && alive.1 && serve && self.can_reach(source, target) && self.can_reach(target, source))
        {
            self.abandon_transfer(&run, alive);
            return None;
        }
        let (from, to) = (self.network.id(source), self.network.id(target));
        let next = match run.stage {
            Stage::Gives => {
                let given =
                    self.network.execute(source, |engine, _, _| engine.hand_off_slots(id, slots(), to));
                given.ok().map(Stage::Sends)
            }
            Stage::Sends(epoch) => {
                self.copy_missing_entries(source, target);
                Some(Stage::Offers(epoch, self.log(target).len()))
            }
            Stage::Offers(epoch, length)
                if self.is_state_replicated(source) && self.saved_entry_count(target) >= length =>
            {
                let taken = self
                    .network
                    .execute(target, |engine, _, _| engine.accept_slots(id, from, slots(), epoch));
                taken.ok().map(|()| Stage::Takes)
            }
            Stage::Takes if self.is_state_replicated(target) => {
                if let Ok(epoch) = self.network.execute(target, |engine, _, _| engine.complete_transfer(id)) {
                    self.network
                        .execute(source, |engine, _, _| engine.handle_transfer_completed(id, to, epoch));
                }
                None
            }
            waits => Some(waits),
        };
        let Some(next) = next else {
            self.abandon_transfer(&run, alive);
            return None;
        };
        run.stage = next;
        Some(run)
    }

    /// Stops the transfer's tasks on the nodes that are still running.
    fn abandon_transfer(&mut self, run: &ActiveTransfer, alive: (bool, bool)) {
        for (node, alive) in [(run.source, alive.0), (run.target, alive.1)] {
            if alive {
                self.network.execute(node, |engine, _, _| engine.detach_transfer(run.id));
            }
        }
    }

    /// Copies the slots' missing entries from the source log to the target log.
    fn copy_missing_entries(&mut self, source: usize, target: usize) {
        let there: BTreeSet<u32> = self.log(target).iter().copied().collect();
        let missing = self.log(source).iter().copied();
        let missing: Vec<u32> = missing
            .filter(|write| self.moving.written.contains_key(write) && !there.contains(write))
            .collect();
        self.append(target, &missing);
    }

    /// True if no transfer is in progress and all nodes agree on who owns the slots.
    pub(super) fn all_transfers_complete(&self) -> bool {
        let owner = |node: usize| {
            let topology = self.network.engines[node].topology();
            let settled = !topology.transfers.values().any(|transfer| transfer.side.is_open());
            topology.owner(first_slot()).map(|owner| owner.shard).filter(|_| settled)
        };
        self.moving.run.is_none()
            && owner(0).is_some()
            && (0..self.nodes()).all(|node| owner(node) == owner(0))
            && (0..self.nodes()).any(|node| self.serves_migrating_slots(node))
    }

    /// Formats a node's view of slot ownership and pending transfers, for debugging.
    pub(super) fn dump_transfer_state(&self, node: usize) -> String {
        let topology = self.network.engines[node].topology();
        let owner = topology.owner(first_slot()).map(|owner| owner.id.to_string()[..4].to_owned());
        let transfers: Vec<_> = topology
            .transfers
            .iter()
            .map(|(id, transfer)| format!("{} {:.4}", transfer.side.keyword(), id.to_string()))
            .collect();
        let (disclaimed, epoch) = (topology.is_claim_withdrawn(first_slot()), topology.me().config_epoch);
        format!("owner {owner:?} disclaimed {disclaimed} config epoch {epoch} {transfers:?}")
    }

    /// Checks that every saved write to the slots is present on their current owner.
    pub(super) fn check_transferred_writes(&self) {
        let holder = (0..self.nodes()).find(|node| self.serves_migrating_slots(*node)).unwrap();
        let there: BTreeSet<u32> = self.log(holder).iter().copied().collect();
        let lost: Vec<_> = self.moving.saved.difference(&there).collect();
        assert!(lost.is_empty(), "node {holder} has the slots and lacks {lost:?}\n{}", self.dump_state());
    }
}
