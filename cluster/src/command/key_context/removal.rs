//! Removal and renaming of entries, recorded in the undo log if the transaction has one.

use shared::slot::Slot;

use super::KeyContext;
use crate::keyspace::database::Database;
use crate::keyspace::entry::KeyEntry;

impl KeyContext<'_> {
    /// Removes a key. Returns true if it existed.
    pub fn remove(&mut self, key: &[u8]) -> bool {
        self.take(key).map(|entry| self.effects.discard(entry)).is_some()
    }

    /// Moves a value and its expiry to another key, overwriting any value. Returns false if `from` does not
    /// exist.
    pub fn rename(&mut self, from: &[u8], to: &[u8]) -> bool {
        let Some(entry) = self.take(from) else { return false };
        let original = self.effects.undo.as_mut().and_then(|undo| undo.detach(&entry));
        self.put(entry.renamed(to));
        if let Some(undo) = &mut self.effects.undo {
            undo.attach(to, original);
        }
        true
    }

    fn take(&mut self, key: &[u8]) -> Option<KeyEntry> {
        let (slot, position) = self.locate(key, false)?;
        let entry = self.partitions.partition(slot.partition()).remove(slot, position)?;
        self.mark_changed(key);
        Some(entry)
    }

    /// Removes all keys in a partition.
    pub(super) fn flush_partition(&mut self, index: usize) {
        let partition = self.partitions.partition(index);
        let slots = partition.slots_in_use(index);
        if let Some(undo) = &mut self.effects.undo {
            for slot in &slots {
                partition.take_matching(*slot, |_| true).into_iter().for_each(|entry| undo.keep(entry));
            }
        }
        self.effects.record_flush(slots, partition.take_all());
    }

    /// Records that the keys of two databases in a slot are about to be swapped.
    pub(super) fn record_swap(&mut self, slot: Slot, one: Database, other: Database) {
        let Some(undo) = &mut self.effects.undo else { return };
        let entries = self.partitions.partition(slot.partition()).table(slot).iter();
        let moved = entries.filter_map(|entry| {
            let (from, name) = Database::split(entry.key());
            let (_, to) = [(one, other), (other, one)].into_iter().find(|swap| swap.0 == from)?;
            Some((to.stored_key(name), undo.detach(entry)))
        });
        for (key, original) in moved.collect::<Vec<_>>() {
            undo.attach(&key, original);
        }
    }
}
