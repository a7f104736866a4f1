//! The readable snapshot `doc:{ID}`, and the keys that are written with it.
//!
//! The service recognizes its own snapshot by a digest (field `snapshot` of `doc:{ID}:meta`), written in the
//! same transaction. A value with a different digest is an external write. The field `revision` names the
//! state of the document that the snapshot shows.

use rustidocs_runtime::client::document::{DocumentClient, LogId, StoredState};
use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use sha1::{Digest, Sha1};
use shared::names::DocumentId;
use shared::resp::Value;

use super::snapshot_edits::SnapshotEdits;
use super::tail::{self, TAIL_FIELD};
use crate::room::writes::{Guard, is_snapshot_pending};
use crate::store::catalog::{CatalogError, MetaLookup};
use crate::store::history::archive::{HistoryProgress, PROGRESS_FIELD};
use crate::store::memory;

/// The `doc:{ID}:meta` field holding the snapshot digest.
const DIGEST_FIELD: &str = "snapshot";

/// The `doc:{ID}:meta` field holding the snapshot's length in bytes.
const LENGTH_FIELD: &str = "snapshot_bytes";

/// The `doc:{ID}:meta` field holding the snapshot's [revision](rustidocs_document::Document::revision).
const REVISION_FIELD: &str = "revision";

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
    /// The replies to `reads`: the metadata, the readable value, the state header, the base that a client has
    /// named, and whether the snapshot's edits are still in the journal.
    values: [Value; 5],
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
            read_base(id),
            is_snapshot_pending(id),
        ];
        let commands = reads.iter().cloned().chain(more).collect();
        let mut replies = client.transaction(id.snapshot_key(), commands).await?.into_iter();
        let values = [(); 5].map(|()| replies.next().unwrap_or(Value::Null));
        // A value that the node cannot read must not be taken for one that a client has written.
        if let Some(error) = values[1].as_error().filter(|error| error.code() != "WRONGTYPE") {
            return Err(ClientError::Server(error.clone()));
        }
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

    /// Returns the last entry of the [`tail`], if one is recorded for the stored state.
    pub fn tail_end(&self) -> Option<LogId> {
        tail::end(self.values[0].field(TAIL_FIELD)?, self.state_position()?)
    }

    /// Returns the edits that the latest text snapshot contains.
    pub fn snapshot_edits(&self) -> SnapshotEdits {
        let recorded = self.values[0].field(SHOWS_FIELD).and_then(Value::as_str);
        recorded.and_then(SnapshotEdits::parse).unwrap_or_default()
    }

    /// Returns the revision of the latest snapshot. Earlier versions of the service did not record it.
    pub fn revision(&self) -> Option<u64> {
        parse_revision(self.values[0].field(REVISION_FIELD)?.as_bytes()?)
    }

    /// Returns the base that a client has named for its value.
    pub fn named_base(&self) -> Option<&[u8]> {
        named_base(&self.values[3])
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

    /// Returns true if another client wrote the readable key, and its edit is not in the log yet. A document
    /// without a digest may have been saved by an older version of the service, in which case the value is
    /// not an external write.
    ///
    /// # Errors
    ///
    /// Fails if the comparison thread panics.
    pub async fn has_external_write(&self) -> Result<bool, CatalogError> {
        // Until the merged value is published, a save would replace it with an older text.
        if self.values[4].as_int() == Some(1) {
            return Ok(true);
        }
        match (self.readable(), self.values[0].field(DIGEST_FIELD)) {
            (Value::Null, _) => Ok(false),
            (Value::Error(_), _) => Ok(true),
            // Even if the value equals the snapshot, its base must not be left for a later value.
            _ if self.named_base().is_some() => Ok(true),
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
        let Some(lookup) = self.entry_lookup(position) else { return Ok(true) };
        Ok(client.call(lookup).await?.elements().is_some_and(|entries| !entries.is_empty()))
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

    /// Returns the condition that the keys are unchanged, and that the log still [reaches](Self::log_reaches)
    /// `position`.
    pub fn guard(&self, position: LogId) -> Guard {
        let id = &self.id;
        let mut expected = Vec::from_iter(self.reads.iter().cloned().zip(self.values.iter().cloned()));
        if self.readable().as_error().is_some() {
            // `GET` fails on a value that is not a string.
            let read = Command::new("MGET").key(id.snapshot_key());
            expected[1] = (read, Value::Array(vec![Value::Null]));
        }
        let keys = vec![id.meta_key(), id.snapshot_key(), id.state_key(), id.base_key()];
        Guard { keys, expected, entry_lookup: self.entry_lookup(position) }
    }

    /// Executes commands as one transaction if the [guard](Self::guard) holds. Returns false otherwise.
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
        let guard = self.guard(position);
        let decide = |replies: &[Value]| {
            let is_same = guard.holds(replies);
            #[cfg(feature = "sim")]
            let is_same = is_same || rustidocs_runtime::sim::trigger_bug("blind-snapshot-overwrite");
            is_same.then_some(commands)
        };
        match client.watched_transaction(&guard.keys, guard.reads().collect(), decide).await {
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

/// Builds the command that reads the named base. Unlike `GET`, it does not fail on a value of another type.
fn read_base(id: &DocumentId) -> Command {
    Command::new("MGET").key(id.base_key())
}

/// Parses the reply to [`read_base`]. A client that found no revision to read may name an empty one.
fn named_base(reply: &Value) -> Option<&[u8]> {
    reply.elements()?.first()?.as_bytes().filter(|base| !base.is_empty())
}

/// Formats a revision as the API does.
pub(super) fn format_revision(revision: u64) -> String {
    format!("{revision:016x}")
}

/// Parses the result of [`format_revision`].
pub(super) fn parse_revision(text: &[u8]) -> Option<u64> {
    let text = str::from_utf8(text).ok().filter(|text| text.len() == 16)?;
    u64::from_str_radix(text, 16).ok()
}

/// Builds the commands that write a snapshot of the document at a revision, if that is known.
pub fn write(
    id: &DocumentId,
    readable: &str,
    revision: Option<u64>,
    source: &SnapshotSource,
) -> Vec<Command> {
    let mut commands = vec![
        Command::new("SET").key(id.snapshot_key()).arg(readable),
        Command::new("DEL").key(id.base_key()),
    ];
    let record = Command::new("HSET")
        .key(id.meta_key())
        .arg(DIGEST_FIELD)
        .arg(digest(readable.as_bytes()))
        .arg(REVISION_FIELD)
        .arg(revision.map(format_revision).unwrap_or_default())
        .arg(LENGTH_FIELD)
        .arg(readable.len().to_string());

    // The old text must remain available if another client overwrites it, in the state or as a copy.
    match source {
        SnapshotSource::Sheet => commands.push(record),
        SnapshotSource::State(covers) => commands.extend([
            record.arg(SHOWS_FIELD).arg(SnapshotEdits::through(*covers).to_string()),
            Command::new("DEL").key(id.copy_key()),
        ]),
        SnapshotSource::Edits(edits) => commands.extend([
            record.arg(SHOWS_FIELD).arg(edits.to_string()),
            Command::new("COPY").key(id.snapshot_key()).key(id.copy_key()).arg("REPLACE"),
        ]),
    }
    commands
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
    let reads = vec![
        Command::new("GET").key(&key),
        Command::new("HGET").key(id.meta_key()).arg(DIGEST_FIELD),
        read_base(id),
    ];
    let mut replies = client.transaction(&key, reads).await?.into_iter();
    let [readable, digest, base] = [(); 3].map(|()| replies.next().unwrap_or(Value::Null));
    let bytes = readable.as_bytes().map_or(0, <[u8]>::len);
    let has_base = !readable.is_null() && named_base(&base).is_some();
    Ok((has_base || differs(readable, digest).await?, bytes))
}

/// Returns true if the readable key does not have the length of the last snapshot. Unlike [`check`], this
/// does not read the value.
///
/// # Errors
///
/// Fails if the cluster request fails.
pub async fn has_unexpected_length(client: &Client, id: &DocumentId) -> Result<bool, ClientError> {
    let key = id.snapshot_key();
    let recorded = Command::new("HGET").key(id.meta_key()).arg(LENGTH_FIELD);
    let replies = client.transaction(&key, vec![Command::new("STRLEN").key(&key), recorded]).await?;
    let [length, recorded] = &replies[..] else { return Ok(true) };
    Ok(length.as_int() != recorded.as_str().and_then(|recorded| recorded.parse().ok()))
}

/// Returns true if the log has entries after the last one that a save has announced.
///
/// # Errors
///
/// Fails if the cluster request fails.
pub async fn has_unannounced_entries(client: &Client, id: &DocumentId) -> Result<bool, ClientError> {
    let announced = client.call(Command::new("HGET").key(id.meta_key()).arg(ANNOUNCED_FIELD)).await?;
    let announced = announced.as_str().and_then(|position| position.parse().ok()).unwrap_or(LogId::START);
    let next = Command::new("XRANGE").key(id.log_key()).arg(format!("({announced}")).arg("+");
    Ok(has_entry(&client.call(next.arg("COUNT").int(1)).await?))
}

async fn differs(readable: Value, known: Value) -> Result<bool, CatalogError> {
    let Some(bytes) = readable.as_bytes().map(<[u8]>::len) else {
        return Ok(!(readable.is_null() && known.is_null()));
    };
    memory::run_or_offload(bytes, move || readable.as_bytes().map(digest).as_deref() != known.as_str()).await
}

/// Returns a SHA-1 digest in hexadecimal.
pub(super) fn digest(bytes: &[u8]) -> String {
    base16ct::lower::encode_string(&Sha1::digest(bytes))
}
