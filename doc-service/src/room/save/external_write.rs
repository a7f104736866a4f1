//! External writes to a document's readable key, such as `SET doc:{ID} "text"` from any Redis client. The
//! value becomes the document's new text.
//!
//! The diff against the snapshot that the client read becomes a normal edit: it is logged, published, and
//! merged with concurrent edits, without moving anyone's cursor. The edit and the merged snapshot are written
//! in one transaction, which fails on a concurrent write, so only one service ingests the value.
//!
//! A failover may lose the transaction after users have seen the edit, in which case the value is ingested
//! again. The second edit is byte-identical to the first, so it is only applied once. This holds because the
//! edit is based on the document as of the snapshot, and its client id is a hash of the document and the
//! value.
//!
//! Earlier versions recorded only a log position with a snapshot, which could be inexact. If the recorded
//! edits do not produce the snapshot, the edit is based on the whole log instead.
//!
//! A value cannot be ingested if the document is a spreadsheet or has formatted text, or if the value is not
//! text. Rejected values are kept temporarily under `doc:{ID}:refused`, with the reason in `doc:{ID}:meta`. A
//! missing key (deleted, expired or evicted) is not treated as an edit; the service rewrites it.

use std::collections::BTreeSet;

use bytes::Bytes;
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_catalog::set_missing_fields;
use rustidocs_document::text::normalize_newlines;
use rustidocs_document::update::{Update, UpdateChunks, UpdateLimits};
use rustidocs_document::{Document, DocumentKind, READ_ONLY_CLIENT, TextDocument};
use rustidocs_runtime::client::document::{CatchUp, DocumentClient};
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, now_ms};
use sha1::{Digest, Sha1};
use shared::limits::{DOCUMENT_BYTES_MAX, PIECE_BYTES};
use shared::names::DocumentId;
use shared::protocol::Message;
use shared::protocol::state_vector::{ClientId, FIRST_RESERVED_CLIENT};
use shared::resp::Value;

use super::changes::{self, Hunk, SnapshotDiff};
use super::load;
use super::merge::ExternalWrite;
use super::snapshot::{self, SnapshotSource, StoredKeys};
use super::snapshot_edits::{SnapshotEdits, SplitContent};
use super::three_way::{self, OnConflict};
use crate::store::catalog::{Catalog, CatalogError, Meta, MetaLookup};
use crate::store::export;
use crate::store::memory::MemoryBudget;
use crate::store::webhooks::{EventType, Subject};

/// The `doc:{ID}:meta` field that records why a value was rejected.
const REFUSED_FIELD: &str = "refused";

/// Retention period for a rejected value.
const REFUSED_KEPT: Duration = Duration::from_secs(7 * 24 * 3_600);

/// Maximum attempts to ingest a value. An attempt fails on a concurrent write.
const TRIES: usize = 8;

/// Memory needed for a merge, per byte of externally written text.
const MERGE_BYTES_PER_BYTE: usize = 16;

const DAMAGED: &str = "the document is corrupt";
const TOO_LONG: &str = "the value is too long";

/// Ingests an external write to the readable key, if any. Returns the document's metadata.
///
/// # Errors
///
/// Fails if a cluster request fails or the document cannot be loaded.
pub async fn ingest(
    catalog: &Catalog,
    memory: &MemoryBudget,
    id: &DocumentId,
) -> Result<MetaLookup, CatalogError> {
    let client = catalog.client();
    for _ in 0..TRIES {
        let (stored, _) = StoredKeys::read(client, id, Vec::new()).await?;
        let found = stored.metadata();
        if found == MetaLookup::Deleted || !stored.has_external_write().await? {
            return Ok(found);
        }

        let is_new = found == MetaLookup::Nothing;
        let meta = match found {
            MetaLookup::Document(meta) => meta,
            MetaLookup::Nothing | MetaLookup::Deleted => catalog.implicit_meta(id).await?,
        };
        if stored.readable().as_error().is_some() {
            let mut commands = rejection_commands(id, "the value is not a string");
            commands.extend(set_missing_fields(&meta));
            client.transaction(id.snapshot_key(), commands).await?;
        } else if try_ingest(client, memory, &meta, &stored).await? {
            if is_new {
                catalog.webhooks.notify(EventType::Created, Subject::new(&meta, None)).await;
            }
            catalog.webhooks.notify(EventType::Changed, Subject::new(&meta, None)).await;
            // If this fails, the next save adds the document to the list.
            if let Err(error) = catalog.mark_modified(&meta, now_ms()).await {
                tracing::warn!(
                    document = %id,
                    %error,
                    "failed to add the document to the catalog; will retry on the next save"
                );
            }
            ChangeTopic::List(&meta.workspace).publish(client);
            return Ok(MetaLookup::Document(meta));
        }
    }
    Err(ClientError::Deadline("too many concurrent writes to this document".into()).into())
}

/// Ingests a previously read value. Returns false if another client has written to the key in the meantime.
async fn try_ingest(
    client: &Client,
    memory: &MemoryBudget,
    meta: &Meta,
    stored: &StoredKeys,
) -> Result<bool, CatalogError> {
    let id = &meta.id;
    let document_client = DocumentClient::new(client, id);
    let reads = vec![Command::new("GET").key(id.copy_key()), changes::read(id)];
    let replies = client.transaction(id.snapshot_key(), reads).await?;

    let content = document_client.load().await?;
    let position = content.position;
    let snapshot_edits = match meta.kind {
        DocumentKind::Text => stored.snapshot_edits(),
        DocumentKind::Sheet => SnapshotEdits::through(position),
    };
    let SplitContent { base, later, unlogged } = snapshot_edits.split(content);
    let weighed = load::measure(memory, base).await?;
    let weight = weighed.weight();
    let value = ForeignValue {
        kind: meta.kind,
        written: stored.readable().clone().into_bytes().unwrap_or_default(),
        content: weighed.content,
        overwritten: replies.first().and_then(Value::as_str).map(str::to_owned),
        changes: replies.get(1).map(changes::parse).unwrap_or_default(),
        later,
        weight_left: memory.document_limit().saturating_sub(weight),
        now_ms: now_ms(),
    };

    let permit = memory.reserve_copy(weight + value.written.len() * MERGE_BYTES_PER_BYTE).await?;
    let merging = task::spawn_blocking(move || {
        let _permit = permit;
        value.merge()
    });

    let mut commands = Vec::new();
    match merging.await.map_err(CatalogError::corrupt)? {
        Ok(MergedValue { edits, text, changes }) => {
            tracing::info!(
                document = %id,
                edits = edits.len(),
                "merged an external write to the snapshot key"
            );
            // The new edits may depend on those that only the snapshot recorded.
            let edits = [unlogged, edits].concat();
            for edit in &edits {
                commands.push(document_client.log_command(edit));
                commands.push(Command::new("SPUBLISH").key(id.channel()).arg(Message::Update(edit).encode()));
            }
            let source = SnapshotSource::Edits(SnapshotEdits::through(position).with_logged(&edits));
            commands.extend(snapshot::write(id, &text, &source));
            commands.extend(changes.iter().flat_map(|change| change.commands(id)));
        }
        Err(RejectedValue { why, restored }) => {
            tracing::warn!(document = %id, why, "rejected an external write to the snapshot key");
            commands.extend(rejection_commands(id, why));
            if let Some(text) = restored {
                let source = match meta.kind {
                    DocumentKind::Text => SnapshotSource::Edits(snapshot_edits),
                    DocumentKind::Sheet => SnapshotSource::Sheet,
                };
                commands.extend(snapshot::write(id, &text, &source));
            }
        }
    }
    commands.extend(set_missing_fields(meta));
    Ok(stored.replace(client, position, commands).await?)
}

/// Builds the commands that move the value to another key.
fn rejection_commands(id: &DocumentId, why: &str) -> Vec<Command> {
    vec![
        Command::new("RENAME").key(id.snapshot_key()).key(id.rejected_key()),
        Command::new("PEXPIRE").key(id.rejected_key()).arg(REFUSED_KEPT.as_millis().to_string()),
        Command::new("HSET").key(id.meta_key()).arg(REFUSED_FIELD).arg(why),
    ]
}

/// The readable key's value, and everything needed to merge it.
#[derive(Debug)]
struct ForeignValue {
    kind: DocumentKind,
    written: Bytes,
    /// The document as of the last snapshot.
    content: CatchUp,
    /// The overwritten snapshot, or `None` if it equals the text in the stored state.
    overwritten: Option<String>,
    /// Reverse diffs starting from the overwritten snapshot.
    changes: Vec<SnapshotDiff>,
    /// The edits made since the snapshot.
    later: Vec<Bytes>,
    /// The document's remaining memory budget, in bytes.
    weight_left: usize,
    now_ms: u64,
}

/// Result of merging a value.
#[derive(Debug)]
struct MergedValue {
    /// Updates to publish.
    edits: Vec<Bytes>,
    /// The next snapshot, which contains these updates and the whole log.
    text: String,
    /// The changes from the overwritten snapshot to the next one, in order.
    changes: [SnapshotDiff; 3],
}

/// A rejected value.
#[derive(Debug)]
struct RejectedValue {
    why: &'static str,
    /// The previous value, which is written back to the readable key.
    restored: Option<String>,
}

impl ForeignValue {
    fn merge(mut self) -> Result<MergedValue, RejectedValue> {
        let refused = |why, restored| RejectedValue { why, restored };
        let document = self.load(READ_ONLY_CLIENT).ok_or(refused(DAMAGED, None))?;
        if self.kind != DocumentKind::Text {
            let restored = export::readable_snapshot(&document).ok();
            return Err(refused(
                "a spreadsheet cannot be updated through this key: write to its cells instead",
                restored,
            ));
        }

        let current = export::readable_snapshot(&document).map_err(|_| refused(DAMAGED, None))?;
        let overwritten = self.overwritten.as_deref().unwrap_or(&current);
        if overwritten != current && !self.later.is_empty() {
            // The snapshot's position is inexact, so it may contain any of the later edits.
            drop(document);
            load::append(&mut self.content, self.later.drain(..));
            return self.merge();
        }
        self.merge_text(document, &current, overwritten)
            .map_err(|why| refused(why, Some(overwritten.to_owned())))
    }

    fn merge_text(
        &self,
        document: Document,
        current: &str,
        overwritten: &str,
    ) -> Result<MergedValue, &'static str> {
        let written = std::str::from_utf8(&self.written).map_err(|_| "the value is not valid UTF-8")?;
        if written.len() > DOCUMENT_BYTES_MAX / 2 {
            return Err(TOO_LONG);
        }
        let known = document.state_vector().encode();
        if TextDocument::from_document(document).map_err(|_| DAMAGED)?.visible().to_string() != current {
            return Err("the write would discard some of the document's content");
        }

        let typed = SnapshotDiff::from_typing(overwritten, current, self.now_ms);
        let changes = [std::slice::from_ref(&typed), &self.changes].concat();
        let write = ExternalWrite {
            text: &normalize_newlines(written),
            current,
            changes: &changes,
            is_edited: !self.later.is_empty(),
            now_ms: self.now_ms,
        };
        let (text, hunks) = write.merge();
        let set = SnapshotDiff { at_ms: self.now_ms, is_set: true, bytes: text.len(), hunks };

        let mut edits = Vec::new();
        if !set.hunks.is_empty() {
            // The client id depends on the merge result, and a document's client id cannot be changed after
            // loading.
            let client = client_id(&known, current, &text, &set.hunks);
            let mut document = self.load_text(client).ok_or(DAMAGED)?;
            let update = update(&mut document, &text, &set.hunks).ok_or(DAMAGED)?;
            drop(document);

            let (weight, _) = Update::measure(&update).map_err(|_| TOO_LONG)?;
            if text.len() > current.len() && weight.growth() > self.weight_left {
                return Err(TOO_LONG);
            }
            let repair = self.repair(current, &text, &update);
            for update in [update].into_iter().chain(repair) {
                let chunks = UpdateChunks::new(update.into(), UpdateLimits::DOCUMENT, PIECE_BYTES);
                edits.extend(chunks.map_err(|_| TOO_LONG)?);
            }
        }

        let next =
            if self.later.is_empty() { text.clone() } else { self.text_with(&edits).ok_or(DAMAGED)? };
        let typed_later = SnapshotDiff::from_typing(&text, &next, self.now_ms);
        Ok(MergedValue { edits, text: next, changes: [typed, set, typed_later] })
    }

    /// Returns the document's text after the later edits and these new ones.
    fn text_with(&self, edits: &[Bytes]) -> Option<String> {
        let mut content = self.content.clone();
        load::append(&mut content, self.later.iter().chain(edits).cloned());
        let loaded = load::merge(self.kind, content).ok()?;
        export::readable_snapshot(&loaded.document).ok()
    }

    /// Yjs merges `edit` with the later edits by characters. If that garbles a word that both have changed,
    /// returns a second edit that restores both versions.
    fn repair(&self, before: &str, after: &str, edit: &[u8]) -> Option<Vec<u8>> {
        if self.later.is_empty() {
            return None;
        }
        let later: Vec<&[u8]> = self.later.iter().map(|update| &update[..]).collect();
        let mut document = self.load_text(READ_ONLY_CLIENT)?;
        document.apply(&later);
        let typed = document.visible().to_string();
        document.apply(&[edit]);
        let mixed = document.visible().to_string();

        let merged = three_way::merge(before, &typed, after, OnConflict::KeepBoth);
        let found = BTreeSet::from_iter(three_way::words(&mixed));
        let wanted = BTreeSet::from_iter(three_way::words(&merged.text));
        // After a failover, the later edits may include this one.
        let is_garbled = !merged.conflicts.is_empty() && mixed != typed && found != wanted;
        if !is_garbled {
            return None;
        }

        let hunks = changes::hunks(&mixed, &merged.text);
        let client = client_id(&[edit, &later.concat()].concat(), &mixed, &merged.text, &hunks);
        let mut document = self.load_text(client)?;
        document.apply(&[&later[..], &[edit]].concat());
        update(&mut document, &merged.text, &hunks)
    }

    fn load_text(&self, client: ClientId) -> Option<TextDocument> {
        TextDocument::from_document(self.load(client)?).ok()
    }

    fn load(&self, client: ClientId) -> Option<Document> {
        let loaded = load::merge_with_client_id(self.kind.into(), client, self.content.clone()).ok()?;
        Some(loaded.document)
    }
}

/// Derives an edit's client id by hashing all the inputs that determine the edit's content.
fn client_id(known: &[u8], before: &str, after: &str, hunks: &[Hunk]) -> ClientId {
    let mut hash = Sha1::new().chain_update(known).chain_update(before).chain_update(after);
    for hunk in hunks {
        for number in [hunk.at, hunk.inserted, hunk.deleted.len()] {
            hash.update(number.to_le_bytes());
        }
    }
    let number = hash.finalize().iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte));
    (number % FIRST_RESERVED_CLIENT).max(READ_ONLY_CLIENT + 1)
}

/// Applies hunks so that a document contains `text`. Returns the update, or `None` if the document becomes
/// corrupt.
pub(crate) fn update(document: &mut TextDocument, text: &str, hunks: &[Hunk]) -> Option<Vec<u8>> {
    let mut updates = Vec::new();
    for hunk in hunks {
        let at = document.visible().byte_to_scalar(hunk.at);
        let deleted = hunk.deleted.chars().count();
        updates.extend(document.splice(at, deleted, text.get(hunk.at..hunk.at + hunk.inserted)?, 0).ok()?);
    }
    yrs::merge_updates_v1(updates.iter().map(Vec::as_slice)).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rustidocs_runtime::client::document::{LogId, StoredState};

    use super::*;

    fn value(kind: DocumentKind, document: Option<&TextDocument>, written: &[u8]) -> ForeignValue {
        let update = document.map(|document| document.document().snapshot().unwrap().into());
        let state = update.map(|update| StoredState { covers: LogId::START, update });
        ForeignValue {
            kind,
            written: Bytes::copy_from_slice(written),
            content: CatchUp { state, entries: Vec::new(), position: LogId::START },
            overwritten: None,
            changes: Vec::new(),
            later: Vec::new(),
            weight_left: 1 << 20,
            now_ms: 0,
        }
    }

    fn document_with(text: &str) -> TextDocument {
        let mut document = TextDocument::new(1).unwrap();
        document.splice(0, 0, text, 0).unwrap();
        document
    }

    fn apply_value(document: &mut TextDocument, value: ForeignValue) -> String {
        for edit in value.merge().unwrap().edits {
            document.apply(&[&edit]);
        }
        document.visible().to_string()
    }

    #[test]
    fn external_write_preserves_concurrent_typing() {
        let mut ana = document_with("count 2, bread");
        let values = [(); 2].map(|()| value(DocumentKind::Text, Some(&ana), b"count 3, bread"));
        ana.splice(14, 0, ", eggs", 0).unwrap();
        for value in values {
            assert_eq!(apply_value(&mut ana, value), "count 3, bread, eggs");
        }
    }

    #[test]
    fn word_typed_since_the_snapshot_is_not_mixed_with_the_written_one() {
        let mut ana = document_with("100 euros");
        let values = [(); 2].map(|()| value(DocumentKind::Text, Some(&ana), b"175 euros"));
        let later: Vec<_> = ana.splice(0, 3, "250", 0).unwrap().into_iter().map(Bytes::from).collect();
        for value in values {
            assert_eq!(
                apply_value(&mut ana, ForeignValue { later: later.clone(), ..value }),
                "250 175 euros"
            );
        }
    }

    #[test]
    fn invalid_external_write_is_reverted() {
        let refused = value(DocumentKind::Text, None, &[0xff]).merge().unwrap_err();
        assert_eq!((refused.why, refused.restored.as_deref()), ("the value is not valid UTF-8", Some("")));
        assert!(value(DocumentKind::Sheet, None, b"1,2").merge().unwrap_err().why.contains("sheet"));
        let refused =
            value(DocumentKind::Text, Some(&document_with("short")), &[b'x'; 1 << 19]).merge().unwrap_err();
        assert_eq!((refused.why, refused.restored.as_deref()), (TOO_LONG, Some("short")));
    }

    proptest! {
        #[test]
        fn document_text_matches_written_value(before in "[ab 🙂\n]{0,30}", after in "[ab 🙂\n]{0,30}") {
            let mut document = document_with(&before);
            let value = value(DocumentKind::Text, Some(&document), after.as_bytes());
            prop_assert_eq!(apply_value(&mut document, value), after);
        }
    }
}
