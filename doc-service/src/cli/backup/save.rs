//! Writes a backup archive. Each document is saved as a consistent snapshot, so users can keep editing during
//! the backup.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};

use rustidocs_catalog::Catalog;
use rustidocs_document::DocumentKind;
use rustidocs_document::history::schema::TrashedDocument;
use rustidocs_files::Format;
use rustidocs_runtime::client::Command;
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
use crate::store::audit::{self, AuditFilter};
use crate::store::catalog::CatalogError;
use crate::store::comments::Comments;
use crate::store::history::archive::{HistoryProgress, PROGRESS_FIELD};
use crate::store::history::erasure::REVOKED;
use crate::store::history::{DOCUMENTS, HistoryStore, history_dir, last_missing, trash};

/// Maximum title length in a file name, in characters.
const NAME_CHARS_MAX: usize = 60;

const MISSING: &str = "it is missing from the object store: restore it from an earlier backup";

struct Archive {
    zip: ZipWriter<File>,
    names: BTreeSet<String>,
}

/// A history that the archive must contain. See [`last_missing`] for `end` and `archived`.
struct ExpectedHistory {
    id: String,
    created: u64,
    end: LogId,
    archived: Option<LogId>,
    /// The object that lists the document in the trash, if it was deleted.
    trash_entry: Option<String>,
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
    let (mut documents, mut histories) = (Vec::new(), Vec::new());
    for (number, id) in all_document_ids(service, faults).await?.iter().enumerate() {
        let read = match document(service, id, number + 1, &mut histories).await {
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
    if let Some(history) = &service.history {
        save_objects(history, &mut archive, histories, faults).await?;
    }
    let (mut entries, mut before, all) = (Vec::new(), None, AuditFilter::default());
    while let Some((page, next)) = faults.record(
        "the audit log",
        audit::search(&service.client, service.history.as_deref(), &all, before).await,
    ) {
        entries.extend(page);
        before = next;
        if next.is_none() {
            break;
        }
    }
    archive.add("audit.json", &serde_json::to_vec_pretty(&entries)?)?;
    if let Some(secret) = data.and_then(|data| fs::read(data.join(SECRET_FILE)).ok()) {
        archive.add(SECRET, &secret)?;
    }
    let team = faults.record("the member list", service.auth.members.team().await).unwrap_or_default();
    let contents = Manifest { version: VERSION, time, members: team.fields(), documents };
    archive.add(CONTENTS, &serde_json::to_vec_pretty(&contents)?)?;
    archive.zip.finish()?.sync_all()?;
    if faults.0 > 0 && fs::metadata(file).is_ok() {
        println!("Kept the existing {}. The incomplete backup is {}.", file.display(), unfinished.display());
        return Ok(());
    }
    fs::rename(&unfinished, file)?;
    fs::sync_dir(file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new(".")))?;
    println!(
        "{} contains {} documents and {} members.",
        file.display(),
        contents.documents.len(),
        team.accounts.len()
    );
    Ok(())
}

/// Adds the object store, and verifies that the archive has every part of these histories and of the
/// trash, and every image.
async fn save_objects(
    history: &HistoryStore,
    archive: &mut Archive,
    mut histories: Vec<ExpectedHistory>,
    faults: &mut ErrorCount,
) -> Result<(), Failure> {
    let store = &history.store;
    let Some(marked_ms) = faults.record("the object store", store.check_marker().await) else {
        return Ok(());
    };
    let read_inventory = async || match store.inventory() {
        Some(inventory) => inventory.written_since(marked_ms).await,
        None => Ok(Vec::new()),
    };
    let expected: BTreeSet<String> =
        faults.record("the list of objects", read_inventory().await).into_iter().flatten().collect();
    // The trash comes first, because a trash entry is written after the history that it refers to.
    for folder in [trash::FOLDER, DOCUMENTS, REVOKED, audit::FOLDER] {
        for name in faults.record("the object store", store.list(folder).await).unwrap_or_default() {
            let name = format!("{folder}/{name}");
            let Some(bytes) = faults.record(&name, store.get(&name).await).flatten() else { continue };
            archive.add(&format!("{OBJECTS}{name}"), &bytes)?;
            if folder == trash::FOLDER
                && let Ok(TrashedDocument { id, created, version, .. }) = serde_json::from_slice(&bytes)
                && let Ok(end) = version.parse()
            {
                histories.push(ExpectedHistory { id, created, end, archived: None, trash_entry: Some(name) });
            }
        }
    }
    // Objects that were added or deleted during the backup are not on both lists.
    for name in faults.record("the list of objects", read_inventory().await).unwrap_or_default() {
        if expected.contains(&name) && !archive.names.contains(&format!("{OBJECTS}{name}")) {
            faults.record(&name, Err::<(), _>(MISSING));
        }
    }
    for ExpectedHistory { id, created, end, archived, trash_entry } in histories {
        let folder = format!("{OBJECTS}{}/", history_dir(&id, created));
        let names = archive.names.range(folder.clone()..).map_while(|name| name.strip_prefix(&folder));
        // Writing the marker accepts all earlier losses. Otherwise, no backup could ever succeed again.
        let is_incomplete = last_missing(names, end, archived).is_some_and(|at| at.ms >= marked_ms);
        let is_purged = match trash_entry.filter(|_| is_incomplete) {
            Some(name) => matches!(store.get(&name).await, Ok(None)),
            None => false,
        };
        if is_incomplete && !is_purged {
            faults.record(format_args!("part of the history of document {id}"), Err::<(), _>(MISSING));
        }
    }
    Ok(())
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

/// Returns a document along with the files to add to the archive, and adds its history to `histories`.
async fn document(
    service: &Service,
    id: &DocumentId,
    number: usize,
    histories: &mut Vec<ExpectedHistory>,
) -> Result<(ArchivedDocument, Vec<(String, Vec<u8>)>), CatalogError> {
    let (meta, content) = (service.info(id).await?, service.export(id, Ok).await?);
    let (state, links) = (format!("documents/{number}/state.yjs"), service.auth.links.list(id).await?);
    let mut files = vec![(state.clone(), content.update.to_vec())];
    let threads = Comments::for_document(&service.client, id).export().await?;
    let comments = threads.is_some().then(|| format!("documents/{number}/comments.json"));
    files.extend(comments.clone().zip(threads));
    if let Some(history) = &service.history {
        let progress =
            service.client.call(Command::new("HGET").key(id.meta_key()).arg(PROGRESS_FIELD)).await?;
        // This does not use the object store, so the content is backed up even if the store is unavailable.
        let (objects, end) = history.pending_objects(&meta).await?;
        files.extend(objects.into_iter().map(|(name, it)| (format!("{OBJECTS}{name}"), it.to_vec())));
        let (id, archived) = (id.to_string(), progress.as_str().and_then(HistoryProgress::end));
        histories.push(ExpectedHistory { id, created: meta.created, end, archived, trash_entry: None });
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
