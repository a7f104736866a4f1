//! Builds the commands that archive log entries when a save trims them.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::client::document::{LogEntry, LogId};
use shared::limits::{HISTORY_BATCH_BYTES, HISTORY_REPLAY_BYTES, HISTORY_WAITING_BYTES_MAX};
use shared::names::DocumentId;

use super::HistoryStore;
use super::part::{self, HistoryPart};

/// The `doc:{ID}:meta` field holding the history's [`HistoryProgress`].
pub const PROGRESS_FIELD: &str = "history";

/// The end of a document's history. Serialized as three space-separated fields.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct HistoryProgress {
    /// The last log entry included in the history.
    end: LogId,
    /// Number of bytes archived since an upload was last requested.
    batch_bytes: usize,
    /// Size of the edits archived since the last full state in the history, in bytes.
    replay_bytes: usize,
}

/// The log entries that a save compacts into a new state.
#[derive(Debug, Default)]
pub struct TrimmedLog {
    /// The position of the old state.
    pub from: LogId,
    /// The history's progress up to `from`, or `None` if the history is incomplete, for example because it
    /// has only just started.
    pub progress: Option<HistoryProgress>,
    /// The old state, if there is one and the history needs it.
    pub old_state: Option<Bytes>,
    /// The log entries after the old state.
    pub entries: Vec<LogEntry>,
    /// True if the new state may contain unlogged edits.
    pub has_unlogged: bool,
}

impl HistoryProgress {
    /// Returns the last log entry that the field says was added to the history.
    pub fn end(field: &str) -> Option<LogId> {
        field.split(' ').next()?.parse().ok()
    }

    /// Parses the field. Returns `None` unless the history ends at this position.
    pub fn read(field: Option<&str>, position: LogId) -> Option<HistoryProgress> {
        let mut words = field?.split(' ');
        let (end, batch_bytes, replay_bytes) =
            (words.next()?.parse().ok()?, words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        (end == position).then_some(HistoryProgress { end, batch_bytes, replay_bytes })
    }
}

impl HistoryStore {
    /// Returns the archive commands to add to the transaction that writes a state at `to`, and whether an
    /// upload is due afterward.
    pub fn archive_commands(
        &self,
        id: &DocumentId,
        trimmed: &TrimmedLog,
        to: LogId,
        state: &Bytes,
    ) -> (Vec<Command>, bool) {
        let edits = part::encode(&trimmed.entries);
        let HistoryProgress { mut batch_bytes, mut replay_bytes, .. } = trimmed.progress.unwrap_or_default();
        replay_bytes += edits.len();
        let mut parts = vec![(HistoryPart::Edits { from: trimmed.from, to }, &edits)];
        parts.extend(trimmed.old_state.iter().map(|old| (HistoryPart::State(trimmed.from), old)));
        if trimmed.has_unlogged || replay_bytes > HISTORY_REPLAY_BYTES.max(state.len()) {
            parts.push((HistoryPart::State(to), state));
            replay_bytes = 0;
        }
        let bytes: usize = parts.iter().map(|(_, bytes)| bytes.len()).sum();
        if !self.store.is_unavailable() {
            self.waiting_bytes.store(0, Ordering::Relaxed);
        } else if self.waiting_bytes.fetch_add(bytes, Ordering::Relaxed) > HISTORY_WAITING_BYTES_MAX {
            // Progress is not advanced, so the history resumes with a full state.
            tracing::error!(
                document = %id,
                "the history upload backlog is full; omitting edits from the history"
            );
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

/// Builds the command that adds the entries after `from`, up to `to`, to the history while they stay in the
/// log. They are archived again when they are trimmed, so the history's progress does not change.
pub fn copy_command(id: &DocumentId, from: LogId, to: LogId, entries: &[LogEntry]) -> Command {
    let name = HistoryPart::Edits { from, to }.to_string();
    Command::new("HSET").key(id.history_key()).arg(name).arg(part::encode(entries))
}
