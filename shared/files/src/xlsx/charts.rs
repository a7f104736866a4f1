//! Charts in both directions (ECMA-376 part 1, DrawingML).
//!
//! A chart of ours draws one range of its own sheet. In a file, each series has cells of its own. So a chart
//! is read only if some range gives the same series: otherwise it would show other numbers.

use std::collections::BTreeSet;

use rust_xlsxwriter::{Chart, ChartLegendPosition, ChartType, Worksheet};
use rustidocs_sheet::address::column_name;
use rustidocs_sheet::formula::scan::{Piece, scan};
use rustidocs_sheet::imported_workbook::{ImportedCell, ImportedChart, ImportedSheet};
use rustidocs_sheet::{Axis, CellRange, ChartKind, DataLayout, Position, Typed};
use shared::limits::{CHART_SERIES_MAX, SHEET_CHARTS_MAX};

use super::address::{corners, ranges};
use super::{DIGIT_PIXELS, POINT_PIXELS, THEIR_DIGIT_PIXELS};
use crate::FileError;
use crate::element::Element;
use crate::losses::{Losses, Lost};
use crate::package::{Package, number};

/// English Metric Units in a pixel.
const EMU: f64 = 9_525.0;

/// An invisible character. It keeps `rust_xlsxwriter` from taking a title such as `Sold!Q1` for a reference.
const JOINER: char = '\u{2060}';

/// The cells of one series.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Series {
    name: Option<CellRange>,
    /// Names of its points, or their horizontal coordinates.
    points: Option<CellRange>,
    values: CellRange,
}

/// Returns the series in one row or column of a range.
fn series(data: CellRange, layout: DataLayout, line: usize) -> Series {
    let DataLayout { header_row, header_col, series_in_rows } = layout;
    let CellRange { first_row, first_col, .. } = data;
    let in_row = |row| CellRange {
        first_row: row,
        last_row: row,
        first_col: first_col + usize::from(header_col),
        ..data
    };
    let in_col = |col| CellRange {
        first_col: col,
        last_col: col,
        first_row: first_row + usize::from(header_row),
        ..data
    };
    let cell = |row, col| CellRange::cell(Position { row, col });
    if series_in_rows {
        let name = header_col.then(|| cell(line, first_col));
        Series { name, points: header_row.then(|| in_row(first_row)), values: in_row(line) }
    } else {
        let name = header_row.then(|| cell(first_row, line));
        Series { name, points: header_col.then(|| in_col(first_col)), values: in_col(line) }
    }
}

/// Returns the rows or columns that are drawn as series: those with numbers.
fn drawn(sheet: &ImportedSheet, data: CellRange, layout: DataLayout) -> BTreeSet<usize> {
    let first_row = data.first_row + usize::from(layout.header_row);
    let values = CellRange { first_row, first_col: data.first_col + usize::from(layout.header_col), ..data };
    // Many files do not have the values of their formulas.
    let is_number = |cell: &&ImportedCell| matches!(cell.value, Typed::Number(..) | Typed::Nothing);
    let numbers =
        sheet.cells.iter().filter(is_number).filter(|cell| values.contains((cell.at.row, cell.at.col)));
    numbers.map(|cell| if layout.series_in_rows { cell.at.row } else { cell.at.col }).collect()
}

/// Writes the charts of a sheet.
pub(super) fn write(out: &mut Worksheet, sheet: &ImportedSheet, losses: &mut Losses) {
    for ours in &sheet.charts {
        let (row, col) = (ours.at.row as u32, ours.at.col as u16);
        let is_written = chart(sheet, ours).is_some_and(|theirs| out.insert_chart(row, col, &theirs).is_ok());
        losses.add(Lost::Charts, usize::from(!is_written));
    }
}

fn chart(sheet: &ImportedSheet, ours: &ImportedChart) -> Option<Chart> {
    // Empty points at the end are not drawn here. The range may be whole columns.
    let filled =
        sheet.cells.iter().map(|cell| CellRange::cell(cell.at)).filter(|cell| ours.data.touches(cell));
    let CellRange { last_row, last_col, .. } = filled.reduce(|one, other| one.and(&other))?;
    let data = CellRange { last_row, last_col, ..ours.data };
    let lines = drawn(sheet, data, ours.layout);
    let is_pie = ours.kind == ChartKind::Pie;
    if lines.len() > CHART_SERIES_MAX && !is_pie {
        return None;
    }
    let mut chart = Chart::new(match ours.kind {
        ChartKind::Line => ChartType::Line,
        ChartKind::Column => ChartType::Column,
        ChartKind::Bar => ChartType::Bar,
        ChartKind::Pie => ChartType::Pie,
        ChartKind::Scatter => ChartType::Scatter,
    });
    let cells_of = |range| {
        let (first_row, first_col, last_row, last_col) = corners(range);
        (&*sheet.name, first_row, first_col, last_row, last_col)
    };
    for line in lines.iter().take(if is_pie { 1 } else { lines.len() }) {
        let Series { name, points, values } = series(data, ours.layout, *line);
        let theirs = chart.add_series().set_values(cells_of(values));
        if let Some(points) = points {
            theirs.set_categories(cells_of(points));
        }
        match name {
            Some(name) => theirs.set_name(cells_of(name)),
            None if ours.layout.series_in_rows => theirs.set_name(&(line + 1).to_string()),
            None => theirs.set_name(&column_name(*line)),
        };
    }
    if !ours.title.is_empty() {
        chart
            .title()
            .set_name(&ours.title.replace('!', &format!("!{JOINER}")).replace('=', &format!("{JOINER}=")));
    }
    if ours.kind == ChartKind::Bar {
        // The first bar is at the top, like its row.
        chart.y_axis().set_reverse();
    }
    chart.legend().set_position(ChartLegendPosition::Bottom);
    chart.set_width(ours.size[0]).set_height(ours.size[1]);
    chart.validate().ok()?;
    Some(chart)
}

/// Reads those charts of a part with a sheet that can be shown here.
pub(super) fn read(
    package: &mut Package<'_>,
    part: &str,
    sheet: &ImportedSheet,
    losses: &mut Losses,
) -> Result<Vec<ImportedChart>, FileError> {
    let mut found = Vec::new();
    for drawing in package.relations(part)?.iter().filter(|relation| relation.kind == "drawing") {
        let (relations, mut placed) = (package.relations(&drawing.target)?, Vec::new());
        package.trees(&drawing.target, &["oneCellAnchor", "twoCellAnchor"], |anchor| {
            let id = anchor.all("chart").pop().and_then(|chart| chart.attribute("id"));
            let relation = relations.iter().find(|relation| Some(&relation.id) == id.as_ref());
            placed.extend(relation.and_then(|relation| Some((relation, place(&anchor, sheet)?))));
        })?;
        for (relation, place) in placed.into_iter().take(SHEET_CHARTS_MAX) {
            package.trees(&relation.target, &["chart"], |theirs| {
                let ours = read_chart(&theirs, sheet, place);
                // Every chart gets our colours, axes and legend.
                losses.add(Lost::ChartDetails, usize::from(ours.is_some()));
                found.extend(ours);
            })?;
        }
    }
    Ok(found)
}

fn read_chart(
    theirs: &Element,
    sheet: &ImportedSheet,
    (at, size): (Position, [u32; 2]),
) -> Option<ImportedChart> {
    let mut plots = theirs.child("plotArea")?.children.iter().filter(|plot| plot.name().ends_with("Chart"));
    let plot = plots.next().filter(|_| plots.next().is_none())?;
    let kind = match plot.name() {
        "lineChart" => ChartKind::Line,
        "barChart" if plot.setting("barDir").as_deref() == Some("bar") => ChartKind::Bar,
        "barChart" => ChartKind::Column,
        "pieChart" => ChartKind::Pie,
        "scatterChart" => ChartKind::Scatter,
        _ => return None,
    };
    if matches!(plot.setting("grouping").as_deref(), Some("stacked" | "percentStacked")) {
        return None;
    }
    let all = plot.children.iter().filter(|child| child.name() == "ser");
    let mut all: Vec<Series> = all.map(|theirs| read_series(theirs, sheet)).collect::<Option<_>>()?;
    let first = *all.first()?;
    match kind {
        ChartKind::Pie => all.truncate(1),
        ChartKind::Scatter => {}
        // The first series names the points of all.
        _ => all.iter_mut().for_each(|series| series.points = first.points),
    }
    let cells = all.iter().flat_map(|series| [series.name, series.points, Some(series.values)]).flatten();
    let data = cells.reduce(|one, other| one.and(&other))?;
    let (names, points) = (first.name.is_some(), first.points.is_some());
    let layouts = [
        DataLayout { header_row: names, header_col: points, series_in_rows: false },
        DataLayout { header_row: points, header_col: names, series_in_rows: true },
    ];
    let layout = layouts.into_iter().find(|layout| {
        let line =
            |one: &Series| if layout.series_in_rows { one.values.first_row } else { one.values.first_col };
        all.iter().all(|one| *one == series(data, *layout, line(one)) && one.points != Some(one.values))
            && drawn(sheet, data, *layout).is_subset(&all.iter().map(line).collect())
    })?;
    Some(ImportedChart {
        kind,
        title: theirs.child("title").map(title).unwrap_or_default(),
        data,
        layout,
        at,
        size,
    })
}

/// Returns the lines of a title as one, or the last known text of its cell.
fn title(title: &Element) -> String {
    let lines: Vec<String> = title.all("p").into_iter().map(|line| line.texts("t")).collect();
    lines.join(" ").replace(JOINER, "") + &title.texts("v")
}

/// Returns `None` if the series has cells of another sheet, or numbers that are in no cells.
fn read_series(theirs: &Element, sheet: &ImportedSheet) -> Option<Series> {
    let cells = |part: &Element| match &scan(&part.texts("f")).ok()?[..] {
        [Piece::Reference { sheet: Some(name), typed, .. }]
            if name.to_lowercase() == sheet.name.to_lowercase() =>
        {
            ranges(typed.rsplit('!').next()?).pop()
        }
        _ => None,
    };
    let points = match theirs.child("cat").or(theirs.child("xVal")) {
        Some(points) => Some(cells(points)?),
        None => None,
    };
    let values = cells(theirs.child("val").or(theirs.child("yVal"))?)?;
    Some(Series { name: theirs.child("tx").and_then(cells), points, values })
}

/// Returns the first cell and the size of a chart.
fn place(anchor: &Element, sheet: &ImportedSheet) -> Option<(Position, [u32; 2])> {
    let along = |axis: Axis, [line, offset, extent]: [&str; 3]| {
        let corner = |name| {
            let value = |part| anchor.child(name)?.child(part)?.text.trim().parse::<f64>().ok();
            let line = (value(line)? as usize).min(axis.count() - 1);
            Some((line, pixels_before(sheet, axis, line) + value(offset).unwrap_or(0.0) / EMU))
        };
        let (first, start) = corner("from")?;
        let pixels = match corner("to") {
            Some((_, end)) => end - start,
            None => number::<f64>(&anchor.child("ext")?.start, extent)? / EMU,
        };
        Some((first, pixels.round() as u32))
    };
    let (row, height) = along(Axis::Row, ["row", "rowOff", "cy"])?;
    let (col, width) = along(Axis::Col, ["col", "colOff", "cx"])?;
    Some((Position { row, col }, [width, height]))
}

/// Returns the distance of a line from the first one, in the pixels of other programs.
fn pixels_before(sheet: &ImportedSheet, axis: Axis, line: usize) -> f64 {
    let (usual, scale) = match axis {
        Axis::Row => (20.0, 96.0 / 72.0 / POINT_PIXELS),
        Axis::Col => (64.0, THEIR_DIGIT_PIXELS / DIGIT_PIXELS),
    };
    let more = sheet.lines.iter().filter(|lines| lines.range.axis == axis).map(|lines| {
        let size = if lines.hidden { 0.0 } else { lines.size.map_or(usual, |size| (size * scale).round()) };
        (size - usual) * line.saturating_sub(lines.range.at).min(lines.range.count) as f64
    });
    usual * line as f64 + more.sum::<f64>()
}
