//! Group commit: one fsync makes all earlier writes durable.

use std::ops::DerefMut;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use shared::limits::{FSYNC_INTERVAL_MS, JOURNAL_RECORD_BYTES_MAX};

use rustidocs_runtime::time::{Duration, Instant};

use crate::config::Fsync;
use crate::error::Error;
use crate::generation::Generation;
use crate::journal::Journal;
use crate::log::LogFile;
use crate::log::writer::{LogWriter, WriteMode};
use crate::range::UnsyncedFile;
use crate::state::Core;
use crate::sync_threads::SyncThreads;

/// The store's single syncer. It does not run on its own and must be driven by a thread
/// ([`Store::start`](crate::Store::start)) or a simulation.
#[derive(Debug)]
pub struct Syncer {
    pub(crate) core: Arc<Core>,
    /// Start of the last fsync.
    last: Option<Instant>,
    /// Helper threads, started the first time several files must be synced together.
    threads: Option<SyncThreads>,
    /// The journal, created the first time a caller waits.
    journal: Option<Journal>,
    /// True if creating the journal failed.
    without_journal: bool,
}

/// When the next step is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NextSync {
    /// The next step is due after the next write, or as soon as a caller starts waiting.
    Woken,
    /// The next step is due at the given time, or earlier if a caller starts waiting.
    At(Instant),
}

impl Syncer {
    pub(crate) fn new(core: Arc<Core>) -> Syncer {
        Syncer { core, last: None, threads: None, journal: None, without_journal: false }
    }

    /// Makes written data durable if the policy or a waiter requires it now.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Io`] if an fsync fails. All subsequent calls return [`Error::Poisoned`].
    pub fn step(&mut self, now: Instant) -> Result<NextSync, Error> {
        self.core.syncer_signal.clear();
        self.core.poison.check()?;
        self.drop_journal_if_requested()?;
        let (written, durable) = (self.core.written.reached(), self.core.durable.reached());
        if written == durable {
            return Ok(NextSync::Woken);
        }
        let wanted = Generation(self.core.wanted_durable.load(Ordering::Acquire)) > durable;
        let due = self.last.map(|last| last + Duration::from_millis(FSYNC_INTERVAL_MS));
        match (self.core.fsync(), due) {
            (Fsync::No, _) if !wanted => {
                self.begin_writeback()?;
                return Ok(NextSync::Woken);
            }
            (Fsync::EverySecond, Some(due)) if !wanted && now < due => {
                self.begin_writeback()?;
                return Ok(NextSync::At(due));
            }
            _ => {}
        }
        self.last = Some(now);
        self.sync(written, wanted || self.core.fsync() == Fsync::Always, &mut || ())?;
        Ok(NextSync::Woken)
    }

    /// Writes pending data and makes it durable for waiting callers. The data goes to the journal first and
    /// to the logs later, which saves six disk writes before the reply and improves QUORUM write throughput
    /// by 8%. `writer` is released once everything is written.
    pub(crate) fn commit_pending(
        &mut self,
        now: Instant,
        mut writer: impl DerefMut<Target = LogWriter>,
    ) -> Result<NextSync, Error> {
        self.core.syncer_signal.clear();
        self.last = Some(now);
        let generation = writer.take(WriteMode::ToJournal)?;
        let (core, mut writer) = (Arc::clone(&self.core), Some(writer));
        let mut report = || {
            if let Some(writer) = writer.take() {
                core.written.publish(generation);
                drop(writer);
            }
        };
        self.sync(generation, true, &mut report)?;
        self.drop_journal_if_requested().map(|()| NextSync::Woken)
    }

    /// Starts writeback before any caller waits, to shorten a later fsync.
    fn begin_writeback(&self) -> Result<(), Error> {
        let unsynced: Vec<_> =
            self.core.ranges.iter().flat_map(|range| range.unsynced.lock().clone()).collect();
        begin_writeback(&unsynced).inspect_err(|error| self.core.poison(error))
    }

    /// Syncs the log files directly, regardless of the fsync policy, and then removes the journal.
    pub(crate) fn sync_now(&mut self) -> Result<(), Error> {
        self.core.poison.check()?;
        self.sync(self.core.written.reached(), false, &mut || ())?;
        self.remove_journal()
    }

    fn drop_journal_if_requested(&mut self) -> Result<(), Error> {
        if self.core.drop_journal.swap(false, Ordering::AcqRel) {
            self.remove_journal().inspect_err(|error| self.core.poison(error))?;
        }
        Ok(())
    }

    fn remove_journal(&mut self) -> Result<(), Error> {
        let Some(journal) = self.journal.take() else { return Ok(()) };
        self.sync_all(&journal.unsynced_incremental_files()).inspect_err(|error| self.core.poison(error))?;
        journal.remove()
    }

    /// Makes all written data durable. If a caller is waiting (`waited_for`), uses the journal if possible.
    /// Otherwise syncs the logs, which avoids writing the data twice. Calls `report` at least once after
    /// everything is written, before the fsync.
    fn sync(&mut self, written: Generation, waited_for: bool, report: &mut dyn FnMut()) -> Result<(), Error> {
        // `written` was read before the lists, so they include every file of that generation.
        let mut files: Vec<(usize, UnsyncedFile)> = Vec::new();
        let all_ranges = self.core.all_ranges.lock();
        for (range, state) in self.core.ranges.iter().enumerate() {
            files.extend(state.unsynced.lock().drain(..).map(|unsynced| (range, unsynced)));
        }
        drop(all_ranges);
        let began = Instant::now();
        if !files.is_empty() {
            self.core.begin_sync();
        }
        let logs: Vec<_> =
            files.iter().map(|(range, unsynced)| (*range, Arc::clone(&unsynced.log))).collect();
        let synced = match waited_for && !logs.is_empty() {
            true => self.commit(&logs, report),
            false => self.sync_logs(&logs, report),
        };
        self.core.end_sync();
        synced.inspect_err(|error| self.core.poison(error))?;
        if !files.is_empty() {
            let took = u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX);
            self.core.last_commit_us.store(took, Ordering::Relaxed);
            self.core.group_commits.fetch_add(1, Ordering::Relaxed);
        }
        for (range, unsynced) in &files {
            self.core.ranges[*range].mark_synced(unsynced);
        }
        self.core.durable.publish(written);
        // The journal will eventually fill up, making all callers wait for the logs, so start their writeback
        // now.
        begin_writeback(files.iter().map(|(_, unsynced)| unsynced))
            .inspect_err(|error| self.core.poison(error))
    }

    /// Uses the journal to make the data written to these logs durable. Syncs the logs directly if the
    /// journal is missing or full.
    fn commit(&mut self, logs: &[(usize, Arc<LogFile>)], report: &mut dyn FnMut()) -> Result<(), Error> {
        if self.journal.is_none() && !self.without_journal {
            match Journal::create(&self.core.layout) {
                Ok(journal) => self.journal = Some(journal),
                // This can happen if the disk is full. The store still works without a journal.
                Err(error) => tracing::warn!(%error, "no journal is available; syncing logs directly"),
            }
            self.without_journal = self.journal.is_none();
        }
        let stretches = logs.iter().map(|(_, log)| log.unsynced_range());
        let much =
            stretches.map(|stretch| stretch.end - stretch.start).sum::<u64>() > JOURNAL_RECORD_BYTES_MAX;
        let Some(journal) = self.journal.as_mut().filter(|_| !much) else {
            // When there is a lot of data, most of it is already on disk or being written back.
            return self.sync_logs(logs, report);
        };
        let committed = journal.commit(logs, report);
        if let Ok(true) = committed {
            return Ok(());
        }
        let others = |log: &Arc<LogFile>| logs.iter().all(|(_, other)| !Arc::ptr_eq(log, other));
        let behind: Vec<_> = journal.unsynced_incremental_files().into_iter().filter(others).collect();
        self.sync_logs(logs, report)?;
        self.sync_all(&behind)?;
        // Nothing depends on the journal now, regardless of its state.
        let begun = committed.and_then(|_| self.journal.as_mut().map_or(Ok(()), Journal::reset));
        if let Err(error) = begun {
            tracing::warn!(%error, "journal disabled; syncing logs directly");
            self.without_journal = true;
            // If the journal remains, replaying it is a no-op.
            if let Some(Err(error)) = self.journal.take().map(Journal::remove) {
                tracing::warn!(%error, "the journal will be removed at the next startup");
            }
        }
        Ok(())
    }

    fn sync_logs(&mut self, logs: &[(usize, Arc<LogFile>)], report: &mut dyn FnMut()) -> Result<(), Error> {
        let logs: Vec<_> = logs.iter().map(|(_, log)| Arc::clone(log)).collect();
        logs.iter().try_for_each(|log| log.flush())?;
        report();
        self.sync_all(&logs)
    }

    /// Syncs files, in parallel if there are several.
    fn sync_all(&mut self, logs: &[Arc<LogFile>]) -> Result<(), Error> {
        if logs.len() <= 1 || rustidocs_runtime::SIMULATED {
            return logs.iter().try_for_each(|log| log.sync());
        }
        if self.threads.is_none() {
            let started = SyncThreads::start();
            // Without threads, sync the files sequentially.
            let started = started.inspect_err(|error| tracing::warn!(%error, "cannot start fsync threads"));
            self.threads = started.ok();
        }
        match &self.threads {
            Some(threads) => threads.sync(logs.iter().cloned()),
            None => logs.iter().try_for_each(|log| log.sync()),
        }
    }
}

fn begin_writeback<'u>(files: impl IntoIterator<Item = &'u UnsyncedFile>) -> Result<(), Error> {
    files.into_iter().try_for_each(|unsynced| unsynced.log.begin_writeback())
}

impl Core {
    /// Marks the start of an fsync. All the data it covers has been written.
    fn begin_sync(&self) {
        self.syncing.store(true, Ordering::SeqCst);
    }

    /// Marks the end of an fsync. The caller must then perform any writes requested during it.
    fn end_sync(&self) {
        self.syncing.store(false, Ordering::SeqCst);
    }

    /// Returns true if a caller is waiting for unwritten data to become durable.
    pub(crate) fn needs_write(&self) -> bool {
        self.wanted_durable.load(Ordering::SeqCst) > self.written.reached().0
    }
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use rustidocs_runtime::testing::TestDir;
    use shared::slot::Slot;

    use super::*;
    use crate::signal::Urgency;
    use crate::{Config, Store};

    #[test]
    fn batch_wakes_the_writer_unless_the_syncer_is_about_to_write() {
        let folder = TestDir::new("batch");
        let (store, _) = Store::open(&Config::new(folder.path()), &()).unwrap();
        let ((mut writer, _syncer), core) = (store.drivers().unwrap(), store.core());
        for (requests_sync, is_syncing, wakes) in
            [(false, false, true), (true, false, false), (true, true, true)]
        {
            core.syncing.store(is_syncing, Ordering::SeqCst);
            let batch = store.begin_batch();
            let appended = store.append(Slot::for_key(b"key"), |bytes| bytes.push(1)).unwrap();
            if requests_sync {
                store.request_sync(appended.generation);
            }
            drop(batch);
            assert_eq!(core.writer_signal.wait(Urgency::Soon, Some(Instant::now())), wakes);
            writer.step().unwrap();
        }
    }

    #[test]
    fn write_is_deferred_until_the_current_fsync_completes() {
        let folder = TestDir::new("sync");
        let (store, _) = Store::open(&Config::new(folder.path()), &()).unwrap();
        let (mut writer, syncer) = store.drivers().unwrap();
        let core = Arc::clone(&syncer.core);
        let hurries = || core.syncer_signal.wait(Urgency::Now, Some(Instant::now()));
        let append = || store.append(Slot::for_key(b"key"), |bytes| bytes.push(1)).unwrap().generation;
        store.request_sync(append());
        assert!(hurries() && core.needs_write(), "no fsync should be in progress");
        writer.step().unwrap();
        core.syncer_signal.clear();
        core.begin_sync();
        store.request_sync(append());
        assert!(!hurries());
        assert!(core.needs_write());
        core.end_sync();
        writer.step().unwrap();
        assert!(!core.needs_write(), "no waiters should remain");
    }
}
