//! The parts of the commands that sort and filter tables.

use std::collections::BTreeSet;

use rustidocs_calc::view::filter::parse_limit;
use rustidocs_sheet::{Condition, DimensionKey, Filter, InputContext, Sheet};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::command::Command;
use crate::gesture::Gesture;
use crate::outcome::CommandRejection;
use crate::reference::ColumnRef;

/// A column to sort by.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct SortBy {
    /// The column.
    pub column: ColumnRef,
    /// True for descending order.
    #[serde(default)]
    pub descending: bool,
}

/// A column to filter by.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct FilterBy {
    /// The column.
    pub column: ColumnRef,
    /// The condition that the visible rows meet.
    pub condition: TypedCondition,
}

/// A filter condition, with its thresholds exactly as the user typed them.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the variants mirror `Condition`")]
pub enum TypedCondition {
    #[serde(rename = "only")]
    Values(BTreeSet<String>),
    Except(BTreeSet<String>),
    Contains(String),
    Greater(String),
    Less(String),
    Between(String, String),
    Empty,
    Filled,
}

/// A personal filter expressed in row and column ids, so it can be stored outside the editor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
pub struct StoredFilter {
    /// Header row id.
    pub header: String,
    /// Ids of the first and last columns.
    pub cols: [String; 2],
    /// The conditions, each with its column id.
    pub conditions: Vec<(String, Condition)>,
}

/// A personal filter and its sheet, as the apps store it between sessions.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
pub struct SavedFilter {
    /// The sheet id.
    pub sheet: String,
    /// The filter.
    #[serde(flatten)]
    pub filter: StoredFilter,
}

impl From<SavedFilter> for Command {
    fn from(SavedFilter { sheet, filter }: SavedFilter) -> Command {
        Command { sheet, operation: Gesture::RestoreFilter(filter).into() }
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
