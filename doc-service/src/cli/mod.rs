//! Subcommands for operators.
//!
//! - [`admin`]: `invite`, `leave`, `recover`, `doctor` and `health`.
//! - [`backup`]: creates and restores archives.

pub mod admin;
pub mod backup;
