//! The driver that handles network I/O, file I/O and timers for a room.

use std::collections::BTreeSet;
use std::future::Future;
use std::ops::ControlFlow;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use rustidocs_document::DocumentKind;
use rustidocs_document::users::{Access, AccessRole};
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::rng::{Rng, random_u64};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, sleep_until};
use serde_json::Value;
use shared::names::DocumentId;
use shared::protocol::state_vector::{ClientId, FIRST_RESERVED_CLIENT};
use tokio::sync::mpsc;

use self::connecting::{Connected, try_connect};
use super::{EditRejection, Room, RoomInboundMessage, RoomOutboundMessage};
use crate::i18n::tr;
use crate::session::backoff::Backoff;
use crate::session::collaborator::Collaborator;
use crate::session::connection::{ConnectionError, DocumentConnection};
use crate::session::directory::Directory;
use crate::session::journal::{Journal, StateDir};
use crate::session::limits::{COPY_WAIT, JOURNAL_SYNC_WAIT, REFUSED_WAIT};
use crate::session::mailbox::{Mailbox, OpenRequestId};
use crate::session::pending::LocalEdit;
use crate::session::server::ServerAddress;

mod connecting;
mod health;
mod leaving;

/// Maximum interval between room ticks.
const TICK: Duration = Duration::from_secs(1);

/// Maximum number of incoming messages handled per step.
const MESSAGES_MAX: usize = 256;

/// Commands from the UI to a room.
#[derive(Debug)]
pub enum RoomCommand {
    /// An edit from the page.
    Edit(Bytes),
    /// A field of the local awareness state, such as the caret.
    Presence(&'static str, Value),
    /// Clears all Yjs root types other than the document's text or sheets.
    RemoveOtherRoots,
    /// The user switched to another document. The room disconnects once everything is saved.
    Hide,
    /// The user returned to the page.
    Show,
    /// The page was closed. The room stays open until everything is saved.
    Drain,
    /// The user deleted the document from this window.
    Deleted,
    /// Stops the room immediately. Unsaved edits stay in the journal.
    Stop,
}

/// Options for a new room.
#[derive(Debug, Clone)]
pub struct RoomOptions {
    /// The document's id.
    pub document: DocumentId,
    /// Text document or spreadsheet.
    pub kind: DocumentKind,
    /// The page's Yjs client id.
    pub client: ClientId,
    /// The page's [`OpenRequestId`]. It is 0 for a room that has no page and only delivers edits left over
    /// from a previous run.
    pub id: OpenRequestId,
    /// Whether to create the document if it is missing.
    pub make: bool,
}

/// State shared by all rooms.
#[derive(Debug, Clone)]
pub struct RoomContext {
    /// The server that stores the documents.
    pub server: ServerAddress,
    /// The list of documents.
    pub directory: Arc<Directory>,
    /// The documents' local files.
    pub folder: StateDir,
    /// Events for the UI.
    pub mailbox: Mailbox,
    /// The local user.
    pub person: Collaborator,
    /// The instant from which all rooms measure time.
    pub started: Instant,
    /// The documents whose local copies belong to their rooms. Background downloads skip them.
    pub in_use: Arc<Mutex<BTreeSet<DocumentId>>>,
}

impl RoomContext {
    /// Replaces a document's local copy. On failure, logs the error and returns false.
    pub(in crate::session) fn store_local_copy(
        &self,
        document: &DocumentId,
        kind: DocumentKind,
        state: &[u8],
    ) -> bool {
        let is_new = !self.folder.has_local_copy(document, kind);
        if let Err(error) = self.folder.write_local_copy(document, kind, state) {
            tracing::warn!(%error, "failed to store a local copy of the document");
            return false;
        }
        if is_new {
            self.mailbox.post(|batch| batch.has_new_copy = true);
        }
        true
    }
}

type Attempt = Pin<Box<dyn Future<Output = Result<Connected, ConnectionError>> + Send>>;

/// The driver of one room.
pub struct Driver {
    opening: RoomOptions,
    context: RoomContext,
    room: Room,
    journal: Option<Journal>,
    /// The creation time of the document that the room holds, once it is known.
    created: Option<u64>,
    /// True if the room has received the document from the server at least once.
    has_synced: bool,
    commands: mpsc::Receiver<RoomCommand>,
    to_server: Option<mpsc::Sender<RoomOutboundMessage>>,
    connection: Option<DocumentConnection>,
    link_since: Option<Instant>,
    attempt: Option<Attempt>,
    attempt_at: Instant,
    backoff: Backoff,
    health_check: Option<health::HealthCheck>,
    health_check_at: Instant,
    sync_at: Option<Instant>,
    copy_at: Option<Instant>,
    /// True if remote edits are no longer written to the document's local copy.
    is_copy_final: bool,
    /// True if offline edits were merged in the background, where no page could repair conflicting markup.
    needs_repair: bool,
    /// True while the user is not viewing the document.
    is_hidden: bool,
    /// False once the user can no longer return to the page.
    has_page: bool,
    /// True if the warning about edits that cannot be saved has already been shown since the user last left
    /// the page.
    has_warned: bool,
    gone: bool,
    refused: Option<String>,
}

impl Driver {
    /// Opens the room from the document's local files.
    pub fn new(opening: RoomOptions, context: RoomContext, commands: mpsc::Receiver<RoomCommand>) -> Driver {
        let mut room = Room::new(opening.kind, opening.client, random_client_id(), &context.person);
        let copy = context.folder.read_local_copy(&opening.document, opening.kind);
        let opened = context.folder.open(&opening.document, opening.kind.as_str(), &mut room.pending);
        let (journal, left) = match opened {
            Ok((journal, left)) => (Some(journal), left),
            Err(error) => {
                tracing::error!(%error, "failed to open the journal");
                (None, Vec::new())
            }
        };

        room.restore(copy.as_deref(), &left);
        if let ServerAddress::Service(service) = &context.server
            && service.token.as_ref().is_some_and(|token| token.is_read_only())
        {
            room.set_access(Access { role: AccessRole::Read, ..Access::without_auth() });
        }
        room.kept = journal.is_some();

        let now = Instant::now();
        Driver {
            is_hidden: false,
            has_page: true,
            created: context.folder.created(&opening.document).filter(|_| copy.is_some() || !left.is_empty()),
            has_synced: false,
            opening,
            context,
            room,
            journal,
            commands,
            to_server: None,
            connection: None,
            link_since: None,
            attempt: None,
            attempt_at: now,
            backoff: Backoff::new(Rng::from_system()),
            health_check: None,
            health_check_at: now,
            sync_at: None,
            // The local copy may not include the edits in the journal yet.
            copy_at: (copy.is_some() && !left.is_empty()).then_some(now),
            is_copy_final: false,
            needs_repair: false,
            has_warned: false,
            gone: false,
            refused: None,
        }
    }

    /// Runs until the page is closed and all edits are saved, a stop command arrives, or the document is
    /// deleted.
    pub async fn run(mut self) {
        if self.opening.id == 0 {
            self.drain();
        }
        self.notify_ui();
        while let ControlFlow::Continue(()) = self.step().await {
            self.notify_ui();
            // Without write permission, edits stay in the journal.
            let has_sent =
                self.room.pending.is_empty() || self.connection.is_some() && !self.room.can_write();
            if self.gone || self.is_hidden && has_sent && self.suspend().await.is_break() {
                break;
            }
        }
        self.leave().await;
    }

    async fn step(&mut self) -> ControlFlow<()> {
        if self.connection.is_none() && self.attempt.is_none() && Instant::now() >= self.attempt_at {
            let server = self.context.server.clone();
            let directory = Arc::clone(&self.context.directory);
            self.attempt = Some(Box::pin(try_connect(server, directory, self.opening.clone(), self.created)));
        }

        self.check_health_if_overdue();

        let wake = self.wake_at();
        let has_message = self.has_message();
        tokio::select! {
            biased;
            command = self.commands.recv() => self.execute(command.unwrap_or(RoomCommand::Stop))?,
            messages = next_messages(&mut self.connection) => self.on_messages(messages),
            is_open = wait_for_capacity(&self.to_server), if has_message => {
                if is_open { self.send_next() } else { self.to_server = None }
            }
            result = or_pending(self.attempt.as_mut()) => self.on_connect_result(result),
            outage = or_pending(self.health_check.as_mut()) => self.on_health_checked(outage),
            () = sleep_until(wake) => {}
        }
        self.on_timer();
        ControlFlow::Continue(())
    }

    fn send_next(&mut self) {
        let now = self.now_ms();
        if let Some(to_server) = &self.to_server
            && let Some(message) = self.room.next_message(now)
        {
            // The queue cannot be full, because this is the only sender.
            let _ = to_server.try_send(message);
        }
    }

    fn execute(&mut self, command: RoomCommand) -> ControlFlow<()> {
        match command {
            RoomCommand::Edit(update) => self.edit(update),
            RoomCommand::Presence(field, value) => self.room.presence.set(field, value),
            RoomCommand::RemoveOtherRoots => {
                for update in self.room.remove_other_roots() {
                    self.edit(update);
                }
            }
            RoomCommand::Hide => self.hide(),
            RoomCommand::Show => self.show(),
            RoomCommand::Drain => self.drain(),
            RoomCommand::Deleted => self.on_deleted(),
            RoomCommand::Stop => return ControlFlow::Break(()),
        }
        ControlFlow::Continue(())
    }

    fn edit(&mut self, update: Bytes) {
        let now = self.now_ms();
        match self.room.apply_local_edit(update, now) {
            Ok(edits) => self.journal_edits(&edits),
            Err(EditRejection::Full) => {
                self.close_page(tr("Too many unsaved changes. Reconnect to continue editing."))
            }
            Err(EditRejection::Bad(error)) => {
                tracing::error!(%error, "the editor and the session are out of sync");
                self.close_page(tr("Something went wrong. Reopen the document to continue editing."));
            }
        }
    }

    fn journal_edits(&mut self, edits: &[LocalEdit]) {
        if let Some(journal) = &mut self.journal
            && let Err(error) = edits.iter().try_for_each(|edit| journal.append(edit))
        {
            tracing::error!(%error, "failed to write the journal");
            self.room.kept = false;
        }
        self.sync_at.get_or_insert_with(|| Instant::now() + JOURNAL_SYNC_WAIT);
        self.copy_at.get_or_insert_with(|| Instant::now() + COPY_WAIT);
    }

    fn on_messages(&mut self, messages: Vec<RoomInboundMessage>) {
        if messages.is_empty() {
            self.on_disconnect();
            return;
        }
        let now = self.now_ms();
        for message in messages {
            self.has_synced |= message == RoomInboundMessage::Synced;
            match message {
                // The user can still copy the unsaved edits, or restore the document.
                RoomInboundMessage::Deleted if self.opening.id != 0 && !self.room.pending.is_empty() => {
                    self.room.on_access_denied(tr("This document was deleted.").to_owned());
                }
                // The user may have meant a new document with the same id.
                RoomInboundMessage::Deleted
                    if self.created.is_some() && !self.has_synced && !self.is_hidden =>
                {
                    self.remove_local_files();
                    self.room.is_stale = true;
                }
                RoomInboundMessage::Deleted => self.on_deleted(),
                RoomInboundMessage::Rejected(ref why) => self.on_change_rejected(why),
                // The document becomes available offline after its first download.
                RoomInboundMessage::Synced if !self.room.ready => self.copy_at = Some(Instant::now()),
                RoomInboundMessage::Synced => self.needs_repair |= self.is_copy_final,
                RoomInboundMessage::Update(_) if !self.is_copy_final => {
                    self.copy_at.get_or_insert_with(|| Instant::now() + COPY_WAIT);
                }
                _ => {}
            }
            if let Some(number) = self.room.on_message(message, now) {
                self.on_saved(number);
            }
        }
        if let Some(edit) = self.room.store_conflicts(now) {
            self.journal_edits(&[edit]);
        }
    }

    fn on_disconnect(&mut self) {
        self.connection = None;
        self.to_server = None;
        // Offline edits depend on the current state, so after a crash they could not be applied to an
        // outdated local copy.
        self.copy_at = self.copy_at.map(|_| Instant::now());

        // A server that rejects edits still accepts new connections at first, so only a stable connection
        // counts as success.
        if self.link_since.take().is_some_and(|since| self.backoff.reset_if_stable(since.elapsed())) {
            self.refused = None;
        }

        let wait = if self.room.refused { REFUSED_WAIT } else { self.backoff.next_delay() };
        self.attempt_at = Instant::now() + wait;
        self.room.on_disconnect(self.now_ms());
    }

    fn on_saved(&mut self, number: u64) {
        // Its result would be out of date.
        self.health_check = None;
        let Some(journal) = &mut self.journal else { return };
        match journal.mark_saved(number, &self.room.pending) {
            Ok(()) if self.room.pending.is_empty() => self.room.kept = true,
            Ok(()) => {}
            Err(error) => tracing::warn!(%error, "failed to trim the journal"),
        }
    }

    fn on_connect_result(&mut self, result: Result<Connected, ConnectionError>) {
        self.attempt = None;
        match result {
            Ok(Connected { connection, created }) => {
                if let Some(created) = created.filter(|_| self.created.is_none()) {
                    self.created = Some(created);
                    self.context.folder.set_created(&self.opening.document, created);
                }
                self.opening.make = false;
                self.room.on_connect(connection.access.clone());
                self.to_server = Some(connection.to_server.clone());
                self.connection = Some(connection);
                self.link_since = Some(Instant::now());
            }
            Err(error) => {
                tracing::info!(%error, "failed to connect");
                // No extra delay is needed after a timed-out attempt.
                self.attempt_at = Instant::now().max(self.attempt_at + self.backoff.next_delay());
                self.room.on_disconnect(self.now_ms());
                match error {
                    ConnectionError::Unreachable(_) => match self.other_stored_kind() {
                        Some(kind) => self.on_kind_mismatch(kind),
                        None => self.room.set_connection_error(None),
                    },
                    ConnectionError::Rejected(why) => self.room.set_connection_error(Some(why)),
                    ConnectionError::AccessDenied(why) => {
                        self.room.on_access_denied(why);
                        self.attempt_at = Instant::now() + REFUSED_WAIT;
                    }
                    ConnectionError::OtherKind(kind) => self.on_kind_mismatch(kind),
                }
            }
        }
    }

    /// Handles a mismatch between the document's actual kind and the kind the page expects. The journaled
    /// edits cannot be delivered, so they stay in the journal. If the page is still visible, the window
    /// reopens the document with the correct kind.
    fn on_kind_mismatch(&mut self, kind: DocumentKind) {
        if !self.room.pending.is_empty() {
            let kept = if self.room.status(self.now_ms()).kept {
                tr("Your changes are saved on this computer.")
            } else {
                tr("Your changes couldn’t be saved.")
            };
            let name = &self.opening.document;
            let message = match kind {
                DocumentKind::Text => tr!("“{name}” is a text document. {kept}", name, kept),
                DocumentKind::Sheet => tr!("“{name}” is a spreadsheet. {kept}", name, kept),
            };
            self.notify_once(message.clone(), message);
        }
        if self.is_hidden {
            self.close_page(tr("This document was deleted."));
            self.gone = true;
            return;
        }
        let created = (self.opening.document.clone(), kind);
        self.context.mailbox.post(|batch| batch.created = Some(created));
    }

    /// Notifies the user that the server rejected a message and closed the connection. If there are no
    /// unsaved changes, the message was not an edit, so nothing is shown.
    fn on_change_rejected(&mut self, why: &str) {
        if !self.room.pending.is_empty() {
            self.notify_once(why.to_owned(), tr!("The server rejected this change: {why}", why));
        }
    }

    /// Notifies the user of a rejection, without repeating the notice on every retry.
    fn notify_once(&mut self, why: String, message: String) {
        if self.refused.as_ref() != Some(&why) && self.opening.id != 0 {
            self.context.mailbox.notify(message);
            self.refused = Some(why);
        }
    }

    fn on_timer(&mut self) {
        let now = Instant::now();
        self.room.tick(self.now_ms());
        if self.sync_at.is_some_and(|at| at <= now) {
            self.sync_at = None;
            if let Some(Ok(Some(file))) = self.journal.as_mut().map(Journal::take_unsynced_file) {
                task::spawn_blocking(move || file.sync_data());
            }
        }
        if self.copy_at.is_some_and(|at| at <= now) {
            self.copy_at = None;
            self.room.discard_deleted();
            self.write_local_copy();
        }
    }

    fn write_local_copy(&self) {
        if let Some(state) = self.room.state() {
            self.context.store_local_copy(&self.opening.document, self.opening.kind, &state);
        }
    }

    fn has_message(&self) -> bool {
        self.to_server.is_some() && self.room.next_message_at_ms().is_some_and(|at| at <= self.now_ms())
    }

    fn wake_at(&self) -> Instant {
        let now = Instant::now();
        let mut wake = now + TICK;
        if self.connection.is_none() && self.attempt.is_none() {
            wake = wake.min(self.attempt_at);
        }
        if let Some(at) = self.room.next_message_at_ms().filter(|_| self.to_server.is_some()) {
            wake = wake.min(self.instant_at(at.max(self.now_ms())));
        }
        if let Some(at) = self.room.next_status_change_ms(self.now_ms()) {
            wake = wake.min(self.instant_at(at));
        }
        [self.sync_at, self.copy_at].into_iter().flatten().fold(wake, Instant::min)
    }

    fn instant_at(&self, ms: u64) -> Instant {
        self.context.started + Duration::from_millis(ms)
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.context.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn notify_ui(&mut self) {
        self.discard_stale_copy();
        let remote_updates = self.room.take_remote_updates();
        let peers = self.room.presence.take_peers();
        let status = self.room.status(self.now_ms());
        let ready = self.room.ready;
        if self.is_hidden && !status.can_write() {
            self.warn_if_unsaved();
        }
        if self.opening.id == 0 {
            return;
        }

        let other_roots = self.room.other_roots.take(&self.room.document, self.now_ms());
        self.context.mailbox.post_document(self.opening.id, |events| {
            events.updates.extend(remote_updates);
            events.other_roots = other_roots.or(events.other_roots.take());
            events.ready |= ready;
            events.status = Some(status);
            events.peers = peers.or(events.peers.take());
        });
    }

    fn warn_if_unsaved(&mut self) {
        if self.room.pending.is_empty() || std::mem::replace(&mut self.has_warned, true) {
            return;
        }

        let document = self.opening.document.clone();
        let mailbox = &self.context.mailbox;
        if self.opening.id == 0 {
            // These edits are from an earlier launch, so there is no page to return to.
            let message = tr!("Your changes to “{title}” couldn’t be saved.", title = document);
            mailbox.notify(message);
        } else {
            mailbox.post(|batch| batch.unsaved.push((document, self.opening.kind)));
        }
    }

    fn on_deleted(&mut self) {
        self.warn_if_unsaved();
        self.close_page(tr("This document was deleted."));
        self.remove_local_files();
    }

    /// Removes a deleted document's local copy and edits.
    fn remove_local_files(&mut self) {
        self.gone = true;
        self.copy_at = None;
        self.room.pending.mark_saved_through(u64::MAX);
        self.on_saved(u64::MAX);
        if let Err(error) = self.context.folder.remove_document(&self.opening.document) {
            tracing::warn!(%error, "failed to remove local data for a deleted document");
        }
    }

    fn close_page(&self, message: &str) {
        self.context
            .mailbox
            .post_document(self.opening.id, |events| events.closed = Some(message.to_owned()));
    }
}

/// Generates a Yjs client ID from 53 random bits, which makes collisions extremely unlikely.
pub fn random_client_id() -> ClientId {
    random_u64() % FIRST_RESERVED_CLIENT
}

/// Receives the next messages, or an empty list if the connection is closed. Without a connection this waits
/// forever.
async fn next_messages(connection: &mut Option<DocumentConnection>) -> Vec<RoomInboundMessage> {
    let Some(connection) = connection else { return std::future::pending().await };
    let mut messages = Vec::new();
    connection.from_server.recv_many(&mut messages, MESSAGES_MAX).await;
    messages
}

/// Waits until the connection can accept another message. Returns false if it is closed.
async fn wait_for_capacity(to_server: &Option<mpsc::Sender<RoomOutboundMessage>>) -> bool {
    or_pending(to_server.as_ref().map(mpsc::Sender::reserve)).await.is_ok()
}
