//! Records local writes and determines which of the recorded writes are in conflict.

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_document::guard::EnginePanic;
use yrs::{Any, Map, ReadTxn};

use super::records::{BatchId, RecordKey, SMALL_EDIT_CELLS, WriteTarget, as_rewrite, as_text, value_or_null};
use super::{SeenToken, StepKind};
use crate::document::read;
use crate::grid::range::bounding_range;
use crate::{
    AuthorId, Cell, CellKey, Sheet, SheetDocument, SheetEdit, SheetId, WorkbookChange, formula, key,
};

/// Maximum number of author changes that a replica tracks. Older writes are treated as if another user had
/// made them.
const TURNS_MAX: usize = 4_096;

/// Maximum number of cells for which an edit creates write records. Larger edits are not recorded, because
/// the records could cause them to exceed the size limit.
const RECORDED_CELLS_MAX: usize = 100_000;

/// Maximum number of concurrent deletions or rewrites to examine per target.
const CONCURRENT_MAX: usize = 16;

/// Maximum number of overwritten values whose authors are kept for undo.
const REPLACED_MAX: usize = 4_096;

/// The kind of local write.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum WriteKind {
    /// A new value. Undo and version restore can also write to deleted cells, which is not a conflict.
    #[default]
    Entry,
    /// A typed value, or one that was entered offline. It is based on the user's view and not on the
    /// replica's workbook, so it can miss an operation that the replica has already applied.
    Typed,
    /// A value restored by undo.
    Undo,
    /// A new value written to a deleted cell. The value must not be silently dropped.
    IntoDeleted,
    /// A formula rewritten to an equivalent form.
    Rewrite,
    /// A rewrite that only pins relative anchors to other slots; see [`WriteTarget::Repinned`].
    Repin,
}

impl WriteKind {
    fn is_rewrite(self) -> bool {
        matches!(self, WriteKind::Rewrite | WriteKind::Repin)
    }
}

/// A transaction's changes to one sheet.
#[derive(Debug)]
pub(crate) struct SheetWrites {
    pub(crate) sheet: SheetId,
    /// The targets that were written, in ascending order.
    pub(crate) targets: Vec<WriteTarget>,
    /// True if the transaction sorted a range. Sorting can cause cells adjacent to the range to end up in
    /// deleted rows.
    pub(crate) is_sorted: bool,
}

/// Tracks a replica's conflicts and the user who is currently editing.
#[derive(Debug, Default)]
pub(crate) struct ConflictTracker {
    /// Unresolved records whose values are not visible. The flag is false for a formula that differs from the
    /// current one only in how its ranges are anchored. That formula becomes a conflict only if the ranges
    /// later diverge.
    lost: BTreeMap<RecordKey, bool>,
    pub(super) writer: String,
    seen: Option<SeenToken>,
    pub(crate) kind: WriteKind,
    /// The last value that this replica replaced in each target, with its author.
    replaced: BTreeMap<(SheetId, WriteTarget), (Any, String)>,
    /// The history of author changes on this replica. Each entry maps a timestamp to the user who wrote the
    /// subsequent batches.
    turns: BTreeMap<u64, (AuthorId, String)>,
}

impl ConflictTracker {
    pub(super) fn open(&self) -> impl Iterator<Item = &RecordKey> {
        self.lost.iter().filter_map(|(record, is_open)| is_open.then_some(record))
    }

    pub(super) fn is_unresolved(&self, record: &RecordKey) -> bool {
        self.lost.get(record) == Some(&true)
    }

    fn has_seen(&self, batch: BatchId) -> bool {
        self.seen.as_ref().is_none_or(|seen| seen.includes(batch))
    }

    fn switch_writer(&mut self, time: u64, author: AuthorId) {
        let user = (author, self.writer.clone());
        if self.turns.values().next_back() != Some(&user) {
            self.turns.insert(time, user);
        }
        if self.turns.len() > TURNS_MAX {
            self.turns.pop_first();
        }
    }

    /// Returns true if the current user wrote the local batch with the given timestamp.
    fn is_own_batch(&self, time: u64) -> bool {
        self.turns.range(..time).next_back().map(|(_, user)| user) == self.turns.values().next_back()
    }
}

impl SheetDocument {
    /// Sets the author name for subsequent edits. If an edit replaces or deletes a value that is newer than
    /// `seen`, that value is reported as a conflict. `None` means that the user's view is up to date.
    pub fn set_writer(&mut self, name: &str, seen: Option<SeenToken>) {
        (self.tracker.writer, self.tracker.seen) = (name.to_owned(), seen);
    }

    /// Returns the [`SeenToken`] for the current state of the document.
    pub fn seen_token(&self) -> SeenToken {
        self.records.seen_token()
    }

    pub(crate) fn write_as<T>(&mut self, kind: WriteKind, write: impl FnOnce(&mut SheetDocument) -> T) -> T {
        let outer = std::mem::replace(&mut self.tracker.kind, kind);
        let result = write(self);
        self.tracker.kind = outer;
        result
    }

    /// Attributes some writes to a user whose view is up to date.
    pub(crate) fn write_on_behalf_of<T>(
        &mut self,
        author: &str,
        write: impl FnOnce(&mut SheetDocument) -> T,
    ) -> T {
        let writer = std::mem::replace(&mut self.tracker.writer, author.to_owned());
        let seen = self.tracker.seen.take();
        let result = write(self);
        self.tracker.writer = writer;
        self.tracker.seen = seen;
        result
    }

    /// Returns the id for an operation that the current user is about to log.
    pub(crate) fn next_operation_id(&mut self) -> BatchId {
        let client = self.document.client();
        let latest = self.records.latest_timestamp(client);
        self.tracker.switch_writer(latest, self.undo_stacks.lock().author);
        BatchId { time: latest.saturating_add(1), client }
    }

    /// Attributes an existing value to the current user if they entered an identical value without having
    /// seen the existing one. This happens when a web client retries a command after reconnecting.
    pub(crate) fn claim_identical_value(
        &mut self,
        edit: &mut SheetEdit,
        sheet: SheetId,
        cell: WriteTarget,
    ) -> Result<(), EnginePanic> {
        if self.records.for_target(&sheet, &cell).any(|(record, _)| !self.tracker.has_seen(record.batch)) {
            self.record_unchanged(edit, sheet, cell)?;
        }
        Ok(())
    }

    /// Records a write that has left its cell as it was.
    pub(crate) fn record_unchanged(
        &mut self,
        edit: &mut SheetEdit,
        sheet: SheetId,
        cell: WriteTarget,
    ) -> Result<(), EnginePanic> {
        edit.updates.extend(self.record(&[SheetWrites { sheet, targets: vec![cell], is_sorted: false }])?);
        edit.changes.extend(self.sync_after_transaction()?);
        Ok(())
    }

    /// Records the writes of a local transaction. Returns the update, if there is one.
    pub(crate) fn record(&mut self, written: &[SheetWrites]) -> Result<Option<Vec<u8>>, EnginePanic> {
        if written.iter().all(|written| written.targets.is_empty()) {
            return Ok(None);
        }
        let mut last = BatchId {
            time: self.records.latest_timestamp(self.document.client()),
            client: self.document.client(),
        };
        self.tracker.switch_writer(last.time, self.undo_stacks.lock().author);
        self.add_bulk_write_steps(written);
        let mut replaced = Vec::new();
        let mut added = BTreeMap::<_, Vec<_>>::new();
        for written @ SheetWrites { sheet, .. } in written {
            for (target, value) in self.document.read(|txn| self.new_records(txn, written, &mut replaced))? {
                let author = self.author_for_record(sheet, &target, &value).to_owned();
                added.entry((sheet, author)).or_default().push((target, value));
            }
        }
        let replaced = BTreeSet::from_iter(replaced);
        if self.tracker.replaced.len() + replaced.len() > REPLACED_MAX {
            self.tracker.replaced.clear();
        }
        self.tracker.replaced.extend(replaced.iter().take(REPLACED_MAX).filter_map(|record| {
            let old = (self.records.value(record)?.clone(), self.records.author(record.batch).to_owned());
            Some(((record.sheet.clone(), record.target.clone()), old))
        }));
        let has_seen = |operation: BatchId| {
            let is_own = || operation.client == last.client && self.tracker.is_own_batch(operation.time);
            self.tracker.kind != WriteKind::Typed || self.tracker.has_seen(operation) || is_own()
        };
        let (frontier, actions) = (self.rebase.log.frontier(has_seen), self.actions.latest(has_seen));
        let ((), update) = self.without_undo(|SheetDocument { document, records, .. }| {
            document.edit(|txn| {
                records.remove(txn, &replaced);
                for ((sheet, author), added) in &added {
                    records.add(txn, &mut last, (sheet, author), added, (&frontier, &actions));
                }
            })
        })?;
        Ok(update)
    }

    /// Logs the writes that are too large for records as an action, so that concurrent edits still conflict.
    fn add_bulk_write_steps(&mut self, written: &[SheetWrites]) {
        if self.tracker.kind.is_rewrite() {
            return;
        }
        for SheetWrites { sheet, targets, .. } in
            written.iter().filter(|it| it.targets.len() > RECORDED_CELLS_MAX)
        {
            let cells = targets.iter().filter_map(|target| self.locate(sheet, target));
            if let Some(range) = bounding_range(cells.filter_map(|(sheet, key)| sheet.locate(key))) {
                self.add_step(StepKind::BulkWrite, sheet, range);
            }
        }
    }

    /// Returns the records for local writes, and adds the records they supersede to `replaced`.
    fn new_records(
        &self,
        txn: &impl ReadTxn,
        SheetWrites { sheet, targets, .. }: &SheetWrites,
        replaced: &mut Vec<RecordKey>,
    ) -> Vec<(WriteTarget, Any)> {
        let (mut added, deleted) = (Vec::new(), self.discardable_batches(sheet, targets));
        let is_recorded = targets.len() <= RECORDED_CELLS_MAX;
        let cells = read::sheet_child_map(txn, &self.sheets, sheet, key::CELLS);
        let is_rewriting = self.tracker.kind.is_rewrite() && is_recorded;
        // The shared record would also cover, and therefore close, a conflict between two relative formulas.
        let is_relative = |record| {
            self.records.value(record).and_then(Cell::from_value).is_some_and(|it| it.has_relative_anchors())
        };
        let is_repin =
            is_rewriting && self.tracker.kind == WriteKind::Repin && !self.tracker.open().any(is_relative);
        let mut has_repinned = false;
        for (target, mut rivals) in targets.iter().zip(self.records.for_targets(sheet, targets)) {
            // After any other rewrite, only the cell's own record links the formula to the entered one.
            if is_repin && rivals.iter().all(|(_, old)| as_rewrite(old).is_none()) {
                has_repinned = true;
                continue;
            }
            let value = match (target, &cells) {
                (WriteTarget::Cell(key), Some(cells)) => value_or_null(cells.get(txn, key)),
                _ => target.read(txn, &self.sheets, sheet),
            };
            let is_rewrite = is_rewriting && target.is_cell();
            let is_replaced = |(record, old): &mut (&RecordKey, &Any)| match Cell::from_value(old) {
                None => true,
                Some(_) if is_rewrite || self.records.is_being_resolved(record) => false,
                Some(_) => **old == value || self.can_discard(record),
            };
            replaced.extend(rivals.extract_if(.., is_replaced).map(|(record, _)| record.clone()));
            // Another user may be storing the same adjustment, which must not undo a clear.
            let is_settled =
                || matches!(target, WriteTarget::Cell(key) if self.rebase.log.has_settled(sheet, key));
            let record = match value {
                Any::Null if !target.is_cell() => continue,
                // The record for a cleared cell identifies who cleared it in case of a conflict, and lets the
                // history distinguish small edits from large ones.
                Any::Null if rivals.is_empty() && targets.len() > SMALL_EDIT_CELLS && !is_settled() => {
                    continue;
                }
                _ if !target.is_cell() => {
                    let batches = BatchId::encode_list(deleted.get(target).into_iter().flatten().copied());
                    let beside = self.displaced_cells(sheet, target).into_iter().map(Any::from).collect();
                    Any::Array([batches, Any::Array(beside)].into())
                }
                formula if is_rewrite => {
                    let visible = rivals.iter().filter(|(record, _)| !self.tracker.is_unresolved(record));
                    Any::Array(
                        [formula, BatchId::encode_list(visible.map(|(record, _)| record.batch))].into(),
                    )
                }
                _ if !is_recorded && rivals.is_empty() => continue,
                // This write can conflict with concurrent values, but is never itself reported as lost.
                value
                    if self.tracker.kind != WriteKind::IntoDeleted
                        && !self.enclosing_deletions(sheet, target).is_empty() =>
                {
                    Any::Array([value, BatchId::encode_list(std::iter::empty())].into())
                }
                value => value,
            };
            added.push((target.clone(), record));
        }
        if has_repinned {
            replaced.extend(self.records.for_target(sheet, &WriteTarget::Repinned).map(|it| it.0.clone()));
            added.push((WriteTarget::Repinned, Any::Array([String::from(self.seen_token()).into()].into())));
        }
        added
    }

    /// For each deletion in `targets`, returns the batches whose values the current user can delete without
    /// causing a conflict.
    fn discardable_batches(
        &self,
        sheet: &SheetId,
        targets: &[WriteTarget],
    ) -> BTreeMap<WriteTarget, BTreeSet<BatchId>> {
        let mut deleted = BTreeMap::<_, BTreeSet<_>>::new();
        for cell in BTreeSet::from_iter(self.affected_cells(sheet, targets)) {
            for deletion in self.enclosing_deletions(sheet, &cell) {
                let known =
                    self.records.for_target(sheet, &cell).filter(|(record, _)| self.can_discard(record));
                deleted.entry(deletion).or_default().extend(known.map(|(record, _)| record.batch));
            }
        }
        deleted
    }

    /// Returns true if the current user entered the record's value or has seen that value in the cell.
    fn can_discard(&self, record: &RecordKey) -> bool {
        let (tracker, batch) = (&self.tracker, record.batch);
        let is_own = || batch.client == self.document.client() && tracker.is_own_batch(batch.time);
        // A conflict remains until resolved, unless its author keeps typing into the deleted cell.
        let is_corrected = || {
            tracker.kind == WriteKind::IntoDeleted
                && is_own()
                && !self.enclosing_deletions(&record.sheet, &record.target).is_empty()
        };
        // Undo must be able to reopen a conflict.
        !self.records.is_being_resolved(record)
            && if tracker.is_unresolved(record) {
                is_corrected()
            } else {
                tracker.has_seen(batch) || is_own()
            }
    }

    /// Returns the author for a new record. A value restored by undo is attributed to its original author.
    fn author_for_record(&self, sheet: &SheetId, target: &WriteTarget, value: &Any) -> &str {
        if self.tracker.kind != WriteKind::Undo || *value == Any::Null {
            return &self.tracker.writer;
        }
        match self.tracker.replaced.get(&(sheet.clone(), target.clone())) {
            Some((old, author)) if old == value || !target.is_cell() => author,
            _ if target.is_cell() => "",
            _ => &self.tracker.writer,
        }
    }

    /// Updates the conflicts after a transaction, and adds [`WorkbookChange::Conflicts`] if the conflict list
    /// may have changed.
    pub(crate) fn update_conflicts(
        &mut self,
        written: Vec<SheetWrites>,
        changes: &mut Vec<WorkbookChange>,
    ) -> Result<(), EnginePanic> {
        // A recorded rewrite accounts for every visible value it replaces, so it cannot create a conflict.
        let is_rewrite = self.tracker.kind.is_rewrite()
            && written.iter().all(|written| written.targets.len() <= RECORDED_CELLS_MAX);
        let mut stale = BTreeMap::<SheetId, Vec<WriteTarget>>::new();
        for (sheet, target) in self.document.read(|txn| self.records.refresh(txn))? {
            stale.entry(sheet).or_default().push(target);
        }
        for SheetWrites { sheet, mut targets, is_sorted } in written {
            if is_sorted {
                let from_rows = self.records.targets_from(&sheet, WriteTarget::Row("".into()));
                targets.extend(from_rows.take_while(|target| matches!(target, WriteTarget::Row(_))).cloned());
            }
            stale.entry(sheet).or_default().extend(targets);
        }
        let has_repinned = stale.values().flatten().any(|target| *target == WriteTarget::Repinned);
        if has_repinned || changes.iter().any(WorkbookChange::moves_cells) {
            for RecordKey { sheet, target, .. } in self.tracker.lost.keys() {
                stale.entry(sheet.clone()).or_default().push(target.clone());
            }
        }
        // Values are listed in the number format of their cells.
        let mut has_changed = !self.tracker.lost.is_empty()
            && changes.iter().any(|it| matches!(it, WorkbookChange::Styles(..)));
        // For a large edit, the write records arrive after the cell values, and views must then refresh their
        // `SeenToken`.
        has_changed |= changes.is_empty() && stale.values().any(|targets| !targets.is_empty());
        for (sheet, mut cells) in stale {
            cells.extend(self.affected_cells(&sheet, &cells));
            cells.retain(WriteTarget::is_cell);
            if is_rewrite {
                let known: BTreeSet<_> = self.tracker.lost.keys().map(|record| &record.target).collect();
                cells.retain(|cell| known.contains(cell));
            }
            cells.sort();
            cells.dedup();
            let repins = Vec::from_iter(self.records.seen_when_repinned(&sheet).take(CONCURRENT_MAX));
            let lost: Vec<_> = self.document.read(|txn| {
                cells.iter().flat_map(|cell| self.lost_records(txn, &sheet, cell, &repins)).collect()
            })?;
            let before = self.tracker.lost.len();
            self.tracker.lost.retain(|it, _| it.sheet != sheet || cells.binary_search(&it.target).is_err());
            has_changed |= self.tracker.lost.len() < before || !lost.is_empty();
            self.tracker.lost.extend(lost);
        }
        changes.extend(has_changed.then_some(WorkbookChange::Conflicts));
        Ok(())
    }

    /// Returns the entries of [`ConflictTracker::lost`] for one cell. `repins` is the result of
    /// [`Records::seen_when_repinned`](super::Records::seen_when_repinned).
    fn lost_records(
        &self,
        txn: &impl ReadTxn,
        sheet: &SheetId,
        cell: &WriteTarget,
        repins: &[SeenToken],
    ) -> Vec<(RecordKey, bool)> {
        let (records, deletions) =
            (self.records.for_target(sheet, cell), self.enclosing_deletions(sheet, cell));
        let current = Cell::from_value(&cell.read(txn, &self.sheets, sheet));
        // Other Yjs clients write cells without records. Their overwrites count as deliberate. A repinned
        // formula has no record of its own either, but those clients do not write relative anchors.
        let is_contested =
            records.clone().nth(1).is_some() || current.as_ref().is_none_or(Cell::has_relative_anchors);
        let was_seen = |record: &RecordKey| repins.iter().any(|seen| seen.includes(record.batch));
        let shown = |stored: &str| formula::to_display(stored, &self.workbook, Some(sheet));
        let rewrites = records.clone().filter_map(|(_, value)| as_rewrite(value)).take(CONCURRENT_MAX);
        let rewrites: Vec<_> = rewrites.filter(|(formula, _)| Cell::from_value(formula) == current).collect();
        let lost = records.filter_map(|(record, value)| {
            let is_open = match (&Cell::from_value(value)?, &current) {
                _ if deletions.iter().any(|deletion| self.was_deleted_concurrently(deletion, record)) => true,
                (value, current) if !is_contested || Some(value) == current.as_ref() => return None,
                _ if rewrites.iter().any(|(_, originals)| record.batch.is_in(originals)) => return None,
                (value, Some(current)) if was_seen(record) && current.equals_unpinned(value) => return None,
                (Cell::Formula(value), Some(Cell::Formula(current))) => shown(value) != shown(current),
                _ => true,
            };
            (!self.records.resolved.contains_key(txn, &record.to_string())).then(|| (record.clone(), is_open))
        });
        lost.collect()
    }

    /// Returns true if none of the users who performed the deletion had seen the recorded write.
    fn was_deleted_concurrently(&self, deletion: &WriteTarget, record: &RecordKey) -> bool {
        let WriteTarget::Cell(key) = &record.target else { return false };
        let (row, column) = key.split_at(key.find(':').unwrap_or(0));
        let lists = |value: &Any| {
            let Any::Array(parts) = value else { return false };
            let [batches, Any::Array(beside)] = &parts[..] else { return false };
            // After a concurrent sort, the row may contain a different cell than the one the user saw.
            let was_there = match beside.iter().filter_map(as_text).find(|seen| seen.ends_with(column)) {
                Some(seen) => *seen == **key,
                None => !matches!(deletion, WriteTarget::Row(deleted) if **deleted != *row),
            };
            was_there && record.batch.is_in(batches)
        };
        let mut deletions = self.records.for_target(&record.sheet, deletion).take(CONCURRENT_MAX).peekable();
        deletions.peek().is_some() && !deletions.any(|(_, value)| lists(value))
    }

    /// Returns true if writing to this cell would conflict with a recorded deletion.
    pub(crate) fn has_recorded_deletion(&self, sheet: &SheetId, cell: &WriteTarget) -> bool {
        self.enclosing_deletions(sheet, cell)
            .iter()
            .any(|deletion| self.records.for_target(sheet, deletion).next().is_some())
    }

    /// Returns the sheet, row and column deletions that affect a cell.
    pub(super) fn enclosing_deletions(&self, sheet: &str, cell: &WriteTarget) -> Vec<WriteTarget> {
        let Some((sheet, key)) = self.locate(sheet, cell) else {
            return Vec::from_iter(self.workbook.sheet(sheet).is_none().then_some(WriteTarget::Sheet));
        };
        let (rows, cols) = (sheet.rows(), sheet.cols());
        let row = rows.attributes(key.row).deleted.then(|| WriteTarget::Row(rows.id(key.row).into()));
        let column = cols.attributes(key.col).deleted.then(|| WriteTarget::Column(cols.id(key.col).into()));
        row.into_iter().chain(column).collect()
    }

    /// Returns the cells that have write records and may be hidden by the deletions in `targets`. The result
    /// may include unaffected cells.
    fn affected_cells(&self, id: &SheetId, targets: &[WriteTarget]) -> Vec<WriteTarget> {
        if targets.iter().any(|target| matches!(target, WriteTarget::Sheet | WriteTarget::Column(_))) {
            return self.records.targets_from(id, WriteTarget::Cell("".into())).cloned().collect();
        }
        let mut cells = Vec::new();
        for target in targets {
            let WriteTarget::Row(row) = target else { continue };
            let prefix = format!("{row}:");
            let following = self.records.targets_from(id, WriteTarget::Cell(prefix.as_str().into()));
            cells.extend(
                following
                    .take_while(|it| matches!(it, WriteTarget::Cell(key) if key.starts_with(&prefix)))
                    .cloned(),
            );
            cells.extend(
                self.displaced_cells(id, target).into_iter().map(|key| WriteTarget::Cell(key.into())),
            );
        }
        cells
    }

    /// Returns the keys of the cells in a row that are stored under other rows because they are adjacent to a
    /// sorted range.
    pub(super) fn displaced_cells(&self, sheet: &str, row: &WriteTarget) -> Vec<String> {
        let (Some(rows), WriteTarget::Row(row)) = (self.workbook.sheet(sheet).map(Sheet::rows), row) else {
            return Vec::new();
        };
        let key = |column: &String| {
            let stored = rows.id(rows.arrangement().stored_row(rows.key_for_id(row)?, column));
            (*stored != **row).then(|| format!("{stored}:{column}"))
        };
        rows.arrangement().columns.keys().filter_map(key).collect()
    }

    pub(super) fn locate(&self, sheet: &str, cell: &WriteTarget) -> Option<(&Sheet, CellKey)> {
        let WriteTarget::Cell(key) = cell else { return None };
        let sheet = self.workbook.sheet(sheet)?;
        Some((sheet, sheet.key_for_stored(key)?))
    }
}
