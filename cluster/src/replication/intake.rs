//! Intake: frames from the primary become log and keys.
//!
//! Records are appended as they are, and their effects applied, under one lock for each range. The rewriting
//! of the range takes the same lock. Otherwise a dump between the two steps would lack effects that the log
//! already holds.
//!
//! Without cluster mode, a write may have parts in several ranges. Its records are held back until all parts
//! have come, and applied under the locks of all their partitions. A full sync cannot keep writes whole. So
//! the store is marked as incomplete meanwhile, and the replica answers no reads.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use persistence::{Appended, History, Receive, Replay, RequiredEnds, Store, Unapplied};
use rustidocs_runtime::time;
use shared::limits::{RANGES, SLOTS_PER_RANGE};
use shared::slot::Slot;

use super::digests::{PendingDigests, PrimaryDigest};
use super::entries;
use super::frame::{FRAME_BYTES_MAX, Frame, SyncMode};
use super::held::HeldRecords;
use crate::command::Clock;
use crate::keyspace::PartitionLocks;
use crate::keyspace::globals::{self, Global};
use crate::log::replay::{KeyspaceReplay, write_base_entry};
use crate::node::Node;

/// The reason why a frame is refused.
#[derive(Debug, thiserror::Error)]
pub enum IntakeError {
    /// An error of the log.
    #[error("{0}")]
    Store(#[from] persistence::Error),
    /// The frame is not allowed at this point.
    #[error("the primary sent {0}")]
    Protocol(&'static str),
    /// The primary has less than this replica.
    #[error(
        "the primary lacks what this replica holds (its log ends before this one's, or was written by others): not synchronised. \
         To take over what the primary holds, say REPLICAOF NO ONE, and then REPLICAOF again"
    )]
    WouldLose,
    /// The replica has other data at the same offset.
    #[error("range {0} differs from the primary's: it is received anew")]
    Differs(usize),
    /// The other parts of a write did not come.
    #[error(
        "a write over several slots came only in part: no reads are answered until this replica has caught up"
    )]
    Torn,
}

/// The sync state of a range.
enum Range {
    /// No frame of this range is allowed yet.
    Closed,
    /// The replica follows its log.
    Log,
    /// A full sync is running.
    Full(Box<FullSync>),
}

struct FullSync {
    receive: Receive,
    /// The cut of each slot that has come.
    cuts: Vec<Option<u64>>,
    /// Number of slots that came with their entries. The others had equal data here.
    came: u64,
    /// True if all slots have come.
    ended: bool,
}

/// The time for which partitions are locked while effects are applied.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Locking {
    /// Each effect is a whole write, so readers may come between two of them.
    EachEffect,
    /// Readers wait until all effects are applied.
    Together,
}

/// Records that the node's data is incomplete from now on.
fn begin_replacing(node: &Node, store: &Store) -> Result<(), persistence::Error> {
    if node.bus.is_none() {
        store.mark_incomplete()?;
    }
    node.replication.replacing();
    Ok(())
}

/// Handles the frames of a link.
pub(super) struct Intake<'i> {
    node: &'i Arc<Node>,
    store: &'i Store,
    clock: Clock,
    ranges: [Range; RANGES],
    /// Digests that wait until the log here reaches their cuts.
    pending: PendingDigests,
    held: HeldRecords,
}

impl<'i> Intake<'i> {
    /// Begins with the primary's plan. `may_replace`: true if the replica may lose data that the primary does
    /// not have.
    pub(super) fn begin(
        node: &'i Arc<Node>,
        store: &'i Store,
        plan: &Frame<'_>,
        may_replace: bool,
    ) -> Result<Intake<'i>, IntakeError> {
        let Frame::Plan { history, ends, modes } = plan else {
            return Err(IntakeError::Protocol("something before its plan"));
        };
        let history = History::decode(history).map_err(IntakeError::Protocol)?;
        let mine = store.ends();
        let agreed = history.agreed(ends, &store.history(), &mine);
        for range in 0..RANGES {
            if store.is_receiving(range) {
                // An incomplete range holds nothing that could be lost, and its log cannot be continued.
                match modes[range] {
                    SyncMode::Full => continue,
                    SyncMode::Partial => {
                        return Err(IntakeError::Protocol("the log of a range that is here in part"));
                    }
                }
            }
            let agreed = if mine[range] == 0 { 0 } else { agreed.map_or(0, |agreed| agreed[range]) };
            match modes[range] {
                SyncMode::Partial if agreed != mine[range] => {
                    return Err(IntakeError::Protocol(
                        "the log of a range from where this one's does not end",
                    ));
                }
                // The primary still has everything that both have. Only the mode of the sync is different.
                SyncMode::Full if agreed != mine[range] && !may_replace => {
                    return Err(IntakeError::WouldLose);
                }
                // The history will now name the author of this range's log, which was another node.
                SyncMode::Full if agreed != mine[range] => {
                    begin_replacing(node, store)?;
                    drop(store.receive(range, 0)?);
                }
                _ => {}
            }
        }
        if node.bus.is_none() && modes.contains(&SyncMode::Full) {
            // The other ranges go ahead of these from now on.
            begin_replacing(node, store)?;
        }
        store.set_history(history)?;
        let clock = Clock::at(time::now_ms(), &node.config());
        let ranges = modes.map(|mode| if mode == SyncMode::Partial { Range::Log } else { Range::Closed });
        Ok(Intake {
            node,
            store,
            clock,
            ranges,
            pending: PendingDigests::default(),
            held: HeldRecords::default(),
        })
    }

    /// True if the replica follows the log of every range, and these fit together.
    pub(super) fn follows_all(&self) -> bool {
        self.has_all_ranges() && !self.store.is_incomplete()
    }

    fn has_all_ranges(&self) -> bool {
        self.ranges.iter().all(|range| matches!(range, Range::Log))
    }

    /// Handles the end of one of the primary's generations. No write has parts on both sides of it.
    pub(super) fn generation_ends(&mut self) -> Result<(), IntakeError> {
        if !self.held.is_empty() {
            return self.give_up_held();
        }
        if self.has_all_ranges() {
            self.store.mark_complete()?;
        }
        Ok(())
    }

    /// Ends the link. The next one takes the records as they come, like a full sync.
    fn give_up_held(&self) -> Result<(), IntakeError> {
        begin_replacing(self.node, self.store)?;
        Err(IntakeError::Torn)
    }

    /// The ranges that need a full sync, and have not begun it.
    pub(super) fn not_begun(&self) -> impl Iterator<Item = usize> {
        (0..RANGES).filter(|range| matches!(self.ranges[*range], Range::Closed))
    }

    /// Handles one frame. [`Frame::Generation`] and [`Frame::Shard`] must be handled elsewhere.
    pub(super) fn take(&mut self, frame: &Frame<'_>) -> Result<(), IntakeError> {
        match frame {
            Frame::Records { range, bytes } => self.records(&[(*range, *bytes)], || ()),
            Frame::Begin { range, start } => self.open(*range, *start),
            Frame::Slot { slot, cut, entries } => self.slot(*slot, *cut, entries),
            Frame::Same { slot, cut } => self.same(*slot, *cut),
            Frame::End { range } => {
                match &mut self.ranges[*range] {
                    Range::Full(sync) => sync.ended = true,
                    _ => return Err(IntakeError::Protocol("the end of a range that it did not begin")),
                }
                self.finish(*range)
            }
            Frame::Digest { slot, cut, held, digest, keys } => {
                let (slot, cut, held, digest) = (*slot, *cut, *held, *digest);
                self.digest(PrimaryDigest { slot, cut, held, digest, keys: keys.to_vec() })
            }
            Frame::Plan { .. } => Err(IntakeError::Protocol("a second plan")),
            Frame::Generation { .. } | Frame::Shard { .. } => Ok(()),
        }
    }

    /// Handles runs of records, each with its range. Records are in the log before their first effect is
    /// applied. `appended` is called between the two steps. It can start to sync the log, which then runs at
    /// the same time.
    pub(super) fn records(
        &mut self,
        runs: &[(usize, &[u8])],
        appended: impl Fn(),
    ) -> Result<(), IntakeError> {
        if runs.iter().any(|(range, _)| matches!(self.ranges[*range], Range::Closed)) {
            return Err(IntakeError::Protocol("records of a range that it did not begin"));
        }
        let keeps_writes_whole = self.node.bus.is_none() && !self.store.is_incomplete();
        let depend = || runs.iter().any(|(_, records)| RequiredEnds::default().add(records));
        if !keeps_writes_whole || self.held.is_empty() && !depend() {
            return match self.append(runs, Locking::EachEffect, &appended) {
                // Nothing was taken, but the runs before the invalid one are good.
                Err(IntakeError::Store(persistence::Error::Unfit { .. })) => {
                    runs.chunks(1).try_for_each(|run| self.append(run, Locking::EachEffect, &appended))
                }
                result => result,
            };
        }
        for (range, records) in runs {
            self.held.push(*range, records);
            if self.held.are_whole(&self.store.ends()) {
                let held = std::mem::take(&mut self.held);
                self.append(&held.runs(), Locking::Together, &appended)?;
            } else if self.held.bytes() > FRAME_BYTES_MAX as u64 {
                return self.give_up_held();
            }
        }
        Ok(())
    }

    fn append(
        &mut self,
        runs: &[(usize, &[u8])],
        locking: Locking,
        appended: impl Fn(),
    ) -> Result<(), IntakeError> {
        let (node, ranges) = (self.node, (0..RANGES).filter(|range| runs.iter().any(|run| run.0 == *range)));
        let intakes: Vec<_> = ranges.clone().map(|range| node.log.intake(range)).collect();
        let applied = node.log.taking(|| {
            let effects = self.store.append_records(runs)?;
            appended();
            self.apply(effects, locking)
        })?;
        drop(intakes);
        if applied.backpressure {
            // The disk is slower than the link. The replica reads no more until the disk has caught up.
            self.store.wait_written_blocking(applied.generation)?;
        }
        for range in ranges {
            self.finish(range)?;
            self.reached(range)?;
        }
        Ok(())
    }

    fn apply(&mut self, effects: Unapplied<'_>, locking: Locking) -> Result<Appended, IntakeError> {
        let (node, replay, pending, ranges) = (self.node, self.replay(), &mut self.pending, &self.ranges);
        let mut together = (locking == Locking::Together).then(|| {
            let mut partitions: Vec<_> = effects.slots().map(Slot::partition).collect();
            partitions.sort_unstable();
            partitions.dedup();
            PartitionLocks::several(&node.keyspace, &partitions)
        });
        let applied = self.store.apply(effects, |slot, position, effect| {
            // If the slot has not come yet, or the effect is before its cut, then the effect is in the
            // entries of the slot.
            if let Range::Full(sync) = &ranges[slot.range()]
                && sync.cuts[slot.index() % SLOTS_PER_RANGE].is_none_or(|cut| position < cut)
            {
                return Ok(());
            }
            let mut alone = PartitionLocks::walking(&node.keyspace);
            let locks = together.as_mut().unwrap_or(&mut alone);
            if !pending.is_empty() {
                pending.before_effect(node, locks, slot, position);
            }
            #[cfg(feature = "sim")]
            if rustidocs_runtime::sim::is_planted("replica-leaves-out-effects")
                && rustidocs_runtime::rng::random_u64().is_multiple_of(1_000)
            {
                return Ok(());
            }
            replay.effect_under(locks, slot, effect)
        });
        Ok(applied?)
    }

    /// Handles a digest that the primary sent.
    fn digest(&mut self, digest: PrimaryDigest) -> Result<(), IntakeError> {
        let (slot, cut) = (digest.slot, digest.cut);
        if matches!(self.ranges[slot.range()], Range::Closed) || self.store.cut(slot) > cut {
            return Err(IntakeError::Protocol("a digest of what is not here, or not any more"));
        }
        if !self.pending.add(digest) {
            return Err(IntakeError::Protocol("more digests than it may"));
        }
        self.reached(slot.range())
    }

    /// Compares the digests that the log of a range has reached.
    fn reached(&mut self, range: usize) -> Result<(), IntakeError> {
        if !self.pending.is_empty() {
            let end = self.store.ends()[range];
            self.pending.reached(self.node, range, end);
        }
        self.pending.differs.map_or(Ok(()), |range| Err(IntakeError::Differs(range)))
    }

    fn open(&mut self, range: usize, start: u64) -> Result<(), IntakeError> {
        if !matches!(self.ranges[range], Range::Closed) {
            return Err(IntakeError::Protocol("a range twice"));
        }
        let _intake = self.node.log.intake(range);
        begin_replacing(self.node, self.store)?;
        // The data here stays until the slot comes, because the primary may have the same.
        let receive = self.store.receive(range, start)?;
        let sync = FullSync { receive, cuts: vec![None; SLOTS_PER_RANGE], came: 0, ended: false };
        self.ranges[range] = Range::Full(Box::new(sync));
        Ok(())
    }

    fn slot(&mut self, slot: Slot, cut: u64, entries: &[u8]) -> Result<(), IntakeError> {
        let replay = self.replay();
        let Range::Full(sync) = &mut self.ranges[slot.range()] else {
            return Err(IntakeError::Protocol("a slot of a range that it did not begin"));
        };
        let known = &mut sync.cuts[slot.index() % SLOTS_PER_RANGE];
        let mut taker = match known {
            Some(known) if *known == cut => sync.receive.same_slot(slot),
            Some(_) => return Err(IntakeError::Protocol("a slot twice")),
            None => {
                *known = Some(cut);
                sync.came += 1;
                let other = self.node.keyspace.lock(slot.partition()).take_slot(slot);
                drop(other);
                // Globals that come replace those here in one step. So users never vanish for a moment.
                let first = entries::each(entries).flatten().next();
                if slot == Global::slot() && !first.is_some_and(globals::is_entry) {
                    self.node.keyspace.globals.clear();
                }
                sync.receive.begin_slot(slot, cut)
            }
        };
        for entry in entries::each(entries) {
            let entry = entry.map_err(|_| IntakeError::Protocol("an entry that is cut short"))?;
            replay.base_entry(slot, entry).map_err(|_| IntakeError::Protocol("what is no entry"))?;
            taker.push(|buffer| buffer.extend_from_slice(entry));
        }
        sync.receive.end_slot(slot)?;
        Ok(())
    }

    /// Handles a slot whose data here is equal to the primary's. It goes from here into the new base file.
    fn same(&mut self, slot: Slot, cut: u64) -> Result<(), IntakeError> {
        let Range::Full(sync) = &mut self.ranges[slot.range()] else {
            return Err(IntakeError::Protocol("a slot of a range that it did not begin"));
        };
        if sync.cuts[slot.index() % SLOTS_PER_RANGE].replace(cut).is_some() {
            return Err(IntakeError::Protocol("a slot twice"));
        }
        let partition = self.node.keyspace.lock(slot.partition());
        let mut taker = sync.receive.begin_slot(slot, cut);
        if let Some(globals) = self.node.keyspace.globals.entry(slot) {
            taker.push(|buffer| buffer.extend_from_slice(&globals));
        }
        for entry in partition.table(slot).iter() {
            taker.push(|buffer| write_base_entry(entry, buffer));
        }
        drop(partition);
        sync.receive.end_slot(slot)?;
        Ok(())
    }

    /// Ends the full sync of a range, once its log has reached everything that its entries contain.
    fn finish(&mut self, range: usize) -> Result<(), IntakeError> {
        let Range::Full(sync) = &self.ranges[range] else { return Ok(()) };
        if !sync.ended || !sync.receive.is_reached() {
            return Ok(());
        }
        if let Range::Full(sync) = std::mem::replace(&mut self.ranges[range], Range::Log) {
            let (report, replication) = (sync.receive.finish()?, &self.node.replication);
            let count = if sync.came == 0 { &replication.ranges_equal } else { &replication.ranges_received };
            count.fetch_add(1, Ordering::Relaxed);
            replication.slots_received.fetch_add(sync.came, Ordering::Relaxed);
            replication.digests.received(range);
            tracing::info!(range, entries = report.entries, slots = sync.came, "received a range");
        }
        Ok(())
    }

    fn replay(&self) -> KeyspaceReplay<'i> {
        let clock = Clock { notify: self.node.config().notify, ..self.clock };
        KeyspaceReplay { keyspace: &self.node.keyspace, pubsub: &self.node.pubsub, clock }
    }
}
