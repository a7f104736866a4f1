//! The links to all nodes. Each node has several lanes.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::address::Address;
use super::backoff::Backoff;
use super::config::ClientConfig;
use super::connection::{Link, NodeConnector};
use super::slot_map::SlotMap;

/// A connection to a node, named by its purpose.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    /// Calls.
    Calls,
    /// Calls that block on the server. No other call waits behind them.
    Blocking,
    /// Edits of documents. There are two connections, so that a barrier that blocks one does not delay the
    /// edits on the other.
    Publish(u8),
    /// Watched transactions. A watch belongs to its connection.
    Watch(u8),
    /// Writes that prove that edits can be saved. Their barrier delays no edit.
    Proof,
}

/// Links to nodes, made when they are first needed.
#[derive(Debug)]
pub(crate) struct Nodes {
    config: Arc<ClientConfig>,
    links: Mutex<BTreeMap<(Address, Lane), Arc<Link>>>,
    /// Notified when a connection is lost.
    lost: Arc<Notify>,
}

impl Nodes {
    pub(crate) fn new(config: Arc<ClientConfig>, lost: Arc<Notify>) -> Nodes {
        Nodes { config, links: Mutex::new(BTreeMap::new()), lost }
    }

    /// The link to a node.
    pub(crate) fn link(&self, address: &Address, lane: Lane) -> Arc<Link> {
        let mut links = self.links.lock();
        let link = links.entry((address.clone(), lane)).or_insert_with(|| {
            let (config, lost) = (Arc::clone(&self.config), Arc::clone(&self.lost));
            let backoff = Backoff::new(config.backoff_min, config.backoff_max);
            Arc::new(Link::new(NodeConnector { address: address.clone(), config, lost }, backoff))
        });
        Arc::clone(link)
    }

    /// Drops the links to nodes that have left the cluster. Requests in flight on them still complete.
    pub(crate) fn retain(&self, map: &SlotMap) {
        self.links.lock().retain(|(address, _), _| {
            map.shards().iter().any(|shard| shard.primary == *address || shard.replicas.contains(address))
        });
    }
}
