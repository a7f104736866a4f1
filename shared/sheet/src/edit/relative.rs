//! Adds [relative anchors](crate::grid::anchor) to filled-down formulas that reference neighboring rows, such
//! as running totals, so that the formulas stay correct if a concurrent sort moves them.

use std::collections::BTreeMap;

use super::cells::shared_key;
use super::{Axis, CellRange, EditError, Position};
use crate::entry::CellInput;
use crate::formula::convert::{current_address, replace_references};
use crate::formula::stored::{StoredReference, StoredToken, references, tokenize};
use crate::grid::address::{AddressPart, Reference};
use crate::grid::anchor::row_offset;
use crate::{Cell, CellKey, Sheet, SheetDocument, SheetEdit, Workbook, formula};

/// The number of rows re-anchored on each side of an insertion.
const RENEWED_ROWS: usize = 16;

/// Returns true if a reference in this row changes when copied down and refers to cells outside the formula's
/// own row.
pub(super) fn is_relative_to_other_rows(target: &Reference, row: usize) -> bool {
    if target.is_open_ended() {
        return false;
    }
    let ends = [target.first.row, target.last.unwrap_or(target.first).row].into_iter().flatten();
    ends.clone().any(|end| !end.absolute) && ends.clone().any(|end| end.absolute || end.position != row)
}

/// Returns true if a relative reference depends on the order of the rows adjacent to the formula.
pub(super) fn depends_on_adjacent_rows(target: &Reference, row: usize) -> bool {
    let ends = [target.first.row, target.last.unwrap_or(target.first).row];
    let range = CellRange::from(target);
    let is_near = range.first_row <= row + 1 && row <= range.last_row + 1;
    match ends.map(|end| end.filter(|end| !end.absolute).map(|end| end.position)) {
        [Some(_), Some(_)] => is_near,
        [Some(end), None] | [None, Some(end)] => end.abs_diff(row) <= 1,
        [None, None] => false,
    }
}

impl Cell {
    pub(crate) fn has_relative_anchors(&self) -> bool {
        matches!(self, Cell::Formula(stored) if references(stored).any(|it| it.is_relative()))
    }

    /// Returns true if both cells contain the same formula, ignoring the slots that its relative anchors are
    /// pinned to.
    pub(crate) fn equals_unpinned(&self, other: &Cell) -> bool {
        let (Cell::Formula(one), Cell::Formula(other)) = (self, other) else { return false };
        let unpinned = |token| match token {
            StoredToken::Reference(reference) if let Some(rows) = reference.rows() => {
                let [first, last] = rows.map(|anchor| row_offset(anchor).unwrap_or(anchor));
                StoredToken::Reference(reference.with_rows(first, last))
            }
            token => token,
        };
        tokenize(one).map(unpinned).eq(tokenize(other).map(unpinned))
    }
}

impl Sheet {
    /// Returns the formula with relative anchors for the cell at `key`, or `None` if no anchors are needed.
    pub(crate) fn with_relative_anchors(&self, cell: &Cell, key: CellKey) -> Option<Cell> {
        let Cell::Formula(stored) = cell else { return None };
        let row = self.rows.position(key.row)?;
        let mut is_needed = false;
        let anchored = replace_references(stored, |reference| {
            (reference.sheet.is_none() && !reference.is_tagged()).then_some(())?;
            let target =
                current_address(self, reference).filter(|target| is_relative_to_other_rows(target, row))?;
            is_needed |= depends_on_adjacent_rows(&target, row);
            self.relative_reference(reference, &target, row, key)
        });
        Some(Cell::Formula(anchored.filter(|_| is_needed)?.into()))
    }

    /// Points a reference at the rows of `target`, using relative anchors. The formula is in the cell `key`,
    /// which is displayed in `row`.
    pub(super) fn relative_reference(
        &self,
        reference: &StoredReference<'_>,
        target: &Reference,
        row: usize,
        key: CellKey,
    ) -> Option<String> {
        let mut ends = [target.first.row?, target.last.unwrap_or(target.first).row?];
        if ends[0].absolute != reference.absolute_rows()[0] {
            ends.reverse();
        }
        let anchor = |end: AddressPart| match end.absolute {
            true => Some(self.rows.id(self.rows.slot_at(end.position)?).into_owned()),
            false => self.rows.relative_anchor(end.position, row, &self.cols.id(key.col)),
        };
        let first = anchor(ends[0])?;
        let last = if ends[0] == ends[1] { &first } else { &anchor(ends[1])? };
        Some(reference.with_rows(&first, last).to_text())
    }
}

impl SheetDocument {
    /// Pins the relative anchors around a row to the slots they currently refer to. After a concurrent sort,
    /// the anchors resolve by offset only, so they would otherwise point to an empty row inserted there.
    pub(super) fn refresh_relative_anchors(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        row: usize,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let rows = (row.saturating_sub(RENEWED_ROWS), row + RENEWED_ROWS);
        let near =
            CellRange { last_col: here.used_extent().1, ..CellRange::default() }.with_span(Axis::Row, rows);
        let renewed = near.positions().filter_map(|at| {
            let key = here.key_at(at.row, at.col)?;
            let old = here.cell(key).filter(|cell| cell.has_relative_anchors())?;
            // A formula still in its original slot needs no update.
            let Cell::Formula(stored) = old else { return None };
            let home = here.rows.with_relative_suffix(String::new(), at.row, &here.cols.id(key.col))?;
            (!stored.contains(&home)).then_some(())?;
            Some((
                shared_key(here, key),
                Some(here.with_relative_anchors(old, key).filter(|new| new != old)?),
            ))
        });
        let renewed = renewed.collect();
        // Undoing the insertion must not depend on these cells, because every sort rewrites them.
        self.without_undo(|document| document.rewrite_formulas(edit, sheet, renewed))
    }
}

/// The formulas of a sheet as they will be after a write.
pub(super) struct PendingFormulas<'a> {
    workbook: &'a Workbook,
    sheet: &'a Sheet,
    written: BTreeMap<Position, Option<String>>,
}

impl<'a> PendingFormulas<'a> {
    pub(super) fn new(workbook: &'a Workbook, sheet: &'a Sheet, contents: &[(Position, CellInput)]) -> Self {
        let text =
            |typed: &CellInput| if let CellInput::Formula(text) = typed { Some(text.clone()) } else { None };
        let has_formulas = contents.iter().any(|(_, typed)| matches!(typed, CellInput::Formula(_)));
        let written = contents.iter().take_while(|_| has_formulas).map(|(at, typed)| (*at, text(typed)));
        PendingFormulas { workbook, sheet, written: written.collect() }
    }

    pub(super) fn is_written(&self, at: Position) -> bool {
        self.written.contains_key(&at)
    }

    /// Returns the cell directly above or below that contains a copy of the formula.
    pub(super) fn adjacent_copy(&self, at: Position) -> Option<Position> {
        let shifted = |at, rows| {
            let text =
                self.written.get(&at).cloned().unwrap_or_else(|| self.workbook.formula_at(self.sheet, at))?;
            formula::shift(&text, rows, 0).ok()
        };
        [-1, 1].into_iter().find_map(|rows| {
            let other = Position { row: at.row.checked_add_signed(rows)?, ..at };
            (shifted(other, 0)? == shifted(at, rows)?).then_some(other)
        })
    }
}
