//! Shared state of a running store.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};

use parking_lot::Mutex;
use shared::limits::RANGES;

use crate::config::{Fsync, RewritePolicy};
use crate::error::Error;
use crate::follow::Followers;
use crate::generation::{AppendOutcome, Generation, GenerationWatermark};
use crate::history::LogHistory;
use crate::layout::StoreLayout;
use crate::lock::DirectoryLock;
use crate::poison::Poison;
use crate::range::Range;
use crate::signal::{Signal, Urgency};
use crate::store_id::StoreId;

thread_local! {
    /// The latest generation that this thread has appended to, while it has an [`AppendBatch`].
    static BATCHED: Cell<Option<Generation>> = const { Cell::new(None) };
}

/// Delays waking the writer for this thread's appends until it is dropped. If the batch ends by requesting a
/// sync, the syncer writes it, and the writer is not woken at all.
#[derive(Debug)]
pub struct AppendBatch<'c>(&'c Core);

impl Drop for AppendBatch<'_> {
    fn drop(&mut self) {
        let (core, generation) = (self.0, BATCHED.take().unwrap_or_default());
        // A slow fsync must not delay the write.
        let syncs_next = || {
            core.wanted_durable.load(Ordering::SeqCst) >= generation.0 && !core.syncing.load(Ordering::SeqCst)
        };
        if core.written.reached() < generation && !syncs_next() {
            core.writer_signal.raise_after_lock(Urgency::Soon);
        }
    }
}

/// Shared state of a running store.
#[derive(Debug)]
pub(crate) struct Core {
    pub(crate) layout: StoreLayout,
    pub(crate) id: StoreId,
    pub(crate) ranges: Box<[Range; RANGES]>,
    /// Held for operations that must be atomic across ranges: appending the parts of a write, taking a
    /// generation, and listing it for the syncer. Acquired before any range lock.
    pub(crate) all_ranges: Mutex<()>,
    /// True while the store is marked by [`Store::mark_incomplete`](crate::Store::mark_incomplete).
    pub(crate) incomplete: AtomicBool,
    pub(crate) poison: Poison,
    /// The generation that the writer takes next.
    pub(crate) open_generation: AtomicU64,
    pub(crate) written: GenerationWatermark,
    pub(crate) durable: GenerationWatermark,
    /// The highest generation for which a caller has requested durability.
    pub(crate) wanted_durable: AtomicU64,
    /// True while an fsync is running.
    pub(crate) syncing: AtomicBool,
    /// True if the syncer should remove the journal.
    pub(crate) drop_journal: AtomicBool,
    pub(crate) writer_signal: Signal,
    pub(crate) syncer_signal: Signal,
    pub(crate) stop_writer: AtomicBool,
    pub(crate) stop_syncer: AtomicBool,
    /// Handles to the writer and syncer. They let a caller perform the work directly instead of blocking.
    #[cfg(feature = "sim")]
    pub(crate) drivers: Mutex<std::sync::Weak<crate::threads::Drivers>>,
    pub(crate) group_commits: AtomicU64,
    /// Duration of the last group commit in microseconds.
    pub(crate) last_commit_us: AtomicU64,
    pub(crate) followers: Followers,
    /// The on-disk log history.
    pub(crate) history: Mutex<LogHistory>,
    pub(crate) fsync: AtomicU8,
    pub(crate) rewriting: Mutex<RewritePolicy>,
    pub(crate) _lock: DirectoryLock,
}

impl Core {
    pub(crate) fn fsync(&self) -> Fsync {
        Fsync::from_code(self.fsync.load(Ordering::Relaxed))
    }

    pub(crate) fn poison(&self, error: &Error) {
        self.poison_with_reason(&error.to_string());
    }

    pub(crate) fn poison_with_reason(&self, reason: &str) {
        self.poison.set(reason);
        self.written.wake();
        self.durable.wake();
    }

    /// Notifies the writer of an append.
    #[inline]
    pub(crate) fn notify_append(&self, appended: AppendOutcome) {
        match BATCHED.get() {
            _ if appended.backpressure => self.writer_signal.raise_after_lock(Urgency::Now),
            Some(latest) => BATCHED.set(Some(latest.max(appended.generation))),
            None => self.writer_signal.raise_after_lock(Urgency::Soon),
        }
    }

    pub(crate) fn begin_batch(&self) -> AppendBatch<'_> {
        BATCHED.set(BATCHED.get().or(Some(Generation::NONE)));
        AppendBatch(self)
    }

    /// Marks this generation as written. `behind` means a log needs OS writeback.
    pub(crate) fn mark_written(&self, generation: Generation, behind: bool) {
        self.written.publish(generation);
        let wanted = self.wanted_durable.load(Ordering::Acquire) > self.durable.reached().0;
        let now = wanted || behind || self.fsync() == Fsync::Always;
        self.syncer_signal.raise(if now { Urgency::Now } else { Urgency::Soon });
    }

    /// Starts the next group commit immediately, because a caller is waiting for this generation to become
    /// durable.
    pub(crate) fn request_sync(&self, generation: Generation) {
        if self.durable.reached() < generation {
            self.wanted_durable.fetch_max(generation.0, Ordering::SeqCst);
            if self.written.reached() >= generation || !self.syncing.load(Ordering::SeqCst) {
                // The syncer writes pending data first, so each fsync covers everything and no other thread
                // has to wake up.
                self.syncer_signal.raise(Urgency::Now);
            }
            // Otherwise an fsync is running. The next starts right after it and covers everything appended by
            // then.
        }
    }

    pub(crate) fn request_write(&self, generation: Generation) {
        if self.written.reached() < generation {
            self.writer_signal.raise(Urgency::Now);
        }
    }

    /// Blocks until the generation is written.
    pub(crate) fn wait_written_blocking(&self, generation: Generation) -> Result<(), Error> {
        #[cfg(feature = "sim")]
        while self.written.reached() < generation {
            crate::threads::drive(self)?;
        }
        self.written.wait_blocking(generation, &self.poison)
    }

    /// Blocks until the generation is durable.
    pub(crate) fn wait_durable_blocking(&self, generation: Generation) -> Result<(), Error> {
        #[cfg(feature = "sim")]
        while self.durable.reached() < generation {
            crate::threads::drive(self)?;
        }
        self.durable.wait_blocking(generation, &self.poison)
    }
}
