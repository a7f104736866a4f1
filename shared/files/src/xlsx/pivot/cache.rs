//! Detects pivot tables that were not refreshed after their data changed.
//!
//! A file has a copy of the data as it was at the last refresh, which is called the pivot cache.

use std::collections::BTreeMap;

use rustidocs_sheet::exchange::imported_workbook::ImportedSheet;
use rustidocs_sheet::{CellInput, CellRange};

use super::{entries, is_close, read_root};
use crate::FileError;
use crate::element::Element;
use crate::package::{Package, number};

/// The numbers in one column.
#[derive(Clone, Copy, Default)]
pub(super) struct ColumnSummary {
    count: usize,
    sum: f64,
}

/// Reads each pivot cache at most once, and only when it is needed.
pub(super) struct PivotCaches<'p, 'f> {
    package: &'p mut Package<'f>,
    /// The fields of each cache, by the path of its definition. A field with dates has no summary.
    fields: BTreeMap<String, Vec<Option<ColumnSummary>>>,
}

impl ColumnSummary {
    /// Summarizes a column of a source, whose first row is its header.
    pub(super) fn of(sheet: &ImportedSheet, source: CellRange, col: usize) -> ColumnSummary {
        let column = CellRange { first_row: source.first_row + 1, first_col: col, last_col: col, ..source };
        let mut summary = ColumnSummary::default();
        for cell in sheet.cells.iter().chain(&sheet.spilled) {
            if let CellInput::Number(number, _) = cell.value
                && column.contains((cell.at.row, cell.at.col))
            {
                summary.add(number);
            }
        }
        summary
    }

    fn add(&mut self, number: f64) {
        self.count += 1;
        self.sum += number;
    }
}

impl<'p, 'f> PivotCaches<'p, 'f> {
    pub(super) fn new(package: &'p mut Package<'f>) -> Self {
        PivotCaches { package, fields: BTreeMap::new() }
    }

    /// Returns true if numbers were changed or added in these fields, given their indexes and their current
    /// summaries. Returns false if any were deleted, because the old results may be all that is left of them.
    pub(super) fn is_outdated(&mut self, cache: &str, current: &[(usize, ColumnSummary)]) -> bool {
        // A damaged cache proves nothing.
        let read = || summarize_fields(self.package, cache).unwrap_or_default();
        let cached = self.fields.entry(cache.to_owned()).or_insert_with(read);
        let mut pairs = current.iter().filter_map(|(index, now)| Some(((*cached.get(*index)?)?, now)));
        pairs.clone().all(|(then, now)| now.count >= then.count)
            && pairs.any(|(then, now)| then.count > 0 && !is_close(then.sum, now.sum))
    }
}

fn summarize_fields(package: &mut Package<'_>, cache: &str) -> Result<Vec<Option<ColumnSummary>>, FileError> {
    let records = package.relationships(cache)?.into_iter().find(|it| it.kind == "pivotCacheRecords");
    let (Some(records), Some(definition)) = (records, read_root(package, cache, "pivotCacheDefinition")?)
    else {
        return Ok(Vec::new());
    };
    let fields = entries(&definition, "cacheFields");
    let mut summaries = vec![Some(ColumnSummary::default()); fields.len()];
    package.visit_trees(&records.target, &["r"], |record| {
        for ((value, field), summary) in record.children.iter().zip(fields).zip(&mut summaries) {
            let value = shared_item(field, value).unwrap_or(value);
            match (value.name(), number::<f64>(&value.start, "v"), summary.as_mut()) {
                ("n", Some(amount), Some(summary)) => summary.add(amount),
                ("d", ..) => *summary = None,
                _ => {}
            }
        }
    })?;
    Ok(summaries)
}

/// Returns the item that a record's value refers to, unless the value is written out.
fn shared_item<'e>(field: &'e Element, value: &Element) -> Option<&'e Element> {
    let index: usize = number(&value.start, "v").filter(|_| value.name() == "x")?;
    entries(field, "sharedItems").get(index)
}
