//! Signal handling for graceful shutdown.

use std::io;

use rustidocs_runtime::time::Instant;
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::task::JoinSet;

use super::{NodeError, RunningNode, disk_recovery};

/// SIGTERM and SIGINT handlers. Create this before starting the node, so a signal during startup triggers a
/// graceful shutdown afterward instead of killing the process.
pub struct Signals {
    runtime: Runtime,
    term: Signal,
    int: Signal,
}

impl Signals {
    /// Installs the handlers.
    ///
    /// # Errors
    /// Fails if the runtime or a signal handler cannot be created.
    pub fn install() -> io::Result<Signals> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let entered = runtime.enter();
        let (term, int) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
        drop(entered);
        Ok(Signals { runtime, term, int })
    }

    /// Waits for a signal or for a node to stop itself (SHUTDOWN). Runs one task while waiting, and another
    /// after a signal. Whenever a node is restarted after a disk failure, the first task starts over.
    ///
    /// # Errors
    /// A node failed to restart. It has been removed from `nodes`.
    pub fn wait(
        mut self,
        nodes: &mut Vec<RunningNode>,
        meanwhile: impl AsyncFn(&[RunningNode]),
        after_signal: impl AsyncFn(&[RunningNode]),
    ) -> Result<(), NodeError> {
        let mut next_restart = Instant::now();
        while let Some(ready) = self.wait_once(nodes, next_restart, meanwhile(nodes), after_signal(nodes)) {
            for index in ready {
                let settings = disk_recovery::stop_for_restart(nodes.remove(index))?;
                nodes.insert(index, RunningNode::start(settings)?);
            }
            next_restart = Instant::now() + disk_recovery::RESTART_INTERVAL;
        }
        Ok(())
    }

    /// Returns the indexes of the nodes to restart, or `None` if the process should exit.
    fn wait_once(
        &mut self,
        nodes: &[RunningNode],
        next_restart: Instant,
        meanwhile: impl Future<Output = ()>,
        after_signal: impl Future<Output = ()>,
    ) -> Option<Vec<usize>> {
        self.runtime.block_on(async {
            let mut ends = JoinSet::new();
            for running in nodes {
                let mut stopping = running.node().workers.shutdown_signal();
                ends.spawn(async move { stopping.wait_for(|stopping| *stopping).await.is_ok() });
            }
            let meanwhile = async {
                meanwhile.await;
                std::future::pending::<()>().await;
            };
            tokio::select! {
                biased;
                _ = self.term.recv() => tracing::info!("Received SIGTERM scheduling shutdown..."),
                _ = self.int.recv() => tracing::info!("Received SIGINT scheduling shutdown..."),
                _ = ends.join_next() => {
                    tracing::info!("User requested shutdown...");
                    return None;
                }
                ready = disk_recovery::wait_until_writable(nodes, next_restart) => return Some(ready),
                () = meanwhile => {}
            }
            after_signal.await;
            None
        })
    }
}
