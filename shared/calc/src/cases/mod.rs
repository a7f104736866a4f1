//! Tests formulas with the expected values of LibreOffice and Excel.
//!
//! `formulas.tsv` has formulas that people write. Its first lines list the cells that the formulas read.
//! `found.tsv` has formulas that ironcalc computed wrongly, found by the comparison with LibreOffice
//! (`libreoffice.rs`) or fixed by the rules of `rewrite`. Add new faults there.

use std::collections::BTreeMap;

use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::{Position, SheetDocument};

use super::EvaluatorClient;
use super::value::Value;

mod everyday;
mod libreoffice;

/// First row with a formula, from 0, and the number of rows to the next one. A result may fill several cells.
const FIRST_ROW: usize = 1000;
const ROWS_EACH: usize = 8;
/// Column of the formulas, `AA`.
const COLUMN: usize = 26;

/// Test data by column, from the first row on. Values are given as they are typed: numbers, texts, logical
/// values and formulas. An empty text is an empty cell.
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

/// Returns the value of each formula, computed alone beside the data. Formulas that cannot be typed are left
/// out.
fn values(formulas: &[String]) -> BTreeMap<String, Value> {
    let mut document = SheetDocument::new(7).unwrap();
    let cells = DATA.iter().flat_map(|(col, cells)| {
        cells.iter().enumerate().map(|(row, typed)| (Position { row, col: *col }, *typed))
    });
    document.type_all(FIRST_SHEET, &cells.collect::<Vec<_>>()).unwrap();
    let mut places = Vec::new();
    for formula in formulas {
        let at = Position { row: FIRST_ROW + places.len() * ROWS_EACH, col: COLUMN };
        if document.type_into(FIRST_SHEET, at, formula).is_ok() {
            places.push((formula, at));
        }
    }
    let mut evaluator = EvaluatorClient::spawn(|| {}).unwrap();
    evaluator.load(document.workbook());
    let values = evaluator.wait(std::time::Duration::from_secs(120)).expect("computed in time");
    let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
    let of = |at: Position| values.of(sheet, sheet.key_at(at.row, at.col).unwrap());
    places.into_iter().map(|(formula, at)| (formula.clone(), of(at))).collect()
}

/// Parses a value of the tables.
fn read(value: &str) -> Value {
    match value {
        "TRUE" => Value::Bool(true),
        "FALSE" => Value::Bool(false),
        _ if value.starts_with('#') => Value::Error(value.to_owned()),
        _ => match value.strip_prefix('"').and_then(|text| text.strip_suffix('"')) {
            Some(text) => Value::Text(text.to_owned()),
            None => Value::Number(value.parse().unwrap()),
        },
    }
}

/// Returns true if people see two values as the same. Numbers are compared in nine digits, and any two errors
/// are equal.
fn same(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Error(_), Value::Error(_)) => true,
        (Value::Number(one), Value::Number(other)) => {
            (one - other).abs() <= 1e-9 * one.abs().max(other.abs())
        }
        _ => one == other,
    }
}

/// Fails if a value is wrong without being an error, or if fewer values are right than before.
fn check(table: &str, right_min: usize) {
    let rows = table.lines().filter(|line| line.starts_with('='));
    let rows: Vec<(String, Value)> = rows
        .map(|line| {
            let mut columns = line.split('\t');
            (columns.next().unwrap().to_owned(), read(columns.next().unwrap()))
        })
        .collect();
    let formulas: Vec<String> = rows.iter().map(|(formula, _)| formula.clone()).collect();
    let values = values(&formulas);
    let (mut right, mut wrong, mut refused) = (0, Vec::new(), Vec::new());
    for (formula, due) in &rows {
        let refusal = Value::Error("not taken".to_owned());
        let value = values.get(formula).unwrap_or(&refusal);
        match value {
            _ if same(value, due) => right += 1,
            Value::Error(_) => refused.push(format!("{formula}: {value:?}, due {due:?}")),
            _ => wrong.push(format!("{formula}: {value:?}, due {due:?}")),
        }
    }
    assert!(wrong.is_empty(), "{} wrong without an error:\n{}", wrong.len(), wrong.join("\n"));
    assert!(right >= right_min, "only {right} of {} right; refused:\n{}", rows.len(), refused.join("\n"));
}

#[test]
fn formulas_that_people_write_have_the_right_value_or_an_error() {
    check(include_str!("formulas.tsv"), 610);
}

#[test]
fn formulas_that_the_engine_alone_gets_wrong_have_the_right_value_or_an_error() {
    check(include_str!("found.tsv"), 705);
}

#[test]
fn functions_that_are_offered_to_people_are_known() {
    let offered = include_str!("../../../sheet/src/formula/functions.tsv").lines();
    let names: Vec<&str> = offered.filter_map(|line| line.split('\t').next()).collect();
    let formulas: Vec<String> =
        names.iter().chain(&["NOFUNCTION"]).map(|name| format!("={name}(1,1,1)")).collect();
    let mut unknown = values(&formulas);
    unknown.retain(|_, value| *value == Value::Error("#NAME?".to_owned()));
    assert_eq!(unknown.into_keys().collect::<Vec<_>>(), ["=NOFUNCTION(1,1,1)"]);
}

#[test]
fn text_gives_what_libreoffice_gives() {
    let rows = include_str!("../../../sheet/src/format/calc.tsv").lines().map(|line| {
        let [code, value, wanted] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        (format!("=TEXT({value},\"{}\")", code.replace('"', "\"\"")), wanted.trim())
    });
    let (formulas, wanted): (Vec<String>, Vec<&str>) = rows.unzip();
    let values = values(&formulas);
    let is_right = |value: &Value, wanted| matches!(value, Value::Text(text) if text.trim() == wanted);
    let all = formulas.iter().zip(wanted).map(|(formula, wanted)| (formula, &values[formula], wanted));
    let other: Vec<_> = all.filter(|(_, value, wanted)| !is_right(value, *wanted)).collect();
    // Negative dates and times are errors, as in Excel. Formulas in people's files catch them.
    let is_refused = |(formula, value, _): &(&String, &Value, &str)| {
        formula.contains("(-") && matches!(value, Value::Error(_))
    };
    assert!(other.len() <= 27 && other.iter().all(is_refused), "{other:?}");
}
