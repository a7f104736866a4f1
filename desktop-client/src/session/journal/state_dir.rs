//! Directories for journals and local copies: `$XDG_STATE_HOME/rustidocs/<server>/<document>/`.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use rustidocs_document::DocumentKind;
use rustidocs_runtime::fs::{self, File};
use rustidocs_runtime::rng::{random_id, random_u64};
use shared::names::DocumentId;

use super::record::{self, Contents, Header};
use super::{Journal, PendingEdits};
use crate::session::limits::LEFTOVER_ROOMS_MAX;
use crate::session::pending::LocalEdit;

const JOURNAL: &str = "journal";
/// Extension of a local copy. The file stem is the document kind, so a text document is never read as a
/// spreadsheet.
const COPY: &str = "copy";
const THREADS: &str = "threads.json";
const CREATED: &str = "created";

/// Maximum length of a file name's readable part, in bytes. File systems allow 255 in total.
const NAME_BYTES_MAX: usize = 120;

/// The directory that stores the local files for the documents on a given server.
#[derive(Debug, Clone)]
pub struct StateDir {
    root: PathBuf,
    server: String,
}

/// A journal left behind by a window that has exited. This struct holds the file lock.
#[derive(Debug)]
pub struct OrphanedJournal {
    path: PathBuf,
    _lock: File,
    /// The contents of the journal.
    pub contents: Contents,
}

impl OrphanedJournal {
    /// Returns true if the edits belong to a document of this kind. An empty journal matches any kind.
    fn is_for(&self, kind: &str) -> bool {
        let Contents { header, edits } = &self.contents;
        edits.is_empty() || header.as_ref().is_some_and(|header| header.kind == kind)
    }

    /// Removes the file. Its edits must already be on disk in another journal, unless the document was
    /// deleted.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be removed.
    pub fn remove(self) -> io::Result<()> {
        fs::remove_file(&self.path)
    }
}

impl StateDir {
    /// Returns the local state directory for a server. `state` is the base state directory shared by all
    /// applications.
    pub fn new(state: &Path, server: &str) -> StateDir {
        StateDir { root: state.join("rustidocs").join(to_file_name(server)), server: server.to_owned() }
    }

    /// Creates a journal for a document and recovers the edits left by windows that have exited, adding them
    /// to `pending`. The old files are removed once the edits are on disk in the new journal. Edits for a
    /// different document kind are left in place because they would corrupt the document. Returns the
    /// recovered edits.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be created or read, the new journal cannot be written, or an old journal
    /// cannot be removed. Some edits may already have been added to `pending`.
    pub fn open(
        &self,
        document: &DocumentId,
        kind: &str,
        pending: &mut PendingEdits,
    ) -> io::Result<(Journal, Vec<LocalEdit>)> {
        let folder = self.create_document_dir(document)?;
        let mut leftovers = self.orphaned_journals(document)?;
        leftovers.retain(|leftover| leftover.is_for(kind));
        let header =
            Header { server: self.server.clone(), document: document.to_string(), kind: kind.to_owned() };
        let path = folder.join(format!("{:016x}.{JOURNAL}", random_u64()));
        let mut journal = Journal::create(&path, header)?;
        let mut taken = Vec::new();
        for edit in leftovers.iter().flat_map(|leftover| &leftover.contents.edits) {
            let edit = pending.push(edit.update.clone());
            journal.append(edit)?;
            taken.push(edit.clone());
        }
        if !taken.is_empty() {
            journal.sync()?;
            fs::sync_dir(&folder)?;
        }
        for leftover in leftovers {
            leftover.remove()?;
        }
        Ok((journal, taken))
    }

    /// Documents with orphaned edits, and their kinds. Sorted by id and limited to [`LEFTOVER_ROOMS_MAX`].
    pub fn documents_with_orphaned_edits(&self) -> Vec<(DocumentId, String)> {
        let Ok(entries) = fs::read_dir(&self.root) else { return Vec::new() };
        let mut found: Vec<(DocumentId, String)> = entries
            .flatten()
            .flat_map(|entry| lock_orphaned_journals(&entry.path()).unwrap_or_default())
            .filter(|leftover| !leftover.contents.edits.is_empty())
            .filter_map(|leftover| leftover.contents.header)
            .filter(|header| header.server == self.server)
            .filter_map(|header| Some((header.document.parse().ok()?, header.kind)))
            .collect();
        found.sort();
        found.dedup_by(|a, b| a.0 == b.0);
        found.truncate(LEFTOVER_ROOMS_MAX);
        found
    }

    /// A document's local copy, as one Yjs v1 update. Lets the app show the document offline.
    pub fn read_local_copy(&self, document: &DocumentId, kind: DocumentKind) -> Option<Vec<u8>> {
        fs::read(self.local_copy_path(document, kind)).ok()
    }

    /// Returns true if the document is available offline.
    pub fn has_local_copy(&self, document: &DocumentId, kind: DocumentKind) -> bool {
        fs::metadata(self.local_copy_path(document, kind)).is_ok()
    }

    /// Returns the path of the file that records a document's modification time at its last background
    /// download.
    pub(in crate::session) fn download_marker_path(&self, document: &DocumentId) -> PathBuf {
        self.document_dir(document).join("downloaded")
    }

    /// Returns the creation time of the document that the local files belong to, in Unix milliseconds. It
    /// tells that document from a later one with the same id.
    pub(in crate::session) fn created(&self, document: &DocumentId) -> Option<u64> {
        String::from_utf8(fs::read(self.created_path(document)).ok()?).ok()?.parse().ok()
    }

    /// Stores the time that [`StateDir::created`] returns. 0 means that it is unknown.
    pub(in crate::session) fn set_created(&self, document: &DocumentId, created: u64) {
        if created == 0 {
            return;
        }
        let written = self
            .create_document_dir(document)
            .and_then(|_| replace_file(&self.created_path(document), created.to_string(), false));
        if let Err(error) = written {
            tracing::warn!(%error, "failed to store a document's creation time");
        }
    }

    /// Returns true if a closed window has left unsaved edits to a document.
    pub(in crate::session) fn has_orphaned_edits(&self, document: &DocumentId) -> bool {
        let journals = self.orphaned_journals(document).unwrap_or_default();
        journals.iter().any(|journal| !journal.contents.edits.is_empty())
    }

    /// Replaces a document's local copy. The file is not synced to disk, since losing it only slows down the
    /// next launch.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be created, or if the copy cannot be written or renamed. In that case,
    /// the old copy is preserved.
    pub fn write_local_copy(
        &self,
        document: &DocumentId,
        kind: DocumentKind,
        state: &[u8],
    ) -> io::Result<()> {
        self.create_document_dir(document)?;
        replace_file(&self.local_copy_path(document, kind), state, false)
    }

    /// Removes a deleted document's files, except for journals that are locked by other windows.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be read or a file cannot be removed. A missing local copy is not an
    /// error.
    pub fn remove_document(&self, document: &DocumentId) -> io::Result<()> {
        for leftover in self.orphaned_journals(document)? {
            leftover.remove()?;
        }
        let copies =
            [DocumentKind::Text, DocumentKind::Sheet].map(|kind| self.local_copy_path(document, kind));
        for path in copies.into_iter().chain([self.threads_path(document), self.created_path(document)]) {
            match fs::remove_file(path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    /// Removes a document's local copy, if it has one.
    pub(in crate::session) fn remove_local_copy(&self, document: &DocumentId, kind: DocumentKind) {
        let _ = fs::remove_file(self.local_copy_path(document, kind));
    }

    /// Removes all local copies. Journals are kept, because their edits exist nowhere else.
    pub(in crate::session) fn remove_local_copies(&self) {
        for document in fs::read_dir(&self.root).into_iter().flatten().flatten() {
            let _ = fs::remove_file(document.path().join(THREADS));
            for kind in [DocumentKind::Text, DocumentKind::Sheet] {
                // Usually a local copy exists for only one document kind.
                let _ = fs::remove_file(document.path().join(format!("{}.{COPY}", kind.as_str())));
            }
        }
    }

    /// Returns the root directory. Any file name that contains a dot is safe to use here, because document
    /// directory names never contain dots.
    pub(in crate::session) fn root(&self) -> &Path {
        &self.root
    }

    /// The file that caches a document's comments.
    pub fn threads_path(&self, document: &DocumentId) -> PathBuf {
        self.document_dir(document).join(THREADS)
    }

    fn created_path(&self, document: &DocumentId) -> PathBuf {
        self.document_dir(document).join(CREATED)
    }

    fn local_copy_path(&self, document: &DocumentId, kind: DocumentKind) -> PathBuf {
        self.document_dir(document).join(format!("{}.{COPY}", kind.as_str()))
    }

    fn orphaned_journals(&self, document: &DocumentId) -> io::Result<Vec<OrphanedJournal>> {
        lock_orphaned_journals(&self.document_dir(document))
    }

    /// Creates a document's directory with owner-only permissions.
    fn create_document_dir(&self, document: &DocumentId) -> io::Result<PathBuf> {
        let folder = self.document_dir(document);
        fs::create_private_dir(&folder)?;
        // Older versions made all server directories world-readable.
        self.root.parent().map_or(Ok(()), fs::make_private)?;
        Ok(folder)
    }

    fn document_dir(&self, document: &DocumentId) -> PathBuf {
        self.root.join(to_file_name(document.as_str()))
    }
}

/// Locks and returns the journals in a document's directory that are not in use by any window, sorted by file
/// name.
fn lock_orphaned_journals(folder: &Path) -> io::Result<Vec<OrphanedJournal>> {
    let entries = match fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(error),
    };
    let mut paths: Vec<PathBuf> = entries
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| path.extension().is_some_and(|extension| extension == JOURNAL))
        .collect();
    paths.sort();
    Ok(paths.into_iter().filter_map(open_orphaned_journal).collect())
}

fn open_orphaned_journal(path: PathBuf) -> Option<OrphanedJournal> {
    let file = File::open(&path).ok()?;
    file.try_lock().ok()?;
    // The window that owned the journal may have replaced or removed the file after we opened it but before
    // we locked it.
    let (locked, named) = (file.metadata().ok()?, fs::metadata(&path).ok()?);
    if locked.ino() != named.ino() {
        return None;
    }
    let contents = record::read(&fs::read(&path).ok()?);
    Some(OrphanedJournal { path, _lock: file, contents })
}

/// Derives a file name from a server or document name. Long names are truncated and end in a hash.
fn to_file_name(name: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');
    let mut readable = utf8_percent_encode(name, ESCAPED).to_string();
    if readable.len() > NAME_BYTES_MAX {
        readable.truncate(NAME_BYTES_MAX);
        readable.push_str(&format!("~{:08x}", crc32fast::hash(name.as_bytes())));
    }
    readable
}

/// Atomically replaces a file that only this user can read. With `is_durable`, waits until it is on disk.
pub(crate) fn replace_file(path: &Path, bytes: impl AsRef<[u8]>, is_durable: bool) -> io::Result<()> {
    let (folder, beside) = (path.parent().unwrap_or(path), path.with_extension(random_id()));
    fs::create_private_dir(folder)?;
    let written = match is_durable {
        true => fs::create_private(&beside, bytes.as_ref()),
        false => fs::write(&beside, bytes).and_then(|()| fs::make_private(&beside)),
    };
    written.and_then(|()| fs::rename(&beside, path)).inspect_err(|_| _ = fs::remove_file(&beside))?;
    if is_durable { fs::sync_dir(folder) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::session::testing::TempDir;

    fn id(text: &str) -> DocumentId {
        text.parse().unwrap()
    }

    #[test]
    fn recovers_edits_only_from_closed_windows() {
        let state = TempDir::new();
        let folder = StateDir::new(state.path(), "ws://127.0.0.1:8080");
        let mut dead = PendingEdits::default();
        let (mut journal, _) = folder.open(&id("notes"), "text", &mut dead).unwrap();
        for update in ["one", "two"] {
            journal.append(dead.push(Bytes::from_static(update.as_bytes()))).unwrap();
        }
        let mut other = PendingEdits::default();
        let (living, taken) = folder.open(&id("notes"), "text", &mut other).unwrap();
        assert!(taken.is_empty() && folder.documents_with_orphaned_edits().is_empty());
        drop(journal);
        assert_eq!(folder.documents_with_orphaned_edits(), [(id("notes"), "text".to_owned())]);

        let mut next = PendingEdits::default();
        let (_journal, taken) = folder.open(&id("notes"), "text", &mut next).unwrap();
        assert_eq!(taken.iter().map(|edit| &edit.update[..]).collect::<Vec<_>>(), [b"one", b"two"]);
        assert_eq!(next.edit_count(), 2);
        assert!(folder.documents_with_orphaned_edits().is_empty(), "the orphaned edits were adopted");
        living.close().unwrap();
    }

    #[test]
    fn journals_and_local_copies_are_readable_only_by_owner() {
        let state = TempDir::new();
        // This directory was created by an older version.
        fs::create_dir_all(state.path().join("rustidocs")).unwrap();
        let folder = StateDir::new(state.path(), "ws://127.0.0.1:8080");
        let _journal = folder.open(&id("notes"), "text", &mut PendingEdits::default()).unwrap();
        folder.write_local_copy(&id("notes"), DocumentKind::Text, b"words").unwrap();
        let mut paths =
            vec![state.path().join("rustidocs"), folder.root.clone(), folder.document_dir(&id("notes"))];
        paths.extend(fs::read_dir(&paths[2]).unwrap().map(|entry| entry.unwrap().path()));
        let rights_of_others = paths.iter().map(|path| fs::metadata(path).unwrap().mode() & 0o077);
        assert_eq!(rights_of_others.collect::<Vec<_>>(), [0; 5], "{paths:?}");
    }

    #[test]
    fn text_edits_are_not_applied_to_spreadsheet_with_same_name() {
        let state = TempDir::new();
        let folder = StateDir::new(state.path(), "ws://127.0.0.1:8080");
        let mut dead = PendingEdits::default();
        let (mut journal, _) = folder.open(&id("plan"), "text", &mut dead).unwrap();
        journal.append(dead.push(Bytes::from_static(b"words"))).unwrap();
        journal.close().unwrap();

        let mut sheet = PendingEdits::default();
        let (journal, taken) = folder.open(&id("plan"), "sheet", &mut sheet).unwrap();
        assert!(taken.is_empty() && sheet.is_empty());
        journal.close().unwrap();
        assert_eq!(folder.documents_with_orphaned_edits(), [(id("plan"), "text".to_owned())]);
        let mut text = PendingEdits::default();
        let (_journal, taken) = folder.open(&id("plan"), "text", &mut text).unwrap();
        assert_eq!(taken.iter().map(|edit| &edit.update[..]).collect::<Vec<_>>(), [b"words"]);

        folder.write_local_copy(&id("plan"), DocumentKind::Text, b"words").unwrap();
        assert_eq!(folder.read_local_copy(&id("plan"), DocumentKind::Sheet), None);
    }

    #[test]
    fn state_is_stored_separately_per_server_and_document() {
        let state = TempDir::new();
        let (a, b) = (StateDir::new(state.path(), "ws://a"), StateDir::new(state.path(), "ws://b"));
        a.write_local_copy(&id("notes"), DocumentKind::Text, b"state").unwrap();
        assert_eq!(a.read_local_copy(&id("notes"), DocumentKind::Text).as_deref(), Some(&b"state"[..]));
        assert_eq!(b.read_local_copy(&id("notes"), DocumentKind::Text), None);
        assert_eq!(a.read_local_copy(&id("Notes"), DocumentKind::Text), None);
        let long = "é".repeat(100);
        a.write_local_copy(&id(&long), DocumentKind::Text, b"long").unwrap();
        assert_eq!(a.read_local_copy(&id(&long), DocumentKind::Text).as_deref(), Some(&b"long"[..]));
        a.remove_document(&id("notes")).unwrap();
        assert_eq!(a.read_local_copy(&id("notes"), DocumentKind::Text), None);
    }
}
