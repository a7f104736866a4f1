//! The number of keys that each database has in a partition, for DBSIZE and INFO.

use super::database::Database;

/// Numbers of keys.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Size {
    /// All keys.
    pub keys: usize,
    /// Keys with a deadline.
    pub volatile: usize,
}

/// The sizes of the databases beside the first one. That has the rest, so its keys cost only a comparison.
#[derive(Default)]
pub(super) struct DatabaseSizes {
    /// Sorted, and without empty databases.
    pub(super) others: Vec<(Database, Size)>,
    /// True if `others` has changed since it was published.
    pub(super) changed: bool,
}

impl DatabaseSizes {
    /// Adds to the size of the database of a stored key.
    #[inline]
    pub(super) fn add(&mut self, key: &[u8], keys: isize, volatile: isize) {
        let (database, _) = Database::split(key);
        if database != Database::FIRST {
            self.add_to(database, keys, volatile);
        }
    }

    fn add_to(&mut self, database: Database, keys: isize, volatile: isize) {
        let index =
            self.others.binary_search_by_key(&database, |(known, _)| *known).unwrap_or_else(|index| {
                self.others.insert(index, (database, Size::default()));
                index
            });
        let size = &mut self.others[index].1;
        size.keys = size.keys.saturating_add_signed(keys);
        size.volatile = size.volatile.saturating_add_signed(volatile);
        if size.keys == 0 {
            self.others.remove(index);
        }
        self.changed = true;
    }

    /// Records that all keys were removed.
    pub(super) fn clear(&mut self) {
        self.others.clear();
        self.changed = true;
    }
}

/// Returns the sizes of all databases that have keys, from their `total` and those beside the first one.
pub(super) fn all(total: Size, others: &[(Database, Size)]) -> impl Iterator<Item = (Database, Size)> {
    let first = others.iter().fold(total, |rest, (_, size)| Size {
        keys: rest.keys.saturating_sub(size.keys),
        volatile: rest.volatile.saturating_sub(size.volatile),
    });
    (first.keys > 0).then_some((Database::FIRST, first)).into_iter().chain(others.iter().copied())
}
