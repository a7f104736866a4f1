//! Reads the increments of a range in order. FORMAT.md, "Recovery".

use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs::File;
use shared::slot::Slot;

use crate::dependency::Dependency;
use crate::error::{Doing, Error};
use crate::header::{BadHeader, HEADER_BYTES, Header, Kind, VERSION};
use crate::layout::RangeFolder;
use crate::log::tail::Tail;
use crate::manifest::Manifest;
use crate::record::{DEPENDENCY_SLOT, Item, Items, RECORD_HEADER_BYTES};
use crate::record_reader::{Next, RecordReader};

/// An increment as found on the disk.
#[derive(Debug)]
pub(crate) struct Found {
    pub(crate) number: u64,
    pub(crate) path: PathBuf,
    /// Offset in the log stream at which it starts.
    pub(crate) start: u64,
    /// Length of the file, bytes.
    pub(crate) length: u64,
    /// Length of the valid part, bytes, including the header. 0: even the header is not valid.
    pub(crate) valid: u64,
}

/// All increments of a range, after reading them.
#[derive(Debug)]
pub(crate) struct Walked {
    pub(crate) increments: Vec<Found>,
    /// End of the valid log stream.
    pub(crate) end: u64,
}

impl Walked {
    /// Makes the valid part end at this offset, at which a record begins or the log ends.
    pub(crate) fn end_at(&mut self, end: u64) {
        self.end = end;
        for found in &mut self.increments {
            let kept = end.checked_sub(found.start).map_or(0, |bytes| HEADER_BYTES as u64 + bytes);
            found.valid = found.valid.min(kept);
        }
    }
}

/// An item of a log.
pub(crate) enum Logged<'a> {
    /// An effect, with its position in the log stream.
    Effect { slot: Slot, position: u64, bytes: &'a [u8] },
    /// A dependency, with the offset of its record.
    Dependency { record: u64, dependency: Dependency },
}

/// Hands every item of the range to `each`, in order. Changes nothing on the disk.
pub(crate) fn walk(
    folder: &RangeFolder,
    manifest: &Manifest,
    mut each: impl FnMut(Logged<'_>) -> Result<(), String>,
) -> Result<Walked, Error> {
    let mut increments = find(folder, manifest)?;
    let mut end = manifest.start;
    let mut before: Option<(PathBuf, u64)> = None;
    for index in 0..increments.len() {
        let followed = increments[index + 1..].iter().any(|later| later.length > 0);
        let increment = &mut increments[index];
        increment.start = end;
        // An empty file: the writer never switched to it. If it had held something, the start of the next one
        // would not fit.
        if increment.length > 0 {
            let position = IncrementPosition { folder, before: before.as_ref(), start: end, followed };
            end = walk_one(&position, increment, &mut each)?;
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
    Ok(Walked { increments, end })
}

fn find(folder: &RangeFolder, manifest: &Manifest) -> Result<Vec<Found>, Error> {
    let found = |number: &u64| {
        let path = folder.log(*number);
        match rustidocs_runtime::fs::metadata(&path) {
            Ok(metadata) => Ok(Found { number: *number, path, start: 0, length: metadata.len(), valid: 0 }),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                Err(Error::damaged(&path, 0, "the file is missing, but the manifest names it"))
            }
            Err(error) => Err(error).doing("cannot look at", &path),
        }
    };
    manifest.logs.iter().map(found).collect()
}

/// The position of an increment in the log stream.
struct IncrementPosition<'a> {
    folder: &'a RangeFolder,
    /// The last increment before it that holds something, with its length.
    before: Option<&'a (PathBuf, u64)>,
    /// Offset at which it must start.
    start: u64,
    /// True if a later increment holds something.
    followed: bool,
}

/// Reads one increment. Returns the offset at which its valid part ends.
fn walk_one(
    position: &IncrementPosition<'_>,
    increment: &mut Found,
    each: &mut impl FnMut(Logged<'_>) -> Result<(), String>,
) -> Result<u64, Error> {
    let &IncrementPosition { folder, start, .. } = position;
    let path = &increment.path;
    let mut file = File::open(path).doing("cannot open", path)?;
    let mut raw = Vec::with_capacity(HEADER_BYTES);
    (&mut file).take(HEADER_BYTES as u64).read_to_end(&mut raw).doing("cannot read", path)?;
    let mut reader = RecordReader::new(file, path, increment.length, start)?;
    match Header::decode(Kind::Log, &raw) {
        Ok(header) => position.check(increment, header)?,
        Err(BadHeader::Version(found)) => {
            return Err(Error::Version { file: path.clone(), found, known: VERSION });
        }
        Err(BadHeader::Unreadable) => {
            position
                .tail(increment, reader.file())
                .judge_header(&position.header(increment).encode(), "the header is not readable")?;
            return Ok(start);
        }
    }
    loop {
        match reader.next()? {
            Next::Record { at, offset, payload, .. } => walk_items(folder, path, at, offset, payload, each)?,
            Next::End => {
                increment.valid = increment.length;
                return Ok(reader.offset());
            }
            Next::Bad { at, what } => {
                position.tail(increment, reader.file()).judge_record(at, what)?;
                increment.valid = at;
                return Ok(reader.offset());
            }
        }
    }
}

impl IncrementPosition<'_> {
    /// The header that the increment must have.
    fn header(&self, increment: &Found) -> Header {
        Header {
            kind: Kind::Log,
            range: self.folder.range as u16,
            number: increment.number,
            start: self.start,
        }
    }

    fn tail<'a>(&self, increment: &'a Found, file: &'a File) -> Tail<'a> {
        Tail {
            path: &increment.path,
            file,
            length: increment.length,
            start: self.start,
            followed: self.followed,
        }
    }

    fn check(&self, increment: &Found, header: Header) -> Result<(), Error> {
        let expected = self.header(increment);
        if (header.range, header.number) != (expected.range, expected.number) {
            let what = format!("the header is that of log {} of range {}", header.number, header.range);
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
                let what = format!("the header says offset {}, but it must be {}", header.start, self.start);
                Err(Error::damaged(&increment.path, 0, what))
            }
        }
    }
}

fn walk_items(
    folder: &RangeFolder,
    path: &Path,
    at: u64,
    offset: u64,
    payload: &[u8],
    each: &mut impl FnMut(Logged<'_>) -> Result<(), String>,
) -> Result<(), Error> {
    for item in Items::new(payload) {
        let Ok(Item { slot, at: item_at, bytes }) = item else {
            return Err(Error::damaged(path, at, "the items do not fill the record"));
        };
        let logged = if slot == DEPENDENCY_SLOT {
            let malformed = || Error::damaged(path, at, "a dependency is malformed");
            let dependency = Dependency::decode(bytes).ok_or_else(malformed)?;
            Logged::Dependency { record: offset - RECORD_HEADER_BYTES as u64, dependency }
        } else {
            let Some(slot) = Slot::new(slot).filter(|slot| slot.range() == folder.range) else {
                return Err(Error::damaged(path, at, format!("slot {slot} does not belong to the range")));
            };
            let position = offset + item_at as u64;
            Logged::Effect { slot, position, bytes }
        };
        each(logged).map_err(|reason| Error::Replay { file: path.to_path_buf(), offset: at, reason })?;
    }
    Ok(())
}
