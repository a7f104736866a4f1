//! Tests the app's session layer against real servers, without opening a window.
//!
//! # Layout
//!
//! - [`outages`]: editing offline. [`direct`]: connecting straight to the cluster. [`links`]: access and TLS.
//! - [`json_clients`]: editing together with the examples that do not use Yjs.

use clap::Parser;
use desktop_client::command_line::{self, Defaults, DesktopArgs};
use desktop_client::session::replica::{TextReplica, sheet};
use desktop_client::session::status::DocumentStatus;
use desktop_client::session::{DocumentHandle, SessionHandle, SessionSettings};
use rustidocs_document::DocumentKind;
use rustidocs_runtime::testing::wait;
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::{Position, SheetDocument, SheetEdit, WorkbookChange};

use crate::backend::Backend;

mod direct;
mod json_clients;
mod links;
mod outages;

/// A session with one open document. Dropping it closes the session, as closing the window does.
pub(crate) struct SessionClient {
    session: Option<SessionHandle>,
    handle: DocumentHandle,
    text: TextReplica,
    spreadsheet: SheetDocument,
    is_untouched: bool,
    reported: ReportedState,
}

/// Everything that the session has reported, apart from the document's content.
#[derive(Debug, Default)]
struct ReportedState {
    status: DocumentStatus,
    is_ready: bool,
    is_stale: bool,
    peers: Vec<String>,
    titles: Vec<String>,
    notices: Vec<String>,
    unsaved: Vec<String>,
    changes: Vec<WorkbookChange>,
    reopen_as: Option<DocumentKind>,
    closed: Option<String>,
}

impl SessionClient {
    /// Starts a session with the given command-line arguments. Sessions for the same user share a state
    /// directory.
    pub(crate) fn open(backend: &Backend, user: &str, arguments: &[&str]) -> SessionClient {
        let flags = DesktopArgs::parse_from([&["rustidocs", "--name", user], arguments].concat());
        let options =
            command_line::options(flags, Defaults::default()).expect("the arguments should be valid");
        let state = backend.dir().join(format!("state-{user}"));
        let settings = SessionSettings { server: options.server, person: options.person, state };
        let mut session = SessionHandle::start(settings, || {}).expect("failed to start the session");
        let (id, kind) = options.document.expect("the arguments should specify a document");
        let handle = session.open(id, kind, true).expect("the session should be running");
        SessionClient {
            session: Some(session),
            text: TextReplica::new(handle.client).expect("failed to create the document"),
            spreadsheet: SheetDocument::new(handle.client).expect("failed to create the spreadsheet"),
            handle,
            is_untouched: true,
            reported: ReportedState::default(),
        }
    }

    /// Opens a text document through the service.
    fn text(backend: &Backend, user: &str, document: &str) -> SessionClient {
        SessionClient::open(backend, user, &["--server", &backend.url(), document])
    }

    /// Opens a spreadsheet through the service.
    fn sheet(backend: &Backend, user: &str, document: &str) -> SessionClient {
        SessionClient::open(backend, user, &["--server", &backend.url(), "--kind", "sheet", document])
    }

    fn session(&self) -> &SessionHandle {
        self.session.as_ref().expect("the session should be open")
    }

    /// Types at a position in the text, one edit per character.
    fn insert(&mut self, at: usize, text: &str) {
        for (at, character) in (at..).zip(text.chars()) {
            let update = self.text.splice(at, 0, &character.to_string()).expect("the edit should succeed");
            self.send(update.expect("the edit should produce an update"));
        }
    }

    /// Types into a cell.
    pub(crate) fn fill(&mut self, cell: &str, text: &str) {
        let at = Position::from_a1(cell).expect("invalid cell address");
        let edit = self.spreadsheet.enter_input(FIRST_SHEET, at, text).expect("the edit should succeed");
        self.send_edit(edit);
    }

    pub(crate) fn edit_sheet(&mut self, edit: impl FnOnce(&mut SheetDocument) -> Option<SheetEdit>) {
        let edit = edit(&mut self.spreadsheet).expect("the edit should succeed");
        self.send_edit(edit);
    }

    #[track_caller]
    pub(crate) fn wait_stale(&mut self) {
        self.wait_for("the document must be reopened", |client| client.reported.is_stale);
    }

    fn send_edit(&mut self, edit: SheetEdit) {
        edit.updates.into_iter().for_each(|update| self.send(update.into()));
    }

    fn send(&mut self, update: bytes::Bytes) {
        self.is_untouched = false;
        // An earlier "All changes saved" does not cover this edit.
        self.reported.status = DocumentStatus::default();
        self.handle.edit(update).expect("the session should be running");
    }

    /// Returns a cell's raw input.
    fn cell(&self, cell: &str) -> String {
        let Position { row, col } = Position::from_a1(cell).expect("invalid cell address");
        let workbook = self.spreadsheet.workbook();
        let sheet = workbook.sheet(FIRST_SHEET).expect("the first sheet should exist");
        workbook.input_text(sheet, sheet.key_at(row, col).expect("the cell should exist"))
    }

    #[track_caller]
    pub(crate) fn wait_saved(&mut self) {
        self.wait_for_label("All changes saved");
    }

    #[track_caller]
    fn wait_for_label(&mut self, label: &str) {
        self.wait_for(label, |client| client.reported.status.label() == label);
    }

    #[track_caller]
    fn wait_for_banner(&mut self, banner: &str) {
        self.wait_for(banner, |client| client.reported.status.banner().as_deref() == Some(banner));
    }

    #[track_caller]
    fn wait_for_text(&mut self, text: &str) {
        self.wait_for(text, |client| client.text.text().to_string() == text);
    }

    #[track_caller]
    fn wait_for_cell(&mut self, cell: &str, text: &str) {
        self.wait_for(&format!("{text} in {cell}"), |client| client.cell(cell) == text);
    }

    #[track_caller]
    fn wait_for(&mut self, what: &str, done: impl Fn(&SessionClient) -> bool) {
        wait::until(what, || {
            self.receive();
            done(self)
        });
    }

    fn receive(&mut self) {
        let (batch, reported) = (self.session().take(), &mut self.reported);
        reported.notices.extend(batch.notices);
        reported.unsaved.extend(batch.unsaved.iter().map(|(id, _)| id.to_string()));
        if let Some((_, kind)) = batch.created {
            reported.reopen_as = Some(kind);
        }
        if let Some(Ok(listing)) = batch.directory {
            reported.titles = listing.entries.into_iter().map(|entry| entry.title).collect();
        }
        let Some(events) = batch.document.filter(|events| events.opening_id == self.handle.opening_id) else {
            return;
        };
        reported.is_ready |= events.ready;
        reported.is_stale |= events.is_stale;
        if let Some(status) = events.status {
            reported.status = status;
        }
        if let Some(peers) = events.peers {
            reported.peers = peers.into_iter().map(|peer| peer.person.name).collect();
        }
        if let Some(notice) = events.closed {
            reported.closed = Some(notice);
        }
        if events.updates.is_empty() {
            return;
        }
        match self.handle.kind {
            DocumentKind::Text => {
                drop(self.text.apply(&events.updates).expect("the updates should be valid"))
            }
            DocumentKind::Sheet => {
                let changes = sheet::apply(&mut self.spreadsheet, self.is_untouched, &events.updates);
                reported.changes.extend(changes.expect("the updates should be valid"));
            }
        }
        self.is_untouched = false;
    }
}

impl Drop for SessionClient {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{:?}, {:#?}", self.text.text().to_string(), self.reported);
        }
        if let Some(mut session) = self.session.take() {
            session.close();
        }
    }
}
