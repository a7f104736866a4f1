//! Implements atomic multi-slot writes and the marker file that indicates that a store's ranges are not yet
//! consistent. See FORMAT.md, "Writes over several slots".

use std::sync::atomic::Ordering;

use shared::slot::Slot;

use crate::disk;
use crate::error::Error;
use crate::generation::AppendOutcome;
use crate::manifest::write_durably;
use crate::store::Store;

impl Store {
    /// Appends the mutations of one multi-slot write. Recovery restores either all of them or none. The
    /// caller must hold the write locks for all of these slots.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] if the store is poisoned, in which case nothing is written.
    pub fn append_atomic<'e>(
        &self,
        effects: impl IntoIterator<Item = (Slot, &'e [u8])>,
    ) -> Result<AppendOutcome, Error> {
        let core = self.core();
        let all_ranges = core.all_ranges.lock();
        core.poison.check()?;
        let mut appended = AppendOutcome { generation: self.generation(), backpressure: false };
        for (slot, effect) in effects {
            let part = core.ranges[slot.range()].pending.lock().append_part(slot, effect);
            appended.backpressure |= part.map_err(|_| self.poison_on_bad_item(slot))?.backpressure;
        }
        drop(all_ranges);
        core.notify_append(appended);
        Ok(appended)
    }

    /// Returns true between [`Store::mark_incomplete`] and [`Store::mark_complete`], even across a restart.
    pub fn is_incomplete(&self) -> bool {
        self.core().incomplete.load(Ordering::Acquire)
    }

    /// Durably records that ranges may now hold partial writes, because they are being copied from another
    /// node one by one. Blocks on disk I/O.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Io`] if the marker cannot be written. In that case, the caller must not start
    /// copying.
    pub fn mark_incomplete(&self) -> Result<(), Error> {
        let core = self.core();
        if !self.is_incomplete() {
            write_durably(&core.layout.incomplete_marker(), b"")?;
            disk::sync_dir(core.layout.dir())?;
            core.incomplete.store(true, Ordering::Release);
        }
        Ok(())
    }

    /// Makes everything durable and clears the marker. Recovery will never truncate the current log contents,
    /// regardless of dependencies. Blocks on disk I/O.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Io`] or [`Error::Poisoned`] on failure. The store then remains marked as incomplete.
    pub fn mark_complete(&self) -> Result<(), Error> {
        let core = self.core();
        if self.is_incomplete() {
            self.wait_durable_blocking(self.generation())?;
            self.record_durable_offsets()?;
            disk::remove(&core.layout.incomplete_marker())?;
            core.incomplete.store(false, Ordering::Release);
            disk::sync_dir(core.layout.dir()).inspect_err(|error| core.poison(error))?;
        }
        Ok(())
    }
}
