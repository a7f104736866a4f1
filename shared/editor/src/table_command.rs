//! Operations on tables and on entire rows and columns. In JSON they have `"do": "table"`, and `what` selects
//! the operation.

use std::collections::BTreeSet;

use rustidocs_calc::view::filter::parse_limit;
use rustidocs_sheet::{Axis, Condition, DimensionKey, Filter, InputContext, Sheet};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::outcome::CommandRejection;
use crate::reference::{Index, RangeRef};

/// An operation on a table. A single-cell range refers to the surrounding table.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(tag = "what", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum TableOperation {
    /// Sorts a table's rows. If `header` is true, the first row stays in place. If `header` is omitted, the
    /// header row is detected automatically.
    Sort {
        range: RangeRef,
        by: Vec<SortBy>,
        #[ts(optional)]
        header: Option<bool>,
    },
    /// Removes the rows of a table that repeat an earlier row in the columns `by`, or in all columns by
    /// default. Case is ignored. Rows are kept if those columns are all blank or contain an error. `header`
    /// is as for sorting.
    RemoveDuplicates {
        range: RangeRef,
        #[serde(default)]
        by: Vec<Index>,
        #[ts(optional)]
        header: Option<bool>,
    },
    /// Adds a filter to a table, or removes the current filter.
    Filter { range: RangeRef },
    /// Sets or removes a column's filter condition, for this user or for everyone.
    Condition {
        col: Index,
        condition: Option<TypedCondition>,
        #[serde(default)]
        everybody: bool,
    },
    /// Reapplies the filter to all rows, including new and changed ones.
    Again,
    /// Clears all filter conditions.
    ShowAll,
    /// Restores the user's personal filter, for example after reconnecting.
    Restore(StoredFilter),
    /// Extends the series in `from` across `into`, or repeats the values if `copies` is set. If `into` is
    /// omitted, fills down to the end of the adjacent column.
    #[serde(rename = "continue")]
    Autofill {
        from: RangeRef,
        #[ts(optional)]
        into: Option<RangeRef>,
        #[serde(default)]
        copies: bool,
    },
    /// Inserts as many rows or columns as the range spans, immediately after the range.
    InsertAfter { range: RangeRef, axis: Axis },
    /// Moves a range's rows or columns to just before `to`. If `to` is omitted, moves them forward by one
    /// position, or backward if `back` is set.
    Move {
        range: RangeRef,
        axis: Axis,
        #[ts(optional)]
        to: Option<Index>,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        back: bool,
    },
    /// Freezes the given number of leading rows or columns. A count of 0 unfreezes them.
    Freeze { axis: Axis, count: usize },
    /// Changes the grouping of a range's rows or columns.
    Outline { range: RangeRef, axis: Axis, change: OutlineChange },
    /// Autofits columns to their content. Font metrics are only available in the front end, so it supplies
    /// the pixel width of each column's longest text, or 0 for an empty column.
    Fit { widths: Vec<(Index, f64)> },
}

/// A column to sort by.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct SortBy {
    /// The column.
    pub col: Index,
    /// True for descending order.
    #[serde(default)]
    pub down: bool,
}

/// A filter condition, with its thresholds exactly as the user typed them.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the variants mirror `Condition`")]
pub enum TypedCondition {
    Values(BTreeSet<String>),
    Except(BTreeSet<String>),
    Contains(String),
    Greater(String),
    Less(String),
    Between(String, String),
    Empty,
    Filled,
}

/// A change to row or column grouping.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum OutlineChange {
    /// Creates a group.
    Group,
    /// Removes the innermost level of grouping.
    Ungroup,
    /// Collapses the group.
    Collapse,
    /// Expands the group.
    Expand,
}

/// A personal filter expressed in row and column ids, so it can be stored outside the editor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct StoredFilter {
    /// Header row id.
    pub header: String,
    /// Ids of the first and last columns.
    pub cols: [String; 2],
    /// The conditions, each with its column id.
    pub conditions: Vec<(String, Condition)>,
}

impl TableOperation {
    /// Returns true if the operation changes a shared or personal filter.
    pub(crate) fn is_filter(&self) -> bool {
        use TableOperation::{Again, Condition, Filter, Restore, ShowAll};
        matches!(self, Filter { .. } | Condition { .. } | Again | ShowAll | Restore(_))
    }
}

impl TypedCondition {
    /// Parses the thresholds using this user's number and date formats.
    ///
    /// # Errors
    ///
    /// Returns [`CommandRejection::NoNumber`] if a threshold is neither a number nor a date.
    pub fn read(self, context: &InputContext) -> Result<Condition, CommandRejection> {
        let read = |text: &str| parse_limit(text, context).ok_or(CommandRejection::NoNumber);
        Ok(match self {
            TypedCondition::Values(values) => Condition::Values(values),
            TypedCondition::Except(values) => Condition::Except(values),
            TypedCondition::Contains(text) => Condition::Contains(text),
            TypedCondition::Greater(text) => Condition::Greater(read(&text)?),
            TypedCondition::Less(text) => Condition::Less(read(&text)?),
            TypedCondition::Between(one, other) => Condition::Between(read(&one)?, read(&other)?),
            TypedCondition::Empty => Condition::Empty,
            TypedCondition::Filled => Condition::Filled,
        })
    }
}

impl StoredFilter {
    /// Returns the stored form of a filter in this sheet.
    pub(crate) fn from_filter(sheet: &Sheet, Filter { header, cols, conditions }: &Filter) -> StoredFilter {
        let col = |line: DimensionKey| sheet.cols().id(line).into_owned();
        StoredFilter {
            header: sheet.rows().id(*header).into_owned(),
            cols: [col(cols.0), col(cols.1)],
            conditions: conditions.iter().map(|(line, one)| (col(*line), one.clone())).collect(),
        }
    }

    /// Rebuilds the filter. Returns `None` if its rows or columns are no longer in the sheet.
    pub(crate) fn restore(self, sheet: &Sheet) -> Option<Filter> {
        let col = |id: &String| sheet.cols().key_for_id(id);
        let conditions = self.conditions.into_iter().filter_map(|(id, one)| Some((col(&id)?, one)));
        let filter = Filter {
            header: sheet.rows().key_for_id(&self.header)?,
            cols: (col(&self.cols[0])?, col(&self.cols[1])?),
            conditions: conditions.collect(),
        };
        filter.bounds(sheet).map(|_| filter)
    }
}
