//! Changes to folders, and moves of documents between them. Each checks the caller's permission against the
//! tree that it changes, so that both happen in one transaction.

use rustidocs_document::catalog::folders::{PRIVATE_ROOT, TEAM_ROOT};
use rustidocs_document::catalog::paths::path_keys;
use rustidocs_document::catalog::sharing::APPLICATIONS;
use rustidocs_document::catalog::{Meta, Sharing};
use rustidocs_runtime::client::ClientError;
use rustidocs_runtime::rng::random_id;
use shared::error_code::ErrorCode;
use shared::limits::{FOLDER_BYTES_MAX, FOLDER_DEPTH_MAX, MEMBER_FOLDERS_MAX};
use shared::names::DEFAULT_WORKSPACE;

use super::tree::{FolderTree, Place, StoredFolder};
use crate::auth::Action;
use crate::auth::claims::{AccessRole, Claims};

/// Maximum number of former paths per folder. The oldest is dropped first.
const FORMER_PATHS_MAX: usize = 5;

/// Reasons why a change to folders fails.
#[derive(Debug, thiserror::Error)]
pub enum FolderError {
    /// The change is not allowed or not possible. Contains the reason.
    #[error("{1}")]
    Rejected(ErrorCode, String),
    /// The cluster request failed.
    #[error("cluster error: {0}")]
    Cluster(#[from] ClientError),
}

/// The origin of a folder path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PathUse {
    /// The caller has named the folder, and may have meant a shared one.
    Named,
    /// The path comes from an archive, where it only has the name of a shared folder by coincidence.
    Imported,
}

impl Place {
    /// Returns the root of what a caller creates in a workspace.
    pub fn own_root(claims: &Claims, workspace: &str) -> Place {
        match claims.member().filter(|_| workspace == DEFAULT_WORKSPACE) {
            Some(member) => Place::Private(member.to_owned()),
            None => Place::Team(workspace.to_owned()),
        }
    }

    /// Parses a folder id in a request. [`PRIVATE_ROOT`] and the empty string stand for the caller's root.
    pub fn from_request(claims: &Claims, workspace: &str, id: &str) -> Place {
        match id {
            "" | PRIVATE_ROOT => Place::own_root(claims, workspace),
            TEAM_ROOT => Place::Team(workspace.to_owned()),
            id => Place::Folder(id.to_owned()),
        }
    }
}

impl FolderTree {
    /// Creates a folder, and returns its id. One that no member creates at the top level gets the
    /// `ownerless` grants.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid, the caller cannot add to `parent`, or a limit is reached.
    pub fn create(
        &mut self,
        claims: &Claims,
        name: &str,
        parent: Place,
        ownerless: &Sharing,
    ) -> Result<String, FolderError> {
        self.check_can_add(claims, &parent)?;
        self.check_depth(&parent, 1)?;
        let creator = claims.member().unwrap_or_default();
        if self.iter().filter(|(_, folder)| folder.creator == creator).count() >= MEMBER_FOLDERS_MAX {
            let message = format!("you can create at most {MEMBER_FOLDERS_MAX} folders");
            return Err(FolderError::Rejected(
                ErrorCode::TooManyFolders { limit: MEMBER_FOLDERS_MAX },
                message,
            ));
        }
        let mut folder = StoredFolder::new(checked_name(name)?, parent, creator);
        match (&folder.parent, claims.member()) {
            (Place::Team(_), Some(member)) => folder.grants.grant(member, AccessRole::Admin),
            (Place::Team(_), None) => folder.grants = ownerless.clone(),
            _ => {}
        }
        let id = random_id();
        self.set(&id, folder);
        Ok(id)
    }

    /// Returns the caller's own folder with this normalized path, and creates the parts that are missing.
    /// A path never leads to a folder that someone else has named, because anyone can choose any name.
    ///
    /// # Errors
    ///
    /// Fails if the path is ambiguous, or as in [`Self::create`].
    pub fn ensure_path(
        &mut self,
        claims: &Claims,
        (workspace, path): (&str, &str),
        usage: PathUse,
        ownerless: &Sharing,
    ) -> Result<Place, FolderError> {
        let mut place = Place::own_root(claims, workspace);
        for name in path.split('/').filter(|name| !name.is_empty()) {
            let namesakes = self.children_named(claims, workspace, &place, name);
            let mut candidates = namesakes.clone();
            let caller = claims.member().unwrap_or_default();
            candidates.retain(|id| self.get(id).is_some_and(|folder| folder.named_by == caller));
            if usage == PathUse::Imported {
                let is_unshared = |folder: &StoredFolder| match (&folder.parent, claims.member()) {
                    (Place::Team(_), None) => folder.grants == *ownerless,
                    (Place::Team(_), Some(_)) => false,
                    _ => folder.grants == Sharing::default(),
                };
                candidates.retain(|id| self.get(id).is_some_and(is_unshared));
                candidates.truncate(1);
            }
            let id = match candidates[..] {
                [id] => id.to_owned(),
                [] if usage == PathUse::Imported => self.create(claims, name, place, ownerless)?,
                [] if !namesakes.is_empty() => return Err(ambiguous(path, &namesakes)),
                [] => {
                    if place.folder_id().is_none() {
                        self.check_not_shared_name(claims, workspace, path)?;
                    }
                    self.create(claims, name, place, ownerless)?
                }
                _ => return Err(ambiguous(path, &candidates)),
            };
            place = Place::Folder(id);
        }
        self.check_can_add(claims, &place)?;
        Ok(place)
    }

    /// Returns the folders with this name in a place. At the top level, those are the caller's private
    /// folders and the team folders that they have created.
    fn children_named(&self, claims: &Claims, workspace: &str, place: &Place, name: &str) -> Vec<&str> {
        let team = Place::Team(workspace.to_owned());
        let creator = claims.member().unwrap_or_default();
        let mut children = Vec::from_iter(self.children(place).filter(|_| *place != team));
        if place.folder_id().is_none() {
            children.extend(self.children(&team).filter(|(_, folder)| folder.creator == creator));
        }
        children.retain(|(id, folder)| folder.name == name && self.role(claims, id).is_some());
        children.into_iter().map(|(id, _)| id).collect()
    }

    /// Fails if the caller probably means a folder that was shared with them.
    fn check_not_shared_name(&self, claims: &Claims, workspace: &str, path: &str) -> Result<(), FolderError> {
        let mut shared = self.visible(claims, workspace);
        // The operator can see every private folder, but is not invited to any.
        shared.retain(|folder| folder.owner.is_none() || !claims.has_unconditional_access());
        shared.retain(|folder| format!("{path}/").starts_with(&format!("{}/", folder.path)));
        let Some(nearest) = shared.iter().max_by_key(|folder| folder.path.len()) else { return Ok(()) };
        Err(ambiguous(&nearest.path, &[&nearest.id]))
    }

    /// Renames a folder.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid, or the caller cannot edit the folder.
    pub fn rename(&mut self, claims: &Claims, id: &str, name: &str) -> Result<(), FolderError> {
        let name = checked_name(name)?.to_owned();
        let folder = self.authorized(claims, Action::Edit, id)?;
        if folder.name != name {
            let former_paths = self.paths_after_move(id);
            self.set(
                id,
                StoredFolder {
                    name,
                    named_by: claims.member().unwrap_or_default().into(),
                    former_paths,
                    ..folder
                },
            );
        }
        Ok(())
    }

    /// Moves a folder with everything in it.
    ///
    /// # Errors
    ///
    /// Fails if the caller cannot add to `parent`, or lacks the permission to change who has access or who
    /// the owner is. Also fails if the folder would contain itself or be nested too deeply.
    pub fn move_folder(&mut self, claims: &Claims, id: &str, parent: Place) -> Result<(), FolderError> {
        let folder = self.authorized(claims, Action::Edit, id)?;
        if folder.parent == parent {
            return Ok(());
        }
        self.check_can_add(claims, &parent)?;
        let before = self.inheritance(&folder.parent);
        if !before.is_equivalent(&self.inheritance(&parent), &folder.grants)
            && !Action::Share.is_allowed_for(self.role(claims, id))
        {
            return Err(cannot_change_access(&folder.name));
        }
        self.set_parent(claims, id, parent)
    }

    /// Replaces a folder's own settings. A new owner gets the folder at the top level of their own.
    ///
    /// # Errors
    ///
    /// Fails if the caller cannot share the folder, or cannot choose another owner.
    pub fn share(
        &mut self,
        claims: &Claims,
        id: &str,
        mut sharing: Sharing,
        is_restricted: bool,
    ) -> Result<(), FolderError> {
        let old = self.authorized(claims, Action::Share, id)?;
        let was_manager = Action::Share.is_allowed_for(self.role(claims, id));
        let owner = std::mem::take(&mut sharing.owner);
        let changes_owner = !owner.is_empty() && self.root(&old.parent).member() != Some(&owner);
        if changes_owner {
            self.set_parent(claims, id, Place::Private(owner))?;
        }
        let mut folder = self.get(id).cloned().ok_or_else(FolderError::no_access)?;
        if sharing.is_stricter_than(&old.grants) || is_restricted != old.is_restricted {
            folder.version = random_id();
        }
        self.set(id, StoredFolder { grants: sharing, is_restricted, ..folder });
        if was_manager && is_restricted && (changes_owner || !old.is_restricted) {
            self.keep_manager(claims, id);
        }
        Ok(())
    }

    /// Marks a folder as deleted. The caller must check that it contains no documents.
    ///
    /// # Errors
    ///
    /// Fails if the folder has subfolders, or the caller can neither manage it nor edit its parent.
    pub fn delete(&mut self, claims: &Claims, id: &str, now_secs: u64) -> Result<(), FolderError> {
        let folder = self.authorized(claims, Action::Edit, id)?;
        let parent_role = folder.parent.folder_id().and_then(|parent| self.role(claims, parent));
        if !Action::Edit.is_allowed_for(parent_role) {
            self.authorized(claims, Action::Delete, id)?;
        }
        if self.children(&Place::Folder(id.to_owned())).next().is_some() {
            return Err(FolderError::not_empty());
        }
        self.set(id, StoredFolder { deleted: Some(now_secs), ..folder });
        Ok(())
    }

    /// Removes the grants of a deleted folder, because nobody could see or revoke them any more. The caller
    /// keeps their role, so that they can restore its documents.
    pub fn unshare_deleted(&mut self, claims: &Claims, id: &str) {
        let Some(folder) = self.get(id).filter(|folder| folder.deleted.is_some()).cloned() else { return };
        let granted =
            |tree: &FolderTree| tree.inheritance(&Place::Folder(id.to_owned())).granted_role(claims);
        let old_role = granted(self);
        let mut unshared = StoredFolder { grants: Sharing::default(), ..folder.clone() };
        self.set(id, unshared.clone());
        if let Some(role) = old_role.filter(|_| granted(self) < old_role) {
            unshared.grants.grant(claims.member().unwrap_or(APPLICATIONS), role);
        }
        if unshared.grants.is_stricter_than(&folder.grants) {
            unshared.version = random_id();
        }
        self.set(id, unshared);
    }

    /// Undoes the deletion of a folder and its parents, because it contains a document again.
    pub fn undelete(&mut self, id: &str) {
        let deleted = self.lineage(id).filter(|(_, folder)| folder.deleted.is_some());
        for (id, folder) in Vec::from_iter(deleted.map(|(id, folder)| (id.to_owned(), folder.clone()))) {
            self.set(&id, StoredFolder { deleted: None, ..folder });
        }
    }

    /// Gives a removed member's folders to another, along with the team folders that only they managed.
    pub fn hand_over(&mut self, member: &str, successor: &str) {
        let root = Place::Private(member.to_owned());
        let ids = self.all_children(&root).map(|(id, _)| id).chain(self.granted_to(member));
        for id in Vec::from_iter(ids.map(str::to_owned)) {
            let Some(mut folder) = self.get(&id).cloned() else { continue };
            folder.grants.people.remove(member);
            if folder.parent == root {
                folder.parent = Place::Private(successor.to_owned());
            }
            self.set(&id, folder.clone());
            let inheritance = self.inheritance(&Place::Folder(id.clone()));
            let all = inheritance.combined_with(&Sharing::default());
            let has_manager = inheritance.includes_administrators
                || all.owner().is_some()
                || all.people.values().any(|role| Action::Share.is_allowed_for(*role));
            if !has_manager {
                folder.grants.grant(successor, AccessRole::Admin);
                self.set(&id, folder);
            }
        }
    }

    /// Returns a document as it would be in another place. The caller has this `role` for it. A document that
    /// an application moves to the team's root gets the `ownerless` grants.
    ///
    /// # Errors
    ///
    /// Fails if the caller cannot add to `place`, or lacks the permission to change who has access or who the
    /// owner is.
    pub fn move_document(
        &self,
        claims: &Claims,
        role: AccessRole,
        meta: &Meta,
        place: &Place,
        ownerless: &Sharing,
    ) -> Result<Meta, FolderError> {
        let old = self.locate(meta.clone());
        let before = self.inherited_by(meta);
        // Callers without a root of their own move a document to the top level of its owner.
        let is_top = claims.member().is_none() && place.folder_id().is_none();
        let place = if is_top { &before.root } else { place };
        if *place == Place::containing(meta) && meta.legacy_folder().is_empty() {
            return Ok(old);
        }
        if claims.link.is_some() {
            return Err(FolderError::no_access());
        }
        self.check_can_hold(claims, place, &meta.workspace)?;

        let mut new = Meta { former_paths: old.paths_after_move(), ..old.clone() };
        self.put(&mut new, place);
        // An application must not lose the document. The operator cannot.
        if matches!(place, Place::Team(_)) && !claims.has_unconditional_access() {
            new.sharing.merge(ownerless);
        }
        let after = self.inheritance(place);
        let keeps_access = before.includes_administrators == after.includes_administrators
            && before.combined_with(&old.sharing) == after.combined_with(&new.sharing);
        let may_move = if before.root == after.root {
            keeps_access || Action::Share.is_allowed_for(role)
        } else {
            // A manager of the document alone must not take it out of the team's folder.
            let deciding_role = if claims.is_global_admin() {
                Some(role)
            } else {
                claims.cap_role(before.granted_role(claims))
            };
            Action::Share.is_allowed_for(deciding_role) && can_give_away(claims, &before.root)
        };
        if may_move { Ok(new) } else { Err(cannot_change_access(&meta.title)) }
    }

    /// Puts a document in a place, without any checks. It stays on the same budget.
    pub fn put(&self, meta: &mut Meta, place: &Place) {
        let root = self.root(place);
        let owner = root.member().unwrap_or_default();
        meta.charged_to = meta.budget_holder().filter(|holder| *holder != owner).unwrap_or_default().into();
        meta.sharing.transfer_to(owner);
        meta.folder_id = place.folder_id().unwrap_or_default().to_owned();
        meta.folder = self.path(&meta.folder_id);
        meta.shared_folders.clear();
    }

    /// Checks that the caller can put a document of this workspace in a place.
    ///
    /// # Errors
    ///
    /// Fails if they cannot, or the folder does not exist.
    pub fn check_can_hold(&self, claims: &Claims, place: &Place, workspace: &str) -> Result<(), FolderError> {
        if self.workspace(place) != workspace {
            return Err(FolderError::no_access());
        }
        if matches!(place, Place::Team(_)) && *place != Place::own_root(claims, workspace) {
            return Err(invalid("choose one of the team's folders"));
        }
        self.check_can_add(claims, place)
    }

    fn check_can_add(&self, claims: &Claims, place: &Place) -> Result<(), FolderError> {
        let is_allowed = match place {
            Place::Folder(id) => Action::Edit.is_allowed_for(self.role(claims, id)),
            _ if claims.link.is_some() || !Action::Edit.is_allowed_for(claims.role) => false,
            Place::Private(member) => claims.member() == Some(member) || claims.has_unconditional_access(),
            // A team folder is shared with the administrators, and personal tokens cannot share.
            Place::Team(_) => claims.token.is_none(),
        };
        if is_allowed { Ok(()) } else { Err(FolderError::no_access()) }
    }

    /// Checks that this many more levels of folders fit in a place.
    fn check_depth(&self, place: &Place, levels: usize) -> Result<(), FolderError> {
        if self.lineage(place.folder_id().unwrap_or_default()).count() + levels > FOLDER_DEPTH_MAX {
            return Err(invalid(format!("folders can be nested at most {FOLDER_DEPTH_MAX} levels deep")));
        }
        Ok(())
    }

    /// Returns a copy of a folder, if the caller can perform an action on it.
    fn authorized(&self, claims: &Claims, action: Action, id: &str) -> Result<StoredFolder, FolderError> {
        let is_allowed = action.is_allowed_for(self.role(claims, id)) || action.can_override(claims);
        self.existing(id).filter(|_| is_allowed).cloned().ok_or_else(FolderError::no_access)
    }

    fn set_parent(&mut self, claims: &Claims, id: &str, parent: Place) -> Result<(), FolderError> {
        let folder = self.get(id).cloned().ok_or_else(FolderError::no_access)?;
        let subtree = self.with_descendants([id]);
        if parent.folder_id().is_some_and(|parent| subtree.contains(parent)) {
            return Err(invalid("a folder cannot be moved into itself"));
        }
        if self.workspace(&parent) != self.workspace(&folder.parent) {
            return Err(FolderError::no_access());
        }
        let deepest = subtree.iter().map(|id| self.lineage(id).count()).max().unwrap_or(0);
        self.check_depth(&parent, deepest + 1 - self.lineage(id).count())?;

        // A new owner gets access to restricted subfolders too.
        let root = self.root(&folder.parent);
        let changes_owner = root != self.root(&parent);
        let affected = subtree.iter().filter(|_| changes_owner).filter_map(|id| self.entry(id));
        let restricted = Vec::from_iter(
            affected.filter(|(_, it)| it.is_restricted).map(|(id, it)| (id.to_owned(), it.clone())),
        );
        let manages = |id: &str| Action::Share.is_allowed_for(self.role(claims, id));
        let manages_all = restricted.iter().all(|(id, it)| it.deleted.is_some() || manages(id));
        if changes_owner && !(can_give_away(claims, &root) && manages(id) && manages_all) {
            return Err(cannot_change_access(&folder.name));
        }

        let was_manager = Action::Share.is_allowed_for(self.role(claims, id));
        let is_team_folder = matches!(parent, Place::Team(_));
        let former_paths = self.paths_after_move(id);
        let named_by = claims.member().unwrap_or_default().to_owned();
        self.set(id, StoredFolder { parent, named_by, former_paths, version: random_id(), ..folder });
        for (id, folder) in restricted {
            if folder.deleted.is_some() {
                // Its documents in the trash stay with the previous owner.
                self.set(&id, StoredFolder { parent: root.clone(), ..folder });
            } else {
                self.keep_manager(claims, &id);
            }
        }
        if was_manager && is_team_folder {
            self.keep_manager(claims, id);
        }
        Ok(())
    }

    /// Grants the caller the role that they have just stopped inheriting, so that they are not locked out.
    fn keep_manager(&mut self, claims: &Claims, id: &str) {
        if let Some(member) = claims.member()
            && !Action::Share.is_allowed_for(self.role(claims, id))
            && let Some(mut folder) = self.get(id).cloned()
        {
            folder.grants.grant(member, AccessRole::Admin);
            self.set(id, folder);
        }
    }

    fn paths_after_move(&self, id: &str) -> Vec<String> {
        let current = path_keys(&self.path(id)).join("/");
        let older = self.get(id).into_iter().flat_map(|folder| &folder.former_paths);
        let older = older.filter(|path| **path != current).take(FORMER_PATHS_MAX - 1).cloned();
        std::iter::once(current.clone()).chain(older).collect()
    }
}

impl FolderError {
    /// Returns the error for a folder that does not exist, or for which the caller's role is too low.
    pub fn no_access() -> FolderError {
        let message = "this folder does not exist, or you do not have permission to do this in it";
        FolderError::Rejected(ErrorCode::FolderAccess, message.into())
    }

    /// Returns the error for deleting a folder that has content.
    pub fn not_empty() -> FolderError {
        FolderError::Rejected(ErrorCode::FolderNotEmpty, "only an empty folder can be deleted".into())
    }
}

/// Returns true if a caller who manages something in this root can also give it another owner.
fn can_give_away(claims: &Claims, root: &Place) -> bool {
    root.member().is_none_or(|owner| claims.member() == Some(owner)) || claims.is_global_admin()
}

fn checked_name(name: &str) -> Result<&str, FolderError> {
    let name = name.trim();
    if name.is_empty()
        || name.len() > FOLDER_BYTES_MAX
        || name.contains(|it: char| it == '/' || it.is_control())
    {
        return Err(invalid(format!(
            "a folder name must be a single line of 1 to {FOLDER_BYTES_MAX} bytes, without slashes"
        )));
    }
    Ok(name)
}

fn invalid(message: impl Into<String>) -> FolderError {
    FolderError::Rejected(ErrorCode::Invalid, message.into())
}

fn cannot_change_access(name: &str) -> FolderError {
    let message =
        format!("moving “{name}” would change who has access: ask a manager or the owner to move it");
    FolderError::Rejected(ErrorCode::MoveChangesAccess { name: name.to_owned() }, message)
}

fn ambiguous(path: &str, ids: &[&str]) -> FolderError {
    let message = format!(
        "“{path}” is the name of a shared folder, or of several folders: to use it, pass the folder_id {}",
        ids.join(" or ")
    );
    FolderError::Rejected(ErrorCode::AmbiguousFolder { name: path.to_owned() }, message)
}
