//! Chart import and export (ECMA-376 part 1, DrawingML).
//!
//! In xlsx, each series has its own ranges. On import, they are combined into a single chart range if that
//! produces the same series, because a single range is easier to edit.

use std::collections::BTreeSet;

use rust_xlsxwriter::{Chart, ChartFormat, ChartLegendPosition, ChartLine, ChartSolidFill, ChartType};
use rustidocs_sheet::chart::ChartSeries;
use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedChart, ImportedSheet};
use rustidocs_sheet::formula::scan::{FormulaToken, scan};
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{CellInput, CellRange, ChartKind, DataLayout, Stacking, Style};
use shared::limits::CHART_SERIES_MAX;

use super::address::corners;
use super::styles;
use super::theme::Theme;
use crate::element::Element;
use crate::losses::{LossKind, Losses};

/// An invisible character that stops `rust_xlsxwriter` from treating a title such as `Sold!Q1` as a
/// reference.
const JOINER: char = '\u{2060}';

/// Maximum size in bytes of one series' category labels. All of a chart's series are stored in a single
/// document property.
const LABELS_BYTES_MAX: usize = 500;

/// A series' ranges and their sheet names, in [`ChartSeries::cells`] order.
type SeriesRanges = [Option<(String, CellRange)>; 3];

/// Returns the series to plot for a range. Only series that contain numbers are included.
fn plotted_series(sheet: &ImportedSheet, data: CellRange, layout: DataLayout) -> Vec<SeriesRanges> {
    let first_row = data.first_row + usize::from(layout.header_row);
    let values = CellRange { first_row, first_col: data.first_col + usize::from(layout.header_col), ..data };
    // Many files have no cached formula values.
    let is_number = |cell: &&ImportedCell| matches!(cell.value, CellInput::Number(..) | CellInput::Nothing);
    let numbers =
        sheet.cells.iter().filter(is_number).filter(|cell| values.contains((cell.at.row, cell.at.col)));
    let line = |row, col| if layout.series_in_rows { row } else { col };
    let lines: BTreeSet<usize> = numbers.map(|cell| line(cell.at.row, cell.at.col)).collect();
    let all = layout
        .series(data)
        .filter(|[.., values]| values.is_some_and(|it| lines.contains(&line(it.first_row, it.first_col))));
    all.map(|cells| cells.map(|range| range.map(|range| (sheet.name.clone(), range)))).collect()
}

/// Parses a sheet-qualified reference. Returns `None` for anything else, such as a defined name or a
/// reference to another file.
fn parse_reference(text: &str) -> Option<(String, CellRange)> {
    match &scan(text).ok()?[..] {
        [FormulaToken::Reference { sheet: Some(name), target, .. }] if !name.contains('[') => {
            Some((name.to_string(), CellRange::from(target)))
        }
        _ => None,
    }
}

/// Converts a chart for export. Returns `None` if xlsx cannot represent it.
pub(super) fn write(sheet: &ImportedSheet, styles: &[Style], ours: &ImportedChart) -> Option<Chart> {
    let mut all: Vec<(SeriesRanges, ChartSeries)> = ours
        .series
        .iter()
        .map(|it| (it.cells.each_ref().map(|text| parse_reference(text)), it.clone()))
        .collect();
    if all.is_empty() {
        // We do not plot trailing empty points. The range may be entire columns.
        let filled =
            sheet.cells.iter().map(|cell| CellRange::cell(cell.at)).filter(|cell| ours.data.overlaps(cell));
        let CellRange { last_row, last_col, .. } = filled.reduce(|one, other| one.bounding_union(&other))?;
        all.extend(
            plotted_series(sheet, CellRange { last_row, last_col, ..ours.data }, ours.layout)
                .into_iter()
                .map(|cells| (cells, ChartSeries::default())),
        );
    }
    all.truncate(if ours.kind == ChartKind::Pie { 1 } else { all.len() });
    if all.len() > CHART_SERIES_MAX {
        return None;
    }
    let kinds = match ours.kind {
        ChartKind::Line => [ChartType::Line, ChartType::LineStacked, ChartType::LinePercentStacked],
        ChartKind::Column => [ChartType::Column, ChartType::ColumnStacked, ChartType::ColumnPercentStacked],
        ChartKind::Bar => [ChartType::Bar, ChartType::BarStacked, ChartType::BarPercentStacked],
        ChartKind::Area => [ChartType::Area, ChartType::AreaStacked, ChartType::AreaPercentStacked],
        ChartKind::Pie => [ChartType::Pie; 3],
        _ if all.iter().any(|(_, series)| series.is_line) => [ChartType::ScatterStraight; 3],
        _ => [ChartType::Scatter; 3],
    };
    let (mut chart, mut lines) = (Chart::new(kinds[ours.stacking as usize]), None);
    let is_over =
        |series: &ChartSeries| series.is_line && matches!(ours.kind, ChartKind::Column | ChartKind::Area);
    for ([name, points, values], series) in &all {
        fn cells((sheet, range): &(String, CellRange)) -> (&str, u32, u16, u32, u16) {
            let (first_row, first_col, last_row, last_col) = corners(*range);
            (sheet, first_row, first_col, last_row, last_col)
        }
        let into = if is_over(series) {
            lines.get_or_insert_with(|| Chart::new(ChartType::Line))
        } else {
            &mut chart
        };
        let theirs =
            into.add_series().set_values(cells(values.as_ref()?)).set_secondary_axis(series.is_secondary);
        if let Some(points) = points {
            theirs.set_categories(cells(points));
        }
        match (name, values.as_ref()?.1) {
            (Some(name), _) => theirs.set_name(cells(name)),
            _ if !series.name.is_empty() => theirs.set_name(&literal(&series.name)),
            (_, values) if ours.layout.series_in_rows => theirs.set_name(&(values.first_row + 1).to_string()),
            (_, values) => theirs.set_name(&column_name(values.first_col)),
        };
        match series.color.as_deref().and_then(styles::rgb) {
            Some(color) if series.is_line || ours.kind == ChartKind::Line => {
                theirs.set_format(ChartFormat::new().set_line(ChartLine::new().set_color(color)))
            }
            Some(color) => {
                theirs.set_format(ChartFormat::new().set_solid_fill(ChartSolidFill::new().set_color(color)))
            }
            None => theirs,
        };
    }
    // Without their format, LibreOffice shows dates on the axis as numbers.
    let points =
        all.first().and_then(|([_, points, _], _)| points.as_ref()).filter(|(name, _)| *name == sheet.name);
    let own =
        points.and_then(|(_, range)| sheet.styles.iter().rfind(|(at, _)| range.contains((at.row, at.col))));
    if let Some(code) = own.and_then(|(_, style)| styles.get(*style)?.number_format.as_deref()) {
        if ours.kind == ChartKind::Bar { chart.y_axis() } else { chart.x_axis() }.set_num_format(code);
    }
    if let Some(lines) = lines {
        chart.combine(&lines);
    }
    if ours.series.iter().any(|series| series.shows_hidden) {
        chart.show_hidden_data();
    }
    if !ours.title.is_empty() {
        chart.title().set_name(&literal(&ours.title));
    }
    if ours.kind == ChartKind::Bar {
        // Put the first bar at the top to match the row order.
        chart.y_axis().set_reverse();
    }
    chart.legend().set_position(ChartLegendPosition::Bottom);
    chart.validate().ok()?;
    Some(chart)
}

fn literal(text: &str) -> String {
    text.replace('!', &format!("!{JOINER}")).replace('=', &format!("{JOINER}="))
}

/// Reads a chart for the given position. Returns `None` if we cannot display all of its series.
pub(super) fn read(
    theirs: &Element,
    sheet: &ImportedSheet,
    theme: &Theme,
    place: &ImportedChart,
    losses: &mut Losses,
) -> Option<ImportedChart> {
    let plots = theirs.child("plotArea")?.children.iter().filter(|plot| plot.name().ends_with("Chart"));
    let plots: Vec<(ChartKind, &Element)> =
        plots.map(|plot| Some((kind(plot)?, plot))).collect::<Option<_>>()?;
    let (kind, main) = *plots.iter().find(|(kind, _)| *kind != ChartKind::Line).or(plots.first())?;
    let axis = |plot: &Element| plot.find_all("axId").pop().and_then(|axis| axis.attribute("val"));
    // Excel 2007 leaves this element out instead of switching it off.
    let shows_hidden = theirs.child("plotVisOnly").is_none_or(|it| it.is_false("val"));
    let mut series = Vec::new();
    for (own, plot) in &plots {
        // Only line charts can be overlaid on another chart type.
        if *own != kind && (*own != ChartKind::Line || !matches!(kind, ChartKind::Column | ChartKind::Area)) {
            return None;
        }
        for theirs in plot.children.iter().filter(|child| child.name() == "ser") {
            let one = read_series(theirs, *own, plot, theme)?;
            series.push(ChartSeries {
                is_line: one.is_line || *own != kind,
                is_secondary: axis(plot) != axis(plots[0].1),
                shows_hidden,
                ..one
            });
        }
    }
    series.truncate(if kind == ChartKind::Pie { 1 } else { CHART_SERIES_MAX + 1 });
    let stacking = match main.setting("grouping").as_deref() {
        Some("stacked") => Stacking::Stacked,
        Some("percentStacked") => Stacking::Percent,
        _ => Stacking::None,
    };
    let mut all: Vec<SeriesRanges> =
        series.iter().map(|it| it.cells.each_ref().map(|text| parse_reference(text))).collect();
    let [name, points, values] = all.first()?.clone();
    // All series use the category labels of the first series.
    all.iter_mut().filter(|_| kind != ChartKind::Scatter).for_each(|cells| cells[1].clone_from(&points));
    let own = all.iter().flatten().flatten().filter(|(name, _)| *name == sheet.name).map(|(_, range)| *range);
    let data = own.reduce(|one, other| one.bounding_union(&other)).unwrap_or(CellRange::cell(place.at));
    let layouts = [
        DataLayout { header_row: name.is_some(), header_col: points.is_some(), series_in_rows: false },
        DataLayout { header_row: points.is_some(), header_col: name.is_some(), series_in_rows: true },
    ];
    let is_plain = |it: &ChartSeries| {
        !it.is_line && !it.is_secondary && !it.shows_hidden && it.color.is_none() && it.labels.is_empty()
    };
    let same = layouts
        .into_iter()
        .find(|layout| series.iter().all(is_plain) && plotted_series(sheet, data, *layout) == all);
    // Imported charts always use our standard axes and legend.
    losses.add(LossKind::ChartDetails, 1);
    Some(ImportedChart {
        kind,
        title: theirs.child("title").map(title).unwrap_or_default(),
        data,
        layout: same.unwrap_or(
            layouts[usize::from(values.is_some_and(|(_, range)| range.rows() == 1 && range.cols() > 1))],
        ),
        stacking,
        series: if same.is_some() { Vec::new() } else { series },
        ..place.clone()
    })
}

fn kind(plot: &Element) -> Option<ChartKind> {
    Some(match &*plot.name().replace("3D", "") {
        "lineChart" => ChartKind::Line,
        "barChart" if plot.setting("barDir").as_deref() == Some("bar") => ChartKind::Bar,
        "barChart" => ChartKind::Column,
        "areaChart" => ChartKind::Area,
        "pieChart" | "doughnutChart" => ChartKind::Pie,
        "scatterChart" => ChartKind::Scatter,
        _ => return None,
    })
}

/// Returns a title as a single line. If the title refers to a cell, returns that cell's cached text.
fn title(title: &Element) -> String {
    let lines: Vec<String> = title.find_all("p").into_iter().map(|line| line.joined_text("t")).collect();
    (lines.join(" ") + &title.joined_text("v")).replace(JOINER, "")
}

/// Reads category labels stored in the chart itself. Returns `None` if they are too long.
fn labels(points: &Element) -> Option<Vec<String>> {
    let labels: Vec<String> = points
        .child("strLit")
        .or(points.child("numLit"))?
        .find_all("pt")
        .iter()
        .map(|point| point.joined_text("v"))
        .collect();
    (labels.iter().map(|label| label.len() + 3).sum::<usize>() <= LABELS_BYTES_MAX).then_some(labels)
}

/// Reads a chart series. Returns `None` if its values are not in a single range.
fn read_series(theirs: &Element, kind: ChartKind, plot: &Element, theme: &Theme) -> Option<ChartSeries> {
    let cells = |part: &Element| Some(part.joined_text("f")).filter(|text| parse_reference(text).is_some());
    let (points, labels) = match (theirs.child("cat"), theirs.child("xVal")) {
        (_, Some(points)) => (cells(points)?, Vec::new()),
        (Some(points), _) => cells(points)
            .map_or_else(|| Some((String::new(), labels(points)?)), |it| Some((it, Vec::new())))?,
        _ => Default::default(),
    };
    let (values, name) = (cells(theirs.child("val").or(theirs.child("yVal"))?)?, theirs.child("tx"));
    let (look, named) = (theirs.child("spPr"), name.and_then(cells));
    let line = look.and_then(|look| look.child("ln"));
    let is_line = kind == ChartKind::Scatter
        && plot.setting("scatterStyle").is_some_and(|style| style != "marker")
        && line.is_none_or(|line| line.child("noFill").is_none());
    let fill =
        if is_line || kind == ChartKind::Line { line } else { look }.and_then(|look| look.child("solidFill"));
    Some(ChartSeries {
        name: name.filter(|_| named.is_none()).map(title).unwrap_or_default(),
        cells: [named.unwrap_or_default(), points, values],
        labels,
        is_line,
        color: fill.filter(|_| kind != ChartKind::Pie).and_then(|fill| theme.drawing_color(fill)),
        ..ChartSeries::default()
    })
}
