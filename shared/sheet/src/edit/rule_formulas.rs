//! Updates the formulas of conditional formats when rows or columns are moved, or when a list grows.

use std::sync::Arc;

use shared::limits::RULE_BYTES_MAX;

use super::reorder::with_span;
use super::{Axis, CellRange, EditError};
use crate::formula::convert::{current_address, replace_references, store_reference};
use crate::formula::stored::{StoredReference, references};
use crate::style::rules::{KEY, Operand, RuleEntry, StoredRule, with_offsets};
use crate::{SHEETS, Sheet, SheetDocument, SheetEdit, SheetId, key};

/// The ranges that a rule's formula reads on one sheet, before that sheet is changed.
pub(super) struct RuleReferences {
    /// The sheet that has the rule.
    home: SheetId,
    id: Arc<str>,
    /// One entry for each reference. `None` if it refers to another sheet, or to deleted cells.
    ranges: Vec<Option<CellRange>>,
}

impl Sheet {
    /// Returns the key and the stored form of a rule that applies to a range of this sheet. `formula` is the
    /// stored formula for the range's first cell. Returns `None` if the rule does not fit.
    pub(super) fn rule_entry(
        &self,
        stored: &StoredRule,
        order: f64,
        formula: Option<&str>,
    ) -> Option<(String, String)> {
        let mut rule = stored.rule.clone();
        if let Some(formula) = formula {
            rule.values = vec![Operand::Text(with_offsets(formula, self, stored.range.top_left()))];
        }
        let range = self.stored_corners(stored.range, self.growth_tag(stored.range))?;
        let json = serde_json::to_string(&RuleEntry { range, order, rule }).ok()?;
        (json.len() <= RULE_BYTES_MAX).then(|| (format!("{KEY}{}", stored.id), json))
    }
}

impl SheetDocument {
    /// Captures the ranges on a sheet that the rules of all sheets read.
    pub(super) fn rule_references(&self, here: &Sheet) -> Vec<RuleReferences> {
        let mut found = Vec::new();
        for home in self.workbook.sheets() {
            for rule in home.rules() {
                let Some(formula) = rule.formula(home) else { continue };
                let range = |reference: StoredReference<'_>| {
                    if reference.sheet.unwrap_or(home.id()) != &**here.id() {
                        return None;
                    }
                    Some(CellRange::from(&current_address(here, &reference)?))
                };
                let ranges = references(&formula.stored).map(range).collect();
                found.push(RuleReferences { home: home.id().clone(), id: rule.id.clone(), ranges });
            }
        }
        found
    }

    /// Gives the ranges in rule formulas the endpoints that `map` returns for them. Only endpoints with `$`
    /// change, because the others are different for each of the rule's cells.
    pub(super) fn remap_rule_references(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        before: &[RuleReferences],
        map: impl Fn(CellRange) -> Option<CellRange>,
    ) -> Result<(), EditError> {
        for references in before {
            let here = self.sheet(sheet)?;
            let Some(home) = self.workbook.sheet(&references.home) else { continue };
            let Some((key, json)) = references.remapped(home, here, &map) else { continue };
            self.write_map(edit, &[SHEETS, &references.home, key::STYLES], [(key, Some(json))])?;
        }
        Ok(())
    }
}

impl RuleReferences {
    /// Returns the rule's new entry, or `None` if it does not change.
    fn remapped(
        &self,
        home: &Sheet,
        here: &Sheet,
        map: impl Fn(CellRange) -> Option<CellRange>,
    ) -> Option<(String, String)> {
        let rule = home.rules().iter().find(|rule| rule.id == self.id)?;
        let mut ranges = self.ranges.iter();
        let formula = replace_references(&rule.formula(home)?.stored, |reference| {
            let wanted = ranges.next()?.and_then(&map)?;
            let current = current_address(here, reference)?;
            let mut target = current;
            for axis in [Axis::Row, Axis::Col] {
                if reference.is_absolute(axis) {
                    target = with_span(axis, &target, &|_| wanted.span(axis));
                }
            }
            if target == current {
                return None;
            }

            let tag = here.growth_tag(CellRange::from(&target));
            let mut text = String::new();
            store_reference(&mut text, reference.sheet, here, &target, tag.as_deref())?;
            Some(text)
        })?;
        home.rule_entry(rule, home.kept_rules.get(&self.id)?.order, Some(&formula))
    }
}
