//! The API of a store: append, wait, rewrite, close.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::RANGES;
use shared::slot::Slot;

use crate::base::new::RewriteReport;
use crate::config::{Config, Fsync, Rewriting};
use crate::disk;
use crate::error::Error;
use crate::follow::{Follower, Followers};
use crate::generation::{Appended, Generation, Progress};
use crate::history::{History, Offsets};
use crate::layout::Layout;
use crate::log::pending::Pending;
use crate::log::piece::LogPiece;
use crate::log::rewrite::{Rewrite, RewriteStep, SlotDump};
use crate::log::writer::{Increment, Writer};
use crate::manifest::{Manifest, NotInstalled, write_durably};
use crate::poison::Poison;
use crate::range::{Range, RangeStatus};
use crate::receive::Receive;
use crate::recovery::{self, Recovered, RecoveryReport, Replay};
use crate::signal::{Signal, Urgency};
use crate::state::Core;
use crate::store_id::StoreId;
use crate::sync::Syncer;
use crate::threads::Threads;

/// An open store of slot ranges. Clones refer to the same store. When the last clone is dropped, the store
/// writes everything pending and stops its threads.
#[derive(Debug, Clone)]
pub struct Store {
    owner: Arc<Owner>,
}

/// State that the handles of a store share, but not its threads. So it is dropped with the last handle, and
/// ends the store.
#[derive(Debug)]
struct Owner {
    core: Arc<Core>,
    /// Writer and syncer, until somebody takes them to drive them.
    drivers: Mutex<Option<(Writer, Syncer)>>,
    threads: Mutex<Option<Threads>>,
}

/// State of a store, for INFO and metrics.
#[derive(Debug, Clone)]
pub struct Status {
    /// The reason why the store takes no more writes, if it does not.
    pub poisoned: Option<Arc<str>>,
    /// The last written generation.
    pub written: Generation,
    /// The last durable generation.
    pub durable: Generation,
    /// Bytes that are in memory and not written yet.
    pub pending_bytes: u64,
    /// Number of group commits so far.
    pub group_commits: u64,
    /// Duration of the last group commit.
    pub last_commit: Duration,
    /// Sizes of each range.
    pub ranges: Vec<RangeStatus>,
}

impl Store {
    /// Opens the store of a directory, or makes it, and replays its contents. Ranges are replayed in
    /// parallel, each of them in order.
    ///
    /// Nothing is written until [`Store::start`] or until the [`Store::drivers`] are stepped.
    ///
    /// # Errors
    ///
    /// [`Error::InUse`], [`Error::Damaged`], [`Error::Version`], [`Error::Replay`]: no file that counts was
    /// changed. [`Error::Io`].
    pub fn open(config: &Config, replay: &impl Replay) -> Result<(Store, RecoveryReport), Error> {
        let layout = Layout::new(&config.dir).without(&config.skipped);
        let (lock, recovered, report) = recovery::open(&layout, config.cut_torn, replay)?;
        let history = recovery::history(&layout)?;
        let id = recovery::id(&layout)?;
        let incomplete = AtomicBool::new(recovery::is_incomplete(&layout)?);
        let ends = std::array::from_fn(|range| recovered.get(range).map_or(0, |range| range.end));
        let range = |of: &Recovered| Range::new(of.manifest.clone(), of.end, of.log_bytes);
        let ranges: Vec<Range> = recovered.iter().map(range).collect();
        let ranges: Box<[Range; RANGES]> =
            ranges.try_into().map_err(|_| Error::NoSuchRange { range: recovered.len() })?;
        let core = Arc::new(Core {
            layout,
            id,
            ranges,
            all_ranges: Mutex::new(()),
            incomplete,
            poison: Poison::default(),
            open_generation: AtomicU64::new(1),
            written: Progress::new(),
            durable: Progress::new(),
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
            fsync: AtomicU8::new(config.fsync.code()),
            rewriting: Mutex::new(config.rewriting),
            _lock: lock,
        });
        let increments = recovered.into_iter().map(Increment::from).collect();
        let drivers = (Writer::new(Arc::clone(&core), increments), Syncer::new(Arc::clone(&core)));
        let owner = Owner { core, drivers: Mutex::new(Some(drivers)), threads: Mutex::new(None) };
        Ok((Store { owner: Arc::new(owner) }, report))
    }

    pub(crate) fn core(&self) -> &Core {
        &self.owner.core
    }

    /// Starts the two threads that write and sync. Does nothing if somebody has taken the [`Store::drivers`].
    ///
    /// # Errors
    ///
    /// [`Error::Io`] if the system gives no thread.
    pub fn start(&self) -> Result<(), Error> {
        if let Some((writer, syncer)) = self.drivers() {
            *self.owner.threads.lock() = Some(Threads::start(writer, syncer)?);
        }
        Ok(())
    }

    /// The writer and the syncer, to be stepped by hand instead of [`Store::start`]. Only the first call
    /// returns them.
    pub fn drivers(&self) -> Option<(Writer, Syncer)> {
        self.owner.drivers.lock().take()
    }

    /// Appends an effect of a slot: `encode` adds its bytes to the buffer. Call it under the lock that orders
    /// the writes of this slot.
    ///
    /// Never waits for the disk. Costs 20 ns more than the encoding alone; the documentation of the crate
    /// says how this was measured.
    ///
    /// # Errors
    ///
    /// [`Error::Poisoned`]: nothing was taken.
    #[inline]
    pub fn append(&self, slot: Slot, encode: impl FnOnce(&mut Vec<u8>)) -> Result<Appended, Error> {
        let core = &*self.owner.core;
        core.poison.check()?;
        let appended = core.ranges[slot.range()].pending.lock().append(slot, encode);
        let Ok(appended) = appended else { return Err(self.refuse_item(slot)) };
        core.appended(appended);
        Ok(appended)
    }

    /// Poisons the store. The keyspace has changed already but the log lacks the effect, so nothing later may
    /// be acknowledged.
    #[cold]
    pub(crate) fn refuse_item(&self, slot: Slot) -> Error {
        self.owner
            .core
            .poison_because(&format!("an effect of slot {slot} is too long, or its encoder cut the buffer"));
        self.owner.core.poison.error()
    }

    /// A generation that is not before any effect appended so far.
    pub fn generation(&self) -> Generation {
        Generation(self.owner.core.open_generation.load(Ordering::Acquire))
    }

    /// The last written generation. It survives the end of the process.
    pub fn written(&self) -> Generation {
        self.owner.core.written.reached()
    }

    /// The last durable generation. It survives a power failure.
    pub fn durable(&self) -> Generation {
        self.owner.core.durable.reached()
    }

    /// Waits until a generation is written. The writer starts at once.
    ///
    /// # Errors
    ///
    /// [`Error::Poisoned`].
    pub async fn wait_written(&self, generation: Generation) -> Result<(), Error> {
        let core = &*self.owner.core;
        core.want_written(generation);
        core.written.wait(generation, &core.poison).await
    }

    /// Has a generation written, without waiting for it. The thread of the caller writes it, unless an fsync
    /// runs or the writer is busy. Then the writer does it at once.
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

    /// Waits like [`Store::wait_written`], for a thread that may block.
    ///
    /// # Errors
    ///
    /// [`Error::Poisoned`].
    pub fn wait_written_blocking(&self, generation: Generation) -> Result<(), Error> {
        let core = &*self.owner.core;
        core.want_written(generation);
        core.wait_written_blocking(generation)
    }

    /// Waits until a generation is durable. The next fsync starts at once under every policy, and serves all
    /// callers that wait.
    ///
    /// # Errors
    ///
    /// [`Error::Poisoned`].
    pub async fn wait_durable(&self, generation: Generation) -> Result<(), Error> {
        let core = &*self.owner.core;
        core.want_durable(generation);
        core.durable.wait(generation, &core.poison).await
    }

    /// Starts the next fsync at once under every policy, without waiting for it.
    pub fn want_durable(&self, generation: Generation) {
        self.owner.core.want_durable(generation);
    }

    /// Waits until a generation is durable, without starting an fsync: the policy decides when that happens.
    ///
    /// # Errors
    ///
    /// [`Error::Poisoned`].
    pub async fn reaches_durable(&self, generation: Generation) -> Result<(), Error> {
        let core = &*self.owner.core;
        core.durable.wait(generation, &core.poison).await
    }

    /// Waits like [`Store::wait_durable`], for a thread that may block.
    ///
    /// # Errors
    ///
    /// [`Error::Poisoned`].
    pub fn wait_durable_blocking(&self, generation: Generation) -> Result<(), Error> {
        let core = &*self.owner.core;
        core.want_durable(generation);
        core.wait_durable_blocking(generation)
    }

    /// Checks that the store still takes writes.
    ///
    /// # Errors
    ///
    /// [`Error::Poisoned`] if an earlier failure has stopped all writes.
    pub fn check(&self) -> Result<(), Error> {
        self.owner.core.poison.check()
    }

    /// Changes the fsync policy (`CONFIG SET appendfsync`).
    pub fn set_fsync(&self, fsync: Fsync) {
        self.owner.core.fsync.store(fsync.code(), Ordering::Relaxed);
        self.owner.core.syncer_signal.raise(Urgency::Now);
    }

    /// Changes the conditions for rewriting a range (`CONFIG SET auto-aof-rewrite-…`).
    pub fn set_rewriting(&self, rewriting: Rewriting) {
        *self.owner.core.rewriting.lock() = rewriting;
    }

    /// The range whose log has outgrown its limit most, if any has. Call [`Store::rewrite`] for it.
    pub fn rewrite_due(&self, now: Instant) -> Option<usize> {
        let Rewriting { percentage, min_bytes } = *self.owner.core.rewriting.lock();
        let bytes = |status: &RangeStatus| status.base_bytes + status.log_bytes;
        // The limit is for the whole store. With a limit for each range, a shard with few ranges rewrote each
        // of them every second under full load, and QUORUM had only 0.9 of its writes.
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

    /// Begins to rewrite a range: its log becomes a new base, while writes go on. The caller steps the
    /// result. [`Store::rewrite`] does all steps on a thread that may block.
    ///
    /// # Errors
    ///
    /// [`Error::RewriteRunning`], [`Error::NoSuchRange`], [`Error::Poisoned`], [`Error::Io`] (the store is as
    /// good as before).
    pub fn begin_rewrite(&self, range: usize) -> Result<Rewrite, Error> {
        Rewrite::begin(&self.owner.core, range)
    }

    /// Rewrites a range. `dump` is called for each of its slots in order. It takes the lock that orders the
    /// writes of the slot, calls [`SlotDump::begin`], pushes every entry of the slot, and releases the lock.
    ///
    /// Blocks for the disk. Another thread must drive the writer.
    ///
    /// # Errors
    ///
    /// Those of [`Store::begin_rewrite`], and [`Error::SlotNotDumped`].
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

    /// Has the journal removed soon, with the old writes that it still holds. The next group commit makes a
    /// new one.
    pub fn drop_journal(&self) {
        self.owner.core.drop_journal.store(true, Ordering::Release);
        self.owner.core.syncer_signal.raise(Urgency::Now);
    }

    /// End of the log stream of each range, including everything that is not written yet.
    pub fn ends(&self) -> Offsets {
        std::array::from_fn(|range| self.owner.core.ranges[range].pending.lock().end())
    }

    /// Returns true if a range is being received, or was not received completely. Then it counts as empty,
    /// whatever was appended to it.
    pub fn is_receiving(&self, range: usize) -> bool {
        self.owner.core.ranges.get(range).is_some_and(|range| range.manifest.lock().receiving)
    }

    /// Makes a range that was not received completely count as an empty range. Blocks for the disk.
    ///
    /// # Errors
    ///
    /// Those of [`Store::receive`].
    pub fn empty(&self, range: usize) -> Result<(), Error> {
        let mut receive = self.receive(range, 0)?;
        for slot in Slot::of_range(range) {
            receive.begin_slot(slot, 0);
            receive.end_slot(slot)?;
        }
        receive.finish().map(drop)
    }

    /// End of the log stream of each range, as written.
    pub fn written_ends(&self) -> Offsets {
        self.owner.core.followers.ends()
    }

    /// Follows the log from now on.
    pub fn follow(&self) -> Follower {
        Follower::new(&self.owner.core)
    }

    /// A piece of the log stream of a range, between two offsets. Returns `None` if the files do not reach
    /// back so far.
    ///
    /// # Errors
    ///
    /// [`Error::Io`].
    pub fn read_log(&self, range: usize, from: u64, until: u64) -> Result<Option<LogPiece>, Error> {
        let core = &*self.owner.core;
        let state = core.ranges.get(range).ok_or(Error::NoSuchRange { range })?;
        // Without threads, the journal holds nothing that the files lack.
        let flush = self.owner.threads.lock().as_ref().map(|threads| threads.flush(range));
        flush.map_or(Ok(()), |flush| flush())?;
        let manifest = state.manifest.lock();
        LogPiece::open(&core.layout.range(range), &manifest, from, until)
    }

    /// The end of the log stream of a slot's range. Read under the lock that orders the writes of the slot,
    /// it is the cut of the slot's contents.
    pub fn cut(&self, slot: Slot) -> u64 {
        let pending: &Mutex<Pending> = &self.owner.core.ranges[slot.range()].pending;
        pending.lock().end()
    }

    /// Deletes the contents of a range and receives it anew, with the log stream from `start` on. Blocks for
    /// the disk.
    ///
    /// # Errors
    ///
    /// [`Error::RewriteRunning`], [`Error::NoSuchRange`], [`Error::Poisoned`], [`Error::Io`].
    pub fn receive(&self, range: usize, start: u64) -> Result<Receive, Error> {
        Receive::begin(&self.owner.core, range, start)
    }

    /// The name of the store.
    pub fn id(&self) -> StoreId {
        self.owner.core.id
    }

    /// The history of the log.
    pub fn history(&self) -> History {
        self.owner.core.history.lock().clone()
    }

    /// Records the history durably. Call it before appending anything that belongs to a new stretch. Blocks
    /// for the disk.
    ///
    /// # Errors
    ///
    /// [`Error::Io`]: the old history still counts, or the store is poisoned.
    pub fn set_history(&self, history: History) -> Result<(), Error> {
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

    /// The current state of the store.
    pub fn status(&self) -> Status {
        let core = &*self.owner.core;
        Status {
            poisoned: core.poison.reason(),
            written: self.written(),
            durable: self.durable(),
            pending_bytes: core.ranges.iter().map(|range| range.pending.lock().bytes() as u64).sum(),
            group_commits: core.group_commits.load(Ordering::Relaxed),
            last_commit: Duration::from_micros(core.last_commit_us.load(Ordering::Relaxed)),
            ranges: core.ranges.iter().map(Range::status).collect(),
        }
    }

    /// Closes the store. Everything appended becomes durable, later appends are refused, and the manifests
    /// record how far the logs reach. The directory is free when the last handle is dropped.
    ///
    /// # Errors
    ///
    /// [`Error::Poisoned`] or [`Error::Io`]: not everything is durable.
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
        self.note_durable_ends()
    }

    /// Records in the manifests how far the logs are durable.
    pub(crate) fn note_durable_ends(&self) -> Result<(), Error> {
        let core = &*self.owner.core;
        for range in core.ranges.iter() {
            let mut manifest = range.manifest.lock();
            let reaches = range.durable_end.load(Ordering::Acquire);
            if reaches > manifest.reaches {
                let noted = Manifest { reaches, ..manifest.clone() };
                match noted.install(&core.layout.range(manifest.range)) {
                    Ok(()) => *manifest = noted,
                    Err(NotInstalled::Before(error) | NotInstalled::Unknown(error)) => return Err(error),
                }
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
