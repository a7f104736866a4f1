//! Writes the pending mutations of all ranges.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use shared::limits::{RANGE_PENDING_BYTES_KEPT, RANGES};

use super::LogFile;
use super::pending::NextLog;
use crate::dependency;
use crate::error::Error;
use crate::generation::Generation;
use crate::header::{HEADER_BYTES, Header};
use crate::record::seal;
use crate::state::Core;

/// The store's single log writer. It does not run on its own and must be driven by a thread
/// ([`Store::start`](crate::Store::start)) or a simulation.
#[derive(Debug)]
pub struct LogWriter {
    pub(crate) core: Arc<Core>,
    increments: Vec<Increment>,
    /// Per-range record buffers. They are swapped with the pending buffers so that both keep their capacity.
    taken: Vec<Vec<u8>>,
}

/// Determines how records are written to a log file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteMode {
    /// Records are written to the file immediately.
    ToFile,
    /// Records are buffered for the journal if there is space, and written to the file later. This mode is
    /// faster when a caller is waiting for durability.
    ToJournal,
}

/// A range's active incremental file.
#[derive(Debug)]
pub(crate) struct Increment {
    pub(crate) log: Arc<LogFile>,
    /// The offset up to which the log stream has been written.
    pub(crate) end: u64,
    /// True if the header is written.
    pub(crate) has_header: bool,
}

impl LogWriter {
    pub(crate) fn new(core: Arc<Core>, increments: Vec<Increment>) -> LogWriter {
        LogWriter { core, increments, taken: vec![Vec::new(); RANGES] }
    }

    /// Collects the pending records and writes them as one generation. Call this after an append, or when a
    /// caller is waiting.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Io`] if a write or fsync fails. All subsequent calls return [`Error::Poisoned`].
    pub fn step(&mut self) -> Result<(), Error> {
        let generation = self.take(WriteMode::ToFile)?;
        let behind = self.increments.iter().any(|increment| increment.log.has_sync_backlog());
        self.core.mark_written(generation, behind);
        Ok(())
    }

    /// Collects the pending records as one generation. With [`WriteMode::ToJournal`], the caller must publish
    /// the generation once it is written.
    pub(crate) fn take(&mut self, mode: WriteMode) -> Result<Generation, Error> {
        self.core.writer_signal.clear();
        let (mut dependencies, mut next_logs) = ([None; RANGES], Vec::new());
        let all_ranges = self.core.all_ranges.lock();
        self.core.poison.check()?;
        // An append to a buffer that the writer has not drained yet still belongs to `generation`, as
        // recorded in that buffer.
        let generation = Generation(self.core.open_generation.fetch_add(1, Ordering::AcqRel));
        for (range, (state, taken)) in self.core.ranges.iter().zip(&mut self.taken).enumerate() {
            let (dependency, logs) = state.pending.lock().take(Generation(generation.0 + 1), taken);
            dependencies[range] = dependency;
            next_logs.extend(logs.into_iter().map(|log| (range, log)));
        }
        drop(all_ranges);
        let ends = std::array::from_fn(|range| self.increments[range].end + self.taken[range].len() as u64);
        dependency::fill_dependencies(&mut self.taken, &dependencies, &ends);
        self.write_generation(generation, mode)
            .and_then(|()| next_logs.into_iter().try_for_each(|(range, log)| self.switch(range, log)))
            .inspect_err(|error| self.core.poison(error))?;
        Ok(generation)
    }

    /// Writes any data that exists only in the journal to the range's log file.
    pub(crate) fn flush(&self, range: usize) -> Result<(), Error> {
        self.core.poison.check()?;
        self.increments[range].log.flush().inspect_err(|error| self.core.poison(error))
    }

    fn write_generation(&mut self, generation: Generation, mode: WriteMode) -> Result<(), Error> {
        for (range, taken) in self.taken.iter_mut().enumerate().filter(|(_, taken)| !taken.is_empty()) {
            seal(taken);
            let wrote_header = self.increments[range].write(range, taken, mode)?;
            let bytes = taken.len() + if wrote_header { HEADER_BYTES } else { 0 };
            self.core.ranges[range].log_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        }
        // The syncer and followers get whole generations, so that they never stop mid-write.
        let runs = self.taken.iter().map(Vec::as_slice).enumerate().filter(|(_, run)| !run.is_empty());
        let all_ranges = self.core.all_ranges.lock();
        for (range, _) in runs.clone() {
            self.core.ranges[range].mark_written(&self.increments[range].log, self.increments[range].end);
        }
        drop(all_ranges);
        self.core.followers.publish(generation, runs);
        for taken in &mut self.taken {
            taken.clear();
            taken.shrink_to(RANGE_PENDING_BYTES_KEPT);
        }
        Ok(())
    }

    fn switch(&mut self, range: usize, next_log: NextLog) -> Result<(), Error> {
        let (state, increment) = (&self.core.ranges[range], &mut self.increments[range]);
        // Recovery relies on the current file being synced before the first write to the next one.
        increment.log.sync()?;
        increment.log = next_log.log;
        increment.has_header = false;
        if let Some(start) = next_log.restart {
            increment.end = start;
            state.restart_at(start);
            self.core.followers.restart_range(range, start);
        }
        state.increment_start.store(increment.end, Ordering::Release);
        Ok(())
    }
}

impl Increment {
    /// Writes sealed records, preceded by the header if it is missing. Returns `true` if it wrote the header.
    fn write(&mut self, range: usize, records: &[u8], mode: WriteMode) -> Result<bool, Error> {
        let needs_header = !self.has_header;
        if needs_header {
            self.log.write(&Header::log(range, self.log.number, self.end).encode())?;
            self.has_header = true;
        }
        if mode == WriteMode::ToFile || !self.log.try_buffer(records) {
            self.log.write(records)?;
        }
        self.end += records.len() as u64;
        Ok(needs_header)
    }
}
