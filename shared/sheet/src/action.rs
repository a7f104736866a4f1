//! What people do with a sheet, in a window or in a browser.

use super::{
    Axis, CellRange, ChartAction, DimensionKey, Edit, EditError, Filter, Position, Sheet, SheetChange,
    SheetDocument, Style, StyleChange,
};
use crate::data::search::Replacement;
use crate::grid::selection::Selection;
use crate::style::rules::Rule;

/// One action of a person.
#[derive(Debug, Clone, PartialEq)]
pub enum Action {
    /// Types a text into a cell.
    Type(Position, String),
    /// Empties cells.
    Clear(CellRange),
    /// Fills cells with copies of their first row, or of their first column. A single row gets copies of the
    /// row above it, and a single column those of the column before it.
    Fill(CellRange, Axis),
    /// Turns a font style of the selected cells on, or off if the active cell has it.
    Toggle(Selection, FontStyle),
    /// Changes the look of cells.
    Format(CellRange, StyleChange),
    /// Merges cells into one, which keeps the first content.
    Merge(CellRange),
    /// Splits the merged cells that touch a range.
    Unmerge(CellRange),
    /// Adds a rule of conditional formats.
    AddRule(CellRange, Box<Rule>),
    /// Removes the rule with this id.
    RemoveRule(String),
    /// Inserts lines before this one.
    Insert(DimensionRange),
    /// Deletes lines.
    Delete(DimensionRange),
    /// Hides lines.
    Hide(DimensionRange),
    /// Shows hidden lines again.
    Show(DimensionRange),
    /// Groups lines if the flag is true, else takes them out of their innermost groups.
    Group(DimensionRange, bool),
    /// Collapses a group at these lines if the flag is true, else expands one.
    Collapse(DimensionRange, bool),
    /// Sets the height or width of lines, in pixels.
    Resize(DimensionRange, f64),
    /// Moves lines before the one at this position.
    Move(DimensionRange, usize),
    /// Freezes the first rows or columns. With 0, none are frozen.
    Freeze(Axis, usize),
    /// Puts the rows of a range into this order, given by their current positions.
    Sort(CellRange, Vec<usize>),
    /// Continues the first range in the rest of the second one. If the flag is true, cells are only copied.
    Autofill(CellRange, CellRange, bool),
    /// Replaces the filter for everybody. It leaves out these rows.
    Filter(Option<Filter>, Vec<DimensionKey>),
    /// Adds a sheet after all others.
    AddSheet,
    /// Gives the sheet another name.
    RenameSheet(String),
    /// Deletes the sheet.
    DeleteSheet,
    /// Changes a setting of the sheet.
    ChangeSheet(SheetChange),
    /// Makes a table of these cells.
    MakeTable(CellRange),
    /// Replaces a text in cells.
    Replace(Replacement),
    /// Gives a name to cells.
    NameCells(CellRange, String),
    /// Gives a name, the first text, to a formula. An empty formula removes the name.
    DefineName(String, String),
    /// Writes the part of a person, the first text, in the note of a cell.
    Note(Position, String, String),
    /// Deletes the notes of cells.
    DeleteNotes(CellRange),
    /// Lets people choose the content of cells from a drop-down list.
    Validate {
        /// The cells.
        range: CellRange,
        /// Words with commas, or a range as in `=A1:A9`. An empty text removes the list.
        source: String,
        /// True if other content is refused.
        strict: bool,
    },
    /// Does something with the charts of the sheet.
    Chart(ChartAction),
}

/// Some rows or columns that lie side by side.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DimensionRange {
    /// Rows or columns.
    pub axis: Axis,
    /// Position of the first one, from 0.
    pub at: usize,
    /// Their number.
    pub count: usize,
}

/// A style of letters that a key turns on and off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FontStyle {
    /// Bold.
    Bold,
    /// Italic.
    Italic,
    /// A line below the letters.
    Underline,
    /// A line through the letters.
    Strike,
}

impl FontStyle {
    fn of(self, style: &mut Style) -> &mut bool {
        match self {
            FontStyle::Bold => &mut style.bold,
            FontStyle::Italic => &mut style.italic,
            FontStyle::Underline => &mut style.underline,
            FontStyle::Strike => &mut style.strike,
        }
    }
}

impl DimensionRange {
    /// The rows or columns of the selected cells.
    pub fn selected(axis: Axis, selection: &Selection) -> DimensionRange {
        let range = if axis == Axis::Row { selection.rows() } else { selection.cols() };
        DimensionRange { axis, at: *range.start(), count: range.end() - range.start() + 1 }
    }

    /// The place just after these lines, where as many can be inserted.
    pub fn after(self) -> DimensionRange {
        DimensionRange { at: self.at + self.count, ..self }
    }

    /// The position before which these lines move by one step, over the next visible line. `None` at the end
    /// of the sheet.
    pub fn step(self, sheet: &Sheet, forward: bool) -> Option<usize> {
        let lines = sheet.dimension(self.axis);
        let is_visible = |at: &usize| lines.at(*at).is_some_and(|line| lines.is_seen(line));
        if forward {
            let next = (self.at + self.count..lines.len()).find(is_visible)? + 1;
            (next < lines.len()).then_some(next)
        } else {
            (0..self.at).rev().find(is_visible)
        }
    }

    /// The position of the first of these lines after they moved before the line at `to`.
    pub fn moved(self, to: usize) -> usize {
        if to > self.at { to.saturating_sub(self.count) } else { to }
    }
}

impl Action {
    /// Returns the number of cells that the action empties although the person did not ask for it.
    pub fn empties(&self, sheet: &Sheet) -> usize {
        let Action::Merge(range) = self else { return 0 };
        sheet.lost_by_merging(sheet.merged().around(*range))
    }
}

impl SheetDocument {
    /// Carries out an action on a sheet.
    ///
    /// # Errors
    ///
    /// The error of the method that carries out the action, such as [`Self::type_into`] for [`Action::Type`].
    pub fn act(&mut self, sheet: &str, action: &Action) -> Result<Edit, EditError> {
        match action {
            Action::Type(at, text) => self.type_into(sheet, *at, text),
            Action::Clear(range) => self.clear(sheet, self.whole_cells(sheet, *range)),
            Action::Fill(range, axis) => self.fill(sheet, *range, *axis),
            Action::Toggle(selection, font) => self.toggle(sheet, selection, *font),
            Action::Format(range, change) => self.format(sheet, self.whole_cells(sheet, *range), change),
            Action::Merge(range) => self.merge(sheet, self.whole_cells(sheet, *range)),
            Action::Unmerge(range) => self.unmerge(sheet, *range),
            Action::AddRule(range, rule) => self.add_rule(sheet, *range, rule),
            Action::RemoveRule(id) => self.remove_rule(sheet, id),
            Action::Insert(lines) => self.insert_dimension(sheet, lines.axis, lines.at, lines.count),
            Action::Delete(lines) => self.delete_dimension(sheet, lines.axis, lines.at, lines.count),
            Action::Hide(lines) => self.hide_dimension(sheet, lines.axis, lines.at, lines.count, true),
            Action::Show(lines) => self.hide_dimension(sheet, lines.axis, lines.at, lines.count, false),
            Action::Group(lines, grouped) => self.group_dimension(sheet, *lines, *grouped),
            Action::Collapse(lines, collapsed) => self.collapse_dimension(sheet, *lines, *collapsed),
            Action::Resize(lines, pixels) => {
                self.resize_dimension(sheet, lines.axis, lines.at, lines.count, Some(pixels.round()))
            }
            Action::Move(lines, to) => self.move_dimension(sheet, lines.axis, lines.at, lines.count, *to),
            Action::Freeze(axis, count) => self.freeze_dimension(sheet, *axis, *count),
            Action::Sort(range, order) => self.sort_rows(sheet, *range, order),
            Action::Autofill(from, into, copies) => self.autofill(sheet, *from, *into, *copies),
            Action::Filter(filter, hidden) => self.filter_for_all(sheet, filter.as_ref(), hidden),
            Action::AddSheet => self.add_sheet(None).map(|(_, edit)| edit),
            Action::RenameSheet(name) => self.rename_sheet(sheet, name),
            Action::DeleteSheet => self.delete_sheet(sheet),
            Action::ChangeSheet(change) => self.change_sheet(sheet, change),
            Action::MakeTable(range) => self.make_table(sheet, *range),
            Action::Replace(replacement) => self.replace(sheet, replacement),
            Action::NameCells(range, name) => self.name_cells(sheet, *range, name),
            Action::DefineName(name, formula) => self.define_name(sheet, name, formula),
            Action::Note(at, author, text) => self.write_note(sheet, *at, author, text),
            Action::DeleteNotes(range) => self.delete_notes(sheet, *range),
            Action::Validate { range, source, strict } => self.set_validation(sheet, *range, source, *strict),
            Action::Chart(action) => self.act_on_charts(sheet, action),
        }
    }

    /// Carries out actions that one undo takes back together. They must not move rows or columns.
    ///
    /// # Errors
    ///
    /// An action is refused. The caller makes sure that only the first one can be.
    pub fn act_all(&mut self, sheet: &str, actions: &[Action]) -> Result<Edit, EditError> {
        let mut all = self.begin();
        self.undo_stacks.lock().is_joining = true;
        let done = actions.iter().try_for_each(|action| self.act(sheet, action).map(|edit| all.extend(edit)));
        self.undo_stacks.lock().is_joining = false;
        done.map(|()| all)
    }

    /// Returns the range with no merged cell only in part.
    fn whole_cells(&self, sheet: &str, range: CellRange) -> CellRange {
        self.workbook().sheet(sheet).map_or(range, |sheet| sheet.merged().around(range))
    }

    fn fill(&mut self, sheet: &str, range: CellRange, axis: Axis) -> Result<Edit, EditError> {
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
            // There is nothing before the first line, so it stays as it is.
            let lines = self.workbook().sheet(sheet).ok_or(EditError::NoSheet)?.dimension(axis);
            *first = lines.unfiltered(0..*first).next_back().unwrap_or(*first);
        } else {
            *start += 1;
        }
        *last = *first;
        let copied = self.copy(sheet, from)?;
        self.paste(sheet, into, &copied)
    }

    fn toggle(&mut self, sheet: &str, selection: &Selection, font: FontStyle) -> Result<Edit, EditError> {
        let here = self.workbook().sheet(sheet).ok_or(EditError::NoSheet)?;
        let active = here.key_at(selection.active.row, selection.active.col);
        let mut style = active.and_then(|key| here.style(key)).cloned().unwrap_or_default();
        let on = !*font.of(&mut style);
        self.restyle(sheet, self.whole_cells(sheet, selection.range()), |style| *font.of(style) = on)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::genesis::FIRST_SHEET;
    use crate::{AuthorId, CellKey};

    fn at(name: &str) -> Position {
        Position::named(name).unwrap()
    }

    fn does(document: &mut SheetDocument, action: Action) {
        document.act(FIRST_SHEET, &action).unwrap();
    }

    fn typed(document: &SheetDocument, name: &str) -> String {
        let (workbook, Position { row, col }) = (document.workbook(), at(name));
        let sheet = workbook.sheet(FIRST_SHEET).unwrap();
        workbook.typed(sheet, sheet.key_at(row, col).unwrap())
    }

    #[test]
    fn the_active_cell_decides_if_a_style_is_turned_on_or_off() {
        let mut document = SheetDocument::new(7).unwrap();
        let is_bold = |document: &SheetDocument, name: &str| {
            let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
            let Position { row, col } = at(name);
            let key: CellKey = sheet.key_at(row, col).unwrap();
            sheet.style(key).is_some_and(|style| style.bold)
        };
        does(&mut document, Action::Toggle(Selection::cell(at("B1")), FontStyle::Bold));
        let both = |active, extent| Selection { active: at(active), extent: at(extent) };
        does(&mut document, Action::Toggle(both("A1", "B1"), FontStyle::Bold));
        assert!(is_bold(&document, "A1") && is_bold(&document, "B1"));
        does(&mut document, Action::Toggle(both("B1", "A1"), FontStyle::Bold));
        assert!(!is_bold(&document, "A1") && !is_bold(&document, "B1"));
    }

    #[test]
    fn cells_are_filled_with_the_first_row_or_column_and_formulas_move() {
        let mut document = SheetDocument::new(7).unwrap();
        let fill = |document: &mut SheetDocument, one, other, axis| {
            does(document, Action::Fill(CellRange::between(at(one), at(other)), axis));
        };
        for (cell, text) in [("A1", "1"), ("B1", "=A1+$A$1"), ("A3", "3")] {
            does(&mut document, Action::Type(at(cell), text.into()));
        }
        fill(&mut document, "A1", "B3", Axis::Row);
        assert_eq!(["A3", "B2", "B3"].map(|name| typed(&document, name)), ["1", "=A2+$A$1", "=A3+$A$1"]);
        fill(&mut document, "B1", "D1", Axis::Col);
        assert_eq!(typed(&document, "D1"), "=C1+$A$1");
        fill(&mut document, "A4", "B4", Axis::Row);
        fill(&mut document, "C3", "C3", Axis::Col);
        assert_eq!(["B4", "C3"].map(|name| typed(&document, name)), ["=A4+$A$1", "=B3+$A$1"]);
        fill(&mut document, "A1", "A1", Axis::Row);
        assert_eq!(typed(&document, "A1"), "1");
    }

    #[test]
    fn everybody_undoes_only_their_own_actions() {
        let mut document = SheetDocument::new(7).unwrap();
        let (ana, ben) = (AuthorId(1), AuthorId(2));
        document.act_for(ana);
        does(&mut document, Action::Type(at("A1"), "Ana".into()));
        document.act_for(ben);
        assert!(!document.can_undo());
        does(&mut document, Action::Type(at("B1"), "Ben".into()));
        does(&mut document, Action::Type(at("A2"), "Ben too".into()));
        document.act_for(ana);
        document.undo().unwrap();
        assert_eq!(["A1", "B1", "A2"].map(|name| typed(&document, name)), ["", "Ben", "Ben too"]);
        assert!(!document.can_undo() && document.can_redo());
        document.act_for(ben);
        document.undo().unwrap();
        document.act_for(ana);
        document.redo().unwrap();
        assert_eq!(["A1", "B1", "A2"].map(|name| typed(&document, name)), ["Ana", "Ben", ""]);
        document.forget_author(ben);
        document.act_for(ben);
        assert!(!document.can_undo());
    }

    #[test]
    fn undo_does_not_take_back_what_another_typed_over_it() {
        let mut document = SheetDocument::new(7).unwrap();
        document.act_for(AuthorId(1));
        does(&mut document, Action::Type(at("A1"), "Ana".into()));
        document.act_for(AuthorId(2));
        does(&mut document, Action::Type(at("A1"), "Ben".into()));
        document.act_for(AuthorId(1));
        document.undo().unwrap();
        assert_eq!(typed(&document, "A1"), "Ben");
    }
}
