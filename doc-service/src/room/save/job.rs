//! A single save operation, which runs in its own task. The room only has to merge any missed updates in
//! small batches and provide the document's content.

use std::sync::Arc;

use bytes::Bytes;
use rustidocs_calc::has_formulas;
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_catalog::set_missing_fields;
use rustidocs_document::update::Update;
use rustidocs_document::users::Author;
use rustidocs_document::{Document, DocumentKind, DocumentOptions, READ_ONLY_CLIENT};
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogEntry, LogId, StoredState};
use rustidocs_runtime::client::{ClientError, Command};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, now_ms, sleep, timeout};
use shared::limits::ROOM_BATCH_MESSAGES;
use shared::names::DocumentId;
use shared::protocol::Message;
use tokio::sync::{mpsc, oneshot};

use super::capture::{Capture, Content, EncodedState};
use super::changes::{self, SnapshotDiff};
use super::load::{STILL_PENDING, Size, is_edit};
use super::snapshot::{self, SnapshotSource, StoredKeys};
use super::snapshot_edits::SnapshotEdits;
use super::{external_write, lease, tail};
use crate::room::Context;
use crate::store::catalog::{CatalogError, Meta, MetaLookup};
use crate::store::export::{ExportError, ReplicaUse, WorkbookState};
use crate::store::history::archive::{self, TrimmedLog};
use crate::store::memory;
use crate::store::outbox::{EventType, Subject};

/// Maximum attempts per save. An attempt fails on a concurrent write.
const TRIES: usize = 6;

/// Delays, in milliseconds, before each check that the replica's revision matches the room's. The two differ
/// while an edit is in flight between them.
const REPLICA_PAUSES_MS: [u64; 6] = [0, 5, 15, 40, 100, 600];

/// Overall timeout for the replica's revision to match the room's.
const REPLICA_DEADLINE: Duration = Duration::from_secs(5);

/// The inputs to a save.
#[derive(Debug)]
pub struct SaveJob {
    /// State that all rooms share.
    pub context: Arc<Context>,
    /// True if the room has clients. Otherwise no replica is opened for formula values, because it would keep
    /// the room open.
    pub has_clients: bool,
    /// The document id.
    pub id: DocumentId,
    /// The options that the room loaded the document with.
    pub options: DocumentOptions,
    /// The document's estimated memory usage, in bytes.
    pub weight: usize,
    /// The encoded size of the document's state and log, in bytes.
    pub stored_bytes: usize,
    /// Id of the last log entry covered by the state that the room most recently wrote or merged.
    pub covers: LogId,
    /// The position up to which saves have read the log and passed its entries to the room.
    pub position: LogId,
    /// Whether a new state is needed.
    pub state: StateRequirement,
    /// True if the log may be missing some of the document's edits.
    pub doubts_log: bool,
    /// True if the document was edited since the last save.
    pub is_modified: bool,
    /// True if the document is closing, so the save must release the lease, and write the state or record the
    /// [`tail`].
    pub is_last: bool,
    /// Channel for requests to the room.
    pub room: mpsc::Sender<SaveRequest>,
}

/// Whether a save must also write the state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StateRequirement {
    /// Only the snapshot needs to be written.
    None,
    /// The log has grown, so the lease holder should write the state.
    Wanted,
    /// This service writes the state, regardless of the lease.
    Urgent,
}

/// Requests from a save to its room.
#[derive(Debug)]
pub enum SaveRequest {
    /// Merges these log entries.
    Merge(Vec<LogEntry>, oneshot::Sender<()>),
    /// Merges this state.
    MergeState(Bytes, oneshot::Sender<()>),
    /// Returns whether the room received unlogged updates before this save.
    HasUnlogged(oneshot::Sender<bool>),
    /// Returns the document's revision, unless it is corrupt.
    Revision(oneshot::Sender<Option<u64>>),
    /// Returns the document's content. The room does not reply if it must reload the document.
    Capture {
        /// True if the state is needed too.
        with_state: bool,
        /// The content.
        reply: oneshot::Sender<Capture>,
    },
}

/// Result of a save.
#[derive(Debug)]
pub enum SaveOutcome {
    /// The snapshot was written. Contains the size of the state if the state was also written.
    Written(Option<Size>),
    /// Another service has the lease.
    ByAnother,
    /// The document was deleted.
    Deleted,
    /// The document was created with different options after the room opened it.
    Created,
    /// The document is corrupt and must be reloaded.
    Damaged(String),
    /// The save failed for the given reason, and nothing was written. All edits are still in the log.
    Failed(String),
}

/// The result of a save's first round trip.
struct FirstRead {
    stored: StoredKeys,
    /// The rest of the log, if it was requested and fits in one page.
    tail: Option<CatchUp>,
    has_lease: bool,
}

enum SaveAbort {
    Saved(SaveOutcome),
    Again,
}

impl From<ClientError> for SaveAbort {
    fn from(error: ClientError) -> SaveAbort {
        SaveAbort::Saved(SaveOutcome::Failed(error.to_string()))
    }
}

impl From<CatalogError> for SaveAbort {
    fn from(error: CatalogError) -> SaveAbort {
        SaveAbort::Saved(match error {
            CatalogError::Damaged(why) => SaveOutcome::Damaged(why),
            other => SaveOutcome::Failed(other.to_string()),
        })
    }
}

impl SaveJob {
    /// Saves the document. Afterward, `covers` and `position` show how far the room has read.
    pub async fn run(&mut self) -> SaveOutcome {
        for _ in 0..TRIES {
            match self.attempt().await {
                Ok(saved) | Err(SaveAbort::Saved(saved)) => return saved,
                Err(SaveAbort::Again) => {}
            }
        }
        SaveOutcome::Failed("too many concurrent writes to this document".into())
    }

    async fn attempt(&mut self) -> Result<SaveOutcome, SaveAbort> {
        // Read the keys before the log, so that the room receives every edit that the keys reflect.
        let log = DocumentClient::new(&self.context.client, &self.id);
        let FirstRead { stored, tail, has_lease } = self.read_keys(&log).await?;
        let found = stored.metadata();
        match &found {
            MetaLookup::Deleted => return Ok(SaveOutcome::Deleted),
            MetaLookup::Document(meta) if meta.options() != self.options => return Ok(SaveOutcome::Created),
            _ => {}
        }
        if stored.has_external_write().await? {
            Box::pin(external_write::ingest(&self.context, &self.id)).await?;
            return Err(SaveAbort::Again);
        }

        if self.is_last && !(has_lease && self.can_keep_tail(&stored)) {
            self.state = StateRequirement::Urgent;
        }
        let with_state =
            self.state == StateRequirement::Urgent || (has_lease && self.state == StateRequirement::Wanted);
        let read_from = self.position;
        let announced = stored.announced_position();
        let mut trimmed = self.catch_up(&log, &stored, tail, with_state).await?;
        let has_lost_entries =
            has_lease && !with_state && !stored.log_reaches(&self.context.client, read_from).await?;
        if has_lost_entries || self.request(SaveRequest::HasUnlogged).await? {
            self.doubts_log = true;
        }
        trimmed.has_unlogged = self.doubts_log;
        if !with_state && self.doubts_log {
            self.state = StateRequirement::Urgent;
            return Err(SaveAbort::Again);
        }
        if !with_state && !has_lease {
            return Ok(SaveOutcome::ByAnother);
        }

        let is_sheet = self.options.kind == DocumentKind::Sheet;
        let copy_bytes = if with_state || is_sheet { self.weight } else { 0 };
        let permit = self.context.memory.reserve_copy(copy_bytes).await?;
        let Capture { content, revision, state, unlogged } = self.capture(with_state).await?;
        let source = match unlogged {
            _ if is_sheet => SnapshotSource::Sheet,
            _ if with_state => SnapshotSource::State(self.position),
            Some(edits) => SnapshotSource::Edits(SnapshotEdits::through(self.position).with_unlogged(edits)),
            // Only a state can identify the edits in this text.
            None => {
                self.state = StateRequirement::Wanted;
                return Err(SaveAbort::Again);
            }
        };
        let (mut commands, differs) = self.snapshot_commands(&stored, content, revision, source).await?;

        let mut size = None;
        let mut is_upload_due = false;
        if let Some(state) = state {
            if let Some(history) = &self.context.history {
                let (archive, is_due) =
                    history.archive_commands(&self.id, &trimmed, self.position, &state.update);
                commands.extend(archive);
                is_upload_due = is_due;
            }
            if self.doubts_log {
                // Asks the other subscribers to read this state.
                let announcement = Message::SyncStep1(&state.known.encode()).encode();
                commands.push(Command::new("SPUBLISH").key(self.id.channel()).arg(announcement));
            }
            let (writes, written) = self.state_commands(state).await?;
            commands.extend(writes);
            size = Some(written);
        } else if self.is_last {
            commands.extend(Box::pin(self.tail_commands(&log, &stored)).await?);
        }
        drop(permit);

        let (meta, is_new) = match found {
            MetaLookup::Document(meta) if meta.created > 0 => (meta, false),
            // Create the metadata for an implicitly created document.
            _ => {
                let implicit = self.context.catalog.implicit_meta(&self.id).await?;
                (Meta { kind: self.options.kind, ..implicit }, true)
            }
        };
        if is_new {
            commands.extend(set_missing_fields(&meta));
        }

        // The room may have loaded edits that their own service could not announce.
        let mut edits = if announced < read_from && !with_state {
            Box::pin(log.read_log_since(announced)).await?.entries
        } else {
            trimmed.entries
        };
        edits.retain(|entry| entry.id > announced && is_edit(&entry.update));
        let is_modified = is_new || self.is_modified || differs || !edits.is_empty();
        commands.push(stored.mark_announced(self.position));
        if is_modified {
            commands.push(self.record_modified(&meta, &edits).await?);
        }

        if has_lease && self.is_last {
            commands.push(lease::release(&self.id));
        } else if has_lease {
            commands.push(lease::renew(&self.id, &self.context.holder));
        }
        if !stored.replace(&self.context.client, self.position, commands).await? {
            // Another service has saved, another client has written the text, the title has changed, or a
            // failover has lost entries that this save read.
            return Err(SaveAbort::Again);
        }

        if is_modified {
            self.announce_list_change(&meta);
        }
        if is_new {
            let author = edits.first().and_then(|entry| Author::decode(&entry.author));
            self.context.catalog.webhooks.notify(EventType::Created, Subject::new(&meta, author)).await;
        }
        if is_upload_due && let Some(history) = &self.context.history {
            history.schedule_upload(&self.id);
        }
        if with_state {
            self.covers = self.position;
        }
        Ok(SaveOutcome::Written(size))
    }

    /// Reads the stored keys and tries to acquire the lease, in one round trip.
    async fn read_keys(&self, log: &DocumentClient) -> Result<FirstRead, ClientError> {
        let mut reads = lease::acquire(&self.id, &self.context.holder);
        // Most saves only need the latest entries, which they read in the same round trip.
        let reads_tail = self.state == StateRequirement::None && self.covers <= self.position;
        if reads_tail {
            reads.push(log.page_command(self.position));
        }

        let (stored, mut replies) = StoredKeys::read(&self.context.client, &self.id, reads).await?;
        let page = if reads_tail { replies.pop() } else { None };
        let tail = page.and_then(|page| CatchUp::from_page(page, self.position));
        let has_lease = lease::is_held(&replies, &self.context.holder);
        Ok(FirstRead { stored, tail, has_lease })
    }

    /// Sends the room any stored state and log entries that it may be missing. Returns the data that a new
    /// state would replace.
    async fn catch_up(
        &mut self,
        log: &DocumentClient,
        stored: &StoredKeys,
        tail: Option<CatchUp>,
        with_state: bool,
    ) -> Result<TrimmedLog, SaveAbort> {
        let covers = stored.state_position().unwrap_or(LogId::START);
        // Reread the entries to be trimmed. After a failover, new entries may have ids below the read
        // position.
        let mut content = match (with_state, covers == self.covers) {
            (false, true) if let Some(tail) = tail => tail,
            (false, true) => log.read_log_since(self.position).await?,
            (true, true) => log.read_log_since(covers).await?,
            // A state written by another service may contain edits that were lost from the log or never
            // logged.
            (_, false) => log.load().await?,
        };
        if with_state && content.position == covers {
            // The new state's header must differ from the old one's.
            self.context.client.call(log.log_command(&[0, 0]).idempotent()).await?;
            let again = log.read_log_since(covers).await?;
            content = CatchUp { state: again.state.or(content.state), ..again };
        }
        #[cfg(feature = "sim")]
        if rustidocs_runtime::sim::trigger_bug("blind-snapshot-overwrite") {
            (content.state, content.entries) = (None, Vec::new());
        }

        if let Some(StoredState { covers, update }) = content.state {
            self.request(|reply| SaveRequest::MergeState(update, reply)).await?;
            self.covers = covers;
        }
        for entries in content.entries.chunks(ROOM_BATCH_MESSAGES) {
            self.request(|reply| SaveRequest::Merge(entries.to_vec(), reply)).await?;
        }
        self.position = content.position;

        let progress = stored.history_end();
        let begins_history = with_state && self.context.history.is_some() && progress.is_none();
        let old_state = if begins_history { log.load_state().await?.map(|state| state.update) } else { None };
        Ok(TrimmedLog { from: covers, progress, old_state, entries: content.entries, has_unlogged: false })
    }

    /// Copies the document's content.
    async fn capture(&self, with_state: bool) -> Result<Capture, SaveAbort> {
        // An open replica already has the cells, which the room would have to decode one by one.
        if self.options.kind == DocumentKind::Sheet
            && !with_state
            && let Some((revision, live)) = self.replica_state(ReplicaUse::IfOpen).await
        {
            return Ok(Capture {
                content: Content::Sheet(Box::new(live)),
                revision,
                state: None,
                unlogged: None,
            });
        }
        self.request(|reply| SaveRequest::Capture { with_state, reply }).await
    }

    /// Builds the commands that write the snapshot. Also returns whether it differs from the stored one.
    async fn snapshot_commands(
        &self,
        stored: &StoredKeys,
        content: Content,
        revision: u64,
        source: SnapshotSource,
    ) -> Result<(Vec<Command>, bool), SaveAbort> {
        let id = self.id.clone();
        let kind = self.options.kind;
        let old = stored.readable().clone();
        let old_revision = stored.revision().filter(|old| *old != revision);
        let (revision, readable) = match content {
            Content::Text(text) => (revision, text),
            Content::Sheet(workbook) => match self.csv(revision, *workbook).await {
                Ok(Ok(csv)) => csv,
                // Keep the older snapshot.
                Ok(Err(ExportError::NotComputed)) => {
                    let commands = if old.is_null() { vec![snapshot::mark_absent(&id)] } else { Vec::new() };
                    return Ok((commands, false));
                }
                Ok(Err(error)) => return Err(SaveAbort::Saved(SaveOutcome::Damaged(error.to_string()))),
                Err(panicked) => return Err(SaveAbort::Saved(SaveOutcome::Damaged(panicked.to_string()))),
            },
        };

        let bytes = readable.len() + old.as_bytes().map_or(0, <[u8]>::len);
        // A word diff takes about as long as loading a document of this size.
        let writing = memory::run_or_offload(bytes * 8, move || {
            let mut commands = snapshot::write(&id, &readable, Some(revision), &source);
            match (kind, old.as_str()) {
                (DocumentKind::Text, Some(old)) => {
                    let diff = SnapshotDiff::from_typing(old, &readable, now_ms());
                    commands.extend(SnapshotDiff { old_revision, ..diff }.commands(&id));
                }
                (DocumentKind::Text, None) => commands.push(changes::clear(&id)),
                (DocumentKind::Sheet, _) => {}
            }
            (commands, old.as_str() != Some(&readable))
        });
        Ok(writing.await?)
    }

    /// Returns a workbook snapshot that is at least as recent as the capture, with its revision. Prefers the
    /// replica's values, because the replica only recalculates what has changed.
    async fn csv(
        &self,
        revision: u64,
        captured: WorkbookState,
    ) -> Result<Result<(u64, String), ExportError>, task::JoinError> {
        let check = move || {
            let needs_values = captured.checkpoint.is_none() && has_formulas(&captured.workbook);
            (needs_values, captured)
        };
        let (needs_values, captured) = task::spawn_blocking(check).await?;
        let live = if needs_values { self.replica_state(ReplicaUse::Open).await } else { None };
        let (revision, workbook) = live.unwrap_or((revision, captured));
        task::spawn_blocking(move || Ok((revision, workbook.readable_snapshot()?))).await
    }

    /// Returns the replica's revision and workbook once it has the same revision as the room.
    async fn replica_state(&self, usage: ReplicaUse) -> Option<(u64, WorkbookState)> {
        if !self.has_clients {
            return None;
        }
        let matching = async {
            for pause_ms in REPLICA_PAUSES_MS {
                sleep(Duration::from_millis(pause_ms)).await;
                let (revision, state) = self.context.live_workbooks.state(&self.id, usage).await?;
                if revision == self.request(SaveRequest::Revision).await.ok()?? {
                    return Some((revision, state));
                }
            }
            None
        };
        timeout(REPLICA_DEADLINE, matching).await.ok()?
    }

    /// Checks that a state can be loaded. Returns the commands that replace the log with the state, along
    /// with the state's size.
    async fn state_commands(&self, state: EncodedState) -> Result<(Vec<Command>, Size), SaveAbort> {
        let id = self.id.clone();
        let kind = self.options.kind;
        let covers = self.position;
        let log = DocumentClient::new(&self.context.client, &self.id);
        let writing = memory::run_or_offload(self.weight, move || {
            let EncodedState { update, known, waiting, least_weight } = state;
            let (weight, _) = Update::measure(&update).ok()?;
            let copy = Document::load(kind, READ_ONLY_CLIENT, &update).ok()?;
            if copy.state_vector() != known {
                return None;
            }
            drop(copy);

            let mut commands = vec![
                Command::new("SET").key(id.state_key()).arg(StoredState::encode(covers, &update)),
                Command::new("XTRIM").key(id.log_key()).arg("MINID").arg(covers.next().to_string()),
            ];
            commands.extend(waiting.iter().map(|update| log.log_command(update).arg("a").arg(STILL_PENDING)));
            let waiting: usize = waiting.iter().map(|update| Size::from_entry(update).weight).sum();
            Some((commands, Size { bytes: update.len(), weight: weight.own.max(least_weight) + waiting }))
        });
        writing.await?.ok_or_else(|| {
            SaveAbort::Saved(SaveOutcome::Damaged("failed to read back the document state".into()))
        })
    }

    /// Returns true if the history can take the edits of a tail. Without a history, deleted text must not
    /// stay in a closed document's keys.
    fn can_keep_tail(&self, stored: &StoredKeys) -> bool {
        let has_history =
            self.context.history.as_ref().is_some_and(|history| !history.store.is_unavailable());
        has_history && stored.history_end().is_some() && stored.state_position() == Some(self.covers)
    }

    /// Builds the commands that record the log as a tail, and add its new entries to the history.
    async fn tail_commands(
        &self,
        log: &DocumentClient,
        stored: &StoredKeys,
    ) -> Result<Vec<Command>, SaveAbort> {
        let mut commands = vec![tail::record(&self.id, self.covers, self.position)];
        let from = stored.tail_end().unwrap_or(self.covers);
        if from < self.position {
            let mut entries = log.read_log_since(from).await?.entries;
            entries.retain(|entry| entry.id <= self.position);
            commands.push(archive::copy_command(&self.id, from, self.position, &entries));
        }
        Ok(commands)
    }

    /// Queues the webhooks for new edits, and moves the document to the top of the document list. Returns the
    /// command that updates the document's metadata.
    async fn record_modified(&self, meta: &Meta, edits: &[LogEntry]) -> Result<Command, SaveAbort> {
        let is_unlogged = edits.is_empty() && self.doubts_log;
        let authors = edits.iter().map(|edit| &edit.author[..]).chain(is_unlogged.then_some(&[][..]));
        self.context.catalog.webhooks.notify_edits(meta, authors.collect()).await?;

        let now = now_ms();
        // Add the document to the list first. Entries for nonexistent documents are skipped, whereas a saved
        // document with no entry could not be found.
        match self.context.catalog.mark_modified(meta, now).await {
            // Another client has stored unrelated data under the list's key. This must not prevent saving.
            Err(ClientError::Server(error)) => {
                tracing::error!(
                    document = %self.id,
                    workspace = meta.workspace,
                    %error,
                    "failed to add the document to the catalog"
                );
            }
            listed => listed?,
        }

        let note = Command::new("HSET").key(self.id.meta_key()).arg("modified").arg(now.to_string());
        let note = note.arg("bytes").arg(self.stored_bytes.to_string());
        let Some(last) = edits.last() else { return Ok(note) };
        let changed_by = Author::decode(&last.author).map(|author| author.shown_name("")).unwrap_or_default();
        Ok(note.arg("changed_by").arg(changed_by))
    }

    /// Notifies clients that the document's entry in the list has changed.
    fn announce_list_change(&self, meta: &Meta) {
        if self.is_last {
            // The service may be about to exit.
            ChangeTopic::List(&meta.workspace).publish(&self.context.client);
        } else {
            self.context.list_changes.announce(&self.context.client, &meta.workspace);
        }
    }

    async fn request<T>(&self, ask: impl FnOnce(oneshot::Sender<T>) -> SaveRequest) -> Result<T, SaveAbort> {
        let (reply, answer) = oneshot::channel();
        let _ = self.room.send(ask(reply)).await;
        answer
            .await
            .map_err(|_| SaveAbort::Saved(SaveOutcome::Failed("the document is being reloaded".into())))
    }
}
