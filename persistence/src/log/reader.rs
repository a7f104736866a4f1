//! Reads a range's incremental files in order. See FORMAT.md, "Recovery".

use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs::File;
use shared::slot::Slot;

use crate::dependency::Dependency;
use crate::error::{Error, IoContext};
use crate::header::{HEADER_BYTES, Header, HeaderError, HeaderKind, VERSION};
use crate::layout::RangeDir;
use crate::log::tail::Tail;
use crate::manifest::Manifest;
use crate::record::{DEPENDENCY_SLOT, Items, RECORD_HEADER_BYTES, RecordItem};
use crate::record_reader::{NextRecord, RecordReader};

/// An incremental file as found on disk.
#[derive(Debug)]
pub(crate) struct IncrementInfo {
    pub(crate) number: u64,
    pub(crate) path: PathBuf,
    /// Start offset in the log stream.
    pub(crate) start: u64,
    /// File size in bytes.
    pub(crate) length: u64,
    /// Length of the valid part of the file in bytes, including the header. This is 0 if the header itself is
    /// invalid.
    pub(crate) valid: u64,
}

/// The result of scanning a range's incremental files.
#[derive(Debug)]
pub(crate) struct LogScan {
    pub(crate) increments: Vec<IncrementInfo>,
    /// End of the valid log stream.
    pub(crate) end: u64,
}

impl LogScan {
    /// Sets the end of the valid log data to the given offset, which must be the start of a record or the end
    /// of the log.
    pub(crate) fn end_at(&mut self, end: u64) {
        self.end = end;
        for found in &mut self.increments {
            let kept = end.checked_sub(found.start).map_or(0, |bytes| HEADER_BYTES as u64 + bytes);
            found.valid = found.valid.min(kept);
        }
    }
}

/// A log item.
pub(crate) enum LogItem<'a> {
    /// A mutation, with its position in the log stream.
    Effect { slot: Slot, position: u64, bytes: &'a [u8] },
    /// A dependency, with the offset of its record.
    Dependency { record: u64, dependency: Dependency },
}

/// Calls `each` for every item in the range, in order. Does not modify any files.
pub(crate) fn walk(
    folder: &RangeDir,
    manifest: &Manifest,
    mut each: impl FnMut(LogItem<'_>) -> Result<(), String>,
) -> Result<LogScan, Error> {
    let mut increments = find_incremental_files(folder, manifest)?;
    let mut end = manifest.start;
    let mut before: Option<(PathBuf, u64)> = None;
    for index in 0..increments.len() {
        let followed = increments[index + 1..].iter().any(|later| later.length > 0);
        let increment = &mut increments[index];
        increment.start = end;
        // An empty file means the writer never switched to it. If it had held data, the next file's start
        // offset would not match.
        if increment.length > 0 {
            let position = IncrementPosition { folder, before: before.as_ref(), start: end, followed };
            end = walk_file(&position, increment, &mut each)?;
            before = Some((increment.path.clone(), increment.valid));
        }
    }
    if end < manifest.reaches {
        let last = increments.iter().rev().find(|increment| increment.length > 0).or(increments.first());
        let (path, valid) =
            last.map_or_else(|| (folder.manifest(), 0), |last| (last.path.clone(), last.valid));
        let what = format!("the log ends at offset {end}, but was durable up to {}", manifest.reaches);
        return Err(Error::damaged(&path, valid, what));
    }
    Ok(LogScan { increments, end })
}

fn find_incremental_files(folder: &RangeDir, manifest: &Manifest) -> Result<Vec<IncrementInfo>, Error> {
    let found = |number: &u64| {
        let path = folder.log(*number);
        match rustidocs_runtime::fs::metadata(&path) {
            Ok(metadata) => {
                Ok(IncrementInfo { number: *number, path, start: 0, length: metadata.len(), valid: 0 })
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {
                Err(Error::damaged(&path, 0, "the file is listed in the manifest but is missing"))
            }
            Err(error) => Err(error).io_context("cannot stat", &path),
        }
    };
    manifest.logs.iter().map(found).collect()
}

/// The position of an incremental file in the log stream.
struct IncrementPosition<'a> {
    folder: &'a RangeDir,
    /// The nearest preceding non-empty incremental file, and its length.
    before: Option<&'a (PathBuf, u64)>,
    /// Expected start offset.
    start: u64,
    /// True if a later incremental file is non-empty.
    followed: bool,
}

/// Reads one incremental file. Returns the offset at which its valid data ends.
fn walk_file(
    position: &IncrementPosition<'_>,
    increment: &mut IncrementInfo,
    each: &mut impl FnMut(LogItem<'_>) -> Result<(), String>,
) -> Result<u64, Error> {
    let &IncrementPosition { folder, start, .. } = position;
    let path = &increment.path;
    let mut file = File::open(path).io_context("cannot open", path)?;
    let mut raw = Vec::with_capacity(HEADER_BYTES);
    (&mut file).take(HEADER_BYTES as u64).read_to_end(&mut raw).io_context("cannot read", path)?;
    let mut reader = RecordReader::new(file, path, increment.length, start)?;
    match Header::decode(HeaderKind::Log, &raw) {
        Ok(header) => position.check(increment, header)?,
        Err(HeaderError::Version(found)) => {
            return Err(Error::Version { file: path.clone(), found, known: VERSION });
        }
        Err(HeaderError::Unreadable) => {
            let expected = Header::log(folder.range, increment.number, start);
            position.tail(increment, reader.file()).check_torn_header(&expected.encode())?;
            return Ok(start);
        }
    }
    loop {
        match reader.next()? {
            NextRecord::Record { at, offset, payload, .. } => {
                walk_items(folder, path, at, offset, payload, each)?
            }
            NextRecord::End => {
                increment.valid = increment.length;
                return Ok(reader.offset());
            }
            NextRecord::Bad { at, what } => {
                position.tail(increment, reader.file()).check_torn_record(at, what)?;
                increment.valid = at;
                return Ok(reader.offset());
            }
        }
    }
}

impl IncrementPosition<'_> {
    fn tail<'a>(&self, increment: &'a IncrementInfo, file: &'a File) -> Tail<'a> {
        Tail {
            path: &increment.path,
            file,
            length: increment.length,
            start: self.start,
            followed: self.followed,
        }
    }

    fn check(&self, increment: &IncrementInfo, header: Header) -> Result<(), Error> {
        if (header.range, header.number) != (self.folder.range as u16, increment.number) {
            let what = format!("the header belongs to log {} of range {}", header.number, header.range);
            return Err(Error::damaged(&increment.path, 0, what));
        }
        match self.before {
            _ if header.start == self.start => Ok(()),
            Some((path, end)) if header.start > self.start => {
                let what = format!(
                    "the increment ends at offset {}, but {} starts at {}",
                    self.start,
                    increment.path.display(),
                    header.start
                );
                Err(Error::damaged(path, *end, what))
            }
            _ => {
                let what = format!("the header has offset {}, expected {}", header.start, self.start);
                Err(Error::damaged(&increment.path, 0, what))
            }
        }
    }
}

fn walk_items(
    folder: &RangeDir,
    path: &Path,
    at: u64,
    offset: u64,
    payload: &[u8],
    each: &mut impl FnMut(LogItem<'_>) -> Result<(), String>,
) -> Result<(), Error> {
    for item in Items::new(payload) {
        let Ok(RecordItem { slot, at: item_at, bytes }) = item else {
            return Err(Error::damaged(path, at, "the item lengths do not match the record length"));
        };
        let logged = if slot == DEPENDENCY_SLOT {
            let malformed = || Error::damaged(path, at, "a dependency is malformed");
            let dependency = Dependency::decode(bytes).ok_or_else(malformed)?;
            LogItem::Dependency { record: offset - RECORD_HEADER_BYTES as u64, dependency }
        } else {
            let Some(slot) = Slot::new(slot).filter(|slot| slot.range() == folder.range) else {
                let what = format!("slot {slot} is outside this file's slot range");
                return Err(Error::damaged(path, at, what));
            };
            let position = offset + item_at as u64;
            LogItem::Effect { slot, position, bytes }
        };
        each(logged).map_err(|reason| Error::Replay { file: path.to_path_buf(), offset: at, reason })?;
    }
    Ok(())
}
