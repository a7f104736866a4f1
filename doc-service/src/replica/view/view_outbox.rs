//! The next message for one browser. There is at most one. While it waits, changes gather in the state of the
//! [client](super::client).

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::runtime::outbox::CloseReason;

/// Handle of the place for the next message. Clones share it.
#[derive(Debug, Clone)]
pub struct ViewOutbox {
    shared: Arc<Shared>,
    /// Wakes the sheet when the place is free again.
    taken: Arc<Notify>,
}

#[derive(Debug, Default)]
struct Shared {
    next: Mutex<Next>,
    changed: Notify,
}

/// Next work for the writer of a browser.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Next {
    /// Nothing to do.
    #[default]
    Nothing,
    /// Send this message.
    Update(String),
    /// Send the reason and close the connection.
    Close(CloseReason),
}

impl ViewOutbox {
    /// Makes a free place. `taken` is notified whenever its message was taken.
    pub fn new(taken: Arc<Notify>) -> ViewOutbox {
        ViewOutbox { shared: Arc::default(), taken }
    }

    /// Returns true if the next message may be made.
    pub fn is_free(&self) -> bool {
        *self.shared.next.lock() == Next::Nothing
    }

    /// Puts a message into the free place.
    pub fn show(&self, view_update: String) {
        let mut next = self.shared.next.lock();
        if *next == Next::Nothing {
            *next = Next::Update(view_update);
        }
        drop(next);
        self.shared.changed.notify_one();
    }

    /// Tells the writer to close the connection. The first reason stays.
    pub fn close(&self, reason: CloseReason) {
        let mut next = self.shared.next.lock();
        if !matches!(*next, Next::Close(_)) {
            *next = Next::Close(reason);
        }
        drop(next);
        self.shared.changed.notify_one();
    }

    /// Waits for the next message or the end. It is cancel safe. Only one task at a time may wait.
    pub async fn next(&self) -> Next {
        loop {
            let next = {
                let mut next = self.shared.next.lock();
                if let Next::Update(_) = *next { std::mem::take(&mut *next) } else { next.clone() }
            };
            if next != Next::Nothing {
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
    async fn one_message_waits_and_a_reason_to_close_replaces_it() {
        let view_outbox = ViewOutbox::new(Arc::default());
        assert!(view_outbox.is_free());
        view_outbox.show("a".into());
        assert!(!view_outbox.is_free());
        assert_eq!(view_outbox.next().await, Next::Update("a".into()));
        assert!(view_outbox.is_free());
        view_outbox.show("b".into());
        view_outbox.close(CloseReason::Deleted);
        view_outbox.close(CloseReason::Idle);
        assert_eq!(view_outbox.next().await, Next::Close(CloseReason::Deleted));
        assert_eq!(view_outbox.next().await, Next::Close(CloseReason::Deleted));
    }
}
