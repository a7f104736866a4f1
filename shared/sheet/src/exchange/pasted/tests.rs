//! Tests for tables pasted from other apps.

use super::*;

fn parsed_cells(table: &PastedTable) -> Vec<(usize, usize, CellInput)> {
    table.cells.iter().map(|(at, typed)| (at.row, at.col, typed.clone())).collect()
}

fn number(number: f64, format: &str) -> CellInput {
    CellInput::Number(number, Some(format.to_owned()))
}

fn text(text: &str) -> CellInput {
    CellInput::Text(text.to_owned())
}

/// Clipboard contents from LibreOffice 7.4.7.
const LIBREOFFICE: &str = include_str!("libreoffice.html");

#[test]
fn libreoffice_cells_keep_exact_values_and_formats() {
    let table = PastedTable::from_html(LIBREOFFICE, &InputContext::default()).unwrap().unwrap();
    assert_eq!((table.rows, table.cols), (3, 5));
    assert_eq!(
        parsed_cells(&table),
        [
            (0, 0, text("Miete & mehr")),
            (0, 1, number(1234.567, "#,##0.00 [$€]")),
            (0, 2, number(46156.0, "dd.mm.yyyy")),
            (0, 3, number(0.6, "HH:MM")),
            (0, 4, number(0.1234, "0.0%")),
            (1, 0, number(1234.567, "#,##0.00")),
            (1, 1, text("007")),
            (1, 2, CellInput::Number(0.333_333_333_333_333, None)),
            (1, 3, CellInput::Number(1.0, None)),
            (1, 4, number(79_440_523.45, "#,##0.00")),
            (2, 0, text("two\nlines")),
            (2, 1, CellInput::Nothing),
            (2, 2, text("Err:510")),
            (2, 3, text("12")),
            (2, 4, text("Err:510")),
        ]
    );
}

#[test]
fn google_sheets_and_excel_cells_keep_exact_values() {
    let google = r#"<google-sheets-html-origin><table><tr>
        <td data-sheets-value="{&quot;1&quot;:3,&quot;3&quot;:1234.567}" data-sheets-numberformat="{&quot;1&quot;:4,&quot;2&quot;:&quot;#,##0.00&quot;}">1,234.57</td>
        <td data-sheets-value="{&quot;1&quot;:2,&quot;2&quot;:&quot;007&quot;}">007</td>
        <td data-sheets-value="{&quot;1&quot;:4,&quot;4&quot;:1}">TRUE</td></tr></table>"#;
    let table = PastedTable::from_html(google, &InputContext::default()).unwrap().unwrap();
    let cells: Vec<CellInput> = table.cells.into_iter().map(|(_, typed)| typed).collect();
    assert_eq!(cells, [number(1234.567, "#,##0.00"), text("007"), CellInput::Bool(true)]);

    let excel = r#"<table><tr><td x:num="1234.567">$1,234.57</td><td x:num="0.3333333333">0.33</td><td x:str>12</td></tr></table>"#;
    let table = PastedTable::from_html(excel, &InputContext::default()).unwrap().unwrap();
    let cells: Vec<CellInput> = table.cells.into_iter().map(|(_, typed)| typed).collect();
    assert_eq!(cells, [number(1234.567, "$#,##0.00"), number(0.333_333_333_3, "0.00"), text("12")]);
}

#[test]
fn pasted_bank_statement_is_parsed_like_typed_input() {
    let bank = "<html><head><style>td { color: red }</style></head><body><p>Umsätze</p><table>
        <thead><tr><th>Datum</th><th colspan=2>Betrag</th></tr></thead>
        <tr><td rowspan=\"2\">14.05.2026<td>&minus;1.234,50&nbsp;€<td>=1+1
        <tr><td><span>2.000</span>\n</td><td>&nbsp;</td></tr>
        <tr><td>15.05.2026</td><td><b>39,50</b> €</td></tr></table>";
    let table = PastedTable::from_html(bank, &InputContext::default()).unwrap().unwrap();
    assert_eq!((table.rows, table.cols), (4, 3));
    assert_eq!(
        parsed_cells(&table),
        [
            (0, 0, text("Datum")),
            (0, 1, text("Betrag")),
            (1, 0, number(46156.0, "dd.mm.yyyy")),
            (1, 1, number(-1234.5, "#,##0.00 [$€]")),
            (1, 2, text("=1+1")),
            (2, 1, number(2000.0, "#,##0")),
            (2, 2, CellInput::Nothing),
            (3, 0, number(46157.0, "dd.mm.yyyy")),
            (3, 1, number(39.5, "#,##0.00 [$€]")),
        ]
    );
    assert_eq!(PastedTable::from_html("<p>No table</p>", &InputContext::default()), Ok(None));
}

#[test]
fn tab_separated_text_keeps_empty_rows_and_quoted_fields() {
    let pasted = "a\t\"b\tc\"\r\n\r\n\"two\nlines\"\t3\" pipe\n\"Blue\" is a colour\t\"say \"\"no\"\"\"\n";
    let table = PastedTable::from_text(pasted, &InputContext::default()).unwrap();
    assert_eq!((table.rows, table.cols), (4, 2));
    assert_eq!(
        parsed_cells(&table),
        [
            (0, 0, text("a")),
            (0, 1, text("b\tc")),
            (1, 0, CellInput::Nothing),
            (2, 0, text("two\nlines")),
            (2, 1, text("3\" pipe")),
            (3, 0, text("\"Blue\" is a colour")),
            (3, 1, text("say \"no\"")),
        ]
    );
    let table = PastedTable::from_text("", &InputContext::default()).unwrap();
    assert_eq!(parsed_cells(&table), [(0, 0, CellInput::Nothing)]);
}
