//! Large hashes, whose fields are indexed by name.

use super::field_expiries::FieldExpiries;
use super::{Field, HashRef, PackedHash, WITH_DEADLINES};
use crate::keyspace::entry::NEVER;
use crate::keyspace::value::codec::{DecodeError, ValueReader, bytes_at, put_bytes, varint_len};
use crate::keyspace::value::dense::{DenseTable, Record};
use crate::keyspace::value::heap::allocation_size;

/// An indexed map of fields to values. Small hashes in the keyspace do not have this type (see [`HashRef`]).
#[derive(Debug, Clone)]
pub struct Hash {
    records: DenseTable<FieldRecord>,
    /// Present only while fields have expiries, so that other hashes have no overhead.
    expiring: Option<Box<Expiring>>,
}

#[derive(Debug, Clone)]
struct Expiring {
    deadlines: FieldExpiries,
    /// The time of the partition's next expiry check for this hash, in Unix milliseconds, or [`NEVER`].
    scheduled: u64,
}

impl Expiring {
    fn new(scheduled: u64) -> Box<Expiring> {
        Box::new(Expiring { deadlines: FieldExpiries::default(), scheduled })
    }
}

/// A hash field, with its name length, name and value stored in a single allocation.
#[derive(Debug, Clone)]
struct FieldRecord(Box<[u8]>);

impl FieldRecord {
    fn new(name: &[u8], value: &[u8]) -> FieldRecord {
        let mut bytes = Vec::with_capacity(varint_len(name.len() as u64) + name.len() + value.len());
        put_bytes(&mut bytes, name);
        bytes.extend_from_slice(value);
        FieldRecord(bytes.into())
    }

    fn parts(&self) -> (&[u8], &[u8]) {
        let mut at = 0;
        let name = bytes_at(&self.0, &mut at).unwrap_or_default();
        (name, &self.0[at..])
    }
}

impl Record for FieldRecord {
    fn key(&self) -> &[u8] {
        self.parts().0
    }

    fn heap_bytes(&self) -> usize {
        allocation_size(self.0.len())
    }
}

impl Default for Hash {
    fn default() -> Hash {
        Hash::with_capacity(0)
    }
}

impl From<PackedHash<'_>> for Hash {
    fn from(packed: PackedHash<'_>) -> Hash {
        let mut hash = Hash::with_capacity(packed.len() + 1);
        hash.expiring = packed.has_expiries().then(|| Expiring::new(packed.scheduled_at()));
        for (at, field) in packed.fields().enumerate() {
            hash.records.push(FieldRecord::new(field.name, field.value));
            hash.set_expiry_at(at, field.expiry);
        }
        hash
    }
}

impl Hash {
    fn with_capacity(fields: usize) -> Hash {
        Hash { records: DenseTable::with_capacity(fields), expiring: None }
    }

    /// Returns the number of fields.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Returns true if the hash is empty, in which case its key is removed.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the OBJECT ENCODING name.
    pub fn encoding(&self) -> &'static str {
        HashRef::Indexed(self).encoding()
    }

    /// Returns the heap usage in bytes.
    pub fn memory_bytes(&self) -> usize {
        let expiries =
            self.deadlines().map_or(0, |deadlines| size_of::<Expiring>() + deadlines.memory_bytes());
        self.records.memory_bytes() + expiries
    }

    /// Returns the value of a field.
    pub fn get(&self, name: &[u8]) -> Option<&[u8]> {
        self.records.get(name).map(|record| record.parts().1)
    }

    /// Sets a field and clears its expiry. Returns true if the field is new.
    pub fn set(&mut self, name: &[u8], value: &[u8]) -> bool {
        let record = FieldRecord::new(name, value);
        let Some(at) = self.records.find(name) else {
            self.records.push(record);
            return true;
        };
        self.records.replace(at, record);
        self.set_expiry_at(at, NEVER);
        false
    }

    /// Removes a field. Returns true if it existed.
    pub fn remove(&mut self, name: &[u8]) -> bool {
        let Some(at) = self.records.remove(name) else { return false };
        if let Some(expiring) = &mut self.expiring {
            expiring.deadlines.swap_remove(at, self.records.len());
        }
        true
    }

    /// Returns a field's expiry in Unix milliseconds, or [`NEVER`] if it has none or does not exist.
    pub fn expiry(&self, name: &[u8]) -> u64 {
        let Some(deadlines) = self.deadlines() else { return NEVER };
        self.records.find(name).map_or(NEVER, |at| deadlines.get(at))
    }

    /// Sets a field's expiry; [`NEVER`] clears it. Returns false if the field does not exist.
    pub fn set_expiry(&mut self, name: &[u8], deadline: u64) -> bool {
        let Some(at) = self.records.find(name) else { return false };
        self.set_expiry_at(at, deadline);
        true
    }

    fn set_expiry_at(&mut self, at: usize, deadline: u64) {
        if deadline != NEVER || self.expiring.is_some() {
            self.expiring.get_or_insert_with(|| Expiring::new(NEVER)).deadlines.set(at, deadline);
        }
    }

    #[inline]
    fn deadlines(&self) -> Option<&FieldExpiries> {
        self.expiring.as_ref().map(|expiring| &expiring.deadlines)
    }

    #[inline]
    pub(super) fn earliest_expiry(&self) -> u64 {
        self.deadlines().map_or(NEVER, FieldExpiries::earliest)
    }

    pub(super) fn latest_expiry(&self) -> u64 {
        self.deadlines()
            .filter(|deadlines| deadlines.len() == self.len())
            .map_or(NEVER, FieldExpiries::latest)
    }

    /// Returns the indices of fields that expired before `now_ms`, earliest first.
    pub(super) fn expired(&self, now_ms: u64) -> impl Iterator<Item = usize> {
        self.deadlines().into_iter().flat_map(move |deadlines| deadlines.expired(now_ms))
    }

    /// Returns a field's index in [`HashRef::fields`] order.
    pub(in crate::keyspace) fn table_position(&self, name: &[u8]) -> Option<usize> {
        self.records.find(name)
    }

    #[inline]
    pub(super) fn scheduled_at(&self) -> u64 {
        self.expiring.as_ref().map_or(NEVER, |expiring| expiring.scheduled)
    }

    /// Sets [`HashRef::scheduled_at`] to the earliest expiry, but no earlier than `not_before`. Returns the
    /// old and new times if the hash has expiring fields or its last expiry was just removed.
    #[inline]
    pub(in crate::keyspace) fn reschedule(&mut self, not_before: u64) -> Option<(u64, u64)> {
        let expiring = self.expiring.as_mut()?;
        let new = expiring.deadlines.earliest().max(not_before);
        let old = std::mem::replace(&mut expiring.scheduled, new);
        if new == NEVER {
            self.expiring = None;
        }
        Some((old, new))
    }

    pub(super) fn fields(&self) -> impl Iterator<Item = Field<'_>> {
        self.records.as_slice().iter().enumerate().map(|(at, record)| {
            let (name, value) = record.parts();
            Field { name, value, expiry: self.deadlines().map_or(NEVER, |deadlines| deadlines.get(at)) }
        })
    }

    /// Returns the name and value of the field at `index` in [`HashRef::fields`] order.
    pub fn at(&self, index: usize) -> Option<(&[u8], &[u8])> {
        self.records.at(index).map(FieldRecord::parts)
    }

    pub(super) fn scan(&self, cursor: u64, count: usize, mut visit: impl FnMut(&[u8], &[u8])) -> u64 {
        self.records.scan(cursor, count, |record| {
            let (name, value) = record.parts();
            visit(name, value);
        })
    }

    /// See [`HashRef::encode`].
    pub fn encode(&self, out: &mut Vec<u8>) {
        HashRef::Indexed(self).encode(out);
    }

    /// Decodes a hash written by [`HashRef::encode`].
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError`] on a version mismatch, truncated input, trailing bytes or a duplicate field.
    pub fn decode(bytes: &[u8]) -> Result<Hash, DecodeError> {
        let with_deadlines = bytes.strip_prefix(&[WITH_DEADLINES]);
        let mut reader = ValueReader::open(with_deadlines.unwrap_or(bytes))?;
        let count = reader.count(2)?;
        let mut hash = Hash::with_capacity(count);
        for _ in 0..count {
            if !hash.set(reader.bytes()?, reader.bytes()?) {
                return Err(DecodeError::Damaged("duplicate hash field"));
            }
        }
        if with_deadlines.is_some() {
            for at in 0..count {
                hash.set_expiry_at(at, reader.varint()?.wrapping_sub(1));
            }
        }
        reader.finish()?;
        Ok(hash)
    }
}
