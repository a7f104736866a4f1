//! Shared formulas (ECMA-376 part 1, 18.3.1.40). Of a formula that was filled into many cells, only one cell
//! has the text. The others name its index.
//!
//! The text belongs to the cell that holds it. This need not be the first cell of its `ref`, because Excel
//! keeps the old `ref` when somebody overwrites that cell.

use std::collections::BTreeMap;

use calamine::XlsxFormulaMetadata;
use rustidocs_sheet::Position;
use rustidocs_sheet::exchange::imported_workbook::ImportedCell;
use rustidocs_sheet::formula::shift;

/// The shared formulas of one sheet.
#[derive(Default)]
pub(super) struct SharedFormulas {
    /// The latest text of each index, with the cell that holds it.
    texts: BTreeMap<usize, (Position, String)>,
    /// Cells that came before their text, each with its index.
    early: BTreeMap<Position, usize>,
    /// Number of cells whose formula cannot be made.
    lost: usize,
}

impl SharedFormulas {
    /// Returns the formula of a cell, if it is known by now.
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
                    return self.shifted(index, at);
                }
                self.early.insert(at, index);
                None
            }
        }
    }

    /// Returns true if this cell waits for a text that comes later.
    pub(super) fn is_awaited(&self, at: Position) -> bool {
        self.early.contains_key(&at)
    }

    /// Gives formulas to the cells that came before their text. Returns the number of all cells that keep
    /// only their values, because their text is missing or cannot be read.
    pub(super) fn finish(mut self, cells: &mut [ImportedCell]) -> usize {
        for cell in cells {
            if let Some(index) = self.early.remove(&cell.at) {
                cell.formula = self.shifted(index, cell.at);
            }
        }
        self.lost
    }

    fn shifted(&mut self, index: usize, to: Position) -> Option<String> {
        let formula = self.texts.get(&index).and_then(|(from, text)| {
            shift(text, to.row as isize - from.row as isize, to.col as isize - from.col as isize).ok()
        });
        self.lost += usize::from(formula.is_none());
        formula
    }
}
