//! A range's base file: the entries of each slot, and the log offset at which the slot was dumped (its cutoff
//! offset).
//!
//! # Layout
//!
//! - [`writer`]: writes a base file, one slot at a time.
//! - [`reader`]: loads a base file.
//! - [`new`]: creates a base file that replaces the earlier files.

pub(crate) mod new;
pub(crate) mod reader;
pub(crate) mod writer;

pub use writer::SlotEntries;
