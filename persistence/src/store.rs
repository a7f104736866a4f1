//! The store API: append, wait, rewrite, close.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::RANGES;
use shared::slot::Slot;

use crate::base::new::RewriteReport;
use crate::config::{Config, Fsync, RewritePolicy};
use crate::disk;
use crate::error::Error;
use crate::follow::{Followers, LogFollower};
use crate::generation::{AppendOutcome, Generation, GenerationWatermark};
use crate::history::{LogHistory, Offsets};
use crate::layout::StoreLayout;
use crate::log::piece::LogChunk;
use crate::log::rewrite::{Rewrite, RewriteStep, SlotDump};
use crate::log::writer::LogWriter;
use crate::manifest::{InstallError, Manifest, write_durably};
use crate::poison::Poison;
use crate::range::{Range, RangeStatus};
use crate::receive::RangeReceiver;
use crate::recovery::{self, RecoveryReport, Replay};
use crate::signal::{Signal, Urgency};
use crate::state::{AppendBatch, Core};
use crate::store_id::StoreId;
use crate::sync::Syncer;
use crate::threads::Threads;

/// An open store of slot ranges. Clones refer to the same store. When the last clone is dropped, the store
/// writes everything pending and stops its threads.
#[derive(Debug, Clone)]
pub struct Store {
    owner: Arc<Owner>,
}

/// State shared by a store's handles but not its threads, so it is dropped with the last handle and shuts the
/// store down.
#[derive(Debug)]
struct Owner {
    core: Arc<Core>,
    /// The writer and syncer. They are stored here until a caller takes ownership of them.
    drivers: Mutex<Option<(LogWriter, Syncer)>>,
    threads: Mutex<Option<Threads>>,
}

/// Store status, for INFO and metrics.
#[derive(Debug, Clone)]
pub struct StoreStatus {
    /// The reason the store stopped accepting writes, or `None` if it still accepts them.
    pub poisoned: Option<Arc<str>>,
    /// The last written generation.
    pub written: Generation,
    /// The last durable generation.
    pub durable: Generation,
    /// Bytes buffered in memory and not yet written.
    pub pending_bytes: u64,
    /// Number of group commits so far.
    pub group_commits: u64,
    /// Duration of the last group commit.
    pub last_commit: Duration,
    /// File sizes for each range.
    pub ranges: Vec<RangeStatus>,
}

impl Store {
    /// Opens or creates the store in a directory and replays its contents. Ranges are replayed in parallel,
    /// each in order.
    ///
    /// Nothing is written until you call [`Store::start`] or step the [`Store::drivers`] manually.
    ///
    /// # Errors
    ///
    /// Returns [`Error::InUse`], [`Error::Damaged`], [`Error::Version`], or [`Error::Replay`] without
    /// modifying any live file. Returns [`Error::Io`] if an I/O error occurs.
    pub fn open(config: &Config, replay: &impl Replay) -> Result<(Store, RecoveryReport), Error> {
        let layout = StoreLayout::new(&config.dir).with_skipped(&config.skipped);
        let (lock, recovered, report) = recovery::open(&layout, config.cut_torn, replay)?;
        let history = recovery::read_history(&layout)?;
        let id = recovery::read_or_create_id(&layout)?;
        let incomplete = AtomicBool::new(disk::exists(&layout.incomplete_marker())?);
        let ends: Offsets = std::array::from_fn(|range| recovered[range].increment.end);
        let ranges = Box::new(std::array::from_fn(|range| {
            Range::new(recovered[range].manifest.clone(), ends[range], recovered[range].log_bytes)
        }));
        let core = Arc::new(Core {
            layout,
            id,
            ranges,
            all_ranges: Mutex::new(()),
            incomplete,
            poison: Poison::default(),
            open_generation: AtomicU64::new(1),
            written: GenerationWatermark::default(),
            durable: GenerationWatermark::default(),
            wanted_durable: AtomicU64::new(0),
            writer_signal: Signal::default(),
            syncer_signal: Signal::default(),
            syncing: AtomicBool::new(false),
            drop_journal: AtomicBool::new(false),
            stop_writer: AtomicBool::new(false),
            stop_syncer: AtomicBool::new(false),
            #[cfg(feature = "sim")]
            drivers: Mutex::default(),
            group_commits: AtomicU64::new(0),
            last_commit_us: AtomicU64::new(0),
            followers: Followers::new(ends),
            history: Mutex::new(history),
            fsync: AtomicU8::new(config.fsync as u8),
            rewriting: Mutex::new(config.rewriting),
            _lock: lock,
        });
        let increments = recovered.into_iter().map(|range| range.increment).collect();
        let drivers = (LogWriter::new(Arc::clone(&core), increments), Syncer::new(Arc::clone(&core)));
        let owner = Owner { core, drivers: Mutex::new(Some(drivers)), threads: Mutex::new(None) };
        Ok((Store { owner: Arc::new(owner) }, report))
    }

    pub(crate) fn core(&self) -> &Core {
        &self.owner.core
    }

    /// Starts the writer and syncer threads. Does nothing if the [`Store::drivers`] have been taken.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Io`] if a thread cannot be spawned.
    pub fn start(&self) -> Result<(), Error> {
        if let Some((writer, syncer)) = self.drivers() {
            *self.owner.threads.lock() = Some(Threads::start(writer, syncer)?);
        }
        Ok(())
    }

    /// Takes ownership of the writer and syncer so that the caller can drive them manually instead of calling
    /// [`Store::start`]. They can be taken only once.
    pub fn drivers(&self) -> Option<(LogWriter, Syncer)> {
        self.owner.drivers.lock().take()
    }

    /// Appends a mutation for a slot. `encode` writes the mutation's bytes to the buffer. The caller must
    /// hold the slot's write lock.
    ///
    /// Never blocks on disk I/O. Costs 20 ns more than the encoding alone; see the crate docs for the
    /// measurement.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] if the store is poisoned, in which case nothing is appended.
    #[inline]
    pub fn append(&self, slot: Slot, encode: impl FnOnce(&mut Vec<u8>)) -> Result<AppendOutcome, Error> {
        let core = &*self.owner.core;
        core.poison.check()?;
        let appended = core.ranges[slot.range()].pending.lock().append(slot, encode);
        let Ok(appended) = appended else { return Err(self.poison_on_bad_item(slot)) };
        core.notify_append(appended);
        Ok(appended)
    }

    /// Starts a batch of appends. Until it is dropped, the thread must not await or append to another store.
    pub fn begin_batch(&self) -> AppendBatch<'_> {
        self.owner.core.begin_batch()
    }

    /// Poisons the store. The keyspace has already changed but the change was not logged, so no later write
    /// may be acknowledged.
    #[cold]
    pub(crate) fn poison_on_bad_item(&self, slot: Slot) -> Error {
        self.owner.core.poison_with_reason(&format!(
            "an effect for slot {slot} is too long, or its encoder truncated the buffer"
        ));
        self.owner.core.poison.error()
    }

    /// Returns a generation that covers everything appended so far.
    pub fn generation(&self) -> Generation {
        Generation(self.owner.core.open_generation.load(Ordering::Acquire))
    }

    /// The last written generation. It survives a process crash.
    pub fn written(&self) -> Generation {
        self.owner.core.written.reached()
    }

    /// The last durable generation. It survives a power failure.
    pub fn durable(&self) -> Generation {
        self.owner.core.durable.reached()
    }

    /// The highest generation that a caller has asked to make durable.
    pub fn requested_durable(&self) -> Generation {
        Generation(self.owner.core.wanted_durable.load(Ordering::Acquire))
    }

    /// Waits until a generation is written. The writer starts immediately.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] if the store is poisoned.
    pub async fn wait_written(&self, generation: Generation) -> Result<(), Error> {
        let core = &*self.owner.core;
        core.request_write(generation);
        core.written.wait(generation, &core.poison).await
    }

    /// Triggers a write of the generation without waiting for the writer. The write normally runs on the
    /// calling thread. If an fsync is running or the writer is busy, the writer performs it as soon as
    /// possible instead.
    pub fn write_now(&self, generation: Generation) {
        let core = &*self.owner.core;
        if self.written() >= generation {
            return;
        }
        let wrote = !core.syncing.load(Ordering::Acquire)
            && self.owner.threads.lock().as_ref().is_some_and(Threads::write_now);
        if !wrote || self.written() < generation {
            core.writer_signal.raise(Urgency::Now);
        }
    }

    /// Blocking version of [`Store::wait_written`].
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] if the store is poisoned.
    pub fn wait_written_blocking(&self, generation: Generation) -> Result<(), Error> {
        let core = &*self.owner.core;
        core.request_write(generation);
        core.wait_written_blocking(generation)
    }

    /// Waits until a generation is durable. Regardless of the fsync policy, the next fsync starts immediately
    /// and is shared by all waiting callers.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] if the store is poisoned.
    pub async fn wait_durable(&self, generation: Generation) -> Result<(), Error> {
        let core = &*self.owner.core;
        core.request_sync(generation);
        core.durable.wait(generation, &core.poison).await
    }

    /// Starts the next fsync immediately, regardless of the fsync policy. Does not wait for it to finish.
    pub fn request_sync(&self, generation: Generation) {
        self.owner.core.request_sync(generation);
    }

    /// Waits until a generation is durable, without starting an fsync: the policy decides when that happens.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] if the store is poisoned.
    pub async fn wait_durable_passive(&self, generation: Generation) -> Result<(), Error> {
        let core = &*self.owner.core;
        core.durable.wait(generation, &core.poison).await
    }

    /// Blocking version of [`Store::wait_durable`].
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] if the store is poisoned.
    pub fn wait_durable_blocking(&self, generation: Generation) -> Result<(), Error> {
        let core = &*self.owner.core;
        core.request_sync(generation);
        core.wait_durable_blocking(generation)
    }

    /// Checks that the store still accepts writes.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] if the store no longer accepts writes because of an earlier failure.
    pub fn check(&self) -> Result<(), Error> {
        self.owner.core.poison.check()
    }

    /// Changes the fsync policy (`CONFIG SET appendfsync`).
    pub fn set_fsync(&self, fsync: Fsync) {
        self.owner.core.fsync.store(fsync as u8, Ordering::Relaxed);
        self.owner.core.syncer_signal.raise(Urgency::Now);
    }

    /// Changes the rewrite thresholds (`CONFIG SET auto-aof-rewrite-…`).
    pub fn set_rewrite_policy(&self, rewriting: RewritePolicy) {
        *self.owner.core.rewriting.lock() = rewriting;
    }

    /// Returns the range whose log is furthest over its limit, if any. Call [`Store::rewrite`] for it.
    pub fn rewrite_due(&self, now: Instant) -> Option<usize> {
        let RewritePolicy { percentage, min_bytes } = *self.owner.core.rewriting.lock();
        let bytes = |status: &RangeStatus| status.base_bytes + status.log_bytes;
        // The limit is store-wide. With a per-range limit, a shard with few ranges rewrote each one every
        // second under full load, cutting QUORUM write throughput to 0.9x.
        if self.owner.core.ranges.iter().map(|range| bytes(&range.status())).sum::<u64>() < min_bytes {
            return None;
        }
        let due = |range: &Range| {
            let status = range.status();
            let grown =
                u128::from(status.log_bytes) * 100 >= u128::from(status.base_bytes) * u128::from(percentage);
            percentage > 0
                && grown
                && bytes(&status) >= (min_bytes / RANGES as u64).max(1)
                && !status.rewriting
                && range.retry_at.lock().is_none_or(|at| at <= now)
        };
        let ranges = self.owner.core.ranges.iter().enumerate().filter(|(_, range)| due(range));
        ranges.max_by_key(|(_, range)| range.log_bytes.load(Ordering::Relaxed)).map(|(range, _)| range)
    }

    /// Starts rewriting a range's log into a new base file while writes continue. The caller drives the
    /// returned rewrite one step at a time. [`Store::rewrite`] runs all steps, blocking the thread.
    ///
    /// # Errors
    ///
    /// Returns [`Error::RewriteRunning`], [`Error::NoSuchRange`], [`Error::Poisoned`], or [`Error::Io`] if
    /// the rewrite cannot start. An I/O error leaves the store intact.
    pub fn begin_rewrite(&self, range: usize) -> Result<Rewrite, Error> {
        Rewrite::begin(&self.owner.core, range)
    }

    /// Rewrites a range, calling `dump` for each slot in order. The callback takes the lock that orders the
    /// slot's writes, calls [`SlotDump::begin`], pushes all the slot's entries, and releases the lock.
    ///
    /// Blocks on disk I/O. Another thread must drive the writer.
    ///
    /// # Errors
    ///
    /// Returns [`Error::SlotNotDumped`] or any of the errors that [`Store::begin_rewrite`] can return.
    pub fn rewrite(
        &self,
        range: usize,
        mut dump: impl FnMut(Slot, SlotDump<'_>),
    ) -> Result<RewriteReport, Error> {
        let mut rewrite = self.begin_rewrite(range)?;
        loop {
            match rewrite.step(&mut dump)? {
                RewriteStep::Working => {}
                RewriteStep::Waiting => rewrite.wait_blocking()?,
                RewriteStep::Done(report) => return Ok(report),
            }
        }
    }

    /// Schedules removal of the journal, including the old writes that it still contains. The next group
    /// commit creates a new journal.
    pub fn drop_journal(&self) {
        self.owner.core.drop_journal.store(true, Ordering::Release);
        self.owner.core.syncer_signal.raise(Urgency::Now);
    }

    /// End offset of each range's log stream, including unwritten data.
    pub fn end_offsets(&self) -> Offsets {
        std::array::from_fn(|range| self.owner.core.ranges[range].pending.lock().end())
    }

    /// Returns true if a range is being received or was only partly received. It then counts as empty,
    /// regardless of any appends.
    pub fn is_receiving(&self, range: usize) -> bool {
        self.owner.core.ranges.get(range).is_some_and(|range| range.manifest.lock().receiving)
    }

    /// Turns a partly received range into a regular empty one. Blocks on disk I/O.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Store::receive`].
    pub fn reset_range(&self, range: usize) -> Result<(), Error> {
        let mut receive = self.receive(range, 0)?;
        for slot in Slot::in_range(range) {
            receive.begin_slot(slot, 0);
            receive.end_slot(slot)?;
        }
        receive.finish().map(drop)
    }

    /// Returns the offset up to which each range's log stream has been written.
    pub fn written_end_offsets(&self) -> Offsets {
        self.owner.core.followers.end_offsets()
    }

    /// Creates a follower that receives all records written from now on.
    pub fn follow(&self) -> LogFollower {
        LogFollower::new(&self.owner.core)
    }

    /// Opens a range's log stream between two offsets. Returns `None` if the files do not go back that far.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Io`] if an I/O error occurs.
    pub fn read_log(&self, range: usize, from: u64, until: u64) -> Result<Option<LogChunk>, Error> {
        let core = &*self.owner.core;
        let state = core.ranges.get(range).ok_or(Error::NoSuchRange { range })?;
        self.flush_journaled(range)?;
        let manifest = state.manifest.lock();
        LogChunk::open(&core.layout.range(range), &manifest, from, until)
    }

    /// Writes any data that exists only in the journal to a range's log file.
    pub(crate) fn flush_journaled(&self, range: usize) -> Result<(), Error> {
        // If the background threads are not running, all journal data is already in the log files.
        let flush = self.owner.threads.lock().as_ref().map(|threads| threads.flush(range));
        flush.map_or(Ok(()), |flush| flush())
    }

    /// Returns the end offset of the log for a slot's range. If read while holding the slot's write lock,
    /// this offset corresponds exactly to the slot's current contents.
    pub fn cutoff_offset(&self, slot: Slot) -> u64 {
        self.owner.core.ranges[slot.range()].pending.lock().end()
    }

    /// Clears a range to receive a fresh copy, with the log stream beginning at `start`. Blocks on disk I/O.
    ///
    /// # Errors
    ///
    /// Returns [`Error::RewriteRunning`] if the range is being rewritten, [`Error::NoSuchRange`] if it does
    /// not exist, [`Error::Poisoned`] if the store is poisoned, or [`Error::Io`] if an I/O error occurs.
    pub fn receive(&self, range: usize, start: u64) -> Result<RangeReceiver, Error> {
        RangeReceiver::begin(&self.owner.core, range, start)
    }

    /// The store's id.
    pub fn id(&self) -> StoreId {
        self.owner.core.id
    }

    /// The log history.
    pub fn history(&self) -> LogHistory {
        self.owner.core.history.lock().clone()
    }

    /// Durably records the history. Call this before appending anything under a new history entry. Blocks on
    /// disk I/O.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Io`] if the history cannot be written. In that case, either the old history remains
    /// in effect or the store is poisoned.
    pub fn set_history(&self, history: LogHistory) -> Result<(), Error> {
        let core = &*self.owner.core;
        let mut noted = core.history.lock();
        let new = core.layout.dir().join("history.new");
        write_durably(&new, history.encode().as_bytes())?;
        let installed =
            disk::rename(&new, &core.layout.history()).and_then(|()| disk::sync_dir(core.layout.dir()));
        installed.inspect_err(|error| core.poison(error))?;
        *noted = history;
        Ok(())
    }

    /// Makes the store reject all further writes, as it does after a failed write to a log.
    pub fn poison(&self, error: &Error) {
        self.owner.core.poison(error);
    }

    /// The current state of the store.
    pub fn status(&self) -> StoreStatus {
        let core = &*self.owner.core;
        StoreStatus {
            poisoned: core.poison.reason(),
            written: self.written(),
            durable: self.durable(),
            pending_bytes: core.ranges.iter().map(|range| range.pending.lock().bytes() as u64).sum(),
            group_commits: core.group_commits.load(Ordering::Relaxed),
            last_commit: Duration::from_micros(core.last_commit_us.load(Ordering::Relaxed)),
            ranges: core.ranges.iter().map(Range::status).collect(),
        }
    }

    /// Closes the store. Everything appended becomes durable, later appends are rejected, and the manifests
    /// record the log end offsets. The directory is unlocked when the last handle is dropped.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] or [`Error::Io`] if some data could not be made durable.
    pub fn close(&self) -> Result<(), Error> {
        let core = &*self.owner.core;
        if let Some((mut writer, mut syncer)) = self.drivers() {
            writer.step()?;
            syncer.sync_now()?;
        }
        if let Some(threads) = self.owner.threads.lock().take() {
            threads.stop();
        }
        core.poison.check()?;
        core.poison.close();
        core.written.wake();
        core.durable.wake();
        self.record_durable_offsets()
    }

    /// Records each log's durable end offset in its manifest.
    pub(crate) fn record_durable_offsets(&self) -> Result<(), Error> {
        let core = &*self.owner.core;
        for range in core.ranges.iter() {
            let mut manifest = range.manifest.lock();
            let reaches = range.durable_end.load(Ordering::Acquire);
            if reaches > manifest.reaches {
                let noted = Manifest { reaches, ..manifest.clone() };
                noted.install(&core.layout.range(manifest.range)).map_err(InstallError::cause)?;
                *manifest = noted;
            }
        }
        Ok(())
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        if let Some(threads) = self.threads.lock().take() {
            threads.stop();
        }
    }
}
