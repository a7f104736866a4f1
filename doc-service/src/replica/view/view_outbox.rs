//! A single-message outbox for one web client. While a message is pending, changes accumulate in the
//! [client](super::client) state.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::runtime::outbox::CloseReason;

/// Handle to the message slot. Clones share it.
#[derive(Debug, Clone)]
pub struct ViewOutbox {
    shared: Arc<Shared>,
    /// Wakes the spreadsheet task when the slot is free again.
    taken: Arc<Notify>,
}

#[derive(Debug, Default)]
struct Shared {
    next: Mutex<Option<ViewWriterAction>>,
    changed: Notify,
}

/// The next action for a web client's writer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ViewWriterAction {
    /// Send this message.
    Update(String),
    /// Send the reason and close the connection.
    Close(CloseReason),
}

impl ViewOutbox {
    /// Creates an empty slot. `taken` is notified whenever its message is taken.
    pub fn new(taken: Arc<Notify>) -> ViewOutbox {
        ViewOutbox { shared: Arc::default(), taken }
    }

    /// Returns true if the slot can take another message.
    pub fn is_free(&self) -> bool {
        self.shared.next.lock().is_none()
    }

    /// Puts a message into the empty slot.
    pub fn put(&self, view_update: String) {
        self.shared.next.lock().get_or_insert(ViewWriterAction::Update(view_update));
        self.shared.changed.notify_one();
    }

    /// Signals the writer to close the connection. The first reason wins.
    pub fn close(&self, reason: CloseReason) {
        let mut next = self.shared.next.lock();
        next.take_if(|it| matches!(it, ViewWriterAction::Update(_)));
        next.get_or_insert(ViewWriterAction::Close(reason));
        self.shared.changed.notify_one();
    }

    /// Waits for the next message or close. Cancel safe. Only one task can wait at a time.
    pub async fn next(&self) -> ViewWriterAction {
        loop {
            let next = {
                let mut next = self.shared.next.lock();
                next.take_if(|it| matches!(it, ViewWriterAction::Update(_))).or_else(|| next.clone())
            };
            if let Some(next) = next {
                self.taken.notify_one();
                return next;
            }
            self.shared.changed.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn close_reason_replaces_pending_message() {
        let view_outbox = ViewOutbox::new(Arc::default());
        assert!(view_outbox.is_free());
        view_outbox.put("a".into());
        assert!(!view_outbox.is_free());
        assert_eq!(view_outbox.next().await, ViewWriterAction::Update("a".into()));
        assert!(view_outbox.is_free());
        view_outbox.put("b".into());
        view_outbox.close(CloseReason::Deleted);
        view_outbox.close(CloseReason::Idle);
        assert_eq!(view_outbox.next().await, ViewWriterAction::Close(CloseReason::Deleted));
        assert_eq!(view_outbox.next().await, ViewWriterAction::Close(CloseReason::Deleted));
    }
}
