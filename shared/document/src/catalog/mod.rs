//! Types of the document catalog. `rustidocs-catalog` stores them in the cluster.
//!
//! # Layout
//!
//! - [`meta`]: metadata of one document. [`search`]: finds documents by their titles. [`sharing`]:
//!   owners, and who else has access. [`listed`]: the list as one person sees it.

pub mod listed;
pub mod meta;
pub mod search;
pub mod sharing;

pub use listed::{Listed, View};
pub use meta::{Found, Meta, SCHEMA};
pub use search::Search;
pub use sharing::Sharing;
