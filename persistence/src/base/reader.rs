//! Loads a base file. Base files are never truncated during recovery: any difference from what was written is
//! treated as corruption.

use std::io::{ErrorKind, Read};
use std::path::Path;

use rustidocs_runtime::fs::File;
use shared::limits::SLOTS_PER_RANGE;
use shared::slot::Slot;

use crate::error::{Error, IoContext};
use crate::header::{HEADER_BYTES, Header, HeaderError, HeaderKind, VERSION};
use crate::layout::RangeDir;
use crate::record::{CUTS_SLOT, Items};
use crate::record_reader::{NextRecord, RecordReader};

/// The cutoff of each slot in a range, which is the log offset at which the slot was dumped.
#[derive(Debug)]
pub(crate) struct CutOffsets(Vec<u64>);

impl CutOffsets {
    /// Returns the cutoffs for a range that has no base file, so that the entire log is replayed.
    pub(crate) fn none() -> CutOffsets {
        CutOffsets(vec![0; SLOTS_PER_RANGE])
    }

    /// Returns true if the base file already includes the slot's mutation at this log position.
    #[inline]
    pub(crate) fn covers(&self, slot: Slot, position: u64) -> bool {
        position < self.0[slot.index() % SLOTS_PER_RANGE]
    }

    pub(crate) fn highest(&self) -> u64 {
        self.0.iter().copied().max().unwrap_or_default()
    }
}

/// Calls `each` for every entry in the base file with the given number and size in bytes, and returns the
/// cutoff offsets.
pub(crate) fn restore(
    folder: &RangeDir,
    number: u64,
    length: u64,
    mut each: impl FnMut(Slot, &[u8]) -> Result<(), String>,
) -> Result<CutOffsets, Error> {
    let path = folder.base(number);
    let mut reader = open(folder, &path, number, length)?;
    let mut table: Option<CutOffsets> = None;
    loop {
        let (at, payload) = match reader.next()? {
            NextRecord::Record { at, payload, .. } => (at, payload),
            NextRecord::Bad { at, what } => return Err(Error::damaged(&path, at, what)),
            NextRecord::End => {
                return table.ok_or_else(|| Error::damaged(&path, length, "the cut table is missing"));
            }
        };
        for item in Items::new(payload) {
            let Ok(item) = item else {
                return Err(Error::damaged(&path, at, "the item lengths do not match the record length"));
            };
            if table.is_some() {
                return Err(Error::damaged(&path, at, "unexpected data after the cut table"));
            }
            if item.slot == CUTS_SLOT {
                let cuts = decode_cutoffs(item.bytes).filter(|cuts| cuts.len() == SLOTS_PER_RANGE);
                let cuts = cuts.ok_or_else(|| Error::damaged(&path, at, "the cut table is incomplete"))?;
                table = Some(CutOffsets(cuts));
                continue;
            }
            let slot = Slot::new(item.slot).filter(|slot| slot.range() == folder.range).ok_or_else(|| {
                Error::damaged(&path, at, format!("slot {} is outside this file's slot range", item.slot))
            })?;
            each(slot, item.bytes).map_err(|reason| Error::Replay {
                file: path.clone(),
                offset: at,
                reason,
            })?;
        }
    }
}

fn open(folder: &RangeDir, path: &Path, number: u64, length: u64) -> Result<RecordReader, Error> {
    let mut file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::NotFound => {
            return Err(Error::damaged(path, 0, "the file is listed in the manifest but is missing"));
        }
        Err(error) => return Err(error).io_context("cannot open", path),
    };
    let found = file.metadata().io_context("cannot stat", path)?.len();
    if found != length {
        let what = format!("the file is {found} bytes, but the manifest specifies {length}");
        return Err(Error::damaged(path, found.min(length), what));
    }
    let mut raw = Vec::with_capacity(HEADER_BYTES);
    (&mut file).take(HEADER_BYTES as u64).read_to_end(&mut raw).io_context("cannot read", path)?;
    let expected = Header { kind: HeaderKind::Base, range: folder.range as u16, number, start: 0 };
    match Header::decode(HeaderKind::Base, &raw) {
        Ok(header) if header == expected => RecordReader::new(file, path, length, 0),
        Ok(header) => Err(Error::damaged(path, 0, format!("expected header {expected:?}, found {header:?}"))),
        Err(HeaderError::Version(found)) => {
            Err(Error::Version { file: path.to_path_buf(), found, known: VERSION })
        }
        Err(HeaderError::Unreadable) => Err(Error::damaged(path, 0, "the header is not readable")),
    }
}

pub(crate) fn decode_cutoffs(bytes: &[u8]) -> Option<Vec<u64>> {
    let (cuts, rest) = bytes.as_chunks::<8>();
    rest.is_empty().then(|| cuts.iter().map(|cut| u64::from_le_bytes(*cut)).collect())
}
