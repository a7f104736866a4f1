//! Checks that a replica and its primary have identical data at the same log offset. The nodes compare their
//! data in the background.

use std::sync::atomic::Ordering;

use cluster::node::Node;

use crate::world::World;

/// The most recently observed results of a node's digest comparisons.
#[derive(Debug, Default)]
pub(crate) struct DigestChecker {
    checked: u64,
    differed: u64,
}

impl DigestChecker {
    /// Reads the results of a node's digest comparisons.
    pub(crate) fn observe(&mut self, world: &World, name: &str, node: &Node) {
        let digests = &node.replication.digests;
        let now = DigestChecker {
            checked: digests.checked.load(Ordering::Relaxed),
            differed: digests.differed.load(Ordering::Relaxed),
        };
        world.count_by("digests compared", now.checked - self.checked);
        if now.differed > self.differed {
            let differ = now.differed - self.differed;
            world.report_failure(format!("{name}: {differ} slots differ from the primary"));
        }
        *self = now;
    }
}
