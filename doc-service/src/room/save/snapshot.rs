//! The readable snapshot `doc:{ID}`, and the keys that are written with it.
//!
//! The service recognizes its own snapshot by a digest (field `snapshot` of `doc:{ID}:meta`), written in the
//! same transaction. A value with a different digest is an external write.

use rustidocs_runtime::client::document::{DocumentClient, LogId, StoredState};
use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use sha1::{Digest, Sha1};
use shared::names::DocumentId;
use shared::resp::Value;

use super::snapshot_edits::SnapshotEdits;
use crate::store::catalog::{CatalogError, MetaLookup};
use crate::store::history::archive::{HistoryProgress, PROGRESS_FIELD};
use crate::store::memory;

/// The `doc:{ID}:meta` field holding the snapshot digest.
const DIGEST_FIELD: &str = "snapshot";

/// The `doc:{ID}:meta` field holding a text snapshot's [`SnapshotEdits`].
const SHOWS_FIELD: &str = "shows";

/// The `doc:{ID}:meta` field holding the last log id that the document list and webhooks know of.
const ANNOUNCED_FIELD: &str = "announced";

/// What a snapshot was taken from.
#[derive(Debug)]
pub enum SnapshotSource {
    /// A spreadsheet. Its snapshot is never a merge base, so its edits are not recorded.
    Sheet,
    /// The text of the state that is written in the same transaction, and that covers the log up to this id.
    State(LogId),
    /// The text that these edits produce.
    Edits(SnapshotEdits),
}

/// A point-in-time read of the keys that a save writes.
#[derive(Debug)]
pub struct StoredKeys {
    id: DocumentId,
    reads: Vec<Command>,
    /// The replies to `reads`: the metadata, the readable value, and the state header.
    values: [Value; 3],
}

impl StoredKeys {
    /// Reads the keys. The commands in `more` run in the same transaction, and their replies are also
    /// returned.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn read(
        client: &Client,
        id: &DocumentId,
        more: Vec<Command>,
    ) -> Result<(StoredKeys, Vec<Value>), ClientError> {
        let reads = vec![
            Command::new("HGETALL").key(id.meta_key()),
            Command::new("GET").key(id.snapshot_key()),
            DocumentClient::new(client, id).state_header_command(),
        ];
        let commands = reads.iter().cloned().chain(more).collect();
        let mut replies = client.transaction(id.snapshot_key(), commands).await?.into_iter();
        let values = [(); 3].map(|()| replies.next().unwrap_or(Value::Null));
        Ok((StoredKeys { id: id.clone(), reads, values }, replies.collect()))
    }

    /// Returns the metadata.
    pub fn metadata(&self) -> MetaLookup {
        MetaLookup::read(&self.id, self.values[0].clone())
    }

    /// Returns the reply to `GET doc:{ID}`, which is an error if the key is not a string.
    pub fn readable(&self) -> &Value {
        &self.values[1]
    }

    /// Returns the last log entry that the state covers, if there is a state.
    pub fn state_position(&self) -> Option<LogId> {
        StoredState::decode_header(self.values[2].as_bytes()?).ok()
    }

    /// Returns the end position of the history, or `None` if the history does not extend as far as the stored
    /// state.
    pub fn history_end(&self) -> Option<HistoryProgress> {
        HistoryProgress::read(
            self.values[0].field(PROGRESS_FIELD).and_then(Value::as_str),
            self.state_position()?,
        )
    }

    /// Returns the edits that the latest text snapshot contains.
    pub fn snapshot_edits(&self) -> SnapshotEdits {
        let recorded = self.values[0].field(SHOWS_FIELD).and_then(Value::as_str);
        recorded.and_then(SnapshotEdits::parse).unwrap_or_default()
    }

    /// Returns the last log entry that a save has announced.
    pub fn announced_position(&self) -> LogId {
        let noted = self.values[0].field(ANNOUNCED_FIELD).and_then(|id| id.as_str()?.parse().ok());
        noted.max(self.state_position()).unwrap_or(LogId::START)
    }

    /// Builds the command that sets [`Self::announced_position`].
    pub fn mark_announced(&self, position: LogId) -> Command {
        Command::new("HSET").key(self.id.meta_key()).arg(ANNOUNCED_FIELD).arg(position.to_string())
    }

    /// Returns true if another client wrote the readable key. A document without a digest may have been saved
    /// by an older version of the service, in which case the value is not an external write.
    ///
    /// # Errors
    ///
    /// Fails if the comparison thread panics.
    pub async fn has_external_write(&self) -> Result<bool, CatalogError> {
        match (self.readable(), self.values[0].field(DIGEST_FIELD)) {
            (Value::Null, _) => Ok(false),
            (Value::Error(_), _) => Ok(true),
            (readable, Some(digest)) => differs(readable.clone(), digest.clone()).await,
            (_, None) => Ok(self.state_position().is_none()),
        }
    }

    /// Returns true if the entries that were read up to `position` are still stored. A failover can lose
    /// entries at the end of the log.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn log_reaches(&self, client: &Client, position: LogId) -> Result<bool, ClientError> {
        match self.entry_lookup(position) {
            Some(lookup) => Ok(has_entry(&client.call(lookup).await?)),
            None => Ok(true),
        }
    }

    /// Builds the command that reads the log entry at `position`. Returns `None` if an earlier save has
    /// already verified or trimmed that entry.
    fn entry_lookup(&self, position: LogId) -> Option<Command> {
        if position == self.announced_position() || position <= self.state_position().unwrap_or(LogId::START)
        {
            return None;
        }
        let entry = position.to_string();
        Some(Command::new("XRANGE").key(self.id.log_key()).arg(&entry).arg(&entry))
    }

    /// Executes commands as one transaction if the keys are unchanged and the log still
    /// [reaches](Self::log_reaches) `position`. Returns false otherwise.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn replace(
        &self,
        client: &Client,
        position: LogId,
        commands: Vec<Command>,
    ) -> Result<bool, ClientError> {
        let watched = [self.id.meta_key(), self.id.snapshot_key(), self.id.state_key()];
        let reads = self.reads.iter().cloned().chain(self.entry_lookup(position)).collect();
        let decide = |replies: &[Value]| {
            let (values, lookup) = replies.split_at_checked(self.values.len())?;
            let is_same = values == self.values && lookup.iter().all(has_entry);
            #[cfg(feature = "sim")]
            let is_same = is_same || rustidocs_runtime::sim::trigger_bug("blind-snapshot-overwrite");
            is_same.then_some(commands)
        };
        match client.watched_transaction(&watched, reads, decide).await {
            // Another client stored a different type at the readable key.
            Err(ClientError::Server(error)) if error.code() == "WRONGTYPE" => Ok(false),
            watched => Ok(matches!(watched?, WatchOutcome::Done(_))),
        }
    }
}

/// Returns true if a reply to `XRANGE` is not empty.
fn has_entry(reply: &Value) -> bool {
    reply.elements().is_some_and(|entries| !entries.is_empty())
}

/// Builds the commands that write a snapshot.
pub fn write(id: &DocumentId, readable: &str, source: &SnapshotSource) -> Vec<Command> {
    let set = Command::new("SET").key(id.snapshot_key()).arg(readable);
    let record = Command::new("HSET")
        .key(id.meta_key())
        .arg(DIGEST_FIELD)
        .arg(digest(readable.as_bytes()))
        .arg("snapshot_bytes")
        .arg(readable.len().to_string());

    // The old text must remain available if another client overwrites it, in the state or as a copy.
    match source {
        SnapshotSource::Sheet => vec![set, record],
        SnapshotSource::State(covers) => vec![
            set,
            record.arg(SHOWS_FIELD).arg(SnapshotEdits::through(*covers).to_string()),
            Command::new("DEL").key(id.copy_key()),
        ],
        SnapshotSource::Edits(edits) => vec![
            set,
            record.arg(SHOWS_FIELD).arg(edits.to_string()),
            Command::new("COPY").key(id.snapshot_key()).key(id.copy_key()).arg("REPLACE"),
        ],
    }
}

/// Builds the command that records the absence of a snapshot, so [`check`] does not report it missing.
pub fn mark_absent(id: &DocumentId) -> Command {
    Command::new("HDEL").key(id.meta_key()).arg(DIGEST_FIELD)
}

/// Returns whether another client changed or removed the readable key, and the value's length.
///
/// # Errors
///
/// Fails if the cluster request fails.
pub async fn check(client: &Client, id: &DocumentId) -> Result<(bool, usize), CatalogError> {
    let key = id.snapshot_key();
    let reads =
        vec![Command::new("GET").key(&key), Command::new("HGET").key(id.meta_key()).arg(DIGEST_FIELD)];
    let mut replies = client.transaction(&key, reads).await?.into_iter();
    let [readable, digest] = [(); 2].map(|()| replies.next().unwrap_or(Value::Null));
    let bytes = readable.as_bytes().map_or(0, <[u8]>::len);
    Ok((differs(readable, digest).await?, bytes))
}

async fn differs(readable: Value, known: Value) -> Result<bool, CatalogError> {
    let Some(bytes) = readable.as_bytes().map(<[u8]>::len) else {
        return Ok(!(readable.is_null() && known.is_null()));
    };
    memory::run_or_offload(bytes, move || readable.as_bytes().map(digest).as_deref() != known.as_str()).await
}

/// Returns a SHA-1 digest in hexadecimal.
pub(super) fn digest(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    let nibbles = Sha1::digest(bytes).into_iter().flat_map(|byte| [byte >> 4, byte & 15]);
    nibbles.map(|nibble| char::from(DIGITS[usize::from(nibble)])).collect()
}
