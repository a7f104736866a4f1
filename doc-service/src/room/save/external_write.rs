//! External writes to a document's readable key, such as `SET doc:{ID} "text"` from any Redis client
//! (`docs/decisions/redis-clients.md`).
//!
//! The value is merged with the edits made since its base, and the result becomes a normal edit on the
//! [write path](crate::room::writes). The transaction that commits the edit also replaces the value with the
//! merged snapshot, and fails if the value has changed. Each value is therefore merged at most once, and a
//! client that `WATCH`es the key never builds on a text that lacks an earlier value.
//!
//! Until the edit is published, the snapshot is ahead of the log. It still
//! [counts as an external write](StoredKeys::has_external_write), so a save completes the edit first.
//!
//! Rejected values are kept temporarily under `doc:{ID}:refused`, with the reason in `doc:{ID}:meta`.
//! Rejections and conflicts are reported on the document's channel. A missing key (deleted, expired or
//! evicted) is not treated as an edit; the service rewrites it.

use bytes::Bytes;
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_catalog::set_missing_fields;
use rustidocs_document::DocumentKind;
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogId};
use rustidocs_runtime::client::{ClientError, Command};
use rustidocs_runtime::time::{Duration, now_ms, timeout};
use rustidocs_runtime::{rng, task};
use serde_json::json;
use shared::error_code::ErrorCode;
use shared::names::DocumentId;
use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;
use shared::resp::Value;

use super::changes::{self, SnapshotDiff};
use super::snapshot::{self, SnapshotSource, StoredKeys};
use super::snapshot_edits::{SnapshotEdits, SplitContent};
use super::three_way::WriteConflict;
use super::written_value::{MergedValue, RejectedValue, Rejection, WrittenValue};
use super::{load, log_search};
use crate::room::Context;
use crate::room::writes::{
    Answer, Batch, COMBINED_EDITS, CommitError, Edit, EditSource, Origin, WriteTurn, answer_commands,
    mark_snapshot_pending,
};
use crate::store::catalog::{Catalog, CatalogError, Meta, MetaLookup};
use crate::store::outbox::{EventType, Subject};

/// The `doc:{ID}:meta` field that records why a value was rejected.
const REFUSED_FIELD: &str = "refused";

/// Retention period for a rejected value.
const REFUSED_KEPT: Duration = Duration::from_secs(7 * 24 * 3_600);

/// Maximum attempts to ingest a value. An attempt fails on a concurrent write.
const TRIES: usize = 8;

/// How long [`ingest_unless_busy`] waits for the turn. It outlasts the lock of a service that has failed.
const SHORT_TURN_DEADLINE: Duration = Duration::from_secs(4);

/// Memory needed for a merge, per byte of externally written text.
const MERGE_BYTES_PER_BYTE: usize = 16;

/// Maximum total size of the passages in a conflict message, in bytes.
const REPORTED_BYTES_MAX: usize = 64 * 1024;

/// Maximum number of passages in a conflict message.
const REPORTED_PASSAGES_MAX: usize = 100;

/// The batch for a value, and the commands that replace the value.
#[derive(Debug, Default)]
struct Ingestion {
    batch: Batch,
    commands: Vec<Command>,
    /// The log position that the commands rely on.
    position: LogId,
}

/// Ingests an external write to the readable key, if any. Returns the document's metadata.
///
/// # Errors
///
/// Fails if a cluster request fails or the document cannot be loaded.
pub async fn ingest(context: &Context, id: &DocumentId) -> Result<MetaLookup, CatalogError> {
    ingest_with_deadline(context, id, None).await
}

/// Like [`ingest`], but leaves the value to a later save if another write keeps the turn. A room opens with
/// this function, because that write may be waiting for the room.
pub(in crate::room) async fn ingest_unless_busy(
    context: &Context,
    id: &DocumentId,
) -> Result<MetaLookup, CatalogError> {
    ingest_with_deadline(context, id, Some(SHORT_TURN_DEADLINE)).await
}

async fn ingest_with_deadline(
    context: &Context,
    id: &DocumentId,
    turn_deadline: Option<Duration>,
) -> Result<MetaLookup, CatalogError> {
    for _ in 0..TRIES {
        let (stored, _) = StoredKeys::read(&context.client, id, Vec::new()).await?;
        let found = stored.metadata();
        if found == MetaLookup::Deleted {
            Box::pin(reject_for_deleted(context, &stored, id)).await;
            return Ok(found);
        }
        if !stored.has_external_write().await? {
            return Ok(found);
        }
        drop(stored);

        let acquiring = Box::pin(WriteTurn::acquire(&context.client, id));
        let acquired = match turn_deadline {
            Some(deadline) => timeout(deadline, acquiring).await,
            None => Ok(acquiring.await),
        };
        let Ok(turn) = acquired else { return Ok(found) };
        let mut turn = turn?;
        let ingested = Box::pin(ingest_in_turn(&mut turn, context, id)).await;
        Box::pin(turn.release()).await;
        if let Some(found) = ingested? {
            return Ok(found);
        }
    }
    Err(too_many_writes())
}

/// Like [`ingest`], for a caller that has the turn. Returns `None` if another service has taken the turn
/// over.
///
/// # Errors
///
/// Fails if a cluster request fails or the document cannot be loaded. The turn must then be released.
pub async fn ingest_in_turn(
    turn: &mut WriteTurn,
    context: &Context,
    id: &DocumentId,
) -> Result<Option<MetaLookup>, CatalogError> {
    let Context { client, catalog, .. } = context;
    for _ in 0..TRIES {
        let (stored, _) = StoredKeys::read(client, id, Vec::new()).await?;
        let found = stored.metadata();
        if found == MetaLookup::Deleted || !stored.has_external_write().await? {
            return Ok(Some(found));
        }

        let is_new = found == MetaLookup::Nothing;
        let meta = match found {
            MetaLookup::Document(meta) => meta,
            MetaLookup::Nothing | MetaLookup::Deleted => catalog.implicit_meta(id).await?,
        };
        let Ingestion { batch, mut commands, position } = prepare(context, &meta, &stored).await?;
        commands.extend(set_missing_fields(&meta));
        match turn.commit_if(&stored.guard(position), &batch, commands).await {
            Ok(true) => {}
            Ok(false) => continue,
            Err(CommitError::Superseded) => return Ok(None),
            Err(CommitError::Rejected(CatalogError::Unknown(_))) => return Ok(Some(MetaLookup::Deleted)),
            Err(CommitError::Rejected(error)) => return Err(error),
            Err(CommitError::Unconfirmed(why)) => return Err(ClientError::Deadline(why).into()),
        }

        turn.publish(batch, || std::future::ready(())).await?;
        announce(catalog, &meta, is_new).await;
        return Ok(Some(MetaLookup::Document(meta)));
    }
    Err(too_many_writes())
}

/// Rejects a value that was written after the document was deleted. If that fails, the next read retries.
async fn reject_for_deleted(context: &Context, stored: &StoredKeys, id: &DocumentId) {
    if stored.readable().as_bytes().is_some() {
        let Ingestion { batch, mut commands, position } = rejection(id, Rejection::Deleted);
        commands.extend(answer_commands(id, &batch.answers));
        let _ = stored.replace(&context.client, position, commands).await;
    }
}

fn too_many_writes() -> CatalogError {
    ClientError::Deadline("too many concurrent writes to this document".into()).into()
}

/// Merges or rejects a previously read value, without writing anything.
async fn prepare(context: &Context, meta: &Meta, stored: &StoredKeys) -> Result<Ingestion, CatalogError> {
    let Context { client, memory, .. } = context;
    let id = &meta.id;
    let Some(written) = stored.readable().clone().into_bytes() else {
        return Ok(rejection(id, Rejection::NotString));
    };
    let mut reads = vec![Command::new("GET").key(id.copy_key()), changes::read(id)];
    reads.extend(stored.named_base().map(|_| Command::new("GET").key(id.last_read_key())));
    let replies = client.transaction(id.snapshot_key(), reads).await?;
    let changes = replies.get(1).map(changes::parse).unwrap_or_default();
    let at_base = Box::pin(find_base(context, meta, stored, &changes)).await;

    let content = DocumentClient::new(client, id).load().await?;
    let position = content.position;
    let snapshot_edits = match meta.kind {
        DocumentKind::Text => stored.snapshot_edits(),
        DocumentKind::Sheet => SnapshotEdits::through(position),
    };
    let SplitContent { base: at_snapshot, later, unlogged } = snapshot_edits.split(content);
    let mut whole = at_snapshot.clone();
    load::append(&mut whole, later.into_iter());
    let measured = load::measure(memory, whole).await?;
    let weight = measured.weight();

    let permit = memory.reserve_copy(weight + written.len() * MERGE_BYTES_PER_BYTE).await?;
    let value = WrittenValue {
        kind: meta.kind,
        written,
        named_base: stored.named_base().map(Bytes::copy_from_slice),
        content: measured.content,
        at_snapshot,
        at_base,
        snapshot_copy: replies.first().and_then(Value::as_str).map(str::to_owned),
        snapshot_revision: stored.revision(),
        changes,
        read_revisions: replies.get(2).cloned().unwrap_or(Value::Null),
        client: rng::random_u64() % FIRST_RESERVED_CLIENT,
        weight_left: memory.document_limit().saturating_sub(weight),
        now_ms: now_ms(),
    };
    let merging = task::spawn_blocking(move || {
        let _permit = permit;
        value.merge()
    });

    match merging.await.map_err(CatalogError::corrupt)? {
        Ok(merged) => Ok(acceptance(id, merged, unlogged, position)),
        Err(RejectedValue { why, restored }) => {
            let mut ingestion = Ingestion { position, ..rejection(id, why) };
            if let Some((revision, text)) = restored {
                let source = match meta.kind {
                    DocumentKind::Text => SnapshotSource::Edits(snapshot_edits),
                    DocumentKind::Sheet => SnapshotSource::Sheet,
                };
                ingestion.commands.extend(snapshot::write(id, &text, Some(revision), &source));
            }
            Ok(ingestion)
        }
    }
}

/// Returns the document as of the named base, if that is not the revision of a snapshot.
async fn find_base(
    context: &Context,
    meta: &Meta,
    stored: &StoredKeys,
    changes: &[SnapshotDiff],
) -> Option<CatchUp> {
    let base = snapshot::parse_revision(stored.named_base()?)?;
    let mut snapshots = changes.iter().map(|change| change.old_revision).chain([stored.revision()]);
    if meta.kind != DocumentKind::Text || snapshots.any(|revision| revision == Some(base)) {
        return None;
    }

    // No snapshot can be saved until the value is merged or rejected, so this must not wait for the history.
    log_search::find(context, meta, base).await.unwrap_or_else(|error| {
        tracing::warn!(document = %meta.id, %error, "failed to look up the base of an external write");
        None
    })
}

/// Publishes a merged value's edits, after the `unlogged` ones that they may depend on.
fn acceptance(id: &DocumentId, merged: MergedValue, unlogged: Vec<Bytes>, position: LogId) -> Ingestion {
    tracing::info!(document = %id, edits = merged.edits.len(), "merging an external write");
    let updates = [&unlogged[..], &merged.edits].concat();
    let source = SnapshotSource::Edits(SnapshotEdits::through(position).with_logged(&updates));
    let mut commands = snapshot::write(id, &merged.text, Some(merged.revisions.after), &source);
    commands.extend(merged.changes.iter().flat_map(|change| change.commands(id)));
    commands.push(mark_snapshot_pending(id));

    let set = EditSource { origin: Origin::Set, revisions: Some(merged.revisions), ..EditSource::default() }
        .encode();
    let earlier =
        unlogged.into_iter().map(|update| Edit { update, source: Bytes::from_static(COMBINED_EDITS) });
    let own = merged.edits.into_iter().map(|update| Edit { update, source: set.clone() });
    let mut batch = Batch { edits: earlier.chain(own).collect(), answers: Vec::new() };

    if !merged.conflicts.is_empty() {
        let message = json!({
            "code": ErrorCode::EditConflict.as_str(),
            "detail": "someone else has also changed these passages: check the result",
            "applied": true,
            "revision": snapshot::format_revision(merged.revisions.after),
            "conflicts": reported_passages(merged.conflicts),
        });
        batch.answers.push(conflict_message(id, message));
    }
    Ingestion { batch, commands, position }
}

/// Moves the value to another key.
fn rejection(id: &DocumentId, why: Rejection) -> Ingestion {
    tracing::warn!(document = %id, %why, "rejecting an external write to the snapshot key");
    let commands = vec![
        Command::new("RENAME").key(id.snapshot_key()).key(id.rejected_key()),
        Command::new("PEXPIRE").key(id.rejected_key()).arg(REFUSED_KEPT.as_millis().to_string()),
        Command::new("HSET").key(id.meta_key()).arg(REFUSED_FIELD).arg(why.to_string()),
        Command::new("DEL").key(id.base_key()),
    ];
    let message = json!({ "code": why.code().as_str(), "detail": why.to_string(), "applied": false });
    let batch = Batch { edits: Vec::new(), answers: vec![conflict_message(id, message)] };
    Ingestion { batch, commands, position: LogId::START }
}

fn conflict_message(id: &DocumentId, mut message: serde_json::Value) -> Answer {
    message["type"] = "conflict".into();
    message["origin"] = json!(Origin::Set);
    Answer { channel: id.channel(), json: message.to_string().into() }
}

/// Returns the passages that fit in a message.
fn reported_passages(mut conflicts: Vec<WriteConflict>) -> Vec<WriteConflict> {
    let mut bytes_left = REPORTED_BYTES_MAX;
    conflicts.retain(|conflict| {
        let Some(rest) = bytes_left.checked_sub(conflict.bytes()) else { return false };
        bytes_left = rest;
        true
    });
    conflicts.truncate(REPORTED_PASSAGES_MAX);
    conflicts
}

/// Notifies webhooks and the document list.
async fn announce(catalog: &Catalog, meta: &Meta, is_new: bool) {
    if is_new {
        catalog.webhooks.notify(EventType::Created, Subject::new(meta, None)).await;
    }
    catalog.webhooks.notify(EventType::Changed, Subject::new(meta, None)).await;
    if let Err(error) = catalog.mark_modified(meta, now_ms()).await {
        tracing::warn!(
            document = %meta.id,
            %error,
            "failed to add the document to the catalog; will retry on the next save"
        );
    }
    ChangeTopic::List(&meta.workspace).publish(catalog.client());
}
