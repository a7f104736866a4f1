//! The encoding of a small hash, which shares one allocation with its key.
//!
//! The encoding consists of:
//!
//! - the number of fields (2 bytes), combined with the [`HAS_EXPIRIES`] flag
//! - if that flag is set, the time of the next expiry check (8 bytes)
//! - the fields in insertion order: the name and the value, each with a one-byte length prefix, followed by
//!   the field's expiry (8 bytes) if the flag is set
//!
//! Integers are little-endian. This encoding is used only in memory.

use std::ops::Range;

use shared::limits::{HASH_PACKED_BYTES_MAX, HASH_PACKED_ENTRIES_MAX};

use super::{Field, Hash};
use crate::keyspace::entry::{FlatEntry, NEVER};

/// Maximum number of fields if they can expire. It is low because every lookup of the key checks them all.
const EXPIRING_FIELDS_MAX: usize = 32;

/// Set when the first field is given an expiry, and never cleared.
const HAS_EXPIRIES: u16 = 1 << 15;

const COUNT_BYTES: usize = 2;
const TIME_BYTES: usize = 8;

const _: () = assert!(HASH_PACKED_ENTRIES_MAX < HAS_EXPIRIES as usize);
const _: () = assert!(HASH_PACKED_BYTES_MAX <= u8::MAX as usize);

/// A borrowed small hash.
#[derive(Debug, Clone, Copy)]
pub struct PackedHash<'h>(&'h [u8]);

impl<'h> PackedHash<'h> {
    /// The encoding of a hash without fields.
    pub(in crate::keyspace) const EMPTY: &'static [u8] = &[0; COUNT_BYTES];

    #[inline]
    pub(in crate::keyspace) fn new(encoded: &'h [u8]) -> PackedHash<'h> {
        PackedHash(encoded)
    }

    /// Returns the packed encoding of a hash, or `None` if the hash is too large.
    pub(in crate::keyspace) fn pack(hash: &Hash) -> Option<Vec<u8>> {
        let has_expiries = hash.earliest_expiry() != NEVER;
        let fits = hash.len() <= fields_max(has_expiries) && hash.fields().all(is_short);
        fits.then(|| encode(hash.fields(), hash.len(), has_expiries))
    }

    #[inline]
    fn header(self) -> u16 {
        u16::from_le_bytes([self.0[0], self.0[1]])
    }

    #[inline]
    pub(in crate::keyspace) fn len(self) -> usize {
        usize::from(self.header() & !HAS_EXPIRIES)
    }

    /// Returns true if the encoding has room for field expiries.
    #[inline]
    pub(super) fn has_expiries(self) -> bool {
        self.header() & HAS_EXPIRIES != 0
    }

    pub(super) fn scheduled_at(self) -> u64 {
        if self.has_expiries() { read_time(&self.0[COUNT_BYTES..]) } else { NEVER }
    }

    #[inline]
    pub(super) fn fields(self) -> PackedFields<'h> {
        let has_expiries = self.has_expiries();
        PackedFields { rest: &self.0[COUNT_BYTES + time_bytes(has_expiries)..], has_expiries }
    }

    /// Returns a field and the bytes that it occupies.
    #[inline]
    pub(super) fn find(self, name: &[u8]) -> Option<(Field<'h>, Range<usize>)> {
        let mut fields = self.fields();
        let field = fields.find(|field| field.name == name)?;
        let end = self.0.len() - fields.rest.len();
        Some((field, end - encoded_len(field, fields.has_expiries)..end))
    }

    #[inline]
    pub(super) fn earliest_expiry(self) -> u64 {
        if !self.has_expiries() {
            return NEVER;
        }
        self.fields().map(|field| field.expiry).min().unwrap_or(NEVER)
    }

    pub(super) fn latest_expiry(self) -> u64 {
        if !self.has_expiries() {
            return NEVER;
        }
        self.fields().map(|field| field.expiry).max().unwrap_or(NEVER)
    }
}

/// An iterator over the fields of a [`PackedHash`].
pub(super) struct PackedFields<'h> {
    rest: &'h [u8],
    has_expiries: bool,
}

impl<'h> PackedFields<'h> {
    #[inline]
    fn read_string(&mut self) -> Option<&'h [u8]> {
        let len = *self.rest.split_off_first()?;
        self.rest.split_off(..usize::from(len))
    }
}

impl<'h> Iterator for PackedFields<'h> {
    type Item = Field<'h>;

    #[inline]
    fn next(&mut self) -> Option<Field<'h>> {
        let name = self.read_string()?;
        let value = self.read_string()?;
        let expiry = if self.has_expiries { read_time(self.rest.split_off(..TIME_BYTES)?) } else { NEVER };
        Some(Field { name, value, expiry })
    }
}

/// The error for a change that requires converting the hash to an indexed [`Hash`]. Nothing was changed.
pub(in crate::keyspace) struct TooLarge;

/// Mutable access to a small hash. Each method behaves like the [`Hash`] method of the same name.
pub(in crate::keyspace) struct PackedHashMut<'h>(&'h mut FlatEntry);

impl<'h> PackedHashMut<'h> {
    pub(in crate::keyspace) fn new(entry: &'h mut FlatEntry) -> PackedHashMut<'h> {
        PackedHashMut(entry)
    }

    fn hash(&self) -> PackedHash<'_> {
        PackedHash(self.0.raw_value())
    }

    pub(in crate::keyspace) fn set(&mut self, name: &[u8], value: &[u8]) -> Result<bool, TooLarge> {
        let field = Field { name, value, expiry: NEVER };
        if !is_short(field) {
            return Err(TooLarge);
        }
        let hash = self.hash();
        let has_expiries = hash.has_expiries();
        let (range, is_new) = match hash.find(name) {
            Some((_, range)) => (range, false),
            None if hash.len() == fields_max(has_expiries) => return Err(TooLarge),
            None => (hash.0.len()..hash.0.len(), true),
        };
        if is_new {
            self.set_header(hash.header() + 1);
        }
        write_field(self.0.splice(range, encoded_len(field, has_expiries)), field);
        Ok(is_new)
    }

    pub(in crate::keyspace) fn remove(&mut self, name: &[u8]) -> bool {
        let Some((_, range)) = self.hash().find(name) else { return false };
        self.0.splice(range, 0);
        self.set_header(self.hash().header() - 1);
        true
    }

    pub(in crate::keyspace) fn set_expiry(&mut self, name: &[u8], deadline: u64) -> Result<bool, TooLarge> {
        let hash = self.hash();
        let Some((_, range)) = hash.find(name) else { return Ok(false) };
        if hash.has_expiries() {
            self.set_time(range.end - TIME_BYTES, deadline);
        } else if deadline != NEVER {
            if hash.len() > EXPIRING_FIELDS_MAX {
                return Err(TooLarge);
            }
            let fields = hash
                .fields()
                .map(|field| if field.name == name { Field { expiry: deadline, ..field } } else { field });
            let encoded = encode(fields, hash.len(), true);
            self.0.splice(0..hash.0.len(), encoded.len()).copy_from_slice(&encoded);
        }
        Ok(true)
    }

    #[inline]
    pub(in crate::keyspace) fn reschedule(&mut self, not_before: u64) -> Option<(u64, u64)> {
        let hash = self.hash();
        if !hash.has_expiries() {
            return None;
        }
        let old = hash.scheduled_at();
        let new = hash.earliest_expiry().max(not_before);
        self.set_time(COUNT_BYTES, new);
        Some((old, new))
    }

    fn set_header(&mut self, header: u16) {
        self.0.value_mut()[..COUNT_BYTES].copy_from_slice(&header.to_le_bytes());
    }

    fn set_time(&mut self, at: usize, time: u64) {
        self.0.value_mut()[at..at + TIME_BYTES].copy_from_slice(&time.to_le_bytes());
    }
}

fn fields_max(has_expiries: bool) -> usize {
    if has_expiries { EXPIRING_FIELDS_MAX } else { HASH_PACKED_ENTRIES_MAX }
}

fn is_short(field: Field<'_>) -> bool {
    field.name.len() <= HASH_PACKED_BYTES_MAX && field.value.len() <= HASH_PACKED_BYTES_MAX
}

fn time_bytes(has_expiries: bool) -> usize {
    if has_expiries { TIME_BYTES } else { 0 }
}

fn encoded_len(field: Field<'_>, has_expiries: bool) -> usize {
    1 + field.name.len() + 1 + field.value.len() + time_bytes(has_expiries)
}

fn read_time(bytes: &[u8]) -> u64 {
    bytes.first_chunk().map_or(NEVER, |time| u64::from_le_bytes(*time))
}

/// Encodes a hash that has no expiry check scheduled.
fn encode<'f>(fields: impl Iterator<Item = Field<'f>>, len: usize, has_expiries: bool) -> Vec<u8> {
    let header = len as u16 | if has_expiries { HAS_EXPIRIES } else { 0 };
    let mut out = header.to_le_bytes().to_vec();
    if has_expiries {
        out.extend_from_slice(&NEVER.to_le_bytes());
    }
    for field in fields {
        let start = out.len();
        out.resize(start + encoded_len(field, has_expiries), 0);
        write_field(&mut out[start..], field);
    }
    out
}

/// Writes a field into a buffer of [`encoded_len`] bytes.
fn write_field(mut out: &mut [u8], field: Field<'_>) {
    for string in [field.name, field.value] {
        out[0] = string.len() as u8;
        out[1..=string.len()].copy_from_slice(string);
        out = &mut out[1 + string.len()..];
    }
    if let Some(time) = out.first_chunk_mut() {
        *time = field.expiry.to_le_bytes();
    }
}
