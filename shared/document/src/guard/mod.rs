//! Validates updates before they reach the merge engine.
//!
//! The merge engine only receives updates that a well-behaved client could have sent: they are complete and
//! in order, depend only on known edits, and refer to existing positions. An update that depends on an
//! unknown edit is buffered here as bytes, up to a limit. yrs's own pending queue and its clock gaps are
//! never used.
//!
//! # Layout
//!
//! - [`Document`]: the guarded document. [`rebuild`]: recreates a document from a snapshot and a log,
//!   skipping updates that break it.
//! - `structure`: the type and key of every known edit. Rejects inconsistent edits.
//! - `order`: the order of edits within their lists. Rejects neighbors that cannot have been adjacent.
//! - `lists`: the ordered lists of a document, regardless of how their types are used.
//! - `text_cache`: the text of a heavily edited document, kept up to date edit by edit.
//! - `pending`: updates with missing dependencies.
//! - `engine`: calls yrs under `catch_unwind`.

mod document;
mod engine;
mod lists;
mod order;
mod pending;
mod rebuild;
mod structure;
mod text_cache;

pub use document::{ApplyOutcome, Document};
pub use engine::{EnginePanic, LOCAL, new_doc};
pub(super) use lists::{Items, Lists};
pub use rebuild::{RebuildOutcome, rebuild};

#[cfg(test)]
mod honest_client_tests;
#[cfg(test)]
mod misplaced_edit_tests;
#[cfg(test)]
mod nesting_tests;
#[cfg(test)]
mod tests;
