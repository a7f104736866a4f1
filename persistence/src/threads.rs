//! The threads that drive the writer and the syncer in production.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::{Builder, JoinHandle};

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::WRITE_DELAY_MS;

use crate::error::{Error, IoContext};
use crate::log::writer::LogWriter;
use crate::signal::Urgency;
use crate::state::Core;
use crate::sync::{NextSync, Syncer};

#[derive(Debug)]
pub(crate) struct Threads {
    core: Arc<Core>,
    /// The log writer used by the writer thread. Other threads can borrow it to write immediately.
    lent: Arc<Mutex<LogWriter>>,
    writer: JoinHandle<()>,
    syncer: JoinHandle<()>,
}

impl Threads {
    pub(crate) fn start(writer: LogWriter, mut syncer: Syncer) -> Result<Threads, Error> {
        let core = Arc::clone(&writer.core);
        let dir = core.layout.dir();
        let lent = Arc::new(Mutex::new(writer));
        let driven = Arc::clone(&lent);
        let writer = Builder::new()
            .name("log-writer".into())
            .spawn(move || run_writer(&driven))
            .io_context("cannot start the log writer thread", dir)?;
        let driven = Arc::clone(&lent);
        let syncer = Builder::new().name("log-syncer".into()).spawn(move || run_syncer(&mut syncer, &driven));
        match syncer.io_context("cannot start the log sync thread", dir) {
            Ok(syncer) => Ok(Threads { core, lent, writer, syncer }),
            Err(error) => {
                core.poison(&error);
                stop(&core, writer);
                Err(error)
            }
        }
    }

    /// Writes everything pending on the calling thread. Returns false if the writer is busy.
    pub(crate) fn write_now(&self) -> bool {
        // An error poisons the store, so it is reported to every waiting caller.
        self.lent.try_lock().map(|mut writer| writer.step()).is_some()
    }

    /// Returns a closure that writes any data that exists only in the journal to a range's log file. The
    /// caller can release the lock on the threads before calling the closure.
    pub(crate) fn flush(&self, range: usize) -> impl FnOnce() -> Result<(), Error> + use<> {
        let writer = Arc::clone(&self.lent);
        move || writer.lock().flush(range)
    }

    /// Writes and syncs all appended data, then stops both threads.
    pub(crate) fn stop(self) {
        // Stop the writer first, so that the syncer can make its last writes durable.
        self.core.stop_writer.store(true, Ordering::Release);
        stop(&self.core, self.writer);
        self.core.stop_syncer.store(true, Ordering::Release);
        stop(&self.core, self.syncer);
    }
}

fn stop(core: &Core, thread: JoinHandle<()>) {
    core.writer_signal.raise(Urgency::Now);
    core.syncer_signal.raise(Urgency::Now);
    if thread.join().is_err() {
        core.poison_with_reason("a store thread panicked");
    }
}

/// Poisons the store if its thread panics. Otherwise waiters would hang forever.
struct PoisonOnPanic<'a>(&'a Core);

impl Drop for PoisonOnPanic<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.poison_with_reason("a store thread panicked");
        }
    }
}

fn run_writer(writer: &Mutex<LogWriter>) {
    let core = Arc::clone(&writer.lock().core);
    let _guard = PoisonOnPanic(&core);
    loop {
        // Recheck after every step, because a step also clears the stop signal.
        if !core.stop_writer.load(Ordering::Acquire) {
            core.writer_signal.wait(Urgency::Soon, None);
            let before = core.written.reached();
            let until = Instant::now() + Duration::from_millis(WRITE_DELAY_MS);
            let waited_for = core.writer_signal.wait(Urgency::Now, Some(until));
            if !waited_for && core.written.reached() > before {
                // Another thread has written in the meantime, so any pending data was appended only recently.
                continue;
            }
        }
        let stop = core.stop_writer.load(Ordering::Acquire);
        if writer.lock().step().is_err() || stop {
            return;
        }
    }
}

fn run_syncer(syncer: &mut Syncer, writer: &Mutex<LogWriter>) {
    let core = Arc::clone(&syncer.core);
    let _guard = PoisonOnPanic(&core);
    loop {
        if core.stop_syncer.load(Ordering::Acquire) {
            let _ = syncer.sync_now();
            return;
        }
        let when = match core.needs_write() {
            // The syncer thread also writes. Waking the writer and waiting for it would cost two context
            // switches per group commit.
            true => syncer.commit_pending(Instant::now(), writer.lock()),
            false => syncer.step(Instant::now()),
        };
        if core.stop_syncer.load(Ordering::Acquire) || when.is_ok() && core.needs_write() {
            // The step may have cleared the corresponding signal, or the signal may have arrived during the
            // step.
            continue;
        }
        let _woken = match when {
            Ok(NextSync::Woken) => core.syncer_signal.wait(Urgency::Soon, None),
            Ok(NextSync::At(time)) => core.syncer_signal.wait(Urgency::Now, Some(time)),
            Err(_) => return,
        };
    }
}
