//! Connection state for a peer: pings, pongs and the outgoing link.

use super::address::Address;
use super::moment::MonotonicTime;

/// A node's run ID, randomly generated on each start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RunId(pub u64);

/// The ping and pong times for a peer, and the state of the outgoing link to it.
#[derive(Debug, Clone, Copy, Default)]
pub struct Contact {
    /// When the outstanding ping was sent, if any.
    pub ping_sent: Option<MonotonicTime>,
    /// Time of the last pong.
    pub pong_received: Option<MonotonicTime>,
    /// When the last message of any kind arrived. Heavy traffic can delay pongs, but it also proves that the
    /// peer is alive.
    pub last_received: Option<MonotonicTime>,
    /// The run ID of the process that sent the last message.
    pub run: Option<RunId>,
    /// The address of another process that uses this node ID, recorded when that process was last rejected.
    pub duplicate: Option<Address>,
    /// When the peer announced it was shutting down.
    pub announced_shutdown: Option<MonotonicTime>,
    /// True if the peer is a primary whose last heartbeat described a role from before its election.
    pub has_stale_role: bool,
    /// True if the peer's last heartbeat reported that it was restored from a copy, and does not vote.
    pub is_restored: bool,
    /// Set from the end of a handshake until the peer is known to have completed its side too.
    pub unconfirmed: Option<UnconfirmedHandshake>,
    /// The link this node sends pings on.
    pub link: OutboundLink,
}

/// A handshake that this node has completed, but that the peer may have abandoned.
#[derive(Debug, Clone, Copy)]
pub struct UnconfirmedHandshake {
    /// When the handshake was completed or last repeated.
    pub since: MonotonicTime,
    /// The incoming link on which the peer last sent a ping.
    pub pinged_on: Option<u64>,
}

/// The outgoing link to a peer. Link IDs are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OutboundLink {
    /// No link.
    Down {
        /// Time of the next attempt.
        retry_at: MonotonicTime,
        /// Backoff after the next failure, in milliseconds.
        backoff_ms: u64,
    },
    /// The connection is being opened.
    Opening {
        /// The link ID.
        link: u64,
        /// Backoff before this attempt, in milliseconds.
        backoff_ms: u64,
    },
    /// Connected.
    Open {
        /// The link ID.
        link: u64,
        /// When the link was opened.
        since: MonotonicTime,
    },
}

impl Default for OutboundLink {
    fn default() -> OutboundLink {
        OutboundLink::Down { retry_at: MonotonicTime::default(), backoff_ms: 0 }
    }
}

impl Contact {
    /// The link ID, if open.
    pub fn open_link(&self) -> Option<u64> {
        match self.link {
            OutboundLink::Open { link, .. } => Some(link),
            OutboundLink::Down { .. } | OutboundLink::Opening { .. } => None,
        }
    }

    /// The link ID, if open or connecting.
    pub fn any_link(&self) -> Option<u64> {
        match self.link {
            OutboundLink::Open { link, .. } | OutboundLink::Opening { link, .. } => Some(link),
            OutboundLink::Down { .. } => None,
        }
    }

    /// Returns how long the peer has been silent while a reply is outstanding, in milliseconds. Returns
    /// `None` if no reply is outstanding.
    pub fn unresponsive_ms(&self, now: MonotonicTime) -> Option<u64> {
        let waiting = now.since(self.ping_sent?);
        Some(self.last_received.map_or(waiting, |at| waiting.min(now.since(at))))
    }
}
