//! Moves cold values to disk, both during recovery and while the node is running.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use persistence::Replay;
use rustidocs_runtime::SIMULATED;
use rustidocs_runtime::time::{self, Duration};
use shared::slot::Slot;

use crate::config::Config;
use crate::config::validated::EvictionCriterion;
use crate::keyspace::cold::{COLD_VALUE_BYTES, Spill};
use crate::log::replay::KeyspaceReplay;
use crate::node::Node;

/// Pause after a pass that spilled nothing, and after one that did, in milliseconds.
const PAUSE_MS: [u64; 2] = [if SIMULATED { 50 } else { 250 }, 25];

/// Number of bytes of large values that recovery loads between passes.
const REPLAYED_BYTES: usize = if SIMULATED { 16 * 1024 } else { 8 * 1024 * 1024 };

/// Spills unused values until shutdown. Blocks its thread on disk I/O.
pub(super) async fn run(node: Arc<Node>) {
    loop {
        let has_spilled = node.keyspace.spill(threshold(&node.config()), Spill::Unused);
        time::sleep(Duration::from_millis(PAUSE_MS[usize::from(has_spilled)])).await;
    }
}

fn threshold(config: &Config) -> usize {
    // A cache relies on eviction to limit its size, and would fill the disk instead.
    let evicts = config.maxmemory > 0 && config.maxmemory_policy.by != EvictionCriterion::Nothing;
    if evicts || config.cold_values_threshold == 0 { usize::MAX } else { config.cold_values_threshold }
}

/// Recovers a dataset that may be larger than memory.
pub(super) struct SpillingReplay<'r> {
    pub(super) replay: KeyspaceReplay<'r>,
    pub(super) config: &'r Config,
    pub(super) bytes: AtomicUsize,
}

impl SpillingReplay<'_> {
    fn spill_if_due(&self, bytes: usize) {
        if bytes >= *COLD_VALUE_BYTES.start()
            && self.bytes.fetch_add(bytes, Ordering::Relaxed) >= REPLAYED_BYTES
        {
            self.bytes.store(0, Ordering::Relaxed);
            self.replay.keyspace.spill(threshold(self.config), Spill::All);
        }
    }
}

impl Replay for SpillingReplay<'_> {
    fn base_entry(&self, slot: Slot, entry: &[u8]) -> Result<(), String> {
        self.replay.base_entry(slot, entry).map(|()| self.spill_if_due(entry.len()))
    }

    fn effect(&self, slot: Slot, effect: &[u8]) -> Result<(), String> {
        self.replay.effect(slot, effect).map(|()| self.spill_if_due(effect.len()))
    }
}
