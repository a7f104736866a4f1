//! Receives a full copy of a range from another node. The entries arrive first, one slot at a time, followed
//! by the log records written since the first slot was dumped. See FORMAT.md, "Receiving a range".

use std::sync::Arc;
use std::sync::atomic::Ordering;

use shared::slot::Slot;

use crate::base::SlotEntries;
use crate::base::new::{PendingBase, RewriteReport};
use crate::error::Error;
use crate::generation::Generation;
use crate::manifest::Manifest;
use crate::state::Core;

/// A range that is being received from another node. The range is treated as empty until
/// [`RangeReceiver::finish`] is called, even if the process crashes or the receiver is dropped.
#[derive(Debug)]
pub struct RangeReceiver {
    new: PendingBase,
}

impl RangeReceiver {
    /// Clears the range in memory and on disk, and starts its log stream at `start`. Blocks on disk I/O.
    pub(crate) fn begin(core: &Arc<Core>, range: usize, start: u64) -> Result<RangeReceiver, Error> {
        let (new, switched) = PendingBase::create(core, range, |old, number| {
            let logs = vec![number];
            Some(Manifest { range: old.range, base: None, receiving: true, start, logs, reaches: start })
        })?;
        core.wait_written_blocking(switched)?;
        new.remove_old_files();
        Ok(RangeReceiver { new })
    }

    /// Starts a slot and returns a sink for its entries, which reflect all writes to the slot before offset
    /// `cut`.
    pub fn begin_slot(&mut self, slot: Slot, cut: u64) -> SlotEntries<'_> {
        self.new.base.begin_slot(slot, cut)
    }

    /// Returns a sink for adding more entries to the current slot.
    pub fn continue_slot(&mut self, slot: Slot) -> SlotEntries<'_> {
        self.new.base.continue_slot(slot)
    }

    /// Finishes a slot. Flushes the buffer if it is large enough.
    ///
    /// # Errors
    ///
    /// Returns [`Error::SlotNotDumped`] if the slot was not started, or [`Error::Io`] if an I/O error occurs.
    pub fn end_slot(&mut self, slot: Slot) -> Result<(), Error> {
        self.new.base.end_slot(slot)
    }

    /// Returns true once the log has caught up with the received entries, at which point the transfer can be
    /// completed.
    pub fn is_caught_up(&self) -> bool {
        self.new.state().pending.lock().end() >= self.new.base.highest_cutoff()
    }

    /// Makes the entries and log durable, and activates the range. Blocks on disk I/O.
    ///
    /// # Errors
    ///
    /// Returns [`Error::SlotNotDumped`] if a slot is missing, [`Error::Poisoned`] if the store is poisoned,
    /// or [`Error::Io`] if an I/O error occurs.
    pub fn finish(mut self) -> Result<RewriteReport, Error> {
        let written = self.new.base.finish()?;
        let core = Arc::clone(&self.new.core);
        let generation = Generation(core.open_generation.load(Ordering::Acquire));
        core.request_sync(generation);
        core.wait_durable_blocking(generation)?;
        self.new.install(written)
    }
}
