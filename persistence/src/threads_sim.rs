//! Drives the writer and syncer on a simulated machine. They are run by two tasks, and also by any caller
//! that would otherwise block on them.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use parking_lot::Mutex;
use rustidocs_runtime::sim::SimHost;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, timeout, timeout_at};
use shared::limits::WRITE_DELAY_MS;

use crate::error::Error;
use crate::log::writer::LogWriter;
use crate::signal::Urgency;
use crate::state::Core;
use crate::sync::{NextSync, Syncer};

/// Shared handles used to step the writer and syncer.
pub(crate) type Drivers = Mutex<(LogWriter, Syncer)>;

#[derive(Debug)]
pub(crate) struct Threads {
    drivers: Arc<Drivers>,
}

impl Threads {
    pub(crate) fn start(writer: LogWriter, syncer: Syncer) -> Result<Threads, Error> {
        let core = Arc::clone(&writer.core);
        let drivers = Arc::new(Mutex::new((writer, syncer)));
        *core.drivers.lock() = Arc::downgrade(&drivers);
        task::spawn(run_writer(Arc::clone(&core), Arc::clone(&drivers)));
        task::spawn(run_syncer(core, Arc::clone(&drivers)));
        Ok(Threads { drivers })
    }

    /// Writes everything pending. Returns false if a write is already in progress.
    pub(crate) fn write_now(&self) -> bool {
        self.drivers.try_lock().map(|mut drivers| drivers.0.step()).is_some()
    }

    /// Returns a closure that writes any data that exists only in the journal to a range's log file.
    pub(crate) fn flush(&self, range: usize) -> impl FnOnce() -> Result<(), Error> + use<> {
        let drivers = Arc::clone(&self.drivers);
        move || drivers.lock().0.flush(range)
    }

    /// Writes and syncs all appended data, unless the process was killed.
    pub(crate) fn stop(self) {
        let core = Arc::clone(&self.drivers.lock().0.core);
        core.stop_writer.store(true, Ordering::Release);
        core.stop_syncer.store(true, Ordering::Release);
        if SimHost::current().is_some_and(|host| !host.is_dead()) {
            let (writer, syncer) = &mut *self.drivers.lock();
            let _ = writer.step().and_then(|()| syncer.sync_now());
        }
    }
}

/// Runs the writer and syncer on behalf of a caller that is blocked on them.
pub(crate) fn drive(core: &Core) -> Result<(), Error> {
    let Some(drivers) = core.drivers.lock().upgrade() else {
        core.poison_with_reason("the store has no active driver");
        return Err(core.poison.error());
    };
    let (writer, syncer) = &mut *drivers.lock();
    writer.step()?;
    syncer.step(Instant::now()).map(drop)
}

async fn run_writer(core: Arc<Core>, drivers: Arc<Drivers>) {
    loop {
        core.writer_signal.raised(Urgency::Soon).await;
        let delay = Duration::from_millis(WRITE_DELAY_MS);
        let _early = timeout(delay, core.writer_signal.raised(Urgency::Now)).await;
        let stepped = drivers.lock().0.step();
        if stepped.is_err() || core.stop_writer.load(Ordering::Acquire) {
            return;
        }
    }
}

async fn run_syncer(core: Arc<Core>, drivers: Arc<Drivers>) {
    loop {
        if let Some(host) = SimHost::current() {
            host.simulate_disk_latency().await;
        }
        let when = match &mut *drivers.lock() {
            (writer, syncer) if core.needs_write() => syncer.commit_pending(Instant::now(), writer),
            (_, syncer) => syncer.step(Instant::now()),
        };
        if core.stop_syncer.load(Ordering::Acquire) {
            return;
        }
        match when {
            Ok(NextSync::Woken) => core.syncer_signal.raised(Urgency::Soon).await,
            Ok(NextSync::At(time)) => {
                let _early = timeout_at(time, core.syncer_signal.raised(Urgency::Now)).await;
            }
            Err(_) => return,
        }
    }
}
