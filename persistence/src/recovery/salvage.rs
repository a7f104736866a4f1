//! Repairs a corrupt range, either by salvaging the readable data or by marking the range for resync.

use std::io;
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs::{self, File, FileExt, OpenOptions};
use rustidocs_runtime::time::now_ms;
use shared::limits::SLOTS_PER_RANGE;
use shared::slot::Slot;

use super::range::{files, parse_file_name, reject_unlisted_log_files};
use super::rebuild::{LostMutation, SlotOf, rebuild_log};
use crate::base::reader::{CutOffsets, decode_cutoffs, restore};
use crate::base::writer::BaseWriter;
use crate::disk;
use crate::error::{Error, IoContext};
use crate::header::{HEADER_BYTES, Header, HeaderKind};
use crate::layout::{RangeDir, RangeFileName};
use crate::log::LogFile;
use crate::log::reader::walk;
use crate::manifest::{InstallError, Manifest};
use crate::record::{CUTS_SLOT, Items, RECORD_HEADER_BYTES, RecordHeader, offset_at, valid_payload};

const BASE_LOST: &str = "everything written before their last rewrite";

/// Backs up a file, if it exists, under a name that the store ignores.
pub(crate) fn back_up_file(path: &Path) -> Result<(), Error> {
    let copy = PathBuf::from(format!("{}.damaged-{}", path.display(), now_ms() / 1_000));
    // Keep an earlier backup from the same second.
    let (Ok(mut from), Err(_)) = (File::open(path), fs::metadata(&copy)) else { return Ok(()) };
    let mut to = File::create(&copy).io_context("cannot create", &copy)?;
    io::copy(&mut from, &mut to).io_context("cannot write", &copy)?;
    disk::sync_all(&to, &copy)?;
    copy.parent().map_or(Ok(()), disk::sync_dir)
}

/// Marks the range for resync. Recovery will remove the range's files but keep the backups.
pub(super) fn mark_for_resync(folder: &RangeDir) -> Result<(), Error> {
    let number = back_up_range(folder)?;
    LogFile::create(&folder.log(number), number)?;
    install(folder, &Manifest { logs: vec![number], receiving: true, ..Manifest::initial(folder.range) })
}

/// Keeps the valid records of the base file and the mutations that can safely be replayed. Adds the other
/// readable mutations to `discarded`, and returns a description of each loss.
pub(super) fn salvage_valid_records(
    folder: &RangeDir,
    slot_of: SlotOf,
    discarded: &mut Vec<LostMutation>,
) -> Result<Vec<String>, Error> {
    let number = back_up_range(folder)?;
    let known =
        Manifest::read(folder).ok().flatten().filter(|it| reject_unlisted_log_files(folder, it).is_ok());
    let mut manifest = known.map_or_else(|| guess_manifest(folder), Ok)?;
    let cuts = match manifest.base {
        Some((old, length)) => restore(folder, old, length, |_, _| Ok(())).ok(),
        None => Some(CutOffsets::none()),
    };
    let mut lost = Vec::new();
    // Without the cutoffs, there is no way to tell which slots need the mutations in a corrupt record.
    if let (Some(cuts), Err(Error::Damaged { .. })) = (&cuts, walk(folder, &manifest, |_| Ok(()))) {
        manifest.logs.iter().try_for_each(|number| repair_header(folder, *number).map(drop))?;
        let is_complete = manifest.base.is_some() || manifest.start == 0;
        lost.extend((!is_complete).then(|| BASE_LOST.to_owned()));
        lost.extend(rebuild_log(folder, &mut manifest, (number, cuts), slot_of, discarded)?);
        return install(folder, &manifest).map(|()| lost);
    }
    let reached = std::mem::take(&mut manifest.reaches);
    let (mut end, bytes) = truncate_log(folder, &manifest)?;
    if bytes > 0 || end < reached {
        lost.push(format!("the last {} bytes of their log", bytes.max(reached.saturating_sub(end))));
    }
    let mut highest_cut = 0;
    if let Some((old, _)) = manifest.base {
        highest_cut = match cuts {
            Some(cuts) => cuts.highest(),
            None => {
                let mut base = salvage_base(folder, (old, number), end, &mut lost)?;
                manifest.base = Some((number, base.finish()?.length));
                base.keep();
                base.highest_cutoff()
            }
        };
    } else if manifest.start > 0 {
        lost.push(BASE_LOST.to_owned());
    }
    // New writes must not be assigned log positions that the base file already covers.
    if end < highest_cut || manifest.logs.is_empty() {
        end = end.max(highest_cut);
        LogFile::create(&folder.log(number + 1), number + 1)?;
        (manifest.start, manifest.logs) = (end, vec![number + 1]);
    }
    install(folder, &Manifest { reaches: end, ..manifest })?;
    Ok(lost)
}

/// Describes the losses for the operator.
pub(super) fn describe(lost: &[String]) -> String {
    if lost.is_empty() { "No data was lost.".to_owned() } else { format!("Lost: {}.", lost.join("; ")) }
}

/// Backs up all of a range's files. Returns an unused file number.
fn back_up_range(folder: &RangeDir) -> Result<u64, Error> {
    fs::create_dir_all(&folder.path).io_context("cannot create", &folder.path)?;
    folder.path.parent().map_or(Ok(()), disk::sync_dir)?;
    let mut highest = 0;
    for path in files(folder)? {
        match parse_file_name(&path) {
            RangeFileName::Base(number) | RangeFileName::Log(number) => highest = highest.max(number),
            RangeFileName::Manifest => {}
            RangeFileName::ManifestNew | RangeFileName::Foreign => continue,
        }
        back_up_file(&path)?;
    }
    let named = Manifest::read(folder).ok().flatten().map_or(0, |manifest| manifest.next_number());
    Ok(named.max(highest + 1))
}

/// Infers the live files from their names and headers.
fn guess_manifest(folder: &RangeDir) -> Result<Manifest, Error> {
    let (mut bases, mut logs) = (Vec::new(), Vec::new());
    for path in files(folder)? {
        match parse_file_name(&path) {
            RangeFileName::Base(number) => bases.push((number, length(&path))),
            RangeFileName::Log(number) => logs.push(number),
            _ => {}
        }
    }
    bases.sort_unstable();
    logs.sort_unstable();
    let whole = bases.iter().rev().find_map(|(number, length)| {
        Some(((*number, *length), restore(folder, *number, *length, |_, _| Ok(())).ok()?.highest()))
    });
    let header = logs
        .iter()
        .find_map(|number| Header::decode(HeaderKind::Log, &read_headers(&folder.log(*number))?).ok());
    let start = header.map(|header| header.start).or(whole.map(|(_, cut)| cut)).unwrap_or(0);
    // If the log goes back to the start of the stream, an incomplete base file is just a leftover from an
    // unfinished rewrite.
    let base = whole.map(|(base, _)| base).or(bases.first().copied().filter(|_| start > 0));
    Ok(Manifest { base, start, logs, ..Manifest::initial(folder.range) })
}

/// Truncates the log at the first point of corruption. Returns the new end offset and the number of record
/// bytes dropped.
fn truncate_log(folder: &RangeDir, manifest: &Manifest) -> Result<(u64, u64), Error> {
    let mut cut = 0;
    loop {
        let (error, file, offset) = match walk(folder, manifest, |_| Ok(())) {
            Ok(walked) => return Ok((walked.end, cut)),
            Err(error) => match &error {
                Error::Damaged { file, offset, .. } => (error.clone(), file.clone(), *offset),
                _ => return Err(error),
            },
        };
        let at = manifest.logs.iter().position(|number| folder.log(*number) == file).ok_or(error)?;
        if offset == 0 && repair_header(folder, manifest.logs[at])? {
            continue;
        }
        // Go from last to first, so that a crash leaves no gap.
        for path in manifest.logs[at..].iter().rev().map(|number| folder.log(*number)) {
            let kept = if path == file && offset >= HEADER_BYTES as u64 { offset } else { 0 };
            cut += length(&path).saturating_sub(kept.max(HEADER_BYTES as u64));
            disk::truncate(&open(&path)?, kept, &path)?;
        }
    }
}

/// Rewrites an unreadable header, deriving the incremental file's start offset from its first record.
fn repair_header(folder: &RangeDir, number: u64) -> Result<bool, Error> {
    let path = folder.log(number);
    let head = read_headers(&path).filter(|head| Header::decode(HeaderKind::Log, head).is_err());
    let Some(record) = head.as_ref().and_then(|head| head[HEADER_BYTES..].first_chunk()) else {
        return Ok(false);
    };
    let start = RecordHeader::decode(record).offset;
    let log = open(&path)?;
    log.write_all_at(&Header::log(folder.range, number, start).encode(), 0)
        .io_context("cannot write", &path)?;
    disk::sync_all(&log, &path).map(|()| true)
}

/// Writes a new base file from the valid records of the old one.
fn salvage_base(
    folder: &RangeDir,
    (old, new): (u64, u64),
    log_end: u64,
    lost: &mut Vec<String>,
) -> Result<BaseWriter, Error> {
    let (bytes, first) = (fs::read(folder.base(old)).unwrap_or_default(), folder.range * SLOTS_PER_RANGE);
    let (mut entries, mut cuts) = (vec![Vec::new(); SLOTS_PER_RANGE], None);
    let (mut at, mut last_slot, mut is_gap) = (HEADER_BYTES, first, false);
    while at < bytes.len() {
        let Some(payload) = record(&bytes, at, 0) else {
            (at, is_gap) = (at + 1, true);
            continue;
        };
        at += RECORD_HEADER_BYTES + payload.len();
        for item in Items::new(payload).map_while(Result::ok) {
            let slot = usize::from(item.slot).min(first + SLOTS_PER_RANGE - 1);
            if std::mem::take(&mut is_gap) {
                lost.push(format!("keys in slots {last_slot}-{slot}, or parts of their values"));
            }
            match slot.checked_sub(first).and_then(|index| entries.get_mut(index)) {
                _ if item.slot == CUTS_SLOT => cuts = decode_cutoffs(item.bytes),
                Some(of_slot) => of_slot.push(item.bytes),
                None => {}
            }
            last_slot = slot;
        }
    }
    if cuts.is_none() {
        let last = first + SLOTS_PER_RANGE - 1;
        lost.push(format!("keys in slots {last_slot}-{last}, or parts of their values"));
        lost.extend(
            (last_slot > first).then(|| "writes to the other slots since the last rewrite".to_owned()),
        );
    }
    let mut base = BaseWriter::create(&folder.base(new), folder.range, new)?;
    for ((index, slot), entries) in Slot::in_range(folder.range).enumerate().zip(entries) {
        // Without the slot's cutoff, there is no way to tell which mutations an entry already includes,
        // and a mutation must never be applied twice.
        let unknown = if entries.is_empty() { 0 } else { log_end };
        let mut of_slot =
            base.begin_slot(slot, cuts.as_ref().and_then(|it| it.get(index)).map_or(unknown, |it| *it));
        entries.iter().for_each(|entry| of_slot.push(|out| out.extend_from_slice(entry)));
        base.end_slot(slot)?;
    }
    Ok(base)
}

/// Returns the payload of the record at this position in a file, if the record is valid. `start` is the
/// offset of the file's first record.
pub(super) fn record(file: &[u8], at: usize, start: u64) -> Option<&[u8]> {
    valid_payload(file.get(at..)?, offset_at(at as u64, start)).ok()
}

/// Returns an incremental file's header and its first record header, if the file is long enough.
fn read_headers(path: &Path) -> Option<Vec<u8>> {
    let mut bytes =
        vec![0; (HEADER_BYTES + RECORD_HEADER_BYTES).min(length(path) as usize).max(HEADER_BYTES)];
    File::open(path).ok()?.read_exact_at(&mut bytes, 0).ok().map(|()| bytes)
}

fn length(path: &Path) -> u64 {
    fs::metadata(path).map_or(0, |metadata| metadata.len())
}

fn open(path: &Path) -> Result<File, Error> {
    OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)
        .io_context("cannot open for writing", path)
}

fn install(folder: &RangeDir, manifest: &Manifest) -> Result<(), Error> {
    disk::sync_dir(&folder.path)?;
    manifest.install(folder).map_err(InstallError::cause)
}
