//! The journal: one file that makes bytes of all ranges durable when somebody waits for them. FORMAT.md,
//! "Journal".
//!
//! # Layout
//!
//! - [`format`]: bytes of the file. [`redo`]: writes into the increments what a crash left in the journal
//!   only.

mod format;
pub(crate) mod redo;

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Arc, Weak};
use std::thread::Builder;

use shared::limits::{JOURNAL_BYTES_MAX, JOURNAL_BYTES_MIN, JOURNAL_GROWTH};

use rustidocs_runtime::fs::{File, FileExt, OpenOptions};

use crate::disk;
use crate::error::{Doing, Error};
use crate::header::{Header, Kind};
use crate::layout::Layout;
use crate::log::LogFile;
use format::{FIRST_RECORD, PAGE_BYTES, Piece};

/// Initial and maximum length, bytes. The simulation uses a short journal, so that it fills up.
const LENGTH_MIN: usize = if cfg!(feature = "sim") { 32 * 1024 } else { JOURNAL_BYTES_MIN };
const LENGTH_MAX: usize = if cfg!(feature = "sim") { 4 * LENGTH_MIN } else { JOURNAL_BYTES_MAX };

/// Number of zeros written and made durable at once, bytes. Fsyncs that others wait for can run in between.
const ZEROS_BYTES: usize = 1024 * 1024;

/// The journal of a running store.
#[derive(Debug)]
pub(crate) struct Journal {
    layout: Layout,
    file: File,
    path: PathBuf,
    /// Length of the file, bytes.
    length: u64,
    /// Number of the pass: how often the journal was begun anew.
    pass: u64,
    /// Byte of the file at which the next record begins.
    at: u64,
    /// Increments with bytes that are durable only in the journal. The references are weak. If nobody else
    /// holds an increment, it is durable itself. To close a removed file here would mean waiting until the
    /// file system has freed its space (0.2 s for 20 MB).
    behind: Vec<Weak<LogFile>>,
    /// Buffer for the next record.
    record: Vec<u8>,
    /// A longer journal that a thread is making, to replace this one when it is full. If the thread fails,
    /// nothing arrives, and the length stays.
    longer: Option<Receiver<Journal>>,
}

impl Journal {
    /// Makes the journal, empty.
    pub(crate) fn create(layout: &Layout) -> Result<Journal, Error> {
        Journal::prepare(layout, LENGTH_MIN)?.put_in_place()
    }

    /// Makes a journal of this length that does not count yet.
    fn prepare(layout: &Layout, length: usize) -> Result<Journal, Error> {
        let prepared = Journal::write_new(layout, length);
        if prepared.is_err() {
            // The rest of it takes up space. If this fails, recovery removes the file.
            let _there = disk::remove(&layout.journal_new());
        }
        prepared
    }

    /// Writes a file of zeros. Later writes then need no new space, and so cost only one write to the disk.
    fn write_new(layout: &Layout, length: usize) -> Result<Journal, Error> {
        let path = layout.journal_new();
        let mut options = OpenOptions::new();
        let file =
            options.write(true).create(true).truncate(true).open(&path).doing("cannot create", &path)?;
        let zeros = vec![0; length.min(ZEROS_BYTES)];
        for at in (0..length).step_by(zeros.len()) {
            file.write_all_at(&zeros, at as u64).doing("cannot write", &path)?;
            disk::sync_all(&file, &path)?;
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

    /// Puts this journal in the place of the one that counted.
    fn put_in_place(mut self) -> Result<Journal, Error> {
        let path = self.layout.journal();
        disk::rename(&self.path, &path)?;
        disk::sync_dir(self.layout.dir())?;
        self.path = path;
        Ok(self)
    }

    /// Makes a longer journal on a thread of its own. Writing so many zeros here would keep all waiting
    /// callers waiting.
    fn grow(&mut self) {
        let length = (self.length as usize * JOURNAL_GROWTH).min(LENGTH_MAX);
        if self.longer.is_some() || length as u64 <= self.length {
            return;
        }
        let (sender, longer) = sync_channel(1);
        let layout = self.layout.clone();
        let make = move || match Journal::prepare(&layout, length) {
            // Nobody receives it if the store was dropped without being closed.
            Ok(journal) => drop(sender.send(journal)),
            Err(error) => tracing::warn!(%error, "the journal stays as long as it is"),
        };
        if rustidocs_runtime::SIMULATED {
            make();
        } else if let Err(error) = Builder::new().name("log-journal".into()).spawn(make) {
            tracing::warn!(%error, "no thread: the journal stays as long as it is");
        }
        self.longer = Some(longer);
    }

    /// Makes the written bytes of these increments durable. Each increment is given with its range. Returns
    /// `false` if the journal is full; then nothing was done. Calls `tell` when the record is written, before
    /// the fsync.
    pub(crate) fn commit(
        &mut self,
        logs: &[(usize, Arc<LogFile>)],
        tell: &mut dyn FnMut(),
    ) -> Result<bool, Error> {
        let stretches: Vec<_> = logs.iter().map(|(range, log)| (*range, log, log.not_durable())).collect();
        let pieces = || stretches.iter().filter(|(_, _, stretch)| !stretch.is_empty());
        if pieces().next().is_none() {
            tell();
            return Ok(true);
        }
        let bytes = pieces().map(|(_, _, stretch)| Piece::encoded_len(stretch.end - stretch.start)).sum();
        let Some(length) = format::record_len(bytes).filter(|length| self.at + length <= self.length) else {
            self.grow();
            return Ok(false);
        };
        self.record.clear();
        format::begin_record(&mut self.record, format::offset_at(self.pass, self.at), bytes);
        for (range, log, stretch) in pieces() {
            let room = Piece::begin(&mut self.record, *range, log.number, stretch);
            log.read(&mut self.record[room..], stretch.start)?;
        }
        format::end_record(&mut self.record, length);
        self.write(self.at)?;
        tell();
        self.sync()?;
        self.at += length;
        if self.at > self.length / 2 {
            self.grow();
        }
        for (_, log, stretch) in pieces() {
            log.durable_up_to(stretch.end);
            if !self.behind.iter().any(|behind| behind.as_ptr() == Arc::as_ptr(log)) {
                self.behind.push(Arc::downgrade(log));
            }
        }
        Ok(true)
    }

    /// Increments that must be durable themselves before the journal can begin anew.
    pub(crate) fn behind(&self) -> Vec<Arc<LogFile>> {
        self.behind.iter().filter_map(Weak::upgrade).collect()
    }

    /// Begins the journal anew, in a longer file if one is ready. Everything that it held must be durable in
    /// the increments.
    pub(crate) fn begin_anew(&mut self) -> Result<(), Error> {
        if let Some(longer) = self.longer.as_ref().and_then(|longer| longer.try_recv().ok()) {
            *self = longer.put_in_place()?;
            return Ok(());
        }
        self.behind.clear();
        self.pass += 1;
        self.at = FIRST_RECORD;
        self.write_header()
    }

    /// Removes the journal. Everything that it held must be durable in the increments.
    pub(crate) fn remove(mut self) -> Result<(), Error> {
        if let Some(longer) = self.longer.take().and_then(|longer| longer.recv().ok()) {
            disk::remove(&longer.path)?;
        }
        disk::remove(&self.path)
    }

    /// Writes the header of this pass. The file has two places for headers; the other one keeps that of the
    /// pass before.
    fn write_header(&mut self) -> Result<(), Error> {
        let start = format::offset_at(self.pass, FIRST_RECORD);
        let header = Header { kind: Kind::Journal, range: 0, number: self.pass, start };
        self.record.clear();
        self.record.extend_from_slice(&header.encode());
        self.record.resize(PAGE_BYTES, 0);
        self.write(format::header_at(self.pass))?;
        self.sync()
    }

    fn write(&self, at: u64) -> Result<(), Error> {
        self.file.write_all_at(&self.record, at).doing("cannot write", &self.path)
    }

    fn sync(&self) -> Result<(), Error> {
        #[cfg(feature = "sim")]
        if rustidocs_runtime::sim::strikes("skipped-fsync") {
            return Ok(());
        }
        disk::sync_data(&self.file, &self.path)
    }
}

impl Drop for Journal {
    /// Waits for the thread that makes a longer journal: another store may use the folder afterwards.
    fn drop(&mut self) {
        let _ended = self.longer.take().map(|longer| longer.recv());
    }
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use rustidocs_runtime::testing::TempFolder;

    use super::*;

    #[test]
    fn one_that_is_longer_than_the_stride_of_its_offsets_begins_anew_in_place() {
        let folder = TempFolder::new("journal");
        let layout = Layout::new(folder.path());
        let mut journal = Journal::prepare(&layout, 9 * 1024 * 1024).unwrap().put_in_place().unwrap();
        // As if no longer journal could be made.
        journal.longer = Some(sync_channel(1).1);
        let log = Arc::new(LogFile::create(&folder.path().join("log.1"), 1).unwrap());
        // The first and the last byte of the increment that the journal on disk holds, if any.
        let holds = || {
            let bytes = rustidocs_runtime::fs::read(layout.journal()).unwrap();
            let pieces = format::pieces(&bytes).unwrap();
            pieces.last().map(|last| (pieces[0].at, last.at + last.bytes.len() as u64))
        };
        let (mut begun, mut passes) = (0, 1);
        for end in (1..30).map(|number| number * 900_000) {
            assert!(log.keep(&vec![passes; 900_000]));
            if !journal.commit(&[(0, Arc::clone(&log))], &mut || ()).unwrap() {
                log.sync().unwrap();
                journal.begin_anew().unwrap();
                (begun, passes) = (end, passes + 1);
            }
            assert_eq!(holds(), (begun < end).then_some((begun, end)));
        }
        assert_eq!(passes, 3);
    }
}
