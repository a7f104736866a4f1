//! The *sync status* messages of y-sweet's client.
//!
//! The client sends its local version after every edit, and as a heartbeat. It reports local changes until
//! the server echoes the latest version, so the room echoes a message once the edits sent before it are
//! saved.
//!
//! The message type is also that of [`Access`](shared::protocol::Message::Access). The two cannot be
//! confused: clients never send `Access`, and only receive it if they opt in.

use std::collections::VecDeque;

use bytes::Bytes;

/// The first byte of a sync status message.
const SYNC_STATUS: u8 = 102;

/// Maximum size of a sync status message, in bytes. It contains a single number.
pub const SYNC_STATUS_BYTES_MAX: usize = 32;

/// Maximum number of a client's messages that wait for an echo. Beyond that, a message replaces the last one.
const WAITING_MAX: usize = 256;

/// Returns true if a message from a client is a sync status.
pub fn is_sync_status(message: &[u8]) -> bool {
    message.first() == Some(&SYNC_STATUS)
}

/// A client's sync status messages that have not been echoed yet.
#[derive(Debug, Default)]
pub struct SyncStatusQueue {
    /// Each message, with the number of edits that the client had sent before it.
    waiting: VecDeque<(u64, Bytes)>,
}

impl SyncStatusQueue {
    /// Adds a message that follows this number of edits. Returns true if it only repeats a waiting message.
    pub fn push(&mut self, edits: u64, message: Bytes) -> bool {
        let is_repeat = self.waiting.back().is_some_and(|(last, _)| *last == edits);
        if is_repeat || self.waiting.len() >= WAITING_MAX {
            self.waiting.pop_back();
        }
        self.waiting.push_back((edits, message));
        is_repeat
    }

    /// Removes the messages that this number of saved edits confirms, and returns the latest one.
    pub fn take_confirmed(&mut self, saved_edits: u64) -> Option<Bytes> {
        let confirmed = self.waiting.partition_point(|(edits, _)| *edits <= saved_edits);
        self.waiting.drain(..confirmed).next_back().map(|(_, message)| message)
    }
}
