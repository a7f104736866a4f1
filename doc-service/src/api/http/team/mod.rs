//! Routes for users and permissions.
//!
//! - [`access`]: the caller's permissions. [`sharing`]: access to documents. [`folders`]: folders.
//! - `effective_access`: describes who has access to either.
//! - [`links`]: a document's share links. [`all_links`]: those of all documents, and the rules for them.
//! - [`members`]: the team. [`email`]: their addresses. [`session`]: signing in and out.
//! - [`tokens`]: members' tokens for scripts and agents. [`groups`]: groups of members.
//! - [`inbox`]: notifications and access requests. [`audit`]: the audit log.

pub mod access;
pub mod all_links;
pub mod audit;
mod effective_access;
pub mod email;
pub mod folders;
pub mod groups;
pub mod inbox;
pub mod links;
pub mod members;
pub mod session;
pub mod sharing;
pub mod tokens;
