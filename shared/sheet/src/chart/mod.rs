//! Charts over the cells of a sheet.
//!
//! Each property of a chart is a text in the shared map of its sheet, under the key `chart/<id>/<property>`.
//! So two people can move and rename a chart at the same time.
//!
//! | property | text |
//! |---|---|
//! | `kind` | `line`, `column`, `bar`, `pie` or `scatter` |
//! | `data` | `"<rowId>:<colId>,<rowId>:<colId>"`, two corners of the cells that it draws |
//! | `at` | `"<rowId>:<colId>"`, the cell at its upper left corner |
//! | `size` | `"<width>x<height>"`, pixels |
//! | `title` | its title |
//! | `layout` | letters, see [`DataLayout`] |
//!
//! A chart without `kind`, `data` or `at` does not exist. `guess` makes the first proposal for a new chart.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shared::limits::{CHART_PIXELS_MAX, CHART_PIXELS_MIN, CHART_TITLE_CHARS_MAX, SHEET_CHARTS_MAX};
use ts_rs::TS;
use utoipa::ToSchema;
use yrs::{Any, Map, MapRef, Out, ReadTxn};

use super::cell_map::CellKey;
use super::dimension::{Dimension, DimensionKey};
use super::range::{CellRange, Position};
use super::workbook::Sheet;

pub(super) mod guess;

/// Beginning of the keys of charts in the shared map of a sheet.
const PREFIX: &str = "chart/";

/// Longest text of a property that is read, bytes.
const PROPERTY_BYTES_MAX: usize = 4 * 1024;

/// Width and height of a new chart, pixels.
pub(super) const USUAL_SIZE: [u32; 2] = [520, 320];

/// A chart.
#[derive(Debug, Clone, PartialEq)]
pub struct Chart {
    /// Its kind.
    pub kind: ChartKind,
    /// Its title. It may be empty.
    pub title: String,
    /// Meaning of its cells.
    pub layout: DataLayout,
    /// Width and height, pixels.
    pub size: [u32; 2],
    data: (CellKey, CellKey),
    at: CellKey,
}

/// Kind of a chart.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ChartKind {
    /// A line for each series.
    Line,
    /// Upright bars.
    #[default]
    Column,
    /// Bars from left to right.
    Bar,
    /// A circle with a slice for each value of the first series.
    Pie,
    /// Points with two coordinates. The first column has the horizontal one.
    Scatter,
}

/// Meaning of the cells that a chart draws.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
pub struct DataLayout {
    /// True if the first row has names and no values. Stored as the letter `r`.
    #[serde(default)]
    pub header_row: bool,
    /// True if the first column has names and no values. Stored as `c`.
    #[serde(default)]
    pub header_col: bool,
    /// True if each row is a series, and not each column. Stored as `s`.
    #[serde(default)]
    pub series_in_rows: bool,
}

/// Changes of a chart. Missing fields stay as they are.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ChartChange {
    /// Another kind.
    pub kind: Option<ChartKind>,
    /// Another title.
    pub title: Option<String>,
    /// Other cells to draw.
    pub data: Option<CellRange>,
    /// Another meaning of the cells.
    pub layout: Option<DataLayout>,
    /// Another cell for the upper left corner.
    pub at: Option<Position>,
    /// Another width and height, pixels.
    pub size: Option<[u32; 2]>,
}

/// What people do with charts.
#[derive(Debug, Clone, PartialEq)]
pub enum ChartAction {
    /// Inserts a chart of these cells, or of the table around a single cell.
    Insert(CellRange),
    /// Changes the chart with this id.
    Change(String, ChartChange),
    /// Deletes the chart with this id.
    Delete(String),
}

impl ChartKind {
    /// All kinds, in the order in which they are offered.
    pub const ALL: [ChartKind; 5] =
        [ChartKind::Column, ChartKind::Bar, ChartKind::Line, ChartKind::Pie, ChartKind::Scatter];

    /// Returns the word for the kind, in documents and in messages.
    pub fn word(self) -> &'static str {
        match self {
            ChartKind::Line => "line",
            ChartKind::Column => "column",
            ChartKind::Bar => "bar",
            ChartKind::Pie => "pie",
            ChartKind::Scatter => "scatter",
        }
    }
}

impl DataLayout {
    fn of(letters: &str) -> DataLayout {
        let has = |letter| letters.contains(letter);
        DataLayout { header_row: has('r'), header_col: has('c'), series_in_rows: has('s') }
    }

    pub(super) fn letters(self) -> String {
        let letters = [(self.header_row, 'r'), (self.header_col, 'c'), (self.series_in_rows, 's')];
        letters.into_iter().filter(|(is_set, _)| *is_set).map(|(_, letter)| letter).collect()
    }
}

impl Chart {
    /// Returns the cells that it draws. `None` if all of them were deleted.
    pub fn range(&self, sheet: &Sheet) -> Option<CellRange> {
        let (one, other) = self.data;
        let (first_row, last_row) = sheet.rows().span(one.row, other.row)?;
        let (first_col, last_col) = sheet.cols().span(one.col, other.col)?;
        Some(CellRange { first_row, first_col, last_row, last_col })
    }

    /// Returns the cell at its upper left corner. If its row or column was deleted, the next one counts.
    pub fn place(&self, sheet: &Sheet) -> Position {
        let position = |lines: &Dimension, line: DimensionKey| {
            let last = lines.len().saturating_sub(1);
            lines.at(last).and_then(|end| lines.span(line, end)).map_or(last, |(first, _)| first)
        };
        Position { row: position(sheet.rows(), self.at.row), col: position(sheet.cols(), self.at.col) }
    }

    /// Reads a chart from its properties.
    fn of(properties: &BTreeMap<String, Arc<str>>, sheet: &mut Sheet) -> Option<Chart> {
        let text = |name: &str| properties.get(name).map(|text| &**text);
        let kind = ChartKind::ALL.into_iter().find(|kind| text("kind") == Some(kind.word()))?;
        let (one, other) = text("data")?.split_once(',')?;
        let data = (cell(one, sheet)?, cell(other, sheet)?);
        let at = cell(text("at")?, sheet)?;
        let size = text("size").and_then(|size| {
            let (width, height) = size.split_once('x')?;
            Some([width.parse().ok()?, height.parse().ok()?])
        });
        Some(Chart {
            kind,
            title: title(text("title").unwrap_or_default()),
            layout: DataLayout::of(text("layout").unwrap_or_default()),
            size: sized(size.unwrap_or(USUAL_SIZE)),
            data,
            at,
        })
    }
}

impl Sheet {
    /// Returns the charts with their ids.
    pub fn charts(&self) -> impl Iterator<Item = (&str, &Chart)> {
        self.charts.iter().map(|(id, chart)| (&id[..], chart))
    }

    /// Returns the chart with this id.
    pub fn chart(&self, id: &str) -> Option<&Chart> {
        self.charts.get(id)
    }
}

/// Returns a title that fits: one line, and not too long.
pub(super) fn title(text: &str) -> String {
    let line = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    line.take(CHART_TITLE_CHARS_MAX).collect::<String>().trim().to_owned()
}

/// Returns a width and a height that a chart may have.
pub(super) fn sized(size: [u32; 2]) -> [u32; 2] {
    size.map(|pixels| pixels.clamp(CHART_PIXELS_MIN, CHART_PIXELS_MAX))
}

/// Returns the key of a property in the shared map of a sheet.
pub(super) fn key(id: &str, property: &str) -> String {
    format!("{PREFIX}{id}/{property}")
}

/// Returns true if a key in the shared map of a sheet belongs to a chart.
pub(super) fn is_key(key: &str) -> bool {
    key.starts_with(PREFIX)
}

/// Reads all charts of a sheet.
pub(super) fn read<T: ReadTxn>(txn: &T, map: &MapRef, sheet: &mut Sheet) {
    let mut found: BTreeMap<String, BTreeMap<String, Arc<str>>> = BTreeMap::new();
    for (key, value) in map.iter(txn) {
        let Some((id, property)) = key.strip_prefix(PREFIX).and_then(|rest| rest.rsplit_once('/')) else {
            continue;
        };
        if let Out::Any(Any::String(text)) = value
            && text.len() <= PROPERTY_BYTES_MAX
        {
            found.entry(id.to_owned()).or_default().insert(property.to_owned(), text);
        }
    }
    let charts = found.into_iter().filter_map(|(id, properties)| Some((id, Chart::of(&properties, sheet)?)));
    let charts = charts.take(SHEET_CHARTS_MAX).collect();
    sheet.charts = charts;
}

fn cell(text: &str, sheet: &mut Sheet) -> Option<CellKey> {
    let (row, col) = text.split_once(':')?;
    Some(CellKey { row: sheet.rows.intern(row), col: sheet.cols.intern(col) })
}
