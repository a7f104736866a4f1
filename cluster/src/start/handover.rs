//! The last work of a process that got the signal to end: its primaries hand over to their replicas.

use rustidocs_runtime::time::{self, Duration, Instant};

use super::RunningNode;
use crate::engine::Engine;
use crate::engine::failover::handover::HANDOVER_MS;

/// Time between two offers to the replica.
const OFFER_EVERY: Duration = Duration::from_millis(20);

/// Time for the last messages to leave: redirects for the clients that have waited, and the word to the
/// other nodes.
const LAST_WORDS: Duration = Duration::from_millis(100);

/// Hands over what can be handed over. It takes [`HANDOVER_MS`] at most for each primary.
pub async fn hand_over(nodes: &[RunningNode]) {
    let buses: Vec<_> = nodes.iter().filter_map(|running| running.node().bus.as_ref()).collect();
    for bus in &buses {
        // A node that cannot write nodes.conf is silent, and has said so in the log.
        let _unsaved = bus.order(|engine, _, _| engine.begin_stopping());
    }
    // One after the other, because each is a voter in the election of the other's successor.
    for bus in &buses {
        let deadline = Instant::now() + Duration::from_millis(HANDOVER_MS);
        while bus.order(|engine, _, _| Engine::announce_stop(engine)) == Ok(true) {
            if Instant::now() >= deadline {
                tracing::warn!("no replica has taken over in time");
                break;
            }
            time::sleep(OFFER_EVERY).await;
        }
    }
    if buses.iter().any(|bus| bus.is_replica()) {
        time::sleep(LAST_WORDS).await;
    }
}
