//! Document history: tracks authorship and generates the edits that restore earlier versions.
//!
//! Everything here operates on complete encoded documents, so it works with any Yjs application.
//!
//! # Layout
//!
//! - [`authorship`]: maps edit ids to authors. [`trace`]: a document annotated with authorship.
//! - [`restore`]: restores earlier content as a new edit. [`revert`]: reverts one author's edits. `writer`:
//!   encodes such edits. `amendments`: protects other users' edits within the reverted text.
//! - [`word_diff`]: text diffs. [`schema`]: versions and changes as returned by the service.

mod amendments;
pub mod authorship;
pub mod restore;
pub mod revert;
pub mod schema;
pub mod trace;
pub mod word_diff;
pub(crate) mod writer;

pub use authorship::{Authorship, EditOrigin};
pub use trace::{Trace, TraceSegment};

#[cfg(test)]
mod tests;
