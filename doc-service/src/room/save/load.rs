//! Loads a document from its state and log, without entries that would break it. It is weighed first, so that
//! nothing is loaded for which there is no memory.

use bytes::Bytes;
use rustidocs_document::update::Update;
use rustidocs_document::{BadUpdate, Document, DocumentOptions, Kind, READ_ONLY_CLIENT, rebuild};
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogId};
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_sheet::document::genesis::genesis;
use shared::limits::LOG_PAGE_ENTRIES;
use shared::names::DocumentId;
use shared::protocol::StateVector;
use shared::protocol::state_vector::ClientId;

use crate::store::catalog::{CatalogError, Found};
use crate::store::memory::{self, Memory};

/// An empty update: no blocks, no deletions.
const EMPTY: &[u8] = &[0, 0];

/// A whole document as bytes, for readers.
#[derive(Debug, Clone)]
pub struct EncodedDocument {
    /// Kind of the document.
    pub kind: Kind,
    /// The whole document as one Yjs v1 update.
    pub update: Bytes,
    /// Memory that it takes when it is loaded, bytes.
    pub weight: usize,
}

/// The size of a state, or of log entries.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Size {
    /// Length of the encoding.
    pub bytes: usize,
    /// Memory in a loaded document, bytes.
    pub weight: usize,
}

impl Size {
    /// Returns the size of a log entry. One that is not valid is never applied, and has no weight.
    pub fn of_entry(update: &[u8]) -> Size {
        Size { bytes: update.len(), weight: Update::measure(update).map_or(0, |(weight, _)| weight.growth()) }
    }
}

impl std::ops::AddAssign for Size {
    fn add_assign(&mut self, other: Size) {
        self.bytes += other.bytes;
        self.weight += other.weight;
    }
}

/// State and log of a document, with their sizes.
#[derive(Debug)]
pub struct Weighed {
    /// State and log. The log has no empty updates, unless they make it long.
    pub content: CatchUp,
    /// Size of the state.
    pub state: Size,
    /// Size of the log.
    pub log: Size,
    /// State vector of the state.
    pub known: StateVector,
}

impl Weighed {
    /// Returns the weight of the document, bytes.
    pub fn weight(&self) -> usize {
        self.state.weight + self.log.weight
    }

    /// Returns the state if it is the whole document. Then it can be sent without being loaded.
    pub fn whole(&self, kind: Kind) -> Option<&Bytes> {
        let has_first_sheet =
            || Update::measure(&genesis()).is_ok_and(|(_, first)| self.known.covers(&first));
        let is_whole = self.content.entries.is_empty() && (kind == Kind::Text || has_first_sheet());
        self.content.state.as_ref().map(|state| &state.update).filter(|_| is_whole)
    }
}

/// Returns false for an empty update.
pub fn is_edit(update: &[u8]) -> bool {
    update != EMPTY
}

/// Weighs state and log.
///
/// # Errors
///
/// [`CatalogError::Damaged`] if the state is not valid. [`CatalogError::TooBig`] if the service has too
/// little memory for the document.
pub async fn weigh(memory: &Memory, mut content: CatchUp) -> Result<Weighed, CatalogError> {
    if content.entries.len() < LOG_PAGE_ENTRIES {
        content.entries.retain(|entry| is_edit(&entry.update));
    }
    let bytes =
        state_of(&content).len() + content.entries.iter().map(|entry| entry.update.len()).sum::<usize>();
    let weighing = memory::work(bytes, move || {
        let (weight, known) = Update::measure(state_of(&content)).map_err(damaged)?;
        let (state, mut log) =
            (Size { bytes: state_of(&content).len(), weight: weight.own }, Size::default());
        content.entries.iter().for_each(|entry| log += Size::of_entry(&entry.update));
        Ok::<_, CatalogError>(Weighed { content, state, log, known })
    });
    let weighed = weighing.await??;
    // Entries may be in the log twice, and a state weighs less than the entries that it was made of.
    if weighed.state.weight > memory.load_max() || weighed.log.weight > 2 * memory.load_max() {
        return Err(CatalogError::TooBig(weighed.weight()));
    }
    Ok(weighed)
}

/// A document as loaded from the cluster.
#[derive(Debug)]
pub struct Loaded {
    /// The document.
    pub document: Document,
    /// Log entries that would break the document and must be removed.
    pub culprits: Vec<LogId>,
}

/// Merges state and log. Malformed and hostile entries are skipped. A sheet has at least its first sheet.
///
/// # Errors
///
/// [`CatalogError::Damaged`] if the state itself cannot be read.
pub fn merge(options: impl Into<DocumentOptions>, content: CatchUp) -> Result<Loaded, CatalogError> {
    merge_as(options.into(), READ_ONLY_CLIENT, content)
}

/// Like [`merge`], for a document that is edited with this client id.
pub(super) fn merge_as(
    options: DocumentOptions,
    client: ClientId,
    content: CatchUp,
) -> Result<Loaded, CatalogError> {
    let state = state_of(&content);
    let mut document = Document::load(options, client, state).and_then(with_first_sheet).map_err(damaged)?;
    let updates: Vec<&[u8]> = content.entries.iter().map(|entry| &entry.update[..]).collect();
    let refused = document.apply_log(&updates).iter().filter(|applied| applied.is_err()).count();
    if !document.is_broken() {
        if refused > 0 {
            tracing::warn!(refused, "entries of a log are not applied: malformed or hostile");
        }
        return Ok(Loaded { document, culprits: Vec::new() });
    }
    let rebuilt = rebuild(options, client, state, &updates).map_err(damaged)?;
    let culprits = rebuilt.culprits.iter().filter_map(|at| Some(content.entries.get(*at)?.id)).collect();
    Ok(Loaded { document: with_first_sheet(rebuilt.document).map_err(damaged)?, culprits })
}

/// Adds the first sheet to a sheet document. All clients make it with the same bytes, and the service sends
/// it to clients that do not know how.
fn with_first_sheet(mut document: Document) -> Result<Document, BadUpdate> {
    if document.kind() == Kind::Sheet {
        document.apply(&genesis())?;
    }
    Ok(document)
}

fn state_of(content: &CatchUp) -> &[u8] {
    content.state.as_ref().map(|state| &state.update[..]).filter(|state| !state.is_empty()).unwrap_or(EMPTY)
}

fn damaged(why: impl ToString) -> CatalogError {
    CatalogError::Damaged(why.to_string())
}

/// Loads a document that is not open here, for a reader.
///
/// # Errors
///
/// The document does not exist, is damaged or too big, or a request to the cluster failed.
pub async fn encoded(
    client: &Client,
    memory: &Memory,
    id: &DocumentId,
    found: Found,
) -> Result<EncodedDocument, CatalogError> {
    let content = DocumentClient::new(client, id).load().await?;
    let options = match found {
        Found::Document(meta) => meta.options(),
        Found::Nothing if content.state.is_some() || !content.entries.is_empty() => Kind::Text.into(),
        Found::Nothing | Found::Deleted => return Err(CatalogError::Unknown(id.clone())),
    };
    encode(memory, options, content).await
}

/// Makes one update of a state and the entries after it.
///
/// # Errors
///
/// The document is damaged or too big, or there is no memory for it in time.
pub async fn encode(
    memory: &Memory,
    options: DocumentOptions,
    content: CatchUp,
) -> Result<EncodedDocument, CatalogError> {
    let weighed = weigh(memory, content).await?;
    let (kind, weight) = (options.kind, weighed.weight());
    if let Some(update) = weighed.whole(kind).cloned() {
        return Ok(EncodedDocument { kind, update, weight });
    }
    let encode =
        move || merge(options, weighed.content)?.document.encode_since(&StateVector::new()).map_err(damaged);
    Ok(EncodedDocument { kind, update: memory.with_copy(weight, encode).await??.into(), weight })
}

/// Removes log entries that would break the document of every reader.
///
/// # Errors
///
/// [`ClientError`] if the cluster cannot be reached or refuses the command.
pub async fn remove_culprits(
    client: &Client,
    id: &DocumentId,
    culprits: &[LogId],
) -> Result<(), ClientError> {
    if culprits.is_empty() {
        return Ok(());
    }
    tracing::error!(document = %id, ?culprits, "log entries broke the document and are removed");
    let command = Command::new("XDEL").key(id.log_key()).idempotent();
    let command = culprits.iter().fold(command, |command, culprit| command.arg(culprit.to_string()));
    client.call(command).await.map(drop)
}

#[cfg(test)]
mod tests {
    use rustidocs_document::text;
    use rustidocs_runtime::client::document::{LogEntry, State};
    use yrs::{Doc, Text, Transact, WriteTxn};

    use super::*;

    fn typed(doc: &Doc, letters: &str) -> Bytes {
        let mut transaction = doc.transact_mut();
        let content = transaction.get_or_insert_text("content");
        content.push(&mut transaction, letters);
        transaction.encode_update_v1().into()
    }

    fn entries(updates: Vec<Bytes>) -> Vec<LogEntry> {
        let id = |at: usize| LogId { ms: 1, sequence: at as u64 };
        updates.into_iter().enumerate().map(|(at, update)| LogEntry::new(id(at + 1), update)).collect()
    }

    #[test]
    fn a_document_is_its_state_and_the_log_behind_it() {
        let doc = Doc::with_client_id(5);
        let (first, second, third) = (typed(&doc, "a"), typed(&doc, "b"), typed(&doc, "c"));
        let content = CatchUp {
            state: Some(State { covers: LogId { ms: 1, sequence: 1 }, update: first.clone() }),
            // The first entry again, as reading an entry twice changes nothing.
            entries: entries(vec![first, second, third]),
            position: LogId { ms: 1, sequence: 3 },
        };
        let loaded = merge(Kind::Text, content).unwrap();
        assert_eq!(text::plain(&loaded.document).unwrap(), "abc");
    }

    #[test]
    fn bad_entries_are_left_out_and_a_bad_state_is_damage() {
        let doc = Doc::with_client_id(5);
        let updates = vec![typed(&doc, "a"), Bytes::from_static(&[255; 40]), typed(&doc, "b")];
        let content = CatchUp { state: None, entries: entries(updates), position: LogId::START };
        assert_eq!(text::plain(&merge(Kind::Text, content).unwrap().document).unwrap(), "ab");
        let state = Some(State { covers: LogId::START, update: Bytes::from_static(b"no update") });
        let damaged = merge(Kind::Text, CatchUp { state, entries: Vec::new(), position: LogId::START });
        assert!(matches!(damaged, Err(CatalogError::Damaged(_))));
    }
}
