//! A sequence of strings packed into a single allocation. It stores either an entire small collection or one
//! node of a large list.
//!
//! Each entry consists of a length prefix, the bytes, and a length suffix, allowing traversal in both
//! directions. Strings up to 127 bytes have just two bytes of overhead. Free space at the front makes
//! prepending cheap too.

use super::codec::{VARINT_BYTES_MAX, put_varint, varint_at, varint_len};
use super::heap::{allocation_size, reserve};

/// A sequence of strings in one allocation. A [`Position`] is valid until the next mutation.
#[derive(Debug, Clone, Default)]
pub struct PackedStrings<const TWO_WAY: bool> {
    /// Free space reserved for prepending, followed by the entries.
    bytes: Vec<u8>,
    /// Offset of the first entry, which equals the amount of free space at the front.
    start: usize,
    len: usize,
}

/// Packed strings that can be traversed in both directions.
pub type Packed = PackedStrings<true>;

/// Packed strings without length suffixes, which can only be traversed forward. Used by sets.
pub type ForwardPacked = PackedStrings<false>;

/// The offset of an entry, or the offset just past the last entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position(usize);

impl<const TWO_WAY: bool> PackedStrings<TWO_WAY> {
    /// Creates an empty collection without allocating.
    pub const fn new() -> Self {
        PackedStrings { bytes: Vec::new(), start: 0, len: 0 }
    }

    /// Returns the number of entries.
    pub const fn len(&self) -> usize {
        self.len
    }

    /// Returns true if there are no entries.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the encoded size of all entries, excluding unused space at either end of the buffer.
    pub fn entry_bytes(&self) -> usize {
        self.bytes.len() - self.start
    }

    /// Returns the encoded size of a string of `length` bytes.
    pub const fn encoded_len(length: usize) -> usize {
        varint_len(length as u64) + length + Self::length_suffix_size(length)
    }

    /// Returns the allocation size in bytes.
    pub fn memory_bytes(&self) -> usize {
        allocation_size(self.bytes.capacity())
    }

    /// Appends an entry.
    pub fn push_back(&mut self, entry: &[u8]) {
        reserve(&mut self.bytes, Self::encoded_len(entry.len()));
        Self::put_entry(&mut self.bytes, entry);
        self.len += 1;
    }

    /// Returns the position of the first entry, or the end position if there are no entries.
    pub const fn first(&self) -> Position {
        Position(self.start)
    }

    /// Returns the position just past the last entry.
    pub fn end(&self) -> Position {
        Position(self.bytes.len())
    }

    /// Returns the entry at the given position along with the position of the next entry, or `None` at the
    /// end.
    pub fn entry(&self, at: Position) -> Option<(&[u8], Position)> {
        let mut begin = at.0;
        let length = varint_at(&self.bytes, &mut begin)? as usize;
        let end = begin + length;
        let next = end + Self::length_suffix_size(length);
        Some((self.bytes.get(begin..end)?, Position(next)))
    }

    /// Returns the entry before `at` and its position, or `None` at the first entry.
    fn entry_before(&self, at: Position) -> Option<(&[u8], Position)> {
        if at.0 <= self.start {
            return None;
        }
        let length = decode_length_suffix(&self.bytes[self.start..at.0])?;
        let end = at.0.checked_sub(varint_len(length as u64))?;
        let begin = end.checked_sub(length)?;
        let own = begin.checked_sub(varint_len(length as u64))?;
        Some((self.bytes.get(begin..end)?, Position(own)))
    }

    /// Returns the position of entry `index`, or the end position if the index is out of range. Bidirectional
    /// collections are searched from whichever end is closer.
    pub fn position(&self, index: usize) -> Position {
        if index >= self.len {
            return self.end();
        }
        if !TWO_WAY || index <= self.len / 2 {
            return self.advance(self.first(), index);
        }
        let mut at = self.end();
        for _ in index..self.len {
            let Some((_, before)) = self.entry_before(at) else { break };
            at = before;
        }
        at
    }

    /// Returns the position `count` entries ahead, or the end position if too few entries remain.
    pub fn advance(&self, mut at: Position, count: usize) -> Position {
        for _ in 0..count {
            let Some((_, next)) = self.entry(at) else { break };
            at = next;
        }
        at
    }

    /// Returns the entry at `index`.
    pub fn get(&self, index: usize) -> Option<&[u8]> {
        self.entry(self.position(index)).map(|(entry, _)| entry)
    }

    /// Returns the position of the first entry equal to `wanted`. Compares only every `stride`-th entry,
    /// starting with the first.
    pub fn find(&self, wanted: &[u8], stride: usize) -> Option<Position> {
        let mut at = self.first();
        while let Some((entry, next)) = self.entry(at) {
            if entry == wanted {
                return Some(at);
            }
            at = self.advance(next, stride.saturating_sub(1));
        }
        None
    }

    /// Replaces the entry at `at`.
    pub fn replace(&mut self, at: Position, entry: &[u8]) {
        let Some((old, next)) = self.entry(at) else { return };
        if old.len() == entry.len() {
            let begin = at.0 + varint_len(entry.len() as u64);
            self.bytes[begin..begin + entry.len()].copy_from_slice(entry);
            return;
        }
        self.splice(at.0, next.0, entry);
    }

    /// Inserts a string before the entry at the given position, or appends it if that is the end position.
    pub fn insert(&mut self, at: Position, entry: &[u8]) {
        if at == self.end() {
            return self.push_back(entry);
        }
        self.splice(at.0, at.0, entry);
        self.len += 1;
    }

    /// Removes up to `count` entries starting at `at`. Returns the position of the following entry.
    pub fn remove(&mut self, at: Position, count: usize) -> Position {
        let mut end = at;
        let mut removed = 0;
        while removed < count
            && let Some((_, next)) = self.entry(end)
        {
            end = next;
            removed += 1;
        }
        self.len -= removed;
        if at.0 == self.start {
            self.start = end.0;
            self.maybe_shrink();
            return self.first();
        }
        let before = at.0 - self.start;
        self.bytes.drain(at.0..end.0);
        // `maybe_shrink` may remove the free space at the front, so compute the position relative to the
        // first entry.
        self.maybe_shrink();
        Position(self.start + before)
    }

    /// Releases unused space at both ends of the buffer.
    pub fn shrink(&mut self) {
        if self.start > 0 {
            self.bytes.drain(..self.start);
            self.start = 0;
        }
        self.bytes.shrink_to_fit();
    }

    /// Returns the entries in order.
    pub fn iter(&self) -> PackedIter<'_, TWO_WAY> {
        PackedIter { packed: self, front: self.first(), back: self.end() }
    }

    /// Returns the size of the length suffix for a string of `length` bytes.
    const fn length_suffix_size(length: usize) -> usize {
        if TWO_WAY { varint_len(length as u64) } else { 0 }
    }

    fn put_entry(out: &mut Vec<u8>, entry: &[u8]) {
        put_varint(out, entry.len() as u64);
        out.extend_from_slice(entry);
        if TWO_WAY {
            let behind = out.len();
            put_varint(out, entry.len() as u64);
            out[behind..].reverse();
        }
    }

    fn splice(&mut self, begin: usize, end: usize, entry: &[u8]) {
        let mut encoded = Vec::with_capacity(Self::encoded_len(entry.len()));
        Self::put_entry(&mut encoded, entry);
        reserve(&mut self.bytes, encoded.len().saturating_sub(end - begin));
        self.bytes.splice(begin..end, encoded);
    }

    /// Frees memory after a removal if the allocation is more than four times the required size.
    fn maybe_shrink(&mut self) {
        let live = self.entry_bytes();
        if self.len == 0 {
            *self = Self::new();
        } else if self.bytes.capacity() > 64 && self.bytes.capacity() / 4 > live {
            self.shrink();
        }
    }
}

impl Packed {
    /// Prepends an entry.
    pub fn push_front(&mut self, entry: &[u8]) {
        let size = Self::encoded_len(entry.len());
        if self.start < size {
            self.widen_gap(size);
        }
        let (mut head, mut head_len) = ([0; VARINT_BYTES_MAX], 0);
        let mut rest = entry.len();
        while rest >= 0x80 {
            head[head_len] = rest as u8 | 0x80;
            head_len += 1;
            rest >>= 7;
        }
        head[head_len] = rest as u8;
        head_len += 1;
        let (begin, end) = (self.start - size, self.start);
        self.bytes[begin..begin + head_len].copy_from_slice(&head[..head_len]);
        self.bytes[begin + head_len..end - head_len].copy_from_slice(entry);
        head[..head_len].reverse();
        self.bytes[end - head_len..end].copy_from_slice(&head[..head_len]);
        self.start = begin;
        self.len += 1;
    }

    /// Removes the first `count` entries.
    pub fn drop_front(&mut self, count: usize) {
        self.remove(self.first(), count);
    }

    /// Iterates over the entries from `index` on.
    pub fn iter_from(&self, index: usize) -> PackedIter<'_> {
        PackedIter { front: self.position(index), ..self.iter() }
    }

    /// Removes the last `count` entries.
    pub fn drop_back(&mut self, count: usize) {
        let keep = self.len.saturating_sub(count);
        let at = self.position(keep);
        self.bytes.truncate(at.0);
        self.len = keep;
        self.maybe_shrink();
    }

    /// Moves the entries from `index` onward into a new collection.
    pub fn split_off(&mut self, index: usize) -> Packed {
        let at = self.position(index);
        let tail =
            Packed { bytes: self.bytes[at.0..].to_vec(), start: 0, len: self.len.saturating_sub(index) };
        self.bytes.truncate(at.0);
        self.len = self.len.min(index);
        self.shrink();
        tail
    }

    fn widen_gap(&mut self, needed: usize) {
        let live = self.entry_bytes();
        let gap = needed + live / 4;
        let mut bytes = Vec::with_capacity(gap + live);
        bytes.resize(gap, 0);
        bytes.extend_from_slice(&self.bytes[self.start..]);
        self.bytes = bytes;
        self.start = gap;
    }
}

impl<M: std::ops::Deref<Target = [u8]>, const TWO_WAY: bool> FromIterator<M> for PackedStrings<TWO_WAY> {
    fn from_iter<I: IntoIterator<Item = M>>(entries: I) -> Self {
        let mut packed = Self::new();
        entries.into_iter().for_each(|entry| packed.push_back(&entry));
        packed
    }
}

impl PartialEq for Packed {
    fn eq(&self, other: &Packed) -> bool {
        self.len == other.len && self.bytes[self.start..] == other.bytes[other.start..]
    }
}

/// An iterator over [`PackedStrings`].
#[derive(Debug, Clone)]
pub struct PackedIter<'a, const TWO_WAY: bool = true> {
    packed: &'a PackedStrings<TWO_WAY>,
    front: Position,
    back: Position,
}

impl<'a, const TWO_WAY: bool> Iterator for PackedIter<'a, TWO_WAY> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        if self.front >= self.back {
            return None;
        }
        let (entry, next) = self.packed.entry(self.front)?;
        self.front = next;
        Some(entry)
    }
}

impl DoubleEndedIterator for PackedIter<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        if self.front >= self.back {
            return None;
        }
        let (entry, before) = self.packed.entry_before(self.back)?;
        self.back = before;
        Some(entry)
    }
}

/// Decodes the length suffix at the end of `bytes`.
fn decode_length_suffix(bytes: &[u8]) -> Option<usize> {
    let mut reversed = [0; VARINT_BYTES_MAX];
    let mut count = 0;
    for (to, from) in reversed.iter_mut().zip(bytes.iter().rev()) {
        *to = *from;
        count += 1;
        if *from < 0x80 {
            break;
        }
    }
    varint_at(&reversed[..count], &mut 0).and_then(|length| usize::try_from(length).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::VecDeque;

    #[derive(Debug, Clone)]
    enum Step {
        PushBack(Vec<u8>),
        PushFront(Vec<u8>),
        Insert(usize, Vec<u8>),
        Replace(usize, Vec<u8>),
        Remove(usize, usize),
        DropFront(usize),
        DropBack(usize),
        SplitAndJoin(usize),
    }

    fn string() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![5 => proptest::collection::vec(any::<u8>(), 0..10), 1 => proptest::collection::vec(any::<u8>(), 120..300)]
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![
            string().prop_map(Step::PushBack),
            string().prop_map(Step::PushFront),
            (0usize..30, string()).prop_map(|(at, entry)| Step::Insert(at, entry)),
            (0usize..30, string()).prop_map(|(at, entry)| Step::Replace(at, entry)),
            (0usize..30, 0usize..4).prop_map(|(at, count)| Step::Remove(at, count)),
            (0usize..4).prop_map(Step::DropFront),
            (0usize..4).prop_map(Step::DropBack),
            (0usize..30).prop_map(Step::SplitAndJoin),
        ]
    }

    proptest! {
        #[test]
        fn packed_list_matches_deque_model(steps in proptest::collection::vec(step(), 0..80)) {
            let mut packed = Packed::new();
            let mut model: VecDeque<Vec<u8>> = VecDeque::new();
            for step in steps {
                match step {
                    Step::PushBack(entry) => { packed.push_back(&entry); model.push_back(entry); }
                    Step::PushFront(entry) => { packed.push_front(&entry); model.push_front(entry); }
                    Step::Insert(at, entry) => {
                        let at = at.min(model.len());
                        packed.insert(packed.position(at), &entry);
                        model.insert(at, entry);
                    }
                    Step::Replace(at, entry) => {
                        packed.replace(packed.position(at), &entry);
                        if let Some(place) = model.get_mut(at) { *place = entry; }
                    }
                    Step::Remove(at, count) => {
                        let at = at.min(model.len());
                        let next = packed.remove(packed.position(at), count);
                        let end = (at + count).min(model.len());
                        model.drain(at..end);
                        prop_assert_eq!(packed.entry(next).map(|(entry, _)| entry), model.get(at).map(Vec::as_slice));
                    }
                    Step::DropFront(count) => { packed.drop_front(count); model.drain(..count.min(model.len())); }
                    Step::DropBack(count) => {
                        packed.drop_back(count);
                        model.truncate(model.len().saturating_sub(count));
                    }
                    Step::SplitAndJoin(at) => {
                        let tail = packed.split_off(at);
                        tail.iter().for_each(|element| packed.push_back(element));
                    }
                }
                prop_assert_eq!(packed.len(), model.len());
                prop_assert!(packed.iter().eq(model.iter().map(Vec::as_slice)));
                prop_assert!(packed.iter().rev().eq(model.iter().rev().map(Vec::as_slice)));
                for index in 0..=model.len() {
                    prop_assert_eq!(packed.get(index), model.get(index).map(Vec::as_slice));
                }
            }
        }
    }

    #[test]
    fn find_with_stride_checks_only_every_nth_entry() {
        let mut packed = Packed::new();
        for entry in [b"a", b"b", b"b", b"x"] {
            packed.push_back(entry);
        }
        assert_eq!(packed.find(b"b", 2), Some(packed.position(2)));
        assert_eq!(packed.find(b"x", 2), None);
        assert_eq!(packed.find(b"x", 1), Some(packed.position(3)));
    }
}
