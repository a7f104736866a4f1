//! A hash: fields with values. Small hashes are packed in one allocation, large ones have an index.
//!
//! Fields may have deadlines. Such a hash has a form of its own, so other hashes pay nothing for that.

use super::codec::{self, DecodeError, Reader, bytes_at, put_bytes, put_varint, varint_len};
use super::dense::{Dense, Record};
use super::field_deadlines::FieldDeadlines;
use super::heap::allocated;
use super::packed::OneWay;
use crate::keyspace::entry::NEVER;
use shared::limits::{HASH_PACKED_BYTES_MAX, HASH_PACKED_ENTRIES_MAX};

/// The first byte of an encoded hash with deadlines. The plain encoding follows. Then each field has a
/// varint: its deadline plus one, or 0 for none.
const WITH_DEADLINES: u8 = 0x81;

const _: () = assert!(size_of::<Hash>() == size_of::<OneWay>(), "the other forms take no room");

/// Fields with values.
#[derive(Debug, Clone)]
pub struct Hash {
    repr: Repr,
}

#[derive(Debug, Clone)]
enum Repr {
    /// Names and values in turn, in the order of insertion.
    Packed(OneWay),
    Indexed(Box<Dense<Field>>),
    Expiring(Box<Expiring>),
}

/// A hash with deadlines.
#[derive(Debug, Clone)]
struct Expiring {
    fields: Dense<Field>,
    deadlines: FieldDeadlines,
    /// The time under which the partition has listed the hash, Unix milliseconds or [`NEVER`].
    scheduled: u64,
}

/// The length of the name, the name and the value, in one allocation.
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
        allocated(self.0.len())
    }
}

impl Default for Hash {
    fn default() -> Hash {
        Hash::new()
    }
}

impl Hash {
    /// Creates a hash without fields.
    pub const fn new() -> Hash {
        Hash { repr: Repr::Packed(OneWay::new()) }
    }

    /// Returns the number of fields.
    pub fn len(&self) -> usize {
        match &self.repr {
            Repr::Packed(packed) => packed.len() / 2,
            Repr::Indexed(dense) => dense.len(),
            Repr::Expiring(expiring) => expiring.fields.len(),
        }
    }

    /// Returns true if there are no fields. The key is then removed.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns true if the hash is small and packed. Then [`Hash::at`] goes through its fields.
    pub const fn is_packed(&self) -> bool {
        matches!(self.repr, Repr::Packed(_))
    }

    /// Returns the name for OBJECT ENCODING.
    pub const fn encoding(&self) -> &'static str {
        match &self.repr {
            Repr::Packed(_) => "listpack",
            Repr::Indexed(_) | Repr::Expiring(_) => "hashtable",
        }
    }

    /// Returns the bytes of the allocations behind this structure.
    pub fn memory_bytes(&self) -> usize {
        match &self.repr {
            Repr::Packed(packed) => packed.memory_bytes(),
            Repr::Indexed(dense) => size_of::<Dense<Field>>() + dense.memory_bytes(),
            Repr::Expiring(expiring) => {
                size_of::<Expiring>() + expiring.fields.memory_bytes() + expiring.deadlines.memory_bytes()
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

    /// Sets a field, which loses its deadline. Returns true if it is new.
    pub fn set(&mut self, name: &[u8], value: &[u8]) -> bool {
        if let Repr::Packed(packed) = &mut self.repr {
            if name.len() > HASH_PACKED_BYTES_MAX || value.len() > HASH_PACKED_BYTES_MAX {
                self.index();
            } else {
                if let Some((_, at)) = packed.find(name, 2).and_then(|at| packed.entry(at)) {
                    packed.replace(at, value);
                    return false;
                }
                if packed.len() / 2 < HASH_PACKED_ENTRIES_MAX {
                    packed.push_back(name);
                    packed.push_back(value);
                    return true;
                }
                self.index();
            }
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
            Repr::Packed(packed) => match packed.find(name, 2) {
                Some(at) => {
                    packed.remove(at, 2);
                    true
                }
                None => false,
            },
            Repr::Indexed(dense) => dense.remove(name).is_some(),
            Repr::Expiring(expiring) => {
                let Some(removed) = expiring.fields.remove(name) else { return false };
                expiring.deadlines.swap_remove(removed.at, expiring.fields.len());
                true
            }
        }
    }

    /// Returns the deadline of a field, Unix milliseconds. It is [`NEVER`] for a field without one, and for a
    /// missing field.
    pub fn deadline(&self, name: &[u8]) -> u64 {
        let Repr::Expiring(expiring) = &self.repr else { return NEVER };
        expiring.fields.find(name).map_or(NEVER, |at| expiring.deadlines.get(at))
    }

    /// Sets the deadline of a field; [`NEVER`] removes it. Returns false if the field does not exist.
    pub fn set_deadline(&mut self, name: &[u8], deadline: u64) -> bool {
        if !matches!(self.repr, Repr::Expiring(_)) {
            let exists = self.get(name).is_some();
            if !exists || deadline == NEVER {
                return exists;
            }
            let (fields, deadlines) = (self.take_fields(), FieldDeadlines::default());
            self.repr = Repr::Expiring(Box::new(Expiring { fields, deadlines, scheduled: NEVER }));
        }
        let Repr::Expiring(expiring) = &mut self.repr else { return false };
        expiring.fields.find(name).map(|at| expiring.deadlines.set(at, deadline)).is_some()
    }

    /// Returns the earliest deadline of a field, or [`NEVER`] if no field has one.
    #[inline]
    pub fn earliest_deadline(&self) -> u64 {
        if let Repr::Expiring(expiring) = &self.repr { expiring.deadlines.earliest() } else { NEVER }
    }

    /// Returns the latest deadline of a field, or [`NEVER`] if some field has none.
    pub fn latest_deadline(&self) -> u64 {
        match &self.repr {
            Repr::Expiring(expiring) if expiring.deadlines.len() == self.len() => expiring.deadlines.latest(),
            _ => NEVER,
        }
    }

    /// Returns the indices of the fields whose deadline is before `now_ms`, the earliest first.
    pub fn overdue(&self, now_ms: u64) -> impl Iterator<Item = usize> {
        let deadlines =
            if let Repr::Expiring(expiring) = &self.repr { Some(&expiring.deadlines) } else { None };
        deadlines.into_iter().flat_map(move |deadlines| deadlines.overdue(now_ms))
    }

    /// Removes up to `limit` fields whose deadline is before `now_ms`. Returns their names.
    pub fn remove_overdue(&mut self, now_ms: u64, limit: usize) -> Vec<Vec<u8>> {
        let fields = self.overdue(now_ms).take(limit).filter_map(|index| self.at(index));
        let mut names: Vec<_> = fields.map(|(name, _)| name.to_vec()).collect();
        names.retain(|name| self.remove(name));
        names
    }

    /// Returns the time under which the partition has listed the hash, or [`NEVER`].
    #[inline]
    pub(in crate::keyspace) fn scheduled(&self) -> u64 {
        if let Repr::Expiring(expiring) = &self.repr { expiring.scheduled } else { NEVER }
    }

    /// Sets [`Hash::scheduled`] to the earliest deadline, but at least to `not_before`. Returns the old and
    /// the new time if the hash has deadlines, or has just lost the last one. Then it takes the plain form
    /// again.
    #[inline]
    pub(in crate::keyspace) fn reschedule(&mut self, not_before: u64) -> Option<(u64, u64)> {
        let Repr::Expiring(expiring) = &mut self.repr else { return None };
        let new = expiring.deadlines.earliest().max(not_before);
        let old = std::mem::replace(&mut expiring.scheduled, new);
        if new == NEVER {
            self.index();
        }
        Some((old, new))
    }

    /// Returns fields and values, in the same order on every node.
    pub fn iter(&self) -> Iter<'_> {
        Iter {
            source: match &self.repr {
                Repr::Packed(packed) => Source::Packed(packed.iter()),
                Repr::Indexed(dense) => Source::Indexed(dense.as_slice().iter()),
                Repr::Expiring(expiring) => Source::Indexed(expiring.fields.as_slice().iter()),
            },
        }
    }

    /// Returns the field with this index of [`Hash::iter`]. This takes O(1) for a large hash. For a small one
    /// it goes through at most `HASH_PACKED_ENTRIES_MAX` fields.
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

    /// Calls `visit` for some fields, from `cursor` on. Cursor 0 begins a scan. Returns the next cursor, or 0
    /// at the end. A small hash is visited in one call.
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

    /// Appends the encoded hash: version, count, then name and value of each field. A hash with deadlines has
    /// a byte before this, and its deadlines behind it.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let has_deadlines = self.earliest_deadline() != NEVER;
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

    /// Reads a hash that [`Hash::encode`] wrote.
    ///
    /// # Errors
    ///
    /// [`DecodeError`] if the bytes have another version, end too early or go on after the value, or if a
    /// field is repeated.
    pub fn decode(bytes: &[u8]) -> Result<Hash, DecodeError> {
        let with_deadlines = bytes.strip_prefix(&[WITH_DEADLINES]);
        let mut reader = Reader::open(with_deadlines.unwrap_or(bytes))?;
        let count = reader.count(2)?;
        let mut hash = Hash::new();
        if count > HASH_PACKED_ENTRIES_MAX {
            hash.repr = Repr::Indexed(Box::new(Dense::with_capacity(count)));
        }
        for _ in 0..count {
            if !hash.set(reader.bytes()?, reader.bytes()?) {
                return Err(DecodeError::Damaged("a field of a hash stands twice"));
            }
        }
        if with_deadlines.is_some() {
            let mut deadlines = FieldDeadlines::default();
            for at in 0..count {
                deadlines.set(at, reader.varint()?.wrapping_sub(1));
            }
            let fields = hash.take_fields();
            hash.repr = Repr::Expiring(Box::new(Expiring { fields, deadlines, scheduled: NEVER }));
        }
        reader.finish()?;
        Ok(hash)
    }

    fn index(&mut self) {
        self.repr = Repr::Indexed(Box::new(self.take_fields()));
    }

    /// Takes all fields, with an index and without their deadlines.
    fn take_fields(&mut self) -> Dense<Field> {
        let old = std::mem::take(self);
        match old.repr {
            Repr::Indexed(dense) => *dense,
            Repr::Expiring(expiring) => expiring.fields,
            Repr::Packed(_) => {
                let mut dense = Dense::with_capacity(old.len() + 1);
                old.iter().for_each(|(name, value)| dense.push(Field::new(name, value)));
                dense
            }
        }
    }
}

/// Fields and values of a [`Hash`].
#[derive(Debug, Clone)]
pub struct Iter<'a> {
    source: Source<'a>,
}

#[derive(Debug, Clone)]
enum Source<'a> {
    Packed(super::packed::Iter<'a, false>),
    Indexed(std::slice::Iter<'a, Field>),
}

impl<'a> Iterator for Iter<'a> {
    type Item = (&'a [u8], &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        match &mut self.source {
            Source::Packed(packed) => Some((packed.next()?, packed.next()?)),
            Source::Indexed(fields) => fields.next().map(Field::parts),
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
        fn a_hash_behaves_as_a_map(steps in proptest::collection::vec(step(), 0..1500)) {
            let mut hash = Hash::new();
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
        fn deadlines_stay_with_their_fields(steps in proptest::collection::vec((0..6, 0u16..30, 0u64..20), 0..200)) {
            let (mut hash, mut model) = (Hash::new(), BTreeMap::new());
            for (step, n, time) in steps {
                match step {
                    0 | 1 => prop_assert_eq!(hash.set(&name(n), b"v"), model.insert(name(n), NEVER).is_none()),
                    2 => prop_assert_eq!(hash.remove(&name(n)), model.remove(&name(n)).is_some()),
                    3 | 4 => {
                        let exists = model.get_mut(&name(n)).map(|deadline| *deadline = time).is_some();
                        prop_assert_eq!(hash.set_deadline(&name(n), time), exists);
                    }
                    _ => {
                        let mut bytes = vec![];
                        hash.encode(&mut bytes);
                        hash = Hash::decode(&bytes).unwrap();
                        hash.remove_overdue(time / 4, usize::MAX);
                        model.retain(|_, deadline| *deadline >= time / 4);
                    }
                }
                let found: BTreeMap<_, _> = hash.iter().map(|(name, _)| (name.to_vec(), hash.deadline(name))).collect();
                prop_assert_eq!(&found, &model);
                let live = super::super::LiveHash::new(&hash, time);
                prop_assert_eq!(live.len(), model.values().filter(|deadline| **deadline >= time).count());
                prop_assert!(live.pick(&(0..live.len()).collect::<Vec<_>>()).eq(live.iter()));
            }
        }

        #[test]
        fn hostile_bytes_are_refused_without_panic(mut bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let _ = Hash::decode(&bytes);
            for first in [codec::VERSION, WITH_DEADLINES] {
                bytes.insert(0, first);
                let _ = Hash::decode(&bytes);
            }
        }
    }

    #[test]
    fn the_encoding_changes_where_redis_changes_it() {
        let mut hash = Hash::new();
        (0..512).for_each(|n| assert!(hash.set(&name(n), b"1")));
        assert_eq!(hash.encoding(), "listpack");
        hash.set(&name(512), b"1");
        assert_eq!(hash.encoding(), "hashtable");
        let mut hash = Hash::new();
        hash.set(b"f", &[b'x'; 64]);
        assert_eq!(hash.encoding(), "listpack");
        hash.set(b"f", &[b'x'; 65]);
        assert_eq!((hash.encoding(), hash.len()), ("hashtable", 1));
    }

    #[test]
    fn damage_is_refused() {
        let mut hash = Hash::new();
        hash.set(b"a", b"1");
        let mut bytes = vec![];
        hash.encode(&mut bytes);
        for cut in 0..bytes.len() {
            assert!(Hash::decode(&bytes[..cut]).is_err(), "cut at {cut}");
        }
        let twice = [codec::VERSION, 2, 1, b'a', 0, 1, b'a', 0];
        assert_eq!(Hash::decode(&twice).unwrap_err(), DecodeError::Damaged("a field of a hash stands twice"));
        bytes.push(0);
        assert_eq!(Hash::decode(&bytes).unwrap_err(), DecodeError::Trailing);
    }
}
