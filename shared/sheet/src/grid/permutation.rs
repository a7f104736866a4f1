//! Assignments of rows to slots. See `docs/decisions/sort-log.md`.

use std::collections::{BTreeMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use foldhash::fast::FixedState;

use super::dimension::DimensionKey;
use super::search::partition_point_near;

// Implementing `Eq` makes comparing two clones of the same `Arc` a constant-time operation.
/// Maps each slot to the row it contains. A row that has not been moved by a sort is in the slot with the
/// same key.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Permutation {
    /// `(slot, row)` pairs for the displaced rows, in ascending order.
    by_slot: Vec<(DimensionKey, DimensionKey)>,
    /// `(row, slot)` pairs for the displaced rows, in ascending order.
    by_row: Vec<(DimensionKey, DimensionKey)>,
}

impl Permutation {
    /// Returns the row in a slot.
    pub(crate) fn row(&self, slot: DimensionKey) -> DimensionKey {
        lookup(&self.by_slot, slot)
    }

    /// Returns the slot of a row.
    pub(crate) fn slot(&self, row: DimensionKey) -> DimensionKey {
        lookup(&self.by_row, row)
    }

    /// Returns the slots occupied by rows that a sort has moved.
    pub(crate) fn displaced_slots(&self) -> impl ExactSizeIterator<Item = DimensionKey> {
        self.by_slot.iter().map(|(slot, _)| *slot)
    }

    /// Maps runs of slots to the corresponding runs of rows. Some of the resulting runs may be empty.
    pub(crate) fn runs(&self, slots: &[Range<DimensionKey>]) -> Vec<Range<DimensionKey>> {
        let mut rows = Vec::with_capacity(slots.len() + self.by_slot.len());
        for run in slots {
            let mut next = run.start;
            let first = self.by_slot.partition_point(|(slot, _)| *slot < run.start);
            for &(slot, row) in self.by_slot[first..].iter().take_while(|(slot, _)| *slot < run.end) {
                rows.extend((next < slot).then_some(next..slot));
                rows.push(row..row + 1);
                next = slot + 1;
            }
            rows.push(next..run.end);
        }
        rows
    }

    /// Rearranges the rows that occupy `slots` into the order given by `rows`. These rows only swap slots
    /// with each other, so the result is always a permutation and no row enters or leaves `slots`.
    pub(crate) fn sorted(&self, slots: &[DimensionKey], rows: &[DimensionKey]) -> Permutation {
        if slots.iter().map(|slot| self.row(*slot)).eq(rows.iter().copied()) {
            return self.clone();
        }
        let mut remaining: HashSet<DimensionKey, FixedState> = slots.iter().copied().collect();
        let rows = rows.iter().map(|row| (*row, self.slot(*row))).filter(|(_, slot)| remaining.remove(slot));
        let (rows, mut vacated): (Vec<_>, HashSet<_, FixedState>) = rows.unzip();
        let mut by_slot = self.by_slot.clone();
        by_slot.retain(|(slot, _)| !vacated.contains(slot));
        let targets = slots.iter().copied().filter(|slot| vacated.remove(slot));
        by_slot.extend(targets.zip(rows).filter(|(slot, row)| slot != row));
        by_slot.sort_unstable();
        let mut by_row: Vec<_> = by_slot.iter().map(|(slot, row)| (*row, *slot)).collect();
        by_row.sort_unstable();
        Permutation { by_slot, by_row }
    }
}

fn lookup(pairs: &[(DimensionKey, DimensionKey)], key: DimensionKey) -> DimensionKey {
    let guess = pairs.first().map_or(0, |first| key.saturating_sub(first.0));
    let index = partition_point_near(pairs, guess as usize, |pair| pair.0 < key);
    pairs.get(index).filter(|pair| pair.0 == key).map_or(key, |pair| pair.1)
}

/// The combined result of all sorts in a sheet.
///
/// Cells to the left or right of a sorted range stay in their slots while the rows move. In those columns,
/// the row in a cell's stored key therefore differs from the row where the cell is displayed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Arrangement {
    pub(crate) rows: Arc<Permutation>,
    /// Columns that did not move with the rows, by id. Columns with the same history share a permutation.
    pub(crate) columns: BTreeMap<String, Arc<Permutation>>,
}

impl Arrangement {
    /// Returns the permutation of the stored rows in a column.
    pub(crate) fn column(&self, id: &str) -> &Arc<Permutation> {
        self.columns.get(id).unwrap_or(&self.rows)
    }

    /// Returns the row where the cell with this stored key is displayed.
    pub(crate) fn display_row(&self, stored: DimensionKey, column: &str) -> DimensionKey {
        self.columns.get(column).map_or(stored, |own| self.rows.row(own.slot(stored)))
    }

    /// The inverse of [`Self::display_row`].
    pub(crate) fn stored_row(&self, shown: DimensionKey, column: &str) -> DimensionKey {
        self.columns.get(column).map_or(shown, |own| own.row(self.rows.slot(shown)))
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn sort_leaves_other_rows_in_place(
            sorts in vec((vec(0..9u32, 0..12), vec(0..9u32, 0..12)), 1..5),
        ) {
            let mut current = Permutation::default();
            for (slots, rows) in sorts {
                let next = current.sorted(&slots, &rows);
                for slot in 0..9 {
                    prop_assert_eq!(next.slot(next.row(slot)), slot);
                    prop_assert!(slots.contains(&slot) || next.row(slot) == current.row(slot));
                }
                prop_assert!(next.runs(&[0..4, 4..9]).into_iter().flatten().eq((0..9).map(|it| next.row(it))));
                current = next;
            }
        }
    }
}
