//! Chart import (ECMA-376 part 1, DrawingML).
//!
//! In xlsx, each series has its own ranges. On import, they are combined into a single chart range if that
//! produces the same series, because a single range is easier to edit.

use rustidocs_sheet::chart::{ChartAxis, ChartOptions, ChartSeries, NO_FILL};
use rustidocs_sheet::exchange::imported_workbook::{ImportedChart, ImportedSheet};
use rustidocs_sheet::{CellRange, ChartKind, DataLayout, Stacking};
use shared::limits::CHART_SERIES_MAX;

use super::chart_data::{ChartData, join_references, parse_references, plotted_series};
use super::chart_export::JOINER;
use super::theme::Theme;
use super::unrecognized;
use crate::element::Element;
use crate::losses::{LossKind, Losses};

/// Reads a chart for the given position. Returns `None` if we cannot draw it with the same meaning.
pub(super) fn read(
    theirs: &Element,
    sheet: &ImportedSheet,
    theme: &Theme,
    place: &ImportedChart,
    data: &mut ChartData,
    losses: &mut Losses,
) -> Option<ImportedChart> {
    let area = theirs.child("plotArea")?;
    let plots = area.children.iter().filter(|plot| plot.child("ser").is_some());
    let plots: Vec<(ChartKind, &Element)> =
        plots.map(|plot| Some((kind(plot)?, plot))).collect::<Option<_>>()?;
    let overlays = [ChartKind::Area, ChartKind::Line, ChartKind::Scatter];
    let (kind, main) = *plots.iter().min_by_key(|(kind, _)| overlays.iter().position(|it| it == kind))?;
    if !plots.iter().all(|plot| is_supported(*plot, (kind, main))) {
        return None;
    }
    let axis_id = |plot: &Element, index: usize| plot.find_all("axId").get(index)?.attribute("val");
    let axis = |plot, index| {
        area.children
            .iter()
            .find(|it| it.name().ends_with("Ax") && it.setting("axId") == axis_id(plot, index))
    };
    let [category_axis, value_axis] =
        [0, 1].map(|index| axis(main, index).map(read_axis).unwrap_or_default());
    // Bars grow up and down from where the axes cross, but ours start at zero or at the edge.
    let base = axis(main, 0).and_then(|it| it.setting("crossesAt")?.parse::<f64>().ok()).unwrap_or(0.0);
    let edge = value_axis.bounds.and_then(|[min, _]| min).or(value_axis.logarithmic.map(|_| 1.0));
    let visible = |value: f64| value.max(edge.unwrap_or(f64::MIN));
    if matches!(kind, ChartKind::Bar | ChartKind::Column | ChartKind::Area) && visible(base) != visible(0.0) {
        return None;
    }
    let mut options = ChartOptions { category_axis, value_axis, ..ChartOptions::default() };
    if kind == ChartKind::Bar && axis(main, 0).is_some() {
        // By default, Excel lists bars from the bottom, and we from the top.
        options.category_axis.reversed = options.category_axis.reversed.xor(Some(false));
    }
    let (mut series, is_pivot) = (Vec::<ChartSeries>::new(), theirs.child("pivotFmts").is_some());
    for (own, plot) in &plots {
        // If the secondary axis is deleted, its series use the primary one.
        let is_secondary =
            axis_id(plot, 1) != axis_id(main, 1) && axis(plot, 1).is_none_or(|it| !it.is_enabled("delete"));
        if let Some(axis) = axis(plot, 1).filter(|_| is_secondary) {
            options.secondary_axis = read_axis(axis);
        }
        for one in series_of(plot).take(if kind == ChartKind::Pie { 1 } else { usize::MAX }) {
            // Excel draws nothing for a series whose cells are gone.
            let Some(values) = one.child("val").or(one.child("yVal")) else { continue };
            if values.find_all("pt").is_empty() && values.joined_text("f").contains("#REF!") {
                continue;
            }
            let (name, drawn) = (one.child("tx"), drawn_as(one, *own, plot));
            let mut named = parse_references(&name.map(|it| it.joined_text("f")).unwrap_or_default());
            named.retain(|(_, range)| !is_pivot || range.cell_count() == 1);
            let points = match (series.first(), categories(one)) {
                (Some(first), _) if kind != ChartKind::Scatter => first.cells[1].clone(),
                // If the x values are text, Excel numbers the points.
                (_, Some(it)) if kind != ChartKind::Scatter || it.find_all("strCache").is_empty() => data
                    .references(it, is_pivot)
                    .or(it.joined_text("f").contains("#REF!").then(String::new))?,
                _ => String::new(),
            };
            // Such error bars are the data itself, like the whiskers of a box plot.
            if one.child("errBars").is_some() && color(one, drawn, theme).as_deref() == Some(NO_FILL) {
                return None;
            }
            let index = series.len();
            let point_colors = one.find_all("dPt").into_iter().filter_map(|point| {
                Some((
                    format!("{index}:{}", point.setting("idx")?.parse::<u8>().ok()?),
                    color(point, drawn, theme)?,
                ))
            });
            options.colors.extend(point_colors.chain(Some(index.to_string()).zip(color(one, drawn, theme))));
            series.push(ChartSeries {
                name: name.filter(|_| named.is_empty()).map(title).unwrap_or_default(),
                cells: [join_references(&named), points, data.references(values, is_pivot)?],
                is_line: drawn == ChartKind::Line && drawn != kind,
                kind: Some(drawn).filter(|drawn| ![kind, ChartKind::Line].contains(drawn)),
                is_secondary,
                // Excel 2007 leaves this element out instead of switching it off.
                shows_hidden: !theirs.is_enabled("plotVisOnly"),
                has_labels: one
                    .child("dLbls")
                    .or(plot.child("dLbls"))
                    .is_some_and(|it| it.is_enabled("showVal")),
                ..ChartSeries::default()
            });
        }
    }
    let has_lines = series.iter().any(|it| [ChartKind::Line, ChartKind::Scatter].contains(&it.kind_in(kind)));
    options.blanks_as_zero =
        theirs.setting("dispBlanksAs").filter(|it| has_lines && it == "zero").map(|_| true);
    let first = series.first().filter(|_| series.len() <= CHART_SERIES_MAX)?;
    let [name, points, values] = first.cells.each_ref().map(|text| parse_references(text).pop());
    let ranges = series.iter().flat_map(|it| &it.cells).flat_map(|text| parse_references(text));
    let own = ranges.filter(|(name, _)| *name == sheet.name).map(|(_, range)| range);
    let data = own.reduce(|one, other| one.bounding_union(&other)).unwrap_or(CellRange::cell(place.at));
    let layouts = [
        DataLayout { header_row: name.is_some(), header_col: points.is_some(), series_in_rows: false },
        DataLayout { header_row: points.is_some(), header_col: name.is_some(), series_in_rows: true },
    ];
    let same = layouts.into_iter().filter(|_| options.colors.is_empty()).find(|layout| {
        let plotted = plotted_series(sheet, data, *layout).into_iter();
        plotted.map(|(_, cells)| ChartSeries { cells, ..ChartSeries::default() }).eq(series.iter().cloned())
    });
    let details = ["trendline", "errBars", "hiLowLines", "datalabelsRange", "multiLvlStrRef"];
    let is_custom = |labels: &&Element| {
        let has_format = labels
            .child("numFmt")
            .is_some_and(|it| it.is_false("sourceLinked") && !it.has("formatCode", "General"));
        labels.is_enabled("showSerName")
            || has_format && labels.is_enabled("showVal")
            || labels.find_all("dLbl").iter().any(|it| {
                it.child("tx").is_some() || it.is_enabled("showVal") && !labels.is_enabled("showVal")
            })
    };
    let has_details = area.contains(&details)
        || has_lines && theirs.setting("dispBlanksAs").as_deref() == Some("span")
        || theirs.find_all("title").iter().any(|it| !it.joined_text("f").is_empty());
    losses.add_if(LossKind::ChartDetails, has_details || area.find_all("dLbls").iter().any(is_custom));
    losses.add(LossKind::Unrecognized, unrecognized::count_in_chart(theirs));
    losses.add_if(LossKind::ExternalLinks, area.joined_text("f").replace("[0]", "").contains('['));
    Some(ImportedChart {
        kind,
        title: theirs.child("title").map(title).unwrap_or_default(),
        data,
        layout: same.unwrap_or(layouts[usize::from(values.is_some_and(|(_, it)| it.cols() > it.rows()))]),
        stacking: stacking(main),
        series: if same.is_some() { Vec::new() } else { series },
        options,
        ..place.clone()
    })
}

/// Returns true if we can draw a group of series in a chart with this main group.
fn is_supported((own, plot): (ChartKind, &Element), (kind, main): (ChartKind, &Element)) -> bool {
    let is_single = series_of(plot).count() == 1;
    let cells = |series| categories(series).map(|it| it.joined_text("f"));
    match (kind, own) {
        _ if plot.child("upDownBars").is_some() || plot.name() == "doughnutChart" && !is_single => false,
        _ if std::ptr::eq(plot, main) => true,
        // Only the main group can be stacked.
        _ if stacking(plot) == Stacking::Percent || stacking(plot) == Stacking::Stacked && !is_single => {
            false
        }
        _ if own == kind => kind != ChartKind::Pie,
        (ChartKind::Bar | ChartKind::Pie, _) | (_, ChartKind::Bar | ChartKind::Pie) => false,
        (_, ChartKind::Scatter) => {
            series_of(plot).filter_map(cells).all(|it| Some(it) == main.child("ser").and_then(cells))
        }
        _ => true,
    }
}

fn series_of(plot: &Element) -> impl Iterator<Item = &Element> {
    plot.children.iter().filter(|child| child.name() == "ser")
}

fn categories(series: &Element) -> Option<&Element> {
    series.child("cat").or(series.child("xVal")).filter(|it| !it.children.is_empty())
}

fn kind(plot: &Element) -> Option<ChartKind> {
    Some(match &*plot.name().replace("3D", "") {
        "lineChart" => ChartKind::Line,
        "barChart" if plot.setting("barDir").as_deref() == Some("bar") => ChartKind::Bar,
        "barChart" => ChartKind::Column,
        "areaChart" => ChartKind::Area,
        "pieChart" | "doughnutChart" | "ofPieChart" => ChartKind::Pie,
        "scatterChart" => ChartKind::Scatter,
        _ => return None,
    })
}

fn stacking(plot: &Element) -> Stacking {
    match plot.setting("grouping").as_deref() {
        Some("stacked") => Stacking::Stacked,
        Some("percentStacked") => Stacking::Percent,
        _ => Stacking::None,
    }
}

/// Returns how a series looks. In both line and scatter charts, it can be a line or only markers.
fn drawn_as(series: &Element, kind: ChartKind, plot: &Element) -> ChartKind {
    let has_line = plot.setting("scatterStyle").map_or(kind == ChartKind::Line, |style| style != "marker")
        && series.child("spPr").and_then(|look| look.child("ln")?.child("noFill")).is_none();
    match kind {
        ChartKind::Scatter if has_line => ChartKind::Line,
        ChartKind::Line if !has_line && stacking(plot) == Stacking::None => ChartKind::Scatter,
        _ => kind,
    }
}

/// Reads the color of a series or point. A shape that only has an outline gets the outline's color.
fn color(of: &Element, kind: ChartKind, theme: &Theme) -> Option<String> {
    let look = match (kind, of.child("marker")) {
        (ChartKind::Scatter, Some(it)) if it.setting("symbol").as_deref() == Some("none") => {
            return Some(NO_FILL.to_owned());
        }
        (ChartKind::Scatter, marker) => marker?.child("spPr")?,
        (ChartKind::Line, _) => of.child("spPr")?.child("ln")?,
        _ => of.child("spPr")?,
    };
    let is_clear = |fill: &Element| fill.find_all("alpha").iter().any(|it| it.has("val", "0"));
    if look.child("noFill").is_some() || look.child("solidFill").is_some_and(is_clear) {
        let outline = look.child("ln").and_then(|line| theme.drawing_color(line.child("solidFill")?));
        return Some(outline.filter(|it| it != "#ffffff").unwrap_or_else(|| NO_FILL.to_owned()));
    }
    let color = theme
        .drawing_color(look.child("solidFill").or_else(|| look.child("gradFill")?.find_all("gs").pop())?)?;
    // We do not import backgrounds, so a white line would disappear.
    Some(color).filter(|it| it != "#ffffff" || !matches!(kind, ChartKind::Line | ChartKind::Scatter))
}

fn read_axis(axis: &Element) -> ChartAxis {
    let scaling = |name| axis.child("scaling")?.setting(name);
    let bounds = ["min", "max"].map(|name| scaling(name)?.parse().ok());
    let format = axis.child("numFmt").filter(|it| it.is_false("sourceLinked"));
    // The title may rely on display units, as in "Sales (millions)".
    let units = axis.child("dispUnits").and_then(display_format);
    ChartAxis {
        title: axis.child("title").map(title),
        logarithmic: scaling("logBase").map(|_| true),
        reversed: scaling("orientation").filter(|it| it == "maxMin").map(|_| true),
        bounds: Some(bounds).filter(|bounds| *bounds != [None; 2]),
        format: units
            .map(str::to_owned)
            .or_else(|| format?.attribute("formatCode").filter(|it| it != "General")),
    }
}

/// Returns the number format for the display units of an axis, or `None` if they are not supported.
pub(super) fn display_format(units: &Element) -> Option<&'static str> {
    // Each comma divides by 1,000.
    match &*units.setting("builtInUnit")? {
        "thousands" => Some(r#"#,##0,"K""#),
        "millions" => Some(r#"#,##0.0,,"M""#),
        _ => None,
    }
}

/// Returns a title as a single line. If the title refers to a cell, returns that cell's cached text.
fn title(title: &Element) -> String {
    let lines: Vec<String> = title.find_all("p").into_iter().map(|line| line.joined_text("t")).collect();
    (lines.join(" ") + &title.joined_text("v")).replace(JOINER, "").trim().to_owned()
}
