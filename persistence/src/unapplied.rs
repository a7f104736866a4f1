//! Appends records from another node's log verbatim, then applies them.

use shared::slot::Slot;

use crate::error::Error;
use crate::generation::AppendOutcome;
use crate::record::{LocatedEffect, parse_mutations};
use crate::store::Store;

/// Records appended from another node's log but not yet applied to the keyspace.
#[derive(Debug)]
#[must_use = "the log contains unapplied writes"]
pub struct UnappliedRecords<'r> {
    effects: Vec<LocatedEffect<'r>>,
    appended: AppendOutcome,
}

impl UnappliedRecords<'_> {
    /// Returns the slot of each mutation.
    pub fn slots(&self) -> impl Iterator<Item = Slot> {
        self.effects.iter().map(|(slot, ..)| *slot)
    }
}

impl Store {
    /// Appends batches of records from another node's logs to their respective ranges, verbatim and in a
    /// single generation. The records must be complete and must continue the log streams. Apply them before
    /// appending anything else to these ranges.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Unfit`] without appending anything if the records are invalid, or [`Error::Poisoned`]
    /// if the store is poisoned.
    pub fn append_records<'r>(&self, runs: &[(usize, &'r [u8])]) -> Result<UnappliedRecords<'r>, Error> {
        let core = self.core();
        let (mut ends, mut effects) = (self.end_offsets(), Vec::new());
        for &(range, records) in runs {
            let end = ends.get_mut(range).ok_or(Error::NoSuchRange { range })?;
            effects.append(
                &mut parse_mutations(range, *end, records).map_err(|what| Error::Unfit { range, what })?,
            );
            *end += records.len() as u64;
        }
        let all_ranges = core.all_ranges.lock();
        core.poison.check()?;
        let mut appended = AppendOutcome { generation: self.generation(), backpressure: false };
        for &(range, records) in runs {
            appended.backpressure |= core.ranges[range].pending.lock().append_records(records).backpressure;
        }
        drop(all_ranges);
        core.notify_append(appended);
        Ok(UnappliedRecords { effects, appended })
    }

    /// Applies the appended records. Calls `each` in order with every mutation's slot, log stream position
    /// and bytes.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] if a mutation cannot be applied.
    pub fn apply(
        &self,
        unapplied: UnappliedRecords<'_>,
        mut each: impl FnMut(Slot, u64, &[u8]) -> Result<(), String>,
    ) -> Result<AppendOutcome, Error> {
        for (slot, position, bytes) in unapplied.effects {
            if let Err(reason) = each(slot, position, bytes) {
                let core = self.core();
                core.poison_with_reason(&format!("cannot apply an effect to slot {slot}: {reason}"));
                return Err(core.poison.error());
            }
        }
        Ok(unapplied.appended)
    }
}
