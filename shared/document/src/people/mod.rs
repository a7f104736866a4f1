//! People in a document, as the others see them.
//!
//! # Layout
//!
//! - [`presence`]: the content of an awareness state, as we and the browser editors write it.
//! - [`person`]: name and colour of a person. [`colors`]: a different colour for everybody.
//! - [`access`]: the right of a person. [`author`]: the sender of an edit.
//! - [`member`]: the people and programs of a team, and what they have done.

pub mod access;
pub mod author;
pub mod colors;
pub mod member;
pub mod person;
pub mod presence;

pub use access::{Access, Role};
pub use author::Author;
