//! Cell overlays: notes, the drop-down arrow, and highlights for the references in the formula being edited.

use std::ops::Range;

use relm4::gtk::prelude::*;
use relm4::gtk::{gdk, gsk, pango};
use rustidocs_sheet as sheet;

use super::{GridFrame, HEADER_HEIGHT, blend, rectangle};
use crate::sheet::colors;
use crate::sheet::grid::model::ARROW_WIDTH;
use crate::sheet::selection::{Position, Selection};
use crate::ui::widgets::draw_layout;

/// Size of the note indicator in a cell's corner, in pixels.
const CORNER: f64 = 7.0;
/// Color of the comment indicator.
const COMMENTED: gdk::RGBA = gdk::RGBA::new(0.9, 0.65, 0.04, 1.0);
/// A note's maximum text width, and its padding, in pixels.
const NOTE_WIDTH: i32 = 260;
const NOTE_PADDING: f64 = 8.0;

impl GridFrame<'_> {
    /// Highlights referenced cells in the same colors as in the formula text.
    pub(super) fn draw_references(&self) {
        for (cells, number) in &self.model.referred {
            let color = colors::reference_color(self.widget, *number);
            let (x, y, width, height) = self.selection_rect(cells);
            self.fill(&color.with_alpha(0.10), x, y, width, height);
            self.outline(&color, (x - 1.0, y - 1.0, width + 1.0, height + 1.0), 2.0);
        }
    }

    /// Marks cells with notes or comments, and draws the drop-down arrow.
    pub(super) fn draw_indicators(&self, rows: &Range<usize>, cols: &Range<usize>) {
        if self.model.choosable {
            self.draw_dropdown_arrow(self.model.selection.active);
        }
        let merges = self.merges(rows, cols);
        let start = |row: usize| Position { row, col: 0 };
        let seen = start(rows.start)..start(rows.end.max(rows.start));
        let notes = self.model.notes.range(seen.clone()).map(|(at, _)| (at, true));
        for (at, is_note) in notes.chain(self.model.commented.range(seen).map(|at| (at, false))) {
            let merged = merges.iter().find(|range| range.contains((at.row, at.col)));
            let (x, y, width, height) =
                self.range_rect(merged.copied().unwrap_or(sheet::CellRange::cell(*at)));
            if width <= 0.0 || height <= 0.0 {
                // A hidden cell's indicator would overlap its neighbor.
                continue;
            }
            for line in 0..CORNER as usize {
                let line = line as f64;
                if is_note {
                    let left = x + width - 1.0 - CORNER + line;
                    self.fill(&self.colors.error, left, y + line, CORNER - line, 1.0);
                } else {
                    self.fill(&COMMENTED, x + 1.0, y + 1.0 + line, CORNER - line, 1.0);
                }
            }
        }
    }

    /// Shows the note of the active or hovered cell. `scroll` is the scroll position of the unfrozen cells.
    pub(super) fn draw_open_note(&mut self, scroll: (f64, f64)) {
        let hovered = self.model.hovered.filter(|at| self.model.notes.contains_key(at));
        let shown = hovered.unwrap_or(self.model.selection.active);
        self.scroll = (
            self.model.scroll_offset_for(sheet::Axis::Col, shown.col, scroll.0),
            self.model.scroll_offset_for(sheet::Axis::Row, shown.row, scroll.1),
        );
        let Some(text) = self.model.notes.get(&shown) else { return };
        let ((left, top), (x, y, width, height)) =
            (self.model.pane_start(shown), self.selection_rect(&Selection::cell(shown)));
        if x + width > left && y + height > top && x < self.width && y < self.height {
            self.draw_note(shown, text);
        }
    }

    fn draw_note(&self, at: Position, text: &str) {
        let layout = pango::Layout::new(&self.context);
        layout.set_text(text);
        layout.set_wrap(pango::WrapMode::WordChar);
        layout.set_width(NOTE_WIDTH * pango::SCALE);
        let (text_width, text_height) = layout.pixel_size();
        let width = f64::from(text_width) + 2.0 * NOTE_PADDING;
        let height = f64::from(text_height) + 2.0 * NOTE_PADDING;
        let (left, top, cell_width, _) = self.selection_rect(&Selection::cell(at));
        // The note goes to the right of its cell, or to the left if there is no room.
        let right = left + cell_width + 4.0;
        let x = if right + width <= self.width { right } else { (left - width - 4.0).max(0.0) };
        let y = top.min(self.height - height - 4.0).max(HEADER_HEIGHT);
        let card = gsk::RoundedRect::from_rect(rectangle(x, y, width, height), 6.0);
        self.snapshot.append_outset_shadow(&card, &self.colors.text.with_alpha(0.3), 0.0, 1.0, 1.0, 5.0);
        self.snapshot.push_rounded_clip(&card);
        self.fill(&blend(&self.colors.base, &self.colors.text, 0.06), x, y, width, height);
        let (left, top) = (x + NOTE_PADDING, y + NOTE_PADDING);
        draw_layout(self.snapshot, &layout, &self.colors.text, left as f32, top as f32);
        self.snapshot.pop();
    }

    /// Draws the drop-down arrow at the right of the active cell.
    fn draw_dropdown_arrow(&self, active: Position) {
        let (x, y, width, height) = self.selection_rect(&Selection::cell(active));
        if height <= 0.0 {
            return;
        }
        let left = x + width - ARROW_WIDTH;
        self.fill(&self.colors.header, left, y + 1.0, ARROW_WIDTH - 2.0, height - 3.0);
        let (middle, top) = (left + (ARROW_WIDTH - 2.0) / 2.0, (y + height / 2.0 - 3.0).floor());
        for line in 0..5 {
            let half = 5.0 - f64::from(line);
            self.fill(&self.colors.text, middle - half, top + f64::from(line), 2.0 * half, 1.0);
        }
    }
}
