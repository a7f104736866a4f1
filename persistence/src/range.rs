//! State of one range in a running store.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};

use crate::log::LogFile;
use crate::log::pending::PendingRecords;
use crate::manifest::Manifest;

/// Delay before retrying a rewrite that failed, for example because the disk was full.
const REWRITE_RETRY: Duration = Duration::from_secs(60);

/// The state of a single range. The struct is aligned so that the mutexes of two ranges never share a cache
/// line.
#[derive(Debug)]
#[repr(align(128))]
pub(crate) struct Range {
    /// Mutations queued for the writer. This is a leaf lock, acquired while the caller holds its partition
    /// lock.
    pub(crate) pending: Mutex<PendingRecords>,
    /// Files with unsynced data, and the offset up to which each has been written.
    pub(crate) unsynced: Mutex<Vec<UnsyncedFile>>,
    /// The on-disk manifest.
    pub(crate) manifest: Mutex<Manifest>,
    /// Start offset of the active incremental file.
    pub(crate) increment_start: AtomicU64,
    /// Offset up to which the log stream is durable.
    pub(crate) durable_end: AtomicU64,
    /// Number of times that the log stream has restarted.
    pub(crate) restarts: AtomicU64,
    pub(crate) base_bytes: AtomicU64,
    /// Total size of all incremental files in bytes.
    pub(crate) log_bytes: AtomicU64,
    pub(crate) rewriting: AtomicBool,
    /// Earliest time to retry a failed rewrite.
    pub(crate) retry_at: Mutex<Option<Instant>>,
}

/// A file with unsynced data.
#[derive(Debug, Clone)]
pub(crate) struct UnsyncedFile {
    pub(crate) log: Arc<LogFile>,
    pub(crate) end: u64,
    /// The log stream's restart count at the time of the write.
    pub(crate) restarts: u64,
}

/// File sizes for one range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RangeStatus {
    /// Size of the base file in bytes.
    pub base_bytes: u64,
    /// Total size of all incremental files in bytes.
    pub log_bytes: u64,
    /// True while the range is being rewritten.
    pub rewriting: bool,
}

impl Range {
    /// Creates a range whose log stream ends at `end` and whose incremental files total `log_bytes` bytes.
    pub(crate) fn new(manifest: Manifest, end: u64, log_bytes: u64) -> Range {
        Range {
            pending: Mutex::new(PendingRecords::new(end)),
            unsynced: Mutex::new(Vec::new()),
            increment_start: AtomicU64::new(0),
            durable_end: AtomicU64::new(end),
            restarts: AtomicU64::new(0),
            base_bytes: AtomicU64::new(manifest.base.map_or(0, |(_, length)| length)),
            log_bytes: AtomicU64::new(log_bytes),
            manifest: Mutex::new(manifest),
            rewriting: AtomicBool::new(false),
            retry_at: Mutex::new(None),
        }
    }

    /// Records that bytes were written to this file, up to this offset.
    pub(crate) fn mark_written(&self, log: &Arc<LogFile>, end: u64) {
        let mut unsynced = self.unsynced.lock();
        match unsynced.last_mut() {
            Some(last) if Arc::ptr_eq(&last.log, log) => last.end = end,
            _ => {
                let restarts = self.restarts.load(Ordering::Acquire);
                unsynced.push(UnsyncedFile { log: Arc::clone(log), end, restarts });
            }
        }
    }

    /// Restarts the log stream at this offset, in a file that is still empty.
    pub(crate) fn restart_at(&self, start: u64) {
        // The syncer records end offsets under the same lock, so it cannot record one for the old stream
        // after this.
        let mut unsynced = self.unsynced.lock();
        unsynced.clear();
        self.restarts.fetch_add(1, Ordering::AcqRel);
        self.durable_end.store(start, Ordering::Release);
        self.base_bytes.store(0, Ordering::Relaxed);
        self.log_bytes.store(0, Ordering::Relaxed);
    }

    /// Records that these bytes of the log are durable.
    pub(crate) fn mark_synced(&self, file: &UnsyncedFile) {
        let _noted = self.unsynced.lock();
        if file.restarts == self.restarts.load(Ordering::Acquire) {
            self.durable_end.fetch_max(file.end, Ordering::Release);
        }
    }

    pub(crate) fn finish_rewrite(&self, failed_at: Option<Instant>) {
        *self.retry_at.lock() = failed_at.map(|now| now + REWRITE_RETRY);
        self.rewriting.store(false, Ordering::Release);
    }

    pub(crate) fn status(&self) -> RangeStatus {
        RangeStatus {
            base_bytes: self.base_bytes.load(Ordering::Relaxed),
            log_bytes: self.log_bytes.load(Ordering::Relaxed),
            rewriting: self.rewriting.load(Ordering::Relaxed),
        }
    }
}
