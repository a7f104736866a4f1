//! A document's event stream: the full content, followed by each change and its author
//! (`docs/building/http-api.md`).
//!
//! The replica takes a snapshot after each edit. Each event is encoded once for all subscribers, and a
//! subscriber that reads too slowly is disconnected without affecting the others.
//!
//! # Layout
//!
//! - [`event`]: the event types. `snapshot`: derives events from snapshots. `feed`: sends events to
//!   subscribers.
//! - `recent`: buffers the latest events so that subscribers can resume.

pub mod event;
pub(super) mod feed;
mod recent;
pub(super) mod snapshot;

use bytes::Bytes;

use crate::runtime::outbox::{CloseReason, Outbox, OutboxFrame, WriterAction};

/// One client's event stream. Dropping it unsubscribes.
#[derive(Debug)]
pub struct EventFollower(pub(super) Outbox);

impl EventFollower {
    /// Waits for events, each a single-line JSON object. Cancel safe.
    ///
    /// # Errors
    ///
    /// Fails if the stream has ended. The error contains the reason.
    pub async fn next(&self) -> Result<Vec<Bytes>, CloseReason> {
        let json = |frame| if let OutboxFrame::Message(json) = frame { Some(json) } else { None };
        match self.0.wait().await {
            WriterAction::Frames(frames) => Ok(frames.into_iter().filter_map(json).collect()),
            WriterAction::Close(reason) => Err(reason),
        }
    }

    /// Queues a message for this subscriber only, after the pending events.
    pub fn notify(&self, json: Bytes) {
        self.0.push(&[json]);
    }
}

impl Drop for EventFollower {
    fn drop(&mut self) {
        self.0.close(CloseReason::GoingAway);
    }
}
