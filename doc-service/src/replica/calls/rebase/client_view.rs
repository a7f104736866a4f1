//! Tracks which offsets a WebSocket client can use without naming a base.
//!
//! The client is known to have its stream's starting revision, and its own edits. The service cannot
//! tell which of the later events it has applied. An offset is only unambiguous if nobody else has changed
//! the text before it.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// The state after each recent edit of one client, by the edit's number. A batch can be computed more than
/// once, so each edit keeps its own state until it is answered.
type States = Arc<Mutex<BTreeMap<u64, ViewState>>>;

/// The state that one client is known to have.
#[derive(Debug)]
pub struct ClientView {
    states: States,
    edits: u64,
}

/// The position of one edit in its client's view.
#[derive(Debug, Clone)]
pub struct ViewedEdit {
    states: States,
    number: u64,
    /// True if the edit specifies which revision the client has.
    names_revision: bool,
}

/// A revision, and the offset up to which the client is known to have its text.
#[derive(Debug, Clone, Copy)]
pub(in crate::replica::calls) struct ViewState {
    pub(in crate::replica::calls) revision: u64,
    pub(in crate::replica::calls) common_prefix: usize,
}

impl ClientView {
    /// Creates the view of a client that has this revision.
    pub fn new(revision: u64) -> ClientView {
        let start = ViewState { revision, common_prefix: usize::MAX };
        ClientView { states: Arc::new(Mutex::new(BTreeMap::from([(0, start)]))), edits: 0 }
    }

    /// Registers the client's next edit. `names_revision` is true if it has a `base` or an `if_match`.
    pub fn next_edit(&mut self, names_revision: bool) -> ViewedEdit {
        self.edits += 1;
        ViewedEdit { states: self.states.clone(), number: self.edits, names_revision }
    }
}

impl ViewedEdit {
    /// Returns the state after the client's earlier edits, unless this edit does not depend on it.
    pub(in crate::replica::calls) fn before(&self) -> Option<ViewState> {
        if self.names_revision {
            return None;
        }
        self.states.lock().range(..self.number).next_back().map(|(_, state)| *state)
    }

    /// Records the state after this edit, and forgets what an earlier attempt has computed from here on.
    pub(in crate::replica::calls) fn record(&self, revision: u64, common_prefix: usize) {
        let mut states = self.states.lock();
        states.split_off(&self.number);
        states.insert(self.number, ViewState { revision, common_prefix });
    }

    /// Frees the states that are no longer needed once this edit is answered.
    pub fn finish(self, is_applied: bool) {
        let mut states = self.states.lock();
        if !is_applied {
            states.remove(&self.number);
        } else if states.contains_key(&self.number) {
            *states = states.split_off(&self.number);
        }
    }
}
