//! Graceful shutdown. A node announces that it is shutting down so that its peers do not have to wait for a
//! timeout. If the node is a primary, it requests a `CLUSTER FAILOVER` from a replica. If it is a replica, it
//! is marked as failed as soon as its link closes.

use std::cmp::Reverse;

use rustidocs_runtime::rng::Rng;
use shared::node_id::NodeId;

use super::handover::{FailoverMode, HANDOVER_MS};
use crate::engine::Engine;
use crate::engine::message::Message;
use crate::topology::{Member, MonotonicTime};

impl Engine {
    /// Records that this process is shutting down.
    pub fn begin_shutdown(&mut self) {
        self.failover.is_stopping = true;
    }

    /// Announces that this node is shutting down. Returns true if shutdown should be delayed because this
    /// node still owns slots and a replica could be elected. Call repeatedly until it returns false.
    pub fn announce_shutdown(&mut self) -> bool {
        let me = self.topology.me();
        if me.primary.is_some() {
            self.peers_where(Member::has_joined)
                .into_iter()
                .for_each(|id| self.send_to(id, Message::Stopping));
            return false;
        }
        let in_sync = |replica: &Member| {
            let state = self.topology.primary_state.as_ref();
            state.is_some_and(|state| state.committed.copies.iter().any(|copy| copy.node == replica.id))
        };
        let replicas = self.topology.replicas(me.id).filter(|it| it.is_connected() && it.priority > 0);
        let best = replicas.max_by_key(|it| (in_sync(it), Reverse(it.priority), it.offset));
        let Some(best) = best.filter(|_| me.is_voter() && self.is_majority_reachable()).map(|it| it.id)
        else {
            return false;
        };
        if self.failover.handing.is_none() {
            self.send_to(best, Message::Stopping);
        }
        true
    }

    /// Handles a member's shutdown announcement.
    pub(crate) fn handle_shutdown_notice(&mut self, sender: NodeId, now: MonotonicTime, rng: &mut Rng) {
        if let Some(member) = self.topology.member_mut(sender) {
            member.contact.announced_shutdown = Some(now);
        }
        if self.topology.me().primary == Some(sender)
            && self.failover.manual.is_none()
            && !self.failover.is_stopping
            && !self.settings.replica_no_failover
            && let Err(why) = self.fail_over(FailoverMode::HandOver, now, rng)
        {
            // The primary will retry.
            tracing::debug!(%why, "cannot take over from the primary that is shutting down");
        }
    }

    /// Called when the link to a member closes. If the member is a replica that has just announced its
    /// shutdown, it is assumed to have exited.
    pub(crate) fn fail_if_stopped(&mut self, id: NodeId, now: MonotonicTime) {
        let Some(member) = self.topology.member_mut(id) else { return };
        let has_announced =
            member.contact.announced_shutdown.take().is_some_and(|at| now.since(at) < HANDOVER_MS);
        if has_announced && member.primary.is_some() {
            self.handle_fail_message(id, now);
        }
    }
}
