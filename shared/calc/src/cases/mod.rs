//! Tests formulas against expected values from LibreOffice and Excel.
//!
//! `formulas.tsv` has typical user formulas. Its header lists the cells they read. `found.tsv` has formulas
//! that were once wrong, mostly found by comparing with LibreOffice (`libreoffice.rs`).
//! Add new bugs there.

use std::collections::BTreeMap;

use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::{Position, SheetDocument};

use super::EvaluatorClient;
use super::value::CalcValue;

mod everyday;
mod libreoffice;

/// First formula row (zero-based) and the row spacing, which leaves room for spills.
const FIRST_ROW: usize = 1000;
const ROWS_EACH: usize = 8;
/// The formula column, `AA`.
const COLUMN: usize = 26;

/// Test data by column, starting at the first row. Values are given as typed: numbers, text, booleans and
/// formulas. An empty string is an empty cell.
const DATA: &[(usize, &[&str])] = &[
    (0, &["10", "20", "30", "", "50", "x"]),
    (1, &["apple", "Apple", "pear", "", "fig*"]),
    (2, &["45351", "45382", "45366"]),
    (3, &["TRUE", "FALSE", "TRUE"]),
    (4, &["'5", "'007"]),
    (5, &["0.1", "0.2", "0.3"]),
    (7, &["-100", "60", "60"]),
    (13, &["1", "2", "4", "8", "16", "32"]),
    (15, &["apple", "banana", "apricot", "cherry", "Apple", "berry"]),
    (16, &["10", "20", "30", "40", "50", "60"]),
    (17, &["45292", "45323", "45351", "45382", "45412", "45443"]),
    (18, &["-1000", "300", "420", "680"]),
    (19, &["1", "", "x", "TRUE"]),
];

/// Evaluates each formula separately on a sheet that contains the test data. Skips formulas that cannot be
/// entered.
fn values(formulas: &[String]) -> BTreeMap<String, CalcValue> {
    let mut document = SheetDocument::new(7).unwrap();
    let cells = DATA.iter().flat_map(|(col, cells)| {
        cells.iter().enumerate().map(|(row, typed)| (Position { row, col: *col }, *typed))
    });
    document.enter_inputs(FIRST_SHEET, &cells.collect::<Vec<_>>()).unwrap();
    let mut places = Vec::new();
    for formula in formulas {
        let at = Position { row: FIRST_ROW + places.len() * ROWS_EACH, col: COLUMN };
        if document.enter_input(FIRST_SHEET, at, formula).is_ok() {
            places.push((formula, at));
        }
    }
    let mut evaluator = EvaluatorClient::spawn(|| {}).unwrap();
    evaluator.load(document.workbook());
    let values = evaluator.wait(std::time::Duration::from_secs(120)).expect("the calculation timed out");
    let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
    let of = |at: Position| values.cell_value(sheet, sheet.key_at(at.row, at.col).unwrap());
    places.into_iter().map(|(formula, at)| (formula.clone(), of(at))).collect()
}

/// Parses a value from the tables.
fn read(value: &str) -> CalcValue {
    match value {
        "TRUE" => CalcValue::Bool(true),
        "FALSE" => CalcValue::Bool(false),
        _ if value.starts_with('#') => CalcValue::Error(value.to_owned()),
        _ => match value.strip_prefix('"').and_then(|text| text.strip_suffix('"')) {
            Some(text) => CalcValue::Text(text.to_owned()),
            None => CalcValue::Number(value.parse().unwrap()),
        },
    }
}

/// Returns true if two values look the same to a user. Numbers are compared to nine digits, and all errors
/// are equal.
fn values_match(one: &CalcValue, other: &CalcValue) -> bool {
    match (one, other) {
        (CalcValue::Error(_), CalcValue::Error(_)) => true,
        (CalcValue::Number(one), CalcValue::Number(other)) => {
            (one - other).abs() <= 1e-9 * one.abs().max(other.abs())
        }
        _ => one == other,
    }
}

/// Fails on any wrong non-error value, or if fewer values are correct than before.
fn check(table: &str, right_min: usize) {
    let rows = table.lines().filter(|line| line.starts_with('='));
    let rows: Vec<(String, CalcValue)> = rows
        .map(|line| {
            let mut columns = line.split('\t');
            (columns.next().unwrap().to_owned(), read(columns.next().unwrap()))
        })
        .collect();
    let formulas: Vec<String> = rows.iter().map(|(formula, _)| formula.clone()).collect();
    let values = values(&formulas);
    let (mut right, mut wrong, mut refused) = (0, Vec::new(), Vec::new());
    for (formula, due) in &rows {
        let refusal = CalcValue::Error("not taken".to_owned());
        let value = values.get(formula).unwrap_or(&refusal);
        match value {
            _ if values_match(value, due) => right += 1,
            CalcValue::Error(_) => refused.push(format!("{formula}: {value:?}, expected {due:?}")),
            _ => wrong.push(format!("{formula}: {value:?}, expected {due:?}")),
        }
    }
    assert!(
        wrong.is_empty(),
        "{} formulas silently returned wrong results:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
    assert!(
        right >= right_min,
        "only {right} of {} results are correct; these formulas failed:\n{}",
        rows.len(),
        refused.join("\n")
    );
}

#[test]
fn common_formulas_return_correct_value_or_error() {
    check(include_str!("formulas.tsv"), 610);
}

#[test]
fn known_engine_bugs_are_handled() {
    check(include_str!("found.tsv"), 753);
}

#[test]
fn all_suggested_functions_are_supported() {
    let offered = include_str!("../../../sheet/src/formula/functions.tsv").lines();
    let names: Vec<&str> = offered.filter_map(|line| line.split('\t').next()).collect();
    let formulas: Vec<String> =
        names.iter().chain(&["NOFUNCTION"]).map(|name| format!("={name}(1,1,1)")).collect();
    let mut unknown = values(&formulas);
    unknown.retain(|_, value| *value == CalcValue::Error("#NAME?".to_owned()));
    assert_eq!(unknown.into_keys().collect::<Vec<_>>(), ["=NOFUNCTION(1,1,1)"]);
}

#[test]
fn text_function_matches_libreoffice() {
    let rows = include_str!("../../../sheet/src/format/calc.tsv").lines().map(|line| {
        let [code, value, wanted] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        (format!("=TEXT({value},\"{}\")", code.replace('"', "\"\"")), wanted.trim())
    });
    let (formulas, wanted): (Vec<String>, Vec<&str>) = rows.unzip();
    let values = values(&formulas);
    let is_right =
        |value: &CalcValue, wanted| matches!(value, CalcValue::Text(text) if text.trim() == wanted);
    let all = formulas.iter().zip(wanted).map(|(formula, wanted)| (formula, &values[formula], wanted));
    let other: Vec<_> = all.filter(|(_, value, wanted)| !is_right(value, *wanted)).collect();
    // Negative dates and times are errors, as in Excel. Real-world formulas catch them.
    let is_refused = |(formula, value, _): &(&String, &CalcValue, &str)| {
        formula.contains("(-") && matches!(value, CalcValue::Error(_))
    };
    assert!(other.len() <= 27 && other.iter().all(is_refused), "{other:?}");
}
