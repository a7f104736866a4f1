//! Operations on sheets.

use shared::limits::{SHEET_NAME_CHARS_MAX, SHEETS_MAX};

use super::EditError;
use crate::document::genesis::create_sheet;
use crate::{SHEETS, SheetChange, SheetDocument, SheetEdit, SheetId, key};

impl SheetDocument {
    /// Appends a sheet and returns its id. If no name is given, an unused one is chosen.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Name`] if the name is taken or not allowed, [`EditError::TooLarge`] if there
    /// are too many sheets, or [`EditError::Broken`] if the document is corrupt.
    pub fn add_sheet(&mut self, name: Option<&str>) -> Result<(SheetId, SheetEdit), EditError> {
        if self.workbook.sheets().len() >= SHEETS_MAX {
            return Err(EditError::TooLarge);
        }
        let name = match name {
            Some(name) => self.validate_sheet_name(name, None)?,
            None => self.unused_sheet_name(),
        };
        let order = self.workbook.sheets().last().map_or(0.0, |last| last.order + 1.0);
        let id: SheetId = self.unique_id(0).into();
        let mut edit = self.begin();
        // If users concurrently deleted all sheets, one of them is still shown. Adding a sheet must not make
        // that one disappear.
        if let [only] = self.workbook.sheets() {
            let only = only.id().clone();
            let undelete = [(key::DELETED, None::<bool>)];
            self.without_undo(|document| document.write_map(&mut edit, &[SHEETS, &only], undelete))?;
        }
        self.mutate(&mut edit, |txn, sheets| create_sheet(txn, sheets, &id, &name, order))?;
        self.undo_stacks
            .lock()
            .record_addition(vec![SHEETS.into(), id.clone()], [key::DELETED.into()].into_iter());
        Ok((id, edit))
    }

    /// Renames a sheet. Formulas that refer to it show the new name.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Name`] if the name is taken or not allowed. Also fails if the sheet does not
    /// exist or the document is corrupt.
    pub fn rename_sheet(&mut self, sheet: &str, name: &str) -> Result<SheetEdit, EditError> {
        self.sheet(sheet)?;
        let name = self.validate_sheet_name(name, Some(sheet))?;
        self.edit_map(&[SHEETS, sheet], [(key::NAME, Some(name))])
    }

    /// Moves a sheet to a zero-based position.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::NoSheet`] if the sheet does not exist, or [`EditError::Broken`] if the
    /// document is corrupt.
    pub fn move_sheet(&mut self, sheet: &str, to: usize) -> Result<SheetEdit, EditError> {
        self.sheet(sheet)?;
        let mut edit = self.begin();
        self.write_position(&mut edit, sheet, to)?;
        Ok(edit)
    }

    pub(super) fn write_position(
        &mut self,
        edit: &mut SheetEdit,
        id: &str,
        to: usize,
    ) -> Result<(), EditError> {
        let others = self.workbook.sheets().iter().filter(|other| *other.id != *id);
        let others = Vec::from_iter(others.map(|other| (other.id.clone(), other.order)));
        let (before, after) = others.split_at(to.min(others.len()));
        let low = before.last().map(|it| it.1).or(after.first().map(|it| it.1 - 2.0)).unwrap_or(0.0);
        // Concurrently added sheets have equal sort keys. The later ones have to move as well to make room.
        let tied = after.iter().take_while(|(_, order)| order - low < 1e-9).count();
        // A sheet that another user adds meanwhile comes after this one.
        let step = after.get(tied).map_or(0.5, |(_, high)| (high - low) / (tied + 2) as f64);
        let mut moved = [id].into_iter().chain(after[..tied].iter().map(|(id, _)| &**id)).zip(1..);
        moved.try_for_each(|(id, n)| {
            self.write_map(edit, &[SHEETS, id], [(key::ORDER, Some(low + step * f64::from(n)))])
        })
    }

    /// Deletes a sheet. Formulas that refer to it show `#REF!`. Undo restores it.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Last`] if it is the only sheet. Also fails if the sheet does not exist or the
    /// document is corrupt.
    pub fn delete_sheet(&mut self, sheet: &str) -> Result<SheetEdit, EditError> {
        self.sheet(sheet)?;
        if self.workbook.sheets().len() == 1 {
            return Err(EditError::Last);
        }
        self.edit_map(&[SHEETS, sheet], [(key::DELETED, Some(true))])
    }

    /// Changes a sheet setting.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Last`] if no sheet would be visible. Also fails if the sheet does not exist or
    /// the document is corrupt.
    pub fn change_sheet_setting(
        &mut self,
        sheet: &str,
        change: &SheetChange,
    ) -> Result<SheetEdit, EditError> {
        self.sheet(sheet)?;
        let others = self.workbook.sheets().iter().filter(|other| **other.id() != *sheet);
        if *change == SheetChange::Hidden(true) && others.clone().all(|other| other.properties.hidden) {
            return Err(EditError::Last);
        }
        // Iterative calculation stays on as long as any sheet enables it.
        let also =
            others.filter(|other| other.properties.iterates && *change == SheetChange::Iterates(false));
        let ids: Vec<SheetId> = also.map(|other| other.id().clone()).chain([sheet.into()]).collect();
        let (key, json) = change.entry().ok_or(EditError::TooLarge)?;
        let mut edit = self.begin();
        ids.iter().try_for_each(|id| self.write_map(&mut edit, &[SHEETS, id], [(&*key, Some(&*json))]))?;
        Ok(edit)
    }

    /// Returns the name as it would be stored for the sheet with the id `own`, or for a new sheet.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Name`] if the name is taken or not allowed.
    pub fn validate_sheet_name(&self, name: &str, own: Option<&str>) -> Result<String, EditError> {
        let name = name.trim();
        let taken = self.workbook.sheet_by_name(name).is_some_and(|other| Some(&**other.id()) != own);
        let usable = !name.is_empty()
            && !taken
            && name.chars().count() <= SHEET_NAME_CHARS_MAX
            && !name.chars().any(|c| c.is_control() || "[]*?:/\\!⟦⟧".contains(c))
            && !name.starts_with('\'')
            && !name.ends_with('\'');
        if usable { Ok(name.to_owned()) } else { Err(EditError::Name) }
    }

    fn unused_sheet_name(&self) -> String {
        let first = self.workbook.sheets().len() + 1;
        let mut names = (first..).map(|number| format!("Sheet{number}"));
        names.find(|name| self.workbook.sheet_by_name(name).is_none()).unwrap_or_default()
    }
}
