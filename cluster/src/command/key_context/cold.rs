//! Access to cold values from command handlers. The connection has usually loaded them in advance.

use shared::slot::Slot;

use super::KeyContext;
use crate::command::{CommandError, Result};
use crate::keyspace::entry::{KeyEntry, KeyExpiry};
use crate::keyspace::slot_table::EntryPosition;

impl KeyContext<'_> {
    /// Moves a key's value back into memory if it is cold.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::Unreadable`] if the value is damaged.
    pub fn move_to_memory(&mut self, key: &[u8]) -> Result {
        match self.locate(key, false) {
            Some(found) if self.is_cold(found) => self.read_cold(found, key, true).map(drop),
            _ => Ok(()),
        }
    }

    #[inline]
    pub(super) fn is_cold(&mut self, (slot, position): (Slot, EntryPosition)) -> bool {
        self.partitions.partition(slot.partition()).at(slot, position).and_then(KeyEntry::as_cold).is_some()
    }

    /// Returns a cold value. It moves back into memory if it has become hot, or if `must_move` is set.
    #[cold]
    pub(super) fn read_cold(
        &mut self,
        (slot, position): (Slot, EntryPosition),
        key: &[u8],
        must_move: bool,
    ) -> Result<&[u8]> {
        let partition = self.partitions.partition(slot.partition());
        let entry = partition.at(slot, position).ok_or(CommandError::NoSuchKey)?;
        let (cold, clock) = (entry.as_cold().ok_or(CommandError::WrongType)?, entry.clock());
        self.effects.decompressed = cold.read()?;
        if cold.record_read(self.clock.now_ms) || must_move {
            partition.put_string(slot, position, key, &self.effects.decompressed, KeyExpiry::Keep, clock);
            partition.modify(slot, position, |entry| entry.compress(self.clock.compress_from_bytes));
        }
        Ok(&self.effects.decompressed)
    }
}
