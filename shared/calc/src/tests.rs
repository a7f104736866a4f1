//! Tests formula evaluation.

use std::time::Duration;

use rustidocs_sheet::action::{DimensionRange, SheetAction};
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::exchange::csv::{self, SparseSheetError};
use rustidocs_sheet::grid::address::parse_cell;
use rustidocs_sheet::{Axis, CellKey, CellRange, Filter, Position, SheetDocument, SheetEdit};
use shared::limits::{CSV_SEPARATOR_BYTES_MAX, SHEET_COLS_MAX, SHEET_ROWS_MAX};

use super::view::export;
use super::*;

const LONG: Duration = Duration::from_secs(60);

struct Fixture {
    document: SheetDocument,
    evaluator: EvaluatorClient,
}

impl Fixture {
    fn new() -> Fixture {
        let document = SheetDocument::new(7).unwrap();
        let mut evaluator = EvaluatorClient::spawn(|| {}).unwrap();
        evaluator.load(document.workbook());
        Fixture { document, evaluator }
    }

    fn apply_edit(&mut self, edit: SheetEdit) {
        self.evaluator.apply_changes(self.document.workbook(), &edit.changes);
    }

    fn put(&mut self, sheet: &str, cell: &str, typed: &str) {
        let (row, col) = parse_cell(cell).unwrap();
        let edit = self.document.enter_input(sheet, Position { row, col }, typed).unwrap();
        self.apply_edit(edit);
    }

    fn displayed_in(&self, sheet: &str, cell: &str) -> String {
        let values = self.evaluator.wait(LONG).expect("the calculation timed out");
        let sheet = self.document.workbook().sheet(sheet).unwrap();
        let (row, col) = parse_cell(cell).unwrap();
        values.display_text(sheet, sheet.key_at(row, col).unwrap())
    }

    fn displayed(&self, cell: &str) -> String {
        self.displayed_in(FIRST_SHEET, cell)
    }
}

#[test]
fn evaluates_basic_functions() {
    let mut fixture = Fixture::new();
    for (n, typed) in ["1", "2", "3.5", "x", "TRUE"].iter().enumerate() {
        fixture.put(FIRST_SHEET, &format!("A{}", n + 1), typed);
    }
    for (n, (typed, shows)) in [
        ("=A1+A2*A3-A1/A2^2", "7.75"),
        ("=A1&\"-\"&A4", "1-x"),
        ("=A1<A2", "TRUE"),
        ("=A1>=A2", "FALSE"),
        ("=A4<>\"x\"", "FALSE"),
        ("=SUM(A1:A5)", "6.5"),
        ("=AVERAGE(A1:A3)", "2.16666666666667"),
        ("=MIN(A1:A3)&MAX(A1:A3)", "13.5"),
        ("=COUNT(A1:A5)", "3"),
        ("=IF(A1=1,\"yes\",\"no\")", "yes"),
        ("=ROUND(A3/A2,1)", "1.8"),
        ("=SUM(A:A)", "6.5"),
        ("=-A1%", "-0.01"),
        ("=(A1+A2)*2", "6"),
    ]
    .iter()
    .enumerate()
    {
        let cell = format!("C{}", n + 1);
        fixture.put(FIRST_SHEET, &cell, typed);
        assert_eq!(fixture.displayed(&cell), *shows, "{typed}");
    }
}

#[test]
fn errors_use_standard_spreadsheet_codes() {
    let mut fixture = Fixture::new();
    for (n, (typed, shows)) in [
        ("=1/0", "#DIV/0!"),
        ("=NOTHING(1)", "#NAME?"),
        ("=\"a\"+1", "#VALUE!"),
        ("=Nowhere!A1", "#REF!"),
        ("=A5", "#CIRC!"),
        ("=1+", "#ERROR!"),
    ]
    .iter()
    .enumerate()
    {
        let cell = format!("A{}", n + 1);
        fixture.put(FIRST_SHEET, &cell, typed);
        assert_eq!(fixture.displayed(&cell), *shows, "{typed}");
    }
    fixture.put(FIRST_SHEET, "B1", "1");
    fixture.put(FIRST_SHEET, "B2", "=B1+1");
    let edit = fixture.document.delete_dimension(FIRST_SHEET, Axis::Row, 0, 1).unwrap();
    fixture.apply_edit(edit);
    assert_eq!(fixture.displayed("B1"), "#REF!");
    let edit = fixture.document.undo().unwrap();
    fixture.apply_edit(edit);
    assert_eq!(fixture.displayed("B2"), "2");
}

#[test]
fn values_are_recalculated_when_dependencies_change() {
    let mut fixture = Fixture::new();
    let (data, edit) = fixture.document.add_sheet(Some("A name of more than thirty-one characters")).unwrap();
    fixture.apply_edit(edit);
    fixture.put(&data, "B2", "21");
    fixture.put(FIRST_SHEET, "A1", "='A name of more than thirty-one characters'!B2*2");
    assert_eq!(fixture.displayed("A1"), "42");
    fixture.put(&data, "B2", "4");
    assert_eq!(fixture.displayed("A1"), "8");
    let edit = fixture.document.insert_dimension(&data, Axis::Row, 0, 3).unwrap();
    fixture.apply_edit(edit);
    assert_eq!(fixture.displayed("A1"), "8");
    let edit = fixture.document.define_name(FIRST_SHEET, "Tax", "=A1").unwrap();
    fixture.apply_edit(edit);
    fixture.put(FIRST_SHEET, "A3", "=Tax*10+1");
    assert_eq!(fixture.displayed("A3"), "81");
    fixture.put(FIRST_SHEET, "A1", "");
    assert_eq!(fixture.displayed("A3"), "1");
    fixture.put(FIRST_SHEET, "D1", "50%");
    fixture.put(FIRST_SHEET, "D2", "=D1/3");
    let edit = fixture
        .document
        .restyle(FIRST_SHEET, CellRange::cell(Position { row: 1, col: 3 }), |style| {
            style.number_format = Some("0.0%".into())
        })
        .unwrap();
    fixture.apply_edit(edit);
    assert_eq!((fixture.displayed("D1"), fixture.displayed("D2")), ("50%".into(), "16.7%".into()));
}

#[test]
fn indirect_function_resolves_sheet_names() {
    let mut fixture = Fixture::new();
    let (january, edit) = fixture.document.add_sheet(Some("Jan's 2024")).unwrap();
    fixture.apply_edit(edit);
    fixture.put(&january, "B2", "21");
    fixture.put(&january, "B3", "=B2*2");
    fixture.put(FIRST_SHEET, "A1", "Jan's 2024");
    for (cell, typed, shows) in [
        ("B1", "=INDIRECT(\"'\"&A1&\"'!B2\")", "21"),
        ("B2", "=SUM(INDIRECT(\"'\"&A1&\"'!B2:B3\"))", "63"),
        ("B3", "=INDIRECT(\"Sheet1!B1\")+1", "22"),
        ("B4", "=INDIRECT(ADDRESS(3,2,1,TRUE,A1))", "42"),
        ("B5", "=INDIRECT(\"Nowhere!B1\")", "#REF!"),
    ] {
        fixture.put(FIRST_SHEET, cell, typed);
        assert_eq!(fixture.displayed(cell), shows, "{typed}");
    }
    let edit = fixture.document.rename_sheet(&january, "January").unwrap();
    fixture.apply_edit(edit);
    assert_eq!(fixture.displayed("B1"), "#REF!");
    fixture.put(FIRST_SHEET, "A1", "January");
    assert_eq!(fixture.displayed("B1"), "21");
}

#[test]
fn named_functions_are_evaluated_like_other_formulas() {
    let mut fixture = Fixture::new();
    let edit = fixture.document.define_name(FIRST_SHEET, "Shown", "=LAMBDA(x,\"is \"&x)").unwrap();
    fixture.apply_edit(edit);
    fixture.put(FIRST_SHEET, "A1", "=Shown(0.1+0.2)");
    assert_eq!(fixture.displayed("A1"), "is 0.3");
}

#[test]
fn formulas_recalculate_and_keep_their_text() {
    let mut fixture = Fixture::new();
    for (n, typed) in ["apple", "pear", "", "apple"].iter().enumerate() {
        fixture.put(FIRST_SHEET, &format!("A{}", n + 1), typed);
    }
    let typed = "=COUNTIF(A1:A4,\"<>apple\")&\" of \"&ROWS(A1:A4)";
    fixture.put(FIRST_SHEET, "C1", typed);
    assert_eq!(fixture.displayed("C1"), "2 of 4");
    fixture.put(FIRST_SHEET, "A1", "12");
    assert_eq!(fixture.displayed("C1"), "3 of 4");
    let sheet = fixture.document.workbook().sheet(FIRST_SHEET).unwrap();
    assert_eq!(fixture.document.workbook().input_text(sheet, sheet.key_at(0, 2).unwrap()), typed);
}

#[test]
fn floating_point_cancellation_error_is_rounded_to_zero() {
    let mut fixture = Fixture::new();
    for (cell, typed) in [
        ("A1", "1234.56"),
        ("A2", "7.89"),
        ("A3", "-1242.45"),
        ("B1", "=A1+A2+A3"),
        ("B2", "=SUM(A1:A3)"),
        ("B3", "=SUMIF(A1:A3,\"<>0\")"),
        ("B4", "=A1:A3-A1:A3*1.1/1.1"),
        ("C1", "=IF(B1=0,\"balanced\",\"off\")"),
        ("C2", "=IF(B2=0,\"balanced\",\"off\")"),
        ("C3", "=IF(B3=0,\"balanced\",\"off\")"),
        ("C4", "=SUMPRODUCT((B4:B6<>0)*1)"),
    ] {
        fixture.put(FIRST_SHEET, cell, typed);
    }
    for cell in ["B1", "B2", "B3"] {
        assert_eq!(fixture.displayed(cell), "0", "{cell}");
    }
    assert_eq!([fixture.displayed("C1"), fixture.displayed("C2"), fixture.displayed("C3")], ["balanced"; 3]);
    assert_eq!(fixture.displayed("C4"), "0");
    fixture.put(FIRST_SHEET, "A1", "1.6E-19");
    fixture.put(FIRST_SHEET, "A2", "");
    fixture.put(FIRST_SHEET, "A3", "");
    assert_eq!([fixture.displayed("B1"), fixture.displayed("C1")], ["1.60E-19", "off"]);
}

#[test]
fn whole_column_lookup_finds_appended_rows() {
    let mut fixture = Fixture::new();
    fixture.put(FIRST_SHEET, "D1", "=VLOOKUP(7,A:B,2,FALSE)");
    fixture.put(FIRST_SHEET, "D2", "=VLOOKUP(7.5,A:B,2)");
    assert_eq!((fixture.displayed("D1"), fixture.displayed("D2")), ("#N/A".into(), "#N/A".into()));
    fixture.put(FIRST_SHEET, "A40", "7");
    fixture.put(FIRST_SHEET, "B40", "seven");
    assert_eq!((fixture.displayed("D1"), fixture.displayed("D2")), ("seven".into(), "seven".into()));
    fixture.put(FIRST_SHEET, "A40", "");
    fixture.put(FIRST_SHEET, "A41", "=SEQUENCE(10)");
    fixture.put(FIRST_SHEET, "B47", "found");
    assert_eq!(fixture.displayed("D1"), "found", "a cell below the used range should be found");
}

#[test]
fn export_includes_computed_values() {
    let mut fixture = Fixture::new();
    fixture.put(FIRST_SHEET, "A1", "2");
    fixture.put(FIRST_SHEET, "B1", "=A1*3");
    fixture.put(FIRST_SHEET, "A3", "a,b");
    let values = fixture.evaluator.wait(LONG).unwrap();
    let workbook = fixture.document.workbook();
    assert_eq!(export::workbook_to_csv(workbook, &values), "2,6\n,\n\"a,b\",\n");
    let json: serde_json::Value = serde_json::from_str(&export::to_json(workbook, &values)).unwrap();
    assert_eq!(json["sheets"][0]["cells"]["B1"], serde_json::json!({"value": 6, "formula": "=A1*3"}));
    assert_eq!(json["sheets"][0]["cells"]["A3"], serde_json::json!({"value": "a,b"}));
}

#[test]
fn csv_export_skips_oversized_sheets() {
    let mut document = SheetDocument::new(1).unwrap();
    let put = |document: &mut SheetDocument, sheet: &str, row| {
        document.enter_input(sheet, Position { row, col: 0 }, "far").unwrap();
    };
    put(&mut document, FIRST_SHEET, SHEET_ROWS_MAX - 1);
    for _ in 0..3 {
        let (sheet, _) = document.add_sheet(None).unwrap();
        put(&mut document, &sheet, SHEET_ROWS_MAX - 1);
    }
    let (near, _) = document.add_sheet(None).unwrap();
    put(&mut document, &near, 0);
    let csv = export::workbook_to_csv(document.workbook(), &Values::default());
    assert!(csv.len() <= CSV_SEPARATOR_BYTES_MAX + 500, "{} bytes", csv.len());
    assert_eq!(
        csv.matches("\n# This sheet was skipped: the data spans too many rows and columns for CSV\n").count(),
        2
    );
    assert_eq!(csv.matches("far\n").count(), 3);
    // Each of a million rows has its only cell in the last column.
    let far = document.workbook().sheets()[1].clone();
    let last = |row| far.key_at(row, SHEET_COLS_MAX - 1).unwrap();
    let filled: Vec<CellKey> = (0..1000).map(last).collect();
    assert_eq!(
        csv::write(&far, &filled, ',', &mut { CSV_SEPARATOR_BYTES_MAX }, |_, _| String::new()),
        Err(SparseSheetError)
    );
}

#[test]
fn export_includes_spilled_cells() {
    let mut fixture = Fixture::new();
    for (cell, typed) in [("A1", "2"), ("A2", "3"), ("A3", "4"), ("C2", "=A1:A3*2"), ("E1", "x")] {
        fixture.put(FIRST_SHEET, cell, typed);
    }
    fixture.put(FIRST_SHEET, "F3", "=SEQUENCE(1,2)");
    let values = fixture.evaluator.wait(LONG).unwrap();
    let workbook = fixture.document.workbook();
    assert_eq!(export::workbook_to_csv(workbook, &values), "2,,,,x,,\n3,,4,,,,\n4,,6,,,1,2\n,,8,,,,\n");
    let json: serde_json::Value = serde_json::from_str(&export::to_json(workbook, &values)).unwrap();
    let sheet = &json["sheets"][0];
    assert_eq!((&sheet["rows"], &sheet["cols"]), (&4.into(), &7.into()));
    assert_eq!(sheet["cells"]["C4"], serde_json::json!({"value": 8}));
    assert_eq!(sheet["cells"]["C2"], serde_json::json!({"value": 4, "formula": "=A1:A3*2"}));
}

#[test]
fn malicious_stored_formulas_do_not_crash_the_process() {
    let mut fixture = Fixture::new();
    let deep =
        |open: &str, close: &str, times: usize| format!("={}1{}", open.repeat(times), close.repeat(times));
    let hostile = [
        deep("(", ")", 20_000),
        deep("-", "", 20_000),
        deep("IF(1,", ")", 250),
        deep("1^", "", 4_000),
        deep("1&", "", 4_000),
        deep("{", "}", 250),
        deep("-(", ")", 127),
        "=⟦".to_owned(),
        "=((((".to_owned(),
        String::new(),
        "no formula".to_owned(),
        "=REPT(\"x\",1e9)".to_owned(),
    ];
    for (n, stored) in hostile.iter().enumerate() {
        // Written directly to the shared map, like a third-party client's edit.
        fixture.document.store_unchecked(FIRST_SHEET, &format!("r{n}:c0"), stored);
    }
    fixture.put(FIRST_SHEET, "B1", "=1+1");
    fixture.evaluator.load(fixture.document.workbook());
    assert_eq!(fixture.displayed("B1"), "2");
    assert_eq!(fixture.displayed("A1"), "#ERROR!");
    assert_eq!(fixture.displayed("A2"), "#ERROR!");
}

#[test]
fn rapid_edits_are_coalesced() {
    let mut fixture = Fixture::new();
    fixture.put(FIRST_SHEET, "B1", "=A1*2");
    for number in 0..500 {
        fixture.put(FIRST_SHEET, "A1", &number.to_string());
    }
    assert_eq!(fixture.displayed("B1"), "998");
}

#[test]
fn subtotal_includes_only_rows_visible_to_all_users() {
    let mut fixture = Fixture::new();
    let cells = [("A1", "Price"), ("A2", "1"), ("A3", "2"), ("A4", "4"), ("A5", "8")];
    let sums = [("C1", "=SUBTOTAL(9,A2:A5)"), ("C2", "=SUBTOTAL(109,A2:A5)"), ("C3", "=SUM(A2:A5)")];
    cells.iter().chain(&sums).for_each(|(cell, typed)| fixture.put(FIRST_SHEET, cell, typed));
    let shown = |fixture: &Fixture| ["C1", "C2", "C3"].map(|cell| fixture.displayed(cell)).join(" ");
    assert_eq!(shown(&fixture), "15 15 15");
    let sheet = fixture.document.workbook().sheet(FIRST_SHEET).unwrap();
    let (row, col) = (|at| sheet.rows().at(at).unwrap(), sheet.cols().at(0).unwrap());
    let filter = Filter { header: row(0), cols: (col, col), conditions: Default::default() };
    let filter = SheetAction::Filter(Some(filter), vec![row(2)]);
    let edit = fixture.document.apply_action(FIRST_SHEET, &filter).unwrap();
    fixture.apply_edit(edit);
    assert_eq!(shown(&fixture), "13 13 15");
    let hide = SheetAction::Hide(DimensionRange { axis: Axis::Row, at: 4, count: 1 });
    let edit = fixture.document.apply_action(FIRST_SHEET, &hide).unwrap();
    fixture.apply_edit(edit);
    assert_eq!(shown(&fixture), "13 5 15");
}

#[test]
fn evaluates_long_dependency_chains_and_spilled_arrays() {
    let mut fixture = Fixture::new();
    let typed: Vec<(Position, String)> = (0..20_000)
        .map(|row| (Position { row, col: 0 }, if row == 0 { "1".into() } else { format!("=A{row}+1") }))
        .collect();
    let typed: Vec<(Position, &str)> = typed.iter().map(|(at, text)| (*at, &text[..])).collect();
    let edit = fixture.document.enter_inputs(FIRST_SHEET, &typed).unwrap();
    fixture.apply_edit(edit);
    assert_eq!(fixture.displayed("A20000"), "20000");
    fixture.put(FIRST_SHEET, "C1", "=SEQUENCE(3,2)");
    assert_eq!((fixture.displayed("C1"), fixture.displayed("D3")), ("1".into(), "6".into()));
}

#[test]
fn handles_long_cycles_and_dependency_chains_in_any_direction() {
    const LONG_ONE: usize = 20_000;
    let mut fixture = Fixture::new();
    // Each cell in column A depends on the one below, and the last holds a number, so the engine starts with
    // the deepest chain.
    let below = |row: usize, end: &str| match row + 1 {
        LONG_ONE => end.to_owned(),
        next => format!("=A{}+1", next + 1),
    };
    let column: Vec<(Position, String)> =
        (0..LONG_ONE).map(|row| (Position { row, col: 0 }, below(row, "1"))).collect();
    let column: Vec<(Position, &str)> = column.iter().map(|(at, text)| (*at, &text[..])).collect();
    let edit = fixture.document.enter_inputs(FIRST_SHEET, &column).unwrap();
    fixture.apply_edit(edit);
    assert_eq!(fixture.displayed("A1"), LONG_ONE.to_string());
    // Now the last cell depends on the first.
    fixture.put(FIRST_SHEET, &format!("A{LONG_ONE}"), "=A1");
    assert_eq!((fixture.displayed("A1"), fixture.displayed("A9999")), ("#CIRC!".into(), "#CIRC!".into()));
    fixture.put(FIRST_SHEET, "B2", "=SUM(B1:B3)");
    fixture.put(FIRST_SHEET, "B5", "=1+1");
    assert_eq!((fixture.displayed("B2"), fixture.displayed("B5")), ("#CIRC!".into(), "2".into()));
    let (other, edit) = fixture.document.add_sheet(Some("Other")).unwrap();
    fixture.apply_edit(edit);
    fixture.put(&other, "A1", "=Sheet1!C1");
    fixture.put(FIRST_SHEET, "C1", "=Other!A1");
    assert_eq!(fixture.displayed("C1"), "#CIRC!");
    fixture.put(&other, "A1", "7");
    fixture.put(FIRST_SHEET, &format!("A{LONG_ONE}"), "5");
    assert_eq!(
        (fixture.displayed("C1"), fixture.displayed("A1")),
        ("7".into(), (LONG_ONE + 4).to_string()),
        "formulas should evaluate once the cycle is removed"
    );
}

#[test]
fn criteria_match_the_same_cells_however_they_are_written() {
    let mut fixture = Fixture::new();
    let cells = "1:45|12:00|10%|5|'5|2024-03-01|'2024-03-01|tea|teapot||#1!|'1.2.3|'1:45|TRUE|=NA()|a~b";
    for (row, typed) in (1..).zip(cells.split('|')) {
        fixture.put(FIRST_SHEET, &format!("A{row}"), typed);
        fixture.put(FIRST_SHEET, &format!("B{row}"), &(1 << row).to_string());
    }
    let edit = fixture.document.define_name(
        FIRST_SHEET,
        "Matching",
        "=LAMBDA(where,what,values,SUMIF(where,what,values))",
    );
    fixture.apply_edit(edit.unwrap());
    let equal: [(&str, &[u32]); 12] = [
        ("1:45", &[1, 13]),
        ("12:00 PM", &[2]),
        ("10%", &[3]),
        ("5", &[4, 5]),
        ("2024-03-01", &[6, 7]),
        ("TEA", &[8]),
        ("tea*", &[8, 9]),
        ("#1!", &[11]),
        ("1.2.3", &[12]),
        ("true", &[14]),
        ("#N/A", &[15]),
        ("a~b", &[16]),
    ];
    let mut cases = vec![
        (">", "1:45", vec![2, 3, 4, 6]),
        (">=", "1:45", vec![1, 2, 3, 4, 6]),
        ("<=", "10%", vec![1, 3]),
        ("<", "37:30", vec![1, 2, 3]),
        (">", "$1,000", vec![6]),
        (">", "Feb 3, 2024", vec![6]),
        (">", "2024-02-29 18:00", vec![6]),
        (">", "Feb 29, 2024 6:00 PM", vec![6]),
        ("<", "2024-03-01T00:10:00", vec![1, 2, 3, 4, 6]),
        (">", "(5)", vec![1, 2, 3, 4, 6]),
        ("<", "4 1/2", vec![1, 2, 3]),
        (">=", "tea", vec![8, 9]),
        (">", "tea", vec![9]),
    ];
    for (operand, rows) in equal {
        let others = (1..=16).filter(|row| !rows.contains(row)).collect();
        cases.extend([("", operand, rows.to_vec()), ("=", operand, rows.to_vec()), ("<>", operand, others)]);
    }
    for (operator, operand, rows) in cases {
        fixture.put(FIRST_SHEET, "C1", &format!("'{operator}{operand}"));
        fixture.put(FIRST_SHEET, "C2", &format!("'{operand}"));
        let sum = rows.iter().map(|row| 1 << row).sum::<u32>().to_string();
        let results = [
            (format!("=SUMIF(A1:A16,\"{operator}{operand}\",B1:B16)"), sum.clone()),
            (format!("=SUMIF(A1:A16,\"{operator}\"&C2,B1:B16)"), sum.clone()),
            ("=ROUND(AVERAGEIF(A1:A16,C1,B1:B16)*COUNTIF(A1:A16,C1),0)".into(), sum.clone()),
            ("=SUMIFS(B1:B16,A1:A16,C1,B1:B16,\"<>x\",A1:A16,C1)".into(), sum.clone()),
            ("=Matching(A1:A16,C1,B1:B16)".into(), sum.clone()),
            ("=INDEX(SUMIF(A1:A16,C1:C2,B1:B16),1)".into(), sum),
            ("=MAXIFS(B1:B16,A1:A16,C1)".into(), (1 << rows.last().unwrap()).to_string()),
        ];
        for (formula, result) in results {
            fixture.put(FIRST_SHEET, "D1", &formula);
            assert_eq!(fixture.displayed("D1"), result, "{formula} with {operator}{operand}");
        }
    }
}

#[test]
fn wildcards_match_line_breaks_and_other_functions_still_see_them() {
    let mut fixture = Fixture::new();
    for (row, typed) in (1..).zip(["a\nfee", "=\"b\"&CHAR(10)&\"fee\"", "=\"c\nfee\"", "=\"\""]) {
        fixture.put(FIRST_SHEET, &format!("A{row}"), typed);
    }
    for (formula, result) in [
        (r#"=COUNTIF(A1:A5,"*fee*")&COUNTIF(A1:A5,"=")"#, "31"),
        (r#"=VLOOKUP("b*",A1:A3,1,0)"#, "b\nfee"),
        (r#"=SEARCH("c?f",A3)"#, "1"),
        ("=CODE(MID(A1,2,1))&CODE(CHAR(11))&UNICHAR(11)", "1011\x0b"),
        ("=CLEAN(A1)&ENCODEURL(A2)&TRIM(A3)", "afeeb%0Afeec\nfee"),
        (r#"=REGEXREPLACE(A1,"\n","-")&REGEXEXTRACT(A2,".*\n")&REGEXTEST(A3,"c.f")"#, "a-feeb\nFALSE"),
        (r#"=CONCAT(REGEXEXTRACT(A1&A2,"\w\n",1))"#, "a\nb\n"),
        ("=TEXT(1,\"0\"&CHAR(10)&\"%\")&\nTEXTAFTER(A1,CHAR(10))", "100\n%fee"),
    ] {
        fixture.put(FIRST_SHEET, "B1", formula);
        assert_eq!(fixture.displayed("B1"), result, "{formula}");
    }
}

#[test]
fn criteria_compare_fifteen_digits() {
    let mut fixture = Fixture::new();
    for number in ["8:00", "16:00", "=46000+1/3", "=-200/3", "=1.1+2.2", "123456789012345"] {
        fixture.put(FIRST_SHEET, "A1", number);
        fixture.put(FIRST_SHEET, "A2", "=A1+ABS(A1)*1E-14");
        let counts = ["<", "<=", "=", "<>", ">=", ">"].map(|it| format!("COUNTIF(A1:A2,\"{it}\"&A1)"));
        fixture.put(FIRST_SHEET, "B1", &format!("={}", counts.join("&")));
        assert_eq!(fixture.displayed("B1"), "011121", "{number}");
    }
}

#[test]
fn not_equal_excludes_matching_text() {
    let mut fixture = Fixture::new();
    for (cell, typed) in [("A1", "'2.5"), ("A2", "teapot"), ("B1", "9"), ("B2", "1")] {
        fixture.put(FIRST_SHEET, cell, typed);
    }
    let five_criteria = format!("=COUNTIFS({}A1:A2,\"<>tea\")", "A1:A2,\"<>x\",".repeat(4));
    for (formula, result) in [
        (r#"=SUMIF(A1:A2,"<>2.5",B1:B2)"#, "1"),
        (r#"=MINIFS(B1:B2,A1:A2,"<>2.5")"#, "1"),
        (r#"=MAXIFS(B1:B2,A1:A2,"<>2.5")"#, "1"),
        (&five_criteria, "2"),
    ] {
        fixture.put(FIRST_SHEET, "C1", formula);
        assert_eq!(fixture.displayed("C1"), result, "{formula}");
    }
}

#[test]
fn negative_zero_in_a_cell_is_joined_without_its_sign() {
    let mut fixture = Fixture::new();
    fixture.put(FIRST_SHEET, "A1", "=ROUND(-0.4,0)");
    fixture.put(FIRST_SHEET, "A2", "=-{0;0}");
    let cases = [("=A1&A3", "00"), ("=CONCAT(A1:A3)", "000"), ("=TEXTJOIN(\",\",TRUE,A1:A3)", "0,0,0")];
    for (formula, expected) in cases {
        fixture.put(FIRST_SHEET, "B1", formula);
        assert_eq!(fixture.displayed("B1"), expected, "{formula}");
    }
}
