//! Workbook ranges and charts embedded in text documents.

use rustidocs_calc::Values;
use rustidocs_document::api::Page;
use rustidocs_files::prose::ExcerptCell;
use rustidocs_markdown::Embed;
use rustidocs_sheet::{Axis, CellRange, ChartKind, Sheet, Workbook};
use serde::Serialize;
use shared::error_code::ErrorCode;
use utoipa::ToSchema;

use super::Problem;
use crate::store::paging::PageQuery;

/// Maximum number of rows and columns in an embedded range. The size is limited because every reader fetches
/// the range repeatedly.
const ROWS_MAX: usize = 100;
const COLUMNS_MAX: usize = 26;

/// Maximum characters shown per cell.
const CELL_CHARS_MAX: usize = 500;

/// A page of charts, in sheet order.
pub type ChartPage = Page<ChartSummary>;

/// A chart that can be embedded in a text document.
#[derive(Debug, Serialize, ToSchema)]
pub struct ChartSummary {
    /// The value of `chart` in commands.
    pub id: String,
    /// The name of the chart's sheet.
    pub sheet: String,
    /// The title, which can be empty.
    pub title: String,
    /// The title, or the chart's sheet and range if it has no title.
    pub caption: String,
    /// The chart type.
    pub kind: ChartKind,
    /// The image URL.
    pub address: String,
}

/// Returns the rows of an embedded range, and whether the range was truncated.
pub(super) fn rows(
    workbook: &Workbook,
    sheet: &Sheet,
    values: &Values,
    range: CellRange,
) -> Result<(Vec<Vec<ExcerptCell>>, bool), Problem> {
    let seen = |axis: Axis, first: usize, last: usize, most: usize| {
        let lines = sheet.dimension(axis);
        let mut seen = (first..=last).filter(|at| lines.at(*at).is_some_and(|line| lines.is_visible(line)));
        (seen.by_ref().take(most).collect::<Vec<_>>(), seen.next().is_some())
    };
    let (rows, has_more_rows) = seen(Axis::Row, range.first_row, range.last_row, ROWS_MAX);
    let (cols, has_more_cols) = seen(Axis::Col, range.first_col, range.last_col, COLUMNS_MAX);
    let shown = range.first_row..rows.last().map_or(0, |last| last + 1);
    let values = values.with_formats(workbook, sheet, shown).map_err(Problem::unavailable)?;
    let cell = |row, col| {
        let rendered = values.render(sheet, sheet.key_at(row, col)?)?;
        let mut text = rendered.text;
        if let Some((end, _)) = text.char_indices().nth(CELL_CHARS_MAX) {
            text.replace_range(end.., "…");
        }
        Some(ExcerptCell { text, align: rendered.align, bold: rendered.bold })
    };
    let row = |row: &usize| cols.iter().map(|col| cell(*row, *col).unwrap_or_default()).collect();
    Ok((rows.iter().map(row).collect(), has_more_rows || has_more_cols))
}

/// Lists the charts of the workbook with this id.
pub(super) fn charts(workbook: &Workbook, document: &str, page: &PageQuery) -> Result<ChartPage, Problem> {
    let all =
        workbook.sheets().iter().flat_map(|sheet| sheet.charts().map(move |(id, chart)| (sheet, id, chart)));
    let charts = all.filter(|(.., chart)| chart.kind.plots_data()).map(|(sheet, id, chart)| {
        let cells =
            || format!("{} {}", sheet.name(), chart.range(sheet).map(|it| it.name()).unwrap_or_default());
        ChartSummary {
            id: id.to_owned(),
            sheet: sheet.name().to_owned(),
            title: chart.title.clone(),
            caption: if chart.title.is_empty() { cells() } else { chart.title.clone() },
            kind: chart.kind,
            address: Embed::Chart { document: document.to_owned(), chart: id.to_owned() }.url(),
        }
    });
    Ok(page.select_in_order("charts", charts.collect(), |chart| chart.address.clone())?)
}

/// Renders the chart with this id as SVG.
pub(super) fn chart(
    workbook: &Workbook,
    values: &Values,
    id: &str,
    is_dark: bool,
) -> Result<String, Problem> {
    let found = workbook
        .sheets()
        .iter()
        .find_map(|sheet| Some((sheet, sheet.chart(id).filter(|chart| chart.kind.plots_data())?)));
    let deleted = || Problem::new(ErrorCode::ChartDeleted, "this chart was deleted");
    let (sheet, chart) = found.ok_or_else(deleted)?;
    let svg = values.plot(workbook, sheet, chart).and_then(|plot| plot.svg(is_dark));
    svg.map_err(|why| Problem::new(why.code(), why))
}
