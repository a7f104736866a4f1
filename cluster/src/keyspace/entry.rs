//! One key with its value, deadline and access clock.
//!
//! A string key is one allocation: a header of four bytes, an optional deadline, the length of the key, the
//! key and the value. With the pointer in the slot table this is 21 bytes beside the data, so a key takes no
//! more memory than in Redis.

use std::borrow::Cow;

use prefetch_index::prefetch_index;

use super::compression;
use super::value::heap::allocated;
use super::value::{Collection, Hash, Value};

/// The deadline of a key that has none, Unix milliseconds.
pub const NEVER: u64 = u64::MAX;

/// Size of a cache line of the processor, bytes.
const CACHE_LINE_BYTES: usize = 64;

/// Deadline for a key that is set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deadline {
    /// The deadline that the key had before.
    Keep,
    /// This Unix millisecond, or [`NEVER`].
    At(u64),
}

/// A key with its value.
pub enum Entry {
    /// A string.
    Str(StrEntry),
    /// Any other type.
    Object(Box<Object>),
}

/// A key whose value is not a string.
pub struct Object {
    key: Box<[u8]>,
    deadline: u64,
    /// The access clock, in the lowest [`CLOCK_BITS`]. Above it is the memory as last measured, bytes. The
    /// sum of the partition contains this number.
    clock_and_memory: u64,
    /// The value.
    pub value: Value,
}

const CLOCK_BITS: u32 = 24;
const CLOCK_MASK: u64 = (1 << CLOCK_BITS) - 1;
const _: () = assert!(size_of::<Object>() <= 80, "the next size class costs each key 16 bytes more");

impl Entry {
    /// Creates a string key.
    #[inline]
    pub fn string(key: &[u8], value: &[u8], deadline: u64, clock: u32) -> Entry {
        Entry::Str(StrEntry::new(key, value, deadline, clock))
    }

    /// Creates the entry for a free position in a table. It takes no memory.
    pub(super) fn vacant() -> Entry {
        Entry::Str(StrEntry(Box::default()))
    }

    /// Creates a key of another type.
    pub fn object(key: &[u8], value: Value, deadline: u64, clock: u32) -> Entry {
        let clock_and_memory = u64::from(clock) & CLOCK_MASK;
        let mut object = Box::new(Object { key: key.into(), deadline, clock_and_memory, value });
        object.measure();
        Entry::Object(object)
    }

    /// Its key.
    #[inline]
    pub fn key(&self) -> &[u8] {
        match self {
            Entry::Str(entry) => entry.key(),
            Entry::Object(object) => &object.key,
        }
    }

    /// Prefetches the memory behind the pointer: the key, and the value if it is short.
    #[inline]
    pub(super) fn prefetch(&self) {
        match self {
            Entry::Str(entry) => {
                prefetch_index(&entry.0, 0);
                prefetch_index(&entry.0, CACHE_LINE_BYTES);
            }
            Entry::Object(object) => prefetch_index(std::slice::from_ref(&**object), 0),
        }
    }

    /// Returns the deadline, Unix milliseconds, or [`NEVER`].
    #[inline]
    pub fn deadline(&self) -> u64 {
        match self {
            Entry::Str(entry) => entry.deadline(),
            Entry::Object(object) => object.deadline,
        }
    }

    /// Returns true if the key exists at this moment, Unix milliseconds. A hash ends with its last field.
    pub fn is_alive(&self, now_ms: u64) -> bool {
        self.deadline() >= now_ms && self.as_hash().is_none_or(|hash| hash.latest_deadline() >= now_ms)
    }

    /// Returns true if it is a hash with a field whose deadline is before `now_ms`.
    #[inline]
    pub fn has_overdue_fields(&self, now_ms: u64) -> bool {
        self.as_hash().is_some_and(|hash| hash.earliest_deadline() < now_ms)
    }

    /// Returns the value if it is a hash.
    #[inline]
    pub fn as_hash(&self) -> Option<&Hash> {
        self.as_object().and_then(Hash::of)
    }

    /// Returns the value, for changes, if it is a hash.
    #[inline]
    pub fn as_hash_mut(&mut self) -> Option<&mut Hash> {
        if let Entry::Object(object) = self { Hash::of_mut(&mut object.value) } else { None }
    }

    /// Sets the deadline; [`NEVER`] removes it.
    pub fn set_deadline(&mut self, deadline: u64) {
        match self {
            Entry::Str(entry) if (entry.deadline() == NEVER) == (deadline == NEVER) => {
                entry.put_deadline(deadline)
            }
            Entry::Str(entry) => *entry = entry.with(entry.key(), deadline),
            Entry::Object(object) => object.deadline = deadline,
        }
    }

    /// Returns the access clock: 24 bits, for eviction.
    #[inline]
    pub fn clock(&self) -> u32 {
        match self {
            Entry::Str(entry) => entry.clock(),
            Entry::Object(object) => (object.clock_and_memory & CLOCK_MASK) as u32,
        }
    }

    /// Sets the access clock.
    #[inline]
    pub fn set_clock(&mut self, clock: u32) {
        match self {
            Entry::Str(entry) => entry.set_clock(clock),
            Entry::Object(object) => {
                object.clock_and_memory =
                    object.clock_and_memory & !CLOCK_MASK | u64::from(clock) & CLOCK_MASK
            }
        }
    }

    /// Returns the value if it is a string.
    #[inline]
    pub fn as_string(&self) -> Option<Cow<'_, [u8]>> {
        match self {
            Entry::Str(entry) => Some(entry.value()),
            Entry::Object(_) => None,
        }
    }

    /// Compresses a string of at least this length, if that pays. One that is changed in place stays plain.
    #[inline]
    pub fn compress(&mut self, from_bytes: usize) {
        if let Entry::Str(entry) = self
            && entry.0[0] & (EDITED | COMPRESSED) == 0
            && entry.stored().len() >= from_bytes
            && let Some(compressed) = compression::compress(entry.stored())
        {
            entry.replace(&compressed, entry.deadline());
            entry.0[0] |= COMPRESSED;
        }
    }

    /// Returns the value if it is not a string.
    pub fn as_object(&self) -> Option<&Value> {
        match self {
            Entry::Str(_) => None,
            Entry::Object(object) => Some(&object.value),
        }
    }

    /// Returns the name of the type for the command TYPE.
    pub fn type_name(&self) -> &'static str {
        match self {
            Entry::Str(_) => "string",
            Entry::Object(object) => object.value.type_name(),
        }
    }

    /// Returns the memory of the entry as last measured, bytes. The memory of the slot table is not part of
    /// it.
    #[inline]
    pub fn memory(&self) -> usize {
        match self {
            Entry::Str(entry) => allocated(entry.0.len()),
            Entry::Object(object) => (object.clock_and_memory >> CLOCK_BITS) as usize,
        }
    }

    /// Measures an object again after a change. Returns the bytes before and after.
    pub fn remeasure(&mut self) -> (usize, usize) {
        let before = self.memory();
        if let Entry::Object(object) = self {
            object.measure();
        }
        (before, self.memory())
    }
}

impl Object {
    /// Returns the object with another key.
    pub fn renamed(mut self: Box<Object>, key: &[u8]) -> Entry {
        self.key = key.into();
        self.measure();
        Entry::Object(self)
    }

    fn measure(&mut self) {
        let bytes = allocated(size_of::<Object>()) + allocated(self.key.len()) + self.value.memory_bytes();
        self.clock_and_memory = (bytes as u64) << CLOCK_BITS | self.clock_and_memory & CLOCK_MASK;
    }
}

/// A string key as one allocation.
///
/// Byte 0 holds the flags, bytes 1 to 3 the access clock. These follow:
///
/// - the deadline, 8 bytes, if [`HAS_DEADLINE`] is set
/// - the length of the key, 1 byte, or 4 if [`LONG_KEY`] is set
/// - the key
/// - the value, compressed if [`COMPRESSED`] is set
///
/// Integers are little-endian.
pub struct StrEntry(Box<[u8]>);

const HAS_DEADLINE: u8 = 1;
const LONG_KEY: u8 = 2;
/// The value was changed in place, as by APPEND. OBJECT ENCODING then calls it `raw`, whatever its length.
const EDITED: u8 = 4;
const COMPRESSED: u8 = 8;
const HEADER_BYTES: usize = 4;

impl StrEntry {
    /// Creates a string key. A key may have up to 4 GiB, and a bulk string has at most 512 MiB.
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

    /// Returns the entry with another key and deadline.
    pub fn with(&self, key: &[u8], deadline: u64) -> StrEntry {
        let mut entry = StrEntry::new(key, self.stored(), deadline, self.clock());
        entry.0[0] |= self.0[0] & (EDITED | COMPRESSED);
        entry
    }

    /// Records that the value was changed in place.
    pub fn edited(&mut self) {
        self.decompress();
        self.0[0] |= EDITED;
    }

    /// True if the value was changed in place since it was set.
    pub fn is_edited(&self) -> bool {
        self.0[0] & EDITED != 0
    }

    #[inline]
    fn key_at(&self) -> (usize, usize) {
        let flags = self.0[0];
        let at = HEADER_BYTES + if flags & HAS_DEADLINE != 0 { 8 } else { 0 };
        if flags & LONG_KEY == 0 {
            (at + 1, at + 1 + usize::from(self.0[at]))
        } else {
            let len = self.0[at..at + 4].iter().rev().fold(0, |len, &byte| len << 8 | usize::from(byte));
            (at + 4, at + 4 + len)
        }
    }

    /// Its key.
    #[inline]
    pub fn key(&self) -> &[u8] {
        let (start, end) = self.key_at();
        &self.0[start..end]
    }

    /// Its value.
    #[inline]
    pub fn value(&self) -> Cow<'_, [u8]> {
        if !self.is_compressed() {
            return Cow::Borrowed(self.stored());
        }
        let mut plain = Vec::new();
        compression::decompress(self.stored(), &mut plain);
        Cow::Owned(plain)
    }

    /// Its value. A compressed one is decompressed into `buffer`.
    #[inline]
    pub fn value_in<'v>(&'v self, buffer: &'v mut Vec<u8>) -> &'v [u8] {
        if !self.is_compressed() {
            return self.stored();
        }
        compression::decompress(self.stored(), buffer);
        buffer
    }

    /// Length of its value, bytes.
    #[inline]
    pub fn value_len(&self) -> usize {
        if self.is_compressed() { compression::plain_len(self.stored()) } else { self.stored().len() }
    }

    #[inline]
    fn is_compressed(&self) -> bool {
        self.0[0] & COMPRESSED != 0
    }

    /// The value as it is in memory.
    #[inline]
    fn stored(&self) -> &[u8] {
        &self.0[self.key_at().1..]
    }

    /// Stores the value plain, for changes in place.
    #[inline]
    fn decompress(&mut self) {
        if self.is_compressed() {
            *self = StrEntry::new(self.key(), &self.value(), self.deadline(), self.clock());
        }
    }

    /// The value, for changes in place.
    #[inline]
    pub fn value_mut(&mut self) -> &mut [u8] {
        self.decompress();
        let end = self.key_at().1;
        &mut self.0[end..]
    }

    /// Changes the length of the value. The end is cut, or zero bytes are added. The entry may move in
    /// memory.
    pub fn resize(&mut self, len: usize) {
        self.decompress();
        let end = self.key_at().1 + len;
        let mut bytes = std::mem::take(&mut self.0).into_vec();
        // An exact size lets the allocator grow in place within a size class. Doubling would move the entry,
        // and move it back.
        bytes.reserve_exact(end.saturating_sub(bytes.len()));
        bytes.resize(end, 0);
        self.0 = bytes.into_boxed_slice();
    }

    /// Returns the deadline, Unix milliseconds, or [`NEVER`].
    #[inline]
    pub fn deadline(&self) -> u64 {
        if self.0[0] & HAS_DEADLINE == 0 {
            return NEVER;
        }
        let mut bytes = [0; 8];
        bytes.copy_from_slice(&self.0[HEADER_BYTES..HEADER_BYTES + 8]);
        u64::from_le_bytes(bytes)
    }

    /// Overwrites the deadline, if the entry has one.
    fn put_deadline(&mut self, deadline: u64) {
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

    /// Replaces value and deadline, in place if their sizes stay the same.
    pub fn replace(&mut self, value: &[u8], deadline: u64) {
        if (self.deadline() == NEVER) == (deadline == NEVER) && self.stored().len() == value.len() {
            self.put_deadline(deadline);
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
    fn a_string_keeps_key_value_deadline_and_clock() {
        for key in [vec![], b"k".to_vec(), vec![b'x'; 255], vec![b'x'; 256], vec![7; 70_000]] {
            for deadline in [NEVER, 0, 1_700_000_000_000] {
                let mut entry = StrEntry::new(&key, b"value", deadline, 0xABCDEF);
                assert_eq!((entry.key(), &*entry.value()), (&key[..], &b"value"[..]));
                assert_eq!((entry.deadline(), entry.clock()), (deadline, 0xABCDEF));
                entry.replace(b"other", 5);
                assert_eq!((entry.key(), &*entry.value(), entry.deadline()), (&key[..], &b"other"[..], 5));
                entry.resize(7);
                assert_eq!(&*entry.value(), b"other\0\0");
                entry.resize(1);
                assert_eq!((entry.key(), &*entry.value()), (&key[..], &b"o"[..]));
            }
        }
    }

    #[test]
    fn an_entry_is_two_words_in_the_table() {
        assert_eq!(size_of::<Entry>(), 16);
        let entry = Entry::string(&[b'k'; 16], &[b'v'; 100], NEVER, 0);
        assert_eq!(entry.memory(), 128);
    }
}
