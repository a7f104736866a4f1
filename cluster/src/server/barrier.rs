//! Reply barriers. This module is solely responsible for deciding when a reply can be sent.
//!
//! A reply must remain valid even if a failure occurs later. [`ReplyDependencies`] collects the state that a
//! batch's replies depend on and derives the [`Barrier`]s, which are the conditions that must hold before the
//! replies are sent. Waiting can take a while, so the node's lease is checked last ([`lease_barrier`]).

use persistence::{AppendOutcome, Generation};
use rustidocs_runtime::task::yield_now;
use rustidocs_runtime::time::{self, Duration};

use crate::config::Consistency;
use crate::config::validated::AppendFsync;
use crate::node::Node;
use crate::node::role::Replication;
use crate::slot_migration::wait_until_migrations_replicated;

/// Minimum timeout for confirmation from replicas, in milliseconds.
const COPIES_MS: u64 = 5_000;

const NO_LONGER_PRIMARY: &str = "another node has become the primary";

/// The state that a batch's replies depend on.
pub(super) struct ReplyDependencies {
    /// The node's promotion count when the batch first accessed keys as a primary.
    pub(super) promotions: u64,
    /// True if a key command ran while this node was a shard primary.
    pub(super) keys: bool,
    /// The latest unsynced slot migration change in `nodes.conf` that the replies depend on.
    pub(super) unsynced_move: Option<u64>,
    /// The latest request to relay sharded channels from the primary.
    pub(super) relay_request: Option<u64>,
    /// The latest generation containing a write from this batch.
    wrote: Option<Generation>,
    /// Set if the writes must reach the log before the replies are sent. The value is true if they must be
    /// durable (`appendfsync always`), or false if the wait is due to disk backpressure and they only need to
    /// be written.
    logged: Option<bool>,
}

impl ReplyDependencies {
    /// Creates an empty set of dependencies for a new batch.
    pub(super) fn new(promotions: u64) -> ReplyDependencies {
        ReplyDependencies {
            promotions,
            keys: false,
            unsynced_move: None,
            relay_request: None,
            wrote: None,
            logged: None,
        }
    }

    /// Records that a command is about to access keys. The node may have been promoted since the batch
    /// started, which is no reason to withhold the replies.
    #[inline]
    pub(super) fn before_key_access(&mut self, replication: &Replication) {
        if replication.is_replica() {
            return;
        }
        if !self.keys && self.wrote.is_none() {
            self.promotions = replication.promotion_count();
        }
        self.keys = true;
    }

    /// Adds a write that was appended to the log.
    #[inline]
    pub(super) fn record_write(&mut self, appended: AppendOutcome, fsync: AppendFsync) {
        // The log processes ranges one at a time, so a later write to another range can land in an earlier
        // generation.
        self.wrote = self.wrote.max(Some(appended.generation));
        let durable = fsync == AppendFsync::Always;
        if durable || appended.backpressure {
            self.logged = Some(durable);
        }
    }

    /// The generation that must be sent to replicas before replying. Other consistency levels are stricter.
    pub(super) fn generation_to_send(&self, consistency: Consistency) -> Option<Generation> {
        self.wrote.filter(|_| consistency == Consistency::One)
    }

    /// Returns the conditions that must be met, in order, before the replies are sent. `subscriptions` is the
    /// subscription version that other nodes must have received.
    pub(super) fn barriers(
        &self,
        node: &Node,
        consistency: Consistency,
        subscriptions: Option<u64>,
    ) -> Vec<Barrier> {
        let others = [
            subscriptions.map(|version| Barrier::Subscriptions { version }),
            self.relay_request.map(|request| Barrier::Relay { request }),
            self.unsynced_move.map(|text| Barrier::MoveKnown { text }),
        ];
        // Another node may be primary by the time the other conditions hold.
        let late = self.keys && others.iter().any(Option::is_some);
        let keys = self
            .keyspace_barrier(node, consistency)
            .or_else(|| late.then_some(Barrier::Lease { promotions: self.promotions }));
        others.into_iter().chain([keys]).flatten().collect()
    }

    /// The barrier for logging the writes, if required.
    fn log_barrier(&self) -> Option<Barrier> {
        let (durable, generation) = self.logged.zip(self.wrote)?;
        Some(Barrier::Log { generation, durable, promotions: self.promotions })
    }

    fn keyspace_barrier(&self, node: &Node, consistency: Consistency) -> Option<Barrier> {
        if self.keys && consistency != Consistency::One {
            return Some(Barrier::Copies {
                all: consistency == Consistency::All,
                promotions: self.promotions,
            });
        }
        // Check now, since the process may have been suspended after the requests arrived.
        self.log_barrier().or_else(|| if self.keys { lease_barrier(node, self.promotions) } else { None })
    }
}

/// Returns the lease barrier for a primary with the given promotion count, or `None` if no other node can
/// currently be the primary.
pub(super) fn lease_barrier(node: &Node, promotions: u64) -> Option<Barrier> {
    let demoted = node.bus.is_some() && !node.replication.is_primary_since(promotions);
    (demoted || !node.view.has_lease()).then_some(Barrier::Lease { promotions })
}

/// A condition that must be met before replies are sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Barrier {
    /// The writes must be in the log.
    Log {
        /// The generation that contains the writes.
        generation: Generation,
        /// True if the generation must be durable (`appendfsync always`). False if the wait is due to disk
        /// backpressure and the generation only needs to be written.
        durable: bool,
        /// The node's promotion count when the commands ran.
        promotions: u64,
    },
    /// Replicas must have the data that the replies depend on, and must confirm that this node is their
    /// primary (CLIENT CONSISTENCY).
    Copies {
        /// True to wait for all replicas, or false to wait only for those eligible for failover.
        all: bool,
        /// The node's promotion count when the commands ran.
        promotions: u64,
    },
    /// This node needs confirmation from a majority, since another node may have become primary in the
    /// meantime.
    Lease {
        /// The node's promotion count when the commands ran.
        promotions: u64,
    },
    /// Other nodes must have received this node's subscriptions. A SUBSCRIBE reply guarantees delivery of
    /// every message published afterward on any node.
    Subscriptions {
        /// The subscription version that the other nodes must have received.
        version: u64,
    },
    /// This replica must have subscribed to its primary, which gives SSUBSCRIBE the same guarantee.
    Relay {
        /// The number of the request to relay the channels.
        request: u64,
    },
    /// A change to a slot migration must be persisted and sent to the shard's replicas, which may later have
    /// to redirect clients for an exported key or serve an imported key.
    MoveKnown {
        /// The `nodes.conf` revision containing the change.
        text: u64,
    },
}

impl Barrier {
    /// Returns the next condition to check after this condition is met.
    pub(super) fn next(self, node: &Node) -> Option<Barrier> {
        // The other conditions check the lease themselves, or are followed by one that does.
        if let Barrier::Log { promotions, .. } = self { lease_barrier(node, promotions) } else { None }
    }

    /// Waits until the condition is met.
    ///
    /// # Errors
    /// Fails if the condition cannot be met or is not confirmed in time. In that case, the replies are never
    /// sent.
    pub(super) async fn wait(self, node: &Node) -> Result<(), String> {
        match self {
            Barrier::Log { generation, durable, .. } => wait_until_logged(node, generation, durable).await,
            Barrier::Copies { all, promotions } => wait_for_replicas(node, all, promotions).await,
            Barrier::Lease { promotions } => wait_for_lease(node, promotions).await,
            Barrier::Subscriptions { version } => {
                if let Some(bus) = &node.bus {
                    bus.messages.wait_for_interest_ack(version).await;
                }
                Ok(())
            }
            Barrier::Relay { request } => {
                node.pubsub.relay_queue.wait_until_completed(request).await;
                Ok(())
            }
            Barrier::MoveKnown { text } => {
                wait_for_migration_replication(node, text, node.config().peer_timeout()).await
            }
        }
    }
}

/// Waits for slot migration changes to reach the disk and then the shard's replicas. `timeout` applies to
/// each stage.
async fn wait_for_migration_replication(node: &Node, text: u64, timeout: Duration) -> Result<(), String> {
    let Some(bus) = &node.bus else { return Ok(()) };
    bus.unsynced.wait_durable(text, timeout).await?;
    wait_until_migrations_replicated(node, timeout).await
}

/// Waits until a generation is in the log.
async fn wait_until_logged(node: &Node, generation: Generation, durable: bool) -> Result<(), String> {
    let Some(store) = node.log.store() else { return Ok(()) };
    let logged = match durable {
        true => store.wait_durable(generation).await,
        false => store.wait_written(generation).await,
    };
    logged.map_err(|error| error.to_string())
}

/// Waits until a majority has agreed not to elect another primary. Fails if another primary has already been
/// elected, in which case writes may be lost.
async fn wait_for_lease(node: &Node, promotions: u64) -> Result<(), String> {
    let mut changes = node.view.watch_changes();
    let leased = async {
        while node.replication.is_primary_since(promotions) {
            if node.view.has_lease() {
                return Ok(());
            }
            if changes.changed().await.is_err() {
                break;
            }
        }
        Err(NO_LONGER_PRIMARY.to_owned())
    };
    time::timeout(node.config().peer_timeout(), leased)
        .await
        .unwrap_or_else(|_| Err("no response from a majority".to_owned()))
}

/// Waits until replicas have persisted this node's current data and acknowledged this node as their primary.
/// Waits for the replicas eligible for failover, or for every replica if `all` is set.
async fn wait_for_replicas(node: &Node, all: bool, promotions: u64) -> Result<(), String> {
    let Some(store) = node.log.store() else { return Ok(()) };
    let feeds = &node.replication.feeds;
    // This generation has not been written yet, so an ack for it shows that the replica still follows this
    // node. Using the next generation would cost another fsync.
    let generation = store.generation();
    // Let other connections run first, so they all share one fsync.
    yield_now().await;
    let copied = async {
        feeds.request_durable(generation);
        store.request_sync(generation);
        feeds.wait_saved(generation).await;
        // The replicas received this generation during or after the local log write, so it is usually on the
        // local disk by now.
        store.wait_durable(generation).await.map_err(|error| error.to_string())?;
        if all && let Some(bus) = &node.bus {
            let needed = bus.read(|engine| engine.topology().replicas(engine.topology().my_id()).count());
            feeds.wait_until(|feeds| feeds.count_durable(generation) >= needed).await;
        }
        if node.replication.is_primary_since(promotions) { Ok(()) } else { Err(NO_LONGER_PRIMARY.to_owned()) }
    };
    let timeout = node.config().peer_timeout().max(Duration::from_millis(COPIES_MS));
    time::timeout(timeout, copied)
        .await
        .unwrap_or_else(|_| Err("not enough replicas acknowledged the write".to_owned()))
}

#[cfg(test)]
mod tests {
    use persistence::{Config, Store};
    use rustidocs_runtime::testing::TestDir;

    use super::*;

    #[test]
    fn replies_wait_for_latest_write_generation() {
        let folder = TestDir::new("barrier");
        let (store, _) = Store::open(&Config::new(folder.path()), &()).unwrap();
        let (mut writer, _syncer) = store.drivers().unwrap();
        let earlier = store.generation();
        writer.step().unwrap();
        let latest = store.generation();
        let mut dependencies = ReplyDependencies::new(7);
        // The second write is in a range that the writer had not reached yet.
        for generation in [latest, earlier] {
            dependencies.record_write(AppendOutcome { generation, backpressure: false }, AppendFsync::Always);
        }
        assert_eq!(
            dependencies.log_barrier(),
            Some(Barrier::Log { generation: latest, durable: true, promotions: 7 })
        );
        assert_eq!(dependencies.generation_to_send(Consistency::One), Some(latest));
        assert_eq!(dependencies.generation_to_send(Consistency::Quorum), None);
    }
}
