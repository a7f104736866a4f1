//! Determines whether invalid data at the end of a log is a partial write caused by a crash or actual
//! corruption. See FORMAT.md, "What is a torn tail and what is damage".

use std::path::Path;

use rustidocs_runtime::fs::{File, FileExt};

use crate::error::{Error, IoContext};
use crate::header::HEADER_BYTES;
use crate::record::{RECORD_HEADER_BYTES, RecordHeader, crc_with_length, offset_at};

/// Sector size in bytes. When a disk loses a write, it loses whole sectors at a time.
const SECTOR_BYTES: u64 = 512;

/// Read size when scanning for a valid record.
const SEARCH_BYTES: u64 = 256 * 1024;

/// An incremental file with unexpected contents.
#[derive(Debug)]
pub(crate) struct Tail<'a> {
    pub(crate) path: &'a Path,
    pub(crate) file: &'a File,
    /// File size in bytes.
    pub(crate) length: u64,
    /// Log stream offset of the first byte after the header.
    pub(crate) start: u64,
    /// True if a later incremental file is non-empty.
    pub(crate) followed: bool,
}

impl Tail<'_> {
    /// Returns an error unless the unreadable header could have been caused by a crash. `expected` is the
    /// correct header.
    pub(crate) fn check_torn_header(&self, expected: &[u8; HEADER_BYTES]) -> Result<(), Error> {
        let what = "the header is not readable";
        // The header's last byte immediately precedes the first record.
        self.reject_if_valid_data_follows(0, HEADER_BYTES as u64 - 1, what)?;
        let found = self.read(0, self.length.min(HEADER_BYTES as u64))?;
        if expected.starts_with(&found) || self.has_zero_sector(0, 1)? {
            return Ok(());
        }
        Err(self.unexplained_corruption_error(0, what))
    }

    /// Returns an error unless the invalid record at this position could have been caused by a crash.
    pub(crate) fn check_torn_record(&self, at: u64, what: &str) -> Result<(), Error> {
        self.reject_if_valid_data_follows(at, at, what)?;
        let header_end = self.length.min(at + RECORD_HEADER_BYTES as u64);
        let raw = self.read(at, header_end)?;
        let mut end = header_end;
        if RecordHeader::is_valid_prefix(&raw, offset_at(at, self.start)) {
            let Some(raw) = raw.first_chunk() else { return Ok(()) };
            end = header_end + u64::from(RecordHeader::decode(raw).length);
            if end > self.length {
                return self.reject_corrupt_length(at, raw);
            }
        }
        if self.has_zero_sector(at, end)? { Ok(()) } else { Err(self.unexplained_corruption_error(at, what)) }
    }

    /// Returns an error if the invalid bytes are followed by valid data. They were already durable when that
    /// data was written, so they cannot be the result of an interrupted write.
    fn reject_if_valid_data_follows(&self, at: u64, after: u64, what: &str) -> Result<(), Error> {
        if self.followed {
            return Err(Error::damaged(self.path, at, format!("{what}, but a later log file contains data")));
        }
        let Some(later) = self.find_valid_record(after)? else { return Ok(()) };
        Err(Error::damaged(self.path, at, format!("{what}, but a valid record follows at byte {later}")))
    }

    /// Returns an error if only the record's length is wrong: it claims to extend past the end of the file,
    /// but its CRC matches the bytes present. A crash cannot cause this.
    fn reject_corrupt_length(&self, at: u64, raw: &[u8; RECORD_HEADER_BYTES]) -> Result<(), Error> {
        let payload = self.read(at + RECORD_HEADER_BYTES as u64, self.length)?;
        if crc_with_length(payload.len() as u32, raw, &payload) == RecordHeader::decode(raw).crc {
            return Err(Error::damaged(self.path, at, "incorrect record length"));
        }
        Ok(())
    }

    /// Returns true if any sector in this byte range contains only zeros up to the end of that sector.
    fn has_zero_sector(&self, from: u64, to: u64) -> Result<bool, Error> {
        let mut at = from;
        while at < to {
            let end = self.length.min((at / SECTOR_BYTES + 1) * SECTOR_BYTES);
            if self.read(at, end)?.iter().all(|byte| *byte == 0) {
                return Ok(true);
            }
            at = end;
        }
        Ok(false)
    }

    /// Returns the position of the first valid record after `from`, if any.
    ///
    /// A record's offset must match its file position, so few positions are candidates. Each candidate is
    /// fully validated.
    fn find_valid_record(&self, from: u64) -> Result<Option<u64>, Error> {
        let mut at = from + 1;
        while at + RECORD_HEADER_BYTES as u64 <= self.length {
            let window = self.read(at, self.length.min(at + SEARCH_BYTES))?;
            for (candidate, raw) in (at..).zip(window.windows(RECORD_HEADER_BYTES)) {
                let Some(raw) = raw.first_chunk() else { continue };
                if self.is_valid(candidate, raw)? {
                    return Ok(Some(candidate));
                }
            }
            at += (window.len() - RECORD_HEADER_BYTES + 1) as u64;
        }
        Ok(None)
    }

    fn is_valid(&self, at: u64, raw: &[u8; RECORD_HEADER_BYTES]) -> Result<bool, Error> {
        let (header, behind) = (RecordHeader::decode(raw), at + RECORD_HEADER_BYTES as u64);
        if header.invalid_reason(offset_at(at, self.start), self.length - behind).is_some() {
            return Ok(false);
        }
        let payload = self.read(behind, behind + u64::from(header.length))?;
        Ok(crc_with_length(header.length, raw, &payload) == header.crc)
    }

    /// Reads bytes `from..to`.
    fn read(&self, from: u64, to: u64) -> Result<Vec<u8>, Error> {
        let mut bytes = vec![0; (to - from) as usize];
        self.file.read_exact_at(&mut bytes, from).io_context("cannot read", self.path)?;
        Ok(bytes)
    }

    fn unexplained_corruption_error(&self, at: u64, what: &str) -> Error {
        Error::damaged(self.path, at, format!("{what} (not caused by a crash)"))
    }
}
