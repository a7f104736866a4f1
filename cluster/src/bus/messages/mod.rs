//! Message links carry published messages to the nodes that have subscribers for them.
//!
//! Each node opens a link to the bus port of every reachable member and publishes over it. The peer sends its
//! subscription interest set back on the same link ([`crate::pubsub::interest`]): first in full, then as
//! incremental updates, which the publisher acknowledges. Until the full set arrives, the publisher forwards
//! every message, so that no subscriber misses any.
//!
//! When a SUBSCRIBE extends the interest set, its reply is delayed until every publishing peer has
//! acknowledged the update, for up to [`INTEREST_ACK_MS_MAX`]. Any message published afterward, on any
//! node, therefore reaches the subscriber. A peer that times out is disconnected, and initially forwards
//! every message after it reconnects.
//!
//! Like client connections, these links run on worker threads. They never block on the engine or the bus
//! thread.
//!
//! # Layout
//!
//! - [`link_packet`]: the packets on these links.
//! - [`outgoing`]: a link that this node opened for publishing. [`peer_interests`]: the peer's subscriptions.
//! - [`incoming`]: a link opened by a peer. [`incoming_links`]: the set of all incoming links.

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
use shared::limits::INTEREST_ACK_MS_MAX;
use shared::node_id::NodeId;
use shared::slot::Slot;

use self::incoming_links::IncomingLinks;
use self::outgoing::OutgoingLink;
use super::counters::Counters;
use super::packet::PacketKind;
use crate::topology::{Health, Member};

/// The published message is too large for a bus packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("message too long for the cluster bus")]
pub struct MessageTooLong;

/// A node's message links.
#[derive(Debug, Default)]
pub struct MessageLinks {
    /// Outgoing links used for publishing, ordered by peer.
    outgoing: RwLock<Vec<Arc<OutgoingLink>>>,
    /// Links from publishing peers.
    pub incoming: IncomingLinks,
    /// Timeout for connecting or writing to a peer, in milliseconds.
    timeout_ms: AtomicU64,
}

/// Returns the ID and address to use for connecting to a member, or `None` if the member is not known to be
/// alive.
pub(super) fn dial_target(member: &Member) -> Option<(NodeId, SocketAddr)> {
    let failed = matches!(member.health, Health::Failed { .. });
    let is_in_contact = member.is_reachable() || member.contact.open_link().is_some();
    let address = member.address.and_then(|address| address.bus())?;
    (member.has_joined() && is_in_contact && !failed).then_some((member.id, address))
}

impl MessageLinks {
    /// Sets the peers to connect to, ordered by ID, and closes all other links. Returns the new links, which
    /// the caller must run.
    pub(super) fn set_peers(
        &self,
        peers: &[(NodeId, SocketAddr)],
        now_unix_ms: u64,
    ) -> Vec<Arc<OutgoingLink>> {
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

    /// Sends a published message to every node that may have subscribers for it.
    pub(super) fn publish(
        &self,
        me: NodeId,
        channel: &[u8],
        payload: &[u8],
        counters: &Counters,
    ) -> Result<(), MessageTooLong> {
        if channel.len() + payload.len() > link_packet::PUBLISHED_BYTES_MAX {
            return Err(MessageTooLong);
        }
        let slot = Slot::for_key(channel);
        let mut packet: Option<Bytes> = None;
        let mut sent = 0;
        for link in self.outgoing.read().iter().filter(|link| link.interests.should_forward(slot)) {
            packet = packet.or_else(|| link_packet::encode_publish(me, channel, payload));
            match link.queue.push(packet.clone().ok_or(MessageTooLong)?) {
                true => sent += 1,
                false => {
                    tracing::warn!(peer = %link.peer, "peer is not reading published messages; resetting its link");
                    counters.record_overflow();
                    link.reset();
                }
            }
        }
        if sent > 0 {
            counters.record_sent(PacketKind::Publish, sent);
        }
        Ok(())
    }

    /// Waits for all publishing peers to acknowledge this version of the interest set, and disconnects any
    /// peer that times out.
    pub async fn wait_for_interest_ack(&self, version: u64) {
        let deadline = Duration::from_millis(INTEREST_ACK_MS_MAX);
        if time::timeout(deadline, self.incoming.wait_for_interest_ack(version)).await.is_err() {
            self.incoming.disconnect_unacked(version);
        }
    }

    /// Number of open outgoing links that have received the peer's subscription interest set.
    pub fn open_count(&self) -> usize {
        self.outgoing.read().iter().filter(|link| link.interests.is_known()).count()
    }

    /// Number of bytes queued on these links.
    pub fn queued_bytes(&self) -> usize {
        self.outgoing.read().iter().map(|link| link.queue.bytes()).sum()
    }

    /// All links over which this node publishes.
    pub fn outgoing(&self) -> Vec<Arc<OutgoingLink>> {
        self.outgoing.read().clone()
    }

    /// The peer timeout.
    fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms.load(Ordering::Relaxed))
    }

    /// Sets the peer timeout.
    pub(super) fn set_timeout(&self, ms: u64) {
        self.timeout_ms.store(ms, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests;
