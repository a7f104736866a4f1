//! Computes some formulas without the others (`docs/decisions/dependent-formulas.md`).
//!
//! The engine can only compute a whole workbook. So for a moment it gets an excerpt: these formulas, and the
//! values of the cells that they read.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ironcalc_base::Model;
use ironcalc_base::expressions::token::Error;
use ironcalc_base::types::{Cell, FormulaValue, SheetData};

use super::dependency_graph::{Address, CellRange, ranges};

/// Most cells in an excerpt. To copy more of them would take longer than it saves.
const CELLS_MAX: usize = 200_000;

/// The cells of all sheets, while the model has an excerpt of them.
pub(super) struct PartialRecalculation {
    whole: Vec<SheetData>,
    /// Number of the model's texts before the results of formulas were added.
    texts: usize,
}

impl PartialRecalculation {
    /// Replaces the cells of a model by an excerpt for these formulas. Returns `None`, and changes nothing,
    /// if everything must be computed.
    pub(super) fn enter(model: &mut Model<'_>, formulas: &BTreeSet<Address>) -> Option<PartialRecalculation> {
        let mut read: BTreeSet<CellRange> = BTreeSet::new();
        for at @ (sheet, row, col) in formulas {
            let index = cell(model, *at).filter(|cell| !is_circular(cell))?.get_formula()?;
            let (formula, _) = model.parsed_formulas.get(*sheet as usize)?.get(index as usize)?;
            read.extend(ranges(formula, (*row, *col))?);
        }
        if read.iter().map(CellRange::len).fold(0, usize::saturating_add) > CELLS_MAX {
            return None;
        }
        let mut sheets = vec![SheetData::new(); model.workbook.worksheets.len()];
        let (texts, mut results) = (model.workbook.shared_strings.len(), Vec::new());
        for at in read.into_iter().flat_map(CellRange::cells).chain(formulas.iter().copied()) {
            let Some(cell) = cell(model, at) else { continue };
            let cell = match cell.into_owned() {
                Cell::CellFormula { v, s, .. } if !formulas.contains(&at) => match v {
                    FormulaValue::Unevaluated | FormulaValue::Error { ei: Error::CIRC, .. } => return None,
                    FormulaValue::Boolean(v) => Cell::BooleanCell { v, s },
                    FormulaValue::Number(v) => Cell::NumberCell { v, s },
                    FormulaValue::Error { ei, .. } => Cell::ErrorCell { ei, s },
                    FormulaValue::Text(text) => {
                        let si = i32::try_from(texts + results.len()).ok()?;
                        results.push(text);
                        Cell::SharedString { si, s }
                    }
                },
                cell => cell,
            };
            sheets.get_mut(at.0 as usize)?.set_cell(at.1, at.2, cell);
        }
        model.workbook.shared_strings.extend(results);
        swap(model, &mut sheets);
        Some(PartialRecalculation { whole: sheets, texts })
    }

    /// Gives the model all its cells back, with the new values. Returns false if formulas refer to each other
    /// in a circle. Their values depend on where the engine starts, so everything must be computed.
    pub(super) fn leave(mut self, model: &mut Model<'_>, formulas: &BTreeSet<Address>) -> bool {
        let mut is_done = true;
        for at @ (sheet, row, col) in formulas {
            if let (Some(cell), Some(whole)) = (cell(model, *at), self.whole.get_mut(*sheet as usize)) {
                is_done &= !is_circular(&cell);
                whole.set_cell(*row, *col, cell.into_owned());
            }
        }
        swap(model, &mut self.whole);
        model.workbook.shared_strings.truncate(self.texts);
        is_done
    }
}

/// Returns a cell of a model.
pub(super) fn cell<'m>(model: &'m Model<'_>, (sheet, row, col): Address) -> Option<Cow<'m, Cell>> {
    model.workbook.worksheets.get(sheet as usize)?.cell(row, col)
}

fn is_circular(cell: &Cell) -> bool {
    matches!(cell, Cell::CellFormula { v: FormulaValue::Error { ei: Error::CIRC, .. }, .. })
}

fn swap(model: &mut Model<'_>, sheets: &mut [SheetData]) {
    for (sheet, cells) in model.workbook.worksheets.iter_mut().zip(sheets) {
        std::mem::swap(&mut sheet.sheet_data, cells);
    }
}
