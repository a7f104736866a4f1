//! What a chart shows: names and numbers, read from the cells.

use rustidocs_sheet::address::column_name;
use rustidocs_sheet::{Axis, CellKey, CellRange, Chart, ChartKind, DataLayout, Locale, Position, Sheet};
use shared::limits::{CHART_CELLS_MAX, CHART_SERIES_MAX};

use crate::Values;

/// Longest name of a series or value that is kept, characters. No picture has room for more.
const NAME_CHARS_MAX: usize = 80;

/// What a chart shows. Equal plots have equal pictures.
#[derive(Debug, Clone, PartialEq)]
pub struct Plot {
    /// Kind of the chart.
    pub kind: ChartKind,
    /// The title, or the name of the only series.
    pub title: String,
    /// Width and height, pixels.
    pub size: [u32; 2],
    /// Names of the points of all series.
    pub points: Vec<String>,
    /// Horizontal coordinates of the points. Only a scatter chart has them.
    pub across: Vec<Option<f64>>,
    /// The series with numbers.
    pub series: Vec<Series>,
    /// Number format of `across`.
    pub across_format: Option<String>,
    /// Number format of the values.
    pub format: Option<String>,
    /// Formats of numbers for the person who looks.
    pub locale: Locale,
}

/// A series of values.
#[derive(Debug, Clone, PartialEq)]
pub struct Series {
    /// Its name, or that of its column or row.
    pub name: String,
    /// Position of its colour. It stays the same if other series have no numbers for a while.
    pub color: usize,
    /// A value for each point. `None` if the cell has no number.
    pub values: Vec<Option<f64>>,
}

/// Reasons why there is no picture.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    /// All cells of the chart were deleted.
    #[error("The cells of this chart were deleted. Choose others.")]
    Deleted,
    /// No cell has a number.
    #[error("There are no numbers in these cells.")]
    NoNumbers,
    /// The first column of a scatter chart has no numbers.
    #[error("A scatter chart needs numbers in the first column.")]
    NoCoordinates,
    /// A slice cannot be negative.
    #[error("A pie chart cannot show negative numbers.")]
    Negative,
    /// There are more cells than a chart draws.
    #[error("These are too many cells for a chart.")]
    TooMany,
    /// There are more series or slices than colours.
    #[error("A chart shows at most {CHART_SERIES_MAX} series or slices.")]
    TooManySeries,
    /// The bars would be thinner than a pixel.
    #[error("There is no room for so many bars. Choose a line chart, or make this one larger.")]
    TooNarrow,
    /// The numbers are too large, or too close together.
    #[error("These numbers cannot be drawn on one axis.")]
    Range,
}

impl Unfit {
    /// Word for the reason, by which a browser finds its own sentence.
    pub fn code(self) -> &'static str {
        match self {
            Unfit::Deleted => "deleted",
            Unfit::NoNumbers => "no_numbers",
            Unfit::NoCoordinates => "no_coordinates",
            Unfit::Negative => "negative",
            Unfit::TooMany => "too_many",
            Unfit::TooManySeries => "too_many_series",
            Unfit::TooNarrow => "too_narrow",
            Unfit::Range => "range",
        }
    }
}

impl Values {
    /// Returns what a chart shows, without hidden rows and columns, and without rows that a filter leaves
    /// out.
    ///
    /// # Errors
    ///
    /// [`Unfit::Deleted`] if the cells were deleted, [`Unfit::TooMany`] or [`Unfit::TooManySeries`] if there
    /// are too many. [`Unfit::NoNumbers`] or [`Unfit::NoCoordinates`] if the numbers that the chart needs are
    /// missing.
    pub fn plot(&self, sheet: &Sheet, chart: &Chart) -> Result<Plot, Unfit> {
        let range = self.drawn_range(sheet, chart)?;
        let DataLayout { header_row, header_col, series_in_rows } = chart.layout;
        let shown = |axis: Axis, first: usize, last: usize| -> Vec<usize> {
            let lines = sheet.dimension(axis);
            let is_shown = |at: &usize| lines.at(*at).is_some_and(|line| lines.is_seen(line));
            (first..=last).filter(is_shown).collect()
        };
        let rows = shown(Axis::Row, range.first_row + usize::from(header_row), range.last_row);
        let cols = shown(Axis::Col, range.first_col + usize::from(header_col), range.last_col);
        let top = header_row.then_some(range.first_row);
        let side = header_col.then_some(range.first_col);
        // `names` has the names of the series, and `labels` those of the points.
        let (mut points, lines, names, labels) =
            if series_in_rows { (cols, rows, side, top) } else { (rows, cols, top, side) };
        let cell = |point: usize, line: usize| -> Option<CellKey> {
            if series_in_rows { sheet.key_at(line, point) } else { sheet.key_at(point, line) }
        };
        let number = |point, line| {
            cell(point, line).and_then(|key| self.number(sheet, key)).filter(|number| number.is_finite())
        };
        let text = |key: Option<CellKey>| key.map_or_else(String::new, |key| name(&self.shown(sheet, key)));
        let is_empty = |point: usize| {
            lines.iter().all(|line| number(point, *line).is_none())
                && labels.is_none_or(|labels| text(cell(point, labels)).is_empty())
        };
        while points.last().is_some_and(|last| is_empty(*last)) {
            points.pop();
        }

        let series = lines.iter().enumerate().map(|(color, line)| {
            let values: Vec<Option<f64>> = points.iter().map(|point| number(*point, *line)).collect();
            let given = names.map_or_else(String::new, |names| text(cell(names, *line)));
            let place = if series_in_rows { (line + 1).to_string() } else { column_name(*line) };
            Series { name: if given.is_empty() { place } else { given }, color, values }
        });
        let series = series.filter(|series| series.values.iter().any(Option::is_some));
        let mut series: Vec<Series> = series.take(CHART_SERIES_MAX + 1).collect();
        let is_pie = chart.kind == ChartKind::Pie;
        let is_alone = series.len() == 1;
        if is_pie {
            series.truncate(1);
        }
        let first = series.first().ok_or(Unfit::NoNumbers)?;
        if series.len() > CHART_SERIES_MAX {
            return Err(Unfit::TooManySeries);
        }
        let title = match &chart.title[..] {
            "" if is_alone && names.is_some() || is_pie && !is_alone => first.name.clone(),
            // A pie shows only one of several series, and says which.
            title if is_pie && !is_alone => format!("{title}: {}", first.name),
            title => title.to_owned(),
        };
        let format = |line: usize| {
            let key = points.iter().find(|point| number(**point, line).is_some());
            key.and_then(|point| Some(sheet.shown_format(cell(*point, line)?)?.into_owned()))
        };
        let is_scatter = chart.kind == ChartKind::Scatter;
        let across: Vec<Option<f64>> = match labels {
            _ if !is_scatter => Vec::new(),
            Some(labels) => points.iter().map(|point| number(*point, labels)).collect(),
            None => (1..=points.len()).map(|place| Some(place as f64)).collect(),
        };
        if is_scatter && across.iter().all(Option::is_none) {
            return Err(Unfit::NoCoordinates);
        }
        let point_name = |(place, point): (usize, &usize)| match labels {
            Some(labels) => text(cell(*point, labels)),
            None => (place + 1).to_string(),
        };
        Ok(Plot {
            kind: chart.kind,
            title,
            size: chart.size,
            points: if is_scatter { Vec::new() } else { points.iter().enumerate().map(point_name).collect() },
            across,
            across_format: labels.filter(|_| is_scatter).and_then(format),
            format: lines.get(first.color).and_then(|line| format(*line)),
            series,
            locale: *sheet.locale(),
        })
    }

    /// The cells of a chart, without those after the last content.
    fn drawn_range(&self, sheet: &Sheet, chart: &Chart) -> Result<CellRange, Unfit> {
        let mut range = chart.range(sheet).ok_or(Unfit::Deleted)?;
        if range.cells() > CHART_CELLS_MAX {
            let Position { row, col } = self.used(sheet);
            range.last_row = range.last_row.min(row.saturating_sub(1)).max(range.first_row);
            range.last_col = range.last_col.min(col.saturating_sub(1)).max(range.first_col);
        }
        if range.cells() > CHART_CELLS_MAX { Err(Unfit::TooMany) } else { Ok(range) }
    }
}

/// Returns a text that an SVG file may contain, in one line.
fn name(text: &str) -> String {
    let letters = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    let allowed = letters.filter(|letter| !matches!(letter, '\u{fffe}' | '\u{ffff}'));
    allowed.take(NAME_CHARS_MAX).collect::<String>().trim().to_owned()
}
