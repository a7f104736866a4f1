//! Collaborative text documents and spreadsheets. Built on yrs, with every update validated first.
//!
//! # Examples
//!
//! Each edit produces an update for the other replicas to apply.
//!
//! ```
//! use rustidocs_document::TextDocument;
//!
//! let (mut ana, mut ben) = (TextDocument::new(1)?, TextDocument::new(2)?);
//! let update = ana.splice(0, 0, "Hello", 0)?.ok_or("nothing has changed")?;
//! ben.apply(&[&update]);
//! assert_eq!(ben.visible().to_string(), "Hello");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`update`]: parsing of untrusted update bytes. [`validate`] checks an update.
//! - [`guard`]: validation in front of the merge engine: [`Document`], [`rebuild`].
//! - [`text`]: text documents, including the visible text, undo support, and anchors that move with the
//!   surrounding text.
//! - [`rich`]: Tiptap, BlockNote and Lexical documents as ProseMirror JSON, HTML and Markdown.
//! - [`data`]: edits a Yjs application's maps and arrays with JSON Patch.
//! - [`users`]: user names, colors, carets and permissions. [`catalog`]: the document list. [`cluster`]: the
//!   machines that store the documents.
//! - [`api`]: pages and times, as the API sends them.
//! - [`undo`]: per-author undo. [`history`]: attribution, restore and revert.
//! - [`roots`]: root type names. [`other_roots`]: data outside the text or sheets.
//!
//! # The way of an edit
//!
//! [`update::Update::parse`] parses and validates the edit's bytes. `guard::structure` checks that it is
//! consistent with the known edits and whether it must wait for others. yrs then applies it under
//! `catch_unwind`, and the desktop app receives the changes as deltas.

pub mod api;
pub mod catalog;
pub mod cluster;
pub mod data;
pub mod guard;
pub mod history;
pub mod other_roots;
pub mod rich;
pub mod roots;
pub mod text;
pub mod undo;
pub mod update;
pub mod users;

pub use guard::{ApplyOutcome, Document, rebuild};
pub use roots::META;
use shared::protocol::state_vector::ClientId;
pub use text::TextDocument;
pub use update::{ClockRange, UpdateSummary, UpdateValidationError, validate};

/// Yjs client id for documents that are only merged and read, never edited locally.
pub const READ_ONLY_CLIENT: ClientId = 0;

/// The type of a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum DocumentKind {
    /// A text document: root `content` (Y.Text), root `meta` (Y.Map).
    Text,
    /// A spreadsheet: root `sheets` (Y.Map).
    Sheet,
}

/// Properties that are set when a document is created, and are required by every replica in a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DocumentOptions {
    /// The document kind.
    pub kind: DocumentKind,
    /// True if deleted content is retained, as `Y.snapshot` requires (Yjs: `gc: false`).
    pub keep_deleted: bool,
}

impl From<DocumentKind> for DocumentOptions {
    fn from(kind: DocumentKind) -> DocumentOptions {
        DocumentOptions { kind, keep_deleted: false }
    }
}

impl DocumentKind {
    /// The kind's name in `doc:{ID}:meta` and the HTTP API.
    pub fn as_str(self) -> &'static str {
        match self {
            DocumentKind::Text => "text",
            DocumentKind::Sheet => "sheet",
        }
    }
}

impl std::str::FromStr for DocumentKind {
    type Err = UnknownKind;

    fn from_str(word: &str) -> Result<DocumentKind, UnknownKind> {
        match word {
            "text" => Ok(DocumentKind::Text),
            "sheet" => Ok(DocumentKind::Sheet),
            _ => Err(UnknownKind),
        }
    }
}

/// The string is not a known document kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the document kind must be text or sheet")]
pub struct UnknownKind;
