//! The node's append-only log. Records writes, and rewrites each slot range's log as it grows.
//!
//! - [`replay`]: restores the keyspace. [`damage`]: handles slot ranges that cannot be restored.
//! - [`rebuild`]: reads slots back while the node is running.
//! - [`renames`]: logs a rename to another slot without the value.
//! - [`snapshot_file`]: the RDB file for backups.

pub mod damage;
pub mod rebuild;
pub mod renames;
pub mod replay;
pub mod snapshot_file;

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard};
use persistence::{AppendOutcome, Fsync, Generation, Offsets, Replay, RewritePolicy, RewriteReport, Store};
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::RANGES;
use shared::slot::Slot;

use self::replay::push_base_entry;
use self::snapshot_file::SnapshotStatus;
use crate::command::CommandError;
use crate::config::Config;
use crate::config::validated::AppendFsync;
use crate::keyspace::Keyspace;

/// Interval between rewrite checks, in milliseconds.
const REWRITE_LOOK_MS: u64 = 500;

/// The node's append-only log. Nothing is written to it unless `appendonly` is enabled.
#[derive(Default)]
pub struct Log {
    store: Option<Store>,
    /// Slot ranges that cannot be served because their files are corrupt.
    damaged: Vec<usize>,
    /// Number of BGREWRITEAOF calls.
    asks: AtomicU64,
    /// Bitmask of ranges queued by BGREWRITEAOF.
    asked: AtomicU32,
    /// Bitmask of ranges whose last rewrite failed.
    rewrite_failed: AtomicU32,
    /// Number of range rewrites since startup.
    rewrites: AtomicU64,
    /// The progress of SAVE and BGSAVE.
    pub snapshot: Mutex<SnapshotStatus>,
    /// Held during a rewrite, and by [`Log::pause_rewrites`].
    rewriting: Mutex<()>,
    /// Per-range locks for [`Log::lock_intake`].
    intake: [Mutex<()>; RANGES],
    /// The log's end offset at the start of the current [`Log::with_frozen_offset`] call, or `u64::MAX` if no
    /// call is in progress.
    applied_up_to: AtomicU64,
    /// See [`Log::linked_until`]. Locked while links are being materialized.
    linked_until: Mutex<Offsets>,
}

impl Log {
    /// Opens the log with the given settings and replays it, skipping the `damaged` ranges.
    ///
    /// # Errors
    ///
    /// Fails if the directory is in use, an I/O error occurs, a file is corrupt or has an unknown version, or
    /// an entry cannot be replayed.
    pub fn open(
        config: &Config,
        damaged: Vec<usize>,
        replay: &impl Replay,
    ) -> Result<Log, persistence::Error> {
        let mut log = Log { damaged, applied_up_to: AtomicU64::new(u64::MAX), ..Log::default() };
        log.snapshot.get_mut().saved_s = time::now_ms() / 1_000;
        if !config.appendonly {
            return Ok(log);
        }
        let store_config = persistence::Config {
            dir: damage::log_dir(config),
            fsync: fsync_policy(config.appendfsync),
            rewriting: rewrite_policy(config),
            cut_torn: config.load_truncated,
            skipped: log.damaged.clone(),
        };
        let (store, report) = Store::open(&store_config, replay)?;
        for torn in report.truncated_tails() {
            tracing::warn!(file = %torn.file.display(), at = torn.at, bytes = torn.bytes, "truncated a torn write at the end of the log");
        }
        tracing::info!("DB loaded from append only file: {report}");
        store.start()?;
        log.store = Some(store);
        Ok(log)
    }

    /// Appends encoded commands to a slot's log. This is called under the partition lock, so the log order
    /// matches the execution order.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::Misconfigured`] if the store rejects the write, e.g. after a disk failure.
    #[inline]
    pub fn append(&self, slot: Slot, effects: &[u8]) -> Result<Option<AppendOutcome>, CommandError> {
        #[cfg(feature = "sim")]
        if rustidocs_runtime::sim::trigger_bug("answer-before-append") {
            return Ok(self.append_later(slot, effects));
        }
        let Some(store) = &self.store else { return Ok(None) };
        store.append(slot, |buffer| buffer.extend_from_slice(effects)).map(Some).map_err(to_command_error)
    }

    /// Atomically appends a multi-slot write to the logs of its slots. After a crash, either all of its
    /// records are present or none are.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::Misconfigured`] if the store rejects the write, e.g. after a disk failure.
    pub fn append_atomic<'e>(
        &self,
        effects: impl Iterator<Item = (Slot, &'e [u8])>,
    ) -> Result<Option<AppendOutcome>, CommandError> {
        self.store.as_ref().map(|store| store.append_atomic(effects).map_err(to_command_error)).transpose()
    }

    /// Injects a bug that sends the reply just before the write is logged.
    #[cfg(feature = "sim")]
    fn append_later(&self, slot: Slot, effects: &[u8]) -> Option<AppendOutcome> {
        let (store, effects) = (self.store.clone()?, effects.to_owned());
        let generation = store.generation();
        rustidocs_runtime::task::spawn(async move {
            time::sleep(Duration::from_millis(20)).await;
            let _late = store.append(slot, |buffer| buffer.extend_from_slice(&effects));
        });
        Some(AppendOutcome { generation, backpressure: false })
    }

    /// Checks that the log accepts writes.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::Misconfigured`] if an earlier failure has stopped the store.
    #[inline]
    pub fn check(&self) -> Result<(), CommandError> {
        self.store().map_or(Ok(()), Store::check).map_err(to_command_error)
    }

    /// Returns the store, if there is one.
    pub fn store(&self) -> Option<&Store> {
        self.store.as_ref()
    }

    /// Applies changed settings.
    pub fn configure(&self, config: &Config) {
        if let Some(store) = &self.store {
            store.set_fsync(fsync_policy(config.appendfsync));
            store.set_rewrite_policy(rewrite_policy(config));
        }
    }

    /// Schedules a sequential rewrite of all ranges (BGREWRITEAOF).
    pub fn request_rewrite(&self) {
        self.asks.fetch_add(1, Ordering::AcqRel);
        self.asked.store((1 << RANGES) - 1, Ordering::Release);
    }

    /// Returns true if a range is being rewritten or BGREWRITEAOF has not finished.
    pub fn is_rewriting(&self) -> bool {
        self.asked.load(Ordering::Acquire) != 0
            || self.store().is_some_and(|store| store.status().ranges.iter().any(|range| range.rewriting))
    }

    /// Returns true if any range's last rewrite failed, in which case its log keeps growing.
    pub fn rewrite_failed(&self) -> bool {
        self.rewrite_failed.load(Ordering::Relaxed) != 0
    }

    /// Returns the number of range rewrites since startup.
    pub fn rewrite_count(&self) -> u64 {
        self.rewrites.load(Ordering::Relaxed)
    }

    /// Waits until this generation is on disk.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::Misconfigured`] if the store fails before the generation reaches the disk.
    pub async fn wait_durable(&self, generation: Generation) -> Result<(), CommandError> {
        match &self.store {
            None => Ok(()),
            Some(store) => store.wait_durable(generation).await.map_err(to_command_error),
        }
    }

    /// Rewrites a slot range whenever its log outgrows its base file or BGREWRITEAOF queues it. Blocks the
    /// calling thread until shutdown.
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
            let has_succeeded = self.rewrite(store, keyspace, range);
            // After BGREWRITEAOF, previously deleted keys must not remain in either the base file or the
            // journal.
            if asks == self.asks.load(Ordering::Acquire)
                && self.asked.fetch_and(!(1 << range), Ordering::AcqRel) == 1 << range
            {
                store.drop_journal();
            }
            // Even an empty pause lets the runtime cancel this task on shutdown.
            let pause_ms = if has_succeeded || asked != 0 { 0 } else { REWRITE_LOOK_MS };
            time::sleep(Duration::from_millis(pause_ms)).await;
        }
    }

    /// Acquires the lock that guards incoming replication for a slot range. While the lock is held, each
    /// write from the primary is either both logged and applied, or neither. Must be acquired before any
    /// partition lock.
    pub fn lock_ingest(&self, range: usize) -> MutexGuard<'_, ()> {
        self.intake[range].lock()
    }

    /// Returns the replication offset, which is the sum of the log end offsets of all ranges. Records from a
    /// primary are counted only after they have been applied to the keyspace.
    pub fn offset(&self) -> u64 {
        let ends = self.store().map_or(0, |store| store.end_offsets().iter().sum());
        ends.min(self.applied_up_to.load(Ordering::SeqCst))
    }

    /// Freezes the reported replication offset while running `take`, which appends and then applies records
    /// from the primary.
    pub fn with_frozen_offset<T>(&self, take: impl FnOnce() -> T) -> T {
        self.applied_up_to.store(self.offset(), Ordering::SeqCst);
        let taken = take();
        self.applied_up_to.store(u64::MAX, Ordering::SeqCst);
        taken
    }

    /// Blocks until no range is being rewritten, and postpones rewrites until the guard is dropped. Must be
    /// called before any partition is locked.
    pub fn pause_rewrites(&self) -> MutexGuard<'_, ()> {
        self.rewriting.lock()
    }

    /// Rewrites a range and records the outcome. Returns true on success.
    fn rewrite(&self, store: &Store, keyspace: &Keyspace, range: usize) -> bool {
        let _rewriting = self.rewriting.lock();
        match self.write_base(store, keyspace, range) {
            Ok(report) => {
                self.rewrites.fetch_add(1, Ordering::Relaxed);
                self.rewrite_failed.fetch_and(!(1 << range), Ordering::Relaxed);
                tracing::info!(
                    range,
                    entries = report.entries,
                    bytes = report.base_bytes,
                    "rewrote a range of the log"
                );
                true
            }
            Err(error) => {
                self.rewrite_failed.fetch_or(1 << range, Ordering::Relaxed);
                tracing::warn!(range, %error, "failed to rewrite a log range");
                false
            }
        }
    }

    fn write_base(
        &self,
        store: &Store,
        keyspace: &Keyspace,
        range: usize,
    ) -> Result<RewriteReport, CommandError> {
        let _suspension = self.materialize_links(keyspace)?;
        if self.is_damaged() && self.has_links() {
            return Err(CommandError::from_static("a damaged range may need a renamed value from this log"));
        }
        let result = store.rewrite(range, |slot, dump| {
            let intake = self.lock_ingest(range);
            let partition = keyspace.lock_in_background(slot.partition());
            let globals_lock = keyspace.globals.lock_for_slot(slot);
            let mut entries = dump.begin();
            if let Some(globals) = keyspace.globals.entry(slot) {
                entries.push(|buffer| buffer.extend_from_slice(&globals));
            }
            let mut cold = Vec::new();
            partition
                .table(slot)
                .iter_in_memory(&mut cold)
                .for_each(|entry| push_base_entry(entry, &mut entries));
            drop((globals_lock, partition, intake));
            cold.iter().for_each(|entry| push_base_entry(entry, &mut entries));
        });
        result.map_err(|error| CommandError::owned(error.to_string()))
    }

    /// Flushes all data to disk and closes the store.
    ///
    /// # Errors
    ///
    /// Fails if the final write or fsync is unsuccessful, or if the store has already failed.
    pub fn close(&self) -> Result<(), persistence::Error> {
        self.store.as_ref().map_or(Ok(()), Store::close)
    }
}

fn to_command_error(error: persistence::Error) -> CommandError {
    CommandError::Misconfigured(error.to_string())
}

fn fsync_policy(policy: AppendFsync) -> Fsync {
    match policy {
        AppendFsync::Always => Fsync::Always,
        AppendFsync::EverySecond => Fsync::EverySecond,
        AppendFsync::No => Fsync::No,
    }
}

fn rewrite_policy(config: &Config) -> RewritePolicy {
    let percentage = u32::try_from(config.rewrite_percentage).unwrap_or(u32::MAX);
    RewritePolicy { percentage, min_bytes: config.rewrite_min_bytes }
}
