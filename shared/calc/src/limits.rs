//! Finds the formula that takes too much time or memory, so that the others keep their values.
//!
//! An engine that ends tells nothing. So the formulas are tried one by one, each after those that it reads,
//! until the engine ends again. That formula and its copies are then left out.

use std::collections::BTreeSet;
use std::sync::Arc;

use rustidocs_sheet::CellRange;
use rustidocs_sheet::formula::scan::{Piece, scan};
use rustidocs_sheet::formula::shift;

use super::input::{Input, WorkbookInput, place_of};

/// Position of a sheet, a row and a column.
pub(super) type Place = (usize, usize, usize);

/// The formulas that are left out.
#[derive(Default)]
pub(super) struct OverLimit {
    cells: Vec<Place>,
    /// The cells that they read, also through other formulas, each with the position of its sheet.
    read: Vec<(usize, CellRange)>,
}

impl OverLimit {
    /// Leaves out a formula and its copies in the same sheet.
    pub(super) fn add(&mut self, workbook: &WorkbookInput, at @ (sheet, row, col): Place) {
        let Some(formula) = formula_at(workbook, at) else { return };
        let is_copy = |other: &Place| {
            let by = |to: usize, from: usize| to as isize - from as isize;
            other.0 == sheet
                && shift(formula, by(other.1, row), by(other.2, col)).ok().as_deref()
                    == formula_at(workbook, *other)
        };
        self.cells.extend(workbook.formulas().filter(|other| *other == at || is_copy(other)));
        let all = in_order(workbook, self.cells.iter().copied());
        self.read = all.into_iter().flat_map(|at| references(workbook, at).chain([cell(at)])).collect();
    }

    /// Returns true if the formulas may be within the limits after an edit of this cell.
    pub(super) fn depends_on(&self, (sheet, row, col): Place) -> bool {
        self.read.iter().any(|(place, range)| *place == sheet && range.contains((row, col)))
    }

    /// Returns a workbook without the formulas.
    pub(super) fn left_out(&self, workbook: &Arc<WorkbookInput>) -> Arc<WorkbookInput> {
        let mut workbook = workbook.clone();
        for (sheet, row, col) in &self.cells {
            if let Some(sheet) = Arc::make_mut(&mut workbook).sheets.get_mut(*sheet) {
                sheet.cells.insert((*row as u32, *col as u32), Input::OverLimit);
            }
        }
        workbook
    }
}

/// Returns these formulas and all that they read. Each comes after those to which it refers by addresses.
pub(super) fn in_order(workbook: &WorkbookInput, wanted: impl Iterator<Item = Place>) -> Vec<Place> {
    let mut left: BTreeSet<Place> = workbook.formulas().map(|(sheet, row, col)| (sheet, col, row)).collect();
    let mut order = Vec::new();
    for at @ (sheet, row, col) in wanted {
        let with_reads = |at| (at, references(workbook, at).collect::<Vec<_>>());
        let mut open = Vec::from_iter(left.remove(&(sheet, col, row)).then(|| with_reads(at)));
        while let Some((at, reads)) = open.last_mut() {
            match reads.last().map(|(sheet, range)| take_one(&mut left, *sheet, *range)) {
                Some(Some(read)) => open.push(with_reads(read)),
                Some(None) => drop(reads.pop()),
                None => {
                    order.push(*at);
                    open.pop();
                }
            }
        }
    }
    order
}

/// Removes one formula of a range from a set that is sorted by sheets and columns.
fn take_one(left: &mut BTreeSet<Place>, sheet: usize, range: CellRange) -> Option<Place> {
    let mut from = (sheet, range.first_col, range.first_row);
    loop {
        let (_, col, row) =
            *left.range(from..).next().filter(|next| next.0 == sheet && next.1 <= range.last_col)?;
        if range.contains((row, col)) {
            left.remove(&(sheet, col, row));
            return Some((sheet, row, col));
        }
        from = (sheet, col + usize::from(row > range.last_row), range.first_row);
    }
}

fn references(workbook: &WorkbookInput, at: Place) -> impl Iterator<Item = (usize, CellRange)> {
    let pieces = formula_at(workbook, at).and_then(|formula| scan(formula).ok()).unwrap_or_default();
    pieces.into_iter().filter_map(move |piece| match piece {
        Piece::Reference { sheet, target, .. } => {
            Some((sheet.map_or(Some(at.0), |name| place_of(&name))?, CellRange::from(&target)))
        }
        Piece::Text(_) => None,
    })
}

fn formula_at(workbook: &WorkbookInput, (sheet, row, col): Place) -> Option<&str> {
    match workbook.sheets.get(sheet)?.cells.get(&(row as u32, col as u32))? {
        Input::Formula(formula) => Some(formula),
        _ => None,
    }
}

fn cell((sheet, row, col): Place) -> (usize, CellRange) {
    (sheet, CellRange { first_row: row, first_col: col, last_row: row, last_col: col })
}
