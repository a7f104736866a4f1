//! The hash type. A small hash is packed into its key's allocation; a large one is indexed.
//!
//! Commands read both kinds through [`HashRef`], and change them through
//! [`HashEdit`](crate::keyspace::undo::HashEdit).
//!
//! # Layout
//!
//! - `packed`: small hashes; `indexed`: large hashes; `field_expiries`: the expiry times of a large hash.
//! - `live`: a view that hides expired fields.

mod field_expiries;
mod indexed;
mod live;
mod packed;

pub use self::indexed::Hash;
pub use self::live::LiveHash;
pub use self::packed::PackedHash;
pub(in crate::keyspace) use self::packed::{PackedHashMut, TooLarge};
use super::codec::{self, put_bytes, put_varint};
use crate::keyspace::entry::NEVER;

/// Prefix byte for an encoded hash with expiring fields. It is followed by the plain encoding, then one
/// varint per field: its expiry plus one, or 0 for none.
const WITH_DEADLINES: u8 = 0x81;

/// A borrowed hash field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Field<'h> {
    /// The name.
    pub name: &'h [u8],
    /// The value.
    pub value: &'h [u8],
    /// The expiry in Unix milliseconds, or [`NEVER`].
    pub expiry: u64,
}

/// A borrowed hash of any size, including any expired fields that have not been removed yet.
#[derive(Debug, Clone, Copy)]
pub enum HashRef<'h> {
    /// A small hash. Finding a field takes a linear scan.
    Packed(PackedHash<'h>),
    /// A large hash.
    Indexed(&'h Hash),
}

impl<'h> HashRef<'h> {
    /// Returns the number of fields.
    #[inline]
    pub(crate) fn len(self) -> usize {
        match self {
            HashRef::Packed(hash) => hash.len(),
            HashRef::Indexed(hash) => hash.len(),
        }
    }

    /// Returns the OBJECT ENCODING name. Valkey reports `hashtable` once a field has had an expiry.
    pub fn encoding(self) -> &'static str {
        match self {
            HashRef::Packed(hash) if !hash.has_expiries() => "listpack",
            _ => "hashtable",
        }
    }

    /// Returns the value of a field.
    #[inline]
    pub fn get(self, name: &[u8]) -> Option<&'h [u8]> {
        match self {
            HashRef::Packed(hash) => hash.find(name).map(|(field, _)| field.value),
            HashRef::Indexed(hash) => hash.get(name),
        }
    }

    /// Returns a field's expiry in Unix milliseconds, or [`NEVER`] if it has none or does not exist.
    pub fn expiry(self, name: &[u8]) -> u64 {
        match self {
            HashRef::Packed(hash) if !hash.has_expiries() => NEVER,
            HashRef::Packed(hash) => hash.find(name).map_or(NEVER, |(field, _)| field.expiry),
            HashRef::Indexed(hash) => hash.expiry(name),
        }
    }

    /// Returns the earliest field expiry, or [`NEVER`] if no field has one.
    #[inline]
    pub fn earliest_expiry(self) -> u64 {
        match self {
            HashRef::Packed(hash) => hash.earliest_expiry(),
            HashRef::Indexed(hash) => hash.earliest_expiry(),
        }
    }

    /// Returns the latest field expiry time, or [`NEVER`] if any field does not expire.
    pub fn latest_expiry(self) -> u64 {
        match self {
            HashRef::Packed(hash) => hash.latest_expiry(),
            HashRef::Indexed(hash) => hash.latest_expiry(),
        }
    }

    /// Returns the time of the partition's next expiry check for this hash, or [`NEVER`].
    #[inline]
    pub(in crate::keyspace) fn scheduled_at(self) -> u64 {
        match self {
            HashRef::Packed(hash) => hash.scheduled_at(),
            HashRef::Indexed(hash) => hash.scheduled_at(),
        }
    }

    /// Returns the indices of fields that expired before `now_ms`.
    pub fn expired(self, now_ms: u64) -> impl Iterator<Item = usize> {
        match self {
            HashRef::Packed(hash) => {
                let candidates = if hash.has_expiries() { hash.len() } else { 0 };
                let fields = hash.fields().take(candidates).enumerate();
                Either::Packed(fields.filter(move |(_, field)| field.expiry < now_ms).map(|(index, _)| index))
            }
            HashRef::Indexed(hash) => Either::Indexed(hash.expired(now_ms)),
        }
    }

    /// Returns the fields, in the same order on every node.
    pub fn fields(self) -> impl Iterator<Item = Field<'h>> {
        match self {
            HashRef::Packed(hash) => Either::Packed(hash.fields()),
            HashRef::Indexed(hash) => Either::Indexed(hash.fields()),
        }
    }

    /// Returns the name and value of the field at `index` in [`HashRef::fields`] order.
    pub fn at(self, index: usize) -> Option<(&'h [u8], &'h [u8])> {
        match self {
            HashRef::Packed(hash) => hash.fields().nth(index).map(|field| (field.name, field.value)),
            HashRef::Indexed(hash) => hash.at(index),
        }
    }

    /// Calls `visit` for a batch of fields starting at `cursor` (0 for a new scan). Returns the next cursor,
    /// or 0 when done. Small hashes are scanned in one call.
    pub fn scan(self, cursor: u64, count: usize, mut visit: impl FnMut(&[u8], &[u8])) -> u64 {
        match self {
            HashRef::Packed(hash) => {
                for field in hash.fields() {
                    visit(field.name, field.value);
                }
                0
            }
            HashRef::Indexed(hash) => hash.scan(cursor, count, visit),
        }
    }

    /// Appends the encoded hash: version, count, then each field's name and value. A hash with expiring
    /// fields adds a prefix byte and trailing expiry times.
    pub fn encode(self, out: &mut Vec<u8>) {
        let has_deadlines = self.earliest_expiry() != NEVER;
        if has_deadlines {
            out.push(WITH_DEADLINES);
        }
        out.push(codec::VERSION);
        put_varint(out, self.len() as u64);
        for field in self.fields() {
            put_bytes(out, field.name);
            put_bytes(out, field.value);
        }
        if has_deadlines {
            for field in self.fields() {
                put_varint(out, field.expiry.wrapping_add(1));
            }
        }
    }
}

/// An iterator over either kind of hash.
enum Either<P, I> {
    Packed(P),
    Indexed(I),
}

impl<P: Iterator, I: Iterator<Item = P::Item>> Iterator for Either<P, I> {
    type Item = P::Item;

    #[inline]
    fn next(&mut self) -> Option<P::Item> {
        match self {
            Either::Packed(items) => items.next(),
            Either::Indexed(items) => items.next(),
        }
    }
}

#[cfg(test)]
mod tests;
