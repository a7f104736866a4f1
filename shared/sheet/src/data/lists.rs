//! Lists: the tables of a sheet, and the blocks of plain cells that a user would see as tables.

use std::mem::discriminant;

use super::table::columns;
use crate::{Cell, CellRange, Position, Sheet, SheetTable, Workbook};

/// Maximum number of separate blocks of cells in a sheet whose lists are detected.
const BLOCKS_MAX: usize = 1_000;

impl Workbook {
    /// Returns the lists of plain cells from top to bottom, as unnamed tables without their titles and totals.
    /// Returns `None` if the cells are too scattered.
    pub fn plain_lists(&self, sheet: &Sheet) -> Option<Vec<SheetTable>> {
        let (blocks, mut lists) = (sheet.blocks()?, Vec::<CellRange>::new());
        for block in &blocks {
            let is_gap_filled =
                blocks.iter().any(|it| (it.first_row + 1..=it.last_row + 1).contains(&block.first_row));
            let above = lists.iter_mut().rfind(|it| (it.first_col..=it.last_col).contains(&block.first_col));
            match above.filter(|list| self.continues(sheet, **list, *block, is_gap_filled)) {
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
        let pair = |col| sheet.cell_at(list.last_row, col).zip(sheet.cell_at(block.first_row, col));
        let pairs: Vec<_> = (block.first_col..=block.last_col).filter_map(pair).collect();
        let is_alike = pairs.iter().all(|(one, other)| discriminant(*one) == discriminant(*other));
        let has_values = pairs.iter().any(|(_, cell)| !matches!(cell, Cell::Text(_)));
        (2 * block.cols() > list.cols() && block.last_col <= list.last_col)
            && (is_alike && (has_values || is_gap_filled) || list.rows() == 1 && is_gap_filled)
            && self.without_totals(sheet, list) == list
    }

    /// Removes the title above a list, and the totals and notes below it.
    fn trim_list(&self, sheet: &Sheet, mut list: CellRange) -> CellRange {
        let cells =
            move |row| (list.first_col..=list.last_col).filter_map(move |col| sheet.cell_at(row, col));
        let is_text = |row: &usize| cells(*row).all(|cell| matches!(cell, Cell::Text(_)));
        let mut rows =
            (list.first_row..=list.last_row).filter(|row| cells(*row).count() > 1 || !is_text(row));
        list.first_row = rows.next().filter(is_text).unwrap_or(list.first_row);
        let above_notes = CellRange { last_row: rows.next_back().unwrap_or(list.last_row), ..list };
        Some(self.without_totals(sheet, above_notes)).filter(|it| *it != above_notes).unwrap_or(list)
    }

    /// Returns true if a cell holds its column's formula, which new rows of the list inherit.
    pub fn is_column_formula(&self, sheet: &Sheet, list: &SheetTable, at: Position) -> bool {
        matches!(sheet.cell_at(at.row, at.col), Some(Cell::Formula(_)))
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
