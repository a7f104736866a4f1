//! Routes for users and permissions.
//!
//! - [`access`]: the caller's permissions. [`links`]: share links. [`sharing`]: documents and folders.
//! - [`members`]: the team. [`email`]: their addresses. [`session`]: signing in and out.
//! - [`inbox`]: notifications and access requests. [`audit`]: the audit log.

pub mod access;
pub mod audit;
pub mod email;
pub mod inbox;
pub mod links;
pub mod members;
pub mod session;
pub mod sharing;
