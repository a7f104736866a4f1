//! Data types for the document catalog. The `rustidocs-catalog` crate stores them in the cluster.
//!
//! # Layout
//!
//! - [`meta`]: document metadata. [`search`]: title search. [`sharing`]: owners and access. [`listed`]: the
//!   list as one user sees it. [`paths`]: resolves links between documents. [`folders`]: folders.

pub mod folders;
pub mod listed;
pub mod meta;
pub mod paths;
pub mod search;
pub mod sharing;

pub use folders::{Folder, normalize_folder};
pub use listed::{DocumentListView, DocumentSummary};
pub use meta::{Meta, MetaLookup, SCHEMA};
pub use search::Search;
pub use sharing::Sharing;
