//! The hash type. Small hashes are packed into one allocation; large ones are indexed.
//!
//! Hashes with expiring fields use a separate representation, so other hashes have no overhead.

use super::codec::{self, DecodeError, ValueReader, bytes_at, put_bytes, put_varint, varint_len};
use super::dense::{DenseTable, Record};
use super::field_expiries::FieldExpiries;
use super::heap::allocation_size;
use super::packed::ForwardPacked;
use crate::keyspace::entry::NEVER;
use shared::limits::{HASH_PACKED_BYTES_MAX, HASH_PACKED_ENTRIES_MAX};

/// Prefix byte for an encoded hash with expiring fields. It is followed by the plain encoding, then one
/// varint per field: its expiry plus one, or 0 for none.
const WITH_DEADLINES: u8 = 0x81;

const _: () = assert!(
    size_of::<Hash>() == size_of::<ForwardPacked>(),
    "`Hash` must be the same size as its packed encoding"
);

/// A map of fields to values.
#[derive(Debug, Clone)]
pub struct Hash {
    repr: Repr,
}

#[derive(Debug, Clone)]
enum Repr {
    /// Alternating names and values, in insertion order.
    Packed(ForwardPacked),
    Indexed(Box<DenseTable<Field>>),
    Expiring(Box<ExpiringHash>),
}

/// A hash with expiring fields.
#[derive(Debug, Clone)]
struct ExpiringHash {
    fields: DenseTable<Field>,
    deadlines: FieldExpiries,
    /// The time of the partition's next expiry check for this hash, in Unix milliseconds, or [`NEVER`].
    scheduled: u64,
}

/// A hash field, with its name length, name and value stored in a single allocation.
#[derive(Debug, Clone)]
struct Field(Box<[u8]>);

impl Field {
    fn new(name: &[u8], value: &[u8]) -> Field {
        let mut bytes = Vec::with_capacity(varint_len(name.len() as u64) + name.len() + value.len());
        put_bytes(&mut bytes, name);
        bytes.extend_from_slice(value);
        Field(bytes.into())
    }

    fn parts(&self) -> (&[u8], &[u8]) {
        let mut at = 0;
        let name = bytes_at(&self.0, &mut at).unwrap_or_default();
        (name, &self.0[at..])
    }
}

impl Record for Field {
    fn key(&self) -> &[u8] {
        self.parts().0
    }

    fn heap_bytes(&self) -> usize {
        allocation_size(self.0.len())
    }
}

impl Default for Hash {
    fn default() -> Hash {
        Hash { repr: Repr::Packed(ForwardPacked::new()) }
    }
}

impl Hash {
    /// Returns the number of fields.
    pub fn len(&self) -> usize {
        match &self.repr {
            Repr::Packed(packed) => packed.len() / 2,
            Repr::Indexed(dense) => dense.len(),
            Repr::Expiring(expiring) => expiring.fields.len(),
        }
    }

    /// Returns true if the hash is empty, in which case its key is removed.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns true if the hash is small and packed, making [`Hash::at`] a linear scan.
    pub const fn is_packed(&self) -> bool {
        matches!(self.repr, Repr::Packed(_))
    }

    /// Returns the OBJECT ENCODING name.
    pub const fn encoding(&self) -> &'static str {
        match &self.repr {
            Repr::Packed(_) => "listpack",
            Repr::Indexed(_) | Repr::Expiring(_) => "hashtable",
        }
    }

    /// Returns the heap usage in bytes.
    pub fn memory_bytes(&self) -> usize {
        match &self.repr {
            Repr::Packed(packed) => packed.memory_bytes(),
            Repr::Indexed(dense) => size_of::<DenseTable<Field>>() + dense.memory_bytes(),
            Repr::Expiring(expiring) => {
                size_of::<ExpiringHash>() + expiring.fields.memory_bytes() + expiring.deadlines.memory_bytes()
            }
        }
    }

    /// Returns the value of a field.
    pub fn get(&self, name: &[u8]) -> Option<&[u8]> {
        match &self.repr {
            Repr::Packed(packed) => {
                let (_, behind) = packed.entry(packed.find(name, 2)?)?;
                packed.entry(behind).map(|(value, _)| value)
            }
            Repr::Indexed(dense) => dense.get(name).map(|field| field.parts().1),
            Repr::Expiring(expiring) => expiring.fields.get(name).map(|field| field.parts().1),
        }
    }

    /// Sets a field and clears its expiry. Returns true if the field is new.
    pub fn set(&mut self, name: &[u8], value: &[u8]) -> bool {
        if let Repr::Packed(packed) = &mut self.repr {
            if name.len() <= HASH_PACKED_BYTES_MAX && value.len() <= HASH_PACKED_BYTES_MAX {
                if let Some((_, at)) = packed.find(name, 2).and_then(|at| packed.entry(at)) {
                    packed.replace(at, value);
                    return false;
                }
                if packed.len() / 2 < HASH_PACKED_ENTRIES_MAX {
                    packed.push_back(name);
                    packed.push_back(value);
                    return true;
                }
            }
            self.convert_to_indexed();
        }
        let (dense, deadlines) = match &mut self.repr {
            Repr::Packed(_) => return false,
            Repr::Indexed(dense) => (&mut **dense, None),
            Repr::Expiring(expiring) => (&mut expiring.fields, Some(&mut expiring.deadlines)),
        };
        let field = Field::new(name, value);
        match dense.find(name) {
            Some(at) => {
                dense.replace(at, field);
                if let Some(deadlines) = deadlines {
                    deadlines.set(at, NEVER);
                }
                false
            }
            None => {
                dense.push(field);
                true
            }
        }
    }

    /// Removes a field. Returns true if it existed.
    pub fn remove(&mut self, name: &[u8]) -> bool {
        match &mut self.repr {
            Repr::Packed(packed) => packed.find(name, 2).map(|at| packed.remove(at, 2)).is_some(),
            Repr::Indexed(dense) => dense.remove(name).is_some(),
            Repr::Expiring(expiring) => {
                let Some(at) = expiring.fields.remove(name) else { return false };
                expiring.deadlines.swap_remove(at, expiring.fields.len());
                true
            }
        }
    }

    /// Returns a field's expiry in Unix milliseconds, or [`NEVER`] if it has none or does not exist.
    pub fn expiry(&self, name: &[u8]) -> u64 {
        let Repr::Expiring(expiring) = &self.repr else { return NEVER };
        expiring.fields.find(name).map_or(NEVER, |at| expiring.deadlines.get(at))
    }

    /// Sets a field's expiry; [`NEVER`] clears it. Returns false if the field does not exist.
    pub fn set_expiry(&mut self, name: &[u8], deadline: u64) -> bool {
        if !matches!(self.repr, Repr::Expiring(_)) {
            let exists = self.get(name).is_some();
            if !exists || deadline == NEVER {
                return exists;
            }
            let (fields, deadlines) = (self.take_fields(), FieldExpiries::default());
            self.repr = Repr::Expiring(Box::new(ExpiringHash { fields, deadlines, scheduled: NEVER }));
        }
        let Repr::Expiring(expiring) = &mut self.repr else { return false };
        expiring.fields.find(name).map(|at| expiring.deadlines.set(at, deadline)).is_some()
    }

    /// Returns the earliest field expiry, or [`NEVER`] if no field has one.
    #[inline]
    pub fn earliest_expiry(&self) -> u64 {
        if let Repr::Expiring(expiring) = &self.repr { expiring.deadlines.earliest() } else { NEVER }
    }

    /// Returns the latest field expiry time, or [`NEVER`] if any field does not expire.
    pub fn latest_expiry(&self) -> u64 {
        match &self.repr {
            Repr::Expiring(expiring) if expiring.deadlines.len() == self.len() => expiring.deadlines.latest(),
            _ => NEVER,
        }
    }

    /// Returns the indices of fields that expired before `now_ms`, earliest first.
    pub fn expired(&self, now_ms: u64) -> impl Iterator<Item = usize> {
        let deadlines =
            if let Repr::Expiring(expiring) = &self.repr { Some(&expiring.deadlines) } else { None };
        deadlines.into_iter().flat_map(move |deadlines| deadlines.expired(now_ms))
    }

    /// Returns a field's index in [`Hash::iter`] order, unless the hash is packed.
    pub(in crate::keyspace) fn table_position(&self, name: &[u8]) -> Option<usize> {
        match &self.repr {
            Repr::Packed(_) => None,
            Repr::Indexed(dense) => dense.find(name),
            Repr::Expiring(expiring) => expiring.fields.find(name),
        }
    }

    /// Returns the time of the partition's next expiry check for this hash, or [`NEVER`].
    #[inline]
    pub(in crate::keyspace) fn scheduled_at(&self) -> u64 {
        if let Repr::Expiring(expiring) = &self.repr { expiring.scheduled } else { NEVER }
    }

    /// Sets [`Hash::scheduled_at`] to the earliest expiry, but no earlier than `not_before`. Returns the old
    /// and new times if the hash has expiring fields or its last expiry was just removed. In the latter case,
    /// the hash reverts to the regular representation.
    #[inline]
    pub(in crate::keyspace) fn reschedule(&mut self, not_before: u64) -> Option<(u64, u64)> {
        let Repr::Expiring(expiring) = &mut self.repr else { return None };
        let new = expiring.deadlines.earliest().max(not_before);
        let old = std::mem::replace(&mut expiring.scheduled, new);
        if new == NEVER {
            self.convert_to_indexed();
        }
        Some((old, new))
    }

    /// Returns fields and values, in the same order on every node.
    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        match &self.repr {
            Repr::Packed(packed) => HashIter::Packed(packed.iter()),
            Repr::Indexed(dense) => HashIter::Indexed(dense.as_slice().iter()),
            Repr::Expiring(expiring) => HashIter::Indexed(expiring.fields.as_slice().iter()),
        }
    }

    /// Returns the field at `index` in [`Hash::iter`] order. This is O(1) for a large hash, and scans at most
    /// `HASH_PACKED_ENTRIES_MAX` fields for a small hash.
    pub fn at(&self, index: usize) -> Option<(&[u8], &[u8])> {
        match &self.repr {
            Repr::Packed(packed) => {
                let (name, behind) = packed.entry(packed.position(index * 2))?;
                packed.entry(behind).map(|(value, _)| (name, value))
            }
            Repr::Indexed(dense) => dense.at(index).map(Field::parts),
            Repr::Expiring(expiring) => expiring.fields.at(index).map(Field::parts),
        }
    }

    /// Calls `visit` for a batch of fields starting at `cursor` (0 for a new scan). Returns the next cursor,
    /// or 0 when done. Small hashes are scanned in one call.
    pub fn scan(&self, cursor: u64, count: usize, mut visit: impl FnMut(&[u8], &[u8])) -> u64 {
        let dense = match &self.repr {
            Repr::Packed(_) => {
                self.iter().for_each(|(name, value)| visit(name, value));
                return 0;
            }
            Repr::Indexed(dense) => &**dense,
            Repr::Expiring(expiring) => &expiring.fields,
        };
        dense.scan(cursor, count, |field| {
            let (name, value) = field.parts();
            visit(name, value);
        })
    }

    /// Appends the encoded hash: version, count, then each field's name and value. A hash with expiring
    /// fields adds a prefix byte and trailing expiry times.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let has_deadlines = self.earliest_expiry() != NEVER;
        if has_deadlines {
            out.push(WITH_DEADLINES);
        }
        out.push(codec::VERSION);
        put_varint(out, self.len() as u64);
        for (name, value) in self.iter() {
            put_bytes(out, name);
            put_bytes(out, value);
        }
        if let (true, Repr::Expiring(expiring)) = (has_deadlines, &self.repr) {
            (0..self.len()).for_each(|at| put_varint(out, expiring.deadlines.get(at).wrapping_add(1)));
        }
    }

    /// Decodes a hash written by [`Hash::encode`].
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError`] on a version mismatch, truncated input, trailing bytes or a duplicate field.
    pub fn decode(bytes: &[u8]) -> Result<Hash, DecodeError> {
        let with_deadlines = bytes.strip_prefix(&[WITH_DEADLINES]);
        let mut reader = ValueReader::open(with_deadlines.unwrap_or(bytes))?;
        let count = reader.count(2)?;
        let mut hash = Hash::default();
        if count > HASH_PACKED_ENTRIES_MAX {
            hash.repr = Repr::Indexed(Box::new(DenseTable::with_capacity(count)));
        }
        for _ in 0..count {
            if !hash.set(reader.bytes()?, reader.bytes()?) {
                return Err(DecodeError::Damaged("duplicate hash field"));
            }
        }
        if with_deadlines.is_some() {
            let mut deadlines = FieldExpiries::default();
            for at in 0..count {
                deadlines.set(at, reader.varint()?.wrapping_sub(1));
            }
            let fields = hash.take_fields();
            hash.repr = Repr::Expiring(Box::new(ExpiringHash { fields, deadlines, scheduled: NEVER }));
        }
        reader.finish()?;
        Ok(hash)
    }

    fn convert_to_indexed(&mut self) {
        self.repr = Repr::Indexed(Box::new(self.take_fields()));
    }

    /// Moves all fields out of the hash as an indexed collection, without their expiries.
    fn take_fields(&mut self) -> DenseTable<Field> {
        let old = std::mem::take(self);
        match old.repr {
            Repr::Indexed(dense) => *dense,
            Repr::Expiring(expiring) => expiring.fields,
            Repr::Packed(_) => {
                let mut dense = DenseTable::with_capacity(old.len() + 1);
                old.iter().for_each(|(name, value)| dense.push(Field::new(name, value)));
                dense
            }
        }
    }
}

/// An iterator over a [`Hash`]'s fields and values.
#[derive(Debug, Clone)]
enum HashIter<'a> {
    Packed(super::packed::PackedIter<'a, false>),
    Indexed(std::slice::Iter<'a, Field>),
}

impl<'a> Iterator for HashIter<'a> {
    type Item = (&'a [u8], &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            HashIter::Packed(packed) => Some((packed.next()?, packed.next()?)),
            HashIter::Indexed(fields) => fields.next().map(Field::parts),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    #[derive(Debug, Clone)]
    enum Step {
        Set(u16, usize),
        Remove(u16),
        Recode,
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![
            20 => (0u16..900, prop_oneof![50 => 0usize..64, 1 => 65usize..70]).prop_map(|(n, len)| Step::Set(n, len)),
            10 => (0u16..900).prop_map(Step::Remove),
            1 => Just(Step::Recode),
        ]
    }

    fn name(number: u16) -> Vec<u8> {
        format!("field:{number}").into_bytes()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        #[test]
        fn hash_matches_map_model(steps in proptest::collection::vec(step(), 0..1500)) {
            let mut hash = Hash::default();
            let mut model = BTreeMap::new();
            for step in steps {
                match step {
                    Step::Set(n, len) => {
                        let value = vec![n as u8; len];
                        prop_assert_eq!(hash.set(&name(n), &value), model.insert(name(n), value).is_none());
                        prop_assert_eq!(hash.get(&name(n)), model.get(&name(n)).map(Vec::as_slice));
                    }
                    Step::Remove(n) => {
                        prop_assert_eq!(hash.remove(&name(n)), model.remove(&name(n)).is_some());
                        prop_assert_eq!(hash.get(&name(n)), None);
                    }
                    Step::Recode => {
                        let mut bytes = vec![];
                        hash.encode(&mut bytes);
                        let back = Hash::decode(&bytes).unwrap();
                        prop_assert!(back.iter().eq(hash.iter()), "order is kept");
                        hash = back;
                    }
                }
                prop_assert_eq!(hash.len(), model.len());
            }
            let found: BTreeMap<_, _> = hash.iter().map(|(name, value)| (name.to_vec(), value.to_vec())).collect();
            prop_assert_eq!(&found, &model);
            for (index, pair) in hash.iter().enumerate() {
                prop_assert_eq!(hash.at(index), Some(pair));
            }
        }

        #[test]
        fn each_field_keeps_its_own_ttl(steps in proptest::collection::vec((0..6, 0u16..30, 0u64..20), 0..200)) {
            let (mut hash, mut model) = (Hash::default(), BTreeMap::new());
            for (step, n, time) in steps {
                match step {
                    0 | 1 => prop_assert_eq!(hash.set(&name(n), b"v"), model.insert(name(n), NEVER).is_none()),
                    2 => prop_assert_eq!(hash.remove(&name(n)), model.remove(&name(n)).is_some()),
                    3 | 4 => {
                        let exists = model.get_mut(&name(n)).map(|deadline| *deadline = time).is_some();
                        prop_assert_eq!(hash.set_expiry(&name(n), time), exists);
                    }
                    _ => {
                        let mut bytes = vec![];
                        hash.encode(&mut bytes);
                        hash = Hash::decode(&bytes).unwrap();
                        crate::keyspace::undo::Edit::detached(&mut hash).remove_expired(time / 4, usize::MAX);
                        model.retain(|_, deadline| *deadline >= time / 4);
                    }
                }
                let found: BTreeMap<_, _> = hash.iter().map(|(name, _)| (name.to_vec(), hash.expiry(name))).collect();
                prop_assert_eq!(&found, &model);
                let live = super::super::LiveHash::new(&hash, time);
                prop_assert_eq!(live.len(), model.values().filter(|deadline| **deadline >= time).count());
                prop_assert!(live.fields_at(&(0..live.len()).collect::<Vec<_>>()).eq(live.iter()));
            }
        }

        #[test]
        fn decoding_arbitrary_input_never_panics(mut bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let _ = Hash::decode(&bytes);
            for first in [codec::VERSION, WITH_DEADLINES] {
                bytes.insert(0, first);
                let _ = Hash::decode(&bytes);
            }
        }
    }

    #[test]
    fn encoding_thresholds_match_redis() {
        let mut hash = Hash::default();
        (0..512).for_each(|n| assert!(hash.set(&name(n), b"1")));
        assert_eq!(hash.encoding(), "listpack");
        hash.set(&name(512), b"1");
        assert_eq!(hash.encoding(), "hashtable");
        let mut hash = Hash::default();
        hash.set(b"f", &[b'x'; 64]);
        assert_eq!(hash.encoding(), "listpack");
        hash.set(b"f", &[b'x'; 65]);
        assert_eq!((hash.encoding(), hash.len()), ("hashtable", 1));
    }

    #[test]
    fn rejects_corrupt_input() {
        let mut hash = Hash::default();
        hash.set(b"a", b"1");
        let mut bytes = vec![];
        hash.encode(&mut bytes);
        for cut in 0..bytes.len() {
            assert!(Hash::decode(&bytes[..cut]).is_err(), "truncated at {cut}");
        }
        let twice = [codec::VERSION, 2, 1, b'a', 0, 1, b'a', 0];
        assert_eq!(Hash::decode(&twice).unwrap_err(), DecodeError::Damaged("duplicate hash field"));
        bytes.push(0);
        assert_eq!(Hash::decode(&bytes).unwrap_err(), DecodeError::Trailing);
    }
}
