//! Displays the workbook.
//!
//! - [`show`]: fills the grid. [`accessibility`]: describes it to screen readers. [`summary`]: the status
//!   bar.
//! - [`peers`]: other users' selections. [`comments`]: marks cells that have comments.
//! - [`viewport`]: keeps the visible cells in place.

pub(crate) mod accessibility;
pub(crate) mod comments;
pub(crate) mod peers;
pub(crate) mod show;
pub(crate) mod summary;
pub(crate) mod viewport;
