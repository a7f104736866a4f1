//! Tools for the data in a sheet.
//!
//! - [`tables`]: sort, filter, fill, freeze and move. [`outline`]: row and column groups. [`charts`]: charts.
//! - [`names`]: named ranges. [`notes`]: notes and drop-down lists. [`find`]: find and replace.
//! - `conflicts`: conflicting edits. [`panel`]: the editors for pivot tables and charts.

pub(crate) mod charts;
mod conflicts;
pub(crate) mod find;
pub(crate) mod names;
pub(crate) mod notes;
pub(crate) mod outline;
pub(crate) mod panel;
pub(crate) mod tables;
