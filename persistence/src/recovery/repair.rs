//! Detects and repairs corruption in a closed store. See FORMAT.md, "What to do about damage".

use std::fmt;
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs;
use shared::limits::{RANGES, SLOTS_PER_RANGE};
use shared::slot::Slot;

use super::{create, in_parallel, range, read_history, read_or_create_id, recover, salvage, write_id};
use crate::disk;
use crate::error::{Error, IoContext};
use crate::journal::redo::{redo, redo_all};
use crate::layout::StoreLayout;
use crate::lock::DirectoryLock;

/// A corrupt file.
#[derive(Debug, Clone)]
pub struct Damage {
    /// The unrecoverable range, if only one is affected.
    pub range: Option<usize>,
    /// The file and offset.
    pub error: Error,
}

/// How to handle corrupt ranges.
#[derive(Debug, Clone, Copy)]
pub enum RepairMode {
    /// Leaves corrupt ranges unchanged, and makes only lossless repairs that do not require an operator's
    /// decision.
    Lossless,
    /// Marks corrupt ranges for resync from another node.
    Receive,
    /// Keeps the readable data as far as it can safely be replayed. The function derives a mutation's slot
    /// from its bytes, if possible, because the slot number in a corrupt record may itself be wrong.
    Cut(fn(&[u8]) -> Option<Slot>),
}

/// The result of a repair.
#[derive(Debug, Default)]
pub struct RepairReport {
    /// Messages for the operator that describe the repairs and any data loss.
    pub notes: Vec<String>,
    /// The ranges that are still corrupt.
    pub left: Vec<Damage>,
    /// The slot and bytes of each readable mutation that was discarded. Their keys may be stale.
    pub discarded: Vec<(Slot, Vec<u8>)>,
    /// Whether salvaging a range lost any writes.
    pub has_lost_writes: bool,
}

/// Returns the slots of a range, such as `1024-2047`.
pub fn format_slot_range(range: usize) -> String {
    format!("{}-{}", range * SLOTS_PER_RANGE, (range + 1) * SLOTS_PER_RANGE - 1)
}

/// Returns the path of the empty file that shows that [`RepairMode::Cut`] may have lost writes to a range.
/// The store's user removes it after acting on it.
pub fn loss_marker(dir: &Path, range: usize) -> PathBuf {
    dir.join(format!("repaired-{range:02}"))
}

/// Reads all of a store's files. As on startup, it first replays any journal left by a crash. If that fails,
/// the ranges are not read.
///
/// # Errors
///
/// Fails if the store is missing, is in use or has an unknown format version, or if a file cannot be read.
pub fn check(dir: &Path) -> Result<Vec<Damage>, Error> {
    let (layout, _lock) = lock(dir)?;
    let mut errors = Vec::new();
    for read in [read_format(&layout), read_history(&layout).map(drop), read_or_create_id(&layout).map(drop)]
    {
        errors.extend(extract_corruption(read)?);
    }
    let ranges = match extract_corruption(redo(&layout))? {
        Some(error) => vec![Damage { range: None, error }],
        None => damaged_ranges(&layout)?,
    };
    Ok(errors.into_iter().map(|error| Damage { range: None, error }).chain(ranges).collect())
}

/// Repairs a store. The original of each changed file is kept next to it as `NAME.damaged-TIME`. If data may
/// have been lost, the store is assigned a new id so that other nodes do not mistake it for the original
/// store.
///
/// # Errors
///
/// Returns the same errors as [`check`]. With [`RepairMode::Lossless`], it also fails if the journal is
/// corrupt, because this can affect every range.
pub fn repair(dir: &Path, remedy: RepairMode) -> Result<RepairReport, Error> {
    let (layout, _lock) = lock(dir)?;
    let (mut notes, mut discarded) = (Vec::new(), Vec::new());
    if let Some(error) = extract_corruption(read_format(&layout))? {
        create::write_format(&layout)?;
        notes.push(format!("{error}. It will be rewritten."));
    }
    if let Some(error) = extract_corruption(read_or_create_id(&layout).map(drop))? {
        write_id(&layout)?;
        notes.push(format!("{error}. The store was assigned a new ID."));
    }
    if let Some(error) = extract_corruption(read_history(&layout).map(drop))? {
        clear_history(&layout)?;
        notes.push(format!("{error}. Replicas will verify all their data on the next sync."));
    }
    if let Some(error) = extract_corruption(redo(&layout))? {
        let is_journal = matches!(&error, Error::Damaged { file, .. } if *file == layout.journal());
        if is_journal && matches!(remedy, RepairMode::Lossless) {
            return Err(error);
        } else if is_journal {
            if let RepairMode::Cut(_) = remedy {
                (0..RANGES).try_for_each(|range| mark_loss(dir, range).map(drop))?;
            }
            write_id(&layout)?;
            salvage::back_up_file(&layout.journal())?;
            notes.push(format!("{error}. The writes in that journal record may be lost."));
        } else {
            notes.push(format!("{error}. The logs will be restored from the journal."));
        }
        redo_all(&layout)?;
    }
    let left = damaged_ranges(&layout)?;
    if left.is_empty() || matches!(remedy, RepairMode::Lossless) {
        return Ok(RepairReport { notes, left, discarded, has_lost_writes: false });
    }
    write_id(&layout)?;
    let ranges: Vec<usize> = left.iter().filter_map(|damage| damage.range).collect();
    if let RepairMode::Cut(_) = remedy {
        // After these steps, no other log depends on the end offsets of the corrupt logs, and no replica is
        // assumed to have the same log data.
        recover(&layout.clone().with_skipped(&ranges), true, &())?;
        clear_history(&layout)?;
    }
    let mut has_lost_writes = false;
    for (damage, range) in left.iter().zip(ranges) {
        let done = match remedy {
            RepairMode::Cut(slot_of) => {
                // The marker comes first, in case the repair is interrupted.
                let is_new = mark_loss(dir, range)?;
                let lost = salvage::salvage_valid_records(&layout.range(range), slot_of, &mut discarded)?;
                if is_new && lost.is_empty() {
                    disk::remove(&loss_marker(dir, range))?;
                }
                has_lost_writes |= !lost.is_empty();
                salvage::describe(&lost)
            }
            _ => salvage::mark_for_resync(&layout.range(range))
                .map(|()| "They will be restored from another node.".into())?,
        };
        notes.push(format!("{damage}. {done}"));
    }
    Ok(RepairReport { notes, left: damaged_ranges(&layout)?, discarded, has_lost_writes })
}

/// Creates a range's [`loss_marker`]. Returns false if it already exists.
fn mark_loss(dir: &Path, range: usize) -> Result<bool, Error> {
    let marker = loss_marker(dir, range);
    if fs::metadata(&marker).is_ok() {
        return Ok(false);
    }
    fs::create_private(&marker, b"").io_context("cannot create", &marker)?;
    disk::sync_dir(dir).map(|()| true)
}

fn lock(dir: &Path) -> Result<(StoreLayout, DirectoryLock), Error> {
    let layout = StoreLayout::new(dir);
    fs::metadata(layout.format()).or(fs::metadata(layout.id())).io_context("no store found", dir)?;
    DirectoryLock::acquire(&layout).map(|lock| (layout, lock))
}

fn read_format(layout: &StoreLayout) -> Result<(), Error> {
    create::check_format(layout, &fs::read(layout.format()).unwrap_or_default())
}

fn clear_history(layout: &StoreLayout) -> Result<(), Error> {
    if fs::metadata(layout.history()).is_ok() {
        disk::remove(&layout.history())?;
    }
    disk::sync_dir(layout.dir())
}

fn damaged_ranges(layout: &StoreLayout) -> Result<Vec<Damage>, Error> {
    let found = in_parallel(0..RANGES, |number| {
        let read = range::scan(layout.range(number)).and_then(|mut range| range::replay(&mut range, &()));
        Ok(extract_corruption(read)?.map(|error| Damage { range: Some(number), error }))
    });
    Ok(found?.into_iter().flatten().collect())
}

/// Separates corruption from errors that repair cannot fix.
fn extract_corruption(read: Result<(), Error>) -> Result<Option<Error>, Error> {
    match read {
        Err(error @ Error::Damaged { .. }) => Ok(Some(error)),
        other => other.map(|()| None),
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.range.iter().try_for_each(|range| write!(f, "slots {}: ", format_slot_range(*range)))?;
        self.error.fmt(f)
    }
}
