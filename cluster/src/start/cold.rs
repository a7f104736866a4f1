//! Moves cold values to disk, both during recovery and while the node is running, and repairs damaged ones.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use persistence::Replay;
use rustidocs_runtime::SIMULATED;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::slot::Slot;

use crate::config::Config;
use crate::keyspace::cold::{COLD_VALUE_BYTES, Spill};
use crate::log::rebuild::rebuild_slots;
use crate::log::replay::KeyspaceReplay;
use crate::node::Node;
use crate::node::cold_threshold::cold_threshold;

/// Pause after a pass that spilled nothing, and after one that did, in milliseconds.
const PAUSE_MS: [u64; 2] = [if SIMULATED { 50 } else { 250 }, 25];

/// Pause while the entries use less than a quarter of the threshold.
const FAR_PAUSE: Duration = Duration::from_secs(1);

/// Number of bytes of large values that recovery loads between passes.
const REPLAYED_BYTES: usize = if SIMULATED { 16 * 1024 } else { 8 * 1024 * 1024 };

/// Maximum number of slots that one repair holds in memory.
const REPAIRED_SLOTS_MAX: usize = 64;

/// The pause after a round of repairs is this many times as long as the round. Repairs read whole ranges, so
/// they must not run continuously if the log is damaged too.
const REPAIR_PAUSE_FACTOR: u32 = 4;

/// Additional pause after a repair has failed.
const REPAIR_RETRY_PAUSE: Duration = Duration::from_secs(3);

/// Spills unused values and repairs damaged ones until shutdown. Blocks its thread on disk I/O.
pub(super) async fn run(node: Arc<Node>) {
    let mut next_repair = Instant::now();
    loop {
        if Instant::now() >= next_repair {
            let pause = repair(&node);
            next_repair = Instant::now() + pause;
        }

        let threshold = cold_threshold(&node.config(), &node.keyspace);
        let has_spilled = node.keyspace.spill(threshold, Spill::Unused);
        let is_far = node.keyspace.entry_bytes() < threshold / 4;
        let pause = Duration::from_millis(PAUSE_MS[usize::from(has_spilled)]);
        time::sleep(if is_far && !SIMULATED { FAR_PAUSE } else { pause }).await;
    }
}

/// Restores any damaged values from the log. Returns the time to wait before the next round.
fn repair(node: &Node) -> Duration {
    let mut pause = Duration::ZERO;
    let Some(store) = node.log.store() else { return pause };
    let began = Instant::now();
    let damaged = node.keyspace.cold.stats.damaged_slots();
    let by_range = damaged.chunk_by(|one, next| one.range() == next.range());
    for slots in by_range.flat_map(|slots| slots.chunks(REPAIRED_SLOTS_MAX)) {
        let needed = node.keyspace.rename_links.with_dependencies(slots);
        match rebuild_slots(store, &node.config(), &store.checkpoint(), &needed) {
            Ok(intact) => {
                let values: u64 =
                    slots.iter().map(|slot| node.keyspace.repair_cold_values(*slot, &intact)).sum();
                if values > 0 {
                    tracing::warn!(values, "restored damaged cold values from the log; check the disk");
                }
            }
            Err(error) => {
                tracing::error!(%error, "cannot restore damaged cold values from the log; retrying");
                pause = REPAIR_RETRY_PAUSE;
            }
        }
    }
    pause + began.elapsed() * REPAIR_PAUSE_FACTOR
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
            self.replay.keyspace.spill(cold_threshold(self.config, self.replay.keyspace), Spill::All);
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
