//! The set type, which has three representations: a sorted array for small sets of integers, a packed buffer
//! for small sets of short strings, and an indexed table for all other sets.

use super::codec::{self, DecodeError, ValueReader, put_bytes, put_varint};
use super::dense::DenseTable;
use super::int_set::IntSet;
use super::packed::ForwardPacked;
use shared::limits::{SET_INTEGERS_MAX, SET_PACKED_BYTES_MAX, SET_PACKED_ENTRIES_MAX};
use shared::resp::write::Digits;
use std::ops::Deref;

/// A set of unique strings.
#[derive(Debug, Clone)]
pub struct Set {
    repr: Repr,
}

#[derive(Debug, Clone)]
enum Repr {
    Integers(IntSet),
    Packed(ForwardPacked),
    Indexed(Box<DenseTable<Box<[u8]>>>),
}

impl Default for Set {
    fn default() -> Set {
        Set { repr: Repr::Integers(IntSet::default()) }
    }
}

impl Set {
    /// Returns the number of members.
    pub fn len(&self) -> usize {
        match &self.repr {
            Repr::Integers(integers) => integers.len(),
            Repr::Packed(packed) => packed.len(),
            Repr::Indexed(dense) => dense.len(),
        }
    }

    /// Returns true if the set is empty, in which case its key is removed.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns true if the set is small and stored in a single allocation.
    pub const fn is_packed(&self) -> bool {
        !matches!(self.repr, Repr::Indexed(_))
    }

    /// Returns a member's index in [`Set::iter`] order, unless the set is packed.
    pub(in crate::keyspace) fn table_position(&self, member: &[u8]) -> Option<usize> {
        if let Repr::Indexed(dense) = &self.repr { dense.find(member) } else { None }
    }

    /// Returns the OBJECT ENCODING name.
    pub const fn encoding(&self) -> &'static str {
        match &self.repr {
            Repr::Integers(_) => "intset",
            Repr::Packed(_) => "listpack",
            Repr::Indexed(_) => "hashtable",
        }
    }

    /// Returns the heap usage in bytes.
    pub fn memory_bytes(&self) -> usize {
        match &self.repr {
            Repr::Integers(integers) => integers.memory_bytes(),
            Repr::Packed(packed) => packed.memory_bytes(),
            Repr::Indexed(dense) => size_of::<DenseTable<Box<[u8]>>>() + dense.memory_bytes(),
        }
    }

    /// Returns true if the string is a member.
    pub fn contains(&self, member: &[u8]) -> bool {
        match &self.repr {
            Repr::Integers(integers) => {
                parse_canonical_integer(member).is_some_and(|number| integers.contains(number))
            }
            Repr::Packed(packed) => packed.find(member, 1).is_some(),
            Repr::Indexed(dense) => dense.find(member).is_some(),
        }
    }

    /// Adds a member. Returns true if it is new.
    pub fn add(&mut self, member: &[u8]) -> bool {
        if let Repr::Integers(integers) = &mut self.repr {
            match parse_canonical_integer(member) {
                Some(number) if integers.len() < SET_INTEGERS_MAX => return integers.add(number),
                Some(number) if integers.contains(number) => return false,
                _ => self.convert_from_int_set(),
            }
        }
        if let Repr::Packed(packed) = &mut self.repr {
            if packed.find(member, 1).is_some() {
                return false;
            }
            if packed.len() < SET_PACKED_ENTRIES_MAX && member.len() <= SET_PACKED_BYTES_MAX {
                packed.push_back(member);
                return true;
            }
            self.convert_to_indexed();
        }
        let Repr::Indexed(dense) = &mut self.repr else { return false };
        let new = dense.find(member).is_none();
        if new {
            dense.push(member.into());
        }
        new
    }

    /// Removes a member. Returns true if it was in the set.
    pub fn remove(&mut self, member: &[u8]) -> bool {
        match &mut self.repr {
            Repr::Integers(integers) => {
                parse_canonical_integer(member).is_some_and(|number| integers.remove(number))
            }
            Repr::Packed(packed) => packed.find(member, 1).map(|at| packed.remove(at, 1)).is_some(),
            Repr::Indexed(dense) => dense.remove(member).is_some(),
        }
    }

    /// Returns the members, in the same order on every node.
    pub fn iter(&self) -> impl Iterator<Item = SetMember<'_>> {
        match &self.repr {
            Repr::Integers(integers) => SetIter::Integers(integers, 0),
            Repr::Packed(packed) => SetIter::Packed(packed.iter()),
            Repr::Indexed(dense) => SetIter::Indexed(dense.as_slice().iter()),
        }
    }

    /// Returns the member at `index` in [`Set::iter`] order.
    pub fn at(&self, index: usize) -> Option<SetMember<'_>> {
        match &self.repr {
            Repr::Integers(integers) => integers.at(index).map(Digits::new).map(SetMember::Integer),
            Repr::Packed(packed) => packed.get(index).map(SetMember::String),
            Repr::Indexed(dense) => dense.at(index).map(|member| SetMember::String(member)),
        }
    }

    /// Calls `visit` for a batch of members starting at `cursor` (0 for a new scan). Returns the next cursor,
    /// or 0 when done. Small sets are scanned in one call.
    pub fn scan(&self, cursor: u64, count: usize, mut visit: impl FnMut(&[u8])) -> u64 {
        match &self.repr {
            Repr::Indexed(dense) => dense.scan(cursor, count, |member| visit(member)),
            Repr::Integers(_) | Repr::Packed(_) => {
                self.iter().for_each(|member| visit(&member));
                0
            }
        }
    }

    /// Appends the encoded set: version, count, then each member.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.push(codec::VERSION);
        put_varint(out, self.len() as u64);
        self.iter().for_each(|member| put_bytes(out, &member));
    }

    /// Decodes a set written by [`Set::encode`].
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError`] on a version mismatch, truncated input, trailing bytes or a duplicate member.
    pub fn decode(bytes: &[u8]) -> Result<Set, DecodeError> {
        let mut reader = ValueReader::open(bytes)?;
        let count = reader.count(1)?;
        let mut set = Set::default();
        if count > SET_INTEGERS_MAX.max(SET_PACKED_ENTRIES_MAX) {
            set.repr = Repr::Indexed(Box::new(DenseTable::with_capacity(count)));
        }
        for _ in 0..count {
            if !set.add(reader.bytes()?) {
                return Err(DecodeError::Damaged("duplicate set member"));
            }
        }
        reader.finish()?;
        Ok(set)
    }

    fn convert_from_int_set(&mut self) {
        let fits = self.len() <= SET_PACKED_ENTRIES_MAX;
        if !fits {
            return self.convert_to_indexed();
        }
        let packed = self.iter().collect();
        self.repr = Repr::Packed(packed);
    }

    fn convert_to_indexed(&mut self) {
        let mut dense = DenseTable::with_capacity(self.len() + 1);
        self.iter().for_each(|member| dense.push(Box::from(&*member)));
        self.repr = Repr::Indexed(Box::new(dense));
    }
}

/// A set member as bytes, either borrowed from the set or formatted from an integer.
#[derive(Debug, Clone, Copy)]
pub enum SetMember<'a> {
    /// A member that is stored as a string.
    String(&'a [u8]),
    /// A member of an integer set.
    Integer(Digits),
}

impl Deref for SetMember<'_> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            SetMember::String(bytes) => bytes,
            SetMember::Integer(digits) => digits.as_ref(),
        }
    }
}

/// An iterator over a [`Set`].
#[derive(Debug, Clone)]
enum SetIter<'a> {
    Integers(&'a IntSet, usize),
    Packed(super::packed::PackedIter<'a, false>),
    Indexed(std::slice::Iter<'a, Box<[u8]>>),
}

impl<'a> Iterator for SetIter<'a> {
    type Item = SetMember<'a>;

    fn next(&mut self) -> Option<SetMember<'a>> {
        match self {
            SetIter::Integers(integers, index) => {
                let number = integers.at(*index)?;
                *index += 1;
                Some(SetMember::Integer(Digits::new(number)))
            }
            SetIter::Packed(packed) => packed.next().map(SetMember::String),
            SetIter::Indexed(members) => members.next().map(|member| SetMember::String(member)),
        }
    }
}

/// Parses an integer, accepting only its canonical form.
fn parse_canonical_integer(bytes: &[u8]) -> Option<i64> {
    if bytes.is_empty() || bytes.len() > 20 {
        return None;
    }
    let number: i64 = std::str::from_utf8(bytes).ok()?.parse().ok()?;
    (Digits::new(number).as_ref() == bytes).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn member() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![
            20 => (-400i64..400).prop_map(|n| n.to_string().into_bytes()),
            1 => (0u16..300).prop_map(|n| format!("m{n}").into_bytes()),
            1 => any::<i64>().prop_map(|n| n.to_string().into_bytes()),
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        #[test]
        fn set_matches_model(
            integers_only: bool,
            steps in proptest::collection::vec((0u8..8, member()), 0..1200),
        ) {
            let mut set = Set::default();
            let mut model = BTreeSet::new();
            for (kind, member) in steps {
                if integers_only && member[0] == b'm' {
                    continue;
                }
                match kind {
                    0..=5 => prop_assert_eq!(set.add(&member), model.insert(member.clone())),
                    _ => prop_assert_eq!(set.remove(&member), model.remove(&member)),
                }
                prop_assert_eq!(set.contains(&member), model.contains(&member));
                prop_assert_eq!(set.len(), model.len());
            }
            let found: BTreeSet<_> = set.iter().map(|member| member.to_vec()).collect();
            prop_assert_eq!(&found, &model);
            for (index, member) in set.iter().enumerate() {
                prop_assert_eq!(&*set.at(index).unwrap(), &*member);
            }
            let mut bytes = vec![];
            set.encode(&mut bytes);
            let back = Set::decode(&bytes).unwrap();
            prop_assert_eq!(back.len(), set.len());
            prop_assert!(model.iter().all(|member| back.contains(member)));
        }

        #[test]
        fn integers_are_formatted_as_decimal(number: i64) {
            let text = number.to_string();
            prop_assert_eq!(&*SetMember::Integer(Digits::new(number)), text.as_bytes());
            prop_assert_eq!(parse_canonical_integer(text.as_bytes()), Some(number));
        }

        #[test]
        fn decoding_arbitrary_input_never_panics(mut bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let _ = Set::decode(&bytes);
            bytes.insert(0, codec::VERSION);
            let _ = Set::decode(&bytes);
        }
    }

    #[test]
    fn only_canonical_form_parses_as_integer() {
        for other in ["", "-", "+1", "01", "-0", " 1", "1 ", "9223372036854775808", "1.0"] {
            assert_eq!(parse_canonical_integer(other.as_bytes()), None, "{other}");
        }
    }

    #[test]
    fn encoding_thresholds_match_redis() {
        let mut set = Set::default();
        (0..512).for_each(|n: i32| assert!(set.add(n.to_string().as_bytes())));
        assert_eq!(set.encoding(), "intset");
        assert!(!set.add(b"511"));
        assert_eq!(set.encoding(), "intset");
        set.add(b"512");
        assert_eq!((set.encoding(), set.len()), ("hashtable", 513));
        let mut set = Set::default();
        set.add(b"1");
        set.add(b"a");
        assert_eq!((set.encoding(), set.len()), ("listpack", 2));
    }
}
