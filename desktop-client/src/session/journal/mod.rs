//! The journal: a file that holds local edits until they are *saved*.
//!
//! Each journal belongs to one window and one document, and the window holds a lock on the journal file. The
//! session writes each edit immediately with write(2), so the edit survives even if the app is killed with
//! SIGKILL. A background fsync follows within [`JOURNAL_SYNC_WAIT`](super::limits::JOURNAL_SYNC_WAIT), after
//! which the edit also survives a power loss. Once all edits are saved, the file is truncated to its header.
//! [`StateDir`] finds journals left by windows that have exited, and the next window recovers their edits.
//!
//! # Layout
//!
//! - [`record`]: the file format.
//! - [`state_dir`]: manages journal directories and finds orphaned journals.

use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs::{self, File};

use super::limits::JOURNAL_REWRITE_BYTES;
use super::pending::{LocalEdit, PendingEdits};

pub mod record;
pub mod state_dir;

pub use record::{Contents, Header};
pub(crate) use state_dir::replace_file;
pub use state_dir::{OrphanedJournal, StateDir};

/// An open journal. Its file is locked.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    header: Header,
    file: File,
    header_bytes: u64,
    bytes: u64,
    unsynced: bool,
}

impl Journal {
    /// Creates a journal.
    ///
    /// # Errors
    ///
    /// Fails if a file already exists at `path`, or if the new file cannot be created, locked or written.
    pub fn create(path: &Path, header: Header) -> io::Result<Journal> {
        let mut buffer = Vec::new();
        record::write_header(&header, &mut buffer)?;
        let file = write_locked(path, &buffer, true)?;
        let bytes = buffer.len() as u64;
        Ok(Journal { path: path.into(), header, file, header_bytes: bytes, bytes, unsynced: true })
    }

    /// Appends an edit.
    ///
    /// # Errors
    ///
    /// Fails if the edit cannot be written, for example because the disk is full.
    pub fn append(&mut self, edit: &LocalEdit) -> io::Result<()> {
        let mut buffer = Vec::with_capacity(edit.update.len() + 32);
        record::write_edit(edit, &mut buffer);
        self.write(&buffer)
    }

    /// Records that everything except `pending` is *saved*. `number` identifies the last saved edit.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be truncated, appended to or rewritten.
    pub fn mark_saved(&mut self, number: u64, pending: &PendingEdits) -> io::Result<()> {
        if pending.is_empty() {
            self.file.set_len(self.header_bytes)?;
            self.file.seek(SeekFrom::End(0))?;
            self.bytes = self.header_bytes;
            return Ok(());
        }
        if self.bytes > JOURNAL_REWRITE_BYTES && self.bytes > 2 * pending.bytes() as u64 {
            return self.rewrite(pending);
        }
        let mut buffer = Vec::new();
        record::write_saved(number, &mut buffer);
        self.write(&buffer)
    }

    /// Rewrites the file with only the pending edits. The old file stays intact until the new one is on disk.
    ///
    /// # Errors
    ///
    /// Fails if the new file cannot be written, synced or renamed, or if its directory cannot be synced.
    pub fn rewrite(&mut self, pending: &PendingEdits) -> io::Result<()> {
        let mut buffer = Vec::with_capacity(pending.bytes() + 1024);
        record::write_header(&self.header, &mut buffer)?;
        self.header_bytes = buffer.len() as u64;
        for edit in pending.iter() {
            record::write_edit(edit, &mut buffer);
        }

        let new_path = self.path.with_extension("new");
        let file = write_locked(&new_path, &buffer, false)?;
        file.sync_data()?;
        fs::rename(&new_path, &self.path)?;
        if let Some(folder) = self.path.parent() {
            fs::sync_dir(folder)?;
        }

        self.file = file;
        self.bytes = buffer.len() as u64;
        self.unsynced = false;
        Ok(())
    }

    /// Returns a file handle so that another thread can call fsync, or `None` if nothing was written since
    /// the last call.
    ///
    /// # Errors
    ///
    /// Fails if the file handle cannot be duplicated.
    pub fn take_unsynced_file(&mut self) -> io::Result<Option<File>> {
        if !std::mem::take(&mut self.unsynced) || self.bytes == self.header_bytes {
            return Ok(None);
        }
        self.file.try_clone().map(Some)
    }

    /// Blocks until all writes are synced to disk.
    ///
    /// # Errors
    ///
    /// Returns an error if fsync fails, in which case the edits may not be on disk.
    pub fn sync(&mut self) -> io::Result<()> {
        self.unsynced = false;
        self.file.sync_data()
    }

    /// Closes the journal, keeping the file if it still contains edits.
    ///
    /// # Errors
    ///
    /// Fails if an empty journal cannot be removed or a non-empty journal cannot be synced.
    pub fn close(self) -> io::Result<()> {
        if self.bytes == self.header_bytes { fs::remove_file(&self.path) } else { self.file.sync_data() }
    }

    fn write(&mut self, buffer: &[u8]) -> io::Result<()> {
        if let Err(error) = self.file.write_all(buffer) {
            // A partially written record would make all later records unreadable.
            let _ = self.file.set_len(self.bytes);
            let _ = self.file.seek(SeekFrom::End(0));
            return Err(error);
        }
        self.bytes += buffer.len() as u64;
        self.unsynced = true;
        Ok(())
    }
}

fn write_locked(path: &Path, bytes: &[u8], new: bool) -> io::Result<File> {
    let mut options = fs::OpenOptions::new();
    options.write(true).read(true).create(true).create_new(new).truncate(!new);
    let mut file = options.open(path)?;
    file.try_lock()?;
    fs::make_private(path)?;
    file.write_all(bytes)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::session::testing::TempDir;

    fn header() -> Header {
        Header { server: "ws://a".into(), document: "notes".into(), kind: "text".into() }
    }

    fn contents(path: &Path) -> Contents {
        record::read(&fs::read(path).unwrap())
    }

    #[test]
    fn journal_stores_pending_edits_and_shrinks_once_they_are_saved() {
        let folder = TempDir::new();
        let path = folder.path().join("a.journal");
        let mut journal = Journal::create(&path, header()).unwrap();
        let mut pending = PendingEdits::default();
        for _ in 0..3 {
            journal.append(pending.push(Bytes::from_static(b"update"))).unwrap();
        }
        assert!(journal.take_unsynced_file().unwrap().is_some());
        assert!(journal.take_unsynced_file().unwrap().is_none());
        pending.mark_saved_through(2);
        journal.mark_saved(2, &pending).unwrap();
        assert_eq!(contents(&path).edits.iter().map(|edit| edit.last).collect::<Vec<_>>(), [3]);
        pending.mark_saved_through(3);
        journal.mark_saved(3, &pending).unwrap();
        assert_eq!(contents(&path), Contents { header: Some(header()), edits: Vec::new() });
        journal.append(pending.push(Bytes::from_static(b"later"))).unwrap();
        assert_eq!(contents(&path).edits.len(), 1, "appending works after the file shrinks");
        journal.close().unwrap();
        assert!(path.exists(), "unsaved edits survive closing the window");
    }

    #[test]
    fn rewrite_preserves_pending_edits_and_lock() {
        let folder = TempDir::new();
        let path = folder.path().join("a.journal");
        let mut journal = Journal::create(&path, header()).unwrap();
        let mut pending = PendingEdits::default();
        for _ in 0..5 {
            journal.append(pending.push(Bytes::from_static(b"update"))).unwrap();
        }
        pending.mark_saved_through(3);
        journal.rewrite(&pending).unwrap();
        assert_eq!(contents(&path).edits.iter().map(|edit| edit.last).collect::<Vec<_>>(), [4, 5]);
        assert!(File::open(&path).unwrap().try_lock().is_err(), "the journal is still locked");
        pending.mark_saved_through(5);
        journal.mark_saved(5, &pending).unwrap();
        journal.close().unwrap();
        assert!(!path.exists());
    }
}
