//! Heartbeats: pings, pongs and meets, with facts about the sender and rumors about a few other nodes.

use rustidocs_runtime::rng::Rng;
use shared::node_id::NodeId;

use super::engine::Engine;
use super::message::{Heartbeat, Rumor, RumoredHealth};
use super::tick::shuffle_front;
use crate::topology::{Address, Health, Member, Moment, Terms};

/// Least number of rumors in a heartbeat, if that many other nodes are known.
const RUMORS_MIN: usize = 3;
/// Share of the nodes that a heartbeat has rumors about: one in this many. It is enough to collect a majority
/// of failure reports while they are valid (Redis, `clusterSendPing`).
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
            lease_ms: self.lease_to_ask(),
            overruled: false,
            terms: Terms::new(),
            priority: self.settings.replica_priority,
            // Only an announced IP is sent. Otherwise the IP that the peer sees is right for the peer.
            address: Address { ip: self.settings.announce_ip, ..known },
            hostname: me.hostname.clone(),
            keeps_log: self.keeps_log(),
            run: self.run,
            up: self.up(),
            slots: self.topology.claimed_by(me),
            rumors: self.rumors_for(to, rng),
        }
    }

    /// The rumors for a heartbeat. All suspected nodes come first, because a majority may wait for these
    /// reports. Then comes a random share of the others.
    fn rumors_for(&self, to: Option<NodeId>, rng: &mut Rng) -> Vec<Rumor> {
        let worth_telling = |p: &&Member| p.joined() && Some(p.id) != to && p.address.is_some();
        let (mut told, mut others): (Vec<&Member>, Vec<&Member>) =
            self.topology.peers().filter(worth_telling).partition(|p| p.health == Health::Suspected);
        // A node without a link and without slots is most likely gone, so it is left out.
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
