//! Restores an archive. Existing documents are restored by applying a new edit, so open tabs update and the
//! old content remains available as a version. Permissions from the archive are never added to existing
//! items.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use rustidocs_document::api::Timestamp;
use rustidocs_document::catalog::sharing::APPLICATIONS;
use rustidocs_document::history::schema::HistoryReason;
use rustidocs_runtime::client::ClientError;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::fs;
use rustidocs_runtime::time::now_ms;
use shared::names::DocumentId;

use super::contents::{Archives, open_chain};
use super::{ArchivedDocument, Manifest, OBJECTS, Report, SECRET};
use crate::auth::folders::{FolderTree, legacy_folders};
use crate::auth::members::Team;
use crate::auth::{Action, AuthorizedDocument, Claims, Identity, Resource, links};
use crate::config::SECRET_FILE;
use crate::replica::Replicas;
use crate::replica::calls::call::{ApiTask, WriteOp};
use crate::replica::calls::{ApiCall, versions};
use crate::room::save::load::{EncodedDocument, Size};
use crate::runtime::fetch::Failure;
use crate::service::Service;
use crate::store::catalog::{Meta, MetaLookup, new_sharing_version};
use crate::store::comments::Comments;
use crate::store::history;
use crate::store::history::trash::restored_meta;
use crate::store::history::versions::{Marker, RevertedEdits};

struct Restorer {
    replicas: Replicas,
    archives: Archives,
    claims: Claims,
    /// The backup time in Unix milliseconds, and its version name.
    time: (u64, String),
}

pub(super) async fn restore(
    service: &Arc<Service>,
    file: &Path,
    only: Option<&DocumentId>,
    data: Option<&Path>,
    faults: &mut Report,
) -> Result<(), Failure> {
    let (mut contents, archives) = open_chain(file, only, faults)?;
    contents.documents.retain(|it| only.is_none_or(|only| *only == it.meta.id));
    if let Some(only) = only.filter(|_| contents.documents.is_empty()) {
        return Err(format!("document {only} not found in the backup").into());
    }
    let made = Timestamp::from_millis(contents.time).format_seconds();
    let identity = Some(Identity { name: Some("Backup".to_owned()), id: None });
    let claims = Claims { identity, from: "command line".to_owned(), ..Claims::unrestricted() };
    let approval =
        service.auth.authorize(&claims, Action::RestoreBackup, Resource::Service).await?.concerning(only);
    let replicas = Replicas::new(service.clone());
    let time = (contents.time, format!("Backup from {made}"));
    let mut restoring = Restorer { replicas, archives, claims, time };
    if let Some(history) = &service.history {
        history.store.check_marker().await?;
    }
    service.load_revocations().await?;
    if only.is_none() {
        restoring.restore_members(&contents).await?;
        if let Some(data) = data {
            faults.record("the secret", restoring.restore_secret(&data.join(SECRET_FILE)));
        }
    }
    let (mut count, mut folders) = (0, BTreeSet::new());
    for archived in &contents.documents {
        let restored = restoring.restore_document(archived, faults).await;
        let Meta { id, title, .. } = &archived.meta;
        if let Some(is_same) = faults.record(format_args!("document {id} ({title:?})"), restored) {
            count += 1;
            folders.extend(is_same.then(|| archived.history_dir()));
        }
    }
    let of_others: BTreeSet<_> = contents.documents.iter().map(ArchivedDocument::history_dir).collect();
    let is_wanted = |folder: &str| folders.contains(folder) || only.is_none() && !of_others.contains(folder);
    let restored = restoring.restore_objects(is_wanted, faults).await;
    faults.record("the history", restored);
    if only.is_none() {
        restoring.verify_remaining_entries(faults);
    }
    approval.done(&restoring.time.1).await;
    service.auth.wait_saved().await;
    println!("Restored {count} documents to their state at {made}.");
    Ok(())
}

/// Returns `meta` with the sharing settings and the folder of `source`.
fn with_access_of(source: &Meta, meta: Meta) -> Meta {
    let Meta { sharing, folder_id, folder, shared_folders, .. } = source.clone();
    Meta { sharing, folder_id, folder, shared_folders, ..meta }
}

impl ArchivedDocument {
    pub(super) fn history_dir(&self) -> String {
        history::history_dir(self.meta.id.as_str(), self.meta.created)
    }
}

impl Restorer {
    /// Restores the members, groups, folders and link policy that do not exist in this service.
    async fn restore_members(&mut self, contents: &Manifest) -> Result<(), Failure> {
        let mut archived =
            Team::from_fields(contents.members.iter().map(|(field, json)| (&field[..], json.as_bytes())));
        // Invitations may have been used since the backup was taken.
        archived
            .accounts
            .values_mut()
            .for_each(|account| account.passes.retain(|_, pass| !pass.is_invitation));
        let add = |team: &mut Team| {
            let known = team.accounts.len();
            archived.accounts.iter().for_each(|(id, account)| {
                _ = team.accounts.entry(id.clone()).or_insert_with(|| account.clone())
            });
            for (id, group) in &archived.groups {
                team.groups.entry(id.clone()).or_insert_with(|| group.clone());
            }
            if team.link_policy.version.is_empty() {
                team.link_policy = archived.link_policy.clone();
            }
            team.revoke(&self.replicas.service().auth.revocations);
            Ok(team.accounts.len() - known)
        };
        let added = self.replicas.service().auth.members.update(add).await?;
        self.restore_folders(contents).await?;
        if added > 0 {
            println!(
                "Restored {added} members. Those whose role was lowered since the backup are suspended."
            );
        }
        Ok(())
    }

    async fn restore_folders(&self, contents: &Manifest) -> Result<(), ClientError> {
        let legacy =
            legacy_folders(contents.members.iter().map(|(field, json)| (&field[..], json.as_bytes())));
        let add = |tree: &mut FolderTree| {
            for (id, folder) in &contents.folders {
                if tree.get(id).is_none() {
                    tree.set(id, folder.clone());
                }
            }
            tree.adopt_folders(&legacy);
            Ok(())
        };
        self.replicas.service().auth.folders.update(add).await.map(drop)
    }

    fn restore_secret(&mut self, file: &Path) -> Result<(), Failure> {
        let latest = self.archives.values_mut().next_back();
        let Some(archive) = latest.filter(|it| it.reader.names().any(|name| name == SECRET)) else {
            return Ok(());
        };
        let archived = archive.read(SECRET)?;
        match fs::read(file) {
            Ok(known) if known == archived => {}
            Ok(_) => println!(
                "This service uses a different secret, so links and sessions from the backup will not work."
            ),
            Err(_) => fs::create_private(file, &archived)?,
        }
        Ok(())
    }

    /// Restores a document. Returns false if a client has recreated the document after it was lost. In that
    /// case, the content is restored into the new document, which keeps its own history.
    async fn restore_document(
        &mut self,
        ArchivedDocument { meta, links, state, comments, archive }: &ArchivedDocument,
        faults: &mut Report,
    ) -> Result<bool, Failure> {
        let archive = self.archives.get_mut(archive).ok_or("its archive is missing")?;
        let update = archive.read(state)?;
        let service = self.replicas.service();
        let id = &meta.id;
        let (found, mut marker) =
            (service.catalog.find(id).await?, Marker { author: self.claims.author(), ..Marker::default() });
        let (mut is_same, revocations) = (true, &service.auth.revocations);
        if let MetaLookup::Document(now) = found {
            if now.kind != meta.kind {
                let kind = now.kind.as_str();
                return Err(format!("its id is already used by another document of type {kind}").into());
            }
            (is_same, marker.undone) =
                (now.created == meta.created, Some(RevertedEdits { after: (self.time.0, 0), by: None }));
            // A client that uploads a lost document creates it without an owner.
            let ownerless = service.catalog.without_owner(now.clone());
            let has_owner = now.sharing.owner().is_some()
                || !now.folder_id.is_empty() && now.folder_id != ownerless.folder_id;
            // The users of another document must not receive this one's content.
            if !is_same
                && (has_owner
                    || !now.shared_folders.is_empty()
                    || now.sharing.people.keys().any(|id| id != APPLICATIONS)
                    || now.workspace != meta.workspace
                    || !service.auth.links.list(id).await?.is_empty())
            {
                return Err("its id is now used by another document: delete that document first".into());
            }
            let archived = revocations.restrict(meta.clone());
            // The folder determines who has access, so a document with an owner stays where it is.
            let now = if has_owner || is_same && archived.sharing.is_ownerless_default() {
                now
            } else {
                let restored = service.refile(with_access_of(&archived, now.clone())).await?;
                service.set_access(&now, restored, &self.claims).await?
            };
            self.replicas
                .call(
                    &AuthorizedDocument::for_cluster_client(id.clone()),
                    ApiCall::new(&self.claims, None, ApiTask::Write(WriteOp::Restore(update)))?,
                )
                .await?;
            if now.title != meta.title {
                service.catalog.rename(service.auth.folders.locate(now).await?, meta.title.clone()).await?;
            }
        } else {
            let in_trash = match &service.history {
                Some(history) => history.list_trash(Some(id), |_| true).await?,
                None => Vec::new(),
            };
            let access = match in_trash.first().filter(|it| it.created == meta.created) {
                Some(trashed) => restored_meta(trashed, 0)?,
                None => {
                    if revocations.is_outdated(meta) {
                        println!(
                            "Access to {id} has changed since the backup. An administrator must share it again."
                        );
                    }
                    revocations.restrict(meta.clone())
                }
            };
            // Keeping a valid version ensures that revoking it also applies to later restores.
            let is_revoked = revocations.is_outdated(meta);
            let sharing_version = if is_revoked { new_sharing_version() } else { meta.sharing_version };
            let was_deleted = found == MetaLookup::Deleted || !in_trash.is_empty();
            // The indexes only count old entries, so they could miss a document that returns with its old
            // time.
            let modified = if was_deleted { now_ms() } else { meta.modified };
            let meta = with_access_of(&access, Meta { sharing_version, modified, ..meta.clone() });
            let meta = service.refile(meta).await?;
            let content =
                EncodedDocument { kind: meta.kind, weight: Size::from_entry(&update).weight, update };
            // The object store may contain edits made after the backup. Leaving a gap in the history excludes
            // them from future versions.
            versions::create(service, &meta, content, LogId { ms: now_ms().max(self.time.0), sequence: 0 })
                .await?;
            // Deleting a document revoked its links.
            for link in links.iter().filter(|link| !was_deleted && !revocations.contains(&link.id)) {
                service.client.call(links::store_command(&id.links_key(), link)).await?;
            }
        }
        if let Some(name) = comments
            && let Some(json) = faults.record(format_args!("the comments on {id}"), archive.read(name))
        {
            Comments::for_document(&service.client, id).import(&service.info(id).await?, &json).await?;
        }
        (marker.version, marker.label) = (Some(HistoryReason::Named), Some(self.time.1.clone()));
        versions::create_version(service, id, &marker).await?;
        Ok(is_same)
    }

    /// Restores objects in the selected directories that are missing or corrupt in the store.
    async fn restore_objects(
        &mut self,
        is_wanted: impl Fn(&str) -> bool,
        faults: &mut Report,
    ) -> Result<(), Failure> {
        let Some(history) = self.replicas.service().history.clone() else { return Ok(()) };
        for archive in self.archives.values_mut().rev() {
            for name in std::mem::take(&mut archive.objects) {
                if name.rsplit_once('/').is_some_and(|(folder, _)| is_wanted(folder))
                    && !matches!(history.store.get(&name).await, Ok(Some(_)))
                    && let Some(bytes) = faults.record("an object", archive.read(&format!("{OBJECTS}{name}")))
                {
                    history.store.put(&name, bytes).await?;
                }
            }
        }
        Ok(())
    }

    /// Reports damage to the rest of the latest archive, such as the audit log.
    fn verify_remaining_entries(&mut self, faults: &mut Report) {
        let Some(archive) = self.archives.values_mut().next_back() else { return };
        while let Some(name) = archive.reader.unread.pop_first() {
            faults.record("a file that this restore did not need", archive.reader.verify(&name));
        }
    }
}
