//! Undo and redo for lists, such as a document's characters or a sheet's row and column order. It is
//! implemented by the merge engine and preserves remote edits.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use shared::limits::UNDO_STEPS_MAX;
use yrs::branch::Branch;
use yrs::undo::{Options, StackItem, UndoManager};
use yrs::{ClientID, ID, IdSet};

use super::guard::{Document, EnginePanic, LOCAL};
use super::update::parser::{BlockKind, Id};
use super::update::{Update, UpdateLimits};

/// Edits less than this many milliseconds apart form one undo step (Yjs `captureTimeout`).
const STEP_MS: u64 = 500;

/// Transaction origin for an edit that corrects the previous edit. These edits are tracked for undo and
/// reported to observers.
pub(crate) const AMENDMENT: &str = "amendment";

const OBSERVER: &str = "undo";

/// The undo and redo stacks of one list.
pub struct Undo {
    manager: UndoManager<()>,
    /// The undo manager's monotonic clock, in milliseconds.
    now_ms: Arc<AtomicU64>,
}

/// One undo or redo step, with the ids of the edits it inserted and deleted.
pub struct ListUndoEntry(StackItem<()>);

/// Direction of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    /// Back to an earlier state.
    Undo,
    /// Forward to a later state.
    Redo,
}

impl Direction {
    /// Returns the opposite direction.
    pub fn opposite(self) -> Direction {
        if self == Direction::Undo { Direction::Redo } else { Direction::Undo }
    }
}

impl Undo {
    /// Tracks local edits to a list for undo, optionally starting with steps from a previous instance.
    pub fn new(
        document: &Document,
        scope: &impl AsRef<Branch>,
        steps: impl IntoIterator<Item = ListUndoEntry>,
    ) -> Undo {
        Undo::with_stacks(document, scope, steps.into_iter().map(|step| step.0).collect(), Vec::new())
    }

    fn with_stacks(
        document: &Document,
        scope: &impl AsRef<Branch>,
        undo_stack: Vec<StackItem<()>>,
        redo_stack: Vec<StackItem<()>>,
    ) -> Undo {
        // Starts at 1, because the manager treats 0 as "never".
        let now_ms = Arc::new(AtomicU64::new(1));
        let clock = now_ms.clone();
        let mut manager = UndoManager::with_options(Options {
            capture_timeout_millis: STEP_MS,
            tracked_origins: [LOCAL.into(), AMENDMENT.into()].into(),
            init_undo_stack: undo_stack,
            init_redo_stack: redo_stack,
            timestamp: Arc::new(move || clock.load(Ordering::Relaxed)),
            ..Options::default()
        });
        manager.expand_scope(document.doc(), scope);
        Undo { manager, now_ms }
    }

    /// Sets the undo manager's clock. Call this before an edit.
    pub(crate) fn tick(&self, now_ms: u64) {
        self.now_ms.fetch_max(now_ms.max(1), Ordering::Relaxed);
    }

    /// Ends the current step, so the next edit starts a new one. If there are too many steps, the older half
    /// is dropped.
    pub(crate) fn end_step(&mut self, document: &Document, scope: &impl AsRef<Branch>) {
        let steps = self.manager.undo_stack();
        if steps.len() >= UNDO_STEPS_MAX {
            // The undo manager cannot drop individual steps, only clear all of them. Clearing lets the merge
            // engine free the content that those steps deleted.
            let (older, newer) = steps.split_at(UNDO_STEPS_MAX / 2);
            let of = |steps: &[StackItem<()>]| {
                Undo::new(document, scope, steps.iter().cloned().map(ListUndoEntry))
            };
            of(older).manager.clear_undo();
            *self = of(newer);
        }
        self.manager.reset();
    }

    /// Merges the last step into the one before it.
    pub(crate) fn merge_last(&mut self, document: &Document, scope: &impl AsRef<Branch>) {
        let mut steps = self.manager.undo_stack().to_vec();
        if let Some((last, previous)) = steps.pop().zip(steps.last_mut()) {
            previous.merge(last, |(), ()| {});
        }
        *self = Undo::new(document, scope, steps.into_iter().map(ListUndoEntry));
    }

    /// Returns the next step in this direction.
    pub fn next(&self, direction: Direction) -> Option<ListUndoEntry> {
        self.stack(direction).last().cloned().map(ListUndoEntry)
    }

    fn stack(&self, direction: Direction) -> &[StackItem<()>] {
        match direction {
            Direction::Undo => self.manager.undo_stack(),
            Direction::Redo => self.manager.redo_stack(),
        }
    }

    /// Returns true if the next step in this direction inserted anything.
    pub(crate) fn has_insertions(&self, direction: Direction) -> bool {
        self.stack(direction).last().is_some_and(|step| !step.insertions().diff(step.deletions()).is_empty())
    }

    /// Returns true if there is a step in this direction.
    pub(crate) fn has_step(&self, direction: Direction) -> bool {
        !self.stack(direction).is_empty()
    }

    /// Undoes or redoes one step. Returns the update to publish if something changed.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the merge engine fails or panics, or a transaction on the document is still
    /// open.
    pub fn apply_step(
        &mut self,
        direction: Direction,
        document: &mut Document,
    ) -> Result<Option<Vec<u8>>, EnginePanic> {
        let updates: Arc<Mutex<Vec<Vec<u8>>>> = Arc::default();
        let sink = updates.clone();
        let before = document.state_vector();
        let observed = document
            .doc()
            .observe_update_v1(OBSERVER, move |_, event| sink.lock().push(event.update.clone()));
        observed.map_err(|_| EnginePanic)?;
        let manager = &mut self.manager;
        let went = catch_unwind(AssertUnwindSafe(|| match direction {
            Direction::Undo => manager.undo_blocking(),
            Direction::Redo => manager.redo_blocking(),
        }));
        if went.is_err() || document.doc().unobserve_update_v1(OBSERVER).is_err() {
            self.leak();
            return Err(EnginePanic);
        }
        let updates = std::mem::take(&mut *updates.lock());
        let updates: Vec<_> = updates
            .into_iter()
            .map(|update| document.record_local_change(update))
            .collect::<Result<_, _>>()?;
        Ok(match updates.len() {
            0 => None,
            1 => updates.into_iter().next(),
            _ => Some(document.encode_since(&before)?),
        })
    }

    /// Makes the remaining steps refer to the content that the `update` of an undo or redo has restored.
    ///
    /// Restored content is a copy with new ids. To undo the original insertion, the undo manager looks up
    /// that copy, but would remove only its first part if it has been split since.
    pub(crate) fn follow_copies(&mut self, document: &Document, scope: &impl AsRef<Branch>, update: &[u8]) {
        let copies = Copies::in_update(update);
        if copies.originals.is_empty() {
            return;
        }
        let follow = |step: &StackItem<()>| {
            StackItem::new(
                document.doc().guid(),
                step.deletions().clone(),
                copies.substitute(step.insertions()),
            )
        };
        let undo_stack = self.manager.undo_stack().iter().map(follow).collect();
        let redo_stack = self.manager.redo_stack().iter().map(follow).collect();
        *self = Undo::with_stacks(document, scope, undo_stack, redo_stack);
    }

    /// Leaks the undo manager of a broken document, because dropping the manager would block on the
    /// document's lock.
    pub fn leak(&mut self) {
        std::mem::forget(std::mem::replace(&mut self.manager, UndoManager::new()));
    }
}

/// The content that one undo or redo has restored.
#[derive(Default)]
struct Copies {
    originals: IdSet,
    /// The first id and the length of each copy, by the first id of its original.
    blocks: BTreeMap<Id, (Id, u32)>,
}

impl Copies {
    fn in_update(update: &[u8]) -> Copies {
        let mut copies = Copies::default();
        for block in Update::parse(update, UpdateLimits::DOCUMENT).unwrap_or_default().blocks {
            // A copy is inserted directly before its original.
            if let BlockKind::Item { right_origin: Some(original), .. } = block.kind {
                copies.originals.insert(engine_id(original), block.len);
                copies.blocks.insert(original, (block.id, block.len));
            }
        }
        copies
    }

    /// Returns the set with each original replaced by its copy.
    fn substitute(&self, ids: &IdSet) -> IdSet {
        let mut substituted = ids.diff(&self.originals);
        for (client, ranges) in ids.intersect(&self.originals).iter() {
            let id = |clock| Id { client: client.get(), clock };
            for range in ranges.iter() {
                let earlier = self.blocks.range(id(0)..id(range.end)).rev();
                for (original, (copy, len)) in
                    earlier.take_while(|(first, (_, len))| first.clock + len > range.start)
                {
                    let start = range.start.max(original.clock);
                    let end = range.end.min(original.clock + len);
                    let clock = copy.clock + (start - original.clock);
                    substituted.insert(engine_id(Id { clock, ..*copy }), end - start);
                }
            }
        }
        substituted
    }
}

fn engine_id(id: Id) -> ID {
    ID::new(ClientID::new(id.client), id.clock)
}
