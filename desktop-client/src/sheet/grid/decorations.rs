//! Grid decorations and handles: frozen rows and columns, filter buttons, the fill handle, and the drop
//! position for dragged rows or columns.

use relm4::gtk::gdk::{Key, ModifierType};
use relm4::gtk::prelude::*;
use relm4::gtk::subclass::prelude::*;
use rustidocs_calc::view::filter::FilterView;
use rustidocs_sheet as sheet;
use rustidocs_sheet::CellRange;
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::grid::outline::OutlineGroup;

use super::hit::{GridPart, part_at};
use super::layouts::NATURAL;
use super::model::{DisplayCell, HEADER_HEIGHT, Model};
use super::{Grid, GridEvent};
use crate::sheet::selection::{Position, Selection};

/// Hit radius around the fill handle's center, in pixels.
const HANDLE_REACH: f64 = 6.0;
/// Width and height of a filter button, in pixels.
pub(super) const BUTTON: f64 = 18.0;
/// Width of one group level next to the row headers, in pixels.
pub(super) const LEVEL_WIDTH: f64 = 15.0;
/// Horizontal padding added when fitting a cell to its text, in pixels.
const FIT_SPACE: f64 = 12.0;

/// The grid's decorations.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Decorations {
    /// Number of frozen rows and columns.
    pub frozen: Position,
    /// The filter that applies to the local user.
    pub filter: Option<FilterView>,
    /// The row and column groups, excluding groups nested inside a collapsed group.
    pub(super) groups: [Vec<OutlineGroup>; 2],
    /// Deepest row group level.
    pub(super) row_levels: usize,
    /// Number of frozen rows and columns that fit in the window.
    pub(super) fixed: Position,
    /// The range selected by dragging the fill handle.
    pub(super) filling: Option<Selection>,
    /// The index at which the dragged rows or columns will be inserted.
    pub(super) dropping: Option<(sheet::Axis, usize)>,
}

impl Decorations {
    /// Sets the row and column groups.
    pub fn set_groups(&mut self, groups: [Vec<OutlineGroup>; 2]) {
        self.row_levels = groups[0].iter().map(|group| group.level).max().unwrap_or(0);
        self.groups = groups;
    }

    /// Width of the group gutter next to the row numbers, in pixels.
    pub(super) fn groups_width(&self) -> f64 {
        self.row_levels as f64 * LEVEL_WIDTH
    }
}

/// Row and column actions, including actions on their cells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DimensionEvent {
    /// Autofills from the selected cells to the corner of this selection.
    FillTo {
        /// The range that covers both the selected cells and the cells to fill.
        into: Selection,
        /// True to copy the cells instead of continuing a series.
        copies: bool,
    },
    /// Autofills down as far as the adjacent column extends.
    FillDown,
    /// Moves the selected rows or columns to just before the given index.
    MoveTo(sheet::Axis, usize),
    /// Groups the selected rows or columns if the flag is true, and ungroups them otherwise.
    Group(bool),
    /// Collapses a group if the flag is true, and expands it otherwise. If no range is given, uses the group
    /// that contains the selection.
    Collapse(Option<DimensionRange>, bool),
    /// Fits a row or column to its content.
    Fit(GridPart),
    /// Opens a column's filter conditions.
    OpenFilter(usize),
}

/// Returns the event for a key press, or `None` if the key is not a row or column shortcut.
pub(super) fn event_for_key(grid: &Grid, key: Key, modifiers: ModifierType) -> Option<GridEvent> {
    let is_held = |modifier| modifiers.contains(modifier);
    let alt = is_held(ModifierType::ALT_MASK);
    let control = is_held(ModifierType::CONTROL_MASK);
    let shift = is_held(ModifierType::SHIFT_MASK);
    let is_whole = |axis| grid.read(|model| model.is_full_line_selection(axis));
    let active = grid.read(|model| model.selection.active);
    match key {
        _ if alt && control => None,
        Key::Left | Key::Right if alt && shift => {
            Some(GridEvent::Dimension(DimensionEvent::Group(key == Key::Right)))
        }
        Key::Up | Key::Down if alt && shift => {
            Some(GridEvent::Dimension(DimensionEvent::Collapse(None, key == Key::Up)))
        }
        // Only move when entire rows or columns are selected. In a cell, the same shortcut opens the
        // drop-down, and users press it even in cells without one.
        Key::Up if alt && is_whole(sheet::Axis::Row) => Some(GridEvent::Action("moveUp")),
        Key::Down if alt && is_whole(sheet::Axis::Row) => Some(GridEvent::Action("moveDown")),
        Key::Left if alt && is_whole(sheet::Axis::Col) => Some(GridEvent::Action("moveLeft")),
        Key::Right if alt && is_whole(sheet::Axis::Col) => Some(GridEvent::Action("moveRight")),
        Key::Down if alt && grid.read(|model| model.has_button(active)) => {
            Some(GridEvent::Dimension(DimensionEvent::OpenFilter(active.col)))
        }
        Key::Down if alt && grid.read(|model| model.choosable) => Some(GridEvent::Choose),
        _ => None,
    }
}

/// Returns the context menu target for the Menu key: either the selected rows or columns, or a cell.
pub(super) fn context_menu_target(grid: &Grid) -> GridPart {
    grid.read(|model| {
        let Selection { active, .. } = model.selection;
        match (model.is_full_line_selection(sheet::Axis::Row), model.is_full_line_selection(sheet::Axis::Col))
        {
            (true, false) => GridPart::Row(active.row),
            (false, true) => GridPart::Column(active.col),
            _ => GridPart::Cell(active),
        }
    })
}

impl Model {
    /// Returns true if whole rows or columns are selected.
    pub(in crate::sheet) fn is_full_line_selection(&self, axis: sheet::Axis) -> bool {
        let across = if axis == sheet::Axis::Row { self.selection.cols() } else { self.selection.rows() };
        let other = if axis == sheet::Axis::Row { &self.cols } else { &self.rows };
        *across.start() == 0 && across.end() + 1 == other.count()
    }

    /// Returns true if the given cell has a filter button.
    pub(super) fn has_button(&self, at: Position) -> bool {
        self.marks
            .filter
            .as_ref()
            .is_some_and(|it| it.row == at.row && (it.cols[0]..=it.cols[1]).contains(&at.col))
    }

    /// Returns the column whose filter button is at the given point.
    pub(super) fn button_at(&self, x: f64, y: f64, scroll: (f64, f64)) -> Option<usize> {
        let Some(GridPart::Cell(at)) = part_at(self, x, y, scroll) else { return None };
        let right = self.cols.offset(at.col + 1) - self.to_sheet_coords(x, y, scroll).0;
        // A narrow column has no button.
        let is_drawn = self.has_button(at) && self.cols.size(at.col) > BUTTON;
        (is_drawn && right <= BUTTON + 2.0).then_some(at.col)
    }

    /// Returns true if the given point is on the fill handle. There is no handle when entire rows or columns
    /// are selected.
    pub(super) fn is_on_fill_handle(&self, x: f64, y: f64, scroll: (f64, f64)) -> bool {
        if self.is_full_line_selection(sheet::Axis::Row) || self.is_full_line_selection(sheet::Axis::Col) {
            return false;
        }
        // For merged cells, use the bottom-right corner.
        let CellRange { last_row: row, last_col: col, .. } = self.merges.expand_range(self.selection.range());
        let (left, top) = self.pane_start(Position { row, col });
        if x < left || y < top {
            // Frozen rows or columns cover the cell.
            return false;
        }
        let right = self.cols.offset(col + 1) - self.scroll_offset_for(sheet::Axis::Col, col, scroll.0);
        let bottom = self.rows.offset(row + 1) - self.scroll_offset_for(sheet::Axis::Row, row, scroll.1);
        let (right, bottom) = (right + self.header_width(), bottom + HEADER_HEIGHT);
        (x - right).abs() <= HANDLE_REACH && (y - bottom).abs() <= HANDLE_REACH
    }

    /// Returns the range to fill when the fill handle is dragged to a cell. The range extends in only one
    /// direction.
    pub(super) fn fill_target(&self, to: Position) -> Selection {
        let CellRange { first_row, first_col, last_row, last_col } =
            self.merges.expand_range(self.selection.range());
        let beyond =
            |first: usize, last: usize, at: usize| at.saturating_sub(last).max(first.saturating_sub(at));
        let (down, across) = (beyond(first_row, last_row, to.row), beyond(first_col, last_col, to.col));
        if (down, across) == (0, 0) {
            return self.selection;
        }
        let (first, last) =
            (Position { row: first_row, col: first_col }, Position { row: last_row, col: last_col });
        let target =
            if down >= across { Position { row: to.row, ..last } } else { Position { col: to.col, ..last } };
        Selection {
            active: Position { row: first.row.min(target.row), col: first.col.min(target.col) },
            extent: Position { row: last.row.max(target.row), col: last.col.max(target.col) },
        }
    }

    /// The insertion index for rows or columns dropped at a point.
    pub(super) fn drop_index_at(&self, axis: sheet::Axis, inside: (f64, f64)) -> Option<usize> {
        let pixels = if axis == sheet::Axis::Row { inside.1 } else { inside.0 };
        let lines = self.axis(axis);
        let line = lines.index_at(pixels.max(0.0))?;
        Some(if pixels > lines.offset(line) + lines.size(line) / 2.0 { line + 1 } else { line })
    }
}

impl Grid {
    /// The cell width needed to fit the text, in pixels.
    pub fn width_for(&self, shown: &DisplayCell) -> f64 {
        let context = self.pango_context();
        let layout = self.imp().layouts.borrow_mut().layout(&context, shown, NATURAL).0;
        f64::from(layout.pixel_size().0) + FIT_SPACE
    }

    /// A filter button's bounds in this widget, in pixels: x, y, width, height.
    pub fn button_area(&self, at: Position) -> (f64, f64, f64, f64) {
        let (x, y, width, height) = self.cell_area(at);
        (x + width - BUTTON, y, BUTTON, height)
    }

    /// Shows or hides the fill preview and the drop indicator.
    pub(super) fn preview(&self, filling: Option<Selection>, dropping: Option<(sheet::Axis, usize)>) {
        let marks = self.read(|model| (model.marks.filling, model.marks.dropping));
        if marks != (filling, dropping) {
            let mut model = self.imp().model.borrow_mut();
            (model.marks.filling, model.marks.dropping) = (filling, dropping);
            drop(model);
            self.queue_draw();
        }
    }
}

/// Returns the mouse cursor to show over a handle or button, or `None` elsewhere.
pub(super) fn cursor(grid: &Grid, x: f64, y: f64) -> Option<&'static str> {
    let scroll = grid.imp().scroll();
    grid.read(|model| {
        if model.button_at(x, y, scroll).is_some() || model.group_button_at(x, y, scroll).is_some() {
            Some("pointer")
        } else {
            model.is_on_fill_handle(x, y, scroll).then_some("crosshair")
        }
    })
}
