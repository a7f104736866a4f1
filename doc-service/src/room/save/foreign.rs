//! Values that other programs write to a document's readable key, for example by `SET doc:{ID} "text"` from
//! any Redis client. Such a value becomes the new content of the text.
//!
//! The differences from the snapshot that the program has read become a normal edit: it goes into the log and
//! on the channel, is merged with edits made meanwhile, and moves nobody's caret. The edit and the merged
//! snapshot are written in one transaction, which fails if another client wrote in between. So only one of
//! several services takes the value.
//!
//! A failover may lose that transaction after people have seen the edit. Then the value is taken again. The
//! edit has the same bytes the second time, and so it counts once: it is made on the document as the snapshot
//! showed it, and its client id is a hash of both.
//!
//! Some values cannot be taken: values of a sheet, formatted text, or bytes that are no text. They are kept
//! for a while under `doc:{ID}:refused`, and the reason is written to `doc:{ID}:meta`. A missing key is no
//! edit, whether it was deleted, expired or evicted; the service writes it again.

use bytes::Bytes;
use rustidocs_catalog::notifications::Topic;
use rustidocs_catalog::set_missing;
use rustidocs_document::text::with_lf;
use rustidocs_document::update::{Bounds, Pieces, Update};
use rustidocs_document::{Document, Kind, READ_ONLY_CLIENT, TextDocument};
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

use super::changes::{self, Change, Hunk};
use super::load;
use super::merge::Written;
use super::snapshot::{self, Stored, WHOLE_LOG};
use crate::store::catalog::{Catalog, CatalogError, Found, Meta};
use crate::store::export;
use crate::store::memory::Memory;

/// Field of `doc:{ID}:meta` with the reason why a value was refused.
const REFUSED_FIELD: &str = "refused";

/// Time for which a refused value is kept.
const REFUSED_KEPT: Duration = Duration::from_secs(7 * 24 * 3_600);

/// Number of attempts to take a value. An attempt fails if another client writes meanwhile.
const TRIES: usize = 8;

/// Memory that merging takes for each byte of the written text.
const MERGE_BYTES_PER_BYTE: usize = 16;

const DAMAGED: &str = "the document is damaged";
const TOO_LONG: &str = "it is too long";

/// Takes a value that another program wrote to the readable key, if there is one. Returns the metadata of the
/// document.
///
/// # Errors
///
/// A request to the cluster failed, or the document cannot be loaded.
pub async fn take(catalog: &Catalog, memory: &Memory, id: &DocumentId) -> Result<Found, CatalogError> {
    let client = catalog.client();
    for _ in 0..TRIES {
        let (stored, _) = Stored::read(client, id, Vec::new()).await?;
        let found = stored.found();
        if found == Found::Deleted || !stored.is_foreign().await? {
            return Ok(found);
        }
        let is_new = found == Found::Nothing;
        let meta = match found {
            Found::Document(meta) => meta,
            Found::Nothing | Found::Deleted => Meta::of_unknown(id, now_ms()),
        };
        if stored.readable().as_error().is_some() {
            client
                .transaction(
                    id.snapshot_key(),
                    [refuse(id, "it is not a string"), set_missing(&meta)].concat(),
                )
                .await?;
        } else if take_one(client, memory, &meta, &stored).await? {
            if is_new {
                catalog.webhooks.created(&meta).await;
            }
            // If this fails, the next save adds the document to the list.
            if let Err(error) = catalog.modified(&meta, now_ms()).await {
                tracing::warn!(document = %id, %error, "the document is not listed yet");
            }
            Topic::List(&meta.workspace).publish(client);
            return Ok(Found::Document(meta));
        }
    }
    Err(ClientError::Deadline("others write this document all the time".into()).into())
}

/// Takes the value that was read. Returns false if another client has written since.
async fn take_one(
    client: &Client,
    memory: &Memory,
    meta: &Meta,
    stored: &Stored,
) -> Result<bool, CatalogError> {
    let id = &meta.id;
    let document_client = DocumentClient::new(client, id);
    let reads = vec![Command::new("GET").key(id.copy_key()), changes::read(id)];
    let replies = client.transaction(id.snapshot_key(), reads).await?;
    let mut content = document_client.load().await?;
    let shown = content.entries.partition_point(|entry| entry.id <= stored.shows());
    let is_edited = content.entries.drain(shown..).any(|entry| load::is_edit(&entry.update));
    let weighed = load::weigh(memory, content).await?;
    let weight = weighed.weight();
    let value = ForeignValue {
        kind: meta.kind,
        written: stored.readable().clone().into_bytes().unwrap_or_default(),
        content: weighed.content,
        overwritten: replies.first().and_then(Value::as_str).map(str::to_owned),
        changes: replies.get(1).map(changes::parse).unwrap_or_default(),
        is_edited,
        weight_left: memory.document_max().saturating_sub(weight),
        now_ms: now_ms(),
    };
    let permit = memory.copy(weight + value.written.len() * MERGE_BYTES_PER_BYTE).await?;
    let merging = task::spawn_blocking(move || {
        let _permit = permit;
        value.merge()
    });
    let mut commands = Vec::new();
    match merging.await.map_err(|panicked| CatalogError::Damaged(panicked.to_string()))? {
        Ok(Merged { edits, text, changes }) => {
            tracing::info!(document = %id, edits = edits.len(), "a value of the readable key is merged");
            for edit in &edits {
                commands.push(document_client.log_command(edit));
                commands.push(Command::new("SPUBLISH").key(id.channel()).arg(Message::Update(edit).encode()));
            }
            commands.extend(snapshot::write(id, meta.kind, &text, WHOLE_LOG, false));
            commands.extend(changes.iter().flat_map(|change| change.commands(id)));
        }
        Err(Refused { why, restored }) => {
            tracing::warn!(document = %id, why, "a value of the readable key is refused");
            commands.extend(refuse(id, why));
            if let Some(text) = restored {
                commands.extend(snapshot::write(id, meta.kind, &text, stored.shows(), false));
            }
        }
    }
    commands.extend(set_missing(meta));
    Ok(stored.replace(client, commands).await?)
}

/// Makes the commands that move the value to another key.
fn refuse(id: &DocumentId, why: &str) -> Vec<Command> {
    vec![
        Command::new("RENAME").key(id.snapshot_key()).key(id.refused_key()),
        Command::new("PEXPIRE").key(id.refused_key()).arg(REFUSED_KEPT.as_millis().to_string()),
        Command::new("HSET").key(id.meta_key()).arg(REFUSED_FIELD).arg(why),
    ]
}

/// A value of the readable key, and everything that is needed to merge it.
#[derive(Debug)]
struct ForeignValue {
    kind: Kind,
    written: Bytes,
    /// The document as the last snapshot showed it.
    content: CatchUp,
    /// That snapshot, unless it is the text of the state.
    overwritten: Option<String>,
    /// The changes that lead back from that snapshot.
    changes: Vec<Change>,
    /// True if the log has later edits.
    is_edited: bool,
    /// Weight that the document may still gain, bytes.
    weight_left: usize,
    now_ms: u64,
}

/// Result of merging a value.
#[derive(Debug)]
struct Merged {
    /// Updates to publish.
    edits: Vec<Bytes>,
    /// The next snapshot.
    text: String,
    /// The changes from the overwritten snapshot to the next one, in order.
    changes: [Change; 2],
}

/// A refused value.
#[derive(Debug)]
struct Refused {
    why: &'static str,
    /// Previous value, which is written to the readable key again.
    restored: Option<String>,
}

impl ForeignValue {
    fn merge(self) -> Result<Merged, Refused> {
        let refused = |why, restored| Refused { why, restored };
        let document = self.load(READ_ONLY_CLIENT).ok_or(refused(DAMAGED, None))?;
        if self.kind != Kind::Text {
            let restored = export::readable(&document).ok();
            return Err(refused(
                "the values of a sheet are not taken from here: write to its cells",
                restored,
            ));
        }
        let current = export::readable(&document).map_err(|_| refused(DAMAGED, None))?;
        let overwritten = self.overwritten.as_deref().unwrap_or(&current);
        self.merge_text(document, &current, overwritten)
            .map_err(|why| refused(why, Some(overwritten.to_owned())))
    }

    fn merge_text(
        &self,
        document: Document,
        current: &str,
        overwritten: &str,
    ) -> Result<Merged, &'static str> {
        let written = std::str::from_utf8(&self.written).map_err(|_| "it is not UTF-8")?;
        if written.len() > DOCUMENT_BYTES_MAX / 2 {
            return Err(TOO_LONG);
        }
        let known = document.state_vector().encode();
        if TextDocument::of(document).map_err(|_| DAMAGED)?.visible().to_string() != current {
            return Err("the text has parts that would be lost");
        }
        let typed = Change::typed(overwritten, current, self.now_ms);
        let changes = [std::slice::from_ref(&typed), &self.changes].concat();
        let (is_edited, now_ms) = (self.is_edited, self.now_ms);
        let (text, hunks) =
            Written { text: &with_lf(written), current, changes: &changes, is_edited, now_ms }.merge();
        let set = Change { at_ms: now_ms, is_set: true, bytes: text.len(), hunks };
        let mut edits = Vec::new();
        if !set.hunks.is_empty() {
            // The client id depends on the result, and a document keeps the id that it was loaded with.
            let client = client_id(&known, current, &text, &set.hunks);
            let document = self.load(client).and_then(|document| TextDocument::of(document).ok());
            let update =
                document.and_then(|mut document| update(&mut document, &text, &set.hunks)).ok_or(DAMAGED)?;
            let (weight, _) = Update::measure(&update).map_err(|_| TOO_LONG)?;
            if text.len() > current.len() && weight.growth() > self.weight_left {
                return Err(TOO_LONG);
            }
            edits.extend(Pieces::of(update.into(), Bounds::DOCUMENT, PIECE_BYTES).map_err(|_| TOO_LONG)?);
        }
        Ok(Merged { edits, text, changes: [typed, set] })
    }

    fn load(&self, client: ClientId) -> Option<Document> {
        load::merge_as(self.kind.into(), client, self.content.clone()).ok().map(|loaded| loaded.document)
    }
}

/// Returns the client id of an edit: a hash of everything that decides its bytes.
fn client_id(known: &[u8], before: &str, after: &str, hunks: &[Hunk]) -> ClientId {
    let mut hash = Sha1::new().chain_update(known).chain_update(before).chain_update(after);
    for hunk in hunks {
        [hunk.at, hunk.inserted, hunk.deleted.len()]
            .iter()
            .for_each(|number| hash.update(number.to_le_bytes()));
    }
    let number = hash.finalize().iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte));
    (number % FIRST_RESERVED_CLIENT).max(READ_ONLY_CLIENT + 1)
}

/// Applies hunks to a document, so that it holds `text`. Returns the update, or `None` if the document
/// breaks.
pub(crate) fn update(document: &mut TextDocument, text: &str, hunks: &[Hunk]) -> Option<Vec<u8>> {
    let mut updates = Vec::new();
    for hunk in hunks {
        let (at, deleted) = (document.visible().scalar_of_byte(hunk.at), hunk.deleted.chars().count());
        updates.extend(document.splice(at, deleted, text.get(hunk.at..hunk.at + hunk.inserted)?, 0).ok()?);
    }
    yrs::merge_updates_v1(updates.iter().map(Vec::as_slice)).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rustidocs_runtime::client::document::{LogId, State};

    use super::*;

    fn value(kind: Kind, document: Option<&TextDocument>, written: &[u8]) -> ForeignValue {
        let update = document.map(|document| document.document().snapshot().unwrap().into());
        let state = update.map(|update| State { covers: LogId::START, update });
        ForeignValue {
            kind,
            written: Bytes::copy_from_slice(written),
            content: CatchUp { state, entries: Vec::new(), position: LogId::START },
            overwritten: None,
            changes: Vec::new(),
            is_edited: false,
            weight_left: 1 << 20,
            now_ms: 0,
        }
    }

    fn typed(text: &str) -> TextDocument {
        let mut document = TextDocument::new(1).unwrap();
        document.splice(0, 0, text, 0).unwrap();
        document
    }

    fn applied(document: &mut TextDocument, value: ForeignValue) -> String {
        for edit in value.merge().unwrap().edits {
            document.apply(&[&edit]);
        }
        document.visible().to_string()
    }

    #[test]
    fn what_was_typed_meanwhile_stays_and_a_value_that_is_taken_twice_counts_once() {
        let mut ana = typed("count 2, bread");
        let values = [(); 2].map(|()| value(Kind::Text, Some(&ana), b"count 3, bread"));
        ana.splice(14, 0, ", eggs", 0).unwrap();
        for value in values {
            assert_eq!(applied(&mut ana, value), "count 3, bread, eggs");
        }
    }

    #[test]
    fn what_is_no_text_or_too_heavy_is_refused_and_the_snapshot_is_put_back() {
        let refused = value(Kind::Text, None, &[0xff]).merge().unwrap_err();
        assert_eq!((refused.why, refused.restored.as_deref()), ("it is not UTF-8", Some("")));
        assert!(value(Kind::Sheet, None, b"1,2").merge().unwrap_err().why.contains("sheet"));
        let refused = value(Kind::Text, Some(&typed("short")), &[b'x'; 1 << 19]).merge().unwrap_err();
        assert_eq!((refused.why, refused.restored.as_deref()), (TOO_LONG, Some("short")));
    }

    proptest! {
        #[test]
        fn the_text_is_what_was_written(before in "[ab 🙂\n]{0,30}", after in "[ab 🙂\n]{0,30}") {
            let mut document = typed(&before);
            let value = value(Kind::Text, Some(&document), after.as_bytes());
            prop_assert_eq!(applied(&mut document, value), after);
        }
    }
}
