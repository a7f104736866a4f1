//! Leases: a primary can serve requests without coordination as long as a majority has promised not to vote
//! for a replacement.
//!
//! A voter grants a lease in its reply to a ping, for the requested duration (at most one node timeout). The
//! primary uses a shorter duration, measured from when it sent the ping. The lease therefore expires on the
//! primary before it expires on the voter, unless their clocks drift by more than one eighth of the duration.

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::node_id::NodeId;

use crate::engine::message::Heartbeat;
use crate::engine::{Engine, Message};
use crate::topology::{MonotonicTime, ShardId, ShardTerms};

/// Number of lease requests sent per node timeout.
const ASKS: u64 = 4;
/// The primary shortens each lease by 1/N of its duration to allow for clock drift.
const MARGIN: u64 = 8;

/// A lease granted by this voter: a promise not to vote to replace a primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Promise {
    /// The primary that holds the lease.
    pub(crate) to: NodeId,
    /// The term of the primary that holds the lease.
    pub(crate) term: Epoch,
    /// When the lease expires. Until then, this voter does not vote for another node in the primary's shard.
    pub(crate) until: MonotonicTime,
    /// No new leases are granted until this time, because of a manual failover.
    pub(crate) withheld_until: MonotonicTime,
}

/// A lease that a voter granted to this primary.
#[derive(Debug, Default)]
pub(crate) struct LeaseGrant {
    /// When the lease expires, according to this primary's clock.
    until: MonotonicTime,
    /// The per-shard terms reported by the voter.
    terms: ShardTerms,
}

impl Promise {
    fn none(shard: ShardId) -> Promise {
        let never = MonotonicTime::default();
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
    pub(super) fn renew_lease(&mut self, now: MonotonicTime, rng: &mut Rng) {
        let due = now.since(self.failover.lease_asked) >= self.settings.node_timeout_ms / ASKS;
        if self.requested_lease_ms() == 0 || !(due || self.failover.lease_asked == MonotonicTime::default()) {
            return;
        }
        self.failover.lease_asked = now;
        self.send_heartbeat_to_voters(now, rng);
    }

    pub(super) fn send_heartbeat_to_voters(&mut self, now: MonotonicTime, rng: &mut Rng) {
        for voter in self.voters() {
            self.send_heartbeat(voter, now, rng);
        }
    }

    /// Handles a voter's reply to our ping.
    pub(crate) fn handle_lease_grant(&mut self, voter: NodeId, pong: &Heartbeat, now: MonotonicTime) {
        let me = self.topology.me();
        let is_spare = me.primary.is_none() && me.slots().is_empty();
        if self.requested_lease_ms() == 0 && !is_spare {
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
        let until = MonotonicTime::from_ms(pong.stamp).after(asked - asked / MARGIN);
        let believed = self.failover.lease.entry(voter).or_default();
        if until >= believed.until {
            *believed = LeaseGrant { until, terms: pong.terms.clone() };
        }
    }

    /// True if this primary can no longer obtain leases or commit in-sync sets, because too many voters have
    /// cast or recorded a vote to replace it. If no candidate won, the shard needs a new election.
    pub(super) fn is_rejected_by_voters(&self) -> bool {
        let (voters, needed) = (self.voters(), self.topology.voter_count() / 2);
        let left = voters.iter().filter(|voter| !self.failover.overruled_by.contains(voter)).count();
        // A voter with an outdated role is only absent until it is replaced. It has not voted against anyone.
        let absent = self.peers_where(|peer| peer.is_voter() && peer.contact.has_stale_role).len();
        self.topology.me().is_voter() && left + absent < needed
    }

    /// The time until which this primary can serve its slots without contacting the voters. `None` means
    /// indefinitely, because there are no voters.
    pub fn lease_expiry(&self) -> Option<MonotonicTime> {
        let needed = self.topology.voter_count() / 2;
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

    /// Returns true if the ping requests a lease for a term that this voter considers to have ended.
    pub(crate) fn is_stale_lease_request(&self, ping: &Heartbeat) -> bool {
        let least = self.topology.shard(ping.shard).map(|shard| shard.min_term()).unwrap_or_default();
        ping.lease_ms > 0 && ping.term < least
    }

    /// Returns true if the ping comes from a primary without slots, in whose shard another node was elected.
    pub(crate) fn is_from_obsolete_primary(&self, ping: &Heartbeat) -> bool {
        let is_replaced = self.topology.shard(ping.shard).is_some_and(|shard| ping.term < shard.term);
        ping.primary.is_none() && ping.slots.is_empty() && is_replaced
    }

    /// Decides whether to grant a lease to the primary that sent this ping. Returns the lease duration in
    /// milliseconds, or 0 if denied.
    pub(crate) fn grant_lease(&mut self, sender: NodeId, ping: &Heartbeat, now: MonotonicTime) -> u64 {
        let asked = ping.lease_ms.min(self.settings.node_timeout_ms);
        let is_primary = ping.primary.is_none() && ping.serving;
        if asked == 0 || !is_primary || !self.topology.me().is_voter() || ping.shard == self.my_shard() {
            return 0;
        }
        if self.topology.is_restored || self.is_stale_lease_request(ping) {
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

    /// True if voting for this candidate would violate a lease. Leases held by a primary that has stepped
    /// down are ignored.
    pub(super) fn has_conflicting_lease(
        &self,
        shard: ShardId,
        candidate: NodeId,
        resigned: Option<Epoch>,
        now: MonotonicTime,
    ) -> bool {
        self.failover.promises.get(&shard).is_some_and(|promise| {
            promise.until > now && promise.to != candidate && resigned != Some(promise.term)
        })
    }

    /// True if the given primary holds an unexpired lease from this node.
    pub(crate) fn has_granted_lease(&self, primary: NodeId, now: MonotonicTime) -> bool {
        self.failover.promises.values().any(|promise| promise.to == primary && promise.until > now)
    }

    /// Temporarily stops granting leases for a shard during a manual failover.
    pub(super) fn suspend_lease_grants(&mut self, shard: ShardId, now: MonotonicTime) {
        let until = now.after(2 * self.settings.node_timeout_ms);
        let promise = self.failover.promises.entry(shard).or_insert_with(|| Promise::none(shard));
        promise.withheld_until = until;
    }

    /// Removes lease records for shards with no members.
    pub(super) fn prune_leases(&mut self) {
        let topology = &self.topology;
        self.failover.promises.retain(|shard, _| topology.members().any(|member| member.shard == *shard));
    }

    /// Discards all leases granted to this primary.
    pub(crate) fn drop_lease(&mut self) {
        self.failover.lease.clear();
        self.failover.overruled_by.clear();
        self.failover.lease_asked = MonotonicTime::default();
    }

    /// Sends a heartbeat to all peers immediately, to collect lease grants from their replies.
    pub(super) fn send_heartbeat_to_all(&mut self, now: MonotonicTime, rng: &mut Rng) {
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
