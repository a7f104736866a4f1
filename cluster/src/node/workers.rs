//! Worker threads that serve connections. Each has its own runtime, so connections stay on one thread and the
//! hot path has no work stealing. All node tasks are spawned here.

use std::future::Future;
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

use rustidocs_runtime::task::{self, Handle, Thread};
use tokio::sync::watch;

/// Maximum number of workers. Adding more did not improve performance, and each worker needs its own buffers.
const WORKERS_MAX: usize = 128;

/// The node's worker threads.
pub struct Workers {
    handles: Vec<Handle>,
    next: AtomicUsize,
    stopping: watch::Sender<bool>,
    threads: Mutex<Vec<Thread>>,
}

impl Workers {
    /// Starts `count` workers. If `count` is 0, starts one per core but reserves one core for the log writer,
    /// the bus and kernel socket processing. On a two-core machine, running a worker on the reserved core
    /// raised CPU time per unpipelined request by 10%.
    ///
    /// # Errors
    ///
    /// Fails if a thread or its runtime cannot be started.
    pub fn start(count: usize) -> io::Result<Workers> {
        let cores = task::parallelism();
        let count = if count == 0 { (cores - 1).max(1) } else { count }.min(WORKERS_MAX);
        let (stopping, _) = watch::channel(false);
        let mut workers =
            Workers { handles: Vec::new(), next: AtomicUsize::new(0), stopping, threads: Mutex::default() };
        for number in 0..count {
            let handle = workers.start_dedicated(&format!("worker-{number}"))?;
            workers.handles.push(handle);
        }
        Ok(workers)
    }

    /// Starts a dedicated thread and runtime for work that must not be delayed by client commands. The thread
    /// does not serve connections, and it shuts down together with the workers.
    ///
    /// # Errors
    ///
    /// Fails if a thread or its runtime cannot be started.
    pub fn start_dedicated(&self, name: &str) -> io::Result<Handle> {
        let mut stop = self.stopping.subscribe();
        let until = async move { stop.wait_for(|stop| *stop).await.map(drop).unwrap_or_default() };
        let (handle, thread) = Thread::start(name, until)?;
        self.threads.lock().push(thread);
        Ok(handle)
    }

    /// Number of workers.
    pub(crate) fn len(&self) -> usize {
        self.handles.len()
    }

    /// Enters a worker's runtime. While the guard is held, sockets created on this thread are registered with
    /// that runtime.
    pub fn enter(&self, worker: usize) -> impl Sized + use<'_> {
        self.handles[worker % self.handles.len()].enter()
    }

    /// Spawns a task on the next worker in round-robin order.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_on(self.next.fetch_add(1, Ordering::Relaxed), task);
    }

    /// Spawns a task on the given worker (modulo the worker count).
    pub fn spawn_on(&self, worker: usize, task: impl Future<Output = ()> + Send + 'static) {
        self.handles[worker % self.handles.len()].spawn(task);
    }

    /// Waits for each worker to finish its current batch.
    pub async fn barrier(&self) {
        for handle in &self.handles {
            handle.spawn(async {}).await.unwrap_or_default();
        }
    }

    /// Runs a task on a dedicated thread until shutdown. Use this for work that must not be delayed by client
    /// commands.
    ///
    /// # Errors
    /// Fails if the thread or its runtime cannot be started.
    pub fn spawn_dedicated(
        &self,
        name: &str,
        task: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<()> {
        let mut stop = self.stopping.subscribe();
        let until = async move {
            tokio::select! {
                biased;
                _ = stop.wait_for(|stop| *stop) => {}
                () = task => {}
            }
        };
        let (_, thread) = Thread::start(name, until)?;
        self.threads.lock().push(thread);
        Ok(())
    }

    /// Returns a receiver whose value becomes true on shutdown, which signals tasks that hold resources to
    /// exit.
    pub fn shutdown_signal(&self) -> watch::Receiver<bool> {
        self.stopping.subscribe()
    }

    /// Signals to the code that started the node that a shutdown has been requested (SHUTDOWN).
    pub fn request_shutdown(&self) {
        self.stopping.send_replace(true);
    }

    /// Stops all tasks and joins the threads.
    pub fn stop(&self) {
        self.stopping.send_replace(true);
        for thread in self.threads.lock().drain(..) {
            if thread.join().is_err() {
                tracing::error!("a worker panicked");
            }
        }
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        self.stop();
    }
}
