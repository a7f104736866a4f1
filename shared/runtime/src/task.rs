//! Spawns tasks and threads.

use std::io;
use std::thread;

use futures_util::FutureExt;
use tokio::runtime::Builder;

pub use tokio::runtime::Handle;
pub use tokio::task::{JoinError, JoinHandle, JoinSet, yield_now};

/// Spawns a task. The future is boxed so that tokio's task code is compiled once per output type, not once
/// per call site.
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(future.boxed())
}

/// Runs blocking work on another thread. The closure is boxed for the same reason as the future in [`spawn`].
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    tokio::task::spawn_blocking(Box::new(work) as Box<dyn FnOnce() -> T + Send>)
}

/// A handle to the machine that futures run on. Outside the simulation, there is only one machine.
#[derive(Debug, Clone)]
pub struct MachineHandle;

impl MachineHandle {
    /// Returns the caller's machine.
    pub fn current() -> MachineHandle {
        MachineHandle
    }

    /// Binds a future to this machine, regardless of which task polls it.
    pub fn run<F: Future>(&self, future: F) -> F {
        future
    }
}

/// A thread with its own runtime.
#[derive(Debug)]
pub struct Thread(thread::JoinHandle<()>);

impl Thread {
    /// Starts a thread with its own runtime. The thread runs the tasks spawned on its handle until the
    /// `until` future completes.
    ///
    /// # Errors
    /// Fails if the thread or runtime cannot be created.
    pub fn start(
        name: &str,
        until: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<(Handle, Thread)> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let handle = runtime.handle().clone();
        let thread = thread::Builder::new().name(name.to_owned()).spawn(move || runtime.block_on(until))?;
        Ok((handle, Thread(thread)))
    }

    /// Waits for the thread to finish, unless it is the calling thread.
    ///
    /// # Errors
    /// Fails if the thread panicked.
    pub fn join(self) -> thread::Result<()> {
        if self.0.thread().id() == thread::current().id() { Ok(()) } else { self.0.join() }
    }
}

/// Recommended number of threads: one per CPU.
pub fn parallelism() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}
