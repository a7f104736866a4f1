//! Contradictory roles: a primary that restarts from an old copy of its directory, and
//! two nodes that replicate from each other (rule 13).

use std::collections::BTreeSet;

use shared::epoch::Epoch;
use shared::node_id::NodeId;

use crate::engine::Engine;
use crate::engine::message::Heartbeat;
use crate::topology::{Member, MonotonicTime};

impl Engine {
    /// Returns true if a shard's latest primary reports a role that predates its election. It then keeps its
    /// slots but is marked as not serving, so that an in-sync replica replaces it in an ordinary election.
    ///
    /// Config epochs put a node's roles in order, because its config epoch increases when it is elected and
    /// does not decrease when it is demoted.
    pub(crate) fn reject_stale_role(
        &mut self,
        sender: NodeId,
        heartbeat: &Heartbeat,
        now: MonotonicTime,
    ) -> bool {
        // The terms of peers are not persisted. So after a restart, an earlier primary can appear to be the
        // latest one, although the shard's own term shows that it has been replaced.
        let may_be_latest = |latest: &Member| latest.id == sender || self.is_superseded(latest);
        let is_stale = self.topology.member(sender).is_some_and(|member| {
            heartbeat.config_epoch < member.config_epoch
                && member.is_voter()
                && self.topology.primary_of(member.shard).is_some_and(may_be_latest)
                && (heartbeat.primary.is_some()
                    || heartbeat.shard != member.shard
                    || heartbeat.term < self.newest_term(member.shard))
        });
        #[cfg(feature = "sim")]
        let is_stale = is_stale && !rustidocs_runtime::sim::trigger_bug("older-role-wins");
        let Some(member) = self.topology.member_mut(sender) else { return false };
        if is_stale {
            if !member.contact.has_stale_role {
                tracing::warn!(id = %sender, "ignoring a primary's outdated role; it may have been restored from a backup");
            }
            member.serving = false;
            member.idle_since.get_or_insert(now);
        }
        member.contact.has_stale_role = is_stale;
        is_stale
    }

    /// Stops serving because a peer has recorded an in-sync set that this primary proposed but no longer
    /// knows about. Sets are persisted before they are sent, so the directory has been restored from an old
    /// copy. The node then behaves like a primary that has lost its log.
    pub(super) fn distrust_restored_log(&mut self) {
        let Some(state) = self.topology.primary_state.as_mut().filter(|state| state.store.is_some()) else {
            return;
        };
        tracing::warn!(
            "this primary was restored from an old copy of its directory; requests are not served until a \
             replica is elected or you run CLUSTER FAILOVER TAKEOVER"
        );
        state.store = None;
        self.drop_lease();
        self.set_required_replicas(None);
        self.mark_changed();
    }

    /// Promotes one of two empty nodes that were told to replicate from each other at the same time. Each has
    /// moved to the other's shard, and neither shard has slots, so there would never be an election.
    pub(crate) fn break_replication_cycle(
        &mut self,
        sender: NodeId,
        heartbeat: &Heartbeat,
        now: MonotonicTime,
    ) {
        let me = self.topology.me();
        let is_cycle = me.primary == Some(sender) && heartbeat.primary == Some(me.id);
        if !is_cycle || me.id > sender || heartbeat.shard == me.shard {
            return;
        }
        let is_empty = self.failover.opened && self.failover.log.offset == 0;
        let peer_is_empty = heartbeat.serving && heartbeat.offset == 0 && heartbeat.term == Epoch::default();
        if is_empty && peer_is_empty && self.topology.primary_of(heartbeat.shard).is_none() {
            tracing::warn!(peer = %sender, "two empty nodes replicate from each other; becoming the primary");
            self.topology.me_mut().shard = heartbeat.shard;
            let epoch = self.assign_new_epoch();
            self.become_primary(epoch, BTreeSet::new(), now);
        }
    }
}
