//! A partition's SIEVE queue (Zhang et al., "SIEVE is Simpler than LRU", NSDI 2024).
//!
//! Keys are kept in insertion order, and a cursor (the paper's "hand") moves from oldest to newest. It evicts
//! keys not accessed since its last pass and leaves the rest in place. Keys used only once are thus evicted
//! quickly, and a scan does not displace frequently used keys.
//!
//! Entries have no list pointers, so other eviction policies incur no overhead. Instead, each queue item is a
//! [`Ticket`] that identifies a key by hash. A removed key's item stays in the queue until an eviction pass
//! or a sweep discards it.

use std::collections::{BTreeSet, VecDeque};

use shared::slot::Slot;

/// The access clock value of a key that has not been accessed since it was inserted or since the last
/// eviction pass. Any access overwrites this value.
pub const UNVISITED: u32 = 0;

/// Size of a queue item in bytes.
pub const TICKET_BYTES: usize = size_of::<Ticket>();

/// Number of stale items the queue can accumulate before it is swept.
const SLACK: usize = 64;

/// A key's item in the queue.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Ticket {
    /// The key's hash, stored as a byte array to avoid padding.
    hash: [u8; 8],
    pub(super) slot: Slot,
}

impl Ticket {
    pub(super) fn new(slot: Slot, hash: u64) -> Ticket {
        Ticket { hash: hash.to_ne_bytes(), slot }
    }

    pub(super) fn hash(self) -> u64 {
        u64::from_ne_bytes(self.hash)
    }
}

/// The SIEVE queue, split in two at the eviction cursor. Both parts are ordered oldest first.
#[derive(Default)]
pub(super) struct Sieve {
    pub(super) behind: VecDeque<Ticket>,
    pub(super) ahead: VecDeque<Ticket>,
}

impl Sieve {
    pub(super) fn len(&self) -> usize {
        self.behind.len() + self.ahead.len()
    }

    /// Moves the eviction cursor back to the oldest item.
    pub(super) fn rewind(&mut self) {
        self.behind.append(&mut self.ahead);
        self.ahead = std::mem::take(&mut self.behind);
    }

    /// Drops stale items to limit the queue length to about twice `keys`. A key that was removed and set
    /// again has several items, of which only the oldest is kept.
    pub(super) fn sweep(&mut self, keys: usize, has_key: impl Fn(Ticket) -> bool) {
        if self.len() <= 2 * keys + SLACK {
            return;
        }
        let mut seen = BTreeSet::new();
        for part in [&mut self.behind, &mut self.ahead] {
            part.retain(|ticket| has_key(*ticket) && seen.insert(*ticket));
            part.shrink_to_fit();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keyspace::entry::{KeyEntry, NEVER};
    use crate::keyspace::{KeyHasher, Partition};

    /// Returns a key's slot and name. All keys share one slot.
    fn name(key: u8) -> (Slot, [u8; 4]) {
        (Slot::for_key(b"t"), [b'{', b't', b'}', key])
    }

    fn set(partition: &mut Partition, key: u8) {
        let (slot, key) = name(key);
        partition.insert(slot, KeyEntry::string(&key, b"", NEVER, UNVISITED));
    }

    fn remove(partition: &mut Partition, key: u8) {
        let (slot, key) = name(key);
        partition.remove(slot, partition.find(slot, &key).unwrap());
    }

    /// Runs an eviction pass to the end of the queue and returns the evicted keys.
    fn run_eviction_pass(partition: &mut Partition) -> Vec<u8> {
        let mut evicted = Vec::new();
        while partition.sieve_len().1 > 0 {
            if let Some(key) = partition.advance_sieve_cursor() {
                remove(partition, key[3]);
                evicted.push(key[3]);
            }
        }
        evicted
    }

    #[test]
    fn accessed_key_survives_one_eviction_pass() {
        let mut partition = Partition::new(KeyHasher::new(1), 0, Default::default());
        set(&mut partition, b'a');
        assert!(partition.set_sieve_enabled(true));
        b"bcd".iter().for_each(|key| set(&mut partition, *key));
        let (slot, used) = name(b'b');
        partition.at_mut(slot, partition.find(slot, &used).unwrap()).unwrap().set_clock(7);
        remove(&mut partition, b'c');
        assert_eq!(run_eviction_pass(&mut partition), b"ad");
        set(&mut partition, b'e');
        partition.reset_sieve_cursor();
        assert_eq!(run_eviction_pass(&mut partition), b"be");
    }

    #[test]
    fn key_churn_does_not_grow_queue() {
        let mut partition = Partition::new(KeyHasher::new(1), 0, Default::default());
        partition.set_sieve_enabled(true);
        set(&mut partition, b'a');
        for _ in 0..1_000 {
            set(&mut partition, b'b');
            remove(&mut partition, b'b');
        }
        assert!(partition.sieve_len().0 <= 4 + SLACK);
        assert_eq!(run_eviction_pass(&mut partition), b"a");
    }
}
