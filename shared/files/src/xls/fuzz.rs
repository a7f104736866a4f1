//! The body of the `xls` fuzz target.

use calamine::Range;
use rustidocs_sheet::Locale;

use super::{BoundSheet, read_globals, read_sheets};

/// Parses arbitrary bytes as the record stream of an xls file. Must never panic. Returns true if the input
/// was accepted.
///
/// This only exercises our own parsers. It skips the container format and the cell values, which are parsed
/// by other crates.
pub fn read_xls_records(stream: &[u8]) -> bool {
    let Ok((mut globals, losses)) = read_globals(stream) else { return false };
    // A fuzzer rarely guesses a valid sheet offset, so read the same records as both kinds of sheet.
    if globals.sheets.is_empty() {
        for (name, is_chart) in [("Cells", false), ("Chart", true)] {
            globals.sheets.push(BoundSheet { name: name.to_owned(), start: 0, is_hidden: false, is_chart });
        }
    }
    read_sheets(stream, &globals, losses, false, &Locale::default(), |_| Ok(Range::empty())).is_ok()
}
