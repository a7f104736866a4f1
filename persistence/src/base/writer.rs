//! Writes a base file, one slot at a time.

use std::io::Write;
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs::{File, OpenOptions};
use shared::limits::{RECORD_BYTES_TARGET, SLOTS_PER_RANGE};
use shared::slot::Slot;

use crate::disk;
use crate::error::{Error, IoContext};
use crate::header::{HEADER_BYTES, Header, HeaderKind};
use crate::record::{CUTS_SLOT, seal};
use crate::record_buffer::RecordBuffer;

/// A base file that is being written. Dropping it before [`BaseWriter::finish`] removes the file.
#[derive(Debug)]
pub(crate) struct BaseWriter {
    file: File,
    path: PathBuf,
    first_slot: u16,
    records: RecordBuffer,
    taken: Vec<u8>,
    /// The log offset at which each slot was dumped.
    cuts: Vec<Option<u64>>,
    failed: bool,
    entries: u64,
    finished: bool,
}

/// A fully written base file. Its data is durable, but its directory entry has not been synced yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FinishedBase {
    /// File size in bytes.
    pub(crate) length: u64,
    pub(crate) entries: u64,
}

impl BaseWriter {
    pub(crate) fn create(path: &Path, range: usize, number: u64) -> Result<BaseWriter, Error> {
        let file =
            OpenOptions::new().write(true).create_new(true).open(path).io_context("cannot create", path)?;
        let mut writer = BaseWriter {
            file,
            path: path.to_path_buf(),
            first_slot: (range * SLOTS_PER_RANGE) as u16,
            records: RecordBuffer::new(0),
            taken: Vec::new(),
            cuts: vec![None; SLOTS_PER_RANGE],
            failed: false,
            entries: 0,
            finished: false,
        };
        let header = Header { kind: HeaderKind::Base, range: range as u16, number, start: 0 };
        writer.file.write_all(&header.encode()).io_context("cannot write", path)?;
        Ok(writer)
    }

    /// Begins writing a slot that was dumped at log stream offset `cut`, and returns a sink for the slot's
    /// entries.
    pub(crate) fn begin_slot(&mut self, slot: Slot, cut: u64) -> SlotEntries<'_> {
        self.cuts[slot.index() - usize::from(self.first_slot)] = Some(cut);
        SlotEntries { slot, base: self }
    }

    /// Returns a sink for adding more entries to the current slot.
    pub(crate) fn continue_slot(&mut self, slot: Slot) -> SlotEntries<'_> {
        SlotEntries { slot, base: self }
    }

    /// Finishes writing a slot, and flushes the buffer if enough data has accumulated. The slot must already
    /// have been dumped.
    pub(crate) fn end_slot(&mut self, slot: Slot) -> Result<(), Error> {
        if self.cuts[slot.index() - usize::from(self.first_slot)].is_none() || self.failed {
            return Err(Error::SlotNotDumped { slot: slot.number() });
        }
        if self.records.len() >= RECORD_BYTES_TARGET { self.flush() } else { Ok(()) }
    }

    /// Writes the table of cutoffs and waits until all data is durable.
    pub(crate) fn finish(&mut self) -> Result<FinishedBase, Error> {
        let mut table = Vec::with_capacity(SLOTS_PER_RANGE * 8);
        for (slot, cut) in (self.first_slot..).zip(&self.cuts) {
            let cut = cut.ok_or(Error::SlotNotDumped { slot })?;
            table.extend_from_slice(&cut.to_le_bytes());
        }
        self.push(CUTS_SLOT, |bytes| bytes.extend_from_slice(&table));
        self.flush()?;
        disk::sync_all(&self.file, &self.path)?;
        Ok(FinishedBase { length: HEADER_BYTES as u64 + self.records.end(), entries: self.entries })
    }

    /// Returns the highest cutoff offset among the slots dumped so far.
    pub(crate) fn highest_cutoff(&self) -> u64 {
        self.cuts.iter().flatten().copied().max().unwrap_or_default()
    }

    /// Prevents the file from being removed on drop. Called once a manifest references the file.
    pub(crate) fn keep(&mut self) {
        self.finished = true;
    }

    fn push(&mut self, slot: u16, encode: impl FnOnce(&mut Vec<u8>)) {
        self.failed |= self.records.push(slot, encode).is_err();
    }

    fn flush(&mut self) -> Result<(), Error> {
        self.records.take(&mut self.taken);
        seal(&mut self.taken);
        self.file.write_all(&self.taken).io_context("cannot write", &self.path)
    }
}

impl Drop for BaseWriter {
    fn drop(&mut self) {
        if !self.finished
            && let Err(error) = disk::remove(&self.path)
        {
            tracing::warn!(%error, "recovery will remove the unfinished base file");
        }
    }
}

/// Buffers one slot's entries in memory.
#[derive(Debug)]
pub struct SlotEntries<'a> {
    slot: Slot,
    base: &'a mut BaseWriter,
}

impl SlotEntries<'_> {
    /// Adds an entry. `encode` appends its bytes to the buffer.
    pub fn push(&mut self, encode: impl FnOnce(&mut Vec<u8>)) {
        self.base.push(self.slot.number(), encode);
        self.base.entries += 1;
    }

    /// Marks the slot as incomplete, so that the base file is discarded.
    pub fn fail(&mut self) {
        self.base.failed = true;
    }

    /// Writes the buffer if it is large enough. Blocks on disk I/O, so the slot should no longer be locked.
    pub fn flush_if_full(&mut self) {
        if self.base.records.len() >= RECORD_BYTES_TARGET
            && let Err(error) = self.base.flush()
        {
            tracing::warn!(%error, "cannot write a base file");
            self.fail();
        }
    }
}
