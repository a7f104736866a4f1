//! Changes of all keys that a database has in a slot: the steps of FLUSHDB and SWAPDB, also in the log.

use shared::slot::Slot;

use super::Partition;
use super::database::Database;
use super::entry::Entry;

impl Partition {
    /// Removes the keys of a database from a slot, and returns their entries.
    pub fn take_database(&mut self, slot: Slot, database: Database) -> Vec<Entry> {
        let keys = self.table(slot).iter().map(Entry::key).filter(|key| database.name_of(key).is_some());
        let keys: Vec<Box<[u8]>> = keys.map(Box::from).collect();
        let take = |key: &[u8]| {
            self.changed(slot, key);
            self.remove(slot, self.find(slot, key)?)
        };
        keys.iter().map(AsRef::as_ref).filter_map(take).collect()
    }

    /// Exchanges the keys of two different databases in a slot. Returns true if one of them had any.
    pub fn swap_databases(&mut self, slot: Slot, one: Database, other: Database) -> bool {
        let taken = [(self.take_database(slot, one), other), (self.take_database(slot, other), one)];
        let had_keys = taken.iter().any(|(entries, _)| !entries.is_empty());
        for (entries, to) in taken {
            for entry in entries {
                let key = to.stored(Database::split(entry.key()).1).into_owned();
                self.insert(slot, entry.renamed(&key));
                self.changed(slot, &key);
            }
        }
        had_keys
    }
}

impl Entry {
    /// Returns the entry with another key.
    pub fn renamed(self, key: &[u8]) -> Entry {
        match self {
            Entry::Str(string) => Entry::Str(string.with(key, string.deadline())),
            Entry::Object(object) => object.renamed(key),
        }
    }
}
