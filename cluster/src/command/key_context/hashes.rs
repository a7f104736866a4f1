//! Access to hashes, which may be packed into their entries or indexed.

use shared::slot::Slot;

use super::KeyContext;
use crate::command::{CommandError, Result};
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::slot_table::EntryPosition;
use crate::keyspace::undo::HashEdit;
use crate::keyspace::value::LiveHash;

impl KeyContext<'_> {
    /// Returns the hash stored at a key, without its expired fields.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
    #[inline]
    pub fn hash(&mut self, key: &[u8]) -> Result<Option<LiveHash<'_>>> {
        let now_ms = self.clock.now_ms;
        let Some(entry) = self.entry(key) else { return Ok(None) };
        let hash = entry.as_hash().ok_or(CommandError::WrongType)?;
        Ok(Some(LiveHash::new(hash, now_ms)))
    }

    /// Mutably borrows a key's hash, like [`KeyContext::find_mut`].
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
    pub fn hash_mut(&mut self, key: &[u8]) -> Result<Option<HashEdit<'_>>> {
        match self.locate(key, true) {
            Some((slot, position)) => self.hash_at_mut(slot, position, key).map(Some),
            None => Ok(None),
        }
    }

    /// Like [`KeyContext::hash_mut`], but creates an empty hash if the key is missing.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
    pub fn hash_or_create(&mut self, key: &[u8]) -> Result<HashEdit<'_>> {
        let slot = self.slot_of(key);
        let position = match self.locate_in(slot, key, true) {
            Some(position) => position,
            None => self.create(slot, key, KeyEntry::empty_hash(key, self.clock()))?,
        };
        self.hash_at_mut(slot, position, key)
    }

    fn hash_at_mut(&mut self, slot: Slot, position: EntryPosition, key: &[u8]) -> Result<HashEdit<'_>> {
        self.effects.record_borrow(slot, position, key);
        let partition = self.partitions.partition(slot.partition());
        partition.edit_hash(slot, position, self.effects.undo.as_mut()).ok_or(CommandError::WrongType)
    }
}
