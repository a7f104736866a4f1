//! Appends records of another node's log unchanged, and then applies them.

use shared::slot::Slot;

use crate::error::Error;
use crate::generation::Appended;
use crate::record::{LocatedEffect, records_of};
use crate::store::Store;

/// Appended records of another node's log whose effects are not in the keyspace yet.
#[derive(Debug)]
#[must_use = "the log holds what was not applied"]
pub struct Unapplied<'r> {
    effects: Vec<LocatedEffect<'r>>,
    appended: Appended,
}

impl Unapplied<'_> {
    /// The slot of each effect.
    pub fn slots(&self) -> impl Iterator<Item = Slot> {
        self.effects.iter().map(|(slot, ..)| *slot)
    }
}

impl Store {
    /// Appends runs of records of another node's logs unchanged, each with its range, all in one generation.
    /// The records must be complete, and continue the log streams. Apply their effects before you append
    /// anything else to these ranges.
    ///
    /// # Errors
    ///
    /// [`Error::Unfit`]: nothing was taken. [`Error::Poisoned`].
    pub fn append_records<'r>(&self, runs: &[(usize, &'r [u8])]) -> Result<Unapplied<'r>, Error> {
        let core = self.core();
        let (mut ends, mut effects) = (self.ends(), Vec::new());
        for &(range, records) in runs {
            let end = ends.get_mut(range).ok_or(Error::NoSuchRange { range })?;
            effects
                .append(&mut records_of(range, *end, records).map_err(|what| Error::Unfit { range, what })?);
            *end += records.len() as u64;
        }
        let all_ranges = core.all_ranges.lock();
        core.poison.check()?;
        let mut appended = Appended { generation: self.generation(), backpressure: false };
        for &(range, records) in runs {
            appended.backpressure |= core.ranges[range].pending.lock().append_records(records).backpressure;
        }
        drop(all_ranges);
        core.appended(appended);
        Ok(Unapplied { effects, appended })
    }

    /// Applies appended effects. `each` gets the slot, the position in the log stream and the bytes of every
    /// effect, in order.
    ///
    /// # Errors
    ///
    /// [`Error::Poisoned`]: an effect cannot be applied.
    pub fn apply(
        &self,
        unapplied: Unapplied<'_>,
        mut each: impl FnMut(Slot, u64, &[u8]) -> Result<(), String>,
    ) -> Result<Appended, Error> {
        for (slot, position, bytes) in unapplied.effects {
            if let Err(reason) = each(slot, position, bytes) {
                let core = self.core();
                core.poison_because(&format!("an effect of slot {slot} cannot be applied: {reason}"));
                return Err(core.poison.error());
            }
        }
        Ok(unapplied.appended)
    }
}
