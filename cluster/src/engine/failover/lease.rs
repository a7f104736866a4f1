//! Leases: a primary may answer alone while a majority has promised not to vote against it.
//!
//! A voter promises this in its answer to a ping, for the time that the ping asks for, which is at most a
//! node timeout. The primary counts a shorter time, from the moment at which it sent the ping. So its lease
//! ends before the promise, unless the clocks differ by more than an eighth.

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::node_id::NodeId;

use crate::engine::message::Heartbeat;
use crate::engine::{Engine, Message};
use crate::topology::{Moment, ShardId, Terms};

/// A primary asks for a lease this many times in a node timeout.
const ASKS: u64 = 4;
/// The part of a promise that the primary does not use: one in this many. Clocks may differ by that much.
const MARGIN: u64 = 8;

/// A promise that this voter gave.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Promise {
    /// The primary that got the promise.
    pub(crate) to: NodeId,
    /// Its term.
    pub(crate) term: Epoch,
    /// End of the promise not to vote for another node in its shard.
    pub(crate) until: Moment,
    /// No new promise is given before this time, because somebody has ordered a failover.
    pub(crate) withheld_until: Moment,
}

/// A promise that this primary got from a voter.
#[derive(Debug, Default)]
pub(crate) struct Promised {
    /// End of the promise, as this primary counts it.
    until: Moment,
    /// The terms that the voter knew.
    terms: Terms,
}

impl Promise {
    fn none(shard: ShardId) -> Promise {
        let never = Moment::default();
        Promise { to: shard.0, term: Epoch::default(), until: never, withheld_until: never }
    }
}

impl Engine {
    /// Duration of the lease that a ping of this node asks for, milliseconds.
    pub(crate) fn lease_to_ask(&self) -> u64 {
        if self.topology.me().votes() && self.is_active_primary() { self.settings.node_timeout_ms } else { 0 }
    }

    /// Asks the voters again before the lease ends.
    pub(super) fn ask_for_lease(&mut self, now: Moment, rng: &mut Rng) {
        let due = now.since(self.failover.lease_asked) >= self.settings.node_timeout_ms / ASKS;
        if self.lease_to_ask() == 0 || !(due || self.failover.lease_asked == Moment::default()) {
            return;
        }
        self.failover.lease_asked = now;
        self.send_heartbeat_to_voters(now, rng);
    }

    pub(super) fn send_heartbeat_to_voters(&mut self, now: Moment, rng: &mut Rng) {
        for voter in self.voters() {
            self.send_heartbeat(voter, now, rng);
        }
    }

    /// Handles a voter's answer to a ping of this node.
    pub(crate) fn lease_granted(&mut self, voter: NodeId, pong: &Heartbeat, now: Moment) {
        if self.lease_to_ask() == 0 {
            return;
        }
        match pong.overruled {
            true => self.failover.overruled_by.insert(voter),
            false => self.failover.overruled_by.remove(&voter),
        };
        if pong.lease_ms == 0 || pong.stamp > now.as_ms() {
            return;
        }
        let asked = pong.lease_ms.min(self.settings.node_timeout_ms);
        let until = Moment::from_ms(pong.stamp).after(asked - asked / MARGIN);
        let believed = self.failover.lease.entry(voter).or_default();
        if until >= believed.until {
            *believed = Promised { until, terms: pong.terms.clone() };
        }
    }

    /// True if this primary can get no more leases and recorded sets, because too many voters have voted for
    /// another node since, or know of such a vote. If none of those candidates was elected, the shard needs
    /// an election.
    pub(super) fn is_overruled(&self) -> bool {
        let (voters, needed) = (self.voters(), self.topology.size() / 2);
        let left = voters.iter().filter(|voter| !self.failover.overruled_by.contains(voter)).count();
        self.topology.me().votes() && left < needed
    }

    /// End of the time in which this node may answer alone, as the primary of its slots. `None`: no end,
    /// because there are no voters.
    pub fn leased_until(&self) -> Option<Moment> {
        let needed = self.topology.size() / 2;
        if !self.topology.me().votes() || needed == 0 {
            return None;
        }
        let lease = &self.failover.lease;
        let mut promised: Vec<(NodeId, &Promised)> =
            self.voters().into_iter().filter_map(|voter| Some((voter, lease.get(&voter)?))).collect();
        promised.sort_by_key(|(_, promised)| std::cmp::Reverse(promised.until));
        let counted = self.agreeing(promised.iter().map(|(voter, promised)| (*voter, &promised.terms)));
        Some(counted.get(needed - 1).map(|voter| lease[voter].until).unwrap_or_default())
    }

    /// True if the primary that sent this ping asks for a promise in a term that is over for this voter.
    pub(crate) fn has_overruled(&self, ping: &Heartbeat) -> bool {
        let least = self.topology.shard(ping.shard).map(|shard| shard.least_term()).unwrap_or_default();
        ping.lease_ms > 0 && ping.term < least
    }

    /// Decides about a promise to the primary that sent this ping. Returns its duration, milliseconds; 0 for
    /// no promise.
    pub(crate) fn promise(&mut self, sender: NodeId, ping: &Heartbeat, now: Moment) -> u64 {
        let asked = ping.lease_ms.min(self.settings.node_timeout_ms);
        let is_primary = ping.primary.is_none() && ping.serving;
        if asked == 0 || !is_primary || !self.topology.me().votes() || ping.shard == self.my_shard() {
            return 0;
        }
        if self.has_overruled(ping) {
            return 0;
        }
        let promise = self.failover.promises.entry(ping.shard).or_insert_with(|| Promise::none(ping.shard));
        let to_another = promise.to != sender && promise.until > now;
        if to_another || promise.withheld_until > now {
            return 0;
        }
        *promise = Promise { to: sender, term: ping.term, until: now.after(asked), ..*promise };
        asked
    }

    /// True if a vote for this candidate would break a promise. A promise to a primary that has resigned does
    /// not count.
    pub(super) fn has_promised_another(
        &self,
        shard: ShardId,
        candidate: NodeId,
        resigned: Option<Epoch>,
        now: Moment,
    ) -> bool {
        self.failover.promises.get(&shard).is_some_and(|promise| {
            promise.until > now && promise.to != candidate && resigned != Some(promise.term)
        })
    }

    /// True if this node has a running promise to this primary.
    pub(crate) fn has_promised(&self, primary: NodeId, now: Moment) -> bool {
        self.failover.promises.values().any(|promise| promise.to == primary && promise.until > now)
    }

    /// Stops new promises in a shard for a while, because somebody has ordered a failover there.
    pub(super) fn withhold_promises(&mut self, shard: ShardId, now: Moment) {
        let until = now.after(2 * self.settings.node_timeout_ms);
        let promise = self.failover.promises.entry(shard).or_insert_with(|| Promise::none(shard));
        promise.withheld_until = until;
    }

    /// Forgets promises about shards without members.
    pub(super) fn forget_promises(&mut self) {
        let topology = &self.topology;
        self.failover.promises.retain(|shard, _| topology.members().any(|member| member.shard == *shard));
    }

    /// Drops all promises that this primary got.
    pub(crate) fn drop_lease(&mut self) {
        self.failover.lease.clear();
        self.failover.overruled_by.clear();
        self.failover.lease_asked = Moment::default();
    }

    /// Sends a message to all peers at once, so that promises come with their answers.
    pub(super) fn send_heartbeat_to_all(&mut self, now: Moment, rng: &mut Rng) {
        self.failover.lease_asked = now;
        for peer in self.peers_where(crate::topology::Member::joined) {
            self.send_heartbeat(peer, now, rng);
        }
    }

    /// Sends a message to a peer over its open link.
    pub(crate) fn send_to(&mut self, to: NodeId, message: Message) {
        if let Some(link) = self.topology.member(to).and_then(|member| member.contact.open_link()) {
            self.send(crate::engine::LinkId::Out(link), message);
        }
    }
}
