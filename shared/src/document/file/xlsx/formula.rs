//! Formulas as files have them. A file marks functions and parameters that are newer than Excel 2007 with
//! prefixes, which nobody types.

use crate::document::formula::scan::{Piece, scan};

/// Functions of one value. With an area, they return a value for each of its cells.
const OF_ONE_VALUE: &[&str] = &[
    "ABS(",
    "DAY(",
    "EXP(",
    "FIND(",
    "IF(",
    "INT(",
    "ISBLANK(",
    "ISERROR(",
    "ISNUMBER(",
    "ISTEXT(",
    "LEFT(",
    "LEN(",
    "LN(",
    "LOWER(",
    "MID(",
    "MOD(",
    "MONTH(",
    "RIGHT(",
    "ROUND(",
    "SQRT(",
    "TEXT(",
    "TRIM(",
    "UPPER(",
    "VALUE(",
    "WEEKDAY(",
    "YEAR(",
];

/// Prefixes that a file adds, the longest first.
const PREFIXES: [&str; 4] = ["_xlfn._xlws.", "_xlfn.", "_xlws.", "_xlpm."];

/// Returns a formula as people type it, with its `=`. Returns `None` if it refers to another file or to the
/// columns of a table: such references have no address here.
pub(super) fn typed(formula: &str) -> Option<String> {
    let mut out = String::with_capacity(formula.len() + 1);
    out.push('=');
    let mut rest = formula.strip_prefix('=').unwrap_or(formula);
    let mut quote = None;
    while let Some(c) = rest.chars().next() {
        if quote.is_none() {
            if let Some(after) = PREFIXES.iter().find_map(|prefix| rest.strip_prefix(prefix)) {
                rest = after;
                continue;
            }
            match c {
                '"' | '\'' => quote = Some(c),
                '[' => return None,
                _ => {}
            }
        } else if quote == Some(c) {
            quote = None;
        } else if quote == Some('\'') && c == '[' {
            return None;
        }
        out.push(c);
        rest = &rest[c.len_utf8()..];
    }
    Some(out)
}

/// Returns the text of a formula that is one text in quotes.
pub(super) fn unquoted(formula: &str) -> Option<String> {
    let text = formula.strip_prefix('"')?.strip_suffix('"')?;
    (!text.replace("\"\"", "").contains('"')).then(|| text.replace("\"\"", "\""))
}

/// Longest formula in a file, code units of UTF-16. Excel refuses a file with a longer one.
const UNITS_MAX: usize = 8_192;

/// Returns true if a formula can be written. Parameters of `LET` and `LAMBDA` would need marks of their own.
pub(super) fn can_be_written(formula: &str) -> bool {
    let upper = formula.to_uppercase();
    formula.encode_utf16().count() <= UNITS_MAX
        && !["LET(", "LAMBDA("].iter().any(|function| upper.contains(function))
}

/// Returns true if a formula computes with each cell of an area, such as `=SUM(A1:A3*2)`. In a file, such a
/// formula is an array formula. Otherwise other programs take only one cell of the area.
pub(super) fn is_array(formula: &str) -> bool {
    let upper = formula.to_uppercase();
    // This function always takes all cells.
    let Some(pieces) = scan(&upper).ok().filter(|_| !upper.starts_with("=SUMPRODUCT(")) else { return false };
    let text = |at: Option<usize>| match at.and_then(|at| pieces.get(at)) {
        Some(Piece::Text(text)) => text.trim(),
        _ => "",
    };
    let is_operator = |c: char| "+-*/^&=<>".contains(c);
    pieces.iter().enumerate().any(|(at, piece)| {
        let is_area = matches!(piece, Piece::Reference { target, .. } if target.last.is_some());
        let (before, after) = (text(at.checked_sub(1)), text(Some(at + 1)));
        let of_one_value = OF_ONE_VALUE.iter().any(|function| {
            let name = before.strip_suffix(function);
            name.is_some_and(|rest| !rest.ends_with(|c: char| c.is_alphanumeric() || c == '.'))
        });
        is_area
            && (of_one_value
                || before.len() > 1 && before.ends_with(is_operator)
                || after.starts_with(is_operator))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_of_newer_functions_are_removed_but_not_in_texts() {
        assert_eq!(
            typed("_xlfn._xlws.SORT(A1:A3)&\"_xlfn.\"&'it''s'!B2").as_deref(),
            Some("=SORT(A1:A3)&\"_xlfn.\"&'it''s'!B2")
        );
        assert_eq!([typed("SUM(Table1[Amount])"), typed("'[1]Sheet1'!A1")], [None, None]);
    }

    #[test]
    fn formulas_that_compute_with_each_cell_of_an_area_are_array_formulas() {
        for array in
            ["=SUM(A1:A3*2)", "=SUM(-A1:A3)", "=MAX(LEN(A1:A3))", "=SUM(IF(A1:A3>1,1))", "=A1:A3&\"x\""]
        {
            assert!(is_array(array), "{array}");
        }
        for plain in
            ["=SUM(A1:A3)*2", "=SUMPRODUCT(A1:A3*B1:B3)", "=COUNTIF(A1:A3,\">1\")", "=A1*2", "=A1:A3"]
        {
            assert!(!is_array(plain), "{plain}");
        }
    }
}
