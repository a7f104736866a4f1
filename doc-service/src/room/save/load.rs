//! Loads a document from its state and log, skipping entries that would corrupt it. The document's size is
//! estimated first to check that it will fit in memory.

use bytes::Bytes;
use rustidocs_document::update::Update;
use rustidocs_document::{
    Document, DocumentKind, DocumentOptions, READ_ONLY_CLIENT, UpdateValidationError, rebuild,
};
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogEntry, LogId};
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_sheet::document::genesis::genesis;
use shared::limits::LOG_PAGE_ENTRIES;
use shared::names::DocumentId;
use shared::protocol::StateVector;
use shared::protocol::state_vector::ClientId;

use crate::store::catalog::{CatalogError, MetaLookup};
use crate::store::memory::{self, MemoryBudget};

/// An empty update: no blocks, no deletions.
const EMPTY: &[u8] = &[0, 0];

/// A complete document, encoded for read requests.
#[derive(Debug, Clone)]
pub struct EncodedDocument {
    /// The document kind.
    pub kind: DocumentKind,
    /// The whole document as one Yjs v1 update.
    pub update: Bytes,
    /// Memory usage when loaded, in bytes.
    pub weight: usize,
}

/// The size of a state, or of log entries.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Size {
    /// Encoded length.
    pub bytes: usize,
    /// Memory usage in a loaded document, in bytes.
    pub weight: usize,
}

impl Size {
    /// Returns a log entry's size. Invalid entries are never applied, so their memory usage is zero.
    pub fn from_entry(update: &[u8]) -> Size {
        Size { bytes: update.len(), weight: Update::measure(update).map_or(0, |(weight, _)| weight.growth()) }
    }
}

impl std::ops::AddAssign for Size {
    fn add_assign(&mut self, other: Size) {
        self.bytes += other.bytes;
        self.weight += other.weight;
    }
}

/// A document's state and log, with their sizes.
#[derive(Debug)]
pub struct MeasuredContent {
    /// The state and the log. Empty updates are omitted unless a large number of them have accumulated in the
    /// log.
    pub content: CatchUp,
    /// Size of the state.
    pub state: Size,
    /// Size of the log.
    pub log: Size,
    /// The state vector of the stored document.
    pub known: StateVector,
}

impl MeasuredContent {
    /// Returns the document's estimated memory usage, in bytes.
    pub fn weight(&self) -> usize {
        self.state.weight + self.log.weight
    }

    /// Returns the state if it contains the whole document, in which case it can be sent without loading the
    /// document.
    pub fn complete_state(&self, kind: DocumentKind) -> Option<&Bytes> {
        let has_first_sheet =
            || Update::measure(&genesis()).is_ok_and(|(_, first)| self.known.covers(&first));
        let is_whole = self.content.entries.is_empty() && (kind == DocumentKind::Text || has_first_sheet());
        self.content.state.as_ref().map(|state| &state.update).filter(|_| is_whole)
    }
}

/// Returns false for an empty update.
pub fn is_edit(update: &[u8]) -> bool {
    update != EMPTY
}

/// The author of a log entry that a save has copied from the trimmed log, because the update's dependencies
/// are still missing. Such an entry is no reason to open the document again.
pub const STILL_PENDING: &str = r#"{"pending":true}"#;

/// Adds updates to a document's content, as if they were at the end of its log.
pub(super) fn append(content: &mut CatchUp, updates: impl Iterator<Item = Bytes>) {
    let position = content.position;
    content.entries.extend(updates.map(|update| LogEntry::new(position, update)));
}

/// Measures the state and log.
///
/// # Errors
///
/// Returns [`CatalogError::Damaged`] if the state is invalid, or [`CatalogError::TooBig`] if the service does
/// not have enough memory for the document.
pub async fn measure(memory: &MemoryBudget, mut content: CatchUp) -> Result<MeasuredContent, CatalogError> {
    if content.entries.len() < LOG_PAGE_ENTRIES {
        content.entries.retain(|entry| is_edit(&entry.update));
    }
    let log_bytes: usize = content.entries.iter().map(|entry| entry.update.len()).sum();
    let bytes = state_bytes(&content).len() + log_bytes;

    let weighing = memory::run_or_offload(bytes, move || {
        let (weight, known) = Update::measure(state_bytes(&content)).map_err(CatalogError::corrupt)?;
        let state = Size { bytes: state_bytes(&content).len(), weight: weight.own };
        let mut log = Size::default();
        for entry in &content.entries {
            log += Size::from_entry(&entry.update);
        }
        Ok::<_, CatalogError>(MeasuredContent { content, state, log, known })
    });
    let weighed = weighing.await??;

    // The log may contain duplicates, and a state is smaller than the entries it was built from.
    if weighed.state.weight > memory.load_limit() || weighed.log.weight > 2 * memory.load_limit() {
        return Err(CatalogError::TooBig(weighed.weight()));
    }
    Ok(weighed)
}

/// A document as loaded from the cluster.
#[derive(Debug)]
pub struct LoadResult {
    /// The document.
    pub document: Document,
    /// Log entries that would corrupt the document and must be removed.
    pub culprits: Vec<LogId>,
}

/// Merges the state and the log, skipping malformed and malicious entries. For a spreadsheet, also ensures
/// that the first sheet exists.
///
/// # Errors
///
/// Returns [`CatalogError::Damaged`] if the state itself cannot be read.
pub fn merge(options: impl Into<DocumentOptions>, content: CatchUp) -> Result<LoadResult, CatalogError> {
    merge_with_client_id(options.into(), READ_ONLY_CLIENT, content)
}

/// Like [`merge`], but uses the given client id for edits to the document.
pub(super) fn merge_with_client_id(
    options: DocumentOptions,
    client: ClientId,
    content: CatchUp,
) -> Result<LoadResult, CatalogError> {
    let state = state_bytes(&content);
    let mut document =
        Document::load(options, client, state).and_then(with_first_sheet).map_err(CatalogError::corrupt)?;
    let updates: Vec<&[u8]> = content.entries.iter().map(|entry| &entry.update[..]).collect();
    let refused = document.apply_log(&updates).iter().filter(|applied| applied.is_err()).count();
    if !document.is_broken() {
        if refused > 0 {
            tracing::warn!(refused, "skipped malformed or malicious log entries");
        }
        return Ok(LoadResult { document, culprits: Vec::new() });
    }

    let rebuilt = rebuild(options, client, state, &updates).map_err(CatalogError::corrupt)?;
    let culprits = rebuilt.culprits.iter().filter_map(|at| Some(content.entries.get(*at)?.id)).collect();
    let document = with_first_sheet(rebuilt.document).map_err(CatalogError::corrupt)?;
    Ok(LoadResult { document, culprits })
}

/// Adds the first sheet to a spreadsheet. Every client generates a byte-identical update for this sheet, and
/// the service sends the update to clients that cannot generate it.
fn with_first_sheet(mut document: Document) -> Result<Document, UpdateValidationError> {
    if document.kind() == DocumentKind::Sheet {
        document.apply(&genesis())?;
    }
    Ok(document)
}

fn state_bytes(content: &CatchUp) -> &[u8] {
    match &content.state {
        Some(state) if !state.update.is_empty() => &state.update,
        _ => EMPTY,
    }
}

/// Loads a document for reading when it is not open in this service.
///
/// # Errors
///
/// Fails if the document does not exist, is corrupt, or is too large, or if a cluster request fails.
pub async fn load_encoded(
    client: &Client,
    memory: &MemoryBudget,
    id: &DocumentId,
    found: MetaLookup,
) -> Result<EncodedDocument, CatalogError> {
    let mut content = DocumentClient::new(client, id).load().await?;
    super::tail::merge(client, id, &mut content).await?;
    let options = match found {
        MetaLookup::Document(meta) => meta.options(),
        MetaLookup::Nothing if content.state.is_some() || !content.entries.is_empty() => {
            DocumentKind::Text.into()
        }
        MetaLookup::Nothing | MetaLookup::Deleted => return Err(CatalogError::Unknown(id.clone())),
    };
    encode(memory, options, content).await
}

/// Merges a state and the subsequent entries into one update.
///
/// # Errors
///
/// Fails if the document is corrupt or too large, or if not enough memory becomes available in time.
pub async fn encode(
    memory: &MemoryBudget,
    options: DocumentOptions,
    content: CatchUp,
) -> Result<EncodedDocument, CatalogError> {
    let weighed = measure(memory, content).await?;
    let kind = options.kind;
    let weight = weighed.weight();
    if let Some(update) = weighed.complete_state(kind).cloned() {
        return Ok(EncodedDocument { kind, update, weight });
    }

    let encode = move || {
        let document = merge(options, weighed.content)?.document;
        document.encode_since(&StateVector::new()).map_err(CatalogError::corrupt)
    };
    let update = memory.with_copy_reservation(weight, encode).await??;
    Ok(EncodedDocument { kind, update: update.into(), weight })
}

/// Removes log entries that would corrupt the document for every reader.
///
/// # Errors
///
/// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
pub async fn remove_bad_entries(
    client: &Client,
    id: &DocumentId,
    culprits: &[LogId],
) -> Result<(), ClientError> {
    if culprits.is_empty() {
        return Ok(());
    }
    tracing::error!(document = %id, ?culprits, "removing log entries that corrupted the document");
    let mut command = Command::new("XDEL").key(id.log_key()).idempotent();
    for culprit in culprits {
        command = command.arg(culprit.to_string());
    }
    client.call(command).await.map(drop)
}

#[cfg(test)]
mod tests {
    use rustidocs_document::text;
    use rustidocs_runtime::client::document::StoredState;
    use yrs::{Doc, Text, Transact, WriteTxn};

    use super::*;

    fn type_text(doc: &Doc, letters: &str) -> Bytes {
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
    fn loads_document_from_state_and_log() {
        let doc = Doc::with_client_id(5);
        let first = type_text(&doc, "a");
        let second = type_text(&doc, "b");
        let third = type_text(&doc, "c");
        let content = CatchUp {
            state: Some(StoredState { covers: LogId { ms: 1, sequence: 1 }, update: first.clone() }),
            // Repeats the first entry, since applying an entry is idempotent.
            entries: entries(vec![first, second, third]),
            position: LogId { ms: 1, sequence: 3 },
        };
        let loaded = merge(DocumentKind::Text, content).unwrap();
        assert_eq!(text::plain_text(&loaded.document).unwrap(), "abc");
    }

    #[test]
    fn bad_entries_are_skipped_but_bad_state_is_an_error() {
        let doc = Doc::with_client_id(5);
        let updates = vec![type_text(&doc, "a"), Bytes::from_static(&[255; 40]), type_text(&doc, "b")];
        let content = CatchUp { state: None, entries: entries(updates), position: LogId::START };
        assert_eq!(text::plain_text(&merge(DocumentKind::Text, content).unwrap().document).unwrap(), "ab");
        let state = Some(StoredState { covers: LogId::START, update: Bytes::from_static(b"no update") });
        let damaged =
            merge(DocumentKind::Text, CatchUp { state, entries: Vec::new(), position: LogId::START });
        assert!(matches!(damaged, Err(CatalogError::Damaged(_))));
    }
}
