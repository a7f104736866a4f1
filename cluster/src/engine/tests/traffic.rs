//! Message and save counters for a simulated network.

use std::collections::BTreeMap;

use shared::node_id::NodeId;

use crate::bus::packet;
use crate::engine::Effect;

/// Totals across all nodes since counting began.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    /// Number of messages sent.
    pub(crate) messages: u64,
    /// Total packet size in bytes, excluding TCP and TLS overhead.
    pub(crate) bytes: u64,
    /// Number of `nodes.conf` writes.
    pub(crate) saves: u64,
    /// Number of messages in each 100 ms interval.
    by_tenth: BTreeMap<u64, u64>,
}

impl Traffic {
    pub(crate) fn count(&mut self, node: NodeId, effect: &Effect, now_ms: u64) {
        match effect {
            Effect::Send { message, .. } => {
                self.messages += 1;
                self.bytes += packet::encode(node, message).len() as u64;
                *self.by_tenth.entry(now_ms / 100).or_default() += 1;
            }
            Effect::Save | Effect::Write => self.saves += 1,
            _ => {}
        }
    }

    /// Number of messages in the busiest second.
    pub(crate) fn busiest_second(&self) -> u64 {
        let second = |&first: &u64| self.by_tenth.range(first..first + 10).map(|(_, count)| count).sum();
        self.by_tenth.keys().map(second).max().unwrap_or(0)
    }
}
