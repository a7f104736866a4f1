//! Tests for entering values in formatted cells, and for paste and move operations.

use super::*;
use crate::document::genesis::FIRST_SHEET;
use crate::{Cell, InputContext, Locale, SheetEdit, format};

struct Fixture {
    document: SheetDocument,
}

fn at(cell: &str) -> Position {
    Position::from_a1(cell).unwrap()
}

fn range(from: &str, to: &str) -> CellRange {
    CellRange::between(at(from), at(to))
}

impl Fixture {
    fn new() -> Fixture {
        let mut document = SheetDocument::new(1).unwrap();
        document.set_input_context(InputContext { locale: Locale::default(), year: Some(2026) });
        Fixture { document }
    }

    fn enter(&mut self, cell: &str, text: &str) {
        self.document.enter_input(FIRST_SHEET, at(cell), text).unwrap();
    }

    fn input_at(&self, cell: &str) -> String {
        let workbook = self.document.workbook();
        let sheet = workbook.sheet(FIRST_SHEET).unwrap();
        sheet
            .key_at(at(cell).row, at(cell).col)
            .map(|key| workbook.input_text(sheet, key))
            .unwrap_or_default()
    }

    fn inputs_at(&self, cells: &[&str]) -> Vec<String> {
        cells.iter().map(|cell| self.input_at(cell)).collect()
    }

    /// Returns a cell's formatted number.
    fn display_text(&self, cell: &str) -> String {
        let sheet = self.document.workbook().sheet(FIRST_SHEET).unwrap();
        let key = sheet.key_at(at(cell).row, at(cell).col).unwrap();
        match sheet.cell(key) {
            Some(Cell::Number(number)) => {
                format::format_value(*number, sheet.number_format(key), sheet.locale())
            }
            other => format!("{other:?}"),
        }
    }
}

#[test]
fn cell_keeps_its_format_if_compatible_with_input() {
    for (before, after, shows) in [
        ("$5", "7.25", "$7.25"),
        ("14.05.2026", "2026-02-14", "14.02.2026"),
        ("14.05.2026", "900", "900"),
        ("14.05.2026", "14.05.2026 12:30", "14.05.2026 12:30"),
        ("$5", "2026-02-14", "2026-02-14"),
        ("10%", "10.5%", "10.5%"),
        ("10%", "12", "12%"),
        ("10%", "0.2", "20%"),
        ("10%", "$12", "$12.00"),
        ("12:30", "9:05", "09:05"),
        ("12:30:15", "27:30", "27:30"),
        ("12:30", "9:05:30", "9:05:30"),
        ("1,200", "1234.56", "1,234.56"),
        ("5", "2.5", "2.5"),
    ] {
        let mut fixture = Fixture::new();
        fixture.enter("A1", before);
        fixture.enter("A1", after);
        assert_eq!(fixture.display_text("A1"), shows, "{after} over {before}");
    }
}

#[test]
fn explicit_format_is_preserved() {
    for (code, typed, shows) in [
        ("0", "2.5", "3"),
        ("0.00", "$1,200.5", "1200.50"),
        ("0.00", "10%", "0.10"),
        ("dd.mm.yyyy", "3/4", "04.03.2026"),
    ] {
        let mut fixture = Fixture::new();
        let give = |style: &mut crate::Style| style.number_format = Some(code.to_owned());
        fixture.document.restyle(FIRST_SHEET, range("A1", "A1"), give).unwrap();
        fixture.enter("A1", typed);
        assert_eq!(fixture.display_text("A1"), shows, "{typed} in {code}");
    }
    let mut fixture = Fixture::new();
    fixture
        .document
        .restyle(FIRST_SHEET, range("A1", "A1"), |style| style.number_format = Some("@".into()))
        .unwrap();
    fixture.enter("A1", "12");
    assert_eq!(
        (fixture.input_at("A1"), fixture.display_text("A1")),
        ("12".into(), "Some(Text(\"12\"))".into())
    );
}

#[test]
fn reentering_the_same_text_is_a_no_op() {
    for country in ["en_US", "de_DE", "fr_FR", "sv_SE"] {
        let mut fixture = Fixture::new();
        for text in [
            "$900.00",
            "1234.5",
            "2026-02-14",
            "14.05.2026 12:30",
            "12:30:15",
            "27:30",
            "12.5%",
            "1.5E3",
            "007",
            "'12",
        ] {
            fixture.document.set_input_context(InputContext { locale: Locale::default(), year: None });
            fixture.enter("A1", text);
            fixture
                .document
                .set_input_context(InputContext { locale: Locale::from_name(country), year: None });
            let shown = fixture.input_at("A1");
            let edit = fixture.document.enter_input(FIRST_SHEET, at("A1"), &shown).unwrap();
            assert_eq!(edit, SheetEdit::default(), "{text} is shown as {shown} in {country}");
        }
    }
}

#[test]
fn paste_repeats_to_fill_selection() {
    let mut fixture = Fixture::new();
    fixture.enter("A1", "=B1*2");
    let copied = fixture.document.copy(FIRST_SHEET, range("A1", "A1")).unwrap();
    fixture.document.paste(FIRST_SHEET, range("A2", "A4"), &copied).unwrap();
    assert_eq!(fixture.inputs_at(&["A2", "A3", "A4", "A5"]), ["=B2*2", "=B3*2", "=B4*2", ""]);
    fixture.enter("B1", "x");
    let copied = fixture.document.copy(FIRST_SHEET, range("A1", "B1")).unwrap();
    fixture.document.paste(FIRST_SHEET, range("C1", "F4"), &copied).unwrap();
    assert_eq!(fixture.inputs_at(&["C1", "D1", "E4", "F4", "G1"]), ["=D1*2", "x", "=F4*2", "x", ""]);
    fixture.document.paste(FIRST_SHEET, range("H1", "J1"), &copied).unwrap();
    assert_eq!(
        fixture.inputs_at(&["H1", "I1", "J1", "K1"]),
        ["=I1*2", "x", "", ""],
        "the paste should not repeat unless it fits evenly"
    );
    fixture.document.paste_text(FIRST_SHEET, range("A8", "A9"), "$5\n").unwrap();
    assert_eq!((fixture.display_text("A8"), fixture.display_text("A9")), ("$5.00".into(), "$5.00".into()));
}

#[test]
fn copied_formula_survives_insert_or_sort() {
    let mut fixture = Fixture::new();
    for (cell, text) in [("A1", "2"), ("A2", "1"), ("B5", "=$A$1+A5")] {
        fixture.enter(cell, text);
    }
    let copied = fixture.document.copy(FIRST_SHEET, range("B5", "B5")).unwrap();
    fixture.document.insert_dimension(FIRST_SHEET, Axis::Row, 0, 1).unwrap();
    fixture.document.paste(FIRST_SHEET, range("D6", "D7"), &copied).unwrap();
    assert_eq!(fixture.inputs_at(&["D6", "D7"]), ["=$A$2+C6", "=$A$2+C7"]);
    let copied = fixture.document.copy(FIRST_SHEET, range("B6", "B6")).unwrap();
    fixture.document.sort_rows(FIRST_SHEET, range("A2", "A3"), &[2, 1]).unwrap();
    fixture.document.paste(FIRST_SHEET, range("D8", "D8"), &copied).unwrap();
    assert_eq!(fixture.input_at("D8"), "=$A$2+C8", "the formula should match the source cell");
    // The formula text on the clipboard would now reference a different cell.
    fixture.enter("B6", "new");
    assert_eq!(fixture.document.paste(FIRST_SHEET, range("D9", "D9"), &copied), Err(EditError::CopyAgain));
    let copied = fixture.document.copy(FIRST_SHEET, range("D8", "D8")).unwrap();
    fixture.enter("D8", "new");
    fixture.document.paste(FIRST_SHEET, range("D9", "D9"), &copied).unwrap();
    assert_eq!(fixture.input_at("D9"), "=$A$2+C9", "no row should have moved");
}

#[test]
fn references_are_updated_when_cells_are_cut_and_pasted() {
    let mut fixture = Fixture::new();
    let (other, _) = fixture.document.add_sheet(Some("Other")).unwrap();
    for (cell, text) in [
        ("A1", "5"),
        ("A2", "=A1*2"),
        ("A3", "=A2+B9"),
        ("C1", "=A1+$A$2"),
        ("C2", "=SUM(A1:A3)"),
        ("C3", "=SUM(A1:A4)"),
        ("D1", "'=A1"),
    ] {
        fixture.enter(cell, text);
    }
    fixture.document.enter_input(&other, at("A1"), "=Sheet1!A3").unwrap();
    fixture.document.define_name(FIRST_SHEET, "Rate", "=A1").unwrap();
    let of_other = |fixture: &Fixture| {
        let workbook = fixture.document.workbook();
        let sheet = workbook.sheet(&other).unwrap();
        let names: Vec<String> = workbook.names().map(|(_, formula)| formula).collect();
        (workbook.input_text(sheet, sheet.key_at(0, 0).unwrap()), names.concat())
    };
    let all = ["A1", "A2", "A3", "C1", "C2", "C3", "D1", "B2", "B3", "B4"];
    let before = fixture.inputs_at(&all);

    let cut = fixture.document.cut(FIRST_SHEET, range("A1", "A3")).unwrap();
    assert_eq!(fixture.inputs_at(&all), before, "cut cells should remain until they are pasted");
    fixture.document.paste(FIRST_SHEET, range("B2", "B2"), &cut).unwrap();
    assert_eq!(
        fixture.inputs_at(&all),
        ["", "", "", "=B2+$B$3", "=SUM(B2:B4)", "=SUM(A1:A4)", "'=A1", "5", "=B2*2", "=B3+B9"]
    );
    assert_eq!(of_other(&fixture), ("=Sheet1!B4".into(), "=Sheet1!$B$2".into()));
    fixture.document.undo().unwrap();
    assert_eq!(fixture.inputs_at(&all), before);
    assert_eq!(of_other(&fixture), ("=Sheet1!A3".into(), "=Sheet1!$A$1".into()));
    fixture.document.redo().unwrap();
    assert_eq!(of_other(&fixture), ("=Sheet1!B4".into(), "=Sheet1!$B$2".into()));
}

#[test]
fn cut_and_paste_works_across_sheets_and_with_overlapping_ranges() {
    let mut fixture = Fixture::new();
    let (other, _) = fixture.document.add_sheet(Some("Other")).unwrap();
    for (cell, text) in [("A1", "=A2+C1"), ("A2", "3"), ("C1", "=A1+A2")] {
        fixture.enter(cell, text);
    }
    let cut = fixture.document.cut(FIRST_SHEET, range("A1", "A2")).unwrap();
    fixture.document.paste(FIRST_SHEET, range("A2", "A2"), &cut).unwrap();
    assert_eq!(fixture.inputs_at(&["A1", "A2", "A3", "C1"]), ["", "=A3+C1", "3", "=A2+A3"]);
    let cut = fixture.document.cut(FIRST_SHEET, range("A2", "A3")).unwrap();
    let edit = fixture.document.paste(FIRST_SHEET, range("A2", "A2"), &cut).unwrap();
    assert_eq!(edit, SheetEdit::default(), "pasting cells onto themselves should do nothing");

    let cut = fixture.document.cut(FIRST_SHEET, range("A2", "A2")).unwrap();
    // The cell is changed and moved before it is pasted.
    fixture.enter("A2", "=A3*C1");
    fixture.document.insert_dimension(FIRST_SHEET, Axis::Row, 0, 1).unwrap();
    fixture.document.paste(&other, range("B2", "B2"), &cut).unwrap();
    let workbook = fixture.document.workbook();
    let sheet = workbook.sheet(&other).unwrap();
    assert_eq!(workbook.input_text(sheet, sheet.key_at(1, 1).unwrap()), "=Sheet1!A4*Sheet1!C2");
    assert_eq!(fixture.inputs_at(&["A3", "A4", "C2"]), ["", "3", "=Other!B2+A4"]);
}

#[test]
fn entire_column_is_copied_up_to_the_last_used_row() {
    let mut fixture = Fixture::new();
    for (cell, text) in [("A1", "1"), ("A3", "=A1"), ("B4", "x")] {
        fixture.enter(cell, text);
    }
    let column =
        |col: usize| CellRange { first_row: 0, first_col: col, last_row: SHEET_ROWS_MAX - 1, last_col: col };
    let copied = fixture.document.copy(FIRST_SHEET, column(0)).unwrap();
    assert_eq!(copied.paste_range(column(2)), range("C1", "C4"));
    fixture.document.paste(FIRST_SHEET, column(1), &copied).unwrap();
    assert_eq!(fixture.inputs_at(&["B1", "B2", "B3", "B4"]), ["1", "", "=B1", ""]);
}

#[test]
fn copied_column_preserves_empty_rows() {
    let mut fixture = Fixture::new();
    fixture.document.paste_text(FIRST_SHEET, range("A1", "A1"), "1\n\n3\n").unwrap();
    assert_eq!(fixture.inputs_at(&["A1", "A2", "A3"]), ["1", "", "3"]);
    let html = "<table><tr><td sdval=\"1234.567\" sdnum=\"1033;0;#,##0.00\">1,234.57</td></tr></table>";
    fixture
        .document
        .paste_external(FIRST_SHEET, range("B1", "B1"), "", Some(html), Default::default())
        .unwrap();
    assert_eq!((fixture.input_at("B1"), fixture.display_text("B1")), ("1234.567".into(), "1,234.57".into()));
    fixture
        .document
        .paste_external(FIRST_SHEET, range("B1", "B1"), "7", Some("<p>words</p>"), PasteMode::All)
        .unwrap();
    assert_eq!(fixture.document.workbook().sheets()[0].cell_at(0, 1), Some(&crate::Cell::Number(7.0)));
}

#[test]
fn moving_a_column_updates_references_even_to_empty_cells() {
    let mut fixture = Fixture::new();
    let (other, _) = fixture.document.add_sheet(Some("Other")).unwrap();
    for (cell, text) in [
        ("B1", "5"),
        ("B50", "7"),
        ("F1", "=SUM(B:B)"),
        ("F2", "=SUM($B$1:B100)+B900"),
        ("F3", "=SUM(A:B)"),
        ("F4", "=SUM(2:2)"),
    ] {
        fixture.enter(cell, text);
    }
    let column =
        |col| CellRange { first_row: 0, first_col: col, last_row: SHEET_ROWS_MAX - 1, last_col: col };
    let formulas = ["F1", "F2", "F3", "F4"];
    let cut = fixture.document.cut(FIRST_SHEET, column(1)).unwrap();
    assert_eq!(fixture.document.paste(FIRST_SHEET, range("C5", "C5"), &cut).unwrap_err(), EditError::Beyond);
    fixture.enter("B60", "typed after it was cut");
    fixture.document.paste(FIRST_SHEET, column(2), &cut).unwrap();
    assert_eq!(
        fixture.inputs_at(&["B1", "B60", "C1", "C50", "C60"]),
        ["", "", "5", "7", "typed after it was cut"]
    );
    assert_eq!(fixture.inputs_at(&formulas), ["=SUM(C:C)", "=SUM($C$1:C100)+C900", "=SUM(A:B)", "=SUM(2:2)"]);

    fixture.document.enter_input(&other, at("A200"), "replaced").unwrap();
    fixture.document.insert_dimension(&other, Axis::Row, 3, 1).unwrap();
    let cut = fixture.document.cut(FIRST_SHEET, column(2)).unwrap();
    fixture.document.paste(&other, range("A1", "A1"), &cut).unwrap();
    assert_eq!(
        fixture.inputs_at(&formulas),
        ["=SUM(Other!A:A)", "=SUM(Other!$A$1:A100)+Other!A900", "=SUM(A:B)", "=SUM(2:2)"]
    );
    assert_eq!(fixture.document.workbook().sheet(&other).unwrap().used_extent(), (60, 1));
}

#[test]
fn pasting_into_percent_cells_does_not_rescale_numbers() {
    let mut fixture = Fixture::new();
    for cell in ["A1", "A2", "A3", "A4"] {
        fixture.enter(cell, "10%");
    }
    let html = "<table><tr><td sdval=\"5\" sdnum=\"1033;0;General\">5</td></tr>\
                <tr><td sdval=\"0.25\" sdnum=\"1033;0;0%\">25%</td></tr></table>";
    fixture
        .document
        .paste_external(FIRST_SHEET, range("A1", "A1"), "", Some(html), Default::default())
        .unwrap();
    assert_eq!((fixture.display_text("A1"), fixture.display_text("A2")), ("5".into(), "25%".into()));
    fixture.document.paste_text(FIRST_SHEET, range("A3", "A3"), "5\n0.5").unwrap();
    assert_eq!(
        (fixture.display_text("A3"), fixture.display_text("A4")),
        ("5%".into(), "50%".into()),
        "the value should be parsed as if it were typed"
    );
}

#[test]
fn formatting_an_open_ended_range_produces_a_small_update() {
    let mut fixture = Fixture::new();
    let all = CellRange { last_row: SHEET_ROWS_MAX - 1, last_col: SHEET_COLS_MAX - 1, ..range("A1", "A1") };
    let column = CellRange { last_row: SHEET_ROWS_MAX - 1, ..range("B1", "B1") };
    fixture.document.restyle(FIRST_SHEET, column, |style| style.italic = true).unwrap();
    fixture.document.restyle(FIRST_SHEET, range("C2", "C2"), |style| style.underline = true).unwrap();
    let edit =
        fixture.document.restyle(FIRST_SHEET, CellRange { first_row: 29, ..all }, |style| style.bold = true);
    let bytes: usize = edit.unwrap().updates.iter().map(Vec::len).sum();
    assert!(bytes < 5_000, "{bytes} bytes");
    let sheet = fixture.document.workbook().sheet(FIRST_SHEET).unwrap();
    let looks = |cell: &str| {
        let style =
            sheet.style(sheet.key_at(at(cell).row, at(cell).col).unwrap()).cloned().unwrap_or_default();
        (style.bold, style.italic, style.underline)
    };
    assert_eq!(
        ["A1", "B1", "C2", "XFD29"].map(looks),
        [(false, false, false), (false, true, false), (false, false, true), (false, false, false)]
    );
    assert_eq!(
        ["A30", "B30", "XFD1048576"].map(looks),
        [(true, false, false), (true, true, false), (true, false, false)]
    );
}

#[test]
fn typing_a_new_header_expands_the_table() {
    let mut fixture = Fixture::new();
    let cells = |fixture: &Fixture| fixture.document.workbook().listed_names().next().unwrap().1;
    fixture.document.paste_text(FIRST_SHEET, range("A1", "A1"), "Price\n1\n2\n3").unwrap();
    fixture.document.create_table(FIRST_SHEET, range("A1", "A4")).unwrap();
    fixture.enter("C3", "a remark");
    fixture.enter("B1", "Double");
    fixture.enter("C1", "Remarks");
    assert_eq!(cells(&fixture), "=Sheet1!$A$1:$B$4", "a column that already had content should be excluded");
    fixture.enter("B3", "=A3*2");
    assert_eq!(fixture.inputs_at(&["B2", "B3", "B4", "B5"]), ["=A2*2", "=A3*2", "=A4*2", ""]);
    fixture.document.undo().unwrap();
    assert_eq!(fixture.inputs_at(&["B2", "B3", "B4"]), ["", "", ""]);
    fixture.enter("B2", "7");
    fixture.enter("B3", "=A3*2");
    assert_eq!(fixture.input_at("B4"), "", "a non-empty column should not be autofilled");

    fixture.document.define_name(FIRST_SHEET, "table1", "=A1:C9").unwrap();
    assert_eq!(
        fixture.document.workbook().table("Table1").unwrap().1.columns,
        ["Price", "Double", "Remarks"]
    );
    assert_eq!(fixture.document.define_name(FIRST_SHEET, "Table1", "=A1"), Err(EditError::Table));
}

#[test]
fn row_inserted_above_totals_becomes_part_of_the_table() {
    let mut fixture = Fixture::new();
    fixture.document.paste_text(FIRST_SHEET, range("A1", "A1"), "Price\tDouble\n1\n2\nTotal").unwrap();
    fixture.document.define_name(FIRST_SHEET, "Costs", "=TABLE(A1:B4,TRUE)").unwrap();
    fixture.enter("B2", "=A2*2");
    fixture.document.insert_dimension(FIRST_SHEET, Axis::Row, 3, 1).unwrap();
    assert_eq!(fixture.inputs_at(&["B3", "B4", "B5"]), ["=A3*2", "=A4*2", ""]);
    assert_eq!(fixture.document.workbook().table("Costs").unwrap().1.data_range(), Some(range("A2", "B4")));
}

#[test]
fn table_on_deleted_sheet_is_listed_as_a_broken_reference() {
    let mut fixture = Fixture::new();
    let (other, _) = fixture.document.add_sheet(Some("Other")).unwrap();
    fixture.document.paste_text(&other, range("A1", "A1"), "Price\n1").unwrap();
    fixture.document.define_name(&other, "Costs", "=TABLE(A1:A2,FALSE)").unwrap();
    fixture.document.delete_sheet(&other).unwrap();
    let names: Vec<_> = fixture.document.workbook().listed_names().collect();
    assert_eq!(names, [("Costs", "=#REF!".to_owned())]);
}

#[test]
fn link_on_empty_cell_shows_its_url() {
    let mut fixture = Fixture::new();
    fixture.enter("A2", "Shop");
    let link = crate::StyleChange::Link(Some("mailto:ana@example.org".into()));
    for cell in ["A1", "A2"] {
        fixture.document.format(FIRST_SHEET, range(cell, cell), &link).unwrap();
    }
    assert_eq!(fixture.inputs_at(&["A1", "A2"]), ["ana@example.org", "Shop"]);
}

#[test]
fn link_entered_without_a_scheme_uses_the_default_scheme() {
    let links =
        ["example.org/a:b", " ana@example.org", "#A.B!C1", "file:a.txt", "tea"].map(crate::style::parse_link);
    assert_eq!(
        links.map(Option::unwrap_or_default),
        ["https://example.org/a:b", "mailto:ana@example.org", "#A.B!C1", "", ""]
    );
}

#[test]
fn chart_range_expands_when_its_table_grows() {
    let mut fixture = Fixture::new();
    fixture
        .document
        .paste_text(FIRST_SHEET, range("A1", "A1"), "Item\tPlan\tReal\na\t1\t2\nb\t3\t4")
        .unwrap();
    fixture.document.create_table(FIRST_SHEET, range("A1", "C3")).unwrap();
    let insert = crate::ChartAction::InsertApart(vec![range("A1", "A3"), range("C1", "C3")]);
    (0..10).for_each(|_| drop(fixture.document.apply_chart_action(FIRST_SHEET, &insert).unwrap()));
    fixture.enter("A4", "c");
    let (workbook, sheet) = (fixture.document.workbook(), &fixture.document.workbook().sheets()[0]);
    let (_, chart) = sheet.charts().next().unwrap();
    assert_eq!(chart.range(sheet), Some(range("A1", "C4")));
    assert_eq!(
        crate::formula::resolve_range(&chart.series[0].cells[2], workbook).unwrap().1,
        range("C2", "C4")
    );
    assert!(sheet.charts().map(|(_, chart)| chart.anchor_position(sheet)).is_sorted());
}

#[test]
fn renaming_a_table_header_marks_defined_names_as_changed() {
    let mut document = Fixture::new().document;
    document.paste_text(FIRST_SHEET, range("A1", "A1"), "Price\n1").unwrap();
    document.create_table(FIRST_SHEET, range("A1", "A2")).unwrap();
    let edits =
        [0, 1].map(|row| document.enter_input(FIRST_SHEET, Position { row, col: 0 }, "Cost").unwrap());
    assert_eq!(edits.map(|edit| edit.changes.contains(&crate::WorkbookChange::Names)), [true, false]);
}

/// Creates a sheet with three expenses listed in A1:B4 and additional rows below the list.
fn cost_list(more: &str) -> Fixture {
    let mut fixture = Fixture::new();
    let rows = format!("Item|Cost;Rent|900;Food|300;Car|400;{more}").replace('|', "\t").replace(';', "\n");
    fixture.document.paste_text(FIRST_SHEET, range("A1", "A1"), &rows).unwrap();
    fixture
}

/// Returns the ranges of the first table and the first chart.
fn table_and_chart(fixture: &Fixture) -> [CellRange; 2] {
    let sheet = &fixture.document.workbook().sheets()[0];
    [sheet.tables()[0].range, sheet.charts().next().unwrap().1.range(sheet).unwrap()]
}

fn add_chart_and_table(fixture: &mut Fixture, last: &str) {
    fixture.document.apply_chart_action(FIRST_SHEET, &crate::ChartAction::Insert(range("A2", "A2"))).unwrap();
    fixture.document.create_table(FIRST_SHEET, range("A1", last)).unwrap();
}

#[test]
fn table_and_chart_ranges_exclude_totals_but_include_running_sums() {
    for (more, last) in [
        ("Total|=SUM(B2:B4)", "B4"),
        ("Total|=B2+B3+B4", "B4"),
        ("Zoo|50;Total|=SUM(B2:B4)", "B5"),
        ("Total|=SUM(B2:B4);Post|5;Tax|=B5*0.19", "B4"),
        ("Total|=SUM(B2:B4);Mean|=AVERAGE(B2:B4)", "B4"),
        ("So far|=SUM(B2:B4);Zoo|50", "B6"),
        ("Bus|=B4*2", "B5"),
        ("Bus|=COUNTA(A$2:A5)", "B5"),
        ("Bus|=B3+B4;Zoo|=B4+B5", "B6"),
    ] {
        let mut fixture = cost_list(more);
        add_chart_and_table(&mut fixture, &format!("B{}", 4 + more.split(';').count()));
        assert_eq!(table_and_chart(&fixture), [range("A1", last); 2], "{more}");
    }
}

#[test]
fn labeled_total_row_is_excluded_from_the_table() {
    for total in ["=SUM(B2:B4)", "=SUM(Table1[Cost])"] {
        let mut fixture = cost_list("");
        add_chart_and_table(&mut fixture, "B4");
        fixture.enter("A5", "Total");
        fixture.enter("B5", total);
        assert_eq!(table_and_chart(&fixture), [range("A1", "B4"); 2], "{total}");
    }
}

#[test]
fn typing_a_number_above_a_total_extends_the_sum_range() {
    for (total, entry, due) in [
        ("=SUM(B2:B4)", "50", "=SUM(B2:B5)"),
        ("=SUMIF($A$2:$A$4,D1,B2:B4)", "50", "=SUMIF($A$2:$A$5,D1,B2:B5)"),
        ("=SUM(B2:B4)", "=B4*2", "=SUM(B2:B5)"),
        ("=SUM(B2:B4)", "=B6*2", "=SUM(B2:B4)"),
        ("=SUM(B2:B3)", "50", "=SUM(B2:B3)"),
        ("=SUM(B2:B4)-B5", "50", "=SUM(B2:B4)-B5"),
        ("=SUMPRODUCT(B2:B4,D1:D3)", "50", "=SUMPRODUCT(B2:B4,D1:D3)"),
    ] {
        let mut fixture = cost_list(&format!("|;Total|{total}"));
        fixture.enter("B5", entry);
        assert_eq!(fixture.input_at("B6"), due);
    }
    let mut fixture = cost_list("Left out|1;Total|=SUM(B2:B4)");
    fixture.enter("B5", "2");
    assert_eq!(fixture.input_at("B6"), "=SUM(B2:B4)");
}

#[test]
fn deleting_total_row_keeps_all_data_rows() {
    let mut document = cost_list("Total|1600").document;
    let mut edit = document.create_table(FIRST_SHEET, range("A1", "B5")).unwrap();
    let table =
        crate::SheetTable { has_totals: true, ..document.workbook().table("Table1").unwrap().1.clone() };
    document.write_table(&mut edit, FIRST_SHEET, &table).unwrap();
    document.delete_dimension(FIRST_SHEET, crate::Axis::Row, 4, 1).unwrap();
    assert_eq!(document.workbook().table("Table1").unwrap().1.data_range(), Some(range("A2", "B4")));
}

#[test]
fn pasting_or_filling_extends_sum_ranges_and_can_be_undone() {
    let mut fixture = cost_list("|;|;|;|;Total|=SUM(B2:B4)");
    fixture.document.paste_text(FIRST_SHEET, range("B6", "B6"), "1\n2").unwrap();
    fixture
        .document
        .apply_action(FIRST_SHEET, &crate::SheetAction::Fill(range("B8", "B8"), crate::Axis::Row))
        .unwrap();
    assert_eq!(fixture.input_at("B9"), "=SUM(B2:B8)");
    fixture.document.undo().unwrap();
    assert_eq!(fixture.inputs_at(&["B8", "B9"]), ["", "=SUM(B2:B7)"]);
}

#[test]
fn total_row_does_not_inherit_column_formulas() {
    let mut fixture = cost_list("");
    add_chart_and_table(&mut fixture, "C4");
    for (cell, text) in [("C2", "=B2*2"), ("A5", "Total"), ("B5", "=SUM(B2:B4)")] {
        fixture.enter(cell, text);
    }
    assert_eq!(fixture.inputs_at(&["C4", "C5"]), ["=B4*2", ""]);
}

#[test]
fn total_rows_split_a_range_into_sections() {
    let fixture = cost_list("Home|=SUM(B2:B4);Zoo|5;Bus|6;Fun|=SUM(B6:B7);All|=B5+B8");
    let workbook = fixture.document.workbook();
    let sections =
        [0, 3, 5, 6].map(|row| workbook.section(&workbook.sheets()[0], range("A1", "B9"), row).name());
    assert_eq!(sections, ["A1:B4", "A1:B4", "A6:B7", "A6:B7"]);
}
