//! Reads the workbook from the merge engine. Peers can write arbitrary data, so malformed values are ignored.

use std::collections::HashMap;
use std::sync::Arc;

use rustidocs_document::guard::{Document, EnginePanic};
use rustidocs_document::update::entries::{self, FirstEntry as MapEntry};
use rustidocs_document::update::parser::Id;
use rustidocs_document::{DocumentKind, READ_ONLY_CLIENT, UpdateValidationError};
use shared::limits::{
    CELL_TEXT_BYTES_MAX, FORMULA_STORED_BYTES_MAX, SHEET_CELLS_MAX, SHEET_NAME_CHARS_MAX, SHEETS_MAX,
};
use yrs::branch::{Branch, BranchID};
use yrs::{Any, Array, Map, MapRef, Out, ReadTxn};

use crate::data::{notes, validation};
use crate::grid::anchor::MARK;
use crate::grid::cell::Cell;
use crate::grid::cell_map::CellKey;
use crate::grid::dimension::{Axis, Dimension, DimensionProperties};
use crate::grid::move_log::{MOVE, Move};
use crate::grid::sort_log::{HOLD, LogEntry, SORT};
use crate::style::rules::{self, AnchoredRule, RuleEntry};
use crate::workbook::{Sheet, SheetId, Workbook};
use crate::{key, set_entry};

/// Wildcard for all rows or all columns in a style key.
pub(crate) const ALL: &str = "*";

/// A sheet's per-cell maps.
const CELL_MAPS: [&str; 2] = [key::CELLS, key::STYLES];

impl Workbook {
    /// Reads the workbook from a complete document.
    ///
    /// # Errors
    ///
    /// Fails with [`EnginePanic`] if the document is corrupt, or the merge engine fails while reading it.
    pub fn read(document: &Document) -> Result<Workbook, EnginePanic> {
        let mut workbook = Workbook::read_stored(document)?;
        document.read(|txn| workbook.rebase(txn))?;
        Ok(workbook)
    }

    /// Like [`Self::read`], but does not adjust concurrent writes to the operations that they missed.
    pub(crate) fn read_stored(document: &Document) -> Result<Workbook, EnginePanic> {
        document.read(|txn| {
            let mut workbook = Workbook::default();
            if let Some(sheets) = txn.get_map(crate::SHEETS) {
                read_sheets(txn, &sheets, &mut workbook, &[]);
            }
            if let Some(names) = txn.get_map(crate::NAMES) {
                read_names(txn, &names, &mut workbook);
            }
            if let Some(notes) = txn.get_map(crate::NOTES) {
                notes::read(txn, &notes, &mut workbook);
            }
            if let Some(validations) = txn.get_map(crate::VALIDATIONS) {
                validation::read(txn, &validations, &mut workbook);
            }
            workbook.refresh_tables();
            workbook
        })
    }

    /// Reads the workbook from a complete document encoded as one update. Several times faster than loading
    /// the document, because most cells bypass the merge engine.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not a valid document.
    pub fn from_state(state: &[u8]) -> Result<Workbook, UpdateValidationError> {
        let (rest, entries) = entries::split(state, &CELL_MAPS)?;
        let document = Document::load(DocumentKind::Sheet, READ_ONLY_CLIENT, &rest)?;
        let mut workbook = Workbook::read_stored(&document).map_err(|_| UpdateValidationError::Engine)?;
        let maps = document.read(|txn| {
            let (sheets, mut maps) = (txn.get_map(crate::SHEETS), HashMap::new());
            for (at, sheet) in workbook.sheets().iter().enumerate() {
                let id = |part| shared_type_id(&sheet_child_map(txn, sheets.as_ref()?, sheet.id(), part)?);
                maps.extend(CELL_MAPS.into_iter().filter_map(|part| Some((id(part)?, (at, part)))));
            }
            maps
        });
        let maps = maps.map_err(|_| UpdateValidationError::Engine)?;
        for MapEntry { map, key, value } in entries {
            if let Some((at, part)) = maps.get(&map) {
                load_entry(&mut workbook.sheets_mut()[*at], part, key, value);
            }
        }
        for sheet in workbook.sheets_mut() {
            sheet.update_merge_positions();
            sheet.update_rule_ranges();
        }
        workbook.refresh_tables();
        document.read(|txn| workbook.rebase(txn)).map_err(|_| UpdateValidationError::Engine)?;
        Ok(workbook)
    }
}

/// Loads an entry from one of the [`CELL_MAPS`].
pub(crate) fn load_entry(sheet: &mut Sheet, part: &str, key: &str, value: Any) {
    let take = if part == key::CELLS { load_cell } else { load_style };
    take(sheet, key, Some(Out::Any(value)));
}

/// Updates the sheet list. Existing sheets keep their row and column keys. New sheets and those in `anew` are
/// read in full.
pub(crate) fn read_sheets<T: ReadTxn>(txn: &T, sheets: &MapRef, workbook: &mut Workbook, anew: &[SheetId]) {
    let mut known: Vec<Sheet> = workbook.take_sheets();
    let mut found: Vec<(bool, f64, SheetId, MapRef)> = Vec::new();
    for (id, value) in sheets.iter(txn) {
        if let Out::YMap(map) = value {
            let order = number(map.get(txn, key::ORDER)).unwrap_or(0.0);
            found.push((flag(map.get(txn, key::DELETED)), order, id.into(), map));
        }
    }
    found.sort_by(|a, b| a.0.cmp(&b.0).then_with(|| a.1.total_cmp(&b.1)).then_with(|| a.2.cmp(&b.2)));
    // Two users may each delete the sheet that the other kept. In that case the first sheet is shown again.
    let shown = found.iter().filter(|(deleted, ..)| !deleted).count().max(1);
    found.truncate(shown);
    found.truncate(SHEETS_MAX);
    let mut read = Vec::with_capacity(found.len());
    for (_, order, id, map) in found {
        let at = known.iter().position(|sheet| sheet.id == id);
        let is_new = at.is_none() || anew.contains(&id);
        let mut sheet = at.map_or_else(|| Sheet::new(id), |at| known.swap_remove(at));
        sheet.order = order;
        sheet.properties = crate::SheetProperties::read(txn, &map);
        sheet.given_name = text(map.get(txn, key::NAME))
            .map(|name| name.chars().take(SHEET_NAME_CHARS_MAX).collect::<String>())
            .filter(|name| !name.trim().is_empty())
            .unwrap_or_else(|| "Sheet".to_owned());
        if is_new {
            read_sheet(txn, &map, &mut sheet);
        }
        read.push(sheet);
    }
    workbook.set_sheets(read);
}

fn read_sheet<T: ReadTxn>(txn: &T, map: &MapRef, sheet: &mut Sheet) {
    read_dimension(txn, map, sheet, Axis::Row);
    read_dimension(txn, map, sheet, Axis::Col);
    sheet.cells.clear();
    if let Some(cells) = child_map(txn, map, key::CELLS) {
        for (key, value) in cells.iter(txn) {
            load_cell(sheet, key, Some(value));
        }
    }
    read_styles(txn, map, sheet);
    read_merges(txn, map, sheet);
    sheet.update_merge_positions();
    sheet.update_rule_ranges();
    crate::chart::read(txn, map, sheet);
}

/// Reads the order and the attributes of one axis.
pub(crate) fn read_dimension<T: ReadTxn>(txn: &T, map: &MapRef, sheet: &mut Sheet, axis: Axis) {
    let lines = sheet.dimension_mut(axis);
    lines.clear_attributes();
    if let Some(attributes) = child_map(txn, map, axis.attributes_key()) {
        for (key, value) in attributes.iter(txn) {
            load_attribute(lines, key, Some(&value));
        }
    }
    match map.get(txn, axis.order_key()) {
        Some(Out::YArray(order)) => {
            let ids: Vec<Option<Arc<str>>> = order.iter(txn).map(shared_text).collect();
            lines.set_order(ids.iter().map(Option::as_deref));
        }
        _ => lines.set_order(std::iter::empty()),
    }
    intern_filter_columns(sheet);
}

/// Assigns keys to the filter's columns. Only columns in the column order are guaranteed to have keys, and an
/// undo may have removed a column from that order.
fn intern_filter_columns(sheet: &mut Sheet) {
    for (_, ends) in sheet.rows.filters() {
        for id in ends.splitn(2, ',') {
            sheet.cols.intern(id);
        }
    }
}

fn load_attribute(lines: &mut Dimension, key: &str, value: Option<&Out>) {
    let Some((id, name)) = key.rsplit_once('/') else { return };
    if let Some((first, last)) = id.split_once(':').filter(|_| name == "g") {
        let ends = (lines.intern(first), lines.intern(last));
        let collapsed = if let Some(Out::Any(Any::Bool(flag))) = value { Some(*flag) } else { None };
        return lines.outline.set(ends, collapsed);
    }
    if key.ends_with(SORT) || key.ends_with(HOLD) {
        /// Borrows from the JSON text where possible, because an entry can list every row twice.
        #[derive(Default, serde::Deserialize)]
        struct RowId<'a>(#[serde(borrow)] std::borrow::Cow<'a, str>);

        let json = text(value.cloned()).unwrap_or_default();
        let entry = serde_json::from_str::<LogEntry<RowId<'_>>>(&json).ok();
        let entry = entry.map(|entry| entry.map(|RowId(id)| lines.intern(&id)));
        return Arc::make_mut(&mut lines.sorts).set(key, entry);
    }
    if key.ends_with(MOVE) {
        let moved = text(value.cloned()).and_then(|json| serde_json::from_str::<Move<String>>(&json).ok());
        let moved = moved.map(|moved| (key.to_owned(), Arc::new(moved.map(|id| lines.intern(&id)))));
        Arc::make_mut(&mut lines.moves).remove(key);
        return Arc::make_mut(&mut lines.moves).extend(moved);
    }
    if key.ends_with(MARK) {
        return lines.set_growth_mark(id, value.map(|value| flag(Some(value.clone()))));
    }
    let line = lines.intern(id);
    match name {
        "z" => return lines.set_frozen(line, flag(value.cloned())),
        "f" => return lines.set_filter(line, text(value.cloned())),
        _ => {}
    }
    let old = lines.attributes(line);
    let size = |value: Option<&Out>| number(value.cloned()).filter(|size| (1.0..10_000.0).contains(size));
    let attributes = match name {
        "d" => DimensionProperties { deleted: flag(value.cloned()), ..old },
        "x" => DimensionProperties { hidden: flag(value.cloned()), ..old },
        "h" => DimensionProperties { size: size(value), ..old },
        "q" => DimensionProperties { filtered: flag(value.cloned()), ..old },
        _ => old,
    };
    lines.set_attributes(line, attributes);
}

/// Reads the given row or column attributes.
pub(crate) fn read_attributes<T: ReadTxn>(
    txn: &T,
    map: &MapRef,
    sheet: &mut Sheet,
    axis: Axis,
    keys: &[Arc<str>],
) {
    let lines = sheet.dimension_mut(axis);
    if let Some(attributes) = child_map(txn, map, axis.attributes_key()) {
        for key in keys {
            load_attribute(lines, key, attributes.get(txn, key).as_ref());
        }
    }
    lines.update_positions();
    intern_filter_columns(sheet);
}

/// Reads the given cells and returns their keys.
pub(crate) fn read_cells<T: ReadTxn>(
    txn: &T,
    map: &MapRef,
    sheet: &mut Sheet,
    keys: &[Arc<str>],
) -> Vec<CellKey> {
    let Some(cells) = child_map(txn, map, key::CELLS) else { return Vec::new() };
    let mut read: Vec<CellKey> =
        keys.iter().filter_map(|key| load_cell(sheet, key, cells.get(txn, key))).collect();
    read.sort_unstable();
    read.dedup();
    read
}

fn load_cell(sheet: &mut Sheet, key: &str, value: Option<Out>) -> Option<CellKey> {
    let (row, col) = key.split_once(':')?;
    let key = sheet.intern_cell(row, col);
    let cell = value.as_ref().and_then(Cell::from_shared).filter(|cell| match cell {
        Cell::Text(text) => text.len() <= CELL_TEXT_BYTES_MAX,
        Cell::Formula(formula) => formula.len() <= FORMULA_STORED_BYTES_MAX,
        Cell::Number(_) | Cell::Bool(_) => true,
    });
    match cell {
        Some(cell) if sheet.cells.len() < SHEET_CELLS_MAX || sheet.cells.contains_key(&key) => {
            sheet.cells.insert(key, cell)
        }
        _ => sheet.cells.remove(&key),
    };
    Some(key)
}

/// Reads all styles of a sheet.
pub(crate) fn read_styles<T: ReadTxn>(txn: &T, map: &MapRef, sheet: &mut Sheet) {
    sheet.styles.clear();
    sheet.row_styles.clear();
    sheet.col_styles.clear();
    sheet.whole_style = None;
    sheet.kept_rules.clear();
    if let Some(styles) = child_map(txn, map, key::STYLES) {
        for (key, value) in styles.iter(txn) {
            load_style(sheet, key, Some(value));
        }
    }
}

/// Reads the given styles. Returns the affected cells, or `None` if any of the styles applies to an entire
/// row or column.
pub(crate) fn read_styles_by_key<T: ReadTxn>(
    txn: &T,
    map: &MapRef,
    sheet: &mut Sheet,
    keys: &[Arc<str>],
) -> Option<Vec<CellKey>> {
    let styles = child_map(txn, map, key::STYLES)?;
    let cells: Vec<_> = keys.iter().map(|key| load_style(sheet, key, styles.get(txn, key))).collect();
    let mut cells: Vec<CellKey> = cells.into_iter().collect::<Option<_>>()?;
    cells.sort_unstable();
    cells.dedup();
    Some(cells)
}

fn load_style(sheet: &mut Sheet, key: &str, value: Option<Out>) -> Option<CellKey> {
    if let Some(id) = key.strip_prefix(rules::KEY) {
        load_rule(sheet, id, text(value));
        return None;
    }
    let style = value.and_then(shared_text).and_then(|json| sheet.parsed_styles.parse(&json));
    match key.split_once(':')? {
        (ALL, ALL) => sheet.whole_style = style.as_deref().cloned(),
        (row, ALL) => set_entry(&mut sheet.row_styles, sheet.rows.intern(row), style.as_deref().cloned()),
        (ALL, col) => set_entry(&mut sheet.col_styles, sheet.cols.intern(col), style.as_deref().cloned()),
        (row, col) => {
            let key = sheet.intern_cell(row, col);
            match style {
                Some(style) if sheet.styles.len() < SHEET_CELLS_MAX || sheet.styles.contains_key(&key) => {
                    sheet.styles.insert(key, style)
                }
                _ => sheet.styles.remove(&key),
            };
            return Some(key);
        }
    }
    None
}

fn load_rule(sheet: &mut Sheet, id: &str, json: Option<String>) {
    let entry = json.and_then(|json| RuleEntry::from_json(&json));
    let rule = entry.and_then(|RuleEntry { range, order, rule }| {
        Some(AnchoredRule { corners: parse_corners(sheet, &range)?, order, rule })
    });
    set_entry(&mut sheet.kept_rules, id.into(), rule);
}

/// Reads the corners of a range.
pub(crate) fn parse_corners(sheet: &mut Sheet, text: &str) -> Option<(CellKey, CellKey)> {
    let (one, other) = text.split_once(',')?;
    Some((parse_corner(sheet, one)?, parse_corner(sheet, other)?))
}

/// Parses `row:column`.
pub(crate) fn parse_corner(sheet: &mut Sheet, text: &str) -> Option<CellKey> {
    let (row, col) = text.split_once(':')?;
    Some(CellKey { row: sheet.rows.intern(row), col: sheet.cols.intern(col) })
}

/// Reads all merged ranges in a sheet.
pub(crate) fn read_merges<T: ReadTxn>(txn: &T, map: &MapRef, sheet: &mut Sheet) {
    sheet.merges.clear();
    let Some(merges) = child_map(txn, map, key::MERGES) else { return };
    for (id, value) in merges.iter(txn) {
        if let Some(corners) = text(Some(value)).and_then(|text| parse_corners(sheet, &text)) {
            sheet.merges.insert(id.to_owned(), corners);
        }
    }
}

/// Reads the defined names.
pub(crate) fn read_names<T: ReadTxn>(txn: &T, names: &MapRef, workbook: &mut Workbook) {
    let usable = |formula: &String| formula.len() <= FORMULA_STORED_BYTES_MAX;
    workbook.names = names
        .iter(txn)
        .filter_map(|(name, value)| Some((name.to_owned(), text(Some(value)).filter(usable)?)))
        .collect();
}

/// Returns a nested shared map, such as a sheet or its cells.
pub(crate) fn child_map<T: ReadTxn>(txn: &T, map: &MapRef, key: &str) -> Option<MapRef> {
    if let Some(Out::YMap(part)) = map.get(txn, key) { Some(part) } else { None }
}

/// Returns a shared map inside the sheet with this id.
pub(crate) fn sheet_child_map<T: ReadTxn>(txn: &T, sheets: &MapRef, id: &str, key: &str) -> Option<MapRef> {
    child_map(txn, &child_map(txn, sheets, id)?, key)
}

/// Returns the nested map at `path`, which starts with the name of a root.
pub(crate) fn map_at(txn: &impl ReadTxn, path: &[impl AsRef<str>]) -> Option<MapRef> {
    let (root, keys) = path.split_first()?;
    keys.iter().try_fold(txn.get_map(root.as_ref())?, |map, key| child_map(txn, &map, key.as_ref()))
}

/// Returns the id of the edit that created a shared type, or `None` for a root type.
pub(crate) fn shared_type_id(part: &impl AsRef<Branch>) -> Option<Id> {
    match part.as_ref().id() {
        BranchID::Nested(id) => Some(Id { client: id.client.get(), clock: id.clock }),
        BranchID::Root(_) => None,
    }
}

fn flag(value: Option<Out>) -> bool {
    matches!(value, Some(Out::Any(Any::Bool(true))))
}

pub(crate) fn text(value: Option<Out>) -> Option<String> {
    if let Some(Out::Any(Any::String(text))) = value { Some(text.to_string()) } else { None }
}

/// Like [`text`], but does not copy the string.
pub(crate) fn shared_text(value: Out) -> Option<Arc<str>> {
    if let Out::Any(Any::String(text)) = value { Some(text) } else { None }
}

fn number(value: Option<Out>) -> Option<f64> {
    match value {
        Some(Out::Any(Any::Number(yrs::Number::Float(number)))) if number.is_finite() => Some(number),
        Some(Out::Any(Any::Number(yrs::Number::Int(number)))) => Some(number as f64),
        _ => None,
    }
}
