//! The dataset size above which values move to disk (`cold-values-threshold`).

use crate::config::Config;
use crate::config::validated::EvictionCriterion;
use crate::keyspace::Keyspace;
use crate::system::memory;

/// The lowest automatic threshold, in bytes.
const AUTOMATIC_BYTES_MIN: usize = 64 * 1024 * 1024;

/// Returns the current threshold in bytes, or [`usize::MAX`] if values must stay in memory.
pub fn cold_threshold(config: &Config, keyspace: &Keyspace) -> usize {
    // A cache relies on eviction to limit its size, and would fill the disk instead.
    if config.maxmemory > 0 && config.maxmemory_policy.by != EvictionCriterion::Nothing {
        return usize::MAX;
    }
    let dataset = keyspace.entry_bytes();
    match config.cold_values_threshold {
        Some(0) => usize::MAX,
        Some(bytes) => bytes,
        None if dataset <= AUTOMATIC_BYTES_MIN => AUTOMATIC_BYTES_MIN,
        None => automatic(dataset.saturating_add(memory::available_bytes()), config.maxmemory as usize),
    }
}

/// Leaves most of the usable memory to the other nodes, the document service and the page cache. Also leaves
/// room below `maxmemory` for the writes that arrive while values are being moved.
fn automatic(usable: usize, maxmemory: usize) -> usize {
    let limit = if maxmemory == 0 { usize::MAX } else { maxmemory / 2 };
    (usable / 4).min(limit).max(AUTOMATIC_BYTES_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn automatic_threshold_follows_usable_memory_and_maxmemory() {
        for (usable_mib, maxmemory_mib, expected_mib) in [(2_000, 0, 500), (2_000, 400, 200), (100, 0, 64)] {
            assert_eq!(automatic(usable_mib << 20, maxmemory_mib << 20), expected_mib << 20);
        }
    }
}
