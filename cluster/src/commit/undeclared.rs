//! Validation of keys that a script specifies at run time. These keys are not known when the transaction
//! begins.

use shared::slot::Slot;

use super::Transaction;
use super::migration::{self, Decision};
use super::route::Route;
use crate::command::{Args, CommandError, CommandSpec};
use crate::keyspace::{PartitionLocks, Partitions};

impl Transaction<'_> {
    /// Returns the slot the transaction is confined to, if any.
    pub fn single_slot(&self) -> Option<Slot> {
        self.slot
    }

    /// Returns true if any partition is locked.
    pub fn holds_locks(&self) -> bool {
        !matches!(&self.locks, PartitionLocks::Growing(_, locked, _) if locked.is_empty())
    }

    /// Acquires the lock for a route that the transaction is allowed to use. If the node's role is read after
    /// this call, it remains valid until the writes are logged.
    pub fn lock_route(&mut self, route: &Route) {
        self.locks.partition(match route {
            Route::Slot(slot) => slot.partition(),
            Route::Several(partitions) | Route::Growing(partitions) => {
                partitions.first().copied().unwrap_or(0)
            }
            Route::All | Route::OneByOne => 0,
            Route::NoKeys => return,
        });
        self.clock.keeps_expired |= self.node.replication.is_replica();
    }

    /// Checks that a command's keys are on this node. Their slot must already be locked.
    ///
    /// # Errors
    ///
    /// Returns the same redirection or error that a client would receive.
    pub fn check_keys_local(
        &mut self,
        slot: Slot,
        command: (&CommandSpec, &Args<'_>),
    ) -> Result<(), CommandError> {
        if self.served == Some(slot) || self.node.view.serves_slot(slot) {
            self.served = Some(slot);
            return Ok(());
        }
        self.moving = Some(slot);
        match migration::check_can_run(self.node, self.effects, &mut self.locks, command, slot, self.clock)? {
            Decision::Run => Ok(()),
            Decision::WaitForKey(_) => Err(CommandError::InTransfer(slot)),
        }
    }

    /// Re-enables removal of expired keys in a transaction that started with `keeps_expired` set. Must only
    /// be called on a primary.
    pub fn enable_expiration(&mut self) {
        self.clock.keeps_expired = false;
    }

    /// Releases locks acquired on demand, provided that nothing has been written yet. The caller must prevent
    /// concurrent writes.
    pub fn release(&mut self) {
        if let PartitionLocks::Growing(_, locked, order) = &mut self.locks
            && self.effects.payload.is_empty()
        {
            locked.clear();
            *order = None;
            self.served = None;
        }
    }
}
