//! Detects duplicate node IDs, which result from copying a node's directory. The existing process keeps the
//! ID as long as it is alive.

use std::net::SocketAddr;

use shared::node_id::NodeId;

use super::effect::Effect;
use super::engine::Engine;
use super::message::Heartbeat;
use super::receive::Packet;
use crate::topology::{Address, MonotonicTime, RunId};

impl Engine {
    /// Returns true if the sender is a different process from the member it claims to be. If so, the link is
    /// closed and the message ignored.
    pub(super) fn reject_if_duplicate(
        &mut self,
        packet: Packet,
        heartbeat: &Heartbeat,
        now: MonotonicTime,
    ) -> bool {
        let (id, address) = (packet.sender, packet.address(heartbeat.address));
        if !self.is_duplicate(id, heartbeat.run, address, now) {
            return false;
        }
        if let Some(member) = self.topology.member_mut(id)
            && member.contact.duplicate != Some(address)
        {
            member.contact.duplicate = Some(address);
            let lives = member.address.map(|address| address.to_string());
            tracing::warn!(%id, ?lives, refused = %address, "duplicate node ID; ignoring this peer");
        }
        self.push_effect(Effect::Close(packet.link));
        true
    }

    /// True if the process at this address uses the ID of a different member that is still alive (responsive,
    /// or holding an unexpired lease). A node is not a duplicate if it restarts at its old address, or if it
    /// starts at a new address after being unreachable for the node timeout.
    fn is_duplicate(&self, id: NodeId, run: RunId, address: Address, now: MonotonicTime) -> bool {
        if id == self.topology.my_id() {
            return run != self.run;
        }
        let Some(member) = self.topology.member(id) else { return false };
        let contact = &member.contact;
        let restarted = member.address.is_none_or(|known| known.overlaps(&address));
        if restarted || contact.run.is_none_or(|known| known == run) {
            return false;
        }
        let answered = |at| now.since(at) <= self.settings.node_timeout_ms;
        contact.pong_received.is_some_and(answered) || self.has_granted_lease(id, now)
    }

    /// Verifies the identity of a connecting replica. Returns true if it is the same process that is known
    /// through gossip, or if it has restarted at its previous address.
    pub(crate) fn is_genuine_replica(&self, id: NodeId, run: RunId, from: SocketAddr) -> bool {
        let Some(member) = self.topology.member(id) else { return true };
        let there = member.address.is_some_and(|known| {
            known.ip == Some(from.ip()) && [known.port, known.tls_port].contains(&from.port())
        });
        member.contact.run.is_none_or(|known| known == run) || there
    }

    /// This process's run ID.
    pub fn run_id(&self) -> RunId {
        self.run
    }
}
