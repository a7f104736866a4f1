//! Periodic work: opens links, pings idle peers, and marks unresponsive peers as PFAIL.

use rustidocs_runtime::rng::Rng;
use shared::limits::TLS_HANDSHAKE_MS_MAX;
use shared::node_id::NodeId;

use super::engine::Engine;
use super::event::LinkId;
use super::message::Message;
use crate::topology::{Health, JoinStage, Member, MonotonicTime, OutboundLink};

/// Interval between random pings, in milliseconds. The node samples a few peers at random and pings the least
/// recently seen peer.
const RANDOM_PING_MS: u64 = 1_000;
/// Number of random peers to choose from.
const RANDOM_PING_CANDIDATES: usize = 5;
/// Initial reconnect delay after a link breaks or fails to open, in milliseconds. Doubles up to
/// [`BACKOFF_MS_MAX`].
const BACKOFF_MS_MIN: u64 = 100;
/// Maximum reconnect delay in milliseconds. This limits how long it takes to detect that a node has
/// recovered.
const BACKOFF_MS_MAX: u64 = 1_000;
/// Minimum handshake timeout in milliseconds, used if the node timeout is shorter. Redis uses one second, but
/// TLS alone can take longer.
const HANDSHAKE_MS_MIN: u64 = TLS_HANDSHAKE_MS_MAX;

impl Engine {
    pub(super) fn tick(&mut self, now: MonotonicTime, rng: &mut Rng) {
        self.forgotten.retain(|_, until| *until > now);
        self.expire_handshakes(now);
        self.repeat_unconfirmed_handshakes(now, rng);
        self.open_links(now);
        if now >= self.next_random_ping {
            self.next_random_ping = now.after(RANDOM_PING_MS);
            self.ping_least_recently_seen(now, rng);
        }
        self.reset_stale_links(now);
        self.ping_idle_peers(now, rng);
        self.suspect_unresponsive_peers(now, rng);
    }

    pub(super) fn on_link_connected(&mut self, link: u64, now: MonotonicTime, rng: &mut Rng) {
        let Some(member) = self.links.get(&link).and_then(|&id| self.topology.member_mut(id)) else { return };
        member.contact.link = OutboundLink::Open { link, since: now };
        let id = member.id;
        let waiting_since = member.contact.ping_sent;
        self.ping(id, now, rng);
        // Reconnecting does not reset the peer's timeout.
        if let (Some(since), Some(member)) = (waiting_since, self.topology.member_mut(id)) {
            member.contact.ping_sent = Some(since);
        }
    }

    pub(super) fn on_link_closed(&mut self, link: u64, now: MonotonicTime) {
        let Some(id) = self.links.remove(&link) else { return };
        let Some(member) = self.topology.member_mut(id) else { return };
        let backoff_ms = match member.contact.link {
            OutboundLink::Opening { backoff_ms, .. } => {
                (backoff_ms * 2).clamp(BACKOFF_MS_MIN, BACKOFF_MS_MAX)
            }
            OutboundLink::Open { .. } | OutboundLink::Down { .. } => BACKOFF_MS_MIN,
        };
        member.contact.link = OutboundLink::Down { retry_at: now.after(backoff_ms), backoff_ms };
        // The timeout runs for an unreachable peer even if no ping could be sent.
        member.contact.ping_sent.get_or_insert(now);
        self.fail_if_stopped(id, now);
    }

    pub(super) fn record_contact(&mut self, sender: NodeId, now: MonotonicTime) {
        if let Some(member) = self.topology.member_mut(sender) {
            member.contact.last_received = Some(now);
        }
    }

    /// Sends a PING over the open link. During a handshake, may send a MEET instead.
    pub(super) fn ping(&mut self, id: NodeId, now: MonotonicTime, rng: &mut Rng) {
        let heartbeat = self.heartbeat(Some(id), now, rng);
        let Some(member) = self.topology.member_mut(id) else { return };
        let Some(link) = member.contact.open_link() else { return };
        member.contact.ping_sent = Some(now);
        let message = match member.stage {
            JoinStage::Handshake { meet: true, .. } => Message::Meet(heartbeat),
            JoinStage::Handshake { meet: false, .. } | JoinStage::Joined => Message::Ping(heartbeat),
        };
        self.send(LinkId::Out(link), message);
    }

    pub(super) fn handshake_timeout_ms(&self) -> u64 {
        self.settings.node_timeout_ms.max(HANDSHAKE_MS_MIN)
    }

    fn expire_handshakes(&mut self, now: MonotonicTime) {
        let timeout = self.handshake_timeout_ms();
        for id in self.peers_where(
            |p| matches!(p.stage, JoinStage::Handshake { since, .. } if now.since(since) > timeout),
        ) {
            tracing::info!(%id, "handshake abandoned");
            self.drop_member(id, now);
        }
    }

    /// True if this node should connect to a peer now.
    pub fn has_links_to_open(&self, now: MonotonicTime) -> bool {
        self.topology.peers().any(|peer| needs_link(peer, now))
    }

    fn open_links(&mut self, now: MonotonicTime) {
        for id in self.peers_where(|peer| needs_link(peer, now)) {
            if let Some(OutboundLink::Down { backoff_ms, .. }) =
                self.topology.member(id).map(|m| m.contact.link)
            {
                self.open_link(id, backoff_ms);
            }
        }
    }

    fn ping_least_recently_seen(&mut self, now: MonotonicTime, rng: &mut Rng) {
        let mut candidates = self.peers_where(|p| p.has_joined() && p.contact.open_link().is_some());
        let looked_at = candidates.len().min(RANDOM_PING_CANDIDATES);
        partial_shuffle(&mut candidates, looked_at, rng);
        let longest = candidates[..looked_at]
            .iter()
            .filter_map(|&id| self.topology.member(id))
            .filter(|m| m.contact.ping_sent.is_none())
            .min_by_key(|m| m.contact.pong_received)
            .map(|m| m.id);
        if let Some(id) = longest {
            self.ping(id, now, rng);
        }
    }

    /// Replaces links that may have failed silently. A link that is idle for half the node timeout is
    /// replaced before the peer times out. A link whose ping is unanswered for twice the node timeout is also
    /// replaced, even if the peer's own link is active, because no leases can be granted over it.
    fn reset_stale_links(&mut self, now: MonotonicTime) {
        let timeout = self.settings.node_timeout_ms;
        let stale = |p: &Member| {
            let OutboundLink::Open { since, .. } = p.contact.link else { return false };
            let owes = p.contact.ping_sent.is_some_and(|at| now.since(at) > 2 * timeout);
            let silent = p.contact.unresponsive_ms(now).is_some_and(|ms| ms > timeout / 2);
            now.since(since) > timeout && (silent || owes)
        };
        for id in self.peers_where(stale) {
            self.close_link(id, now);
        }
    }

    fn ping_idle_peers(&mut self, now: MonotonicTime, rng: &mut Rng) {
        let timeout = self.settings.node_timeout_ms / 2;
        let silent = |p: &Member| {
            p.has_joined()
                && p.contact.open_link().is_some()
                && p.contact.ping_sent.is_none()
                && p.contact.pong_received.is_none_or(|at| now.since(at) > timeout)
        };
        for id in self.peers_where(silent) {
            self.ping(id, now, rng);
        }
    }

    fn suspect_unresponsive_peers(&mut self, now: MonotonicTime, rng: &mut Rng) {
        let timeout = self.settings.node_timeout_ms;
        let gone = |p: &Member| {
            p.has_joined()
                && p.is_reachable()
                && p.contact.unresponsive_ms(now).is_some_and(|ms| ms > timeout)
        };
        let suspects = self.peers_where(gone);
        for &id in &suspects {
            if let Some(member) = self.topology.member_mut(id) {
                member.health = Health::Suspected;
            }
            // PFAIL flags are local and safe to lose on restart, so they are not worth an fsync.
            tracing::warn!(%id, "PFAIL: no response within the node timeout");
            self.mark_failed_if_majority_agrees(id, now);
        }
        if !suspects.is_empty() {
            // Other nodes may need this failure report to reach a majority.
            for id in self.peers_where(|p| p.is_voter() && p.is_reachable()) {
                self.send_heartbeat(id, now, rng);
            }
        }
    }

    /// Immediately sends this node's state and failure reports to a peer, without waiting for a pong.
    pub(crate) fn send_heartbeat(&mut self, id: NodeId, now: MonotonicTime, rng: &mut Rng) {
        let Some(link) = self.topology.member(id).and_then(|m| m.contact.open_link()) else { return };
        let heartbeat = self.heartbeat(Some(id), now, rng);
        self.send(LinkId::Out(link), Message::Ping(heartbeat));
    }

    /// IDs of the peers that match the predicate, in order.
    pub(crate) fn peers_where(&self, question: impl Fn(&Member) -> bool) -> Vec<NodeId> {
        self.topology.peers().filter(|p| question(p)).map(|p| p.id).collect()
    }
}

fn needs_link(peer: &Member, now: MonotonicTime) -> bool {
    matches!(peer.contact.link, OutboundLink::Down { retry_at, .. } if retry_at <= now)
}

/// Moves `count` random items to the front.
pub(super) fn partial_shuffle<T>(items: &mut [T], count: usize, rng: &mut Rng) {
    for place in 0..count.min(items.len()) {
        let other = place + rng.below((items.len() - place) as u64) as usize;
        items.swap(place, other);
    }
}
