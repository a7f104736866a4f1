//! Tasks on a simulated machine. A simulated thread is a group of tasks on the single runtime.

use std::io;
use std::sync::Arc;

use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio::task::AbortHandle;

use super::sim::SimHost;
use super::sim::host::HostScopedFuture;

pub use tokio::task::{JoinError, JoinHandle, yield_now};

/// Spawns a task on the caller's machine.
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    tokio::spawn(SimHost::current().unwrap_or_default().run(future.boxed()))
}

/// A machine that futures can run on.
#[derive(Debug, Clone)]
pub struct MachineHandle(SimHost);

impl MachineHandle {
    /// Returns the caller's machine.
    pub fn current() -> MachineHandle {
        MachineHandle(SimHost::current().unwrap_or_default())
    }

    /// Binds a future to this machine, regardless of which task polls it.
    pub fn run<F: Future>(&self, future: F) -> HostScopedFuture<F> {
        self.0.run(future)
    }
}

/// Runs blocking work in its own task. In the simulation it takes no time.
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    spawn(async move { work() })
}

/// A set of tasks, aborted when the set is dropped.
#[derive(Debug)]
pub struct JoinSet<T>(tokio::task::JoinSet<T>);

impl<T: Send + 'static> JoinSet<T> {
    /// An empty set.
    pub fn new() -> JoinSet<T> {
        JoinSet(tokio::task::JoinSet::new())
    }

    /// Spawns a task on the caller's machine.
    pub fn spawn(&mut self, future: impl Future<Output = T> + Send + 'static) {
        self.0.spawn(SimHost::current().unwrap_or_default().run(future));
    }

    /// Returns the result of a finished task, if any.
    ///
    /// # Errors
    ///
    /// Fails with [`JoinError`] if the task panicked or was aborted.
    pub fn try_join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.try_join_next()
    }

    /// Waits for a task to finish. Returns `None` if the set is empty.
    ///
    /// # Errors
    ///
    /// Fails with [`JoinError`] if the task panicked or was aborted.
    pub async fn join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.join_next().await
    }
}

impl<T: Send + 'static> Default for JoinSet<T> {
    fn default() -> JoinSet<T> {
        JoinSet::new()
    }
}

/// Spawns tasks on a simulated thread.
#[derive(Debug, Clone)]
pub struct Handle {
    host: SimHost,
    tasks: Arc<Mutex<Vec<AbortHandle>>>,
}

impl Handle {
    /// Spawns a task.
    pub fn spawn<F>(&self, future: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let task = tokio::spawn(self.host.run(future));
        let mut tasks = self.tasks.lock();
        tasks.retain(|task| !task.is_finished());
        tasks.push(task.abort_handle());
        task
    }

    /// Does nothing, because a simulated machine has only one runtime, which is always current.
    pub fn enter(&self) -> impl Sized + use<> {}
}

/// A simulated thread.
#[derive(Debug)]
pub struct Thread;

impl Thread {
    /// Runs the `until` future to completion. Tasks spawned on the handle run until that future completes.
    ///
    /// # Errors
    /// Never fails in the simulation.
    pub fn start(
        name: &str,
        until: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<(Handle, Thread)> {
        let host = SimHost::current()
            .ok_or_else(|| io::Error::other(format!("{name}: not running on a simulated host")))?;
        let handle = Handle { host: host.clone(), tasks: Arc::default() };
        let tasks = Arc::clone(&handle.tasks);
        let until = async move {
            until.await;
            tasks.lock().drain(..).for_each(|task| task.abort());
        };
        tokio::spawn(host.run(until));
        Ok((handle, Thread))
    }

    /// Returns immediately. The tasks stop the next time the runtime polls them.
    ///
    /// # Errors
    /// Never fails in the simulation.
    pub fn join(self) -> std::thread::Result<()> {
        Ok(())
    }
}

/// Always 1, because everything runs on one thread.
pub fn parallelism() -> usize {
    1
}
