//! Merged cells and cell borders.

use std::ops::Range;

use relm4::gtk::gdk;
use rustidocs_sheet::CellRange;

use super::draw::{GridFrame, text_color};
use super::model::BorderLine;
use crate::sheet::selection::Position;
use crate::sheet::strokes::stroke;

impl GridFrame<'_> {
    /// Draws merged cells over the gridlines and cells they cover.
    pub(super) fn draw_merged_cells(&mut self, rows: &Range<usize>, cols: &Range<usize>) {
        let model = self.model;
        for range in self.merges(rows, cols) {
            let (x, y, width, height) = self.range_rect(range);
            let shown = model.cells.get(&Position { row: range.first_row, col: range.first_col });
            let color = shown.and_then(|shown| self.colors.fill(shown)).unwrap_or(self.colors.base);
            let line = if shown.is_some_and(|shown| shown.fill.is_some()) { 0.0 } else { 1.0 };
            self.fill(&color, x, y, width - line, height - line);
            if let Some(shown) = shown {
                let (x, y) = (self.x(range.first_col), self.y(range.first_row));
                let (width, height) = (self.x(range.last_col + 1) - x, self.y(range.last_row + 1) - y);
                self.data_bar(shown, (x, y, width, height));
                self.draw_text(shown, &text_color(shown, self.colors), (x, y, width, height));
            }
        }
    }

    /// Draws cell borders.
    pub(super) fn draw_borders(&self, rows: &Range<usize>, cols: &Range<usize>) {
        let merges = self.merges(rows, cols);
        let first = |range: &CellRange| Position { row: range.first_row, col: range.first_col };
        let seen = self.model.rows.unhidden_indexes(rows.clone());
        let single = seen.flat_map(|row| cols.clone().map(move |col| Position { row, col }));
        let single = single
            .map(CellRange::cell)
            .filter(|cell| !merges.iter().any(|range| first(range) == first(cell)));
        for range in single.chain(merges.iter().copied()) {
            let Some(shown) = self.model.cells.get(&first(&range)) else { continue };
            if shown.borders == [None; 4] {
                continue;
            }
            let (x, y, width, height) = self.range_rect(range);
            let [top, right, bottom, left] = shown
                .borders
                .map(|border| border.map(|(line, color)| (line, color.unwrap_or(self.colors.text))));
            // Each border sits on the gridline between two cells.
            let across = |at: f64, border: Option<(BorderLine, gdk::RGBA)>| {
                if let Some((line, color)) = border {
                    stroke(line, (x - 1.0, x + width), |from, to, before, thick| {
                        self.fill(&color, from, at - 1.0 - before, to - from, thick);
                    });
                }
            };
            let down = |at: f64, border: Option<(BorderLine, gdk::RGBA)>| {
                if let Some((line, color)) = border {
                    stroke(line, (y - 1.0, y + height), |from, to, before, thick| {
                        self.fill(&color, at - 1.0 - before, from, thick, to - from);
                    });
                }
            };
            across(y, top);
            across(y + height, bottom);
            down(x, left);
            down(x + width, right);
        }
    }

    /// Returns the merged ranges in the given rows and columns.
    pub(super) fn merges(&self, rows: &Range<usize>, cols: &Range<usize>) -> Vec<CellRange> {
        let (Some(last_row), Some(last_col)) = (rows.end.checked_sub(1), cols.end.checked_sub(1)) else {
            return Vec::new();
        };
        let seen = CellRange { first_row: rows.start, first_col: cols.start, last_row, last_col };
        self.model.merges.overlapping(seen).collect()
    }
}
