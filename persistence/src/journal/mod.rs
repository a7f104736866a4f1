//! The journal: a single file used to persist data from all ranges when a caller is waiting for durability.
//! See FORMAT.md, "Journal".
//!
//! # Layout
//!
//! - [`format`]: the file format. [`redo`]: replays the journal into the incremental files after a crash.

mod format;
pub(crate) mod redo;

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Arc, Weak};
use std::thread::Builder;

use shared::limits::{JOURNAL_BYTES_MAX, JOURNAL_BYTES_MIN, JOURNAL_GROWTH};

use rustidocs_runtime::fs::{File, FileExt, OpenOptions};

use crate::disk;
use crate::error::{Error, IoContext};
use crate::header::{Header, HeaderKind};
use crate::layout::StoreLayout;
use crate::log::LogFile;
use format::{FIRST_RECORD, JournalChunk, PAGE_BYTES};

/// Initial and maximum size in bytes. The simulation uses a small journal so that it fills up.
const LENGTH_MIN: usize = if cfg!(feature = "sim") { 32 * 1024 } else { JOURNAL_BYTES_MIN };
const LENGTH_MAX: usize = if cfg!(feature = "sim") { 4 * LENGTH_MIN } else { JOURNAL_BYTES_MAX };

/// Number of zero bytes to sync at a time. Working in chunks lets more urgent fsyncs run in
/// between.
const ZEROS_BYTES: usize = 1024 * 1024;

/// Number of zero bytes per write. Linux caches a file in units as large as the writes that created them, and
/// processes a whole unit on every commit.
const ZEROS_WRITE_BYTES: usize = 16 * 1024;

/// The journal of a running store.
#[derive(Debug)]
pub(crate) struct Journal {
    layout: StoreLayout,
    file: File,
    path: PathBuf,
    /// File size in bytes.
    length: u64,
    /// Pass number: how many times the journal has been reset.
    pass: u64,
    /// File position of the next record.
    at: u64,
    /// Incremental files with data that is durable only in the journal. The references are weak because a
    /// file with no other references is already durable, and closing a removed file here would block until
    /// the file system frees its space (0.2 s for 20 MB).
    behind: Vec<Weak<LogFile>>,
    /// Buffer for the next record.
    record: Vec<u8>,
    /// Receives a larger journal that is being prepared in the background to replace this one when it fills
    /// up. If preparation fails, nothing is received and the journal keeps its current size.
    longer: Option<Receiver<Journal>>,
}

impl Journal {
    /// Creates an empty journal.
    pub(crate) fn create(layout: &StoreLayout) -> Result<Journal, Error> {
        Journal::prepare(layout, LENGTH_MIN)?.install()
    }

    /// Creates a journal of this size without installing it.
    fn prepare(layout: &StoreLayout, length: usize) -> Result<Journal, Error> {
        let prepared = Journal::write_new(layout, length);
        if prepared.is_err() {
            // The partial file wastes space. If this fails, recovery removes it.
            let _there = disk::remove(&layout.journal_new());
        }
        prepared
    }

    /// Writes a zero-filled file, so that later writes need no allocation and cost only one disk write.
    fn write_new(layout: &StoreLayout, length: usize) -> Result<Journal, Error> {
        let path = layout.journal_new();
        let mut options = OpenOptions::new();
        let file =
            options.write(true).create(true).truncate(true).open(&path).io_context("cannot create", &path)?;
        let zeros = vec![0; ZEROS_WRITE_BYTES];
        for at in (0..length).step_by(zeros.len()) {
            file.write_all_at(&zeros, at as u64).io_context("cannot write", &path)?;
            if (at + zeros.len()).is_multiple_of(ZEROS_BYTES) || at + zeros.len() >= length {
                disk::sync_all(&file, &path)?;
            }
        }
        let mut journal = Journal {
            layout: layout.clone(),
            file,
            path,
            length: length as u64,
            pass: 0,
            at: FIRST_RECORD,
            behind: Vec::new(),
            record: Vec::new(),
            longer: None,
        };
        journal.write_header()?;
        Ok(journal)
    }

    /// Replaces the current journal with this one.
    fn install(mut self) -> Result<Journal, Error> {
        let path = self.layout.journal();
        disk::rename(&self.path, &path)?;
        disk::sync_dir(self.layout.dir())?;
        self.path = path;
        Ok(self)
    }

    /// Prepares a larger journal on a separate thread, because zero-filling the file on this thread would
    /// stall all waiting callers.
    fn grow(&mut self) {
        let length = (self.length as usize * JOURNAL_GROWTH).min(LENGTH_MAX);
        if self.longer.is_some() || length as u64 <= self.length {
            return;
        }
        let (sender, longer) = sync_channel(1);
        let layout = self.layout.clone();
        let make = move || match Journal::prepare(&layout, length) {
            // The receiver is gone if the store was dropped without being closed.
            Ok(journal) => drop(sender.send(journal)),
            Err(error) => tracing::warn!(%error, "cannot resize the journal"),
        };
        if rustidocs_runtime::SIMULATED {
            make();
        } else if let Err(error) = Builder::new().name("log-journal".into()).spawn(make) {
            tracing::warn!(%error, "cannot start a thread to resize the journal");
        }
        self.longer = Some(longer);
    }

    /// Makes the data written to these incremental files durable. Each file is paired with its range. Does
    /// nothing and returns `false` if the journal is full. Calls `report` after writing the record and before
    /// the fsync.
    pub(crate) fn commit(
        &mut self,
        logs: &[(usize, Arc<LogFile>)],
        report: &mut dyn FnMut(),
    ) -> Result<bool, Error> {
        let stretches: Vec<_> = logs.iter().map(|(range, log)| (*range, log, log.unsynced_range())).collect();
        let pieces = || stretches.iter().filter(|(_, _, stretch)| !stretch.is_empty());
        if pieces().next().is_none() {
            report();
            return Ok(true);
        }
        let bytes =
            pieces().map(|(_, _, stretch)| JournalChunk::encoded_len(stretch.end - stretch.start)).sum();
        let Some(length) = format::record_len(bytes).filter(|length| self.at + length <= self.length) else {
            self.grow();
            return Ok(false);
        };
        self.record.clear();
        format::begin_record(&mut self.record, format::offset_at(self.pass, self.at), bytes);
        for (range, log, stretch) in pieces() {
            let room = JournalChunk::begin(&mut self.record, *range, log.number, stretch);
            log.read(&mut self.record[room..], stretch.start)?;
        }
        format::end_record(&mut self.record, length);
        self.write(self.at)?;
        report();
        disk::sync_data(&self.file, &self.path)?;
        self.at += length;
        if self.at > self.length / 2 {
            self.grow();
        }
        for (_, log, stretch) in pieces() {
            log.mark_durable(stretch.end);
            if !self.behind.iter().any(|behind| behind.as_ptr() == Arc::as_ptr(log)) {
                self.behind.push(Arc::downgrade(log));
            }
        }
        Ok(true)
    }

    /// Returns the incremental files that must be synced before the journal can be reset.
    pub(crate) fn unsynced_incremental_files(&self) -> Vec<Arc<LogFile>> {
        self.behind.iter().filter_map(Weak::upgrade).collect()
    }

    /// Resets the journal, switching to a larger file if one is ready. All of its data must already be
    /// durable in the incremental files.
    pub(crate) fn reset(&mut self) -> Result<(), Error> {
        if let Some(longer) = self.longer.as_ref().and_then(|longer| longer.try_recv().ok()) {
            *self = longer.install()?;
            return Ok(());
        }
        self.behind.clear();
        self.pass += 1;
        self.at = FIRST_RECORD;
        self.write_header()
    }

    /// Removes the journal. All of its data must already be durable in the incremental files.
    pub(crate) fn remove(mut self) -> Result<(), Error> {
        if let Some(longer) = self.longer.take().and_then(|longer| longer.recv().ok()) {
            disk::remove(&longer.path)?;
        }
        disk::remove(&self.path)
    }

    /// Writes the current pass's header to one of the two header positions. The other position retains the
    /// header of the previous pass.
    fn write_header(&mut self) -> Result<(), Error> {
        let start = format::offset_at(self.pass, FIRST_RECORD);
        let header = Header { kind: HeaderKind::Journal, range: 0, number: self.pass, start };
        self.record.clear();
        self.record.extend_from_slice(&header.encode());
        self.record.resize(PAGE_BYTES, 0);
        self.write(format::header_position(self.pass))?;
        disk::sync_data(&self.file, &self.path)
    }

    fn write(&self, at: u64) -> Result<(), Error> {
        self.file.write_all_at(&self.record, at).io_context("cannot write", &self.path)
    }
}

impl Drop for Journal {
    /// Joins the background thread that prepares a larger journal, because another store may open the
    /// directory afterward.
    fn drop(&mut self) {
        let _ended = self.longer.take().map(|longer| longer.recv());
    }
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use rustidocs_runtime::testing::TestDir;

    use super::*;

    #[test]
    fn large_journal_is_reused_when_it_cannot_grow() {
        let folder = TestDir::new("journal");
        let layout = StoreLayout::new(folder.path());
        let mut journal = Journal::prepare(&layout, 9 * 1024 * 1024).unwrap().install().unwrap();
        // Simulate a failure to create a larger journal.
        journal.longer = Some(sync_channel(1).1);
        let log = Arc::new(LogFile::create(&folder.path().join("log.1"), 1).unwrap());
        // The first and last byte of the incremental file that are stored in the on-disk journal, if any.
        let holds = || {
            let bytes = rustidocs_runtime::fs::read(layout.journal()).unwrap();
            let pieces = format::read_chunks(&bytes).unwrap();
            pieces.last().map(|last| (pieces[0].at, last.at + last.bytes.len() as u64))
        };
        let (mut begun, mut passes) = (0, 1);
        for end in (1..30).map(|number| number * 900_000) {
            assert!(log.try_buffer(&vec![passes; 900_000]));
            if !journal.commit(&[(0, Arc::clone(&log))], &mut || ()).unwrap() {
                log.sync().unwrap();
                journal.reset().unwrap();
                (begun, passes) = (end, passes + 1);
            }
            assert_eq!(holds(), (begun < end).then_some((begun, end)));
        }
        assert_eq!(passes, 3);
    }
}
