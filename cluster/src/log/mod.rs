//! The log of a node: appends effects, and rewrites ranges that have grown.
//!
//! - [`replay`]: restores the keys from it. [`damage`]: ranges that cannot be restored.

pub mod damage;
pub mod replay;

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard};
use persistence::{Appended, Fsync, Generation, Rewriting, Store};
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::RANGES;
use shared::slot::Slot;

use self::replay::{KeyspaceReplay, write_base_entry};
use crate::command::CommandError;
use crate::config::Config;
use crate::config::validated::AppendFsync;
use crate::keyspace::Keyspace;

/// Time between two searches for ranges to rewrite, milliseconds.
const REWRITE_LOOK_MS: u64 = 500;

/// The log of a node. Without `appendonly` it stores nothing.
pub struct Log {
    store: Option<Store>,
    /// The ranges that are not served.
    damaged: Vec<usize>,
    /// Counts the calls of BGREWRITEAOF.
    asks: AtomicU64,
    /// Ranges that BGREWRITEAOF wants to rewrite, one bit each.
    asked: AtomicU32,
    /// Ranges whose last rewrite failed, one bit each.
    rewrite_failed: AtomicU32,
    /// Number of ranges that were rewritten since the start.
    rewrites: AtomicU64,
    /// Time at which everything was last known to be on disk, Unix seconds: LASTSAVE.
    saved_s: AtomicU64,
    /// Locks of [`Log::intake`], one for each range.
    intake: [Mutex<()>; RANGES],
    /// The offset at which the log ended before [`Log::taking`], while that runs. Otherwise `u64::MAX`.
    applied_up_to: AtomicU64,
}

impl Log {
    /// Opens the log with these settings, and replays its contents, except those of the `damaged` ranges.
    ///
    /// # Errors
    ///
    /// The folder is in use, a file cannot be read or written, is damaged or has an unknown version, or an
    /// entry cannot be replayed.
    pub fn open(
        config: &Config,
        damaged: Vec<usize>,
        replay: &KeyspaceReplay<'_>,
    ) -> Result<Log, persistence::Error> {
        let mut log = Log {
            store: None,
            damaged,
            asks: AtomicU64::new(0),
            asked: AtomicU32::new(0),
            rewrite_failed: AtomicU32::new(0),
            rewrites: AtomicU64::new(0),
            saved_s: AtomicU64::new(time::now_ms() / 1_000),
            intake: Default::default(),
            applied_up_to: AtomicU64::new(u64::MAX),
        };
        if !config.appendonly {
            return Ok(log);
        }
        let store_config = persistence::Config {
            dir: damage::folder(config),
            fsync: fsync(config.appendfsync),
            rewriting: rewriting(config),
            cut_torn: config.load_truncated,
            skipped: log.damaged.clone(),
        };
        let (store, report) = Store::open(&store_config, replay)?;
        for torn in report.torn() {
            tracing::warn!(file = %torn.file.display(), at = torn.at, bytes = torn.bytes, "cut off a torn end of the log");
        }
        tracing::info!("DB loaded from append only file: {report}");
        store.start()?;
        log.store = Some(store);
        Ok(log)
    }

    /// Appends effects to the log of a slot. Called under the lock of its partition, so the log has the order
    /// of the changes.
    ///
    /// # Errors
    ///
    /// [`CommandError::Misconfigured`] if the store refuses the write, as it does after a disk failure.
    #[inline]
    pub fn append(&self, slot: Slot, effects: &[u8]) -> Result<Option<Appended>, CommandError> {
        #[cfg(feature = "sim")]
        if rustidocs_runtime::sim::strikes("answer-before-append") {
            return Ok(self.append_later(slot, effects));
        }
        match &self.store {
            None => Ok(None),
            Some(store) => match store.append(slot, |buffer| buffer.extend_from_slice(effects)) {
                Ok(appended) => Ok(Some(appended)),
                Err(error) => Err(refused(&error)),
            },
        }
    }

    /// Appends the effects of one write to the logs of several slots. A crash keeps all of them or none.
    ///
    /// # Errors
    ///
    /// [`CommandError::Misconfigured`] if the store refuses the write, as it does after a disk failure.
    pub fn append_atomic<'e>(
        &self,
        effects: impl Iterator<Item = (Slot, &'e [u8])>,
    ) -> Result<Option<Appended>, CommandError> {
        self.store
            .as_ref()
            .map(|store| store.append_atomic(effects).map_err(|error| refused(&error)))
            .transpose()
    }

    /// A planted fault: the reply leaves a moment before its effects are in the log.
    #[cfg(feature = "sim")]
    fn append_later(&self, slot: Slot, effects: &[u8]) -> Option<Appended> {
        let (store, effects) = (self.store.clone()?, effects.to_owned());
        let generation = store.generation();
        rustidocs_runtime::task::spawn(async move {
            time::sleep(Duration::from_millis(20)).await;
            let _late = store.append(slot, |buffer| buffer.extend_from_slice(&effects));
        });
        Some(Appended { generation, backpressure: false })
    }

    /// Checks that the log accepts writes.
    ///
    /// # Errors
    ///
    /// [`CommandError::Misconfigured`] if an earlier failure has stopped the store.
    #[inline]
    pub fn check(&self) -> Result<(), CommandError> {
        match &self.store {
            None => Ok(()),
            Some(store) => store.check().map_err(|error| refused(&error)),
        }
    }

    /// Returns the store, if there is one.
    pub fn store(&self) -> Option<&Store> {
        self.store.as_ref()
    }

    /// Applies changed settings.
    pub fn configure(&self, config: &Config) {
        if let Some(store) = &self.store {
            store.set_fsync(fsync(config.appendfsync));
            store.set_rewriting(rewriting(config));
        }
    }

    /// Starts the rewrite of all ranges, one after another: BGREWRITEAOF.
    pub fn ask_rewrite(&self) {
        self.asks.fetch_add(1, Ordering::AcqRel);
        self.asked.store((1 << RANGES) - 1, Ordering::Release);
    }

    /// Returns true if a range is being rewritten or BGREWRITEAOF has not finished.
    pub fn rewriting(&self) -> bool {
        self.asked.load(Ordering::Acquire) != 0
            || self
                .store
                .as_ref()
                .is_some_and(|store| store.status().ranges.iter().any(|range| range.rewriting))
    }

    /// Returns true if the last rewrite of any range failed. The log of that range goes on growing.
    pub fn rewrite_failed(&self) -> bool {
        self.rewrite_failed.load(Ordering::Relaxed) != 0
    }

    /// Returns the number of ranges that were rewritten since the start.
    pub fn rewrites(&self) -> u64 {
        self.rewrites.load(Ordering::Relaxed)
    }

    /// Records that everything is on disk now.
    pub fn saved(&self) {
        self.saved_s.store(time::now_ms() / 1_000, Ordering::Relaxed);
    }

    /// Returns the time at which everything was last known to be on disk, Unix seconds.
    pub fn saved_s(&self) -> u64 {
        self.saved_s.load(Ordering::Relaxed)
    }

    /// Waits until this generation is on disk.
    ///
    /// # Errors
    ///
    /// [`CommandError::Misconfigured`] if the store fails before that.
    pub async fn durable(&self, generation: Generation) -> Result<(), CommandError> {
        match &self.store {
            None => Ok(()),
            Some(store) => store.wait_durable(generation).await.map_err(|error| refused(&error)),
        }
    }

    /// Rewrites ranges that have outgrown their bases, and those of BGREWRITEAOF, until the node stops.
    /// Blocks its thread.
    pub async fn run_rewriter(&self, keyspace: &Keyspace) {
        let Some(store) = &self.store else { return };
        loop {
            let asked = self.asked.load(Ordering::Acquire);
            let range = if asked != 0 {
                Some(asked.trailing_zeros() as usize)
            } else {
                store.rewrite_due(Instant::now())
            };
            let Some(range) = range else {
                time::sleep(Duration::from_millis(REWRITE_LOOK_MS)).await;
                continue;
            };
            let asks = self.asks.load(Ordering::Acquire);
            self.rewrite(store, keyspace, range);
            // After BGREWRITEAOF no file has a key that was deleted before it: neither this base nor the
            // journal.
            if asks == self.asks.load(Ordering::Acquire)
                && self.asked.fetch_and(!(1 << range), Ordering::AcqRel) == 1 << range
            {
                store.drop_journal();
            }
            // Gives the runtime a chance to end this task when the node stops.
            time::sleep(Duration::ZERO).await;
        }
    }

    /// Locks the intake of a range. While the lock is held, each effect from a primary is both in the log and
    /// applied, or neither. It is taken before the lock of any partition.
    pub fn intake(&self, range: usize) -> MutexGuard<'_, ()> {
        self.intake[range].lock()
    }

    /// Returns the replication offset: the sum of the offsets at which the logs of all ranges end. Records of
    /// a primary count only when their effects are in the keys.
    pub fn offset(&self) -> u64 {
        let ends = self.store().map_or(0, |store| store.ends().iter().sum());
        ends.min(self.applied_up_to.load(Ordering::SeqCst))
    }

    /// Runs `take`, which appends records of a primary and then applies them. The offset stays meanwhile.
    pub fn taking<T>(&self, take: impl FnOnce() -> T) -> T {
        self.applied_up_to.store(self.offset(), Ordering::SeqCst);
        let taken = take();
        self.applied_up_to.store(u64::MAX, Ordering::SeqCst);
        taken
    }

    fn rewrite(&self, store: &Store, keyspace: &Keyspace, range: usize) {
        let result = store.rewrite(range, |slot, dump| {
            let _intake = self.intake(range);
            let partition = keyspace.lock(slot.partition());
            let _globals = keyspace.globals.lock_with(slot);
            let mut entries = dump.begin();
            if let Some(globals) = keyspace.globals.entry(slot) {
                entries.push(|buffer| buffer.extend_from_slice(&globals));
            }
            partition
                .table(slot)
                .iter()
                .for_each(|entry| entries.push(|buffer| write_base_entry(entry, buffer)));
        });
        match result {
            Ok(report) => {
                self.saved();
                self.rewrites.fetch_add(1, Ordering::Relaxed);
                self.rewrite_failed.fetch_and(!(1 << range), Ordering::Relaxed);
                tracing::info!(
                    range,
                    entries = report.entries,
                    bytes = report.base_bytes,
                    "rewrote a range of the log"
                );
            }
            Err(error) => {
                self.rewrite_failed.fetch_or(1 << range, Ordering::Relaxed);
                tracing::warn!(range, %error, "rewriting a range of the log failed");
            }
        }
    }

    /// Makes everything durable and closes the store.
    ///
    /// # Errors
    ///
    /// The last write or fsync fails, or the store has failed before.
    pub fn close(&self) -> Result<(), persistence::Error> {
        self.store.as_ref().map_or(Ok(()), Store::close)
    }
}

fn refused(error: &persistence::Error) -> CommandError {
    CommandError::Misconfigured(error.to_string())
}

fn fsync(policy: AppendFsync) -> Fsync {
    match policy {
        AppendFsync::Always => Fsync::Always,
        AppendFsync::EverySecond => Fsync::EverySecond,
        AppendFsync::No => Fsync::No,
    }
}

fn rewriting(config: &Config) -> Rewriting {
    let percentage = u32::try_from(config.rewrite_percentage).unwrap_or(u32::MAX);
    Rewriting { percentage, min_bytes: config.rewrite_min_bytes }
}
