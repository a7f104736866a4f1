//! Failure detection: escalates PFAIL to FAIL, and clears these flags when a node recovers (Redis Cluster
//! specification, failure detection).

use shared::node_id::NodeId;

use super::engine::Engine;
use super::message::Message;
use crate::topology::{Health, MonotonicTime};

/// How long a failure report remains valid, as a multiple of the node timeout.
const REPORT_TIMEOUTS: u64 = 2;
/// Delay before clearing the FAIL flag of a recovered primary that owns slots, as a multiple of the node
/// timeout. During this delay, a replica can still take over.
const UNDO_TIMEOUTS: u64 = 2;

impl Engine {
    /// Number of valid failure reports about a node.
    pub fn failure_reports(&self, id: NodeId, now: MonotonicTime) -> usize {
        let valid_ms = self.settings.node_timeout_ms * REPORT_TIMEOUTS;
        self.topology
            .member(id)
            .map_or(0, |m| m.reports.values().filter(|&&at| now.since(at) <= valid_ms).count())
    }

    /// Marks a node as failed and broadcasts the failure if both this node and a majority of slot-owning
    /// primaries consider it unreachable.
    pub(super) fn mark_failed_if_majority_agrees(&mut self, id: NodeId, now: MonotonicTime) {
        let valid_ms = self.settings.node_timeout_ms * REPORT_TIMEOUTS;
        let (majority, i_vote) = (self.topology.majority(), self.topology.me().is_voter());
        let Some(member) = self.topology.member_mut(id) else { return };
        if member.health != Health::Suspected {
            return;
        }
        member.reports.retain(|_, at| now.since(*at) <= valid_ms);
        if member.reports.len() + usize::from(i_vote) < majority {
            return;
        }
        member.health = Health::Failed { since: now };
        tracing::warn!(%id, "FAIL: a majority cannot reach the node");
        self.mark_changed();
        if i_vote {
            self.broadcast(&Message::Fail(id));
        }
    }

    /// Handles a FAIL message, which reports that a majority of primaries considers a node to have failed.
    pub(super) fn handle_fail_message(&mut self, id: NodeId, now: MonotonicTime) {
        if id == self.topology.my_id() {
            return;
        }
        let Some(member) = self.topology.member_mut(id) else { return };
        if member.has_joined() && !matches!(member.health, Health::Failed { .. }) {
            member.health = Health::Failed { since: now };
            tracing::warn!(%id, "FAIL: a peer reported that a majority cannot reach the node");
            self.mark_changed();
        }
    }

    /// Handles a reply from a suspected or failed node. Marks it reachable, unless a replica may be about to
    /// take over its slots.
    pub(super) fn maybe_clear_failure(&mut self, id: NodeId, now: MonotonicTime) {
        let undo_ms = self.settings.node_timeout_ms * UNDO_TIMEOUTS;
        let Some(member) = self.topology.member_mut(id) else { return };
        let over = match member.health {
            Health::Reachable => return,
            Health::Suspected => true,
            Health::Failed { since } => member.slots().is_empty() || now.since(since) > undo_ms,
        };
        if over {
            tracing::info!(%id, "reachable again");
            let failed = member.health != Health::Suspected;
            member.health = Health::Reachable;
            member.reports.clear();
            if failed {
                self.mark_changed();
            }
        }
    }
}
