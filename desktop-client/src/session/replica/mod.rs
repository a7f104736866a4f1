//! The local document that a page edits.
//!
//! A replica lives on its page's thread. A keystroke becomes an edit inside its signal handler, so no remote
//! edit can slip in between reading a position and using it. Remote edits arrive in batches. The replica
//! applies each batch in one transaction and reports it to the page as a few insertions and deletions.
//!
//! # Layout
//!
//! - [`text`]: a text document with undo, built on `rustidocs_document::TextDocument`.
//! - [`sheet`]: a spreadsheet with undo, built on `rustidocs_sheet::SheetDocument`.
//! - [`change`]: changes that a page applies to its view.

pub mod change;
pub mod sheet;
pub mod text;

pub use change::ViewChange;
pub use sheet::SheetReplica;
pub use text::{TextReplica, UndoOutcome};
