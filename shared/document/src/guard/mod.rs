//! Checks between an update and the merge engine.
//!
//! The merge engine gets only updates that an honest client could have sent. They are complete and in order,
//! build on known edits, and refer to existing positions. An update that builds on an unknown edit waits here
//! as bytes, within a limit. yrs's own waiting list, and its gaps between clocks, are never used.
//!
//! # Layout
//!
//! - [`Document`]: the guarded document. [`rebuild`]: makes a new one from a snapshot and a log, without the
//!   updates that break it.
//! - `structure`: the type and key of every known edit. It refuses edits that do not fit.
//! - `order`: the order of edits in their lists. It refuses neighbours that cannot have been adjacent.
//! - `lists`: all lists of a document in their order, whatever their types are used for.
//! - `pending`: updates that wait for others.
//! - `engine`: calls yrs under `catch_unwind`.

mod document;
mod engine;
mod lists;
mod order;
mod pending;
mod rebuild;
mod structure;

pub use document::{Applied, Document};
pub use engine::{Broken, LOCAL, new_doc};
pub(super) use lists::{Items, Lists};
pub use rebuild::{Rebuilt, rebuild};

#[cfg(test)]
mod honest;
#[cfg(test)]
mod misplaced;
#[cfg(test)]
mod nested;
#[cfg(test)]
mod tests;
