//! A simulated machine, which is controlled by the simulation driver and exposes its state to the tasks
//! running on it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::futures::TaskLocalFuture;

use super::super::rng::Rng;
use super::super::time;

tokio::task_local! {
    static HOST: SimHost;
}

/// Disk health.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Disk {
    /// Working normally.
    #[default]
    Healthy,
    /// Writing and syncing fail (EIO).
    Broken,
    /// Writing fails (ENOSPC).
    Full,
    /// Syncs of the log do not complete until the disk is healthy again.
    Hung,
}

/// A handle to a simulated machine. Clones refer to the same machine.
#[derive(Debug, Clone, Default)]
pub struct SimHost {
    state: Arc<State>,
}

#[derive(Debug, Default)]
struct State {
    name: OnceLock<String>,
    frozen: AtomicBool,
    /// True if the process was killed, in which case its destructors must have no effect.
    dead: AtomicBool,
    /// Tasks that were woken while the machine was frozen.
    waiting: Mutex<Vec<Waker>>,
    /// Offset of the machine's wall clock from the simulation's, in milliseconds.
    ahead_ms: AtomicI64,
    disk: Mutex<Disk>,
    /// Percentage of writes that partially reach the disk without a sync.
    written_back: AtomicU64,
    /// Maximum disk latency for a batch of writes, in microseconds.
    disk_us_max: AtomicU64,
    /// Number of times that the machine's files were replaced by copies.
    file_generation: AtomicU64,
    locked: Mutex<BTreeSet<PathBuf>>,
    /// Gauges reported by the process, by name.
    held: Mutex<BTreeMap<&'static str, usize>>,
    /// Open files, tracked so they stay readable after being unlinked.
    open: Mutex<BTreeMap<PathBuf, Vec<Weak<UnlinkedFile>>>>,
}

/// The contents of a file that was unlinked while open, or `None` if the file has not been unlinked.
pub(crate) type UnlinkedFile = Mutex<Option<Vec<u8>>>;

impl SimHost {
    /// Returns the current task's machine.
    pub fn current() -> Option<SimHost> {
        HOST.try_with(SimHost::clone).ok()
    }

    /// Names the machine, for log messages. Only the first call has an effect.
    pub fn set_name(&self, name: &str) {
        self.state.name.get_or_init(|| name.to_owned());
    }

    /// Returns the machine's name, if set.
    pub fn name(&self) -> Option<&str> {
        self.state.name.get().map(String::as_str)
    }

    /// Runs a future on this machine, so that it uses the machine's tasks, clocks and files.
    pub fn run<F: Future>(&self, future: F) -> HostScopedFuture<F> {
        HostScopedFuture { host: self.clone(), future: Box::pin(HOST.scope(self.clone(), future)) }
    }

    /// Marks the start of a new process, clearing the locks and open files of the previous process.
    pub fn mark_booted(&self) {
        self.state.dead.store(false, Ordering::Relaxed);
        self.state.locked.lock().clear();
        self.state.open.lock().clear();
        self.state.waiting.lock().clear();
        self.state.held.lock().clear();
    }

    /// Marks the process as killed. Call this before turmoil drops its tasks.
    pub fn mark_killed(&self) {
        self.state.dead.store(true, Ordering::Relaxed);
        self.state.frozen.store(false, Ordering::Relaxed);
    }

    /// Returns true if the process was killed and has not been restarted.
    pub fn is_dead(&self) -> bool {
        self.state.dead.load(Ordering::Relaxed)
    }

    /// Pauses all of the machine's tasks (SIGSTOP).
    pub fn freeze(&self) {
        self.state.frozen.store(true, Ordering::Relaxed);
    }

    /// Resumes the tasks (SIGCONT).
    pub fn thaw(&self) {
        self.state.frozen.store(false, Ordering::Relaxed);
        self.state.waiting.lock().drain(..).for_each(Waker::wake);
    }

    /// Returns true if the machine is frozen.
    pub fn is_frozen(&self) -> bool {
        self.state.frozen.load(Ordering::Relaxed)
    }

    /// Sets the machine's wall clock. `ms` is its offset from the simulation clock, and can be negative.
    pub fn set_clock_offset_ms(&self, ms: i64) {
        self.state.ahead_ms.store(ms, Ordering::Relaxed);
    }

    pub(crate) fn clock_offset_ms(&self) -> i64 {
        self.state.ahead_ms.load(Ordering::Relaxed)
    }

    /// Reports a gauge, such as the length of a list in the process.
    pub fn report_gauge(&self, what: &'static str, count: usize) {
        self.state.held.lock().insert(what, count);
    }

    /// The latest gauge values reported by the process.
    pub fn gauges(&self) -> BTreeMap<&'static str, usize> {
        self.state.held.lock().clone()
    }

    /// Gives every file a new identity, as restoring them from a backup does.
    pub fn mark_files_copied(&self) {
        self.state.file_generation.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn file_generation(&self) -> u64 {
        self.state.file_generation.load(Ordering::Relaxed)
    }

    /// Sets the state of the disk.
    pub fn set_disk_state(&self, disk: Disk) {
        *self.state.disk.lock() = disk;
    }

    /// The state of the disk.
    pub fn disk_state(&self) -> Disk {
        *self.state.disk.lock()
    }

    /// Enables background writeback for `of_a_hundred` percent of writes. For each affected write, part of
    /// the written data and everything before it in the file survives a power failure without a sync.
    pub fn set_writeback_percent(&self, of_a_hundred: u64) {
        self.state.written_back.store(of_a_hundred, Ordering::Relaxed);
    }

    /// Randomly decides whether a write of the given length is written back, and returns the number of bytes
    /// that reach the disk.
    pub(crate) fn sample_writeback(&self, bytes: usize) -> Option<usize> {
        let mut rng = Rng::from_system();
        let of_a_hundred = self.state.written_back.load(Ordering::Relaxed);
        (rng.below(100) < of_a_hundred).then(|| rng.below(bytes as u64 + 1) as usize)
    }

    /// Sets the maximum disk latency for a batch of writes.
    pub fn set_disk_delay(&self, at_most: Duration) {
        let us = u64::try_from(at_most.as_micros()).unwrap_or(u64::MAX);
        self.state.disk_us_max.store(us, Ordering::Relaxed);
    }

    /// Sleeps for a random time to simulate disk latency.
    pub async fn simulate_disk_latency(&self) {
        let us = Rng::from_system().below(self.state.disk_us_max.load(Ordering::Relaxed) + 1);
        time::sleep(Duration::from_micros(us)).await;
        while self.disk_state() == Disk::Hung {
            time::sleep(Duration::from_millis(10)).await;
        }
    }

    pub(crate) fn lock(&self, path: &Path) -> bool {
        self.state.locked.lock().insert(path.to_owned())
    }

    pub(crate) fn unlock(&self, path: &Path) {
        self.state.locked.lock().remove(path);
    }

    pub(crate) fn register_open_file(&self, path: &Path, file: &Arc<UnlinkedFile>) {
        let mut open = self.state.open.lock();
        open.retain(|_, files| files.iter().any(|file| file.strong_count() > 0));
        open.entry(path.to_owned()).or_default().push(Arc::downgrade(file));
    }

    /// Returns the open handles to a file that is about to be unlinked.
    pub(crate) fn open_handles(&self, path: &Path) -> Vec<Arc<UnlinkedFile>> {
        let files = self.state.open.lock().remove(path).unwrap_or_default();
        files.iter().filter_map(Weak::upgrade).collect()
    }
}

/// A future that makes no progress while its machine is frozen.
pub struct HostScopedFuture<F: Future> {
    host: SimHost,
    future: Pin<Box<TaskLocalFuture<SimHost, F>>>,
}

impl<F: Future> Future for HostScopedFuture<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        if self.host.is_frozen() {
            self.host.state.waiting.lock().push(cx.waker().clone());
            return Poll::Pending;
        }
        self.future.as_mut().poll(cx)
    }
}
