//! Values of cells: their contents, their styles, or the results of their formulas.
//!
//! They lie in blocks of 64 rows of one column, so that a value needs little more than its own size. A copy
//! of the map shares all blocks, and a change copies one of them. So another thread can get a large sheet at
//! once, and the window can go on with it.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::dimension::{Dimension, DimensionKey};

/// A cell, given by its row and column, see [`DimensionKey`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct CellKey {
    /// Its row.
    pub row: DimensionKey,
    /// Its column.
    pub col: DimensionKey,
}

/// Rows in a block: one for each bit of [`Block::filled`].
const ROWS: DimensionKey = u64::BITS;

/// Values by cell.
#[derive(Debug, Clone)]
pub struct CellMap<T> {
    /// Blocks by their first row and their column.
    blocks: BTreeMap<(DimensionKey, DimensionKey), Arc<Block<T>>>,
    len: usize,
}

#[derive(Debug, Clone)]
struct Block<T> {
    /// One bit for each row with a value. The lowest bit is the first row.
    filled: u64,
    /// The values in the order of their rows.
    values: Vec<T>,
}

impl<T> Block<T> {
    /// Returns the rows with values, from 0.
    fn rows(&self) -> impl Iterator<Item = DimensionKey> + use<T> {
        let mut left = self.filled;
        std::iter::from_fn(move || {
            let row = left.trailing_zeros();
            left &= left.wrapping_sub(1);
            (row < ROWS).then_some(row)
        })
    }

    fn get(&self, bit: u64) -> Option<&T> {
        self.values.get(self.before(bit)).filter(|_| self.filled & bit != 0)
    }

    /// Returns the number of values before a row.
    fn before(&self, bit: u64) -> usize {
        (self.filled & (bit - 1)).count_ones() as usize
    }
}

/// Returns the block of a cell, and the bit of its row.
fn place(key: CellKey) -> ((DimensionKey, DimensionKey), u64) {
    ((key.row / ROWS * ROWS, key.col), 1 << (key.row % ROWS))
}

impl<T> Default for CellMap<T> {
    fn default() -> CellMap<T> {
        CellMap { blocks: BTreeMap::new(), len: 0 }
    }
}

impl<T> CellMap<T> {
    /// Returns the number of values.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Returns the value of a cell.
    pub fn get(&self, key: &CellKey) -> Option<&T> {
        let (place, bit) = place(*key);
        self.blocks.get(&place)?.get(bit)
    }

    /// Returns true if the cell has a value.
    pub(crate) fn contains_key(&self, key: &CellKey) -> bool {
        let (place, bit) = place(*key);
        self.blocks.get(&place).is_some_and(|block| block.filled & bit != 0)
    }

    /// Returns all values with their cells: 64 rows after 64 rows, and column by column in them.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (CellKey, &T)> {
        self.blocks.iter().flat_map(|((first, col), block)| {
            let keys = block.rows().map(move |row| CellKey { row: first + row, col: *col });
            keys.zip(&block.values)
        })
    }

    /// Returns the cells with values, in the same order.
    pub fn keys(&self) -> impl Iterator<Item = CellKey> {
        self.iter().map(|(key, _)| key)
    }

    /// Returns the numbers of rows and columns up to the last shown cell with a value.
    pub(crate) fn reach(&self, rows: &Dimension, cols: &Dimension) -> (usize, usize) {
        let (mut last_row, mut last_col) = (0, 0);
        for ((first, col), block) in &self.blocks {
            let Some(col) = cols.position(*col) else { continue };
            let row = match rows.order().position_of_all(*first..first + ROWS) {
                Some(start) => start + (ROWS - block.filled.leading_zeros()) as usize,
                None => {
                    block.rows().filter_map(|row| rows.position(first + row)).max().map_or(0, |at| at + 1)
                }
            };
            if row > 0 {
                (last_row, last_col) = (last_row.max(row), last_col.max(col + 1));
            }
        }
        (last_row, last_col)
    }

    /// Removes all values.
    pub(crate) fn clear(&mut self) {
        *self = CellMap::default();
    }
}

impl<T: PartialEq> CellMap<T> {
    /// Returns the cells with another value in another map. Blocks that both share are not looked at.
    pub fn differences(&self, other: &CellMap<T>) -> Vec<CellKey> {
        let only_there = other.blocks.keys().filter(|place| !self.blocks.contains_key(place));
        let mut found = Vec::new();
        for place @ (first, col) in self.blocks.keys().chain(only_there) {
            let blocks = [self, other].map(|map| map.blocks.get(place));
            if !matches!(blocks, [Some(one), Some(other)] if Arc::ptr_eq(one, other)) {
                let differs = |row: &DimensionKey| {
                    let [one, other] = blocks.map(|block| block?.get(1 << row));
                    one != other
                };
                found.extend((0..ROWS).filter(differs).map(|row| CellKey { row: first + row, col: *col }));
            }
        }
        found
    }
}

impl<T: Clone> CellMap<T> {
    /// Sets the value of a cell.
    pub fn insert(&mut self, key: CellKey, value: T) {
        let (place, bit) = place(key);
        let block = self.blocks.entry(place);
        let block = block.or_insert_with(|| Arc::new(Block { filled: 0, values: Vec::new() }));
        let block = Arc::make_mut(block);
        let before = block.before(bit);
        if block.filled & bit != 0 {
            block.values[before] = value;
        } else {
            block.filled |= bit;
            block.values.insert(before, value);
            self.len += 1;
        }
    }

    /// Moves the entries for which `moved` returns a key. No two entries may end up with the same key.
    pub(crate) fn rekey(&mut self, moved: impl Fn(CellKey) -> Option<CellKey>) {
        let entries = self.iter().filter_map(|(key, value)| Some((key, moved(key)?, value.clone())));
        let entries: Vec<_> = entries.filter(|(old, new, _)| old != new).collect();
        entries.iter().for_each(|(old, ..)| self.remove(old));
        entries.into_iter().for_each(|(_, new, value)| self.insert(new, value));
    }

    /// Removes the value of a cell.
    pub fn remove(&mut self, key: &CellKey) {
        let (place, bit) = place(*key);
        let Some(block) = self.blocks.get_mut(&place).filter(|block| block.filled & bit != 0) else { return };
        self.len -= 1;
        if block.filled == bit {
            self.blocks.remove(&place);
            return;
        }
        let block = Arc::make_mut(block);
        block.values.remove(block.before(bit));
        block.filled &= !bit;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::Axis;

    proptest! {
        #[test]
        fn it_holds_what_a_plain_map_holds_and_a_copy_stays_as_it_was(
            edits in proptest::collection::vec((0..200u32, 0..3u32, proptest::option::of(any::<u8>())), 0..300),
            copied_after in 0..300usize,
        ) {
            let (mut map, mut plain) = (CellMap::default(), BTreeMap::new());
            let mut copies = None;
            for (n, (row, col, value)) in edits.into_iter().enumerate() {
                if n == copied_after {
                    copies = Some((map.clone(), plain.clone()));
                }
                let key = CellKey { row, col };
                match value {
                    Some(value) => {
                        map.insert(key, value);
                        plain.insert(key, value);
                    }
                    None => {
                        map.remove(&key);
                        plain.remove(&key);
                    }
                }
                prop_assert_eq!(map.get(&key), plain.get(&key));
            }
            if let Some((copy, before)) = &copies {
                let keys = plain.keys().chain(before.keys()).filter(|key| plain.get(key) != before.get(key));
                let found = std::collections::BTreeSet::from_iter(map.differences(copy));
                prop_assert_eq!(found, keys.copied().collect());
            }
            for (map, plain) in copies.into_iter().chain([(map, plain)]) {
                prop_assert_eq!(map.len(), plain.len());
                prop_assert!(plain.keys().all(|key| map.contains_key(key)));
                let lines = (Dimension::new(Axis::Row), Dimension::new(Axis::Col));
                let end = |line: fn(&CellKey) -> u32| plain.keys().map(line).max().map_or(0, |last| last as usize + 1);
                prop_assert_eq!(map.reach(&lines.0, &lines.1), (end(|key| key.row), end(|key| key.col)));
                prop_assert_eq!(map.iter().map(|(key, value)| (key, *value)).collect::<BTreeMap<_, _>>(), plain);
            }
        }
    }
}
