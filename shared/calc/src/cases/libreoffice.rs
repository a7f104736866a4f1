//! Evaluates random formulas and compares the results with LibreOffice. Any mismatch in a non-error value
//! indicates a bug in RustiDocs.
//!
//! One `soffice` invocation computes all formulas in a run by converting a flat document to CSV. Add any
//! failing formula and its value to `found.tsv`.

use std::fmt::Write as _;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{TestDir, office, test_seed};
use rustidocs_sheet::{CellInput, InputContext};

use super::everyday::FormulaGenerator;
use super::{DATA, read, values, values_match};
use crate::value::CalcValue;

const FORMULAS: usize = 600;

/// First formula row in LibreOffice's sheet. The formulas form a column next to the data.
const FIRST_ROW: usize = 101;

#[test]
fn common_formulas_match_libreoffice() {
    let seed = test_seed();
    println!("seed {seed}");
    let mut everyday = FormulaGenerator { rng: Rng::from_seed(seed) };
    let mut formulas: Vec<String> = (0..FORMULAS).map(|_| everyday.formula()).collect();
    formulas.sort();
    formulas.dedup();
    let theirs = libreoffice_values(&formulas);
    let ours = values(&formulas);
    let differs = |(formula, theirs): &(&String, CalcValue)| match ours.get(*formula) {
        None | Some(CalcValue::Error(_)) => None,
        // In an array, LibreOffice shows TRUE as 1.
        Some(CalcValue::Bool(ours)) if *theirs == CalcValue::Number(f64::from(u8::from(*ours))) => None,
        Some(ours) if values_match(ours, theirs) => None,
        Some(CalcValue::Text(ours)) if matches!(theirs, CalcValue::Text(theirs) if equal_except_last_digit(ours, theirs)) => {
            None
        }
        Some(ours) => Some(format!("{formula}: got {ours:?}, but LibreOffice returns {theirs:?}")),
    };
    let pairs: Vec<(&String, CalcValue)> = formulas.iter().zip(theirs).collect();
    let different: Vec<String> = pairs.iter().filter_map(differs).collect();
    assert!(different.is_empty(), "seed {seed}: {} differ:\n{}", different.len(), different.join("\n"));
    let refused = ours.values().filter(|value| matches!(value, CalcValue::Error(_))).count();
    assert!(
        refused * 3 < formulas.len(),
        "seed {seed}: {refused} of {} formulas returned errors",
        formulas.len()
    );
}

/// Returns true if two strings differ only in the 15th digit of a number. LibreOffice sometimes prints only
/// 14 digits.
fn equal_except_last_digit(ours: &str, theirs: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit() || c == '.';
    let (ours_rest, theirs_rest) = (ours.trim_end_matches(is_digit), theirs.trim_end_matches(is_digit));
    let (ours, theirs) = (&ours[ours_rest.len()..], &theirs[theirs_rest.len()..]);
    ours_rest == theirs_rest
        && ours.len().min(theirs.len()) >= 14
        && ours.len().abs_diff(theirs.len()) <= 1
        && ours[..13] == theirs[..13]
}

/// Returns the value that LibreOffice computes for each formula. All formulas are evaluated as array
/// formulas, as in modern spreadsheet applications.
fn libreoffice_values(formulas: &[String]) -> Vec<CalcValue> {
    let folder = TestDir::new("libreoffice");
    let path = folder.path();
    rustidocs_runtime::fs::write(path.join("formulas.fods"), flat_document(formulas)).unwrap();
    // Quoted strings, values as shown, first sheet only.
    let filter = "csv:Text - txt - csv (StarCalc):44,34,76,1,,0,true,true,false";
    office::convert(filter, &[&path.join("formulas.fods")], path);
    let csv = rustidocs_runtime::fs::read(path.join("formulas.csv")).unwrap();
    let rows =
        csv::ReaderBuilder::new().has_headers(false).flexible(true).from_reader(&csv[..]).into_records();
    let values: Vec<CalcValue> =
        rows.skip(FIRST_ROW - 1).map(|row| read(row.unwrap().get(21).unwrap())).collect();
    assert_eq!(values.len(), formulas.len(), "expected one value per formula");
    values
}

/// Builds an OpenDocument sheet with the data, and the formulas in Excel syntax.
fn flat_document(formulas: &[String]) -> String {
    let mut document = HEAD.to_owned();
    let columns = DATA.iter().map(|(col, _)| col + 1).max().unwrap();
    let rows = DATA.iter().map(|(_, cells)| cells.len()).max().unwrap();
    for row in 0..rows {
        document.push_str("<table:table-row>");
        for col in 0..columns {
            let cells = DATA.iter().find(|(of, _)| *of == col).map_or(&[][..], |(_, cells)| cells);
            document.push_str(&cell(cells.get(row).copied().unwrap_or_default()));
        }
        document.push_str("</table:table-row>");
    }
    let gap = FIRST_ROW - 1 - rows;
    write!(
        document,
        "<table:table-row table:number-rows-repeated=\"{gap}\"><table:table-cell/></table:table-row>"
    )
    .unwrap();
    for (place, formula) in formulas.iter().enumerate() {
        let at = format!("U{}", FIRST_ROW + place);
        // Quoted strings, and numbers at full precision.
        let shown = format!(
            "IF(ISERROR({at}),\"#ERROR!\",IF(ISTEXT({at}),\"\"\"\"&{at}&\"\"\"\",TEXT({at},\"0.00000000000000E+00\")))"
        );
        write!(
            document,
            "<table:table-row><table:table-cell table:number-columns-repeated=\"20\"/>\
             <table:table-cell table:formula=\"msoxl:={}\" table:number-matrix-columns-spanned=\"1\" \
             table:number-matrix-rows-spanned=\"1\"/><table:table-cell table:formula=\"msoxl:={}\"/></table:table-row>",
            escape_xml(&prefix_newer_functions(&formula[1..])),
            escape_xml(&shown)
        )
        .unwrap();
    }
    document.push_str("</table:table></office:spreadsheet></office:body></office:document>");
    document
}

fn cell(typed: &str) -> String {
    match CellInput::parse(typed, &InputContext::default()) {
        CellInput::Number(number, _) => {
            format!("<table:table-cell office:value-type=\"float\" office:value=\"{number}\"/>")
        }
        CellInput::Bool(value) => {
            format!("<table:table-cell office:value-type=\"boolean\" office:boolean-value=\"{value}\"/>")
        }
        CellInput::Text(text) => {
            format!(
                "<table:table-cell office:value-type=\"string\" office:string-value=\"{}\"/>",
                escape_xml(&text)
            )
        }
        _ => "<table:table-cell/>".to_owned(),
    }
}

/// Adds the prefix that Excel files use for post-2007 functions.
fn prefix_newer_functions(formula: &str) -> String {
    ["MAXIFS(", "MINIFS(", "TEXTJOIN("]
        .iter()
        .fold(formula.to_owned(), |formula, name| formula.replace(name, &format!("_xlfn.{name}")))
}

fn escape_xml(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

const HEAD: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<office:document xmlns:office="urn:oasis:names:tc:opendocument:xmlns:office:1.0" xmlns:table="urn:oasis:names:tc:opendocument:xmlns:table:1.0" xmlns:msoxl="http://schemas.microsoft.com/office/excel/formula" office:version="1.2" office:mimetype="application/vnd.oasis.opendocument.spreadsheet"><office:body><office:spreadsheet><table:calculation-settings table:case-sensitive="false" table:automatic-find-labels="false" table:use-regular-expressions="false" table:use-wildcards="true"><table:null-date table:date-value="1899-12-30"/></table:calculation-settings><table:table table:name="Sheet1">"#;
