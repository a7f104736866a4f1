//! Operations on cell styles.

use std::sync::Arc;

use shared::limits::{SHEET_CELLS_MAX, SHEET_COLS_MAX, SHEET_ROWS_MAX, STYLE_BYTES_MAX};

use super::cells::shared_key;
use super::{Axis, CellRange, EditError};
use crate::document::read::ALL;
use crate::style::Style;
use crate::{CellKey, DimensionKey, SHEETS, Sheet, SheetDocument, SheetEdit, key};

/// Shared map keys and their new styles.
type StyleUpdates = Vec<(Arc<str>, Style)>;

impl SheetDocument {
    /// Changes cell styles. For an entire row, column or sheet, a single style is stored and applies to every
    /// cell that has no style of its own.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Beyond`] if the range extends beyond the sheet, or [`EditError::TooLarge`] if
    /// it has too many cells or a style grows too large. Also fails if the sheet does not exist or the
    /// document is corrupt.
    pub fn restyle(
        &mut self,
        sheet: &str,
        range: CellRange,
        restyle: impl Fn(&mut Style),
    ) -> Result<SheetEdit, EditError> {
        let mut edit = self.begin();
        self.restyle_in_edit(&mut edit, sheet, range, restyle)?;
        Ok(edit)
    }

    pub(super) fn restyle_in_edit(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        range: CellRange,
        restyle: impl Fn(&mut Style),
    ) -> Result<(), EditError> {
        if range.last_row >= SHEET_ROWS_MAX || range.last_col >= SHEET_COLS_MAX {
            return Err(EditError::Beyond);
        }
        let here = self.sheet(sheet)?;
        let down = range.last_row + 1 == SHEET_ROWS_MAX;
        let across = range.last_col + 1 == SHEET_COLS_MAX;
        let styles = match (down && range.first_row == 0, across && range.first_col == 0) {
            (true, true) => sheet_updates(here, |_| false, &restyle),
            // A range that extends to the last row does not have to start at the first row. The cells above
            // it keep their styles.
            (true, false) => column_updates(here, range, &restyle),
            (false, true) if down && range.first_row < range.rows() => {
                sheet_updates_from_row(here, range.first_row, &restyle)
            }
            (false, _) if down && range.first_row < range.rows() => column_updates(here, range, &restyle),
            (false, true) => row_updates(here, range, &restyle),
            (false, false) if range.cell_count() > SHEET_CELLS_MAX => return Err(EditError::TooLarge),
            (false, false) => cell_updates(here, range, &restyle),
        };
        self.write_styles(edit, sheet, styles)
    }

    /// Stores styles. If any style is too large, nothing is changed. However, if the edit already contains
    /// changes that must be published, only the oversized styles are skipped.
    pub(super) fn write_styles(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        put: StyleUpdates,
    ) -> Result<(), EditError> {
        let mut put: Vec<(Arc<str>, String)> =
            put.into_iter().map(|(key, style)| (key, style.to_json())).collect();
        let fits = |(_, json): &(Arc<str>, String)| json.len() <= STYLE_BYTES_MAX;
        if put.len() > SHEET_CELLS_MAX || !put.iter().all(fits) {
            if edit.updates.is_empty() {
                return Err(EditError::TooLarge);
            }
            put.retain(fits);
            put.truncate(SHEET_CELLS_MAX);
        }
        let entries = put.into_iter().map(|(key, json)| (key, Some(json)));
        self.write_map(edit, &[SHEETS, sheet, key::STYLES], entries)
    }
}

/// Returns the updated style, or `None` if it is unchanged.
fn updated_style(old: Option<&Style>, restyle: impl Fn(&mut Style)) -> Option<Style> {
    let mut style = old.cloned().unwrap_or_default();
    restyle(&mut style);
    (old != Some(&style) && !(old.is_none() && style == Style::default())).then_some(style)
}

fn cell_update(here: &Sheet, key: CellKey, restyle: impl Fn(&mut Style)) -> Option<(Arc<str>, Style)> {
    updated_style(here.style(key), restyle).map(|style| (shared_key(here, key), style))
}

fn cell_updates(here: &Sheet, range: CellRange, restyle: impl Fn(&mut Style)) -> StyleUpdates {
    let keys = range.positions().filter_map(|at| here.key_at(at.row, at.col));
    let keys = keys.filter(|key| !here.rows.is_filtered(key.row));
    keys.filter_map(|key| cell_update(here, key, &restyle)).collect()
}

/// Returns style updates for entire columns, starting at the range's first row.
fn column_updates(here: &Sheet, range: CellRange, restyle: impl Fn(&mut Style)) -> StyleUpdates {
    let mut put = StyleUpdates::new();
    for col in (range.first_col..=range.last_col).filter_map(|col| here.cols.at(col)) {
        let old = here.col_styles.get(&col).or(here.whole_style.as_ref());
        if let Some(style) = updated_style(old, &restyle) {
            put.push((format!("{ALL}:{}", here.cols.id(col)).into(), style));
            let above = (0..range.first_row).filter_map(|row| Some(CellKey { row: here.rows.at(row)?, col }));
            let above =
                above.filter(|key| !here.styles.contains_key(key) && !here.row_styles.contains_key(&key.row));
            put.extend(above.map(|key| (shared_key(here, key), old.cloned().unwrap_or_default())));
        }
        // Row styles take precedence over column styles.
        let crossing = here.row_styles.keys().map(|row| CellKey { row: *row, col });
        let unstyled = crossing.filter(|key| !here.styles.contains_key(key));
        put.extend(explicit_cell_updates(here, range, unstyled, &restyle));
    }
    put.extend(explicit_cell_updates(here, range, here.styles.keys(), &restyle));
    put
}

/// Returns style updates for entire rows.
fn row_updates(here: &Sheet, range: CellRange, restyle: impl Fn(&mut Style)) -> StyleUpdates {
    let mut put = StyleUpdates::new();
    for row in (range.first_row..=range.last_row).filter_map(|row| here.rows.at(row)) {
        let old = here.row_styles.get(&row);
        if let Some(style) = updated_style(old.or(here.whole_style.as_ref()), &restyle) {
            put.push((format!("{}:{ALL}", here.rows.id(row)).into(), style));
        }
        if old.is_none() {
            // The cells in this row previously used their column styles, which the new row style overrides.
            let crossing = here.col_styles.keys().map(|col| CellKey { row, col: *col });
            let unstyled = crossing.filter(|key| !here.styles.contains_key(key));
            put.extend(explicit_cell_updates(here, range, unstyled, &restyle));
        }
    }
    put.extend(explicit_cell_updates(here, range, here.styles.keys(), &restyle));
    put
}

/// Returns updates for the sheet-wide style and every other style in the sheet, skipping the excluded rows.
fn sheet_updates(
    here: &Sheet,
    stays: impl Fn(DimensionKey) -> bool,
    restyle: impl Fn(&mut Style),
) -> StyleUpdates {
    let all = updated_style(here.whole_style.as_ref(), &restyle)
        .map(|style| (format!("{ALL}:{ALL}").into(), style));
    let line = |axis: Axis, line: DimensionKey, old: &Style| {
        let id = here.dimension(axis).id(line);
        let key = if axis == Axis::Row { format!("{id}:{ALL}") } else { format!("{ALL}:{id}") };
        Some((key.into(), updated_style(Some(old), &restyle)?))
    };
    let rows = here.row_styles.iter().filter(|(row, _)| !stays(**row));
    let rows = rows.filter_map(|(row, old)| line(Axis::Row, *row, old));
    let cols = here.col_styles.iter().filter_map(|(col, old)| line(Axis::Col, *col, old));
    let cells = sorted_keys(here.styles.keys().filter(|key| !stays(key.row)));
    let cells = cells.into_iter().filter_map(|key| cell_update(here, key, &restyle));
    all.into_iter().chain(rows).chain(cols).chain(cells).collect()
}

/// Returns updates that restyle the sheet from the given row downward. The rows above are given explicit
/// styles so that they look the same as before.
fn sheet_updates_from_row(here: &Sheet, first_row: usize, restyle: impl Fn(&mut Style)) -> StyleUpdates {
    let above: Vec<DimensionKey> = (0..first_row).filter_map(|row| here.rows.at(row)).collect();
    let is_above = |row: DimensionKey| here.rows.position(row).is_some_and(|at| at < first_row);
    let old = here.whole_style.clone().unwrap_or_default();
    let mut put = StyleUpdates::new();
    for row in above.into_iter().filter(|row| !here.row_styles.contains_key(row)) {
        put.push((format!("{}:{ALL}", here.rows.id(row)).into(), old.clone()));
        let crossing = here.col_styles.iter().map(|(col, style)| (CellKey { row, col: *col }, style));
        let crossing = crossing.filter(|(key, _)| !here.styles.contains_key(key));
        put.extend(crossing.map(|(key, style)| (shared_key(here, key), style.clone())));
    }
    put.extend(sheet_updates(here, is_above, restyle));
    put
}

/// Returns style updates for any of the given cells that fall within the range.
fn explicit_cell_updates(
    here: &Sheet,
    range: CellRange,
    keys: impl Iterator<Item = CellKey>,
    restyle: impl Fn(&mut Style),
) -> StyleUpdates {
    let inside = sorted_keys(keys.filter(|key| here.position(*key).is_some_and(|at| range.contains(at))));
    inside.into_iter().filter_map(|key| cell_update(here, key, &restyle)).collect()
}

/// Sorts keys, because map order is unspecified and identical edits should produce identical updates.
fn sorted_keys(keys: impl Iterator<Item = CellKey>) -> Vec<CellKey> {
    let mut keys: Vec<CellKey> = keys.collect();
    keys.sort_unstable();
    keys
}
