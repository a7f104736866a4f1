//! Access control lists: users, their passwords and their rights, in the rules of Redis and Valkey.
//!
//! This module knows no request and no connection. `server::access` applies it to them.
//!
//! # Layout
//!
//! - [`user`]: one user and its rules. [`selector`]: a set of commands, keys, channels and databases.
//! - [`catalog`]: the commands that rules can name. [`error`]: the reasons why a rule is refused.
//! - [`users`]: all users of a node, from its configuration and from the log. [`lines`]: users as text.
//! - [`log`]: recent refusals.

pub mod catalog;
pub mod error;
pub mod lines;
pub mod log;
pub mod selector;
pub mod user;
pub mod users;
