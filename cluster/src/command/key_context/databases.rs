//! Access to numbered databases from command handlers.

use shared::limits::PARTITIONS;
use shared::slot::Slot;

use super::KeyContext;
use crate::command::{Args, Result};
use crate::keyspace::database::Database;

impl KeyContext<'_> {
    /// Returns the client's selected database. Key arguments already include the database prefix. A command
    /// that is logged verbatim must derive the database from its keys, because the log does not record the
    /// client.
    pub fn database(&self) -> Database {
        self.clock.database
    }

    /// Parses the argument at `index` as a database number.
    ///
    /// # Errors
    ///
    /// Fails if the argument is not an integer or the database does not exist.
    pub fn parse_database(&self, args: &Args<'_>, index: usize) -> Result<Database> {
        Database::parse(args, index, self.clock.databases.into())
    }

    /// Returns true if the node is in cluster mode.
    pub fn is_cluster(&self) -> bool {
        self.clock.is_cluster
    }

    /// Flushes one database or all of them. Each client that uses client-side caching receives a single
    /// invalidation message.
    pub(crate) fn flush(&mut self, database: Option<Database>) {
        for index in 0..PARTITIONS {
            self.partitions.partition(index).tracked.clear();
            match database {
                Some(database) => self.flush_database(index, database),
                None => self.flush_partition(index),
            }
            // Exclude the removed keys from broadcast invalidation messages.
            self.partitions.partition(index).tracked.clear();
        }
        self.effects.voids_caches = true;
    }

    /// Removes a database's keys from a partition.
    fn flush_database(&mut self, index: usize, database: Database) {
        let partition = self.partitions.partition(index);
        match partition.database_len(database) {
            0 => return,
            len if len == partition.len() => return self.flush_partition(index),
            _ => {}
        }
        let number = database.number().to_string();
        for slot in partition.slots_in_use(index) {
            let entries = partition.take_database(slot, database);
            if !entries.is_empty() {
                self.effects.add_slot_effect(slot, &[b"FLUSHDB", number.as_bytes()]);
                self.effects.flushed.push(slot);
                match &mut self.effects.undo {
                    Some(undo) => entries.into_iter().for_each(|entry| undo.keep(entry)),
                    None => self.effects.removed.push(Box::new(entries)),
                }
            }
        }
    }

    /// Swaps the keys of two distinct databases in a partition, and wakes clients blocked on them.
    pub(crate) fn swap_databases(&mut self, index: usize, one: Database, other: Database) {
        let partition = self.partitions.partition(index);
        if partition.database_len(one) + partition.database_len(other) == 0 {
            return;
        }
        let mut awaited: Vec<(Slot, &[u8])> = Vec::new();
        for key in partition.blocked.keys() {
            let (slot, (database, name)) = (Slot::for_key(key), Database::split(key));
            let exists = |database: &Database| partition.find(slot, &database.stored_key(name)).is_some();
            if [one, other].contains(&database) && [one, other].iter().any(exists) {
                awaited.push((slot, key));
            }
        }
        awaited.sort_unstable();
        awaited.into_iter().for_each(|(slot, key)| self.effects.mark_ready(slot, key));
        let [first, second] = [one, other].map(|database| database.number().to_string());
        for slot in partition.slots_in_use(index) {
            self.record_swap(slot, one, other);
            if self.partitions.partition(index).swap_databases(slot, one, other) {
                self.effects.add_slot_effect(slot, &[b"SWAPDB", first.as_bytes(), second.as_bytes()]);
            }
        }
    }
}
