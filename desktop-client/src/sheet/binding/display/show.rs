//! Populates the grid from the workbook.
//!
//! The grid holds only the cells in and around the viewport, so the cost of a change depends on the visible
//! cells, not the sheet size.

use std::ops::Range;
use std::rc::Rc;

use rustidocs_calc::VisibleCells;
use rustidocs_sheet::{Cell, CellKey, CellRange, Dimension, Sheet, SheetId, Workbook, WorkbookChange};

use crate::sheet::axis::Axis;
use crate::sheet::binding::{Binding, BindingEvent};
use crate::sheet::grid::model::{COLUMN_WIDTH, ROW_HEIGHT};
use crate::sheet::grid::{Align, DisplayCell};
use crate::sheet::selection::{Position, Selection};
use crate::sheet::tabs::Tab;

/// Number of extra rows and columns loaded around the viewport. Large enough that scrolling only loads cells
/// every few frames, and small enough that loading does not drop a frame.
const MARGIN_ROWS: usize = 20;
const MARGIN_COLS: usize = 5;

/// Maximum number of changed cells updated individually. Beyond this, the grid is reloaded.
const CHANGED_MAX: usize = 1_000;

/// The region of a sheet that is loaded into the grid.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct LoadedRegion {
    rows: Range<usize>,
    cols: Range<usize>,
    /// Number of frozen rows and columns, whose cells are also loaded.
    frozen: Position,
    /// The cells that need conditional formats.
    visible: VisibleCells,
}

impl LoadedRegion {
    fn around(rows: Range<usize>, cols: Range<usize>, frozen: Position) -> LoadedRegion {
        LoadedRegion {
            rows: rows.start.saturating_sub(MARGIN_ROWS)..rows.end + MARGIN_ROWS,
            cols: cols.start.saturating_sub(MARGIN_COLS)..cols.end + MARGIN_COLS,
            frozen,
            visible: VisibleCells::default(),
        }
    }

    fn contains(&self, row: usize, col: usize) -> bool {
        (self.rows.contains(&row) || row < self.frozen.row)
            && (self.cols.contains(&col) || col < self.frozen.col)
    }

    fn range(&self) -> CellRange {
        let last = |lines: &Range<usize>| lines.end.max(lines.start + 1) - 1;
        let (last_row, last_col) = (last(&self.rows), last(&self.cols));
        CellRange { first_row: self.rows.start, first_col: self.cols.start, last_row, last_col }
    }

    fn covers(&self, rows: &Range<usize>, cols: &Range<usize>) -> bool {
        let within =
            |part: &Range<usize>, whole: &Range<usize>| whole.start <= part.start && part.end <= whole.end;
        within(rows, &self.rows) && within(cols, &self.cols)
    }
}

impl Binding {
    /// Draws the changes and starts recalculating dependent formulas.
    pub(crate) fn show(self: &Rc<Self>, changes: &[WorkbookChange]) {
        if changes.is_empty() {
            return;
        }
        if let Some(evaluator) = &mut *self.evaluator.borrow_mut() {
            evaluator.apply_changes(self.replica.borrow().workbook(), changes);
        }
        let shown = self.shown.borrow().clone();
        let (mut lines, mut sheets, mut whole) = (false, false, false);
        let mut cells: Vec<CellKey> = Vec::new();
        for change in changes {
            match change {
                WorkbookChange::Sheets | WorkbookChange::Names => sheets = true,
                WorkbookChange::Dimension(sheet) if *sheet == shown => lines = true,
                WorkbookChange::Cells(sheet, keys) | WorkbookChange::Styles(sheet, Some(keys))
                    if *sheet == shown =>
                {
                    cells.extend(keys)
                }
                WorkbookChange::Styles(sheet, None) | WorkbookChange::Merges(sheet) if *sheet == shown => {
                    whole = true
                }
                _ => {}
            }
        }
        if sheets || changes.contains(&WorkbookChange::Conflicts) {
            self.show_conflicts();
        }
        if sheets {
            self.show_tabs();
        }
        if sheets || lines {
            self.show_dimensions();
        }
        let many = cells.len() > CHANGED_MAX;
        if many {
            let used = self.used_extent();
            self.parts.grid.update(|model| model.used = used);
        }
        if sheets || lines || whole || many {
            self.load_cells(true);
        } else {
            self.refresh_cells(&cells);
            self.request_formats();
            if self.parts.grid.read(|model| model.marks.filter.is_some()) {
                self.show_decorations();
            }
        }
        self.clear_matches();
        self.update_formula_bar();
        self.show_peers();
        self.show_clipboard_outline();
        self.show_notes();
        self.show_comments();
        self.show_charts();
        self.update_panel();
        self.update_accessible_description();
        self.update_toolbar();
        (self.report)(BindingEvent::Changed);
    }

    /// Switches to the sheet at this tab index.
    pub(crate) fn switch_to_tab(self: &Rc<Self>, place: usize) {
        let id = self.replica.borrow().workbook().sheets().get(place).map(|sheet| sheet.id().clone());
        let Some(id) = id.filter(|id| *id != *self.shown.borrow()) else { return };
        let target = self.target.borrow().clone();
        let home =
            target.filter(|(home, _)| self.parts.editor.is_editing() && *home == id).map(|(_, cell)| cell);
        if self.expects_reference() {
            // The user is selecting cells on that sheet to reference in the formula.
            self.parts.editor.hide(self.parts.bar.content());
        } else {
            self.end_typing();
        }
        self.switch_to_sheet(id, home);
    }

    /// Switches to a sheet and selects the given cell, or the first cell by default.
    pub(crate) fn switch_to_sheet(self: &Rc<Self>, id: SheetId, cell: Option<CellKey>) {
        self.shown.replace(id);
        // The grid clamps its selection to its bounds and around merged cells, so load this sheet's layout
        // first.
        self.show_dimensions();
        let merges = self.with_sheet(|_, sheet| sheet.merged_ranges().clone()).unwrap_or_default();
        let at = cell.and_then(|cell| self.with_sheet(|_, sheet| sheet.position(cell)).flatten());
        let active = at.map_or_else(Position::default, |(row, col)| Position { row, col });
        self.parts.grid.update(|model| {
            (model.merges, model.selection) = (merges, Selection::cell(active));
            (model.pointed, model.hovered, model.entry_range) = (None, None, None);
            model.clear_extra_ranges();
        });
        self.show(&[WorkbookChange::Sheets]);
        self.parts.grid.reveal(active);
        self.publish_selection();
    }

    /// The current sheet's tab index.
    pub(crate) fn tab_index(&self) -> usize {
        let shown = self.shown.borrow();
        self.replica.borrow().workbook().sheets().iter().position(|sheet| *sheet.id() == *shown).unwrap_or(0)
    }

    fn show_tabs(&self) {
        let replica = self.replica.borrow();
        let workbook = replica.workbook();
        if !workbook.is_visible(&self.shown.borrow())
            && let Some(first) = workbook.first_visible_sheet()
        {
            // Someone deleted or hid the current sheet.
            self.shown.replace(first.id().clone());
        }
        let tab = |sheet: &Sheet| Tab {
            id: sheet.id().clone(),
            name: sheet.name().to_owned(),
            color: sheet.properties().tab_color.as_ref().and_then(|color| color.parse().ok()),
            hidden: !workbook.is_visible(sheet.id()),
        };
        let tabs = workbook.sheets().iter().map(tab).collect();
        drop(replica);
        self.parts.tabs.set(tabs, self.tab_index());
    }

    pub(crate) fn show_dimensions(&self) {
        let axes = self.with_sheet(|_, sheet| {
            (
                axis(sheet.rows(), ROW_HEIGHT),
                axis(sheet.cols(), COLUMN_WIDTH),
                *sheet.locale(),
                sheet.properties().hides_grid,
            )
        });
        if let Some((rows, cols, locale, hides_grid)) = axes {
            let used = self.used_extent();
            self.parts.grid.update(|model| {
                model.hides_grid = hides_grid;
                (model.rows, model.cols, model.used, model.locale) = (rows, cols, used, locale)
            });
        }
        self.show_decorations();
    }

    /// The number of rows and columns up to the last cell with visible content.
    pub(crate) fn used_extent(&self) -> Position {
        let values = self.values.borrow();
        self.with_sheet(|_, sheet| values.used_extent(sheet)).unwrap_or_default()
    }

    /// Loads cells into the grid. If `anew` is true, all cells are reloaded. Otherwise only missing cells are
    /// loaded, so scrolling only processes newly exposed rows and columns.
    pub(crate) fn load_cells(&self, anew: bool) {
        let (rows, cols) = self.parts.grid.viewport();
        let before = if anew { LoadedRegion::default() } else { self.filled.borrow().clone() };
        if !anew && before.covers(&rows, &cols) {
            return;
        }
        let mut visible = VisibleCells::default();
        let filled = LoadedRegion::around(rows, cols, self.parts.grid.read(|model| model.marks.frozen));
        let merges = self.with_sheet(|_, sheet| sheet.merged_ranges().clone()).unwrap_or_default();
        // A filter may hide thousands of rows between two visible ones.
        let rows: Vec<usize> = self.parts.grid.read(|model| {
            let Range { start, end } = filled.rows;
            let frozen = model.rows.unhidden_indexes(0..filled.frozen.row.min(start));
            frozen.chain(model.rows.unhidden_indexes(start..end.min(model.rows.count()))).collect()
        });
        let cells: Option<Vec<(Position, DisplayCell)>> = self.with_sheet(|workbook, sheet| {
            let Range { start, end } = filled.cols;
            let cols = (0..filled.frozen.col.min(start)).chain(start..end.min(sheet.cols().len()));
            // A merged cell's text is visible even if its first row or column is far off-screen or hidden.
            let outside = merges.overlapping(filled.range()).map(|range| (range.first_row, range.first_col));
            let outside =
                outside.filter(|(row, col)| !filled.contains(*row, *col) || rows.binary_search(row).is_err());
            let outside: Vec<_> = outside.collect();
            outside.iter().for_each(|&(row, col)| visible.add(sheet, row..row + 1, col..col + 1));
            for &row in &rows {
                visible.add(sheet, row..row + 1, 0..filled.frozen.col);
                visible.add(sheet, row..row + 1, start..end);
            }
            rows.iter()
                .flat_map(|row| cols.clone().map(move |col| Position { row: *row, col }))
                .filter(|at| !before.contains(at.row, at.col))
                .chain(outside.into_iter().map(|(row, col)| Position { row, col }))
                .filter_map(|at| Some((at, self.render(workbook, sheet, sheet.key_at(at.row, at.col)?)?)))
                .collect()
        });
        self.filled.replace(LoadedRegion { visible, ..filled.clone() });
        self.request_formats();
        self.parts.grid.update(|model| {
            model.cells.retain(|at, _| before.contains(at.row, at.col) && filled.contains(at.row, at.col));
            model.cells.extend(cells.unwrap_or_default());
            model.merges = merges;
        });
    }

    /// Switches between showing formulas and their results.
    pub(crate) fn toggle_formulas(&self) {
        self.shows_formulas.set(!self.shows_formulas.get());
        self.load_cells(true);
    }

    fn render(&self, workbook: &Workbook, sheet: &Sheet, key: CellKey) -> Option<DisplayCell> {
        let cell = self.values.borrow().render(sheet, key).map(DisplayCell::from);
        if !self.shows_formulas.get() || !matches!(sheet.cell(key), Some(Cell::Formula(_))) {
            return cell;
        }
        let text = workbook.input_text(sheet, key).into();
        Some(DisplayCell { text, align: Align::Left, number: None, error: false, ..cell.unwrap_or_default() })
    }

    /// Requests the conditional formats of the loaded cells, and updates the calculation indicator.
    pub(crate) fn request_formats(&self) {
        if let Some(evaluator) = &mut *self.evaluator.borrow_mut() {
            evaluator.request_formats(self.replica.borrow().workbook(), self.filled.borrow().visible.clone());
            self.parts.calculation.show(evaluator.status());
        }
    }

    /// Refreshes any of these cells that are loaded in the grid.
    fn refresh_cells(&self, keys: &[CellKey]) {
        if keys.is_empty() {
            return;
        }
        let filled = self.filled.borrow();
        let mut used = self.parts.grid.read(|model| model.used);
        let cells: Vec<(Position, Option<DisplayCell>)> = self
            .with_sheet(|workbook, sheet| {
                let place = |key: &CellKey| {
                    let (row, col) = sheet.position(*key)?;
                    used = Position { row: used.row.max(row + 1), col: used.col.max(col + 1) };
                    let drawn = filled.contains(row, col);
                    drawn.then(|| (Position { row, col }, self.render(workbook, sheet, *key)))
                };
                keys.iter().filter_map(place).collect()
            })
            .unwrap_or_default();
        drop(filled);
        self.parts.grid.update(|model| {
            model.used = used;
            for (at, shown) in cells {
                match shown {
                    Some(shown) => model.cells.insert(at, shown),
                    None => model.cells.remove(&at),
                };
            }
        });
    }
}

/// Builds the axis layout, with size overrides for hidden and resized rows or columns.
fn axis(lines: &Dimension, size: f64) -> Axis {
    Axis::new(lines.len(), size, lines.sizes())
}
