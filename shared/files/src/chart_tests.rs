//! Tests that imported charts keep their meaning, or are reported as lost.

use rust_xlsxwriter::{
    Chart, ChartAxisDisplayUnitType, ChartDataLabel, ChartDataTable, ChartFormat, ChartTrendline,
    ChartTrendlineType, ChartType, Format, Workbook,
};
use rustidocs_calc::view::chart::Plot;
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::{Axis, ChartKind, SheetDocument};

use super::losses::LossKind;
use super::tests::{at, document, xlsx_round_trip};
use super::xlsx::write::replace_in_parts;

/// Builds a file with a chart. Its columns contain tasks, start dates, durations, and powers of 100.
fn file(chart: &Chart) -> Vec<u8> {
    let (mut book, date) = (Workbook::new(), Format::new().set_num_format("d mmm"));
    book.define_name("Days", "=OFFSET(S!$C$1,0,0,COUNT(S!$C$1:$C$9))").unwrap();
    let sheet = book.add_worksheet().set_name("S").unwrap();
    sheet.write_column(0, 0, ["Dig", "Build", "Paint"]).unwrap();
    sheet.write_column_with_format(0, 1, [46_023, 46_028, 46_038], &date).unwrap();
    sheet.write_column_matrix(0, 2, [[5, 10, 3], [1, 100, 10_000]]).unwrap();
    sheet.insert_chart(5, 5, chart).unwrap();
    book.save_to_buffer().unwrap()
}

fn chart(kind: ChartType, series: &[&str]) -> Chart {
    let mut chart = Chart::new(kind);
    series.iter().for_each(|values| _ = chart.add_series().set_values(*values));
    chart
}

fn plot(document: &SheetDocument) -> Plot {
    let (workbook, sheet) = (document.workbook(), &document.workbook().sheets()[0]);
    super::calculate_values(workbook)
        .unwrap()
        .plot(workbook, sheet, sheet.charts().next().unwrap().1)
        .unwrap()
}

/// Imports a chart, and checks that neither this nor a round trip loses anything.
#[track_caller]
fn import(file: &[u8]) -> SheetDocument {
    let (document, losses) = document(file);
    assert!(losses.is_empty(), "{losses:?}");
    assert_eq!(plot(&xlsx_round_trip(&document)).svg(false), plot(&document).svg(false));
    document
}

/// Returns the leading numbers of each SVG element that contains `part`.
fn coordinates(svg: &str, part: &str) -> Vec<Vec<f64>> {
    let numbers =
        |it: &str| it.split(|c: char| !c.is_ascii_digit() && c != '.').flat_map(str::parse).collect();
    svg.split('<').filter(|element| element.contains(part)).map(numbers).collect()
}

#[test]
fn gantt_bars_start_on_their_dates() {
    let mut chart = Chart::new(ChartType::BarStacked);
    chart
        .add_series()
        .set_categories("S!A1:A3")
        .set_values("S!B1:B3")
        .set_format(ChartFormat::new().set_no_fill());
    chart.add_series().set_values("S!C1:C3").set_point_colors(&["#111111", "#222222"]);
    chart.x_axis().set_min(46_023).set_max(46_043);
    let exported = plot(&xlsx_round_trip(&import(&file(&chart))));
    assert_eq!(exported.options.value_axis.format.as_deref(), Some("d mmm"));
    let svg = exported.svg(false).unwrap();
    let [third, eighth] = [">3 Jan", ">8 Jan"].map(|tick| coordinates(&svg, tick)[0][0]);
    let build = &coordinates(&svg, "#222222")[0];
    assert_eq!(
        [build[0], build[2]].map(|x| (3.0 + 5.0 * (x - third) / (eighth - third)).round()),
        [6.0, 16.0]
    );
}

#[test]
fn logarithmic_axis_title_and_data_labels_are_drawn() {
    let mut chart = Chart::new_line();
    chart.add_series().set_values("S!D1:D3").set_data_label(ChartDataLabel::new().show_value());
    chart.y_axis().set_log_base(10).set_name("Cells per ml");
    let svg = plot(&import(&file(&chart))).svg(false).unwrap();
    let dots = coordinates(&svg, "circle");
    assert!((dots[0][1].midpoint(dots[2][1]) - dots[1][1]).abs() < 0.2, "{dots:?}");
    assert!(svg.contains(">Cells per ml<") && svg.contains(">10000<"), "{svg}");
}

#[test]
fn exported_pie_shows_percentages() {
    let mut labeled = Chart::new_pie();
    labeled.add_series().set_values("S!C1:C3").set_data_label(ChartDataLabel::new().show_value());
    for pie in [chart(ChartType::Pie, &["S!C1:C3"]), labeled] {
        let document = import(&file(&pie));
        let values = super::calculate_values(document.workbook()).unwrap();
        let exported = super::export(document.workbook(), &values, super::Format::Xlsx, None).unwrap();
        let mut parts = zip::ZipArchive::new(std::io::Cursor::new(exported.bytes)).unwrap();
        let xml = std::io::read_to_string(parts.by_name("xl/charts/chart1.xml").unwrap()).unwrap();
        assert!(xml.contains(r#"showPercent val="1""#), "{xml}");
    }
}

#[test]
fn scattered_series_follows_its_cells() {
    let mut document = import(&file(&chart(ChartType::Column, &["=(S!$C$1:$C$3,S!$D$2)"])));
    assert_eq!(plot(&document).series[0].values, [5.0, 10.0, 3.0, 100.0].map(Some));
    document.move_dimension(FIRST_SHEET, Axis::Row, 2, 1, 9).unwrap();
    document.enter_input(FIRST_SHEET, at("D2"), "7").unwrap();
    assert_eq!(plot(&document).series[0].values, [5.0, 10.0, 7.0].map(Some));
}

#[test]
fn named_series_grows_and_literal_series_keeps_its_values() {
    for (formula, expected) in [("[0]!Days", &[5.0, 10.0, 3.0, 8.0][..]), ("", &[5.0, 10.0, 3.0])] {
        let file = file(&chart(ChartType::Column, &["S!C1:C3"]));
        let mut document = import(&replace_in_parts(&file, ("xl/charts/", "S!$C$1:$C$3", formula)).unwrap());
        document.enter_input(FIRST_SHEET, at("C4"), "8").unwrap();
        assert_eq!(Vec::from_iter(plot(&document).series[0].values.iter().flatten().copied()), expected);
    }
}

#[test]
fn scatter_series_without_x_values_does_not_hide_the_others() {
    let mut chart = Chart::new_scatter();
    chart.add_series().set_categories("S!E1:E3").set_values("S!C1:C3");
    chart.add_series().set_categories("S!C1:C3").set_values("S!D1:D3");
    let svg = plot(&document(&file(&chart)).0).svg(false).unwrap();
    assert_eq!(coordinates(&svg, "circle").len(), 3, "{svg}");
}

#[test]
fn blank_cell_is_plotted_as_zero_if_the_file_says_so() {
    let mut line = chart(ChartType::Line, &["S!C1:C3"]);
    let mut document = import(&file(line.show_empty_cells_as(rust_xlsxwriter::ChartEmptyCells::Zero)));
    document.enter_input(FIRST_SHEET, at("C2"), "").unwrap();
    assert_eq!(plot(&xlsx_round_trip(&document)).series[0].values, [5.0, 0.0, 3.0].map(Some));
}

#[test]
fn combo_chart_keeps_its_secondary_axis() {
    let mut area = Chart::new_area();
    area.add_series().set_values("S!D1:D3").set_secondary_axis(true);
    let mut columns = chart(ChartType::Column, &["S!C1:C3"]);
    columns.y2_axis().set_name("Cells");
    let plot = plot(&import(&file(columns.combine(&area))));
    assert_eq!((plot.series[1].kind, plot.series[1].is_secondary), (ChartKind::Area, true));
    assert!(plot.svg(false).unwrap().contains(">Cells<"));
}

#[test]
fn chart_whose_meaning_would_change_is_reported_as_lost() {
    let two = |kind| chart(kind, &["S!C1:C3", "S!D1:D3"]);
    let lost = |chart: &Chart| {
        [LossKind::Charts, LossKind::ChartDetails].map(|it| document(&file(chart)).1.count(it))
    };
    assert_eq!(lost(&two(ChartType::Doughnut)), [1, 0]);
    assert_eq!(lost(two(ChartType::Line).set_up_down_bars(true)), [1, 0]);
    assert_eq!(lost(two(ChartType::Column).combine(&two(ChartType::LineStacked))), [1, 0]);
    assert_eq!(
        lost(two(ChartType::Line).show_empty_cells_as(rust_xlsxwriter::ChartEmptyCells::Connected)),
        [0, 1]
    );
    let mut from_target = two(ChartType::Column);
    from_target.y_axis().set_crossing(rust_xlsxwriter::ChartAxisCrossing::AxisValue(4.0));
    assert_eq!(lost(&from_target), [1, 0]);
    from_target.y_axis().set_min(4);
    assert_eq!(lost(&from_target), [0, 0]);
    let mut linked = two(ChartType::Column);
    linked.title().set_name("=S!$A$1");
    assert_eq!(lost(&linked), [0, 1]);
    for label in
        [ChartDataLabel::new().show_series_name(), ChartDataLabel::new().show_value().set_num_format("0%")]
    {
        let mut labeled = Chart::new_line();
        labeled.add_series().set_values("S!C1:C3").set_data_label(label);
        assert_eq!(lost(&labeled), [0, 1]);
    }
    let mut trend = Chart::new_line();
    trend
        .add_series()
        .set_values("S!C1:C3")
        .set_trendline(ChartTrendline::new().set_type(ChartTrendlineType::Linear));
    assert_eq!(lost(&trend), [0, 1]);
}

#[test]
fn unknown_chart_features_are_reported() {
    let unrecognized = |file: &[u8]| document(file).1.count(LossKind::Unrecognized);
    let line = || chart(ChartType::Line, &["S!C1:C3"]);
    assert_eq!(unrecognized(&file(&line())), 0);

    assert_eq!(unrecognized(&file(line().set_drop_lines(true))), 1);
    assert_eq!(unrecognized(&file(line().set_data_table(&ChartDataTable::new()))), 1);

    for (units, expected) in
        [(ChartAxisDisplayUnitType::Thousands, 0), (ChartAxisDisplayUnitType::Hundreds, 1)]
    {
        let mut scaled = line();
        scaled.y_axis().set_display_unit_type(units);
        assert_eq!(unrecognized(&file(&scaled)), expected);
    }

    let invented = replace_in_parts(&file(&line()), ("xl/charts/", "</c:ser>", "<c:glow/></c:ser>")).unwrap();
    assert_eq!(unrecognized(&invented), 1);
}
