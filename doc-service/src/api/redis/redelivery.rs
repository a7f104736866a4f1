//! Recognizes messages that may have been delivered twice. This module performs no I/O.
//!
//! A message reaches the nodes at different times. A service that has received it from one node, and then
//! resubscribes on another, can receive it again. That looks exactly like a client that repeats an edit.

use std::collections::{HashMap, VecDeque};

use rustidocs_runtime::time::{Duration, Instant};

/// The longest time by which one node is assumed to lag behind another.
const LAG_MAX: Duration = Duration::from_secs(5);

/// Maximum number of messages that are remembered for one connection.
const MESSAGES_MAX: usize = 200_000;

/// The digests of recent messages, and when they arrived.
#[derive(Default)]
pub(super) struct RecentMessages {
    current_connection: VecDeque<(u64, Instant)>,
    earlier_connections: HashMap<u64, Instant>,
}

impl RecentMessages {
    /// Records a message. Returns false if it may be another copy of one from an earlier connection.
    pub(super) fn admit(&mut self, digest: u64, now: Instant) -> bool {
        if self.earlier_connections.contains_key(&digest) {
            return false;
        }
        if self.current_connection.len() == MESSAGES_MAX {
            self.current_connection.pop_front();
        }
        self.current_connection.push_back((digest, now));
        true
    }

    pub(super) fn record_interruption(&mut self) {
        self.earlier_connections.extend(std::mem::take(&mut self.current_connection));
    }

    /// Forgets the messages that have reached all nodes.
    pub(super) fn expire(&mut self, now: Instant) {
        let is_recent = |received_at: &Instant| now < *received_at + LAG_MAX;
        self.current_connection.retain(|(_, received_at)| is_recent(received_at));
        self.earlier_connections.retain(|_, received_at| is_recent(received_at));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_message_is_doubted_only_shortly_after_an_interruption() {
        let now = Instant::now();
        let mut recent = RecentMessages::default();
        assert!(recent.admit(1, now) && recent.admit(1, now));

        recent.record_interruption();
        recent.expire(now + LAG_MAX / 2);
        assert!(!recent.admit(1, now));
        assert!(recent.admit(2, now) && recent.admit(2, now));

        recent.expire(now + LAG_MAX);
        assert!(recent.admit(1, now + LAG_MAX));
    }
}
