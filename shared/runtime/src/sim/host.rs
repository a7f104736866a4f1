//! A simulated machine: controls for the simulation, and information for the tasks on it.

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
    static HOST: Host;
}

/// State of a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Disk {
    /// It works.
    #[default]
    Healthy,
    /// Writing and syncing fail (EIO).
    Broken,
    /// Writing fails (ENOSPC).
    Full,
}

/// A machine. Clones refer to the same one.
#[derive(Debug, Clone, Default)]
pub struct Host {
    state: Arc<State>,
}

#[derive(Debug, Default)]
struct State {
    name: OnceLock<String>,
    frozen: AtomicBool,
    /// True if the process was killed. Then its destructors must have no effect.
    dead: AtomicBool,
    /// Tasks that were woken while the machine was frozen.
    waiting: Mutex<Vec<Waker>>,
    /// Difference between the wall clock of the machine and that of the simulation, milliseconds.
    ahead_ms: AtomicI64,
    disk: Mutex<Disk>,
    /// Percentage of writes of which a part reaches the disk without a sync.
    written_back: AtomicU64,
    /// Longest time that the disk needs for a group of writes, microseconds.
    disk_us_max: AtomicU64,
    locked: Mutex<BTreeSet<PathBuf>>,
    /// Amounts that the process has reported, by their names.
    held: Mutex<BTreeMap<&'static str, usize>>,
    /// Open files, so that they can still be read after their names are removed.
    open: Mutex<BTreeMap<PathBuf, Vec<Weak<Orphan>>>>,
}

/// Contents of an open file whose name was removed. `None` while it has a name.
pub(crate) type Orphan = Mutex<Option<Vec<u8>>>;

impl Host {
    /// The machine of the current task.
    pub fn current() -> Option<Host> {
        HOST.try_with(Host::clone).ok()
    }

    /// Names the machine, for log messages. Only the first call has an effect.
    pub fn set_name(&self, name: &str) {
        self.state.name.get_or_init(|| name.to_owned());
    }

    /// Returns its name, if it has one.
    pub fn name(&self) -> Option<&str> {
        self.state.name.get().map(String::as_str)
    }

    /// Runs a future on this machine, with its tasks, clocks and files.
    pub fn run<F: Future>(&self, future: F) -> OnHost<F> {
        OnHost { host: self.clone(), future: Box::pin(HOST.scope(self.clone(), future)) }
    }

    /// Begins a new process. The locks and open files of the last one are gone.
    pub fn booted(&self) {
        self.state.dead.store(false, Ordering::Relaxed);
        self.state.locked.lock().clear();
        self.state.open.lock().clear();
        self.state.waiting.lock().clear();
        self.state.held.lock().clear();
    }

    /// Marks the process as killed. Call this before turmoil drops its tasks.
    pub fn killed(&self) {
        self.state.dead.store(true, Ordering::Relaxed);
        self.state.frozen.store(false, Ordering::Relaxed);
    }

    /// Returns true if the process was killed and no new one has begun.
    pub fn is_dead(&self) -> bool {
        self.state.dead.load(Ordering::Relaxed)
    }

    /// Stops all tasks of the machine (SIGSTOP).
    pub fn freeze(&self) {
        self.state.frozen.store(true, Ordering::Relaxed);
    }

    /// Lets the tasks go on (SIGCONT).
    pub fn thaw(&self) {
        self.state.frozen.store(false, Ordering::Relaxed);
        self.state.waiting.lock().drain(..).for_each(Waker::wake);
    }

    /// Returns true if the machine is frozen.
    pub fn is_frozen(&self) -> bool {
        self.state.frozen.load(Ordering::Relaxed)
    }

    /// Sets the wall clock of the machine. `ms` is its difference from the clock of the simulation, and can
    /// be negative.
    pub fn set_ahead_ms(&self, ms: i64) {
        self.state.ahead_ms.store(ms, Ordering::Relaxed);
    }

    pub(crate) fn ahead_ms(&self) -> i64 {
        self.state.ahead_ms.load(Ordering::Relaxed)
    }

    /// Reports an amount, such as the length of a list in the process.
    pub fn holds(&self, what: &'static str, count: usize) {
        self.state.held.lock().insert(what, count);
    }

    /// The latest amounts that the process has reported.
    pub fn held(&self) -> BTreeMap<&'static str, usize> {
        self.state.held.lock().clone()
    }

    /// Sets the state of the disk.
    pub fn set_disk(&self, disk: Disk) {
        *self.state.disk.lock() = disk;
    }

    /// The state of the disk.
    pub fn disk(&self) -> Disk {
        *self.state.disk.lock()
    }

    /// Makes the system write back by itself. `of_a_hundred` is a percentage of all writes. A part of such a
    /// write, and everything before it in the file, survives a power failure without a sync.
    pub fn set_written_back(&self, of_a_hundred: u64) {
        self.state.written_back.store(of_a_hundred, Ordering::Relaxed);
    }

    /// Decides at random if a write of this length is written back. Returns the number of bytes that are.
    pub(crate) fn writes_back(&self, bytes: usize) -> Option<usize> {
        let mut rng = Rng::from_system();
        let of_a_hundred = self.state.written_back.load(Ordering::Relaxed);
        (rng.below(100) < of_a_hundred).then(|| rng.below(bytes as u64 + 1) as usize)
    }

    /// Sets the longest time that the disk needs for a group of writes.
    pub fn set_disk_delay(&self, at_most: Duration) {
        let us = u64::try_from(at_most.as_micros()).unwrap_or(u64::MAX);
        self.state.disk_us_max.store(us, Ordering::Relaxed);
    }

    /// Waits for a random time, as if for the disk.
    pub async fn disk_works(&self) {
        let us = Rng::from_system().below(self.state.disk_us_max.load(Ordering::Relaxed) + 1);
        time::sleep(Duration::from_micros(us)).await;
    }

    pub(crate) fn lock(&self, path: &Path) -> bool {
        self.state.locked.lock().insert(path.to_owned())
    }

    pub(crate) fn unlock(&self, path: &Path) {
        self.state.locked.lock().remove(path);
    }

    pub(crate) fn opened(&self, path: &Path, file: &Arc<Orphan>) {
        let mut open = self.state.open.lock();
        open.retain(|_, files| files.iter().any(|file| file.strong_count() > 0));
        open.entry(path.to_owned()).or_default().push(Arc::downgrade(file));
    }

    /// The open files with this name, which is about to be removed.
    pub(crate) fn orphans(&self, path: &Path) -> Vec<Arc<Orphan>> {
        let files = self.state.open.lock().remove(path).unwrap_or_default();
        files.iter().filter_map(Weak::upgrade).collect()
    }
}

/// A future that makes no progress while its machine is frozen.
pub struct OnHost<F: Future> {
    host: Host,
    future: Pin<Box<TaskLocalFuture<Host, F>>>,
}

impl<F: Future> Future for OnHost<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        if self.host.is_frozen() {
            self.host.state.waiting.lock().push(cx.waker().clone());
            return Poll::Pending;
        }
        self.future.as_mut().poll(cx)
    }
}
