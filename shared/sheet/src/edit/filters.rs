//! Shared and personal filters.

use std::collections::{BTreeMap, BTreeSet};

use shared::limits::{FILTER_BYTES_MAX, SHEET_LINES_AT_ONCE_MAX, SHEET_SIZE_RUNS_MAX};
use yrs::Any;

use super::{Axis, EditError};
use crate::data::filter::{Filter, PersonalFilters};
use crate::grid::dimension::{Dimension, DimensionKey};
use crate::{SheetDocument, SheetEdit};

/// Row or column attribute updates. `None` removes the attribute.
type AttributeUpdates = Vec<(String, Option<Any>)>;

impl SheetDocument {
    /// Sets the personal filters of the user who performs the next action. Personal filters are not part of
    /// the document.
    pub fn set_personal_filters(&mut self, own: &PersonalFilters) {
        self.workbook.set_personal_filters(own);
    }

    /// Replaces the shared filter. `hidden` lists the filtered-out rows.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if a condition is too long, or if there are too many hidden rows or
    /// they are too scattered. Also fails if the sheet does not exist or the document is corrupt.
    pub fn set_shared_filter(
        &mut self,
        sheet: &str,
        filter: Option<&Filter>,
        hidden: &[DimensionKey],
    ) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        let (rows, cols) = (here.rows(), here.cols());
        let mut places: Vec<usize> = hidden.iter().filter_map(|row| rows.position(*row)).collect();
        places.sort_unstable();
        // Only a limited number of hidden row ranges can be sent to web clients.
        let runs = places.chunk_by(|one, other| one + 1 == *other).count();
        EditError::check_limit(hidden.len(), SHEET_LINES_AT_ONCE_MAX)?;
        EditError::check_limit(runs, SHEET_SIZE_RUNS_MAX)?;
        let header = filter.map(|filter| {
            let (first, last) = filter.cols;
            (filter.header, format!("{},{}", cols.id(first), cols.id(last)))
        });
        let mut of_rows = filter_updates(rows, header.into_iter().collect());
        let conditions = filter.into_iter().flat_map(|filter| &filter.conditions);
        let conditions: Vec<(DimensionKey, String)> =
            conditions.map(|(col, one)| (*col, one.to_json())).collect();
        if conditions.iter().any(|(_, json)| json.len() > FILTER_BYTES_MAX) {
            return Err(EditError::TooLarge);
        }
        let of_cols = filter_updates(cols, conditions);
        let (before, after): (BTreeSet<DimensionKey>, BTreeSet<DimensionKey>) =
            (rows.filtered_rows().collect(), hidden.iter().copied().collect());
        let key = |row: &DimensionKey| format!("{}/q", rows.id(*row));
        of_rows.extend(before.difference(&after).map(|row| (key(row), None)));
        of_rows.extend(after.difference(&before).map(|row| (key(row), Some(Any::Bool(true)))));
        let mut edit = self.begin();
        self.write_attributes(&mut edit, sheet, Axis::Row, of_rows)?;
        self.write_attributes(&mut edit, sheet, Axis::Col, of_cols)?;
        Ok(edit)
    }
}

/// Returns the updates that replace all filter definitions in this dimension.
fn filter_updates(lines: &Dimension, new: Vec<(DimensionKey, String)>) -> AttributeUpdates {
    let key = |line: DimensionKey| format!("{}/f", lines.id(line));
    // A misbehaving client may have stored thousands of filter definitions.
    let (new, known): (BTreeMap<DimensionKey, String>, BTreeMap<DimensionKey, &str>) =
        (new.into_iter().collect(), lines.filters().collect());
    let gone = known.keys().filter(|line| !new.contains_key(*line));
    let mut put: AttributeUpdates = gone.map(|line| (key(*line), None)).collect();
    let new = new.into_iter().filter(|(line, text)| known.get(line) != Some(&&**text));
    put.extend(new.map(|(line, text)| (key(line), Some(Any::from(text)))));
    put
}
