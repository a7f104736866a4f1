//! Tracks the versions of a text document that API clients have read. Submitted text is merged as a diff
//! against the most similar version. The versions are stored in the cluster, because the read and the write
//! may reach different services.

use std::collections::VecDeque;

use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use rustidocs_runtime::task;
use rustidocs_runtime::time::now_ms;
use serde::{Deserialize, Serialize};
use shared::names::DocumentId;
use shared::resp::Value;

use super::Problem;
use crate::room::save::changes::{KEPT, SnapshotDiff};

/// Maximum number and total size of the stored diffs between versions that clients have read.
const CHANGES_MAX: usize = 64;
const CHANGES_BYTES_MAX: usize = 1024 * 1024;

/// Maximum attempts to record a state. An attempt fails if another service writes concurrently.
const TRIES: usize = 4;

/// The value of `doc:{ID}:seen`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct ReadMarks {
    /// The text most recently read or written by an API client.
    pub(super) text: Option<String>,
    /// Reverse diffs starting from `text`, newest first.
    pub(super) changes: VecDeque<SnapshotDiff>,
}

/// The text that an API client observed in one call.
#[derive(Debug, Clone)]
pub(super) struct ReadMark {
    pub(super) read: String,
    /// The replacement text that the client wrote, and the corresponding diff.
    pub(super) written: Option<(String, SnapshotDiff)>,
}

impl ReadMarks {
    pub(super) async fn read(client: &Client, id: &DocumentId) -> Result<ReadMarks, ClientError> {
        Ok(ReadMarks::from_value(&client.call(Command::new("GET").key(id.last_read_key())).await?))
    }

    /// Stores a [`ReadMark`] in the cluster. Failures are only logged, so that reads still work while the
    /// cluster rejects writes. After a failure, a later `PUT` replaces the current text.
    pub(super) async fn record(client: &Client, id: &DocumentId, mark: Option<ReadMark>) {
        if let Some(mark) = mark
            && let Err(problem) = ReadMarks::store(client, id, mark).await
        {
            tracing::warn!(document = %id, %problem, "failed to record which version an API client has read");
        }
    }

    async fn store(client: &Client, id: &DocumentId, mark: ReadMark) -> Result<(), Problem> {
        let (key, kept) = (id.last_read_key(), KEPT.as_millis().to_string());
        for _ in 0..TRIES {
            let get = Command::new("GET").key(&key);
            let (old, mark) = (client.call(get.clone()).await?, mark.clone());
            let add = move || {
                (serde_json::to_vec(&ReadMarks::from_value(&old).with_mark(mark)).unwrap_or_default(), old)
            };
            let (new, old) = task::spawn_blocking(add).await.map_err(Problem::corrupt)?;
            if old.as_bytes() == Some(&new) {
                return Ok(client
                    .call(Command::new("PEXPIRE").key(&key).arg(&kept).idempotent())
                    .await
                    .map(drop)?);
            }
            let set = Command::new("SET").key(&key).arg(new).arg("PX").arg(&kept);
            if let WatchOutcome::Done(_) = client
                .watched_transaction(&[&key], vec![get], |now| (now == [old]).then(|| vec![set]))
                .await?
            {
                return Ok(());
            }
        }
        Err(Problem::busy("too many concurrent reads of this document"))
    }

    fn from_value(value: &Value) -> ReadMarks {
        value.as_bytes().and_then(|json| serde_json::from_slice(json).ok()).unwrap_or_default()
    }

    fn with_mark(mut self, ReadMark { read, written }: ReadMark) -> ReadMarks {
        let typed = self.text.as_ref().map(|before| SnapshotDiff::from_typing(before, &read, now_ms()));
        let (text, set) = written.map_or((read, None), |(text, change)| (text, Some(change)));
        typed
            .into_iter()
            .chain(set)
            .filter(|it| !it.hunks.is_empty())
            .for_each(|it| self.changes.push_front(it));
        let mut bytes = 0;
        let fits = |change: &&SnapshotDiff| {
            bytes += change.hunks.iter().map(|hunk| size_of_val(hunk) + hunk.deleted.len()).sum::<usize>();
            bytes <= CHANGES_BYTES_MAX
        };
        self.changes.truncate(self.changes.iter().take(CHANGES_MAX).take_while(fits).count());
        ReadMarks { text: Some(text), ..self }
    }
}
