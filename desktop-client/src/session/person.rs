//! The people in a document: name, colour, caret.

pub use rustidocs_document::people::person::{NAME_CHARS_MAX, PALETTE, Person, is_color};
use serde::{Deserialize, Serialize};

/// Caret or selection of a person: Yjs relative positions as JSON, as in other Yjs editors.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caret {
    /// The end of the selection that stays. Without a selection it is equal to `head`.
    pub anchor: serde_json::Value,
    /// The end of the selection that moves. The caret is here.
    pub head: serde_json::Value,
}

/// Another open window on the document.
#[derive(Debug, Clone, PartialEq)]
pub struct Peer {
    /// Its Yjs client id.
    pub client: u64,
    /// The person at that window.
    pub person: Person,
    /// The caret in a text. `None` before there is one.
    pub caret: Option<Caret>,
    /// The whole awareness state. A sheet page finds the selected cells in it.
    pub state: serde_json::Value,
}
