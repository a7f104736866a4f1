//! Lays out a table as a grid. Each `|` delimiter is widened to fill the free space around it.
//!
//! A text view cannot wrap adjacent cells independently, so only one line of a wrapped cell is displayed as
//! buffer text: the line with the caret, or the first line by default. The remaining lines are hidden and
//! drawn as decorations.

use std::ops::Range;

use gtk::pango;
use relm4::gtk;
use rustidocs_markdown::{Grid, Span, SpanKind};

use super::{StyleRanges, Styler};
use crate::text::decorations::{CellLine, Decoration};
use crate::text::tags::{ROW_PADDING, TagStyle};

/// Space between the content of a cell and its left and right borders, in pixels.
const CELL_PADDING: i32 = 12;
/// Width of an empty column without its padding, in pixels.
const CELL_WIDTH_MIN: i32 = 36;

impl Styler<'_> {
    /// Styles a table as a grid. Falls back to showing the source if the columns do not fit in `width` pixels
    /// even at their minimum widths.
    pub(super) fn grid(&mut self, grid: &Grid, whole: &Range<usize>, width: i32) {
        let widest = |column: usize| {
            let rows = grid.rows.iter().enumerate();
            let cells = rows.filter_map(|(row, cells)| Some((&cells.get(column)?.1, row == 0)));
            let widths =
                cells.flat_map(|(cell, is_header)| self.split_lines(cell).map(move |it| (it, is_header)));
            widths.map(|(line, is_header)| self.width(&line, is_header)).fold(CELL_WIDTH_MIN, i32::max)
        };
        let Some(edges) = fit_columns(&Vec::from_iter((0..grid.aligns.len()).map(widest)), width) else {
            return self.add(TagStyle::Fixed, whole);
        };
        let (pipe_width, line_height) = self.layout("|", []).pixel_size();
        let (space_width, mut read, mut contents) = (self.measure(" ", []), whole.start, Vec::new());
        for (row, cells) in grid.rows.iter().enumerate() {
            let (mut x, mut lowest, mut lowest_real, mut real_lines) = (0, 0, 0, Vec::new());
            for (column, (pipe, content)) in cells.iter().enumerate() {
                let (edges, is_header) = (edges[column]..edges[column + 1], row == 0);
                let available = edges.end - edges.start - 2 * CELL_PADDING;
                let lines = Vec::from_iter(
                    self.split_lines(content).flat_map(|it| self.wrap(&it, is_header, available)),
                );
                let has_caret =
                    |line: &Range<usize>| (line.start..=content.end + 1).contains(&self.carets[0]);
                let real = lines.iter().rposition(has_caret).unwrap_or(0);
                for (index, line) in lines.iter().enumerate() {
                    let (size, y) = (self.width(line, is_header), index as i32 * line_height);
                    let free = (available - size).max(0) as usize;
                    let start = edges.start + CELL_PADDING + grid.aligns[column].left_padding(free) as i32;
                    lowest = lowest.max(y);
                    if index != real {
                        let (chars, layout) =
                            (self.passage.to_char_range(line), self.line_layout(line, is_header));
                        let line =
                            CellLine { chars, edges: edges.clone(), x: start, y: y + ROW_PADDING, layout };
                        self.ornaments.push(Decoration::CellLine(line));
                        continue;
                    }
                    // Pango adds letter spacing on both sides of a character, except at the start of a line.
                    let room = (start - x - pipe_width) * if column == 0 { 2 } else { 1 };
                    self.add(TagStyle::Hidden, &(read..*pipe));
                    self.add(TagStyle::Blank, &(*pipe..pipe + 1));
                    self.add(TagStyle::Spaced(room.max(0)), &(*pipe..pipe + 1));
                    self.add(TagStyle::Hidden, &(pipe + 1..line.start));
                    (x, read, lowest_real) = (start + size, line.end, lowest_real.max(y));
                    // The caret takes its height from the text around it.
                    if self.passage.source[read..].starts_with(' ') {
                        (x, read) = (x + space_width, read + 1);
                    }
                    if y > 0 {
                        self.add(TagStyle::Lowered(y), &(content.start..read));
                    }
                    if is_header {
                        self.add(TagStyle::Bold, line);
                    }
                    real_lines.push(self.passage.to_char_range(line));
                }
            }
            cells
                .iter()
                .for_each(|(pipe, _)| self.add(TagStyle::Row(lowest - lowest_real), &(*pipe..pipe + 1)));
            contents.push(real_lines);
        }
        self.add(TagStyle::Hidden, &(read..whole.end));
        let starts = grid.rows.iter().filter_map(|cells| cells.first());
        let rows = starts.map(|(pipe, _)| self.passage.to_char_offset(*pipe)).collect();
        self.ornaments.push(Decoration::Grid { rows, edges, cells: contents });
    }

    /// Splits a cell's content after each `<br>`.
    fn split_lines(&self, &Range { mut start, end }: &Range<usize>) -> impl Iterator<Item = Range<usize>> {
        let [first, last] = [start, end].map(|at| self.spans.partition_point(|it| it.range.start < at));
        let breaks = self.spans[first..last].iter().filter(|it| it.kind == SpanKind::LineBreak);
        let ends = breaks.map(|it| it.range.end).filter(move |at| *at < end).chain([end]);
        ends.map(move |end| std::mem::replace(&mut start, end)..end)
    }

    /// Splits a cell's content into lines of at most `width` pixels.
    fn wrap(&self, content: &Range<usize>, is_header: bool, width: i32) -> Vec<Range<usize>> {
        if self.width(content, is_header) <= width {
            return vec![content.clone()];
        }
        let text = &self.passage.source[content.clone()];
        let layout = self.layout(text, self.styles_of(content, is_header));
        layout.set_wrap(pango::WrapMode::WordChar);
        layout.set_width(width * pango::SCALE);
        let range = |line: &pango::LayoutLine| {
            let start = line.start_index() as usize;
            let length =
                text.get(start..start + line.length() as usize).map(|it| it.trim_end_matches(' ').len())?;
            Some(content.start + start..content.start + start + length)
        };
        let mut lines = Vec::from_iter(layout.lines_readonly().iter().filter_map(range));
        // Spaces before the caret stay visible.
        lines.iter_mut().rev().take(1).for_each(|last| last.end = content.end);
        lines
    }

    /// Lays out a custom-drawn line, highlighting any selected text in it.
    fn line_layout(&self, line: &Range<usize>, is_header: bool) -> pango::Layout {
        let [one, other] = self.carets.map(|at| at.clamp(line.start, line.end) - line.start);
        let looks = self
            .styles_of(line, is_header)
            .into_iter()
            .chain([(TagStyle::Shaded, one.min(other)..one.max(other))]);
        self.layout(&self.passage.source[line.clone()], looks)
    }

    fn width(&self, text: &Range<usize>, is_header: bool) -> i32 {
        // Delimiters are revealed at the caret, so the width does not depend on the source text alone.
        let key = (self.passage.source[text.clone()].to_owned(), self.styles_of(text, is_header));
        let mut widths = self.preview.widths.borrow_mut();
        *widths.entry(key).or_insert_with_key(|(text, looks)| self.measure(text, looks.clone()))
    }

    /// Returns the formatting for part of a row, with byte offsets relative to the start of that part.
    fn styles_of(&self, text: &Range<usize>, is_header: bool) -> StyleRanges {
        let row = self.passage.source[..text.start].rfind('\n').map_or(0, |end| end + 1);
        let in_row = &self.spans[self.spans.partition_point(|it| it.range.start <= row)..];
        let overlapping =
            in_row.iter().take_while(|it| it.range.start < text.end).filter(|it| it.range.end > text.start);
        let looks = overlapping.flat_map(|Span { range, kind }| {
            TagStyle::for_kind(kind)
                .iter()
                .map(|look| (*look, range.start.saturating_sub(text.start)..range.end - text.start))
        });
        looks.chain(is_header.then_some((TagStyle::Bold, 0..text.len()))).collect()
    }
}

/// Computes the column boundaries for the given content widths. The widest columns are narrowed to fit.
fn fit_columns(contents: &[i32], width: i32) -> Option<Vec<i32>> {
    let widths = |limit: i32| contents.iter().map(move |content| limit.min(*content) + 2 * CELL_PADDING);
    let limit = (CELL_WIDTH_MIN..width).rev().find(|limit| widths(*limit).sum::<i32>() <= width)?;
    let mut edges = vec![0];
    widths(limit).for_each(|width| edges.push(edges[edges.len() - 1] + width));
    Some(edges)
}
