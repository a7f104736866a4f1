//! Row and column grouping. See [`outline`](crate::grid::outline).

use std::collections::BTreeSet;
use std::ops::Range;

use shared::limits::{SHEET_GROUP_LEVELS_MAX, SHEET_GROUPS_MAX};
use yrs::Any;

use super::{Axis, EditError, Position};
use crate::action::DimensionRange;
use crate::grid::outline::Levels;
use crate::{CellKey, Sheet, SheetDocument, SheetEdit};

impl SheetDocument {
    /// Groups rows or columns, or removes them from their innermost groups. Overlapping groups grow or shrink
    /// and adjacent ones merge, as in other spreadsheet apps.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Beyond`] if the range is empty or outside the sheet, or
    /// [`EditError::TooLarge`] if there would be too many groups or levels. Also fails if the sheet does not
    /// exist or the document is corrupt.
    pub fn group_dimension(
        &mut self,
        sheet: &str,
        lines: DimensionRange,
        grouped: bool,
    ) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?.dimension(lines.axis);
        let range = lines.at..lines.at.saturating_add(lines.count).min(here.len());
        if range.is_empty() {
            return Err(EditError::Beyond);
        }
        let mut levels = Levels::from_groups(here.groups());
        levels.change(range, |level| if grouped { level + 1 } else { level.saturating_sub(1) });
        let due: BTreeSet<(usize, usize)> =
            levels.groups().into_iter().map(|lines| (lines.start, lines.end - 1)).collect();
        if grouped && (due.len() > SHEET_GROUPS_MAX || levels.max_level() > SHEET_GROUP_LEVELS_MAX) {
            return Err(EditError::TooLarge);
        }
        let (mut known, mut put) = (BTreeSet::new(), Vec::new());
        for (ends, _) in here.stored_groups() {
            let Some(span) = here.anchored_span(ends, "") else { continue };
            known.insert(span);
            if !due.contains(&span) {
                put.push((here.group_key(ends), None));
            }
        }
        put.extend(due.difference(&known).filter_map(|(first, last)| {
            let ends = here.anchor_keys(*first, *last, "")?.into();
            Some((here.group_key(ends), Some(Any::Bool(false))))
        }));
        let mut edit = self.begin();
        self.write_attributes(&mut edit, sheet, lines.axis, put)?;
        Ok(edit)
    }

    /// Collapses or expands the group that [corresponds to](crate::Dimension::group_at) these rows or
    /// columns, if any.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::NoSheet`] if the sheet does not exist, or [`EditError::Broken`] if the
    /// document is corrupt.
    pub fn collapse_dimension(
        &mut self,
        sheet: &str,
        lines: DimensionRange,
        collapsed: bool,
    ) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?.dimension(lines.axis);
        let group = here.group_at(&(lines.at..lines.at.saturating_add(lines.count)), collapsed);
        let mut edit = self.begin();
        if let Some(group) = group {
            self.collapse_where(&mut edit, sheet, lines.axis, collapsed, |lines| group.spans_exactly(lines))?;
        }
        Ok(edit)
    }

    pub(super) fn collapse_where(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        axis: Axis,
        collapsed: bool,
        is_meant: impl Fn(&Range<usize>) -> bool,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?.dimension(axis);
        let others = here.stored_groups().filter(|(_, is)| *is != collapsed);
        let meant = others.filter(|(ends, _)| {
            here.anchored_span(*ends, "").is_some_and(|(first, last)| is_meant(&(first..last + 1)))
        });
        let put = meant.map(|(ends, _)| (here.group_key(ends), Some(Any::Bool(collapsed)))).collect();
        self.write_attributes(edit, sheet, axis, put)
    }
}

impl Sheet {
    /// Returns true if a cell's row and column are visible to this user.
    pub fn is_cell_visible(&self, cell: CellKey) -> bool {
        self.rows().is_visible(cell.row) && self.cols().is_visible(cell.col)
    }

    /// Returns this cell if it is visible, or else the next visible cell below or to the right. This prevents
    /// users from typing into a hidden cell after a group is collapsed.
    pub fn next_visible(&self, axis: Axis, at: Position) -> Position {
        let lines = self.dimension(axis);
        let is_seen = |place: &usize| lines.at(*place).is_some_and(|line| lines.is_visible(line));
        match axis {
            Axis::Row => Position { row: (at.row..lines.len()).find(is_seen).unwrap_or(at.row), ..at },
            Axis::Col => Position { col: (at.col..lines.len()).find(is_seen).unwrap_or(at.col), ..at },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::genesis::FIRST_SHEET;
    use crate::{CellRange, SheetAction};

    fn rows(at: usize, count: usize) -> DimensionRange {
        DimensionRange { axis: Axis::Row, at, count }
    }

    fn perform(document: &mut SheetDocument, action: SheetAction) -> SheetEdit {
        document.apply_action(FIRST_SHEET, &action).unwrap()
    }

    /// Describes the row groups, such as `2-5 (3-4)`. Parentheses mark a collapsed group.
    fn outline_state(document: &SheetDocument) -> (String, Vec<usize>) {
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let groups = sheet.rows().groups().iter().map(|group| {
            let name = format!("{}-{}", group.first, group.last);
            if group.collapsed { format!("({name})") } else { name }
        });
        (groups.collect::<Vec<_>>().join(" "), sheet.rows().sizes().map(|(row, _)| row).collect())
    }

    #[test]
    fn collapsing_a_group_hides_rows_and_expanding_it_shows_them() {
        let mut document = SheetDocument::new(7).unwrap();
        perform(&mut document, SheetAction::Group(rows(2, 5), true));
        perform(&mut document, SheetAction::Group(rows(4, 2), true));
        perform(&mut document, SheetAction::Hide(rows(3, 1)));
        perform(&mut document, SheetAction::Collapse(rows(5, 1), true));
        assert_eq!(outline_state(&document), ("2-6 (4-5)".into(), vec![3, 4, 5]));
        perform(&mut document, SheetAction::Collapse(rows(2, 1), true));
        assert_eq!(outline_state(&document), ("(2-6) (4-5)".into(), vec![2, 3, 4, 5, 6]));
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        assert_eq!(sheet.next_visible(Axis::Row, Position { row: 4, col: 1 }), Position { row: 7, col: 1 });
        // Select the row just after the group.
        perform(&mut document, SheetAction::Collapse(rows(7, 1), false));
        assert_eq!(outline_state(&document).1, [3, 4, 5]);
        document.undo().unwrap();
        assert_eq!(outline_state(&document).1, [2, 3, 4, 5, 6]);
        perform(&mut document, SheetAction::Show(rows(0, 9)));
        assert_eq!(
            outline_state(&document),
            ("2-6 4-5".into(), vec![]),
            "nothing in a group should remain hidden"
        );
        perform(&mut document, SheetAction::Group(rows(5, 9), false));
        assert_eq!(outline_state(&document).0, "2-5 4-4");
    }

    #[test]
    fn row_group_survives_remote_inserts_and_sorting() {
        let mut people = [1, 2].map(|client| SheetDocument::new(client).unwrap());
        let grouped = perform(&mut people[0], SheetAction::Group(rows(2, 3), true));
        people[1].enter_input(FIRST_SHEET, Position { row: 8, col: 0 }, "x").unwrap();
        perform(&mut people[1], SheetAction::Insert(rows(3, 1)));
        people[1].apply(&grouped.updates.iter().map(|update| &update[..]).collect::<Vec<_>>());
        assert_eq!(outline_state(&people[1]).0, "2-5");
        let all = CellRange { first_row: 0, first_col: 0, last_row: 5, last_col: 3 };
        people[1].apply_action(FIRST_SHEET, &SheetAction::Sort(all, vec![5, 4, 2, 1, 3, 0])).unwrap();
        assert_eq!(outline_state(&people[1]).0, "2-5");
        people[1].undo().unwrap();
        assert_eq!(outline_state(&people[1]).0, "2-5");
        perform(&mut people[1], SheetAction::Move(rows(5, 1), 9));
        assert_eq!(outline_state(&people[1]).0, "2-4", "the group should exclude the moved row");
    }
}
