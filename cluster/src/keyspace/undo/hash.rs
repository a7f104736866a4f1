//! Mutable access to a hash of any size.

use super::UndoLog;
use super::edit::{Edit, Steps};
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::value::hash::{PackedHash, PackedHashMut, TooLarge};
use crate::keyspace::value::{Hash, HashRef};

/// Mutable access to a hash. A packed hash is converted to an indexed one when it becomes too large.
pub struct HashEdit<'e> {
    entry: &'e mut KeyEntry,
    /// A total that includes [`KeyEntry::memory`]. A packed hash does not remember its last measured size, so
    /// the total is updated with every change.
    total_memory: &'e mut usize,
    /// Always `None` for a hash that was packed, because the undo log copies it instead.
    steps: Option<&'e mut Steps>,
}

impl<'e> HashEdit<'e> {
    /// Borrows an entry's hash. Returns `None` if the entry has a different type.
    #[inline]
    pub(in crate::keyspace) fn of(
        entry: &'e mut KeyEntry,
        total_memory: &'e mut usize,
        undo: Option<&'e mut UndoLog>,
    ) -> Option<HashEdit<'e>> {
        entry.as_hash()?;
        let steps = undo.and_then(|undo| undo.steps(entry));
        Some(HashEdit { entry, total_memory, steps })
    }

    /// Borrows the hash for reading.
    #[inline]
    pub fn view(&self) -> HashRef<'_> {
        self.entry.as_hash().unwrap_or(HashRef::Packed(PackedHash::new(PackedHash::EMPTY)))
    }

    /// See [`Hash::set`].
    pub fn set(&mut self, name: &[u8], value: &[u8]) -> bool {
        self.change(|packed| packed.set(name, value), |indexed| indexed.set(name, value))
    }

    /// See [`Hash::set_expiry`].
    pub fn set_expiry(&mut self, name: &[u8], deadline: u64) -> bool {
        self.change(|packed| packed.set_expiry(name, deadline), |indexed| indexed.set_expiry(name, deadline))
    }

    /// See [`Hash::remove`].
    pub fn remove(&mut self, name: &[u8]) -> bool {
        self.change(|packed| Ok(packed.remove(name)), |indexed| indexed.remove(name))
    }

    /// Removes up to `limit` fields that expired before `now_ms` and returns their names.
    pub fn remove_expired(&mut self, now_ms: u64, limit: usize) -> Vec<Vec<u8>> {
        let hash = self.view();
        let fields = hash.expired(now_ms).take(limit).filter_map(|index| hash.at(index));
        let mut names: Vec<_> = fields.map(|(name, _)| name.to_vec()).collect();
        names.retain(|name| self.remove(name));
        names
    }

    /// Makes a change with whichever function fits the hash's encoding.
    #[inline]
    fn change(
        &mut self,
        packed: impl FnOnce(&mut PackedHashMut<'_>) -> Result<bool, TooLarge>,
        indexed: impl FnOnce(&mut Edit<'_, Hash>) -> bool,
    ) -> bool {
        let before = self.entry.memory();
        let outcome = self.entry.as_packed_hash_mut().map(|mut hash| packed(&mut hash));
        let result = match outcome {
            Some(Ok(result)) => result,
            Some(Err(TooLarge)) | None => {
                self.entry.unpack_hash();
                Edit::with_steps(self.entry, self.steps.as_deref_mut())
                    .is_some_and(|mut hash| indexed(&mut hash))
            }
        };
        *self.total_memory = *self.total_memory - before + self.entry.memory();
        result
    }
}
