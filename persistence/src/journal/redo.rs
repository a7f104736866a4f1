//! Replays the journal into the incremental files after a crash.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs::{self, File, FileExt, OpenOptions};

use super::format::{JournalChunk, JournalError, read_all_chunks, read_chunks};
use crate::disk;
use crate::error::{Error, IoContext};
use crate::header::VERSION;
use crate::layout::StoreLayout;
use crate::manifest::Manifest;
use crate::recovery::salvage::back_up_file;

/// Writes every journal chunk to its incremental file, syncs those files, and removes the journal. This
/// operation is idempotent.
///
/// # Errors
/// Returns [`Error::Damaged`], [`Error::Version`], or [`Error::Io`] on failure, leaving the journal
/// unchanged.
pub(crate) fn redo(layout: &StoreLayout) -> Result<(), Error> {
    remove_if_exists(layout, &layout.journal_new())?;
    let path = layout.journal();
    let Some(journal) = disk::read_if_exists(&path)? else { return Ok(()) };
    let pieces = read_chunks(&journal).map_err(|bad| match bad {
        JournalError::Damaged(at, what) => Error::damaged(&path, at, what),
        JournalError::Version(found) => Error::Version { file: path.clone(), found, known: VERSION },
    })?;
    let mut increments = Increments { layout, manifests: BTreeMap::new(), files: BTreeMap::new() };
    // Validate everything before changing anything.
    let mut missing = Vec::new();
    for piece in &pieces {
        if increments.is_missing(piece)? {
            missing.push(piece);
        }
    }
    let redone: usize = missing.iter().map(|piece| piece.bytes.len()).sum();
    for piece in missing {
        increments.write(piece)?;
    }
    for increment in increments.files.values() {
        disk::sync_all(&increment.file, &increment.path)?;
    }
    if redone > 0 {
        tracing::info!(bytes = redone, "recovered writes from the journal after a crash");
    }
    remove_if_exists(layout, &layout.journal())
}

/// Writes every readable journal chunk to its incremental file, overwriting existing data, and removes the
/// journal. Keeps a backup next to each incremental file. Any remaining corruption is detected when the file
/// is read.
pub(crate) fn redo_all(layout: &StoreLayout) -> Result<(), Error> {
    let journal = fs::read(layout.journal()).io_context("cannot read", &layout.journal())?;
    let mut pieces = read_all_chunks(&journal);
    pieces.sort_by_key(|piece| (piece.range, piece.number, piece.at));
    for pieces in pieces.chunk_by(|a, b| (a.range, a.number) == (b.range, b.number)) {
        let path = layout.range(pieces[0].range).log(pieces[0].number);
        let file = match OpenOptions::new().write(true).open(&path) {
            // The chunk's range has since been rewritten, or is already corrupt.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            opened => opened.io_context("cannot open for writing", &path)?,
        };
        back_up_file(&path)?;
        for piece in pieces {
            file.write_all_at(piece.bytes, piece.at).io_context("cannot write", &path)?;
        }
        disk::sync_all(&file, &path)?;
    }
    remove_if_exists(layout, &layout.journal())
}

/// Durably removes a file from the store's directory, if it exists.
fn remove_if_exists(layout: &StoreLayout, path: &Path) -> Result<(), Error> {
    if !disk::exists(path)? {
        return Ok(());
    }
    disk::remove(path)?;
    disk::sync_dir(layout.dir())
}

/// The incremental files that have data in the journal, opened lazily.
struct Increments<'a> {
    layout: &'a StoreLayout,
    manifests: BTreeMap<usize, Manifest>,
    files: BTreeMap<(usize, u64), Increment>,
}

struct Increment {
    file: File,
    path: PathBuf,
    /// File size in bytes, including the journal chunks checked so far.
    end: u64,
}

impl Increments<'_> {
    /// Returns true if the incremental file does not contain the chunk's data. Bytes lost in a crash are
    /// either missing or read as zeros.
    fn is_missing(&mut self, piece: &JournalChunk<'_>) -> Result<bool, Error> {
        let Some(increment) = self.open(piece)? else { return Ok(false) };
        let length = increment.file.metadata().io_context("cannot stat", &increment.path)?.len();
        if piece.at > increment.end {
            let what = format!("the file is truncated; its journal records resume at byte {}", piece.at);
            return Err(Error::damaged(&increment.path, length, what));
        }
        increment.end = increment.end.max(piece.at + piece.bytes.len() as u64);
        let there = length.saturating_sub(piece.at).min(piece.bytes.len() as u64);
        let mut found = vec![0; there as usize];
        increment.file.read_exact_at(&mut found, piece.at).io_context("cannot read", &increment.path)?;
        let wrong = found.iter().zip(piece.bytes).position(|(found, right)| found != right && *found != 0);
        match wrong {
            Some(byte) => {
                let what = "the data does not match the journal (not caused by a crash)";
                Err(Error::damaged(&increment.path, piece.at + byte as u64, what))
            }
            None => Ok(found != piece.bytes),
        }
    }

    fn write(&mut self, piece: &JournalChunk<'_>) -> Result<(), Error> {
        let Some(increment) = self.open(piece)? else { return Ok(()) };
        increment.file.write_all_at(piece.bytes, piece.at).io_context("cannot write", &increment.path)
    }

    /// Opens the incremental file that a chunk belongs to. Returns `None` if the manifest no longer lists the
    /// file because its range was rewritten or resynced.
    fn open(&mut self, piece: &JournalChunk<'_>) -> Result<Option<&mut Increment>, Error> {
        let folder = self.layout.range(piece.range);
        let manifest = match self.manifests.entry(piece.range) {
            Entry::Occupied(read) => read.into_mut(),
            Entry::Vacant(place) => place.insert(Manifest::read_required(&folder)?),
        };
        if !manifest.logs.contains(&piece.number) {
            return Ok(None);
        }
        Ok(Some(match self.files.entry((piece.range, piece.number)) {
            Entry::Occupied(open) => open.into_mut(),
            Entry::Vacant(place) => {
                let path = folder.log(piece.number);
                let opened = OpenOptions::new().read(true).write(true).open(&path);
                let file = opened.io_context("cannot open for writing", &path)?;
                let end = file.metadata().io_context("cannot stat", &path)?.len();
                place.insert(Increment { file, path, end })
            }
        }))
    }
}
