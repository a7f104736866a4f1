//! Reads a section of a range's log stream for a replica that already has all earlier records.

use std::io::Read;

use rustidocs_runtime::fs::File;

use crate::error::{Error, IoContext};
use crate::header::{HEADER_BYTES, Header, HeaderKind};
use crate::layout::RangeDir;
use crate::manifest::Manifest;
use crate::record::RECORD_HEADER_BYTES;
use crate::record_reader::{NextRecord, RecordReader};

/// A section of the log stream that starts at a record boundary. It remains readable after a rewrite removes
/// its files.
#[derive(Debug)]
pub struct LogChunk {
    /// Readers for the incremental files, in reverse order: the last element is read first.
    readers: Vec<RecordReader>,
}

impl LogChunk {
    /// Opens the log between `from` and `until`, which must both be record boundaries. Returns `None` if the
    /// incremental files start after `from`, or if no record starts there.
    pub(crate) fn open(
        folder: &RangeDir,
        manifest: &Manifest,
        from: u64,
        until: u64,
    ) -> Result<Option<LogChunk>, Error> {
        if from < manifest.start || manifest.receiving {
            return Ok(None);
        }
        let mut readers = Vec::new();
        for number in manifest.logs.iter().rev() {
            let path = folder.log(*number);
            let mut file = File::open(&path).io_context("cannot open", &path)?;
            let mut raw = Vec::with_capacity(HEADER_BYTES);
            (&mut file).take(HEADER_BYTES as u64).read_to_end(&mut raw).io_context("cannot read", &path)?;
            // An incremental file without a header is still empty.
            let Ok(Header { start, .. }) = Header::decode(HeaderKind::Log, &raw) else { continue };
            if start >= until {
                continue;
            }
            let length = file.metadata().io_context("cannot stat", &path)?.len();
            let length = length.min(HEADER_BYTES as u64 + (until - start));
            let mut reader = RecordReader::new(file, &path, length, start)?;
            if from > start {
                reader.skip_to(from)?;
            }
            readers.push(reader);
            if from >= start {
                return Ok(Some(LogChunk { readers }));
            }
        }
        Ok(None)
    }

    /// Appends the next complete records to `into`, stopping after roughly `bytes` bytes or at the end of the
    /// section. Returns false if there are no more records.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Io`] if a read fails, or [`Error::Damaged`] if the data is not a valid record.
    pub fn read(&mut self, into: &mut Vec<u8>, bytes: usize) -> Result<bool, Error> {
        let before = into.len();
        while into.len() - before < bytes {
            let Some(reader) = self.readers.last_mut() else { break };
            match reader.next()? {
                NextRecord::Record { header, payload, .. } => {
                    into.extend_from_slice(&header);
                    into.extend_from_slice(payload);
                }
                NextRecord::End => {
                    self.readers.pop();
                }
                NextRecord::Bad { at, what } => return Err(Error::damaged(reader.path(), at, what)),
            }
        }
        debug_assert!(into.len() == before || into.len() - before >= RECORD_HEADER_BYTES);
        Ok(into.len() > before)
    }
}
