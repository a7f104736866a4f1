//! Cell write records stored in the Yjs document, and an index for looking them up.
//!
//! The root `cellWrites` maps a [`BatchId`] to a Y.Array: `[sheet, author, target, value, …, frontier]`.
//! Any replica can delete from a batch, but only the batch's author inserts into it, so concurrent records
//! never collide. Batches from earlier releases have no [`Frontier`], and those releases ignore it. The
//! frontier is followed by the [`SeenActions`], in the same string.
//!
//! The root `resolvedConflicts` holds the [`RecordKey`] of each resolved conflict.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use rustidocs_document::roots::{CELL_WRITES, RESOLVED_CONFLICTS};
use rustidocs_document::update::Update;
use rustidocs_document::update::parser::{BlockKind, Id, Parent};
use shared::protocol::state_vector::ClientId;
use yrs::types::{Event, PathSegment};
use yrs::{
    Any, Array, ArrayPrelim, DeepObservable, Map, MapRef, Observable, Out, ReadTxn, TransactionMut, WriteTxn,
};

use super::SeenToken;
use super::actions::{self, SeenActions};
use crate::document::read;
use crate::edit::base36;
use crate::rebase::Frontier;
use crate::{Cell, SheetId, key};

/// The maximum number of records in a batch. The whole batch is reread whenever one of its records is
/// removed.
const BATCH_RECORDS_MAX: usize = 64;

/// Prefix of move conflict ids. The ids of resolved conflicts are keys in the root `resolvedConflicts`.
pub(super) const TEAR: &str = "move/";

/// The maximum number of cells that an edit can change and still count as small.
pub(super) const SMALL_EDIT_CELLS: usize = 2;

/// Identifies a batch by its Lamport timestamp and the replica that wrote it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BatchId {
    pub(crate) time: u64,
    pub(crate) client: ClientId,
}

/// The target of a write: a cell, or the deletion flag of a sheet, row or column.
///
/// - For an entered value, the record is the value itself.
/// - For a rewritten formula, the record is `[formula, batches]`, where `batches` lists the batches that
///   contain the original formula.
/// - For a deletion, the record is `[batches, keys]`. `batches` lists the batches whose values the user had
///   seen before deleting them, and `keys` lists the row's cells that lie next to a sorted range.
/// - For [`Self::Repinned`], the record is `[token]`, the [`SeenToken`] of the replica at the time.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WriteTarget {
    /// All formulas in a sheet whose relative anchors were pinned to other slots, with no other change. A
    /// sort does this to every running balance, so these rewrites share one record.
    Repinned,
    Sheet,
    Row(Arc<str>),
    Column(Arc<str>),
    /// The key in the sheet's `cells` map.
    Cell(Arc<str>),
}

/// Identifies a record.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RecordKey {
    pub(super) sheet: SheetId,
    pub(super) target: WriteTarget,
    pub(super) batch: BatchId,
}

struct RecordBatch {
    sheet: SheetId,
    author: Arc<str>,
    /// The batch's targets, in the same order as in the shared array.
    targets: Vec<WriteTarget>,
    seen_actions: Option<SeenActions>,
}

/// A batch's write to a cell.
pub(super) struct CellWrite<'r> {
    pub(super) key: &'r str,
    /// False if the cell was cleared.
    pub(super) has_value: bool,
    /// True if a formula was only adjusted.
    pub(super) is_rewrite: bool,
}

/// Changes that have not been indexed yet.
#[derive(Default)]
struct UnindexedChanges {
    batches: BTreeSet<BatchId>,
    actions: BTreeSet<BatchId>,
    resolved: BTreeSet<RecordKey>,
}

/// All of the write records in a document.
pub(crate) struct Records {
    pub(super) root: MapRef,
    pub(crate) resolved: MapRef,
    values: BTreeMap<RecordKey, Any>,
    batches: BTreeMap<BatchId, RecordBatch>,
    /// The Lamport timestamp of each replica's latest batch.
    latest: BTreeMap<ClientId, u64>,
    /// The batches that were added, changed or removed since [`Records::take_changed_batches`].
    changed_batches: BTreeSet<BatchId>,
    /// The same for the actions and the batches since [`Records::take_changes_for_actions`].
    changes_for_actions: (BTreeSet<BatchId>, BTreeSet<BatchId>),
    stale: Arc<Mutex<UnindexedChanges>>,
    confirmations_changed: Arc<AtomicBool>,
}

impl Records {
    /// Starts observing a document. The first [`Records::refresh`] reads the existing records.
    pub(crate) fn observe(txn: &mut TransactionMut<'_>) -> Records {
        let [root, resolved] = [CELL_WRITES, RESOLVED_CONFLICTS].map(|name| txn.get_or_insert_map(name));
        let batches = root.keys(txn).filter_map(BatchId::parse).collect();
        let actions = root.keys(txn).filter_map(action_id).collect();
        let stale =
            Arc::new(Mutex::new(UnindexedChanges { batches, actions, ..UnindexedChanges::default() }));
        let sink = stale.clone();
        root.observe_deep(CELL_WRITES, move |txn, events| {
            let UnindexedChanges { batches, actions, .. } = &mut *sink.lock();
            for event in events.iter() {
                match (event.path().front(), event) {
                    (Some(PathSegment::Key(id)), _) => batches.extend(BatchId::parse(id)),
                    (None, Event::Map(map)) => {
                        batches.extend(map.keys(txn).keys().flat_map(|id| BatchId::parse(id)));
                        actions.extend(map.keys(txn).keys().flat_map(|id| action_id(id)));
                    }
                    _ => {}
                }
            }
        });
        let confirmations_changed = Arc::<AtomicBool>::default();
        let (sink, flag) = (stale.clone(), confirmations_changed.clone());
        resolved.observe(RESOLVED_CONFLICTS, move |txn, event| {
            flag.fetch_or(event.keys(txn).keys().any(|id| id.starts_with(TEAR)), Ordering::Relaxed);
            sink.lock().resolved.extend(event.keys(txn).keys().filter_map(|id| RecordKey::parse(id)));
        });
        let (values, batches, latest, changed_batches, changes_for_actions) = Default::default();
        Records {
            root,
            resolved,
            values,
            batches,
            latest,
            changed_batches,
            changes_for_actions,
            stale,
            confirmations_changed,
        }
    }

    /// Returns true if a move conflict was resolved or reopened since the last call.
    pub(super) fn take_confirmations_changed(&self) -> bool {
        self.confirmations_changed.swap(false, Ordering::Relaxed)
    }

    /// Updates the index. Returns the targets whose records were added, removed, resolved or reopened.
    pub(super) fn refresh(&mut self, txn: &impl ReadTxn) -> Vec<(SheetId, WriteTarget)> {
        let UnindexedChanges { batches, actions, resolved } = std::mem::take(&mut *self.stale.lock());
        let mut changed: Vec<_> = resolved.into_iter().map(|record| (record.sheet, record.target)).collect();
        self.changed_batches.extend(&batches);
        self.changes_for_actions.0.extend(actions);
        self.changes_for_actions.1.extend(&batches);
        for id in batches {
            let mut removed: BTreeSet<_> =
                self.batches.remove(&id).iter().flat_map(|old| old.keys(id)).collect();
            if let Some((batch, values)) = read_batch(txn, &self.root, id) {
                for (record, value) in
                    batch.keys(id).zip(values).filter(|(record, _)| !removed.remove(record))
                {
                    changed.push((record.sheet.clone(), record.target.clone()));
                    self.values.insert(record, value);
                }
                self.batches.insert(id, batch);
                self.advance_clock(id);
            }
            for record in removed {
                self.values.remove(&record);
                changed.push((record.sheet, record.target));
            }
        }
        changed
    }

    /// Records that the replica has seen a batch or a logged operation.
    pub(crate) fn advance_clock(&mut self, id: BatchId) {
        let latest = self.latest.entry(id.client).or_default();
        *latest = id.time.max(*latest);
    }

    pub(crate) fn take_changed_batches(&mut self) -> BTreeSet<BatchId> {
        std::mem::take(&mut self.changed_batches)
    }

    pub(super) fn take_changes_for_actions(&mut self) -> (BTreeSet<BatchId>, BTreeSet<BatchId>) {
        std::mem::take(&mut self.changes_for_actions)
    }

    /// Returns the actions that a batch's writer had seen, unless the batch is gone or does not say.
    pub(super) fn seen_actions(&self, batch: BatchId) -> Option<&SeenActions> {
        self.batches.get(&batch)?.seen_actions.as_ref()
    }

    /// Returns the batches that a token does not include.
    pub(super) fn batches_after(&self, seen: &SeenToken) -> impl Iterator<Item = BatchId> {
        let latest = self.latest.iter().map(|(&client, &time)| BatchId { time, client });
        let oldest =
            latest.filter(|latest| !seen.includes(*latest)).map(|it| seen.latest_time(it.client)).min();
        let candidates =
            oldest.into_iter().flat_map(|time| self.batches.range(BatchId { time, client: 0 }..));
        candidates.map(|(id, _)| *id).filter(|id| !seen.includes(*id))
    }

    /// Returns a batch's sheet, and its writes to cells.
    pub(super) fn cell_writes(&self, id: BatchId) -> Option<(&SheetId, impl Iterator<Item = CellWrite<'_>>)> {
        let batch = self.batches.get(&id)?;
        let writes = batch.targets.iter().zip(batch.keys(id)).filter_map(|(target, record)| {
            let (WriteTarget::Cell(key), Some(value)) = (target, self.value(&record)) else { return None };
            Some(CellWrite { key, has_value: *value != Any::Null, is_rewrite: as_rewrite(value).is_some() })
        });
        Some((&batch.sheet, writes))
    }

    /// Adds a sheet's write records to the document, in new batches numbered after `last`.
    pub(super) fn add(
        &self,
        txn: &mut TransactionMut<'_>,
        last: &mut BatchId,
        (sheet, author): (&str, &str),
        records: &[(WriteTarget, Any)],
        (frontier, actions): (&Frontier, &SeenActions),
    ) {
        let frontier = Any::from(format!("{} {}", frontier.encode(), actions.encode()).trim_start());
        for records in records.chunks(BATCH_RECORDS_MAX) {
            last.time = last.time.saturating_add(1);
            let pairs =
                records.iter().flat_map(|(target, value)| [Any::String(target.encode()), value.clone()]);
            let array = self.root.insert(txn, last.to_string(), ArrayPrelim::default());
            // Use `insert_range`, which stores the values as a single block. A prefilled array would not.
            let header = [sheet, author].map(Any::from);
            array.insert_range(txn, 0, header.into_iter().chain(pairs).chain([frontier.clone()]));
        }
    }

    /// Removes records from the document.
    pub(super) fn remove(&self, txn: &mut TransactionMut<'_>, records: &BTreeSet<RecordKey>) {
        for id in BTreeSet::from_iter(records.iter().map(|record| record.batch)) {
            let keys = self.batches.get(&id).into_iter().flat_map(|batch| batch.keys(id));
            let flags: Vec<bool> = keys.map(|record| records.contains(&record)).collect();
            if !flags.contains(&false) {
                self.root.remove(txn, &id.to_string());
            } else if let Some(Out::YArray(array)) = self.root.get(txn, &id.to_string()) {
                for (index, _) in flags.iter().enumerate().rev().filter(|(_, is_removed)| **is_removed) {
                    array.remove_range(txn, 2 + 2 * index as u32, 2);
                }
            }
        }
        if self.resolved.keys(txn).next().is_some() {
            records.iter().for_each(|record| drop(self.resolved.remove(txn, &record.to_string())));
        }
    }

    /// Returns the records of a target, oldest first.
    pub(super) fn for_target(
        &self,
        sheet: &SheetId,
        target: &WriteTarget,
    ) -> std::collections::btree_map::Range<'_, RecordKey, Any> {
        self.values.range(RecordKey::range_for_target(sheet, target))
    }

    /// Like [`Self::for_target`], but looks up several targets at once, which is faster when they are close
    /// together. The targets must be in ascending order.
    pub(super) fn for_targets(
        &self,
        sheet: &SheetId,
        targets: &[WriteTarget],
    ) -> impl Iterator<Item = Vec<(&RecordKey, &Any)>> {
        /// The maximum number of records to skip over. Beyond this, a new search from the root is usually
        /// cheaper.
        const SKIPS_MAX: usize = 32;
        let mut rest = self.values.range::<RecordKey, _>(..);
        targets.iter().map(move |target| {
            let range = RecordKey::range_for_target(sheet, target);
            match rest.clone().take(SKIPS_MAX).position(|(record, _)| record >= range.start()) {
                Some(0) => {}
                Some(skipped) => _ = rest.nth(skipped - 1),
                None => rest = self.values.range(range.start()..),
            }
            rest.clone().take_while(|(record, _)| *record <= range.end()).collect()
        })
    }

    /// Returns a sheet's write targets in order, starting at `first`.
    pub(super) fn targets_from(
        &self,
        sheet: &SheetId,
        first: WriteTarget,
    ) -> impl Iterator<Item = &WriteTarget> {
        let records = self.values.range(RecordKey::range_for_target(sheet, &first).into_inner().0..);
        records.map_while(move |(record, _)| (record.sheet == *sheet).then_some(&record.target))
    }

    pub(super) fn value(&self, record: &RecordKey) -> Option<&Any> {
        self.values.get(record)
    }

    pub(super) fn author(&self, batch: BatchId) -> &str {
        self.batches.get(&batch).map_or("", |batch| &batch.author)
    }

    /// Returns true if the record was resolved or reopened since the last [`Records::refresh`].
    pub(super) fn is_being_resolved(&self, record: &RecordKey) -> bool {
        self.stale.lock().resolved.contains(record)
    }

    /// Returns the latest timestamp. The replica's next batch must have a higher timestamp.
    pub(super) fn latest_timestamp(&self, client: ClientId) -> u64 {
        // Prevent a faulty peer from pushing the Lamport clock to its maximum value.
        let others = self.latest.values().copied().max().unwrap_or(0).min(u64::MAX / 2);
        others.max(self.latest.get(&client).copied().unwrap_or(0))
    }

    pub(super) fn seen_token(&self) -> SeenToken {
        SeenToken::from_latest(&self.latest)
    }

    /// Returns the writes that each replica had seen when it last [repinned](WriteTarget::Repinned) formulas.
    pub(super) fn seen_when_repinned(&self, sheet: &SheetId) -> impl Iterator<Item = SeenToken> {
        self.for_target(sheet, &WriteTarget::Repinned).filter_map(|(_, record)| {
            let Any::Array(parts) = record else { return None };
            Some(as_text(parts.first()?)?.to_owned().into())
        })
    }
}

fn read_batch(txn: &impl ReadTxn, root: &MapRef, id: BatchId) -> Option<(RecordBatch, Vec<Any>)> {
    let Out::YArray(array) = root.get(txn, &id.to_string())? else { return None };
    let mut items = array.iter(txn);
    let mut pairs = std::iter::from_fn(|| match (items.next()?, items.next()?) {
        (Out::Any(Any::String(first)), Out::Any(second)) => Some((first, second)),
        _ => None,
    });
    let (sheet, Any::String(author)) = pairs.next()? else { return None };
    let (targets, values) =
        pairs.take(BATCH_RECORDS_MAX).map(|(target, value)| (WriteTarget::parse(target), value)).unzip();
    let last = array.len(txn).checked_sub(1).filter(|index| index % 2 == 0);
    let seen_actions = last.and_then(|index| SeenActions::parse(&read::shared_text(array.get(txn, index)?)?));
    Some((RecordBatch { sheet, author, targets, seen_actions }, values))
}

fn action_id(key: &str) -> Option<BatchId> {
    BatchId::parse(key.strip_prefix(actions::KEY)?)
}

/// Reads batches directly from a document, without an index.
pub(crate) struct StoredBatches<'t, T> {
    txn: &'t T,
    root: Option<MapRef>,
}

/// The cells in a batch.
pub(crate) struct CellWrites {
    pub(crate) sheet: SheetId,
    pub(crate) author: Arc<str>,
    /// Each cell's stored key and the content that was written, which is `None` if the cell was cleared.
    pub(crate) cells: Vec<(Arc<str>, Option<Cell>)>,
}

impl<'t, T: ReadTxn> StoredBatches<'t, T> {
    pub(crate) fn new(txn: &'t T) -> StoredBatches<'t, T> {
        StoredBatches { txn, root: txn.get_map(CELL_WRITES) }
    }

    pub(crate) fn ids(&self) -> BTreeSet<BatchId> {
        self.root.iter().flat_map(|root| root.keys(self.txn)).filter_map(BatchId::parse).collect()
    }

    /// Returns the operations that a batch's author had seen, or `None` if the batch does not say.
    pub(crate) fn frontier(&self, id: BatchId) -> Option<Frontier> {
        let Out::YArray(array) = self.root.as_ref()?.get(self.txn, &id.to_string())? else { return None };
        let len = Some(array.len(self.txn)).filter(|len| len % 2 == 1)?;
        Some(Frontier::parse(&read::shared_text(array.get(self.txn, len - 1)?)?))
    }

    pub(crate) fn cell_writes(&self, id: BatchId) -> Option<CellWrites> {
        let (RecordBatch { sheet, author, targets, .. }, values) =
            read_batch(self.txn, self.root.as_ref()?, id)?;
        let cells = targets.into_iter().zip(values).filter_map(|(target, value)| {
            let WriteTarget::Cell(key) = target else { return None };
            Some((key, Cell::from_value(as_rewrite(&value).map_or(&value, |(formula, _)| formula))))
        });
        Some(CellWrites { sheet, author, cells: cells.collect() })
    }
}

impl RecordBatch {
    fn keys(&self, batch: BatchId) -> impl Iterator<Item = RecordKey> {
        self.targets.iter().map(move |target| RecordKey {
            sheet: self.sheet.clone(),
            target: target.clone(),
            batch,
        })
    }
}

/// Estimates whether an update replaces or clears more than two cells or other entries. Yjs deletions do not
/// identify their targets, so the number of deleted write records is inferred from the records that the
/// update adds.
pub fn removes_many_cells(update: &Update<'_>) -> bool {
    // Deleting a batch's last record also deletes the array, its header and its frontier.
    const RECORD_CLOCKS: usize = 6;
    let deleted: usize = update.deletes.iter().map(|delete| delete.len as usize).sum();
    if deleted > SMALL_EDIT_CELLS * (1 + RECORD_CLOCKS) {
        return true;
    }
    let is_deleted = |id: Id| {
        update
            .deletes
            .iter()
            .any(|it| it.id.client == id.client && (it.id.clock..it.end()).contains(&id.clock))
    };
    let (mut replaced, mut recorded) = (0, 0);
    for [block, next] in update.blocks.array_windows() {
        match block.kind {
            BlockKind::Item { parent: Parent::Root(CELL_WRITES), .. } => {
                recorded += (next.len as usize / 2).saturating_sub(1)
            }
            BlockKind::Item { origin: Some(origin), .. } => replaced += usize::from(is_deleted(origin)),
            _ => {}
        }
    }
    let removed_records = if recorded <= SMALL_EDIT_CELLS { recorded } else { replaced };
    replaced.max(deleted.saturating_sub(removed_records * RECORD_CLOCKS)) > SMALL_EDIT_CELLS
}

/// Splits the record of a rewritten formula into the formula and the list of batches.
pub(super) fn as_rewrite(record: &Any) -> Option<(&Any, &Any)> {
    let Any::Array(parts) = record else { return None };
    parts.first().zip(parts.get(1))
}

pub(super) fn as_text(value: &Any) -> Option<&str> {
    if let Any::String(text) = value { Some(text) } else { None }
}

impl BatchId {
    /// Encodes a list of batch ids, which must be in ascending order.
    pub(super) fn encode_list(batches: impl Iterator<Item = BatchId>) -> Any {
        Any::Array(batches.map(|id| id.to_string().into()).collect())
    }

    pub(super) fn is_in(self, list: &Any) -> bool {
        matches!(list, Any::Array(ids) if ids.binary_search_by_key(&Some(self), |id| BatchId::parse(as_text(id)?)).is_ok())
    }

    pub(crate) fn parse(text: &str) -> Option<BatchId> {
        let (time, client) = text.split_once('-')?;
        Some(BatchId {
            time: u64::from_str_radix(time, 36).ok()?,
            client: u64::from_str_radix(client, 36).ok()?,
        })
    }
}

impl fmt::Display for BatchId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}", base36(self.time), base36(self.client))
    }
}

impl WriteTarget {
    /// Parses the notation used by style keys.
    fn parse(text: Arc<str>) -> WriteTarget {
        match text.split_once(':') {
            Some(("^", "^")) => WriteTarget::Repinned,
            Some((read::ALL, read::ALL)) => WriteTarget::Sheet,
            Some((row, read::ALL)) => WriteTarget::Row(row.into()),
            Some((read::ALL, column)) => WriteTarget::Column(column.into()),
            _ => WriteTarget::Cell(text),
        }
    }

    fn encode(&self) -> Arc<str> {
        match self {
            WriteTarget::Repinned => "^:^".into(),
            WriteTarget::Sheet => "*:*".into(),
            WriteTarget::Row(id) => format!("{id}:*").into(),
            WriteTarget::Column(id) => format!("*:{id}").into(),
            WriteTarget::Cell(key) => key.clone(),
        }
    }

    pub(super) fn is_cell(&self) -> bool {
        matches!(self, WriteTarget::Cell(_))
    }

    /// Returns the shared map that contains the target, and the target's key in that map.
    pub(super) fn entry(
        &self,
        txn: &impl ReadTxn,
        sheets: &MapRef,
        sheet: &str,
    ) -> Option<(MapRef, Arc<str>)> {
        let sheet = read::child_map(txn, sheets, sheet)?;
        let flag = |id| format!("{id}/{}", key::DELETED).into();
        Some(match self {
            WriteTarget::Repinned => return None,
            WriteTarget::Sheet => (sheet, key::DELETED.into()),
            WriteTarget::Row(id) => (read::child_map(txn, &sheet, key::ROW_ATTRIBUTES)?, flag(id)),
            WriteTarget::Column(id) => (read::child_map(txn, &sheet, key::COL_ATTRIBUTES)?, flag(id)),
            WriteTarget::Cell(key) => (read::child_map(txn, &sheet, key::CELLS)?, key.clone()),
        })
    }

    /// Returns the current value of the target, or null.
    pub(super) fn read(&self, txn: &impl ReadTxn, sheets: &MapRef, sheet: &str) -> Any {
        value_or_null(self.entry(txn, sheets, sheet).and_then(|(map, key)| map.get(txn, &key)))
    }
}

/// Returns the id of the conflict that a batch's write to a cell would cause.
pub(crate) fn conflict_id(sheet: &SheetId, key: &Arc<str>, batch: BatchId) -> String {
    RecordKey { sheet: sheet.clone(), target: WriteTarget::Cell(key.clone()), batch }.to_string()
}

pub(super) fn value_or_null(entry: Option<Out>) -> Any {
    if let Some(Out::Any(value)) = entry { value } else { Any::Null }
}

impl RecordKey {
    pub(super) fn parse(id: &str) -> Option<RecordKey> {
        let (batch, rest) = id.split_once('/')?;
        let (sheet, target) = rest.split_once('/')?;
        let (batch, target) = (BatchId::parse(batch)?, WriteTarget::parse(target.into()));
        Some(RecordKey { sheet: sheet.into(), target, batch }).filter(|record| record.to_string() == id)
    }

    /// Returns the range that contains all records of a target.
    pub(super) fn range_for_target(
        sheet: &SheetId,
        target: &WriteTarget,
    ) -> std::ops::RangeInclusive<RecordKey> {
        let end = |limit| RecordKey {
            sheet: sheet.clone(),
            target: target.clone(),
            batch: BatchId { time: limit, client: limit },
        };
        end(0)..=end(u64::MAX)
    }
}

impl fmt::Display for RecordKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/{}/{}", self.batch, self.sheet, self.target.encode())
    }
}
