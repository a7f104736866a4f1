//! Makes a damaged range whole again: with what can still be read of it, or as one that must be received.

use std::io;
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs::{self, File, FileExt, OpenOptions};
use rustidocs_runtime::time::now_ms;
use shared::limits::SLOTS_PER_RANGE;
use shared::slot::Slot;

use super::range::{files, named, refuse_unnamed};
use crate::base::reader::{cuts_of, restore};
use crate::base::writer::BaseWriter;
use crate::disk;
use crate::error::{Doing, Error};
use crate::header::{HEADER_BYTES, Header, Kind};
use crate::layout::{Named, RangeFolder};
use crate::log::LogFile;
use crate::log::reader::walk;
use crate::manifest::{Manifest, NotInstalled};
use crate::record::{CUTS_SLOT, Items, RECORD_HEADER_BYTES, RecordHeader, crc_of, offset_at};

/// Keeps a copy of a file, if it exists, under a name that the store leaves alone.
pub(crate) fn copy_aside(path: &Path) -> Result<(), Error> {
    let copy = PathBuf::from(format!("{}.damaged-{}", path.display(), now_ms() / 1_000));
    // A copy of the same second is the earlier one.
    let (Ok(mut from), Err(_)) = (File::open(path), fs::metadata(&copy)) else { return Ok(()) };
    let mut to = File::create(&copy).doing("cannot create", &copy)?;
    io::copy(&mut from, &mut to).doing("cannot write", &copy)?;
    disk::sync_all(&to, &copy)?;
    copy.parent().map_or(Ok(()), disk::sync_dir)
}

/// Marks the range as not received. Recovery removes its files, of which copies stay.
pub(super) fn receive(folder: &RangeFolder) -> Result<(), Error> {
    let number = keep_copies(folder)?;
    LogFile::create(&folder.log(number), number)?;
    install(folder, &Manifest { logs: vec![number], receiving: true, ..Manifest::first(folder.range) })
}

/// Keeps the good records of the base, and the log up to its first damage. Returns what was lost, in words.
pub(super) fn cut(folder: &RangeFolder) -> Result<String, Error> {
    let number = keep_copies(folder)?;
    let known = Manifest::read(folder).ok().flatten().filter(|it| refuse_unnamed(folder, it).is_ok());
    let mut manifest = known.map_or_else(|| guess_manifest(folder), Ok)?;
    let (reached, mut lost) = (std::mem::take(&mut manifest.reaches), Vec::new());
    let (mut end, bytes) = cut_log(folder, &manifest)?;
    if bytes > 0 || end < reached {
        lost.push(format!("the last {} bytes of their log", bytes.max(reached.saturating_sub(end))));
    }
    let mut highest_cut = 0;
    if let Some((old, length)) = manifest.base {
        highest_cut = match restore(folder, old, length, |_, _| Ok(())) {
            Ok(cuts) => cuts.highest(),
            Err(_) => {
                let mut base = salvage_base(folder, (old, number), end, &mut lost)?;
                manifest.base = Some((number, base.finish()?.length));
                base.keep();
                base.highest_cut()
            }
        };
    } else if manifest.start > 0 {
        lost.push("all that was written before their last rewrite".to_owned());
    }
    // A new effect must not get a position that the base covers.
    if end < highest_cut || manifest.logs.is_empty() {
        end = end.max(highest_cut);
        LogFile::create(&folder.log(number + 1), number + 1)?;
        (manifest.start, manifest.logs) = (end, vec![number + 1]);
    }
    install(folder, &Manifest { reaches: end, ..manifest })?;
    Ok(if lost.is_empty() { "Nothing is lost.".to_owned() } else { format!("Lost: {}.", lost.join("; ")) })
}

/// Copies all files of a range aside. Returns a number that none of them has.
fn keep_copies(folder: &RangeFolder) -> Result<u64, Error> {
    create_folder(folder)?;
    let mut highest = 0;
    for path in files(folder)? {
        match named(&path) {
            Named::Base(number) | Named::Log(number) => highest = highest.max(number),
            Named::Manifest => {}
            Named::ManifestNew | Named::Foreign => continue,
        }
        copy_aside(&path)?;
    }
    let named = Manifest::read(folder).ok().flatten().map_or(0, |manifest| manifest.next_number());
    Ok(named.max(highest + 1))
}

fn create_folder(folder: &RangeFolder) -> Result<(), Error> {
    fs::create_dir_all(&folder.path).doing("cannot create", &folder.path)?;
    folder.path.parent().map_or(Ok(()), disk::sync_dir)
}

/// Finds the files that count by their names and headers.
fn guess_manifest(folder: &RangeFolder) -> Result<Manifest, Error> {
    let (mut bases, mut logs) = (Vec::new(), Vec::new());
    for path in files(folder)? {
        match named(&path) {
            Named::Base(number) => bases.push((number, length(&path))),
            Named::Log(number) => logs.push(number),
            _ => {}
        }
    }
    bases.sort_unstable();
    logs.sort_unstable();
    let whole = bases.iter().rev().find_map(|(number, length)| {
        Some(((*number, *length), restore(folder, *number, *length, |_, _| Ok(())).ok()?.highest()))
    });
    let header = logs.iter().find_map(|number| Header::decode(Kind::Log, &head(&folder.log(*number))?).ok());
    let start = header.map(|header| header.start).or(whole.map(|(_, cut)| cut)).unwrap_or(0);
    // Beside a log from the very beginning, a base that is not whole was never finished.
    let base = whole.map(|(base, _)| base).or(bases.first().copied().filter(|_| start > 0));
    Ok(Manifest { base, start, logs, ..Manifest::first(folder.range) })
}

/// Cuts the log before its first damage. Returns its end, and the bytes of records that were cut off.
fn cut_log(folder: &RangeFolder, manifest: &Manifest) -> Result<(u64, u64), Error> {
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
        if offset == 0 && mend_header(folder, manifest.logs[at])? {
            continue;
        }
        // The last increment comes first, so that a crash leaves no gap.
        for path in manifest.logs[at..].iter().rev().map(|number| folder.log(*number)) {
            let kept = if path == file && offset >= HEADER_BYTES as u64 { offset } else { 0 };
            cut += length(&path).saturating_sub(kept.max(HEADER_BYTES as u64));
            let log = open(&path)?;
            disk::cut(&log, kept, &path).and_then(|()| disk::sync_all(&log, &path))?;
        }
    }
}

/// Writes an unreadable header anew. The first record says where the increment starts.
fn mend_header(folder: &RangeFolder, number: u64) -> Result<bool, Error> {
    let path = folder.log(number);
    let head = head(&path).filter(|head| Header::decode(Kind::Log, head).is_err());
    let Some(record) = head.as_ref().and_then(|head| head[HEADER_BYTES..].first_chunk()) else {
        return Ok(false);
    };
    let start = RecordHeader::decode(record).offset;
    let (header, log) = (Header { kind: Kind::Log, range: folder.range as u16, number, start }, open(&path)?);
    log.write_all_at(&header.encode(), 0).doing("cannot write", &path)?;
    disk::sync_all(&log, &path).map(|()| true)
}

/// Writes a new base with the entries of all good records of the old one.
fn salvage_base(
    folder: &RangeFolder,
    (old, new): (u64, u64),
    log_end: u64,
    lost: &mut Vec<String>,
) -> Result<BaseWriter, Error> {
    let (bytes, first) = (fs::read(folder.base(old)).unwrap_or_default(), folder.range * SLOTS_PER_RANGE);
    let (mut entries, mut cuts) = (vec![Vec::new(); SLOTS_PER_RANGE], None);
    let (mut at, mut last_slot, mut is_gap) = (HEADER_BYTES, first, false);
    while at < bytes.len() {
        let Some(payload) = record(&bytes, at) else {
            (at, is_gap) = (at + 1, true);
            continue;
        };
        at += RECORD_HEADER_BYTES + payload.len();
        for item in Items::new(payload).map_while(Result::ok) {
            let slot = usize::from(item.slot).min(first + SLOTS_PER_RANGE - 1);
            if std::mem::take(&mut is_gap) {
                lost.push(format!("keys of the slots {last_slot}-{slot}, or parts of their values"));
            }
            match slot.checked_sub(first).and_then(|index| entries.get_mut(index)) {
                _ if item.slot == CUTS_SLOT => cuts = cuts_of(item.bytes),
                Some(of_slot) => of_slot.push(item.bytes),
                None => {}
            }
            last_slot = slot;
        }
    }
    if cuts.is_none() {
        let last = first + SLOTS_PER_RANGE - 1;
        lost.push(format!("keys of the slots {last_slot}-{last}, or parts of their values"));
        lost.extend(
            (last_slot > first).then(|| "writes to the other slots since the last rewrite".to_owned()),
        );
    }
    let mut base = BaseWriter::create(&folder.base(new), folder.range, new)?;
    for ((index, slot), entries) in Slot::of_range(folder.range).enumerate().zip(entries) {
        // Without its cut, nobody knows which effects an entry has. None may count twice.
        let unknown = if entries.is_empty() { 0 } else { log_end };
        let mut of_slot =
            base.begin_slot(slot, cuts.as_ref().and_then(|it| it.get(index)).map_or(unknown, |it| *it));
        entries.iter().for_each(|entry| of_slot.push(|out| out.extend_from_slice(entry)));
        base.end_slot(slot)?;
    }
    Ok(base)
}

/// Returns the payload of the valid record that begins at this byte of a base.
fn record(base: &[u8], at: usize) -> Option<&[u8]> {
    let (raw, rest) = base.get(at..)?.split_first_chunk::<RECORD_HEADER_BYTES>()?;
    let header = RecordHeader::decode(raw);
    let fits = header.refuse(offset_at(at as u64, 0), rest.len() as u64).is_none();
    rest.get(..header.length as usize).filter(|payload| fits && crc_of(raw, payload) == header.crc)
}

/// Returns the header of an increment and that of its first record, if the file is that long.
fn head(path: &Path) -> Option<Vec<u8>> {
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
        .doing("cannot open for writing", path)
}

fn install(folder: &RangeFolder, manifest: &Manifest) -> Result<(), Error> {
    disk::sync_dir(&folder.path)?;
    manifest.install(folder).map_err(|(NotInstalled::Before(error) | NotInstalled::Unknown(error))| error)
}
