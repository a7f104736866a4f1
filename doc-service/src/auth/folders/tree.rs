//! The folders of all members and workspaces, each with its parent.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rustidocs_document::catalog::paths::path_keys;
use rustidocs_document::catalog::{Meta, Sharing};
use rustidocs_runtime::rng::random_id;
use serde::{Deserialize, Serialize};
use shared::names::DEFAULT_WORKSPACE;

/// Maximum number of parents that are followed. Migrated paths can be deeper than new ones, and corrupt data
/// could form a cycle.
const LINEAGE_MAX: usize = 128;

/// The key under which [`FolderTree::granted_to`] finds the folders that are shared with all members.
pub(super) const EVERYONE: &str = "";

/// A place that can contain documents and folders.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Place {
    /// The root of what the team owns in this workspace.
    Team(String),
    /// The root of what the member with this id owns.
    Private(String),
    /// The folder with this id.
    Folder(String),
}

/// A folder in its storage format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFolder {
    /// The name, without slashes.
    pub name: String,
    /// The place that contains the folder.
    pub parent: Place,
    /// The roles that were granted on the folder itself. The owner is empty, because the root determines it.
    pub grants: Sharing,
    /// True if the grants of the parents do not apply.
    pub is_restricted: bool,
    /// The id of the member who created the folder. Empty for an application.
    pub creator: String,
    /// The id of the member who last named the folder or put it in its place. Only their paths lead to it.
    pub named_by: String,
    /// Changes whenever a user may lose access, which revokes the old version.
    pub version: String,
    /// The [`path_keys`] of the folder's earlier paths, newest first, which keep links working.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_paths: Vec<String>,
    /// The time of the deletion, in Unix seconds. The record remains for the documents in the trash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted: Option<u64>,
}

/// All folders by id.
#[derive(Debug, Clone, Default)]
pub struct FolderTree {
    folders: BTreeMap<String, Arc<StoredFolder>>,
    children: BTreeMap<Place, BTreeSet<String>>,
    by_grantee: BTreeMap<String, BTreeSet<String>>,
}

impl Place {
    /// Returns the place that contains a document.
    pub fn containing(meta: &Meta) -> Place {
        match meta.sharing.owner() {
            _ if !meta.folder_id.is_empty() => Place::Folder(meta.folder_id.clone()),
            Some(owner) => Place::Private(owner.to_owned()),
            None => Place::Team(meta.workspace.clone()),
        }
    }

    /// The folder id, unless this is a root.
    pub fn folder_id(&self) -> Option<&str> {
        if let Place::Folder(id) = self { Some(id) } else { None }
    }

    /// The member id, if this is a private root.
    pub fn member(&self) -> Option<&str> {
        if let Place::Private(id) = self { Some(id) } else { None }
    }

    /// Returns the root above the last folder of a [lineage](FolderTree::lineage).
    pub(super) fn above(top: Option<&StoredFolder>) -> Place {
        let parent = top.map(|top| &top.parent).filter(|parent| parent.folder_id().is_none());
        parent.cloned().unwrap_or_else(Place::default_team)
    }

    pub(super) fn default_team() -> Place {
        Place::Team(DEFAULT_WORKSPACE.to_owned())
    }
}

impl StoredFolder {
    /// Creates a folder without grants of its own.
    pub fn new(name: &str, parent: Place, creator: &str) -> StoredFolder {
        StoredFolder {
            name: name.to_owned(),
            parent,
            grants: Sharing::default(),
            is_restricted: false,
            creator: creator.to_owned(),
            named_by: creator.to_owned(),
            version: random_id(),
            former_paths: Vec::new(),
            deleted: None,
        }
    }

    fn grantees(&self) -> impl Iterator<Item = &str> {
        self.grants.people.keys().map(String::as_str).chain(self.grants.workspace.map(|_| EVERYONE))
    }
}

impl FromIterator<(String, StoredFolder)> for FolderTree {
    fn from_iter<T: IntoIterator<Item = (String, StoredFolder)>>(folders: T) -> FolderTree {
        let mut tree = FolderTree::default();
        for (id, folder) in folders {
            tree.set(&id, folder);
        }
        tree
    }
}

impl FolderTree {
    /// Returns a folder, even a deleted one.
    pub fn get(&self, id: &str) -> Option<&StoredFolder> {
        self.folders.get(id).map(Arc::as_ref)
    }

    /// Returns a folder, unless it has been deleted.
    pub fn existing(&self, id: &str) -> Option<&StoredFolder> {
        self.get(id).filter(|folder| folder.deleted.is_none())
    }

    /// Returns all folders with their ids, including deleted ones.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &StoredFolder)> {
        self.folders.iter().map(|(id, folder)| (id.as_str(), folder.as_ref()))
    }

    /// Adds or replaces a folder, without any checks.
    pub fn set(&mut self, id: &str, folder: StoredFolder) {
        self.remove(id);
        self.children.entry(folder.parent.clone()).or_default().insert(id.to_owned());
        for grantee in folder.grantees() {
            self.by_grantee.entry(grantee.to_owned()).or_default().insert(id.to_owned());
        }
        self.folders.insert(id.to_owned(), Arc::new(folder));
    }

    /// Removes a folder's record, without any checks.
    pub fn remove(&mut self, id: &str) {
        let Some(folder) = self.folders.remove(id) else { return };
        self.children.entry(folder.parent.clone()).or_default().remove(id);
        for grantee in folder.grantees() {
            self.by_grantee.entry(grantee.to_owned()).or_default().remove(id);
        }
    }

    /// Returns the folders directly in a place, including deleted ones.
    pub fn all_children(&self, place: &Place) -> impl Iterator<Item = (&str, &StoredFolder)> + use<'_> {
        self.children.get(place).into_iter().flatten().filter_map(|id| self.entry(id))
    }

    /// Returns the folders directly in a place.
    pub fn children(&self, place: &Place) -> impl Iterator<Item = (&str, &StoredFolder)> + use<'_> {
        self.all_children(place).filter(|(_, folder)| folder.deleted.is_none())
    }

    /// Returns these folders and all that are below them, including deleted ones.
    pub(super) fn with_descendants<'t>(
        &'t self,
        ids: impl IntoIterator<Item = &'t str>,
    ) -> BTreeSet<&'t str> {
        let mut found = BTreeSet::new();
        let mut pending = Vec::from_iter(ids);
        while let Some(id) = pending.pop() {
            if found.insert(id) {
                pending.extend(self.all_children(&Place::Folder(id.to_owned())).map(|(child, _)| child));
            }
        }
        found
    }

    /// Returns the folders whose own grants name a member or a group.
    pub(super) fn granted_to(&self, grantee: &str) -> impl Iterator<Item = &str> + use<'_> {
        self.by_grantee.get(grantee).into_iter().flatten().map(String::as_str)
    }

    /// Returns a folder and its parents, up to the top level. Empty if there is no such folder.
    pub fn lineage(&self, id: &str) -> impl Iterator<Item = (&str, &StoredFolder)> + use<'_> {
        let first = self.entry(id);
        std::iter::successors(first, |(_, folder)| self.entry(folder.parent.folder_id()?)).take(LINEAGE_MAX)
    }

    /// Returns the root above a place. A folder whose record or parent is lost belongs to the team.
    pub fn root(&self, place: &Place) -> Place {
        let Place::Folder(id) = place else { return place.clone() };
        Place::above(self.lineage(id).last().map(|(_, top)| top))
    }

    /// Returns the workspace whose documents a place can contain.
    pub fn workspace(&self, place: &Place) -> String {
        match self.root(place) {
            Place::Team(workspace) => workspace,
            Place::Private(_) | Place::Folder(_) => DEFAULT_WORKSPACE.to_owned(),
        }
    }

    /// Returns a folder's path, such as `Projects/2026`.
    pub fn path(&self, id: &str) -> String {
        join_names(&Vec::from_iter(self.lineage(id)))
    }

    /// Fills in the path and the owner that a document has from its folder. It stays on the same budget.
    pub fn locate(&self, mut meta: Meta) -> Meta {
        if meta.folder_id.is_empty() {
            return meta;
        }
        let lineage = Vec::from_iter(self.lineage(&meta.folder_id));
        let root = Place::above(lineage.last().map(|(_, top)| *top));
        let owner = root.member().unwrap_or_default();
        meta.charged_to = meta.budget_holder().filter(|holder| *holder != owner).unwrap_or_default().into();
        meta.sharing.owner = owner.to_owned();
        meta.folder = join_names(&lineage);
        meta
    }

    /// Adds the paths that a document had before one of its folders was renamed or moved.
    pub fn with_former_paths(&self, mut meta: Meta) -> Meta {
        let mut rest = path_keys(&meta.title).join("/");
        for (_, folder) in self.lineage(&meta.folder_id) {
            for former in &folder.former_paths {
                meta.former_paths += &format!(" {former}/{rest}");
            }
            rest = format!("{}/{rest}", path_keys(&folder.name).join("/"));
        }
        meta
    }

    /// Returns the folders that differ from those of `old`, which this tree was cloned from. A folder that
    /// was removed is `None`.
    pub(super) fn changes_since<'t>(
        &'t self,
        old: &'t FolderTree,
    ) -> Vec<(&'t str, Option<&'t StoredFolder>)> {
        let is_same = |id: &str, new: &Arc<StoredFolder>| {
            old.folders.get(id).is_some_and(|old| Arc::ptr_eq(old, new) || old == new)
        };
        let set = self.folders.iter().filter(|(id, new)| !is_same(id, new)).map(|(id, _)| id);
        let removed = old.folders.keys().filter(|id| !self.folders.contains_key(*id));
        set.chain(removed).map(|id| (id.as_str(), self.get(id))).collect()
    }

    pub(super) fn entry(&self, id: &str) -> Option<(&str, &StoredFolder)> {
        self.folders.get_key_value(id).map(|(id, folder)| (id.as_str(), folder.as_ref()))
    }
}

fn join_names(lineage: &[(&str, &StoredFolder)]) -> String {
    Vec::from_iter(lineage.iter().rev().map(|(_, folder)| folder.name.as_str())).join("/")
}
