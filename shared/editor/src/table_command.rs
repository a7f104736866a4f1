//! Operations on tables, and on whole rows and columns. As JSON they have `"do": "table"`, and `what` names
//! them.

use std::collections::BTreeSet;
use std::sync::Arc;

use rustidocs_calc::view::filter::read_limit;
use rustidocs_sheet::{Axis, Condition, DimensionKey, Filter, InputContext, OwnFilter, Sheet};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::outcome::Refusal;
use crate::reference::{Index, RangeRef};

/// An operation on a table. A range of one cell stands for the table around it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(tag = "what", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum TableOperation {
    /// Sorts the rows of a table. With `header`, its first row stays. Without the field, the editor guesses.
    Sort {
        range: RangeRef,
        by: Vec<SortBy>,
        #[ts(optional)]
        header: Option<bool>,
    },
    /// Starts a filter of a table, or ends the current filter.
    Filter { range: RangeRef },
    /// Sets or removes the condition of a column in the filter, for the user or for everybody.
    Condition {
        col: Index,
        condition: Option<TypedCondition>,
        #[serde(default)]
        everybody: bool,
    },
    /// Applies the filter again, also to new and changed rows.
    Again,
    /// Removes all conditions of the filter.
    ShowAll,
    /// Gives the user a filter of their own back, as in a new connection.
    Restore(StoredFilter),
    /// Autofill: continues the series in `from` through `into`, or only `copies` it. Without `into`, it goes
    /// down as far as the column beside it.
    #[serde(rename = "continue")]
    Autofill {
        from: RangeRef,
        #[ts(optional)]
        into: Option<RangeRef>,
        #[serde(default)]
        copies: bool,
    },
    /// Inserts as many rows or columns after a range as it has.
    InsertAfter { range: RangeRef, axis: Axis },
    /// Moves the rows or columns of a range before `to`. Without it, they move on by one, or `back`.
    Move {
        range: RangeRef,
        axis: Axis,
        #[ts(optional)]
        to: Option<Index>,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        back: bool,
    },
    /// Freezes the first rows or columns. With 0, none are frozen.
    Freeze { axis: Axis, count: usize },
    /// Changes the groups of the rows or columns of a range.
    Outline { range: RangeRef, axis: Axis, change: OutlineChange },
    /// Makes columns as wide as their texts. Only the front end knows its font, so it measures them: each
    /// column comes with the width of its longest text in pixels, or 0 if it is empty.
    Fit { widths: Vec<(Index, f64)> },
}

/// A column by which rows are sorted.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct SortBy {
    /// The column.
    pub col: Index,
    /// True if the greatest value comes first.
    #[serde(default)]
    pub down: bool,
}

/// A condition of a filter, with its limits as they are typed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "they are those of `Condition`")]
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

/// A change of the groups of rows or columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum OutlineChange {
    /// Makes a group.
    Group,
    /// Takes them out of their innermost groups.
    Ungroup,
    /// Collapses their group.
    Collapse,
    /// Expands it.
    Expand,
}

/// A user's own filter by the ids of its rows and columns, so that it can be kept outside of the editor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct StoredFilter {
    /// Id of its header row.
    pub header: String,
    /// Ids of its first and last column.
    pub cols: [String; 2],
    /// Its conditions, each with the id of the column.
    pub conditions: Vec<(String, Condition)>,
}

impl TableOperation {
    /// Returns true if it changes a filter, which may be the user's own.
    pub(crate) fn is_filter(&self) -> bool {
        use TableOperation::{Again, Condition, Filter, Restore, ShowAll};
        matches!(self, Filter { .. } | Condition { .. } | Again | ShowAll | Restore(_))
    }
}

impl TypedCondition {
    /// Reads the limits as this user writes numbers and dates.
    ///
    /// # Errors
    ///
    /// [`Refusal::NoNumber`] if a limit is neither.
    pub fn read(self, context: &InputContext) -> Result<Condition, Refusal> {
        let read = |text: &str| read_limit(text, context).ok_or(Refusal::NoNumber);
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
    pub fn of(sheet: &Sheet, Filter { header, cols, conditions }: &Filter) -> StoredFilter {
        let col = |line: DimensionKey| sheet.cols().id(line).into_owned();
        StoredFilter {
            header: sheet.rows().id(*header).into_owned(),
            cols: [col(cols.0), col(cols.1)],
            conditions: conditions.iter().map(|(line, one)| (col(*line), one.clone())).collect(),
        }
    }

    /// Returns the filter, which hides no rows yet. `None` if the sheet does not have its rows and columns.
    pub(crate) fn restored(self, sheet: &Sheet) -> Option<OwnFilter> {
        let col = |id: &String| sheet.cols().line(id);
        let conditions = self.conditions.into_iter().filter_map(|(id, one)| Some((col(&id)?, one)));
        let filter = Filter {
            header: sheet.rows().line(&self.header)?,
            cols: (col(&self.cols[0])?, col(&self.cols[1])?),
            conditions: conditions.collect(),
        };
        Some(OwnFilter { filter, hidden: Arc::default() })
    }
}
