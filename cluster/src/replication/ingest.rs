//! Applies the primary's frames to the log and keyspace.
//!
//! Records are appended verbatim and applied while holding a single per-range lock, which log rewrites also
//! acquire. Otherwise, a dump taken between the two steps would miss writes that are already logged.
//!
//! Outside cluster mode, a write can span several ranges. Its records are buffered until all parts arrive,
//! then applied with all affected partitions locked. A full sync cannot keep writes atomic, so while it runs
//! the store is marked incomplete and the replica serves no reads.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use persistence::{
    AppendOutcome, LogHistory, RangeReceiver, Replay, RequiredOffsets, Store, UnappliedRecords,
};
use rustidocs_runtime::time;
use shared::limits::{RANGES, SLOTS_PER_RANGE};
use shared::slot::Slot;

use super::buffered::BufferedRecords;
use super::digests::{PendingDigests, PrimaryDigest};
use super::entries;
use super::frame::{FRAME_BYTES_MAX, PrimaryFrame, SyncMode};
use crate::command::Clock;
use crate::keyspace::PartitionLocks;
use crate::keyspace::globals::{self, Global};
use crate::log::replay::{KeyspaceReplay, push_base_entry};
use crate::node::Node;

/// The reason a frame was rejected.
#[derive(Debug, thiserror::Error)]
pub enum IngestError {
    /// A log error.
    #[error("{0}")]
    Store(#[from] persistence::Error),
    /// The frame is not allowed at this point.
    #[error("the primary sent {0}")]
    Protocol(&'static str),
    /// The primary is behind this replica.
    #[error(
        "the primary is missing data that this replica has (its log is shorter or has diverged): not \
         syncing. To replace this replica's data with the primary's, run REPLICAOF NO ONE, then REPLICAOF \
         again"
    )]
    WouldLose,
    /// The replica has different data at the same offset.
    #[error("range {0} is out of sync with the primary; resyncing")]
    Differs(usize),
    /// The remaining parts of a write never arrived.
    #[error("received an incomplete multi-slot write: not serving reads until this replica has caught up")]
    Torn,
}

/// The sync state of a range.
enum RangeState {
    /// No frames are allowed for this range yet.
    Closed,
    /// The replica is streaming the range's log.
    Log,
    /// A full sync is in progress.
    Full(Box<FullSync>),
}

struct FullSync {
    receive: RangeReceiver,
    /// For each slot received, the log offset that its entries correspond to.
    cuts: Vec<Option<u64>>,
    /// Number of slots whose entries were received. The remaining slots already matched the primary.
    came: u64,
    /// True once all slots have arrived.
    ended: bool,
}

/// Controls how long partitions stay locked while replicated changes are applied.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LockScope {
    /// Each change is a complete write, so readers may run between changes.
    EachEffect,
    /// Readers wait until all changes have been applied.
    Together,
}

/// Marks the node's data as incomplete.
fn mark_data_incomplete(node: &Node, store: &Store) -> Result<(), persistence::Error> {
    if node.bus.is_none() {
        store.mark_incomplete()?;
    }
    node.replication.begin_replace();
    Ok(())
}

/// Processes a link's frames.
pub(super) struct Ingester<'i> {
    node: &'i Arc<Node>,
    store: &'i Store,
    clock: Clock,
    ranges: [RangeState; RANGES],
    /// Digests that cannot be checked until the local log reaches the offsets at which they were computed.
    pending: PendingDigests,
    held: BufferedRecords,
}

impl<'i> Ingester<'i> {
    /// Starts ingesting frames according to the primary's sync plan. `may_replace` allows the replica to
    /// discard data that the primary does not have.
    pub(super) fn begin(
        node: &'i Arc<Node>,
        store: &'i Store,
        plan: &PrimaryFrame<'_>,
        may_replace: bool,
    ) -> Result<Ingester<'i>, IngestError> {
        let PrimaryFrame::Plan { history, ends, modes } = plan else {
            return Err(IngestError::Protocol("data before the sync plan"));
        };
        let history = LogHistory::decode(history).map_err(IngestError::Protocol)?;
        let mine = store.end_offsets();
        let agreed = history.common_prefix(ends, &store.history(), &mine);
        for range in 0..RANGES {
            if store.is_receiving(range) {
                // An incomplete range has no data worth preserving, and its log cannot be resumed.
                match modes[range] {
                    SyncMode::Full => continue,
                    SyncMode::Partial => {
                        return Err(IngestError::Protocol("log data for an incomplete range"));
                    }
                }
            }
            let agreed = if mine[range] == 0 { 0 } else { agreed.map_or(0, |agreed| agreed[range]) };
            match modes[range] {
                SyncMode::Partial if agreed != mine[range] => {
                    return Err(IngestError::Protocol("log data at an unexpected offset"));
                }
                // The primary still has all the shared data. Only the sync mode differs.
                SyncMode::Full if agreed != mine[range] && !may_replace => {
                    return Err(IngestError::WouldLose);
                }
                // This range's log was written by a different node from the one that the new history will
                // list.
                SyncMode::Full if agreed != mine[range] => {
                    mark_data_incomplete(node, store)?;
                    drop(store.receive(range, 0)?);
                }
                _ => {}
            }
        }
        if node.bus.is_none() && modes.contains(&SyncMode::Full) {
            // From now on, the ranges that are streaming will be ahead of the ranges that need a full sync.
            mark_data_incomplete(node, store)?;
        }
        store.set_history(history)?;
        let clock = Clock::at(time::now_ms(), &node.config());
        let ranges =
            modes.map(|mode| if mode == SyncMode::Partial { RangeState::Log } else { RangeState::Closed });
        Ok(Ingester {
            node,
            store,
            clock,
            ranges,
            pending: PendingDigests::default(),
            held: BufferedRecords::default(),
        })
    }

    /// True if all ranges are streaming their logs and are consistent with each other.
    pub(super) fn is_fully_synced(&self) -> bool {
        self.has_all_ranges() && !self.store.is_incomplete()
    }

    fn has_all_ranges(&self) -> bool {
        self.ranges.iter().all(|range| matches!(range, RangeState::Log))
    }

    /// Called when the primary signals the end of a generation. A write never spans two generations.
    pub(super) fn on_generation_end(&mut self) -> Result<(), IngestError> {
        if !self.held.is_empty() {
            return self.abandon_buffered();
        }
        if self.has_all_ranges() {
            self.store.mark_complete()?;
        }
        Ok(())
    }

    /// Closes the link. The next link applies records as they arrive, as during a full sync.
    fn abandon_buffered(&self) -> Result<(), IngestError> {
        mark_data_incomplete(self.node, self.store)?;
        Err(IngestError::Torn)
    }

    /// Ranges whose full sync has not started yet.
    pub(super) fn unstarted_ranges(&self) -> impl Iterator<Item = usize> {
        (0..RANGES).filter(|range| matches!(self.ranges[*range], RangeState::Closed))
    }

    /// Handles one frame. [`PrimaryFrame::Generation`] and [`PrimaryFrame::Shard`] must be handled elsewhere.
    pub(super) fn handle_frame(&mut self, frame: &PrimaryFrame<'_>) -> Result<(), IngestError> {
        match frame {
            PrimaryFrame::Records { range, bytes } => self.handle_records(&[(*range, *bytes)], || ()),
            PrimaryFrame::Begin { range, start } => self.open(*range, *start),
            PrimaryFrame::Slot { slot, cut, entries } => self.handle_slot(*slot, *cut, entries),
            PrimaryFrame::Same { slot, cut } => self.handle_matching_slot(*slot, *cut),
            PrimaryFrame::End { range } => {
                match &mut self.ranges[*range] {
                    RangeState::Full(sync) => sync.ended = true,
                    _ => {
                        return Err(IngestError::Protocol(
                            "an end marker for a range that was never started",
                        ));
                    }
                }
                self.finish(*range)
            }
            PrimaryFrame::Digest { slot, cut, held, digest, keys } => {
                let (slot, cut, held, digest) = (*slot, *cut, *held, *digest);
                self.handle_digest(PrimaryDigest { slot, cut, held, digest, keys: keys.to_vec() })
            }
            PrimaryFrame::Plan { .. } => Err(IngestError::Protocol("a duplicate sync plan")),
            PrimaryFrame::Generation { .. } | PrimaryFrame::Shard { .. } => Ok(()),
        }
    }

    /// Handles record batches, each tagged with its range. All records are logged before any of them is
    /// applied. `appended` runs between the two steps and can start a concurrent log sync.
    pub(super) fn handle_records(
        &mut self,
        runs: &[(usize, &[u8])],
        appended: impl Fn(),
    ) -> Result<(), IngestError> {
        if runs.iter().any(|(range, _)| matches!(self.ranges[*range], RangeState::Closed)) {
            return Err(IngestError::Protocol("records for a range that it never started"));
        }
        let keeps_writes_whole = self.node.bus.is_none() && !self.store.is_incomplete();
        let depend = || runs.iter().any(|(_, records)| RequiredOffsets::default().add(records));
        if !keeps_writes_whole || self.held.is_empty() && !depend() {
            return match self.append(runs, LockScope::EachEffect, &appended) {
                // Nothing was appended, but the batches before the invalid one are fine.
                Err(IngestError::Store(persistence::Error::Unfit { .. })) => {
                    runs.chunks(1).try_for_each(|run| self.append(run, LockScope::EachEffect, &appended))
                }
                result => result,
            };
        }
        for (range, records) in runs {
            self.held.push(*range, records);
            if self.held.has_only_complete_writes(&self.store.end_offsets()) {
                let held = std::mem::take(&mut self.held);
                self.append(&held.runs(), LockScope::Together, &appended)?;
            } else if self.held.bytes() > FRAME_BYTES_MAX as u64 {
                return self.abandon_buffered();
            }
        }
        Ok(())
    }

    fn append(
        &mut self,
        runs: &[(usize, &[u8])],
        locking: LockScope,
        appended: impl Fn(),
    ) -> Result<(), IngestError> {
        let (node, ranges) = (self.node, (0..RANGES).filter(|range| runs.iter().any(|run| run.0 == *range)));
        let intakes: Vec<_> = ranges.clone().map(|range| node.log.lock_ingest(range)).collect();
        let applied = node.log.with_frozen_offset(|| {
            let effects = self.store.append_records(runs)?;
            appended();
            self.apply(effects, locking)
        })?;
        drop(intakes);
        if applied.backpressure {
            // The disk is slower than the link. Stop reading until it catches up.
            self.store.wait_written_blocking(applied.generation)?;
        }
        for range in ranges {
            self.finish(range)?;
            self.check_due_digests(range)?;
        }
        Ok(())
    }

    fn apply(
        &mut self,
        effects: UnappliedRecords<'_>,
        locking: LockScope,
    ) -> Result<AppendOutcome, IngestError> {
        let (node, replay, pending, ranges) = (self.node, self.replayer(), &mut self.pending, &self.ranges);
        let mut together = (locking == LockScope::Together).then(|| {
            let mut partitions: Vec<_> = effects.slots().map(Slot::partition).collect();
            partitions.sort_unstable();
            partitions.dedup();
            PartitionLocks::for_partitions(&node.keyspace, &partitions)
        });
        let applied = self.store.apply(effects, |slot, position, effect| {
            // If the slot has not arrived yet, or this write precedes the offset at which the slot was
            // dumped, the slot's entries already include the write.
            if let RangeState::Full(sync) = &ranges[slot.range()]
                && sync.cuts[slot.index() % SLOTS_PER_RANGE].is_none_or(|cut| position < cut)
            {
                return Ok(());
            }
            let mut alone = PartitionLocks::one_at_a_time(&node.keyspace);
            let locks = together.as_mut().unwrap_or(&mut alone);
            if !pending.is_empty() {
                pending.before_effect(node, locks, slot, position);
            }
            #[cfg(feature = "sim")]
            if rustidocs_runtime::sim::is_bug_injected("replica-leaves-out-effects")
                && rustidocs_runtime::rng::random_u64().is_multiple_of(1_000)
            {
                return Ok(());
            }
            replay.apply_effect_locked(locks, slot, effect)
        });
        Ok(applied?)
    }

    /// Handles a digest from the primary.
    fn handle_digest(&mut self, digest: PrimaryDigest) -> Result<(), IngestError> {
        let (slot, cut) = (digest.slot, digest.cut);
        if matches!(self.ranges[slot.range()], RangeState::Closed) || self.store.cutoff_offset(slot) > cut {
            return Err(IngestError::Protocol("a digest for data that this replica does not have"));
        }
        if !self.pending.add(digest) {
            return Err(IngestError::Protocol("too many digests"));
        }
        self.check_due_digests(slot.range())
    }

    /// Checks the pending digests whose offsets have been reached by the range's log.
    fn check_due_digests(&mut self, range: usize) -> Result<(), IngestError> {
        if !self.pending.is_empty() {
            let end = self.store.end_offsets()[range];
            self.pending.on_offset_reached(self.node, range, end);
        }
        self.pending.differs.map_or(Ok(()), |range| Err(IngestError::Differs(range)))
    }

    fn open(&mut self, range: usize, start: u64) -> Result<(), IngestError> {
        if !matches!(self.ranges[range], RangeState::Closed) {
            return Err(IngestError::Protocol("a duplicate range"));
        }
        let _intake = self.node.log.lock_ingest(range);
        mark_data_incomplete(self.node, self.store)?;
        // Keep local data until the slot arrives, since it may match the primary's.
        let receive = self.store.receive(range, start)?;
        let sync = FullSync { receive, cuts: vec![None; SLOTS_PER_RANGE], came: 0, ended: false };
        self.ranges[range] = RangeState::Full(Box::new(sync));
        Ok(())
    }

    fn handle_slot(&mut self, slot: Slot, cut: u64, entries: &[u8]) -> Result<(), IngestError> {
        let replay = self.replayer();
        let RangeState::Full(sync) = &mut self.ranges[slot.range()] else {
            return Err(IngestError::Protocol("a slot for a range that was never started"));
        };
        let known = &mut sync.cuts[slot.index() % SLOTS_PER_RANGE];
        let mut taker = match known {
            Some(known) if *known == cut => sync.receive.continue_slot(slot),
            Some(_) => return Err(IngestError::Protocol("a duplicate slot")),
            None => {
                *known = Some(cut);
                sync.came += 1;
                let other = self.node.keyspace.lock(slot.partition()).take_slot(slot);
                drop(other);
                // Replace the local global values atomically, so that ACL users do not temporarily disappear.
                let first = entries::parse_entries(entries).flatten().next();
                if slot == Global::slot() && !first.is_some_and(globals::is_entry) {
                    self.node.keyspace.globals.clear();
                }
                sync.receive.begin_slot(slot, cut)
            }
        };
        for entry in entries::parse_entries(entries) {
            let entry = entry.map_err(|_| IngestError::Protocol("a truncated entry"))?;
            replay.base_entry(slot, entry).map_err(|_| IngestError::Protocol("an invalid entry"))?;
            taker.push(|buffer| buffer.extend_from_slice(entry));
        }
        sync.receive.end_slot(slot)?;
        Ok(())
    }

    /// Handles a slot that matches the primary's by copying local data into the new base file.
    fn handle_matching_slot(&mut self, slot: Slot, cut: u64) -> Result<(), IngestError> {
        let RangeState::Full(sync) = &mut self.ranges[slot.range()] else {
            return Err(IngestError::Protocol("a slot for a range that was never started"));
        };
        if sync.cuts[slot.index() % SLOTS_PER_RANGE].replace(cut).is_some() {
            return Err(IngestError::Protocol("a duplicate slot"));
        }
        let partition = self.node.keyspace.lock(slot.partition());
        let mut taker = sync.receive.begin_slot(slot, cut);
        if let Some(globals) = self.node.keyspace.globals.entry(slot) {
            taker.push(|buffer| buffer.extend_from_slice(&globals));
        }
        let mut cold = Vec::new();
        partition.table(slot).iter_in_memory(&mut cold).for_each(|entry| push_base_entry(entry, &mut taker));
        drop(partition);
        cold.iter().for_each(|entry| push_base_entry(entry, &mut taker));
        sync.receive.end_slot(slot)?;
        Ok(())
    }

    /// Completes a range's full sync once the range's log has reached the offsets at which its entries were
    /// captured.
    fn finish(&mut self, range: usize) -> Result<(), IngestError> {
        let RangeState::Full(sync) = &self.ranges[range] else { return Ok(()) };
        if !sync.ended || !sync.receive.is_caught_up() {
            return Ok(());
        }
        if let RangeState::Full(sync) = std::mem::replace(&mut self.ranges[range], RangeState::Log) {
            let (report, replication) = (sync.receive.finish()?, &self.node.replication);
            let count = if sync.came == 0 { &replication.ranges_equal } else { &replication.ranges_received };
            count.fetch_add(1, Ordering::Relaxed);
            replication.slots_received.fetch_add(sync.came, Ordering::Relaxed);
            replication.digests.mark_received(range);
            tracing::info!(range, entries = report.entries, slots = sync.came, "received a range");
        }
        Ok(())
    }

    fn replayer(&self) -> KeyspaceReplay<'i> {
        let clock = Clock { notify: self.node.config().notify, ..self.clock };
        KeyspaceReplay { keyspace: &self.node.keyspace, pubsub: &self.node.pubsub, clock }
    }
}
