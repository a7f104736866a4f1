//! Opens a directory as a store. Ranges are recovered in parallel.
//!
//! # Layout
//!
//! - [`range`]: recovers one range.
//! - [`create`]: makes a store.
//! - [`report`]: what recovery found.
//! - [`repair`]: finds and mends damage. [`salvage`]: mends one range.

mod create;
mod range;
pub(crate) mod repair;
mod report;
pub(crate) mod salvage;

use std::io::ErrorKind;
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::fs;
use rustidocs_runtime::task;
use rustidocs_runtime::time::Instant;
use shared::limits::RANGES;
use shared::slot::Slot;

pub use report::{RangeReport, RecoveryReport, TornTail};

use crate::disk;
use crate::error::{Doing, Error};
use crate::history::History;
use crate::journal::redo::redo;
use crate::layout::Layout;
use crate::lock::DirectoryLock;
use crate::log::LogFile;
use crate::log::writer::Increment;
use crate::manifest::{Manifest, write_durably};
use crate::store_id::StoreId;

/// Takes the contents of a store during recovery. Several threads call it. Within a range they keep the
/// order, and all entries of the base come first. Between ranges there is no order.
pub trait Replay: Sync {
    /// Restores an entry of the base, as a rewrite pushed it.
    ///
    /// # Errors
    ///
    /// A message, if the bytes are not such an entry. Recovery stops then.
    fn base_entry(&self, slot: Slot, entry: &[u8]) -> Result<(), String>;

    /// Applies an effect, as it was appended.
    ///
    /// # Errors
    ///
    /// A message, if the bytes are not such an effect. Recovery stops then.
    fn effect(&self, slot: Slot, effect: &[u8]) -> Result<(), String>;
}

/// Ignores the contents, for callers that only write.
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
pub(crate) struct Recovered {
    pub(crate) manifest: Manifest,
    /// The increment that new records are written to.
    pub(crate) log: LogFile,
    pub(crate) has_header: bool,
    /// End of the log stream.
    pub(crate) end: u64,
    /// Length of all increments, bytes.
    pub(crate) log_bytes: u64,
    pub(crate) report: RangeReport,
}

impl From<Recovered> for Increment {
    fn from(recovered: Recovered) -> Increment {
        Increment {
            number: recovered.manifest.logs.last().copied().unwrap_or_default(),
            log: Arc::new(recovered.log),
            end: recovered.end,
            has_header: recovered.has_header,
        }
    }
}

/// Takes the lock, makes the store if there is none, and recovers every range. [`crate::Config::cut_torn`]
/// explains `cut_torn`.
pub(crate) fn open(
    layout: &Layout,
    cut_torn: bool,
    replay: &impl Replay,
) -> Result<(DirectoryLock, Vec<Recovered>, RecoveryReport), Error> {
    create::directory(layout.dir())?;
    let lock = DirectoryLock::take(layout)?;
    recover(layout, cut_torn, replay).map(|(recovered, report)| (lock, recovered, report))
}

fn recover(
    layout: &Layout,
    cut_torn: bool,
    replay: &impl Replay,
) -> Result<(Vec<Recovered>, RecoveryReport), Error> {
    let began = Instant::now();
    match fs::read(layout.format()) {
        Ok(bytes) => create::check_format(layout, &bytes)?,
        Err(error) if error.kind() == ErrorKind::NotFound => create::store(layout)?,
        Err(error) => return Err(error).doing("cannot read", &layout.format()),
    }
    create::stand_ins(layout)?;
    redo(layout)?;
    let mut ranges = in_parallel(0..RANGES, |range| range::survey(layout.range(range)))?;
    if !is_incomplete(layout)? {
        range::drop_torn_writes(&mut ranges);
    }
    in_parallel(&mut ranges, |range| range::replay(range, replay))?;
    in_parallel(&mut ranges, |range| range::sync(range, cut_torn))?;
    let recovered = in_parallel(ranges, range::settle)?;
    let ranges = recovered.iter().map(|recovered| recovered.report.clone()).collect();
    Ok((recovered, RecoveryReport { ranges, elapsed: began.elapsed() }))
}

/// Returns true if the store has the mark of [`Store::mark_incomplete`](crate::Store::mark_incomplete).
pub(crate) fn is_incomplete(layout: &Layout) -> Result<bool, Error> {
    match fs::metadata(layout.incomplete()) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error).doing("cannot look at", &layout.incomplete()),
    }
}

/// Reads the history of a store's logs. It is empty if none was ever recorded.
pub(crate) fn history(layout: &Layout) -> Result<History, Error> {
    let path = layout.history();
    match fs::read(&path) {
        Ok(bytes) => History::decode(&bytes).map_err(|what| Error::damaged(&path, 0, what)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(History::default()),
        Err(error) => Err(error).doing("cannot read", &path),
    }
}

/// Reads the name of a store. A store without a name gets one.
pub(crate) fn id(layout: &Layout) -> Result<StoreId, Error> {
    let path = layout.id();
    match fs::read(&path) {
        Ok(bytes) => String::from_utf8_lossy(&bytes)
            .parse()
            .map_err(|_| Error::damaged(&path, 0, "not the id of a store")),
        Err(error) if error.kind() == ErrorKind::NotFound => write_id(layout),
        Err(error) => Err(error).doing("cannot read", &path),
    }
}

/// Gives a store a new name.
fn write_id(layout: &Layout) -> Result<StoreId, Error> {
    let (id, new) = (StoreId::random(), layout.dir().join("id.new"));
    write_durably(&new, format!("{id}\n").as_bytes())?;
    disk::rename(&new, &layout.id())?;
    disk::sync_dir(layout.dir()).map(|()| id)
}

/// Runs the job for every range, on as many threads as there are processors. If several fail, returns the
/// error of the lowest range.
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
