//! State that all parts of a running store share.

use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};

use parking_lot::Mutex;
use shared::limits::RANGES;

use crate::config::{Fsync, Rewriting};
use crate::error::Error;
use crate::follow::Followers;
use crate::generation::{Appended, Generation, Progress};
use crate::history::History;
use crate::layout::Layout;
use crate::lock::DirectoryLock;
use crate::poison::Poison;
use crate::range::Range;
use crate::signal::{Signal, Urgency};
use crate::store_id::StoreId;

/// State that all parts of a running store share.
#[derive(Debug)]
pub(crate) struct Core {
    pub(crate) layout: Layout,
    pub(crate) id: StoreId,
    pub(crate) ranges: Box<[Range; RANGES]>,
    /// Held by a step that must happen to all ranges at once: appending the parts of a write, taking a
    /// generation, and listing it for the syncer. It is taken before any lock of a range.
    pub(crate) all_ranges: Mutex<()>,
    /// True while the store has the mark of [`Store::mark_incomplete`](crate::Store::mark_incomplete).
    pub(crate) incomplete: AtomicBool,
    pub(crate) poison: Poison,
    /// The generation that the writer takes next.
    pub(crate) open_generation: AtomicU64,
    pub(crate) written: Progress,
    pub(crate) durable: Progress,
    /// The highest generation that a caller waits for to become durable.
    pub(crate) wanted_durable: AtomicU64,
    /// True while an fsync runs.
    pub(crate) syncing: AtomicBool,
    /// True if the syncer is to remove the journal.
    pub(crate) drop_journal: AtomicBool,
    pub(crate) writer_signal: Signal,
    pub(crate) syncer_signal: Signal,
    pub(crate) stop_writer: AtomicBool,
    pub(crate) stop_syncer: AtomicBool,
    /// Writer and syncer, for callers that would block until they have run.
    #[cfg(feature = "sim")]
    pub(crate) drivers: Mutex<std::sync::Weak<crate::threads::Drivers>>,
    pub(crate) group_commits: AtomicU64,
    /// Duration of the last group commit, microseconds.
    pub(crate) last_commit_us: AtomicU64,
    pub(crate) followers: Followers,
    /// The history of the log, as it is on the disk.
    pub(crate) history: Mutex<History>,
    pub(crate) fsync: AtomicU8,
    pub(crate) rewriting: Mutex<Rewriting>,
    pub(crate) _lock: DirectoryLock,
}

impl Core {
    pub(crate) fn fsync(&self) -> Fsync {
        Fsync::from_code(self.fsync.load(Ordering::Relaxed))
    }

    pub(crate) fn poison(&self, error: &Error) {
        self.poison_because(&error.to_string());
    }

    pub(crate) fn poison_because(&self, reason: &str) {
        self.poison.set(reason);
        self.written.wake();
        self.durable.wake();
    }

    /// Tells the writer that something was appended.
    #[inline]
    pub(crate) fn appended(&self, appended: Appended) {
        self.writer_signal.raise_after_lock(if appended.backpressure { Urgency::Now } else { Urgency::Soon });
    }

    /// Records that the writer has written this generation. `behind`: the system should begin to write a log
    /// to the disk.
    pub(crate) fn written_up_to(&self, generation: Generation, behind: bool) {
        self.written.publish(generation);
        let wanted = self.wanted_durable.load(Ordering::Acquire) > self.durable.reached().0;
        let now = wanted || behind || self.fsync() == Fsync::Always;
        self.syncer_signal.raise(if now { Urgency::Now } else { Urgency::Soon });
    }

    /// Starts the next group commit at once, because somebody waits for this generation to become durable.
    pub(crate) fn want_durable(&self, generation: Generation) {
        if self.durable.reached() < generation {
            self.wanted_durable.fetch_max(generation.0, Ordering::SeqCst);
            if self.written.reached() >= generation || !self.syncing.load(Ordering::SeqCst) {
                // The syncer first writes what is pending. So no fsync is spent on less, and no other thread
                // must wake up for it.
                self.syncer_signal.raise(Urgency::Now);
            }
            // Otherwise an fsync runs. The next one begins when it ends, with everything that comes until
            // then.
        }
    }

    pub(crate) fn want_written(&self, generation: Generation) {
        if self.written.reached() < generation {
            self.writer_signal.raise(Urgency::Now);
        }
    }

    /// Waits as a thread until the generation is written.
    pub(crate) fn wait_written_blocking(&self, generation: Generation) -> Result<(), Error> {
        #[cfg(feature = "sim")]
        while self.written.reached() < generation {
            crate::threads::drive(self)?;
        }
        self.written.wait_blocking(generation, &self.poison)
    }

    /// Waits as a thread until the generation is durable.
    pub(crate) fn wait_durable_blocking(&self, generation: Generation) -> Result<(), Error> {
        #[cfg(feature = "sim")]
        while self.durable.reached() < generation {
            crate::threads::drive(self)?;
        }
        self.durable.wait_blocking(generation, &self.poison)
    }
}
