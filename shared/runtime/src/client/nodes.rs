//! The links to all nodes. Each node has a separate connection for each [`Lane`].

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::address::Address;
use super::backoff::Backoff;
use super::config::ClientConfig;
use super::connection::{Dialer, NodeConnector, NodeLink};
use super::slot_map::SlotMap;

/// A connection to a node, identified by purpose.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    /// Regular calls.
    Calls,
    /// Document edits. There are two connections, so edits can continue on one while a durability barrier
    /// blocks the other.
    Publish(u8),
    /// Transactions that use `WATCH`, whose state is specific to each connection.
    Watch(u8),
    /// Test writes that verify edits can be saved. Kept separate so that waiting for their confirmation does
    /// not delay edits.
    Proof,
}

/// Links to nodes, created on demand.
#[derive(Debug)]
pub(crate) struct Nodes {
    pub(crate) dialer: Arc<Dialer>,
    links: Mutex<BTreeMap<(Address, Lane), Arc<NodeLink>>>,
    /// Notified when a connection is lost.
    lost: Arc<Notify>,
}

impl Nodes {
    pub(crate) fn new(config: Arc<ClientConfig>, lost: Arc<Notify>) -> Nodes {
        Nodes { dialer: Arc::new(Dialer::new(config)), links: Mutex::new(BTreeMap::new()), lost }
    }

    /// The link to a node.
    pub(crate) fn link(&self, address: &Address, lane: Lane) -> Arc<NodeLink> {
        let mut links = self.links.lock();
        let link = links.entry((address.clone(), lane)).or_insert_with(|| {
            let (dialer, lost) = (Arc::clone(&self.dialer), Arc::clone(&self.lost));
            let backoff = Backoff::new(dialer.config.backoff_min, dialer.config.backoff_max);
            Arc::new(NodeLink::new(NodeConnector { address: address.clone(), dialer, lost }, backoff))
        });
        Arc::clone(link)
    }

    /// Drops the links to nodes that have left the cluster. Requests in flight on them still complete.
    pub(crate) fn retain(&self, map: &SlotMap) {
        self.dialer.set_members(map.nodes());
        self.links.lock().retain(|(address, _), _| map.nodes().any(|node| node == address));
    }
}
