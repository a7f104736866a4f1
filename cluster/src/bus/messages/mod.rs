//! Message links: they carry published messages to the nodes that have subscribers for them.
//!
//! Each node opens a link to each member that it reaches, on the bus port, and publishes over it. The other
//! node sends its interests over the same link ([`crate::pubsub::interest`]): first all of them, then each
//! change. The publishing node confirms what it knows. Until it has the first list, it sends every message,
//! so that no subscriber misses one.
//!
//! When a SUBSCRIBE adds a new interest, its reply waits until every node that publishes here knows it, for
//! at most [`INTEREST_HEARD_MS_MAX`]. So every message that is published afterwards, on any node, reaches the
//! subscriber. If a node does not know the interest by then, its link is ended. A new link begins by sending
//! every message.
//!
//! The workers serve these links, like clients. They never wait for the engine or the thread of the bus.
//!
//! # Layout
//!
//! - [`link_packet`]: the packets on these links.
//! - [`outgoing`]: a link that this node opened, to publish. [`peer_interests`]: the interests of the other
//!   end.
//! - [`incoming`]: a link that a peer opened. [`incoming_links`]: all of them.

pub mod incoming;
pub mod incoming_links;
pub mod link_packet;
pub mod outgoing;
pub mod peer_interests;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::RwLock;
use rustidocs_runtime::time::{self, Duration};
use shared::limits::INTEREST_HEARD_MS_MAX;
use shared::node_id::NodeId;
use shared::slot::Slot;

use self::incoming_links::IncomingLinks;
use self::outgoing::OutgoingLink;
use super::counters::Counters;
use super::packet::Kind;
use crate::topology::{Health, Member};

/// The published message is too long for a packet of the bus.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("message too long for the cluster bus")]
pub struct TooLong;

/// The message links of a node.
#[derive(Debug, Default)]
pub struct MessageLinks {
    /// Links over which this node publishes, in the order of their peers.
    outgoing: RwLock<Vec<Arc<OutgoingLink>>>,
    /// Links over which peers publish here.
    pub incoming: IncomingLinks,
    /// The timeout for a peer to accept a connection or to read, milliseconds.
    timeout_ms: AtomicU64,
}

/// The name and address of a member to connect to. `None` if it is not known to be alive.
pub(super) fn dialled(member: &Member) -> Option<(NodeId, SocketAddr)> {
    let failed = matches!(member.health, Health::Failed { .. });
    let heard = member.reachable() || member.contact.open_link().is_some();
    let address = member.address.and_then(|address| address.bus())?;
    (member.joined() && heard && !failed).then_some((member.id, address))
}

impl MessageLinks {
    /// Sets the peers that get a link, in the order of their names. Links to others are ended. Returns the
    /// new links, which the caller must run.
    pub(super) fn dial(&self, peers: &[(NodeId, SocketAddr)], now_unix_ms: u64) -> Vec<Arc<OutgoingLink>> {
        let same =
            |links: &[Arc<OutgoingLink>]| links.iter().map(|o| (o.peer, o.address)).eq(peers.iter().copied());
        if same(&self.outgoing.read()) {
            return Vec::new();
        }
        let mut links = self.outgoing.write();
        let mut new = Vec::new();
        let next = peers.iter().map(|&(peer, address)| {
            let old = links.iter().find(|link| (link.peer, link.address) == (peer, address));
            old.map(Arc::clone).unwrap_or_else(|| {
                let link = Arc::new(OutgoingLink::new(peer, address, now_unix_ms));
                new.push(Arc::clone(&link));
                link
            })
        });
        let next: Vec<_> = next.collect();
        for link in links.iter().filter(|old| !next.iter().any(|link| Arc::ptr_eq(old, link))) {
            link.close();
        }
        *links = next;
        new
    }

    /// Sends a published message to every node that has subscribers for it, or may have some.
    pub(super) fn publish(
        &self,
        me: NodeId,
        channel: &[u8],
        payload: &[u8],
        counters: &Counters,
    ) -> Result<(), TooLong> {
        if channel.len() + payload.len() > link_packet::PUBLISHED_BYTES_MAX {
            return Err(TooLong);
        }
        let slot = Slot::of_key(channel);
        let mut packet: Option<Bytes> = None;
        let mut sent = 0;
        for link in self.outgoing.read().iter().filter(|link| link.interests.has(slot)) {
            let packet = match &packet {
                Some(packet) => packet.clone(),
                None => packet.insert(link_packet::publish(me, channel, payload).ok_or(TooLong)?).clone(),
            };
            match link.queue.push(packet) {
                true => sent += 1,
                false => {
                    tracing::warn!(peer = %link.peer, "a peer does not read what is published: its link is reset");
                    counters.overflowed();
                    link.reset();
                }
            }
        }
        if sent > 0 {
            counters.sent(Kind::Publish, sent);
        }
        Ok(())
    }

    /// Waits until all peers that publish here know this version of the interests. Links of peers that do not
    /// know it in time are ended.
    pub async fn until_interest_known(&self, version: u64) {
        let deadline = Duration::from_millis(INTEREST_HEARD_MS_MAX);
        if time::timeout(deadline, self.incoming.until_interest_known(version)).await.is_err() {
            self.incoming.cut_off(version);
        }
    }

    /// Number of open links over which this node publishes and knows the interests of the other end.
    pub fn open_count(&self) -> usize {
        self.outgoing.read().iter().filter(|link| link.interests.is_known()).count()
    }

    /// Number of bytes that wait to be sent on these links.
    pub fn waiting_bytes(&self) -> usize {
        self.outgoing.read().iter().map(|link| link.queue.bytes()).sum()
    }

    /// All links over which this node publishes.
    pub fn outgoing(&self) -> Vec<Arc<OutgoingLink>> {
        self.outgoing.read().clone()
    }

    /// The timeout for a peer.
    fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms.load(Ordering::Relaxed))
    }

    /// Changes the timeout for a peer.
    pub(super) fn set_timeout(&self, ms: u64) {
        self.timeout_ms.store(ms, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests;
