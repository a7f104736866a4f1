//! Keys that a script names while it runs. Nothing was checked for them when its transaction began.

use shared::slot::Slot;

use super::Transaction;
use super::moving::{self, Decision};
use super::route::Route;
use crate::command::{Args, CommandError, CommandSpec};
use crate::keyspace::{PartitionLocks, Partitions};

impl Transaction<'_> {
    /// Returns the only slot that the transaction may use, if there is one.
    pub fn only_slot(&self) -> Option<Slot> {
        self.slot
    }

    /// Returns true if any partition is locked.
    pub fn holds_locks(&self) -> bool {
        !matches!(&self.locks, PartitionLocks::Growing(_, locked, _) if locked.is_empty())
    }

    /// Takes a lock of a route that the transaction may use. The role of the node that is read afterwards
    /// holds until the effects are logged.
    pub fn enter(&mut self, route: &Route) {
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

    /// Checks that the keys of a command are on this node. Their slot must have been entered.
    ///
    /// # Errors
    ///
    /// The redirection or refusal that a client would get.
    pub fn check_here(&mut self, slot: Slot, command: (&CommandSpec, &Args<'_>)) -> Result<(), CommandError> {
        if self.served == Some(slot) || self.node.view.is_mine(slot) {
            self.served = Some(slot);
            return Ok(());
        }
        self.moving = Some(slot);
        match moving::may_run(self.node, self.effects, &mut self.locks, command, slot, self.clock)? {
            Decision::Run => Ok(()),
            Decision::WaitForKey(_) => Err(CommandError::InTransfer(slot)),
        }
    }

    /// Lets commands remove expired keys again, after a start with `keeps_expired`. Only a primary may.
    pub fn remove_expired(&mut self) {
        self.clock.keeps_expired = false;
    }

    /// Releases growing locks, if there are no effects yet. The caller must keep other writers away.
    pub fn release(&mut self) {
        if let PartitionLocks::Growing(_, locked, order) = &mut self.locks
            && self.effects.payload.is_empty()
        {
            locked.clear();
            (*order, self.served) = (None, None);
        }
    }
}
