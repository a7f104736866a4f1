//! `SUBTOTAL` ignores rows excluded by the shared filter and, for function numbers 101 and up, hidden rows.
//! `AGGREGATE` optionally does the same. The engine has no information about these rows, so they are removed
//! from each range beforehand: `SUBTOTAL(9,B2:B9)` becomes `SUBTOTAL(9,B2:B4,B7:B9)`.
//!
//! Personal filters are ignored, because all users see the same values. For an `OFFSET` range, the hidden
//! rows are passed to the engine. Other computed ranges and named ranges keep all rows.

use std::fmt::Write;
use std::ops::Range;

use rustidocs_sheet::formula::scan::{FormulaToken, scan};
use rustidocs_sheet::grid::address::cell_name;
use rustidocs_sheet::{CellRange, Sheet};

use super::input::parse_sheet_index;

/// An empty range, for a subtotal whose rows are all excluded.
const EMPTY: &str = "RustiDocs_sheets!XFD1:XFD1";

/// The rows in a sheet that `SUBTOTAL` ignores, stored as sorted ranges.
#[derive(Debug, Clone, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct SkippedRows {
    /// Rows excluded by the shared filter.
    pub filtered: Vec<Range<u32>>,
    /// Rows that are either filtered out or hidden.
    pub hidden: Vec<Range<u32>>,
}

impl SkippedRows {
    /// Collects a sheet's skipped rows.
    pub(super) fn from_sheet(sheet: &Sheet) -> SkippedRows {
        let properties = sheet.rows().iter_attributes();
        let has_filter = sheet.shared_filter().is_some();
        let filtered = properties.iter().filter(|(_, properties)| has_filter && properties.filtered);
        let hidden = properties
            .iter()
            .filter(|(_, properties)| properties.hidden || has_filter && properties.filtered);
        let mut hidden: Vec<usize> = hidden.map(|(row, _)| *row).chain(sheet.rows().collapsed()).collect();
        hidden.sort_unstable();
        hidden.dedup();
        SkippedRows {
            filtered: contiguous_ranges(filtered.map(|(row, _)| *row)),
            hidden: contiguous_ranges(hidden.into_iter()),
        }
    }
}

fn contiguous_ranges(rows: impl Iterator<Item = usize>) -> Vec<Range<u32>> {
    let mut runs: Vec<Range<u32>> = Vec::new();
    for row in rows {
        let row = row as u32;
        match runs.last_mut() {
            Some(last) if last.end == row => last.end += 1,
            _ => runs.push(row..row + 1),
        }
    }
    runs
}

/// Rewrites a formula on sheet `here` so that `SUBTOTAL` receives only the included rows. `None` if it is
/// unchanged.
pub(super) fn exclude_skipped_rows(formula: &str, here: usize, skipped: &[SkippedRows]) -> Option<String> {
    if skipped.iter().all(|rows| rows.hidden.is_empty()) {
        return None;
    }
    let upper = formula.to_ascii_uppercase();
    if !upper.contains("SUBTOTAL(") && !upper.contains("AGGREGATE(") {
        return None;
    }
    let pieces = scan(formula).ok()?;
    let mut out = String::with_capacity(formula.len());
    let mut open = Vec::new();
    for (at, piece) in pieces.iter().enumerate() {
        let (sheet, target, typed) = match piece {
            FormulaToken::Text(text) => {
                track_parentheses(text, &mut open);
                out.push_str(text);
                continue;
            }
            FormulaToken::Reference { sheet, target, typed } => (sheet.as_deref(), target, *typed),
        };
        let ends = |text: &str| text.trim_start().starts_with([',', ')']);
        let is_argument = out.trim_end().ends_with(',')
            && pieces.get(at + 1).is_some_and(|next| matches!(next, FormulaToken::Text(text) if ends(text)));
        let place = sheet.map_or(Some(here), parse_sheet_index);
        let rows = place.and_then(|place| skipped.get(place)).filter(|_| is_argument);
        let rows = match (open.last(), rows) {
            (Some(Some(true)), Some(rows)) => &rows.hidden[..],
            (Some(Some(false)), Some(rows)) => &rows.filtered[..],
            _ => &[],
        };
        if rows.is_empty() {
            out.push_str(typed);
        } else {
            push_remaining_ranges(&mut out, sheet, CellRange::from(target), rows);
        }
    }
    Some(out)
}

/// Tracks parentheses in a formula fragment. `open` stores the result of [`skips_hidden_rows`] for each
/// unclosed parenthesis.
fn track_parentheses(text: &str, open: &mut Vec<Option<bool>>) {
    let mut quote = None;
    for (at, letter) in text.char_indices() {
        match (quote, letter) {
            (Some(end), _) if letter == end => quote = None,
            (Some(_), _) => {}
            (None, '"' | '\'') => quote = Some(letter),
            (None, '(') => {
                let is_other = |letter: char| !letter.is_alphanumeric() && !matches!(letter, '_' | '.');
                let name = text[..at].rsplit(is_other).next().unwrap_or_default();
                open.push(skips_hidden_rows(name, &text[at + 1..]));
            }
            (None, ')') => {
                open.pop();
            }
            _ => {}
        }
    }
}

/// Returns true if a function skips hidden rows, false if it skips only filtered ones, and `None` if it uses
/// all rows.
fn skips_hidden_rows(function: &str, arguments: &str) -> Option<bool> {
    let mut numbers = arguments.split(',').map(|number| number.trim().parse::<u32>().unwrap_or(0));
    let (first, second) = (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0));
    match &function.to_ascii_uppercase()[..] {
        "SUBTOTAL" => Some(first > 100),
        // Functions 14 and up take only one range. Odd options skip hidden rows.
        "AGGREGATE" if first <= 13 && second % 2 == 1 => Some(true),
        _ => None,
    }
}

/// Writes the subranges that remain after the given rows are removed from a range.
fn push_remaining_ranges(out: &mut String, sheet: Option<&str>, range: CellRange, rows: &[Range<u32>]) {
    let (mut next, end) = (range.first_row, range.last_row + 1);
    let mut is_first = true;
    let after = std::iter::once(end..end);
    for run in rows.iter().map(|run| run.start as usize..run.end as usize).chain(after) {
        let last = run.start.min(end);
        if next < last {
            let (one, other) = (cell_name(next, range.first_col), cell_name(last - 1, range.last_col));
            let comma = if is_first { "" } else { "," };
            let (sheet, sign) = sheet.map_or(("", ""), |sheet| (sheet, "!"));
            // Writing to a string cannot fail.
            let _ = write!(out, "{comma}{sheet}{sign}{one}:{other}");
            is_first = false;
        }
        next = next.max(run.end);
    }
    if is_first {
        out.push_str(EMPTY);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_and_filtered_rows_are_excluded_only_from_subtotals() {
        let skipped = [
            SkippedRows {
                filtered: contiguous_ranges([2, 4, 5].into_iter()),
                hidden: contiguous_ranges([0, 2, 4, 5].into_iter()),
            },
            SkippedRows { filtered: contiguous_ranges(0..9), hidden: contiguous_ranges(0..9) },
        ];
        for (formula, due) in [
            ("SUBTOTAL(9,B2:B9)+SUM(B2:B9)", "SUBTOTAL(9,B2:B2,B4:B4,B7:B9)+SUM(B2:B9)"),
            ("subtotal( 109, $A$1:B$4 )", "subtotal( 109, A2:B2,A4:B4 )"),
            ("SUBTOTAL(9,B3,SUM(B3))", "SUBTOTAL(9,RustiDocs_sheets!XFD1:XFD1,SUM(B3))"),
            ("SUBTOTAL(1,RustiDocs_1!C5:C12)&\"(\"", "SUBTOTAL(1,RustiDocs_1!C10:C12)&\"(\""),
            ("SUBTOTAL(9,OFFSET(B2:B9,1,0))", "SUBTOTAL(9,OFFSET(B2:B9,1,0))"),
            ("AGGREGATE(9,5,A1:A4)+AGGREGATE(9,4,A1:A4)", "AGGREGATE(9,5,A2:A2,A4:A4)+AGGREGATE(9,4,A1:A4)"),
            ("AGGREGATE(14,5,A1:A4,1)", "AGGREGATE(14,5,A1:A4,1)"),
        ] {
            assert_eq!(exclude_skipped_rows(formula, 0, &skipped).as_deref(), Some(due));
        }
        assert_eq!(exclude_skipped_rows("SUM(B2:B9)", 0, &skipped), None);
        assert_eq!(exclude_skipped_rows("SUBTOTAL(9,B2:B9)", 0, &[SkippedRows::default()]), None);
    }
}
