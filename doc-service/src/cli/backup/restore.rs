//! Brings back an archive. A document that is there gets a new edit, so open tabs follow and a version leads
//! back. Nothing that is there gets a right from the archive.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::history::shapes::Reason;
use rustidocs_document::people::member::Action;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::fs::{self, File};
use rustidocs_runtime::time::{Duration, now_ms};
use shared::limits::HISTORY_READ_BYTES_MAX;
use shared::names::DocumentId;
use zip::ZipArchive;

use super::{Archived, CONTENTS, Contents, Faults, OBJECTS, SECRET, VERSION};
use crate::auth::members::Team;
use crate::auth::{Claims, Identity, links};
use crate::config::SECRET_FILE;
use crate::replica::Replicas;
use crate::replica::calls::call::{Task, Write};
use crate::replica::calls::{Call, versions};
use crate::room::save::load::{EncodedDocument, Size};
use crate::runtime::fetch::Failure;
use crate::service::Service;
use crate::store::catalog::{Found, Meta};
use crate::store::comments::Comments;
use crate::store::history;
use crate::store::history::erasing::REVOKED;
use crate::store::history::versions::{Marker, Undone};

struct Restoring {
    replicas: Replicas,
    zip: ZipArchive<File>,
    claims: Claims,
    /// The time of the backup, Unix milliseconds, and the name of its version.
    time: (u64, String),
    /// The links, sessions and members that are known to have ended.
    revoked: BTreeSet<String>,
}

pub(super) async fn restore(
    service: &Arc<Service>,
    file: &Path,
    only: Option<&DocumentId>,
    data: Option<&Path>,
    faults: &mut Faults,
) -> Result<(), Failure> {
    let open = || {
        let mut zip = ZipArchive::new(File::open(file)?)?;
        Ok::<(Contents, _), Failure>((serde_json::from_slice(&read(&mut zip, CONTENTS)?)?, zip))
    };
    let (mut contents, zip) =
        open().map_err(|why| format!("{} cannot be read as a backup: {why}", file.display()))?;
    if contents.version != VERSION {
        return Err(format!("a backup of version {} needs a newer program", contents.version).into());
    }
    contents.documents.retain(|it| only.is_none_or(|only| *only == it.meta.id));
    if let Some(only) = only.filter(|_| contents.documents.is_empty()) {
        return Err(format!("the backup has no document {only}").into());
    }
    let made =
        humantime::format_rfc3339_seconds(std::time::UNIX_EPOCH + Duration::from_millis(contents.time));
    let identity = Some(Identity { name: Some("Backup".to_owned()), id: None });
    let claims = Claims { identity, from: "command line".to_owned(), ..Claims::of_everybody() };
    let (replicas, time) = (Replicas::new(service.clone()), (contents.time, format!("Backup of {made}")));
    let mut restoring = Restoring { replicas, zip, claims, time, revoked: BTreeSet::new() };
    if let Some(history) = &service.history {
        restoring.revoked.extend(history.store.list(REVOKED).await?);
    }
    if only.is_none() {
        restoring.members(&contents).await?;
        data.map_or(Ok(()), |data| restoring.secret(&data.join(SECRET_FILE)))?;
    }
    let (mut count, mut folders) = (0, BTreeSet::new());
    for archived in &contents.documents {
        let restored = restoring.document(archived).await;
        if let Some(is_same) = faults.note(format_args!("the document {}", archived.meta.id), restored) {
            count += 1;
            folders
                .extend(is_same.then(|| history::folder(archived.meta.id.as_str(), archived.meta.created)));
        }
    }
    let of_others: BTreeSet<_> =
        contents.documents.iter().map(|it| history::folder(it.meta.id.as_str(), it.meta.created)).collect();
    let is_wanted = |folder: &str| folders.contains(folder) || only.is_none() && !of_others.contains(folder);
    faults.note("the history", restoring.objects(is_wanted).await);
    service.auth.audit.record(&restoring.claims, Action::Restored, only, &restoring.time.1).await;
    service.auth.wait_saved().await;
    println!("{count} documents are as they were at {made}.");
    Ok(())
}

impl Restoring {
    /// Adds the members that this service has never known.
    async fn members(&mut self, contents: &Contents) -> Result<(), Failure> {
        let mut archived =
            Team::of_fields(contents.members.iter().map(|(field, json)| (&field[..], json.as_bytes())));
        // An invitation may have been used since.
        archived.0.values_mut().for_each(|account| account.passes.retain(|_, pass| !pass.is_invitation));
        let add = |team: &mut Team| {
            let known = team.0.len();
            archived
                .0
                .iter()
                .for_each(|(id, account)| _ = team.0.entry(id.clone()).or_insert_with(|| account.clone()));
            team.end(&self.revoked);
            Ok(team.0.len() - known)
        };
        let added = self.replicas.service().auth.members.change(add).await?;
        if added > 0 {
            println!(
                "{added} members are back. Roles and sharing are as they were: repeat the changes since."
            );
        }
        Ok(())
    }

    fn secret(&mut self, file: &Path) -> Result<(), Failure> {
        let Ok(archived) = read(&mut self.zip, SECRET) else { return Ok(()) };
        match fs::read(file) {
            Ok(known) if known == archived => {}
            Ok(_) => println!(
                "This service has another secret, so the links and sessions of the backup open nothing."
            ),
            Err(_) => fs::create_private(file, &archived)?,
        }
        Ok(())
    }

    /// Returns true unless another document has taken its id. That one gets the content, but keeps its own
    /// history.
    async fn document(
        &mut self,
        Archived { meta, links, state, comments }: &Archived,
    ) -> Result<bool, Failure> {
        let (update, service, id) = (read(&mut self.zip, state)?, self.replicas.service(), &meta.id);
        let (found, mut marker) =
            (service.catalog.find(id).await?, Marker { author: self.claims.author(), ..Marker::default() });
        let mut is_same = true;
        if let Found::Document(now) = found {
            if now.kind != meta.kind {
                return Err(format!("a {} has its id now", now.kind.as_str()).into());
            }
            self.replicas
                .call(id, Call::new(&self.claims, None, Task::Write(Write::Restore(update)))?)
                .await?;
            (is_same, marker.undone) =
                (now.created == meta.created, Some(Undone { after: (self.time.0, 0), by: None }));
            // A tab has begun the document again, after a repair had lost it.
            let now = match meta.sharing.clone().filter(|_| now.sharing.is_none()) {
                Some(sharing) => {
                    let shared = service.catalog.share(now, sharing).await?;
                    service.auth.announce(Some(id)).await;
                    shared
                }
                None => now,
            };
            if (&now.title, &now.folder) != (&meta.title, &meta.folder) {
                service
                    .catalog
                    .file(service.catalog.rename(now, meta.title.clone()).await?, &meta.folder)
                    .await?;
            }
        } else {
            let in_trash = match &service.history {
                Some(history) => history.trash(Some(id), |_| true).await?,
                None => Vec::new(),
            };
            let sharing = in_trash
                .first()
                .filter(|it| it.created == meta.created)
                .map_or(&meta.sharing, |it| &it.sharing);
            let meta = Meta { sharing: sharing.clone(), ..meta.clone() };
            let content = EncodedDocument { kind: meta.kind, weight: Size::of_entry(&update).weight, update };
            // The store may have later edits. A gap in the history keeps them out of the versions from now
            // on.
            versions::create(service, &meta, content, LogId { ms: now_ms().max(self.time.0), sequence: 0 })
                .await?;
            // The deletion of a document has ended its links.
            let was_deleted = found == Found::Deleted || !in_trash.is_empty();
            for link in links.iter().filter(|link| !was_deleted && !self.revoked.contains(&link.id)) {
                service.client.call(links::set(&id.links_key(), link)).await?;
            }
        }
        if let Some(name) = comments {
            let json = read(&mut self.zip, name)?;
            Comments::of(&service.client, id).import(&service.info(id).await?, &json).await?;
        }
        versions::mark(
            service,
            id,
            &Marker { version: Some(Reason::Named), label: Some(self.time.1.clone()), ..marker },
        )
        .await?;
        Ok(is_same)
    }

    /// Adds the objects in the wanted folders that the store lacks, or has only with damage.
    async fn objects(&mut self, is_wanted: impl Fn(&str) -> bool) -> Result<(), Failure> {
        let Some(history) = self.replicas.service().history.clone() else { return Ok(()) };
        let names: Vec<String> = self
            .zip
            .file_names()
            .flatten()
            .filter_map(|it| Some(it.strip_prefix(OBJECTS)?.to_owned()))
            .collect();
        for name in names.iter().filter(|it| it.rsplit_once('/').is_some_and(|(it, _)| is_wanted(it))) {
            if !matches!(history.store.get(name).await, Ok(Some(_))) {
                history.store.put(name, read(&mut self.zip, &format!("{OBJECTS}{name}"))?).await?;
            }
        }
        Ok(())
    }
}

/// Reads a file of the archive, and checks its CRC.
fn read(zip: &mut ZipArchive<File>, name: &str) -> Result<Bytes, Failure> {
    let (mut bytes, mut file) = (Vec::new(), zip.by_name(name)?.take(HISTORY_READ_BYTES_MAX as u64));
    file.read_to_end(&mut bytes)?;
    if file.limit() > 0 { Ok(bytes.into()) } else { Err(format!("{name} is too long").into()) }
}
