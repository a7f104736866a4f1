//! Conditional formats.

use shared::limits::{RULE_BYTES_MAX, RULE_FORMULAS_MAX, SHEET_RULES_MAX};

use super::{CellRange, EditError};
use crate::conflict::StepKind;
use crate::formula::scan::is_word_char;
use crate::style::rules::{KEY, Operand, Rule, RuleEntry, StoredRule, with_offsets};
use crate::{SHEETS, SheetDocument, SheetEdit, formula, key};

impl SheetDocument {
    /// Appends a conditional formatting rule.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Condition`] if the rule is incomplete, [`EditError::Beyond`] if the range
    /// extends beyond the sheet, or [`EditError::TooLarge`] if the rule is too long, there are too many
    /// rules, or too many cells would be searched for duplicates. Also fails if the sheet does not exist or
    /// the document is corrupt.
    pub fn add_rule(&mut self, sheet: &str, range: CellRange, rule: &Rule) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        let corners = here.stored_corners(range, here.growth_tag(range)).ok_or(EditError::Beyond)?;
        let last = here.kept_rules.values().map(|kept| kept.order).fold(0.0, f64::max);
        let rule = &self.stored_rule(sheet, range, rule)?;
        let entry = RuleEntry { range: corners, order: last + 1.0, rule: rule.clone() };
        let json = serde_json::to_string(&entry).unwrap_or_default();
        if json.len() > RULE_BYTES_MAX || here.rules().len() >= SHEET_RULES_MAX {
            return Err(EditError::TooLarge);
        }
        if !rule.is_complete() {
            return Err(EditError::Condition);
        }
        let filled = || here.cells.keys();
        if rule.test.compares_cells() && !here.duplicate_check_ranges(Some(range), filled).contains(&range) {
            return Err(EditError::TooLarge);
        }
        let words = rule.formula().unwrap_or_default().split(|character| !is_word_char(character));
        for name in words {
            if self.workbook.canonical_name(name).is_some() {
                self.add_name_step(StepKind::UseName, name, sheet, range);
            }
        }
        self.edit_map(&[SHEETS, sheet, key::STYLES], [(format!("{KEY}{}", self.unique_id(0)), Some(json))])
    }

    /// Returns the rule with its formula in stored form.
    fn stored_rule(&self, sheet: &str, range: CellRange, rule: &Rule) -> Result<Rule, EditError> {
        let Some(typed) = rule.formula() else { return Ok(rule.clone()) };
        // The rule's formula is evaluated on another sheet, where an address given as a string would refer to
        // different cells.
        if typed.to_uppercase().contains("INDIRECT(") {
            return Err(EditError::Condition);
        }
        let (here, first) = (self.sheet(sheet)?, range.top_left());
        let stored = formula::to_stored(typed, &self.workbook, sheet)?;
        let home = here.key_at(first.row, first.col).map(|key| (here, key));
        let kept = with_offsets(&self.workbook.with_table_tags(&stored, home).unwrap_or(stored), here, first);
        let new = StoredRule {
            id: "".into(),
            range,
            rule: Rule { values: vec![Operand::Text(kept)], ..rule.clone() },
        };
        let all = self
            .workbook
            .sheets()
            .iter()
            .flat_map(|sheet| sheet.rules().iter().map(move |rule| rule.formula(sheet)));
        let cells: usize =
            all.chain([new.formula(here)]).flatten().map(|formula| formula.cells.cell_count()).sum();
        if cells > RULE_FORMULAS_MAX { Err(EditError::TooLarge) } else { Ok(new.rule) }
    }

    /// Removes a rule.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::NoSheet`] if the sheet does not exist, or [`EditError::Broken`] if the
    /// document is corrupt.
    pub fn remove_rule(&mut self, sheet: &str, id: &str) -> Result<SheetEdit, EditError> {
        let range = self.sheet(sheet)?.rules().iter().find(|rule| *rule.id == *id).map(|rule| rule.range);
        range.into_iter().for_each(|range| self.add_step(StepKind::Detach, sheet, range));
        self.edit_map(&[SHEETS, sheet, key::STYLES], [(format!("{KEY}{id}"), None::<String>)])
    }
}
