//! `SUBTOTAL` ignores rows excluded by the shared filter and, for function numbers 101 and up, hidden rows.
//! `AGGREGATE` optionally does the same. Personal filters are ignored, because all users see the same values.

use std::ops::Range;

use rustidocs_sheet::Sheet;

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
