//! Undo and redo in lists, by the merge engine: the letters of a text, and the order of lines in a sheet. The
//! edits of others stay.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use shared::limits::UNDO_STEPS_MAX;
use yrs::branch::Branch;
use yrs::undo::{Options, StackItem, UndoManager};

use super::guard::{Broken, Document, LOCAL};

/// Edits with a shorter pause between them are one step of undo, milliseconds (Yjs `captureTimeout`).
const STEP_MS: u64 = 500;

/// Origin of an edit that corrects the previous one. Undo tracks it, and observers see it.
pub(crate) const AMENDMENT: &str = "amendment";

const OBSERVER: &str = "undo";

/// The undo and redo stacks of one list.
pub struct Undo {
    manager: UndoManager<()>,
    /// Time for the undo manager, milliseconds. It never goes back.
    now_ms: Arc<AtomicU64>,
}

/// One step of undo or redo, with the ids of the edits that it has inserted and deleted.
pub struct ListUndoEntry(StackItem<()>);

/// Direction of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    /// Back to an earlier state.
    Undo,
    /// Forward again.
    Redo,
}

impl Direction {
    /// The direction that takes back a step in this one.
    pub fn opposite(self) -> Direction {
        if self == Direction::Undo { Direction::Redo } else { Direction::Undo }
    }
}

impl Undo {
    /// Undo of the local edits of a list. It may start with steps that an earlier one has made.
    pub fn new(
        document: &Document,
        scope: &impl AsRef<Branch>,
        steps: impl IntoIterator<Item = ListUndoEntry>,
    ) -> Undo {
        // Starts at 1, because 0 means "never" for the manager.
        let now_ms = Arc::new(AtomicU64::new(1));
        let clock = now_ms.clone();
        let mut manager = UndoManager::with_options(Options {
            capture_timeout_millis: STEP_MS,
            tracked_origins: [LOCAL.into(), AMENDMENT.into()].into(),
            init_undo_stack: steps.into_iter().map(|step| step.0).collect(),
            timestamp: Arc::new(move || clock.load(Ordering::Relaxed)),
            ..Options::default()
        });
        manager.expand_scope(document.doc(), scope);
        Undo { manager, now_ms }
    }

    /// Sets the time before an edit.
    pub(crate) fn tick(&self, now_ms: u64) {
        self.now_ms.fetch_max(now_ms.max(1), Ordering::Relaxed);
    }

    /// Ends the current step, so that the next edit starts a new one. With too many steps, the older half is
    /// forgotten.
    pub(crate) fn end_step(&mut self, document: &Document, scope: &impl AsRef<Branch>) {
        let steps = self.manager.undo_stack();
        if steps.len() >= UNDO_STEPS_MAX {
            // The manager can only forget all steps. That lets the engine free what they have deleted.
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

    /// Returns true if the next step in this direction had inserted something.
    pub(crate) fn has_insertions(&self, direction: Direction) -> bool {
        self.stack(direction).last().is_some_and(|step| !step.insertions().diff(step.deletions()).is_empty())
    }

    /// Returns true if there is a step in this direction.
    pub(crate) fn can(&self, direction: Direction) -> bool {
        !self.stack(direction).is_empty()
    }

    /// Undoes or redoes one step. Returns the update to publish if something changed.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the merge engine fails or panics, or a transaction on the document is still open.
    pub fn go(&mut self, direction: Direction, document: &mut Document) -> Result<Option<Vec<u8>>, Broken> {
        let updates: Arc<Mutex<Vec<Vec<u8>>>> = Arc::default();
        let sink = updates.clone();
        let before = document.state_vector();
        let observed = document
            .doc()
            .observe_update_v1(OBSERVER, move |_, event| sink.lock().push(event.update.clone()));
        observed.map_err(|_| Broken)?;
        let manager = &mut self.manager;
        let went = catch_unwind(AssertUnwindSafe(|| match direction {
            Direction::Undo => manager.undo_blocking(),
            Direction::Redo => manager.redo_blocking(),
        }));
        if went.is_err() || document.doc().unobserve_update_v1(OBSERVER).is_err() {
            self.abandon();
            return Err(Broken);
        }
        let updates = std::mem::take(&mut *updates.lock());
        let updates: Vec<_> =
            updates.into_iter().map(|update| document.note(update)).collect::<Result<_, _>>()?;
        Ok(match updates.len() {
            0 => None,
            1 => updates.into_iter().next(),
            _ => Some(document.encode_since(&before)?),
        })
    }

    /// Gives up the manager of a broken document without dropping it. Dropping would wait for the document's
    /// lock.
    pub fn abandon(&mut self) {
        std::mem::forget(std::mem::replace(&mut self.manager, UndoManager::new()));
    }
}
