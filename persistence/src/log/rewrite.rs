//! Compacts a log into a base file without forking or pausing writes. FORMAT.md, "Rewriting a range",
//! explains why this is correct.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use parking_lot::Mutex;
use shared::limits::SLOTS_PER_RANGE;
use shared::slot::Slot;

use super::pending::PendingRecords;
use crate::base::SlotEntries;
use crate::base::new::{PendingBase, RewriteReport};
use crate::base::writer::{BaseWriter, FinishedBase};
use crate::error::Error;
use crate::generation::Generation;
use crate::manifest::Manifest;
use crate::state::Core;

/// An incremental rewrite of one range. Dropping it early leaves the store intact.
#[derive(Debug)]
pub struct Rewrite {
    new: PendingBase,
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    /// The rewrite is waiting for this generation to be written, which completes the switch to the new
    /// incremental file.
    Switching(Generation),
    /// Slots are being dumped. Contains the index of the next slot within the range.
    Dumping(usize),
    /// The rewrite is waiting for this generation to become durable. Until then, the base file may be ahead
    /// of the log.
    Syncing(Generation, FinishedBase),
    Done,
}

/// Result of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RewriteStep {
    /// The step dumped one slot or advanced to the next stage.
    Working,
    /// The writer or the syncer must make progress first.
    Waiting,
    /// The new base file has been installed.
    Done(RewriteReport),
}

/// A slot dump that has not started yet.
#[derive(Debug)]
pub struct SlotDump<'a> {
    slot: Slot,
    pending: &'a Mutex<PendingRecords>,
    base: &'a mut BaseWriter,
}

impl<'a> SlotDump<'a> {
    /// Starts the dump. The caller must hold the slot's write lock until every entry has been copied, so that
    /// the entries reflect exactly the mutations appended so far.
    pub fn begin(self) -> SlotEntries<'a> {
        let cut = self.pending.lock().end();
        self.base.begin_slot(self.slot, cut)
    }
}

impl Rewrite {
    pub(crate) fn begin(core: &Arc<Core>, range: usize) -> Result<Rewrite, Error> {
        let (new, switched) = PendingBase::create(core, range, |old, number| {
            // A range that is still being received is incomplete, but a base file written from it would be
            // treated as complete.
            (!old.receiving).then(|| Manifest {
                logs: old.logs.iter().copied().chain([number]).collect(),
                reaches: core.ranges[range].durable_end.load(Ordering::Acquire),
                ..old.clone()
            })
        })?;
        Ok(Rewrite { new, stage: Stage::Switching(switched) })
    }

    /// Performs one step, dumping at most one slot. See [`Store::rewrite`](crate::Store::rewrite) for `dump`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`], [`Error::SlotNotDumped`], or [`Error::Io`] on failure, after which the
    /// rewrite must be discarded. The store remains intact unless it is poisoned.
    pub fn step(&mut self, dump: &mut impl FnMut(Slot, SlotDump<'_>)) -> Result<RewriteStep, Error> {
        let core = Arc::clone(&self.new.core);
        core.poison.check()?;
        match self.stage {
            Stage::Switching(generation) if core.written.reached() < generation => {
                core.request_write(generation);
                Ok(RewriteStep::Waiting)
            }
            Stage::Switching(_) => {
                self.stage = Stage::Dumping(0);
                Ok(RewriteStep::Working)
            }
            Stage::Dumping(SLOTS_PER_RANGE) => {
                let written = self.new.base.finish()?;
                let generation = Generation(core.open_generation.load(Ordering::Acquire));
                core.request_sync(generation);
                self.stage = Stage::Syncing(generation, written);
                Ok(RewriteStep::Working)
            }
            Stage::Dumping(next) => {
                let number = self.new.range() * SLOTS_PER_RANGE + next;
                if let Some(slot) = u16::try_from(number).ok().and_then(Slot::new) {
                    let pending = &core.ranges[self.new.range()].pending;
                    dump(slot, SlotDump { slot, pending, base: &mut self.new.base });
                    self.new.base.end_slot(slot)?;
                }
                self.stage = Stage::Dumping(next + 1);
                Ok(RewriteStep::Working)
            }
            Stage::Syncing(generation, _) if core.durable.reached() < generation => {
                core.request_sync(generation);
                Ok(RewriteStep::Waiting)
            }
            Stage::Syncing(_, written) => {
                let report = self.new.install(written)?;
                self.stage = Stage::Done;
                Ok(RewriteStep::Done(report))
            }
            Stage::Done => Ok(RewriteStep::Waiting),
        }
    }

    /// Blocks until the rewrite can continue after [`RewriteStep::Waiting`].
    pub(crate) fn wait_blocking(&self) -> Result<(), Error> {
        let core = &self.new.core;
        match self.stage {
            Stage::Switching(generation) => core.wait_written_blocking(generation),
            Stage::Syncing(generation, _) => core.wait_durable_blocking(generation),
            Stage::Dumping(_) | Stage::Done => Ok(()),
        }
    }
}
