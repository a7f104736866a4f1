//! One column's values, in pages of blocks. Pages and blocks remember their totals, so a long range is summed
//! without visiting its cells.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::index::{Index, Matching};
use super::shift::RowShift;
use crate::value::{Error, Key, Summary, Value};

/// The number of cells in a block, and of blocks in a page.
const FANOUT: usize = 32;
const BLOCK_ROWS: u32 = FANOUT as u32;
const PAGE_ROWS: u32 = BLOCK_ROWS * BLOCK_ROWS;

#[derive(Default)]
struct Node<T> {
    children: [T; FANOUT],
    summary: OnceCell<Summary>,
}

type Block = Node<Value>;
type Page = Node<Option<Box<Block>>>;

/// The values of a column, including the latest results of its formulas.
#[derive(Default)]
pub(crate) struct Column {
    /// The rows with a formula.
    pub(crate) formulas: BTreeSet<u32>,
    /// The rows whose formulas have no current result.
    pub(crate) pending: BTreeSet<u32>,
    /// The rows with a formula that `SUBTOTAL` skips.
    pub(crate) subtotals: BTreeSet<u32>,
    pages: Vec<Option<Box<Page>>>,
    used_rows: u32,
    /// The rows with a [fatal](Error::is_fatal) error.
    failures: BTreeSet<(Error, u32)>,
    /// An index for each kind of [`Matching`]. It is built on first use, and then kept up to date.
    indexes: [OnceCell<Box<Index>>; 2],
}

impl Column {
    pub(crate) fn get(&self, row: u32) -> &Value {
        self.block(row).map_or(&Value::Empty, |block| &block.children[row as usize % FANOUT])
    }

    pub(super) fn set(&mut self, row: u32, value: Value) {
        // Equal errors can have different causes.
        if *self.get(row) == value && !value.is_error() {
            return;
        }
        let previous = std::mem::replace(self.cell_mut(row), value.clone());
        for slot in &mut self.indexes {
            let Some(index) = slot.get_mut() else { continue };
            index.remove(row, &previous);
            index.insert(row, &value);
            if index.is_cheaper_to_rebuild(self.used_rows) {
                slot.take();
            }
        }

        if let Value::Error(error) = previous {
            self.failures.remove(&(error, row));
        }
        if let Value::Error(error) = value
            && error.is_fatal()
        {
            self.failures.insert((error, row));
        }

        self.used_rows = self.used_rows.max(row + 1);
        self.trim_used_rows();
    }

    pub(super) fn shift_rows(&mut self, shift: RowShift<'_>) {
        let Some(first) = shift.splices.first_row().filter(|first| *first < self.used_rows as usize) else {
            return;
        };
        let rows: Vec<u32> = self.filled(first as u32..=self.used_rows).map(|(row, _)| row).collect();
        let values: Vec<Value> = rows.iter().map(|row| std::mem::take(self.cell_mut(*row))).collect();
        for (row, value) in rows.into_iter().zip(values) {
            let Some(row) = shift.row(row) else { continue };
            *self.cell_mut(row) = value;
            self.used_rows = self.used_rows.max(row + 1);
        }
        self.trim_used_rows();

        for rows in [&mut self.formulas, &mut self.pending, &mut self.subtotals] {
            *rows = rows.iter().filter_map(|row| shift.row(*row)).collect();
        }
        self.failures =
            self.failures.iter().filter_map(|(error, row)| Some((*error, shift.row(*row)?))).collect();
        for index in self.indexes.iter_mut().filter_map(OnceCell::get_mut) {
            index.shift_rows(shift);
        }
    }

    fn trim_used_rows(&mut self) {
        while self.used_rows > 0 && self.get(self.used_rows - 1).is_empty() {
            let last = self.used_rows - 1;
            self.used_rows = last - last % self.unallocated_rows(last);
        }
    }

    /// Returns the number of rows up to the last value.
    pub(crate) fn used_rows(&self) -> u32 {
        self.used_rows
    }

    /// Returns a fatal error in these rows. A circular reference takes precedence.
    pub(crate) fn failure(&self, rows: RangeInclusive<u32>) -> Option<Error> {
        if self.failures.is_empty() {
            return None;
        }
        let first = |error: Error| self.failures.range((error, *rows.start())..=(error, *rows.end())).next();
        first(Error::CIRCULAR).or_else(|| first(Error::LIMIT)).map(|(error, _)| *error)
    }

    /// Returns the non-empty cells in these rows.
    pub(crate) fn filled(&self, rows: RangeInclusive<u32>) -> impl Iterator<Item = (u32, &Value)> {
        let mut next = *rows.start();
        let end = self.used_rows.min(rows.end() + 1);
        std::iter::from_fn(move || {
            while next < end {
                let row = next;
                let value = self.get(row);
                if !value.is_empty() {
                    next += 1;
                    return Some((row, value));
                }
                next = (row + 1).next_multiple_of(self.unallocated_rows(row));
            }
            None
        })
    }

    /// Returns those of the rows whose value has this key, in ascending order. Empty cells and errors are
    /// never found.
    pub(crate) fn find(&self, key: &Key, matching: Matching, rows: RangeInclusive<u32>) -> &[u32] {
        let index = self.indexes[matching as usize]
            .get_or_init(|| Box::new(Index::new(matching, self.filled(0..=self.used_rows))));
        let found = index.rows(key);
        &found
            [found.partition_point(|row| row < rows.start())..found.partition_point(|row| row <= rows.end())]
    }

    /// Adds these rows to a summary, and returns the number of steps taken.
    pub(crate) fn summarize(&self, rows: RangeInclusive<u32>, summary: &mut Summary) -> usize {
        let mut row = *rows.start();
        let end = self.used_rows.min(rows.end() + 1);
        let mut steps = 0;
        while row < end {
            let covers = |size: u32| row.is_multiple_of(size) && row + size <= end;
            if covers(PAGE_ROWS) {
                summary.merge(&self.page_summary(row));
                row += PAGE_ROWS;
            } else if covers(BLOCK_ROWS) {
                summary.merge(&self.block_summary(row));
                row += BLOCK_ROWS;
            } else {
                summary.add(row, self.get(row), 1);
                row += 1;
            }
            steps += 1;
        }
        steps
    }

    fn page_summary(&self, first_row: u32) -> Summary {
        let Some(page) = self.page(first_row) else { return Summary::default() };
        *page.summary.get_or_init(|| {
            let mut summary = Summary::default();
            for row in (first_row..first_row + PAGE_ROWS).step_by(FANOUT) {
                summary.merge(&self.block_summary(row));
            }
            summary
        })
    }

    fn block_summary(&self, first_row: u32) -> Summary {
        let Some(block) = self.block(first_row) else { return Summary::default() };
        *block.summary.get_or_init(|| {
            let mut summary = Summary::default();
            for (row, value) in (first_row..).zip(&block.children) {
                summary.add(row, value, 1);
            }
            summary
        })
    }

    /// Returns the size of the missing page or block around a row, or 1 if its block exists.
    fn unallocated_rows(&self, row: u32) -> u32 {
        match (self.page(row), self.block(row)) {
            (None, _) => PAGE_ROWS,
            (_, None) => BLOCK_ROWS,
            _ => 1,
        }
    }

    fn page(&self, row: u32) -> Option<&Page> {
        self.pages.get((row / PAGE_ROWS) as usize)?.as_deref()
    }

    fn block(&self, row: u32) -> Option<&Block> {
        self.page(row)?.children[row as usize / FANOUT % FANOUT].as_deref()
    }

    /// Returns a cell for writing, and discards the totals that include it.
    fn cell_mut(&mut self, row: u32) -> &mut Value {
        let page_number = (row / PAGE_ROWS) as usize;
        if self.pages.len() <= page_number {
            self.pages.resize_with(page_number + 1, || None);
        }
        let page = self.pages[page_number].get_or_insert_default();
        page.summary.take();
        let block = page.children[row as usize / FANOUT % FANOUT].get_or_insert_default();
        block.summary.take();
        &mut block.children[row as usize % FANOUT]
    }
}
