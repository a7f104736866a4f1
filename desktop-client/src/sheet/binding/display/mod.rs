//! Presents the workbook.
//!
//! - [`show`]: fills the grid. [`described`]: describes it to screen readers. [`summary`]: the status bar.
//! - [`others`]: selections of other users. [`comments`]: marks cells that have comments.

pub(crate) mod comments;
pub(crate) mod described;
pub(crate) mod others;
pub(crate) mod show;
pub(crate) mod summary;
