//! Handling of gossip entries, in which members report on other nodes.

use shared::limits::CLUSTER_NODES_MAX;
use shared::node_id::NodeId;

use super::engine::Engine;
use super::message::{GossipEntry, GossipedHealth};
use crate::topology::{JoinStage, Member, MonotonicTime};

impl Engine {
    /// Applies a member's gossip entries: failure reports, new members, and new addresses for nodes we cannot
    /// reach.
    pub(super) fn handle_gossip(&mut self, sender: NodeId, rumors: &[GossipEntry], now: MonotonicTime) {
        for rumor in rumors {
            if rumor.node == self.topology.my_id() {
                continue;
            }
            if self.topology.member(rumor.node).is_some() {
                self.apply_gossiped_health(sender, rumor, now);
                self.apply_gossiped_address(rumor, now);
            } else {
                self.add_gossiped_node(rumor);
            }
        }
    }

    fn apply_gossiped_health(&mut self, sender: NodeId, rumor: &GossipEntry, now: MonotonicTime) {
        if !self.topology.member(sender).is_some_and(Member::is_voter) {
            return;
        }
        let Some(member) = self.topology.member_mut(rumor.node) else { return };
        match rumor.health {
            GossipedHealth::Reachable => {
                member.reports.remove(&sender);
            }
            GossipedHealth::Suspected | GossipedHealth::Failed => {
                member.reports.insert(sender, now);
                self.mark_failed_if_majority_agrees(rumor.node, now);
            }
        }
    }

    fn apply_gossiped_address(&mut self, rumor: &GossipEntry, now: MonotonicTime) {
        let Some(address) = rumor.address.filter(|_| rumor.health == GossipedHealth::Reachable) else {
            return;
        };
        let lost = |m: &Member| m.has_joined() && (!m.is_reachable() || m.address.is_none());
        if self.topology.member(rumor.node).is_some_and(lost) {
            self.update_address(rumor.node, address, now);
        }
    }

    /// Adds a node reported by a member. No handshake is needed, since its ID is known.
    fn add_gossiped_node(&mut self, rumor: &GossipEntry) {
        let Some(address) = rumor.address.filter(|a| a.ip.is_some()) else { return };
        if self.forgotten.contains_key(&rumor.node) || self.topology.len() >= CLUSTER_NODES_MAX {
            return;
        }
        tracing::info!(id = %rumor.node, %address, "discovered a node");
        self.topology.insert(Member::new(rumor.node, Some(address), JoinStage::Joined));
        self.mark_changed();
    }
}
