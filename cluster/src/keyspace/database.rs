//! Numbered databases (`SELECT`). They all share the slot tables: keys outside database 0 are stored with a
//! prefix.
//!
//! The prefix has a CRC-16 of 0 and contains no `{`, so it does not change the slot that a key hashes to. As
//! a result, logging, replication, migration, expiry and eviction need no special handling for databases.

use std::borrow::Cow;

use shared::slot::crc16;

/// Marker bytes that start a prefix. Not valid UTF-8.
const MARK: [u8; 4] = [0xff, 0xdb, 0xc0, 0xfe];

/// Length of the prefix, which consists of the marker, a two-byte database number, padding, and a CRC-16 of
/// those fields.
pub const PREFIX_BYTES: usize = MARK.len() + 5;

/// A database number.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Database(u16);

impl Database {
    /// The default database for new connections.
    pub const FIRST: Database = Database(0);

    /// Maximum number of databases.
    pub const COUNT_MAX: usize = 1 << 14;

    /// Returns the database with this number, if it is below [`Database::COUNT_MAX`].
    pub fn new(number: usize) -> Option<Database> {
        (number < Database::COUNT_MAX).then_some(Database(number as u16))
    }

    /// Returns the database number, as used by `SELECT`.
    pub fn number(self) -> usize {
        self.0.into()
    }

    /// Returns true if a key with this name is stored without a prefix. In database 0, a prefix is added only
    /// if the name could be mistaken for a prefixed key.
    #[inline]
    pub fn is_stored_unprefixed(self, name: &[u8]) -> bool {
        self == Database::FIRST && !has_prefix(name)
    }

    /// Converts a client-supplied key name to the form in which it is stored in this database.
    #[inline]
    pub fn stored_key(self, name: &[u8]) -> Cow<'_, [u8]> {
        if self.is_stored_unprefixed(name) { name.into() } else { [&self.prefix(), name].concat().into() }
    }

    /// Splits a stored key into its database and name.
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

/// Returns true if a key starts with a database prefix. The CRC is also checked, so that random binary keys
/// written before multiple databases were supported stay in database 0.
#[inline]
fn has_prefix(key: &[u8]) -> bool {
    key.first_chunk::<PREFIX_BYTES>().is_some_and(|prefix| prefix.starts_with(&MARK) && crc16(prefix) == 0)
}

#[cfg(test)]
mod tests {
    use shared::slot::Slot;

    use super::*;

    #[test]
    fn stored_key_preserves_slot_and_encodes_database() {
        let marked = Database(3).stored_key(b"a").into_owned();
        for database in (0..Database::COUNT_MAX).filter_map(Database::new) {
            for name in [&b""[..], b"key", b"a{tag}b", b"{}b}", b"}{", &marked, &MARK] {
                let stored = database.stored_key(name);
                assert_eq!(Slot::for_key(&stored), Slot::for_key(name), "{database:?} {name:?}");
                assert_eq!(Database::split(&stored), (database, name));
            }
        }
    }
}
