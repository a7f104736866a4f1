//! Slicers and timelines, which are Excel's interactive filters. We keep their selections as plain filters.
//!
//! Sources: MS-XLSX, `slicerCacheDefinition` and `pivotFilter`.

use std::collections::BTreeSet;

use rustidocs_sheet::Cell;
use rustidocs_sheet::data::pivot::{DateGroup, ItemFilter};

use super::{entries, read_root};
use crate::FileError;
use crate::element::Element;
use crate::package::{Package, flag, number};

/// Maximum length of a timeline's selection, in days.
const SELECTED_DAYS_MAX: u32 = 100 * 366;

/// The fields that slicers filter, each as the name of a pivot table and the name of the field.
pub(super) struct SlicedFields(BTreeSet<(String, String)>);

impl SlicedFields {
    pub(super) fn read(package: &mut Package<'_>) -> Result<SlicedFields, FileError> {
        let mut fields = BTreeSet::new();
        for path in package.paths("xl/slicerCaches/slicerCache") {
            let Some(slicer) = read_root(package, &path, "slicerCacheDefinition")? else { continue };
            let selects_all = slicer.find_all("i").iter().all(|item| flag(&item.start, "s"));
            let Some(field) = slicer.attribute("sourceName").filter(|_| !selects_all) else { continue };
            let tables = entries(&slicer, "pivotTables").iter().filter_map(|table| table.attribute("name"));
            fields.extend(tables.map(|table| (table, field.clone())));
        }
        Ok(SlicedFields(fields))
    }

    pub(super) fn contains(&self, table: String, field: String) -> bool {
        self.0.contains(&(table, field))
    }
}

/// Converts a `filter` element that is a timeline's selection of whole years or months. Returns `None` for
/// any other filter, such as "top 10".
pub(super) fn timeline_filter(filter: &Element) -> Option<ItemFilter> {
    // Without this flag, the range ends at the midnight before its last day.
    let has_whole_days = filter.find_all("pivotFilter").iter().any(|it| flag(&it.start, "useWholeDay"));
    if !filter.has("type", "dateBetween") || !has_whole_days {
        return None;
    }
    let conditions = filter.find_all("customFilter");
    let bound =
        |operator| number::<u32>(&conditions.iter().find(|it| it.has("operator", operator))?.start, "val");
    let first = bound("greaterThanOrEqual")?;
    let last = bound("lessThanOrEqual")?;
    if last.checked_sub(first)? > SELECTED_DAYS_MAX {
        return None;
    }

    [DateGroup::Year, DateGroup::Month].into_iter().find_map(|period| {
        Some(ItemFilter { items: whole_periods(period, first, last)?, exclude: false, by: Some(period) })
    })
}

/// Returns the labels of the periods from one serial date to another, unless the range splits a period.
fn whole_periods(period: DateGroup, first: u32, last: u32) -> Option<Vec<String>> {
    let label = |day: u32| match period.item(day.into())? {
        Cell::Number(year) => Some(year.to_string()),
        Cell::Text(text) => Some(text.to_string()),
        _ => None,
    };
    let mut labels: Vec<String> = (first..=last).map(label).collect::<Option<_>>()?;
    labels.dedup();
    let neighbors = [label(first.checked_sub(1)?)?, label(last.checked_add(1)?)?];
    neighbors.iter().all(|neighbor| !labels.contains(neighbor)).then_some(labels)
}
