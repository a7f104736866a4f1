//! Changes who has access to documents and folders (`docs/decisions/shared-folders.md`).

use futures_util::future::try_join_all;
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_document::catalog::is_in_folder;
use shared::error_code::ErrorCode;
use shared::limits::MEMBER_FOLDERS_MAX;
use shared::names::DEFAULT_WORKSPACE;

use super::Service;
use crate::auth::authorizer::role_for_listed_document;
use crate::auth::folders::Folders;
use crate::auth::members::{MemberError, Team};
use crate::auth::revocations::sharing_id;
use crate::auth::{AccessRole, Claims};
use crate::runtime::announce::PermissionChange;
use crate::store::catalog::{CatalogError, Meta, Sharing, new_sharing_version, normalize_folder};
use crate::store::search::Tag;

/// Number of a folder's documents that are updated concurrently.
const BATCH_DOCUMENTS: usize = 64;

impl Service {
    /// Stores a document's new folder and permissions, and disconnects anyone who loses access.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::AccessChanged`] if `old` is out of date. Also fails if the document is missing
    /// or a cluster request fails.
    pub async fn set_access(&self, old: &Meta, new: Meta) -> Result<Meta, CatalogError> {
        let meta = self.store_access(old, new).await?;
        self.auth.broadcast_permission_change(PermissionChange::Document(meta.id.clone())).await;
        Ok(meta)
    }

    /// Applies `change` to each document in the default workspace that a member owns or pays for.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails. Some documents may already have been changed.
    pub async fn change_documents_of(
        &self,
        member: &str,
        change: impl Fn(&mut Meta),
    ) -> Result<(), CatalogError> {
        let changed = |old: Meta| {
            let mut new = old.clone();
            change(&mut new);
            (old, new)
        };
        let is_wanted = |meta: &Meta| meta.sharing.owner == member || meta.charged_to == member;
        let documents = self.finder.documents(&[Tag::Owner(member), Tag::Payer(member)], is_wanted).await?;
        self.store_all(documents.into_iter().map(changed).collect()).await
    }

    /// Releases all documents in the default workspace from quarantine.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails. Some documents may already have been released.
    pub async fn release_quarantine(&self) -> Result<(), CatalogError> {
        // This reads all documents, because a repair sets the flag without updating the document list.
        let documents = self.finder.documents(&[], |meta| meta.quarantined).await?.into_iter();
        self.store_all(documents.map(|meta| (meta.clone(), Meta { quarantined: false, ..meta })).collect())
            .await
    }

    /// Returns the shared folders that a document in this workspace can inherit from.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn folders_for(&self, meta: &Meta) -> Result<Folders, CatalogError> {
        if meta.folder.is_empty() || meta.workspace != DEFAULT_WORKSPACE || !self.auth.supports_links() {
            return Ok(Folders::default());
        }
        Ok(self.auth.members.team().await?.folders)
    }

    /// Returns a document as it would be in this folder, with the permissions that it would inherit.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid or a cluster request fails.
    pub async fn in_folder(&self, claims: &Claims, meta: Meta, name: &str) -> Result<Meta, CatalogError> {
        let meta = Meta { folder: normalize_folder(name)?, ..meta };
        let is_in_team = claims.member().is_some() || claims.is_global_admin();
        let folders = if is_in_team { self.folders_for(&meta).await? } else { Folders::default() };
        Ok(Meta { shared_folders: folders.inherited_at(claims, &meta.folder), ..meta })
    }

    /// Replaces a folder's sharing settings with the result of `change`, and returns the old and the new
    /// ones. The documents in it that the caller manages inherit them.
    ///
    /// # Errors
    ///
    /// Fails if permission is denied, other members use the folder's name, or a cluster request fails.
    pub async fn share_folder(
        &self,
        claims: &Claims,
        path: &str,
        change: impl Fn(Sharing) -> Result<Sharing, CatalogError>,
    ) -> Result<(Sharing, Sharing), CatalogError> {
        let documents = self.documents_in(path).await?;
        let share = |folders: &mut Folders| {
            let old = folders.id_of(path).and_then(|id| folders.0.get(id)).map(|it| it.sharing.clone());
            match &old {
                Some(_) => require_manager(claims, folders, path)?,
                None => check_unclaimed(claims, folders, path, &documents)?,
            }
            let sharing = change(old.clone().unwrap_or_default())?;
            let owner = old.as_ref().and_then(Sharing::owner).or(claims.member());
            let transfers_ownership = owner != sharing.owner() && (old.is_none() || owner != claims.member());
            if transfers_ownership && !claims.is_global_admin() {
                return Err(CatalogError::Forbidden(
                    ErrorCode::FolderAccess,
                    "only the owner can choose another owner".into(),
                ));
            }
            let owned = folders.0.values().filter(|it| it.sharing.owner == sharing.owner && it.path != path);
            if owned.count() >= MEMBER_FOLDERS_MAX {
                let why = format!("a member can own at most {MEMBER_FOLDERS_MAX} shared folders");
                return Err(CatalogError::Conflict(
                    ErrorCode::TooManyFolders { limit: MEMBER_FOLDERS_MAX },
                    why,
                ));
            }
            let before = folders.clone();
            Ok((folders.share(path, sharing.clone()), old.unwrap_or_default(), sharing, before))
        };
        let (id, old, sharing, folders) = self.change_folders(share).await?;
        let mut changes = Vec::new();
        for meta in documents.into_iter().filter(|it| !it.shared_folders.contains(&id) && !it.quarantined) {
            // An administrator must not share a private document merely because of its folder's name.
            let is_team_document = meta.sharing == Sharing::open()
                || meta.sharing.owner == sharing.owner
                || meta.shared_folders.iter().any(|id| folders.0.contains_key(id));
            if manages(claims, &folders, &meta) || claims.is_global_admin() && is_team_document {
                let shared_folders = [&meta.shared_folders[..], std::slice::from_ref(&id)].concat();
                changes.push((meta.clone(), Meta { shared_folders, ..meta }));
            }
        }
        self.store_all(changes).await.map(|()| (old, sharing))
    }

    /// Stops sharing a folder. Its documents keep their own permissions.
    ///
    /// # Errors
    ///
    /// Fails if permission is denied or a cluster request fails.
    pub async fn unshare_folder(&self, claims: &Claims, path: &str) -> Result<(), CatalogError> {
        let unshare = |folders: &mut Folders| {
            require_manager(claims, folders, path)?;
            folders.0.retain(|_, folder| folder.path != path);
            Ok(())
        };
        self.change_folders(unshare).await?;
        self.store_all(Vec::new()).await
    }

    /// Renames or moves a folder, with its subfolders and the documents in it that the caller can edit.
    ///
    /// # Errors
    ///
    /// Fails if permission is denied, the new name is taken, or a cluster request fails. In the last case,
    /// repeating the call moves the remaining documents.
    pub async fn rename_folder(&self, claims: &Claims, from: &str, to: &str) -> Result<(), CatalogError> {
        if is_in_folder(to, from) {
            return Err(CatalogError::rejected("a folder cannot be moved into itself"));
        }
        let (documents, at_target) = (self.documents_in(from).await?, self.documents_in(to).await?);
        let renamed = |path: &str| normalize_folder(&format!("{to}{}", &path[from.len()..]));
        let rename = |folders: &mut Folders| {
            let (old, mut changes) = (folders.clone(), Vec::new());
            // Others may use the same name for shared folders that the caller cannot see.
            let visible = old.within(from).filter(|(_, it)| old.role(claims, &it.path).is_some());
            let moving: Vec<_> = visible.collect();
            folders.0.retain(|id, _| moving.iter().all(|(moved, _)| *moved != id));
            if !moving.is_empty() {
                if folders.within(to).next().is_some() {
                    let message = format!("a shared folder named {to} already exists");
                    return Err(CatalogError::Conflict(
                        ErrorCode::FolderExists { name: to.to_owned() },
                        message,
                    ));
                }
                check_unclaimed(claims, folders, to, &at_target)?;
            }
            for meta in &documents {
                let role = role_for_listed_document(claims, meta, &old);
                let mut new = Meta { folder: renamed(&meta.folder)?, ..meta.clone() };
                let has_new_parents = folders.containing(&meta.folder) != folders.containing(&new.folder);
                if has_new_parents {
                    new.shared_folders.retain(|id| moving.iter().any(|(moved, _)| *moved == id));
                    new.shared_folders.extend(folders.inherited_at(claims, &new.folder));
                }
                match role {
                    Some(AccessRole::Write) if has_new_parents => {
                        return Err(cannot_change_access(&meta.title));
                    }
                    Some(AccessRole::Write | AccessRole::Admin) => changes.push((meta.clone(), new)),
                    _ => {}
                }
            }
            for (id, folder) in moving {
                require_manager(claims, &old, &folder.path)?;
                folders.0.entry(id.clone()).or_insert(folder.clone()).path = renamed(&folder.path)?;
            }
            match changes.is_empty() && *folders == old {
                true => Err(CatalogError::Forbidden(
                    ErrorCode::FolderAccess,
                    "this folder has nothing that you can move".into(),
                )),
                false => Ok(changes),
            }
        };
        let changes = self.change_folders(rename).await?;
        self.store_all(changes).await
    }

    async fn documents_in(&self, path: &str) -> Result<Vec<Meta>, CatalogError> {
        self.finder.documents(&[Tag::Folder(path)], |meta| is_in_folder(&meta.folder, path)).await
    }

    async fn change_folders<T>(
        &self,
        change: impl Fn(&mut Folders) -> Result<T, CatalogError>,
    ) -> Result<T, CatalogError> {
        let on_copy = |team: &mut Team| {
            let mut folders = team.folders.clone();
            Ok(change(&mut folders).inspect(|_| team.folders = folders))
        };
        match self.auth.members.update(on_copy).await {
            Ok(result) => result,
            Err(MemberError::Cluster(error)) => Err(error.into()),
            Err(other) => Err(CatalogError::rejected(other)),
        }
    }

    /// Stores pairs of old and new metadata, and makes all connections recheck their access.
    async fn store_all(&self, changes: Vec<(Meta, Meta)>) -> Result<(), CatalogError> {
        let mut stored = Ok(());
        for batch in changes.chunks(BATCH_DOCUMENTS) {
            let mut writes = Vec::new();
            for (old, new) in batch {
                writes.push(async move {
                    match self.store_access(old, new.clone()).await {
                        Err(CatalogError::Unknown(_)) => Ok(()),
                        stored => stored.map(drop),
                    }
                });
            }
            stored = try_join_all(writes).await.map(drop);
            if stored.is_err() {
                break;
            }
        }
        self.auth.broadcast_permission_change(PermissionChange::All).await;
        ChangeTopic::List(DEFAULT_WORKSPACE).publish(&self.client);
        stored
    }

    async fn store_access(&self, old: &Meta, mut new: Meta) -> Result<Meta, CatalogError> {
        let revocations = &self.auth.revocations;
        let revokes = revocations.is_outdated(old)
            || new.sharing.is_stricter_than(&old.sharing)
            || old.shared_folders.iter().any(|id| !new.shared_folders.contains(id));
        if revokes {
            new.sharing_version = new_sharing_version();
        }
        let meta = self.catalog.set_access(old, new, revocations).await?;
        revocations.add(Vec::from_iter(revokes.then(|| sharing_id(old)))).await;
        Ok(meta)
    }
}

/// Returns a new document with its first permissions. A member's is private, apart from what it `inherits`
/// from its folder. One without an owner only has the access of its shared folder, and is otherwise open to
/// the workspace, where its creator could not reach a private one.
///
/// # Errors
///
/// Fails if the document would have no owner, and the caller cannot add to its shared folder.
pub fn with_initial_access(
    claims: &Claims,
    meta: Meta,
    folders: &Folders,
    inherits: bool,
) -> Result<Meta, CatalogError> {
    let mut shared_folders = folders.inherited_at(claims, &meta.folder);
    let sharing = match claims.member() {
        Some(owner) => {
            shared_folders.retain(|_| inherits);
            Sharing { owner: owner.to_owned(), ..Sharing::default() }
        }
        None if folders.containing(&meta.folder).is_empty() => Sharing::open(),
        None if shared_folders.is_empty() => {
            let message = format!("this token cannot add documents to the shared folder {}", meta.folder);
            return Err(CatalogError::Forbidden(ErrorCode::FolderAccess, message));
        }
        None => Sharing::default(),
    };
    Ok(Meta { sharing, shared_folders, ..meta })
}

/// Returns the error for an editor who tries to move a document into or out of a shared folder.
pub fn cannot_change_access(title: &str) -> CatalogError {
    let message = format!("moving “{title}” would change who has access: ask its owner to move it");
    CatalogError::Forbidden(ErrorCode::MoveChangesAccess { name: title.to_string() }, message)
}

/// Returns true if the sharing settings let the caller manage a document, even if they were no administrator.
fn manages(claims: &Claims, folders: &Folders, meta: &Meta) -> bool {
    let inherited = folders.granted_role(&meta.shared_folders, claims);
    claims.granted_role(&meta.sharing).max(inherited) == Some(AccessRole::Admin)
}

fn require_manager(claims: &Claims, folders: &Folders, path: &str) -> Result<(), CatalogError> {
    match folders.role(claims, path) {
        Some(AccessRole::Admin) => Ok(()),
        _ => Err(CatalogError::Forbidden(
            ErrorCode::FolderAccess,
            "only the owner or a manager can change this shared folder".into(),
        )),
    }
}

/// Checks that sharing a new path affects nobody else's folder. Their later documents would inherit from it.
fn check_unclaimed(
    claims: &Claims,
    folders: &Folders,
    path: &str,
    documents: &[Meta],
) -> Result<(), CatalogError> {
    if !folders.containing(path).is_empty() {
        return require_manager(claims, folders, path);
    }
    let is_own =
        folders.within(path).all(|(_, it)| folders.role(claims, &it.path) == Some(AccessRole::Admin))
            && documents.iter().all(|meta| manages(claims, folders, meta));
    if is_own || claims.is_global_admin() {
        return Ok(());
    }
    let message = format!(
        "other members also use a folder named {path}: rename yours, or ask an administrator to share it"
    );
    Err(CatalogError::Conflict(ErrorCode::FolderInUse { name: path.to_owned() }, message))
}
