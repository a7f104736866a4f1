//! Chart export (ECMA-376 part 1, DrawingML).

use rust_xlsxwriter::{
    Chart, ChartDataLabel, ChartEmptyCells, ChartFormat, ChartLegendPosition, ChartLine, ChartMarker,
    ChartMarkerType, ChartPoint, ChartRange, ChartSolidFill, ChartType,
};
use rustidocs_sheet::chart::{ChartAxis, ChartSeries, NO_FILL};
use rustidocs_sheet::exchange::imported_workbook::{ImportedChart, ImportedSheet, ImportedWorkbook};
use rustidocs_sheet::format::NumberFormat;
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{CellRange, ChartKind};
use shared::limits::CHART_SERIES_MAX;

use super::address::corners;
use super::chart_data::{join_references, parse_references, plotted_series};
use super::styles;

/// An invisible character that stops `rust_xlsxwriter` from treating a title such as `Sold!Q1` as a
/// reference.
pub(super) const JOINER: char = '\u{2060}';

/// Converts a chart for export. Returns `None` if xlsx cannot represent it.
pub(super) fn write(sheet: &ImportedSheet, book: &ImportedWorkbook, ours: &ImportedChart) -> Option<Chart> {
    let (ImportedChart { kind, options, .. }, mut all) =
        (ours, Vec::from_iter(ours.series.iter().cloned().enumerate()));
    if all.is_empty() {
        let plotted = plotted_series(sheet, trim(sheet, ours.data)?, ours.layout).into_iter();
        all.extend(plotted.map(|(index, cells)| (index, ChartSeries { cells, ..ChartSeries::default() })));
    }
    all.truncate(if *kind == ChartKind::Pie { 1 } else { all.len() });
    let types = |kind| match kind {
        ChartKind::Line => [ChartType::Line, ChartType::LineStacked, ChartType::LinePercentStacked],
        ChartKind::Column => [ChartType::Column, ChartType::ColumnStacked, ChartType::ColumnPercentStacked],
        ChartKind::Bar => [ChartType::Bar, ChartType::BarStacked, ChartType::BarPercentStacked],
        ChartKind::Area => [ChartType::Area, ChartType::AreaStacked, ChartType::AreaPercentStacked],
        ChartKind::Pie => [ChartType::Pie; 3],
        _ if all.iter().any(|(_, series)| series.is_line) => [ChartType::ScatterStraight; 3],
        _ => [ChartType::Scatter; 3],
    };
    let (mut chart, mut overlay) = (Chart::new(types(*kind)[ours.stacking as usize]), None);
    for (index, series) in Some(&all).filter(|all| all.len() <= CHART_SERIES_MAX)? {
        let (own, color) = (series.kind_in(*kind), options.color(&index.to_string()));
        // Over categories, markers belong to a line chart. Only two chart types can be combined.
        let group = if own == ChartKind::Scatter { ChartKind::Line } else { own };
        let into = if [group, ChartKind::Scatter].contains(kind) {
            &mut chart
        } else {
            let (other, into) = overlay.get_or_insert_with(|| (group, Chart::new(types(group)[0])));
            (*other == group).then_some(into)?
        };
        let [name, points, values] = series.cells.each_ref().map(|text| range(text, book));
        let theirs = into.add_series().set_values(&values?).set_secondary_axis(series.is_secondary);
        points.map(|points| theirs.set_categories(&points));
        match (name, parse_references(&series.cells[2]).first()?.1) {
            (Some(name), _) => theirs.set_name(&name),
            _ if !series.name.is_empty() => theirs.set_name(&literal(&series.name)),
            // The name of a single series would become the title.
            _ if all.len() == 1 => theirs,
            (_, values) if ours.layout.series_in_rows => theirs.set_name(&(values.first_row + 1).to_string()),
            (_, values) => theirs.set_name(&column_name(values.first_col)),
        };
        theirs.set_format(&mut format(color, own));
        if own == ChartKind::Scatter {
            theirs.set_marker(
                ChartMarker::new().set_type(ChartMarkerType::Circle).set_format(&mut format(color, own)),
            );
        }
        let colors = (0..=u8::MAX).map(|point| options.color(&format!("{index}:{point}")));
        theirs.set_points(&Vec::from_iter(
            colors.map(|it| ChartPoint::new().set_format(&mut format(it, ChartKind::Pie))),
        ));
        let (mut label, is_pie) = (ChartDataLabel::new(), *kind == ChartKind::Pie);
        // Our pie charts always show percentages.
        let label = if is_pie { label.show_percentage() } else { &mut label };
        if options.data_labels.map_or(series.has_labels, |all| all && color != Some(NO_FILL)) {
            theirs.set_data_label(label.show_value());
        } else if is_pie {
            theirs.set_data_label(label);
        }
    }
    // Without their format, LibreOffice shows dates on the axis as numbers.
    let mut axes = [options.category_axis.clone(), options.value_axis.clone()];
    for (axis, cells) in axes.iter_mut().zip(&all.first()?.1.cells[1..]) {
        axis.format = axis.format.take().or_else(|| {
            let (_, range) = parse_references(cells).pop().filter(|(name, _)| *name == sheet.name)?;
            let (_, style) = sheet.styles.iter().rfind(|(at, _)| range.contains((at.row, at.col)))?;
            book.styles.get(*style)?.number_format.clone().filter(|code| NumberFormat::is_date_time(code))
        });
    }
    if *kind == ChartKind::Bar {
        // We put the first bar at the top, to match the row order.
        axes[0].reversed.get_or_insert(true);
        axes.reverse();
    }
    write_axis(chart.x_axis(), &axes[0]);
    write_axis(chart.y_axis(), &axes[1]);
    write_axis(chart.y2_axis(), &options.secondary_axis);
    if let Some((_, overlay)) = &overlay {
        chart.combine(overlay);
    }
    if ours.series.iter().any(|series| series.shows_hidden) {
        chart.show_hidden_data();
    }
    if options.blanks_as_zero == Some(true) {
        chart.show_empty_cells_as(ChartEmptyCells::Zero);
    }
    if !ours.title.is_empty() {
        chart.title().set_name(&literal(&ours.title));
    }
    chart.legend().set_position(ChartLegendPosition::Bottom);
    chart.validate().ok()?;
    Some(chart)
}

fn write_axis(theirs: &mut rust_xlsxwriter::ChartAxis, ours: &ChartAxis) {
    let [min, max] = ours.bounds.unwrap_or_default();
    min.map(|min| theirs.set_min(min));
    max.map(|max| theirs.set_max(max));
    ours.title.as_deref().filter(|title| !title.is_empty()).map(|title| theirs.set_name(&literal(title)));
    ours.format.as_ref().map(|code| theirs.set_num_format(code));
    (ours.logarithmic == Some(true)).then(|| theirs.set_log_base(10));
    (ours.reversed == Some(true)).then(|| theirs.set_reverse());
}

fn format(color: Option<&str>, kind: ChartKind) -> ChartFormat {
    let mut format = ChartFormat::new();
    (kind == ChartKind::Scatter).then(|| format.set_no_line());
    match color.map(styles::rgb) {
        Some(Some(color)) if kind == ChartKind::Line => format.set_line(ChartLine::new().set_color(color)),
        Some(Some(color)) => format.set_solid_fill(ChartSolidFill::new().set_color(color)),
        Some(None) => format.set_no_fill().set_no_line(),
        None => &mut format,
    };
    format
}

fn range(text: &str, book: &ImportedWorkbook) -> Option<ChartRange> {
    let ranges = parse_references(text);
    let [(name, range)] = &ranges[..] else {
        return ranges
            .first()
            .map(|_| ChartRange::new_from_string(&format!("=({})", join_references(&ranges))));
    };
    let sheet =
        book.sheets.iter().find(|it| it.name == *name && range.rows() > shared::limits::CHART_CELLS_MAX);
    let (first_row, first_col, last_row, last_col) =
        corners(sheet.and_then(|it| trim(it, *range)).unwrap_or(*range));
    Some(ChartRange::new_from_range(name, first_row, first_col, last_row, last_col))
}

/// Removes the trailing empty cells, which we do not plot. The range may be entire columns.
fn trim(sheet: &ImportedSheet, range: CellRange) -> Option<CellRange> {
    let filled = sheet.cells.iter().map(|cell| CellRange::cell(cell.at)).filter(|cell| range.overlaps(cell));
    let CellRange { last_row, last_col, .. } = filled.reduce(|one, other| one.bounding_union(&other))?;
    Some(CellRange { last_row, last_col, ..range })
}

fn literal(text: &str) -> String {
    text.replace('!', &format!("!{JOINER}")).replace('=', &format!("{JOINER}="))
}
