//! Marks and handles for rows, columns and filling: frozen lines, buttons of a filter, the small square that
//! fills cells, and the place to which dragged lines go.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use relm4::gtk::gdk::{Key, ModifierType};
use relm4::gtk::prelude::*;
use relm4::gtk::subclass::prelude::*;
use rustidocs_sheet as sheet;
use rustidocs_sheet::CellRange;
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::grid::outline::Group;

use super::hit::{Part, part_at};
use super::layouts::NATURAL;
use super::model::{HEADER_HEIGHT, Model, Shown};
use super::{Grid, GridEvent};
use crate::sheet::selection::{Position, Selection};

/// Largest distance from the middle of the fill handle at which it is hit, pixels.
const HANDLE_REACH: f64 = 6.0;
/// Width and height of a filter button, pixels.
pub(super) const BUTTON: f64 = 18.0;
/// Width of one level of groups beside the row headers, pixels.
pub(super) const LEVEL_WIDTH: f64 = 15.0;
/// Space at both sides of a text in a cell that fits it, pixels.
const FIT_SPACE: f64 = 12.0;

/// What the grid marks.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Marks {
    /// Numbers of frozen rows and columns.
    pub frozen: Position,
    /// The filter that the person sees.
    pub filter: Option<FilterMark>,
    /// The groups of rows and of columns that are not inside a collapsed one.
    pub(super) groups: [Vec<Group>; 2],
    /// Greatest level of a group of rows.
    pub(super) row_levels: usize,
    /// Numbers of frozen rows and columns that have room in the window.
    pub(super) fixed: Position,
    /// The cells that the fill handle was dragged to.
    pub(super) filling: Option<Selection>,
    /// The line before which the dragged lines go.
    pub(super) dropping: Option<(sheet::Axis, usize)>,
}

/// The header row of a filter. Its cells have buttons.
#[derive(Debug, Clone, PartialEq)]
pub struct FilterMark {
    /// Its row.
    pub row: usize,
    /// Its columns.
    pub cols: RangeInclusive<usize>,
    /// The columns with a condition.
    pub set: BTreeSet<usize>,
}

impl Marks {
    /// Sets the groups of rows and of columns.
    pub fn set_groups(&mut self, groups: [Vec<Group>; 2]) {
        self.row_levels = groups[0].iter().map(|group| group.level).max().unwrap_or(0);
        self.groups = groups;
    }

    /// Width of the groups beside the numbers of the rows, pixels.
    pub(super) fn groups_width(&self) -> f64 {
        self.row_levels as f64 * LEVEL_WIDTH
    }
}

/// Actions on rows and columns, and on the cells in them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DimensionEvent {
    /// Continues the selected cells up to the corner of this selection.
    FillTo {
        /// The selected cells together with those that are filled.
        into: Selection,
        /// True if the cells are only copied.
        copies: bool,
    },
    /// Continues the selected cells down, as far as the column beside them goes.
    FillDown,
    /// Copies the first selected row or column into the others.
    Copy(sheet::Axis),
    /// Moves the selected lines before this one.
    MoveTo(sheet::Axis, usize),
    /// Moves the selected lines by one.
    Step {
        /// Rows or columns.
        axis: sheet::Axis,
        /// True for down and right.
        forward: bool,
    },
    /// Groups the selected lines if true, else takes them out of a group.
    Group(bool),
    /// Collapses a group if true, else expands it. Without lines, it is the group of the selected ones.
    Collapse(Option<DimensionRange>, bool),
    /// Fits the size of a line to its content.
    Fit(Part),
    /// Starts or ends a filter.
    Filter,
    /// Opens the conditions of a column.
    OpenFilter(usize),
}

/// The meaning of a key. `None` if it is not for lines.
pub(super) fn key(grid: &Grid, key: Key, modifiers: ModifierType) -> Option<GridEvent> {
    let is_held = |modifier| modifiers.contains(modifier);
    let (alt, control, shift) = (
        is_held(ModifierType::ALT_MASK),
        is_held(ModifierType::CONTROL_MASK),
        is_held(ModifierType::SHIFT_MASK),
    );
    let step = |axis, forward| Some(GridEvent::Dimension(DimensionEvent::Step { axis, forward }));
    let is_whole = |axis| grid.read(|model| model.is_whole(axis));
    let active = grid.read(|model| model.selection.active);
    match key {
        _ if alt && control => None,
        Key::Left | Key::Right if alt && shift => {
            Some(GridEvent::Dimension(DimensionEvent::Group(key == Key::Right)))
        }
        Key::Up | Key::Down if alt && shift => {
            Some(GridEvent::Dimension(DimensionEvent::Collapse(None, key == Key::Up)))
        }
        // Only whole lines move. In a cell, the same keys open its list, and people also press them where
        // there is none.
        Key::Up | Key::Down if alt && is_whole(sheet::Axis::Row) => step(sheet::Axis::Row, key == Key::Down),
        Key::Left | Key::Right if alt && is_whole(sheet::Axis::Col) => {
            step(sheet::Axis::Col, key == Key::Right)
        }
        Key::Down if alt && grid.read(|model| model.has_button(active)) => {
            Some(GridEvent::Dimension(DimensionEvent::OpenFilter(active.col)))
        }
        Key::Down if alt && grid.read(|model| model.choosable) => Some(GridEvent::Choose),
        Key::l | Key::L if control && shift => Some(GridEvent::Dimension(DimensionEvent::Filter)),
        Key::d | Key::D if control => Some(GridEvent::Dimension(DimensionEvent::Copy(sheet::Axis::Row))),
        Key::r | Key::R if control => Some(GridEvent::Dimension(DimensionEvent::Copy(sheet::Axis::Col))),
        _ => None,
    }
}

/// The part whose menu a key opens: the selected lines, or a cell.
pub(super) fn menu_part(grid: &Grid) -> Part {
    grid.read(|model| {
        let Selection { active, .. } = model.selection;
        match (model.is_whole(sheet::Axis::Row), model.is_whole(sheet::Axis::Col)) {
            (true, false) => Part::Row(active.row),
            (false, true) => Part::Column(active.col),
            _ => Part::Cell(active),
        }
    })
}

impl Model {
    /// Returns true if whole rows or columns are selected.
    pub(super) fn is_whole(&self, axis: sheet::Axis) -> bool {
        let across = if axis == sheet::Axis::Row { self.selection.cols() } else { self.selection.rows() };
        let other = if axis == sheet::Axis::Row { &self.cols } else { &self.rows };
        *across.start() == 0 && across.end() + 1 == other.count()
    }

    /// Returns true if a cell has a filter button.
    pub(super) fn has_button(&self, at: Position) -> bool {
        self.marks.filter.as_ref().is_some_and(|filter| filter.row == at.row && filter.cols.contains(&at.col))
    }

    /// The column whose filter button is at a point.
    pub(super) fn button_at(&self, x: f64, y: f64, scroll: (f64, f64)) -> Option<usize> {
        let Some(Part::Cell(at)) = part_at(self, x, y, scroll) else { return None };
        let right = self.cols.offset(at.col + 1) - self.inside(x, y, scroll).0;
        // A narrow column has no button.
        let is_drawn = self.has_button(at) && self.cols.size(at.col) > BUTTON;
        (is_drawn && right <= BUTTON + 2.0).then_some(at.col)
    }

    /// Returns true if the fill handle is at a point. Whole rows and columns have none.
    pub(super) fn handle_at(&self, x: f64, y: f64, scroll: (f64, f64)) -> bool {
        if self.is_whole(sheet::Axis::Row) || self.is_whole(sheet::Axis::Col) {
            return false;
        }
        // Of merged cells, it is the last corner.
        let CellRange { last_row: row, last_col: col, .. } = self.merges.around(self.selection.range());
        let (left, top) = self.pane_start(Position { row, col });
        if x < left || y < top {
            // Frozen lines hide the cell.
            return false;
        }
        let right = self.cols.offset(col + 1) - self.scroll_of(sheet::Axis::Col, col, scroll.0);
        let bottom = self.rows.offset(row + 1) - self.scroll_of(sheet::Axis::Row, row, scroll.1);
        let (right, bottom) = (right + self.header_width(), bottom + HEADER_HEIGHT);
        (x - right).abs() <= HANDLE_REACH && (y - bottom).abs() <= HANDLE_REACH
    }

    /// The selection that is filled when the handle is dragged to a cell. It grows in one direction.
    pub(super) fn filled_to(&self, to: Position) -> Selection {
        let CellRange { first_row, first_col, last_row, last_col } =
            self.merges.around(self.selection.range());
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

    /// The line before which lines go that are dropped at a point.
    pub(super) fn drop_at(&self, axis: sheet::Axis, inside: (f64, f64)) -> Option<usize> {
        let pixels = if axis == sheet::Axis::Row { inside.1 } else { inside.0 };
        let lines = self.axis(axis);
        let line = lines.line_at(pixels.max(0.0))?;
        Some(if pixels > lines.offset(line) + lines.size(line) / 2.0 { line + 1 } else { line })
    }
}

impl Grid {
    /// Width of a cell in which a text fits, pixels.
    pub fn width_for(&self, shown: &Shown) -> f64 {
        let context = self.pango_context();
        let layout = self.imp().layouts.borrow_mut().layout(&context, shown, NATURAL).0;
        f64::from(layout.pixel_size().0) + FIT_SPACE
    }

    /// The place of a filter button in this widget, pixels: x, y, width, height.
    pub fn button_area(&self, at: Position) -> (f64, f64, f64, f64) {
        let (x, y, width, height) = self.cell_area(at);
        (x + width - BUTTON, y, BUTTON, height)
    }

    /// Shows or hides the frame of the cells that will be filled, and the line to which others will move.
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

/// The cursor over a handle or button. `None` if there is none.
pub(super) fn cursor(grid: &Grid, x: f64, y: f64) -> Option<&'static str> {
    let scroll = grid.imp().scroll();
    grid.read(|model| {
        if model.button_at(x, y, scroll).is_some() || model.group_button_at(x, y, scroll).is_some() {
            Some("pointer")
        } else {
            model.handle_at(x, y, scroll).then_some("crosshair")
        }
    })
}
