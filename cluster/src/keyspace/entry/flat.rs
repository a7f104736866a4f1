//! A key and its value in a single allocation.

use std::borrow::Cow;
use std::ops::Range;

use prefetch_index::prefetch_index;

use super::NEVER;
use crate::keyspace::compression;
use crate::keyspace::value::heap::allocation_size;

/// CPU cache line size in bytes.
const CACHE_LINE_BYTES: usize = 64;

/// A key stored in a single allocation with its value, which is a string or a packed hash. Only entries that
/// hold strings are exposed outside the keyspace.
///
/// Byte 0 holds the flags and bytes 1 to 3 the access clock, followed by:
///
/// - the expiry (8 bytes), if [`HAS_DEADLINE`] is set
/// - the key length (1 byte, or 4 if [`LONG_KEY`] is set)
/// - the key
/// - the value, compressed if [`COMPRESSED`] is set
///
/// Integers are little-endian.
#[derive(Clone)]
pub struct FlatEntry(Box<[u8]>);

const HAS_DEADLINE: u8 = 1;
const LONG_KEY: u8 = 2;
/// The value was edited in place, e.g. by APPEND. OBJECT ENCODING then reports `raw` regardless of length.
const EDITED: u8 = 4;
const COMPRESSED: u8 = 8;
/// The value was accessed or overwritten since [`FlatEntry::take_used`] was last called.
const USED: u8 = 16;
/// The value is a [`PackedHash`](crate::keyspace::value::hash::PackedHash).
const HASH: u8 = 32;
const HEADER_BYTES: usize = 4;

impl FlatEntry {
    /// Creates a string key. Keys can be up to 4 GiB, while bulk strings are limited to 512 MiB.
    pub fn new(key: &[u8], value: &[u8], deadline: u64, clock: u32) -> FlatEntry {
        let mut flags = 0;
        let mut len = HEADER_BYTES + 1 + key.len() + value.len();
        if deadline != NEVER {
            flags |= HAS_DEADLINE;
            len += 8;
        }
        if key.len() > usize::from(u8::MAX) {
            flags |= LONG_KEY;
            len += 3;
        }
        let mut bytes = Vec::with_capacity(len);
        bytes.push(flags);
        bytes.extend_from_slice(&clock.to_le_bytes()[..3]);
        if deadline != NEVER {
            bytes.extend_from_slice(&deadline.to_le_bytes());
        }
        let key_len = (key.len() as u32).to_le_bytes();
        bytes.extend_from_slice(if flags & LONG_KEY != 0 { &key_len } else { &key_len[..1] });
        bytes.extend_from_slice(key);
        bytes.extend_from_slice(value);
        FlatEntry(bytes.into_boxed_slice())
    }

    /// Creates a key whose value is a packed hash.
    pub(super) fn new_hash(key: &[u8], packed: &[u8], deadline: u64, clock: u32) -> FlatEntry {
        let mut entry = FlatEntry::new(key, packed, deadline, clock);
        entry.0[0] |= HASH;
        entry
    }

    /// Creates a placeholder that must never be read. Does not allocate.
    #[inline]
    pub(super) fn vacant() -> FlatEntry {
        FlatEntry(Box::default())
    }

    #[inline]
    pub(super) fn is_hash(&self) -> bool {
        self.0[0] & HASH != 0
    }

    /// Returns the allocation size in bytes.
    #[inline]
    pub fn memory(&self) -> usize {
        allocation_size(self.0.len())
    }

    #[inline]
    pub(super) fn prefetch(&self) {
        prefetch_index(&self.0, 0);
        prefetch_index(&self.0, CACHE_LINE_BYTES);
    }

    /// Returns a copy with a different key and expiry.
    pub(super) fn with_key_and_expiry(&self, key: &[u8], deadline: u64) -> FlatEntry {
        let mut entry = FlatEntry::new(key, self.raw_value(), deadline, self.clock());
        entry.0[0] |= self.0[0] & (EDITED | COMPRESSED | USED | HASH);
        entry
    }

    /// Records that the value was changed in place.
    pub fn mark_edited(&mut self) {
        self.decompress();
        self.0[0] |= EDITED;
    }

    /// True if the value was changed in place since it was set.
    pub fn is_edited(&self) -> bool {
        self.0[0] & EDITED != 0
    }

    #[inline]
    pub(super) fn mark_used(&mut self) {
        self.0[0] |= USED;
    }

    /// Returns true if the value was used since the last call.
    pub(in crate::keyspace) fn take_used(&mut self) -> bool {
        let flags = self.0[0];
        self.0[0] &= !USED;
        flags & USED != 0
    }

    #[inline]
    fn key_bounds(&self) -> (usize, usize) {
        let flags = self.0[0];
        let at = HEADER_BYTES + if flags & HAS_DEADLINE != 0 { 8 } else { 0 };
        if flags & LONG_KEY == 0 {
            (at + 1, at + 1 + usize::from(self.0[at]))
        } else {
            let len = self.0[at..at + 4].iter().rev().fold(0, |len, &byte| len << 8 | usize::from(byte));
            (at + 4, at + 4 + len)
        }
    }

    /// Returns the key.
    #[inline]
    pub fn key(&self) -> &[u8] {
        let (start, end) = self.key_bounds();
        &self.0[start..end]
    }

    /// Returns the value.
    #[inline]
    pub fn value(&self) -> Cow<'_, [u8]> {
        if !self.is_compressed() {
            return Cow::Borrowed(self.raw_value());
        }
        let mut plain = Vec::new();
        compression::decompress(self.raw_value(), &mut plain);
        Cow::Owned(plain)
    }

    /// Returns the value, decompressing into `buffer` if needed.
    #[inline]
    pub fn value_with_buffer<'v>(&'v self, buffer: &'v mut Vec<u8>) -> &'v [u8] {
        if !self.is_compressed() {
            return self.raw_value();
        }
        compression::decompress(self.raw_value(), buffer);
        buffer
    }

    /// Value length in bytes.
    #[inline]
    pub fn value_len(&self) -> usize {
        if self.is_compressed() {
            compression::uncompressed_len(self.raw_value())
        } else {
            self.raw_value().len()
        }
    }

    #[inline]
    fn is_compressed(&self) -> bool {
        self.0[0] & COMPRESSED != 0
    }

    /// The value as stored in memory.
    #[inline]
    pub(in crate::keyspace) fn raw_value(&self) -> &[u8] {
        &self.0[self.key_bounds().1..]
    }

    /// See [`KeyEntry::compress`](super::KeyEntry::compress).
    #[inline]
    pub(super) fn compress(&mut self, from_bytes: usize) {
        if self.0[0] & (EDITED | COMPRESSED) == 0
            && self.raw_value().len() >= from_bytes
            && let Some(compressed) = compression::compress(self.raw_value())
        {
            let used = self.0[0] & USED;
            self.replace(&compressed, self.expiry());
            self.0[0] |= COMPRESSED | used;
        }
    }

    /// Decompresses the value for in-place editing.
    #[inline]
    fn decompress(&mut self) {
        if self.is_compressed() {
            *self = FlatEntry::new(self.key(), &self.value(), self.expiry(), self.clock());
        }
    }

    /// Mutably borrows the value.
    #[inline]
    pub fn value_mut(&mut self) -> &mut [u8] {
        self.decompress();
        let end = self.key_bounds().1;
        &mut self.0[end..]
    }

    /// Resizes the value by truncating or zero-padding it. The entry may be reallocated.
    pub fn resize(&mut self, len: usize) {
        self.decompress();
        let end = self.key_bounds().1 + len;
        let mut bytes = std::mem::take(&mut self.0).into_vec();
        // An exact size lets the allocator grow in place within a size class. Doubling would reallocate the
        // entry twice.
        bytes.reserve_exact(end.saturating_sub(bytes.len()));
        bytes.resize(end, 0);
        self.0 = bytes.into_boxed_slice();
    }

    /// Resizes a range of the value to `len` bytes, and returns these bytes for the caller to overwrite.
    pub(in crate::keyspace) fn splice(&mut self, range: Range<usize>, len: usize) -> &mut [u8] {
        let old_len = self.value_len();
        let new_len = old_len - range.len() + len;
        if new_len > old_len {
            self.resize(new_len);
        }
        if new_len != old_len {
            self.value_mut().copy_within(range.end..old_len, range.start + len);
        }
        if new_len < old_len {
            self.resize(new_len);
        }
        &mut self.value_mut()[range.start..range.start + len]
    }

    /// Returns the expiry in Unix milliseconds, or [`NEVER`].
    #[inline]
    pub fn expiry(&self) -> u64 {
        if self.0[0] & HAS_DEADLINE == 0 {
            return NEVER;
        }
        let mut bytes = [0; 8];
        bytes.copy_from_slice(&self.0[HEADER_BYTES..HEADER_BYTES + 8]);
        u64::from_le_bytes(bytes)
    }

    /// Sets the expiry; [`NEVER`] clears it.
    pub(super) fn set_expiry(&mut self, deadline: u64) {
        if (self.expiry() == NEVER) == (deadline == NEVER) {
            self.overwrite_expiry(deadline);
        } else {
            *self = self.with_key_and_expiry(self.key(), deadline);
        }
    }

    /// Overwrites the expiry, if the entry has one.
    fn overwrite_expiry(&mut self, deadline: u64) {
        if self.0[0] & HAS_DEADLINE != 0 {
            self.0[HEADER_BYTES..HEADER_BYTES + 8].copy_from_slice(&deadline.to_le_bytes());
        }
    }

    #[inline]
    pub(super) fn clock(&self) -> u32 {
        u32::from_le_bytes([self.0[1], self.0[2], self.0[3], 0])
    }

    #[inline]
    pub(super) fn set_clock(&mut self, clock: u32) {
        self.0[1..HEADER_BYTES].copy_from_slice(&clock.to_le_bytes()[..3]);
    }

    /// Replaces the value and expiry, in place if their sizes are unchanged.
    pub fn replace(&mut self, value: &[u8], deadline: u64) {
        if (self.expiry() == NEVER) == (deadline == NEVER) && self.raw_value().len() == value.len() {
            self.overwrite_expiry(deadline);
            self.0[0] &= !(EDITED | COMPRESSED);
            self.value_mut().copy_from_slice(value);
        } else {
            *self = FlatEntry::new(self.key(), value, deadline, self.clock());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn string_entry_preserves_key_value_expiry_and_clock() {
        for key in [vec![], b"k".to_vec(), vec![b'x'; 255], vec![b'x'; 256], vec![7; 70_000]] {
            for deadline in [NEVER, 0, 1_700_000_000_000] {
                let mut entry = FlatEntry::new(&key, b"value", deadline, 0xABCDEF);
                assert_eq!((entry.key(), &*entry.value()), (&key[..], &b"value"[..]));
                assert_eq!((entry.expiry(), entry.clock()), (deadline, 0xABCDEF));
                entry.replace(b"other", 5);
                assert_eq!((entry.key(), &*entry.value(), entry.expiry()), (&key[..], &b"other"[..], 5));
                entry.resize(7);
                assert_eq!(&*entry.value(), b"other\0\0");
                entry.resize(1);
                assert_eq!((entry.key(), &*entry.value()), (&key[..], &b"o"[..]));
            }
        }
    }
}
