//! Restarts, and the data that survives on a node's disk.

use crate::config::{Config, ProtocolFault, RestartPolicy};
use crate::ids::{COPIES_MAX, CopyId};
use crate::lease::drop_lease;
use crate::log::{Epoch, Log};
use crate::state::{EventCounts, ModelState};

pub(crate) fn can_crash(config: &Config, spent: &EventCounts) -> bool {
    spent.crashes < config.crashes
}

/// Crashes and restarts a node. The node loses all unsynced data and is no longer a primary or candidate. A
/// restarted primary must not continue its old replication history, because it may have streamed entries that
/// it has since lost.
pub(crate) fn crash(config: &Config, state: &mut ModelState, copy: CopyId) {
    state.spent.crashes += 1;
    let node = state.node_mut(copy);
    node.log = node.log.prefix(usize::from(node.synced));
    restart(config, state, copy, ProtocolFault::RestartedPrimaryGoesOn);
}

pub(crate) fn can_lose_data(config: &Config, state: &ModelState, copy: CopyId) -> bool {
    state.spent.empties < config.empties && state.node(copy).generation == 0
}

/// Crashes a node and restarts it with an empty data directory. Its `nodes.conf` survives; without it, the
/// node would get a new name and belong to no shard.
pub(crate) fn lose_data(config: &Config, state: &mut ModelState, copy: CopyId) {
    state.spent.empties += 1;
    let node = state.node_mut(copy);
    node.log = Log::default();
    node.generation += 1;
    let goes_on = match config.fault {
        Some(ProtocolFault::EmptyPrimaryWipesReplica) => ProtocolFault::EmptyPrimaryWipesReplica,
        _ => ProtocolFault::EmptyPrimaryServes,
    };
    restart(config, state, copy, goes_on);
}

/// Restarts a node, clearing its in-memory state. A primary resumes with its current log if
/// [`Config::restart`] allows it, or if the fault given in `goes_on` is injected.
fn restart(config: &Config, state: &mut ModelState, copy: CopyId, goes_on: ProtocolFault) {
    let node = state.node_mut(copy);
    let (was_primary, epoch) = (node.is_primary, node.config_epoch);
    node.step_down();
    node.frozen = false;
    if !was_primary {
        return;
    }
    drop_lease(state, epoch);
    let may_go_on = state.node(copy).generation == 0 || config.has_fault(goes_on);
    match config.restart {
        RestartPolicy::ElectedAgain if config.has_fault(goes_on) => resume_as_primary(state, copy, epoch),
        RestartPolicy::NewHistory
            if may_go_on && epoch == config.voted_epoch(epoch) && epoch < config.epochs =>
        {
            resume_as_primary(state, copy, epoch + 1);
        }
        RestartPolicy::ElectedAgain | RestartPolicy::NewHistory => {}
    }
}

/// Resumes a restarted primary with its log. `epoch` is either the old epoch (if a fault is injected) or the
/// epoch of the new history. All connections are new, so no replica has acknowledged anything yet.
fn resume_as_primary(state: &mut ModelState, copy: CopyId, epoch: Epoch) {
    let node = state.node_mut(copy);
    node.is_primary = true;
    node.config_epoch = epoch;
    node.current_epoch = node.current_epoch.max(epoch);
    node.floor = node.synced;
    let log = node.log;
    let sent = state.epoch_messages_mut(epoch);
    sent.primary = Some(copy);
    sent.elected |= copy.bit();
    sent.stream = log;
    sent.inherited = log.len() as u8;
    sent.acks = [[0; 2]; COPIES_MAX];
}
