//! The roles that callers have for folders, and for the documents in them.

use std::collections::BTreeSet;

use rustidocs_document::catalog::sharing::APPLICATIONS;
use rustidocs_document::catalog::{Folder, Meta, Sharing};

use super::tree::{EVERYONE, FolderTree, Place, StoredFolder};
use crate::auth::claims::{AccessRole, Claims, TokenScope};

/// The access that a place gives to everything in it.
#[derive(Debug)]
pub struct Inheritance<'t> {
    /// The root, which determines the owner.
    pub root: Place,
    /// The folders whose grants apply, nearest first.
    pub folders: Vec<(&'t str, &'t StoredFolder)>,
    /// True if the team is the owner, and no restricted folder keeps its administrators out.
    pub includes_administrators: bool,
}

impl Inheritance<'_> {
    /// Returns the highest role that the place grants to the caller, before the limits of their token.
    pub fn granted_role(&self, claims: &Claims) -> Option<AccessRole> {
        let is_owner = claims.member().is_some() && claims.member() == self.root.member();
        if is_owner || self.includes_administrators && claims.is_global_admin() {
            return Some(AccessRole::Admin);
        }
        self.folders.iter().filter_map(|(_, folder)| claims.granted_role(&folder.grants)).max()
    }

    /// Returns the owner and all roles of an item in this place that has these grants of its own.
    pub fn combined_with(&self, own: &Sharing) -> Sharing {
        let mut all = Sharing { owner: self.root.member().unwrap_or_default().into(), ..Sharing::default() };
        all.merge(own);
        for (_, folder) in &self.folders {
            all.merge(&folder.grants);
        }
        all
    }

    /// Returns true if an item with these grants of its own has the same access here as in `other`.
    pub(super) fn is_equivalent(&self, other: &Inheritance<'_>, own: &Sharing) -> bool {
        self.includes_administrators == other.includes_administrators
            && self.combined_with(own) == other.combined_with(own)
    }
}

impl FolderTree {
    /// Returns the access that a place gives to everything in it.
    pub fn inheritance(&self, place: &Place) -> Inheritance<'_> {
        let mut folders = Vec::from_iter(self.lineage(place.folder_id().unwrap_or_default()));
        let root = match place {
            Place::Folder(_) => Place::above(folders.last().map(|(_, top)| *top)),
            root => root.clone(),
        };
        let restricted = folders.iter().position(|(_, folder)| folder.is_restricted);
        folders.truncate(restricted.map_or(usize::MAX, |index| index + 1));
        Inheritance {
            includes_administrators: root.member().is_none() && restricted.is_none(),
            root,
            folders,
        }
    }

    /// Returns the access that a document inherits.
    pub fn inherited_by(&self, meta: &Meta) -> Inheritance<'_> {
        let mut inheritance = self.inheritance(&Place::containing(meta));
        if meta.folder_id.is_empty() {
            inheritance.folders.extend(meta.shared_folders.iter().filter_map(|id| self.entry(id)));
            // Those shared folders have become team folders.
            let is_for_administrators = |id: &String| {
                self.get(id).is_some() && self.inheritance(&Place::Folder(id.clone())).includes_administrators
            };
            inheritance.includes_administrators |= meta.shared_folders.iter().any(is_for_administrators);
        }
        inheritance
    }

    /// Returns the role that a document's own grants and its place give to the caller, before the limits of
    /// their token.
    pub fn granted_role(&self, claims: &Claims, meta: &Meta) -> Option<AccessRole> {
        claims.granted_role(&meta.sharing).max(self.inherited_by(meta).granted_role(claims))
    }

    /// Returns the caller's role for a folder, or `None` if they have none or it does not exist.
    pub fn role(&self, claims: &Claims, id: &str) -> Option<AccessRole> {
        self.existing(id)?;
        let place = Place::Folder(id.to_owned());
        if claims.link.is_some() || claims.token.as_ref().is_some_and(|token| !token.documents.is_empty()) {
            return None;
        }
        let inheritance = self.inheritance(&place);
        match &claims.scope {
            TokenScope::Workspace(own) if *own != self.workspace(&place) => None,
            TokenScope::Everything | TokenScope::Workspace(_) => {
                claims.cap_role(inheritance.granted_role(claims))
            }
            // Such a token can only put its documents in the folders that applications have created.
            TokenScope::Document(_) | TokenScope::Documents(_) => {
                let (_, top) = inheritance.folders.last()?;
                let is_open = inheritance.includes_administrators && top.creator.is_empty();
                is_open.then_some(claims.role.min(AccessRole::Write))
            }
            TokenScope::Metrics => None,
        }
    }

    /// Returns the folders that were shared with a member by name, or with one of their groups.
    pub fn shared_with(&self, claims: &Claims) -> BTreeSet<&str> {
        let grantees = claims.member().into_iter().chain(claims.groups.iter().map(String::as_str));
        grantees.flat_map(|grantee| self.granted_to(grantee)).collect()
    }

    /// Returns the folders whose own grants apply to the caller.
    pub fn granting_access(&self, claims: &Claims) -> BTreeSet<&str> {
        let mut ids = self.shared_with(claims);
        ids.extend(self.granted_to(EVERYONE));
        if claims.member().is_none() {
            ids.extend(self.granted_to(APPLICATIONS));
        }
        ids
    }

    /// Returns all folders in a workspace for which the caller has a role.
    pub fn visible(&self, claims: &Claims, workspace: &str) -> Vec<Folder> {
        let mut tops = self.granting_access(claims);
        if let Some(member) = claims.member() {
            tops.extend(self.children(&Place::Private(member.to_owned())).map(|(id, _)| id));
        }
        if claims.has_unconditional_access() || matches!(claims.scope, TokenScope::Documents(_)) {
            tops.extend(self.iter().map(|(id, _)| id));
        } else if claims.is_global_admin() {
            tops.extend(self.children(&Place::Team(workspace.to_owned())).map(|(id, _)| id));
        }
        let ids = self.with_descendants(tops).into_iter();
        let in_workspace = ids.filter(|id| self.workspace(&Place::Folder((*id).to_owned())) == workspace);
        in_workspace.filter_map(|id| self.describe(id, self.role(claims, id)?)).collect()
    }

    /// Returns a folder and its restricted subfolders. Everything in it has the access of one of these.
    pub fn with_restricted_descendants<'t>(&'t self, id: &'t str) -> Vec<&'t str> {
        let is_restricted = |id: &str| self.get(id).is_some_and(|folder| folder.is_restricted);
        self.with_descendants([id]).into_iter().filter(|other| *other == id || is_restricted(other)).collect()
    }

    /// Returns a folder as it is sent to a caller with this role.
    pub fn describe(&self, id: &str, role: AccessRole) -> Option<Folder> {
        let folder = self.get(id)?;
        Some(Folder {
            id: id.to_owned(),
            name: folder.name.clone(),
            path: self.path(id),
            parent_id: folder.parent.folder_id().map(str::to_owned),
            owner: self.root(&folder.parent).member().map(str::to_owned),
            role,
            restricted: folder.is_restricted,
        })
    }
}
