//! Actions that a user can perform on a sheet in the desktop or web app.

use super::{
    Axis, CellRange, ChartAction, DimensionKey, EditError, Filter, Position, Sheet, SheetChange,
    SheetDocument, SheetEdit, Style, StyleChange,
};
use crate::conflict::StepKind;
use crate::data::search::Replacement;
use crate::grid::selection::Selection;
use crate::style::rules::Rule;

/// A single user action.
#[derive(Debug, Clone, PartialEq)]
pub enum SheetAction {
    /// Enters text into a cell.
    Type(Position, String),
    /// Clears cells.
    Clear(CellRange),
    /// Fills a range with copies of its first row or column. A single row is filled from the row above, and a
    /// single column from the previous column.
    Fill(CellRange, Axis),
    /// Turns a font style on for the selection, or off if the active cell already has it.
    Toggle(Selection, FontStyle),
    /// Changes cell formatting.
    Format(CellRange, StyleChange),
    /// Merges cells, keeping the first value.
    Merge(CellRange),
    /// Unmerges the merged cells that overlap a range.
    Unmerge(CellRange),
    /// Adds a conditional formatting rule.
    AddRule(CellRange, Box<Rule>),
    /// Removes the rule with this id.
    RemoveRule(String),
    /// Inserts rows or columns before this position.
    Insert(DimensionRange),
    /// Deletes rows or columns.
    Delete(DimensionRange),
    /// Hides rows or columns.
    Hide(DimensionRange),
    /// Unhides rows or columns.
    Show(DimensionRange),
    /// Groups rows or columns (true), or removes them from their innermost groups (false).
    Group(DimensionRange, bool),
    /// Collapses (true) or expands (false) the group that contains the given rows or columns.
    Collapse(DimensionRange, bool),
    /// Sets the row height or column width, in pixels.
    Resize(DimensionRange, f64),
    /// Moves rows or columns to just before this position.
    Move(DimensionRange, usize),
    /// Freezes the first rows or columns. 0 unfreezes them.
    Freeze(Axis, usize),
    /// Reorders the rows of a range. The list gives the rows' current positions, in the new order.
    Sort(CellRange, Vec<usize>),
    /// Autofills the second range from the cells in the first. If the flag is true, the cells are copied
    /// instead of continued as a series.
    Autofill(CellRange, CellRange, bool),
    /// Replaces the shared filter, hiding the given rows.
    Filter(Option<Filter>, Vec<DimensionKey>),
    /// Renames the sheet.
    RenameSheet(String),
    /// Deletes the sheet.
    DeleteSheet,
    /// Changes a sheet setting.
    ChangeSheet(SheetChange),
    /// Converts a range to a table.
    MakeTable(CellRange),
    /// Replaces text in cells.
    Replace(Replacement),
    /// Defines a named range.
    NameCells(CellRange, String),
    /// Defines a name for a formula. The first string is the name. If the formula is empty, the name is
    /// removed.
    DefineName(String, String),
    /// Sets one user's entry in a cell note. The first string is the user's name.
    Note(Position, String, String),
    /// Deletes the notes in a range.
    DeleteNotes(CellRange),
    /// Adds a drop-down list to cells.
    Validate {
        /// The cells.
        range: CellRange,
        /// Comma-separated values, or a range such as `=A1:A9`. An empty string removes the list.
        source: String,
        /// Whether values that are not in the list are rejected.
        strict: bool,
    },
    /// Applies a chart action to the sheet.
    Chart(ChartAction),
}

/// A range of adjacent rows or columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DimensionRange {
    /// Rows or columns.
    pub axis: Axis,
    /// Zero-based start position.
    pub at: usize,
    /// Number of rows or columns.
    pub count: usize,
}

/// A font style that can be toggled with a keyboard shortcut.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FontStyle {
    /// Bold.
    Bold,
    /// Italic.
    Italic,
    /// Underline.
    Underline,
    /// Strikethrough.
    Strike,
}

impl FontStyle {
    pub(crate) fn flag_mut(self, style: &mut Style) -> &mut bool {
        match self {
            FontStyle::Bold => &mut style.bold,
            FontStyle::Italic => &mut style.italic,
            FontStyle::Underline => &mut style.underline,
            FontStyle::Strike => &mut style.strike,
        }
    }
}

impl DimensionRange {
    /// The rows or columns that a selection spans.
    pub fn from_selection(axis: Axis, selection: &Selection) -> DimensionRange {
        let range = if axis == Axis::Row { selection.rows() } else { selection.cols() };
        DimensionRange { axis, at: *range.start(), count: range.end() - range.start() + 1 }
    }

    /// Returns a range of the same size immediately after this one, for use as an insertion target.
    pub fn after(self) -> DimensionRange {
        DimensionRange { at: self.at + self.count, ..self }
    }

    /// Returns the destination for moving this range past the next visible row or column, or `None` if the
    /// range is at the edge of the sheet.
    pub fn step_destination(self, sheet: &Sheet, forward: bool) -> Option<usize> {
        let lines = sheet.dimension(self.axis);
        let is_visible = |at: &usize| lines.at(*at).is_some_and(|line| lines.is_visible(line));
        if forward {
            let next = (self.at + self.count..lines.len()).find(is_visible)? + 1;
            (next < lines.len()).then_some(next)
        } else {
            (0..self.at).rev().find(is_visible)
        }
    }

    /// Returns the position where this range will start once it has been moved in front of position `to`.
    pub fn start_after_move(self, to: usize) -> usize {
        if to > self.at { to.saturating_sub(self.count) } else { to }
    }
}

impl SheetDocument {
    /// Performs an action on a sheet.
    ///
    /// # Errors
    ///
    /// Returns the error of the underlying method, such as [`Self::enter_input`] for [`SheetAction::Type`].
    pub fn apply_action(&mut self, sheet: &str, action: &SheetAction) -> Result<SheetEdit, EditError> {
        self.add_steps_of(sheet, action);
        match action {
            SheetAction::Type(at, text) => self.enter_input(sheet, *at, text),
            SheetAction::Clear(range) => self.clear(sheet, self.expand_to_merged_cells(sheet, *range)),
            SheetAction::Fill(range, axis) => self.fill(sheet, *range, *axis),
            SheetAction::Toggle(selection, font) => self.toggle(sheet, selection, *font),
            SheetAction::Format(range, change) => {
                self.format(sheet, self.expand_to_merged_cells(sheet, *range), change)
            }
            SheetAction::Merge(range) => self.merge(sheet, self.expand_to_merged_cells(sheet, *range)),
            SheetAction::Unmerge(range) => self.unmerge(sheet, *range),
            SheetAction::AddRule(range, rule) => self.add_rule(sheet, *range, rule),
            SheetAction::RemoveRule(id) => self.remove_rule(sheet, id),
            SheetAction::Insert(lines) => self.insert_dimension(sheet, lines.axis, lines.at, lines.count),
            SheetAction::Delete(lines) => self.delete_dimension(sheet, lines.axis, lines.at, lines.count),
            SheetAction::Hide(lines) => self.hide_dimension(sheet, lines.axis, lines.at, lines.count, true),
            SheetAction::Show(lines) => self.hide_dimension(sheet, lines.axis, lines.at, lines.count, false),
            SheetAction::Group(lines, grouped) => self.group_dimension(sheet, *lines, *grouped),
            SheetAction::Collapse(lines, collapsed) => self.collapse_dimension(sheet, *lines, *collapsed),
            SheetAction::Resize(lines, pixels) => {
                self.resize_dimension(sheet, lines.axis, lines.at, lines.count, Some(pixels.round()))
            }
            SheetAction::Move(lines, to) => {
                self.move_dimension(sheet, lines.axis, lines.at, lines.count, *to)
            }
            SheetAction::Freeze(axis, count) => self.freeze_dimension(sheet, *axis, *count),
            SheetAction::Sort(range, order) => self.sort_rows(sheet, *range, order),
            SheetAction::Autofill(from, into, copies) => self.autofill(sheet, *from, *into, *copies),
            SheetAction::Filter(filter, hidden) => self.set_shared_filter(sheet, filter.as_ref(), hidden),
            SheetAction::RenameSheet(name) => self.rename_sheet(sheet, name),
            SheetAction::DeleteSheet => self.delete_sheet(sheet),
            SheetAction::ChangeSheet(change) => self.change_sheet_setting(sheet, change),
            SheetAction::MakeTable(range) => self.create_table(sheet, *range),
            SheetAction::Replace(replacement) => self.replace(sheet, replacement),
            SheetAction::NameCells(range, name) => self.define_named_range(sheet, *range, name),
            SheetAction::DefineName(name, formula) => self.define_name(sheet, name, formula),
            SheetAction::Note(at, author, text) => self.write_note(sheet, *at, author, text),
            SheetAction::DeleteNotes(range) => self.delete_notes(sheet, *range),
            SheetAction::Validate { range, source, strict } => {
                self.set_validation(sheet, *range, source, *strict)
            }
            SheetAction::Chart(action) => self.apply_chart_action(sheet, action),
        }
    }

    /// Describes an action for the action log. Formulas, cuts and charts add their own steps.
    fn add_steps_of(&mut self, sheet: &str, action: &SheetAction) {
        let (kind, range) = match action {
            // Merged cells have widened this action, so it depends on them.
            SheetAction::Clear(range) if self.expand_to_merged_cells(sheet, *range) != *range => {
                (StepKind::Merge, *range)
            }
            SheetAction::Toggle(selection, _) => (StepKind::Format, selection.range()),
            SheetAction::Format(range, _) => (StepKind::Format, *range),
            SheetAction::Merge(range) | SheetAction::Unmerge(range) => (StepKind::Merge, *range),
            SheetAction::AddRule(range, _) => (StepKind::Attach, *range),
            SheetAction::Validate { range, .. } => (StepKind::DropDown, *range),
            SheetAction::MakeTable(range) => (StepKind::Table, *range),
            SheetAction::Note(at, ..) => (StepKind::Note, CellRange::cell(*at)),
            SheetAction::DeleteNotes(range) => (StepKind::Note, *range),
            SheetAction::RenameSheet(_) => (StepKind::Rename, CellRange::cell(Position::default())),
            // The new rows or columns go between these two.
            SheetAction::Insert(lines) => {
                return self.add_line_step(
                    StepKind::Insert,
                    sheet,
                    lines.axis,
                    (lines.at.saturating_sub(1), lines.at),
                );
            }
            _ => return,
        };
        self.add_step(kind, sheet, self.expand_to_merged_cells(sheet, range));
    }

    /// Performs several actions as one undo step. They must not move rows or columns.
    ///
    /// # Errors
    ///
    /// Fails if an action is rejected. The caller must ensure that only the first action can fail.
    pub fn apply_actions(&mut self, sheet: &str, actions: &[SheetAction]) -> Result<SheetEdit, EditError> {
        self.as_one_step(|document| {
            let mut all = SheetEdit::default();
            for action in actions {
                all.extend(document.apply_action(sheet, action)?);
            }
            Ok(all)
        })
    }

    /// Makes several edits as one undo step.
    pub(crate) fn as_one_step<T>(&mut self, edit: impl FnOnce(&mut SheetDocument) -> T) -> T {
        self.begin();
        self.undo_stacks.lock().is_joining = true;
        let result = edit(self);
        self.undo_stacks.lock().is_joining = false;
        result
    }

    /// Expands the range to fully cover any merged cells.
    fn expand_to_merged_cells(&self, sheet: &str, range: CellRange) -> CellRange {
        self.workbook().sheet(sheet).map_or(range, |sheet| sheet.merged_ranges().expand_range(range))
    }

    fn fill(&mut self, sheet: &str, range: CellRange, axis: Axis) -> Result<SheetEdit, EditError> {
        let lines = if axis == Axis::Row { range.rows() } else { range.cols() };
        if lines == axis.count() {
            return Err(EditError::TooLarge);
        }
        let (mut from, mut into) = (range, range);
        let (first, last, start) = match axis {
            Axis::Row => (&mut from.first_row, &mut from.last_row, &mut into.first_row),
            Axis::Col => (&mut from.first_col, &mut from.last_col, &mut into.first_col),
        };
        if first == last {
            // The first row or column has no predecessor to fill from, so it is left unchanged.
            let lines = self.workbook().sheet(sheet).ok_or(EditError::NoSheet)?.dimension(axis);
            *first = lines.unfiltered_positions(0..*first).next_back().unwrap_or(*first);
        } else {
            *start += 1;
        }
        *last = *first;
        let copied = self.copy(sheet, from)?;
        self.paste(sheet, into, &copied)
    }

    fn toggle(
        &mut self,
        sheet: &str,
        selection: &Selection,
        font: FontStyle,
    ) -> Result<SheetEdit, EditError> {
        let here = self.workbook().sheet(sheet).ok_or(EditError::NoSheet)?;
        let active = here.key_at(selection.active.row, selection.active.col);
        let mut style = active.and_then(|key| here.style(key)).cloned().unwrap_or_default();
        let on = !*font.flag_mut(&mut style);
        self.restyle(sheet, self.expand_to_merged_cells(sheet, selection.range()), |style| {
            *font.flag_mut(style) = on
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::genesis::FIRST_SHEET;
    use crate::{AuthorId, CellKey};

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    fn perform(document: &mut SheetDocument, action: SheetAction) {
        document.apply_action(FIRST_SHEET, &action).unwrap();
    }

    fn input_at(document: &SheetDocument, name: &str) -> String {
        let (workbook, Position { row, col }) = (document.workbook(), at(name));
        let sheet = workbook.sheet(FIRST_SHEET).unwrap();
        workbook.input_text(sheet, sheet.key_at(row, col).unwrap())
    }

    #[test]
    fn style_toggle_depends_on_active_cell() {
        let mut document = SheetDocument::new(7).unwrap();
        let is_bold = |document: &SheetDocument, name: &str| {
            let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
            let Position { row, col } = at(name);
            let key: CellKey = sheet.key_at(row, col).unwrap();
            sheet.style(key).is_some_and(|style| style.bold)
        };
        perform(&mut document, SheetAction::Toggle(Selection::cell(at("B1")), FontStyle::Bold));
        let both = |active, extent| Selection { active: at(active), extent: at(extent) };
        perform(&mut document, SheetAction::Toggle(both("A1", "B1"), FontStyle::Bold));
        assert!(is_bold(&document, "A1") && is_bold(&document, "B1"));
        perform(&mut document, SheetAction::Toggle(both("B1", "A1"), FontStyle::Bold));
        assert!(!is_bold(&document, "A1") && !is_bold(&document, "B1"));
    }

    #[test]
    fn fill_copies_first_row_or_column_and_adjusts_formulas() {
        let mut document = SheetDocument::new(7).unwrap();
        let fill = |document: &mut SheetDocument, one, other, axis| {
            perform(document, SheetAction::Fill(CellRange::between(at(one), at(other)), axis));
        };
        for (cell, text) in [("A1", "1"), ("B1", "=A1+$A$1"), ("A3", "3")] {
            perform(&mut document, SheetAction::Type(at(cell), text.into()));
        }
        fill(&mut document, "A1", "B3", Axis::Row);
        assert_eq!(["A3", "B2", "B3"].map(|name| input_at(&document, name)), ["1", "=A2+$A$1", "=A3+$A$1"]);
        fill(&mut document, "B1", "D1", Axis::Col);
        assert_eq!(input_at(&document, "D1"), "=C1+$A$1");
        fill(&mut document, "A4", "B4", Axis::Row);
        fill(&mut document, "C3", "C3", Axis::Col);
        assert_eq!(["B4", "C3"].map(|name| input_at(&document, name)), ["=A4+$A$1", "=B3+$A$1"]);
        fill(&mut document, "A1", "A1", Axis::Row);
        assert_eq!(input_at(&document, "A1"), "1");
    }

    #[test]
    fn users_undo_only_their_own_actions() {
        let mut document = SheetDocument::new(7).unwrap();
        let (ana, ben) = (AuthorId(1), AuthorId(2));
        document.set_author(ana);
        perform(&mut document, SheetAction::Type(at("A1"), "Ana".into()));
        document.set_author(ben);
        assert!(!document.can_undo());
        perform(&mut document, SheetAction::Type(at("B1"), "Ben".into()));
        perform(&mut document, SheetAction::Type(at("A2"), "Ben too".into()));
        document.set_author(ana);
        document.undo().unwrap();
        assert_eq!(["A1", "B1", "A2"].map(|name| input_at(&document, name)), ["", "Ben", "Ben too"]);
        assert!(!document.can_undo() && document.can_redo());
        document.set_author(ben);
        document.undo().unwrap();
        document.set_author(ana);
        document.redo().unwrap();
        assert_eq!(["A1", "B1", "A2"].map(|name| input_at(&document, name)), ["Ana", "Ben", ""]);
        document.remove_author(ben);
        document.set_author(ben);
        assert!(!document.can_undo());
    }

    #[test]
    fn undo_does_not_revert_a_cell_overwritten_by_another_user() {
        let mut document = SheetDocument::new(7).unwrap();
        document.set_author(AuthorId(1));
        perform(&mut document, SheetAction::Type(at("A1"), "Ana".into()));
        document.set_author(AuthorId(2));
        perform(&mut document, SheetAction::Type(at("A1"), "Ben".into()));
        document.set_author(AuthorId(1));
        document.undo().unwrap();
        assert_eq!(input_at(&document, "A1"), "Ben");
    }
}
