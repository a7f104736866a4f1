//! Keeps a total that is added below a list out of the list's pivot tables, which would count it as a record.

use super::cells::shared_key;
use super::{Axis, CellRange, EditError, Position};
use crate::data::pivot::syntax::is_pivot_formula;
use crate::formula::convert::{current_address, replace_references};
use crate::formula::reference_to;
use crate::formula::stored::references;
use crate::{Cell, Sheet, SheetDocument, SheetEdit};

impl SheetDocument {
    /// If the formula at `at` is a total, ends the open-ended sources that include it at their last record.
    /// They then grow with their list, as the total does.
    pub(super) fn exclude_total_from_pivot_tables(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        at: Position,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        if !self.workbook.is_total(here, at, CellRange { first_row: 0, ..CellRange::cell(at) }) {
            return Ok(());
        }
        let mut rewritten = Vec::new();
        for home in self.workbook.sheets() {
            for (key, stored) in home.formulas().filter(|(_, stored)| is_pivot_formula(stored)) {
                let Some(source) = references(stored).next() else { continue };
                if source.sheet.unwrap_or(home.id()) != sheet {
                    continue;
                }
                let range = current_address(here, &source).map(|address| CellRange::from(&address));
                let Some(records) = range.and_then(|range| self.records_above_total(here, range, at)) else {
                    continue;
                };
                let closed = replace_references(stored, |reference| {
                    (*reference == source)
                        .then(|| reference_to(here, records, source.sheet.is_some(), true))?
                });
                let cell = closed.map(|stored| (shared_key(home, key), Some(Cell::Formula(stored.into()))));
                rewritten.extend(cell.map(|cell| (home.id().clone(), cell)));
            }
        }
        rewritten
            .sort_by(|(one, (one_key, _)), (other, (other_key, _))| (one, one_key).cmp(&(other, other_key)));
        for (home, cell) in rewritten {
            self.rewrite_formulas(edit, &home, vec![cell])?;
        }
        Ok(())
    }

    /// Returns an open-ended source without its totals, if it has no records below this one.
    fn records_above_total(&self, sheet: &Sheet, source: CellRange, total: Position) -> Option<CellRange> {
        if source.last_row + 1 < Axis::Row.count() || !source.contains((total.row, total.col)) {
            return None;
        }
        let filled =
            sheet.cells.keys().filter_map(|key| sheet.position(key)).filter(|at| source.contains(*at));
        let last_row = filled.map(|(row, _)| row).max()?;
        let records = self.workbook.without_totals(sheet, CellRange { last_row, ..source });
        (records.last_row < total.row).then_some(records)
    }
}
