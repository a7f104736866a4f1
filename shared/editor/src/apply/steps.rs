//! The commands that need checks of their own, several actions, or more in their outcome than an edit.

use rustidocs_calc::view::clipboard::ClipboardCells;
use rustidocs_calc::view::validation::ValidationResult;
use rustidocs_sheet::action::{DimensionRange, SheetAction};
use rustidocs_sheet::data::search::{Replacement, SearchQuery};
use rustidocs_sheet::style::rules::Rule;
use rustidocs_sheet::{
    Axis, CellRange, ChartAction, ChartChange, ChartKind, EditError, PasteMode, Position, Selection, formula,
};
use shared::error_code::ErrorCode;
use shared::limits::{
    CELL_TEXT_BYTES_MAX, CHART_SERIES_MAX, FITTED_COLS_MAX, FROZEN_LINES_MAX, SHEET_CELLS_MAX,
};

use super::{CommandResult, Execution, with_new_sheet};
use crate::command::ChartUpdate;
use crate::outcome::{ClipboardContent, CommandNotice, CommandOutcome, CommandRejection, reject};
use crate::reference::{CellRef, ColumnRef, Index, RangeRef, SheetScope};
use crate::style::CellStyle;
use crate::tables::Table;

/// Column width range for autofit, in pixels.
const FITTED_WIDTH_MIN: f64 = 24.0;
const FITTED_WIDTH_MAX: f64 = 1_000.0;

impl Execution<'_> {
    pub(super) fn scope(&self) -> Result<SheetScope<'_>, CommandRejection> {
        SheetScope::new(self.document.workbook(), &self.sheet)
    }

    // Content

    pub(super) fn type_text(&mut self, cell: &CellRef, text: String) -> CommandResult {
        let scope = self.scope()?;
        // Writing to a deleted cell is an error for API clients. Input from interactive users is kept,
        // because it may have been typed hours ago.
        if self.user.seen.is_some()
            && let Some(key) = scope.deleted_cell(cell)
        {
            let edit = self.document.enter_input_in_deleted_cell(&self.sheet, key, &text)?;
            return Ok(edit.ok_or(CommandRejection::Gone)?.into());
        }

        let at = scope.cell(cell)?;
        let notice = self.validate(at, &text)?;
        let mut outcome = self.perform(&SheetAction::Type(at, text))?;
        outcome.notices.extend(notice);
        Ok(outcome)
    }

    pub(super) fn type_into(
        &mut self,
        range: &RangeRef,
        text: &str,
        cell: Option<&CellRef>,
    ) -> CommandResult {
        let scope = self.scope()?;
        let selection = scope.selection(range)?;
        let active = cell.map_or(Ok(selection.active), |cell| scope.cell(cell))?;
        let range = selection.range();
        self.user.bounds.check_repeated_input(range, text)?;

        let text = scope.workbook.as_typed_in(scope.sheet, active, text);
        let is_formula = text.trim_start().starts_with('=');
        let rows = scope.sheet.rows().unfiltered_positions(range.first_row..range.last_row + 1);
        let cells =
            rows.flat_map(|row| (range.first_col..=range.last_col).map(move |col| Position { row, col }));
        let mut inputs = Vec::new();
        let mut notice = None;
        for at in cells.filter(|at| scope.sheet.merged_ranges().anchor_cell(*at) == *at) {
            let input = if is_formula {
                let rows = at.row as isize - active.row as isize;
                let cols = at.col as isize - active.col as isize;
                formula::shift(&text, rows, cols).map_err(EditError::from)?
            } else {
                text.to_string()
            };
            notice = notice.or(self.validate(at, &input)?);
            inputs.push((at, input));
        }

        let mut outcome = self.enter_inputs(&inputs)?;
        outcome.notices.extend(notice);
        Ok(outcome)
    }

    pub(super) fn enter_cells(&mut self, cells: &[(CellRef, String)]) -> CommandResult {
        self.user.bounds.check_cells(cells.len())?;
        let scope = self.scope()?;
        let (mut inputs, mut deleted, mut notice) = (Vec::new(), Vec::new(), None);
        for (cell, text) in cells {
            if text.trim_start().starts_with('=') {
                return Err(reject(ErrorCode::Invalid, "a formula must be typed into a single cell"));
            }
            EditError::check_limit(text.len(), CELL_TEXT_BYTES_MAX)?;
            match scope.deleted_cell(cell) {
                Some(_) if text.is_empty() => {}
                Some(key) => deleted.push((key, text)),
                None => {
                    let at = scope.cell(cell)?;
                    notice = notice.or(self.validate(at, text)?);
                    inputs.push((at, text.as_str()));
                }
            }
        }

        let mut outcome = CommandOutcome::from(self.document.enter_delayed_inputs(&self.sheet, &inputs)?);
        for (key, text) in deleted {
            match self.document.enter_input_in_deleted_cell(&self.sheet, key, text)? {
                Some(edit) => outcome.edit.extend(edit),
                None => notice = Some(CommandNotice::Partial),
            }
        }
        outcome.notices.extend(notice);
        Ok(outcome)
    }

    pub(super) fn auto_sum(&mut self, range: &RangeRef) -> CommandResult {
        let scope = self.scope()?;
        let range = scope.range(range)?;
        let shown = self.values.as_constants(scope.sheet);
        let (row, col) = shown.used_extent();
        // AutoSum examines every cell of the selection.
        EditError::check_limit(range.trimmed_to(Position { row, col }).cell_count(), SHEET_CELLS_MAX)?;

        let totals = scope.workbook.auto_sum(scope.sheet, &shown, range);
        if totals.is_empty() {
            return Err(CommandRejection::NoTable);
        }
        self.user.bounds.check_cells(totals.len())?;
        self.enter_inputs(&totals)
    }

    fn enter_inputs(&mut self, inputs: &[(Position, String)]) -> CommandResult {
        let inputs = Vec::from_iter(inputs.iter().map(|(at, text)| (*at, text.as_str())));
        Ok(self.document.enter_inputs(&self.sheet, &inputs)?.into())
    }

    /// Checks input against a cell's drop-down list.
    fn validate(&self, at: Position, text: &str) -> Result<Option<CommandNotice>, CommandRejection> {
        match self.values.validate(self.document.workbook(), &self.sheet, at, text) {
            ValidationResult::Rejected => Err(CommandRejection::NotListed),
            ValidationResult::Unlisted => Ok(Some(CommandNotice::Unlisted)),
            ValidationResult::Listed => Ok(None),
        }
    }

    pub(super) fn replace(
        &mut self,
        query: SearchQuery,
        with: String,
        cell: Option<&CellRef>,
    ) -> CommandResult {
        let scope = self.scope()?;
        let only = cell.map(|cell| scope.cell(cell)).transpose()?;
        let replacement = Replacement { query, with, only, cells_max: self.user.bounds.max_cells() };
        let hidden = scope.workbook.hidden_match_count(&self.sheet, &replacement);

        let mut outcome = self.perform(&SheetAction::Replace(replacement))?;
        outcome.notices.push(CommandNotice::Replaced { cells: outcome.edit.changed_cells(), hidden });
        Ok(outcome)
    }

    pub(super) fn autofill(&mut self, from: CellRange, into: Selection, repeat: bool) -> CommandResult {
        // The fill starts after merged cells, not inside them.
        let from = self.scope()?.sheet.merged_ranges().expand_range(from);
        let outcome = self.perform(&SheetAction::Autofill(from, into.range(), repeat))?;
        Ok(CommandOutcome { selection: Some(into), ..outcome })
    }

    pub(super) fn autofill_down(&mut self, from: &RangeRef) -> CommandResult {
        let scope = self.scope()?;
        let from = scope.sheet.merged_ranges().expand_range(scope.range(from)?);
        match self.values.as_constants(scope.sheet).autofill_end_row(from) {
            Some(last_row) => self.autofill(from, CellRange { last_row, ..from }.into(), false),
            None => Ok(CommandOutcome::default()),
        }
    }

    pub(super) fn remove_duplicates(
        &mut self,
        range: &RangeRef,
        columns: &[ColumnRef],
        header: Option<bool>,
    ) -> CommandResult {
        let table = Table::around(self.scope()?, self.values, range, header)?;
        let (data, rows) = table.duplicates(self.user, columns)?;
        let edit = self.document.remove_list_rows(&self.sheet, data, &rows)?;
        Ok(CommandOutcome { notices: vec![CommandNotice::Removed(rows.len())], ..edit.into() })
    }

    // The clipboard and printing

    pub(super) fn copy(&mut self, range: &RangeRef, cut: bool) -> CommandResult {
        let scope = self.scope()?;
        let range = scope.range(range)?;
        self.user.bounds.check_copy(scope.sheet, self.values, range)?;

        let can_write = self.user.can_write();
        let (copied, html) =
            ClipboardCells::capture(self.document, self.values, &self.sheet, range, cut && can_write)?;
        let content = ClipboardContent { text: copied.text().to_owned(), html };
        // A read-only user cannot paste into this document, so only the system clipboard formats are needed.
        self.user.clipboard = can_write.then_some(copied);
        Ok(CommandOutcome { copied: Some(content), ..CommandOutcome::default() })
    }

    pub(super) fn paste(
        &mut self,
        range: &RangeRef,
        text: &str,
        html: Option<&str>,
        mode: PasteMode,
    ) -> CommandResult {
        let into = self.scope()?.range(range)?;
        self.user.bounds.check_paste(into, text, html, mode)?;
        let clipboard = &mut self.user.clipboard;
        Ok(ClipboardCells::paste(clipboard, self.document, &self.sheet, into, text, html, mode)?.into())
    }

    pub(super) fn print(&self) -> CommandResult {
        let SheetScope { workbook, sheet } = self.scope()?;
        let used = CellRange::between(Position::default(), self.values.used_extent(sheet));
        self.user.bounds.check_copy(sheet, self.values, used)?;
        let pages = self.values.paginate(workbook, sheet)?;
        Ok(CommandOutcome { pages: Some(pages), ..CommandOutcome::default() })
    }

    // Formatting

    pub(super) fn format(&mut self, range: &RangeRef, style: CellStyle) -> CommandResult {
        let scope = self.scope()?;
        let range = scope.range(range)?;
        let changes = style.into_changes()?.into_iter();
        let actions: Vec<_> = changes.map(|change| SheetAction::Format(range, change)).collect();
        for action in &actions {
            self.user.bounds.check(scope.sheet, action)?;
        }
        Ok(self.document.apply_actions(&self.sheet, &actions)?.into())
    }

    pub(super) fn paint_format(
        &mut self,
        range: &RangeRef,
        from: &RangeRef,
        from_sheet: Option<&str>,
    ) -> CommandResult {
        let scope = self.scope()?;
        let source = SheetScope::new(scope.workbook, from_sheet.unwrap_or(&self.sheet))?;
        let from = source.sheet.merged_ranges().expand_range(source.range(from)?);
        let into = scope.range(range)?;
        self.user.bounds.check_copy(source.sheet, self.values, from)?;

        let copied = self.document.copy(source.sheet.id(), from)?;
        self.user.bounds.check_paint(into, copied.paste_range(into))?;
        Ok(self.document.paste_copy(&self.sheet, into, &copied, PasteMode::Formats)?.into())
    }

    pub(super) fn merge(&mut self, range: &RangeRef) -> CommandResult {
        let scope = self.scope()?;
        let range = scope.range(range)?;
        let action = SheetAction::Merge(range);
        self.user.bounds.check(scope.sheet, &action)?;
        let lost = scope.sheet.count_cells_lost_in_merge(scope.sheet.merged_ranges().expand_range(range));

        let mut outcome = self.perform(&action)?;
        if lost > 0 {
            outcome.notices.push(CommandNotice::Emptied(lost));
        }
        Ok(outcome)
    }

    // Rows and columns

    /// Moves rows or columns to just before the position `destination`, and selects them there.
    pub(super) fn move_lines(
        &mut self,
        range: &RangeRef,
        axis: Axis,
        destination: Option<usize>,
    ) -> CommandResult {
        let selection = self.scope()?.selection(range)?;
        let lines = DimensionRange::from_selection(axis, &selection);
        let in_place = lines.at..=lines.at + lines.count;
        let Some(destination) = destination.filter(|position| !in_place.contains(position)) else {
            return Ok(CommandOutcome::default());
        };
        let outcome = self.perform(&SheetAction::Move(lines, destination))?;

        let moved = |position: usize| position - lines.at + lines.start_after_move(destination);
        let follow = |cell: Position| match axis {
            Axis::Row => Position { row: moved(cell.row), ..cell },
            Axis::Col => Position { col: moved(cell.col), ..cell },
        };
        let selection = Selection { active: follow(selection.active), extent: follow(selection.extent) };
        Ok(CommandOutcome { selection: Some(selection), ..outcome })
    }

    pub(super) fn freeze(&mut self, rows: Option<usize>, cols: Option<usize>) -> CommandResult {
        let mut actions = Vec::new();
        for (axis, count) in [(Axis::Row, rows), (Axis::Col, cols)] {
            if let Some(count) = count {
                EditError::check_limit(count, FROZEN_LINES_MAX)?;
                actions.push(SheetAction::Freeze(axis, count));
            }
        }
        Ok(self.document.apply_actions(&self.sheet, &actions)?.into())
    }

    pub(super) fn toggle_frozen_panes(&mut self, cell: &CellRef) -> CommandResult {
        let scope = self.scope()?;
        let Position { row, col } = scope.cell(cell)?;
        if scope.sheet.rows().frozen_count() + scope.sheet.cols().frozen_count() > 0 {
            return self.freeze(Some(0), Some(0));
        }
        let rows = if col == 0 { row.max(1) } else { row };
        self.freeze(Some(rows), Some(col))
    }

    /// Collapses a group. If that hides the active cell, selects the next visible one, so that the user never
    /// types into a hidden cell.
    pub(super) fn collapse(&mut self, range: &RangeRef, axis: Axis) -> CommandResult {
        let lines = self.scope()?.dimension_range(range, axis)?;
        let mut outcome = self.perform(&SheetAction::Collapse(lines, true))?;

        let sheet = self.scope()?.sheet;
        if let Some(selected) = &self.user.selected
            && selected.sheet == self.sheet
            && let Some(Selection { active, .. }) = selected.positions(sheet)
        {
            let visible = sheet.next_visible(axis, active);
            outcome.selection = (visible != active).then(|| Selection::cell(visible));
        }
        Ok(outcome)
    }

    pub(super) fn fit_columns(&mut self, widths: &[(Index, f64)]) -> CommandResult {
        EditError::check_limit(widths.len(), FITTED_COLS_MAX)?;
        let scope = self.scope()?;
        let mut actions = Vec::new();
        for (col, text_width) in widths {
            let width = if *text_width > 0.0 {
                text_width.clamp(FITTED_WIDTH_MIN, FITTED_WIDTH_MAX)
            } else {
                Axis::Col.default_size()
            };
            let at = scope.index(Axis::Col, col)?;
            actions.push(SheetAction::Resize(DimensionRange { axis: Axis::Col, at, count: 1 }, width.ceil()));
        }
        Ok(self.document.apply_actions(&self.sheet, &actions)?.into())
    }

    // Sheets

    pub(super) fn duplicate_sheet(&mut self, name: Option<&str>) -> CommandResult {
        self.user.bounds.check_cells(self.scope()?.sheet.filled_cell_count())?;
        let name = name.map(|name| self.document.validate_sheet_name(name, None)).transpose()?;

        let (id, mut edit) = self.document.duplicate_sheet(&self.sheet)?;
        if let Some(name) = name {
            edit.extend(self.document.rename_sheet(&id, &name)?);
        }
        Ok(with_new_sheet(id, edit))
    }

    /// Inserts a chart for the [selected ranges](chart_ranges), and sets its type and title.
    pub(super) fn insert_chart(
        &mut self,
        ranges: &[CellRange],
        kind: Option<ChartKind>,
        title: Option<String>,
    ) -> CommandResult {
        if kind.is_some_and(|kind| !kind.plots_data()) {
            return Err(reject(ErrorCode::Invalid, "this kind of chart does not plot data").at("/kind"));
        }
        let before: Vec<String> = self.scope()?.sheet.charts().map(|(id, _)| id.to_owned()).collect();
        let shown = self.values.as_constants(self.scope()?.sheet);
        let pivot_table = match ranges {
            [selected] => self
                .values
                .pivot_range(self.scope()?.sheet, selected.top_left())
                .filter(|table| selected.cell_count() == 1 || table == selected),
            _ => None,
        };
        let mut outcome = CommandOutcome::from(match pivot_table {
            Some(table) => self.document.insert_pivot_chart(&shown, table)?,
            None => self.document.insert_chart(&shown, ranges)?,
        });
        let charts = self.scope()?.sheet.charts();
        outcome.new_chart = charts.map(|(id, _)| id.to_owned()).find(|id| !before.contains(id));

        if let Some(id) = outcome.new_chart.clone().filter(|_| kind.is_some() || title.is_some()) {
            let change = ChartChange { kind, title, ..ChartChange::default() };
            let changed = self.perform(&SheetAction::Chart(ChartAction::Change(id, Box::new(change))))?;
            outcome.edit.extend(changed.edit);
        }
        Ok(outcome)
    }

    pub(super) fn add_rule(
        &mut self,
        range: CellRange,
        rule: Rule,
    ) -> Result<CommandOutcome, CommandRejection> {
        let before = Vec::from_iter(self.scope()?.sheet.rules().iter().map(|rule| rule.id.clone()));
        let mut outcome = self.perform(&SheetAction::AddRule(range, Box::new(rule)))?;
        let added = self.scope()?.sheet.rules().iter().find(|rule| !before.contains(&rule.id));
        outcome.new_rule = added.map(|rule| rule.id.to_string());
        Ok(outcome)
    }
}

pub(super) fn chart_ranges(
    scope: &SheetScope<'_>,
    range: &RangeRef,
    more: &[RangeRef],
) -> Result<Vec<CellRange>, CommandRejection> {
    more.iter().chain([range]).take(CHART_SERIES_MAX + 1).map(|range| scope.range(range)).collect()
}

pub(super) fn change_chart(
    scope: &SheetScope<'_>,
    chart: String,
    update: ChartUpdate,
) -> Result<SheetAction, CommandRejection> {
    let ChartUpdate { kind, title, range, layout, cell, size, stacking, options } = update;
    let options = *options.unwrap_or_default();
    for (key, color) in &options.colors {
        let is_key = key.splitn(2, ':').all(|index| index.parse::<u8>().is_ok());
        if !is_key || !color.is_empty() && options.color(key).is_none() {
            return Err(CommandRejection::NoColor);
        }
    }

    let data = range.map(|range| scope.range(&range)).transpose()?;
    let at = cell.map(|cell| scope.cell(&cell)).transpose()?;
    let change =
        ChartChange { kind, title, data, layout, at, size, stacking, options, ..ChartChange::default() };
    Ok(SheetAction::Chart(ChartAction::Change(chart, Box::new(change))))
}
