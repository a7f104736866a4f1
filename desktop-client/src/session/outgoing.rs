//! Outbound edits from a page to the session, queued here in order while the session is busy.

use std::cell::{Cell, RefCell};

use bytes::Bytes;

use super::{DocumentHandle, SendError};

/// Maximum number of queued updates before they are merged.
const HELD_MAX: usize = 256;

/// A page's edit queue.
#[derive(Debug)]
pub struct OutgoingEdits {
    handle: DocumentHandle,
    held: RefCell<Vec<Bytes>>,
    ended: Cell<bool>,
    is_batching: Cell<bool>,
}

impl OutgoingEdits {
    /// An empty queue for this document.
    pub fn new(handle: DocumentHandle) -> OutgoingEdits {
        OutgoingEdits {
            handle,
            held: RefCell::default(),
            ended: Cell::new(false),
            is_batching: Cell::new(false),
        }
    }

    /// The document handle.
    pub fn handle(&self) -> &DocumentHandle {
        &self.handle
    }

    /// Submits an edit. If the session is busy, the edit is queued until [`OutgoingEdits::retry`] is called.
    pub fn push(&self, update: Bytes) {
        self.held.borrow_mut().push(update);
        let held = self.held.borrow().len();
        if held == 1 && !self.is_batching.get() || held > HELD_MAX {
            self.retry();
        }
    }

    /// Runs `edit` and submits all the edits that it pushes as a single update.
    pub fn batch(&self, edit: impl FnOnce()) {
        self.is_batching.set(true);
        edit();
        self.is_batching.set(false);
        self.retry();
    }

    /// Submits the queued edits, merged into one update.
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

    /// Returns true if the session has exited and accepts no more edits. The page must then close.
    pub fn is_session_closed(&self) -> bool {
        self.ended.get()
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_document::DocumentKind;

    use super::*;
    use crate::session::testing::handle;

    #[test]
    fn closed_session_does_not_report_edits_as_delivered() {
        let (handle, mut sent) = handle(DocumentKind::Text, 1);
        let outgoing = OutgoingEdits::new(handle);
        outgoing.push(Bytes::from_static(b"heard"));
        assert_eq!((sent.take().0.len(), outgoing.is_session_closed()), (1, false));
        drop(sent);
        outgoing.push(Bytes::from_static(b"unheard"));
        assert!(outgoing.is_session_closed());
    }
}
