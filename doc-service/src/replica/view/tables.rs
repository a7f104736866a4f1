//! The table, row and column parts of view updates.

use rustidocs_calc::Values;
use rustidocs_calc::view::filter::{Choices, FilterView};
use rustidocs_editor::SavedFilter;
use rustidocs_editor::pivot::PivotForm;
use rustidocs_sheet::{Condition, Sheet, Workbook};
use serde::Serialize;

use super::view_update::CellView;

/// The table-related part of a view update.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct TableUpdate {
    /// Ids of the frozen rows and columns. Sent along with the row and column sizes.
    pub frozen: Option<[Vec<String>; 2]>,
    /// Row and column groups. Sent along with the row and column sizes.
    pub groups: Option<[Vec<OutlineGroupView>; 2]>,
    /// The user's active filter, or `null`. Sent along with the row and column sizes.
    pub filter: Option<Option<FilterView>>,
    /// The commands that restore the user's personal filters, if they changed.
    pub own_filters: Option<Vec<SavedFilter>>,
    /// The reply to `columns`.
    pub columns: Option<Columns>,
    /// The reply to `choices`.
    pub choices: Option<FilterChoices>,
    /// The reply to `pivot`, which is `null` if there is no such pivot table.
    pub pivot: Option<Option<PivotForm>>,
    /// The reply to `longest`: each column's position and cells.
    pub longest: Option<Vec<(usize, Vec<CellView>)>>,
}

/// A group: its first and last index, its level, and whether it is collapsed.
pub type OutlineGroupView = (usize, usize, usize, bool);

/// A table that can be sorted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Columns {
    /// The position of the table's first column.
    pub col: usize,
    /// The text in the table's first row.
    pub names: Vec<String>,
    /// True if the first row looks like a header.
    pub header: bool,
}

/// A column's values and its filter condition.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct FilterChoices {
    /// Position of the column.
    pub col: usize,
    /// The column's values. Each entry contains the value as used in filter conditions, its label, and
    /// whether it is visible.
    pub values: Vec<(String, String, bool)>,
    /// True if there are more values.
    pub more: bool,
    /// The condition.
    pub condition: Option<Condition>,
    /// True for a personal filter.
    pub own: bool,
}

impl FilterChoices {
    /// Builds the reply for a column.
    pub fn new(col: usize, choices: Choices, condition: Option<Condition>, own: bool) -> FilterChoices {
        let values = choices.values.into_iter().map(|one| (one.value, one.text, one.chosen)).collect();
        FilterChoices { col, values, more: choices.has_more, condition, own }
    }
}

impl TableUpdate {
    /// Adds a sheet's frozen panes and filter.
    pub fn add_panes_and_filter(&mut self, workbook: &Workbook, sheet: &Sheet, values: &Values) {
        let ids = |lines: &rustidocs_sheet::Dimension| {
            (0..lines.frozen_count()).filter_map(|at| Some(lines.id(lines.at(at)?).into_owned())).collect()
        };
        self.frozen = Some([ids(sheet.rows()), ids(sheet.cols())]);
        let groups = |lines: &rustidocs_sheet::Dimension| {
            let groups = lines.visible_groups();
            groups.map(|group| (group.first, group.last, group.level, group.collapsed)).collect()
        };
        self.groups = Some([groups(sheet.rows()), groups(sheet.cols())]);
        self.filter = Some(values.filter_view(workbook, sheet));
    }
}
