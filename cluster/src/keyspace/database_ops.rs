//! Per-slot implementations of FLUSHDB and SWAPDB, also used for log replay.

use shared::slot::Slot;

use super::Partition;
use super::database::Database;
use super::entry::KeyEntry;

impl Partition {
    /// Removes a database's keys from a slot and returns their entries.
    pub fn take_database(&mut self, slot: Slot, database: Database) -> Vec<KeyEntry> {
        self.take_matching(slot, |key| database.name_of(key).is_some())
    }

    /// Removes the keys that match a predicate from a slot and returns their entries.
    pub fn take_matching(&mut self, slot: Slot, matches: impl Fn(&[u8]) -> bool) -> Vec<KeyEntry> {
        let keys = self.table(slot).iter().map(KeyEntry::key).filter(|key| matches(key));
        let keys: Vec<Box<[u8]>> = keys.map(Box::from).collect();
        let take = |key: &[u8]| {
            self.notify_changed(slot, key);
            self.remove(slot, self.find(slot, key)?)
        };
        keys.iter().map(AsRef::as_ref).filter_map(take).collect()
    }

    /// Swaps the keys of two distinct databases within a slot. Returns true if either database had keys in
    /// the slot.
    pub fn swap_databases(&mut self, slot: Slot, one: Database, other: Database) -> bool {
        let taken = [(self.take_database(slot, one), other), (self.take_database(slot, other), one)];
        let had_keys = taken.iter().any(|(entries, _)| !entries.is_empty());
        for (entries, to) in taken {
            for entry in entries {
                let key = to.stored_key(Database::split(entry.key()).1).into_owned();
                self.insert(slot, entry.renamed(&key));
                self.notify_changed(slot, &key);
            }
        }
        had_keys
    }
}
