//! Floating charts on a sheet. Images and text boxes are represented as charts with no data.
//!
//! Each chart property is a string in the sheet's shared map, under the key `chart/<id>/<property>`, so two
//! users can move and rename a chart concurrently.
//!
//! | property | value |
//! |---|---|
//! | `kind` | `line`, `column`, `bar`, `area`, `pie`, `scatter`, `picture` or `text` |
//! | `data` | `"<rowId>:<colId>,<rowId>:<colId>"`, two corners of the data range |
//! | `at` | `"<rowId>:<colId>"`, the top-left anchor cell |
//! | `size` | `"<width>x<height>"`, in pixels |
//! | `offset` | `"<across>x<down>"`, pixels from the corner of that cell |
//! | `title` | the title, or the content of a text box |
//! | `stacking` | JSON, see [`Stacking`] |
//! | `series` | JSON, a list of [`ChartSeries`]. If present, `data` and `layout` are ignored. |
//! | `picture` | a `data:` URL with a Base64-encoded PNG, JPEG or GIF |
//! | `style` | the text box style, encoded like a cell style |
//! | `layout` | single-letter flags, see [`DataLayout`] |
//! | `option.…` | JSON, one setting of [`ChartOptions`] |
//!
//! A chart is ignored if its `kind`, `data` or `at` property is missing. The `suggest` module chooses the
//! initial settings for a new chart.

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
use crate::document::read::{parse_corner, parse_corners};
use crate::grid::cell_map::CellKey;
use crate::grid::dimension::{Dimension, DimensionKey};
use crate::grid::range::{CellRange, Position};

mod options;
pub(super) mod suggest;

pub use options::{ChartAxis, ChartOptions, NO_FILL};

/// Prefix of chart keys in a sheet's shared map.
pub(crate) const PREFIX: &str = "chart/";

/// Maximum size in bytes of a chart property read from the document. Image properties may be larger.
pub(crate) const PROPERTY_BYTES_MAX: usize = 16 * 1024;

/// Default chart width and height, in pixels.
pub(super) const USUAL_SIZE: [u32; 2] = [520, 320];

/// A chart.
#[derive(Debug, Clone, PartialEq)]
pub struct Chart {
    /// The chart kind.
    pub kind: ChartKind,
    /// The title. May be empty.
    pub title: String,
    /// Layout of the data range.
    pub layout: DataLayout,
    /// Width and height, in pixels.
    pub size: [u32; 2],
    /// X and y offset from the anchor cell's corner, in pixels.
    pub offset: [u32; 2],
    /// Series stacking mode.
    pub stacking: Stacking,
    /// Explicitly defined series, used when they cannot be derived from the rows or columns of a single
    /// range. References are in stored form.
    pub series: Vec<ChartSeries>,
    /// The image of a [`ChartKind::Picture`].
    pub picture: Option<SheetImage>,
    /// The style of a text box.
    pub style: Style,
    /// Axes, data labels and colors.
    pub options: ChartOptions,
    pub(crate) data: (CellKey, CellKey),
    at: CellKey,
}

/// Stacking mode for a chart's series.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Stacking {
    /// Each series starts at 0.
    #[default]
    None,
    /// Each series starts where the previous one ends.
    Stacked,
    /// Series are stacked and shown as percentages of the total.
    Percent,
}

/// A series with its own ranges. All references are sheet-qualified.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ChartSeries {
    /// The literal series name, used if the name does not come from a cell.
    pub name: String,
    /// References to the name, the point labels or coordinates, and the values. The first two may be empty,
    /// and the last two may list several ranges, separated by commas.
    pub cells: [String; 3],
    /// Literal point labels, used if the labels do not come from cells.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub labels: Vec<String>,
    /// Whether the series is drawn as a line regardless of the chart kind.
    pub is_line: bool,
    /// Whether the series uses the secondary axis on the right.
    pub is_secondary: bool,
    /// Whether hidden rows and columns are plotted too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub shows_hidden: bool,
    /// Draws the series as an area or as markers, regardless of the chart kind.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<ChartKind>,
    /// Whether the points are labeled, unless [`ChartOptions::data_labels`] is set.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_labels: bool,
    /// The color in documents that predate [`ChartOptions::colors`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub color: Option<String>,
}

impl ChartSeries {
    /// Returns how the series is drawn in a chart of this kind.
    pub fn kind_in(&self, chart: ChartKind) -> ChartKind {
        let own = if self.is_line { Some(ChartKind::Line) } else { self.kind };
        own.filter(|_| !matches!(chart, ChartKind::Bar | ChartKind::Pie)).unwrap_or(chart)
    }

    /// Splits a stored entry of [`ChartSeries::cells`] into its references.
    pub fn references(stored: &str) -> impl Iterator<Item = String> {
        crate::formula::stored::references(stored).map(|reference| reference.to_text())
    }
}

/// A validated image, as a `data:` URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SheetImage(Arc<str>);

impl SheetImage {
    /// Wraps a PNG, JPEG or GIF file. `None` for other formats or oversized files.
    pub fn from_bytes(file: &[u8]) -> Option<SheetImage> {
        let kind = match imagesize::image_type(file).ok()? {
            imagesize::ImageType::Png => "png",
            imagesize::ImageType::Jpeg => "jpeg",
            imagesize::ImageType::Gif => "gif",
            _ => return None,
        };
        let size = imagesize::blob_size(file).ok()?;
        let fits = file.len() <= SHEET_PICTURE_BYTES_MAX
            && size.width.saturating_mul(size.height) <= SHEET_PICTURE_PIXELS_MAX;
        fits.then(|| SheetImage(format!("data:image/{kind};base64,{}", STANDARD.encode(file)).into()))
    }

    /// Returns the data URL.
    pub fn data_url(&self) -> &str {
        &self.0
    }

    /// Returns the file contents.
    pub fn to_bytes(&self) -> Vec<u8> {
        decode_data_url(&self.0).unwrap_or_default()
    }
}

fn decode_data_url(address: &str) -> Option<Vec<u8>> {
    STANDARD.decode(address.split_once(',')?.1).ok()
}

/// The type of chart.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ChartKind {
    /// A line for each series.
    Line,
    /// Vertical bars.
    #[default]
    Column,
    /// Horizontal bars.
    Bar,
    /// A circle with a slice for each value of the first series.
    Pie,
    /// A scatter plot. The first column contains the x values.
    Scatter,
    /// A line for each series, with the area below filled.
    Area,
    /// An image from a file.
    Picture,
    /// A text box.
    Text,
}

/// Layout of a chart's data range.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
pub struct DataLayout {
    /// Whether the first row contains labels instead of values. Stored as `r`.
    #[serde(default)]
    pub header_row: bool,
    /// Whether the first column contains labels instead of values. Stored as `c`.
    #[serde(default)]
    pub header_col: bool,
    /// Whether series are in rows instead of columns. Stored as `s`.
    #[serde(default)]
    pub series_in_rows: bool,
}

/// A partial chart update. Unset fields are left unchanged.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ChartChange {
    /// New kind.
    pub kind: Option<ChartKind>,
    /// New title.
    pub title: Option<String>,
    /// New data range.
    pub data: Option<CellRange>,
    /// New data layout.
    pub layout: Option<DataLayout>,
    /// New top-left anchor cell.
    pub at: Option<Position>,
    /// New width and height, in pixels.
    pub size: Option<[u32; 2]>,
    /// New offset from the anchor cell's corner, in pixels.
    pub offset: Option<[u32; 2]>,
    /// New stacking mode.
    pub stacking: Option<Stacking>,
    /// New series, with references in stored form.
    pub series: Option<Vec<ChartSeries>>,
    /// New image.
    pub picture: Option<SheetImage>,
    /// New style.
    pub style: Option<Style>,
    /// The options to change.
    pub options: ChartOptions,
}

/// A user action on a chart.
#[derive(Debug, Clone, PartialEq)]
pub enum ChartAction {
    /// Inserts a chart for the selected cells. If only one cell is selected, uses the surrounding table.
    Insert(CellRange),
    /// Inserts a chart for several non-adjacent ranges. The first range may contain the point labels.
    InsertApart(Vec<CellRange>),
    /// Changes the chart with this id.
    Change(String, Box<ChartChange>),
    /// Deletes the chart with this id.
    Delete(String),
}

impl ChartKind {
    /// The chart kinds that plot data, in the order they appear in the menu.
    pub const ALL: [ChartKind; 6] = [
        ChartKind::Column,
        ChartKind::Bar,
        ChartKind::Line,
        ChartKind::Area,
        ChartKind::Pie,
        ChartKind::Scatter,
    ];

    /// Returns false for images and text boxes.
    pub fn plots_data(self) -> bool {
        ChartKind::ALL.contains(&self)
    }
}

impl DataLayout {
    /// Returns the cells of each series in a range, in the order of [`ChartSeries::cells`].
    pub fn series(self, data: CellRange) -> impl Iterator<Item = [Option<CellRange>; 3]> {
        let DataLayout { header_row, header_col, series_in_rows } = self;
        let (first_row, first_col) =
            (data.first_row + usize::from(header_row), data.first_col + usize::from(header_col));
        let in_row = move |row| CellRange { first_row: row, last_row: row, first_col, ..data };
        let in_col = move |col| CellRange { first_col: col, last_col: col, first_row, ..data };
        let cell = |row, col| CellRange::cell(Position { row, col });
        let lines = if series_in_rows { first_row..=data.last_row } else { first_col..=data.last_col };
        lines.filter(move |_| first_row <= data.last_row && first_col <= data.last_col).map(move |line| {
            if series_in_rows {
                let name = header_col.then(|| cell(line, data.first_col));
                [name, header_row.then(|| in_row(data.first_row)), Some(in_row(line))]
            } else {
                let name = header_row.then(|| cell(data.first_row, line));
                [name, header_col.then(|| in_col(data.first_col)), Some(in_col(line))]
            }
        })
    }

    fn from_flags(letters: &str) -> DataLayout {
        let has = |letter| letters.contains(letter);
        DataLayout { header_row: has('r'), header_col: has('c'), series_in_rows: has('s') }
    }

    pub(super) fn to_flags(self) -> String {
        let letters = [(self.header_row, 'r'), (self.header_col, 'c'), (self.series_in_rows, 's')];
        letters.into_iter().filter(|(is_set, _)| *is_set).map(|(_, letter)| letter).collect()
    }
}

impl Chart {
    /// Returns the data range, or `None` if all its cells were deleted.
    pub fn range(&self, sheet: &Sheet) -> Option<CellRange> {
        sheet.range_from_corners(self.data)
    }

    /// Returns the top-left anchor cell. If its row or column was deleted, the next one is used.
    pub fn anchor_position(&self, sheet: &Sheet) -> Position {
        let position = |lines: &Dimension, line: DimensionKey| {
            let last = lines.len().saturating_sub(1);
            lines.at(last).and_then(|end| lines.span(line, end)).map_or(last, |(first, _)| first)
        };
        let row = sheet.rows.arrangement().display_row(self.at.row, &sheet.cols.id(self.at.col));
        Position { row: position(sheet.rows(), row), col: position(sheet.cols(), self.at.col) }
    }

    /// Reads a chart from its properties.
    fn from_properties(
        id: &str,
        properties: &BTreeMap<String, Arc<str>>,
        sheet: &mut Sheet,
    ) -> Option<Chart> {
        let text = |name: &str| properties.get(name).map(|text| &**text);
        let kind: ChartKind = serde_json::from_value(text("kind")?.into()).ok()?;
        let data = parse_corners(sheet, text("data")?)?;
        let at = parse_corner(sheet, text("at")?)?;
        let pair = |name: &str| {
            let (across, down) = text(name)?.split_once('x')?;
            Some([across.parse().ok()?, down.parse().ok()?].map(|pixels: u32| pixels.min(CHART_PIXELS_MAX)))
        };
        let least = if kind.plots_data() { CHART_PIXELS_MIN } else { SHEET_PICTURE_SIDE_MIN };
        let mut series: Vec<ChartSeries> =
            text("series").and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default();
        series.truncate(CHART_SERIES_MAX + 1);
        let mut options = ChartOptions::from_properties(properties);
        for (index, color) in
            series.iter().enumerate().filter_map(|(index, it)| Some((index, it.color.clone()?)))
        {
            options.colors.entry(index.to_string()).or_insert(color);
        }
        let picture = text("picture").and_then(|address| {
            let known = sheet
                .chart(id)
                .and_then(|chart| chart.picture.clone())
                .filter(|known| known.data_url() == address);
            known.or_else(|| SheetImage::from_bytes(&decode_data_url(address)?))
        });
        let content = text("title").unwrap_or_default();
        Some(Chart {
            kind,
            title: if kind == ChartKind::Text { sanitize_text(content) } else { sanitize_title(content) },
            layout: DataLayout::from_flags(text("layout").unwrap_or_default()),
            size: pair("size").unwrap_or(USUAL_SIZE).map(|pixels| pixels.max(least)),
            offset: pair("offset").unwrap_or_default(),
            stacking: text("stacking").and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default(),
            series,
            picture,
            style: text("style").and_then(Style::from_json).unwrap_or_default(),
            options,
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

/// Reduces a title to a single line and truncates it to the maximum length.
fn sanitize_title(text: &str) -> String {
    let line = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    line.take(CHART_TITLE_CHARS_MAX).collect::<String>().trim().to_owned()
}

/// Truncates text to the maximum length allowed in a text box.
pub(super) fn sanitize_text(text: &str) -> String {
    let letters = text.chars().map(|letter| if letter.is_control() && letter != '\n' { ' ' } else { letter });
    letters.take(TEXT_BOX_CHARS_MAX).collect::<String>().trim().to_owned()
}

/// Returns a property's key in the sheet's shared map.
pub(super) fn key(id: &str, property: &str) -> String {
    format!("{PREFIX}{id}/{property}")
}

/// Returns true if a key in the sheet's shared map belongs to a chart.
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
        .filter_map(|(id, properties)| Some((id.clone(), Chart::from_properties(&id, &properties, sheet)?)));
    let charts = charts.take(SHEET_CHARTS_MAX).collect();
    sheet.charts = charts;
}
