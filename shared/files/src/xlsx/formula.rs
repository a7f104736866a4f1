//! Formulas as files have them. A file marks functions and parameters that are newer than Excel 2007 with
//! prefixes, which nobody types.

use std::collections::BTreeSet;

use rustidocs_calc::repeats_for_each;
use rustidocs_sheet::formula::scan::{Piece, scan};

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

/// Returns the names that stand for several cells, in capitals.
pub(super) fn names_of_ranges(names: &[(String, String)]) -> BTreeSet<String> {
    let has_range =
        |formula| tokens(formula, &BTreeSet::new()).iter().any(|it| matches!(it, Token::CellRange));
    names.iter().filter(|(_, formula)| has_range(formula)).map(|(name, _)| name.to_uppercase()).collect()
}

/// Longest formula in a file, code units of UTF-16. Excel refuses a file with a longer one.
const UNITS_MAX: usize = 8_192;

/// Returns true if a formula can be written. Parameters of `LET` and `LAMBDA` would need marks of their own.
pub(super) fn can_be_written(formula: &str) -> bool {
    let upper = formula.to_uppercase();
    formula.encode_utf16().count() <= UNITS_MAX
        && !["LET(", "LAMBDA("].iter().any(|function| upper.contains(function))
}

/// Returns true if a formula computes with each cell of a range, such as `=SUM(A1:A3*2)`. In a file, such a
/// formula is an array formula. Otherwise other programs take only one cell of the range. `ranges` are the
/// names of ranges, in capitals.
pub(super) fn is_array(formula: &str, ranges: &BTreeSet<String>) -> bool {
    let upper = formula.to_uppercase();
    let tokens = tokens(&upper, ranges);
    let is_operator = |at: usize| matches!(tokens.get(at), Some(Token::Operator)) && at > 0;
    let mut calls: Vec<Call<'_>> = Vec::new();
    for (at, token) in tokens.iter().enumerate() {
        if let (Token::Comma | Token::Close, Some(call)) = (token, calls.last_mut()) {
            // Without a row or a column, this function gives all of them.
            let is_all = matches!(tokens[..at], [.., Token::Comma] | [.., Token::Comma, Token::Zero]);
            call.gives_range |= call.function == "INDEX" && is_all;
            call.place += 1;
        }
        // The first token of a range that ends here.
        let start = match token {
            Token::Open(function) => {
                let gives_range = matches!(*function, "OFFSET" | "INDIRECT");
                calls.push(Call { function, start: at, place: 0, gives_range });
                None
            }
            Token::Close => calls.pop().filter(|call| call.gives_range).map(|call| call.start),
            Token::CellRange => Some(at),
            Token::Comma | Token::Operator | Token::Zero | Token::Other => None,
        };
        let Some(start) = start else { continue };
        // This function computes its arguments as arrays by itself, unless they have a condition.
        let is_in_product = calls.iter().any(|call| call.function == "SUMPRODUCT")
            && calls.iter().all(|call| !call.function.starts_with("IF"));
        let for_each = calls.last().is_some_and(|call| repeats_for_each(call.function, call.place));
        if !is_in_product && (for_each || is_operator(start.saturating_sub(1)) || is_operator(at + 1)) {
            return true;
        }
    }
    false
}

/// A call whose bracket is open.
struct Call<'a> {
    function: &'a str,
    /// Position of its first token.
    start: usize,
    /// Position of its current argument.
    place: usize,
    /// True if its result may be several cells.
    gives_range: bool,
}

/// A part of a formula.
enum Token<'a> {
    /// A bracket, with the name of its function if it has one.
    Open(&'a str),
    Close,
    Comma,
    Operator,
    /// A reference to several cells, or a name for them.
    CellRange,
    Zero,
    Other,
}

fn tokens<'a>(formula: &'a str, ranges: &BTreeSet<String>) -> Vec<Token<'a>> {
    let mut tokens = Vec::new();
    for piece in scan(formula).unwrap_or_default() {
        let text = match piece {
            Piece::Text(text) => text,
            Piece::Reference { target, .. } => {
                tokens.push(if target.last.is_some() { Token::CellRange } else { Token::Other });
                continue;
            }
        };
        let is_sign = |c: char| !c.is_alphanumeric() && !matches!(c, '_' | '.');
        // Every second part is a text in quotes.
        for part in text.split('"').step_by(2).flat_map(|part| part.split_inclusive(is_sign)) {
            let word = part.trim_end_matches(is_sign);
            let sign = &part[word.len()..];
            if !word.is_empty() && sign != "(" {
                tokens.push(match word {
                    "0" => Token::Zero,
                    name if ranges.contains(name) => Token::CellRange,
                    _ => Token::Other,
                });
            }
            tokens.push(match sign {
                "(" | "{" => Token::Open(word),
                ")" | "}" => Token::Close,
                "," => Token::Comma,
                "+" | "-" | "*" | "/" | "^" | "&" | "=" | "<" | ">" | "%" => Token::Operator,
                _ => continue,
            });
        }
    }
    tokens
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
    fn formulas_that_compute_with_each_cell_of_a_range_are_array_formulas() {
        let names = [("Price", "=Sheet1!$A$1:$A$3"), ("Rate", "=Sheet1!$B$1")];
        let ranges = names_of_ranges(&names.map(|(name, cells)| (name.to_owned(), cells.to_owned())));
        for array in [
            "=SUM(A1:A3*2)",
            "=SUM(-A1:A3)",
            "=MAX(LEN(A1:A3))",
            "=SUM(IF(A1:A3>1,1))",
            "=A1:A3&\"x\"",
            "=SUM(Price * Price)",
            "=SUM(IF(ISNUMBER(SEARCH(\"p,(\",C1:C5)),1))",
            "=SUM(1/COUNTIF(C1:C5,C1:C5))",
            "=SUM(SUMIFS(A1:A5,C1:C5,D1:D2))",
            "=SUM(LARGE(A1:A5,ROW(A1:A3)))",
            "=SUM(OFFSET(A1,0,0,3)*2)",
            "=SUM(2*INDIRECT(\"A1:A3\"))",
            "=MAX(INDEX(A1:B3,0,1)*2)",
            "=MAX(LEN(INDEX(A1:B3,2,)))",
            "=SUMPRODUCT(IF(A1:A3>1,1,0))",
        ] {
            assert!(is_array(array, &ranges), "{array}");
        }
        for plain in [
            "=SUM(A1:A3)*2",
            "=1+SUMPRODUCT(A1:A3*B1:B3)",
            "=COUNTIF(A1:A3,\">1\")",
            "=A1*2",
            "=A1:A3",
            "=SUM(Price)*Rate&\"Price\"",
            "=IFERROR(VLOOKUP(A1,B1:C9,2,0),INDEX(Price,MATCH(A1,B:B,0)))",
            "=SUMIFS(A1:A5,C1:C5,D1)",
            "=SUM(OFFSET(A1,0,0,3))*2",
        ] {
            assert!(!is_array(plain, &ranges), "{plain}");
        }
    }
}
