//! Messages between the window and a page. They are the same for every kind of document.
//!
//! A page owns the replica of its document, and edits it on the window's thread. It hands its edits to its
//! [`DocumentHandle`](crate::session::DocumentHandle). The window knows only these messages. So a new kind of
//! document is a new component with `Input = PageInput` and `Output = PageOutput`, and an arm in `app::Page`.

use bytes::Bytes;

use crate::session::person::Peer;

/// Messages from the window to the page.
#[derive(Debug)]
pub enum PageInput {
    /// Updates of others, to apply in one transaction. They come at most once a frame.
    Updates(Vec<Bytes>),
    /// The other people in the document, with their carets or cells.
    Peers(Vec<Peer>),
    /// The name of the person at this window, as the others see it.
    Person(String),
    /// The title of the document. Its ending tells if a text is Markdown.
    Title(String),
    /// True if the person may edit.
    Editable(bool),
    /// Hands over the edits that the session was too busy to take.
    Retry,
    /// Undoes the person's own last edits.
    Undo,
    /// Redoes the edits that undo took back.
    Redo,
    /// Opens the find bar.
    Find,
    /// The caret or the selected cells of the last window, as its page told them. It comes before `Arrived`.
    Place(serde_json::Value),
    /// The first content of the document has come.
    Arrived,
    /// Whether the following updates are live, rather than those that were missed while offline.
    Online(bool),
    /// Takes the keyboard focus. The page answers with [`PageOutput::TakesKeys`], now or when it is ready.
    Focus,
}

/// Messages from the page to the window.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PageOutput {
    /// The page shows its document, so keys have their effect.
    TakesKeys,
    /// A few words about the document for the status bar, such as the number of words.
    Summary(String),
    /// The state of undo and redo.
    UndoState {
        /// True if there is something to undo.
        can_undo: bool,
        /// True if there is something to redo.
        can_redo: bool,
    },
    /// Something could not be done. The text tells the person the reason.
    Notice(String),
    /// The page cannot go on. The text tells the person the reason.
    Failed(String),
}
