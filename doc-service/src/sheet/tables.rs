//! Messages about tables and lines: sort, filter, continue cells, freeze, move, fit.
//!
//! They have `"do": "table"` and one of these:
//!
//! | `what` | other fields |
//! |---|---|
//! | `columns` | `sheet`, `area`. The answer `columns` has the table of these cells |
//! | `sort` | `sheet`, `area`, `by`: a list of `{col, down}`; `header`: true if the first row stays |
//! | `filter` | `sheet`, `area`: starts a filter of the table, or ends the filter |
//! | `choices` | `sheet`, `col`. The answer `choices` has the values of a column of the filter |
//! | `condition` | `sheet`, `col`, `condition`, `everybody` |
//! | `again`, `show_all` | `sheet`: applies the filter again, or ends its conditions |
//! | `continue` | `sheet`, `from`, `into`, `copies`: continues cells |
//! | `insert_after` | `sheet`, `area`, `axis` |
//! | `move` | `sheet`, `area`, `axis`, and `to`: the line before which they go, or `back`: by one line |
//! | `freeze` | `sheet`, `axis`, `count` |
//! | `outline` | `sheet`, `area`, `axis`, `change`: `group`, `ungroup`, `collapse` or `expand` |
//! | `restore` | a filter as it was in `own_filters`, which is lost with the connection |
//! | `longest` | `sheet`, `col`. The answer `longest` has the cells that a column has to fit |
//!
//! Without `header`, the service guesses. Without `into`, cells are continued down as far as the column
//! beside them goes.

use std::collections::BTreeSet;
use std::sync::Arc;

use rustidocs_calc::Values;
use rustidocs_calc::view::filter::Choices;
use rustidocs_sheet::action::LineRange;
use rustidocs_sheet::{Action, Condition, Filter, OwnFilter, OwnFilters, Sheet, SheetId, Workbook};
use serde::{Deserialize, Serialize};

use super::frame::ShownCell;
use super::request::{Area, Line, Lines};

/// A message from a browser.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(tag = "what", rename_all = "snake_case")]
#[expect(missing_docs, reason = "the module docs have the table of messages")]
pub enum TableRequest {
    Columns {
        sheet: String,
        area: Area,
    },
    Sort {
        sheet: String,
        area: Area,
        by: Vec<SortBy>,
        header: Option<bool>,
    },
    Filter {
        sheet: String,
        area: Area,
    },
    Choices {
        sheet: String,
        col: Line,
    },
    Condition {
        sheet: String,
        col: Line,
        condition: Option<AskedCondition>,
        #[serde(default)]
        everybody: bool,
    },
    Again {
        sheet: String,
    },
    ShowAll {
        sheet: String,
    },
    Continue {
        sheet: String,
        from: Area,
        into: Option<Area>,
        #[serde(default)]
        copies: bool,
    },
    InsertAfter {
        sheet: String,
        area: Area,
        axis: Lines,
    },
    Move {
        sheet: String,
        area: Area,
        axis: Lines,
        to: Option<Line>,
        #[serde(default)]
        back: bool,
    },
    Freeze {
        sheet: String,
        axis: Lines,
        count: usize,
    },
    Outline {
        sheet: String,
        area: Area,
        axis: Lines,
        change: OutlineChange,
    },
    Restore(KeptFilter),
    Longest {
        sheet: String,
        col: Line,
    },
}

impl TableRequest {
    /// Returns true if the outcome depends on the values of formulas.
    pub(super) fn needs_values(&self) -> bool {
        !self.is_edit() || matches!(self, TableRequest::Sort { .. })
    }

    /// Returns true if it always changes the document. Filters may be a person's own.
    pub(super) fn is_edit(&self) -> bool {
        matches!(
            self,
            TableRequest::Sort { .. }
                | TableRequest::Continue { .. }
                | TableRequest::InsertAfter { .. }
                | TableRequest::Move { .. }
                | TableRequest::Freeze { .. }
                | TableRequest::Outline { .. }
        )
    }
}

/// A person's own filter, as the browser keeps it for its next connection.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct KeptFilter {
    /// Id of its sheet.
    pub sheet: String,
    /// Id of its header row.
    pub header: String,
    /// Ids of its first and last column.
    pub cols: [String; 2],
    /// Its conditions, each with the id of the column.
    pub conditions: Vec<(String, Condition)>,
}

impl KeptFilter {
    /// Returns the own filters of a person.
    pub(super) fn all(workbook: &Workbook, own: &OwnFilters) -> Vec<KeptFilter> {
        let kept = |(id, own): (&SheetId, &Arc<OwnFilter>)| {
            let sheet = workbook.sheet(id)?;
            let col = |line: rustidocs_sheet::Line| sheet.cols().id(line).into_owned();
            let Filter { header, cols, conditions } = &own.filter;
            Some(KeptFilter {
                sheet: id.to_string(),
                header: sheet.rows().id(*header).into_owned(),
                cols: [col(cols.0), col(cols.1)],
                conditions: conditions.iter().map(|(line, one)| (col(*line), one.clone())).collect(),
            })
        };
        own.iter().filter_map(kept).collect()
    }

    /// Returns the filter. It leaves out no rows yet. `None` if the sheet does not have its lines.
    pub(super) fn restored(self, sheet: &Sheet) -> Option<OwnFilter> {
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

/// A change of the groups of rows or columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OutlineChange {
    /// Groups the lines.
    Group,
    /// Takes the lines out of their innermost groups.
    Ungroup,
    /// Collapses the group that is meant with the lines.
    Collapse,
    /// Expands it.
    Expand,
}

impl OutlineChange {
    /// Returns the action on these lines.
    pub(super) fn action(self, lines: LineRange) -> Action {
        match self {
            OutlineChange::Group => Action::Group(lines, true),
            OutlineChange::Ungroup => Action::Group(lines, false),
            OutlineChange::Collapse => Action::Collapse(lines, true),
            OutlineChange::Expand => Action::Collapse(lines, false),
        }
    }
}

/// A column by which rows are sorted.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct SortBy {
    /// The column.
    pub col: Line,
    /// True if the greatest value comes first.
    #[serde(default)]
    pub down: bool,
}

/// A condition with its limits as they are typed. See [`Condition`].
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "they are those of `Condition`")]
pub enum AskedCondition {
    Values(BTreeSet<String>),
    Except(BTreeSet<String>),
    Contains(String),
    Greater(String),
    Less(String),
    Between(String, String),
    Empty,
    Filled,
}

/// The part of a message to a browser that is about tables.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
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
    pub choices: Option<ShownChoices>,
    /// The answer to `longest`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest: Option<Vec<ShownCell>>,
}

/// A group: its first and last line, its level, and true if it is collapsed.
pub type ShownGroup = (usize, usize, usize, bool);

/// A filter.
#[derive(Debug, Clone, PartialEq, Serialize)]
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
pub struct ShownChoices {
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

impl ShownChoices {
    /// Makes the answer for a column.
    pub fn new(col: usize, choices: Choices, condition: Option<Condition>, own: bool) -> ShownChoices {
        let values = choices.values.into_iter().map(|one| (one.value, one.text, one.chosen)).collect();
        ShownChoices { col, values, more: choices.has_more, condition, own }
    }
}

impl TableNews {
    /// Adds the frozen lines and the filter of a sheet.
    pub fn describe(&mut self, sheet: &Sheet, values: &Values) {
        let ids = |lines: &rustidocs_sheet::Lines| {
            (0..lines.frozen()).filter_map(|at| Some(lines.id(lines.at(at)?).into_owned())).collect()
        };
        self.frozen = Some([ids(sheet.rows()), ids(sheet.cols())]);
        let groups = |lines: &rustidocs_sheet::Lines| {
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
