//! Handles switching away from a document and back to it. A hidden room has no connection, so it reconnects
//! when the user returns. The server then checks access again and sends the missed edits.

use std::ops::ControlFlow;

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
        self.is_copy_final = self.room.is_ready();
        if self.is_copy_final && self.copy_at.take().is_some() {
            self.write_local_copy();
        }
    }

    pub(super) fn show(&mut self) {
        (self.is_hidden, self.is_copy_final, self.has_warned) = (false, false, false);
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
    /// stop instead.
    pub(super) async fn suspend(&mut self) -> ControlFlow<()> {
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
                self.notify_ui();
                return ControlFlow::Continue(());
            }
        }
        ControlFlow::Break(())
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
