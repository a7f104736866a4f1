//! Writes over several slots, and the mark of a store whose ranges do not fit together yet. FORMAT.md,
//! "Writes over several slots".

use std::sync::atomic::Ordering;

use shared::slot::Slot;

use crate::disk;
use crate::error::Error;
use crate::generation::Appended;
use crate::manifest::write_durably;
use crate::store::Store;

impl Store {
    /// Appends the effects of one write over several slots. Recovery finds all of them or none. Call it under
    /// the locks that order the writes of all these slots.
    ///
    /// # Errors
    ///
    /// [`Error::Poisoned`]: nothing of it is written.
    pub fn append_atomic<'e>(
        &self,
        effects: impl IntoIterator<Item = (Slot, &'e [u8])>,
    ) -> Result<Appended, Error> {
        let core = self.core();
        let all_ranges = core.all_ranges.lock();
        core.poison.check()?;
        let mut appended = Appended { generation: self.generation(), backpressure: false };
        for (slot, effect) in effects {
            let part = core.ranges[slot.range()].pending.lock().append_part(slot, effect);
            appended.backpressure |= part.map_err(|_| self.refuse_item(slot))?.backpressure;
        }
        drop(all_ranges);
        core.appended(appended);
        Ok(appended)
    }

    /// Returns true between [`Store::mark_incomplete`] and [`Store::mark_complete`], also after a restart.
    pub fn is_incomplete(&self) -> bool {
        self.core().incomplete.load(Ordering::Acquire)
    }

    /// Records durably that the ranges may hold parts of writes from now on, because they are copied from
    /// another node one by one. Blocks for the disk.
    ///
    /// # Errors
    ///
    /// [`Error::Io`]: nothing may be copied then.
    pub fn mark_incomplete(&self) -> Result<(), Error> {
        let core = self.core();
        if !self.is_incomplete() {
            write_durably(&core.layout.incomplete(), b"")?;
            disk::sync_dir(core.layout.dir())?;
            core.incomplete.store(true, Ordering::Release);
        }
        Ok(())
    }

    /// Makes everything durable and removes the mark. No recovery cuts off what the logs hold now, whatever
    /// it depends on. Blocks for the disk.
    ///
    /// # Errors
    ///
    /// [`Error::Io`], [`Error::Poisoned`]: the store is still incomplete.
    pub fn mark_complete(&self) -> Result<(), Error> {
        let core = self.core();
        if self.is_incomplete() {
            self.wait_durable_blocking(self.generation())?;
            self.note_durable_ends()?;
            disk::remove(&core.layout.incomplete())?;
            core.incomplete.store(false, Ordering::Release);
            disk::sync_dir(core.layout.dir()).inspect_err(|error| core.poison(error))?;
        }
        Ok(())
    }
}
