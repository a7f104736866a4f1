//! The local document that a page edits.
//!
//! A replica lives on the thread of its page. A key becomes an edit inside the signal that reports the key.
//! So no remote edit can come between reading a position and using it. Remote edits arrive in batches. The
//! replica applies a batch in one transaction, and gives the page the changes as a few insertions and
//! deletions.
//!
//! # Layout
//!
//! - [`text`]: a text and its undo, on `rustidocs_document::TextDocument`.
//! - [`sheet`]: a sheet document and its undo, on `rustidocs_sheet::SheetDocument`.
//! - [`change`]: changes that a page makes to its view.

pub mod change;
pub mod sheet;
pub mod text;

pub use change::Change;
pub use sheet::SheetReplica;
pub use text::{Broken, TextReplica, Undone};
