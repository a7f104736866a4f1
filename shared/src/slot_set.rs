//! A slot bitmap, used in gossip messages to advertise a node's slots.

use std::fmt;
use std::ops::RangeInclusive;

use crate::limits::SLOTS;
use crate::slot::Slot;

const WORDS: usize = SLOTS / 64;
static NONE: [u64; WORDS] = [0; WORDS];

/// A set of slots, stored as a 2 KiB bitmap. Slot `n` is bit `n % 64` of word `n / 64`.
#[derive(Clone, PartialEq, Eq)]
pub struct SlotSet {
    words: Box<[u64; WORDS]>,
}

impl SlotSet {
    /// Length of the binary form, in bytes.
    pub const WIRE_BYTES: usize = SLOTS / 8;

    /// The empty set.
    pub fn new() -> SlotSet {
        SlotSet { words: Box::new([0; WORDS]) }
    }

    /// The set of all slots.
    pub fn full() -> SlotSet {
        SlotSet { words: Box::new([u64::MAX; WORDS]) }
    }

    /// Adds a slot. Returns true if it was not in the set.
    pub fn insert(&mut self, slot: Slot) -> bool {
        let (word, bit) = word_and_bit(slot);
        let new = self.words[word] & bit == 0;
        self.words[word] |= bit;
        new
    }

    /// Removes a slot. Returns true if it was in the set.
    pub fn remove(&mut self, slot: Slot) -> bool {
        let (word, bit) = word_and_bit(slot);
        let had = self.words[word] & bit != 0;
        self.words[word] &= !bit;
        had
    }

    /// Returns true if the slot is in the set.
    #[inline]
    pub fn contains(&self, slot: Slot) -> bool {
        let (word, bit) = word_and_bit(slot);
        self.words[word] & bit != 0
    }

    /// Number of slots in the set.
    pub fn len(&self) -> usize {
        self.words.iter().map(|w| w.count_ones() as usize).sum()
    }

    /// Returns true if the set is empty.
    pub fn is_empty(&self) -> bool {
        *self.words == NONE
    }

    /// The slots of the set, in order.
    pub fn iter(&self) -> impl Iterator<Item = Slot> + '_ {
        self.words.iter().enumerate().flat_map(|(index, &word)| {
            let mut rest = word;
            std::iter::from_fn(move || {
                let bit = rest.trailing_zeros() as usize;
                // Clear the lowest bit, or stop if none is left.
                rest &= rest.checked_sub(1)?;
                Slot::new((index * 64 + bit) as u16)
            })
        })
    }

    /// The slots of this set that are not in the other set.
    pub fn difference(&self, other: &SlotSet) -> SlotSet {
        let mut rest = self.clone();
        rest.words.iter_mut().zip(other.words.iter()).for_each(|(word, other)| *word &= !other);
        rest
    }

    /// The slots in either set.
    pub fn union(&self, other: &SlotSet) -> SlotSet {
        let mut sum = self.clone();
        sum.words.iter_mut().zip(other.words.iter()).for_each(|(word, other)| *word |= other);
        sum
    }

    /// Returns the first slot at or after `from` that is in the set (if `inside` is true) or not in the set
    /// (if it is false). Returns 16,384 if there is no such slot.
    fn next(&self, from: usize, inside: bool) -> usize {
        let mut at = from;
        while at < SLOTS {
            let word = if inside { self.words[at / 64] } else { !self.words[at / 64] };
            let rest = word >> (at % 64);
            if rest != 0 {
                return at + rest.trailing_zeros() as usize;
            }
            at = (at / 64 + 1) * 64;
        }
        SLOTS
    }

    /// The slots as contiguous ranges, in order.
    pub fn ranges(&self) -> Vec<RangeInclusive<u16>> {
        let mut ranges = Vec::new();
        let mut first = self.next(0, true);
        while first < SLOTS {
            let end = self.next(first, false);
            ranges.push(first as u16..=(end - 1) as u16);
            first = self.next(end, true);
        }
        ranges
    }

    /// The 2,048-byte binary form. Slot `n` is bit `n % 8` of byte `n / 8`, as in the Redis bus header.
    pub fn to_wire(&self) -> [u8; SlotSet::WIRE_BYTES] {
        let mut wire = [0; SlotSet::WIRE_BYTES];
        for (chunk, word) in wire.as_chunks_mut().0.iter_mut().zip(self.words.iter()) {
            *chunk = word.to_le_bytes();
        }
        wire
    }

    /// The inverse of [`SlotSet::to_wire`].
    pub fn from_wire(wire: &[u8; SlotSet::WIRE_BYTES]) -> SlotSet {
        let (words, _) = wire.as_chunks();
        SlotSet { words: Box::new(std::array::from_fn(|at| u64::from_le_bytes(words[at]))) }
    }
}

fn word_and_bit(slot: Slot) -> (usize, u64) {
    (slot.index() / 64, 1 << (slot.index() % 64))
}

impl Default for SlotSet {
    fn default() -> SlotSet {
        SlotSet::new()
    }
}

impl FromIterator<Slot> for SlotSet {
    fn from_iter<I: IntoIterator<Item = Slot>>(slots: I) -> SlotSet {
        let mut set = SlotSet::new();
        for slot in slots {
            set.insert(slot);
        }
        set
    }
}

impl fmt::Debug for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.ranges()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(numbers: &[u16]) -> SlotSet {
        numbers.iter().filter_map(|&n| Slot::new(n)).collect()
    }

    #[test]
    fn supports_ordered_iteration_and_set_difference() {
        let numbers = [0, 1, 63, 64, 65, 127, 9_000, 16_383];
        let all = set(&numbers);
        assert_eq!(all.iter().map(Slot::number).collect::<Vec<_>>(), numbers);
        assert_eq!(all.difference(&set(&[1, 64, 2])), set(&[0, 63, 65, 127, 9_000, 16_383]));
        assert_eq!(set(&[1, 64]).union(&set(&[2, 64, 16_383])), set(&[1, 2, 64, 16_383]));
        assert_eq!(SlotSet::full().iter().count(), SLOTS);
        assert_eq!(SlotSet::full().difference(&SlotSet::full()), SlotSet::new());
    }

    #[test]
    fn adjacent_slots_form_one_range() {
        assert_eq!(set(&[0, 1, 2, 63, 64, 16_383]).ranges(), vec![0..=2, 63..=64, 16_383..=16_383]);
        assert_eq!(SlotSet::full().ranges(), vec![0..=16_383]);
        assert!(set(&[]).ranges().is_empty());
    }

    #[test]
    fn encodes_slots_as_bitmap() {
        let set = set(&[9, 16_383]);
        let wire = set.to_wire();
        assert_eq!((wire[1], wire[2_047]), (0b10, 0x80));
        assert_eq!(SlotSet::from_wire(&wire), set);
    }

    #[test]
    fn insert_and_remove_return_whether_the_set_changed() {
        let mut set = SlotSet::new();
        let slot = Slot::new(70).unwrap();
        assert!(set.insert(slot) && !set.insert(slot) && set.contains(slot));
        assert_eq!(set.len(), 1);
        assert!(set.remove(slot) && !set.remove(slot) && set.is_empty());
    }
}
