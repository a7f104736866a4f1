//! The locks of one command or transaction.

use parking_lot::{RwLockReadGuard, RwLockWriteGuard};
use shared::limits::PARTITIONS;

use super::{Keyspace, Locked, Partition};

/// Partitions that a handler may use, by index.
pub trait Partitions {
    /// Returns the partition with this index. Its lock must be held.
    fn partition(&mut self, index: usize) -> &mut Partition;
}

/// Locked partitions. Several are locked in ascending order, except by a script, which names its keys while
/// it runs. To rule out a deadlock, nobody else holds several then.
pub enum PartitionLocks<'k> {
    /// One partition. No command in a cluster needs more.
    One(Locked<'k>),
    /// Several partitions, ascending. Only a node without cluster mode needs them, for commands on several
    /// slots.
    Several(Vec<(usize, Locked<'k>)>, RwLockReadGuard<'k, ()>),
    /// All partitions.
    All(Vec<Locked<'k>>, RwLockReadGuard<'k, ()>),
    /// The partitions that were used so far, ascending. Each is locked at its first use.
    Growing(&'k Keyspace, Vec<(usize, Locked<'k>)>, Option<RwLockWriteGuard<'k, ()>>),
    /// One partition after another. Each is locked only while it is in use.
    Walking(&'k Keyspace, Option<(usize, Locked<'k>)>),
}

impl<'k> PartitionLocks<'k> {
    /// Locks these partitions. The indices must be ascending.
    pub fn several(keyspace: &'k Keyspace, indices: &[usize]) -> PartitionLocks<'k> {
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

    /// Locks these partitions now, and others when they are used.
    pub fn growing(keyspace: &'k Keyspace, indices: &[usize]) -> PartitionLocks<'k> {
        let mut locks = PartitionLocks::Growing(keyspace, Vec::new(), None);
        for &index in indices {
            locks.partition(index);
        }
        locks
    }

    /// Creates a walk that holds no lock yet.
    pub fn walking(keyspace: &'k Keyspace) -> PartitionLocks<'k> {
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
            PartitionLocks::Growing(keyspace, locked, order) => grow(keyspace, locked, order, index),
            PartitionLocks::Walking(keyspace, current) => {
                if current.as_ref().is_none_or(|(known, _)| *known != index) {
                    // The old lock is released before the next one is taken, so a walk holds one at a time.
                    *current = None;
                }
                &mut current.get_or_insert_with(|| (index, keyspace.lock(index))).1
            }
        }
    }
}

/// Returns a partition, and locks it if that was not done yet.
#[inline(never)]
fn grow<'l, 'k>(
    keyspace: &'k Keyspace,
    locked: &'l mut Vec<(usize, Locked<'k>)>,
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
