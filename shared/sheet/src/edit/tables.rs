//! Operations on tables.

use shared::limits::{SHEET_NAMES_MAX, TABLE_COLS_MAX, TABLES_MAX};
use yrs::Map;

use super::{CellRange, EditError, Position};
use crate::formula::scan::{Piece, scan};
use crate::{Cell, CellKey, Edit, Sheet, SheetDocument, Table, Typed, formula};

impl SheetDocument {
    /// Makes a table of a range whose first row has headings. It gets a free name.
    ///
    /// # Errors
    ///
    /// [`EditError::Table`] if the range has only one row or touches another table, [`EditError::TooLarge`]
    /// if it is too wide or there are too many tables. Also if the sheet does not exist or the document is
    /// broken.
    pub fn make_table(&mut self, sheet: &str, range: CellRange) -> Result<Edit, EditError> {
        let here = self.sheet(sheet)?;
        if range.rows() < 2 || here.tables.iter().any(|table| table.range.touches(&range)) {
            return Err(EditError::Table);
        }
        let tables: usize = self.workbook.sheets().iter().map(|sheet| sheet.tables.len()).sum();
        if tables >= TABLES_MAX
            || range.cols() > TABLE_COLS_MAX
            || self.workbook.names.len() >= SHEET_NAMES_MAX
        {
            return Err(EditError::TooLarge);
        }
        let name = (1..)
            .map(|number| format!("Table{number}"))
            .find(|name| self.workbook.known_name(name).is_none());
        let (style, color) = ("TableStyleMedium2".to_owned(), "#4f81bd".to_owned());
        let table = Table {
            name: name.unwrap_or_default(),
            range,
            has_totals: false,
            style,
            color,
            columns: Vec::new(),
        };
        let mut edit = self.begin();
        self.put_table(&mut edit, sheet, &table)?;
        Ok(edit)
    }

    pub(super) fn put_table(&mut self, edit: &mut Edit, sheet: &str, table: &Table) -> Result<(), EditError> {
        let (stored, names) =
            (table.stored(self.sheet(sheet)?).ok_or(EditError::Beyond)?, self.names.clone());
        Ok(self.change(edit, |txn, _| {
            names.insert(txn, table.name.as_str(), stored);
        })?)
    }

    /// Returns the tables that may grow: they have no totals, and the row below them is empty.
    pub(super) fn open_tables(&self, sheet: &str) -> Vec<Table> {
        let Some(here) = self.workbook.sheet(sheet) else { return Vec::new() };
        let is_open = |table: &&Table| {
            !table.has_totals
                && below(table.range).positions().all(|at| here.cell_at(at.row, at.col).is_none())
        };
        here.tables.iter().filter(is_open).cloned().collect()
    }

    /// Adds the rows below a table that an edit has filled. Their empty cells get the formulas that the whole
    /// column has.
    pub(super) fn grow(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        mut table: Table,
        changed: &[CellKey],
    ) -> Result<(), EditError> {
        let (here, before) = (self.sheet(sheet)?, table.range);
        let is_new = |at: Position| {
            here.key_at(at.row, at.col)
                .is_some_and(|key| changed.binary_search(&key).is_ok() && here.cell(key).is_some())
        };
        let is_total = |at: Position| {
            self.formula_at(here, at).is_some_and(|formula| sums_up(&formula, &table.name, before))
        };
        loop {
            let next = below(table.range);
            let is_taken = here.tables.iter().any(|other| other.range.touches(&next));
            if is_taken || !next.positions().any(is_new) || next.positions().any(is_total) {
                break;
            }
            table.range.last_row += 1;
        }
        if table.range == before {
            return Ok(());
        }
        self.put_table(edit, sheet, &table)?;
        if before.rows() == 1 {
            return Ok(());
        }
        let neighbour = (before.rows() > 2).then(|| before.last_row - 1);
        let added = CellRange { first_row: before.last_row + 1, ..table.range };
        self.continue_columns(edit, sheet, added, before.last_row, neighbour)
    }

    /// Gives the formulas of their columns to rows that were just inserted into tables.
    pub(super) fn fill_inserted(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        at: usize,
        count: usize,
    ) -> Result<(), EditError> {
        let all: Vec<CellRange> = self.sheet(sheet)?.tables.iter().filter_map(Table::data).collect();
        for data in all.into_iter().filter(|data| (data.first_row..=data.last_row).contains(&at)) {
            let mut old = (data.first_row..at).rev().chain(at + count..=data.last_row);
            let Some(model) = old.next() else { continue };
            let added = CellRange { first_row: at, last_row: at + count - 1, ..data };
            self.continue_columns(edit, sheet, added, model, old.next())?;
        }
        Ok(())
    }

    /// Copies styles and formulas of the row `model` into the cells that have none. A formula is that of its
    /// column only if the row `neighbour` has it too.
    fn continue_columns(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        added: CellRange,
        model: usize,
        neighbour: Option<usize>,
    ) -> Result<(), EditError> {
        let (here, mut formulas, mut looks) = (self.sheet(sheet)?, Vec::new(), Vec::new());
        let copied =
            |formula: &str, row: usize| formula::shift(formula, row as isize - model as isize, 0).ok();
        for col in added.first_col..=added.last_col {
            let formula = self.formula_at(here, Position { row: model, col }).filter(|formula| {
                neighbour
                    .is_none_or(|row| copied(formula, row) == self.formula_at(here, Position { row, col }))
            });
            let style = |row| here.style(here.key_at(row, col)?).filter(|style| style.link.is_none());
            for row in added.first_row..=added.last_row {
                let copy = formula.as_ref().filter(|_| here.cell_at(row, col).is_none());
                let copy = copy.and_then(|formula| copied(formula, row));
                formulas.extend(copy.map(|copy| (Position { row, col }, Typed::Formula(copy))));
                if style(row).is_none() && style(model).is_some() {
                    looks.push((Position { row, col }, style(model).cloned()));
                }
            }
        }
        self.put_contents(edit, sheet, formulas)?;
        self.put_looks(edit, sheet, looks)
    }

    fn formula_at(&self, here: &Sheet, at: Position) -> Option<String> {
        let key = here.key_at(at.row, at.col)?;
        matches!(here.cell(key)?, Cell::Formula(_)).then(|| self.workbook.typed(here, key))
    }
}

fn below(range: CellRange) -> CellRange {
    CellRange { first_row: range.last_row + 1, last_row: range.last_row + 1, ..range }
}

/// Returns true if a formula reads several rows of a table. As a row of the table it would count twice.
fn sums_up(formula: &str, name: &str, table: CellRange) -> bool {
    let named = format!("{}[", name.to_lowercase());
    let reads_rows = |piece: &Piece<'_>| matches!(piece, Piece::Reference { sheet: None, target, .. } if CellRange::from(target).rows() > 1 && CellRange::from(target).touches(&table));
    formula.to_lowercase().split(&named).skip(1).any(|rest| !rest.starts_with('@')) && !formula.contains("[@")
        || scan(formula).is_ok_and(|pieces| pieces.iter().any(reads_rows))
}
