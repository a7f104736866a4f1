//! Graceful shutdown: on a termination signal, primaries hand over to their replicas.

use rustidocs_runtime::time::{self, Duration, Instant};

use super::RunningNode;
use crate::engine::Engine;
use crate::engine::failover::handover::HANDOVER_MS;

/// Interval between offers to the replica.
const OFFER_EVERY: Duration = Duration::from_millis(20);

/// Grace period for final messages: redirects to waiting clients and notifications to other nodes.
const LAST_WORDS: Duration = Duration::from_millis(100);

/// Hands over wherever possible, taking at most [`HANDOVER_MS`] per primary.
pub async fn hand_over(nodes: &[RunningNode]) {
    let buses: Vec<_> = nodes.iter().filter_map(|running| running.node().bus.as_ref()).collect();
    for bus in &buses {
        // A node that cannot write nodes.conf stays silent, and has already logged that.
        let _unsaved = bus.execute(|engine, _, _| engine.begin_shutdown());
    }
    // One at a time, since each votes in the election of the other's successor.
    for bus in &buses {
        let deadline = Instant::now() + Duration::from_millis(HANDOVER_MS);
        while bus.execute(|engine, _, _| Engine::announce_stop(engine)) == Ok(true) {
            if Instant::now() >= deadline {
                tracing::warn!("timed out waiting for a replica to take over");
                break;
            }
            time::sleep(OFFER_EVERY).await;
        }
    }
    if buses.iter().any(|bus| bus.is_replica()) {
        time::sleep(LAST_WORDS).await;
    }
}
