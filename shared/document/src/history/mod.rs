//! The past of a document: who wrote what, and edits that lead back.
//!
//! Everything here reads the bytes of whole documents. So it works for the documents of every Yjs program.
//!
//! # Layout
//!
//! - [`authorship`]: the authors of edits, by their ids. [`trace`]: a document with these authors.
//! - [`restore`]: an earlier content as a new edit. [`revert`]: takes back the edits of one author. `writer`:
//!   the bytes of such edits.
//! - [`words`]: the changes of a text. [`shapes`]: versions and changes, as the service tells them.

pub mod authorship;
pub mod restore;
pub mod revert;
pub mod shapes;
pub mod trace;
pub mod words;
mod writer;

pub use authorship::{Authorship, Origin};
pub use trace::{Piece, Trace};

#[cfg(test)]
mod tests;
