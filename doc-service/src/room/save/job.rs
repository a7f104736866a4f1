//! One save from start to end. It runs in its own task. The room only merges the updates that it has missed,
//! a few at a time, and gives its content.

use std::sync::Arc;

use bytes::Bytes;
use rustidocs_calc::has_formulas;
use rustidocs_catalog::notifications::Topic;
use rustidocs_catalog::set_missing;
use rustidocs_document::guard::Broken;
use rustidocs_document::people::Author;
use rustidocs_document::update::Update;
use rustidocs_document::{Document, DocumentOptions, Kind, READ_ONLY_CLIENT, text};
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogEntry, LogId, State};
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, now_ms, sleep, timeout};
use rustidocs_sheet::Workbook;
use shared::limits::ROOM_BATCH_MESSAGES;
use shared::names::DocumentId;
use shared::protocol::{Message, StateVector};
use tokio::sync::{mpsc, oneshot};

use super::changes::{self, Change};
use super::load::{Size, is_edit};
use super::snapshot::{self, Stored};
use super::{foreign, lease};
use crate::store::catalog::{Catalog, CatalogError, Found, Meta};
use crate::store::export::{ExportError, LiveWorkbooks, WorkbookState};
use crate::store::history::History;
use crate::store::history::keeping::Trimmed;
use crate::store::memory::{self, Memory};

/// Number of attempts of a save. An attempt fails if another client has written meanwhile.
const TRIES: usize = 6;

/// Pauses, in milliseconds, before each attempt to find the replica at the room's revision. The two differ
/// while an edit travels between them.
const REPLICA_PAUSES_MS: [u64; 6] = [0, 5, 15, 40, 100, 600];

/// Time limit for all those attempts.
const REPLICA_DEADLINE: Duration = Duration::from_secs(5);

/// Input of a save.
#[derive(Debug)]
pub struct Job {
    /// Client of the cluster.
    pub client: Client,
    /// The list of documents.
    pub catalog: Catalog,
    /// The source of formula values. `None` if the room has no clients, because a replica would keep it open.
    pub live_workbooks: Option<Arc<LiveWorkbooks>>,
    /// The history, if the service has an object store.
    pub history: Option<Arc<History>>,
    /// The memory for copies of the document.
    pub memory: Arc<Memory>,
    /// Id of the document.
    pub id: DocumentId,
    /// The options with which the room has loaded the document.
    pub options: DocumentOptions,
    /// Weight of the document, bytes.
    pub weight: usize,
    /// Name of this service as holder of the lease.
    pub holder: String,
    /// Id of the last log entry in the state that the room wrote or merged last.
    pub covers: LogId,
    /// Id of a log entry. The room certainly has the log up to it.
    pub position: LogId,
    /// Need for a new state.
    pub state: StateNeed,
    /// True if the log may lack edits of the document.
    pub doubts_log: bool,
    /// True if the document was edited since the last save.
    pub is_modified: bool,
    /// True if the document is being closed, so that the save must release the lease.
    pub is_last: bool,
    /// Channel for requests to the room.
    pub room: mpsc::Sender<Ask>,
}

/// The need of a save to write the state too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StateNeed {
    /// The snapshot is enough.
    None,
    /// The log has grown. The holder of the lease writes the state.
    Wanted,
    /// This service writes the state, whoever has the lease.
    Urgent,
}

/// Requests of a save to its room.
#[derive(Debug)]
pub enum Ask {
    /// Merges these entries of the log.
    Merge(Vec<LogEntry>, oneshot::Sender<()>),
    /// Merges this state.
    MergeState(Bytes, oneshot::Sender<()>),
    /// Tells if the room has heard updates before this save that were not in the log.
    HasUnlogged(oneshot::Sender<bool>),
    /// Returns the revision of the document, unless it is broken.
    Revision(oneshot::Sender<Option<u64>>),
    /// Gives the content of the document. The room does not answer if it must load the document again.
    Capture {
        /// True if the state is needed too.
        with_state: bool,
        /// The content.
        reply: oneshot::Sender<Capture>,
    },
}

/// The content of a document at one moment.
#[derive(Debug)]
pub struct Capture {
    content: Content,
    state: Option<Encoded>,
}

#[derive(Debug)]
enum Content {
    Text(String),
    Sheet(Box<Workbook>),
}

#[derive(Debug)]
struct Encoded {
    update: Bytes,
    known: StateVector,
    /// Updates that wait for others. They are not part of the state, so the log must keep them.
    waiting: Vec<Vec<u8>>,
    least_weight: usize,
}

impl Capture {
    /// Reads a document. This takes time in proportion to its weight.
    ///
    /// # Errors
    ///
    /// The document is broken.
    pub fn of(document: &Document, with_state: bool) -> Result<Capture, Broken> {
        let content = match document.kind() {
            Kind::Text => Content::Text(text::plain(document)?),
            Kind::Sheet => Content::Sheet(Box::new(Workbook::read(document)?)),
        };
        let encode = || {
            Ok(Encoded {
                update: document.encode_since(&StateVector::new())?.into(),
                known: document.state_vector(),
                waiting: document.waiting().map(<[u8]>::to_vec).collect(),
                least_weight: document.least_weight(),
            })
        };
        Ok(Capture { content, state: with_state.then(encode).transpose()? })
    }
}

/// Result of a save.
#[derive(Debug)]
pub enum Saved {
    /// The snapshot was written. If the state was written too, this is its size.
    Written(Option<Size>),
    /// Another service has the lease.
    ByAnother,
    /// The document was deleted.
    Deleted,
    /// The document was created with other options after the room had opened it.
    Created,
    /// The document is damaged and must be loaded again.
    Damaged(String),
    /// Nothing was written, for this reason. The log still has every edit.
    Failed(String),
}

enum Stop {
    Saved(Saved),
    Again,
}

impl From<ClientError> for Stop {
    fn from(error: ClientError) -> Stop {
        Stop::Saved(Saved::Failed(error.to_string()))
    }
}

impl From<CatalogError> for Stop {
    fn from(error: CatalogError) -> Stop {
        Stop::Saved(match error {
            CatalogError::Damaged(why) => Saved::Damaged(why),
            other => Saved::Failed(other.to_string()),
        })
    }
}

impl Job {
    /// Saves the document. Afterwards `covers` and `position` tell how far the room has read.
    pub async fn run(&mut self) -> Saved {
        for _ in 0..TRIES {
            match self.attempt().await {
                Ok(saved) | Err(Stop::Saved(saved)) => return saved,
                Err(Stop::Again) => {}
            }
        }
        Saved::Failed("others write this document all the time".into())
    }

    async fn attempt(&mut self) -> Result<Saved, Stop> {
        // The keys are read before the log. So the room gets all that their writers knew.
        let (stored, lease) =
            Stored::read(&self.client, &self.id, lease::take(&self.id, &self.holder)).await?;
        let has_lease = lease::is_held(&lease, &self.holder);
        let found = stored.found();
        match &found {
            Found::Deleted => return Ok(Saved::Deleted),
            Found::Document(meta) if meta.options() != self.options => return Ok(Saved::Created),
            _ => {}
        }
        if stored.is_foreign().await? {
            foreign::take(&self.catalog, &self.memory, &self.id).await?;
            return Err(Stop::Again);
        }
        let with_state = self.state == StateNeed::Urgent || (has_lease && self.state == StateNeed::Wanted);
        let mut trimmed = self.catch_up(&stored, with_state).await?;
        if self.ask(Ask::HasUnlogged).await? {
            self.doubts_log = true;
        }
        trimmed.has_unlogged = self.doubts_log;
        if !with_state && self.doubts_log {
            self.state = StateNeed::Urgent;
            return Err(Stop::Again);
        }
        if !with_state && !has_lease {
            return Ok(Saved::ByAnother);
        }
        let permit = self
            .memory
            .copy(if with_state || self.options.kind == Kind::Sheet { self.weight } else { 0 })
            .await?;
        let Capture { content, state } = self.ask(|reply| Ask::Capture { with_state, reply }).await?;
        let (mut commands, differs) = self.snapshot_commands(&stored, content, with_state).await?;
        let (mut size, mut is_upload_due) = (None, false);
        if let Some(state) = state {
            if let Some(history) = &self.history {
                let (keep, is_due) = history.keep(&self.id, &trimmed, self.position, &state.update);
                commands.extend(keep);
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
        }
        drop(permit);
        let (meta, is_new) = match found {
            Found::Document(meta) if meta.created > 0 => (meta, false),
            // A document that nobody created gets its fields now.
            _ => (Meta { kind: self.options.kind, ..Meta::of_unknown(&self.id, now_ms()) }, true),
        };
        if is_new {
            commands.extend(set_missing(&meta));
        }
        let is_modified = is_new || self.is_modified || differs;
        if is_modified {
            commands.push(self.note_modified(&meta, &trimmed.entries).await?);
        }
        commands.extend(match (has_lease, self.is_last) {
            (false, _) => None,
            (true, false) => Some(lease::renew(&self.id, &self.holder)),
            (true, true) => Some(lease::release(&self.id)),
        });
        if !stored.replace(&self.client, commands).await? {
            // Another service has saved, another program has written the text, or the title has changed.
            return Err(Stop::Again);
        }
        if is_modified {
            Topic::List(&meta.workspace).publish(&self.client);
        }
        if is_new {
            self.catalog.webhooks.created(&meta).await;
        }
        self.history.iter().filter(|_| is_upload_due).for_each(|history| history.upload_soon(&self.id));
        if with_state {
            self.covers = self.position;
        }
        Ok(Saved::Written(size))
    }

    /// Sends the room what it may lack of the cluster's state and log. Returns what a new state would
    /// replace.
    async fn catch_up(&mut self, stored: &Stored, with_state: bool) -> Result<Trimmed, Stop> {
        let log = DocumentClient::new(&self.client, &self.id);
        let covers = stored.covers().unwrap_or(LogId::START);
        // What is to be trimmed is read again. After a failover, new entries may have ids that were passed.
        let mut content = match (with_state, covers == self.covers) {
            (false, true) => log.read_log_since(self.position).await?,
            (true, true) => log.read_log_since(covers).await?,
            // Another service's state may contain edits that the log has lost or never had.
            (_, false) => log.load().await?,
        };
        if with_state && content.position == covers {
            // The new state must have another header than the old one.
            self.client.call(log.log_command(&[0, 0]).idempotent()).await?;
            let again = log.read_log_since(covers).await?;
            content = CatchUp { state: again.state.or(content.state), ..again };
        }
        #[cfg(feature = "sim")]
        if rustidocs_runtime::sim::strikes("blind-snapshot-overwrite") {
            (content.state, content.entries) = (None, Vec::new());
        }
        if let Some(State { covers, update }) = content.state {
            self.ask(|reply| Ask::MergeState(update, reply)).await?;
            self.covers = covers;
        }
        for entries in content.entries.chunks(ROOM_BATCH_MESSAGES) {
            self.ask(|reply| Ask::Merge(entries.to_vec(), reply)).await?;
        }
        self.position = content.position;
        let (progress, entries) = (stored.history(), content.entries);
        let begins = with_state && self.history.is_some() && progress.is_none();
        let old_state = if begins { log.load_state().await?.map(|state| state.update) } else { None };
        Ok(Trimmed { from: covers, progress, old_state, entries, has_unlogged: false })
    }

    /// Makes the commands that write the snapshot. Also returns true if it differs from the stored one.
    async fn snapshot_commands(
        &self,
        stored: &Stored,
        content: Content,
        with_state: bool,
    ) -> Result<(Vec<Command>, bool), Stop> {
        let (id, kind, shows, old) =
            (self.id.clone(), self.options.kind, self.position, stored.readable().clone());
        let readable = match content {
            Content::Text(text) => text,
            Content::Sheet(workbook) => match self.csv(*workbook).await {
                Ok(Ok(csv)) => csv,
                // The older snapshot stays.
                Ok(Err(ExportError::NotComputed)) => {
                    return Ok((
                        old.is_null().then(|| snapshot::note_none(&id)).into_iter().collect(),
                        false,
                    ));
                }
                Ok(Err(error)) => return Err(Stop::Saved(Saved::Damaged(error.to_string()))),
                Err(panicked) => return Err(Stop::Saved(Saved::Damaged(panicked.to_string()))),
            },
        };
        let bytes = readable.len() + old.as_bytes().map_or(0, <[u8]>::len);
        // Comparing words takes about as long as loading a document with this weight.
        let writing = memory::work(bytes * 8, move || {
            let mut commands = snapshot::write(&id, kind, &readable, shows, with_state);
            match (kind, old.as_str()) {
                (Kind::Text, Some(old)) => {
                    commands.extend(Change::typed(old, &readable, now_ms()).commands(&id))
                }
                (Kind::Text, None) => commands.push(changes::forget(&id)),
                (Kind::Sheet, _) => {}
            }
            (commands, old.as_str() != Some(&readable))
        });
        Ok(writing.await?)
    }

    /// Returns the snapshot of a workbook, as of its capture or later. The replica recalculates only what has
    /// changed, so its values are preferred.
    async fn csv(&self, captured: Workbook) -> Result<Result<String, ExportError>, task::JoinError> {
        let (needs_values, captured) =
            task::spawn_blocking(move || (has_formulas(&captured), captured)).await?;
        let live = if needs_values {
            timeout(REPLICA_DEADLINE, self.replica_state()).await.ok().flatten()
        } else {
            None
        };
        task::spawn_blocking(move || live.unwrap_or_else(|| captured.into()).readable()).await
    }

    async fn replica_state(&self) -> Option<WorkbookState> {
        for pause_ms in REPLICA_PAUSES_MS {
            sleep(Duration::from_millis(pause_ms)).await;
            let (revision, state) = self.live_workbooks.as_ref()?.state(&self.id).await?;
            if revision == self.ask(Ask::Revision).await.ok()?? {
                return Some(state);
            }
        }
        None
    }

    /// Checks that a state can be loaded. Returns the commands that replace the log by it, and its size.
    async fn state_commands(&self, state: Encoded) -> Result<(Vec<Command>, Size), Stop> {
        let (id, kind, covers) = (self.id.clone(), self.options.kind, self.position);
        let log = DocumentClient::new(&self.client, &self.id);
        let writing = memory::work(self.weight, move || {
            let Encoded { update, known, waiting, least_weight } = state;
            let (weight, _) = Update::measure(&update).ok()?;
            Document::load(kind, READ_ONLY_CLIENT, &update)
                .ok()
                .filter(|copy| copy.state_vector() == known)?;
            let mut commands = vec![
                Command::new("SET").key(id.state_key()).arg(State::encode(covers, &update)),
                Command::new("XTRIM").key(id.log_key()).arg("MINID").arg(covers.next().to_string()),
            ];
            commands.extend(waiting.iter().map(|update| log.log_command(update)));
            let waiting: usize = waiting.iter().map(|update| Size::of_entry(update).weight).sum();
            Some((commands, Size { bytes: update.len(), weight: weight.own.max(least_weight) + waiting }))
        });
        writing.await?.ok_or_else(|| Stop::Saved(Saved::Damaged("the state cannot be read back".into())))
    }

    /// Moves a modified document to the top of its list. Returns the command for its metadata.
    async fn note_modified(&self, meta: &Meta, entries: &[LogEntry]) -> Result<Command, Stop> {
        let now = now_ms();
        // The document is listed first. The list skips documents that do not exist, but nobody would find a
        // document that is saved and not listed.
        match self.catalog.modified(meta, now).await {
            // Another program keeps a different value at the list's key. This is no reason to leave documents
            // unsaved.
            Err(CatalogError::Cluster(ClientError::Server(error))) => {
                tracing::error!(document = %self.id, workspace = meta.workspace, %error, "the document is not listed");
            }
            listed => listed?,
        }
        let note = Command::new("HSET").key(self.id.meta_key()).arg("modified").arg(now.to_string());
        let Some(last) = entries.iter().rfind(|entry| is_edit(&entry.update)) else { return Ok(note) };
        Ok(note
            .arg("changed_by")
            .arg(Author::decode(&last.author).and_then(|it| it.name).unwrap_or_default()))
    }

    async fn ask<T>(&self, ask: impl FnOnce(oneshot::Sender<T>) -> Ask) -> Result<T, Stop> {
        let (reply, answer) = oneshot::channel();
        let _ = self.room.send(ask(reply)).await;
        answer.await.map_err(|_| Stop::Saved(Saved::Failed("the document is being reloaded".into())))
    }
}
