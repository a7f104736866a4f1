//! Shared formulas (ECMA-376 part 1, 18.3.1.40). When a formula is filled across many cells, only one cell
//! stores the formula text, and the others refer to it by index.
//!
//! The formula is relative to the cell that stores it. This is not always the first cell of the `ref` range,
//! because Excel keeps the old `ref` when a user overwrites that cell.

use std::collections::BTreeMap;

use calamine::XlsxFormulaMetadata;
use rustidocs_sheet::Position;
use rustidocs_sheet::exchange::imported_workbook::ImportedCell;
use rustidocs_sheet::formula::shift;

/// The shared formulas of one sheet.
#[derive(Default)]
pub(super) struct SharedFormulas {
    /// The latest definition for each index, and the cell that stores it.
    texts: BTreeMap<usize, (Position, String)>,
    /// Cells that were read before their shared formula was defined, each with the formula's index.
    early: BTreeMap<Position, usize>,
    /// Number of cells whose formula cannot be reconstructed.
    lost: usize,
}

impl SharedFormulas {
    /// Returns a cell's formula, if its definition has already been read.
    pub(super) fn formula(&mut self, at: Position, found: XlsxFormulaMetadata) -> Option<String> {
        match found {
            XlsxFormulaMetadata::Normal { formula } => Some(formula).filter(|formula| !formula.is_empty()),
            XlsxFormulaMetadata::Shared { shared_index, formula, .. } if !formula.is_empty() => {
                self.texts.insert(shared_index, (at, formula.clone()));
                Some(formula)
            }
            other => {
                let index = other.shared_index()?;
                if self.texts.contains_key(&index) {
                    return self.shifted_formula(index, at);
                }
                self.early.insert(at, index);
                None
            }
        }
    }

    /// Returns true if the cell uses a shared formula whose definition has not been read yet.
    pub(super) fn is_pending(&self, at: Position) -> bool {
        self.early.contains_key(&at)
    }

    /// Resolves the cells that were read before their shared formula was defined. Returns the total number of
    /// cells that keep only their value because the definition is missing or invalid.
    pub(super) fn finish(mut self, cells: &mut [ImportedCell]) -> usize {
        for cell in cells {
            if let Some(index) = self.early.remove(&cell.at) {
                cell.formula = self.shifted_formula(index, cell.at);
            }
        }
        self.lost
    }

    fn shifted_formula(&mut self, index: usize, to: Position) -> Option<String> {
        let formula = self.texts.get(&index).and_then(|(from, text)| {
            shift(text, to.row as isize - from.row as isize, to.col as isize - from.col as isize).ok()
        });
        self.lost += usize::from(formula.is_none());
        formula
    }
}
