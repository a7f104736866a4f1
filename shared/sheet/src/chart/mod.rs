//! Charts over the cells of a sheet. Pictures and text boxes are kinds of charts that draw no cells.
//!
//! Each property of a chart is a text in the shared map of its sheet, under the key `chart/<id>/<property>`.
//! So two people can move and rename a chart at the same time.
//!
//! | property | text |
//! |---|---|
//! | `kind` | `line`, `column`, `bar`, `area`, `pie`, `scatter`, `picture` or `text` |
//! | `data` | `"<rowId>:<colId>,<rowId>:<colId>"`, two corners of the cells that it draws |
//! | `at` | `"<rowId>:<colId>"`, the cell at its upper left corner |
//! | `size` | `"<width>x<height>"`, pixels |
//! | `offset` | `"<across>x<down>"`, pixels from the corner of that cell |
//! | `title` | its title, or the text of a text box |
//! | `stacking` | JSON, see [`Stacking`] |
//! | `series` | JSON, a list of [`Series`]. If there is one, `data` and `layout` do not count. |
//! | `picture` | a `data:` address with a PNG, JPEG or GIF in Base64 |
//! | `style` | the style of a text box, as that of a cell |
//! | `layout` | letters, see [`DataLayout`] |
//!
//! A chart without `kind`, `data` or `at` does not exist. `guess` makes the first proposal for a new chart.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use shared::limits::{
    CHART_PIXELS_MAX, CHART_PIXELS_MIN, CHART_SERIES_MAX, CHART_TITLE_CHARS_MAX, SHEET_CHARTS_MAX,
    SHEET_PICTURE_BYTES_MAX, SHEET_PICTURE_PIXELS_MAX, SHEET_PICTURE_SIDE_MIN, TEXT_BOX_CHARS_MAX,
};
use ts_rs::TS;
use utoipa::ToSchema;
use yrs::{Any, Map, MapRef, Out, ReadTxn};

use super::style::Style;
use super::workbook::Sheet;
use crate::grid::cell_map::CellKey;
use crate::grid::dimension::{Dimension, DimensionKey};
use crate::grid::range::{CellRange, Position};

pub(super) mod guess;

/// Beginning of the keys of charts in the shared map of a sheet.
const PREFIX: &str = "chart/";

/// Longest text of a property that is read, bytes. A picture may be longer.
const PROPERTY_BYTES_MAX: usize = 16 * 1024;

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
    /// Distance from the corner of its cell, pixels across and down.
    pub offset: [u32; 2],
    /// How the series lie on each other.
    pub stacking: Stacking,
    /// Its series, if they are not simply the rows or columns of one range. References are in stored form.
    pub series: Vec<Series>,
    /// The picture of a [`ChartKind::Picture`].
    pub picture: Option<Picture>,
    /// The style of a text box.
    pub style: Style,
    pub(crate) data: (CellKey, CellKey),
    at: CellKey,
}

/// How the series of a chart lie on each other.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Stacking {
    /// Each begins at 0.
    #[default]
    None,
    /// Each begins where the one before it ends.
    Stacked,
    /// The same, as shares of their sum.
    Percent,
}

/// A series with cells of its own. Each reference names its sheet.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Series {
    /// Its name, unless a cell has it.
    pub name: String,
    /// References to its name, to the names or coordinates of its points, and to its values. The first two
    /// may be empty.
    pub cells: [String; 3],
    /// The names of its points, unless cells have them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub labels: Vec<String>,
    /// True if it is drawn as a line, whatever the kind of the chart is.
    pub is_line: bool,
    /// True if its values have an axis of their own, at the right.
    pub is_secondary: bool,
    /// True if cells in hidden rows and columns are drawn too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub shows_hidden: bool,
    /// Its colour, `#rrggbb`.
    pub color: Option<String>,
}

/// A picture that was checked, as a `data:` address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Picture(Arc<str>);

impl Picture {
    /// Takes a PNG, JPEG or GIF file. `None` if it is something else, or too large.
    pub fn of(file: &[u8]) -> Option<Picture> {
        let kind = match imagesize::image_type(file).ok()? {
            imagesize::ImageType::Png => "png",
            imagesize::ImageType::Jpeg => "jpeg",
            imagesize::ImageType::Gif => "gif",
            _ => return None,
        };
        let size = imagesize::blob_size(file).ok()?;
        let fits = file.len() <= SHEET_PICTURE_BYTES_MAX
            && size.width.saturating_mul(size.height) <= SHEET_PICTURE_PIXELS_MAX;
        fits.then(|| Picture(format!("data:image/{kind};base64,{}", STANDARD.encode(file)).into()))
    }

    /// Returns its address.
    pub fn address(&self) -> &str {
        &self.0
    }

    /// Returns its file.
    pub fn file(&self) -> Vec<u8> {
        decoded(&self.0).unwrap_or_default()
    }
}

fn decoded(address: &str) -> Option<Vec<u8>> {
    STANDARD.decode(address.split_once(',')?.1).ok()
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
    /// A line for each series, with colour below it.
    Area,
    /// A picture from a file.
    Picture,
    /// A box with a text.
    Text,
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
    /// Another distance from the corner of its cell, pixels.
    pub offset: Option<[u32; 2]>,
    /// Another stacking.
    pub stacking: Option<Stacking>,
    /// Other series, with references in stored form.
    pub series: Option<Vec<Series>>,
    /// Another picture.
    pub picture: Option<Picture>,
    /// Another style.
    pub style: Option<Style>,
}

/// What people do with charts.
#[derive(Debug, Clone, PartialEq)]
pub enum ChartAction {
    /// Inserts a chart of these cells, or of the table around a single cell.
    Insert(CellRange),
    /// Inserts a chart of several ranges that lie apart. The first one may name the points.
    InsertApart(Vec<CellRange>),
    /// Changes the chart with this id.
    Change(String, Box<ChartChange>),
    /// Deletes the chart with this id.
    Delete(String),
}

impl ChartKind {
    /// The kinds that draw cells, in the order in which they are offered.
    pub const ALL: [ChartKind; 6] = [
        ChartKind::Column,
        ChartKind::Bar,
        ChartKind::Line,
        ChartKind::Area,
        ChartKind::Pie,
        ChartKind::Scatter,
    ];

    /// Returns false for a picture and a text box.
    pub fn draws_cells(self) -> bool {
        ChartKind::ALL.contains(&self)
    }

    /// Returns the word for the kind, in documents and in messages.
    pub fn word(self) -> &'static str {
        match self {
            ChartKind::Line => "line",
            ChartKind::Column => "column",
            ChartKind::Bar => "bar",
            ChartKind::Pie => "pie",
            ChartKind::Scatter => "scatter",
            ChartKind::Area => "area",
            ChartKind::Picture => "picture",
            ChartKind::Text => "text",
        }
    }
}

impl DataLayout {
    /// Returns the cells of each series in a range, in the order of [`Series::cells`].
    pub fn series(self, data: CellRange) -> impl Iterator<Item = [Option<CellRange>; 3]> {
        let DataLayout { header_row, header_col, series_in_rows } = self;
        let (first_row, first_col) =
            (data.first_row + usize::from(header_row), data.first_col + usize::from(header_col));
        let in_row = move |row| CellRange { first_row: row, last_row: row, first_col, ..data };
        let in_col = move |col| CellRange { first_col: col, last_col: col, first_row, ..data };
        let cell = |row, col| CellRange::cell(Position { row, col });
        let lines = if series_in_rows { first_row..=data.last_row } else { first_col..=data.last_col };
        lines.filter(move |_| first_row <= data.last_row && first_col <= data.last_col).map(move |line| {
            match series_in_rows {
                true => [
                    header_col.then(|| cell(line, data.first_col)),
                    header_row.then(|| in_row(data.first_row)),
                    Some(in_row(line)),
                ],
                false => [
                    header_row.then(|| cell(data.first_row, line)),
                    header_col.then(|| in_col(data.first_col)),
                    Some(in_col(line)),
                ],
            }
        })
    }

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
        sheet.range_of(self.data)
    }

    /// Returns the cell at its upper left corner. If its row or column was deleted, the next one counts.
    pub fn place(&self, sheet: &Sheet) -> Position {
        let position = |lines: &Dimension, line: DimensionKey| {
            let last = lines.len().saturating_sub(1);
            lines.at(last).and_then(|end| lines.span(line, end)).map_or(last, |(first, _)| first)
        };
        let row = sheet.rows.arrangement().shown_row(self.at.row, &sheet.cols.id(self.at.col));
        Position { row: position(sheet.rows(), row), col: position(sheet.cols(), self.at.col) }
    }

    /// Reads a chart from its properties.
    fn of(id: &str, properties: &BTreeMap<String, Arc<str>>, sheet: &mut Sheet) -> Option<Chart> {
        let text = |name: &str| properties.get(name).map(|text| &**text);
        let kind = ChartKind::ALL
            .into_iter()
            .chain([ChartKind::Picture, ChartKind::Text])
            .find(|kind| text("kind") == Some(kind.word()))?;
        let (one, other) = text("data")?.split_once(',')?;
        let data = (cell(one, sheet)?, cell(other, sheet)?);
        let at = cell(text("at")?, sheet)?;
        let pair = |name: &str| {
            let (across, down) = text(name)?.split_once('x')?;
            Some([across.parse().ok()?, down.parse().ok()?].map(|pixels: u32| pixels.min(CHART_PIXELS_MAX)))
        };
        let least = if kind.draws_cells() { CHART_PIXELS_MIN } else { SHEET_PICTURE_SIDE_MIN };
        let mut series: Vec<Series> =
            text("series").and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default();
        series.truncate(CHART_SERIES_MAX + 1);
        let picture = text("picture").and_then(|address| {
            let known = sheet
                .chart(id)
                .and_then(|chart| chart.picture.clone())
                .filter(|known| known.address() == address);
            known.or_else(|| Picture::of(&decoded(address)?))
        });
        let words = text("title").unwrap_or_default();
        Some(Chart {
            kind,
            title: if kind == ChartKind::Text { lines(words) } else { title(words) },
            layout: DataLayout::of(text("layout").unwrap_or_default()),
            size: pair("size").unwrap_or(USUAL_SIZE).map(|pixels| pixels.max(least)),
            offset: pair("offset").unwrap_or_default(),
            stacking: text("stacking").and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default(),
            series,
            picture,
            style: text("style").and_then(Style::from_json).unwrap_or_default(),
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
fn title(text: &str) -> String {
    let line = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    line.take(CHART_TITLE_CHARS_MAX).collect::<String>().trim().to_owned()
}

/// Returns a text that fits into a text box.
pub(super) fn lines(text: &str) -> String {
    let letters = text.chars().map(|letter| if letter.is_control() && letter != '\n' { ' ' } else { letter });
    letters.take(TEXT_BOX_CHARS_MAX).collect::<String>().trim().to_owned()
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
            && text.len()
                <= if property == "picture" { 2 * SHEET_PICTURE_BYTES_MAX } else { PROPERTY_BYTES_MAX }
        {
            found.entry(id.to_owned()).or_default().insert(property.to_owned(), text);
        }
    }
    let charts = found
        .into_iter()
        .filter_map(|(id, properties)| Some((id.clone(), Chart::of(&id, &properties, sheet)?)));
    let charts = charts.take(SHEET_CHARTS_MAX).collect();
    sheet.charts = charts;
}

fn cell(text: &str, sheet: &mut Sheet) -> Option<CellKey> {
    let (row, col) = text.split_once(':')?;
    Some(CellKey { row: sheet.rows.intern(row), col: sheet.cols.intern(col) })
}
