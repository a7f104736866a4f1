//! Recalculates a subset of formulas (`docs/decisions/dependent-formulas.md`).
//!
//! The engine can only compute a whole workbook, so it is temporarily given a reduced workbook that contains
//! only these formulas and the values of the cells they read.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ironcalc_base::Model;
use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::token::Error;
use ironcalc_base::types::{Cell, FormulaValue, SheetData, SpillValue};

use super::dependency_graph::{Address, CellRange, ranges};

/// Maximum number of cells copied for a partial recalculation. Copying more would cost more time than it
/// saves.
const CELLS_MAX: usize = 200_000;

/// Holds the original cells of all sheets during a partial recalculation.
pub(super) struct PartialRecalculation {
    whole: Vec<SheetData>,
    /// The model's string count before formula results were added.
    texts: usize,
}

impl PartialRecalculation {
    /// Replaces a model's cells with the subset needed to evaluate these formulas. The `typed` callback
    /// returns the original form of a sheet's shared formula, before rewriting. If a full recalculation is
    /// needed, this returns `None` and leaves the model unchanged.
    pub(super) fn enter<'f>(
        model: &mut Model<'_>,
        formulas: &BTreeSet<Address>,
        typed: impl Fn(u32, i32) -> Option<&'f Node>,
    ) -> Option<PartialRecalculation> {
        let mut read: BTreeSet<CellRange> = BTreeSet::new();
        for at @ (sheet, row, col) in formulas {
            let index = cell(model, *at).filter(|cell| is_self_contained(cell))?.get_formula()?;
            read.extend(ranges(typed(*sheet, index)?, (*row, *col))?);
        }
        let used = |sheet: u32| model.workbook.worksheet(sheet).map_or(0, |sheet| sheet.dimension().max_row);
        let cut = |range: CellRange| if range.len() > CELLS_MAX { range.clip_rows(used) } else { range };
        let read: Vec<CellRange> = read.into_iter().map(cut).collect();
        if read.iter().map(CellRange::len).fold(0, usize::saturating_add) > CELLS_MAX {
            return None;
        }
        // The metadata sheet, which comes last, stays in place.
        let mut sheets = vec![SheetData::new(); model.workbook.worksheets.len() - 1];
        let (texts, mut results) = (model.workbook.shared_strings.len(), Vec::new());
        for at in read.into_iter().flat_map(CellRange::cells).chain(formulas.iter().copied()) {
            let Some(cell) = cell(model, at).map(Cow::into_owned) else { continue };
            if is_circular(&cell) {
                return None;
            }
            let cell = if formulas.contains(&at) { cell } else { constant(cell, texts, &mut results) };
            sheets.get_mut(at.0 as usize)?.set_cell(at.1, at.2, cell);
        }
        model.workbook.shared_strings.extend(results);
        swap(model, &mut sheets);
        Some(PartialRecalculation { whole: sheets, texts })
    }

    /// Restores the model's cells, with the new values. Returns false if a full recalculation is needed after
    /// all.
    pub(super) fn leave(mut self, model: &mut Model<'_>, formulas: &BTreeSet<Address>) -> bool {
        let is_done = formulas.iter().all(|at| cell(model, *at).is_none_or(|cell| is_self_contained(&cell)));
        for at @ (sheet, row, col) in formulas.iter().filter(|_| is_done) {
            if let (Some(cell), Some(whole)) = (cell(model, *at), self.whole.get_mut(*sheet as usize)) {
                whole.set_cell(*row, *col, cell.into_owned());
            }
        }
        swap(model, &mut self.whole);
        model.workbook.shared_strings.truncate(self.texts);
        is_done
    }
}

/// Looks up a cell in the model.
pub(super) fn cell<'m>(model: &'m Model<'_>, (sheet, row, col): Address) -> Option<Cow<'m, Cell>> {
    model.workbook.worksheets.get(sheet as usize)?.cell(row, col)
}

/// Returns false if a formula's result depends on more than the cells it reads: it is circular, or needs
/// neighboring cells.
fn is_self_contained(cell: &Cell) -> bool {
    !is_circular(cell)
        && !is_spill_blocked(cell)
        && !matches!(cell, Cell::ArrayFormula { r, .. } if *r != (1, 1))
}

/// Returns true if other cells block a formula's spill.
pub(super) fn is_spill_blocked(cell: &Cell) -> bool {
    matches!(cell, Cell::ArrayFormula { v: FormulaValue::Error { ei: Error::SPILL, .. }, .. })
}

/// Returns true if a cell's formula is part of a cycle or depends on one.
pub(super) fn is_circular(cell: &Cell) -> bool {
    let (Cell::CellFormula { v, .. } | Cell::ArrayFormula { v, .. }) = cell else { return false };
    matches!(v, FormulaValue::Error { ei: Error::CIRC, .. })
}

fn swap(model: &mut Model<'_>, sheets: &mut [SheetData]) {
    for (sheet, cells) in model.workbook.worksheets.iter_mut().zip(sheets) {
        std::mem::swap(&mut sheet.sheet_data, cells);
    }
}

/// Returns a cell's value as a constant. Strings are appended to `texts`, which starts at index `first` in
/// the model.
pub(super) fn constant(cell: Cell, first: usize, texts: &mut Vec<String>) -> Cell {
    let value = match cell {
        Cell::CellFormula { v, .. } | Cell::ArrayFormula { v, .. } => match v {
            FormulaValue::Unevaluated => return Cell::EmptyCell { s: 0 },
            FormulaValue::Boolean(value) => SpillValue::Boolean(value),
            FormulaValue::Number(number) => SpillValue::Number(number),
            FormulaValue::Text(text) => SpillValue::Text(text),
            FormulaValue::Error { ei, .. } => SpillValue::Error(ei),
        },
        Cell::SpillCell { v, .. } => v,
        cell => return cell,
    };
    match value {
        SpillValue::Boolean(v) => Cell::BooleanCell { v, s: 0 },
        SpillValue::Number(v) => Cell::NumberCell { v, s: 0 },
        SpillValue::Error(ei) => Cell::ErrorCell { ei, s: 0 },
        SpillValue::Text(text) => {
            texts.push(text);
            Cell::SharedString { si: (first + texts.len() - 1) as i32, s: 0 }
        }
    }
}
