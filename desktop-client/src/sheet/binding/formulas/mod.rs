//! Assistance with formulas.
//!
//! - [`pointing`]: inserts references to clicked cells. [`following`]: updates them when other users move
//!   cells.
//! - [`helping`]: highlighting and autocomplete. [`explained`]: explains error values.

pub(crate) mod explained;
pub(crate) mod following;
pub(crate) mod helping;
pub(crate) mod pointing;
