//! Collects changes reported by the merge engine and applies them to the workbook.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use yrs::types::{Event, PathSegment};
use yrs::{DeepObservable, MapRef, Observable, ReadTxn, TransactionMut};

use super::changes::WorkbookChange;
use super::read;
use crate::conflict::{SheetWrites, WriteTarget};
use crate::data::{notes, validation};
use crate::grid::dimension::Axis;
use crate::style::rules;
use crate::workbook::{SheetId, Workbook};
use crate::{chart, key, rebase};

/// Parts of the document that changed since the last sync.
#[derive(Debug, Default)]
pub(crate) struct DirtyState {
    /// Whether the sheet list, or a sheet's name or position, changed.
    sheets: bool,
    names: bool,
    operations: bool,
    notes: bool,
    validations: bool,
    by_sheet: BTreeMap<SheetId, DirtySheet>,
}

#[derive(Debug, Default)]
struct DirtySheet {
    /// Whether the entire sheet must be reread.
    whole: bool,
    /// True if the sheet was deleted or restored.
    deleted: bool,
    rows: OrderChange,
    cols: OrderChange,
    row_attributes: BTreeSet<Arc<str>>,
    col_attributes: BTreeSet<Arc<str>>,
    /// Cell and style keys. May contain duplicates.
    cells: Vec<Arc<str>>,
    styles: Vec<Arc<str>>,
    merges: bool,
    charts: bool,
}

/// A change to an axis's shared array.
#[derive(Debug, Default, PartialEq)]
enum OrderChange {
    #[default]
    None,
    /// The ids were inserted before the given entry. This variant is also used to append rows, so the cost of
    /// handling it must not grow with the size of the sheet.
    Inserted(usize, Vec<Arc<str>>),
    Other,
}

pub(crate) type ChangeSink = Arc<Mutex<DirtyState>>;

/// The root types other than sheets: names, notes and validations.
pub(crate) type AuxiliaryRoots = [MapRef; 3];

/// Collects the changes of every transaction.
pub(crate) fn observe(sheets: &MapRef, [names, notes, validations]: &AuxiliaryRoots) -> ChangeSink {
    let sink = ChangeSink::default();
    let for_sheets = sink.clone();
    sheets.observe_deep(crate::SHEETS, move |txn, events| {
        let mut touched = for_sheets.lock();
        events.iter().for_each(|event| touched.record_event(txn, event));
    });
    let for_names = sink.clone();
    names.observe(crate::NAMES, move |_, _| for_names.lock().names = true);
    let for_notes = sink.clone();
    notes.observe(crate::NOTES, move |_, _| for_notes.lock().notes = true);
    let for_validations = sink.clone();
    validations.observe(crate::VALIDATIONS, move |_, _| for_validations.lock().validations = true);
    sink
}

impl DirtyState {
    fn record_event(&mut self, txn: &TransactionMut<'_>, event: &Event) {
        let keys = || {
            if let Event::Map(event) = event { event.keys(txn).keys().cloned().collect() } else { Vec::new() }
        };
        let path: Vec<PathSegment> = event.path().into_iter().collect();
        match &path[..] {
            [] => {
                self.sheets = true;
                for id in keys() {
                    self.by_sheet.entry(id).or_default().whole = true;
                }
            }
            [PathSegment::Key(id)] => {
                for key in keys() {
                    let sheet = self.by_sheet.entry(id.clone()).or_default();
                    match &*key {
                        key::MOVING => {}
                        key::NAME | key::ORDER => self.sheets = true,
                        key::DELETED => (self.sheets, sheet.deleted) = (true, true),
                        key if key.starts_with(crate::properties::PREFIX) => self.sheets = true,
                        key if key.starts_with(rebase::KEY) => self.operations = true,
                        key if chart::is_key(key) => sheet.charts = true,
                        _ => (self.sheets, sheet.whole) = (true, true),
                    }
                }
            }
            [PathSegment::Key(id), PathSegment::Key(part)] => {
                let sheet = self.by_sheet.entry(id.clone()).or_default();
                match &**part {
                    key::ROWS => sheet.rows.record_event(txn, event),
                    key::COLS => sheet.cols.record_event(txn, event),
                    key::ROW_ATTRIBUTES => sheet.row_attributes.extend(keys()),
                    key::COL_ATTRIBUTES => sheet.col_attributes.extend(keys()),
                    key::CELLS => {
                        sheet.cells.extend(keys());
                        // The keys arrive in hash order, in which reading many cells is much slower.
                        sheet.cells.sort();
                    }
                    key::STYLES => sheet.styles.extend(keys()),
                    key::MERGES => sheet.merges = true,
                    _ => {}
                }
            }
            _ => {}
        }
    }

    /// Returns the changes that can create or clear a conflict.
    pub(crate) fn sheet_writes(&self) -> Vec<SheetWrites> {
        let deleted = |key: &Arc<str>| Some(key.strip_suffix(key::DELETED)?.strip_suffix('/')?.into());
        let written = |(id, touched): (&SheetId, &DirtySheet)| {
            let mut targets: Vec<_> = touched.cells.iter().cloned().map(WriteTarget::Cell).collect();
            targets.extend(touched.row_attributes.iter().filter_map(deleted).map(WriteTarget::Row));
            targets.extend(touched.col_attributes.iter().filter_map(deleted).map(WriteTarget::Column));
            targets.extend((touched.deleted || touched.whole).then_some(WriteTarget::Sheet));
            targets.sort_unstable();
            SheetWrites { sheet: id.clone(), targets, is_sorted: false }
        };
        self.by_sheet.iter().map(written).collect()
    }

    /// Returns true if the operation log may have changed.
    pub(crate) fn has_new_operations(&self) -> bool {
        self.operations || self.sheets
    }

    /// Marks adjusted entries as changed, so that the workbook gets their stored values back.
    pub(crate) fn revert(&mut self, adjustments: &rebase::Adjustments) {
        for (path, entry) in adjustments.entries() {
            let [_, sheet, part] = &path[..] else {
                self.names = true;
                continue;
            };
            let sheet = self.by_sheet.entry(sheet.clone()).or_default();
            if **part == *key::CELLS {
                sheet.cells.push(entry.into());
            } else {
                sheet.row_attributes.insert(entry.into());
            }
        }
    }

    /// Updates the workbook.
    pub(crate) fn read<T: ReadTxn>(
        self,
        txn: &T,
        sheets: &MapRef,
        [names, notes, validations]: &AuxiliaryRoots,
        workbook: &mut Workbook,
    ) -> Vec<WorkbookChange> {
        let mut changes = Vec::new();
        if self.sheets {
            let anew = self.by_sheet.iter().filter(|(_, touched)| touched.whole);
            let anew: Vec<SheetId> = anew.map(|(id, _)| id.clone()).collect();
            read::read_sheets(txn, sheets, workbook, &anew);
            changes.push(WorkbookChange::Sheets);
        }
        if self.names {
            read::read_names(txn, names, workbook);
            changes.push(WorkbookChange::Names);
        }
        if self.notes || self.sheets {
            // The notes for a new sheet may have arrived before the sheet itself.
            notes::read(txn, notes, workbook);
        }
        if self.validations {
            validation::read(txn, validations, workbook);
        }
        if self.notes || self.validations {
            changes.push(WorkbookChange::Notes);
        }
        for (id, touched) in self.by_sheet {
            if !touched.whole
                && let Some(map) = read::child_map(txn, sheets, &id)
                && let Some(sheet) = workbook.sheet_mut(&id)
            {
                touched.read(txn, &map, sheet, &id, &mut changes);
            }
        }
        let has_tables = workbook.sheets().iter().any(|sheet| !sheet.tables.is_empty());
        if changes
            .iter()
            .any(|change| change.moves_cells() || has_tables && matches!(change, WorkbookChange::Cells(..)))
        {
            // Formulas use table headers as column names.
            if workbook.refresh_table_headers() && !changes.iter().any(WorkbookChange::moves_cells) {
                changes.push(WorkbookChange::Names);
            }
        }
        changes
    }
}

impl OrderChange {
    /// Records a change.
    fn record_event(&mut self, txn: &TransactionMut<'_>, event: &Event) {
        use yrs::types::Change::{Added, Retain};
        let delta = if let Event::Array(event) = event { event.delta(txn) } else { &[] };
        let values =
            delta.iter().flat_map(|change| if let Added(values) = change { &values[..] } else { &[] });
        let ids: Vec<Arc<str>> = values.cloned().filter_map(read::shared_text).collect();
        *self = match (&*self, delta) {
            (OrderChange::None, [Retain(entry), Added(values)]) if values.len() == ids.len() => {
                OrderChange::Inserted(*entry as usize, ids)
            }
            _ => OrderChange::Other,
        };
    }
}

impl DirtySheet {
    fn read<T: ReadTxn>(
        self,
        txn: &T,
        map: &MapRef,
        sheet: &mut crate::Sheet,
        id: &SheetId,
        changes: &mut Vec<WorkbookChange>,
    ) {
        let axes = [(Axis::Row, self.rows, self.row_attributes), (Axis::Col, self.cols, self.col_attributes)];
        let lines =
            axes.iter().any(|(_, order, attributes)| *order != OrderChange::None || !attributes.is_empty());
        let arrangement = lines.then(|| sheet.rows.arrangement().clone());
        for (axis, order, attributes) in axes {
            let is_followed = match order {
                OrderChange::None => true,
                OrderChange::Inserted(entry, ids) => sheet.dimension_mut(axis).insert(entry, &ids),
                OrderChange::Other => false,
            };
            if !is_followed {
                read::read_dimension(txn, map, sheet, axis);
            } else if !attributes.is_empty() {
                let keys: Vec<Arc<str>> = attributes.into_iter().collect();
                read::read_attributes(txn, map, sheet, axis, &keys);
            }
        }
        if let Some(before) = arrangement {
            sheet.rekey_after_sort(&before);
            changes.push(WorkbookChange::Dimension(id.clone()));
        }
        let (has_cells, has_styles) = (!self.cells.is_empty(), !self.styles.is_empty());
        // `None` if whole rows or columns have changed.
        let mut changed = Some(Vec::new());
        if has_cells {
            let cells = read::read_cells(txn, map, sheet, &self.cells);
            changed = Some(cells.clone());
            changes.push(WorkbookChange::Cells(id.clone(), cells));
            if sheet.has_cross_cell_rules() {
                changes.push(WorkbookChange::Styles(id.clone(), None));
            }
        }
        if has_styles {
            let has_rules = self.styles.iter().any(|key| key.starts_with(rules::KEY));
            let cells = read::read_styles_by_key(txn, map, sheet, &self.styles);
            changed = changed.zip(cells.clone()).map(|(one, other)| [one, other].concat());
            changes.push(WorkbookChange::Styles(id.clone(), cells));
            if has_rules {
                sheet.update_rule_ranges();
            }
        }
        if (has_cells || has_styles) && sheet.invalidate_caches(changed.as_deref()) {
            changes.push(WorkbookChange::Styles(id.clone(), None));
        }
        if self.merges {
            read::read_merges(txn, map, sheet);
            changes.push(WorkbookChange::Merges(id.clone()));
        }
        if self.charts {
            chart::read(txn, map, sheet);
            changes.push(WorkbookChange::Charts(id.clone()));
        }
        if self.merges || lines {
            sheet.update_merge_positions();
        } else if has_cells && sheet.merges_cover_any(changed.as_deref()) && sheet.update_visible_merges() {
            changes.push(WorkbookChange::Merges(id.clone()));
        }
        if lines {
            sheet.update_rule_ranges();
        }
    }
}
