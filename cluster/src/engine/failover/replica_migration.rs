//! Replica migration (Redis Cluster specification) moves a spare replica from another shard to a primary that
//! has no replicas. This applies whether the primary lost its replicas or never had any. Redis skips the
//! latter case if the cluster had no replicas when the primary was assigned its first slot.

use crate::engine::{Effect, Engine};
use crate::topology::{Member, MonotonicTime};

/// How long a primary must be orphaned before a replica migrates to it from another shard, as a multiple of
/// the node timeout.
const ORPHAN_TIMEOUTS: u64 = 5;

impl Engine {
    fn healthy_replicas(&self, primary: &Member) -> impl Iterator<Item = &Member> {
        self.topology.replicas(primary.id).filter(|replica| replica.is_reachable())
    }

    /// Migrates this replica to an orphaned primary if it has the lowest ID of all replicas in the largest
    /// shards.
    pub(super) fn migrate_replica(&mut self, now: MonotonicTime) {
        self.record_orphans(now);
        let (me, barrier) = (self.topology.me(), self.settings.migration_barrier);
        let Some(primary) = self.topology.my_primary() else { return };
        let allowed = self.settings.allow_replica_migration && self.is_up() && primary.is_reachable();
        let count = |primary: &Member| self.healthy_replicas(primary).count();
        let primaries = || self.topology.members().filter(|member| member.is_primary());
        let most = primaries().map(count).max().unwrap_or(0);
        let movable =
            primaries().filter(|primary| count(primary) == most).flat_map(|p| self.healthy_replicas(p));
        let is_first = movable.map(|replica| replica.id).min() == Some(me.id);
        if !allowed || most <= barrier || !is_first {
            return;
        }
        let timeout = ORPHAN_TIMEOUTS * self.settings.node_timeout_ms;
        let orphan = self.failover.orphans.iter().find(|(_, since)| now.since(**since) > timeout);
        if let Some((&orphan, _)) = orphan {
            tracing::warn!(primary = %orphan, "migrating to a primary that has no replica");
            self.become_replica(orphan);
            self.push_effect(Effect::Follow);
        }
    }

    /// Tracks when each primary was orphaned.
    fn record_orphans(&mut self, now: MonotonicTime) {
        let is_orphan = |primary: &&Member| {
            primary.is_voter() && primary.is_reachable() && self.healthy_replicas(primary).next().is_none()
        };
        let orphans: Vec<_> = self.topology.members().filter(is_orphan).map(|primary| primary.id).collect();
        self.failover.orphans.retain(|id, _| orphans.contains(id));
        for id in orphans {
            self.failover.orphans.entry(id).or_insert(now);
        }
    }
}
