//! Changes of the values that belong to no slot.

use crate::command::CommandError;
use crate::command::pending_effects::PendingEffects;
use crate::keyspace::globals::{GLOBAL_BYTES_MAX, Global};
use crate::node::Node;

/// Replaces a global by what `change` makes of it, and logs that. An equal value is not logged. The caller
/// may hold partitions, but `change` must not lock any.
///
/// # Errors
///
/// The error of `change`. Also if the node is a replica, the new value is too large, or the log refuses it.
/// The value stays then.
pub fn change_global(
    node: &Node,
    effects: &mut PendingEffects,
    global: Global,
    change: impl FnOnce(&[u8]) -> Result<Vec<u8>, CommandError>,
) -> Result<(), CommandError> {
    let globals = &node.keyspace.globals;
    let _changing = globals.lock();
    // This is checked under the lock. Once the node is a replica, only its primary changes globals here.
    node.replication.check_write()?;
    node.log.check_slot(Global::slot())?;
    let old = globals.get(global);
    let new = change(&old)?;
    if *new == *old {
        return Ok(());
    }
    if new.len() > GLOBAL_BYTES_MAX {
        return Err(CommandError::owned(format!(
            "ERR users and functions may each take at most {GLOBAL_BYTES_MAX} bytes"
        )));
    }
    effects.appended(node.log.append(Global::slot(), &global.effect(&new))?);
    globals.set(global, &new);
    Ok(())
}
