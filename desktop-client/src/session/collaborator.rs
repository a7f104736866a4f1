//! The names, colors and caret positions of the users in a document.

pub use rustidocs_document::users::collaborator::{Collaborator, NAME_CHARS_MAX, PALETTE, is_color};
use serde::{Deserialize, Serialize};

/// A user's caret or selection: Yjs relative positions as JSON, as in other Yjs editors.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caret {
    /// The fixed end of the selection. Equals `head` if nothing is selected.
    pub anchor: serde_json::Value,
    /// The moving end of the selection, where the caret is.
    pub head: serde_json::Value,
}

/// Another client with the document open.
#[derive(Debug, Clone, PartialEq)]
pub struct Peer {
    /// The peer's Yjs client id.
    pub client: u64,
    /// The user associated with this client.
    pub person: Collaborator,
    /// The peer's caret in a text document, or `None` if it has not been set yet.
    pub caret: Option<Caret>,
    /// The full awareness state. Spreadsheet pages read the cell selection from it.
    pub state: serde_json::Value,
}
