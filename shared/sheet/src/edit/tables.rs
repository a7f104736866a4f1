//! Operations on tables.

use std::collections::BTreeMap;

use shared::limits::{SHEET_LINES_AT_ONCE_MAX, SHEET_NAMES_MAX, TABLE_COLS_MAX, TABLES_MAX};

use super::cells::shared_key;
use super::{CellRange, EditError, Position};
use crate::conflict::StepKind;
use crate::rebase::Operation;
use crate::{Axis, Cell, CellInput, CellKey, Sheet, SheetDocument, SheetEdit, SheetTable, formula};

/// Maximum number of rows searched for formulas to copy into a new row.
const MODEL_DISTANCE_MAX: usize = 100;

/// Number of non-blank rows that determine the column formulas.
pub(crate) const MODEL_ROWS: usize = 4;

impl SheetDocument {
    /// Converts a range with a header row to a table and assigns it an unused name. Any totals remain below
    /// the table.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Table`] if the range has only one row or overlaps another table, or
    /// [`EditError::TooLarge`] if it is too wide or there are too many tables. Also fails if the sheet does
    /// not exist or the document is corrupt.
    pub fn create_table(&mut self, sheet: &str, range: CellRange) -> Result<SheetEdit, EditError> {
        self.check_table(sheet, range, "")?;
        let range = self.workbook.without_final_totals(self.sheet(sheet)?, range);
        let tables: usize = self.workbook.sheets().iter().map(|sheet| sheet.tables.len()).sum();
        if tables >= TABLES_MAX || self.workbook.names.len() >= SHEET_NAMES_MAX {
            return Err(EditError::TooLarge);
        }
        let name = (1..)
            .map(|number| format!("Table{number}"))
            .find(|name| self.workbook.canonical_name(name).is_none());
        let (style, color) = ("TableStyleMedium2".to_owned(), "#4f81bd".to_owned());
        let table = SheetTable {
            name: name.unwrap_or_default(),
            range,
            has_totals: false,
            style,
            color,
            columns: Vec::new(),
        };
        let mut edit = self.begin();
        self.write_table(&mut edit, sheet, &table)?;
        self.log_definition(&mut edit, sheet, &table.name)?;
        Ok(edit)
    }

    /// Changes a table's range.
    pub(super) fn resize_table(&mut self, sheet: &str, table: &SheetTable) -> Result<SheetEdit, EditError> {
        self.check_table(sheet, table.range, &table.name)?;
        let mut edit = self.begin();
        let here = self.sheet(sheet)?;
        let is_in_place = |old: &SheetTable| {
            old.name == table.name
                && old.range.first_row == table.range.first_row
                && old.range.overlaps(&table.range)
        };
        if here.tables.iter().any(is_in_place) {
            self.set_last_row(&mut edit, sheet, table)?;
        } else {
            let stored =
                table.stored_formula(here, &here.new_table_tag(table.range)).ok_or(EditError::Beyond)?;
            self.write_names(&mut edit, vec![(table.name.clone(), stored)])?;
        }
        Ok(edit)
    }

    /// Stores a table whose last row has changed, and updates the ranges that grew with the table.
    fn set_last_row(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        table: &SheetTable,
    ) -> Result<(), EditError> {
        let tag = self.prepare_growth(edit, &table.name)?;
        let (here, old) = self.workbook.table(&table.name).ok_or(EditError::Table)?;
        let (old, attached) = (old.clone(), self.attached_ranges(here));
        if old.range.last_row < table.range.last_row {
            self.untag_ranges_in_new_rows(
                edit,
                sheet,
                CellRange { first_row: old.range.last_row + 1, ..table.range },
            )?;
        }
        let last_row = table.data_range().unwrap_or(table.range).last_row;
        self.write_growth_mark(edit, sheet, Axis::Row, &tag, last_row, true)?;
        self.write_table(edit, sheet, table)?;
        // A growth mark cannot shrink the range of a chart or rule.
        let is_covering = |range: CellRange| range.rows() > 1 && old.is_covered_by(range);
        self.remap_attached_ranges(edit, sheet, &attached, |range| {
            is_covering(range).then_some(CellRange { last_row, ..range })
        })?;
        self.tag_table_ranges(edit, &table.name)
    }

    /// Checks that the range is valid for the named table.
    fn check_table(&self, sheet: &str, range: CellRange, name: &str) -> Result<(), EditError> {
        let mut others = self.sheet(sheet)?.tables.iter().filter(|table| table.name != name);
        if range.rows() < 2 || others.any(|table| table.range.overlaps(&range)) {
            return Err(EditError::Table);
        }
        if range.cols() > TABLE_COLS_MAX { Err(EditError::TooLarge) } else { Ok(()) }
    }

    pub(super) fn write_table(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        table: &SheetTable,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let stored = table.stored_formula(here, &here.table_tag(table)).ok_or(EditError::Beyond)?;
        self.write_names(edit, vec![(table.name.clone(), stored)])
    }

    /// Returns the name and axis of each table that can expand. A table can expand downward if it has no
    /// totals and the row below is empty, and to the right if the cell after its last header is empty.
    pub(super) fn expandable_tables(&self, sheet: &str) -> Vec<(String, Axis)> {
        let Some(here) = self.workbook.sheet(sheet) else { return Vec::new() };
        let is_empty = |at: Position| here.cell_at(at.row, at.col).is_none();
        let open = here.tables.iter().flat_map(|table| {
            let after = is_empty(Position { row: table.range.first_row, col: table.range.last_col + 1 });
            let down = !table.has_totals && row_below(table.range).positions().all(is_empty);
            let axes = after.then_some(Axis::Col).into_iter().chain(down.then_some(Axis::Row));
            axes.map(|axis| (table.name.clone(), axis))
        });
        open.collect()
    }

    /// Extends a table to include adjacent columns in which a header was just entered, unless those columns
    /// already had other content.
    fn extend_table_columns(&self, here: &Sheet, mut table: SheetTable, changed: &[CellKey]) -> SheetTable {
        let is_changed =
            |row, col| here.key_at(row, col).is_some_and(|key| changed.binary_search(&key).is_ok());
        loop {
            let CellRange { first_row, last_row, .. } = table.range;
            let col = table.range.last_col + 1;
            let wider = CellRange { last_col: col, ..table.range };
            let fits = matches!(here.cell_at(first_row, col), Some(Cell::Text(_)))
                && (first_row..=last_row).all(|row| here.cell_at(row, col).is_none() || is_changed(row, col))
                && self.check_table(here.id(), wider, &table.name).is_ok();
            if !fits {
                return table;
            }
            table.range = wider;
        }
    }

    /// Expands a table to include the adjacent rows or columns that an edit filled. Column formulas are
    /// copied into the empty cells of new rows.
    pub(super) fn expand_table(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        (name, axis): (&str, Axis),
        changed: &[CellKey],
    ) -> Result<(), EditError> {
        let Some((here, table)) = self.workbook.table(name) else { return Ok(()) };
        let (mut table, before) = (table.clone(), table.range);
        if axis == Axis::Col {
            let table = self.extend_table_columns(here, table, changed);
            if table.range == before {
                return Ok(());
            }
            self.add_step(StepKind::Table, sheet, table.range);
            // Undo must not restore a table without its tag.
            self.prepare_growth(edit, name)?;
            return self.write_table(edit, sheet, &table);
        }
        let is_new = |at: Position| {
            here.key_at(at.row, at.col)
                .is_some_and(|key| changed.binary_search(&key).is_ok() && here.cell(key).is_some())
        };
        let is_total = |at: Position| self.workbook.is_total(here, at, before);
        loop {
            let next = row_below(table.range);
            let is_taken = here.tables.iter().any(|other| other.range.overlaps(&next));
            if is_taken || !next.positions().any(is_new) || next.positions().any(is_total) {
                break;
            }
            table.range.last_row += 1;
        }
        if table.range == before {
            return Ok(());
        }
        let tag = self.prepare_growth(edit, name)?;
        let added = CellRange { first_row: before.last_row + 1, ..table.range };
        self.add_step(StepKind::NewRecord, sheet, CellRange { last_row: added.first_row, ..added });
        self.untag_ranges_in_new_rows(edit, sheet, added)?;
        self.write_growth_mark(edit, sheet, Axis::Row, &tag, table.range.last_row, true)?;
        self.fill_new_rows(edit, sheet, added, (before.first_row + 1..=before.last_row).rev())
    }

    /// Fills in a table's new rows, using the first non-blank rows in `old_rows` as templates.
    pub(super) fn fill_new_rows(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        added: CellRange,
        old_rows: impl Iterator<Item = usize> + Clone,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let is_filled =
            |row: &usize| (added.first_col..=added.last_col).any(|col| here.cell_at(*row, col).is_some());
        let models: Vec<_> =
            old_rows.clone().take(MODEL_DISTANCE_MAX).filter(is_filled).take(MODEL_ROWS).collect();
        let Some(model) = models.first().copied().or(old_rows.clone().next()) else { return Ok(()) };
        self.copy_template_row(edit, sheet, added, model, &models)
    }

    /// Inserts rows. Rows inserted into a table are included in the ranges that cover its columns, and
    /// inherit the column formulas.
    pub(super) fn insert_rows(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        at: usize,
        count: usize,
    ) -> Result<(), EditError> {
        self.refresh_relative_anchors(edit, sheet, at)?;
        let here = self.sheet(sheet)?;
        let before = here.rows.at(at).ok_or(EditError::Beyond)?;
        let at_edge = here.tables.iter().filter_map(|table| {
            let is_bottom = table.has_totals && at == table.range.last_row;
            (is_bottom || at == table.data_range()?.first_row).then(|| (table.name.clone(), is_bottom))
        });
        let mut marks = Vec::new();
        for (name, is_bottom) in at_edge.collect::<Vec<_>>() {
            marks.push((self.prepare_growth(edit, &name)?, is_bottom));
        }
        self.insert_before(edit, sheet, Axis::Row, before, count)?;
        for (tag, is_bottom) in marks {
            self.write_growth_mark(
                edit,
                sheet,
                Axis::Row,
                &tag,
                if is_bottom { at + count - 1 } else { at },
                is_bottom,
            )?;
        }
        let all: Vec<CellRange> =
            self.sheet(sheet)?.tables.iter().filter_map(SheetTable::data_range).collect();
        for data in all.into_iter().filter(|data| (data.first_row..=data.last_row).contains(&at)) {
            let old = (data.first_row..at).rev().chain(at + count..=data.last_row);
            let added = CellRange { first_row: at, last_row: at + count - 1, ..data };
            self.fill_new_rows(edit, sheet, added, old)?;
        }
        Ok(())
    }

    /// Removes the last row from a table if the user just entered a total in that row. This is needed because
    /// typing the total's label added the row to the table as a data row.
    pub(super) fn detach_total_row(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        at: Position,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let table = here.tables.iter().find(|table| {
            let ends_here = table.range.last_row == at.row && table.range.contains((at.row, at.col));
            ends_here
                && !table.has_totals
                && table.range.rows() > 2
                && self.workbook.is_total(here, at, table.range)
        });
        let Some(mut table) = table.cloned() else { return Ok(()) };
        // Clear the column formulas in this row, since they would be mistaken for totals.
        let row = CellRange { first_row: at.row, ..table.range };
        let copies = row.positions().filter(|at| self.workbook.is_filled_down(here, *at));
        self.write_contents(edit, sheet, copies.map(|at| (at, CellInput::Nothing)).collect())?;
        table.range.last_row -= 1;
        self.set_last_row(edit, sheet, &table)
    }

    /// Copies a newly entered formula to the other cells in its table column, if they are all empty.
    pub(super) fn fill_column(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        at: Position,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let data = here
            .tables
            .iter()
            .filter_map(SheetTable::data_range)
            .find(|data| data.contains((at.row, at.col)));
        let column =
            data.map(|data| CellRange { first_col: at.col, last_col: at.col, ..data }).filter(|column| {
                column.rows() <= SHEET_LINES_AT_ONCE_MAX
                    && matches!(here.cell_at(at.row, at.col), Some(Cell::Formula(_)))
                    && column
                        .positions()
                        .all(|other| other == at || here.cell_at(other.row, other.col).is_none())
            });
        column.map_or(Ok(()), |column| self.copy_template_row(edit, sheet, column, at.row, &[at.row]))
    }

    /// Logs each table column that an edit has filled with one formula. `formulas` are the cells that
    /// received a formula, each with a flag that is true if it replaced another one.
    pub(super) fn log_filled_columns(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        formulas: &[(Position, bool)],
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let mut operations = Vec::new();
        for data in here.tables.iter().filter_map(SheetTable::data_range) {
            let mut columns: BTreeMap<usize, (usize, bool)> = BTreeMap::new();
            for (at, was_formula) in formulas.iter().filter(|(at, _)| data.contains((at.row, at.col))) {
                let (count, replaces_formula) = columns.entry(at.col).or_default();
                *count += 1;
                *replaces_formula |= was_formula;
            }

            // The cell from which the column was filled is not written again.
            for (col, (count, replaces_formula)) in columns {
                let last = Position { row: data.last_row, col };
                let is_filled = count + 1 >= data.rows()
                    && (data.rows() == 1 || self.workbook.is_filled_down(here, last));
                if let Some(key) = here.key_at(last.row, last.col).filter(|_| is_filled) {
                    let cell = shared_key(here, key).to_string();
                    operations.push(Operation::FillColumn { cell, replaces_formula });
                }
            }
        }
        operations.into_iter().try_for_each(|operation| self.log_operation(edit, sheet, operation))
    }

    /// Copies the styles of row `model`, and the column formulas of `rows`, into cells without their own.
    fn copy_template_row(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        added: CellRange,
        model: usize,
        rows: &[usize],
    ) -> Result<(), EditError> {
        let (here, mut formulas, mut looks) = (self.sheet(sheet)?, Vec::new(), Vec::new());
        for col in added.first_col..=added.last_col {
            let formula = self.workbook.column_formula(here, col, rows);
            let style = |row| here.style(here.key_at(row, col)?).filter(|style| style.link.is_none());
            for row in added.first_row..=added.last_row {
                let copy = formula.as_ref().filter(|_| here.cell_at(row, col).is_none());
                let copy = copy.and_then(|(from, formula)| {
                    formula::shift(formula, row as isize - *from as isize, 0).ok()
                });
                formulas.extend(copy.map(|copy| (Position { row, col }, CellInput::Formula(copy))));
                if style(row).is_none() && style(model).is_some() {
                    looks.push((Position { row, col }, style(model).cloned()));
                }
            }
        }
        self.write_entries(edit, sheet, formulas)?;
        self.replace_cell_styles(edit, sheet, looks)
    }
}

fn row_below(range: CellRange) -> CellRange {
    CellRange { first_row: range.last_row + 1, last_row: range.last_row + 1, ..range }
}
