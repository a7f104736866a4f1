//! Handles switching away from a document and back to it. A hidden room has no connection, so it reconnects
//! when the user returns. The server then checks access again and sends the missed edits.

use std::ops::ControlFlow;

use rustidocs_document::DocumentKind;
use rustidocs_runtime::fs;
use rustidocs_runtime::time::Instant;

use super::{Driver, RoomCommand};
use crate::session::status::ConnectionStatus;

impl Driver {
    /// Moves the room to the background and stops updating the local copy. When the document is next opened,
    /// the page receives later remote edits as new updates and can repair markup that conflicts with offline
    /// edits.
    pub(super) fn hide(&mut self) {
        self.is_hidden = true;
        self.room.presence.set_hidden(true);
        self.is_copy_final = self.room.ready;
        if self.is_copy_final && self.copy_at.take().is_some() {
            self.write_local_copy();
        }
    }

    pub(super) fn show(&mut self) {
        (self.is_hidden, self.is_copy_final, self.has_warned) = (false, false, false);
        self.needs_repair = false;
        self.room.presence.set_hidden(false);
        self.attempt_at = Instant::now();
        // New edits may depend on updates that arrived after the local copy was written.
        self.copy_at = Some(Instant::now());
    }

    /// Keeps the room running after its page has closed.
    pub(super) fn drain(&mut self) {
        self.has_page = false;
        self.hide();
    }

    /// Disconnects until the page is shown again or submits a late edit. Returns `Break` if the room should
    /// stop instead. In the meantime, background downloads keep the local copy up to date.
    pub(super) async fn suspend(&mut self) -> ControlFlow<()> {
        let marker = self.context.folder.download_marker_path(&self.opening.document);
        let downloaded = fs::read(&marker).ok();
        self.release_local_copy();
        self.disconnect().await;
        self.room.on_disconnect(self.now_ms());
        self.room.connection = ConnectionStatus::Connecting;
        // Otherwise, when the page is shown again, it would mistake the edits it missed for live edits.
        self.notify_ui();
        while self.has_page && !self.gone {
            let command = self.commands.recv().await.unwrap_or(RoomCommand::Stop);
            let resumes = matches!(command, RoomCommand::Show | RoomCommand::Edit(_));
            self.execute(command)?;
            if resumes {
                let (document, folder) = (&self.opening.document, &self.context.folder);
                self.context.in_use.lock().insert(document.clone());
                if fs::read(&marker).ok() != downloaded
                    && self.created.is_none_or(|created| folder.created(document) == Some(created))
                    && let Some(copy) = folder.read_local_copy(document, self.opening.kind)
                {
                    self.room.merge_local_copy(&copy);
                }
                self.notify_ui();
                return ControlFlow::Continue(());
            }
        }
        ControlFlow::Break(())
    }

    /// Lets background downloads replace the local copy, unless it is needed to recover or repair edits.
    fn release_local_copy(&mut self) {
        if self.room.pending.is_empty() && !(self.needs_repair && self.opening.kind == DocumentKind::Text) {
            if self.copy_at.take().is_some() {
                self.write_local_copy();
            }
            self.context.in_use.lock().remove(&self.opening.document);
        }
    }

    /// Has the window reopen a stale document. Unsaved edits carry over in the journal.
    pub(super) fn discard_stale_copy(&self) {
        if self.room.is_stale {
            self.context.folder.remove_local_copy(&self.opening.document, self.opening.kind);
            if self.opening.id != 0 {
                self.context.mailbox.post_document(self.opening.id, |events| events.is_stale = true);
            }
        }
    }

    /// Returns the kind of the local copy if the page expects another kind. The command line and links only
    /// guess the kind, and the server cannot correct the guess while it is unreachable.
    pub(super) fn other_stored_kind(&self) -> Option<DocumentKind> {
        let mut kinds = [DocumentKind::Text, DocumentKind::Sheet].into_iter();
        (self.opening.make && !self.is_hidden && !self.room.ready).then_some(())?;
        kinds.find(|kind| {
            *kind != self.opening.kind && self.context.folder.has_local_copy(&self.opening.document, *kind)
        })
    }

    pub(super) async fn leave(mut self) {
        self.disconnect().await;
        if self.copy_at.is_some() {
            self.write_local_copy();
        }
        if let Some(journal) = self.journal.take()
            && let Err(error) = journal.close()
        {
            tracing::error!(%error, "failed to close the journal");
        }
    }

    async fn disconnect(&mut self) {
        self.attempt = None;
        let farewell = self.room.leave_message(self.now_ms());
        if let Some(to_server) = self.to_server.take() {
            let _ = to_server.try_send(farewell);
        }
        if let Some(connection) = self.connection.take() {
            connection.close().await;
        }
    }
}
