//! Applies commands whose positions refer to an earlier revision, their *base*
//! (`docs/decisions/writes-name-their-base.md`).
//!
//! For text, the scratch copy needs the exact changes since the base. It looks for them among its own recent
//! changes, then among those of the event feed, and finally loads the base from the log or the history. For a
//! spreadsheet, it loads the base, and `rustidocs_editor::base` does the rest.
//!
//! # Layout
//!
//! - `alignment`: the characters that two texts share. `text_changes`: the alignments between revisions.
//! - `offsets`: maps the offsets in commands. `client_view`: what a client without a base can have seen.
//! - `lookup`: passes a base to the scratch copy.

mod alignment;
mod client_view;
mod lookup;
mod offsets;
mod text_changes;

pub(crate) use alignment::Alignment;
pub use client_view::{ClientView, ViewedEdit};
pub(super) use offsets::Offsets;
pub(crate) use text_changes::{TextChange, TextChanges};
