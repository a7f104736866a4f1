//! Edits on their way from a page to the session. While the session is busy, they wait here in order.

use std::cell::{Cell, RefCell};

use bytes::Bytes;

use super::{DocumentHandle, SendError};

/// Most waiting updates before they are merged.
const HELD_MAX: usize = 256;

/// The queue of a page's edits.
#[derive(Debug)]
pub struct Outgoing {
    handle: DocumentHandle,
    held: RefCell<Vec<Bytes>>,
    ended: Cell<bool>,
    is_batching: Cell<bool>,
}

impl Outgoing {
    /// An empty queue for this document.
    pub fn new(handle: DocumentHandle) -> Outgoing {
        Outgoing { handle, held: RefCell::default(), ended: Cell::new(false), is_batching: Cell::new(false) }
    }

    /// The handle of the document.
    pub fn handle(&self) -> &DocumentHandle {
        &self.handle
    }

    /// Hands over an edit now, or with a later [`Outgoing::retry`].
    pub fn push(&self, update: Bytes) {
        self.held.borrow_mut().push(update);
        let held = self.held.borrow().len();
        if held == 1 && !self.is_batching.get() || held > HELD_MAX {
            self.retry();
        }
    }

    /// Hands over everything that `edit` pushes as one update.
    pub fn batch(&self, edit: impl FnOnce()) {
        self.is_batching.set(true);
        edit();
        self.is_batching.set(false);
        self.retry();
    }

    /// Hands over the edits that wait. Several edits are merged into one update.
    pub fn retry(&self) {
        let mut held = self.held.borrow_mut();
        if held.len() > 1
            && let Ok(merged) = yrs::merge_updates_v1(held.iter().map(|update| &update[..]))
        {
            *held = vec![merged.into()];
        }
        let mut sent = 0;
        for update in held.iter() {
            match self.handle.edit(update.clone()) {
                Ok(()) => sent += 1,
                Err(error) => {
                    self.ended.set(error == SendError::Ended);
                    break;
                }
            }
        }
        held.drain(..sent);
    }

    /// Returns true if the session has ended and takes no more edits. Then the page must close.
    pub fn has_ended(&self) -> bool {
        self.ended.get()
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_document::Kind;

    use super::*;
    use crate::session::testing::handle;

    #[test]
    fn edits_that_nobody_takes_any_more_are_not_taken_for_delivered() {
        let (handle, mut sent) = handle(Kind::Text, 1);
        let outgoing = Outgoing::new(handle);
        outgoing.push(Bytes::from_static(b"heard"));
        assert_eq!((sent.take().0.len(), outgoing.has_ended()), (1, false));
        drop(sent);
        outgoing.push(Bytes::from_static(b"unheard"));
        assert!(outgoing.has_ended());
    }
}
