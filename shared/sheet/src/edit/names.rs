//! Operations on defined names.

use shared::limits::SHEET_NAMES_MAX;

use super::{CellRange, EditError, Position};
use crate::conflict::StepKind;
use crate::data::names::is_valid_name;
use crate::formula::stored::qualify_with_sheet;
use crate::rebase::Operation;
use crate::{NAMES, SheetDocument, SheetEdit, SheetTable, formula};

impl SheetDocument {
    /// Defines a name for a range, constant, formula or `LAMBDA`. The name has the same meaning in every
    /// cell. Unqualified references refer to the given sheet. An empty formula deletes the name. If the name
    /// refers to a table, the table is kept and its range is updated.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Name`] if the name is not allowed, [`EditError::Formula`] if the formula is
    /// invalid, [`EditError::TooLarge`] if there are too many names, [`EditError::Table`] if the range is not
    /// valid for a table, or [`EditError::Broken`] if the document is corrupt.
    pub fn define_name(&mut self, sheet: &str, name: &str, formula: &str) -> Result<SheetEdit, EditError> {
        if formula.trim().is_empty() {
            return self.write_name(sheet, name, None);
        }
        let cells = self.workbook.resolve_location(formula.trim().trim_start_matches('='), sheet);
        if let (Some((_, table)), Some((sheet, range))) = (self.workbook.table(name), cells) {
            return self.resize_table(&sheet, &SheetTable { range, ..table.clone() });
        }
        let formula = formula::to_absolute(formula)?;
        let stored = formula::to_stored(&formula, &self.workbook, sheet)?;
        let stored = qualify_with_sheet(&stored, sheet);
        self.write_name(sheet, name, Some(self.workbook.with_table_tags(&stored, None).unwrap_or(stored)))
    }

    /// Defines a named range.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Name`] if the name is not allowed, [`EditError::Beyond`] if the range extends
    /// beyond the sheet, or [`EditError::TooLarge`] if there are too many names. Also fails if the sheet does
    /// not exist or the document is corrupt.
    pub fn define_named_range(
        &mut self,
        sheet: &str,
        range: CellRange,
        name: &str,
    ) -> Result<SheetEdit, EditError> {
        let stored = formula::reference_to(self.sheet(sheet)?, range, true, true).ok_or(EditError::Beyond)?;
        self.write_name(sheet, name, Some(format!("={stored}")))
    }

    fn write_name(
        &mut self,
        sheet: &str,
        name: &str,
        stored: Option<String>,
    ) -> Result<SheetEdit, EditError> {
        let known = self.workbook.canonical_name(name).map(str::to_owned);
        if known.is_none() && !is_valid_name(name) {
            return Err(EditError::Name);
        }
        if known.is_none() && stored.is_some() && self.workbook.names.len() >= SHEET_NAMES_MAX {
            return Err(EditError::TooLarge);
        }
        // Only a new name is adjusted to a concurrent cut, which also rewrites the old definition.
        let old = known.as_ref().and_then(|name| self.workbook.names.get(name)).cloned();
        let kind = if old.is_some() { StepKind::FixedReference } else { StepKind::Reference };
        stored.iter().chain(&old).for_each(|stored| self.add_reference_steps(kind, stored, sheet));
        if let Some(old) = old.filter(|old| stored.as_ref() != Some(old)) {
            let cells = formula::resolve_range(&old, &self.workbook);
            let (home, range) = match cells {
                Some((home, range)) => (home.id().clone(), range),
                None => (sheet.into(), CellRange::cell(Position::default())),
            };
            self.add_name_step(StepKind::Redefine, name, &home, range);
        }
        let mut edit = self.edit_map(&[NAMES], [(known.as_deref().unwrap_or(name), stored)])?;
        if known.is_none() {
            self.log_definition(&mut edit, sheet, name)?;
        }
        Ok(edit)
    }

    /// Logs a new name, so that it survives if another user has defined the same one concurrently.
    pub(super) fn log_definition(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        name: &str,
    ) -> Result<(), EditError> {
        let Some(formula) = self.workbook.names.get(name).cloned() else { return Ok(()) };
        self.add_name_step(StepKind::DefineName, name, sheet, CellRange::cell(Position::default()));
        self.log_operation(edit, sheet, Operation::DefineName { name: name.to_owned(), formula })
    }
}
