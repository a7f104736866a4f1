//! Records local writes, and works out which records are conflicts.

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_document::guard::Broken;
use yrs::{Any, Map, ReadTxn};

use super::Seen;
use super::records::{BatchId, RecordKey, SMALL_EDIT_CELLS, Target, as_rewrite, as_text};
use crate::{AuthorId, Cell, CellKey, Change, Edit, Sheet, SheetDocument, SheetId, formula};

/// The number of writer changes that a replica remembers. Older writes count as those of another user.
const TURNS_MAX: usize = 4_096;

/// A write of more cells adds no records, or it could exceed the size limit of an edit.
const RECORDED_CELLS_MAX: usize = 100_000;

/// The number of concurrent deletions or rewrites of one target that are examined.
const CONCURRENT_MAX: usize = 16;

/// The number of replaced values whose authors are remembered for undo.
const REPLACED_MAX: usize = 4_096;

/// The meaning of a local write.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum WriteKind {
    /// A new value. Undo and restoring a version can also write into deleted cells, which is no conflict.
    #[default]
    Entry,
    /// A value that undo brings back.
    Undo,
    /// A new value that the user expects to see even if its cell is deleted.
    IntoDeleted,
    /// A formula that means the same as before.
    Rewrite,
}

/// What a transaction has changed in one sheet.
#[derive(Debug)]
pub(crate) struct Written {
    pub(crate) sheet: SheetId,
    pub(crate) targets: Vec<Target>,
    /// True after a sort, which can move the cells beside it into deleted rows.
    pub(crate) is_sorted: bool,
}

/// The conflicts of a replica, and the user who is editing it.
#[derive(Debug, Default)]
pub(crate) struct Tracker {
    /// Unresolved records whose values are not visible. False for a formula that is only anchored differently
    /// from the current one. It becomes a conflict if their ranges drift apart.
    lost: BTreeMap<RecordKey, bool>,
    pub(super) writer: String,
    seen: Option<Seen>,
    pub(crate) kind: WriteKind,
    /// The last value that this replica replaced in each target, with its author.
    replaced: BTreeMap<(SheetId, Target), (Any, String)>,
    /// The user who wrote this replica's batches after each time.
    turns: BTreeMap<u64, (AuthorId, String)>,
}

impl Tracker {
    pub(super) fn open(&self) -> impl Iterator<Item = &RecordKey> {
        self.lost.iter().filter_map(|(record, is_open)| is_open.then_some(record))
    }

    pub(super) fn is_open(&self, record: &RecordKey) -> bool {
        self.lost.get(record) == Some(&true)
    }

    fn has_seen(&self, batch: BatchId) -> bool {
        self.seen.as_ref().is_none_or(|seen| seen.includes(batch))
    }

    fn begin_turn(&mut self, time: u64, author: AuthorId) {
        let user = (author, self.writer.clone());
        if self.turns.values().next_back() != Some(&user) {
            self.turns.insert(time, user);
        }
        if self.turns.len() > TURNS_MAX {
            self.turns.pop_first();
        }
    }

    /// Returns true if the current writer wrote the local batch with this time.
    fn is_own(&self, time: u64) -> bool {
        self.turns.range(..time).next_back().map(|(_, user)| user) == self.turns.values().next_back()
    }
}

impl SheetDocument {
    /// Sets the name under which the following edits are recorded. If they replace or delete a value that is
    /// newer than `seen`, it becomes a conflict. `None` means that the user sees the current document.
    pub fn set_writer(&mut self, name: &str, seen: Option<Seen>) {
        (self.tracker.writer, self.tracker.seen) = (name.to_owned(), seen);
    }

    /// Returns the token of a user who sees the current document.
    pub fn seen(&self) -> Seen {
        self.records.seen()
    }

    pub(crate) fn write_as<T>(&mut self, kind: WriteKind, write: impl FnOnce(&mut SheetDocument) -> T) -> T {
        let outer = std::mem::replace(&mut self.tracker.kind, kind);
        let result = write(self);
        self.tracker.kind = outer;
        result
    }

    /// Makes an unseen value the writer's own, because they have entered the same. A browser does that when
    /// it repeats a command after a reconnect.
    pub(crate) fn adopt(&mut self, edit: &mut Edit, sheet: SheetId, cell: Target) -> Result<(), Broken> {
        if self.records.of(&sheet, &cell).any(|(record, _)| !self.tracker.has_seen(record.batch)) {
            edit.updates.extend(self.record(&[Written { sheet, targets: vec![cell], is_sorted: false }])?);
            edit.changes.extend(self.follow()?);
        }
        Ok(())
    }

    /// Records the writes of a local transaction. Returns the update, if there is one.
    pub(crate) fn record(&mut self, written: &[Written]) -> Result<Option<Vec<u8>>, Broken> {
        if written.iter().all(|written| written.targets.is_empty()) {
            return Ok(None);
        }
        let mut last =
            BatchId { time: self.records.time(self.document.client()), client: self.document.client() };
        self.tracker.begin_turn(last.time, self.undo_stacks.lock().author);
        let mut replaced = BTreeSet::new();
        let mut added = BTreeMap::<_, Vec<_>>::new();
        for written @ Written { sheet, .. } in written {
            for (target, value) in self.document.read(|txn| self.new_records(txn, written, &mut replaced))? {
                let author = self.author_of(sheet, &target, &value).to_owned();
                added.entry((sheet, author)).or_default().push((target, value));
            }
        }
        if self.tracker.replaced.len() + replaced.len() > REPLACED_MAX {
            self.tracker.replaced.clear();
        }
        self.tracker.replaced.extend(replaced.iter().take(REPLACED_MAX).filter_map(|record| {
            let old = (self.records.value(record)?.clone(), self.records.author(record.batch).to_owned());
            Some(((record.sheet.clone(), record.target.clone()), old))
        }));
        let ((), update) = self.without_undo(|SheetDocument { document, records, .. }| {
            document.edit(|txn| {
                records.remove(txn, &replaced);
                for ((sheet, author), added) in &added {
                    records.add(txn, &mut last, (sheet, author), added);
                }
            })
        })?;
        Ok(update)
    }

    /// Returns the records for local writes, and adds those that they supersede to `replaced`.
    fn new_records(
        &self,
        txn: &impl ReadTxn,
        Written { sheet, targets, .. }: &Written,
        replaced: &mut BTreeSet<RecordKey>,
    ) -> Vec<(Target, Any)> {
        let (mut added, deleted) = (Vec::new(), self.knowingly_deleted(sheet, targets));
        let is_recorded = targets.len() <= RECORDED_CELLS_MAX;
        for target in targets {
            let value = target.read(txn, &self.sheets, sheet);
            let is_rewrite = self.tracker.kind == WriteKind::Rewrite && is_recorded && target.is_cell();
            let is_replaced = |(record, old): &(&RecordKey, &Any)| match Cell::from_value(old) {
                None => true,
                Some(_) if is_rewrite || self.records.is_being_resolved(record) => false,
                Some(_) => **old == value || self.may_discard(record),
            };
            let (old, rivals): (Vec<_>, Vec<_>) = self.records.of(sheet, target).partition(is_replaced);
            replaced.extend(old.into_iter().map(|(record, _)| record.clone()));
            let record = match value {
                Any::Null if !target.is_cell() => continue,
                // An empty cell's record names its author in a conflict, and lets the history tell a small
                // edit from a large one.
                Any::Null if rivals.is_empty() && targets.len() > SMALL_EDIT_CELLS => continue,
                _ if !target.is_cell() => {
                    let batches = BatchId::list(deleted.get(target).into_iter().flatten().copied());
                    let beside = self.cells_beside(sheet, target).into_iter().map(Any::from).collect();
                    Any::Array([batches, Any::Array(beside)].into())
                }
                formula if is_rewrite => {
                    let visible = rivals.iter().filter(|(record, _)| !self.tracker.is_open(record));
                    Any::Array([formula, BatchId::list(visible.map(|(record, _)| record.batch))].into())
                }
                _ if !is_recorded && rivals.is_empty() => continue,
                // This is a rival for concurrent values, but cannot be lost itself.
                value
                    if self.tracker.kind != WriteKind::IntoDeleted
                        && !self.deletions_over(sheet, target).is_empty() =>
                {
                    Any::Array([value, BatchId::list(std::iter::empty())].into())
                }
                value => value,
            };
            added.push((target.clone(), record));
        }
        added
    }

    /// Returns, for each deletion among `targets`, the batches whose values the writer may discard.
    fn knowingly_deleted(&self, sheet: &SheetId, targets: &[Target]) -> BTreeMap<Target, BTreeSet<BatchId>> {
        let mut deleted = BTreeMap::<_, BTreeSet<_>>::new();
        for cell in BTreeSet::from_iter(self.cells_under(sheet, targets)) {
            for deletion in self.deletions_over(sheet, &cell) {
                let known = self.records.of(sheet, &cell).filter(|(record, _)| self.may_discard(record));
                deleted.entry(deletion).or_default().extend(known.map(|(record, _)| record.batch));
            }
        }
        deleted
    }

    /// Returns true if the writer entered a record's value, or has seen it in its cell.
    fn may_discard(&self, record: &RecordKey) -> bool {
        let (tracker, batch) = (&self.tracker, record.batch);
        let is_own = || batch.client == self.document.client() && tracker.is_own(batch.time);
        // A conflict stays until it is resolved, unless its author goes on typing into the deleted cell.
        let is_corrected = || {
            tracker.kind == WriteKind::IntoDeleted
                && is_own()
                && !self.deletions_over(&record.sheet, &record.target).is_empty()
        };
        // Undo must be able to reopen a conflict.
        !self.records.is_being_resolved(record)
            && if tracker.is_open(record) { is_corrected() } else { tracker.has_seen(batch) || is_own() }
    }

    /// Returns the author of a new record. Undo brings back the work of whoever wrote there before.
    fn author_of(&self, sheet: &SheetId, target: &Target, value: &Any) -> &str {
        if self.tracker.kind != WriteKind::Undo || *value == Any::Null {
            return &self.tracker.writer;
        }
        match self.tracker.replaced.get(&(sheet.clone(), target.clone())) {
            Some((old, author)) if old == value || !target.is_cell() => author,
            _ if target.is_cell() => "",
            _ => &self.tracker.writer,
        }
    }

    /// Updates the conflicts after a transaction, and adds [`Change::Conflicts`] if their list may differ.
    pub(crate) fn update_conflicts(
        &mut self,
        written: Vec<Written>,
        changes: &mut Vec<Change>,
    ) -> Result<(), Broken> {
        let mut stale = BTreeMap::<SheetId, Vec<Target>>::new();
        for (sheet, target) in self.document.read(|txn| self.records.refresh(txn))? {
            stale.entry(sheet).or_default().push(target);
        }
        for Written { sheet, mut targets, is_sorted } in written {
            if is_sorted {
                let from_rows = self.records.targets_from(&sheet, Target::Row("".into()));
                targets.extend(from_rows.take_while(|target| matches!(target, Target::Row(_))).cloned());
            }
            stale.entry(sheet).or_default().extend(targets);
        }
        if changes.iter().any(Change::moves_cells) {
            for RecordKey { sheet, target, .. } in self.tracker.lost.keys() {
                stale.entry(sheet.clone()).or_default().push(target.clone());
            }
        }
        // Values are listed in the number format of their cells.
        let mut has_changed =
            !self.tracker.lost.is_empty() && changes.iter().any(|it| matches!(it, Change::Styles(..)));
        // The records of a large edit arrive after its cells, and views must then renew their `Seen`.
        has_changed |= changes.is_empty() && stale.values().any(|targets| !targets.is_empty());
        for (sheet, mut cells) in stale {
            cells.extend(self.cells_under(&sheet, &cells));
            cells.retain(Target::is_cell);
            cells.sort();
            cells.dedup();
            let lost: Vec<_> = self
                .document
                .read(|txn| cells.iter().flat_map(|cell| self.lost_in(txn, &sheet, cell)).collect())?;
            let before = self.tracker.lost.len();
            self.tracker.lost.retain(|it, _| it.sheet != sheet || cells.binary_search(&it.target).is_err());
            has_changed |= self.tracker.lost.len() < before || !lost.is_empty();
            self.tracker.lost.extend(lost);
        }
        changes.extend(has_changed.then_some(Change::Conflicts));
        Ok(())
    }

    /// Returns the entries of [`Tracker::lost`] for one cell.
    fn lost_in(&self, txn: &impl ReadTxn, sheet: &SheetId, cell: &Target) -> Vec<(RecordKey, bool)> {
        let (records, deletions) = (self.records.of(sheet, cell), self.deletions_over(sheet, cell));
        let current = Cell::from_value(&cell.read(txn, &self.sheets, sheet));
        // Other Yjs clients write cells without records. Their overwrites count as deliberate.
        let is_contested = current.is_none() || records.clone().nth(1).is_some();
        let shown = |stored: &str| formula::show(stored, &self.workbook, Some(sheet));
        let rewrites = records.clone().filter_map(|(_, value)| as_rewrite(value)).take(CONCURRENT_MAX);
        let rewrites: Vec<_> = rewrites.filter(|(formula, _)| Cell::from_value(formula) == current).collect();
        let lost = records.filter_map(|(record, value)| {
            let is_open = match (&Cell::from_value(value)?, &current) {
                _ if deletions.iter().any(|deletion| self.deleted_unseen(deletion, record)) => true,
                (value, current) if !is_contested || Some(value) == current.as_ref() => return None,
                _ if rewrites.iter().any(|(_, originals)| record.batch.is_in(originals)) => return None,
                (Cell::Formula(value), Some(Cell::Formula(current))) => shown(value) != shown(current),
                _ => true,
            };
            (!self.records.resolved.contains_key(txn, &record.to_string())).then(|| (record.clone(), is_open))
        });
        lost.collect()
    }

    /// Returns true if none of the users who made a deletion had seen a record.
    fn deleted_unseen(&self, deletion: &Target, record: &RecordKey) -> bool {
        let Target::Cell(key) = &record.target else { return false };
        let (row, column) = key.split_at(key.find(':').unwrap_or(0));
        let lists = |value: &Any| {
            let Any::Array(parts) = value else { return false };
            let [batches, Any::Array(beside)] = &parts[..] else { return false };
            // A concurrent sort can bring another cell into the row than the one that the user saw there.
            let was_there = match beside.iter().filter_map(as_text).find(|seen| seen.ends_with(column)) {
                Some(seen) => *seen == **key,
                None => !matches!(deletion, Target::Row(deleted) if **deleted != *row),
            };
            was_there && record.batch.is_in(batches)
        };
        let mut deletions = self.records.of(&record.sheet, deletion).take(CONCURRENT_MAX).peekable();
        deletions.peek().is_some() && !deletions.any(|(_, value)| lists(value))
    }

    /// Returns true if a new value in this cell would become a conflict with a deletion.
    pub(crate) fn has_recorded_deletion(&self, sheet: &SheetId, cell: &Target) -> bool {
        self.deletions_over(sheet, cell)
            .iter()
            .any(|deletion| self.records.of(sheet, deletion).next().is_some())
    }

    /// Returns the deleted sheet, or the deleted row and column, that contain a cell.
    pub(super) fn deletions_over(&self, sheet: &str, cell: &Target) -> Vec<Target> {
        let Some((sheet, key)) = self.locate(sheet, cell) else {
            return Vec::from_iter(self.workbook.sheet(sheet).is_none().then_some(Target::Sheet));
        };
        let (rows, cols) = (sheet.rows(), sheet.cols());
        let row = rows.attributes(key.row).deleted.then(|| Target::Row(rows.id(key.row).into()));
        let column = cols.attributes(key.col).deleted.then(|| Target::Column(cols.id(key.col).into()));
        row.into_iter().chain(column).collect()
    }

    /// Returns at least all recorded cells that the deletions among `targets` can hide.
    fn cells_under(&self, id: &SheetId, targets: &[Target]) -> Vec<Target> {
        if targets.iter().any(|target| matches!(target, Target::Sheet | Target::Column(_))) {
            return self.records.targets_from(id, Target::Cell("".into())).cloned().collect();
        }
        let mut cells = Vec::new();
        for target in targets {
            let Target::Row(row) = target else { continue };
            let prefix = format!("{row}:");
            let following = self.records.targets_from(id, Target::Cell(prefix.as_str().into()));
            cells.extend(
                following
                    .take_while(|it| matches!(it, Target::Cell(key) if key.starts_with(&prefix)))
                    .cloned(),
            );
            cells.extend(self.cells_beside(id, target).into_iter().map(|key| Target::Cell(key.into())));
        }
        cells
    }

    /// Returns the keys of a row's cells that are stored under other rows, because they lie beside a sort.
    fn cells_beside(&self, sheet: &str, row: &Target) -> Vec<String> {
        let (Some(rows), Target::Row(row)) = (self.workbook.sheet(sheet).map(Sheet::rows), row) else {
            return Vec::new();
        };
        let key = |column: &String| {
            let stored = rows.id(rows.arrangement().stored_row(rows.line(row)?, column));
            (*stored != **row).then(|| format!("{stored}:{column}"))
        };
        rows.arrangement().columns.keys().filter_map(key).collect()
    }

    pub(super) fn locate(&self, sheet: &str, cell: &Target) -> Option<(&Sheet, CellKey)> {
        let Target::Cell(key) = cell else { return None };
        let (sheet, (row, col)) = (self.workbook.sheet(sheet)?, key.split_once(':')?);
        let row = sheet.rows().arrangement().shown_row(sheet.rows().line(row)?, col);
        Some((sheet, CellKey { row, col: sheet.cols().line(col)? }))
    }
}
