//! Range addresses in xlsx files.

use rustidocs_sheet::CellRange;
use rustidocs_sheet::formula::scan::{FormulaToken, scan};

/// Parses space-separated ranges, such as `$A$1:$B$2 D4 F:F`.
pub(super) fn parse_ranges(text: &str) -> Vec<CellRange> {
    let range = |text| {
        let [FormulaToken::Reference { target, .. }] = scan(text).ok()?[..] else { return None };
        Some(CellRange::from(&target))
    };
    text.split_whitespace().filter_map(range).collect()
}

/// Returns the first row, first column, last row and last column, as `rust_xlsxwriter` expects.
pub(super) fn corners(range: CellRange) -> (u32, u16, u32, u16) {
    (range.first_row as u32, range.first_col as u16, range.last_row as u32, range.last_col as u16)
}
