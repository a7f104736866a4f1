//! Lists: the tables of a sheet, and the blocks of plain cells that a user would see as tables.

use std::mem::discriminant;

use super::table::columns;
use super::totals::referenced_ranges;
use crate::{Cell, CellRange, Position, Sheet, SheetTable, Workbook, formula};

/// Maximum number of separate blocks in a sheet whose lists are detected, and of cells that may be scanned.
const BLOCKS_MAX: usize = 1_000;
const SCANNED_CELLS_MAX: usize = 50_000_000;

/// Maximum number of headings, totals and blank rows that are searched for the first record of a section.
const SECTION_GAP_ROWS_MAX: usize = 8;

/// Labels of a total row, which may have typed amounts instead of formulas.
const TOTAL_LABELS: [&str; 4] = ["total", "totals", "subtotal", "grand total"];

impl Workbook {
    /// Returns the lists of plain cells from top to bottom, as unnamed tables without their titles and
    /// totals. Returns `None` if the cells are too scattered.
    pub fn plain_lists(&self, sheet: &Sheet) -> Option<Vec<SheetTable>> {
        let (blocks, mut lists) = (sheet.blocks()?, Vec::<CellRange>::new());
        let mut budget = SCANNED_CELLS_MAX;
        for block in &blocks {
            let is_gap_filled =
                blocks.iter().any(|it| (it.first_row + 1..=it.last_row + 1).contains(&block.first_row));
            let above = lists.iter_mut().rfind(|it| (it.first_col..=it.last_col).contains(&block.first_col));
            let is_wide = |list: &CellRange| 2 * block.cols() > list.cols();
            // A single cell can be the heading of a section.
            let above = above
                .filter(|list| (is_wide(list) || block.cell_count() == 1) && block.last_col <= list.last_col);
            let scanned = above.as_ref().map_or(*block, |list| list.bounding_union(block));
            budget = budget.checked_sub(scanned.cell_count())?;
            let joins = |list: &CellRange| {
                is_wide(list) && self.continues(sheet, *list, *block, is_gap_filled)
                    || self.is_next_section(sheet, *list, *block)
            };
            match above.filter(|list| joins(list)) {
                Some(list) => *list = list.bounding_union(block),
                None => lists.push(*block),
            }
        }
        lists.retain(|list| !sheet.tables.iter().any(|table| table.range.overlaps(list)));
        let table = |range| {
            let (name, has_totals, style, color) = Default::default();
            SheetTable { name, range, has_totals, style, color, columns: columns(sheet, range) }
        };
        Some(lists.into_iter().map(|list| table(self.trim_list(sheet, list))).collect())
    }

    /// Returns true if a block has the same kinds of values as the list above it. Text alone proves nothing,
    /// unless the gap was left by a row of a neighboring list.
    fn continues(&self, sheet: &Sheet, list: CellRange, block: CellRange, is_gap_filled: bool) -> bool {
        let last = self.trim_list(sheet, list);
        // The block may start with a section heading.
        let first_row =
            block.first_row + usize::from(block.cols() > 1 && is_label(sheet, block, block.first_row));
        let pair = |col| sheet.cell_at(last.last_row, col).zip(sheet.cell_at(first_row, col));
        let follows_header = last.rows() == 1
            && sheet.has_header(last)
            && block.cols() > 1
            && (is_gap_filled
                || block.first_row == list.last_row + 2 && (block.rows() > 1 || !sheet.has_header(block)))
            && !has_own_header(sheet, block)
            && !self.is_summary_row(sheet, list.bounding_union(&block), first_row);
        let pairs: Vec<_> = (block.first_col..=block.last_col).filter_map(pair).collect();
        let is_alike = pairs.iter().all(|(one, other)| discriminant(*one) == discriminant(*other));
        let has_values = pairs.iter().any(|(_, cell)| !matches!(cell, Cell::Text(_)));
        is_alike && (has_values || is_gap_filled) || follows_header
    }

    /// Returns true if a block starts a section of the list above it: records that have no header of their
    /// own, but a total of their own. Headings, totals and blank rows may come first.
    fn is_next_section(&self, sheet: &Sheet, list: CellRange, block: CellRange) -> bool {
        let summed_ranges = |row: usize| {
            let has_number = cells(sheet, list, row).any(|cell| matches!(cell, Cell::Number(_)));
            let ranges = if has_number { Vec::new() } else { self.ranges_in_row(sheet, list, row) };
            let is_in_list = |read: &CellRange| (list.first_col..=list.last_col).contains(&read.first_col);
            ranges.into_iter().filter(move |read| read.rows() > 1 && is_in_list(read))
        };
        let is_record = |row: &usize| !is_label(sheet, list, *row) && summed_ranges(*row).next().is_none();
        let Some(first_row) = (block.first_row..).take(SECTION_GAP_ROWS_MAX).find(is_record) else {
            return false;
        };
        if has_own_header(sheet, CellRange { first_row, last_row: first_row + 1, ..list }) {
            return false;
        }
        let is_filled = |row: &usize| cells(sheet, list, *row).next().is_some();
        let last_row = (first_row..).take_while(is_filled).last().unwrap_or(first_row);
        // A total that includes an earlier one, like that of an invoice with shipping, has no section.
        let above = (list.last_row..first_row).rev().take(SECTION_GAP_ROWS_MAX);
        let top = above.clone().find(|row| summed_ranges(*row).next().is_some()).unwrap_or(list.last_row) + 1;
        let adds_up_section =
            |read: CellRange| (top..=first_row).contains(&read.first_row) && read.last_row >= first_row;

        // The total is above the records, or below them after at most one blank row.
        let mut rows = above.chain(first_row..=last_row + 2);
        rows.any(|row| summed_ranges(row).any(adds_up_section))
            && sheet.has_header(self.trim_list(sheet, list))
    }

    /// Removes the title above a list, and the totals and notes below it.
    fn trim_list(&self, sheet: &Sheet, mut list: CellRange) -> CellRange {
        let mut rows =
            (list.first_row..=list.last_row).filter(|row| list.cols() == 1 || !is_label(sheet, list, *row));
        let (first, last) =
            (rows.clone().next().unwrap_or(list.first_row), rows.next_back().unwrap_or(list.last_row));
        let is_title = first + 1 < last
            && cells(sheet, list, first).count() < cells(sheet, list, first + 1).count()
            && is_text(sheet, list, first + 1)
            && !is_text(sheet, list, first + 2);
        list.first_row = first + usize::from(is_title);
        let mut end = self.without_final_totals(sheet, CellRange { last_row: last, ..list }).last_row;
        while end > list.first_row && self.is_summary_row(sheet, list, end) {
            end -= 1;
        }
        let is_footnote = |row: &usize| matches!(cells(sheet, list, *row).next(), Some(Cell::Text(text)) if text.starts_with('*'));
        let last_row = if end < last {
            end
        } else {
            (last + 1..=list.last_row).take_while(|row| !is_footnote(row)).last().unwrap_or(last)
        };
        CellRange { last_row, ..list }
    }

    /// Returns true if a row of a list is a total, a subtotal or a closing balance.
    pub fn is_summary_row(&self, sheet: &Sheet, list: CellRange, row: usize) -> bool {
        let is_total = |text: &str| {
            TOTAL_LABELS.iter().any(|it| it.eq_ignore_ascii_case(text.trim_end_matches([' ', ':'])))
        };
        let has_number = |row| cells(sheet, list, row).any(|cell| matches!(cell, Cell::Number(_)));
        let is_derived = || {
            let read = self.ranges_in_row(sheet, list, row).into_iter().filter(|it| it.overlaps(&list));
            let is_above = read.map(|it| it.last_row).max().is_some_and(|last| last < row);
            let mut cols = (list.first_col..=list.last_col).map(|col| Position { row, col });
            let is_sparse = || {
                cells(sheet, list, row).count() < cells(sheet, list, row - 1).count() && has_number(row - 1)
            };
            is_above && (is_sparse() || cols.any(|at| self.is_total(sheet, at, list)))
        };
        let mut texts = cells(sheet, list, row)
            .filter_map(|it| if let Cell::Text(text) = it { Some(text) } else { None });
        texts.next().is_some_and(|it| is_total(it)) && texts.next().is_none()
            || !has_number(row) && is_derived()
    }

    pub(super) fn ranges_in_row(&self, sheet: &Sheet, list: CellRange, row: usize) -> Vec<CellRange> {
        let formulas =
            (list.first_col..=list.last_col).filter_map(|col| self.formula_at(sheet, Position { row, col }));
        formulas.flat_map(|formula| referenced_ranges(&formula)).collect()
    }

    /// Returns the formula that a column's `rows` share, and its row. The nearest row must come first.
    pub(crate) fn column_formula(
        &self,
        sheet: &Sheet,
        col: usize,
        rows: &[usize],
    ) -> Option<(usize, String)> {
        let at = |row| self.formula_at(sheet, Position { row, col });
        rows.iter().filter_map(|row| Some((*row, at(*row)?))).find(|(row, text)| {
            let is_copied_to = |other: &usize| {
                other != row
                    && at(*other)
                        .is_some_and(|it| formula::shift(text, *other as isize - *row as isize, 0) == Ok(it))
            };
            match rows {
                [_] => text.contains(char::is_alphabetic),
                // The first row of a running balance differs from the rest.
                [_, first]
                    if first != row
                        && referenced_ranges(text)
                            .contains(&CellRange::cell(Position { row: *first, col })) =>
                {
                    true
                }
                _ => rows.iter().any(is_copied_to),
            }
        })
    }

    /// Returns true if a cell holds its column's formula, which new rows of the list inherit.
    pub fn is_column_formula(&self, sheet: &Sheet, list: &SheetTable, at: Position) -> bool {
        self.formula_at(sheet, at).is_some_and(|formula| formula.contains(char::is_alphabetic))
            && (self.is_filled_down(sheet, at)
                || self.is_filled_down(sheet, Position { row: at.row + 1, ..at })
                || list.data_range().is_some_and(|data| data.rows() == 1))
    }
}

impl Sheet {
    /// Returns true if the first row of a range could name its columns. Only years can be numbers there.
    pub fn has_header(&self, range: CellRange) -> bool {
        let is_name = |at: Position| match self.cell_at(at.row, at.col) {
            Some(Cell::Number(year)) => year.fract() == 0.0 && (1900.0..2200.0).contains(year),
            cell => matches!(cell, None | Some(Cell::Text(_))),
        };
        CellRange { last_row: range.first_row, ..range }.positions().all(is_name)
    }

    /// Returns the id of the record whose first cell is at this position. Sorts and insertions preserve it.
    pub fn record_id(&self, row: usize, col: usize) -> Option<String> {
        Some(self.stored_row(self.key_at(row, col)?).into_owned())
    }

    /// Returns the current row of a [record](Self::record_id) that starts in this column.
    pub fn record_row(&self, id: &str, col: usize) -> Option<usize> {
        let col = self.cols.at(col)?;
        self.rows.position(self.rows.arrangement().display_row(self.rows.key_for_id(id)?, &self.cols.id(col)))
    }

    /// Returns the blocks of cells that are separated by empty rows and columns, from top to bottom.
    fn blocks(&self) -> Option<Vec<CellRange>> {
        let grown =
            |it: &CellRange| CellRange { last_row: it.last_row + 1, last_col: it.last_col + 1, ..*it };
        let (mut runs, mut blocks) = (self.cells.runs(&self.rows, &self.cols), Vec::new());
        runs.sort_unstable_by_key(|run| (run.first_row, run.first_col));
        for mut block in runs {
            while let Some(at) = blocks.iter().rposition(|other| grown(other).overlaps(&grown(&block))) {
                block = block.bounding_union(&blocks.swap_remove(at));
            }
            blocks.push((blocks.len() < BLOCKS_MAX).then_some(block)?);
        }
        blocks.sort_unstable_by_key(|block| (block.first_row, block.first_col));
        Some(blocks)
    }
}

fn cells(sheet: &Sheet, list: CellRange, row: usize) -> impl Iterator<Item = &Cell> {
    (list.first_col..=list.last_col).filter_map(move |col| sheet.cell_at(row, col))
}

/// Returns true if a block starts with a header. If its next row is all text too, the first may be a record.
fn has_own_header(sheet: &Sheet, block: CellRange) -> bool {
    sheet.has_header(block)
        && !(block.first_row..=block.last_row).take(2).all(|row| is_text(sheet, block, row))
}

fn is_text(sheet: &Sheet, list: CellRange, row: usize) -> bool {
    cells(sheet, list, row).all(|cell| matches!(cell, Cell::Text(_)))
}

/// Returns true if a row has nothing but one text, like a title or a note.
fn is_label(sheet: &Sheet, list: CellRange, row: usize) -> bool {
    cells(sheet, list, row).count() <= 1 && is_text(sheet, list, row)
}
