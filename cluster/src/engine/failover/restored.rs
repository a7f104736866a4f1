//! A node that starts from a copy of its directory (rule 15), and the time up to which a node is known to
//! have had all saved writes.
//!
//! A restored node may have forgotten writes, votes and in-sync sets, so it counts as a lost disk. Its log
//! gets a new store ID, which no in-sync set lists, and it does not vote until it is in sync again.

use shared::format::FORMAT_FRESHNESS;
use shared::limits::SAVED_COPIES_MIN;

use crate::engine::{Engine, LogCondition};
use crate::topology::{InSyncSet, Member};

/// Interval for persisting [`crate::topology::Topology::in_sync_at_ms`], in milliseconds.
const IN_SYNC_RECORD_MS: u64 = 60_000;

impl Engine {
    /// True if `nodes.conf` must make it possible to recognize a copy of it. With a minimum of one copy, a
    /// restored node may be the only one with the data, so it has to be trusted.
    pub fn detects_restores(&self) -> bool {
        #[cfg(feature = "sim")]
        if rustidocs_runtime::sim::is_bug_injected("restored-copy-trusted") {
            return false;
        }
        self.topology.format >= FORMAT_FRESHNESS && self.settings.min_in_sync_copies >= SAVED_COPIES_MIN
    }

    /// The latest known in-sync set, if this node is restored and that set lists its previous store.
    pub fn in_sync_set_before_restore(&self) -> Option<&InSyncSet> {
        let lists_me = |set: &&InSyncSet| set.copies.iter().any(|copy| copy.node == self.topology.my_id());
        self.latest_in_sync_set().filter(|_| self.topology.is_restored).filter(lists_me)
    }

    /// The condition that this node reports in its heartbeats.
    pub(crate) fn log_condition(&self) -> LogCondition {
        if !self.is_log_enabled() {
            LogCondition::Disabled
        } else if self.topology.is_restored && self.topology.format >= FORMAT_FRESHNESS {
            LogCondition::Restored
        } else {
            LogCondition::Enabled
        }
    }

    /// True if this shard cannot elect anyone until a restored primary has been replaced. Its candidates must
    /// wait, because the votes that they collect would block the election of that replacement (rule 11).
    pub(super) fn needs_vote_of_restored_primary(&self) -> bool {
        let shard = self.my_shard();
        let abstains = |peer: &&Member| peer.contact.is_restored && peer.shard != shard && peer.is_voter();
        let abstentions = self.topology.peers().filter(abstains).count();
        // This shard's own primary has no vote either.
        abstentions > 0 && self.topology.voter_count() < self.topology.majority() + abstentions + 1
    }

    /// Records that this node is in sync, if it is.
    pub(super) fn update_freshness(&mut self) {
        if self.own_in_sync_set().is_none() {
            return;
        }
        if std::mem::take(&mut self.topology.is_restored) {
            tracing::info!("this restored node is in sync again");
            self.mark_changed();
        }

        // A node without peers is never compared with another copy, so it need not write to its disk.
        let is_serving = self.topology.len() > 1 && self.is_serving() && self.is_up();
        let is_current = self.topology.me().primary.is_some() || is_serving;
        let Some(now_ms) = self.failover.log.current_at_ms.filter(|_| is_current) else { return };
        let before_ms = self.topology.in_sync_at_ms.replace(now_ms).unwrap_or_default();
        if self.topology.format >= FORMAT_FRESHNESS
            && now_ms / IN_SYNC_RECORD_MS != before_ms / IN_SYNC_RECORD_MS
        {
            self.mark_gossip_change();
        }
    }
}
