//! Filters, which hide rows that do not match the conditions set on each column.
//!
//! Each sheet has one shared filter, stored in attributes:
//!
//! | key | content |
//! |---|---|
//! | `"<row>/f"` | marks the header row and holds the first and last column ids: `c0,c4` |
//! | `"<col>/f"` | the column's condition, as JSON |
//! | `"<row>/q"` | true if the row is filtered out |
//!
//! A user can also apply a personal filter, which is stored on their device and hides no rows from others.
//!
//! Rows added or changed later stay visible until the filter is reapplied, so a row never disappears while a
//! user is editing it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shared::limits::FILTER_BYTES_MAX;
use ts_rs::TS;
use utoipa::ToSchema;

use crate::grid::dimension::DimensionKey;
use crate::grid::range::CellRange;
use crate::workbook::{Sheet, SheetId, Workbook};

/// A filter condition for one column.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Condition {
    /// The value matches one of the listed values.
    Values(BTreeSet<String>),
    /// The value does not match any of the listed values.
    Except(BTreeSet<String>),
    /// The displayed text contains this string, ignoring case.
    Contains(String),
    /// The number or date is greater than the given value.
    Greater(f64),
    /// The number or date is less than the given value.
    Less(f64),
    /// The value is a number between the two bounds.
    Between(f64, f64),
    /// The cell is empty.
    Empty,
    /// The cell is not empty.
    Filled,
}

/// A filter, consisting of a header row, a column range and per-column conditions.
#[derive(Debug, Clone, PartialEq)]
pub struct Filter {
    /// The header row, directly above the filtered rows.
    pub header: DimensionKey,
    /// First and last column.
    pub cols: (DimensionKey, DimensionKey),
    /// Conditions by column.
    pub conditions: BTreeMap<DimensionKey, Condition>,
}

/// One user's personal filter.
#[derive(Debug, Clone, PartialEq)]
pub struct PersonalFilter {
    /// The filter.
    pub filter: Filter,
    /// The rows hidden by the filter, sorted.
    pub hidden: Arc<[DimensionKey]>,
}

/// A user's personal filters, by sheet.
pub type PersonalFilters = BTreeMap<SheetId, Arc<PersonalFilter>>;

impl Condition {
    pub(crate) fn from_json(json: &str) -> Option<Condition> {
        if json.len() > FILTER_BYTES_MAX { None } else { serde_json::from_str(json).ok() }
    }

    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }
}

impl Filter {
    /// Creates a filter without conditions for a range with a header row. Returns `None` if it is out of
    /// bounds.
    pub fn new(sheet: &Sheet, range: CellRange) -> Option<Filter> {
        let cols = (sheet.cols().at(range.first_col)?, sheet.cols().at(range.last_col)?);
        Some(Filter { header: sheet.rows().at(range.first_row)?, cols, conditions: BTreeMap::new() })
    }

    /// Returns the header row and column positions, or `None` if they were deleted.
    pub fn bounds(&self, sheet: &Sheet) -> Option<(usize, RangeInclusive<usize>)> {
        let (first, last) = sheet.cols().span(self.cols.0, self.cols.1)?;
        Some((sheet.rows().position(self.header)?, first..=last))
    }
}

impl Sheet {
    /// Returns the filter this user sees, and whether it is personal.
    pub fn filter(&self) -> Option<(Filter, bool)> {
        match &self.own_filter {
            Some(own) => Some((own.filter.clone(), true)),
            None => self.shared_filter().map(|filter| (filter, false)),
        }
    }

    /// Returns the shared filter. If two users created filters concurrently, the topmost filter takes
    /// precedence.
    pub fn shared_filter(&self) -> Option<Filter> {
        let place = |(row, _): &(DimensionKey, &str)| self.rows().position(*row).unwrap_or(usize::MAX);
        let (header, cols) = self.rows().filters().min_by_key(place)?;
        let (first, last) = cols.split_once(',')?;
        let cols = (self.cols().key_for_id(first)?, self.cols().key_for_id(last)?);
        let conditions = self.cols().filters();
        let conditions = conditions.filter_map(|(col, json)| Some((col, Condition::from_json(json)?)));
        Some(Filter { header, cols, conditions: conditions.collect() })
    }
}

impl Workbook {
    pub(crate) fn set_personal_filters(&mut self, own: &PersonalFilters) {
        for sheet in self.sheets_mut() {
            let filter = own.get(&sheet.id).cloned();
            sheet.rows.set_personal_filter(filter.as_ref().map(|own| own.hidden.clone()));
            sheet.own_filter = filter;
        }
    }
}
