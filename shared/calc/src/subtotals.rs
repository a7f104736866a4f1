//! Rows that `SUBTOTAL` leaves out: those that the filter for everybody leaves out and, with the functions
//! from 101 on, also hidden ones. `AGGREGATE` does the same if it is asked to. The engine does not know these
//! rows. So it gets the others of each range: `SUBTOTAL(9,B2:B9)` becomes `SUBTOTAL(9,B2:B4,B7:B9)`.
//!
//! A person's own filter does not count, because all people see the same values. For a range that `OFFSET`
//! makes, the engine is told the hidden rows. Other computed ranges, and those with a name, keep all rows.

use std::fmt::Write;
use std::ops::Range;

use rustidocs_sheet::formula::scan::{Piece, scan};
use rustidocs_sheet::grid::address::cell_name;
use rustidocs_sheet::{CellRange, Sheet};

use super::input::place_of;

/// A range without content, for a subtotal from which all rows are left out.
const EMPTY: &str = "RustiDocs_sheets!XFD1:XFD1";

/// Rows of a sheet that `SUBTOTAL` leaves out, as runs in order.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Skipped {
    /// Those that the filter for everybody leaves out.
    pub filtered: Vec<Range<u32>>,
    /// The same, and hidden ones.
    pub hidden: Vec<Range<u32>>,
}

impl Skipped {
    /// Finds the rows of a sheet.
    pub(super) fn of(sheet: &Sheet) -> Skipped {
        let said = sheet.rows().with_attributes();
        let has_filter = sheet.shared_filter().is_some();
        let filtered = said.iter().filter(|(_, said)| has_filter && said.filtered);
        let hidden = said.iter().filter(|(_, said)| said.hidden || has_filter && said.filtered);
        let mut hidden: Vec<usize> = hidden.map(|(row, _)| *row).chain(sheet.rows().collapsed()).collect();
        hidden.sort_unstable();
        hidden.dedup();
        Skipped { filtered: runs(filtered.map(|(row, _)| *row)), hidden: runs(hidden.into_iter()) }
    }
}

fn runs(rows: impl Iterator<Item = usize>) -> Vec<Range<u32>> {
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

/// Returns a formula of the sheet at position `here` in which `SUBTOTAL` gets only the rows that count.
/// `None` if the formula stays as it is.
pub(super) fn without_skipped(formula: &str, here: usize, skipped: &[Skipped]) -> Option<String> {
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
            Piece::Text(text) => {
                follow(text, &mut open);
                out.push_str(text);
                continue;
            }
            Piece::Reference { sheet, target, typed } => (sheet.as_deref(), target, *typed),
        };
        let ends = |text: &str| text.trim_start().starts_with([',', ')']);
        let is_argument = out.trim_end().ends_with(',')
            && pieces.get(at + 1).is_some_and(|next| matches!(next, Piece::Text(text) if ends(text)));
        let place = sheet.map_or(Some(here), place_of);
        let rows = place.and_then(|place| skipped.get(place)).filter(|_| is_argument);
        let rows = match (open.last(), rows) {
            (Some(Some(true)), Some(rows)) => &rows.hidden[..],
            (Some(Some(false)), Some(rows)) => &rows.filtered[..],
            _ => &[],
        };
        if rows.is_empty() {
            out.push_str(typed);
        } else {
            push_others(&mut out, sheet, CellRange::from(target), rows);
        }
    }
    Some(out)
}

/// Follows the brackets in a part of a formula. `open` has the result of [`leaves_out`] for each open one.
fn follow(text: &str, open: &mut Vec<Option<bool>>) {
    let mut quote = None;
    for (at, letter) in text.char_indices() {
        match (quote, letter) {
            (Some(end), _) if letter == end => quote = None,
            (Some(_), _) => {}
            (None, '"' | '\'') => quote = Some(letter),
            (None, '(') => {
                let is_other = |letter: char| !letter.is_alphanumeric() && !matches!(letter, '_' | '.');
                let name = text[..at].rsplit(is_other).next().unwrap_or_default();
                open.push(leaves_out(name, &text[at + 1..]));
            }
            (None, ')') => {
                open.pop();
            }
            _ => {}
        }
    }
}

/// Returns true for a function that leaves out hidden rows, and false if it leaves out only those that the
/// filter does. `None` for functions that get all rows.
fn leaves_out(function: &str, arguments: &str) -> Option<bool> {
    let mut numbers = arguments.split(',').map(|number| number.trim().parse::<u32>().unwrap_or(0));
    let (first, second) = (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0));
    match &function.to_ascii_uppercase()[..] {
        "SUBTOTAL" => Some(first > 100),
        // From 14 on, it has only one range. Of the options, the odd ones leave out hidden rows.
        "AGGREGATE" if first <= 13 && second % 2 == 1 => Some(true),
        _ => None,
    }
}

/// Writes the part of a range that is in none of these rows.
fn push_others(out: &mut String, sheet: Option<&str>, range: CellRange, rows: &[Range<u32>]) {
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
    fn only_the_ranges_of_subtotals_lose_rows() {
        let skipped = [
            Skipped { filtered: runs([2, 4, 5].into_iter()), hidden: runs([0, 2, 4, 5].into_iter()) },
            Skipped { filtered: runs(0..9), hidden: runs(0..9) },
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
            assert_eq!(without_skipped(formula, 0, &skipped).as_deref(), Some(due));
        }
        assert_eq!(without_skipped("SUM(B2:B9)", 0, &skipped), None);
        assert_eq!(without_skipped("SUBTOTAL(9,B2:B9)", 0, &[Skipped::default()]), None);
    }
}
