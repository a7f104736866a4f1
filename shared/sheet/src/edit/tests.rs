//! Tests typing into formatted cells, pasting, and moving.

use super::*;
use crate::document::genesis::FIRST_SHEET;
use crate::{Cell, Edit, InputContext, Locale, format};

struct Fixture {
    document: SheetDocument,
}

fn at(cell: &str) -> Position {
    Position::named(cell).unwrap()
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

    fn types(&mut self, cell: &str, text: &str) {
        self.document.type_into(FIRST_SHEET, at(cell), text).unwrap();
    }

    fn typed(&self, cell: &str) -> String {
        let workbook = self.document.workbook();
        let sheet = workbook.sheet(FIRST_SHEET).unwrap();
        sheet.key_at(at(cell).row, at(cell).col).map(|key| workbook.typed(sheet, key)).unwrap_or_default()
    }

    fn all(&self, cells: &[&str]) -> Vec<String> {
        cells.iter().map(|cell| self.typed(cell)).collect()
    }

    /// Returns a number as its cell shows it.
    fn shows(&self, cell: &str) -> String {
        let sheet = self.document.workbook().sheet(FIRST_SHEET).unwrap();
        let key = sheet.key_at(at(cell).row, at(cell).col).unwrap();
        match sheet.cell(key) {
            Some(Cell::Number(number)) => format::show(*number, sheet.number_format(key), sheet.locale()),
            other => format!("{other:?}"),
        }
    }
}

#[test]
fn a_cell_keeps_its_format_unless_it_would_show_something_else_than_was_typed() {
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
        fixture.types("A1", before);
        fixture.types("A1", after);
        assert_eq!(fixture.shows("A1"), shows, "{after} over {before}");
    }
}

#[test]
fn a_format_that_was_given_to_a_cell_stays() {
    for (code, typed, shows) in [
        ("0", "2.5", "3"),
        ("0.00", "$1,200.5", "1200.50"),
        ("0.00", "10%", "0.10"),
        ("dd.mm.yyyy", "3/4", "04.03.2026"),
    ] {
        let mut fixture = Fixture::new();
        let give = |style: &mut crate::Style| style.number_format = Some(code.to_owned());
        fixture.document.restyle(FIRST_SHEET, range("A1", "A1"), give).unwrap();
        fixture.types("A1", typed);
        assert_eq!(fixture.shows("A1"), shows, "{typed} in {code}");
    }
    let mut fixture = Fixture::new();
    fixture
        .document
        .restyle(FIRST_SHEET, range("A1", "A1"), |style| style.number_format = Some("@".into()))
        .unwrap();
    fixture.types("A1", "12");
    assert_eq!((fixture.typed("A1"), fixture.shows("A1")), ("12".into(), "Some(Text(\"12\"))".into()));
}

#[test]
fn what_is_shown_for_changing_a_cell_changes_nothing_when_it_is_typed() {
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
            fixture.types("A1", text);
            fixture.document.set_input_context(InputContext { locale: Locale::named(country), year: None });
            let shown = fixture.typed("A1");
            let edit = fixture.document.type_into(FIRST_SHEET, at("A1"), &shown).unwrap();
            assert_eq!(edit, Edit::default(), "{text} is shown as {shown} in {country}");
        }
    }
}

#[test]
fn one_cell_is_pasted_into_all_that_are_selected_and_a_block_as_often_as_it_fits() {
    let mut fixture = Fixture::new();
    fixture.types("A1", "=B1*2");
    let copied = fixture.document.copy(FIRST_SHEET, range("A1", "A1")).unwrap();
    fixture.document.paste(FIRST_SHEET, range("A2", "A4"), &copied).unwrap();
    assert_eq!(fixture.all(&["A2", "A3", "A4", "A5"]), ["=B2*2", "=B3*2", "=B4*2", ""]);
    fixture.types("B1", "x");
    let copied = fixture.document.copy(FIRST_SHEET, range("A1", "B1")).unwrap();
    fixture.document.paste(FIRST_SHEET, range("C1", "F4"), &copied).unwrap();
    assert_eq!(fixture.all(&["C1", "D1", "E4", "F4", "G1"]), ["=D1*2", "x", "=F4*2", "x", ""]);
    fixture.document.paste(FIRST_SHEET, range("H1", "J1"), &copied).unwrap();
    assert_eq!(fixture.all(&["H1", "I1", "J1", "K1"]), ["=I1*2", "x", "", ""], "once where it does not fit");
    fixture.document.paste_text(FIRST_SHEET, range("A8", "A9"), "$5\n").unwrap();
    assert_eq!((fixture.shows("A8"), fixture.shows("A9")), ("$5.00".into(), "$5.00".into()));
}

#[test]
fn a_copied_formula_reads_the_same_cells_although_rows_came_or_were_sorted_meanwhile() {
    let mut fixture = Fixture::new();
    for (cell, text) in [("A1", "2"), ("A2", "1"), ("B5", "=$A$1+A5")] {
        fixture.types(cell, text);
    }
    let copied = fixture.document.copy(FIRST_SHEET, range("B5", "B5")).unwrap();
    fixture.document.insert_dimension(FIRST_SHEET, Axis::Row, 0, 1).unwrap();
    fixture.document.paste(FIRST_SHEET, range("D6", "D7"), &copied).unwrap();
    assert_eq!(fixture.all(&["D6", "D7"]), ["=$A$2+C6", "=$A$2+C7"]);
    let copied = fixture.document.copy(FIRST_SHEET, range("B6", "B6")).unwrap();
    fixture.document.sort_rows(FIRST_SHEET, range("A2", "A3"), &[2, 1]).unwrap();
    fixture.document.paste(FIRST_SHEET, range("D8", "D8"), &copied).unwrap();
    assert_eq!(fixture.typed("D8"), "=$A$2+C8", "as in the cell itself");
    // Its old text would read another cell now.
    fixture.types("B6", "new");
    assert_eq!(fixture.document.paste(FIRST_SHEET, range("D9", "D9"), &copied), Err(EditError::CopyAgain));
    let copied = fixture.document.copy(FIRST_SHEET, range("D8", "D8")).unwrap();
    fixture.types("D8", "new");
    fixture.document.paste(FIRST_SHEET, range("D9", "D9"), &copied).unwrap();
    assert_eq!(fixture.typed("D9"), "=$A$2+C9", "no row has moved");
}

#[test]
fn what_refers_to_cut_cells_follows_them_and_undo_takes_back_all_at_once() {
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
        fixture.types(cell, text);
    }
    fixture.document.type_into(&other, at("A1"), "=Sheet1!A3").unwrap();
    fixture.document.name_formula("Rate", "=A1").unwrap();
    let of_other = |fixture: &Fixture| {
        let workbook = fixture.document.workbook();
        let sheet = workbook.sheet(&other).unwrap();
        let names: Vec<String> = workbook.names().map(|(_, formula)| formula).collect();
        (workbook.typed(sheet, sheet.key_at(0, 0).unwrap()), names.concat())
    };
    let all = ["A1", "A2", "A3", "C1", "C2", "C3", "D1", "B2", "B3", "B4"];
    let before = fixture.all(&all);

    let cut = fixture.document.cut(FIRST_SHEET, range("A1", "A3")).unwrap();
    assert_eq!(fixture.all(&all), before, "what is cut stays until it is pasted");
    fixture.document.paste(FIRST_SHEET, range("B2", "B2"), &cut).unwrap();
    assert_eq!(
        fixture.all(&all),
        ["", "", "", "=B2+$B$3", "=SUM(B2:B4)", "=SUM(A1:A4)", "'=A1", "5", "=B2*2", "=B3+B9"]
    );
    assert_eq!(of_other(&fixture), ("=Sheet1!B4".into(), "=Sheet1!$B$2".into()));
    fixture.document.undo().unwrap();
    assert_eq!(fixture.all(&all), before);
    assert_eq!(of_other(&fixture), ("=Sheet1!A3".into(), "=Sheet1!$A$1".into()));
    fixture.document.redo().unwrap();
    assert_eq!(of_other(&fixture), ("=Sheet1!B4".into(), "=Sheet1!$B$2".into()));
}

#[test]
fn cut_cells_go_to_another_sheet_and_over_themselves() {
    let mut fixture = Fixture::new();
    let (other, _) = fixture.document.add_sheet(Some("Other")).unwrap();
    for (cell, text) in [("A1", "=A2+C1"), ("A2", "3"), ("C1", "=A1+A2")] {
        fixture.types(cell, text);
    }
    let cut = fixture.document.cut(FIRST_SHEET, range("A1", "A2")).unwrap();
    fixture.document.paste(FIRST_SHEET, range("A2", "A2"), &cut).unwrap();
    assert_eq!(fixture.all(&["A1", "A2", "A3", "C1"]), ["", "=A3+C1", "3", "=A2+A3"]);
    let cut = fixture.document.cut(FIRST_SHEET, range("A2", "A3")).unwrap();
    let edit = fixture.document.paste(FIRST_SHEET, range("A2", "A2"), &cut).unwrap();
    assert_eq!(edit, Edit::default(), "they are there already");

    let cut = fixture.document.cut(FIRST_SHEET, range("A2", "A2")).unwrap();
    // The cell is changed and moved before it is pasted.
    fixture.types("A2", "=A3*C1");
    fixture.document.insert_dimension(FIRST_SHEET, Axis::Row, 0, 1).unwrap();
    fixture.document.paste(&other, range("B2", "B2"), &cut).unwrap();
    let workbook = fixture.document.workbook();
    let sheet = workbook.sheet(&other).unwrap();
    assert_eq!(workbook.typed(sheet, sheet.key_at(1, 1).unwrap()), "=Sheet1!A4*Sheet1!C2");
    assert_eq!(fixture.all(&["A3", "A4", "C2"]), ["", "3", "=Other!B2+A4"]);
}

#[test]
fn a_whole_column_is_copied_as_far_as_the_sheet_is_filled() {
    let mut fixture = Fixture::new();
    for (cell, text) in [("A1", "1"), ("A3", "=A1"), ("B4", "x")] {
        fixture.types(cell, text);
    }
    let column =
        |col: usize| CellRange { first_row: 0, first_col: col, last_row: SHEET_ROWS_MAX - 1, last_col: col };
    let copied = fixture.document.copy(FIRST_SHEET, column(0)).unwrap();
    assert_eq!(copied.placed(column(2)), range("C1", "C4"));
    fixture.document.paste(FIRST_SHEET, column(1), &copied).unwrap();
    assert_eq!(fixture.all(&["B1", "B2", "B3", "B4"]), ["1", "", "=B1", ""]);
}

#[test]
fn empty_rows_of_a_copied_column_stay_where_they_are() {
    let mut fixture = Fixture::new();
    fixture.document.paste_text(FIRST_SHEET, range("A1", "A1"), "1\n\n3\n").unwrap();
    assert_eq!(fixture.all(&["A1", "A2", "A3"]), ["1", "", "3"]);
    let html = "<table><tr><td sdval=\"1234.567\" sdnum=\"1033;0;#,##0.00\">1,234.57</td></tr></table>";
    assert!(fixture.document.paste_html(FIRST_SHEET, range("B1", "B1"), html).unwrap().is_some());
    assert_eq!((fixture.typed("B1"), fixture.shows("B1")), ("1234.567".into(), "1,234.57".into()));
    assert_eq!(fixture.document.paste_html(FIRST_SHEET, range("B1", "B1"), "<p>words</p>").unwrap(), None);
}

#[test]
fn what_refers_to_a_whole_column_follows_it_and_so_does_what_refers_to_empty_cells_in_it() {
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
        fixture.types(cell, text);
    }
    let column =
        |col| CellRange { first_row: 0, first_col: col, last_row: SHEET_ROWS_MAX - 1, last_col: col };
    let formulas = ["F1", "F2", "F3", "F4"];
    let cut = fixture.document.cut(FIRST_SHEET, column(1)).unwrap();
    assert_eq!(fixture.document.paste(FIRST_SHEET, range("C5", "C5"), &cut).unwrap_err(), EditError::Beyond);
    fixture.types("B60", "typed after it was cut");
    fixture.document.paste(FIRST_SHEET, column(2), &cut).unwrap();
    assert_eq!(fixture.all(&["B1", "B60", "C1", "C50", "C60"]), ["", "", "5", "7", "typed after it was cut"]);
    assert_eq!(fixture.all(&formulas), ["=SUM(C:C)", "=SUM($C$1:C100)+C900", "=SUM(A:B)", "=SUM(2:2)"]);

    fixture.document.type_into(&other, at("A200"), "replaced").unwrap();
    fixture.document.insert_dimension(&other, Axis::Row, 3, 1).unwrap();
    let cut = fixture.document.cut(FIRST_SHEET, column(2)).unwrap();
    fixture.document.paste(&other, range("A1", "A1"), &cut).unwrap();
    assert_eq!(
        fixture.all(&formulas),
        ["=SUM(Other!A:A)", "=SUM(Other!$A$1:A100)+Other!A900", "=SUM(A:B)", "=SUM(2:2)"]
    );
    assert_eq!(fixture.document.workbook().sheet(&other).unwrap().used(), (60, 1));
}

#[test]
fn exact_numbers_are_pasted_over_percents_as_they_are() {
    let mut fixture = Fixture::new();
    for cell in ["A1", "A2", "A3", "A4"] {
        fixture.types(cell, "10%");
    }
    let html = "<table><tr><td sdval=\"5\" sdnum=\"1033;0;General\">5</td></tr>\
                <tr><td sdval=\"0.25\" sdnum=\"1033;0;0%\">25%</td></tr></table>";
    fixture.document.paste_html(FIRST_SHEET, range("A1", "A1"), html).unwrap();
    assert_eq!((fixture.shows("A1"), fixture.shows("A2")), ("5".into(), "25%".into()));
    fixture.document.paste_text(FIRST_SHEET, range("A3", "A3"), "5\n0.5").unwrap();
    assert_eq!(
        (fixture.shows("A3"), fixture.shows("A4")),
        ("5%".into(), "50%".into()),
        "as if it were typed"
    );
}

#[test]
fn all_rows_from_one_on_look_different_at_the_cost_of_those_above() {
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
fn a_table_takes_a_new_heading_and_the_first_formula_fills_its_column() {
    let mut fixture = Fixture::new();
    let cells = |fixture: &Fixture| fixture.document.workbook().listed_names().next().unwrap().1;
    fixture.document.paste_text(FIRST_SHEET, range("A1", "A1"), "Price\n1\n2\n3").unwrap();
    fixture.document.make_table(FIRST_SHEET, range("A1", "A4")).unwrap();
    fixture.types("C3", "a remark");
    fixture.types("B1", "Double");
    fixture.types("C1", "Remarks");
    assert_eq!(cells(&fixture), "=Sheet1!$A$1:$B$4", "a column that had content stays outside");
    fixture.types("B3", "=A3*2");
    assert_eq!(fixture.all(&["B2", "B3", "B4", "B5"]), ["=A2*2", "=A3*2", "=A4*2", ""]);
    fixture.document.undo().unwrap();
    assert_eq!(fixture.all(&["B2", "B3", "B4"]), ["", "", ""]);
    fixture.types("B2", "7");
    fixture.types("B3", "=A3*2");
    assert_eq!(fixture.typed("B4"), "", "the column was not empty");

    fixture.document.define_name(FIRST_SHEET, "table1", "=A1:C9").unwrap();
    assert_eq!(
        fixture.document.workbook().table("Table1").unwrap().1.columns,
        ["Price", "Double", "Remarks"]
    );
    assert_eq!(fixture.document.define_name(FIRST_SHEET, "Table1", "=A1"), Err(EditError::Table));
}

#[test]
fn a_row_that_is_inserted_above_the_totals_belongs_to_the_table() {
    let mut fixture = Fixture::new();
    fixture.document.paste_text(FIRST_SHEET, range("A1", "A1"), "Price\tDouble\n1\n2\nTotal").unwrap();
    fixture.document.define_name(FIRST_SHEET, "Costs", "=TABLE(A1:B4,TRUE)").unwrap();
    fixture.types("B2", "=A2*2");
    fixture.document.insert_dimension(FIRST_SHEET, Axis::Row, 3, 1).unwrap();
    assert_eq!(fixture.all(&["B3", "B4", "B5"]), ["=A3*2", "=A4*2", ""]);
    assert_eq!(fixture.document.workbook().table("Costs").unwrap().1.data(), Some(range("A2", "B4")));
}

#[test]
fn a_link_on_an_empty_cell_shows_its_address() {
    let mut fixture = Fixture::new();
    fixture.types("A2", "Shop");
    let link = crate::StyleChange::Link(Some("mailto:ana@example.org".into()));
    for cell in ["A1", "A2"] {
        fixture.document.format(FIRST_SHEET, range(cell, cell), &link).unwrap();
    }
    assert_eq!(fixture.all(&["A1", "A2"]), ["ana@example.org", "Shop"]);
}

#[test]
fn a_typed_link_gets_its_scheme() {
    let links =
        ["example.org/a:b", " ana@example.org", "#A.B!C1", "file:a.txt", "tea"].map(crate::style::typed_link);
    assert_eq!(
        links.map(Option::unwrap_or_default),
        ["https://example.org/a:b", "mailto:ana@example.org", "#A.B!C1", "", ""]
    );
}

#[test]
fn charts_grow_with_their_table_and_a_later_one_lies_on_top() {
    let mut fixture = Fixture::new();
    fixture
        .document
        .paste_text(FIRST_SHEET, range("A1", "A1"), "Item\tPlan\tReal\na\t1\t2\nb\t3\t4")
        .unwrap();
    fixture.document.make_table(FIRST_SHEET, range("A1", "C3")).unwrap();
    let insert = crate::ChartAction::InsertApart(vec![range("A1", "A3"), range("C1", "C3")]);
    (0..10).for_each(|_| drop(fixture.document.act_on_charts(FIRST_SHEET, &insert).unwrap()));
    fixture.types("A4", "c");
    let (workbook, sheet) = (fixture.document.workbook(), &fixture.document.workbook().sheets()[0]);
    let (_, chart) = sheet.charts().next().unwrap();
    assert_eq!(chart.range(sheet), Some(range("A1", "C4")));
    assert_eq!(crate::formula::referred(&chart.series[0].cells[2], workbook).unwrap().1, range("C2", "C4"));
    assert!(sheet.charts().map(|(_, chart)| chart.place(sheet)).is_sorted());
}

#[test]
fn another_heading_is_a_change_of_names() {
    let mut document = Fixture::new().document;
    document.paste_text(FIRST_SHEET, range("A1", "A1"), "Price\n1").unwrap();
    document.make_table(FIRST_SHEET, range("A1", "A2")).unwrap();
    let edits = [0, 1].map(|row| document.type_into(FIRST_SHEET, Position { row, col: 0 }, "Cost").unwrap());
    assert_eq!(edits.map(|edit| edit.changes.contains(&crate::Change::Names)), [true, false]);
}

/// Returns a list of three costs in A1:B4, with more rows below it.
fn costs(more: &str) -> Fixture {
    let mut fixture = Fixture::new();
    let rows = format!("Item|Cost;Rent|900;Food|300;Car|400;{more}").replace('|', "\t").replace(';', "\n");
    fixture.document.paste_text(FIRST_SHEET, range("A1", "A1"), &rows).unwrap();
    fixture
}

/// Returns the cells of the first table, and those of the first chart.
fn table_and_chart(fixture: &Fixture) -> [CellRange; 2] {
    let sheet = &fixture.document.workbook().sheets()[0];
    [sheet.tables()[0].range, sheet.charts().next().unwrap().1.range(sheet).unwrap()]
}

fn add_chart_and_table(fixture: &mut Fixture, last: &str) {
    fixture.document.act_on_charts(FIRST_SHEET, &crate::ChartAction::Insert(range("A2", "A2"))).unwrap();
    fixture.document.make_table(FIRST_SHEET, range("A1", last)).unwrap();
}

#[test]
fn totals_are_no_rows_of_a_table_or_chart_but_running_sums_are() {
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
        let mut fixture = costs(more);
        add_chart_and_table(&mut fixture, &format!("B{}", 4 + more.split(';').count()));
        assert_eq!(table_and_chart(&fixture), [range("A1", last); 2], "{more}");
    }
}

#[test]
fn a_total_that_is_typed_after_its_label_leaves_the_table() {
    for total in ["=SUM(B2:B4)", "=SUM(Table1[Cost])"] {
        let mut fixture = costs("");
        add_chart_and_table(&mut fixture, "B4");
        fixture.types("A5", "Total");
        fixture.types("B5", total);
        assert_eq!(table_and_chart(&fixture), [range("A1", "B4"); 2], "{total}");
    }
}

#[test]
fn a_number_that_is_typed_above_a_total_counts() {
    for (total, entry, due) in [
        ("=SUM(B2:B4)", "50", "=SUM(B2:B5)"),
        ("=SUMIF($A$2:$A$4,D1,B2:B4)", "50", "=SUMIF($A$2:$A$5,D1,B2:B5)"),
        ("=SUM(B2:B4)", "=B4*2", "=SUM(B2:B5)"),
        ("=SUM(B2:B4)", "=B6*2", "=SUM(B2:B4)"),
        ("=SUM(B2:B3)", "50", "=SUM(B2:B3)"),
        ("=SUM(B2:B4)-B5", "50", "=SUM(B2:B4)-B5"),
        ("=SUMPRODUCT(B2:B4,D1:D3)", "50", "=SUMPRODUCT(B2:B4,D1:D3)"),
    ] {
        let mut fixture = costs(&format!("|;Total|{total}"));
        fixture.types("B5", entry);
        assert_eq!(fixture.typed("B6"), due);
    }
    let mut fixture = costs("Left out|1;Total|=SUM(B2:B4)");
    fixture.types("B5", "2");
    assert_eq!(fixture.typed("B6"), "=SUM(B2:B4)");
}

#[test]
fn a_table_whose_totals_are_deleted_keeps_all_its_rows() {
    let mut document = costs("Total|1600").document;
    let mut edit = document.make_table(FIRST_SHEET, range("A1", "B5")).unwrap();
    let table = crate::Table { has_totals: true, ..document.workbook().table("Table1").unwrap().1.clone() };
    document.put_table(&mut edit, FIRST_SHEET, &table).unwrap();
    document.delete_dimension(FIRST_SHEET, crate::Axis::Row, 4, 1).unwrap();
    assert_eq!(document.workbook().table("Table1").unwrap().1.data(), Some(range("A2", "B4")));
}

#[test]
fn pasted_and_filled_amounts_count_too_and_undo_takes_the_total_back() {
    let mut fixture = costs("|;|;|;|;Total|=SUM(B2:B4)");
    fixture.document.paste_text(FIRST_SHEET, range("B6", "B6"), "1\n2").unwrap();
    fixture.document.act(FIRST_SHEET, &crate::Action::Fill(range("B8", "B8"), crate::Axis::Row)).unwrap();
    assert_eq!(fixture.typed("B9"), "=SUM(B2:B8)");
    fixture.document.undo().unwrap();
    assert_eq!(fixture.all(&["B8", "B9"]), ["", "=SUM(B2:B7)"]);
}

#[test]
fn a_row_of_totals_keeps_no_formula_of_a_column() {
    let mut fixture = costs("");
    add_chart_and_table(&mut fixture, "C4");
    for (cell, text) in [("C2", "=B2*2"), ("A5", "Total"), ("B5", "=SUM(B2:B4)")] {
        fixture.types(cell, text);
    }
    assert_eq!(fixture.all(&["C4", "C5"]), ["=B4*2", ""]);
}

#[test]
fn the_section_of_a_row_lies_between_totals() {
    let fixture = costs("Home|=SUM(B2:B4);Zoo|5;Bus|6;Fun|=SUM(B6:B7);All|=B5+B8");
    let workbook = fixture.document.workbook();
    let sections =
        [0, 3, 5, 6].map(|row| workbook.section(&workbook.sheets()[0], range("A1", "B9"), row).name());
    assert_eq!(sections, ["A1:B4", "A1:B4", "A6:B7", "A6:B7"]);
}
