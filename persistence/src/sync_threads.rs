//! Threads that sync files in parallel, so that the file system can batch the fsyncs. They are long-lived
//! because spawning one costs more CPU time than its fsync.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::thread::{Builder, JoinHandle};

use parking_lot::{Condvar, Mutex, MutexGuard};
use shared::limits::FSYNC_THREADS_MAX;

use crate::error::Error;
use crate::log::LogFile;

/// The syncer's helper threads. They exit on drop.
#[derive(Debug)]
pub(crate) struct SyncThreads {
    state: Arc<State>,
    threads: Vec<JoinHandle<()>>,
}

#[derive(Debug, Default)]
struct State {
    queue: Mutex<Queue>,
    /// Signals that there are files to sync, or that the threads must exit.
    added: Condvar,
    /// Signals that the last file is done.
    done: Condvar,
}

#[derive(Debug, Default)]
struct Queue {
    files: VecDeque<Arc<LogFile>>,
    /// Number of files being synced.
    running: usize,
    error: Option<Error>,
    ends: bool,
}

impl SyncThreads {
    /// Starts as many helper threads as are useful, given that the calling thread also syncs files.
    ///
    /// # Errors
    ///
    /// Fails if a thread cannot be spawned.
    pub(crate) fn start() -> io::Result<SyncThreads> {
        let mut started = SyncThreads { state: Arc::default(), threads: Vec::new() };
        for _ in 1..FSYNC_THREADS_MAX {
            let state = Arc::clone(&started.state);
            let thread = Builder::new().name("log-fsync".into()).spawn(move || run_worker(&state))?;
            started.threads.push(thread);
        }
        Ok(started)
    }

    /// Makes all these files durable.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Io`] if any file cannot be synced. The remaining files are still synced, and only one
    /// error is reported.
    pub(crate) fn sync(&self, files: impl Iterator<Item = Arc<LogFile>>) -> Result<(), Error> {
        let mut queue = self.state.queue.lock();
        queue.files.extend(files);
        // The calling thread syncs one file itself.
        for _ in 0..queue.files.len().saturating_sub(1).min(self.threads.len()) {
            self.state.added.notify_one();
        }
        while let Some(file) = queue.files.pop_front() {
            self.state.sync_one(&mut queue, &file);
        }
        while queue.running > 0 {
            self.state.done.wait(&mut queue);
        }
        queue.error.take().map_or(Ok(()), Err)
    }
}

impl Drop for SyncThreads {
    fn drop(&mut self) {
        self.state.queue.lock().ends = true;
        self.state.added.notify_all();
        for thread in self.threads.drain(..) {
            // The thread cannot panic, and its result is not needed.
            let _ended = thread.join();
        }
    }
}

impl State {
    /// Syncs one file from the queue. The lock is released for the duration of the fsync.
    fn sync_one(&self, queue: &mut MutexGuard<'_, Queue>, file: &LogFile) {
        queue.running += 1;
        let synced = MutexGuard::unlocked(queue, || file.sync());
        queue.running -= 1;
        if let Err(error) = synced {
            queue.error.get_or_insert(error);
        }
        if queue.running == 0 && queue.files.is_empty() {
            self.done.notify_one();
        }
    }
}

fn run_worker(state: &State) {
    let mut queue = state.queue.lock();
    while !queue.ends {
        match queue.files.pop_front() {
            Some(file) => state.sync_one(&mut queue, &file),
            None => state.added.wait(&mut queue),
        }
    }
}
