//! Folders of journals and local copies: `$XDG_STATE_HOME/rustidocs/<server>/<document>/`.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustidocs_document::Kind;
use rustidocs_runtime::fs::{self, File};
use rustidocs_runtime::rng::random_u64;
use shared::names::DocumentId;

use super::record::{self, Contents, Header};
use super::{Journal, Pending};
use crate::session::limits::LEFTOVER_ROOMS_MAX;
use crate::session::pending::Edit;

const JOURNAL: &str = "journal";
/// Extension of a local copy. Its file name is the kind of the document, so that a text is never read as a
/// sheet.
const COPY: &str = "copy";
const THREADS: &str = "threads.json";

/// Longest readable part of a file name, bytes. File systems allow 255 in all.
const NAME_BYTES_MAX: usize = 120;

/// The files that this computer keeps for the documents of one server.
#[derive(Debug, Clone)]
pub struct Folder {
    root: PathBuf,
    server: String,
}

/// The journal of a window that has ended. This value holds its lock.
#[derive(Debug)]
pub struct Leftover {
    path: PathBuf,
    _lock: File,
    /// The contents of the journal.
    pub contents: Contents,
}

impl Leftover {
    /// Returns true if the edits belong to a document of this kind. A journal without edits fits every kind.
    fn is_for(&self, kind: &str) -> bool {
        let Contents { header, edits } = &self.contents;
        edits.is_empty() || header.as_ref().is_some_and(|header| header.kind == kind)
    }

    /// Removes the file. Before this, its edits must be in another journal on disk, or the document deleted.
    ///
    /// # Errors
    ///
    /// The file cannot be removed.
    pub fn remove(self) -> io::Result<()> {
        fs::remove_file(&self.path)
    }
}

impl Folder {
    /// The folder of a server. `state` is the folder for the state of all programs.
    pub fn new(state: &Path, server: &str) -> Folder {
        Folder { root: state.join("rustidocs").join(readable(server)), server: server.to_owned() }
    }

    /// Begins a journal of a document, and takes over the edits of windows that have ended. These edits are
    /// pushed to `pending`. The old files are removed when the edits are in the new journal and on disk.
    /// Edits of another kind of document stay where they are, because they would damage this one. Returns the
    /// edits that were taken over.
    ///
    /// # Errors
    ///
    /// The folder cannot be made or read, the new journal cannot be written, or an old one cannot be removed.
    /// `pending` may already have some of the edits.
    pub fn open(
        &self,
        document: &DocumentId,
        kind: &str,
        pending: &mut Pending,
    ) -> io::Result<(Journal, Vec<Edit>)> {
        let folder = self.make(document)?;
        let mut leftovers = self.leftovers(document)?;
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

    /// Documents with edits of windows that have ended, each with its kind. They are sorted by id, and there
    /// are at most [`LEFTOVER_ROOMS_MAX`].
    pub fn documents_left(&self) -> Vec<(DocumentId, String)> {
        let Ok(entries) = fs::read_dir(&self.root) else { return Vec::new() };
        let mut found: Vec<(DocumentId, String)> = entries
            .flatten()
            .flat_map(|entry| leftovers_in(&entry.path()).unwrap_or_default())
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

    /// The local copy of a document: one Yjs v1 update. With it the window can show the document without a
    /// connection.
    pub fn copy(&self, document: &DocumentId, kind: Kind) -> Option<Vec<u8>> {
        fs::read(self.copy_path(document, kind)).ok()
    }

    /// Returns true if the document is available offline.
    pub fn has_copy(&self, document: &DocumentId, kind: Kind) -> bool {
        fs::metadata(self.copy_path(document, kind)).is_ok()
    }

    /// The file with the modification time that a document had at its last background download.
    pub(in crate::session) fn downloaded_path(&self, document: &DocumentId) -> PathBuf {
        self.of(document).join("downloaded")
    }

    /// Replaces the local copy of a document. It is not fsynced: a lost copy only makes the next start
    /// slower.
    ///
    /// # Errors
    ///
    /// The folder cannot be made, or the copy cannot be written or renamed. The old copy then stays.
    pub fn write_copy(&self, document: &DocumentId, kind: Kind, state: &[u8]) -> io::Result<()> {
        let folder = self.make(document)?;
        let beside = folder.join(format!("{:016x}.{COPY}", random_u64()));
        fs::write(&beside, state)?;
        fs::make_private(&beside)?;
        fs::rename(&beside, self.copy_path(document, kind))
    }

    /// Removes the files of a deleted document, except journals that other windows hold.
    ///
    /// # Errors
    ///
    /// The folder cannot be read, or a file cannot be removed. A missing copy is not an error.
    pub fn forget(&self, document: &DocumentId) -> io::Result<()> {
        for leftover in self.leftovers(document)? {
            leftover.remove()?;
        }
        let copies = [Kind::Text, Kind::Sheet].map(|kind| self.copy_path(document, kind));
        for path in copies.into_iter().chain([self.threads_path(document)]) {
            match fs::remove_file(path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    /// Removes the local copies of all documents. The journals stay: nobody else has their edits.
    pub(in crate::session) fn forget_copies(&self) {
        for document in fs::read_dir(&self.root).into_iter().flatten().flatten() {
            let _ = fs::remove_file(document.path().join(THREADS));
            for kind in [Kind::Text, Kind::Sheet] {
                // Most documents have only one of the two.
                let _ = fs::remove_file(document.path().join(format!("{}.{COPY}", kind.as_str())));
            }
        }
    }

    /// The folder itself. Names with a dot are free there: no document gets one.
    pub(in crate::session) fn root(&self) -> &Path {
        &self.root
    }

    /// The file with the last known comments of a document.
    pub fn threads_path(&self, document: &DocumentId) -> PathBuf {
        self.of(document).join(THREADS)
    }

    fn copy_path(&self, document: &DocumentId, kind: Kind) -> PathBuf {
        self.of(document).join(format!("{}.{COPY}", kind.as_str()))
    }

    fn leftovers(&self, document: &DocumentId) -> io::Result<Vec<Leftover>> {
        leftovers_in(&self.of(document))
    }

    /// Makes the folder of a document, for its owner only.
    fn make(&self, document: &DocumentId) -> io::Result<PathBuf> {
        let folder = self.of(document);
        fs::create_private_dir(&folder)?;
        // Older versions made the folders of all servers for everybody to read.
        self.root.parent().map_or(Ok(()), fs::make_private)?;
        Ok(folder)
    }

    fn of(&self, document: &DocumentId) -> PathBuf {
        self.root.join(readable(document.as_str()))
    }
}

/// The journals in a document's folder that no window holds, sorted by file name. They are locked.
fn leftovers_in(folder: &Path) -> io::Result<Vec<Leftover>> {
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
    Ok(paths.into_iter().filter_map(leftover_at).collect())
}

fn leftover_at(path: PathBuf) -> Option<Leftover> {
    let file = File::open(&path).ok()?;
    file.try_lock().ok()?;
    // Its window may have replaced or removed the file between our open and our lock.
    let (locked, named) = (file.metadata().ok()?, fs::metadata(&path).ok()?);
    if locked.ino() != named.ino() {
        return None;
    }
    let contents = record::read(&fs::read(&path).ok()?);
    Some(Leftover { path, _lock: file, contents })
}

/// Makes a file name from the name of a server or document. A long name is cut and ends in a hash.
fn readable(name: &str) -> String {
    let mut readable = String::new();
    for byte in name.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' => readable.push(char::from(byte)),
            _ => readable.push_str(&format!("%{byte:02X}")),
        }
    }
    if readable.len() > NAME_BYTES_MAX {
        readable.truncate(NAME_BYTES_MAX);
        readable.push_str(&format!("~{:08x}", crc32fast::hash(name.as_bytes())));
    }
    readable
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::session::testing::TempFolder;

    fn id(text: &str) -> DocumentId {
        text.parse().unwrap()
    }

    #[test]
    fn edits_of_a_dead_window_are_taken_over_and_those_of_a_living_one_are_not() {
        let state = TempFolder::new();
        let folder = Folder::new(state.path(), "ws://127.0.0.1:8080");
        let mut dead = Pending::default();
        let (mut journal, _) = folder.open(&id("notes"), "text", &mut dead).unwrap();
        for update in ["one", "two"] {
            journal.append(dead.push(Bytes::from_static(update.as_bytes()))).unwrap();
        }
        let mut other = Pending::default();
        let (living, taken) = folder.open(&id("notes"), "text", &mut other).unwrap();
        assert!(taken.is_empty() && folder.documents_left().is_empty());
        drop(journal);
        assert_eq!(folder.documents_left(), [(id("notes"), "text".to_owned())]);

        let mut next = Pending::default();
        let (_journal, taken) = folder.open(&id("notes"), "text", &mut next).unwrap();
        assert_eq!(taken.iter().map(|edit| &edit.update[..]).collect::<Vec<_>>(), [b"one", b"two"]);
        assert_eq!(next.changes(), 2);
        assert!(folder.documents_left().is_empty(), "they are ours now");
        living.close().unwrap();
    }

    #[test]
    fn journals_and_copies_are_for_their_owner_only() {
        let state = TempFolder::new();
        // An older version has made this folder.
        fs::create_dir_all(state.path().join("rustidocs")).unwrap();
        let folder = Folder::new(state.path(), "ws://127.0.0.1:8080");
        let _journal = folder.open(&id("notes"), "text", &mut Pending::default()).unwrap();
        folder.write_copy(&id("notes"), Kind::Text, b"words").unwrap();
        let mut paths = vec![state.path().join("rustidocs"), folder.root.clone(), folder.of(&id("notes"))];
        paths.extend(fs::read_dir(&paths[2]).unwrap().map(|entry| entry.unwrap().path()));
        let rights_of_others = paths.iter().map(|path| fs::metadata(path).unwrap().mode() & 0o077);
        assert_eq!(rights_of_others.collect::<Vec<_>>(), [0; 5], "{paths:?}");
    }

    #[test]
    fn edits_of_a_text_do_not_enter_a_sheet_of_the_same_name_and_are_kept() {
        let state = TempFolder::new();
        let folder = Folder::new(state.path(), "ws://127.0.0.1:8080");
        let mut dead = Pending::default();
        let (mut journal, _) = folder.open(&id("plan"), "text", &mut dead).unwrap();
        journal.append(dead.push(Bytes::from_static(b"words"))).unwrap();
        journal.close().unwrap();

        let mut sheet = Pending::default();
        let (journal, taken) = folder.open(&id("plan"), "sheet", &mut sheet).unwrap();
        assert!(taken.is_empty() && sheet.is_empty());
        journal.close().unwrap();
        assert_eq!(folder.documents_left(), [(id("plan"), "text".to_owned())]);
        let mut text = Pending::default();
        let (_journal, taken) = folder.open(&id("plan"), "text", &mut text).unwrap();
        assert_eq!(taken.iter().map(|edit| &edit.update[..]).collect::<Vec<_>>(), [b"words"]);

        folder.write_copy(&id("plan"), Kind::Text, b"words").unwrap();
        assert_eq!(folder.copy(&id("plan"), Kind::Sheet), None);
    }

    #[test]
    fn servers_and_documents_do_not_mix() {
        let state = TempFolder::new();
        let (a, b) = (Folder::new(state.path(), "ws://a"), Folder::new(state.path(), "ws://b"));
        a.write_copy(&id("notes"), Kind::Text, b"state").unwrap();
        assert_eq!(a.copy(&id("notes"), Kind::Text).as_deref(), Some(&b"state"[..]));
        assert_eq!(b.copy(&id("notes"), Kind::Text), None);
        assert_eq!(a.copy(&id("Notes"), Kind::Text), None);
        let long = "é".repeat(100);
        a.write_copy(&id(&long), Kind::Text, b"long").unwrap();
        assert_eq!(a.copy(&id(&long), Kind::Text).as_deref(), Some(&b"long"[..]));
        a.forget(&id("notes")).unwrap();
        assert_eq!(a.copy(&id("notes"), Kind::Text), None);
    }
}
