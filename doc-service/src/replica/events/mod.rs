//! The events of a document: first its content, then each change with its author (`docs/API.md`).
//!
//! The replica takes a snapshot after each edit. Each event is encoded once for all followers, and a follower
//! that reads too slowly is disconnected without affecting the others.
//!
//! # Layout
//!
//! - [`event`]: the events. `snapshot`: derives them. `feed`: sends them.
//! - `recent`: the latest events, for followers that resume.

pub mod event;
pub(super) mod feed;
mod recent;
pub(super) mod snapshot;

use bytes::Bytes;

use crate::runtime::outbox::{CloseReason, Frame, Outbox, Waiting};

/// The events for one client. Dropping it stops following.
#[derive(Debug)]
pub struct Follower(pub(super) Outbox);

impl Follower {
    /// Waits for events, each an object of JSON in one line. It is cancel safe.
    ///
    /// # Errors
    ///
    /// No more events will come, for this reason.
    pub async fn next(&self) -> Result<Vec<Bytes>, CloseReason> {
        let json = |frame| if let Frame::Message(json) = frame { Some(json) } else { None };
        match self.0.wait().await {
            Waiting::Frames(frames) => Ok(frames.into_iter().filter_map(json).collect()),
            Waiting::Close(reason) => Err(reason),
        }
    }

    /// Adds a message for this follower alone, behind the events so far.
    pub fn notify(&self, json: Bytes) {
        self.0.push(&[json]);
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        self.0.close(CloseReason::GoingAway);
    }
}
