//! Opens a directory as a store. Ranges are recovered in parallel.
//!
//! # Layout
//!
//! - [`range`]: recovers one range. [`live`]: replays one while the store is in use.
//! - [`create`]: creates a store.
//! - [`report`]: recovery results.
//! - [`repair`]: detects and repairs corruption. [`salvage`]: repairs one range. [`rebuild`]: repairs its
//!   log.

mod create;
pub(crate) mod live;
mod range;
mod rebuild;
pub(crate) mod repair;
mod report;
pub(crate) mod salvage;

use std::path::Path;

use parking_lot::Mutex;
use rustidocs_runtime::task;
use rustidocs_runtime::time::Instant;
use shared::limits::RANGES;
use shared::slot::Slot;

pub use report::{RangeReport, RecoveryReport, TornTail};

use crate::disk;
use crate::error::Error;
use crate::history::LogHistory;
use crate::journal::redo::redo;
use crate::layout::StoreLayout;
use crate::lock::DirectoryLock;
use crate::log::writer::Increment;
use crate::manifest::{Manifest, write_durably};
use crate::store_id::StoreId;

/// Receives a store's contents during recovery, from multiple threads. Within a range, calls are ordered and
/// all base file entries come first. There is no ordering across ranges.
pub trait Replay: Sync {
    /// Restores a base file entry that was written during a rewrite.
    ///
    /// # Errors
    ///
    /// Returns a message if the entry is invalid, which aborts recovery.
    fn base_entry(&self, slot: Slot, entry: &[u8]) -> Result<(), String>;

    /// Replays a mutation from the log, exactly as it was appended.
    ///
    /// # Errors
    ///
    /// Returns an error message if the mutation is invalid, which aborts recovery.
    fn effect(&self, slot: Slot, effect: &[u8]) -> Result<(), String>;
}

/// Discards the recovered data. Intended for callers that only write to the store.
impl Replay for () {
    fn base_entry(&self, _: Slot, _: &[u8]) -> Result<(), String> {
        Ok(())
    }

    fn effect(&self, _: Slot, _: &[u8]) -> Result<(), String> {
        Ok(())
    }
}

/// A recovered range that is ready for writing.
#[derive(Debug)]
pub(crate) struct RecoveredRange {
    pub(crate) manifest: Manifest,
    /// The incremental file that new records are written to.
    pub(crate) increment: Increment,
    /// Total size of all incremental files in bytes.
    pub(crate) log_bytes: u64,
    pub(crate) report: RangeReport,
}

/// Acquires the lock, creates the store if needed, and recovers every range. See [`crate::Config::cut_torn`]
/// for `cut_torn`.
pub(crate) fn open(
    layout: &StoreLayout,
    cut_torn: bool,
    replay: &impl Replay,
) -> Result<(DirectoryLock, Vec<RecoveredRange>, RecoveryReport), Error> {
    create::directory(layout.dir())?;
    let lock = DirectoryLock::acquire(layout)?;
    recover(layout, cut_torn, replay).map(|(recovered, report)| (lock, recovered, report))
}

fn recover(
    layout: &StoreLayout,
    cut_torn: bool,
    replay: &impl Replay,
) -> Result<(Vec<RecoveredRange>, RecoveryReport), Error> {
    let began = Instant::now();
    match disk::read_if_exists(&layout.format())? {
        Some(bytes) => create::check_format(layout, &bytes)?,
        None => create::store(layout)?,
    }
    create::placeholders(layout)?;
    redo(layout)?;
    let mut ranges = in_parallel(0..RANGES, |range| range::scan(layout.range(range)))?;
    if !disk::exists(&layout.incomplete_marker())? {
        range::drop_incomplete_writes(&mut ranges);
    }
    in_parallel(&mut ranges, |range| range::replay(range, replay))?;
    in_parallel(&mut ranges, |range| range::sync(range, cut_torn))?;
    let recovered = in_parallel(ranges, range::finalize)?;
    let ranges = recovered.iter().map(|recovered| recovered.report.clone()).collect();
    Ok((recovered, RecoveryReport { ranges, elapsed: began.elapsed() }))
}

/// Reads a store's log history, which is empty if none was ever recorded.
pub(crate) fn read_history(layout: &StoreLayout) -> Result<LogHistory, Error> {
    let path = layout.history();
    let Some(bytes) = disk::read_if_exists(&path)? else { return Ok(LogHistory::default()) };
    LogHistory::decode(&bytes).map_err(|what| Error::damaged(&path, 0, what))
}

/// Reads the store id, generating a new id if the store does not have one yet.
pub(crate) fn read_or_create_id(layout: &StoreLayout) -> Result<StoreId, Error> {
    let path = layout.id();
    let Some(bytes) = disk::read_if_exists(&path)? else { return write_id(layout) };
    String::from_utf8_lossy(&bytes).parse().map_err(|_| Error::damaged(&path, 0, "invalid store ID"))
}

/// Checks, without changing anything, that this build knows the format of the closed store in `dir`.
///
/// # Errors
///
/// Returns [`Error::Version`] if it does not. Other problems are reported when the store is opened.
pub fn check_version(dir: &Path) -> Result<(), Error> {
    let layout = StoreLayout::new(dir);
    let Ok(Some(bytes)) = disk::read_if_exists(&layout.format()) else { return Ok(()) };
    match create::check_format(&layout, &bytes) {
        Err(error @ Error::Version { .. }) => Err(error),
        _ => Ok(()),
    }
}

/// Assigns a new id to the closed store in `dir`, if there is one. Its data stays as it is.
///
/// # Errors
///
/// Fails if an I/O error occurs.
pub fn renew_id(dir: &Path) -> Result<(), Error> {
    let layout = StoreLayout::new(dir);
    if disk::exists(&layout.id())? {
        write_id(&layout)?;
    }
    Ok(())
}

/// Assigns a new id to the store.
fn write_id(layout: &StoreLayout) -> Result<StoreId, Error> {
    let (id, new) = (StoreId::random(), layout.dir().join("id.new"));
    write_durably(&new, format!("{id}\n").as_bytes())?;
    disk::rename(&new, &layout.id())?;
    disk::sync_dir(layout.dir()).map(|()| id)
}

/// Runs the job for every range, using one thread per CPU. If several ranges fail, returns the error from the
/// lowest-numbered range.
fn in_parallel<T: Send, U: Send>(
    ranges: impl IntoIterator<Item = T, IntoIter: Send>,
    job: impl Fn(T) -> Result<U, Error> + Sync,
) -> Result<Vec<U>, Error> {
    let threads = task::parallelism().min(RANGES);
    if threads == 1 {
        return ranges.into_iter().map(job).collect();
    }
    let (next, done) = (Mutex::new(ranges.into_iter().enumerate()), Mutex::new(Vec::with_capacity(RANGES)));
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let Some((range, of_range)) = next.lock().next() else { return };
                    let result = job(of_range);
                    done.lock().push((range, result));
                }
            });
        }
    });
    let mut done = done.into_inner();
    done.sort_by_key(|(range, _)| *range);
    done.into_iter().map(|(_, result)| result).collect()
}
