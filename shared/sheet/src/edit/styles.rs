//! Operations on styles of cells.

use std::sync::Arc;

use shared::limits::{SHEET_CELLS_MAX, SHEET_COLS_MAX, SHEET_ROWS_MAX, STYLE_BYTES_MAX};
use yrs::Map;

use super::cells::shared_key;
use super::{Axis, CellRange, EditError};
use crate::document::read::{self, ALL};
use crate::style::Style;
use crate::{CellKey, DimensionKey, Edit, Sheet, SheetDocument, key};

/// Keys of the shared map, with their new styles.
type Put = Vec<(Arc<str>, Style)>;

impl SheetDocument {
    /// Changes the styles of cells. Whole rows and columns, and the whole sheet, have one style for all cells
    /// without their own style.
    ///
    /// # Errors
    ///
    /// [`EditError::Beyond`] if the range reaches outside the sheet, [`EditError::TooLarge`] if it has too
    /// many cells or a style gets too long. Also if the sheet does not exist or the document is broken.
    pub fn restyle(
        &mut self,
        sheet: &str,
        range: CellRange,
        restyle: impl Fn(&mut Style),
    ) -> Result<Edit, EditError> {
        let mut edit = self.begin();
        self.restyle_within(&mut edit, sheet, range, restyle)?;
        Ok(edit)
    }

    pub(super) fn restyle_within(
        &mut self,
        edit: &mut Edit,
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
            (true, true) => whole(here, |_| false, &restyle),
            // A range up to the last row may start below the first one. The cells above it then keep their
            // styles.
            (true, false) => columns(here, range, &restyle),
            (false, true) if down && range.first_row < range.rows() => below(here, range.first_row, &restyle),
            (false, _) if down && range.first_row < range.rows() => columns(here, range, &restyle),
            (false, true) => rows(here, range, &restyle),
            (false, false) if range.cells() > SHEET_CELLS_MAX => return Err(EditError::TooLarge),
            (false, false) => cells(here, range, &restyle),
        };
        self.put_styles(edit, sheet, styles)
    }

    /// Stores styles. If some are too large, nothing is changed. But an edit that has changed something
    /// already must be published, so it only leaves them out.
    pub(super) fn put_styles(&mut self, edit: &mut Edit, sheet: &str, put: Put) -> Result<(), EditError> {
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
        if put.is_empty() {
            return Ok(());
        }
        Ok(self.change(edit, |txn, sheets| {
            let Some(styles) = read::part_of(txn, sheets, sheet, key::STYLES) else { return };
            for (key, json) in put {
                styles.insert(txn, key, json);
            }
        })?)
    }
}

/// Returns the changed style, or `None` if it is the same.
fn restyled(old: Option<&Style>, restyle: impl Fn(&mut Style)) -> Option<Style> {
    let mut style = old.cloned().unwrap_or_default();
    restyle(&mut style);
    (old != Some(&style) && !(old.is_none() && style == Style::default())).then_some(style)
}

fn cells(here: &Sheet, range: CellRange, restyle: impl Fn(&mut Style)) -> Put {
    let keys = range.positions().filter_map(|at| here.key_at(at.row, at.col));
    let keys = keys.filter(|key| !here.rows.is_filtered(key.row));
    keys.filter_map(|key| Some((shared_key(here, key), restyled(here.style(key), &restyle)?))).collect()
}

/// Returns the styles of whole columns, from the range's first row on.
fn columns(here: &Sheet, range: CellRange, restyle: impl Fn(&mut Style)) -> Put {
    let mut put = Put::new();
    for col in (range.first_col..=range.last_col).filter_map(|col| here.cols.at(col)) {
        let old = here.col_styles.get(&col).or(here.whole_style.as_ref());
        if let Some(style) = restyled(old, &restyle) {
            put.push((format!("{ALL}:{}", here.cols.id(col)).into(), style));
            let above = (0..range.first_row).filter_map(|row| Some(CellKey { row: here.rows.at(row)?, col }));
            let above =
                above.filter(|key| !here.styles.contains_key(key) && !here.row_styles.contains_key(&key.row));
            put.extend(above.map(|key| (shared_key(here, key), old.cloned().unwrap_or_default())));
        }
        // The style of a row has priority over that of a column.
        let crossing = here.row_styles.keys().map(|row| CellKey { row: *row, col });
        put.extend(of_their_own(
            here,
            range,
            crossing.filter(|key| !here.styles.contains_key(key)),
            &restyle,
        ));
    }
    put.extend(of_their_own(here, range, here.styles.keys(), &restyle));
    put
}

/// Returns the styles of whole rows.
fn rows(here: &Sheet, range: CellRange, restyle: impl Fn(&mut Style)) -> Put {
    let mut put = Put::new();
    for row in (range.first_row..=range.last_row).filter_map(|row| here.rows.at(row)) {
        let old = here.row_styles.get(&row);
        if let Some(style) = restyled(old.or(here.whole_style.as_ref()), &restyle) {
            put.push((format!("{}:{ALL}", here.rows.id(row)).into(), style));
        }
        if old.is_none() {
            // Until now, the cells of this row had the styles of their columns. The new style of the row has
            // priority over them.
            let crossing = here.col_styles.keys().map(|col| CellKey { row, col: *col });
            put.extend(of_their_own(
                here,
                range,
                crossing.filter(|key| !here.styles.contains_key(key)),
                &restyle,
            ));
        }
    }
    put.extend(of_their_own(here, range, here.styles.keys(), &restyle));
    put
}

/// Returns the style of the sheet, and all other styles in it, except for rows that stay as they are.
fn whole(here: &Sheet, stays: impl Fn(DimensionKey) -> bool, restyle: impl Fn(&mut Style)) -> Put {
    let all =
        restyled(here.whole_style.as_ref(), &restyle).map(|style| (format!("{ALL}:{ALL}").into(), style));
    let line = |axis: Axis, line: DimensionKey, old: &Style| {
        let id = here.dimension(axis).id(line);
        let key = if axis == Axis::Row { format!("{id}:{ALL}") } else { format!("{ALL}:{id}") };
        Some((key.into(), restyled(Some(old), &restyle)?))
    };
    let rows = here.row_styles.iter().filter(|(row, _)| !stays(**row));
    let rows = rows.filter_map(|(row, old)| line(Axis::Row, *row, old));
    let cols = here.col_styles.iter().filter_map(|(col, old)| line(Axis::Col, *col, old));
    let cells = sorted(here.styles.keys().filter(|key| !stays(key.row)));
    let cells = cells
        .into_iter()
        .filter_map(|key| Some((shared_key(here, key), restyled(here.style(key), &restyle)?)));
    all.into_iter().chain(rows).chain(cols).chain(cells).collect()
}

/// Returns the style of the sheet from a row on. The rows above get their current style as their own.
fn below(here: &Sheet, first_row: usize, restyle: impl Fn(&mut Style)) -> Put {
    let above: Vec<DimensionKey> = (0..first_row).filter_map(|row| here.rows.at(row)).collect();
    let is_above = |row: DimensionKey| here.rows.position(row).is_some_and(|at| at < first_row);
    let old = here.whole_style.clone().unwrap_or_default();
    let mut put = Put::new();
    for row in above.into_iter().filter(|row| !here.row_styles.contains_key(row)) {
        put.push((format!("{}:{ALL}", here.rows.id(row)).into(), old.clone()));
        let crossing = here.col_styles.iter().map(|(col, style)| (CellKey { row, col: *col }, style));
        let crossing = crossing.filter(|(key, _)| !here.styles.contains_key(key));
        put.extend(crossing.map(|(key, style)| (shared_key(here, key), style.clone())));
    }
    put.extend(whole(here, is_above, restyle));
    put
}

/// Returns the new styles of those cells that are in the range.
fn of_their_own(
    here: &Sheet,
    range: CellRange,
    keys: impl Iterator<Item = CellKey>,
    restyle: impl Fn(&mut Style),
) -> Put {
    let inside = sorted(keys.filter(|key| here.position(*key).is_some_and(|at| range.contains(at))));
    let put = inside
        .into_iter()
        .filter_map(|key| Some((shared_key(here, key), restyled(here.style(key), &restyle)?)));
    put.collect()
}

/// Sorts keys, because maps have no fixed order, and equal edits should give equal updates.
fn sorted(keys: impl Iterator<Item = CellKey>) -> Vec<CellKey> {
    let mut keys: Vec<CellKey> = keys.collect();
    keys.sort_unstable();
    keys
}
