//! Tests that charts either render correctly or report an error.

use proptest::prelude::*;
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::chart::{ChartAxis, ChartOptions};
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::{
    Axis, CellRange, ChartAction, ChartChange, ChartKind, DataLayout, Locale, Position, SheetAction,
    SheetDocument,
};

use super::plot::Series;
use super::scale::Scale;
use super::{Plot, PlotError};
use crate::Values;

/// Creates a sheet with a chart that covers all of its cells. Cells in the input are separated by `|`.
fn document_with_chart(rows: &[&str]) -> SheetDocument {
    let mut document = SheetDocument::new(7).unwrap();
    let cells = rows.iter().enumerate().flat_map(|(row, texts)| {
        texts.split('|').enumerate().map(move |(col, text)| (Position { row, col }, text))
    });
    document.enter_inputs(FIRST_SHEET, &cells.collect::<Vec<_>>()).unwrap();
    let first = Position::default();
    let all = CellRange::between(first, Position { row: rows.len() - 1, col: rows[0].matches('|').count() });
    document.apply_action(FIRST_SHEET, &SheetAction::Chart(ChartAction::Insert(all))).unwrap();
    document
}

fn change(document: &mut SheetDocument, change: ChartChange) {
    let id = document.workbook().sheet(FIRST_SHEET).unwrap().charts().next().unwrap().0.to_owned();
    document
        .apply_action(FIRST_SHEET, &SheetAction::Chart(ChartAction::Change(id, Box::new(change))))
        .unwrap();
}

fn plot(document: &SheetDocument) -> Result<Plot, PlotError> {
    let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
    Values::default().plot(document.workbook(), sheet, sheet.charts().next().unwrap().1)
}

fn of_kind(kind: ChartKind) -> ChartChange {
    ChartChange { kind: Some(kind), ..ChartChange::default() }
}

#[test]
fn crowded_columns_are_all_named() {
    for count in [3, 17] {
        let rows = Vec::from_iter((0..count).map(|row| format!("Driver {row}|500")));
        let mut document = document_with_chart(&Vec::from_iter(rows.iter().map(String::as_str)));
        change(&mut document, of_kind(ChartKind::Column));
        let svg = plot(&document).unwrap().svg(false).unwrap();
        assert_eq!((svg.matches(">Driver").count(), svg.contains("rotate")), (count, count > 3), "{svg}");
    }
}

#[test]
fn only_visible_numeric_cells_are_plotted() {
    let mut document = document_with_chart(&[
        "Item|Price|Note|Cost",
        "Tea|3|x|1",
        "Milk|none|y|2",
        "Salt||z|4",
        "Oil|7|x|8",
    ]);
    let hidden = DimensionRange { axis: Axis::Row, at: 4, count: 1 };
    document.apply_action(FIRST_SHEET, &SheetAction::Hide(hidden)).unwrap();
    let shown = plot(&document).unwrap();
    let series = |name: &str, index, values: [Option<f64>; 3]| Series {
        name: name.to_owned(),
        index,
        values: values.to_vec(),
        ..Series::default()
    };
    assert_eq!(shown.points, ["Tea", "Milk", "Salt"]);
    let price = series("Price", 0, [Some(3.0), None, None]);
    let cost = series("Cost", 2, [Some(1.0), Some(2.0), Some(4.0)]);
    assert_eq!(shown.series, [price, cost]);
    let layout = Some(DataLayout { header_row: true, header_col: true, series_in_rows: true });
    change(&mut document, ChartChange { layout, ..ChartChange::default() });
    let turned = plot(&document).unwrap();
    assert_eq!(turned.points, ["Price", "Note", "Cost"]);
    assert_eq!(turned.series[0], series("Tea", 0, [Some(3.0), None, Some(1.0)]));
    change(&mut document, ChartChange { title: Some("Shop".into()), ..of_kind(ChartKind::Pie) });
    let pie = plot(&document).unwrap();
    assert_eq!(
        (&pie.title[..], pie.series.len()),
        ("Shop: Tea", 1),
        "a pie chart should show one series and name it in the title"
    );
}

#[test]
fn data_that_cannot_be_plotted_returns_an_error() {
    let svg = |rows: &[&str], kind| {
        let mut document = document_with_chart(rows);
        change(&mut document, of_kind(kind));
        plot(&document).and_then(|plot| plot.svg(false)).map(drop)
    };
    let wide = "1|".repeat(31);
    for (rows, kind, why) in [
        (&["a|b", "c|d"][..], ChartKind::Column, PlotError::NoNumbers),
        (&["a|3", "b|-1"], ChartKind::Pie, PlotError::Negative),
        (&["a|0", "b|0"], ChartKind::Pie, PlotError::NoNumbers),
        (&["x|y", "a|3", "b|4"], ChartKind::Scatter, PlotError::NoCoordinates),
        (&["1e308", "-1e308"], ChartKind::Line, PlotError::Range),
        (&[&wide[..]; 40], ChartKind::Line, PlotError::TooManySeries),
    ] {
        assert_eq!(svg(rows, kind), Err(why), "{rows:?}");
    }
    let many = vec!["1"; 10_000];
    assert_eq!(svg(&many, ChartKind::Column), Err(PlotError::TooNarrow));
    assert_eq!(svg(&many, ChartKind::Line), Ok(()));
    let mut document = document_with_chart(&["a|3", "b|4"]);
    document.delete_dimension(FIRST_SHEET, Axis::Row, 0, 2).unwrap();
    assert_eq!(plot(&document), Err(PlotError::Deleted));
}

#[test]
fn date_axis_shows_dates_without_duplicate_labels() {
    let marks = |numbers: [f64; 2], code| {
        let scale =
            Scale::numeric(numbers.into_iter(), 0.0, 2.0, (&Default::default(), code), &Locale::default())
                .unwrap();
        scale.marks.into_iter().map(|(_, text)| text).collect::<Vec<String>>()
    };
    assert_eq!(
        marks([46_023.0, 46_024.0], Some("yyyy-mm-dd")),
        ["2026-01-01 00:00", "2026-01-01 12:00", "2026-01-02 00:00"]
    );
    assert_eq!(marks([46_024.0, 46_028.0], Some("yyyy-mm-dd hh:mm"))[0], "2026-01-02 00:00");
    assert_eq!(marks([46_060.0, 46_200.0], Some("yyyy-mm-dd")), ["2026-01-01", "2026-04-01", "2026-07-01"]);
    assert_eq!(marks([0.0, 0.01], Some("0%")), ["0", "0.005", "0.01"]);
    assert_eq!(marks([0.0, 2_000_000.0], None), ["0", "1,000,000", "2,000,000"]);
}

#[test]
fn cell_text_is_escaped_in_svg() {
    let mut document = document_with_chart(&["Item|<script>alert(1)</script>&\"'", "a\u{1}b|3", "c|4"]);
    change(&mut document, ChartChange { title: Some("</svg>\u{0}".into()), ..ChartChange::default() });
    let svg = plot(&document).unwrap().svg(true).unwrap();
    assert!(!svg.contains("<script") && svg.contains("&lt;/svg&gt;") && svg.contains("a b"), "{svg}");
    assert_eq!((svg.matches("</svg>").count(), svg.matches(['\u{0}', '\u{1}']).count()), (1, 0));
}

fn kinds() -> impl Strategy<Value = ChartKind> {
    proptest::sample::select(&ChartKind::ALL[..])
}

fn number() -> impl Strategy<Value = Option<f64>> {
    let any = any::<f64>().prop_map(|number| Some(number).filter(|number| number.is_finite()));
    prop_oneof![4 => (-1e4..1e4).prop_map(Some), 1 => Just(None), 1 => any, 1 => Just(Some(0.0))]
}

proptest! {
    #[test]
    fn arbitrary_numbers_never_crash_chart_rendering(
        kind in kinds(),
        size in [160u32..700, 160u32..700],
        table in (1usize..6, 1usize..40).prop_flat_map(|(series, points)| {
            proptest::collection::vec(proptest::collection::vec(number(), points), series)
        }),
        code in proptest::sample::select(&[None, Some("0%"), Some("yyyy-mm-dd"), Some("hh:mm"), Some("0")][..]),
        title in ".{0,40}",
        logarithmic in any::<Option<bool>>(),
        bounds in proptest::option::of([number(), number()]),
    ) {
        let axis = ChartAxis { title: Some(title.clone()), logarithmic, bounds, ..ChartAxis::default() };
        let points = table[0].len();
        let series = table.iter().enumerate();
        let series = series.map(|(index, values)| Series { name: title.clone(), index, kind, has_labels: true, format: code.map(str::to_owned), values: values.clone(), ..Series::default() });
        let plot = Plot {
            kind,
            size,
            points: (0..points).map(|point| format!("{title}{point}")).collect(),
            across: if kind == ChartKind::Scatter { table[0].clone() } else { Vec::new() },
            series: series.collect(),
            across_format: code.map(str::to_owned),
            options: ChartOptions { category_axis: axis.clone(), value_axis: axis, ..ChartOptions::default() },
            locale: Locale::default(),
            title,
            ..Plot::default()
        };
        if let Ok(svg) = plot.svg(false) {
            prop_assert!(svg.starts_with("<svg") && svg.trim_end().ends_with("</svg>"));
            prop_assert!(!svg.contains("=\"NaN") && !svg.contains("=\"inf"), "{}", svg);
        }
    }
}
