//! Tests that formatting is preserved in files, on the clipboard and in print.

use rustidocs_calc::view::rendered::RenderedCell;
use rustidocs_sheet::chart::SheetImage;
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::properties::PageSetup;
use rustidocs_sheet::style::rules::{ColorStop, Operand, Rule, Test, Threshold};
use rustidocs_sheet::{
    ChartAction, ChartChange, ChartKind, InputContext, SheetAction, SheetChange, SheetDocument, Stacking,
    Style, StyleChange,
};

use super::losses::LossKind;
use super::tests::{at, document, file, range, xlsx_round_trip};
use super::workbook_tests::build_zip;
use super::xlsx::write::replace_in_parts;
use super::{Format, calculate_values};

/// Returns a document with the headings Item, Note, Plan and Total, and three rows.
fn budget_document() -> SheetDocument {
    let mut document = SheetDocument::new(7).unwrap();
    let cells = "Item\tNote\tPlan\tTotal\nRent\tx\t5\t0\nFood\ty\t5\t5\nBus\tz\t5\t10";
    document.paste_text(FIRST_SHEET, range("A1", "A1"), cells).unwrap();
    document
}

pub(super) fn rendered(document: &SheetDocument, name: &str) -> RenderedCell {
    let (sheet, at) = (&document.workbook().sheets()[0], at(name));
    calculate_values(document.workbook())
        .unwrap()
        .with_formats(document.workbook(), sheet, at.row..at.row + 1)
        .unwrap()
        .render(sheet, sheet.key_at(at.row, at.col).unwrap())
        .unwrap()
}

#[test]
fn formatting_round_trips_through_xlsx() {
    let mut ours = budget_document();
    for (name, change) in [
        ("A1", StyleChange::Size(Some(36))),
        ("A1", StyleChange::Font(Some("Georgia".into()))),
        ("A2", StyleChange::Indent(true)),
        ("A2", StyleChange::Shrink(true)),
        ("A3", StyleChange::Link(Some("https://example.org/?a=1&b=2".into()))),
        ("A4", StyleChange::Link(Some("#Sheet1!D4".into()))),
    ] {
        ours.format(FIRST_SHEET, range(name, name), &change).unwrap();
    }
    let page =
        PageSetup { landscape: true, paper: 8, fit: Some([1, 0]), scale: None, margins: Some([0.5; 4]) };
    for change in
        [SheetChange::TabColor(Some("#ff0000".into())), SheetChange::HidesGrid(true), SheetChange::Page(page)]
    {
        ours.change_sheet_setting(FIRST_SHEET, &change).unwrap();
    }
    let (other, _) = ours.add_sheet(None).unwrap();
    ours.change_sheet_setting(&other, &SheetChange::Hidden(true)).unwrap();
    assert!(
        ours.change_sheet_setting(FIRST_SHEET, &SheetChange::Hidden(true)).is_err(),
        "one sheet must remain visible"
    );
    let seen = |document: &SheetDocument| {
        let settings = document.workbook().sheets().iter().map(|sheet| sheet.properties().clone());
        (["A1", "A2", "A3", "A4"].map(|name| rendered(document, name)), settings.collect::<Vec<_>>())
    };
    let (cells, settings) = seen(&xlsx_round_trip(&ours));
    assert_eq!((cells[0].scale, cells[3].link.as_deref()), (Some(18.0 / 11.0), Some("#Sheet1!D4")));
    assert!(cells[1].shrink);
    assert_eq!((cells, settings), seen(&ours));
}

#[test]
fn conditional_formatting_round_trips_through_xlsx() {
    let mut ours = budget_document();
    for (test, cells) in
        [(Test::Formula, ["A2", "B4"]), (Test::Scale, ["D2", "D4"]), (Test::Bar, ["D2", "D4"])]
    {
        let style = Style { fill: Some("#0000ff".into()), ..Style::default() };
        let rule = Rule::from_input(test, &["=$D2>$C2"], style, &InputContext::default()).unwrap();
        ours.add_rule(FIRST_SHEET, range(cells[0], cells[1]), &rule).unwrap();
    }
    let theirs = xlsx_round_trip(&ours);
    let fills = ["B3", "B4", "D2", "D3", "D4"].map(|name| rendered(&theirs, name).fill.unwrap_or_default());
    assert_eq!(fills, ["", "#0000ff", "#ffffff", "#8080ff", "#0000ff"]);
    let [half, whole] = ["D3", "D4"].map(|name| rendered(&theirs, name).bar.unwrap().to);
    assert_eq!(2.0 * half, whole);
}

#[test]
fn data_bar_limit_can_reference_a_cell() {
    let mut ours = budget_document();
    let stops =
        [Threshold::Number(0.0), Threshold::Formula].map(|at| ColorStop { at, color: "#0000ff".into() });
    let style = Style { number_format: Some(";;;".into()), ..Style::default() };
    let values = vec![Operand::Text("=$D$4*2".into())];
    let rule = Rule { test: Test::Bar, values, style, stops: stops.into(), is_open: true };
    ours.add_rule(FIRST_SHEET, range("C2", "C4"), &rule).unwrap();
    let cell = rendered(&xlsx_round_trip(&ours), "C3");
    assert_eq!((&*cell.text, cell.bar.unwrap().to), ("", 0.25));
}

#[test]
fn drawings_round_trip_through_xlsx() {
    // A one-pixel image, with just enough data to identify its type and size.
    let picture = SheetImage::from_bytes(b"GIF89a\x01\0\x01\0\0\0\0;");
    for change in [
        ChartChange { stacking: Some(Stacking::Percent), ..ChartChange::default() },
        ChartChange { kind: Some(ChartKind::Picture), picture, ..ChartChange::default() },
        ChartChange {
            kind: Some(ChartKind::Text),
            title: Some("Two\nlines".into()),
            ..ChartChange::default()
        },
    ] {
        let mut ours = budget_document();
        let ranges = vec![range("A1", "A4"), range("D1", "D4")];
        ours.apply_action(FIRST_SHEET, &SheetAction::Chart(ChartAction::InsertApart(ranges))).unwrap();
        let id = ours.workbook().sheets()[0].charts().next().unwrap().0.to_owned();
        ours.apply_action(FIRST_SHEET, &SheetAction::Chart(ChartAction::Change(id, Box::new(change))))
            .unwrap();
        let drawn = |document: &SheetDocument| {
            let (workbook, sheet) = (document.workbook(), &document.workbook().sheets()[0]);
            calculate_values(workbook)
                .unwrap()
                .plot(workbook, sheet, sheet.charts().next().unwrap().1)
                .unwrap()
                .svg(false)
                .unwrap()
        };
        let svg = drawn(&xlsx_round_trip(&ours));
        assert!(
            !svg.contains("Plan") && ["Food", "image/gif", "lines"].iter().any(|part| svg.contains(part))
        );
        assert_eq!(svg, drawn(&ours));
    }
}

#[test]
fn print_titles_repeat_on_every_page() {
    let mut ours = budget_document();
    ours.apply_action(FIRST_SHEET, &SheetAction::Chart(ChartAction::Insert(range("C1", "D4")))).unwrap();
    ours.enter_input(FIRST_SHEET, at("A70"), "The end").unwrap();
    ours.define_named_range(FIRST_SHEET, range("A1", "D1"), "Print_Titles").unwrap();
    let workbook = ours.workbook();
    let pages = calculate_values(workbook).unwrap().paginate(workbook, &workbook.sheets()[0]).unwrap();
    let has = |part| pages.iter().map(|page| page.svg().contains(part)).collect::<Vec<_>>();
    assert_eq!(["Note", "Rent", "The end"].map(has), [[true, true], [true, false], [false, true]]);
    assert_eq!(pages.iter().map(|page| page.svg().matches("viewBox").count()).collect::<Vec<_>>(), [2, 1]);
}

#[test]
fn pasted_cells_keep_their_formatting_and_line_breaks() {
    let mut ours = budget_document();
    let html = "<style>.xl65 {font-weight:700; background:#FFFF00}</style><table><tr>\
                <td class=xl65>one<br>two</td><td><font color='#ff0000'><i>3</i></font></td></tr></table>";
    ours.paste_external(FIRST_SHEET, range("F1", "F1"), "", Some(html), Default::default()).unwrap();
    let [first, second] = ["F1", "G1"].map(|name| rendered(&ours, name));
    assert_eq!((&*first.text, first.bold, first.fill.as_deref()), ("one\ntwo", true, Some("#ffff00")));
    assert_eq!((second.italic, second.bold, second.color.as_deref()), (true, false, Some("#ff0000")));
}

#[test]
fn ods_import_preserves_formatting() {
    let content = "<office:document-content><office:automatic-styles>\
        <number:percentage-style style:name='N'><number:number number:decimal-places='1'/>\
        <number:text>%</number:text></number:percentage-style>\
        <style:style style:name='base'><style:text-properties fo:font-weight='bold'/></style:style>\
        <style:style style:name='own' style:parent-style-name='base' style:data-style-name='N'>\
        <style:table-cell-properties fo:background-color='#FFEE00'/></style:style>\
        </office:automatic-styles><office:body><office:spreadsheet><table:table table:name='S'>\
        <table:table-row table:number-rows-repeated='2'><table:table-cell/></table:table-row><table:table-row>\
        <table:table-cell table:style-name='own' table:number-columns-spanned='2' office:value-type='percentage' \
        office:value='0.25'><text:p>25%</text:p></table:table-cell><table:covered-table-cell/>\
        </table:table-row></table:table></office:spreadsheet></office:body></office:document-content>";
    // The `mimetype` part is optional.
    let parts = [("META-INF/manifest.xml", "<manifest:manifest/>"), ("content.xml", content)];
    let (theirs, losses) =
        document(&build_zip(parts.map(|(path, text)| (path.to_owned(), text.to_owned())).into()));
    let cell = rendered(&theirs, "A3");
    assert_eq!((&*cell.text, cell.bold, cell.fill.as_deref()), ("25.0%", true, Some("#ffee00")));
    assert_eq!(theirs.workbook().sheets()[0].merges().collect::<Vec<_>>(), [range("A3", "B3")]);
    assert!(losses.is_empty(), "{losses:?}");
}

#[test]
fn custom_table_style_applies_cell_colors() {
    let mut ours = budget_document();
    ours.create_table(FIRST_SHEET, range("A1", "D4")).unwrap();
    ours.format(FIRST_SHEET, range("B2", "B2"), &StyleChange::Fill(Some("#0000ff".into()))).unwrap();
    let dxf = |rgb| format!("<dxf><fill><patternFill><bgColor rgb='FF{rgb}'/></patternFill></fill></dxf>");
    let own = format!(
        "<dxfs>{}</dxfs><tableStyles><tableStyle name='Own'><tableStyleElement type='wholeTable' dxfId='0'/>\
         <tableStyleElement type='headerRow' dxfId='1'/><tableStyleElement type='firstRowStripe' dxfId='2'/>\
         <tableStyleElement type='secondColumnStripe' dxfId='1'/></tableStyle></tableStyles>",
        ["111111", "222222", "333333"].map(dxf).concat()
    );
    let bytes =
        replace_in_parts(&file(&ours, Format::Xlsx).bytes, ("xl/styles", "<dxfs count=\"0\"/>", &own))
            .unwrap();
    let bytes =
        replace_in_parts(&bytes, ("xl/tables/", "showColumnStripes=\"0", "showColumnStripes=\"1")).unwrap();
    assert_eq!(
        document(&bytes).1.count(LossKind::TableDetails),
        1,
        "unsupported banding should be reported as lost"
    );
    let style = &ours.workbook().sheets()[0].tables()[0].style;
    let (theirs, _) = document(&replace_in_parts(&bytes, ("xl/tables/", style, "Own")).unwrap());
    let fills = ["A1", "A2", "A3", "B2", "B3"].map(|name| rendered(&theirs, name).fill.unwrap_or_default());
    assert_eq!(fills, ["#222222", "#333333", "#111111", "#0000ff", "#222222"]);
}

#[test]
fn axis_dates_keep_their_format_in_xlsx() {
    let mut ours = SheetDocument::new(7).unwrap();
    ours.paste_text(FIRST_SHEET, range("A1", "A1"), "Day\tCost\n2026-01-01\t1\n2026-03-01\t2").unwrap();
    ours.apply_action(FIRST_SHEET, &SheetAction::Chart(ChartAction::Insert(range("A1", "B3")))).unwrap();
    let (bytes, mut code) = (file(&ours, Format::Xlsx).bytes, None);
    let mut package = super::package::Package::open(&bytes).unwrap();
    package
        .visit_trees("xl/charts/chart1.xml", &["catAx"], |axis| {
            code = axis.find_all("numFmt")[0].attribute("formatCode")
        })
        .unwrap();
    assert_eq!(code.as_deref(), Some("yyyy-mm-dd"));
}

#[test]
fn table_text_color_overrides_default_font_color() {
    let mut ours = budget_document();
    ours.create_table(FIRST_SHEET, range("A1", "D4")).unwrap();
    let grey = ("xl/styles", "<color theme=\"1\"/>", "<color rgb='FF404040'/>");
    let (theirs, _) = document(&replace_in_parts(&file(&ours, Format::Xlsx).bytes, grey).unwrap());
    assert_eq!(["A1", "A2"].map(|name| rendered(&theirs, name).color.unwrap()), ["#ffffff", "#404040"]);
}

#[test]
fn chart_sheet_plots_hidden_rows_only_if_enabled() {
    for (shows_hidden, drawn) in
        [(false, &[Some(1.0), Some(4.0)][..]), (true, &[Some(1.0), Some(2.0), Some(4.0)])]
    {
        let (mut book, mut chart) = (rust_xlsxwriter::Workbook::new(), rust_xlsxwriter::Chart::new_line());
        chart.add_series().set_values("S!$A$1:$A$3");
        if shows_hidden {
            chart.show_hidden_data();
        }
        book.add_chartsheet().insert_chart(0, 0, &chart).unwrap();
        let sheet = book.add_worksheet().set_name("S").unwrap();
        sheet.write_column(0, 0, [1, 2, 4]).unwrap().set_row_hidden(1).unwrap();
        let theirs = xlsx_round_trip(&document(&book.save_to_buffer().unwrap()).0);
        let (workbook, sheet) = (theirs.workbook(), &theirs.workbook().sheets()[0]);
        let plot = calculate_values(workbook)
            .unwrap()
            .plot(workbook, sheet, sheet.charts().next().unwrap().1)
            .unwrap();
        assert_eq!(plot.series[0].values, drawn);
    }
}
