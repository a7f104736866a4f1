//! Applies the cluster engine's state changes to the node and reports the log state back to the engine.

use std::pin::Pin;
use std::sync::Arc;

use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::RANGES;

use crate::bus::BusHost;
use crate::engine::Effect;
use crate::engine::failover::LogStatus;
use crate::engine::failover::handover::HANDOVER_MS;
use crate::node::Node;
use crate::node::role::LinkState;
use crate::slot_migration;
use crate::topology::{PrimaryAddress, Topology};

impl Node {
    /// See [`LogStatus::current_at_ms`].
    fn current_at_ms(&self) -> Option<u64> {
        if !self.replication.is_replica() {
            return Some(time::now_ms());
        }
        let link = self.replication.link.lock();
        (link.state == LinkState::Connected).then_some(link.last_received_ms)
    }
}

impl BusHost for Node {
    fn log_status(&self) -> LogStatus {
        let Some(store) = self.log.store() else { return LogStatus { whole: true, ..LogStatus::default() } };
        LogStatus {
            store: Some(store.id()),
            offset: store.end_offsets().iter().sum(),
            whole: !self.log.is_damaged() && !(0..RANGES).any(|range| store.is_receiving(range)),
            failed: store.check().is_err(),
            behind_ms: self.replication.feeds.local_lag_ms(store),
            current_at_ms: self.current_at_ms(),
            followers: self.replication.feeds.replica_states(store),
        }
    }

    fn apply(self: Arc<Self>, effect: Effect, topology: &Topology) {
        match effect {
            Effect::Forget(slots) => slot_migration::purge_slots(&self, slots),
            Effect::AskedToClaim(to, request) => self.slot_migrations.claim_requests.add(to, request),
            Effect::ClaimAnswered => self.slot_migrations.claims.notify_reply(),
            Effect::TellCopies => {
                self.replication.feeds.notify_shard_changed();
                if !topology.moves.migrating.is_empty() && !self.replication.feeds.has_no_electable_replicas()
                {
                    // Start notifying the replicas now, so that later commands do not have to wait.
                    let this = Arc::clone(&self);
                    self.workers.spawn(async move {
                        let timeout = Duration::from_millis(this.config().cluster_node_timeout_ms.max(1));
                        if let Err(why) =
                            slot_migration::wait_until_migrations_replicated(&this, timeout).await
                        {
                            tracing::debug!(why, "not all replicas have confirmed which slots are migrating");
                        }
                    });
                }
            }
            Effect::WaitFor(copies) => self.replication.feeds.set_required_replicas(copies),
            Effect::Follow => {
                let primary = topology.my_primary().and_then(|member| member.address);
                let source = primary
                    .map_or(PrimaryAddress { host: String::new(), port: 0 }, PrimaryAddress::from_address);
                self.replication.follow(&self.keyspace, source);
                // Clients waiting for this node to accept writes are redirected to the new primary.
                self.clients.unpause();
            }
            Effect::Promote => {
                // Clients already redirected here wait until the log has switched to primary mode.
                pause_for_handover(&self);
                self.replication.promote();
            }
            Effect::Pause(true) => pause_for_handover(&self),
            Effect::Pause(false) => self.clients.unpause(),
            _ => {}
        }
    }

    fn spawn(&self, task: Pin<Box<dyn Future<Output = ()> + Send>>) {
        self.workers.spawn(task);
    }
}

/// Blocks all writes, plus any requests that would be rejected only because of a handover.
fn pause_for_handover(node: &Node) {
    node.clients.pause(Instant::now() + Duration::from_millis(HANDOVER_MS), false);
}
