//! Subcommands for operators.
//!
//! - [`admin`]: `invite`, `leave`, `recover`, `doctor` and `health`.
//! - [`backup`]: creates and restores archives.
//! - [`owner`]: the user that a command runs as.

pub mod admin;
pub mod backup;
pub mod owner;
