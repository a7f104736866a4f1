//! Frozen rows and columns. They stay in view, splitting the grid into up to four panes, only one of which
//! scrolls in both directions.

use std::ops::Range;

use rustidocs_sheet as sheet;

use super::model::{HEADER_HEIGHT, Model};
use crate::sheet::axis::Axis;
use crate::sheet::selection::Position;

/// Maximum fraction of the grid that frozen rows or columns can occupy. If they need more space, they scroll
/// with the rest of the sheet.
const FROZEN_SHARE_MAX: f64 = 0.75;

/// A contiguous range of visible rows or columns that are either all frozen or all scrollable.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Pane {
    pub(super) lines: Range<usize>,
    /// Scroll position in pixels.
    pub(super) scroll: f64,
    /// Start of the pane in the widget, in pixels.
    pub(super) start: f64,
    /// Length of the pane, in pixels.
    pub(super) length: f64,
}

impl Model {
    /// Returns the layout of the row or column axis.
    pub(crate) fn axis(&self, axis: sheet::Axis) -> &Axis {
        if axis == sheet::Axis::Row { &self.rows } else { &self.cols }
    }

    /// Determines whether the frozen rows and columns fit in a cell area of this size, in pixels.
    pub(super) fn fit_frozen(&mut self, (width, height): (f64, f64)) {
        let Position { row, col } = self.marks.frozen;
        let fits = |axis: &Axis, count: usize, room: f64| {
            if axis.offset(count) <= room * FROZEN_SHARE_MAX { count } else { 0 }
        };
        self.marks.fixed = Position { row: fits(&self.rows, row, height), col: fits(&self.cols, col, width) };
    }

    fn frozen_count(&self, axis: sheet::Axis) -> usize {
        if axis == sheet::Axis::Row { self.marks.fixed.row } else { self.marks.fixed.col }
    }

    /// Width of the frozen columns and height of the frozen rows, in pixels.
    pub(super) fn frozen_size(&self) -> (f64, f64) {
        (self.cols.offset(self.marks.fixed.col), self.rows.offset(self.marks.fixed.row))
    }

    /// Returns the top-left visible point (x, y) of the pane that contains a cell, in pixels.
    pub(super) fn pane_start(&self, at: Position) -> (f64, f64) {
        let (fixed, size) = (self.marks.fixed, self.frozen_size());
        let left = if at.col < fixed.col { 0.0 } else { size.0 };
        let top = if at.row < fixed.row { 0.0 } else { size.1 };
        (self.header_width() + left, HEADER_HEIGHT + top)
    }

    /// The scroll position that applies to a row or column.
    pub(super) fn scroll_offset_for(&self, axis: sheet::Axis, line: usize, scroll: f64) -> f64 {
        if line < self.frozen_count(axis) { 0.0 } else { scroll }
    }

    /// Converts a widget point to an (x, y) offset from the first cell, in pixels.
    pub(super) fn to_sheet_coords(&self, x: f64, y: f64, scroll: (f64, f64)) -> (f64, f64) {
        let (x, y) = (x - self.header_width(), y - HEADER_HEIGHT);
        let fixed = self.frozen_size();
        (if x < fixed.0 { x } else { x + scroll.0 }, if y < fixed.1 { y } else { y + scroll.1 })
    }

    /// Returns `line`, or the last frozen row or column if `line` is scrolled out of view behind the frozen
    /// pane.
    pub(super) fn visible_border(&self, axis: sheet::Axis, line: usize, scroll: f64) -> usize {
        let (fixed, lines) = (self.frozen_count(axis), self.axis(axis));
        let is_hidden = fixed > 0 && line >= fixed && lines.offset(line + 1) <= lines.offset(fixed) + scroll;
        if is_hidden { fixed - 1 } else { line }
    }

    /// Returns the range of unfrozen rows or columns that are visible, given the length of the cell area.
    pub(super) fn scrolled_range(&self, axis: sheet::Axis, scroll: f64, room: f64) -> Range<usize> {
        let fixed = self.axis(axis).offset(self.frozen_count(axis));
        self.axis(axis).visible(scroll + fixed, (room - fixed).max(0.0))
    }

    /// Returns the panes along an axis. `start` is the offset of the cell area, and `room` is its length.
    pub(super) fn panes(&self, axis: sheet::Axis, scroll: f64, start: f64, room: f64) -> Vec<Pane> {
        let count = self.frozen_count(axis);
        let fixed = self.axis(axis).offset(count).min(room);
        let lines = self.scrolled_range(axis, scroll, room);
        let mut panes = vec![Pane { lines, scroll, start: start + fixed, length: room - fixed }];
        if count > 0 {
            panes.push(Pane { lines: 0..count, scroll: 0.0, start, length: fixed });
        }
        panes
    }
}

#[cfg(test)]
mod tests {
    use super::super::decorations::Decorations;
    use super::super::hit::{GridPart, part_at};
    use super::*;

    #[test]
    fn frozen_panes_do_not_scroll() {
        let frozen = Position { row: 1, col: 2 };
        let mut model = Model {
            rows: Axis::new(100, 20.0, []),
            cols: Axis::new(30, 50.0, []),
            marks: Decorations { frozen, ..Decorations::default() },
            ..Model::default()
        };
        model.fit_frozen((400.0, 200.0));
        let (left, scroll) = (model.header_width(), (150.0, 400.0));
        let cell = |x: f64, y: f64| match part_at(&model, left + x, HEADER_HEIGHT + y, scroll) {
            Some(GridPart::Cell(Position { row, col })) => (row, col),
            other => panic!("{other:?}"),
        };
        assert_eq!([cell(10.0, 5.0), cell(110.0, 5.0), cell(10.0, 25.0)], [(0, 0), (0, 5), (21, 0)]);
        let border = part_at(&model, left + 102.0, 1.0, scroll);
        assert_eq!(border, Some(GridPart::ColumnBorder(1)), "the visible border is hit");
        assert_eq!(model.scrolled_range(sheet::Axis::Row, scroll.1, 200.0), 21..31);
        let panes = model.panes(sheet::Axis::Col, scroll.0, left, 400.0);
        let seen: Vec<_> = panes.iter().map(|pane| (pane.lines.clone(), pane.start - left)).collect();
        assert_eq!(seen, [(5..12, 100.0), (0..2, 0.0)]);
        model.fit_frozen((120.0, 200.0));
        assert_eq!(model.frozen_size(), (0.0, 20.0), "the window is too narrow");
    }
}
