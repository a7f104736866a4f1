//! A key with its value, expiry and access clock.
//!
//! A string or a small hash is a single allocation that also contains the key ([`FlatEntry`]). Any other
//! value is an object with separate allocations.

mod flat;

use std::borrow::Cow;
use std::sync::Arc;

use prefetch_index::prefetch_index;

pub use self::flat::FlatEntry;
use super::cold::ColdString;
use super::value::hash::{HashRef, PackedHash, PackedHashMut};
use super::value::heap::allocation_size;
use super::value::{Collection, Hash, Value};

/// Sentinel for "no expiry", in Unix milliseconds.
pub const NEVER: u64 = u64::MAX;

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
pub struct KeyEntry(Repr);

#[derive(Clone)]
enum Repr {
    Flat(FlatEntry),
    Object(Box<Object>),
}

/// A borrowed value.
#[derive(Clone, Copy)]
pub enum ValueRef<'e> {
    /// A string in memory.
    Str(&'e FlatEntry),
    /// A small hash.
    PackedHash(PackedHash<'e>),
    /// Any other value, including a large hash or a cold string.
    Object(&'e Value),
}

/// A key whose value has its own allocations.
#[derive(Clone)]
struct Object {
    key: Box<[u8]>,
    deadline: u64,
    /// The low [`CLOCK_BITS`] bits store the access clock. The remaining bits store the last measured size in
    /// bytes, which is included in the partition total.
    clock_and_memory: u64,
    value: Value,
}

const CLOCK_BITS: u32 = 24;
const CLOCK_MASK: u64 = (1 << CLOCK_BITS) - 1;
const _: () = assert!(size_of::<Object>() <= 80, "a larger `Object` would cost 16 more bytes per key");

impl KeyEntry {
    /// Creates a string key.
    #[inline]
    pub fn string(key: &[u8], value: &[u8], deadline: u64, clock: u32) -> KeyEntry {
        KeyEntry(Repr::Flat(FlatEntry::new(key, value, deadline, clock)))
    }

    /// Creates a placeholder for a free table position. Does not allocate.
    #[inline]
    pub(super) fn vacant() -> KeyEntry {
        KeyEntry(Repr::Flat(FlatEntry::vacant()))
    }

    /// Creates a hash key without fields or an expiry.
    pub fn empty_hash(key: &[u8], clock: u32) -> KeyEntry {
        KeyEntry(Repr::Flat(FlatEntry::new_hash(key, PackedHash::EMPTY, NEVER, clock)))
    }

    /// Creates a non-string key. A hash is packed if it is small enough.
    pub fn object(key: &[u8], value: Value, deadline: u64, clock: u32) -> KeyEntry {
        match Hash::of(&value).and_then(PackedHash::pack) {
            Some(packed) => KeyEntry(Repr::Flat(FlatEntry::new_hash(key, &packed, deadline, clock))),
            None => KeyEntry(Repr::Object(Object::new(key, value, deadline, clock))),
        }
    }

    /// Returns the key.
    #[inline]
    pub fn key(&self) -> &[u8] {
        match &self.0 {
            Repr::Flat(entry) => entry.key(),
            Repr::Object(object) => &object.key,
        }
    }

    /// Returns the entry with its key replaced.
    pub fn renamed(self, key: &[u8]) -> KeyEntry {
        match self.0 {
            Repr::Flat(entry) => KeyEntry(Repr::Flat(entry.with_key_and_expiry(key, entry.expiry()))),
            Repr::Object(mut object) => {
                object.key = key.into();
                object.measure();
                KeyEntry(Repr::Object(object))
            }
        }
    }

    /// Prefetches the entry's heap allocation. This loads the key, and also the value if it is short.
    #[inline]
    pub(super) fn prefetch(&self) {
        match &self.0 {
            Repr::Flat(entry) => entry.prefetch(),
            Repr::Object(object) => prefetch_index(std::slice::from_ref(&**object), 0),
        }
    }

    /// Returns the expiry in Unix milliseconds, or [`NEVER`].
    #[inline]
    pub fn expiry(&self) -> u64 {
        match &self.0 {
            Repr::Flat(entry) => entry.expiry(),
            Repr::Object(object) => object.deadline,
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

    /// Sets the expiry; [`NEVER`] clears it.
    pub fn set_expiry(&mut self, deadline: u64) {
        match &mut self.0 {
            Repr::Flat(entry) => entry.set_expiry(deadline),
            Repr::Object(object) => object.deadline = deadline,
        }
    }

    /// Returns the 24-bit access clock used for eviction.
    #[inline]
    pub fn clock(&self) -> u32 {
        match &self.0 {
            Repr::Flat(entry) => entry.clock(),
            Repr::Object(object) => (object.clock_and_memory & CLOCK_MASK) as u32,
        }
    }

    /// Sets the access clock.
    #[inline]
    pub fn set_clock(&mut self, clock: u32) {
        match &mut self.0 {
            Repr::Flat(entry) => entry.set_clock(clock),
            Repr::Object(object) => {
                object.clock_and_memory =
                    object.clock_and_memory & !CLOCK_MASK | u64::from(clock) & CLOCK_MASK
            }
        }
    }

    /// Keeps a large string in memory for now.
    #[inline]
    pub fn mark_used(&mut self) {
        if let Repr::Flat(entry) = &mut self.0 {
            entry.mark_used();
        }
    }

    /// Borrows the value.
    #[inline]
    pub fn value(&self) -> ValueRef<'_> {
        match &self.0 {
            Repr::Flat(entry) if entry.is_hash() => ValueRef::PackedHash(PackedHash::new(entry.raw_value())),
            Repr::Flat(entry) => ValueRef::Str(entry),
            Repr::Object(object) => ValueRef::Object(&object.value),
        }
    }

    /// Returns the entry if its value is a string in memory.
    #[inline]
    pub fn as_string_entry(&self) -> Option<&FlatEntry> {
        match &self.0 {
            Repr::Flat(entry) if !entry.is_hash() => Some(entry),
            _ => None,
        }
    }

    /// Mutably borrows the entry if its value is a string in memory.
    #[inline]
    pub fn as_string_entry_mut(&mut self) -> Option<&mut FlatEntry> {
        match &mut self.0 {
            Repr::Flat(entry) if !entry.is_hash() => Some(entry),
            _ => None,
        }
    }

    /// Returns the value if it is a string in memory.
    #[inline]
    pub fn as_string(&self) -> Option<Cow<'_, [u8]>> {
        self.as_string_entry().map(FlatEntry::value)
    }

    /// Returns the value if it is a string on disk.
    #[inline]
    pub fn as_cold(&self) -> Option<&Arc<ColdString>> {
        if let Some(Value::Cold(cold)) = self.as_object() { Some(cold) } else { None }
    }

    /// Returns the value, unless it is a string in memory or a packed hash.
    #[inline]
    pub fn as_object(&self) -> Option<&Value> {
        if let Repr::Object(object) = &self.0 { Some(&object.value) } else { None }
    }

    /// Mutably borrows the value, unless it is a string in memory or a packed hash.
    #[inline]
    pub(super) fn as_object_mut(&mut self) -> Option<&mut Value> {
        if let Repr::Object(object) = &mut self.0 { Some(&mut object.value) } else { None }
    }

    /// Returns the value if it is a hash of any size.
    #[inline]
    pub fn as_hash(&self) -> Option<HashRef<'_>> {
        match self.value() {
            ValueRef::Str(_) => None,
            ValueRef::PackedHash(hash) => Some(HashRef::Packed(hash)),
            ValueRef::Object(value) => Hash::of(value).map(HashRef::Indexed),
        }
    }

    /// Mutably borrows the value if it is a packed hash. Changes affect [`KeyEntry::memory`] immediately.
    #[inline]
    pub(super) fn as_packed_hash_mut(&mut self) -> Option<PackedHashMut<'_>> {
        match &mut self.0 {
            Repr::Flat(entry) if entry.is_hash() => Some(PackedHashMut::new(entry)),
            _ => None,
        }
    }

    /// Converts a packed hash to an indexed one. Does nothing for other values.
    pub(super) fn unpack_hash(&mut self) {
        if let ValueRef::PackedHash(hash) = self.value() {
            let object = Object::new(self.key(), Hash::from(hash).into(), self.expiry(), self.clock());
            self.0 = Repr::Object(object);
        }
    }

    /// Sets [`HashRef::scheduled_at`] to the earliest field expiry, but no earlier than `not_before`. Returns
    /// the old and new times, or `None` if the value has no room for field expiries.
    #[inline]
    pub(super) fn reschedule_fields(&mut self, not_before: u64) -> Option<(u64, u64)> {
        match self.as_packed_hash_mut() {
            Some(mut hash) => hash.reschedule(not_before),
            None => Hash::of_mut(self.as_object_mut()?)?.reschedule(not_before),
        }
    }

    /// Returns true if the value is an empty collection, whose key must be removed.
    pub(super) fn is_empty(&self) -> bool {
        match self.value() {
            ValueRef::Str(_) => false,
            ValueRef::PackedHash(hash) => hash.len() == 0,
            ValueRef::Object(value) => value.is_empty(),
        }
    }

    /// Compresses a string if it is at least `from_bytes` bytes long and compression saves enough space.
    /// Strings edited in place stay uncompressed.
    #[inline]
    pub fn compress(&mut self, from_bytes: usize) {
        if let Some(string) = self.as_string_entry_mut() {
            string.compress(from_bytes);
        }
    }

    /// Returns the type name reported by TYPE.
    pub fn type_name(&self) -> &'static str {
        match self.value() {
            ValueRef::Str(_) => "string",
            ValueRef::PackedHash(_) => Hash::TYPE_NAME,
            ValueRef::Object(value) => value.type_name(),
        }
    }

    /// Returns the entry's last measured size in bytes, excluding the slot table.
    #[inline]
    pub fn memory(&self) -> usize {
        match &self.0 {
            Repr::Flat(entry) => entry.memory(),
            Repr::Object(object) => (object.clock_and_memory >> CLOCK_BITS) as usize,
        }
    }

    /// Recomputes an object's size after a change. Returns the old and new sizes in bytes.
    pub fn remeasure(&mut self) -> (usize, usize) {
        let before = self.memory();
        if let Repr::Object(object) = &mut self.0 {
            object.measure();
        }
        (before, self.memory())
    }
}

impl Object {
    fn new(key: &[u8], value: Value, deadline: u64, clock: u32) -> Box<Object> {
        let clock_and_memory = u64::from(clock) & CLOCK_MASK;
        let mut object = Box::new(Object { key: key.into(), deadline, clock_and_memory, value });
        object.measure();
        object
    }

    fn measure(&mut self) {
        let bytes = allocation_size(size_of::<Object>())
            + allocation_size(self.key.len())
            + self.value.memory_bytes();
        self.clock_and_memory = (bytes as u64) << CLOCK_BITS | self.clock_and_memory & CLOCK_MASK;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_size_is_two_machine_words() {
        assert_eq!(size_of::<KeyEntry>(), 16);
        let entry = KeyEntry::string(&[b'k'; 16], &[b'v'; 100], NEVER, 0);
        assert_eq!(entry.memory(), 128);
    }
}
