//! Messages between the window and a page. They are the same for every kind of document.
//!
//! A page owns its document's replica, edits it on the UI thread, and submits the edits to its
//! [`DocumentHandle`](crate::session::DocumentHandle). The window talks to pages only through these messages,
//! so adding a document kind only requires a component with `Input = PageInput` and `Output = PageOutput`,
//! and a variant in `app::Page`.

use bytes::Bytes;

use crate::session::collaborator::Peer;

/// Messages from the window to the page.
#[derive(Debug)]
pub enum PageInput {
    /// Remote updates to apply in one transaction. Sent at most once per frame.
    Updates(Vec<Bytes>),
    /// The other users in the document, with their caret positions or selected cells.
    Peers(Vec<Peer>),
    /// The local user's display name.
    Person(String),
    /// The document title. Its extension determines whether the text is Markdown.
    Title(String),
    /// True if the user can edit.
    Editable(bool),
    /// Switches a text document to its preview.
    Preview,
    /// Resubmits edits that the session was too busy to accept.
    Retry,
    /// Undoes the user's own latest edits.
    Undo,
    /// Redoes the edits that were undone.
    Redo,
    /// Opens the find bar.
    Find,
    /// The caret or cell selection that the page reported in the previous run, or the URL of a heading.
    Place(serde_json::Value),
    /// The document's initial content has loaded.
    Arrived,
    /// The user switched back from another document. The page responds by resending its summary and undo
    /// state.
    Returned,
    /// Indicates whether subsequent updates are live edits or edits that were missed while offline.
    Online(bool),
    /// Grabs keyboard focus. The page replies with [`PageOutput::TakesKeys`] as soon as it is ready.
    Focus,
}

/// Messages from the page to the window.
#[derive(Debug, Clone, PartialEq)]
pub enum PageOutput {
    /// The page is showing its document and accepts keyboard input.
    TakesKeys,
    /// A short summary for the status bar, such as the word count.
    Summary(String),
    /// The undo and redo state.
    UndoState {
        /// True if there is something to undo.
        can_undo: bool,
        /// True if there is something to redo.
        can_redo: bool,
    },
    /// The user's personal filters changed.
    Filters(Vec<rustidocs_editor::SavedFilter>),
    /// An operation failed. Contains a user-facing error message.
    Notice(String),
    /// The page encountered a fatal error. Contains a user-facing error message.
    Failed(String),
}
