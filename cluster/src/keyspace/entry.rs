//! A key with its value, expiry and access clock.
//!
//! A string key is a single allocation: a four-byte header, an optional expiry, the key length, the key and
//! the value. Including the slot table pointer, the overhead is 21 bytes, so a key uses no more memory than
//! in Redis.

use std::borrow::Cow;
use std::sync::Arc;

use prefetch_index::prefetch_index;

use super::cold::ColdString;
use super::compression;
use super::value::heap::allocation_size;
use super::value::{Collection, Hash, Value};

/// Sentinel for "no expiry", in Unix milliseconds.
pub const NEVER: u64 = u64::MAX;

/// CPU cache line size in bytes.
const CACHE_LINE_BYTES: usize = 64;

/// The expiry to apply when setting a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyExpiry {
    /// Keep the existing expiry.
    Keep,
    /// A time in Unix milliseconds, or [`NEVER`].
    At(u64),
}

/// A key with its value.
#[derive(Clone)]
pub enum KeyEntry {
    /// A string in memory.
    Str(StrEntry),
    /// Any other type, or a cold string.
    Object(Box<Object>),
}

/// A key whose value is not a string in memory.
#[derive(Clone)]
pub struct Object {
    key: Box<[u8]>,
    deadline: u64,
    /// The low [`CLOCK_BITS`] bits store the access clock. The remaining bits store the last measured size in
    /// bytes, which is included in the partition total.
    clock_and_memory: u64,
    /// The value.
    pub value: Value,
}

const CLOCK_BITS: u32 = 24;
const CLOCK_MASK: u64 = (1 << CLOCK_BITS) - 1;
const _: () = assert!(size_of::<Object>() <= 80, "a larger `Object` would cost 16 more bytes per key");

impl KeyEntry {
    /// Creates a string key.
    #[inline]
    pub fn string(key: &[u8], value: &[u8], deadline: u64, clock: u32) -> KeyEntry {
        KeyEntry::Str(StrEntry::new(key, value, deadline, clock))
    }

    /// Creates a placeholder for a free table position. Does not allocate.
    pub(super) fn vacant() -> KeyEntry {
        KeyEntry::Str(StrEntry(Box::default()))
    }

    /// Creates a non-string key.
    pub fn object(key: &[u8], value: Value, deadline: u64, clock: u32) -> KeyEntry {
        let clock_and_memory = u64::from(clock) & CLOCK_MASK;
        let mut object = Box::new(Object { key: key.into(), deadline, clock_and_memory, value });
        object.measure();
        KeyEntry::Object(object)
    }

    /// Returns the key.
    #[inline]
    pub fn key(&self) -> &[u8] {
        match self {
            KeyEntry::Str(entry) => entry.key(),
            KeyEntry::Object(object) => &object.key,
        }
    }

    /// Prefetches the entry's heap allocation. This loads the key, and also the value if it is short.
    #[inline]
    pub(super) fn prefetch(&self) {
        match self {
            KeyEntry::Str(entry) => {
                prefetch_index(&entry.0, 0);
                prefetch_index(&entry.0, CACHE_LINE_BYTES);
            }
            KeyEntry::Object(object) => prefetch_index(std::slice::from_ref(&**object), 0),
        }
    }

    /// Returns the expiry in Unix milliseconds, or [`NEVER`].
    #[inline]
    pub fn expiry(&self) -> u64 {
        match self {
            KeyEntry::Str(entry) => entry.expiry(),
            KeyEntry::Object(object) => object.deadline,
        }
    }

    /// Returns true if the key has not expired at `now_ms` (Unix milliseconds). A hash expires when its last
    /// field expires.
    pub fn is_alive(&self, now_ms: u64) -> bool {
        self.expiry() >= now_ms && self.as_hash().is_none_or(|hash| hash.latest_expiry() >= now_ms)
    }

    /// Returns true if this is a hash with a field that expired before `now_ms`.
    #[inline]
    pub fn has_expired_fields(&self, now_ms: u64) -> bool {
        self.as_hash().is_some_and(|hash| hash.earliest_expiry() < now_ms)
    }

    /// Returns the value if it is a hash.
    #[inline]
    pub fn as_hash(&self) -> Option<&Hash> {
        self.as_object().and_then(Hash::of)
    }

    /// Mutably borrows the value if it is a hash.
    #[inline]
    pub fn as_hash_mut(&mut self) -> Option<&mut Hash> {
        if let KeyEntry::Object(object) = self { Hash::of_mut(&mut object.value) } else { None }
    }

    /// Sets the expiry; [`NEVER`] clears it.
    pub fn set_expiry(&mut self, deadline: u64) {
        match self {
            KeyEntry::Str(entry) if (entry.expiry() == NEVER) == (deadline == NEVER) => {
                entry.overwrite_expiry(deadline)
            }
            KeyEntry::Str(entry) => *entry = entry.with_key_and_expiry(entry.key(), deadline),
            KeyEntry::Object(object) => object.deadline = deadline,
        }
    }

    /// Returns the 24-bit access clock used for eviction.
    #[inline]
    pub fn clock(&self) -> u32 {
        match self {
            KeyEntry::Str(entry) => entry.clock(),
            KeyEntry::Object(object) => (object.clock_and_memory & CLOCK_MASK) as u32,
        }
    }

    /// Sets the access clock.
    #[inline]
    pub fn set_clock(&mut self, clock: u32) {
        match self {
            KeyEntry::Str(entry) => entry.set_clock(clock),
            KeyEntry::Object(object) => {
                object.clock_and_memory =
                    object.clock_and_memory & !CLOCK_MASK | u64::from(clock) & CLOCK_MASK
            }
        }
    }

    /// Keeps a large string in memory for now.
    #[inline]
    pub fn mark_used(&mut self) {
        if let KeyEntry::Str(entry) = self {
            entry.0[0] |= USED;
        }
    }

    /// Returns the value if it is a string on disk.
    #[inline]
    pub fn as_cold(&self) -> Option<&Arc<ColdString>> {
        if let Some(Value::Cold(cold)) = self.as_object() { Some(cold) } else { None }
    }

    /// Returns the value if it is a string in memory.
    #[inline]
    pub fn as_string(&self) -> Option<Cow<'_, [u8]>> {
        match self {
            KeyEntry::Str(entry) => Some(entry.value()),
            KeyEntry::Object(_) => None,
        }
    }

    /// Compresses a string if it is at least `from_bytes` bytes long and compression saves enough space.
    /// Strings edited in place stay uncompressed.
    #[inline]
    pub fn compress(&mut self, from_bytes: usize) {
        if let KeyEntry::Str(entry) = self
            && entry.0[0] & (EDITED | COMPRESSED) == 0
            && entry.raw_value().len() >= from_bytes
            && let Some(compressed) = compression::compress(entry.raw_value())
        {
            let used = entry.0[0] & USED;
            entry.replace(&compressed, entry.expiry());
            entry.0[0] |= COMPRESSED | used;
        }
    }

    /// Returns the entry's value, or `None` if the value is a string in memory.
    pub fn as_object(&self) -> Option<&Value> {
        match self {
            KeyEntry::Str(_) => None,
            KeyEntry::Object(object) => Some(&object.value),
        }
    }

    /// Returns the type name reported by TYPE.
    pub fn type_name(&self) -> &'static str {
        match self {
            KeyEntry::Str(_) => "string",
            KeyEntry::Object(object) => object.value.type_name(),
        }
    }

    /// Returns the entry's last measured size in bytes, excluding the slot table.
    #[inline]
    pub fn memory(&self) -> usize {
        match self {
            KeyEntry::Str(entry) => allocation_size(entry.0.len()),
            KeyEntry::Object(object) => (object.clock_and_memory >> CLOCK_BITS) as usize,
        }
    }

    /// Recomputes an object's size after a change. Returns the old and new sizes in bytes.
    pub fn remeasure(&mut self) -> (usize, usize) {
        let before = self.memory();
        if let KeyEntry::Object(object) = self {
            object.measure();
        }
        (before, self.memory())
    }
}

impl Object {
    /// Returns the object with its key replaced.
    pub fn with_key(mut self: Box<Object>, key: &[u8]) -> KeyEntry {
        self.key = key.into();
        self.measure();
        KeyEntry::Object(self)
    }

    fn measure(&mut self) {
        let bytes = allocation_size(size_of::<Object>())
            + allocation_size(self.key.len())
            + self.value.memory_bytes();
        self.clock_and_memory = (bytes as u64) << CLOCK_BITS | self.clock_and_memory & CLOCK_MASK;
    }
}

/// A string key stored in a single allocation.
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
pub struct StrEntry(Box<[u8]>);

const HAS_DEADLINE: u8 = 1;
const LONG_KEY: u8 = 2;
/// The value was edited in place, e.g. by APPEND. OBJECT ENCODING then reports `raw` regardless of length.
const EDITED: u8 = 4;
const COMPRESSED: u8 = 8;
/// The value was accessed or overwritten since [`StrEntry::take_used`] was last called.
const USED: u8 = 16;
const HEADER_BYTES: usize = 4;

impl StrEntry {
    /// Creates a string key. Keys can be up to 4 GiB, while bulk strings are limited to 512 MiB.
    pub fn new(key: &[u8], value: &[u8], deadline: u64, clock: u32) -> StrEntry {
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
        StrEntry(bytes.into_boxed_slice())
    }

    /// Returns a copy with a different key and expiry.
    pub fn with_key_and_expiry(&self, key: &[u8], deadline: u64) -> StrEntry {
        let mut entry = StrEntry::new(key, self.raw_value(), deadline, self.clock());
        entry.0[0] |= self.0[0] & (EDITED | COMPRESSED | USED);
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

    /// Returns true if the value was used since the last call.
    pub(super) fn take_used(&mut self) -> bool {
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
    fn raw_value(&self) -> &[u8] {
        &self.0[self.key_bounds().1..]
    }

    /// Decompresses the value for in-place editing.
    #[inline]
    fn decompress(&mut self) {
        if self.is_compressed() {
            *self = StrEntry::new(self.key(), &self.value(), self.expiry(), self.clock());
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

    /// Overwrites the expiry, if the entry has one.
    fn overwrite_expiry(&mut self, deadline: u64) {
        if self.0[0] & HAS_DEADLINE != 0 {
            self.0[HEADER_BYTES..HEADER_BYTES + 8].copy_from_slice(&deadline.to_le_bytes());
        }
    }

    #[inline]
    fn clock(&self) -> u32 {
        u32::from_le_bytes([self.0[1], self.0[2], self.0[3], 0])
    }

    #[inline]
    fn set_clock(&mut self, clock: u32) {
        self.0[1..HEADER_BYTES].copy_from_slice(&clock.to_le_bytes()[..3]);
    }

    /// Replaces the value and expiry, in place if their sizes are unchanged.
    pub fn replace(&mut self, value: &[u8], deadline: u64) {
        if (self.expiry() == NEVER) == (deadline == NEVER) && self.raw_value().len() == value.len() {
            self.overwrite_expiry(deadline);
            self.0[0] &= !(EDITED | COMPRESSED);
            self.value_mut().copy_from_slice(value);
        } else {
            *self = StrEntry::new(self.key(), value, deadline, self.clock());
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
                let mut entry = StrEntry::new(&key, b"value", deadline, 0xABCDEF);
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

    #[test]
    fn entry_size_is_two_machine_words() {
        assert_eq!(size_of::<KeyEntry>(), 16);
        let entry = KeyEntry::string(&[b'k'; 16], &[b'v'; 100], NEVER, 0);
        assert_eq!(entry.memory(), 128);
    }
}
