//! Shared folders (`docs/decisions/shared-folders.md`).
//!
//! A folder is a path in a document's metadata, and several members may use the same one privately. A
//! document therefore inherits by id, from the folders listed in [`Meta::shared_folders`].
//!
//! [`Meta::shared_folders`]: rustidocs_document::catalog::Meta::shared_folders

use std::collections::BTreeMap;

use rustidocs_document::catalog::{Sharing, is_in_folder};
use rustidocs_runtime::rng::random_id;
use serde::{Deserialize, Serialize};

use super::revocations::Revocations;
use super::{AccessRole, Claims};

/// Prefix of a folder's field in the members hash.
pub(super) const PREFIX: &str = "folder:";

/// A shared folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Folder {
    /// The path, which no other shared folder has.
    pub path: String,
    /// The folder's own settings.
    pub sharing: Sharing,
    /// Changes whenever a user loses access, which revokes the old version.
    pub version: String,
}

/// Shared folders by id.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Folders(pub BTreeMap<String, Folder>);

impl Folders {
    /// Returns the id of the shared folder with exactly this path.
    pub fn id_of(&self, path: &str) -> Option<&String> {
        self.0.iter().find(|(_, folder)| folder.path == path).map(|(id, _)| id)
    }

    /// Returns the ids of the shared folders that contain this path, including the folder itself.
    pub fn containing(&self, path: &str) -> Vec<String> {
        self.0.iter().filter(|(_, it)| is_in_folder(path, &it.path)).map(|(id, _)| id.clone()).collect()
    }

    /// Returns the shared folders at or below this path.
    pub fn within<'f>(&'f self, path: &'f str) -> impl Iterator<Item = (&'f String, &'f Folder)> {
        self.0.iter().filter(move |(_, folder)| is_in_folder(&folder.path, path))
    }

    /// Returns the highest role that these folders grant to the caller.
    pub fn granted_role(&self, ids: &[String], claims: &Claims) -> Option<AccessRole> {
        ids.iter().filter_map(|id| claims.granted_role(&self.0.get(id)?.sharing)).max()
    }

    /// Returns the caller's role in a folder, including the roles that it inherits.
    pub fn role(&self, claims: &Claims, path: &str) -> Option<AccessRole> {
        claims.cap_role(self.granted_role(&self.containing(path), claims))
    }

    /// Returns the folders that a document inherits from if the caller puts it in this folder. Without
    /// permission to add documents to a shared folder, the caller uses its name privately.
    pub fn inherited_at(&self, claims: &Claims, path: &str) -> Vec<String> {
        if self.role(claims, path) >= Some(AccessRole::Write) { self.containing(path) } else { Vec::new() }
    }

    /// Sets a folder's sharing settings, and returns its id.
    pub fn share(&mut self, path: &str, sharing: Sharing) -> String {
        let id = self.id_of(path).cloned().unwrap_or_else(random_id);
        let unchanged = self.0.remove(&id).filter(|old| !sharing.is_stricter_than(&old.sharing));
        let version = unchanged.map_or_else(random_id, |old| old.version);
        self.0.insert(id.clone(), Folder { path: path.to_owned(), sharing, version });
        id
    }

    /// Stops sharing the folders whose settings a repair or a restore has rolled back.
    pub(super) fn revoke(&mut self, revoked: &Revocations) {
        self.0.retain(|_, folder| !revoked.contains(&folder.version));
    }
}
