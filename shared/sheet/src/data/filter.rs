//! Filters: rows that do not meet the conditions of their columns are left out.
//!
//! A sheet has one filter for everybody. It is stored in attributes:
//!
//! | key | content |
//! |---|---|
//! | `"<row>/f"` | its header row, with the ids of its first and last column: `c0,c4` |
//! | `"<col>/f"` | the condition of a column as JSON |
//! | `"<row>/q"` | true if the row is left out |
//!
//! A person can also have a filter of their own. It is not stored, and the others see all rows.
//!
//! Rows that are added or changed later stay in view until the filter is applied again. So no row disappears
//! while somebody types into it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shared::limits::FILTER_BYTES_MAX;
use ts_rs::TS;
use utoipa::ToSchema;

use crate::grid::dimension::DimensionKey;
use crate::workbook::{Sheet, SheetId, Workbook};

/// Condition that the cells of a column meet.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Condition {
    /// Its value is one of these.
    Values(BTreeSet<String>),
    /// Its value is none of these.
    Except(BTreeSet<String>),
    /// The shown text contains this one. Upper and lower case are the same.
    Contains(String),
    /// A greater number, or a later date.
    Greater(f64),
    /// A smaller number, or an earlier date.
    Less(f64),
    /// A number from the first to the second one.
    Between(f64, f64),
    /// The cell is empty.
    Empty,
    /// The cell is not empty.
    Filled,
}

/// A filter: its header row, the columns of its table, and their conditions.
#[derive(Debug, Clone, PartialEq)]
pub struct Filter {
    /// The row above the filtered ones.
    pub header: DimensionKey,
    /// First and last column.
    pub cols: (DimensionKey, DimensionKey),
    /// Conditions by column.
    pub conditions: BTreeMap<DimensionKey, Condition>,
}

/// The filter of one person.
#[derive(Debug, Clone, PartialEq)]
pub struct OwnFilter {
    /// The filter.
    pub filter: Filter,
    /// The rows that it leaves out, sorted.
    pub hidden: Arc<[DimensionKey]>,
}

/// The filters of one person, by sheet.
pub type OwnFilters = BTreeMap<SheetId, Arc<OwnFilter>>;

impl Condition {
    pub(crate) fn from_json(json: &str) -> Option<Condition> {
        if json.len() > FILTER_BYTES_MAX { None } else { serde_json::from_str(json).ok() }
    }

    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }
}

impl Filter {
    /// Returns the positions of the header row and of the columns. `None` if somebody deleted them.
    pub fn place(&self, sheet: &Sheet) -> Option<(usize, RangeInclusive<usize>)> {
        let (first, last) = sheet.cols().span(self.cols.0, self.cols.1)?;
        Some((sheet.rows().position(self.header)?, first..=last))
    }
}

impl Sheet {
    /// Returns the filter that this person sees, and true if it is their own.
    pub fn filter(&self) -> Option<(Filter, bool)> {
        match &self.own_filter {
            Some(own) => Some((own.filter.clone(), true)),
            None => self.shared_filter().map(|filter| (filter, false)),
        }
    }

    /// Returns the filter for everybody. If two people made one at the same time, the upper one counts.
    pub fn shared_filter(&self) -> Option<Filter> {
        let place = |(row, _): &(DimensionKey, &str)| self.rows().position(*row).unwrap_or(usize::MAX);
        let (header, cols) = self.rows().filters().min_by_key(place)?;
        let (first, last) = cols.split_once(',')?;
        let cols = (self.cols().line(first)?, self.cols().line(last)?);
        let conditions = self.cols().filters();
        let conditions = conditions.filter_map(|(col, json)| Some((col, Condition::from_json(json)?)));
        Some(Filter { header, cols, conditions: conditions.collect() })
    }
}

impl Workbook {
    pub(crate) fn set_own_filters(&mut self, own: &OwnFilters) {
        for sheet in self.sheets_mut() {
            let filter = own.get(&sheet.id).cloned();
            sheet.rows.set_own(filter.as_ref().map(|own| own.hidden.clone()));
            sheet.own_filter = filter;
        }
    }
}
