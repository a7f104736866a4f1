//! The layer between pages and servers. It does not depend on GTK, so it can be tested without a display.
//!
//! Each window has one session: a thread with its own runtime. Pages submit edits to it, and events come back
//! in batches, at most one per frame.
//!
//! # Layout
//!
//! - [`replica`]: the local document, on the page's thread. [`outgoing`]: its outbound edits.
//! - [`room`]: one open document on the session's thread. Its parts are [`pending`], [`journal`],
//!   [`presence`], [`saving`] and [`status`].
//! - [`connection`]: a room's connection. [`backoff`]: retry delays. [`server`]: the address. [`url`]:
//!   shareable links. [`connect`]: the socket.
//! - [`directory`]: the document list. [`api`]: other requests. `worker`: the session thread.
//! - [`changes`]: notifications that the list, comments or live ranges have changed.
//! - [`logins`]: saved sign-in links. [`startup_cache`]: the list and last document, cached for the next
//!   launch. `prefetch`: downloads documents for offline use.
//! - [`comments`]: threads, and their pending commands on disk.
//! - [`mailbox`]: batched events for the UI. [`notice`]: messages for the user.
//! - [`error_message`]: the message for each error code.
//! - [`collaborator`]: a user's name, color and caret. [`colors`]: a distinct color for each user.
//! - [`limits`]: all limits.

use std::path::PathBuf;

use bytes::Bytes;
use rustidocs_document::DocumentKind;
use rustidocs_runtime::task::Thread;
use rustidocs_runtime::time::Instant;
use serde_json::Value;
use shared::names::DocumentId;
use shared::protocol::state_vector::ClientId;
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TrySendError;

pub mod api;
pub mod backoff;
pub mod changes;
pub mod collaborator;
pub mod colors;
pub mod comments;
pub mod connect;
pub mod connection;
pub mod directory;
pub mod error_message;
pub mod journal;
pub mod limits;
pub mod logins;
pub mod mailbox;
pub mod notice;
pub mod outgoing;
pub mod pending;
mod prefetch;
pub mod presence;
pub mod replica;
pub mod room;
pub mod saving;
pub mod server;
pub mod startup_cache;
pub mod status;
#[cfg(test)]
pub mod testing;
pub mod url;
mod worker;

pub use api::{Api, Body};
pub use collaborator::Collaborator;
use directory::Directory;
pub use directory::{DirectoryError, DirectoryRequest, DocumentEntry, ListFilter, Listing};
use journal::StateDir;
use limits::EDIT_QUEUE_MAX;
use mailbox::Mailbox;
pub use mailbox::{DocumentEvents, EventBatch, OpenRequestId};
use room::driver::{RoomCommand, RoomContext, RoomOptions, random_client_id};
pub use server::ServerAddress;
use worker::{SessionCommand, Worker};

use crate::i18n::tr;

/// Session settings.
#[derive(Debug, Clone)]
pub struct SessionSettings {
    /// The server that stores the documents.
    pub server: ServerAddress,
    /// The local user.
    pub person: Collaborator,
    /// The state directory shared by all applications (`$XDG_STATE_HOME`).
    pub state: PathBuf,
}

/// The UI's handle to the session. Only [`SessionHandle::close`] blocks.
#[derive(Debug)]
pub struct SessionHandle {
    commands: mpsc::Sender<SessionCommand>,
    mailbox: Mailbox,
    thread: Option<Thread>,
    last_opening_id: OpenRequestId,
    /// The currently visible page, whose events are delivered to the window.
    shown: OpenRequestId,
}

/// An error sending a command to the session, with a user-facing message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The queue is full. The caller keeps the command and tries again.
    #[error("{}", tr("RustiDocs is busy. Try again in a moment."))]
    Busy,
    /// The session thread has exited. While a window is open, this can only be caused by a bug.
    #[error("{}", tr("Something went wrong. Your changes are safe. Reopen the document to continue."))]
    Ended,
}

/// A page's handle to its open document.
#[derive(Debug, Clone)]
pub struct DocumentHandle {
    /// The document id.
    pub document: DocumentId,
    /// Text document or spreadsheet.
    pub kind: DocumentKind,
    /// This page's [`OpenRequestId`]. Events with a different id belong to another page.
    pub opening_id: OpenRequestId,
    /// The Yjs client id for the page's replica.
    pub client: ClientId,
    commands: mpsc::Sender<SessionCommand>,
}

impl SessionHandle {
    /// Starts the session thread, which calls `window` when there are events to [take](SessionHandle::take).
    ///
    /// # Errors
    ///
    /// Fails if the thread or its runtime cannot be started.
    pub fn start(
        settings: SessionSettings,
        window: impl Fn() + Send + 'static,
    ) -> std::io::Result<SessionHandle> {
        let (commands, receiver) = mpsc::channel(EDIT_QUEUE_MAX);
        let mailbox = Mailbox::new();
        let context = RoomContext {
            folder: StateDir::new(&settings.state, &settings.server.to_string()),
            directory: Directory::new(&settings.server).into(),
            server: settings.server,
            mailbox: mailbox.clone(),
            person: settings.person,
            started: Instant::now(),
            in_use: Default::default(),
        };
        let (_, thread) = Thread::start("session", Worker::new(context).run(receiver, window))?;
        Ok(SessionHandle { commands, mailbox, thread: Some(thread), last_opening_id: 0, shown: 0 })
    }

    /// Opens a document. The previous document is hidden, and disconnects once its edits are saved. If `make`
    /// is true and the document does not exist, it is created after connecting.
    ///
    /// # Errors
    ///
    /// Returns [`SendError::Busy`] if the session queue is full, or [`SendError::Ended`] if the session
    /// thread has exited.
    pub fn open(
        &mut self,
        document: DocumentId,
        kind: DocumentKind,
        make: bool,
    ) -> Result<DocumentHandle, SendError> {
        self.last_opening_id += 1;
        let (opening_id, client) = (self.last_opening_id, random_client_id());
        let opening = RoomOptions { document: document.clone(), kind, client, id: opening_id, make };
        self.send(SessionCommand::Open(opening))?;
        self.shown = opening_id;
        Ok(DocumentHandle { document, kind, opening_id, client, commands: self.commands.clone() })
    }

    /// Switches back to a hidden document and hides the current document.
    ///
    /// # Errors
    ///
    /// Fails if the session is busy or has exited.
    pub fn show(&mut self, handle: &DocumentHandle) -> Result<(), SendError> {
        self.send(SessionCommand::Show(handle.opening_id))?;
        self.shown = handle.opening_id;
        // Events may be waiting for this page.
        self.mailbox.post(|_| {});
        Ok(())
    }

    /// Closes the documents of all pages that are not in `pages`, once their edits are saved.
    pub fn retain(&self, pages: Vec<OpenRequestId>) {
        self.mailbox.retain(&pages);
        // If the session is busy, the documents are closed on the next call.
        let _ = self.send(SessionCommand::Retain(pages));
    }

    /// Sends a document list request. The response is delivered in a later event batch.
    ///
    /// # Errors
    ///
    /// Returns [`SendError::Busy`] if the session queue is full, or [`SendError::Ended`] if the session
    /// thread has exited.
    pub fn request(&self, request: DirectoryRequest) -> Result<(), SendError> {
        self.send(SessionCommand::Directory(request))
    }

    /// Searches all documents. The result is delivered in an event batch, unless a later search supersedes
    /// it. Passing the default filter clears the search.
    ///
    /// # Errors
    /// Fails if the session cannot currently accept commands.
    pub fn search(&self, wanted: ListFilter) -> Result<(), SendError> {
        self.send(SessionCommand::Search(wanted))
    }

    /// Returns a handle for sending other requests to the document service.
    pub fn api(&self) -> Api {
        Api(self.commands.clone())
    }

    /// Takes all events since the last call.
    pub fn take(&self) -> EventBatch {
        self.mailbox.take(self.shown)
    }

    /// Shuts down the session and joins its thread, which briefly tries to save pending edits. Edits that are
    /// still unsaved remain in the journal.
    pub fn close(&mut self) {
        // The thread keeps draining the queue until it receives this command, so this call only blocks while
        // the queue is full.
        let _ = self.commands.blocking_send(SessionCommand::Shutdown);
        let _ = self.thread.take().map(Thread::join);
    }

    fn send(&self, command: SessionCommand) -> Result<(), SendError> {
        send(&self.commands, command)
    }
}

impl DocumentHandle {
    /// Creates a handle for a text document that is not open. It can send requests, but edits are ignored.
    pub fn detached(document: DocumentId, Api(commands): Api) -> DocumentHandle {
        DocumentHandle {
            document,
            kind: DocumentKind::Text,
            opening_id: OpenRequestId::MAX,
            client: random_client_id(),
            commands,
        }
    }

    /// Returns a handle for sending requests to the document service.
    pub fn api(&self) -> Api {
        Api(self.commands.clone())
    }

    /// Submits a local edit as one Yjs v1 update.
    ///
    /// # Errors
    ///
    /// Returns [`SendError::Busy`] if the session queue is full, or [`SendError::Ended`] if the session
    /// thread has exited.
    pub fn edit(&self, update: Bytes) -> Result<(), SendError> {
        self.send(RoomCommand::Edit(update))
    }

    /// Sets a field of the local awareness state, such as the caret ([`presence::CURSOR`]). Peers receive
    /// only the latest value.
    ///
    /// # Errors
    ///
    /// Returns [`SendError::Busy`] if the session queue is full, or [`SendError::Ended`] if the session
    /// thread has exited.
    pub fn set_presence(&self, field: &'static str, value: Value) -> Result<(), SendError> {
        self.send(RoomCommand::Presence(field, value))
    }

    /// Clears all Yjs root types other than the document's text or sheets. The page receives the resulting
    /// edit as an event.
    ///
    /// # Errors
    ///
    /// Fails if the session is busy or has exited.
    pub fn remove_other_roots(&self) -> Result<(), SendError> {
        self.send(RoomCommand::RemoveOtherRoots)
    }

    fn send(&self, command: RoomCommand) -> Result<(), SendError> {
        send(&self.commands, SessionCommand::Room(self.opening_id, command))
    }
}

fn send(commands: &mpsc::Sender<SessionCommand>, command: SessionCommand) -> Result<(), SendError> {
    match commands.try_send(command) {
        Ok(()) => Ok(()),
        Err(TrySendError::Full(_)) => Err(SendError::Busy),
        Err(TrySendError::Closed(_)) => Err(SendError::Ended),
    }
}
