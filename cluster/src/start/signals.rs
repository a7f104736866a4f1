//! Signal handling for graceful shutdown.

use std::io;

use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::task::JoinSet;

use super::RunningNode;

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
    /// after a signal.
    pub fn wait(
        mut self,
        nodes: &[RunningNode],
        meanwhile: impl Future<Output = ()>,
        after_signal: impl Future<Output = ()>,
    ) {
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
                _ = ends.join_next() => return tracing::info!("User requested shutdown..."),
                () = meanwhile => {}
            }
            after_signal.await;
        });
    }
}
