//! The open replicas. Finds or starts a document's task.

use std::sync::Arc;

use dashmap::DashMap;
use dashmap::mapref::entry::Entry;
use rustidocs_document::catalog::MetaLookup;
use rustidocs_document::users::Author;
use rustidocs_document::{DocumentKind, DocumentOptions};
use rustidocs_runtime::task::spawn;
use rustidocs_runtime::time::{Duration, sleep_until, timeout};
use shared::error_code::ErrorCode;
use shared::limits::{REPLICAS_MAX, SHEET_INBOX_MESSAGES_MAX};
use shared::names::DocumentId;
use tokio::sync::{mpsc, oneshot, watch};
use tracing::Instrument;

use super::calls::Problem;
use super::calls::rebase::TextChange;
use super::content::ReplicaContent;
use super::events::event::User;
use super::events::feed::Flush;
use super::events::{EventFollower, StreamStart};
use super::task::{self, Job, ReplicaActorMessage, Reply};
use super::view::browsers::BrowserInput;
use super::view::request::{RequestError, SequencedRequest};
use super::view::session::SheetClientId;
use super::view::view_outbox::ViewOutbox;
use crate::auth::quota::QuotaPermit;
use crate::auth::{AuthorizedDocument, Permissions};
use crate::runtime::log::replica_span;
use crate::runtime::outbox::{CloseReason, Outbox};
use crate::service::Service;
use crate::store::export::{ReplicaUse, WorkbookState};

/// Timeout for a replica's reply, including load time.
const REPLY_DEADLINE: Duration = Duration::from_secs(30);

/// How long a replica stays open after a save, so that the next save can reuse the calculated formula values.
const KEPT_AFTER_SAVE: Duration = Duration::from_secs(60);

/// Time for the other services to report their users, after a document was opened.
const USERS_KNOWN_AFTER: Duration = Duration::from_millis(500);

/// The open replicas.
#[derive(Debug)]
pub struct Registry {
    pub(super) service: Arc<Service>,
    replicas: DashMap<DocumentId, ReplicaHandle>,
}

/// A handle to a replica's task. The replica stays open while a handle exists outside the registry.
#[derive(Debug, Clone)]
pub(crate) struct ReplicaHandle {
    inbox: mpsc::Sender<ReplicaActorMessage>,
    changes: watch::Receiver<()>,
}

/// One web client's connection to a spreadsheet.
#[derive(Debug)]
pub struct Viewer {
    id: SheetClientId,
    replica: ReplicaHandle,
    /// The messages for the web client.
    pub view_outbox: ViewOutbox,
}

impl Registry {
    pub(super) fn new(service: Arc<Service>) -> Arc<Registry> {
        Arc::new(Registry { service, replicas: DashMap::new() })
    }

    /// Adds a web client to a spreadsheet.
    ///
    /// # Errors
    ///
    /// Fails if the document does not exist, is not a spreadsheet, or cannot be opened right now.
    pub async fn add_viewer(
        self: &Arc<Self>,
        id: &AuthorizedDocument,
        permissions: Permissions,
        author: Author,
    ) -> Result<Viewer, CloseReason> {
        let found = self.service.catalog.find(id).await;
        let replica = match found.map_err(|error| CloseReason::ClusterUnavailable(error.to_string()))? {
            MetaLookup::Document(meta) if meta.kind == DocumentKind::Sheet => {
                self.start(id, meta.options())?
            }
            MetaLookup::Document(_) => {
                return Err(CloseReason::BadAddress(
                    ErrorCode::NotASheet,
                    "this document is not a spreadsheet".into(),
                ));
            }
            MetaLookup::Nothing | MetaLookup::Deleted => {
                return Err(CloseReason::BadAddress(ErrorCode::NoDocument, "document not found".into()));
            }
        };
        let join = |reply| ReplicaActorMessage::Browser(BrowserInput::Join(permissions, author, reply));
        let (id, view_outbox) = replica.request(join).await?;
        Ok(Viewer { id, replica, view_outbox })
    }

    /// Subscribes to a document's events. The stream resumes after
    /// the `base` revision if the later events are still buffered, and otherwise starts with the full
    /// content.
    ///
    /// # Errors
    ///
    /// Fails if the document does not exist, cannot be loaded right now, or has too many subscribers.
    pub async fn subscribe(
        self: &Arc<Self>,
        id: &AuthorizedDocument,
        base: Option<u64>,
    ) -> Result<EventFollower, Problem> {
        let replica = self.open(id).await?;
        let mut follower = EventFollower { outbox: Outbox::default(), start: StreamStart::default() };
        follower.start = replica.ask(|start| Job::Follow(follower.outbox.clone(), base, start)).await?;
        Ok(follower)
    }

    /// Returns the replica of a document if it is open.
    pub(super) fn get(&self, id: &DocumentId) -> Option<ReplicaHandle> {
        self.replicas.get(id).map(|replica| replica.clone()).filter(|replica| !replica.inbox.is_closed())
    }

    /// Returns the replica of a document, opening it if necessary.
    pub(crate) async fn open(self: &Arc<Self>, id: &DocumentId) -> Result<ReplicaHandle, Problem> {
        match self.get(id) {
            Some(replica) => Ok(replica),
            None => Ok(self.start(id, self.service.options(id).await?)?),
        }
    }

    pub(super) async fn state_for_save(
        self: &Arc<Self>,
        id: &DocumentId,
        usage: ReplicaUse,
    ) -> Option<(u64, WorkbookState)> {
        // Saves do not require a replica, so leave capacity for web clients.
        let can_open = usage == ReplicaUse::Open && self.replicas.len() < REPLICAS_MAX / 2;
        let replica = if can_open { self.open(id).await.ok()? } else { self.get(id)? };
        let _ = replica.inbox.try_send(ReplicaActorMessage::KeepOpen(KEPT_AFTER_SAVE));
        let state = replica.inspect(|content| {
            Some((content.document().revision().ok()?, content.sheet()?.state(Default::default())))
        });
        state.await.ok()?
    }

    fn start(
        self: &Arc<Self>,
        id: &DocumentId,
        options: DocumentOptions,
    ) -> Result<ReplicaHandle, CloseReason> {
        let is_full = self.replicas.len() >= REPLICAS_MAX;
        match self.replicas.entry(id.clone()) {
            Entry::Occupied(known) if !known.get().inbox.is_closed() => Ok(known.get().clone()),
            Entry::Vacant(_) if is_full => Err(CloseReason::Full("open documents")),
            entry => {
                let (sender, inbox) = mpsc::channel(SHEET_INBOX_MESSAGES_MAX);
                let (changed, changes) = watch::channel(());
                let (registry, id) = (self.clone(), id.clone());
                let span = replica_span(&id);
                let running = async move {
                    // The check holds the map's lock, so nobody can get a handle to a replica that is
                    // closing.
                    let is_unused = |_: &_, replica: &ReplicaHandle| replica.inbox.strong_count() == 1;
                    let retire = || registry.replicas.remove_if(&id, is_unused).is_some();
                    task::run(&registry.service, &id, options, inbox, changed, retire).await;
                    registry.replicas.remove_if(&id, |_, replica| replica.inbox.is_closed());
                };
                spawn(running.instrument(span));
                Ok(entry.insert(ReplicaHandle { inbox: sender, changes }).clone())
            }
        }
    }
}

impl ReplicaHandle {
    /// Subscribes to content changes. The subscription ends when the replica closes.
    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.changes.clone()
    }

    /// Runs a function on the current content, blocking web clients until it returns.
    pub(super) async fn inspect<T: Send + 'static>(
        &self,
        read: impl FnOnce(&mut ReplicaContent) -> T + Send + 'static,
    ) -> Result<T, CloseReason> {
        self.ask(|result| Job::Inspect(Box::new(move |content| _ = result.send(read(content))))).await
    }

    /// Waits until subscribers have been sent the events for all edits so far. Takes the revisions that some
    /// writes have produced, and returns the revisions of their events.
    pub(crate) async fn flush_events(&self, writes: Vec<u64>) -> Result<Vec<u64>, CloseReason> {
        self.ask(|done| Job::Flush(Flush { writes, done })).await
    }

    /// Returns the changes to the text after the revision of a recent event.
    pub(super) async fn text_changes(&self, base: u64) -> Result<Vec<TextChange>, CloseReason> {
        self.ask(|changes| Job::TextChanges(base, changes)).await
    }

    /// Returns the current revision, and the users who have the document open.
    pub(super) async fn users(&self) -> Result<(u64, Vec<User>), CloseReason> {
        let opened_at = self.ask(Job::OpenedAt).await?;
        sleep_until(opened_at + USERS_KNOWN_AFTER).await;
        self.ask(Job::Users).await
    }

    /// Runs a job, and waits for the value that it sends.
    async fn ask<T>(&self, job: impl FnOnce(oneshot::Sender<T>) -> Job) -> Result<T, CloseReason> {
        let (sender, result) = oneshot::channel();
        let job = job(sender);
        self.request(|reply| ReplicaActorMessage::Job(job, reply)).await?;
        let late = |_| CloseReason::ClusterUnavailable("timed out reading the document".into());
        timeout(REPLY_DEADLINE, result).await.map_err(late)?.map_err(|_| CloseReason::reloading())
    }

    async fn request<T>(
        &self,
        message: impl FnOnce(Reply<T>) -> ReplicaActorMessage,
    ) -> Result<T, CloseReason> {
        let (reply, response) = oneshot::channel();
        let exchange = async {
            let _ = self.inbox.send(message(reply)).await;
            response.await.map_err(|_| CloseReason::reloading())?
        };
        let late = |_| CloseReason::ClusterUnavailable("timed out opening the document".into());
        timeout(REPLY_DEADLINE, exchange).await.map_err(late)?
    }
}

impl Viewer {
    /// Submits a web client's request and waits until it is handled. Returns the processing time. If the
    /// replica has closed, the reason is reported through the outbox.
    pub async fn submit(&self, request: SequencedRequest) -> Duration {
        let (reply, took) = oneshot::channel();
        self.send(BrowserInput::Request(self.id, Box::new(request), reply)).await;
        took.await.unwrap_or_default()
    }

    /// Reports to the web client that its message was invalid.
    pub async fn reject(&self, error: RequestError) {
        self.send(BrowserInput::Invalid(self.id, error)).await;
    }

    /// Changes the web client's permissions.
    pub async fn set_permissions(&self, permissions: Permissions) {
        self.send(BrowserInput::Allow(self.id, permissions)).await;
    }

    /// Disconnects the web client from the spreadsheet. If it was the last client, its permit is retained
    /// while the replica waits for it to reconnect.
    pub async fn leave(self, permit: QuotaPermit) {
        self.send(BrowserInput::Leave(self.id, permit)).await;
    }

    async fn send(&self, message: BrowserInput) {
        let _ = self.replica.inbox.send(ReplicaActorMessage::Browser(message)).await;
    }
}
