//! Reply barriers: this file alone decides when a reply may leave.
//!
//! A reply must stay true whatever fails next. [`ReplyDependencies`] collects the facts that the replies of a
//! batch depend on. They give the [`Barrier`]s: conditions that must become true before the replies are sent.
//! That may take long, so the lease of this node is checked last ([`lease`]).

use persistence::{Appended, Generation};
use rustidocs_runtime::task::yield_now;
use rustidocs_runtime::time::{self, Duration};

use crate::config::Consistency;
use crate::config::validated::AppendFsync;
use crate::node::Node;
use crate::slot_migration::known_to_copies;

/// Least time that replies wait for copies to confirm, milliseconds.
const COPIES_MS: u64 = 5_000;

const NO_LONGER_PRIMARY: &str = "another node has become the primary";

/// Facts that the replies of a batch depend on.
pub(super) struct ReplyDependencies {
    /// Number of promotions of the node when the batch began.
    pub(super) promotions: u64,
    /// True if a command on keys ran as the primary of a shard.
    pub(super) keys: bool,
    /// The latest unsynced change of `nodes.conf` about a moving slot that the replies depend on.
    pub(super) unsynced_move: Option<u64>,
    /// The latest generation with a write of this batch.
    wrote: Option<Generation>,
    /// Set if the writes must be in the log first. True if they must be durable there (`appendfsync always`).
    /// False if they must only be written, because too much waits for the disk.
    logged: Option<bool>,
}

impl ReplyDependencies {
    /// Dependencies of an empty batch.
    pub(super) fn new(promotions: u64) -> ReplyDependencies {
        ReplyDependencies { promotions, keys: false, unsynced_move: None, wrote: None, logged: None }
    }

    /// Adds a write that was appended to the log.
    #[inline]
    pub(super) fn wrote(&mut self, appended: Appended, fsync: AppendFsync) {
        // The log takes one range after the other. So a later write in another range can be in an earlier
        // generation.
        self.wrote = self.wrote.max(Some(appended.generation));
        let durable = fsync == AppendFsync::Always;
        if durable || appended.backpressure {
            self.logged = Some(durable);
        }
    }

    /// The generation that must be sent to the replicas before the replies leave. Other consistencies wait
    /// for more than that.
    pub(super) fn unsent(&self, consistency: Consistency) -> Option<Generation> {
        self.wrote.filter(|_| consistency == Consistency::One)
    }

    /// The conditions that the replies wait for, in order. `subscriptions` is a version of the subscriptions
    /// of this node that other nodes must know.
    pub(super) fn barriers(
        &self,
        node: &Node,
        consistency: Consistency,
        subscriptions: Option<u64>,
    ) -> Vec<Barrier> {
        let others = [
            subscriptions.map(|version| Barrier::Subscriptions { version }),
            self.unsynced_move.map(|text| Barrier::MoveKnown { text }),
        ];
        // Another node may be primary when the other conditions are true.
        let late = self.keys && others.iter().any(Option::is_some);
        let keys = self
            .of_keys(node, consistency)
            .or_else(|| late.then_some(Barrier::Lease { promotions: self.promotions }));
        others.into_iter().chain([keys]).flatten().collect()
    }

    /// The condition that the writes are in the log, if the replies wait for that.
    fn in_log(&self) -> Option<Barrier> {
        let (durable, generation) = self.logged.zip(self.wrote)?;
        Some(Barrier::Log { generation, durable, promotions: self.promotions })
    }

    fn of_keys(&self, node: &Node, consistency: Consistency) -> Option<Barrier> {
        if self.keys && consistency != Consistency::One {
            return Some(Barrier::Copies {
                all: consistency == Consistency::All,
                promotions: self.promotions,
            });
        }
        // This is checked now, because the process may have been stopped since the requests arrived.
        self.in_log().or_else(|| if self.keys { lease(node, self.promotions) } else { None })
    }
}

/// The barrier for replies of a primary with this number of promotions. `None` if no other node can be
/// primary now.
pub(super) fn lease(node: &Node, promotions: u64) -> Option<Barrier> {
    let demoted = node.bus.is_some() && !node.replication.is_primary_since(promotions);
    (demoted || !node.view.is_leased()).then_some(Barrier::Lease { promotions })
}

/// A condition that replies wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Barrier {
    /// Their writes must be in the log.
    Log {
        /// The generation that holds the writes.
        generation: Generation,
        /// True if it must be durable (`appendfsync always`). False if it must only be written, because too
        /// much waits for the disk.
        durable: bool,
        /// Number of promotions of the node when the commands ran.
        promotions: u64,
    },
    /// More copies must have the data that the replies depend on, and confirm that this node is their primary
    /// (CLIENT CONSISTENCY).
    Copies {
        /// True for all replicas, false for the electable ones.
        all: bool,
        /// Number of promotions of the node when the commands ran.
        promotions: u64,
    },
    /// This node must hear a majority. Another node may be primary by now.
    Lease {
        /// Number of promotions of the node when the commands ran.
        promotions: u64,
    },
    /// Other nodes must know the subscriptions of this node. The reply to SUBSCRIBE promises that every
    /// message comes that is published from then on, on any node.
    Subscriptions {
        /// The version of the subscriptions that they must know.
        version: u64,
    },
    /// The change about a moving slot must be on disk, and known to the other copies of the shard. They may
    /// have to redirect a client to a key that has moved, or answer for a key that came here.
    MoveKnown {
        /// The number of the text of `nodes.conf` with the change.
        text: u64,
    },
}

impl Barrier {
    /// The condition to check when this one is true.
    pub(super) fn next(self, node: &Node) -> Option<Barrier> {
        // The other conditions check the lease themselves, or are followed by one that does.
        if let Barrier::Log { promotions, .. } = self { lease(node, promotions) } else { None }
    }

    /// Waits until the condition is true.
    ///
    /// # Errors
    /// The reason why it is not true, or cannot be known in time. The replies are then never sent.
    pub(super) async fn wait(self, node: &Node) -> Result<(), String> {
        match self {
            Barrier::Log { generation, durable, .. } => logged(node, generation, durable).await,
            Barrier::Copies { all, promotions } => copied(node, all, promotions).await,
            Barrier::Lease { promotions } => leased(node, promotions).await,
            Barrier::Subscriptions { version } => {
                if let Some(bus) = &node.bus {
                    bus.messages.until_interest_known(version).await;
                }
                Ok(())
            }
            Barrier::MoveKnown { text } => move_known(node, text, node.config().peer_timeout()).await,
        }
    }
}

/// Waits until changes about moving slots are on disk, and then until the other copies of the shard know
/// them. `timeout` is the limit for each of the two.
async fn move_known(node: &Node, text: u64, timeout: Duration) -> Result<(), String> {
    let Some(bus) = &node.bus else { return Ok(()) };
    bus.unsynced.wait_durable(text, timeout).await?;
    known_to_copies(node, timeout).await
}

/// Waits until a generation is in the log.
async fn logged(node: &Node, generation: Generation, durable: bool) -> Result<(), String> {
    let Some(store) = node.log.store() else { return Ok(()) };
    let logged = match durable {
        true => store.wait_durable(generation).await,
        false => store.wait_written(generation).await,
    };
    logged.map_err(|error| error.to_string())
}

/// Waits until a majority has promised to elect no other node. If another node was elected, they do not
/// promise it, and the writes may be lost.
async fn leased(node: &Node, promotions: u64) -> Result<(), String> {
    let mut changes = node.view.changes();
    let leased = async {
        while node.replication.is_primary_since(promotions) {
            if node.view.is_leased() {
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
        .unwrap_or_else(|_| Err("no majority was heard".to_owned()))
}

/// Waits until other copies have on disk everything that this node has now, and have confirmed it to this
/// node as their primary. These are all electable copies, or with `all` all replicas.
async fn copied(node: &Node, all: bool, promotions: u64) -> Result<(), String> {
    let Some(store) = node.log.store() else { return Ok(()) };
    let feeds = &node.replication.feeds;
    // This generation is not written yet, so a copy that acknowledges it follows this node now. The next
    // generation would need another fsync.
    let generation = store.generation();
    // Other connections with requests run first, so that one fsync serves all.
    yield_now().await;
    let copied = async {
        feeds.want_on_disk(generation);
        store.want_durable(generation);
        feeds.until_saved(generation).await;
        // The copies got it from this node's log or at the same time, so it is mostly on disk here by now.
        store.wait_durable(generation).await.map_err(|error| error.to_string())?;
        let replicas = || match &node.bus {
            None => feeds.all().len(),
            Some(bus) => bus.read(|engine| engine.topology().replicas(engine.topology().my_id()).count()),
        };
        if all || node.bus.is_none() {
            let needed = replicas();
            feeds.until(|feeds| feeds.on_disk(generation) >= needed).await;
        }
        if node.replication.is_primary_since(promotions) { Ok(()) } else { Err(NO_LONGER_PRIMARY.to_owned()) }
    };
    let timeout = node.config().peer_timeout().max(Duration::from_millis(COPIES_MS));
    time::timeout(timeout, copied).await.unwrap_or_else(|_| Err("too few copies have confirmed".to_owned()))
}

#[cfg(test)]
mod tests {
    use persistence::{Config, Store};
    use rustidocs_runtime::testing::TempFolder;

    use super::*;

    #[test]
    fn replies_wait_for_the_latest_generation_of_all_their_writes() {
        let folder = TempFolder::new("barrier");
        let (store, _) = Store::open(&Config::new(folder.path()), &()).unwrap();
        let (mut writer, _syncer) = store.drivers().unwrap();
        let earlier = store.generation();
        writer.step().unwrap();
        let latest = store.generation();
        let mut dependencies = ReplyDependencies::new(7);
        // The second write is in a range that the writer had not reached yet.
        for generation in [latest, earlier] {
            dependencies.wrote(Appended { generation, backpressure: false }, AppendFsync::Always);
        }
        assert_eq!(
            dependencies.in_log(),
            Some(Barrier::Log { generation: latest, durable: true, promotions: 7 })
        );
        assert_eq!(dependencies.unsent(Consistency::One), Some(latest));
        assert_eq!(dependencies.unsent(Consistency::Quorum), None);
    }
}
