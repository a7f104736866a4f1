//! Everything between a page and the servers. It does not use GTK, so all of it is tested without a display.
//!
//! A window has one session: a thread with one runtime. A page hands its edits to the session. News comes
//! back in batches, at most one a frame.
//!
//! # Layout
//!
//! - [`replica`]: the local document, on the page's thread. [`outgoing`]: its edits on their way.
//! - [`room`]: one open document on the session's thread. Its parts are [`pending`], [`journal`],
//!   [`presence`], [`saving`] and [`status`].
//! - [`connection`]: the connection of a room. [`backoff`]: waiting times between attempts. [`server`]: the
//!   address. [`url`]: links that people send each other. [`connect`]: the socket.
//! - [`directory`]: the list of documents. [`api`]: other requests. `worker`: the session's thread.
//! - [`changes`]: notifications that the list, comments or live ranges have changed.
//! - [`logins`]: the links with which the person has signed in. [`memory`]: the list and the last
//!   document, for the next start. `prefetch`: downloads documents for offline use.
//! - [`comments`]: threads, and the commands for them that wait on disk.
//! - [`mailbox`]: news for the window, in batches. [`notice`]: messages for the person.
//! - [`person`]: name, colour and caret of a person. [`colors`]: a different colour for everybody.
//! - [`limits`]: all bounds.

use std::path::PathBuf;

use bytes::Bytes;
use rustidocs_document::Kind;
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
pub mod colors;
pub mod comments;
pub mod connect;
pub mod connection;
pub mod directory;
pub mod journal;
pub mod limits;
pub mod logins;
pub mod mailbox;
pub mod memory;
pub mod notice;
pub mod outgoing;
pub mod pending;
pub mod person;
mod prefetch;
pub mod presence;
pub mod replica;
pub mod room;
pub mod saving;
pub mod server;
pub mod status;
#[cfg(test)]
pub mod testing;
pub mod url;
mod worker;

pub use api::{Api, Body};
use directory::Directory;
pub use directory::{DirectoryError, DirectoryRequest, Entry, Listing, Wanted};
use journal::Folder;
use limits::EDIT_QUEUE_MAX;
use mailbox::Mailbox;
pub use mailbox::{Batch, DocumentNews, OpeningId};
pub use person::Person;
use room::driver::{Opening, RoomCommand, RoomContext, random_client};
pub use server::Server;
use worker::{Command, Worker};

use crate::i18n::tr;

/// Settings of a session.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The server that holds the documents.
    pub server: Server,
    /// The person at this window.
    pub person: Person,
    /// The folder for the state of all programs (`$XDG_STATE_HOME`).
    pub state: PathBuf,
}

/// The window's handle of the session. Only [`Session::close`] waits.
#[derive(Debug)]
pub struct Session {
    commands: mpsc::Sender<Command>,
    mailbox: Mailbox,
    thread: Option<Thread>,
    last_opening_id: OpeningId,
}

/// Reasons why the session does not take a command, as sentences for the person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The queue is full. The caller keeps the command and tries again.
    #[error("{}", tr("The window is busy. Try again in a moment."))]
    Busy,
    /// The session's thread has ended. While a window is open, only a defect of this program can cause that.
    #[error("{}", tr("Something went wrong. Open the document again; your edits are kept."))]
    Ended,
}

/// A page's handle of its open document.
#[derive(Debug, Clone)]
pub struct DocumentHandle {
    /// Its id.
    pub document: DocumentId,
    /// Text or sheet.
    pub kind: Kind,
    /// The opening id. News with another id is not for this page.
    pub opening_id: OpeningId,
    /// The Yjs client id for the page's replica.
    pub client: ClientId,
    commands: mpsc::Sender<Command>,
}

impl Session {
    /// Starts the session's thread. That thread calls `window` when there is news to [take](Session::take).
    ///
    /// # Errors
    ///
    /// The thread or its runtime cannot start.
    pub fn start(settings: Settings, window: impl Fn() + Send + 'static) -> std::io::Result<Session> {
        let (commands, receiver) = mpsc::channel(EDIT_QUEUE_MAX);
        let mailbox = Mailbox::new();
        let context = RoomContext {
            folder: Folder::new(&settings.state, &settings.server.to_string()),
            directory: Directory::new(&settings.server).into(),
            server: settings.server,
            mailbox: mailbox.clone(),
            person: settings.person,
            started: Instant::now(),
        };
        let (_, thread) = Thread::start("session", Worker::new(context).run(receiver, window))?;
        Ok(Session { commands, mailbox, thread: Some(thread), last_opening_id: 0 })
    }

    /// Opens a document. The earlier one stays open in the background until its edits are saved. With `make`,
    /// a missing document is created as soon as there is a connection.
    ///
    /// # Errors
    ///
    /// [`SendError::Busy`] if the session's queue is full, [`SendError::Ended`] if its thread has ended.
    pub fn open(
        &mut self,
        document: DocumentId,
        kind: Kind,
        make: bool,
    ) -> Result<DocumentHandle, SendError> {
        self.last_opening_id += 1;
        let (opening_id, client) = (self.last_opening_id, random_client());
        let opening = Opening { document: document.clone(), kind, client, id: opening_id, make };
        self.send(Command::Open(opening))?;
        Ok(DocumentHandle { document, kind, opening_id, client, commands: self.commands.clone() })
    }

    /// Sends a request about the list of documents. The answer comes in a batch.
    ///
    /// # Errors
    ///
    /// [`SendError::Busy`] if the session's queue is full, [`SendError::Ended`] if its thread has ended.
    pub fn request(&self, request: DirectoryRequest) -> Result<(), SendError> {
        self.send(Command::Directory(request))
    }

    /// Searches among all documents. The answer comes in a batch, unless another search follows. The default
    /// ends the search.
    ///
    /// # Errors
    /// The session takes no command now.
    pub fn search(&self, wanted: Wanted) -> Result<(), SendError> {
        self.send(Command::Search(wanted))
    }

    /// Returns the handle for further requests.
    pub fn api(&self) -> Api {
        Api(self.commands.clone())
    }

    /// Takes all news since the last call.
    pub fn take(&self) -> Batch {
        self.mailbox.take()
    }

    /// Ends the session, and waits for its thread. For a short time it still saves the last edits. The
    /// journal keeps the rest.
    pub fn close(mut self) {
        // The thread takes commands until this one. So this call waits at most for a full queue.
        let _ = self.commands.blocking_send(Command::Shutdown);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }

    fn send(&self, command: Command) -> Result<(), SendError> {
        send(&self.commands, command)
    }
}

impl DocumentHandle {
    /// Returns the way to send requests to the document service.
    pub fn api(&self) -> Api {
        Api(self.commands.clone())
    }

    /// Hands over an edit of the page: one Yjs v1 update.
    ///
    /// # Errors
    ///
    /// [`SendError::Busy`] if the session's queue is full, [`SendError::Ended`] if its thread has ended.
    pub fn edit(&self, update: Bytes) -> Result<(), SendError> {
        self.send(RoomCommand::Edit(update))
    }

    /// Sets a field of the window's awareness state, such as the caret ([`presence::CURSOR`]). The others get
    /// only the latest value.
    ///
    /// # Errors
    ///
    /// [`SendError::Busy`] if the session's queue is full, [`SendError::Ended`] if its thread has ended.
    pub fn presence(&self, field: &'static str, value: Value) -> Result<(), SendError> {
        self.send(RoomCommand::Presence(field, value))
    }

    /// Empties the document's other roots. That is an edit, which the page gets with the news.
    ///
    /// # Errors
    ///
    /// The session is busy, or has ended.
    pub fn remove_other_roots(&self) -> Result<(), SendError> {
        self.send(RoomCommand::RemoveOtherRoots)
    }

    fn send(&self, command: RoomCommand) -> Result<(), SendError> {
        send(&self.commands, Command::Room(self.opening_id, command))
    }
}

fn send(commands: &mpsc::Sender<Command>, command: Command) -> Result<(), SendError> {
    match commands.try_send(command) {
        Ok(()) => Ok(()),
        Err(TrySendError::Full(_)) => Err(SendError::Busy),
        Err(TrySendError::Closed(_)) => Err(SendError::Ended),
    }
}
