//! The primary uses background digests to verify that its replicas hold the same data. Mismatched ranges are
//! repaired.
//!
//! For each replica, the primary cycles through its slots. While holding the slot lock, it computes the
//! digest and reads the end offset of the range's log (`cut`). The replica compares digests once it has
//! applied exactly the records before that offset, so both nodes hash the slot at the same point in its
//! history. This works because the digest is sent before any record that starts at that offset: everything
//! sent earlier was written before the lock was taken. Digests therefore do not need to be stored in the log.
//!
//! Large slots are compared in chunks to avoid holding locks for long. Key hashing differs between nodes, so
//! each chunk lists its keys. Comparing the slot's key count detects extra keys on the replica.
//!
//! The primary is authoritative. If a range does not match, the replica receives the mismatched slots on its
//! next connection instead of resuming from its log.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;

use persistence::{Offsets, Store};
use rustidocs_runtime::rng::random_u64;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::SLOTS;
use shared::slot::Slot;

use super::entries;
use super::frame::{PrimaryFrame, SlotDigest};
use crate::keyspace::digest::digest;
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::{Partition, PartitionLocks, Partitions};
use crate::node::Node;

/// Key limit for a single digest step (about 0.2 ms of work). Slots with more keys are split into chunks.
pub(super) const KEYS_MAX: usize = 1_024;

/// Byte limit for a single digest step. A value that exceeds this limit is still processed without releasing
/// the lock, just as it is during a dump.
pub(super) const BYTES_MAX: usize = 1024 * 1024;

/// Maximum number of digests per step. The next step waits until all records covered by these digests have
/// been sent to the replica.
pub(super) const OPEN_MAX: usize = 64;

/// Limits digest computation to 1/N of wall-clock time.
const SHARE: u32 = 100;

/// Upper limit on the time that a step counts as work, per [`BYTES_MAX`] bytes hashed (rounded up).
const WORK_MAX: Duration = Duration::from_millis(5);

/// Polling interval while digests are disabled or postponed.
const OFF: Duration = Duration::from_secs(1);

/// Sends the primary's digests to one replica.
pub(super) struct DigestSender {
    slot: Slot,
    /// Start of the next chunk in the slot's key order.
    from: u64,
    /// When the next step is due.
    due: Instant,
    /// The range and log offset of each digest sent in the last step.
    open: Vec<(usize, u64)>,
}

impl DigestSender {
    /// Creates a sender that starts at a random slot. Otherwise, the last slots would never be checked on
    /// short-lived links.
    pub(super) fn new() -> DigestSender {
        DigestSender { slot: Slot::wrapping(random_u64()), from: 0, due: Instant::now(), open: Vec::new() }
    }

    /// Returns the time remaining until the next step is due.
    pub(super) fn idle_time(&self) -> Duration {
        // The step is waiting for records to be written, and that write will wake the replication task.
        if self.open.is_empty() { self.due.saturating_duration_since(Instant::now()) } else { Duration::MAX }
    }

    /// Appends the next digests if they are due. `reported` holds, for each range, the log offset up to which
    /// records have been sent to the replica.
    pub(super) fn step(&mut self, node: &Node, store: &Store, reported: &Offsets, output: &mut Vec<u8>) {
        self.open.retain(|(range, cut)| reported[*range] < *cut);
        let began = Instant::now();
        if !self.open.is_empty() || began < self.due {
            return;
        }
        let period = Duration::from_secs(node.config().repl_digest_period_s);
        // A slow script holds its locks, so waiting for them would block this worker's clients.
        if period.is_zero() || node.scripts.has_slow_script() {
            self.due = began + OFF;
            return;
        }
        let (mut keys, mut bytes, mut slots) = (0, 0, 0_u32);
        for _ in 0..OPEN_MAX {
            let slot = self.slot;
            let partition = node.keyspace.lock(slot.partition());
            let globals = node.keyspace.globals.lock_for_slot(slot);
            let mut portion = DigestChunk::compute(&partition, slot, self.from);
            portion.digest = mix_in_globals(node, slot, portion.digest);
            let cut = store.cutoff_offset(slot);
            drop((globals, partition));
            keys += portion.keys;
            bytes += portion.bytes;
            if !portion.covers_no_keys() {
                portion.frame(slot, cut).encode(output);
                self.open.push((slot.range(), cut));
            }
            self.from = portion.next.unwrap_or(0);
            if portion.next.is_none() {
                self.slot = Slot::wrapping(slot.index() as u64 + 1);
                slots += 1;
            }
            if keys >= KEYS_MAX || bytes >= BYTES_MAX {
                break;
            }
        }
        node.replication.digests.sent.fetch_add(self.open.len() as u64, Ordering::Relaxed);
        // If nothing is being written, the replica already has all records.
        self.open.retain(|(range, cut)| reported[*range] < *cut);
        let pace = period * slots / SLOTS as u32;
        self.due = began + pace.max(throttle_delay(began.elapsed(), bytes));
    }
}

/// Returns the delay between steps that is needed to stay within [`SHARE`]. The elapsed time includes time
/// spent waiting for the CPU or a lock, which should not count as work. Otherwise, a one-second stall would
/// pause digests for 100 seconds.
fn throttle_delay(took: Duration, bytes: usize) -> Duration {
    took.min(WORK_MAX * (1 + bytes / BYTES_MAX) as u32) * SHARE
}

/// The digest of a slot, or of some of its keys.
pub(super) struct DigestChunk {
    /// Number of keys in the slot.
    pub(super) held: usize,
    /// The length-prefixed keys covered by the digest. Empty if the digest covers the entire slot.
    named: Vec<u8>,
    pub(super) digest: u64,
    /// Number of keys that the digest covers.
    pub(super) keys: usize,
    pub(super) bytes: usize,
    /// Start of the next chunk in key order.
    pub(super) next: Option<u64>,
}

impl DigestChunk {
    pub(super) fn compute(partition: &Partition, slot: Slot, from: u64) -> DigestChunk {
        let table = partition.table(slot);
        let mut portion =
            DigestChunk { held: table.len(), named: Vec::new(), digest: 0, keys: 0, bytes: 0, next: None };
        if from == 0 && table.len() <= KEYS_MAX {
            portion.bytes = table.iter().map(KeyEntry::memory).sum();
            if portion.bytes <= BYTES_MAX {
                portion.keys = table.len();
                portion.digest = sum(table.iter());
                return portion;
            }
            portion.bytes = 0;
        }
        let (entries, next) = table.scan(from, partition.hasher());
        portion.next = next;
        let mut last = None;
        for (order, entry) in entries {
            // Keys at the same position must share a chunk, since chunks are delimited by position.
            if portion.bytes > BYTES_MAX && last != Some(order) {
                portion.next = Some(order);
                break;
            }
            last = Some(order);
            portion.bytes += entry.memory();
            portion.keys += 1;
            portion.digest = portion.digest.wrapping_add(digest(entry));
            portion.named.extend_from_slice(&(entry.key().len() as u32).to_le_bytes());
            portion.named.extend_from_slice(entry.key());
        }
        portion
    }

    /// Returns true if the digest covers no keys even though the slot is not empty.
    fn covers_no_keys(&self) -> bool {
        self.keys == 0 && self.held > 0
    }

    fn frame(&self, slot: Slot, cut: u64) -> PrimaryFrame<'_> {
        PrimaryFrame::Digest { slot, cut, held: self.held as u64, digest: self.digest, keys: &self.named }
    }
}

pub(super) fn sum<'e>(entries: impl Iterator<Item = &'e KeyEntry>) -> u64 {
    entries.map(digest).fold(0, u64::wrapping_add)
}

/// Mixes in the digest of the global values stored with a slot. These values are included in every chunk of
/// the slot.
fn mix_in_globals(node: &Node, slot: Slot, digest: u64) -> u64 {
    digest.wrapping_add(node.keyspace.globals.digest(slot).unwrap_or(0))
}

/// A digest received from the primary.
#[derive(Debug)]
pub(super) struct PrimaryDigest {
    pub(super) slot: Slot,
    /// The digest covers the range's log up to, but excluding, this offset.
    pub(super) cut: u64,
    /// Number of keys in the slot.
    pub(super) held: u64,
    pub(super) digest: u64,
    /// The length-prefixed keys covered by the digest. Empty if the digest covers the entire slot.
    pub(super) keys: Vec<u8>,
}

impl PrimaryDigest {
    /// Computes the same digest over local data. The caller must not hold the partition lock.
    fn compare(&self, partition: &Partition) -> SlotDigest {
        let table = partition.table(self.slot);
        let digest = if self.keys.is_empty() {
            sum(table.iter())
        } else {
            let named = entries::parse_entries(&self.keys).flatten();
            sum(named.filter_map(|key| partition.at(self.slot, partition.find(self.slot, key)?)))
        };
        SlotDigest { held: table.len() as u64, digest }
    }
}

/// Digests that cannot be checked until the local log reaches the offsets at which they were computed.
#[derive(Debug, Default)]
pub(super) struct PendingDigests {
    digests: VecDeque<PrimaryDigest>,
    /// A range that needs a resync.
    pub(super) differs: Option<usize>,
}

impl PendingDigests {
    /// Adds a digest. Returns false if the primary has sent too many.
    pub(super) fn add(&mut self, digest: PrimaryDigest) -> bool {
        self.digests.push_back(digest);
        self.digests.len() <= OPEN_MAX
    }

    /// True if no digests are pending.
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.digests.is_empty()
    }

    /// Checks the pending digests that must be compared before this write is applied to the slot.
    pub(super) fn before_effect(
        &mut self,
        node: &Node,
        locks: &mut dyn Partitions,
        slot: Slot,
        position: u64,
    ) {
        self.compare(node, locks, |expected| expected.slot == slot && expected.cut <= position);
    }

    /// Checks the pending digests that can be compared once a range's log has been applied up to `end`.
    pub(super) fn on_offset_reached(&mut self, node: &Node, range: usize, end: u64) {
        let mut locks = PartitionLocks::one_at_a_time(&node.keyspace);
        self.compare(node, &mut locks, |expected| expected.slot.range() == range && expected.cut <= end);
    }

    fn compare(&mut self, node: &Node, locks: &mut dyn Partitions, is_due: impl Fn(&PrimaryDigest) -> bool) {
        let digests = &node.replication.digests;
        let mut differs = self.differs;
        self.digests.retain(|expected| {
            if !is_due(expected) {
                return true;
            }
            let mut here = expected.compare(locks.partition(expected.slot.partition()));
            here.digest = mix_in_globals(node, expected.slot, here.digest);
            digests.checked.fetch_add(1, Ordering::Relaxed);
            if (here.held, here.digest) != (expected.held, expected.digest) {
                let (slot, range) = (expected.slot, expected.slot.range());
                let repairs = digests.record_mismatch(range, Instant::now());
                let theirs = format_args!("{} keys, {:016x}", expected.held, expected.digest);
                let ours = format_args!("{} keys, {:016x}", here.held, here.digest);
                if repairs {
                    tracing::warn!(
                        %slot, range, cut = expected.cut, %theirs, %ours,
                        "slot digest does not match the primary's; resyncing the range"
                    );
                    differs = Some(range);
                } else {
                    tracing::debug!(
                        %slot, range, cut = expected.cut, %theirs, %ours,
                        "slot digest does not match the primary's"
                    );
                }
            }
            false
        });
        self.differs = differs;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rustidocs_runtime::rng::Rng;

    use super::*;
    use crate::keyspace::Keyspace;
    use crate::keyspace::entry::NEVER;

    const SLOT: &[u8] = b"{s}";

    fn put(keyspace: &Keyspace, number: u64, value: &[u8]) {
        let (slot, key) = (Slot::for_key(SLOT), format!("{{s}}{number}"));
        let mut partition = keyspace.lock(slot.partition());
        if let Some(position) = partition.find(slot, key.as_bytes()) {
            partition.remove(slot, position);
        }
        partition.insert(slot, KeyEntry::string(key.as_bytes(), value, NEVER, 0));
    }

    fn remove(keyspace: &Keyspace, number: u64) {
        let (slot, key) = (Slot::for_key(SLOT), format!("{{s}}{number}"));
        let mut partition = keyspace.lock(slot.partition());
        let position = partition.find(slot, key.as_bytes()).unwrap();
        partition.remove(slot, position);
    }

    /// Compares all chunks, calling `between` after each one. Returns the number of mismatched chunks and the
    /// number of keys covered.
    fn compare_chunks(here: &Keyspace, there: &Keyspace, mut between: impl FnMut()) -> (usize, usize) {
        let slot = Slot::for_key(SLOT);
        let (mut from, mut differ, mut keys) = (0, 0, 0);
        loop {
            let portion = DigestChunk::compute(&here.lock(slot.partition()), slot, from);
            keys += portion.keys;
            let PrimaryFrame::Digest { slot, cut, held, digest, keys: named } = portion.frame(slot, 0) else {
                unreachable!()
            };
            if !portion.covers_no_keys() {
                let expected = PrimaryDigest { slot, cut, held, digest, keys: named.to_vec() };
                let compared = expected.compare(&there.lock(slot.partition()));
                differ += usize::from((compared.held, compared.digest) != (held, digest));
            }
            match portion.next {
                Some(next) => from = next,
                None => return (differ, keys),
            }
            between();
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(30))]

        #[test]
        fn digest_detects_mismatch_in_a_single_key(seed: u64, count in 1_u64..5_000, long in 1_usize..400) {
            let (here, there) = (Keyspace::new(seed, 0), Keyspace::new(seed ^ 1, 0));
            let mut rng = Rng::from_seed(seed);
            let mut value = |number: u64| vec![number as u8; rng.below(long as u64) as usize + 1];
            for number in 0..count {
                let value = value(number);
                put(&here, number, &value);
                put(&there, number, &value);
            }
            prop_assert_eq!(compare_chunks(&here, &there, || {}), (0, count as usize));
            let chosen = seed % count;
            put(&there, chosen, b"");
            prop_assert_eq!(compare_chunks(&here, &there, || {}).0, 1, "a value differs");
            remove(&there, chosen);
            prop_assert!(compare_chunks(&here, &there, || {}).0 > 0, "a key is missing");
            put(&there, count, b"");
            prop_assert!(compare_chunks(&here, &there, || {}).0 > 0, "a key was renamed");
            put(&there, chosen, b"");
            put(&here, chosen, b"");
            prop_assert!(compare_chunks(&here, &there, || {}).0 > 0, "there is an extra key");
        }

        #[test]
        fn digests_cover_unmodified_keys_during_concurrent_writes(seed: u64, count in 2_000_u64..5_000) {
            let (here, there) = (Keyspace::new(seed, 0), Keyspace::new(seed ^ 1, 0));
            for number in 0..count {
                put(&here, number, b"value");
                put(&there, number, b"value");
            }
            put(&there, seed % count, b"other");
            let mut next = count;
            let (differ, _) = compare_chunks(&here, &there, || {
                for _ in 0..700 {
                    for keyspace in [&here, &there] {
                        put(keyspace, next, b"value");
                        if next.is_multiple_of(3) && next - 9 >= count {
                            remove(keyspace, next - 9);
                        }
                    }
                    next += 1;
                }
            });
            prop_assert_eq!(differ, 1);
        }
    }

    #[test]
    fn throttle_delay_is_capped_after_a_stall() {
        let ms = Duration::from_millis;
        assert_eq!(throttle_delay(ms(1), 0), ms(100));
        assert_eq!(throttle_delay(ms(200), 100 * BYTES_MAX), ms(20_000));
        assert_eq!(throttle_delay(ms(60_000), 1_000), ms(500));
    }

    #[test]
    fn chunks_exceed_the_size_limit_by_at_most_one_value() {
        let keyspace = Keyspace::new(1, 0);
        let slot = Slot::for_key(SLOT);
        (0..40).for_each(|number| put(&keyspace, number, &vec![7; BYTES_MAX / 3]));
        let (mut from, mut portions) = (0, 0);
        loop {
            let portion = DigestChunk::compute(&keyspace.lock(slot.partition()), slot, from);
            assert!(portion.bytes <= 2 * BYTES_MAX && portion.keys <= KEYS_MAX);
            portions += 1;
            match portion.next {
                Some(next) => from = next,
                None => break,
            }
        }
        assert!(portions >= 10, "{portions}");
    }
}
