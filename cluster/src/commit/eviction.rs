//! Evicts keys when the dataset exceeds `maxmemory`.
//!
//! As in Redis, keys are chosen for eviction by sampling: the node compares a few random keys and evicts the
//! best candidate according to the eviction policy. Every eviction is logged as a deletion.
//!
//! SIEVE does not use sampling. Each partition has its own queue and eviction cursor (the "hand"). Partitions
//! are picked in proportion to the number of keys left to scan, so all cursors finish a pass together, as if
//! there were a single queue.

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::time::Instant;
use shared::limits::PARTITIONS;
use shared::slot::Slot;

use crate::command::pending_effects::PendingEffects;
use crate::commit;
use crate::config::Config;
use crate::config::validated::{EvictionCriterion, EvictionPolicy};
use crate::keyspace::Partition;
use crate::keyspace::clock::{self, Lfu};
use crate::keyspace::entry::{KeyEntry, NEVER};
use crate::keyspace::partition::PartitionStats;
use crate::keyspace::sieve::TICKET_BYTES;
use crate::node::Node;
use crate::node::stats::Counter;

/// Bytes per entry in a slot table, including the amortized cost of unused capacity.
pub const TABLE_ENTRY_BYTES: usize = 24;

/// Maximum number of evictions per request batch. High enough to free more memory than a batch allocates, but
/// low enough to bound latency.
const EVICTIONS_PER_BATCH: usize = 1_024;

/// Number of failed attempts before concluding that there are no evictable keys.
const FRUITLESS_MAX: usize = 64;

/// Number of keys to check for each sample when the policy only evicts keys that have an expiry.
const TRIES_PER_SAMPLE: usize = 8;

/// Maximum number of keys that SIEVE examines per eviction. If all of them are marked as visited, a random
/// key is evicted instead.
const SIEVE_STEPS_MAX: usize = 256;

/// Returns the dataset size in bytes. The result is never 0, so that `maxmemory 1` rejects even the first
/// write, as in Redis.
pub fn used_memory(node: &Node) -> u64 {
    let bytes = |stats: &PartitionStats| {
        stats.memory() + stats.key_count() * TABLE_ENTRY_BYTES + stats.sieve_len().0 * TICKET_BYTES
    };
    (size_of_val(&node.keyspace) + node.keyspace.stats().map(bytes).sum::<usize>()) as u64
}

/// Frees memory according to the policy. Returns false if nothing more can be evicted.
pub fn evict_until_under_limit(
    node: &Node,
    config: &Config,
    effects: &mut PendingEffects,
    now_ms: u64,
) -> bool {
    let policy = config.maxmemory_policy;
    let lfu = Lfu { log_factor: config.lfu_log_factor, decay_min: config.lfu_decay_min };
    let mut evicted = 0;
    let mut fruitless = 0;
    let mut candidates = EvictionCandidates::default();
    let mut ahead = EvictionCandidates::default();
    let mut began = None;
    let room = loop {
        // Recompute the partition totals only occasionally. Being off by a few keys is fine.
        if evicted % 16 == 0 {
            if used_memory(node) <= config.maxmemory {
                break true;
            }
            began.get_or_insert_with(Instant::now);
            candidates = EvictionCandidates::count(node, policy);
        }
        if policy.by == EvictionCriterion::Nothing
            || evicted >= EVICTIONS_PER_BATCH
            || fruitless > FRUITLESS_MAX
        {
            break evicted >= EVICTIONS_PER_BATCH;
        }
        if policy.by == EvictionCriterion::Sieve && evict_by_sieve(node, &mut ahead, effects) {
            evicted += 1;
            continue;
        }
        let rank = |entry: &KeyEntry| rank(entry, policy, lfu, now_ms);
        match pick_victim(node, &candidates, policy, config.maxmemory_samples, effects, rank) {
            Some(key) if commit::evict(node, effects, Slot::for_key(&key), &key) => evicted += 1,
            // The candidate keys were removed after being counted, or sampling did not find any.
            _ => {
                fruitless += 1;
                candidates = EvictionCandidates::count(node, policy);
            }
        }
    };
    node.stats.increment(Counter::EvictedKeys, evicted as u64);
    if let Some(began) = began {
        node.latency.record("eviction-cycle", began.elapsed(), config);
    }
    room
}

/// Advances the SIEVE cursors until a key is evicted. Returns false if the queues are not built yet, or if
/// too many consecutive keys were marked as visited. `ahead` is the most recent count of keys left to scan.
fn evict_by_sieve(node: &Node, ahead: &mut EvictionCandidates, effects: &mut PendingEffects) -> bool {
    let count = || EvictionCandidates::count_by(node, |stats| stats.sieve_len().1);
    for _ in 0..SIEVE_STEPS_MAX {
        let drawn = ahead.pick_partition(&mut effects.rng.0).map(|index| node.keyspace.lock(index));
        let Some(mut partition) = drawn.filter(|partition| partition.sieve_len().1 > 0) else {
            *ahead = count();
            if ahead.is_empty() {
                (0..PARTITIONS).for_each(|index| node.keyspace.lock(index).reset_sieve_cursor());
                *ahead = count();
            }
            if ahead.is_empty() {
                return false;
            }
            continue;
        };
        let Some(key) = partition.advance_sieve_cursor() else { continue };
        drop(partition);
        let slot = Slot::for_key(&key);
        if commit::evict(node, effects, slot, &key) {
            return true;
        }
        node.keyspace.lock(slot.partition()).enqueue(slot, node.keyspace.hasher().hash(&key));
    }
    false
}

/// Running totals of the number of evictable keys in each partition. Used to pick a partition by weighted
/// random selection.
#[derive(Default)]
struct EvictionCandidates(Vec<usize>);

impl EvictionCandidates {
    fn count(node: &Node, policy: EvictionPolicy) -> EvictionCandidates {
        EvictionCandidates::count_by(node, |stats| {
            if policy.volatile { stats.volatile_key_count() } else { stats.key_count() }
        })
    }

    fn count_by(node: &Node, keys: impl Fn(&PartitionStats) -> usize) -> EvictionCandidates {
        let mut sum = 0;
        let up_to = node.keyspace.stats().map(|stats| {
            sum += keys(stats);
            sum
        });
        EvictionCandidates(up_to.collect())
    }

    fn is_empty(&self) -> bool {
        self.0.last().is_none_or(|all| *all == 0)
    }

    /// Picks a random partition, weighted by its number of evictable keys. Returns `None` if no keys can be
    /// evicted.
    fn pick_partition(&self, rng: &mut Rng) -> Option<usize> {
        let all = self.0.last().copied().filter(|all| *all > 0)?;
        let drawn = rng.below(all as u64) as usize;
        Some(self.0.partition_point(|up_to| *up_to <= drawn))
    }
}

/// Returns an entry's eviction rank. Entries with the highest rank are evicted first.
fn rank(entry: &KeyEntry, policy: EvictionPolicy, lfu: Lfu, now_ms: u64) -> u64 {
    match policy.by {
        EvictionCriterion::Nothing | EvictionCriterion::Random | EvictionCriterion::Sieve => 0,
        EvictionCriterion::Lru => u64::from(clock::idle_s(entry.clock(), now_ms)),
        EvictionCriterion::Lfu => u64::from(u32::MAX - lfu.frequency(entry.clock(), now_ms)),
        EvictionCriterion::Ttl => u64::MAX - entry.expiry(),
    }
}

/// Samples random keys and returns the highest-ranked one.
fn pick_victim(
    node: &Node,
    candidates: &EvictionCandidates,
    policy: EvictionPolicy,
    samples: usize,
    effects: &mut PendingEffects,
    rank: impl Fn(&KeyEntry) -> u64,
) -> Option<Box<[u8]>> {
    let samples =
        if matches!(policy.by, EvictionCriterion::Random | EvictionCriterion::Sieve) { 1 } else { samples };
    let mut best: Option<(u64, Box<[u8]>)> = None;
    for _ in 0..samples {
        let partition = node.keyspace.lock(candidates.pick_partition(&mut effects.rng.0)?);
        let Some(entry) = sample(&partition, policy.volatile, &mut effects.rng.0) else { continue };
        let rank = rank(entry);
        if best.as_ref().is_none_or(|(highest, _)| rank > *highest) {
            best = Some((rank, entry.key().into()));
        }
    }
    best.map(|(_, key)| key)
}

/// Returns a random key from a partition. If `volatile` is true, only keys with an expiry are considered.
fn sample<'p>(partition: &'p Partition, volatile: bool, rng: &mut Rng) -> Option<&'p KeyEntry> {
    if !volatile {
        return partition.sample(rng.next_u64());
    }
    let mut tries = (0..TRIES_PER_SAMPLE).map_while(|_| partition.sample(rng.next_u64()));
    tries.find(|entry| entry.expiry() != NEVER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partition_sampling_is_weighted_by_candidate_count() {
        // Partition 1 has 3 candidates, partition 4 has 1, and the others have none.
        let candidates = EvictionCandidates(vec![0, 3, 3, 3, 4, 4]);
        let mut rng = Rng::from_seed(1);
        let mut drawn = [0; 6];
        (0..4_000)
            .filter_map(|_| candidates.pick_partition(&mut rng))
            .for_each(|partition| drawn[partition] += 1);
        assert_eq!(drawn[1] + drawn[4], 4_000, "{drawn:?}");
        assert!((2_800..3_200).contains(&drawn[1]), "{drawn:?}");
        assert_eq!(EvictionCandidates(vec![0, 0]).pick_partition(&mut rng), None);
        assert_eq!(EvictionCandidates::default().pick_partition(&mut rng), None);
    }
}
