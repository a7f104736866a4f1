//! Finds and mends damage in a store that is not open. FORMAT.md, "What to do about damage".

use std::fmt;
use std::path::Path;

use rustidocs_runtime::fs;
use shared::limits::{RANGES, SLOTS_PER_RANGE};

use super::{create, history, id, in_parallel, range, recover, salvage, write_id};
use crate::disk;
use crate::error::{Doing, Error};
use crate::journal::redo::{redo, redo_all};
use crate::layout::Layout;
use crate::lock::DirectoryLock;

/// A file that differs from what was written.
#[derive(Debug, Clone)]
pub struct Damage {
    /// The range that cannot be recovered, if it is only one.
    pub range: Option<usize>,
    /// The file, and the place in it.
    pub error: Error,
}

/// The treatment of damaged ranges.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remedy {
    /// They stay as they are. Only what needs no decision is mended, and nothing is lost.
    Lossless,
    /// They count as not received, so that another copy sends them.
    Receive,
    /// They keep what can still be read: their logs up to the last good record.
    Cut,
}

/// The result of a repair.
#[derive(Debug, Default)]
pub struct Repaired {
    /// What was done and lost, as sentences for the operator.
    pub notes: Vec<String>,
    /// The ranges that are still damaged.
    pub left: Vec<Damage>,
}

/// Returns the slots of a range, such as `1024-2047`.
pub fn slots_of(range: usize) -> String {
    format!("{}-{}", range * SLOTS_PER_RANGE, (range + 1) * SLOTS_PER_RANGE - 1)
}

/// Reads all files of a store. Like a start, it first completes the logs from the journal of a crash. If that
/// fails, the ranges are not read.
///
/// # Errors
///
/// There is no store, it is in use, it has an unknown version, or a file cannot be read.
pub fn check(dir: &Path) -> Result<Vec<Damage>, Error> {
    let (layout, _lock) = lock(dir)?;
    let mut errors = Vec::new();
    for read in [read_format(&layout), history(&layout).map(drop), id(&layout).map(drop)] {
        errors.extend(damage(read)?);
    }
    let ranges = match damage(redo(&layout))? {
        Some(error) => vec![Damage { range: None, error }],
        None => damaged_ranges(&layout)?,
    };
    Ok(errors.into_iter().map(|error| Damage { range: None, error }).chain(ranges).collect())
}

/// Mends a store. Each file that it changes is kept beside the new one, as `NAME.damaged-TIME`. If anything
/// may be lost, the store gets a new id, so that no other node takes it for the copy that it was.
///
/// # Errors
///
/// The errors of [`check`]. With [`Remedy::Lossless`] also a damaged journal, which may concern every range.
pub fn repair(dir: &Path, remedy: Remedy) -> Result<Repaired, Error> {
    let (layout, _lock) = lock(dir)?;
    let mut notes = Vec::new();
    if let Some(error) = damage(read_format(&layout))? {
        create::write_format(&layout)?;
        notes.push(format!("{error}. It is written anew."));
    }
    if let Some(error) = damage(id(&layout).map(drop))? {
        write_id(&layout)?;
        notes.push(format!("{error}. The store has a new id."));
    }
    if let Some(error) = damage(history(&layout).map(drop))? {
        forget_history(&layout)?;
        notes.push(format!("{error}. Replicas compare all their data at the next sync."));
    }
    if let Some(error) = damage(redo(&layout))? {
        let is_journal = matches!(&error, Error::Damaged { file, .. } if *file == layout.journal());
        if is_journal && remedy == Remedy::Lossless {
            return Err(error);
        } else if is_journal {
            write_id(&layout)?;
            salvage::copy_aside(&layout.journal())?;
            notes.push(format!("{error}. The writes in that record of the journal may be lost."));
        } else {
            notes.push(format!("{error}. The logs get what the journal has."));
        }
        redo_all(&layout)?;
    }
    let left = damaged_ranges(&layout)?;
    if left.is_empty() || remedy == Remedy::Lossless {
        return Ok(Repaired { notes, left });
    }
    write_id(&layout)?;
    let ranges: Vec<usize> = left.iter().filter_map(|damage| damage.range).collect();
    if remedy == Remedy::Cut {
        // Afterwards the other logs do not depend on the ends of these, and no replica has their bytes.
        recover(&layout.clone().without(&ranges), true, &())?;
        forget_history(&layout)?;
    }
    for (damage, range) in left.iter().zip(ranges) {
        let done = match remedy {
            Remedy::Cut => salvage::cut(&layout.range(range))?,
            _ => salvage::receive(&layout.range(range)).map(|()| "Another copy will send them.".into())?,
        };
        notes.push(format!("{damage}. {done}"));
    }
    Ok(Repaired { notes, left: damaged_ranges(&layout)? })
}

fn lock(dir: &Path) -> Result<(Layout, DirectoryLock), Error> {
    let layout = Layout::new(dir);
    fs::metadata(layout.format()).or(fs::metadata(layout.id())).doing("there is no store", dir)?;
    DirectoryLock::take(&layout).map(|lock| (layout, lock))
}

fn read_format(layout: &Layout) -> Result<(), Error> {
    create::check_format(layout, &fs::read(layout.format()).unwrap_or_default())
}

fn forget_history(layout: &Layout) -> Result<(), Error> {
    if fs::metadata(layout.history()).is_ok() {
        disk::remove(&layout.history())?;
    }
    disk::sync_dir(layout.dir())
}

fn damaged_ranges(layout: &Layout) -> Result<Vec<Damage>, Error> {
    let found = in_parallel(0..RANGES, |number| {
        let read = range::survey(layout.range(number)).and_then(|mut range| range::replay(&mut range, &()));
        Ok(damage(read)?.map(|error| Damage { range: Some(number), error }))
    });
    Ok(found?.into_iter().flatten().collect())
}

/// Tells damage from the errors that no repair mends.
fn damage(read: Result<(), Error>) -> Result<Option<Error>, Error> {
    match read {
        Err(error @ Error::Damaged { .. }) => Ok(Some(error)),
        other => other.map(|()| None),
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.range.iter().try_for_each(|range| write!(f, "slots {}: ", slots_of(*range)))?;
        self.error.fmt(f)
    }
}
