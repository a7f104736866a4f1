//! Per-database key counts in a partition, for DBSIZE and INFO.

use super::database::Database;

/// Key counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Size {
    /// Total number of keys.
    pub keys: usize,
    /// Keys with an expiry.
    pub volatile: usize,
}

/// Sizes of all databases except database 0. The size of database 0 is derived from the total, so tracking
/// its keys costs only one comparison.
#[derive(Default)]
pub(super) struct DatabaseSizes {
    /// A sorted list of the non-empty databases and their sizes.
    pub(super) others: Vec<(Database, Size)>,
    /// True if `others` has changed since it was published.
    pub(super) changed: bool,
}

impl DatabaseSizes {
    /// Adjusts the key counts for the database that a stored key belongs to.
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

/// Returns the sizes of all non-empty databases. The size of database 0 is derived from `total` and `others`.
pub(super) fn all(total: Size, others: &[(Database, Size)]) -> impl Iterator<Item = (Database, Size)> {
    let first = others.iter().fold(total, |rest, (_, size)| Size {
        keys: rest.keys.saturating_sub(size.keys),
        volatile: rest.volatile.saturating_sub(size.volatile),
    });
    (first.keys > 0).then_some((Database::FIRST, first)).into_iter().chain(others.iter().copied())
}
