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
//! - `recent`: buffers the latest events so that subscribers can resume. `users`: who joins and leaves.
//! - `queries`: answers requests for the content, the users or missed events.

pub mod event;
pub(super) mod feed;
mod queries;
mod recent;
pub(super) mod snapshot;
pub(super) mod users;

use bytes::Bytes;

use crate::runtime::outbox::{CloseReason, Outbox, OutboxFrame, WriterAction};

/// One client's event stream. Dropping it unsubscribes.
#[derive(Debug)]
pub struct EventFollower {
    pub(super) outbox: Outbox,
    /// The starting point of the stream.
    pub start: StreamStart,
}

/// The beginning of an event stream.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct StreamStart {
    /// The revision that the stream resumes after, or else that of its first event.
    pub revision: u64,
    /// False if the first event is the full content.
    pub is_resumed: bool,
}

impl EventFollower {
    /// Waits for events, each a single-line JSON object. Cancel safe.
    ///
    /// # Errors
    ///
    /// Fails if the stream has ended. The error contains the reason.
    pub async fn next(&self) -> Result<Vec<Bytes>, CloseReason> {
        let json = |frame| if let OutboxFrame::Message(json) = frame { Some(json) } else { None };
        match self.outbox.wait().await {
            WriterAction::Frames(frames) => Ok(frames.into_iter().filter_map(json).collect()),
            WriterAction::Close(reason) => Err(reason),
        }
    }

    /// Queues a message for this subscriber only, after the pending events.
    pub fn notify(&self, json: Bytes) {
        self.outbox.push(&[json]);
    }
}

impl Drop for EventFollower {
    fn drop(&mut self) {
        self.outbox.close(CloseReason::GoingAway);
    }
}
