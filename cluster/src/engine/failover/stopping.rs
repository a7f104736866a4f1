//! A process that is about to end says so, and then nobody waits for a timeout. A primary asks a replica for
//! a `CLUSTER FAILOVER`. A replica counts as failed as soon as its link closes.

use std::cmp::Reverse;

use rustidocs_runtime::rng::Rng;
use shared::node_id::NodeId;

use super::handover::{FailoverMode, HANDOVER_MS};
use crate::engine::Engine;
use crate::engine::message::Message;
use crate::topology::{Member, Moment};

impl Engine {
    /// Records that this process is about to end.
    pub fn begin_stopping(&mut self) {
        self.failover.is_stopping = true;
    }

    /// Says that this process is about to end. Returns true while it is worth waiting: this node
    /// owns slots, and a replica could be elected. The caller repeats the call until then.
    pub fn announce_stop(&mut self) -> bool {
        let me = self.topology.me();
        if me.primary.is_some() {
            self.peers_where(Member::joined).into_iter().for_each(|id| self.send_to(id, Message::Stopping));
            return false;
        }
        let in_sync = |replica: &Member| {
            let state = self.topology.primary_state.as_ref();
            state.is_some_and(|state| state.committed.copies.iter().any(|copy| copy.node == replica.id))
        };
        let replicas = self.topology.replicas(me.id).filter(|it| it.is_linked() && it.priority > 0);
        let best = replicas.max_by_key(|it| (in_sync(it), Reverse(it.priority), it.offset));
        let Some(best) = best.filter(|_| me.votes() && self.majority_is_there()).map(|it| it.id) else {
            return false;
        };
        if self.failover.handing.is_none() {
            self.send_to(best, Message::Stopping);
        }
        true
    }

    /// Handles the message that a member is about to end.
    pub(crate) fn told_of_stop(&mut self, sender: NodeId, now: Moment, rng: &mut Rng) {
        if let Some(member) = self.topology.member_mut(sender) {
            member.contact.said_stopping = Some(now);
        }
        if self.topology.me().primary == Some(sender)
            && self.failover.manual.is_none()
            && !self.failover.is_stopping
            && !self.settings.replica_no_failover
            && let Err(why) = self.fail_over(FailoverMode::HandOver, now, rng)
        {
            // The primary asks again.
            tracing::debug!(%why, "cannot take over from the primary that stops");
        }
    }

    /// Handles the end of the link to a member. If it is a replica that has just said so, it has ended.
    pub(crate) fn fail_if_stopped(&mut self, id: NodeId, now: Moment) {
        let Some(member) = self.topology.member_mut(id) else { return };
        let has_said = member.contact.said_stopping.take().is_some_and(|at| now.since(at) < HANDOVER_MS);
        if has_said && member.primary.is_some() {
            self.told_of_failure(id, now);
        }
    }
}
