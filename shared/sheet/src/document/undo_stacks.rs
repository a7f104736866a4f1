//! The steps that each author of a replica can undo and redo (`docs/decisions/undo-in-sheets.md`).
//!
//! Almost all of a sheet is entries of shared maps. A step has the old values of the entries that it wrote.
//! Each of these entries has a version, which a write from another replica removes. Undo writes an old value
//! only if the entry still has the version that the step left. The order of the rows or columns of a sheet
//! counts as one entry.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;

use foldhash::fast::RandomState;
use parking_lot::Mutex;
use rustidocs_document::guard::LOCAL;
use rustidocs_document::undo::{Direction, ListUndoEntry};
use shared::limits::{UNDO_ENTRIES_MAX, UNDO_STEPS_MAX};
use yrs::types::{EntryChange, Event, PathSegment};
use yrs::{Any, DeepObservable, MapRef, Out, TransactionMut};

use crate::grid::dimension::{Axis, DimensionKey};
use crate::grid::move_log::{MOVE, Move};
use crate::grid::sort_log::SORT;
use crate::workbook::SheetId;
use crate::{SHEETS, key};

/// A person who edits through a replica.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AuthorId(pub u64);

/// A shared map: the name of a root, and the keys that lead from there to the map.
pub(crate) type Path = Vec<Arc<str>>;

/// A state of an entry. It is known only to this replica.
type Version = u32;

/// The steps of all authors. One of them makes the edits now.
#[derive(Default)]
pub(crate) struct UndoStacks {
    pub(crate) author: AuthorId,
    /// True while local edits belong to no step.
    pub(crate) is_paused: bool,
    /// True while several edits make one step.
    pub(crate) is_joining: bool,
    stacks: BTreeMap<(AuthorId, Direction), Stack>,
    /// Versions of the entries that were last written through this replica.
    versions: BTreeMap<Path, HashMap<Arc<str>, Version, RandomState>>,
    /// The step that is being made.
    open: UndoEntry,
    /// The version that it leaves. The one below stands for what others had written.
    version: Version,
}

#[derive(Default)]
struct Stack {
    steps: VecDeque<UndoEntry>,
    /// Sum of their lengths.
    entries: usize,
}

/// The way back from one action.
#[derive(Default)]
pub(crate) struct UndoEntry {
    pub(crate) writes: BTreeMap<Path, Vec<Write>>,
    /// True if the action added lines or a sheet. Its undo marks them as deleted.
    pub(crate) adds: bool,
    /// True if the action moved cells or lines. To take back a part of that would lose or mix up content.
    pub(crate) moves: bool,
    pub(crate) reordering: Option<Reordering>,
    /// The sheet of a sort, and its slots if there are cells beside them.
    pub(crate) sort: Option<(SheetId, Vec<DimensionKey>)>,
}

/// The way back for one entry of a map.
pub(crate) struct Write {
    pub(crate) key: Arc<str>,
    /// `None` removes the entry.
    pub(crate) value: Option<Any>,
    /// The version that the entry must have.
    from: Version,
    /// The version that it gets.
    to: Version,
}

/// The way back from a new order of lines.
pub(crate) struct Reordering {
    pub(crate) sheet: SheetId,
    pub(crate) axis: Axis,
    /// The move, and its key in the log.
    pub(crate) moved: Move,
    pub(crate) key: String,
    pub(crate) step: ListUndoEntry,
}

impl UndoStacks {
    /// Makes the stacks. They follow all maps in these roots.
    pub(crate) fn observe<'m>(
        roots: impl Iterator<Item = (&'static str, &'m MapRef)>,
    ) -> Arc<Mutex<UndoStacks>> {
        let undo_stacks: Arc<Mutex<UndoStacks>> = Arc::default();
        for (name, root) in roots {
            let undo_stacks = undo_stacks.clone();
            root.observe_deep("history", move |txn, events| {
                let mut undo_stacks = undo_stacks.lock();
                events.iter().for_each(|event| undo_stacks.note(name, txn, event));
            });
        }
        undo_stacks
    }

    /// Ends the open step, so that the next edit starts a new one.
    pub(crate) fn end_step(&mut self) {
        let step = std::mem::take(&mut self.open);
        if !step.is_empty() {
            self.stacks.remove(&(self.author, Direction::Redo));
            self.push(Direction::Undo, step);
        }
        self.version = self.version.wrapping_add(2);
    }

    /// Returns true if an author has a step in this direction.
    pub(crate) fn can(&self, author: AuthorId, direction: Direction) -> bool {
        if author == self.author && !self.open.is_empty() {
            return direction == Direction::Undo;
        }
        self.stacks.get(&(author, direction)).is_some_and(|stack| !stack.steps.is_empty())
    }

    /// Forgets the steps of an author.
    pub(crate) fn forget(&mut self, author: AuthorId) {
        self.end_step();
        self.stacks.retain(|(other, _), _| *other != author);
        if self.stacks.is_empty() {
            self.versions.clear();
        }
    }

    /// Records that the open step has added lines or a sheet. `keys` are the flags that delete them.
    pub(crate) fn added(&mut self, path: Path, keys: impl Iterator<Item = Arc<str>>) {
        self.open.adds = true;
        self.record(path, keys.map(|key| (key, Some(Any::Bool(true)))));
    }

    /// Records that the open step has moved cells.
    pub(crate) fn moved(&mut self) {
        self.open.moves = true;
    }

    /// Records that the open step has changed the order of lines.
    pub(crate) fn reordered(&mut self, reordering: Reordering) {
        self.moved();
        self.record(order_path(&reordering.sheet, reordering.axis), [("".into(), None)].into_iter());
        self.open.reordering = Some(reordering);
    }

    /// Records that the open step has sorted rows.
    pub(crate) fn sorted(&mut self, sheet: &str, slots: Vec<DimensionKey>) {
        self.moved();
        self.record(order_path(sheet, Axis::Row), [("".into(), None)].into_iter());
        self.open.sort = Some((sheet.into(), slots));
    }

    /// Ends the open step as two steps. The later one has the writes whose keys pass a test.
    pub(crate) fn split_step(&mut self, is_later: impl Fn(&str) -> bool) {
        let mut later = UndoEntry::default();
        for (path, writes) in &mut self.open.writes {
            later.writes.insert(path.clone(), writes.extract_if(.., |write| is_later(&write.key)).collect());
        }
        self.end_step();
        self.open = later;
        self.end_step();
    }

    /// Takes the next step of the current author, without the entries that others have written since. The
    /// flag is true if there were none of these.
    pub(crate) fn pop(&mut self, direction: Direction) -> Option<(UndoEntry, bool)> {
        self.end_step();
        let stack = self.stacks.get_mut(&(self.author, direction))?;
        let mut step = stack.steps.pop_back()?;
        let len = step.len();
        stack.entries -= len;
        for (path, writes) in &mut step.writes {
            let versions = self.versions.get(path);
            writes.retain(|write| versions.and_then(|of| of.get(&write.key)) == Some(&write.from));
            // They came in the order of a hash map.
            writes.sort_unstable_by(|one, other| one.key.cmp(&other.key));
        }
        let is_whole = step.len() == len;
        Some((step, is_whole))
    }

    /// Records that a step was carried out. It has the replaced values now, and so is the way back.
    pub(crate) fn went(&mut self, direction: Direction, mut step: UndoEntry) {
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

    fn note(&mut self, root: &str, txn: &TransactionMut<'_>, event: &Event) {
        let key = |segment| if let PathSegment::Key(key) = segment { Some(key) } else { None };
        let path = std::iter::once(Some(root.into())).chain(event.path().into_iter().map(key));
        let Some(path) = path.collect::<Option<Path>>() else { return };
        let is_local = self.is_paused || txn.origin() == Some(&LOCAL.into());
        // Entries leave an array only when their lines move.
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
                // A new sheet stays in its map: see `added`.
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
        // Another program may replace a whole map.
        for (key, change) in changes {
            if let EntryChange::Updated(Out::YMap(_), _) | EntryChange::Removed(Out::YMap(_)) = change {
                self.versions.retain(|of, _| !of.starts_with(&path) || of.get(path.len()) != Some(key));
            }
        }
    }

    fn record(&mut self, path: Path, old: impl Iterator<Item = (Arc<str>, Option<Any>)>) {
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
            // Of several writes in one step, the first one has the old value.
            if to != self.version {
                writes.push(Write { key, value, from: self.version, to });
            }
        }
    }
}

impl UndoEntry {
    /// Returns the number of its entries.
    pub(crate) fn len(&self) -> usize {
        self.writes.values().map(Vec::len).sum()
    }

    fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

fn order_path(sheet: &str, axis: Axis) -> Path {
    [SHEETS, sheet, if axis == Axis::Row { key::ROWS } else { key::COLS }].map(Into::into).to_vec()
}
