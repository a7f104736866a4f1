//! Numbered databases (`SELECT`). All of them share the slot tables: a key of another database than 0 is
//! stored with a prefix.
//!
//! The CRC-16 of the prefix is 0, and it has no `{`. So a stored key has the slot of its name, and the log,
//! replication, migration, expiry and eviction need not know about databases.

use std::borrow::Cow;

use shared::slot::crc16;

/// The first bytes of a prefix. They are not UTF-8.
const MARK: [u8; 4] = [0xff, 0xdb, 0xc0, 0xfe];

/// Length of a prefix: the mark, the number in two bytes, a filler, and the CRC-16 of these.
pub const PREFIX_BYTES: usize = MARK.len() + 5;

/// The number of a database.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Database(u16);

impl Database {
    /// The database of a new connection.
    pub const FIRST: Database = Database(0);

    /// Largest number of databases.
    pub const COUNT_MAX: usize = 1 << 14;

    /// Returns the database with this number, if it is below [`Database::COUNT_MAX`].
    pub fn new(number: usize) -> Option<Database> {
        (number < Database::COUNT_MAX).then_some(Database(number as u16))
    }

    /// Returns the number, as in `SELECT`.
    pub fn number(self) -> usize {
        self.0.into()
    }

    /// Returns true if a key with this name is stored without a prefix. In database 0, only a name that looks
    /// like a prefixed key gets one.
    #[inline]
    pub fn stores_as_named(self, name: &[u8]) -> bool {
        self == Database::FIRST && !has_prefix(name)
    }

    /// Returns the stored key for the name that a client uses in this database.
    #[inline]
    pub fn stored(self, name: &[u8]) -> Cow<'_, [u8]> {
        if self.stores_as_named(name) { name.into() } else { [&self.prefix(), name].concat().into() }
    }

    /// Returns the database of a stored key, and its name there.
    #[inline]
    pub fn split(stored: &[u8]) -> (Database, &[u8]) {
        match stored.split_first_chunk::<PREFIX_BYTES>() {
            Some((&[.., high, low, _, _, _], name)) if has_prefix(stored) => {
                (Database(u16::from(high & 0x7f) << 7 | u16::from(low & 0x7f)), name)
            }
            _ => (Database::FIRST, stored),
        }
    }

    /// Returns the name of a stored key, if the key is in this database.
    #[inline]
    pub fn name_of(self, stored: &[u8]) -> Option<&[u8]> {
        let (database, name) = Database::split(stored);
        (database == self).then_some(name)
    }

    fn prefix(self) -> [u8; PREFIX_BYTES] {
        let [a, b, c, d] = MARK;
        let (high, low) = (0x80 | (self.0 >> 7) as u8, 0x80 | self.0 as u8);
        let with = |filler| {
            let [x, y] = crc16(&[a, b, c, d, high, low, filler]).to_be_bytes();
            [a, b, c, d, high, low, filler, x, y]
        };
        (0..b'{').map(with).find(|prefix| !prefix.contains(&b'{')).unwrap_or_default()
    }
}

/// Returns true if a key begins with a prefix. The CRC counts too, so that random keys in folders from before
/// the databases stay in database 0.
#[inline]
fn has_prefix(key: &[u8]) -> bool {
    key.first_chunk::<PREFIX_BYTES>().is_some_and(|prefix| prefix.starts_with(&MARK) && crc16(prefix) == 0)
}

#[cfg(test)]
mod tests {
    use shared::slot::Slot;

    use super::*;

    #[test]
    fn a_stored_key_has_the_slot_of_its_name_and_tells_its_database() {
        let marked = Database(3).stored(b"a").into_owned();
        for database in (0..Database::COUNT_MAX).filter_map(Database::new) {
            for name in [&b""[..], b"key", b"a{tag}b", b"{}b}", b"}{", &marked, &MARK] {
                let stored = database.stored(name);
                assert_eq!(Slot::of_key(&stored), Slot::of_key(name), "{database:?} {name:?}");
                assert_eq!(Database::split(&stored), (database, name));
            }
        }
    }
}
