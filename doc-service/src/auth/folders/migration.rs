//! Converts the folders of earlier versions, without changing anyone's role for a document.
//!
//! A folder used to be a path in a document's metadata. A shared folder also had a record in the members
//! hash, and each document listed the records that it inherited from.

use rustidocs_document::catalog::{Meta, Sharing};
use rustidocs_runtime::rng::random_id;
use serde::Deserialize;
use shared::names::DEFAULT_WORKSPACE;

use super::tree::{FolderTree, Place, StoredFolder};
use crate::auth::claims::AccessRole;

/// Prefix of a shared folder's field in the members hash.
const LEGACY_PREFIX: &str = "folder:";

/// A shared folder of an earlier version.
#[derive(Debug, Deserialize)]
pub struct LegacyFolder {
    #[serde(skip)]
    id: String,
    path: String,
    sharing: Sharing,
    version: String,
}

impl LegacyFolder {
    /// Returns the folder's field in the members hash.
    pub(super) fn field(&self) -> String {
        format!("{LEGACY_PREFIX}{}", self.id)
    }
}

/// Returns the shared folders among the fields of a members hash, parents first.
pub fn legacy_folders<'f>(fields: impl Iterator<Item = (&'f str, &'f [u8])>) -> Vec<LegacyFolder> {
    let mut folders = Vec::from_iter(fields.filter_map(|(field, json)| {
        let id = field.strip_prefix(LEGACY_PREFIX)?.to_owned();
        Some(LegacyFolder { id, ..serde_json::from_slice(json).ok()? })
    }));
    folders.sort_by(|a, b| a.path.cmp(&b.path));
    folders
}

impl FolderTree {
    /// Adds shared folders as team folders with the same ids. Their owners become managers.
    pub fn adopt_folders(&mut self, legacy: &[LegacyFolder]) {
        for (index, folder) in legacy.iter().enumerate() {
            if self.get(&folder.id).is_some() {
                continue;
            }
            let (parent_path, name) = folder.path.rsplit_once('/').unwrap_or(("", &folder.path));
            let nearest = legacy[..index]
                .iter()
                .rev()
                .find_map(|above| Some((Place::Folder(above.id.clone()), below(parent_path, &above.path)?)));
            let (start, rest) = nearest.unwrap_or((Place::default_team(), parent_path));
            let owner = &folder.sharing.owner;
            let parent = self.ensure_unshared(start, rest, owner);

            let mut grants = Sharing { owner: String::new(), ..folder.sharing.clone() };
            grants.grant(owner, AccessRole::Admin);
            let version = folder.version.clone();
            self.set(&folder.id, StoredFolder { grants, version, ..StoredFolder::new(name, parent, owner) });
        }
    }

    /// Returns a document with the folder that replaces its path. It stays in its shared folder if it
    /// inherited from all that contain it. Otherwise its owner gets a private folder with the same path.
    pub fn adopt_document(&mut self, meta: &Meta) -> Meta {
        if !meta.folder_id.is_empty() {
            return meta.clone();
        }
        let all = self.inherited_by(meta).combined_with(&meta.sharing);
        let place = self.place_in_shared_folder(meta, &all);
        let place = place.or_else(|| self.place_by_path(meta)).unwrap_or_else(|| Place::containing(meta));

        let mut adopted = meta.clone();
        self.put(&mut adopted, &place);
        // The document keeps as its own whatever it no longer inherits.
        let inherited = self.inheritance(&place).combined_with(&Sharing::default());
        if inherited.workspace < all.workspace {
            adopted.sharing.workspace = all.workspace;
        } else if meta.sharing == Sharing::open() {
            adopted.sharing.workspace = None;
        }
        let owner = all.owner().map(|id| (id, AccessRole::Admin));
        for (id, role) in all.people.iter().map(|(id, role)| (id.as_str(), *role)).chain(owner) {
            if inherited.role_of(Some(id)) < Some(role) {
                adopted.sharing.grant(id, role);
            }
        }
        adopted
    }

    /// Returns the document's place in its nearest shared folder, unless that grants more than `all`.
    fn place_in_shared_folder(&mut self, meta: &Meta, all: &Sharing) -> Option<Place> {
        let existing = meta.shared_folders.iter().filter(|id| self.get(id).is_some());
        let nearest = existing.max_by_key(|id| self.lineage(id).count())?;
        let place = Place::Folder(nearest.clone());
        if all.is_stricter_than(&self.inheritance(&place).combined_with(&Sharing::default())) {
            return None;
        }
        let rest = below(&meta.folder, &self.path(nearest)).unwrap_or_default();
        self.undelete(nearest);
        Some(self.ensure_unshared(place, rest, &meta.sharing.owner))
    }

    fn place_by_path(&mut self, meta: &Meta) -> Option<Place> {
        if meta.folder.is_empty() {
            return None;
        }
        if let Some(owner) = meta.sharing.owner().filter(|_| meta.workspace == DEFAULT_WORKSPACE) {
            return Some(self.ensure_unshared(Place::Private(owner.to_owned()), &meta.folder, owner));
        }
        // Those who can edit a document without an owner must also see its folder.
        let is_open = meta.sharing.workspace >= Some(AccessRole::Write);
        let grants = if is_open { Sharing::open() } else { Sharing::default() };
        let (top, rest) = meta.folder.split_once('/').unwrap_or((&meta.folder, ""));
        let top = StoredFolder { grants, ..StoredFolder::new(top, Place::Team(meta.workspace.clone()), "") };
        let top = self.find_or_add(top);
        Some(self.ensure_unshared(top, rest, ""))
    }

    /// Returns the folder at a path below `start`, reached only through folders without grants of their own.
    fn ensure_unshared(&mut self, start: Place, path: &str, creator: &str) -> Place {
        let names = path.split('/').filter(|name| !name.is_empty());
        names.fold(start, |parent, name| self.find_or_add(StoredFolder::new(name, parent, creator)))
    }

    fn find_or_add(&mut self, wanted: StoredFolder) -> Place {
        let is_same = |folder: &StoredFolder| {
            folder.name == wanted.name && folder.grants == wanted.grants && !folder.is_restricted
        };
        if let Some((id, _)) = self.children(&wanted.parent).find(|(_, folder)| is_same(folder)) {
            return Place::Folder(id.to_owned());
        }
        let id = random_id();
        self.set(&id, wanted);
        Place::Folder(id)
    }
}

/// Returns the rest of a path that is `folder` or lies below it.
fn below<'p>(path: &'p str, folder: &str) -> Option<&'p str> {
    path.strip_prefix(folder).filter(|rest| rest.is_empty() || rest.starts_with('/'))
}
