//! Per-author undo and redo stacks for a replica (`docs/decisions/undo-in-sheets.md`).
//!
//! A sheet consists almost entirely of shared map entries. An undo step stores the old values of the entries
//! it wrote. Each of these entries has a version, which is cleared by a remote write. Undo restores an old
//! value only if the entry still has the version that the step assigned. A sheet's row or column order counts
//! as one entry.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;

use foldhash::fast::RandomState;
use parking_lot::Mutex;
use rustidocs_document::guard::LOCAL;
use rustidocs_document::undo::{Direction, ListUndoEntry};
use shared::limits::{UNDO_ENTRIES_MAX, UNDO_STEPS_MAX};
use yrs::types::{EntryChange, Event, PathSegment};
use yrs::{Any, DeepObservable, MapRef, Out, TransactionMut};

use crate::conflict::Step;
use crate::edit::ReturningCells;
use crate::grid::dimension::{Axis, DimensionKey};
use crate::grid::move_log::{MOVE, Move};
use crate::grid::sort_log::SORT;
use crate::workbook::SheetId;
use crate::{SHEETS, key};

/// Identifies a user editing through a replica.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AuthorId(pub u64);

/// Path to a shared map: a root name followed by nested keys.
pub(crate) type MapPath = Vec<Arc<str>>;

/// An entry's version, local to this replica.
type Version = u32;

/// The undo stacks for all authors. One author is active at a time.
#[derive(Default)]
pub(crate) struct UndoStacks {
    pub(crate) author: AuthorId,
    /// True while local edits are not being recorded.
    pub(crate) is_paused: bool,
    /// True while edits are grouped into one step.
    pub(crate) is_joining: bool,
    /// True while ranges are being extended to a list's new records.
    pub(crate) is_growing: bool,
    stacks: BTreeMap<(AuthorId, Direction), Stack>,
    /// Versions of the entries that were last written through this replica.
    versions: BTreeMap<MapPath, HashMap<Arc<str>, Version, RandomState>>,
    /// The step being recorded.
    open: UndoEntry,
    /// The version assigned by the step being recorded. The preceding version represents remote writes.
    version: Version,
}

#[derive(Default)]
struct Stack {
    steps: VecDeque<UndoEntry>,
    /// Total number of entries across all steps.
    entries: usize,
}

/// The inverse of one action.
#[derive(Default)]
pub(crate) struct UndoEntry {
    pub(crate) writes: BTreeMap<MapPath, Vec<UndoWrite>>,
    /// True if the action added rows, columns or a sheet. Undo marks them as deleted.
    pub(crate) adds: bool,
    /// The checksum of the initial content of the sheet that the action added. It is 0 for a blank sheet.
    pub(crate) checksum: u64,
    /// True if the action moved cells, rows or columns. A partial undo would lose or scramble content.
    pub(crate) moves: bool,
    pub(crate) reordering: Option<Reordering>,
    /// The way back for the cells that the action cut and pasted.
    pub(crate) cut: Option<ReturningCells>,
    /// What the action did, for the action log.
    pub(crate) steps: Vec<Step>,
    /// The sheet that was sorted, plus the affected slots if there are cells next to the sorted range.
    pub(crate) sort: Option<(SheetId, Vec<DimensionKey>)>,
}

/// The inverse of a write to one map entry.
pub(crate) struct UndoWrite {
    pub(crate) key: Arc<str>,
    /// The value to write, or `None` to remove the entry.
    pub(crate) value: Option<Any>,
    /// The entry's expected version.
    from: Version,
    /// The entry's version after the write.
    to: Version,
    /// True if the write extended a range to a list's new records.
    is_growth: bool,
}

/// The inverse of a row or column reordering.
pub(crate) struct Reordering {
    pub(crate) sheet: SheetId,
    pub(crate) axis: Axis,
    /// The move, along with its key in the move log.
    pub(crate) moved: Move,
    pub(crate) key: String,
    pub(crate) step: ListUndoEntry,
}

impl UndoStacks {
    /// Creates the undo stacks and starts observing all maps under the given roots.
    pub(crate) fn observe<'m>(
        roots: impl Iterator<Item = (&'static str, &'m MapRef)>,
    ) -> Arc<Mutex<UndoStacks>> {
        let undo_stacks: Arc<Mutex<UndoStacks>> = Arc::default();
        for (name, root) in roots {
            let undo_stacks = undo_stacks.clone();
            root.observe_deep("history", move |txn, events| {
                let mut undo_stacks = undo_stacks.lock();
                events.iter().for_each(|event| undo_stacks.record_event(name, txn, event));
            });
        }
        undo_stacks
    }

    /// Ends the current undo step, so that the next edit starts a new one.
    pub(crate) fn end_step(&mut self) {
        let step = std::mem::take(&mut self.open);
        if !step.is_empty() {
            self.stacks.remove(&(self.author, Direction::Redo));
            self.push(Direction::Undo, step);
        }
        self.version = self.version.wrapping_add(2);
    }

    /// Returns true if the author has a step to undo or redo, depending on the direction.
    pub(crate) fn has_step(&self, author: AuthorId, direction: Direction) -> bool {
        if author == self.author && !self.open.is_empty() {
            return direction == Direction::Undo;
        }
        self.stacks.get(&(author, direction)).is_some_and(|stack| !stack.steps.is_empty())
    }

    /// Discards an author's undo and redo history.
    pub(crate) fn remove_author(&mut self, author: AuthorId) {
        self.end_step();
        self.stacks.retain(|(other, _), _| *other != author);
        if self.stacks.is_empty() {
            self.versions.clear();
        }
    }

    /// Records that the current undo step added rows, columns or a sheet. `keys` are the keys of their
    /// deletion flags.
    pub(crate) fn record_addition(&mut self, path: MapPath, keys: impl Iterator<Item = Arc<str>>) {
        self.open.adds = true;
        self.record(path, keys.map(|key| (key, Some(Any::Bool(true)))));
    }

    /// Records that the current undo step added a sheet with content. It cannot be partially undone.
    pub(crate) fn record_copy(&mut self, checksum: u64) {
        (self.open.moves, self.open.checksum) = (true, checksum);
    }

    /// Records what the author's latest undo step did. That step may have ended already.
    pub(crate) fn record_steps(&mut self, steps: &[Step]) {
        let ended = self.stacks.get_mut(&(self.author, Direction::Undo)).and_then(|it| it.steps.back_mut());
        if let Some(latest) = if self.open.is_empty() { ended } else { Some(&mut self.open) } {
            latest.steps = steps.to_vec();
        }
    }

    /// Records that the current undo step moved cells.
    pub(crate) fn record_move(&mut self) {
        self.open.moves = true;
    }

    /// Records that the current undo step cut and pasted cells.
    pub(crate) fn record_cut(&mut self, cut: ReturningCells) {
        self.record_move();
        self.open.cut = Some(cut);
    }

    /// Records that the current undo step reordered rows or columns.
    pub(crate) fn record_reordering(&mut self, reordering: Reordering) {
        self.record_move();
        self.record(order_path(&reordering.sheet, reordering.axis), [("".into(), None)].into_iter());
        self.open.reordering = Some(reordering);
    }

    /// Records that the current undo step sorted rows.
    pub(crate) fn record_sort(&mut self, sheet: &str, slots: Vec<DimensionKey>) {
        self.record_move();
        self.record(order_path(sheet, Axis::Row), [("".into(), None)].into_iter());
        self.open.sort = Some((sheet.into(), slots));
    }

    /// Splits the current undo step in two and ends it. The writes that extended ranges go into the second
    /// step.
    pub(crate) fn split_off_growth(&mut self) {
        let mut later = UndoEntry { steps: self.open.steps.clone(), ..UndoEntry::default() };
        for (path, writes) in &mut self.open.writes {
            later.writes.insert(path.clone(), writes.extract_if(.., |write| write.is_growth).collect());
        }
        self.end_step();
        self.open = later;
        self.end_step();
    }

    /// Keeps undo from restoring an entry, as if another user had overwritten it.
    pub(crate) fn mark_as_overwritten(&mut self, path: &MapPath, key: &str) {
        if let Some(versions) = self.versions.get_mut(path) {
            versions.remove(key);
        }
    }

    /// Pops the current author's next step, omitting entries that other users have since overwritten. The
    /// returned flag is true if no entries were omitted.
    pub(crate) fn pop(&mut self, direction: Direction) -> Option<(UndoEntry, bool)> {
        self.end_step();
        let stack = self.stacks.get_mut(&(self.author, direction))?;
        let mut step = stack.steps.pop_back()?;
        stack.entries -= step.len();
        let len = step.content_len();
        for (path, writes) in &mut step.writes {
            let versions = self.versions.get(path);
            writes.retain(|write| versions.and_then(|of| of.get(&write.key)) == Some(&write.from));
            // Sort the writes, since they were collected in hash map order.
            writes.sort_unstable_by(|one, other| one.key.cmp(&other.key));
        }
        let is_whole = step.content_len() == len;
        // An operation stays in effect if other users have overwritten all of its writes.
        if step.content_len() == 0 {
            step.writes.clear();
        }
        Some((step, is_whole))
    }

    /// Records a step that has just been applied. The step now holds the values it replaced, so applying it
    /// again reverses the change.
    pub(crate) fn push_inverse(&mut self, direction: Direction, mut step: UndoEntry) {
        for (path, writes) in &mut step.writes {
            let versions = self.versions.entry(path.clone()).or_default();
            for write in writes {
                versions.insert(write.key.clone(), write.to);
                std::mem::swap(&mut write.from, &mut write.to);
            }
        }
        if !step.is_empty() {
            self.push(direction.opposite(), step);
        }
    }

    fn push(&mut self, direction: Direction, step: UndoEntry) {
        let stack = self.stacks.entry((self.author, direction)).or_default();
        stack.entries += step.len();
        while (stack.steps.len() >= UNDO_STEPS_MAX || stack.entries > UNDO_ENTRIES_MAX)
            && let Some(oldest) = stack.steps.pop_front()
        {
            stack.entries -= oldest.len();
        }
        stack.steps.push_back(step);
    }

    fn record_event(&mut self, root: &str, txn: &TransactionMut<'_>, event: &Event) {
        let key = |segment| if let PathSegment::Key(key) = segment { Some(key) } else { None };
        let path = std::iter::once(Some(root.into())).chain(event.path().into_iter().map(key));
        let Some(path) = path.collect::<Option<MapPath>>() else { return };
        let is_local = self.is_paused || txn.origin() == Some(&LOCAL.into());
        // Array entries are removed only when their rows or columns move.
        if let Event::Array(event) = event
            && !is_local
            && self.versions.contains_key(&path)
            && !event.removes(txn).is_empty()
        {
            self.versions.remove(&path);
        }
        let Event::Map(event) = event else { return };
        let changes = event.keys(txn);
        if is_local {
            let old = changes.iter().filter_map(|(key, change)| match change {
                // Undo does not remove a new sheet from the map; see `record_addition`.
                EntryChange::Inserted(Out::YMap(_)) => None,
                EntryChange::Updated(Out::Any(old), _) | EntryChange::Removed(Out::Any(old)) => {
                    Some((key.clone(), Some(old.clone())))
                }
                _ => Some((key.clone(), None)),
            });
            return self.record(path, old);
        }
        if let Some(versions) = self.versions.get_mut(&path) {
            changes.keys().for_each(|key| _ = versions.remove(key));
        }
        if let [_, sheet, part] = &path[..]
            && changes.keys().any(|key| key.ends_with(SORT) || key.ends_with(MOVE))
        {
            let axis = if **part == *key::ROW_ATTRIBUTES { Axis::Row } else { Axis::Col };
            self.versions.remove(&order_path(sheet, axis));
        }
        // Another client may replace an entire map.
        for (key, change) in changes {
            if let EntryChange::Updated(Out::YMap(_), _) | EntryChange::Removed(Out::YMap(_)) = change {
                self.versions.retain(|of, _| !of.starts_with(&path) || of.get(path.len()) != Some(key));
            }
        }
    }

    fn record(&mut self, path: MapPath, old: impl Iterator<Item = (Arc<str>, Option<Any>)>) {
        if self.is_paused {
            return;
        }
        let versions = self.versions.entry(path.clone()).or_default();
        let writes = self.open.writes.entry(path).or_default();
        let count = old.size_hint().1.unwrap_or(0);
        writes.reserve_exact(count);
        versions.reserve(count.saturating_sub(versions.len()));
        for (key, value) in old {
            let to = versions.insert(key.clone(), self.version).unwrap_or(self.version.wrapping_sub(1));
            // If a step writes an entry repeatedly, the first write has the old value.
            if to != self.version {
                writes.push(UndoWrite { key, value, from: self.version, to, is_growth: self.is_growing });
            }
        }
    }
}

impl UndoEntry {
    /// Returns the number of entries.
    pub(crate) fn len(&self) -> usize {
        self.writes.values().map(Vec::len).sum()
    }

    /// Returns the number of entries outside the operation log, whose entries anyone may evict.
    fn content_len(&self) -> usize {
        self.writes.values().flatten().filter(|write| !write.key.starts_with(crate::rebase::KEY)).count()
    }

    fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

fn order_path(sheet: &str, axis: Axis) -> MapPath {
    [SHEETS, sheet, axis.order_key()].map(Into::into).to_vec()
}
