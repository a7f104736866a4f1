//! Folders, and the access that documents inherit from them (`docs/decisions/folders.md`).
//!
//! # Layout
//!
//! - `tree`: the folders and their parents. `access`: the roles that follow from them.
//! - `changes`: creates, renames, moves, shares and deletes, with the permission that each needs.
//! - `store`: keeps the tree in the cluster. `migration`: converts the folder paths of earlier versions.

mod access;
mod changes;
mod migration;
mod store;
#[cfg(test)]
mod tests;
mod tree;

pub use access::Inheritance;
pub use changes::{FolderError, PathUse};
pub use migration::legacy_folders;
pub use store::FolderStore;
pub use tree::{FolderTree, Place, StoredFolder};
