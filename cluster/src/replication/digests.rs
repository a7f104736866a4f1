//! Digests: the primary checks in the background that its replicas hold the same data, and differing ranges
//! are repaired.
//!
//! The primary walks through its slots again and again for each replica. Under the lock of a slot, it
//! computes the digest of the slot and reads the end of the log of its range (the cut). The replica compares
//! when it has applied all records before the cut, and none after it. Both nodes then look at the same moment
//! in the slot's history. This works because the digest is sent before any record that begins at the cut: all
//! records sent until then were written before the lock was taken. So the log does not contain digests.
//!
//! Large slots are compared in portions, so that no lock is held for long. Each node hashes its keys in its
//! own way, so a portion names its keys. The number of keys in the slot shows whether the replica has others.
//!
//! The primary is right. If a range differs, the replica's next link does not continue it from its log, but
//! receives the slots that differ.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;

use persistence::{Offsets, Store};
use rustidocs_runtime::rng::random_u64;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::SLOTS;
use shared::slot::Slot;

use super::entries;
use super::frame::{Frame, SlotDigest};
use crate::keyspace::digest::digest;
use crate::keyspace::entry::Entry;
use crate::keyspace::{Partition, PartitionLocks, Partitions};
use crate::node::Node;

/// Number of keys after which a slot is digested in portions, and a step ends: about 0.2 ms.
pub(super) const KEYS_MAX: usize = 1_024;

/// The same limit in bytes. A larger value is digested under one lock, as it is dumped under one.
pub(super) const BYTES_MAX: usize = 1024 * 1024;

/// Largest number of digests in a step. The next step waits until the replica was sent all records that these
/// digests cover.
pub(super) const OPEN_MAX: usize = 64;

/// The part of the time that steps may use: one in this many.
const SHARE: u32 = 100;

/// Longest time that counts as the work of a step, for each [`BYTES_MAX`] begun.
const WORK_MAX: Duration = Duration::from_millis(5);

/// Interval for checking the settings while digests are turned off.
const OFF: Duration = Duration::from_secs(1);

/// The digests that the primary sends to one replica.
pub(super) struct DigestSender {
    slot: Slot,
    /// The place in the slot's order of keys at which the next portion begins.
    from: u64,
    /// Time of the next step.
    due: Instant,
    /// Ranges and cuts of the last digests.
    open: Vec<(usize, u64)>,
}

impl DigestSender {
    /// Begins at a random slot. Otherwise links that break early would never reach the last slots.
    pub(super) fn new() -> DigestSender {
        DigestSender { slot: Slot::around(random_u64()), from: 0, due: Instant::now(), open: Vec::new() }
    }

    /// Time for which there is nothing to do.
    pub(super) fn idle(&self) -> Duration {
        // The step waits for records to be written, and that wakes the feed.
        if self.open.is_empty() { self.due.saturating_duration_since(Instant::now()) } else { Duration::MAX }
    }

    /// Adds the next digests, if it is time. `told` is the offset in each range up to which records were sent
    /// to the replica.
    pub(super) fn step(&mut self, node: &Node, store: &Store, told: &Offsets, output: &mut Vec<u8>) {
        self.open.retain(|(range, cut)| told[*range] < *cut);
        let began = Instant::now();
        if !self.open.is_empty() || began < self.due {
            return;
        }
        let period = Duration::from_secs(node.config().repl_digest_period_s);
        if period.is_zero() {
            self.due = began + OFF;
            return;
        }
        let (mut keys, mut bytes, mut slots) = (0, 0, 0_u32);
        for _ in 0..OPEN_MAX {
            let slot = self.slot;
            let partition = node.keyspace.lock(slot.partition());
            let globals = node.keyspace.globals.lock_with(slot);
            let mut portion = Portion::of(&partition, slot, self.from);
            portion.digest = with_globals(node, slot, portion.digest);
            let cut = store.cut(slot);
            drop((globals, partition));
            keys += portion.keys;
            bytes += portion.bytes;
            if !portion.is_nothing() {
                portion.frame(slot, cut).encode(output);
                self.open.push((slot.range(), cut));
            }
            self.from = portion.next.unwrap_or(0);
            if portion.next.is_none() {
                self.slot = Slot::around(slot.index() as u64 + 1);
                slots += 1;
            }
            if keys >= KEYS_MAX || bytes >= BYTES_MAX {
                break;
            }
        }
        node.replication.digests.sent.fetch_add(self.open.len() as u64, Ordering::Relaxed);
        // If nothing is being written, the replica has all records already.
        self.open.retain(|(range, cut)| told[*range] < *cut);
        let pace = period * slots / SLOTS as u32;
        self.due = began + pace.max(rest(began.elapsed(), bytes));
    }
}

/// Time from a step to the next one that keeps [`SHARE`]. The clock also runs while the thread waits for a
/// processor or a lock. That is no work, and a stall of a second must not stop the digests for a hundred.
fn rest(took: Duration, bytes: usize) -> Duration {
    took.min(WORK_MAX * (1 + bytes / BYTES_MAX) as u32) * SHARE
}

/// The digest of a slot, or of some of its keys.
pub(super) struct Portion {
    /// Number of keys in the slot.
    pub(super) held: usize,
    /// The keys that the digest covers, each with its length before it; empty if it covers all.
    named: Vec<u8>,
    pub(super) digest: u64,
    /// Number of keys that the digest covers.
    pub(super) keys: usize,
    pub(super) bytes: usize,
    /// The place in the order of keys at which the next portion begins.
    pub(super) next: Option<u64>,
}

impl Portion {
    pub(super) fn of(partition: &Partition, slot: Slot, from: u64) -> Portion {
        let table = partition.table(slot);
        let mut portion =
            Portion { held: table.len(), named: Vec::new(), digest: 0, keys: 0, bytes: 0, next: None };
        if from == 0 && table.len() <= KEYS_MAX {
            portion.bytes = table.iter().map(Entry::memory).sum();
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
            // Keys at the same place are in the same portion, because the next one begins at a place.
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

    /// True if the digest covers no key, although the slot has some.
    fn is_nothing(&self) -> bool {
        self.keys == 0 && self.held > 0
    }

    fn frame(&self, slot: Slot, cut: u64) -> Frame<'_> {
        Frame::Digest { slot, cut, held: self.held as u64, digest: self.digest, keys: &self.named }
    }
}

pub(super) fn sum<'e>(entries: impl Iterator<Item = &'e Entry>) -> u64 {
    entries.map(digest).fold(0, u64::wrapping_add)
}

/// Adds the digest of the globals that are stored with a slot. Each portion of the slot covers them.
fn with_globals(node: &Node, slot: Slot, digest: u64) -> u64 {
    digest.wrapping_add(node.keyspace.globals.digest(slot).unwrap_or(0))
}

/// A digest that the primary sent.
#[derive(Debug)]
pub(super) struct PrimaryDigest {
    pub(super) slot: Slot,
    /// The digest covers the effects of the range's log before this offset.
    pub(super) cut: u64,
    /// Number of keys in the slot.
    pub(super) held: u64,
    pub(super) digest: u64,
    /// The keys that the digest covers, each with its length before it; empty if it covers all.
    pub(super) keys: Vec<u8>,
}

impl PrimaryDigest {
    /// Computes the same digest of the data here. The caller must not hold the lock of the partition.
    fn compare(&self, partition: &Partition) -> SlotDigest {
        let table = partition.table(self.slot);
        let digest = if self.keys.is_empty() {
            sum(table.iter())
        } else {
            let named = entries::each(&self.keys).flatten();
            sum(named.filter_map(|key| partition.at(self.slot, partition.find(self.slot, key)?)))
        };
        SlotDigest { held: table.len() as u64, digest }
    }
}

/// Digests that cannot be compared yet, because this node's log has not reached their cuts.
#[derive(Debug, Default)]
pub(super) struct PendingDigests {
    digests: VecDeque<PrimaryDigest>,
    /// A range that must be received.
    pub(super) differs: Option<usize>,
}

impl PendingDigests {
    /// Adds a digest. Returns false if the primary has sent too many.
    pub(super) fn add(&mut self, digest: PrimaryDigest) -> bool {
        self.digests.push_back(digest);
        self.digests.len() <= OPEN_MAX
    }

    /// True if no digest is waiting.
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.digests.is_empty()
    }

    /// Compares the digests that are due before this effect of a slot is applied.
    pub(super) fn before_effect(
        &mut self,
        node: &Node,
        locks: &mut dyn Partitions,
        slot: Slot,
        position: u64,
    ) {
        self.compare(node, locks, |expected| expected.slot == slot && expected.cut <= position);
    }

    /// Compares the digests that are due when a range is applied up to this offset.
    pub(super) fn reached(&mut self, node: &Node, range: usize, end: u64) {
        let mut locks = PartitionLocks::walking(&node.keyspace);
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
            here.digest = with_globals(node, expected.slot, here.digest);
            digests.checked.fetch_add(1, Ordering::Relaxed);
            if (here.held, here.digest) != (expected.held, expected.digest) {
                let (slot, range) = (expected.slot, expected.slot.range());
                let repairs = digests.differs(range, Instant::now());
                let theirs = format_args!("{} keys, {:016x}", expected.held, expected.digest);
                let ours = format_args!("{} keys, {:016x}", here.held, here.digest);
                if repairs {
                    tracing::warn!(%slot, range, cut = expected.cut, %theirs, %ours, "a slot differs from the primary's: its range is received anew");
                    differs = Some(range);
                } else {
                    tracing::debug!(%slot, range, cut = expected.cut, %theirs, %ours, "a slot differs from the primary's");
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
        let (slot, key) = (Slot::of_key(SLOT), format!("{{s}}{number}"));
        let mut partition = keyspace.lock(slot.partition());
        if let Some(position) = partition.find(slot, key.as_bytes()) {
            partition.remove(slot, position);
        }
        partition.insert(slot, Entry::string(key.as_bytes(), value, NEVER, 0));
    }

    fn remove(keyspace: &Keyspace, number: u64) {
        let (slot, key) = (Slot::of_key(SLOT), format!("{{s}}{number}"));
        let mut partition = keyspace.lock(slot.partition());
        let position = partition.find(slot, key.as_bytes()).unwrap();
        partition.remove(slot, position);
    }

    /// Compares all portions, and calls `between` after each. Returns the number of portions that differ, and
    /// the number of keys that they cover.
    fn ask(here: &Keyspace, there: &Keyspace, mut between: impl FnMut()) -> (usize, usize) {
        let slot = Slot::of_key(SLOT);
        let (mut from, mut differ, mut keys) = (0, 0, 0);
        loop {
            let portion = Portion::of(&here.lock(slot.partition()), slot, from);
            keys += portion.keys;
            let Frame::Digest { slot, cut, held, digest, keys: named } = portion.frame(slot, 0) else {
                unreachable!()
            };
            if !portion.is_nothing() {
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
        fn what_is_equal_never_differs_and_one_key_always_does(seed: u64, count in 1_u64..5_000, long in 1_usize..400) {
            let (here, there) = (Keyspace::new(seed, 0), Keyspace::new(seed ^ 1, 0));
            let mut rng = Rng::from_seed(seed);
            let mut value = |number: u64| vec![number as u8; rng.below(long as u64) as usize + 1];
            for number in 0..count {
                let value = value(number);
                put(&here, number, &value);
                put(&there, number, &value);
            }
            prop_assert_eq!(ask(&here, &there, || {}), (0, count as usize));
            let chosen = seed % count;
            put(&there, chosen, b"");
            prop_assert_eq!(ask(&here, &there, || {}).0, 1, "another value");
            remove(&there, chosen);
            prop_assert!(ask(&here, &there, || {}).0 > 0, "a key is missing");
            put(&there, count, b"");
            prop_assert!(ask(&here, &there, || {}).0 > 0, "a key has another name");
            put(&there, chosen, b"");
            put(&here, chosen, b"");
            prop_assert!(ask(&here, &there, || {}).0 > 0, "a key too many");
        }

        #[test]
        fn keys_that_stay_are_asked_about_while_others_come_and_go(seed: u64, count in 2_000_u64..5_000) {
            let (here, there) = (Keyspace::new(seed, 0), Keyspace::new(seed ^ 1, 0));
            for number in 0..count {
                put(&here, number, b"value");
                put(&there, number, b"value");
            }
            put(&there, seed % count, b"other");
            let mut next = count;
            let (differ, _) = ask(&here, &there, || {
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
    fn the_rest_after_a_step_grows_with_its_work_and_not_with_a_stall() {
        let ms = Duration::from_millis;
        assert_eq!(rest(ms(1), 0), ms(100));
        assert_eq!(rest(ms(200), 100 * BYTES_MAX), ms(20_000));
        assert_eq!(rest(ms(60_000), 1_000), ms(500));
    }

    #[test]
    fn no_portion_is_longer_than_it_may_by_more_than_a_value() {
        let keyspace = Keyspace::new(1, 0);
        let slot = Slot::of_key(SLOT);
        (0..40).for_each(|number| put(&keyspace, number, &vec![7; BYTES_MAX / 3]));
        let (mut from, mut portions) = (0, 0);
        loop {
            let portion = Portion::of(&keyspace.lock(slot.partition()), slot, from);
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
