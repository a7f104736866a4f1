//! The node performs the effects that concern it, and reports the state of its log to the engine.

use std::pin::Pin;
use std::sync::Arc;

use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::RANGES;

use crate::bus::Host;
use crate::engine::Effect;
use crate::engine::failover::LogStatus;
use crate::engine::failover::handover::HANDOVER_MS;
use crate::node::Node;
use crate::slot_migration;
use crate::topology::{Source, Topology};

impl Host for Node {
    fn log_status(&self) -> LogStatus {
        let Some(store) = self.log.store() else { return LogStatus { whole: true, ..LogStatus::default() } };
        LogStatus {
            store: Some(store.id()),
            offset: store.ends().iter().sum(),
            whole: !self.log.is_damaged() && !(0..RANGES).any(|range| store.is_receiving(range)),
            failed: store.check().is_err(),
            followers: self.replication.feeds.followers(store),
        }
    }

    fn apply(self: Arc<Self>, effect: Effect, topology: &Topology) {
        match effect {
            Effect::Forget(slots) => slot_migration::forget(&self, slots),
            Effect::AskedToClaim(to, request) => self.slot_migrations.claim_requests.add(to, request),
            Effect::ClaimAnswered => self.slot_migrations.claims.answered(),
            Effect::TellCopies => {
                self.replication.feeds.shard_changed();
                if !topology.moves.migrating.is_empty() && !self.replication.feeds.is_alone() {
                    // This begins now, so that later commands do not have to wait for it.
                    let told = Arc::clone(&self);
                    self.workers.spawn(async move {
                        let timeout = Duration::from_millis(told.config().cluster_node_timeout_ms.max(1));
                        if let Err(why) = slot_migration::known_to_copies(&told, timeout).await {
                            tracing::debug!(why, "not all copies know which slots move");
                        }
                    });
                }
            }
            Effect::WaitFor(copies) => self.replication.feeds.wait_for(copies),
            Effect::Follow => {
                let primary = topology.my_primary().and_then(|member| member.address);
                let source = primary.map_or(Source { host: String::new(), port: 0 }, Source::at);
                self.replication.follow(&self.keyspace, source);
                // Clients that wait for this node to take writes are redirected to the new primary.
                self.clients.unpause();
            }
            Effect::Promote => {
                // Clients that are already redirected here wait until the log is that of a primary.
                hold_back(&self);
                self.replication.promote();
            }
            Effect::Pause(true) => hold_back(&self),
            Effect::Pause(false) => self.clients.unpause(),
            _ => {}
        }
    }

    fn spawn(&self, task: Pin<Box<dyn Future<Output = ()> + Send>>) {
        self.workers.spawn(task);
    }
}

/// Makes all writes wait, and the requests that are refused only because a primary hands over.
fn hold_back(node: &Node) {
    node.clients.pause(Instant::now() + Duration::from_millis(HANDOVER_MS), false);
}
