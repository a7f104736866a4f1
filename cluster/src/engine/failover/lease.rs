//! Leases: a primary can serve on its own while a majority has promised not to vote against it.
//!
//! A voter makes this promise in its reply to a ping, for the requested duration (at most one node timeout).
//! The primary uses a shorter duration, timed from when it sent the ping. Its lease therefore expires before
//! the promise, unless the clocks drift by more than one eighth.

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::node_id::NodeId;

use crate::engine::message::Heartbeat;
use crate::engine::{Engine, Message};
use crate::topology::{Moment, ShardId, Terms};

/// Lease requests per node timeout.
const ASKS: u64 = 4;
/// The primary leaves 1/N of each promise unused, to allow for clock drift.
const MARGIN: u64 = 8;

/// A promise made by this voter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Promise {
    /// The primary that received the promise.
    pub(crate) to: NodeId,
    /// Its term.
    pub(crate) term: Epoch,
    /// Expiry of the promise not to vote for another node in its shard.
    pub(crate) until: Moment,
    /// New promises are withheld until this time because of a manual failover.
    pub(crate) withheld_until: Moment,
}

/// A promise this primary received from a voter.
#[derive(Debug, Default)]
pub(crate) struct LeaseGrant {
    /// Expiry of the promise on this primary's clock.
    until: Moment,
    /// The terms known to the voter.
    terms: Terms,
}

impl Promise {
    fn none(shard: ShardId) -> Promise {
        let never = Moment::default();
        Promise { to: shard.0, term: Epoch::default(), until: never, withheld_until: never }
    }
}

impl Engine {
    /// Lease duration to request in pings, in milliseconds.
    pub(crate) fn requested_lease_ms(&self) -> u64 {
        if self.topology.me().is_voter() && self.is_active_primary() {
            self.settings.node_timeout_ms
        } else {
            0
        }
    }

    /// Renews the lease before it expires.
    pub(super) fn renew_lease(&mut self, now: Moment, rng: &mut Rng) {
        let due = now.since(self.failover.lease_asked) >= self.settings.node_timeout_ms / ASKS;
        if self.requested_lease_ms() == 0 || !(due || self.failover.lease_asked == Moment::default()) {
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

    /// Handles a voter's reply to our ping.
    pub(crate) fn handle_lease_grant(&mut self, voter: NodeId, pong: &Heartbeat, now: Moment) {
        if self.requested_lease_ms() == 0 {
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
            *believed = LeaseGrant { until, terms: pong.terms.clone() };
        }
    }

    /// True if this primary can no longer obtain leases or record sets, because too many voters have since
    /// voted for another node or know of such a vote. If none of those candidates won, the shard needs an
    /// election.
    pub(super) fn is_overruled(&self) -> bool {
        let (voters, needed) = (self.voters(), self.topology.size() / 2);
        let left = voters.iter().filter(|voter| !self.failover.overruled_by.contains(voter)).count();
        self.topology.me().is_voter() && left < needed
    }

    /// The time until which this primary can serve its slots on its own. `None` means indefinitely, because
    /// there are no voters.
    pub fn leased_until(&self) -> Option<Moment> {
        let needed = self.topology.size() / 2;
        if !self.topology.me().is_voter() || needed == 0 {
            return None;
        }
        let lease = &self.failover.lease;
        let mut promised: Vec<(NodeId, &LeaseGrant)> =
            self.voters().into_iter().filter_map(|voter| Some((voter, lease.get(&voter)?))).collect();
        promised.sort_by_key(|(_, promised)| std::cmp::Reverse(promised.until));
        let counted =
            self.compatible_voters(promised.iter().map(|(voter, promised)| (*voter, &promised.terms)));
        Some(counted.get(needed - 1).map(|voter| lease[voter].until).unwrap_or_default())
    }

    /// True if this ping requests a promise for a term that this voter considers over.
    pub(crate) fn has_overruled(&self, ping: &Heartbeat) -> bool {
        let least = self.topology.shard(ping.shard).map(|shard| shard.min_term()).unwrap_or_default();
        ping.lease_ms > 0 && ping.term < least
    }

    /// Decides whether to grant a promise to the primary that sent this ping. Returns its duration in
    /// milliseconds, or 0 for none.
    pub(crate) fn grant_promise(&mut self, sender: NodeId, ping: &Heartbeat, now: Moment) -> u64 {
        let asked = ping.lease_ms.min(self.settings.node_timeout_ms);
        let is_primary = ping.primary.is_none() && ping.serving;
        if asked == 0 || !is_primary || !self.topology.me().is_voter() || ping.shard == self.my_shard() {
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

    /// True if voting for this candidate would break a promise. Promises to a resigned primary do not count.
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

    /// True if this node has an unexpired promise to this primary.
    pub(crate) fn has_promised(&self, primary: NodeId, now: Moment) -> bool {
        self.failover.promises.values().any(|promise| promise.to == primary && promise.until > now)
    }

    /// Temporarily withholds promises for a shard during a manual failover.
    pub(super) fn withhold_promises(&mut self, shard: ShardId, now: Moment) {
        let until = now.after(2 * self.settings.node_timeout_ms);
        let promise = self.failover.promises.entry(shard).or_insert_with(|| Promise::none(shard));
        promise.withheld_until = until;
    }

    /// Removes promises for shards with no members.
    pub(super) fn prune_promises(&mut self) {
        let topology = &self.topology;
        self.failover.promises.retain(|shard, _| topology.members().any(|member| member.shard == *shard));
    }

    /// Drops all promises this primary has received.
    pub(crate) fn drop_lease(&mut self) {
        self.failover.lease.clear();
        self.failover.overruled_by.clear();
        self.failover.lease_asked = Moment::default();
    }

    /// Sends a heartbeat to all peers immediately, to collect promises from their replies.
    pub(super) fn send_heartbeat_to_all(&mut self, now: Moment, rng: &mut Rng) {
        self.failover.lease_asked = now;
        for peer in self.peers_where(crate::topology::Member::has_joined) {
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
