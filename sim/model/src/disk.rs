//! Restarts, and the data that survives on a node's disk.

use crate::config::{Config, ProtocolFault, RestartPolicy};
use crate::ids::{COPIES_MAX, CopyId};
use crate::lease::drop_lease;
use crate::log::{Epoch, Log};
use crate::primary::committed_isr;
use crate::state::{CopyState, EventCounts, ModelState};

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

/// Returns true if a primary can be restored from a copy that predates its election.
///
/// The restore must be the only failure. Another node is therefore in sync, the previous primary has stepped
/// down, and only one more election can be won, so that the successor does not fail before the node has
/// caught up. A voter must have heard from the primary, which a real primary needs for its lease.
pub(crate) fn can_restore(config: &Config, state: &ModelState, copy: CopyId) -> bool {
    let node = state.node(copy);
    state.spent.restores < config.restores
        && node.is_primary
        && node.config_epoch > 1
        && config.node_ids().all(|other| state.node(other).config_epoch == node.config_epoch)
        && node.config_epoch + 1 == config.epochs
        && committed_isr(config, state, node.config_epoch).logs().any(|(other, _)| other != copy)
        && state.voters.iter().any(|voter| voter.config_epoch >= node.config_epoch)
}

/// Restarts a primary with its initial log and config epoch. The directory keeps its id, so the node is still
/// listed in the in-sync sets.
///
/// The node keeps its `currentEpoch`, or it could count the votes for its last election again. In reality,
/// those were sent to the previous process, and a voter that has heard from the winner does not repeat them.
pub(crate) fn restore(state: &mut ModelState, copy: CopyId) {
    state.spent.restores += 1;
    let CopyState { generation, current_epoch, config_epoch, .. } = *state.node(copy);
    drop_lease(state, config_epoch);
    *state.node_mut(copy) = CopyState { config_epoch: 1, current_epoch, generation, ..CopyState::default() };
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
