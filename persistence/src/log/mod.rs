//! Per-range logs.
//!
//! # Layout
//!
//! - [`pending`]: mutations queued for the writer.
//! - [`writer`]: writes the pending mutations of all ranges.
//! - [`reader`]: reads incremental files in order. [`tail`]: distinguishes a torn write from corruption.
//! - [`rewrite`]: compacts a log into a base file. [`piece`]: reads a section of the log for a replica.
//!   [`backlog`]: merges the sections from all ranges.

pub(crate) mod backlog;
pub(crate) mod pending;
pub(crate) mod piece;
pub(crate) mod reader;
pub(crate) mod rewrite;
mod tail;
pub(crate) mod writer;

use std::io::{ErrorKind, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::fs::{self, File, FileExt, OpenOptions};
use shared::limits::{JOURNAL_RECORD_BYTES_MAX, WRITEBACK_BYTES};

use crate::disk;
use crate::error::{Error, IoContext};

/// An incremental file that is open for appending.
#[derive(Debug)]
pub(crate) struct LogFile {
    pub(crate) file: File,
    pub(crate) path: PathBuf,
    /// The sequence number in the file name.
    pub(crate) number: u64,
    /// Trailing bytes that are in the journal but not yet in the file.
    tail: Mutex<Vec<u8>>,
    /// Bytes written, including the tail.
    written: AtomicU64,
    /// Bytes of reserved disk space.
    reserved: AtomicU64,
    /// Bytes for which OS writeback has started or finished.
    begun: AtomicU64,
    /// Bytes that are durable, in the file or in the journal.
    durable: AtomicU64,
}

impl LogFile {
    /// Creates an empty incremental file. Its directory entry is not durable yet.
    pub(crate) fn create(path: &Path, number: u64) -> Result<LogFile, Error> {
        let file = OpenOptions::new().read(true).append(true).create_new(true).open(path);
        Ok(LogFile::new(file.io_context("cannot create", path)?, path, number, 0))
    }

    /// Opens an existing incremental file with the given length. The file must be synced before anything is
    /// appended.
    pub(crate) fn open(path: &Path, number: u64, length: u64) -> Result<LogFile, Error> {
        let file = OpenOptions::new().read(true).append(true).open(path);
        Ok(LogFile::new(file.io_context("cannot open for writing", path)?, path, number, length))
    }

    fn new(file: File, path: &Path, number: u64, length: u64) -> LogFile {
        let [written, reserved, begun, durable] = [length; 4].map(AtomicU64::new);
        let tail = Mutex::default();
        LogFile { file, path: path.to_path_buf(), number, tail, written, reserved, begun, durable }
    }

    /// Appends bytes to the file.
    pub(crate) fn write(&self, bytes: &[u8]) -> Result<(), Error> {
        let mut tail = self.tail.lock();
        self.write_tail(&mut tail)?;
        (&self.file).write_all(bytes).io_context("cannot write", &self.path)?;
        self.written.fetch_add(bytes.len() as u64, Ordering::Release);
        Ok(())
    }

    /// Appends bytes that are stored only in the journal until [`LogFile::flush`] writes them to the file.
    /// Does nothing and returns `false` if too many bytes would be buffered or the disk is full. A full disk
    /// must be detected at this point, before the bytes become durable.
    pub(crate) fn try_buffer(&self, bytes: &[u8]) -> bool {
        if bytes.len() as u64 > JOURNAL_RECORD_BYTES_MAX {
            return false;
        }
        let mut tail = self.tail.lock();
        let [written, reserved] = [&self.written, &self.reserved].map(|bytes| bytes.load(Ordering::Relaxed));
        let end = written + bytes.len() as u64;
        if end > reserved {
            let until = end + WRITEBACK_BYTES;
            if fs::reserve(&self.file, written.max(reserved)..until).is_err() {
                return false;
            }
            self.reserved.store(until, Ordering::Relaxed);
        }
        tail.extend_from_slice(bytes);
        self.written.store(end, Ordering::Release);
        true
    }

    /// Writes the tail to the file.
    pub(crate) fn flush(&self) -> Result<(), Error> {
        self.write_tail(&mut self.tail.lock())
    }

    fn write_tail(&self, tail: &mut Vec<u8>) -> Result<(), Error> {
        while !tail.is_empty() {
            let written = match (&self.file).write(tail) {
                Ok(0) => Err(ErrorKind::WriteZero.into()),
                Err(error) if error.kind() == ErrorKind::Interrupted => Ok(0),
                written => written,
            };
            // Drop each written part immediately, so that it is not rewritten after an error.
            drop(tail.drain(..written.io_context("cannot write", &self.path)?));
        }
        tail.shrink_to(2 * WRITEBACK_BYTES as usize);
        Ok(())
    }

    /// Reads previously written data, starting at file position `at`.
    pub(crate) fn read(&self, into: &mut [u8], at: u64) -> Result<(), Error> {
        let tail = self.tail.lock();
        let length = self.written.load(Ordering::Acquire) - tail.len() as u64;
        let (file, rest) = into.split_at_mut(length.saturating_sub(at).min(into.len() as u64) as usize);
        self.file.read_exact_at(file, at).io_context("cannot read", &self.path)?;
        if let Some(begin) = (at + file.len() as u64).checked_sub(length) {
            rest.copy_from_slice(&tail[begin as usize..][..rest.len()]);
        }
        Ok(())
    }

    /// Returns true if there is so much unsynced data that an fsync would be slow.
    pub(crate) fn has_sync_backlog(&self) -> bool {
        self.written.load(Ordering::Relaxed) >= self.begun.load(Ordering::Relaxed) + WRITEBACK_BYTES
    }

    /// Starts OS writeback if a lot of data is pending, so that a later fsync has less work to do.
    pub(crate) fn begin_writeback(&self) -> Result<(), Error> {
        if self.has_sync_backlog() {
            let (begun, written) = (self.begun.load(Ordering::Relaxed), self.written.load(Ordering::Acquire));
            self.flush()?;
            // This is only a hint: the fsync does the rest.
            let _hinted = fs::begin_writeback(&self.file, begun..written);
            self.begun.store(written, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Returns the byte range that has been written but is not yet durable.
    pub(crate) fn unsynced_range(&self) -> Range<u64> {
        self.durable.load(Ordering::Acquire)..self.written.load(Ordering::Acquire)
    }

    /// Marks the file as durable up to the given length in bytes.
    pub(crate) fn mark_durable(&self, bytes: u64) {
        self.durable.fetch_max(bytes, Ordering::AcqRel);
    }

    /// Makes all written bytes durable in the file itself.
    pub(crate) fn sync(&self) -> Result<(), Error> {
        let written = self.written.load(Ordering::Acquire);
        self.flush()?;
        disk::sync_data(&self.file, &self.path)?;
        self.begun.fetch_max(written, Ordering::Relaxed);
        self.mark_durable(written);
        Ok(())
    }
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use std::io::Read;
    use std::os::fd::OwnedFd;
    use std::os::unix::net::UnixStream;

    use super::*;

    #[test]
    fn partial_write_is_not_repeated_after_error() {
        // A socket with no reader accepts only so many bytes, like a disk filling up.
        let (full, mut reader) = UnixStream::pair().unwrap();
        full.set_nonblocking(true).unwrap();
        let log = LogFile::new(OwnedFd::from(full).into(), Path::new("log.1"), 1, 0);
        assert!(!log.try_buffer(b"there is no room to set aside"));
        let bytes: Vec<u8> = (0..1_000_000_u32).flat_map(u32::to_le_bytes).collect();
        log.tail.lock().extend_from_slice(&bytes);
        let mut read = Vec::new();
        while let Err(error) = log.flush() {
            assert!(matches!(error, Error::Io { .. }), "{error}");
            let mut some = vec![0; 100_000];
            let count = reader.read(&mut some).unwrap();
            read.extend_from_slice(&some[..count]);
        }
        drop(log);
        reader.read_to_end(&mut read).unwrap();
        assert!(read == bytes);
    }
}
