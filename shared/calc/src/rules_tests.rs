//! Tests conditional formatting formulas, and the aggregates in defined names.

use rustidocs_runtime::testing::wait;
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::style::rules::{Rule, Test};
use rustidocs_sheet::{CellRange, InputContext, Position, SheetDocument, Style};

use super::*;

fn at(name: &str) -> Position {
    Position::from_a1(name).unwrap()
}

/// Returns a document whose column A counts down to 1, with a formula in each row of column B. The formula
/// has `?` for its row number.
fn countdown(rows: usize, formula: &str) -> SheetDocument {
    let mut document = SheetDocument::new(1).unwrap();
    let line = |row| format!("{}\t{}\n", rows + 1 - row, formula.replace('?', &format!("{row}")));
    let text: String = (1..=rows).map(line).collect();
    document.paste_text(FIRST_SHEET, CellRange::cell(at("A1")), &text).unwrap();
    document
}

fn add_rule(document: &mut SheetDocument, formula: &str) {
    let bold = Style { bold: true, ..Style::default() };
    let rule = Rule::from_input(Test::Formula, &[formula], bold, &InputContext::default()).unwrap();
    document.add_rule(FIRST_SHEET, CellRange::between(at("A1"), at("B200")), &rule).unwrap();
}

fn evaluator(document: &SheetDocument) -> EvaluatorClient {
    let mut evaluator = EvaluatorClient::spawn(|| {}).unwrap();
    evaluator.load(document.workbook());
    evaluator
}

/// Shows one row, and returns the numbers of all rows that are bold in column B.
fn bold_rows(document: &SheetDocument, evaluator: &mut EvaluatorClient, row: usize) -> Vec<usize> {
    let (sheet, mut visible) = (&document.workbook().sheets()[0], VisibleCells::default());
    visible.add(sheet, row..row + 1, 1..2);
    evaluator.wait(wait::TIMEOUT).unwrap();
    evaluator.request_formats(document.workbook(), visible).unwrap();
    wait::until("the formats are calculated", || evaluator.status() == CalcStatus::Done);
    let values = evaluator.values();
    (1..=200).filter(|row| values.render(sheet, sheet.key_at(row - 1, 1).unwrap()).unwrap().bold).collect()
}

#[test]
fn formats_follow_the_viewport_and_edits() {
    for column in ["7", "=A?"] {
        let mut document = countdown(200, column);
        add_rule(&mut document, "=MOD($A1,50)=0");
        let mut evaluator = evaluator(&document);
        assert_eq!(bold_rows(&document, &mut evaluator, 0), [1]);
        assert_eq!(bold_rows(&document, &mut evaluator, 100), [101]);
        let edit = document.enter_input(FIRST_SHEET, at("A103"), "50").unwrap();
        evaluator.apply_changes(document.workbook(), &edit.changes);
        assert_eq!(bold_rows(&document, &mut evaluator, 100), [101, 103]);
    }
}

#[test]
fn rules_read_cells_outside_the_viewport() {
    let mut document = countdown(200, "=IF(A?=3,NA(),A?*2)");
    document.enter_input(FIRST_SHEET, at("D1"), "=SEQUENCE(100)").unwrap();
    document.define_name(FIRST_SHEET, "Balance", "=A1:A200").unwrap();
    document.define_name(FIRST_SHEET, "Last", "=MATCH(0.5,Balance,-1)").unwrap();
    for formula in [
        "=A51=102",
        "=ISNA($B99)",
        "=COUNT($A$1:$A1)=100",
        "=ROW()=COUNT($A:$A)/2",
        "=ROW()=last/2",
        "=OFFSET($A1,100,0)=1",
        "=ROW()=SUMIF($A$1:$A$200,50,$B$1)",
        "=ROW()=COUNT($A$1:INDEX($A$100:$A$101,1))",
        "=AND(ISFORMULA(A1),ROW()=100)",
        "=ROW()=$D$100",
        "=ROW()=ROWS($D$1#)",
    ] {
        add_rule(&mut document, formula);
        assert_eq!(bold_rows(&document, &mut evaluator(&document), 100), [100], "{formula}");
        document.undo().unwrap();
    }
}

#[test]
fn names_have_the_same_values_as_their_definitions() {
    for definition in [
        "MATCH(2,$A$1:$A$4,-1)+ROW()",
        "INDEX($A$1:$A$4,MATCH(3,$A$1:$A$4,0))",
        "SUM(OFFSET($A$1,0,0,COUNT($A:$A)))",
        "SUMPRODUCT(($A$1:$A$4>2)*$A$1:$A$4)",
        "MAX(IF($A:$A<4,$A:$A))",
        "COUNTIF($A$1:$A$4,ROW())",
        "SUM(COUNTIF($A$1:$A$4,{1,3}))",
        "SUM(@$A$1:$A$4)",
        "LET(x,ROW(),SUM($A$1:$A$4,x))",
        "SUM(LEN(TEXT($A$2,\"0.0 \\k\")))",
        "SUM(LEN(DOLLAR($A$2)),LEN(FIXED($A$2)))",
        "TEXT(SUM($A$1:$A$4),\"0.0 \\k\")",
        "SUM(0.1,0.2,-0.3)=0",
        "AVERAGE($A$1:$A$3)&\"\"",
    ] {
        let [named, inline] = ["Total", definition].map(|formula| {
            let mut document = countdown(4, &format!("={formula}"));
            document.define_name(FIRST_SHEET, "Total", &format!("={definition}")).unwrap();
            let mut evaluator = evaluator(&document);
            ["3", "2.5", "=1/0"].map(|text| {
                let edit = document.enter_input(FIRST_SHEET, at("A2"), text).unwrap();
                evaluator.apply_changes(document.workbook(), &edit.changes);
                view::export::workbook_to_csv(document.workbook(), &evaluator.wait(wait::TIMEOUT).unwrap())
            })
        });
        assert_eq!(named, inline, "{definition}");
    }
}
