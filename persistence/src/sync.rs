//! Group commit: one fsync makes everything durable that was written before it.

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
use crate::log::writer::{WriteMode, Writer};
use crate::range::Unsynced;
use crate::state::Core;
use crate::sync_threads::SyncThreads;

/// The only syncer of a store. It does nothing by itself: a thread ([`Store::start`](crate::Store::start)) or
/// a simulation steps it.
#[derive(Debug)]
pub struct Syncer {
    pub(crate) core: Arc<Core>,
    /// Start of the last fsync.
    last: Option<Instant>,
    /// Helper threads. They are started when several files must be made durable at once for the first time.
    threads: Option<SyncThreads>,
    /// The journal. It is made when somebody waits for the first time.
    journal: Option<Journal>,
    /// True if no journal could be made.
    without_journal: bool,
}

/// The time of the next step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// The next step is due when something was written, or when somebody waits.
    Woken,
    /// The next step is due at this time, or earlier when somebody waits.
    At(Instant),
}

impl Syncer {
    pub(crate) fn new(core: Arc<Core>) -> Syncer {
        Syncer { core, last: None, threads: None, journal: None, without_journal: false }
    }

    /// Makes written bytes durable, if the policy or a waiting caller wants it now.
    ///
    /// # Errors
    ///
    /// [`Error::Io`] if an fsync fails, and [`Error::Poisoned`] from then on.
    pub fn step(&mut self, now: Instant) -> Result<When, Error> {
        self.core.syncer_signal.clear();
        self.core.poison.check()?;
        self.drop_journal_if_asked()?;
        let (written, durable) = (self.core.written.reached(), self.core.durable.reached());
        if written == durable {
            return Ok(When::Woken);
        }
        let wanted = Generation(self.core.wanted_durable.load(Ordering::Acquire)) > durable;
        let due = self.last.map(|last| last + Duration::from_millis(FSYNC_INTERVAL_MS));
        match (self.core.fsync(), due) {
            (Fsync::No, _) if !wanted => {
                self.begin_writeback()?;
                return Ok(When::Woken);
            }
            (Fsync::EverySecond, Some(due)) if !wanted && now < due => {
                self.begin_writeback()?;
                return Ok(When::At(due));
            }
            _ => {}
        }
        self.last = Some(now);
        self.sync(written, wanted || self.core.fsync() == Fsync::Always, &mut || ())?;
        Ok(When::Woken)
    }

    /// Writes what is pending and makes it durable, for callers that wait for it. The journal gets the bytes
    /// first, and the logs get them later. This saves six writes to the disk before the reply, and gives 1.08
    /// times as many writes at QUORUM. `writer` is released when everything is written.
    pub(crate) fn commit_pending(
        &mut self,
        now: Instant,
        mut writer: impl DerefMut<Target = Writer>,
    ) -> Result<When, Error> {
        self.core.syncer_signal.clear();
        self.last = Some(now);
        let generation = writer.take(WriteMode::ToJournal)?;
        let (core, mut writer) = (Arc::clone(&self.core), Some(writer));
        let mut tell = || {
            if let Some(writer) = writer.take() {
                core.written.publish(generation);
                drop(writer);
            }
        };
        self.sync(generation, true, &mut tell)?;
        self.drop_journal_if_asked().map(|()| When::Woken)
    }

    /// Begins to write bytes to the disk before anybody waits for them, so that a later fsync is short.
    fn begin_writeback(&self) -> Result<(), Error> {
        let unsynced: Vec<_> =
            self.core.ranges.iter().flat_map(|range| range.unsynced.lock().clone()).collect();
        begin_writeback(&unsynced).inspect_err(|error| self.core.poison(error))
    }

    /// Makes everything written durable in the logs themselves, under every policy, and removes the journal.
    pub(crate) fn sync_now(&mut self) -> Result<(), Error> {
        self.core.poison.check()?;
        self.sync(self.core.written.reached(), false, &mut || ())?;
        self.remove_journal()
    }

    fn drop_journal_if_asked(&mut self) -> Result<(), Error> {
        if self.core.drop_journal.swap(false, Ordering::AcqRel) {
            self.remove_journal().inspect_err(|error| self.core.poison(error))?;
        }
        Ok(())
    }

    fn remove_journal(&mut self) -> Result<(), Error> {
        let Some(journal) = self.journal.take() else { return Ok(()) };
        self.sync_all(&journal.behind()).inspect_err(|error| self.core.poison(error))?;
        journal.remove()
    }

    /// Makes everything written durable. If somebody waits (`waited_for`), this happens in the journal if
    /// possible. Otherwise it happens in the logs, and the bytes need not be written twice. Calls `tell` at
    /// least once when everything is written, before the fsync.
    fn sync(&mut self, written: Generation, waited_for: bool, tell: &mut dyn FnMut()) -> Result<(), Error> {
        // `written` was read before the lists. So they name every file of that generation.
        let mut files: Vec<(usize, Unsynced)> = Vec::new();
        let all_ranges = self.core.all_ranges.lock();
        for (range, state) in self.core.ranges.iter().enumerate() {
            files.extend(state.unsynced.lock().drain(..).map(|unsynced| (range, unsynced)));
        }
        drop(all_ranges);
        let began = Instant::now();
        if !files.is_empty() {
            self.core.sync_begins();
        }
        let logs: Vec<_> =
            files.iter().map(|(range, unsynced)| (*range, Arc::clone(&unsynced.log))).collect();
        let synced = match waited_for && !logs.is_empty() {
            true => self.commit(&logs, tell),
            false => self.sync_logs(&logs, tell),
        };
        self.core.sync_ended();
        if let Err(error) = synced {
            self.core.poison(&error);
            return Err(error);
        }
        if !files.is_empty() {
            let took = u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX);
            self.core.last_commit_us.store(took, Ordering::Relaxed);
            self.core.group_commits.fetch_add(1, Ordering::Relaxed);
        }
        for (range, unsynced) in &files {
            self.core.ranges[*range].synced(unsynced);
        }
        self.core.durable.publish(written);
        // The journal will be full one day, and then everybody waits for the logs. So their bytes start on
        // their way to the disk now.
        begin_writeback(files.iter().map(|(_, unsynced)| unsynced))
            .inspect_err(|error| self.core.poison(error))
    }

    /// Makes the written bytes of these logs durable in the journal. If there is no journal, or if it is
    /// full, this happens in the logs.
    fn commit(&mut self, logs: &[(usize, Arc<LogFile>)], tell: &mut dyn FnMut()) -> Result<(), Error> {
        if self.journal.is_none() && !self.without_journal {
            let created = Journal::create(&self.core.layout);
            // A full disk is one possible cause. The logs alone are enough.
            let told = created.inspect_err(|error| tracing::warn!(%error, "no journal: logs are synced"));
            self.journal = told.ok();
            self.without_journal = self.journal.is_none();
        }
        let stretches = logs.iter().map(|(_, log)| log.not_durable());
        let much =
            stretches.map(|stretch| stretch.end - stretch.start).sum::<u64>() > JOURNAL_RECORD_BYTES_MAX;
        let Some(journal) = self.journal.as_mut().filter(|_| !much) else {
            // If there are many bytes, most of them are on the disk already, or on their way.
            return self.sync_logs(logs, tell);
        };
        let committed = journal.commit(logs, tell);
        if let Ok(true) = committed {
            return Ok(());
        }
        let others = |log: &Arc<LogFile>| logs.iter().all(|(_, other)| !Arc::ptr_eq(log, other));
        let behind: Vec<_> = journal.behind().into_iter().filter(others).collect();
        self.sync_logs(logs, tell)?;
        self.sync_all(&behind)?;
        // Nothing depends on the journal now, whatever state it is in.
        let begun = committed.and_then(|_| self.journal.as_mut().map_or(Ok(()), Journal::begin_anew));
        if let Err(error) = begun {
            tracing::warn!(%error, "no journal any more: logs are synced");
            self.without_journal = true;
            // If the journal stays, replaying it changes nothing.
            let removed = self.journal.take().map_or(Ok(()), Journal::remove);
            removed.unwrap_or_else(|error| tracing::warn!(%error, "the next start will remove the journal"));
        }
        Ok(())
    }

    fn sync_logs(&mut self, logs: &[(usize, Arc<LogFile>)], tell: &mut dyn FnMut()) -> Result<(), Error> {
        let logs: Vec<_> = logs.iter().map(|(_, log)| Arc::clone(log)).collect();
        logs.iter().try_for_each(|log| log.flush())?;
        tell();
        self.sync_all(&logs)
    }

    /// Makes files durable, several at the same time if there is more than one.
    fn sync_all(&mut self, logs: &[Arc<LogFile>]) -> Result<(), Error> {
        if logs.len() <= 1 || rustidocs_runtime::SIMULATED {
            return logs.iter().try_for_each(|log| log.sync());
        }
        if self.threads.is_none() {
            let started = SyncThreads::start();
            // Without threads, the files are synced one after the other.
            let told = started.inspect_err(|error| tracing::warn!(%error, "no threads for fsync"));
            self.threads = told.ok();
        }
        match &self.threads {
            Some(threads) => threads.sync(logs.iter().cloned()),
            None => logs.iter().try_for_each(|log| log.sync()),
        }
    }
}

fn begin_writeback<'u>(files: impl IntoIterator<Item = &'u Unsynced>) -> Result<(), Error> {
    files.into_iter().try_for_each(|unsynced| unsynced.log.begin_writeback())
}

impl Core {
    /// Marks the start of an fsync. Everything that it makes durable is written.
    fn sync_begins(&self) {
        self.syncing.store(true, Ordering::SeqCst);
    }

    /// Marks the end of an fsync. The caller must then write what others have asked for meanwhile.
    fn sync_ended(&self) {
        self.syncing.store(false, Ordering::SeqCst);
    }

    /// Returns true if somebody waits for the durability of effects that are not written yet.
    pub(crate) fn wants_write(&self) -> bool {
        self.wanted_durable.load(Ordering::SeqCst) > self.written.reached().0
    }
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use rustidocs_runtime::testing::TempFolder;
    use shared::slot::Slot;

    use super::*;
    use crate::signal::Urgency;
    use crate::{Config, Store};

    #[test]
    fn what_is_waited_for_while_an_fsync_runs_is_written_when_it_ends() {
        let folder = TempFolder::new("sync");
        let (store, _) = Store::open(&Config::new(folder.path()), &()).unwrap();
        let (mut writer, syncer) = store.drivers().unwrap();
        let core = Arc::clone(&syncer.core);
        let hurries = || core.syncer_signal.wait(Urgency::Now, Some(Instant::now()));
        let append = || store.append(Slot::of_key(b"key"), |bytes| bytes.push(1)).unwrap().generation;
        store.want_durable(append());
        assert!(hurries() && core.wants_write(), "no fsync runs");
        writer.step().unwrap();
        core.syncer_signal.clear();
        core.sync_begins();
        store.want_durable(append());
        assert!(!hurries());
        assert!(core.wants_write());
        core.sync_ended();
        writer.step().unwrap();
        assert!(!core.wants_write(), "nobody waits for more");
    }
}
