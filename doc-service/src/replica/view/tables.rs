//! The parts of messages to a browser that are about tables, rows and columns.

use std::sync::Arc;

use rustidocs_calc::Values;
use rustidocs_calc::view::filter::Choices;
use rustidocs_editor::table_command::StoredFilter;
use rustidocs_sheet::{Condition, OwnFilter, OwnFilters, Sheet, SheetId, Workbook};
use serde::Serialize;

use super::view_update::ShownCell;

/// A person's own filter, as the browser keeps it for its next connection.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct KeptFilter {
    /// Id of its sheet.
    pub sheet: String,
    /// The filter.
    #[serde(flatten)]
    pub filter: StoredFilter,
}

impl KeptFilter {
    /// Returns the own filters of a person.
    pub(super) fn all(workbook: &Workbook, own: &OwnFilters) -> Vec<KeptFilter> {
        let kept = |(id, own): (&SheetId, &Arc<OwnFilter>)| {
            Some(KeptFilter {
                sheet: id.to_string(),
                filter: StoredFilter::of(workbook.sheet(id)?, &own.filter),
            })
        };
        own.iter().filter_map(kept).collect()
    }
}

/// The part of a message to a browser that is about tables.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct TableNews {
    /// Ids of the frozen rows, and of the frozen columns. They come with the sizes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frozen: Option<[Vec<String>; 2]>,
    /// The groups of rows and of columns. They come with the sizes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub groups: Option<[Vec<ShownGroup>; 2]>,
    /// The filter that the person sees, or `null`. It comes with the sizes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub filter: Option<Option<ShownFilter>>,
    /// The person's own filters, after they have changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub own_filters: Option<Vec<KeptFilter>>,
    /// The answer to `columns`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub columns: Option<Columns>,
    /// The answer to `choices`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub choices: Option<FilterChoices>,
    /// The answer to `longest`: the position of each column, and its cells.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest: Option<Vec<(usize, Vec<ShownCell>)>>,
}

/// A group: its first and last line, its level, and true if it is collapsed.
pub type ShownGroup = (usize, usize, usize, bool);

/// A filter.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ShownFilter {
    /// Its header row.
    pub row: usize,
    /// Its first and last column.
    pub cols: [usize; 2],
    /// The columns with a condition.
    pub set: Vec<usize>,
    /// Number of its rows that are shown.
    pub shown: usize,
    /// Number of all its rows.
    pub all: usize,
    /// True if only this person has it.
    pub own: bool,
}

/// A table that can be sorted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Columns {
    /// Position of its first column.
    pub col: usize,
    /// The texts in its first row.
    pub names: Vec<String>,
    /// True if these seem to be the names of the columns.
    pub header: bool,
}

/// The values of a column, and its condition.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct FilterChoices {
    /// Position of the column.
    pub col: usize,
    /// Each value has its form in conditions, its text, and true if it is shown.
    pub values: Vec<(String, String, bool)>,
    /// True if there are more values.
    pub more: bool,
    /// The condition.
    pub condition: Option<Condition>,
    /// True if only this person has the filter.
    pub own: bool,
}

impl FilterChoices {
    /// Makes the answer for a column.
    pub fn new(col: usize, choices: Choices, condition: Option<Condition>, own: bool) -> FilterChoices {
        let values = choices.values.into_iter().map(|one| (one.value, one.text, one.chosen)).collect();
        FilterChoices { col, values, more: choices.has_more, condition, own }
    }
}

impl TableNews {
    /// Adds the frozen lines and the filter of a sheet.
    pub fn describe(&mut self, sheet: &Sheet, values: &Values) {
        let ids = |lines: &rustidocs_sheet::Dimension| {
            (0..lines.frozen()).filter_map(|at| Some(lines.id(lines.at(at)?).into_owned())).collect()
        };
        self.frozen = Some([ids(sheet.rows()), ids(sheet.cols())]);
        let groups = |lines: &rustidocs_sheet::Dimension| {
            let groups = lines.shown_groups();
            groups.map(|group| (group.first, group.last, group.level, group.collapsed)).collect()
        };
        self.groups = Some([groups(sheet.rows()), groups(sheet.cols())]);
        self.filter = Some(sheet.filter().and_then(|(filter, own)| {
            let (row, cols) = filter.place(sheet)?;
            let set = filter.conditions.keys().filter_map(|col| sheet.cols().position(*col)).collect();
            let rows = values.rows_of_filter(sheet, &filter);
            let (all, shown) = (rows.len(), sheet.rows().unfiltered(rows).count());
            Some(ShownFilter { row, cols: [*cols.start(), *cols.end()], set, shown, all, own })
        }));
    }
}
