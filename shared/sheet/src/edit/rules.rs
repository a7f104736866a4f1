//! Conditional formats.

use shared::limits::{RULE_BYTES_MAX, SHEET_RULES_MAX};
use yrs::Map;

use super::cells::shared_key;
use super::lines::base36;
use super::{Area, EditError};
use crate::rules::{Entry, KEY, Rule, Test};
use crate::{Edit, SheetDocument, key, read};

impl SheetDocument {
    /// Adds a rule of conditional formats after all others.
    pub fn add_rule(&mut self, sheet: &str, area: Area, rule: &Rule) -> Result<Edit, EditError> {
        let here = self.sheet(sheet)?;
        let corner =
            |row, col| here.key_at(row, col).map(|key| shared_key(here, key)).ok_or(EditError::Beyond);
        let (one, other) = (corner(area.first_row, area.first_col)?, corner(area.last_row, area.last_col)?);
        let last = here.kept_rules.values().map(|kept| kept.order).fold(0.0, f64::max);
        let entry = Entry { area: format!("{one},{other}"), order: last + 1.0, rule: rule.clone() };
        let json = serde_json::to_string(&entry).unwrap_or_default();
        if json.len() > RULE_BYTES_MAX || here.rules().len() >= SHEET_RULES_MAX {
            return Err(EditError::TooLarge);
        }
        if !rule.is_complete() {
            return Err(EditError::Condition);
        }
        let filled = || here.cells.keys();
        if rule.test == Test::Duplicate && !here.searched_areas(Some(area), filled).contains(&area) {
            return Err(EditError::TooLarge);
        }
        let (client, clock) = (self.document.client(), self.document.clock(self.document.client()));
        let id = format!("{KEY}{}-{}", base36(client), base36(u64::from(clock)));
        let mut edit = self.begin();
        self.change(&mut edit, |txn, sheets| {
            if let Some(styles) = read::part_of(txn, sheets, sheet, key::STYLES) {
                styles.insert(txn, id, json);
            }
        })?;
        Ok(edit)
    }

    /// Removes a rule.
    pub fn remove_rule(&mut self, sheet: &str, id: &str) -> Result<Edit, EditError> {
        self.sheet(sheet)?;
        let mut edit = self.begin();
        self.change(&mut edit, |txn, sheets| {
            if let Some(styles) = read::part_of(txn, sheets, sheet, key::STYLES) {
                styles.remove(txn, &format!("{KEY}{id}"));
            }
        })?;
        Ok(edit)
    }
}
