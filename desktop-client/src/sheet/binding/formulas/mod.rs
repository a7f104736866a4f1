//! Formula editing aids.
//!
//! - [`pointing`]: inserts references to clicked cells. [`tracking`]: updates references when other users
//!   move cells.
//! - [`assist`]: highlighting and autocomplete. [`errors`]: explains error values.

pub(crate) mod assist;
pub(crate) mod errors;
pub(crate) mod pointing;
pub(crate) mod tracking;
