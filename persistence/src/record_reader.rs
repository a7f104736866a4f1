//! Reads the records of a log or base file in order.

use std::io::{BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs::File;

use crate::error::{Error, IoContext};
use crate::header::HEADER_BYTES;
use crate::record::{RECORD_HEADER_BYTES, RecordHeader, offset_at, record_crc};

/// Read buffer size in bytes.
const READ_BYTES: usize = 256 * 1024;

/// Reads a file's records, starting after the header and stopping at the length that the file had when it was
/// opened.
#[derive(Debug)]
pub(crate) struct RecordReader {
    path: PathBuf,
    input: BufReader<File>,
    /// File position of the next read.
    at: u64,
    /// File size in bytes.
    length: u64,
    /// Offset of the first record.
    start: u64,
    payload: Vec<u8>,
}

/// The result of reading the next record.
#[derive(Debug)]
pub(crate) enum NextRecord<'a> {
    Record {
        /// The record's file position.
        at: u64,
        /// Offset of the first payload byte.
        offset: u64,
        /// The raw record header.
        header: [u8; RECORD_HEADER_BYTES],
        payload: &'a [u8],
    },
    End,
    Bad {
        at: u64,
        what: &'static str,
    },
}

impl RecordReader {
    /// Creates a reader for a file whose header was already read.
    pub(crate) fn new(mut file: File, path: &Path, length: u64, start: u64) -> Result<RecordReader, Error> {
        file.seek(SeekFrom::Start(HEADER_BYTES as u64)).io_context("cannot seek", path)?;
        let input = BufReader::with_capacity(READ_BYTES, file);
        let at = HEADER_BYTES as u64;
        Ok(RecordReader { path: path.to_path_buf(), input, at, length, start, payload: Vec::new() })
    }

    /// Offset of the next byte to read.
    pub(crate) fn offset(&self) -> u64 {
        offset_at(self.at, self.start)
    }

    /// Reads the next record. After [`NextRecord::Bad`] nothing more can be read.
    pub(crate) fn next(&mut self) -> Result<NextRecord<'_>, Error> {
        let (at, offset) = (self.at, self.offset());
        let left = self.length.saturating_sub(at);
        if left == 0 {
            return Ok(NextRecord::End);
        }
        let Some(left) = left.checked_sub(RECORD_HEADER_BYTES as u64) else {
            return Ok(NextRecord::Bad { at, what: "the record's header is truncated" });
        };
        let mut raw = [0; RECORD_HEADER_BYTES];
        self.input.read_exact(&mut raw).io_context("cannot read", &self.path)?;
        let header = RecordHeader::decode(&raw);
        if let Some(what) = header.invalid_reason(offset, left) {
            return Ok(NextRecord::Bad { at, what });
        }
        self.payload.clear();
        let mut payload = (&mut self.input).take(u64::from(header.length));
        let read = payload.read_to_end(&mut self.payload).io_context("cannot read", &self.path)?;
        if read != header.length as usize || record_crc(&raw, &self.payload) != header.crc {
            return Ok(NextRecord::Bad { at, what: "record CRC mismatch" });
        }
        self.at += (RECORD_HEADER_BYTES + read) as u64;
        let offset = offset + RECORD_HEADER_BYTES as u64;
        Ok(NextRecord::Record { at, offset, header: raw, payload: &self.payload })
    }

    /// Seeks to this offset, which must be the start of a record.
    pub(crate) fn skip_to(&mut self, offset: u64) -> Result<(), Error> {
        self.at = HEADER_BYTES as u64 + (offset - self.start);
        self.input.seek(SeekFrom::Start(self.at)).io_context("cannot seek", &self.path)?;
        Ok(())
    }

    /// The file's path.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the underlying file so that the caller can inspect an invalid record.
    pub(crate) fn file(&self) -> &File {
        self.input.get_ref()
    }
}
