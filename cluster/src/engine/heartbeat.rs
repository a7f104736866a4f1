//! Heartbeats: pings, pongs and meets, carrying the sender's state and rumors about a few other nodes.

use rustidocs_runtime::rng::Rng;
use shared::node_id::NodeId;

use super::engine::Engine;
use super::message::{Heartbeat, Rumor, RumoredHealth};
use super::tick::shuffle_front;
use crate::topology::{Address, Health, Member, Moment, Terms};

/// Minimum rumors per heartbeat, if that many other nodes are known.
const RUMORS_MIN: usize = 3;
/// A heartbeat carries rumors about one in this many nodes, enough to collect a majority of failure reports
/// before they expire (Redis, `clusterSendPing`).
const RUMORS_SHARE: usize = 10;

impl Engine {
    /// The heartbeat for `to`, or for an unknown node.
    pub(super) fn heartbeat(&self, to: Option<NodeId>, now: Moment, rng: &mut Rng) -> Heartbeat {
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
            terms: Terms::new(),
            priority: self.settings.replica_priority,
            // Only send an announced IP. Otherwise the peer should use the IP it observes.
            address: Address { ip: self.settings.announce_ip, ..known },
            hostname: me.hostname.clone(),
            keeps_log: self.keeps_log(),
            run: self.run,
            up: self.is_up(),
            slots: self.topology.claimed_by(me),
            rumors: self.rumors_for(to, rng),
        }
    }

    /// Selects a heartbeat's rumors: all suspected nodes first, since a majority may depend on these reports,
    /// then a random sample of the rest.
    fn rumors_for(&self, to: Option<NodeId>, rng: &mut Rng) -> Vec<Rumor> {
        let worth_telling = |p: &&Member| p.has_joined() && Some(p.id) != to && p.address.is_some();
        let (mut told, mut others): (Vec<&Member>, Vec<&Member>) =
            self.topology.peers().filter(worth_telling).partition(|p| p.health == Health::Suspected);
        // Skip nodes with no link and no slots, since they are most likely gone.
        others.retain(|p| p.contact.open_link().is_some() || !p.slots().is_empty());
        let wanted = (self.topology.len() / RUMORS_SHARE).max(RUMORS_MIN).min(others.len());
        shuffle_front(&mut others, wanted, rng);
        told.extend(&others[..wanted]);
        told.into_iter().map(rumor).collect()
    }
}

fn rumor(member: &Member) -> Rumor {
    let health = match member.health {
        Health::Reachable => RumoredHealth::Reachable,
        Health::Suspected => RumoredHealth::Suspected,
        Health::Failed { .. } => RumoredHealth::Failed,
    };
    Rumor { node: member.id, address: member.address, health }
}
