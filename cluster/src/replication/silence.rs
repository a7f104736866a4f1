//! How long a replica waits for a silent primary.
//!
//! TCP backs off exponentially during a network partition, so a connection can stay idle long after the
//! network has recovered. In a cluster, a replica therefore reconnects if the bus cannot reach the primary
//! either. A primary that is merely busy still responds on the bus, and is given the full `repl-timeout`.

use std::pin::pin;

use rustidocs_runtime::time::{Duration, timeout};

use crate::engine::Engine;
use crate::node::Node;

/// Interval between checks of the primary's health.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Number of consecutive failed checks before giving up. They span two heartbeats of an idle primary.
const FAILED_CHECKS_MAX: u32 = 4;

/// The reason a replica stopped waiting.
#[derive(Debug, thiserror::Error)]
pub(super) enum Silence {
    #[error("no response within repl-timeout")]
    TimedOut,
    #[error("the primary is not responding on the replication link or the cluster bus")]
    Unreachable,
}

/// Waits for a response from the primary.
pub(super) async fn wait_for_primary<T>(
    node: &Node,
    repl_timeout: Duration,
    response: impl Future<Output = T>,
) -> Result<T, Silence> {
    let is_lost = |engine: &Engine| engine.topology().my_primary().is_some_and(|it| !it.is_reachable());
    let mut response = pin!(response);
    let (mut waited, mut failed_checks) = (Duration::ZERO, 0);
    while waited < repl_timeout {
        if let Ok(response) = timeout(CHECK_INTERVAL, &mut response).await {
            return Ok(response);
        }
        waited += CHECK_INTERVAL;
        failed_checks =
            if node.bus.as_ref().is_some_and(|bus| bus.read(is_lost)) { failed_checks + 1 } else { 0 };
        if failed_checks >= FAILED_CHECKS_MAX {
            return Err(Silence::Unreachable);
        }
    }
    Err(Silence::TimedOut)
}
