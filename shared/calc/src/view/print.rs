//! Print layout for a sheet and its charts, shared by the desktop and web apps.

use std::sync::Arc;

use rustidocs_sheet::properties::PageSetup;
use rustidocs_sheet::style::{Align, BorderLine, rgb};
use rustidocs_sheet::{Axis, CellRange, EditError, Position, Sheet, Workbook};
use shared::limits::{PRINTED_PAGES_MAX, PRINTED_PICTURES_BYTES_MAX};

use super::draw_ops::{self, DrawOp, Rectangle};
use super::rendered::RenderedCell;
use crate::Values;

/// Points per sheet pixel. Makes the default row 15 points high, as in other spreadsheets.
const POINTS: f64 = 15.0 / 26.0;

/// The minimum automatic scale. By default, a sheet is shrunk to fit the page width unless that would require
/// a smaller scale.
const SHRINK_MAX: f64 = 0.6;

/// Maximum number of rows or columns to measure. Any more would exceed the page limit.
const LINES_MAX: usize = 100 * PRINTED_PAGES_MAX;

/// One page.
#[derive(Debug, Clone, PartialEq)]
pub struct PrintedPage {
    /// Paper width and height in points.
    pub paper: [f64; 2],
    /// The printable area in points. Content is clipped to it.
    pub frame: Rectangle,
    /// Points per content pixel.
    pub scale: f64,
    /// The content, relative to the frame's corner.
    pub marks: Vec<DrawOp>,
}

impl PrintedPage {
    /// Renders the page as SVG.
    pub fn svg(&self) -> String {
        let ([width, height], [x, y, across, down]) = (self.paper, self.frame);
        format!(
            r#"<svg xmlns="http://www.w3.org/2000/svg" width="{width}pt" height="{height}pt" viewBox="0 0 {width} {height}"><svg x="{x}" y="{y}" width="{across}" height="{down}"><g transform="scale({})">{}</g></svg></svg>"#,
            self.scale,
            draw_ops::svg(&self.marks)
        )
    }
}

/// A printed row or column.
#[derive(Clone, Copy)]
struct Line {
    at: usize,
    /// The offset from the first printed row or column, and the size, in pixels.
    start: f64,
    size: f64,
}

impl Values {
    /// Splits a sheet into pages, ordered from top to bottom and then from left to right.
    ///
    /// # Errors
    ///
    /// Returns [`EditError::TooLarge`] if there are too many pages or their images are too large.
    pub fn paginate(&self, workbook: &Workbook, sheet: &Sheet) -> Result<Vec<PrintedPage>, EditError> {
        let (setup, range) = (sheet.properties().page, self.print_area(workbook, sheet));
        EditError::check_limit(range.rows(), LINES_MAX)?;
        let rows = visible_lines(sheet, Axis::Row, range.first_row, range.last_row);
        let cols = visible_lines(sheet, Axis::Col, range.first_col, range.last_col);
        let paper = paper_size(setup);
        let [left, right, top, bottom] =
            setup.margins.unwrap_or([0.7, 0.7, 0.75, 0.75]).map(|inches| inches.clamp(0.2, 2.0) * 72.0);
        let room = [paper[0] - left - right, paper[1] - top - bottom];
        let share = |pages: u16, room: f64, lines: &[Line]| {
            if pages == 0 { 1.0 } else { f64::from(pages) * room / (POINTS * (length(lines) + 1.0)) }
        };
        let scale = POINTS
            * match (setup.fit, setup.scale) {
                (Some([across, down]), _) => {
                    share(across, room[0], &cols).min(share(down, room[1], &rows)).clamp(0.1, 1.0)
                }
                (None, Some(percent)) => f64::from(percent.clamp(10, 400)) / 100.0,
                (None, None) => Some(share(1, room[0], &cols).min(1.0))
                    .filter(|share| *share >= SHRINK_MAX)
                    .unwrap_or(1.0),
            };
        let titles =
            workbook.range_by_name_prefix(sheet, "Print_Titles").filter(|titles| titles.rows() <= 20);
        let titles = titles
            .map(|it| visible_lines(sheet, Axis::Row, it.first_row, it.last_row))
            .filter(|it| length(it) * scale < room[1] / 2.0)
            .unwrap_or_default();
        let (downs, acrosses) =
            (split(&rows, room[1] / scale - length(&titles)), split(&cols, room[0] / scale));
        EditError::check_limit(downs.len() * acrosses.len(), PRINTED_PAGES_MAX)?;
        let (pictures, mut bytes, mut pages) = (self.chart_images(workbook, sheet, range), 0, Vec::new());
        for (cols, rows) in acrosses.iter().flat_map(|cols| downs.iter().map(move |rows| (cols, rows))) {
            let titles =
                if titles.last().is_some_and(|last| last.at < rows[0].at) { &titles[..] } else { &[] };
            let mut marks = self.draw_cells(sheet, titles, cols, 0.0);
            marks.extend(self.draw_cells(sheet, rows, cols, length(titles)));
            for ([x, y, width, height], svg) in &pictures {
                let (x, y) = (x - cols[0].start, y - rows[0].start);
                if x < length(cols) && x + width > 0.0 && y < length(rows) && y + height > 0.0 {
                    marks.push(DrawOp::Picture([x, y + length(titles), *width, *height], svg.clone()));
                    bytes += svg.len();
                }
            }
            let frame =
                [left, top, (length(cols) + 1.0) * scale, (length(titles) + length(rows) + 1.0) * scale];
            pages.push(PrintedPage { paper, frame, scale, marks });
        }
        if bytes > PRINTED_PICTURES_BYTES_MAX { Err(EditError::TooLarge) } else { Ok(pages) }
    }

    /// Returns the range to print: `Print_Area` if it is defined, or otherwise a range that covers all
    /// content and charts.
    fn print_area(&self, workbook: &Workbook, sheet: &Sheet) -> CellRange {
        let used = self.used_extent(sheet);
        let mut last = Position { row: used.row.saturating_sub(1), col: used.col.saturating_sub(1) };
        let reach = |axis, first: usize, pixels: u32| {
            let near = visible_lines(sheet, axis, first, first + 400);
            near.iter().find(|line| line.start + line.size >= f64::from(pixels)).map_or(first, |line| line.at)
        };
        for (_, chart) in sheet.charts() {
            let at = chart.anchor_position(sheet);
            last.row = last.row.max(reach(Axis::Row, at.row, chart.offset[1] + chart.size[1]));
            last.col = last.col.max(reach(Axis::Col, at.col, chart.offset[0] + chart.size[0]));
        }
        let all = sheet
            .merges()
            .filter(|merged| merged.cell_count() < LINES_MAX)
            .fold(CellRange::between(Position::default(), last), |all, merged| all.bounding_union(&merged));
        let cut = |own: usize, axis: Axis, last: usize| if own + 1 == axis.count() { last } else { own };
        workbook.range_by_name_prefix(sheet, "Print_Area").map_or(all, |area| CellRange {
            last_row: cut(area.last_row, Axis::Row, all.last_row).max(area.first_row),
            last_col: cut(area.last_col, Axis::Col, all.last_col).max(area.first_col),
            ..area
        })
    }

    /// Renders the charts that start in a range, with positions relative to its corner.
    fn chart_images(
        &self,
        workbook: &Workbook,
        sheet: &Sheet,
        range: CellRange,
    ) -> Vec<(Rectangle, Arc<str>)> {
        let picture = |(_, chart): (&str, &rustidocs_sheet::Chart)| {
            let at = Some(chart.anchor_position(sheet)).filter(|at| range.contains((at.row, at.col)))?;
            let before = |axis, first, own: usize| {
                own.checked_sub(1).map_or(0.0, |last| length(&visible_lines(sheet, axis, first, last)))
            };
            let ([across, down], [width, height]) = (chart.offset.map(f64::from), chart.size.map(f64::from));
            let place = [
                before(Axis::Col, range.first_col, at.col) + across,
                before(Axis::Row, range.first_row, at.row) + down,
                width,
                height,
            ];
            Some((place, self.plot(workbook, sheet, chart).ok()?.svg(false).ok()?.into()))
        };
        sheet.charts().filter_map(picture).collect()
    }

    /// Draws a block of cells whose first row is `top` pixels below the top of the frame.
    fn draw_cells(&self, sheet: &Sheet, rows: &[Line], cols: &[Line], top: f64) -> Vec<DrawOp> {
        let (mut fills, mut borders, mut texts) = (Vec::new(), Vec::new(), Vec::new());
        for row in rows {
            let cells: Vec<Option<RenderedCell>> =
                cols.iter().map(|col| self.render(sheet, sheet.key_at(row.at, col.at)?)).collect();
            for (place, (col, cell)) in cols.iter().zip(&cells).enumerate() {
                let Some(cell) = cell else { continue };
                let merged = sheet.merged_ranges().at(Position { row: row.at, col: col.at });
                let size = |axis, first, last: usize| {
                    length(&visible_lines(sheet, axis, first, last.min(first + LINES_MAX)))
                };
                let (width, height) = merged.map_or((col.size, row.size), |it| {
                    (size(Axis::Col, it.first_col, it.last_col), size(Axis::Row, it.first_row, it.last_row))
                });
                let (x, y) = (col.start - cols[0].start, row.start - rows[0].start + top);
                if let Some(color) = cell.fill.as_deref().and_then(rgb) {
                    fills.push(DrawOp::Fill([x, y, width + 0.5, height + 0.5], color));
                }
                if let Some(bar) = &cell.bar {
                    let area = [x + bar.from * width, y + 2.0, (bar.to - bar.from) * width, height - 4.0];
                    fills.extend(rgb(&bar.color).map(|color| DrawOp::Fill(area, color)));
                }
                borders.extend(draw_borders(cell, [x, y, width, height]));
                if cell.text.is_empty() {
                    continue;
                }
                let runs = cell.number.is_none() && !cell.wrap && merged.is_none();
                let free_width = |at: usize, blocking: Align| {
                    let is_free = cells[at].as_ref().is_none_or(|cell| cell.text.is_empty());
                    (runs && cell.align != blocking && is_free).then_some(cols[at].size)
                };
                let before: f64 = (0..place).rev().map_while(|at| free_width(at, Align::Left)).sum();
                let after: f64 = (place + 1..cols.len()).map_while(|at| free_width(at, Align::Right)).sum();
                let clip = [x - before, y, before + width + after, height];
                texts.extend(draw_ops::lay_out_text(cell, [x, y, width, height], clip));
            }
        }
        [fills, borders, texts].concat()
    }
}

/// Returns the borders of a cell.
fn draw_borders(cell: &RenderedCell, [x, y, width, height]: Rectangle) -> impl Iterator<Item = DrawOp> {
    let all = [&cell.borders.top, &cell.borders.bottom, &cell.borders.left, &cell.borders.right];
    all.into_iter().enumerate().filter_map(move |(side, border)| {
        let border = border.as_ref()?;
        let thick = match border.line {
            BorderLine::Thin => 1.0,
            BorderLine::Dashed | BorderLine::Dotted => 0.6,
            BorderLine::Medium | BorderLine::Double => 2.0,
            BorderLine::Thick => 3.0,
        };
        let places = [
            [x, y, width, thick],
            [x, y + height, width + thick, thick],
            [x, y, thick, height],
            [x + width, y, thick, height],
        ];
        Some(DrawOp::Fill(places[side], border.color.as_deref().and_then(rgb).unwrap_or_default()))
    })
}

/// Returns the visible rows or columns between two positions.
fn visible_lines(sheet: &Sheet, axis: Axis, first: usize, last: usize) -> Vec<Line> {
    let (all, mut start) = (sheet.dimension(axis), 0.0);
    let line = |at| {
        let line = all.at(at).filter(|line| all.is_visible(*line))?;
        let size = all.attributes(line).size.unwrap_or(axis.default_size());
        start += size;
        Some(Line { at, start: start - size, size })
    };
    (first..=last).filter_map(line).collect()
}

fn length(lines: &[Line]) -> f64 {
    lines.first().zip(lines.last()).map_or(0.0, |(first, last)| last.start + last.size - first.start)
}

/// Splits rows or columns into non-empty groups that each fit within the given length.
fn split(mut lines: &[Line], room: f64) -> Vec<&[Line]> {
    let mut runs = Vec::new();
    while let Some(first) = lines.first() {
        let (run, rest) =
            lines.split_at(lines.partition_point(|line| line.start + line.size - first.start <= room).max(1));
        runs.push(run);
        lines = rest;
    }
    runs
}

/// Returns the paper width and height in points.
fn paper_size(setup: PageSetup) -> [f64; 2] {
    let [short, long] = match setup.paper {
        1 => [612.0, 792.0],
        3 => [792.0, 1224.0],
        5 => [612.0, 1008.0],
        8 => [842.0, 1191.0],
        11 => [420.0, 595.0],
        _ => [595.0, 842.0],
    };
    if setup.landscape { [long, short] } else { [short, long] }
}
