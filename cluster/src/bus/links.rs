//! A node's gossip links.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::RwLock;
use shared::node_id::NodeId;

use super::queue::SendQueue;
use crate::engine::LinkId;

/// A gossip link: one connection to a peer.
#[derive(Debug)]
pub struct GossipLink {
    /// Link ID.
    pub id: LinkId,
    /// Creation time in Unix milliseconds.
    pub since_unix_ms: u64,
    /// Messages waiting to be sent.
    pub queue: SendQueue,
    /// True if the link is open. An outgoing link is not open until it has connected.
    open: AtomicBool,
    /// For an incoming link, the peer's node ID. It is taken from the first packet sent by a cluster member.
    peer: OnceLock<NodeId>,
}

impl GossipLink {
    /// Marks the link as open.
    pub fn mark_open(&self) {
        self.open.store(true, Ordering::Release);
    }

    /// True if the link is open.
    pub fn is_open(&self) -> bool {
        self.open.load(Ordering::Acquire)
    }

    /// Records which cluster member sent a packet on this link.
    pub fn set_peer(&self, member: NodeId) {
        // The first sender wins. A different ID would only affect CLUSTER LINKS output.
        self.peer.get_or_init(|| member);
    }

    /// The member at the other end of an incoming link, if it is known.
    pub fn peer(&self) -> Option<NodeId> {
        self.peer.get().copied()
    }
}

/// A node's gossip links, by ID.
#[derive(Debug, Default)]
pub struct Links {
    links: RwLock<BTreeMap<LinkId, Arc<GossipLink>>>,
    last_incoming: AtomicU64,
}

impl Links {
    /// Adds a link requested by the engine. The link is initially unconnected.
    pub fn add_outgoing(&self, number: u64, now_unix_ms: u64) -> Arc<GossipLink> {
        self.add(LinkId::Out(number), now_unix_ms)
    }

    /// Adds a link that a peer opened.
    pub fn add_incoming(&self, now_unix_ms: u64) -> Arc<GossipLink> {
        let number = self.last_incoming.fetch_add(1, Ordering::Relaxed) + 1;
        let link = self.add(LinkId::In(number), now_unix_ms);
        link.mark_open();
        link
    }

    fn add(&self, id: LinkId, since_unix_ms: u64) -> Arc<GossipLink> {
        let link = Arc::new(GossipLink {
            id,
            since_unix_ms,
            queue: SendQueue::default(),
            open: AtomicBool::new(false),
            peer: OnceLock::new(),
        });
        self.links.write().insert(id, Arc::clone(&link));
        link
    }

    /// Closes a link, if it exists.
    pub fn close(&self, id: LinkId) {
        if let Some(link) = self.links.write().remove(&id) {
            link.queue.close();
        }
    }

    /// Queues a packet on a link. Does nothing if the link no longer exists.
    pub fn send(&self, id: LinkId, packet: Bytes) {
        if let Some(link) = self.links.read().get(&id) {
            link.queue.push_gossip(packet);
        }
    }

    /// Number of incoming links.
    pub fn incoming_count(&self) -> usize {
        self.links.read().keys().filter(|id| matches!(id, LinkId::In(_))).count()
    }

    /// All links, ordered by ID.
    pub fn all(&self) -> Vec<Arc<GossipLink>> {
        self.links.read().values().map(Arc::clone).collect()
    }
}
