//! Mutable access to a collection, and the steps that reverse its changes.

use std::ops::Deref;

use super::UndoLog;
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::value::Collection;

/// Estimated size of a step, in bytes, excluding the data that it has copied.
const STEP_BYTES: usize = 64;

type Step = Box<dyn FnOnce(&mut KeyEntry) + Send + Sync>;

/// The steps that reverse the edits to one value, oldest first.
#[derive(Default)]
pub(super) struct Steps {
    steps: Vec<Step>,
    bytes: usize,
}

impl Steps {
    /// Adds a step that holds `bytes` bytes of copied data.
    pub(super) fn push(&mut self, bytes: usize, step: impl FnOnce(&mut KeyEntry) + Send + Sync + 'static) {
        self.bytes += STEP_BYTES + bytes;
        self.steps.push(Box::new(step));
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn apply(self, entry: &mut KeyEntry) {
        self.steps.into_iter().rev().for_each(|step| step(entry));
    }
}

/// Mutable access to a collection. It dereferences only to a shared reference, so a command cannot make a
/// change that has no undo step. Each mutating method behaves like the collection's method of the same name.
pub struct Edit<'e, C> {
    pub(in crate::keyspace) value: &'e mut C,
    steps: Option<&'e mut Steps>,
}

impl<'e, C: Collection> Edit<'e, C> {
    /// Borrows an entry's collection, recording changes in `undo` if there is one. Returns `None` if the
    /// entry has a different type.
    #[inline]
    pub fn of(entry: &'e mut KeyEntry, undo: Option<&'e mut UndoLog>) -> Option<Edit<'e, C>> {
        entry.as_object().and_then(C::of)?;
        let steps = undo.and_then(|undo| undo.steps(entry));
        Edit::with_steps(entry, steps)
    }

    /// Like [`Edit::of`], for a caller that already has the entry's steps.
    #[inline]
    pub(super) fn with_steps(entry: &'e mut KeyEntry, steps: Option<&'e mut Steps>) -> Option<Edit<'e, C>> {
        Some(Edit { value: collection(entry)?, steps })
    }

    /// Borrows a collection that is not in the keyspace yet.
    pub fn detached(value: &'e mut C) -> Edit<'e, C> {
        Edit { value, steps: None }
    }

    /// Records how to reverse the next change, if necessary. `prepare` returns the number of bytes that it
    /// copied, and the step.
    #[inline]
    pub(in crate::keyspace) fn save<F>(&mut self, prepare: impl FnOnce(&C) -> (usize, F))
    where
        F: FnOnce(&mut C) + Send + Sync + 'static,
    {
        if let Some(steps) = &mut self.steps {
            let (bytes, step) = prepare(self.value);
            steps.push(bytes, move |entry| collection(entry).map_or((), step));
        }
    }

    /// Returns true if changes are being recorded.
    pub(super) fn is_recording(&self) -> bool {
        self.steps.is_some()
    }
}

fn collection<C: Collection>(entry: &mut KeyEntry) -> Option<&mut C> {
    entry.as_object_mut().and_then(C::of_mut)
}

impl<C> Deref for Edit<'_, C> {
    type Target = C;

    fn deref(&self) -> &C {
        self.value
    }
}
