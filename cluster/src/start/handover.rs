//! Graceful shutdown: on a termination signal, primaries hand over to their replicas.

use rustidocs_runtime::time::{self, Duration, Instant};

use super::RunningNode;
use crate::engine::Engine;
use crate::engine::failover::handover::HANDOVER_MS;

/// Interval between handover requests to the replica.
const OFFER_EVERY: Duration = Duration::from_millis(20);

/// Grace period for sending the final redirects to waiting clients and the final notifications to other
/// nodes.
const FINAL_REPLIES_DELAY: Duration = Duration::from_millis(100);

/// Hands each primary's role over to a replica where possible, taking at most [`HANDOVER_MS`] per primary.
pub async fn hand_over(nodes: &[RunningNode]) {
    let buses: Vec<_> = nodes.iter().filter_map(|running| running.node().bus.as_ref()).collect();
    for bus in &buses {
        // A node that cannot write nodes.conf sends no messages, and the error has already been logged.
        let _unsaved = bus.execute(|engine, _, _| engine.begin_shutdown());
    }
    // Hand over one primary at a time, since each one has to vote in the election that replaces the other.
    for bus in &buses {
        let deadline = Instant::now() + Duration::from_millis(HANDOVER_MS);
        while bus.execute(|engine, _, _| Engine::announce_shutdown(engine)) == Ok(true) {
            if Instant::now() >= deadline {
                tracing::warn!("timed out waiting for a replica to take over");
                break;
            }
            time::sleep(OFFER_EVERY).await;
        }
    }
    if buses.iter().any(|bus| bus.is_replica()) {
        time::sleep(FINAL_REPLIES_DELAY).await;
    }
}
