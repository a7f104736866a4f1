//! A range's base: the entries and the cut of each of its slots.
//!
//! # Layout
//!
//! - [`writer`]: writes a base, slot by slot.
//! - [`reader`]: restores a base.
//! - [`new`]: a new base that replaces the earlier files.

pub(crate) mod new;
pub(crate) mod reader;
pub(crate) mod writer;

pub use writer::SlotEntries;
