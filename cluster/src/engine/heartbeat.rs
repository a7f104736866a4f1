//! Heartbeats: PING, PONG and MEET messages, which carry the sender's state and gossip about a few other
//! nodes.

use rustidocs_runtime::rng::Rng;
use shared::limits::LEAVING_PRIORITY;
use shared::node_id::NodeId;

use super::engine::Engine;
use super::message::{GossipEntry, GossipedHealth, Heartbeat};
use super::tick::partial_shuffle;
use crate::topology::{Address, Health, Member, MonotonicTime, ShardTerms};

/// Minimum number of gossip entries per heartbeat, provided that there are enough other nodes.
const RUMORS_MIN: usize = 3;
/// Each heartbeat carries gossip about 1/N of the nodes, which is enough to collect a majority of failure
/// reports before they expire (Redis, `clusterSendPing`).
const RUMORS_SHARE: usize = 10;

impl Engine {
    /// Builds a heartbeat to send to the node `to`, or to a node that has not been identified yet.
    pub(super) fn heartbeat(&self, to: Option<NodeId>, now: MonotonicTime, rng: &mut Rng) -> Heartbeat {
        let me = self.topology.me();
        let known = me.address.unwrap_or(Address::UNKNOWN);
        Heartbeat {
            current_epoch: self.topology.current_epoch,
            config_epoch: me.config_epoch,
            primary: me.primary,
            shard: me.shard,
            term: if me.is_primary() { me.term } else { self.newest_term(me.shard) },
            candidate_epoch: self.candidate_epoch(),
            serving: self.is_serving(),
            offset: self.offset_of(me),
            stamp: now.as_ms(),
            lease_ms: self.requested_lease_ms(),
            overruled: false,
            terms: ShardTerms::new(),
            priority: match self.settings.replica_priority {
                priority if self.settings.replica_no_failover && priority != LEAVING_PRIORITY => 0,
                priority => priority,
            },
            // Only send an announced IP. Otherwise the peer should use the IP it observes.
            address: Address { ip: self.settings.announce_ip, ..known },
            hostname: me.hostname.clone(),
            log: self.log_condition(),
            run: self.run,
            up: self.is_up(),
            slots: self.topology.claimed_by(me),
            rumors: self.select_gossip_entries(to, rng),
        }
    }

    /// Selects the gossip entries for a heartbeat: all suspected nodes first, since these reports may be
    /// needed for a majority, then a random sample of the remaining nodes.
    fn select_gossip_entries(&self, to: Option<NodeId>, rng: &mut Rng) -> Vec<GossipEntry> {
        let worth_telling = |p: &&Member| p.has_joined() && Some(p.id) != to && p.address.is_some();
        let (mut reported, mut others): (Vec<&Member>, Vec<&Member>) =
            self.topology.peers().filter(worth_telling).partition(|p| p.health == Health::Suspected);
        // Skip nodes with no link and no slots, since they are most likely gone.
        others.retain(|p| p.contact.open_link().is_some() || !p.slots().is_empty());
        let wanted = (self.topology.len() / RUMORS_SHARE).max(RUMORS_MIN).min(others.len());
        partial_shuffle(&mut others, wanted, rng);
        reported.extend(&others[..wanted]);
        reported.into_iter().map(gossip_entry).collect()
    }
}

fn gossip_entry(member: &Member) -> GossipEntry {
    let health = match member.health {
        Health::Reachable => GossipedHealth::Reachable,
        Health::Suspected => GossipedHealth::Suspected,
        Health::Failed { .. } => GossipedHealth::Failed,
    };
    GossipEntry { node: member.id, address: member.address, health }
}
