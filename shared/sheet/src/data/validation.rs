//! Data validation with drop-down lists. The root `choices` is a Y.Map of id → JSON.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shared::limits::{VALIDATION_BYTES_MAX, VALIDATIONS_MAX};
use yrs::{Any, Map, MapRef, Out, ReadTxn};

use crate::formula;
use crate::grid::range::Position;
use crate::workbook::Workbook;

/// A drop-down list for a range.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataValidation {
    /// Stored reference to the validated cells.
    #[serde(rename = "c")]
    pub cells: String,
    /// The source of the list's items.
    #[serde(rename = "s")]
    pub source: ValidationSource,
    /// Whether values that are not in the list are rejected. If false, they only trigger a warning.
    #[serde(rename = "x", default)]
    pub strict: bool,
    /// The sequence number. If several lists apply to a cell, the most recent list takes precedence.
    #[serde(rename = "o", default)]
    pub order: u32,
}

/// The source of a list's items.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ValidationSource {
    /// Literal items. If empty, any input is accepted.
    #[serde(rename = "w")]
    Items(Vec<String>),
    /// Items taken from the cells referenced by this stored formula.
    #[serde(rename = "f")]
    Cells(String),
}

impl ValidationSource {
    /// Parses items separated by commas or line breaks.
    pub fn parse_items(text: &str) -> ValidationSource {
        let items = text.split([',', '\n']).map(str::trim);
        ValidationSource::Items(items.filter(|item| !item.is_empty()).map(str::to_owned).collect())
    }

    /// Returns the stored reference, if the items come from cells.
    pub(crate) fn cells(&self) -> Option<&str> {
        if let ValidationSource::Cells(stored) = self { Some(stored) } else { None }
    }
}

impl DataValidation {
    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Returns the stored references to the validated cells and the source range.
    pub(crate) fn formulas(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&*self.cells).chain(self.source.cells())
    }

    /// Returns the JSON with the given references replaced, or `None` if it is unchanged or too long.
    pub(crate) fn retargeted(&self, cells: Option<String>, source: Option<String>) -> Option<String> {
        let cells = cells.unwrap_or_else(|| self.cells.clone());
        let source = source.map_or_else(|| self.source.clone(), ValidationSource::Cells);
        let new = DataValidation { cells, source, ..*self };
        (new != *self).then(|| new.to_json()).filter(|json| json.len() <= VALIDATION_BYTES_MAX)
    }
}

impl Workbook {
    /// Returns true if any cell has a drop-down list.
    pub fn has_validations(&self) -> bool {
        !self.validations.is_empty()
    }

    /// Returns a cell's validation, or `None` if it accepts any input.
    pub fn validation_at(&self, sheet: &str, at: Position) -> Option<&DataValidation> {
        let holds = |validations: &&DataValidation| {
            let place = formula::resolve_range(&validations.cells, self);
            place.is_some_and(|(other, range)| **other.id() == *sheet && range.contains((at.row, at.col)))
        };
        let latest = self.validations.iter().filter(|(_, validations)| holds(validations));
        let (_, validations) = latest.max_by_key(|(id, validations)| (validations.order, *id))?;
        (validations.source != ValidationSource::Items(Vec::new())).then_some(validations)
    }

    /// Returns the list as shown for editing: comma-separated items or a range.
    pub fn validation_input(&self, sheet: &str, validations: &DataValidation) -> String {
        match &validations.source {
            ValidationSource::Items(items) => items.join(", "),
            ValidationSource::Cells(stored) => formula::to_display(stored, self, Some(sheet)),
        }
    }
}

/// Reads all lists. Malformed ones are ignored.
pub(crate) fn read<T: ReadTxn>(txn: &T, validations: &MapRef, workbook: &mut Workbook) {
    let list = |(id, value): (&str, Out)| match value {
        Out::Any(Any::String(json)) if json.len() <= VALIDATION_BYTES_MAX => {
            Some((id.to_owned(), serde_json::from_str(&json).ok()?))
        }
        _ => None,
    };
    let known: BTreeMap<String, DataValidation> = validations.iter(txn).filter_map(list).collect();
    workbook.validations = known.into_iter().take(VALIDATIONS_MAX).collect();
}
