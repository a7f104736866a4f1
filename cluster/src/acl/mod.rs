//! Access control lists: users, passwords and permissions, in Redis and Valkey rule syntax.
//!
//! This module is independent of requests and connections. `server::access` enforces the rules.
//!
//! # Layout
//!
//! - [`user`]: one user and its rules. [`selector`]: a set of commands, keys, channels and databases.
//! - [`catalog`]: the commands that rules can refer to. [`error`]: rule errors.
//! - [`users`]: a node's users, from its configuration and the log. [`acl_file`]: the text format.
//! - [`log`]: recent denials.

pub mod acl_file;
pub mod catalog;
pub mod error;
pub mod log;
pub mod selector;
pub mod user;
pub mod users;
