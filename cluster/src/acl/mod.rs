//! Access control lists: users, passwords and permissions, in Redis and Valkey rule syntax.
//!
//! This module is independent of requests and connections. `server::access` enforces the rules.
//!
//! # Layout
//!
//! - [`user`]: one user and its rules. [`selector`]: a set of commands, keys, channels and databases.
//! - [`catalog`]: the commands that rules can refer to. [`error`]: rule errors.
//! - [`users`]: the users defined in a node's configuration and log. [`acl_file`]: the ACL file format.
//! - [`log`]: recent denials.

pub mod acl_file;
pub mod catalog;
pub mod error;
pub mod log;
pub mod selector;
pub mod user;
pub mod users;
