//! Writes a backup archive. Each document is saved as a consistent snapshot, so users can keep editing during
//! the backup.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufWriter, Seek};
use std::path::Path;

use bytes::Bytes;
use futures_util::future::join_all;
use rustidocs_catalog::Catalog;
use rustidocs_document::DocumentKind;
use rustidocs_document::api::Stored;
use rustidocs_document::history::schema::TrashedDocument;
use rustidocs_files::Format;
use rustidocs_runtime::client::ClientError;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogId};
use rustidocs_runtime::fs::{self, File};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::now_ms;
use shared::limits::PAGE_ITEMS_MAX;
use shared::names::{DEFAULT_WORKSPACE, DocumentId};
use shared::slot::Slot;
use zip::ZipWriter;
use zip::write::{PreparedZipFile, SimpleFileOptions};

use super::chain::{self, CHAIN, Chain, UNKNOWN};
use super::new_file::NewFile;
use super::{ArchivedDocument, CONTENTS, Manifest, OBJECTS, Report, SECRET, SPARE, VERSION};
use crate::auth::folders::StoredFolder;
use crate::config::SECRET_FILE;
use crate::replica::calls::call::Body;
use crate::replica::calls::reads;
use crate::room::save::{external_write, load, tail};
use crate::runtime::fetch::Failure;
use crate::service::Service;
use crate::store::audit::{self, AuditFilter};
use crate::store::catalog::{CatalogError, MetaLookup};
use crate::store::comments::Comments;
use crate::store::history::archive::{HistoryProgress, PROGRESS_FIELD};
use crate::store::history::erasure::REVOKED;
use crate::store::history::store::Store;
use crate::store::history::{DOCUMENTS, HistoryStore, digest, history_dir, last_missing, trash};
use crate::store::memory::run_or_offload;

/// Maximum title length in a file name, in characters.
const NAME_CHARS_MAX: usize = 60;

const MISSING: &str = "it is missing from the object store: restore it from an earlier backup";

/// Number of documents that are read concurrently.
const DOCUMENTS_AT_ONCE: usize = 16;

struct Archive<'s> {
    service: &'s Service,
    faults: &'s mut Report,
    zip: ZipWriter<BufWriter<File>>,
    names: BTreeSet<String>,
    chain: Chain,
    documents: Vec<ArchivedDocument>,
    histories: Vec<ExpectedHistory>,
}

/// A document as read from the cluster.
struct StoredDocument {
    archived: ArchivedDocument,
    content: CatchUp,
    threads: Option<Vec<u8>>,
    /// The parts of its history that are not in the object store yet, and the end of that history.
    objects: Vec<(String, Bytes)>,
    history_end: Option<LogId>,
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

/// Writes and verifies a new archive.
pub(super) async fn save(
    service: &Service,
    file: &Path,
    since: Option<&Path>,
    data: Option<&Path>,
    faults: &mut Report,
) -> Result<(), Failure> {
    let read = |path| Chain::ending_with(path).map_err(|why| format!("--since {}: {why}", path.display()));
    let previous = since.map(read).transpose()?.unwrap_or_default();
    previous.check_earlier(file)?;
    let new = NewFile::create(file)?;
    let summary = Box::pin(write(service, &new.file, previous, data, faults)).await?;
    new.finish(file).await?;
    faults.note(format_args!("{} contains {summary}", file.display()));
    Ok(())
}

/// Writes everything that is not in the `previous` archives to an empty file. Returns a summary.
pub(super) async fn write(
    service: &Service,
    file: &File,
    previous: Chain,
    data: Option<&Path>,
    faults: &mut Report,
) -> Result<String, Failure> {
    let is_incremental = !previous.earlier.is_empty();
    let time = now_ms();
    let zip = ZipWriter::new(BufWriter::new(file.try_clone()?));
    let (names, documents, histories) = Default::default();
    let chain = Chain { time, earlier: previous.earlier, documents: previous.documents, ..Chain::default() };
    let mut archive = Archive { service, faults, zip, names, chain, documents, histories };
    archive.add_changed_documents().await?;
    // Back up objects after the documents, because parts of a document's history may move from the cluster to
    // the object store in the meantime.
    if let Some(history) = &service.history {
        save_objects(history, &mut archive, previous.objects).await?;
    }
    let (mut entries, mut before, all) = (Vec::new(), None, AuditFilter::default());
    while let Some((page, next)) = archive.faults.record(
        "the audit log",
        audit::search(&service.client, service.history.as_deref(), &all, before, PAGE_ITEMS_MAX).await,
    ) {
        entries.extend(page);
        before = next;
        if next.is_none_or(|next| next.ms < previous.time) {
            break;
        }
    }
    archive.add("audit.json", &serde_json::to_vec_pretty(&entries.to_stored())?)?;
    if let Some(secret) = data.and_then(|data| fs::read(data.join(SECRET_FILE)).ok()) {
        archive.add(SECRET, &secret)?;
    }
    let team =
        archive.faults.record("the member list", service.auth.members.team().await).unwrap_or_default();
    let folders = archive.faults.record("the folders", read_folders(service).await).unwrap_or_default();
    let documents = std::mem::take(&mut archive.documents);
    let contents = Manifest { version: VERSION, time, members: team.fields(), folders, documents };
    let saved = contents.documents.len();
    let unchanged = archive.chain.documents.len() - saved;
    archive.finish(&contents)?;
    let mut summary = format!("{saved} documents and {} members.", team.accounts.len());
    if is_incremental {
        summary += &format!("\n{unchanged} unchanged documents are in the earlier backups.");
    }
    Ok(summary)
}

/// Adds the objects that differ from the `previous` ones. Verifies that the backup has every part of the
/// expected histories and of the trash, and every image.
async fn save_objects(
    history: &HistoryStore,
    archive: &mut Archive<'_>,
    mut previous: BTreeMap<String, (u64, usize)>,
) -> Result<(), Failure> {
    let store = &history.store;
    let Some(marked_ms) = archive.faults.record("the object store", store.check_marker().await) else {
        return Ok(());
    };
    let read_inventory = async || match &store.inventory {
        Some(inventory) => inventory.written_since(marked_ms).await,
        None => Ok(Vec::new()),
    };
    let expected: BTreeSet<String> =
        archive.faults.record("the list of objects", read_inventory().await).into_iter().flatten().collect();
    // The directories with an object that was deleted after it was listed.
    let mut vanished = BTreeSet::new();
    // The trash comes first, because a trash entry is written after the history that it refers to.
    for folder in [trash::FOLDER, DOCUMENTS, REVOKED, audit::FOLDER] {
        let listed = archive.faults.record("the object store", store.list_with_details(folder).await);
        for (name, size, time) in listed.unwrap_or_default() {
            let name = format!("{folder}/{name}");
            let digest = object_digest(size, time);
            if let Some(held) = previous.remove(&name).filter(|(known, _)| *known == digest) {
                archive.names.insert(format!("{OBJECTS}{name}"));
                archive.chain.objects.insert(name.clone(), held);
                if folder != trash::FOLDER {
                    continue;
                }
            }
            let Some(bytes) = archive.faults.record(&name, store.get(&name).await).flatten() else {
                vanished.extend(name.rsplit_once('/').map(|(directory, _)| directory.to_owned()));
                continue;
            };
            archive.add(&format!("{OBJECTS}{name}"), &bytes)?;
            archive.chain.objects.entry(name.clone()).or_insert((digest, archive.chain.earlier.len()));
            if folder == trash::FOLDER
                && let Ok(TrashedDocument { id, created, version, .. }) = serde_json::from_slice(&bytes)
                && let Ok(end) = version.parse()
            {
                let trash_entry = Some(name);
                archive.histories.push(ExpectedHistory { id, created, end, archived: None, trash_entry });
            }
        }
    }
    // Expiry writes the parts that replace an object before it deletes the object.
    for directory in vanished.iter().filter(|directory| directory.starts_with(DOCUMENTS)) {
        archive.add_new_objects(store, directory).await?;
    }
    // If an unchanged document has lost an object, its history must be verified again.
    let lost: BTreeSet<_> = previous.keys().filter_map(|name| name.split(['/', '-']).nth(1)).collect();
    let Chain { earlier, documents, .. } = &archive.chain;
    let unchanged = documents.iter().filter(|(_, (_, at))| !lost.is_empty() && *at < earlier.len());
    let affected = unchanged.filter(|(id, _)| lost.contains(&*digest(id))).flat_map(|(id, _)| id.parse());
    archive.add_documents(affected.collect()).await?;
    // Objects that were added or deleted during the backup are not on both lists.
    for name in archive.faults.record("the list of objects", read_inventory().await).unwrap_or_default() {
        if expected.contains(&name) && !archive.names.contains(&format!("{OBJECTS}{name}")) {
            archive.faults.skip(&name, MISSING);
        }
    }
    for ExpectedHistory { id, created, end, archived, trash_entry } in std::mem::take(&mut archive.histories)
    {
        let directory = history_dir(&id, created);
        let prefix = format!("{OBJECTS}{directory}/");
        let has_gap = |names: &BTreeSet<String>| {
            let names = names.range(prefix.clone()..).map_while(|name| name.strip_prefix(&prefix));
            // Writing the marker accepts all earlier losses. Otherwise, no backup could ever succeed again.
            last_missing(names, end, archived).is_some_and(|at| at.ms >= marked_ms)
        };
        // A listing is not atomic, so it can miss both the expired parts and those that replace them.
        if has_gap(&archive.names) {
            archive.add_new_objects(store, &directory).await?;
        }
        let is_incomplete = has_gap(&archive.names);
        let is_purged = match trash_entry.filter(|_| is_incomplete) {
            Some(name) => matches!(store.get(&name).await, Ok(None)),
            None => false,
        };
        if is_incomplete && !is_purged {
            archive.faults.skip(format_args!("part of the history of document {id}"), MISSING);
        }
    }
    Ok(())
}

/// Returns a number that changes when an object is written again.
fn object_digest(size: u64, time: u64) -> u64 {
    time ^ size.rotate_left(40)
}

/// Finds the documents in all workspaces, including those that have never been saved, and their digests.
async fn all_documents(service: &Service, faults: &mut Report) -> Result<BTreeMap<String, u64>, Failure> {
    // A scan may miss a document whose slot is migrating, so also read the catalog.
    let listed = Catalog::new(service.client.clone()).ids(DEFAULT_WORKSPACE, 0, usize::MAX).await?;
    let mut found = match chain::digests(&service.client, &Slot::all().map(Slot::number).collect()).await {
        Ok(digests) => digests,
        Err(why) => {
            faults.note(format_args!(
                "Reading all documents, because the cluster cannot report what has changed: {why}"
            ));
            let keys = service.client.scan("doc:{*}*").await;
            let keys = faults.record("all documents outside the default workspace", keys);
            let id =
                |key| Some(str::from_utf8(key).ok()?.strip_prefix("doc:{")?.split_once('}')?.0.to_owned());
            keys.iter().flatten().filter_map(|key| Some((id(key)?, UNKNOWN))).collect()
        }
    };
    listed.iter().for_each(|id| _ = found.entry(id.to_string()).or_insert(UNKNOWN));
    Ok(found)
}

async fn read_document(service: &Service, id: &DocumentId) -> Result<StoredDocument, CatalogError> {
    let meta = match external_write::ingest(service.directory.context(), id).await? {
        MetaLookup::Document(meta) => meta,
        _ => service.info(id).await?,
    };
    let progress = service.client.call(Command::new("HGET").key(id.meta_key()).arg(PROGRESS_FIELD)).await?;
    let mut content = DocumentClient::new(&service.client, id).load().await?;
    // This does not use the object store, so the content is backed up even if the store is unavailable.
    let objects = match &service.history {
        Some(history) => history.pending_objects(&meta, content.clone()).await?,
        None => Vec::new(),
    };
    tail::merge(&service.client, id, &mut content).await?;
    let threads = Comments::for_document(&service.client, id).export().await?;
    let links = service.auth.links.list(id).await?;
    let archived = ArchivedDocument { meta, links, state: String::new(), comments: None, archive: 0 };
    let history_end = progress.as_str().and_then(HistoryProgress::end);
    Ok(StoredDocument { archived, content, threads, objects, history_end })
}

impl Archive<'_> {
    async fn add_changed_documents(&mut self) -> Result<(), Failure> {
        let (before, held) = (all_documents(self.service, self.faults).await?, &self.chain.documents);
        let is_same = |id, digest| digest != UNKNOWN && held.get(id).is_some_and(|it| it.0 == digest);
        let changed = before.iter().filter(|(id, digest)| !is_same(*id, **digest)).map(|(id, _)| id);
        // A document only counts as deleted once its own node says so.
        let missing = held.keys().filter(|id| !before.contains_key(*id));
        self.add_documents(changed.chain(missing).flat_map(|id| id.parse()).collect()).await?;
        // A digest only describes what was archived if the document did not change in the meantime.
        let slots = self.documents.iter().map(|it| it.meta.id.slot().number()).collect();
        let after = chain::digests(&self.service.client, &slots).await.unwrap_or_default();
        for id in self.documents.iter().map(|it| it.meta.id.as_str()) {
            if let Some(digest) = before.get(id).filter(|digest| after.get(id) == Some(digest)) {
                self.chain.documents.insert(id.to_owned(), (*digest, self.chain.earlier.len()));
            }
        }
        Ok(())
    }

    async fn add_documents(&mut self, ids: Vec<DocumentId>) -> Result<(), Failure> {
        for ids in ids.chunks(DOCUMENTS_AT_ONCE) {
            let read = join_all(ids.iter().map(|id| read_document(self.service, id))).await;
            for (id, read) in ids.iter().zip(read) {
                self.chain.documents.remove(id.as_str());
                if !matches!(read, Err(CatalogError::Unknown(_)))
                    && let Some(document) = self.faults.record(format_args!("document {id}"), read)
                {
                    self.add_document(document).await?;
                }
            }
        }
        Ok(())
    }

    async fn add_document(&mut self, stored: StoredDocument) -> Result<(), Failure> {
        let StoredDocument { archived, content, threads, objects, history_end } = stored;
        let (meta, id, end) = (&archived.meta, archived.meta.id.to_string(), content.position);
        let content = load::encode(&self.service.memory, meta.options(), content).await;
        let Some(content) = self.faults.record(format_args!("document {id}"), content) else { return Ok(()) };
        let folder = format!("documents/{}", self.documents.len() + 1);
        objects.iter().try_for_each(|(name, bytes)| self.add(&format!("{OBJECTS}{name}"), bytes))?;
        let state = match objects.iter().find(|(_, bytes)| *bytes == content.update) {
            Some((name, _)) if !self.chain.objects.contains_key(name) => format!("{OBJECTS}{name}"),
            _ => format!("{folder}/state.yjs"),
        };
        self.add(&state, &content.update)?;
        let comments = threads.is_some().then(|| format!("{folder}/comments.json"));
        comments.iter().zip(threads).try_for_each(|(name, json)| self.add(name, &json))?;
        let (format, ending) =
            if meta.kind == DocumentKind::Sheet { (Format::Xlsx, "xlsx") } else { (Format::Markdown, "md") };
        let plain =
            |letter: char| if letter.is_alphanumeric() || " -_,()".contains(letter) { letter } else { '_' };
        let name: String = meta.title.chars().take(NAME_CHARS_MAX).map(plain).collect();
        let weight = if format == Format::Xlsx { usize::MAX } else { content.weight };
        let exported = run_or_offload(weight, move || reads::export_encoded(&content, &[format], None)).await;
        match exported.unwrap_or_else(|error| Err(error.into())) {
            Ok(Body::Content(_, bytes, _)) => self.add(&format!("{folder}/{name}.{ending}"), &bytes)?,
            Ok(_) => {}
            Err(why) => {
                self.faults.note(format_args!("Could not export a readable copy of document {id}: {why}"))
            }
        }
        self.chain.documents.insert(id.clone(), (UNKNOWN, self.chain.earlier.len()));
        let created = meta.created;
        self.histories.push(ExpectedHistory { id, created, end, archived: history_end, trash_entry: None });
        self.documents.push(ArchivedDocument { state, comments, ..archived });
        Ok(())
    }

    /// Lists a directory again, and adds the objects that the backup does not have.
    async fn add_new_objects(&mut self, store: &Store, directory: &str) -> Result<(), Failure> {
        let listed = self.faults.record("the object store", store.list_with_details(directory).await);
        for (name, size, time) in listed.unwrap_or_default() {
            let name = format!("{directory}/{name}");
            let entry = format!("{OBJECTS}{name}");
            // An object that cannot be read has already been reported, or leaves a gap that will be.
            if !self.names.contains(&entry)
                && let Ok(Some(bytes)) = store.get(&name).await
            {
                self.add(&entry, &bytes)?;
                self.chain.objects.insert(name, (object_digest(size, time), self.chain.earlier.len()));
            }
        }
        Ok(())
    }

    fn add(&mut self, name: &str, bytes: &[u8]) -> Result<(), Failure> {
        if self.names.insert(name.to_owned()) {
            let options = SimpleFileOptions::default().unix_permissions(0o600).compression_level(Some(1));
            self.zip.add_prepared_file(PreparedZipFile::from_data(name, options, bytes)?)?;
        }
        Ok(())
    }

    /// Only an archive without errors can be the basis of another backup.
    fn finish(mut self, contents: &Manifest) -> Result<(), Failure> {
        let id = rng::random_u64();
        self.chain.id = Some(id);
        let contents = serde_json::to_vec(contents)?;
        let chain = serde_json::to_vec(&self.chain)?;
        self.add(CONTENTS, &contents)?;
        self.add(&format!("{SPARE}{CHAIN}"), &chain)?;
        self.add(&format!("{SPARE}{CONTENTS}"), &contents)?;

        let writer = self.zip.get_ref().ok_or("the archive is closed")?;
        let offset = writer.get_ref().stream_position()? + writer.buffer().len() as u64;
        self.add(CHAIN, &chain)?;
        if self.faults.skipped == 0 {
            self.zip.set_comment(chain::comment(id, offset))?;
        }
        Ok(self.zip.finish()?.into_inner().map_err(|error| error.into_error())?.sync_all()?)
    }
}

/// Returns the folders, including those of an earlier version that no service has migrated yet.
async fn read_folders(service: &Service) -> Result<BTreeMap<String, StoredFolder>, ClientError> {
    Ok(service.auth.folders.tree_with_legacy_folders().await?.to_records())
}
