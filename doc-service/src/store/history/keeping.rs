//! The commands with which a save keeps the entries that it trims from the log.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::client::document::{LogEntry, LogId};
use shared::limits::{HISTORY_BATCH_BYTES, HISTORY_REPLAY_BYTES, HISTORY_WAITING_BYTES_MAX};
use shared::names::DocumentId;

use super::History;
use super::part::{self, Part};

/// Field of `doc:{ID}:meta` with the [`Progress`] of the history.
pub const PROGRESS_FIELD: &str = "history";

/// The end of a document's history. As a text, it has its three fields with spaces between them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Progress {
    /// The history has all entries up to this one.
    end: LogId,
    /// Bytes since the last upload was asked for.
    batch_bytes: usize,
    /// Bytes of edits since the last state in the history.
    replay_bytes: usize,
}

/// The entries that a save replaces by a state.
#[derive(Debug, Default)]
pub struct Trimmed {
    /// The position of the old state.
    pub from: LogId,
    /// The history up to there. It is `None` if that is not complete, for example because it begins now.
    pub progress: Option<Progress>,
    /// The old state, if there is one and the history needs it.
    pub old_state: Option<Bytes>,
    /// The entries after it.
    pub entries: Vec<LogEntry>,
    /// True if the new state may have edits that were in no entry.
    pub has_unlogged: bool,
}

impl Progress {
    /// Reads the field. Returns `None` unless the history ends at this position.
    pub fn read(field: Option<&str>, position: LogId) -> Option<Progress> {
        let mut words = field?.split(' ');
        let (end, batch_bytes, replay_bytes) =
            (words.next()?.parse().ok()?, words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        (end == position).then_some(Progress { end, batch_bytes, replay_bytes })
    }
}

impl History {
    /// Returns the commands for the transaction that writes a state at `to`, and true if an upload is due
    /// after it.
    pub fn keep(&self, id: &DocumentId, trimmed: &Trimmed, to: LogId, state: &Bytes) -> (Vec<Command>, bool) {
        let edits = part::encode(&trimmed.entries);
        let Progress { mut batch_bytes, mut replay_bytes, .. } = trimmed.progress.unwrap_or_default();
        replay_bytes += edits.len();
        let mut parts = vec![(Part::Edits { from: trimmed.from, to }, &edits)];
        parts.extend(trimmed.old_state.iter().map(|old| (Part::State(trimmed.from), old)));
        if trimmed.has_unlogged || replay_bytes > HISTORY_REPLAY_BYTES.max(state.len()) {
            parts.push((Part::State(to), state));
            replay_bytes = 0;
        }
        let bytes: usize = parts.iter().map(|(_, bytes)| bytes.len()).sum();
        if !self.store.is_away() {
            self.waiting_bytes.store(0, Ordering::Relaxed);
        } else if self.waiting_bytes.fetch_add(bytes, Ordering::Relaxed) > HISTORY_WAITING_BYTES_MAX {
            // The progress stays behind, so the history goes on with a whole state.
            tracing::error!(document = %id, "too much history waits for the object store; edits are left out");
            return (Vec::new(), false);
        }
        batch_bytes += bytes;
        let is_due = batch_bytes >= HISTORY_BATCH_BYTES;
        let progress = format!("{to} {} {replay_bytes}", if is_due { 0 } else { batch_bytes });
        let add = Command::new("HSET").key(id.history_key());
        let add = parts.into_iter().fold(add, |add, (part, bytes)| add.arg(part.to_string()).arg(bytes));
        (vec![add, Command::new("HSET").key(id.meta_key()).arg(PROGRESS_FIELD).arg(progress)], is_due)
    }
}
