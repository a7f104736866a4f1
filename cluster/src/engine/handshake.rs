//! Node handshakes. A new node is tracked under a random placeholder ID until its first pong provides its
//! real ID.

use rustidocs_runtime::rng::Rng;
use shared::limits::CLUSTER_NODES_MAX;
use shared::node_id::NodeId;

use super::engine::Engine;
use super::event::LinkId;
use super::message::{Heartbeat, Message};
use super::receive::Packet;
use crate::topology::contact::UnconfirmedHandshake;
use crate::topology::{Address, JoinStage, Member, MonotonicTime};

impl Engine {
    /// Starts a handshake. Returns false if a handshake with this address is already in progress or the
    /// cluster is full.
    pub(super) fn begin_handshake(
        &mut self,
        address: Address,
        meet: bool,
        now: MonotonicTime,
        rng: &mut Rng,
    ) -> bool {
        let same = |p: &Member| !p.has_joined() && p.address.and_then(|a| a.bus()) == address.bus();
        if self.topology.len() >= CLUSTER_NODES_MAX || self.topology.peers().any(same) {
            return false;
        }
        let stage = JoinStage::Handshake { since: now, meet };
        self.topology.insert(Member::new(random_node_id(rng), Some(address), stage));
        true
    }

    /// Handles a MEET from an unknown node by pinging it and learning its ID from the pong.
    pub(super) fn meet_unknown_node(
        &mut self,
        packet: Packet,
        announced: Address,
        now: MonotonicTime,
        rng: &mut Rng,
    ) {
        if self.topology.member(packet.sender).is_none() {
            self.begin_handshake(packet.address(announced), false, now, rng);
        }
    }

    /// Identifies the node replying on an outgoing link. Returns false if the pong must be ignored, because
    /// it did not arrive on one of our links or came from an unexpected node.
    pub(super) fn identify(&mut self, packet: Packet, heartbeat: &Heartbeat, now: MonotonicTime) -> bool {
        let LinkId::Out(link) = packet.link else { return false };
        let Some(member) = self.links.get(&link).and_then(|&id| self.topology.member(id)) else {
            return false;
        };
        let expected = member.id;
        match member.stage {
            JoinStage::Joined if expected == packet.sender => true,
            JoinStage::Joined => {
                tracing::warn!(
                    id = %expected, found = %packet.sender,
                    "a different node responded at this address"
                );
                self.clear_address(expected, now);
                false
            }
            JoinStage::Handshake { .. } if self.topology.member(packet.sender).is_some() => {
                // Already known (a repeated MEET, or this node itself). It may have a new address.
                if self.is_member(packet.sender) && !self.reject_if_duplicate(packet, heartbeat, now) {
                    self.update_address(packet.sender, packet.address(heartbeat.address), now);
                }
                self.drop_member(expected, now);
                false
            }
            JoinStage::Handshake { .. } => {
                tracing::info!(id = %packet.sender, "handshake completed");
                self.topology.rename(expected, packet.sender);
                self.links.insert(link, packet.sender);
                self.forgotten.remove(&packet.sender);
                self.record_contact(packet.sender, now);
                if let Some(member) = self.topology.member_mut(packet.sender) {
                    member.contact.unconfirmed = Some(UnconfirmedHandshake { since: now, pinged_on: None });
                }
                self.mark_changed();
                true
            }
        }
    }

    /// Records a ping. A handshake sends only one ping per link, so a second one proves that the sender has
    /// added this node as a member.
    pub(super) fn confirm_handshake(&mut self, packet: Packet) {
        if let (LinkId::In(link), Some(member)) = (packet.link, self.topology.member_mut(packet.sender)) {
            member.contact.unconfirmed.take_if(|handshake| handshake.pinged_on.replace(link) == Some(link));
        }
    }

    /// Sends a MEET to peers that appear to have abandoned their side of a handshake. Confirmed handshakes
    /// are never repeated, because that would undo `CLUSTER FORGET` and `CLUSTER RESET`.
    pub(super) fn repeat_unconfirmed_handshakes(&mut self, now: MonotonicTime, rng: &mut Rng) {
        let timeout = self.handshake_timeout_ms();
        let is_due = |peer: &Member| peer.contact.unconfirmed.is_some_and(|it| now.since(it.since) > timeout);
        for id in self.peers_where(|peer| is_due(peer) && peer.is_connected()) {
            if let Some(handshake) =
                self.topology.member_mut(id).and_then(|it| it.contact.unconfirmed.as_mut())
            {
                handshake.since = now;
            }
            tracing::info!(%id, "the peer has not completed the handshake; retrying");
            self.send_to(id, Message::Meet(self.heartbeat(Some(id), now, rng)));
        }
    }

    fn clear_address(&mut self, id: NodeId, now: MonotonicTime) {
        self.close_link(id, now);
        if let Some(member) = self.topology.member_mut(id) {
            member.address = None;
            // There is no address left to ping. Start the timeout now, unless it is already running.
            member.contact.ping_sent.get_or_insert(now);
        }
        self.mark_changed();
    }
}

/// A random placeholder for a node whose real ID is not yet known.
pub(super) fn random_node_id(rng: &mut Rng) -> NodeId {
    let mut bytes = [0; NodeId::BYTES];
    for chunk in bytes.chunks_mut(8) {
        let word = rng.next_u64().to_le_bytes();
        chunk.copy_from_slice(&word[..chunk.len()]);
    }
    NodeId::from_bytes(bytes)
}
