//! Information about a document's collaborators that is shown to other users.
//!
//! # Layout
//!
//! - [`presence`]: the awareness state, in the format used by our clients and by browser-based editors.
//! - [`collaborator`]: a user's name and color. [`colors`]: distinct color assignment.
//! - [`access`]: a user's permissions. [`author`]: the sender of an edit.
//! - [`member`]: a team's users and API clients, and their activity.

pub mod access;
pub mod author;
pub mod collaborator;
pub mod colors;
pub mod member;
pub mod presence;

pub use access::{Access, AccessRole};
pub use author::Author;
