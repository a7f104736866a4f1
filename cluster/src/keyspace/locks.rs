//! Locks held by a command or transaction.

use parking_lot::{RwLockReadGuard, RwLockWriteGuard};
use shared::limits::PARTITIONS;

use super::{Keyspace, Partition, PartitionGuard};

/// Provides indexed access to the partitions that a command handler can use.
pub trait Partitions {
    /// Returns the partition with this index. Its lock must be held.
    fn partition(&mut self, index: usize) -> &mut Partition;
}

/// A set of locked partitions. Partitions are locked in ascending order, except by scripts, whose keys are
/// only known at run time. To prevent deadlock, no other operation can hold multiple locks at the same time
/// as a script.
pub enum PartitionLocks<'k> {
    /// A single partition, which is all that a command needs in cluster mode.
    One(PartitionGuard<'k>),
    /// Several partitions, locked in ascending order. This is only used for multi-slot commands in standalone
    /// mode.
    Several(Vec<(usize, PartitionGuard<'k>)>, RwLockReadGuard<'k, ()>),
    /// All partitions.
    All(Vec<PartitionGuard<'k>>, RwLockReadGuard<'k, ()>),
    /// The partitions used so far, in ascending order. Each is locked on first use.
    Growing(&'k Keyspace, Vec<(usize, PartitionGuard<'k>)>, Option<RwLockWriteGuard<'k, ()>>),
    /// One partition at a time, locked only while in use.
    Walking(&'k Keyspace, Option<(usize, PartitionGuard<'k>)>),
}

impl<'k> PartitionLocks<'k> {
    /// Locks these partitions. The indices must be ascending.
    pub fn for_partitions(keyspace: &'k Keyspace, indices: &[usize]) -> PartitionLocks<'k> {
        match *indices {
            [one] => PartitionLocks::One(keyspace.lock(one)),
            _ => {
                let order = keyspace.order.read();
                PartitionLocks::Several(
                    indices.iter().map(|&index| (index, keyspace.lock(index))).collect(),
                    order,
                )
            }
        }
    }

    /// Locks all partitions.
    pub fn all(keyspace: &'k Keyspace) -> PartitionLocks<'k> {
        let order = keyspace.order.read();
        PartitionLocks::All((0..PARTITIONS).map(|index| keyspace.lock(index)).collect(), order)
    }

    /// Locks the given partitions immediately. Any other partition is locked when it is first used.
    pub fn on_demand(keyspace: &'k Keyspace, indices: &[usize]) -> PartitionLocks<'k> {
        let mut locks = PartitionLocks::Growing(keyspace, Vec::new(), None);
        for &index in indices {
            locks.partition(index);
        }
        locks
    }

    /// Locks partitions one at a time. No partition is locked initially.
    pub fn one_at_a_time(keyspace: &'k Keyspace) -> PartitionLocks<'k> {
        PartitionLocks::Walking(keyspace, None)
    }
}

impl Partitions for PartitionLocks<'_> {
    #[inline]
    fn partition(&mut self, index: usize) -> &mut Partition {
        match self {
            PartitionLocks::One(locked) => locked,
            PartitionLocks::Several(locked, _) => {
                let position = locked.binary_search_by_key(&index, |(known, _)| *known).unwrap_or_default();
                &mut locked[position].1
            }
            PartitionLocks::All(locked, _) => &mut locked[index],
            PartitionLocks::Growing(keyspace, locked, order) => get_or_lock(keyspace, locked, order, index),
            PartitionLocks::Walking(keyspace, current) => {
                if current.as_ref().is_none_or(|(known, _)| *known != index) {
                    // Release the old lock before taking the next, so that only one is ever held.
                    *current = None;
                }
                &mut current.get_or_insert_with(|| (index, keyspace.lock(index))).1
            }
        }
    }
}

/// Returns a partition, locking it if necessary.
#[inline(never)]
fn get_or_lock<'l, 'k>(
    keyspace: &'k Keyspace,
    locked: &'l mut Vec<(usize, PartitionGuard<'k>)>,
    order: &mut Option<RwLockWriteGuard<'k, ()>>,
    index: usize,
) -> &'l mut Partition {
    let position = locked.binary_search_by_key(&index, |(known, _)| *known).unwrap_or_else(|position| {
        order.get_or_insert_with(|| keyspace.order.write());
        locked.insert(position, (index, keyspace.lock(index)));
        position
    });
    &mut locked[position].1
}
