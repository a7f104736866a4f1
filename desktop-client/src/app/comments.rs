//! Connects the comments panel to the server and the open page.

use super::{App, OpenDocument};
use crate::page::PageInput;
use crate::session::comments::CommentStore;
use crate::session::journal::StateDir;

impl App {
    pub(super) fn connect_comments(&self) {
        let folder = StateDir::new(&self.start.state, &self.server.to_string());
        self.window.comments.connect(CommentStore::new(folder, self.session.api()), &self.person.name);
    }

    /// Comments are unavailable when connected to a cluster without a document service.
    pub(super) fn open_comments(&self, OpenDocument { handle, subject, .. }: &OpenDocument) {
        if self.server.document_url(&handle.document).is_none() {
            return self.window.comments.close();
        }
        self.window.comments.open(handle.document.clone(), handle.kind, subject.clone());
    }

    /// Routes an undo or redo action to the comment that is being written. Returns true if the action was
    /// handled.
    pub(super) fn route_undo_to_comment(&self, input: &PageInput) -> bool {
        match input {
            PageInput::Undo => self.window.comments.try_activate("text.undo"),
            PageInput::Redo => self.window.comments.try_activate("text.redo"),
            _ => false,
        }
    }
}
