//! Draws one frame of the grid.

use std::ops::Range;

use relm4::gtk;
use relm4::gtk::prelude::*;
use relm4::gtk::{gdk, graphene};
use rustidocs_calc::view::rendered::SHRINK_MAX;
use rustidocs_sheet as sheet;
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{CellRange, format};

use super::decorations::BUTTON;
use super::layouts::{LayoutCache, NATURAL, header};
use super::model::{Align, DisplayCell, HEADER_HEIGHT, Model, Number, ROW_HEIGHT, VerticalAlign};
use super::panes::Pane;
use crate::sheet::selection::{Position, Selection};
use crate::ui::contrast::{blend, ensure_contrast, text_color_on, themed_fill};
use crate::ui::widgets::draw_layout;

mod groups;
mod overlays;

/// Padding between a cell's border and its text, in pixels.
const PADDING: f64 = 5.0;
/// Maximum number of columns outside a pane to check for text that overflows into the pane.
const RUN_COLS: usize = 20;
/// Length of the dashes and gaps around cut cells, in pixels.
const DASH: f64 = 4.0;
/// Minimum height of a user's name label, in pixels.
const FLAG_HEIGHT: f64 = 16.0;

/// The data for one frame.
pub(super) struct GridFrame<'a> {
    pub(super) widget: &'a gtk::Widget,
    pub(super) context: gtk::pango::Context,
    pub(super) snapshot: &'a gtk::Snapshot,
    pub(super) colors: &'a Colors,
    pub(super) model: &'a Model,
    pub(super) layouts: &'a mut LayoutCache,
    /// Scroll position (x, y) in pixels.
    pub(super) scroll: (f64, f64),
    pub(super) width: f64,
    pub(super) height: f64,
}

/// Theme colors.
pub(super) struct Colors {
    pub(super) base: gdk::RGBA,
    pub(super) text: gdk::RGBA,
    line: gdk::RGBA,
    header: gdk::RGBA,
    header_text: gdk::RGBA,
    accent: gdk::RGBA,
    error: gdk::RGBA,
}

impl Colors {
    /// Returns a cell's background color, adjusted for the theme.
    pub(super) fn fill(&self, cell: &DisplayCell) -> Option<gdk::RGBA> {
        cell.fill.map(|fill| themed_fill(&fill, &self.base))
    }

    pub(super) fn for_widget(widget: &gtk::Widget) -> Colors {
        let style = widget.style_context();
        let named = |name: &str, fallback: (f32, f32, f32)| {
            style
                .lookup_color(name)
                .unwrap_or_else(|| gdk::RGBA::new(fallback.0, fallback.1, fallback.2, 1.0))
        };
        let text = named("view_fg_color", (0.1, 0.1, 0.1));
        let base = named("view_bg_color", (1.0, 1.0, 1.0));
        Colors {
            base,
            text,
            line: blend(&base, &text, 0.14),
            header: blend(&base, &text, 0.055),
            header_text: blend(&base, &text, 0.75),
            accent: named("accent_bg_color", (0.21, 0.52, 0.89)),
            error: named("error_color", (0.75, 0.11, 0.16)),
        }
    }
}

impl GridFrame<'_> {
    /// Draws the cells, selections and headers, in that order.
    pub(super) fn draw(mut self) {
        let left = self.model.header_width();
        self.fill(&self.colors.base, 0.0, 0.0, self.width, self.height);
        let scroll = self.scroll;
        let (inside, down) = ((self.width - left).max(0.0), (self.height - HEADER_HEIGHT).max(0.0));
        let cols = self.model.panes(sheet::Axis::Col, self.scroll.0, left, inside);
        let rows = self.model.panes(sheet::Axis::Row, self.scroll.1, HEADER_HEIGHT, down);
        for (rows, cols) in rows.iter().flat_map(|rows| cols.iter().map(move |cols| (rows, cols))) {
            self.scroll = (cols.scroll, rows.scroll);
            self.snapshot.push_clip(&rectangle(cols.start, rows.start, cols.length, rows.length));
            self.draw_cells(&rows.lines, &cols.lines);
            self.snapshot.pop();
        }
        for (n, pane) in cols.iter().enumerate() {
            self.scroll.0 = pane.scroll;
            self.draw_col_headers(pane);
            if n > 0 {
                self.fill(&self.colors.header_text, pane.start + pane.length - 1.0, 0.0, 1.0, self.height);
            }
        }
        for (n, pane) in rows.iter().enumerate() {
            self.scroll.1 = pane.scroll;
            self.draw_row_headers(pane);
            if n > 0 {
                self.fill(&self.colors.header_text, 0.0, pane.start + pane.length - 1.0, self.width, 1.0);
            }
        }
        self.fill(&self.colors.header, 0.0, 0.0, left, HEADER_HEIGHT);
        self.fill(&self.colors.line, left - 1.0, 0.0, 1.0, self.height);
        self.fill(&self.colors.line, 0.0, HEADER_HEIGHT - 1.0, self.width, 1.0);
        self.draw_peer_names(scroll);
        self.draw_open_note(scroll);
    }

    /// Draws a block of cells and everything that overlays them.
    fn draw_cells(&mut self, rows: &Range<usize>, cols: &Range<usize>) {
        self.fill(&self.colors.base, 0.0, 0.0, self.width, self.height);
        if !self.model.hides_grid {
            self.draw_gridlines(rows, cols);
        }
        self.draw_fills(rows, cols);
        self.draw_cell_texts(rows, cols);
        self.draw_merged_cells(rows, cols);
        self.draw_borders(rows, cols);
        self.draw_filter_buttons(cols);
        self.draw_peers();
        self.draw_selection();
        self.draw_handles();
        self.draw_references();
        if let Some(copied) = &self.model.copied {
            self.draw_dashed_outline(&self.colors.text, copied);
        }
        self.draw_indicators(rows, cols);
    }

    /// Draws the buttons in a filter's header row. Columns with an active condition get a filled button.
    fn draw_filter_buttons(&mut self, cols: &Range<usize>) {
        let model = self.model;
        let Some(filter) = model.marks.filter.as_ref().filter(|filter| model.rows.size(filter.row) > 0.0)
        else {
            return;
        };
        let filtered = filter.cols[0]..=filter.cols[1];
        for col in cols.clone().filter(|col| filtered.contains(col) && model.cols.size(*col) > BUTTON) {
            let (x, y) = (self.x(col) + model.cols.size(col) - BUTTON, self.y(filter.row));
            let height = (model.rows.size(filter.row) - 1.0).min(BUTTON + 4.0);
            let is_set = filter.set.contains(&col);
            let (back, sign) = if is_set {
                (&self.colors.accent, &self.colors.base)
            } else {
                (&self.colors.header, &self.colors.header_text)
            };
            self.fill(back, x, y + 1.0, BUTTON - 2.0, height - 2.0);
            let (layout, text_height) = self.layouts.layout(&self.context, &header("▾", is_set), NATURAL);
            let (across, down) = (f64::from(layout.pixel_size().0), f64::from(text_height));
            let place = (x + (BUTTON - 2.0 - across) / 2.0, y + (height - down) / 2.0);
            draw_layout(self.snapshot, &layout, sign, place.0 as f32, place.1 as f32);
        }
    }

    /// Draws the fill handle, the fill preview, and the drop position for dragged rows or columns.
    fn draw_handles(&self) {
        const SIZE: f64 = 7.0;
        let model = self.model;
        if model.selected_cells() == model.selection
            && !model.is_full_line_selection(sheet::Axis::Row)
            && !model.is_full_line_selection(sheet::Axis::Col)
        {
            let (x, y, width, height) = self.selection_rect(&model.selection);
            let (right, bottom) = (x + width - 5.0, y + height - 5.0);
            self.fill(&self.colors.base, right - 1.0, bottom - 1.0, SIZE + 2.0, SIZE + 2.0);
            self.fill(&self.colors.accent, right, bottom, SIZE, SIZE);
        }
        if let Some(filling) = &model.marks.filling {
            let (x, y, width, height) = self.selection_rect(filling);
            self.outline(&self.colors.accent, (x - 1.0, y - 1.0, width + 1.0, height + 1.0), 1.0);
        }
        match model.marks.dropping {
            Some((sheet::Axis::Row, to)) => {
                self.fill(&self.colors.accent, 0.0, self.y(to) - 2.0, self.width, 3.0)
            }
            Some((sheet::Axis::Col, to)) => {
                self.fill(&self.colors.accent, self.x(to) - 2.0, 0.0, 3.0, self.height)
            }
            None => {}
        }
    }

    pub(super) fn x(&self, col: usize) -> f64 {
        self.model.header_width() + self.model.cols.offset(col) - self.scroll.0
    }

    pub(super) fn y(&self, row: usize) -> f64 {
        HEADER_HEIGHT + self.model.rows.offset(row) - self.scroll.1
    }

    fn draw_fills(&self, rows: &Range<usize>, cols: &Range<usize>) {
        for row in self.model.rows.unhidden_indexes(rows.clone()) {
            for col in cols.clone() {
                let shown = self.model.cells.get(&Position { row, col });
                let (x, width, height) = (self.x(col), self.model.cols.size(col), self.model.rows.size(row));
                if let Some(color) = shown.and_then(|shown| self.colors.fill(shown)) {
                    self.fill(&color, x, self.y(row), width, height);
                }
                if let Some(shown) = shown {
                    self.data_bar(shown, (x, self.y(row), width, height));
                }
            }
        }
    }

    fn draw_cell_texts(&mut self, rows: &Range<usize>, cols: &Range<usize>) {
        let model = self.model;
        let (pane, cols) =
            (cols, &(cols.start.saturating_sub(RUN_COLS)..(cols.end + RUN_COLS).min(model.cols.count())));
        let merges = self.merges(rows, cols);
        let is_merged = |at: Position| merges.iter().any(|range| range.contains((at.row, at.col)));
        for row in model.rows.unhidden_indexes(rows.clone()) {
            let (y, height) = (self.y(row), model.rows.size(row));
            // The nearest text on either side of the pane may overflow into it.
            let has_text = |col: &usize| {
                model.cells.get(&Position { row, col: *col }).is_some_and(|it| !it.text.is_empty())
            };
            let outside = [(cols.start..pane.start).rfind(has_text), (pane.end..cols.end).find(has_text)];
            for col in pane.clone().chain(outside.into_iter().flatten()) {
                let Some(shown) = model.cells.get(&Position { row, col }) else { continue };
                if is_merged(Position { row, col }) {
                    continue;
                }
                // Text overflows into empty neighbors. Numbers do not: `fitted` shortens them.
                let runs = shown.number.is_none() && !shown.wrap && !shown.shrink && !shown.text.is_empty();
                let is_free = |col: &usize| {
                    let at = Position { row, col: *col };
                    runs && model.cells.get(&at).is_none_or(|other| other.text.is_empty()) && !is_merged(at)
                };
                let before = (cols.start..col)
                    .rev()
                    .take_while(|_| shown.align != Align::Left)
                    .take_while(is_free)
                    .count();
                let after = (col + 1..cols.end)
                    .take_while(|_| shown.align != Align::Right)
                    .take_while(is_free)
                    .count();
                let (mut x, mut width) = (self.x(col), model.cols.size(col));
                if before + after > 0 && width > 0.0 {
                    let text = f64::from(self.layouts.layout(&self.context, shown, NATURAL).0.pixel_size().0)
                        + shown.indent;
                    let (left, right) = (x - self.x(col - before), self.x(col + after + 1) - x - width);
                    let lacking = (text + 2.0 * PADDING + 1.0 - width).max(0.0);
                    let (left, right) = match shown.align {
                        Align::Center => {
                            (left.min(right).min(lacking / 2.0), left.min(right).min(lacking / 2.0))
                        }
                        _ => (left.min(lacking), right.min(lacking)),
                    };
                    (x, width) = (x - left, width + left + right);
                    // Gridlines never cross text.
                    let is_bare = |col: &usize| {
                        model.cells.get(&Position { row, col: col - 1 }).is_none_or(|it| it.fill.is_none())
                    };
                    for border in (col - before + 1..=col + after).filter(is_bare).map(|col| self.x(col)) {
                        if x + PADDING < border && border < x + width - PADDING {
                            self.fill(&self.colors.base, border - 1.0, y, 1.0, height - 1.0);
                        }
                    }
                }
                self.draw_text(shown, &text_color(shown, self.colors), (x, y, width, height));
            }
        }
    }

    pub(super) fn draw_text(
        &mut self,
        shown: &DisplayCell,
        color: &gdk::RGBA,
        (x, y, width, height): (f64, f64, f64, f64),
    ) {
        let indent = if shown.align == Align::Center { 0.0 } else { shown.indent.min(width / 2.0) };
        let (x, width) = (if shown.align == Align::Left { x + indent } else { x }, width - indent);
        let padding = if shown.shrink { PADDING.min(width / 8.0) } else { PADDING };
        let room = (width - 2.0 * padding) as i32;
        if room <= 0 || height < 4.0 || shown.text.is_empty() {
            return;
        }
        let (mut layout, mut text_height) = self.layouts.layout(&self.context, shown, room);
        if shown.shrink {
            // Glyph widths are rounded, so the width is not proportional to the font size.
            let mut smaller = DisplayCell { scale: shown.scale.or(Some(1.0)), ..shown.clone() };
            while layout.is_ellipsized() && smaller.scale > Some(0.1) {
                smaller.scale = smaller.scale.map(|scale| scale * 0.95);
                (layout, text_height) = self.layouts.layout(&self.context, &smaller, room);
            }
        } else if let Some(number) = shown.number.filter(|_| layout.is_ellipsized()) {
            let fitted = self.fit_number(shown, number, room);
            (layout, text_height) = self.layouts.layout(&self.context, &fitted, room);
        }
        let text_height = f64::from(text_height);
        let space = ((ROW_HEIGHT - text_height) / 2.0).max(1.0).floor();
        let above = match shown.vertical {
            VerticalAlign::Top => space,
            VerticalAlign::Middle => (height - text_height) / 2.0,
            VerticalAlign::Bottom => height - text_height - space,
        };
        // If the text is too tall, show its first lines.
        let is_cut = shown.wrap && text_height > height;
        let above = if shown.wrap { above.max(0.0) } else { above };
        if is_cut {
            self.snapshot.push_clip(&rectangle(x, y, width, height - 1.0));
        }
        draw_layout(self.snapshot, &layout, color, (x + padding) as f32, (y + above.floor()) as f32);
        if is_cut {
            self.snapshot.pop();
        }
    }

    /// Fits a number that is wider than its cell by dropping decimal places, reducing the font size, or
    /// showing a row of `#`. Numbers are never clipped, because they could be misread.
    fn fit_number(&mut self, shown: &DisplayCell, number: Number, room: i32) -> DisplayCell {
        let natural = self.layouts.layout(&self.context, shown, NATURAL).0.pixel_size().0;
        let letters = shown.text.chars().count() * room as usize / natural.max(1) as usize;
        let shorter = match number {
            Number::Plain(number) => format::fit_to_width(number, letters, &self.model.locale),
            Number::Formatted => None,
        };
        let share = f64::from(room - 2) / f64::from(natural.max(1)) * 0.96;
        if shorter.as_ref().is_none_or(|text| text.contains('E')) && share >= SHRINK_MAX * 0.96 {
            return DisplayCell { scale: Some(shown.scale.unwrap_or(1.0) * share), ..shown.clone() };
        }
        DisplayCell { text: shorter.unwrap_or_else(|| "#".repeat(letters.max(1))).into(), ..shown.clone() }
    }

    fn draw_gridlines(&self, rows: &Range<usize>, cols: &Range<usize>) {
        let (right, bottom) = (self.x(cols.end).min(self.width), self.y(rows.end).min(self.height));
        for col in cols.clone() {
            self.fill(&self.colors.line, self.x(col + 1) - 1.0, 0.0, 1.0, bottom);
        }
        for row in self.model.rows.unhidden_indexes(rows.clone()) {
            self.fill(&self.colors.line, 0.0, self.y(row + 1) - 1.0, right, 1.0);
        }
    }

    /// A selection's rectangle in pixels (x, y, width, height), expanded to cover merged cells.
    fn selection_rect(&self, selection: &Selection) -> (f64, f64, f64, f64) {
        self.range_rect(self.model.merges.expand_range(selection.range()))
    }

    /// A range's rectangle in pixels. Parts far outside the widget are clipped, because a full column exceeds
    /// the renderers' coordinate range.
    pub(super) fn range_rect(&self, range: CellRange) -> (f64, f64, f64, f64) {
        const OUTSIDE: f64 = 8.0;
        let across = |pixels: f64| pixels.clamp(-OUTSIDE, self.width + OUTSIDE);
        let down = |pixels: f64| pixels.clamp(-OUTSIDE, self.height + OUTSIDE);
        let (x, y) = (across(self.x(range.first_col)), down(self.y(range.first_row)));
        let end = (self.x(range.last_col + 1), self.y(range.last_row + 1));
        (x, y, across(end.0) - x, down(end.1) - y)
    }

    fn draw_selection(&self) {
        for other in self.model.extra_ranges() {
            let (x, y, width, height) = self.selection_rect(&other.clamped(self.model.size()));
            self.fill(&self.colors.accent.with_alpha(0.14), x, y, width, height);
            self.outline(&self.colors.accent, (x - 1.0, y - 1.0, width + 1.0, height + 1.0), 1.0);
        }
        let selection = &self.model.selected_cells();
        let (x, y, width, height) = self.selection_rect(selection);
        if !selection.is_single() {
            let (ax, ay, awidth, aheight) =
                self.selection_rect(&Selection::cell(self.model.selection.active));
            let veil = self.colors.accent.with_alpha(0.14);
            // The active cell is not shaded, so fill the four areas above, below, left and right of it.
            self.fill(&veil, x, y, width, ay - y);
            self.fill(&veil, x, ay + aheight, width, y + height - ay - aheight);
            self.fill(&veil, x, ay, ax - x, aheight);
            self.fill(&veil, ax + awidth, ay, x + width - ax - awidth, aheight);
        }
        self.outline(&self.colors.accent, (x - 1.0, y - 1.0, width + 1.0, height + 1.0), 2.0);
    }

    /// Draws the visible part of a dashed outline.
    fn draw_dashed_outline(&self, color: &gdk::RGBA, cells: &Selection) {
        let (x, y, width, height) = self.selection_rect(&cells.clamped(self.model.size()));
        let along = |from: f64, length: f64, seen: f64| {
            let end = (from + length).min(seen);
            std::iter::successors(Some(from.max(0.0)), |at| Some(at + 2.0 * DASH))
                .take_while(move |at| *at < end)
        };
        for at in along(x, width, self.width) {
            self.fill(color, at, y, DASH, 2.0);
            self.fill(color, at, y + height - 3.0, DASH, 2.0);
        }
        for at in along(y, height, self.height) {
            self.fill(color, x, at, 2.0, DASH);
            self.fill(color, x + width - 3.0, at, 2.0, DASH);
        }
    }

    fn draw_peers(&self) {
        let model = self.model;
        for peer in &model.peers {
            let (x, y, width, height) = self.selection_rect(&peer.selection.clamped(model.size()));
            if !peer.selection.is_single() {
                self.fill(&peer.color.with_alpha(0.10), x, y, width, height);
            }
            self.outline(&peer.color, (x - 1.0, y - 1.0, width + 1.0, height + 1.0), 2.0);
        }
    }

    /// Draws each collaborator's name above their selection, overlapping a header or frozen row if necessary.
    fn draw_peer_names(&mut self, scroll: (f64, f64)) {
        let model = self.model;
        for peer in &model.peers {
            let selection = peer.selection.clamped(model.size());
            let first = selection.top_left();
            self.scroll = (
                model.scroll_offset_for(sheet::Axis::Col, first.col, scroll.0),
                model.scroll_offset_for(sheet::Axis::Row, first.row, scroll.1),
            );
            let ((left, top), (x, y, width, height)) =
                (model.pane_start(first), self.selection_rect(&selection));
            let is_visible = x + width > left && y + height > top && x < self.width && y < self.height;
            let is_named = peer.named || model.hovered.is_some_and(|at| selection.contains(at));
            if !is_visible || !is_named {
                continue;
            }
            let name = header(&peer.name, true);
            let (layout, text_height) = self.layouts.layout(&self.context, &name, NATURAL);
            let flag_width = f64::from(layout.pixel_size().0) + 2.0 * PADDING;
            let flag_height = FLAG_HEIGHT.max(f64::from(text_height));
            let (x, top) = (x.max(left), (y.max(top) - flag_height).max(0.0));
            self.fill(&peer.color, x - 1.0, top, flag_width, flag_height);
            let color = text_color_on(&peer.color);
            draw_layout(self.snapshot, &layout, &color, (x - 1.0 + PADDING) as f32, top as f32);
        }
    }

    fn draw_col_headers(&mut self, pane: &Pane) {
        let selected = self.model.merges.expand_range(self.model.selected_cells().range());
        let chosen = blend(&self.colors.header, &self.colors.accent, 0.25);

        self.snapshot.push_clip(&rectangle(pane.start, 0.0, pane.length, HEADER_HEIGHT));
        self.fill(&self.colors.header, pane.start, 0.0, pane.length, HEADER_HEIGHT);
        for col in pane.lines.clone() {
            let (x, width) = (self.x(col), self.model.cols.size(col));
            let inside = (selected.first_col..=selected.last_col).contains(&col);
            if inside {
                self.fill(&chosen, x, 0.0, width, HEADER_HEIGHT);
            }
            self.fill(&self.colors.line, x + width - 1.0, 0.0, 1.0, HEADER_HEIGHT);
            let text = header(&column_name(col), inside);
            self.draw_text(&text, &self.colors.header_text, (x, 0.0, width, HEADER_HEIGHT));
        }
        self.draw_groups(sheet::Axis::Col, pane);
        self.snapshot.pop();
    }

    fn draw_row_headers(&mut self, pane: &Pane) {
        let model = self.model;
        let (left, start) = (model.header_width(), model.marks.groups_width());
        let selected = model.merges.expand_range(model.selected_cells().range());
        let chosen = blend(&self.colors.header, &self.colors.accent, 0.25);
        self.snapshot.push_clip(&rectangle(0.0, pane.start, left, pane.length));
        self.fill(&self.colors.header, 0.0, pane.start, left, pane.length);
        for row in model.rows.unhidden_indexes(pane.lines.clone()) {
            let (y, height) = (self.y(row), model.rows.size(row));
            let inside = (selected.first_row..=selected.last_row).contains(&row);
            if inside {
                self.fill(&chosen, 0.0, y, left, height);
            }
            self.fill(&self.colors.line, 0.0, y + height - 1.0, left, 1.0);
            let text = header(&(row + 1).to_string(), inside);
            self.draw_text(&text, &self.colors.header_text, (start, y, left - start, height));
        }
        self.draw_groups(sheet::Axis::Row, pane);
        self.snapshot.pop();
    }

    /// Draws a conditional format's data bar in its cell's rectangle.
    pub(super) fn data_bar(&self, shown: &DisplayCell, (x, y, width, height): (f64, f64, f64, f64)) {
        if let Some((from, to, color)) = shown.bar {
            let length = (to - from) * width - 1.0;
            self.fill(&color.with_alpha(0.7), x + from * width, y + 2.0, length, height - 5.0);
        }
    }

    pub(super) fn fill(&self, color: &gdk::RGBA, x: f64, y: f64, width: f64, height: f64) {
        if width > 0.0 && height > 0.0 {
            self.snapshot.append_color(color, &rectangle(x, y, width, height));
        }
    }

    fn outline(&self, color: &gdk::RGBA, (x, y, width, height): (f64, f64, f64, f64), line: f64) {
        self.fill(color, x, y, width, line);
        self.fill(color, x, y + height - line, width, line);
        self.fill(color, x, y, line, height);
        self.fill(color, x + width - line, y, line, height);
    }
}

/// Returns a cell's text color. Explicit colors are preserved, as in other apps. They only need adjusting in
/// the dark theme, where the background may differ from what the author chose.
pub(super) fn text_color(shown: &DisplayCell, colors: &Colors) -> gdk::RGBA {
    let chosen = shown.color.as_ref().or(shown.error.then_some(&colors.error));
    let is_light = text_color_on(&colors.base) == gdk::RGBA::BLACK;
    match (chosen, &colors.fill(shown)) {
        (None, None) => colors.text,
        (None, Some(fill)) => text_color_on(fill),
        (Some(color), fill)
            if shown.color.is_some() && (is_light || fill.is_some() && *fill == shown.fill) =>
        {
            *color
        }
        (Some(color), fill) => ensure_contrast(color, fill.as_ref().unwrap_or(&colors.base)),
    }
}

pub(in crate::sheet) fn rectangle(x: f64, y: f64, width: f64, height: f64) -> graphene::Rect {
    graphene::Rect::new(x as f32, y as f32, width as f32, height as f32)
}
