//! Updates to globals, which are values not associated with any slot.

use crate::command::CommandError;
use crate::command::pending_effects::PendingEffects;
use crate::keyspace::globals::{GLOBAL_BYTES_MAX, Global};
use crate::node::Node;

/// Replaces a global with the result of `change`, and logs the new value if it differs. The caller may hold
/// partition locks, but `change` must not acquire any.
///
/// # Errors
///
/// Fails if `change` returns an error, the node is a replica, or the new value is too large or cannot be
/// logged. The value is left unchanged.
pub fn update_global(
    node: &Node,
    effects: &mut PendingEffects,
    global: Global,
    change: impl FnOnce(&[u8]) -> Result<Vec<u8>, CommandError>,
) -> Result<(), CommandError> {
    let globals = &node.keyspace.globals;
    let _changing = globals.lock();
    // Checked under the lock: once the node is a replica, only its primary can change globals.
    node.replication.check_write()?;
    node.log.check_slot(Global::slot())?;
    let old = globals.get(global);
    let new = change(&old)?;
    if *new == *old {
        return Ok(());
    }
    if new.len() > GLOBAL_BYTES_MAX {
        return Err(CommandError::owned(format!(
            "ERR users and functions are each limited to {GLOBAL_BYTES_MAX} bytes"
        )));
    }
    effects.record_append(node.log.append(Global::slot(), &global.effect(&new))?);
    globals.set(global, &new);
    Ok(())
}
