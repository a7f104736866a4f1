//! The engine's uncalculated cells, which show `#LIMIT!`.

use std::collections::BTreeSet;

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::types::Cell;

use super::{IronCalc, address, cell};
use crate::dependency_graph::{Address, CellRange};
use crate::uncalculated::{ComputedReferences, Readers};
use crate::what_if::Location;

impl IronCalc {
    /// Marks a cell as uncalculated. `formula` is the formula that was excluded, if any.
    pub(super) fn set_uncalculated(&mut self, at: Address, formula: Option<&str>) -> Result<(), String> {
        let (sheet, row, col) = at;
        // The formula is parsed to find its shape, but never evaluated.
        let is_parsed = formula.is_some_and(|formula| self.set_formula(sheet, row, col, formula).is_ok());
        let may_spill = is_parsed && self.may_spill(at);

        self.has_limits = true;
        self.uncalculated.insert(at, may_spill);
        self.model.set_user_input(sheet, row, col, "=#NULL!".to_owned())
    }

    /// Returns the uncalculated cells and the formulas that depend on them.
    pub(crate) fn uncalculated_formulas(&self, computed: ComputedReferences) -> BTreeSet<Location> {
        if self.uncalculated.is_empty() {
            return BTreeSet::new();
        }
        let may_spill = |at| self.uncalculated.get(&at).copied().unwrap_or_else(|| self.may_spill(at));
        let found = self.readers(computed).dependents(self.uncalculated.keys().copied(), may_spill);
        let location = |(sheet, row, col): Address| (sheet as usize, row as usize - 1, col as usize - 1);
        found.into_iter().map(location).collect()
    }

    fn readers(&self, computed: ComputedReferences) -> Readers {
        let mut readers = Readers::default();
        let user_sheets = self.model.workbook.worksheets.iter().take(self.skipped.len());
        for (worksheet, sheet) in user_sheets.zip(0..) {
            for (row, col, content) in worksheet.sheet_data.cells() {
                if matches!(*content, Cell::EmptyCell { .. } | Cell::SpillCell { .. }) {
                    continue;
                }
                let at = (sheet, row, col);
                readers.add_occupied(at);
                if let Some(formula) = self.typed_formula(at) {
                    readers.add_formula(formula, at, &self.rewriter, computed);
                }
            }
        }

        for (&(sheet, row, col), arguments) in &self.what_if {
            let table_cell = address(sheet, row, col);
            for &(sheet, row, col) in arguments {
                readers.add_range(CellRange::cell(address(sheet, row, col)), table_cell);
            }
        }
        readers
    }

    fn may_spill(&self, at: Address) -> bool {
        self.typed_formula(at).is_some_and(crate::rewrite::may_return_array)
    }

    /// Returns a cell's formula before rewriting, with names expanded.
    fn typed_formula(&self, at: Address) -> Option<&Node> {
        let index = cell(&self.model, at)?.get_formula()?;
        let formula = self.formulas.get(at.0 as usize)?.get(index as usize)?;
        Some(&formula.typed)
    }
}
