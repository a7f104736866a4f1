//! Writes a backup archive. Each document is saved as a consistent snapshot, so users can keep editing during
//! the backup.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};

use rustidocs_catalog::Catalog;
use rustidocs_document::DocumentKind;
use rustidocs_document::users::member::AuditEntry;
use rustidocs_files::Format;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::fs::{self, File};
use rustidocs_runtime::time::now_ms;
use shared::names::{DEFAULT_WORKSPACE, DocumentId};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::{ArchivedDocument, CONTENTS, ErrorCount, Manifest, OBJECTS, SECRET, VERSION};
use crate::auth::Claims;
use crate::config::SECRET_FILE;
use crate::replica::calls::call::Body;
use crate::replica::calls::reads;
use crate::runtime::fetch::Failure;
use crate::service::Service;
use crate::store::catalog::CatalogError;
use crate::store::comments::Comments;
use crate::store::history::erasure::REVOKED;
use crate::store::history::{DOCUMENTS, trash};

/// Maximum title length in a file name, in characters.
const NAME_CHARS_MAX: usize = 60;

struct Archive {
    zip: ZipWriter<File>,
    names: BTreeSet<String>,
}

/// Writes the archive. The file is only renamed into place once it is complete, so an existing archive stays
/// intact until then.
pub(super) async fn save(
    service: &Service,
    file: &Path,
    data: Option<&Path>,
    faults: &mut ErrorCount,
) -> Result<(), Failure> {
    let unfinished = PathBuf::from(format!("{}.part", file.display()));
    let created = File::create(&unfinished).map_err(|error| format!("{}: {error}", file.display()))?;
    let (mut archive, time) = (Archive { zip: ZipWriter::new(created), names: BTreeSet::new() }, now_ms());
    let mut documents = Vec::new();
    for (number, id) in all_document_ids(service, faults).await?.iter().enumerate() {
        let read = match document(service, id, number + 1).await {
            // Deleted concurrently.
            Err(CatalogError::Unknown(_)) => continue,
            read => read,
        };
        if let Some((archived, files)) = faults.record(format_args!("document {id}"), read) {
            files.iter().try_for_each(|(name, bytes)| archive.add(name, bytes))?;
            documents.push(archived);
        }
    }
    // Back up objects after the documents, because parts of a document's history may move from the cluster to
    // the object store in the meantime.
    for (history, folder) in
        service.history.iter().flat_map(|it| [DOCUMENTS, trash::FOLDER, REVOKED].map(|folder| (it, folder)))
    {
        for name in faults.record("the object store", history.store.list(folder).await).unwrap_or_default() {
            let name = format!("{folder}/{name}");
            if let Some(bytes) = faults.record(&name, history.store.get(&name).await).flatten() {
                archive.add(&format!("{OBJECTS}{name}"), &bytes)?;
            }
        }
    }
    let mut audit = Vec::new();
    while let Some(page) = faults
        .record("the audit log", service.auth.audit.entries(audit_cursor(&audit)).await)
        .filter(|it| !it.is_empty())
    {
        audit.extend(page);
    }
    archive.add("audit.json", &serde_json::to_vec_pretty(&audit)?)?;
    if let Some(secret) = data.and_then(|data| fs::read(data.join(SECRET_FILE)).ok()) {
        archive.add(SECRET, &secret)?;
    }
    let team = faults.record("the member list", service.auth.members.team().await).unwrap_or_default();
    let contents = Manifest { version: VERSION, time, members: team.fields(), documents };
    archive.add(CONTENTS, &serde_json::to_vec_pretty(&contents)?)?;
    archive.zip.finish()?.sync_all()?;
    fs::rename(&unfinished, file)?;
    fs::sync_dir(file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new(".")))?;
    println!(
        "{} contains {} documents and {} members.",
        file.display(),
        contents.documents.len(),
        team.0.len()
    );
    Ok(())
}

fn audit_cursor(audit: &[AuditEntry]) -> Option<LogId> {
    audit.last()?.id.parse().ok()
}

/// Finds the documents in all workspaces, including documents that have never been saved.
async fn all_document_ids(
    service: &Service,
    faults: &mut ErrorCount,
) -> Result<BTreeSet<DocumentId>, Failure> {
    // The scan may miss a document whose slot is migrating, so also read the catalog.
    let listed = Catalog::new(service.client.clone()).ids(DEFAULT_WORKSPACE, 0, usize::MAX).await;
    let keys = faults
        .record("all documents outside the default workspace", service.client.scan("doc:{*}*").all().await);
    let id =
        |key: &[u8]| std::str::from_utf8(key).ok()?.strip_prefix("doc:{")?.split_once('}')?.0.parse().ok();
    let scanned: Vec<DocumentId> = keys.iter().flatten().filter_map(|key| id(key)).collect();
    Ok(scanned.into_iter().chain(listed?).collect())
}

/// Returns a document along with the files to add to the archive.
async fn document(
    service: &Service,
    id: &DocumentId,
    number: usize,
) -> Result<(ArchivedDocument, Vec<(String, Vec<u8>)>), CatalogError> {
    let (meta, content) = (service.info(id).await?, service.export(id, Ok).await?);
    let (state, links) = (format!("documents/{number}/state.yjs"), service.auth.links.list(id).await?);
    let mut files = vec![(state.clone(), content.update.to_vec())];
    let threads = Comments::for_document(&service.client, id).export().await?;
    let comments = threads.is_some().then(|| format!("documents/{number}/comments.json"));
    files.extend(comments.clone().zip(threads));
    if let Some(history) = &service.history {
        match history.timeline(&meta).await {
            Ok(timeline) => files.extend(
                timeline.pending_objects().map(|(name, it)| (format!("{OBJECTS}{name}"), it.to_vec())),
            ),
            // Backing up the content takes priority, so continue. The object store outage is reported later.
            Err(CatalogError::StoreAway) => {}
            Err(error) => return Err(error),
        }
    }
    let (format, ending) =
        if meta.kind == DocumentKind::Sheet { (Format::Xlsx, "xlsx") } else { (Format::Markdown, "md") };
    let plain =
        |letter: char| if letter.is_alphanumeric() || " -_,()".contains(letter) { letter } else { '_' };
    let name: String = meta.title.chars().take(NAME_CHARS_MAX).map(plain).collect();
    match reads::export(service, &Claims::unrestricted(), content, vec![format], None).await {
        Ok(Body::Content(_, bytes, _)) => files.push((format!("documents/{number}/{name}.{ending}"), bytes)),
        Ok(_) => {}
        Err(why) => println!("Could not export a readable copy of document {id}: {why}"),
    }
    Ok((ArchivedDocument { meta, links, state, comments }, files))
}

impl Archive {
    fn add(&mut self, name: &str, bytes: &[u8]) -> Result<(), Failure> {
        if self.names.insert(name.to_owned()) {
            self.zip.start_file(name, SimpleFileOptions::default().unix_permissions(0o600))?;
            self.zip.write_all(bytes)?;
        }
        Ok(())
    }
}
