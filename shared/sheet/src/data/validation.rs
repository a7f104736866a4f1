//! Lists from which people choose the content of cells. The root `choices` is a Y.Map of id → JSON.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shared::limits::{VALIDATION_BYTES_MAX, VALIDATIONS_MAX};
use yrs::{Any, Map, MapRef, Out, ReadTxn};

use crate::formula;
use crate::grid::range::Position;
use crate::workbook::Workbook;

/// A list for some cells.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataValidation {
    /// Stored reference to the cells that have the list.
    #[serde(rename = "c")]
    pub cells: String,
    /// The list.
    #[serde(rename = "s")]
    pub source: Source,
    /// True if other content is refused. Else the person is only warned.
    #[serde(rename = "x", default)]
    pub strict: bool,
    /// Number that grows. If a cell has several lists, the latest counts.
    #[serde(rename = "o", default)]
    pub order: u32,
}

/// The words of a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Source {
    /// These words. Without words, the cells take everything.
    #[serde(rename = "w")]
    Words(Vec<String>),
    /// The content of the cells in this stored formula.
    #[serde(rename = "f")]
    Cells(String),
}

impl Source {
    /// Reads words with commas or line breaks between them.
    pub fn words(text: &str) -> Source {
        let words = text.split([',', '\n']).map(str::trim);
        Source::Words(words.filter(|word| !word.is_empty()).map(str::to_owned).collect())
    }
}

impl DataValidation {
    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Returns the stored formulas that lead to cells: to those with the list, and to those with its words.
    pub(crate) fn formulas(&self) -> impl Iterator<Item = &str> {
        let source = match &self.source {
            Source::Cells(stored) => Some(&**stored),
            Source::Words(_) => None,
        };
        std::iter::once(&*self.cells).chain(source)
    }
}

impl Workbook {
    /// Returns true if any cell has a drop-down list.
    pub fn has_validations(&self) -> bool {
        !self.validations.is_empty()
    }

    /// Returns the list of a cell. `None` if the cell takes everything.
    pub fn validation_at(&self, sheet: &str, at: Position) -> Option<&DataValidation> {
        let holds = |validations: &&DataValidation| {
            let place = formula::referred(&validations.cells, self);
            place.is_some_and(|(other, range)| **other.id() == *sheet && range.contains((at.row, at.col)))
        };
        let latest = self.validations.iter().filter(|(_, validations)| holds(validations));
        let (_, validations) = latest.max_by_key(|(id, validations)| (validations.order, *id))?;
        (validations.source != Source::Words(Vec::new())).then_some(validations)
    }

    /// Returns the list as people type it: words with commas, or cells.
    pub fn typed_validation(&self, sheet: &str, validations: &DataValidation) -> String {
        match &validations.source {
            Source::Words(words) => words.join(", "),
            Source::Cells(stored) => formula::show(stored, self, Some(sheet)),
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
