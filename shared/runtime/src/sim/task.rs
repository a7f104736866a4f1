//! Tasks of a simulated machine. A simulated thread is a group of tasks on the only runtime.

use std::io;
use std::sync::Arc;

use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio::task::AbortHandle;

use super::sim::Host;
use super::sim::host::OnHost;

pub use tokio::task::{JoinError, JoinHandle, yield_now};

/// Starts a task on the machine of the caller.
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    tokio::spawn(Host::current().unwrap_or_default().run(future.boxed()))
}

/// A machine on which a future can run.
#[derive(Debug, Clone)]
pub struct Machine(Host);

impl Machine {
    /// The machine of the caller.
    pub fn current() -> Machine {
        Machine(Host::current().unwrap_or_default())
    }

    /// Makes a future run on this machine, whichever task polls it.
    pub fn run<F: Future>(&self, future: F) -> OnHost<F> {
        self.0.run(future)
    }
}

/// Runs slow work in a task of its own. In the simulation it takes no time.
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    spawn(async move { work() })
}

/// A set of tasks. They end when the set is dropped.
#[derive(Debug)]
pub struct JoinSet<T>(tokio::task::JoinSet<T>);

impl<T: Send + 'static> JoinSet<T> {
    /// An empty set.
    pub fn new() -> JoinSet<T> {
        JoinSet(tokio::task::JoinSet::new())
    }

    /// Starts a task on the machine of the caller.
    pub fn spawn(&mut self, future: impl Future<Output = T> + Send + 'static) {
        self.0.spawn(Host::current().unwrap_or_default().run(future));
    }

    /// The result of a task that has ended, if there is one.
    ///
    /// # Errors
    ///
    /// [`JoinError`] if the task panicked or was aborted.
    pub fn try_join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.try_join_next()
    }

    /// Waits until a task has ended. Returns `None` if the set is empty.
    ///
    /// # Errors
    ///
    /// [`JoinError`] if the task panicked or was aborted.
    pub async fn join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.join_next().await
    }
}

impl<T: Send + 'static> Default for JoinSet<T> {
    fn default() -> JoinSet<T> {
        JoinSet::new()
    }
}

/// Starts tasks on a simulated thread.
#[derive(Debug, Clone)]
pub struct Handle {
    host: Host,
    tasks: Arc<Mutex<Vec<AbortHandle>>>,
}

impl Handle {
    /// Starts a task.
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

    /// Does nothing, because the machine has only one runtime, which is the current one.
    pub fn enter(&self) -> impl Sized + use<> {}
}

/// A simulated thread.
#[derive(Debug)]
pub struct Thread;

impl Thread {
    /// Runs `until`, and the tasks that are spawned on the handle, until `until` ends.
    ///
    /// # Errors
    /// None.
    pub fn start(
        name: &str,
        until: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<(Handle, Thread)> {
        let host = Host::current().ok_or_else(|| io::Error::other(format!("{name}: on no machine")))?;
        let handle = Handle { host: host.clone(), tasks: Arc::default() };
        let tasks = Arc::clone(&handle.tasks);
        let until = async move {
            until.await;
            tasks.lock().drain(..).for_each(|task| task.abort());
        };
        tokio::spawn(host.run(until));
        Ok((handle, Thread))
    }

    /// Returns at once. The tasks end with the next turn of the runtime.
    ///
    /// # Errors
    /// None.
    pub fn join(self) -> std::thread::Result<()> {
        Ok(())
    }
}

/// Always 1, because everything runs on one thread.
pub fn parallelism() -> usize {
    1
}
