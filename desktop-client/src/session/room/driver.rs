//! The driver of a room: its sockets, files and clocks.

use std::future::Future;
use std::ops::ControlFlow;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::Kind;
use rustidocs_document::people::{Access, Role};
use rustidocs_runtime::rng::{Rng, random_u64};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, sleep_until};
use serde_json::Value;
use shared::names::DocumentId;
use shared::protocol::state_vector::{ClientId, FIRST_RESERVED_CLIENT};
use tokio::sync::mpsc;

use super::{EditRefused, FromServer, Room, ToServer};
use crate::i18n::tr;
use crate::session::backoff::Backoff;
use crate::session::connection::{self, Connection, ConnectionError};
use crate::session::directory::{Directory, DirectoryError};
use crate::session::journal::{Folder, Journal};
use crate::session::limits::{COPY_WAIT, JOURNAL_SYNC_WAIT, REFUSED_WAIT};
use crate::session::mailbox::{Mailbox, OpeningId};
use crate::session::notice::Notice;
use crate::session::person::Person;
use crate::session::server::Server;

/// Longest time between two ticks of a room.
const TICK: Duration = Duration::from_secs(1);

/// Most messages of a connection in one step.
const MESSAGES_MAX: usize = 256;

/// Commands of the window to a room.
#[derive(Debug)]
pub enum RoomCommand {
    /// An edit of the page.
    Edit(Bytes),
    /// A field of the window's awareness state, such as the caret.
    Presence(&'static str, Value),
    /// Empties the document's other roots.
    RemoveOtherRoots,
    /// The page is closed. The room stays until everything is saved.
    Drain,
    /// The window deleted the document.
    Deleted,
    /// Ends the room now. The journal keeps the edits that are not saved.
    Stop,
}

/// Settings of a new room.
#[derive(Debug, Clone)]
pub struct Opening {
    /// The document's id.
    pub document: DocumentId,
    /// Text or sheet.
    pub kind: Kind,
    /// The Yjs client id of the page.
    pub client: ClientId,
    /// The opening id. It is 0 for a room without a page, which only delivers edits of an earlier window.
    pub id: OpeningId,
    /// True if a missing document must be created.
    pub make: bool,
}

/// Values that all rooms share.
#[derive(Debug, Clone)]
pub struct RoomContext {
    /// The server that holds the documents.
    pub server: Server,
    /// The list of documents.
    pub directory: Arc<Directory>,
    /// The files of the documents on this computer.
    pub folder: Folder,
    /// News for the window.
    pub mailbox: Mailbox,
    /// The person at this window.
    pub person: Person,
    /// Zero of the rooms' clock.
    pub started: Instant,
}

impl RoomContext {
    /// Replaces the local copy of a document. Returns false, and logs why, if that fails.
    pub(in crate::session) fn store_copy(&self, document: &DocumentId, kind: Kind, state: &[u8]) -> bool {
        let is_new = !self.folder.has_copy(document, kind);
        if let Err(error) = self.folder.write_copy(document, kind, state) {
            tracing::warn!(%error, "failed to store a local copy of the document");
            return false;
        }
        if is_new {
            self.mailbox.post(|batch| batch.has_new_copy = true);
        }
        true
    }
}

type Attempt = Pin<Box<dyn Future<Output = Result<Connection, ConnectionError>> + Send>>;

/// The driver of one room.
pub struct Driver {
    opening: Opening,
    context: RoomContext,
    room: Room,
    journal: Option<Journal>,
    commands: mpsc::Receiver<RoomCommand>,
    to_server: Option<mpsc::Sender<ToServer>>,
    connection: Option<Connection>,
    link_since: Option<Instant>,
    attempt: Option<Attempt>,
    attempt_at: Instant,
    backoff: Backoff,
    sync_at: Option<Instant>,
    copy_at: Option<Instant>,
    /// True if edits of others no longer go into the copy.
    is_copy_final: bool,
    draining: bool,
    gone: bool,
    refused: Option<String>,
}

/// The event that ended a wait.
enum Event {
    Command(RoomCommand),
    Received(Vec<FromServer>),
    /// True if the connection takes another message, false if it is gone.
    LinkTakes(bool),
    Attempted(Result<Connection, ConnectionError>),
    Nothing,
}

impl Driver {
    /// Opens the room with the files of the document on this computer.
    pub fn new(opening: Opening, context: RoomContext, commands: mpsc::Receiver<RoomCommand>) -> Driver {
        let mut room = Room::new(opening.kind, opening.client, random_client(), &context.person);
        let copy = context.folder.copy(&opening.document, opening.kind);
        let opened = context.folder.open(&opening.document, opening.kind.as_str(), room.pending_mut());
        let (journal, left) = match opened {
            Ok((journal, left)) => (Some(journal), left),
            Err(error) => {
                tracing::error!(%error, "no journal can be kept");
                (None, Vec::new())
            }
        };
        room.restore(copy.as_deref(), &left);
        if let Server::Service { token: Some(token), .. } = &context.server
            && token.is_for_reading()
        {
            room.set_access(Access { role: Role::Read, ..Access::of_everybody() });
        }
        room.set_kept(journal.is_some());
        let now = Instant::now();
        Driver {
            draining: false,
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
            sync_at: None,
            // The copy may lack the edits of the journal.
            copy_at: (copy.is_some() && !left.is_empty()).then_some(now),
            is_copy_final: false,
            gone: false,
            refused: None,
        }
    }

    /// Runs until the page is closed and everything is saved. Also ends after a command to stop, or a
    /// deletion.
    pub async fn run(mut self) {
        if self.opening.id == 0 {
            self.drain();
        }
        self.tell_window();
        while let ControlFlow::Continue(()) = self.step().await {
            self.tell_window();
            // Without the right to write, edits stay in the journal.
            let has_sent =
                self.room.pending().is_empty() || self.connection.is_some() && !self.room.may_write();
            if self.gone || self.draining && has_sent {
                break;
            }
        }
        self.leave().await;
    }

    async fn step(&mut self) -> ControlFlow<()> {
        if self.connection.is_none() && self.attempt.is_none() && Instant::now() >= self.attempt_at {
            let (server, directory) = (self.context.server.clone(), Arc::clone(&self.context.directory));
            self.attempt = Some(Box::pin(attempt(server, directory, self.opening.clone())));
        }
        let (wake, has_message) = (self.wake_at(), self.has_message());
        let occurred = tokio::select! {
            biased;
            command = self.commands.recv() => Event::Command(command.unwrap_or(RoomCommand::Stop)),
            messages = next_received(&mut self.connection) => Event::Received(messages),
            takes = takes_more(&self.to_server), if has_message => Event::LinkTakes(takes),
            made = attempted(&mut self.attempt) => Event::Attempted(made),
            () = sleep_until(wake) => Event::Nothing,
        };
        match occurred {
            Event::Command(command) => {
                if let ControlFlow::Break(()) = self.execute(command) {
                    return ControlFlow::Break(());
                }
            }
            Event::Received(messages) => self.received(messages),
            Event::LinkTakes(true) => self.send_next(),
            Event::LinkTakes(false) => self.to_server = None,
            Event::Attempted(made) => self.attempted(made),
            Event::Nothing => {}
        }
        self.passed();
        ControlFlow::Continue(())
    }

    fn send_next(&mut self) {
        let now = self.now_ms();
        if let Some(to_server) = &self.to_server
            && let Some(message) = self.room.next_message(now)
        {
            // The queue has room, because this is the only sender.
            let _ = to_server.try_send(message);
        }
    }

    fn execute(&mut self, command: RoomCommand) -> ControlFlow<()> {
        match command {
            RoomCommand::Edit(update) => self.edit(update),
            RoomCommand::Presence(field, value) => self.room.presence_set(field, value),
            RoomCommand::RemoveOtherRoots => {
                for update in self.room.remove_other_roots() {
                    self.edit(update);
                }
            }
            RoomCommand::Drain => self.drain(),
            RoomCommand::Deleted => self.deleted(),
            RoomCommand::Stop => return ControlFlow::Break(()),
        }
        ControlFlow::Continue(())
    }

    /// Goes on without a page. The copy stays as the person left it. So the next page gets what others did
    /// meanwhile as news, and can repair markup that collided with offline edits.
    fn drain(&mut self) {
        self.draining = true;
        self.is_copy_final = self.room.is_ready();
        if self.is_copy_final && self.copy_at.take().is_some() {
            self.write_copy();
        }
    }

    fn edit(&mut self, update: Bytes) {
        let now = self.now_ms();
        match self.room.edited(update, now) {
            Ok(edits) => {
                if let Some(journal) = &mut self.journal
                    && let Err(error) = edits.iter().try_for_each(|edit| journal.append(edit))
                {
                    tracing::error!(%error, "the journal cannot be written");
                    self.room.set_kept(false);
                }
                self.sync_at.get_or_insert_with(|| Instant::now() + JOURNAL_SYNC_WAIT);
                self.copy_at.get_or_insert_with(|| Instant::now() + COPY_WAIT);
            }
            Err(EditRefused::Full) => {
                self.close_page(tr("Too many changes could not be saved. Connect again before writing on."))
            }
            Err(EditRefused::Bad(error)) => {
                tracing::error!(%error, "the page and the session disagree");
                self.close_page(tr("This document could not be edited any further. Open it again."));
            }
        }
    }

    fn received(&mut self, messages: Vec<FromServer>) {
        if messages.is_empty() {
            self.link_lost();
            return;
        }
        let now = self.now_ms();
        for message in messages {
            match message {
                FromServer::Deleted => self.deleted(),
                FromServer::Refused(ref why) => self.change_refused(why),
                // The document is available offline from its first download on.
                FromServer::Synced if !self.room.is_ready() => self.copy_at = Some(Instant::now()),
                FromServer::Update(_) if !self.is_copy_final => {
                    self.copy_at.get_or_insert_with(|| Instant::now() + COPY_WAIT);
                }
                _ => {}
            }
            if let Some(number) = self.room.received(message, now) {
                self.saved(number);
            }
        }
    }

    fn link_lost(&mut self) {
        self.connection = None;
        self.to_server = None;
        // Offline edits build on everything so far. After a crash, an older copy could not show them.
        self.copy_at = self.copy_at.map(|_| Instant::now());
        // A server that refuses edits still accepts each new connection at first. So only a connection that
        // held is a good sign.
        if self.link_since.take().is_some_and(|since| self.backoff.held(since.elapsed())) {
            self.refused = None;
        }
        let wait = if self.room.is_refused() { REFUSED_WAIT } else { self.backoff.next_wait() };
        self.attempt_at = Instant::now() + wait;
        self.room.link_down(self.now_ms());
    }

    fn saved(&mut self, number: u64) {
        let Some(journal) = &mut self.journal else { return };
        match journal.saved(number, self.room.pending()) {
            Ok(()) if self.room.pending().is_empty() => self.room.set_kept(true),
            Ok(()) => {}
            Err(error) => tracing::warn!(%error, "the journal cannot be trimmed"),
        }
    }

    fn attempted(&mut self, made: Result<Connection, ConnectionError>) {
        self.attempt = None;
        match made {
            Ok(connection) => {
                self.opening.make = false;
                self.room.link_up(connection.access.clone());
                self.to_server = Some(connection.to_server.clone());
                self.connection = Some(connection);
                self.link_since = Some(Instant::now());
            }
            Err(error) => {
                tracing::info!(%error, "no connection");
                // An attempt that got no answer has waited long enough.
                self.attempt_at = Instant::now().max(self.attempt_at + self.backoff.next_wait());
                self.room.link_down(self.now_ms());
                match error {
                    ConnectionError::Unreachable(_) => self.room.set_trouble(None),
                    ConnectionError::Refused(why) => self.room.set_trouble(Some(why)),
                    ConnectionError::Barred(why) => {
                        self.room.barred(why);
                        self.attempt_at = Instant::now() + REFUSED_WAIT;
                    }
                    ConnectionError::OtherKind(kind) => self.other_kind(kind),
                }
            }
        }
    }

    /// Handles a document that has another kind than the page. The edits in the journal cannot be delivered,
    /// so they stay there. A window that still shows the page opens the document again, with its real kind.
    fn other_kind(&mut self, kind: Kind) {
        if !self.room.pending().is_empty() {
            let kept = if self.room.status(self.now_ms()).kept {
                tr("What you typed is kept on this computer.")
            } else {
                tr("What you typed could not be kept.")
            };
            let name = &self.opening.document;
            let words = match kind {
                Kind::Text => tr!("“{name}” is a text. {kept}", name, kept),
                Kind::Sheet => tr!("“{name}” is a sheet. {kept}", name, kept),
            };
            self.notify_once(words.clone(), words);
        }
        if self.draining {
            self.gone = true;
            return;
        }
        let created = (self.opening.document.clone(), kind);
        self.context.mailbox.post(|batch| batch.created = Some(created));
    }

    /// Tells the person that the server closed the connection because it refuses a message. Without unsaved
    /// changes the message was not about the person's edits, so nothing is shown.
    fn change_refused(&mut self, why: &str) {
        if !self.room.pending().is_empty() {
            self.notify_once(why.to_owned(), tr!("The server refuses this change: {why}", why));
        }
    }

    /// Tells the person about a refusal once, not at every attempt.
    fn notify_once(&mut self, why: String, words: String) {
        if self.refused.as_ref() != Some(&why) && self.opening.id != 0 {
            self.context.mailbox.notify(Notice::new(words));
            self.refused = Some(why);
        }
    }

    fn passed(&mut self) {
        let now = Instant::now();
        self.room.tick(self.now_ms());
        if self.sync_at.is_some_and(|at| at <= now) {
            self.sync_at = None;
            if let Some(Ok(Some(file))) = self.journal.as_mut().map(Journal::take_unsynced) {
                task::spawn_blocking(move || file.sync_data());
            }
        }
        if self.copy_at.is_some_and(|at| at <= now) {
            self.copy_at = None;
            self.write_copy();
        }
    }

    fn write_copy(&self) {
        if let Some(state) = self.room.state() {
            self.context.store_copy(&self.opening.document, self.opening.kind, &state);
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
            wake = wake.min(self.at(at.max(self.now_ms())));
        }
        if let Some(at) = self.room.status_at_ms(self.now_ms()) {
            wake = wake.min(self.at(at));
        }
        [self.sync_at, self.copy_at].into_iter().flatten().fold(wake, Instant::min)
    }

    fn at(&self, ms: u64) -> Instant {
        self.context.started + Duration::from_millis(ms)
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.context.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn tell_window(&mut self) {
        let (foreign, peers) = (self.room.take_foreign(), self.room.take_peers());
        let (status, ready) = (self.room.status(self.now_ms()), self.room.is_ready());
        if self.opening.id == 0 {
            return;
        }
        let other_roots = self.room.take_other_roots(self.now_ms());
        self.context.mailbox.post_document(self.opening.id, |news| {
            news.updates.extend(foreign);
            news.other_roots = other_roots.or(news.other_roots.take());
            news.ready |= ready;
            news.status = Some(status);
            if peers.is_some() {
                news.peers = peers;
            }
        });
    }

    fn deleted(&mut self) {
        self.close_page(tr("Somebody deleted this document."));
        self.forget();
    }

    /// Removes the copy and the edits of a deleted document from this computer.
    fn forget(&mut self) {
        self.gone = true;
        self.copy_at = None;
        self.room.pending_mut().saved_through(u64::MAX);
        self.saved(u64::MAX);
        if let Err(error) = self.context.folder.forget(&self.opening.document) {
            tracing::warn!(%error, "what is kept of a deleted document cannot be removed");
        }
    }

    fn close_page(&self, words: &str) {
        self.context.mailbox.post_document(self.opening.id, |news| news.closed = Some(Notice::new(words)));
    }

    async fn leave(mut self) {
        let farewell = self.room.farewell(self.now_ms());
        if let Some(to_server) = self.to_server.take() {
            let _ = to_server.try_send(farewell);
        }
        if let Some(connection) = self.connection.take() {
            connection.close().await;
        }
        if self.copy_at.is_some() {
            self.write_copy();
        }
        if let Some(journal) = self.journal.take()
            && let Err(error) = journal.close()
        {
            tracing::error!(%error, "the journal cannot be closed");
        }
    }
}

/// Creates the document if that is wanted, and connects it.
async fn attempt(
    server: Server,
    directory: Arc<Directory>,
    opening: Opening,
) -> Result<Connection, ConnectionError> {
    let Opening { document, kind, make, id, .. } = opening;
    if id == 0 {
        // The journal only has the kind that its window expected. The server knows the real one.
        match directory.kind(&document).await {
            Ok(Some(found)) if found != kind => return Err(ConnectionError::OtherKind(found)),
            Ok(_) => {}
            Err(error) => return Err(ConnectionError::Unreachable(error.to_string())),
        }
    }
    if make {
        let made = directory.create(Some(document.clone()), kind, document.as_str()).await;
        match made {
            Ok((_, found)) if found != kind => return Err(ConnectionError::OtherKind(found)),
            Ok(_) => {}
            Err(DirectoryError::Unreachable | DirectoryError::Unavailable(_)) => {
                return Err(ConnectionError::Unreachable("the server does not answer".into()));
            }
            Err(DirectoryError::Refused(why)) => return Err(ConnectionError::Refused(why)),
            Err(DirectoryError::Barred(why)) => return Err(ConnectionError::Barred(why)),
        }
    }
    connection::connect(server, document, kind).await
}

/// A new Yjs client id. It is random with 53 bits, so nobody had it before.
pub fn random_client() -> ClientId {
    random_u64() % FIRST_RESERVED_CLIENT
}

/// The next messages of the connection. The list is empty if the connection is gone. Without a connection
/// this waits forever.
async fn next_received(connection: &mut Option<Connection>) -> Vec<FromServer> {
    let Some(connection) = connection else { return std::future::pending().await };
    let mut messages = Vec::new();
    connection.from_server.recv_many(&mut messages, MESSAGES_MAX).await;
    messages
}

/// Waits until the connection takes another message. Returns false if the connection is gone.
async fn takes_more(to_server: &Option<mpsc::Sender<ToServer>>) -> bool {
    match to_server {
        Some(to_server) => to_server.reserve().await.is_ok(),
        None => std::future::pending().await,
    }
}

async fn attempted(attempt: &mut Option<Attempt>) -> Result<Connection, ConnectionError> {
    match attempt {
        Some(attempt) => attempt.await,
        None => std::future::pending().await,
    }
}
