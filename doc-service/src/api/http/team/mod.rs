//! Routes for users and permissions.
//!
//! - [`access`]: the caller's permissions. [`links`]: share links.
//! - [`members`]: members, sharing and the audit log. [`session`]: signing in and out.

pub mod access;
pub mod links;
pub mod members;
pub mod session;
