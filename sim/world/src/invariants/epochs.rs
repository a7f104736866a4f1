//! Epochs never decrease.
//!
//! The epochs of votes and recorded in-sync sets are persisted before any other node learns of them, so they
//! never decrease, even across restarts and power failures. The current epoch, config epoch and primary
//! offset never decrease while the process runs. Their on-disk values may lag, because other nodes resend
//! them.

use std::collections::BTreeMap;

use cluster::engine::Engine;

use crate::world::World;

/// The latest epochs, by node name and epoch name.
#[derive(Debug, Default)]
pub(crate) struct Epochs {
    seen: BTreeMap<(String, String), (u64, u64)>,
}

impl Epochs {
    /// Reads the epochs of a node.
    pub(crate) fn observe(&mut self, world: &World, node: &str, engine: &Engine) {
        let topology = engine.topology();
        self.check_monotonic(world, node, "last vote".to_owned(), (topology.last_vote_epoch.0, 0));
        let (me, run) = (topology.me(), engine.run_id().0);
        self.check_monotonic(
            world,
            node,
            format!("current epoch of run {run}"),
            (topology.current_epoch.0, 0),
        );
        if let Some((_, term)) = engine.active_primary() {
            self.check_monotonic(world, node, format!("config epoch of run {run}"), (me.config_epoch.0, 0));
            self.check_monotonic(world, node, format!("offset of run {run}"), (term.0, engine.offset_of(me)));
        }
        for (id, shard) in topology.shards() {
            let set = shard.recorded.as_ref().map_or((0, 0), |set| (set.term.0, set.version));
            self.check_monotonic(world, node, format!("in-sync set recorded for shard {id}"), set);
        }
    }

    /// Discards the epochs of a node that is restored from a backup.
    pub(crate) fn forget(&mut self, node: &str) {
        self.seen.retain(|(name, _), _| name != node);
    }

    fn check_monotonic(&mut self, world: &World, node: &str, what: String, now: (u64, u64)) {
        let seen = self.seen.entry((node.to_owned(), what.clone())).or_default();
        if now < *seen {
            world.report_failure(format!("{node}: {what} regressed from {seen:?} to {now:?}"));
        }
        *seen = now;
    }
}
