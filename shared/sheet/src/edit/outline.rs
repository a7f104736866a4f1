//! Groups of rows or columns, see [`outline`](crate::grid::outline).

use std::collections::BTreeSet;
use std::ops::Range;

use shared::limits::{SHEET_GROUP_LEVELS_MAX, SHEET_GROUPS_MAX};
use yrs::Any;

use super::{Axis, EditError, Position};
use crate::action::DimensionRange;
use crate::grid::outline::Levels;
use crate::{CellKey, Edit, Sheet, SheetDocument};

impl SheetDocument {
    /// Groups lines, or takes them out of their innermost groups. A group that has some of them already grows
    /// or shrinks, and those side by side become one, as in other programs.
    ///
    /// # Errors
    ///
    /// [`EditError::Beyond`] if the range is empty or outside the sheet, [`EditError::TooLarge`] if there
    /// would be too many groups or levels. Also if the sheet does not exist or the document is broken.
    pub fn group_dimension(
        &mut self,
        sheet: &str,
        lines: DimensionRange,
        grouped: bool,
    ) -> Result<Edit, EditError> {
        let here = self.sheet(sheet)?.dimension(lines.axis);
        let range = lines.at..lines.at.saturating_add(lines.count).min(here.len());
        if range.is_empty() {
            return Err(EditError::Beyond);
        }
        let mut levels = Levels::of(here.groups());
        levels.change(range, |level| if grouped { level + 1 } else { level.saturating_sub(1) });
        let due: BTreeSet<(usize, usize)> =
            levels.groups().into_iter().map(|lines| (lines.start, lines.end - 1)).collect();
        if grouped && (due.len() > SHEET_GROUPS_MAX || levels.deepest() > SHEET_GROUP_LEVELS_MAX) {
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
        self.put_attributes(&mut edit, sheet, lines.axis, put)?;
        Ok(edit)
    }

    /// Collapses or expands the group that is [meant](crate::Dimension::group_at) with these
    /// lines, if there is one.
    ///
    /// # Errors
    ///
    /// [`EditError::NoSheet`] if the sheet does not exist, [`EditError::Broken`] if the document is broken.
    pub fn collapse_dimension(
        &mut self,
        sheet: &str,
        lines: DimensionRange,
        collapsed: bool,
    ) -> Result<Edit, EditError> {
        let here = self.sheet(sheet)?.dimension(lines.axis);
        let group = here.group_at(&(lines.at..lines.at.saturating_add(lines.count)), collapsed);
        let mut edit = self.begin();
        if let Some(group) = group {
            self.collapse_where(&mut edit, sheet, lines.axis, collapsed, |lines| group.is(lines))?;
        }
        Ok(edit)
    }

    /// Expands all groups that have some of these lines.
    pub(super) fn expand_within(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        axis: Axis,
        lines: Range<usize>,
    ) -> Result<(), EditError> {
        let touches = |group: &Range<usize>| group.start < lines.end && lines.start < group.end;
        self.collapse_where(edit, sheet, axis, false, touches)
    }

    fn collapse_where(
        &mut self,
        edit: &mut Edit,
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
        self.put_attributes(edit, sheet, axis, put)
    }
}

impl Sheet {
    /// Returns true if this person sees the row and the column of a cell.
    pub fn is_seen(&self, cell: CellKey) -> bool {
        self.rows().is_seen(cell.row) && self.cols().is_seen(cell.col)
    }

    /// Returns a cell, or the next one down or to the right whose line is seen. After a group was collapsed,
    /// nobody must type into a cell that they do not see.
    pub fn next_seen(&self, axis: Axis, at: Position) -> Position {
        let lines = self.dimension(axis);
        let is_seen = |place: &usize| lines.at(*place).is_some_and(|line| lines.is_seen(line));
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
    use crate::{Action, CellRange};

    fn rows(at: usize, count: usize) -> DimensionRange {
        DimensionRange { axis: Axis::Row, at, count }
    }

    fn does(document: &mut SheetDocument, action: Action) -> Edit {
        document.act(FIRST_SHEET, &action).unwrap()
    }

    /// The groups of rows, such as `2-5 (3-4)`. Brackets mean that a group is collapsed.
    fn seen(document: &SheetDocument) -> (String, Vec<usize>) {
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let groups = sheet.rows().groups().iter().map(|group| {
            let name = format!("{}-{}", group.first, group.last);
            if group.collapsed { format!("({name})") } else { name }
        });
        (groups.collect::<Vec<_>>().join(" "), sheet.rows().sizes().map(|(row, _)| row).collect())
    }

    #[test]
    fn collapsed_groups_hide_their_lines_and_expanded_ones_show_them_as_they_were() {
        let mut document = SheetDocument::new(7).unwrap();
        does(&mut document, Action::Group(rows(2, 5), true));
        does(&mut document, Action::Group(rows(4, 2), true));
        does(&mut document, Action::Hide(rows(3, 1)));
        does(&mut document, Action::Collapse(rows(5, 1), true));
        assert_eq!(seen(&document), ("2-6 (4-5)".into(), vec![3, 4, 5]));
        does(&mut document, Action::Collapse(rows(2, 1), true));
        assert_eq!(seen(&document), ("(2-6) (4-5)".into(), vec![2, 3, 4, 5, 6]));
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        assert_eq!(sheet.next_seen(Axis::Row, Position { row: 4, col: 1 }), Position { row: 7, col: 1 });
        // The selected line is the one after the group.
        does(&mut document, Action::Collapse(rows(7, 1), false));
        assert_eq!(seen(&document).1, [3, 4, 5]);
        document.undo().unwrap();
        assert_eq!(seen(&document).1, [2, 3, 4, 5, 6]);
        does(&mut document, Action::Show(rows(0, 9)));
        assert_eq!(seen(&document), ("2-6 4-5".into(), vec![]), "nothing stays hidden in a group");
        does(&mut document, Action::Group(rows(5, 9), false));
        assert_eq!(seen(&document).0, "2-5 4-4");
    }

    #[test]
    fn a_row_that_another_inserts_is_in_the_group_and_sorted_rows_leave_the_group_in_its_place() {
        let mut people = [1, 2].map(|client| SheetDocument::new(client).unwrap());
        let grouped = does(&mut people[0], Action::Group(rows(2, 3), true));
        people[1].type_into(FIRST_SHEET, Position { row: 8, col: 0 }, "x").unwrap();
        does(&mut people[1], Action::Insert(rows(3, 1)));
        people[1].apply(&grouped.updates.iter().map(|update| &update[..]).collect::<Vec<_>>());
        assert_eq!(seen(&people[1]).0, "2-5");
        let all = CellRange { first_row: 0, first_col: 0, last_row: 5, last_col: 3 };
        people[1].act(FIRST_SHEET, &Action::Sort(all, vec![5, 4, 2, 1, 3, 0])).unwrap();
        assert_eq!(seen(&people[1]).0, "2-5");
        people[1].undo().unwrap();
        assert_eq!(seen(&people[1]).0, "2-5");
        does(&mut people[1], Action::Move(rows(5, 1), 9));
        assert_eq!(seen(&people[1]).0, "2-4", "the moved row left the group");
    }
}
