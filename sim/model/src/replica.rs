//! The behavior of a replica, which follows a primary, truncates its own log, and acknowledges writes.

use crate::config::{Config, ProtocolFault, RelaxedRule};
use crate::ids::CopyId;
use crate::log::{Epoch, Log};
use crate::primary::committed_isr;
use crate::state::ModelState;

/// Returns true if a node accepts an epoch's primary. The epoch must not be lower than the node's config
/// epoch or, if the node is a candidate, its election epoch.
fn accepts_primary(config: &Config, state: &ModelState, copy: CopyId, epoch: Epoch) -> bool {
    let node = state.node(copy);
    let is_candidate_above = node.is_candidate && epoch < node.current_epoch;
    epoch >= node.config_epoch && (!is_candidate_above || config.is_relaxed(RelaxedRule::AcksAsCandidate))
}

/// Returns true if messages of this epoch can reach the node.
fn is_reachable(state: &ModelState, copy: CopyId, epoch: Epoch) -> bool {
    !state.node(copy).frozen && state.epoch_messages(epoch).primary.is_some_and(|primary| primary != copy)
}

/// Returns true if a node can discover a primary with a higher epoch through gossip. This does not change the
/// node's log.
pub(crate) fn can_discover_primary(config: &Config, state: &ModelState, copy: CopyId, epoch: Epoch) -> bool {
    is_reachable(state, copy, epoch)
        && epoch > state.node(copy).config_epoch
        && accepts_primary(config, state, copy, epoch)
}

pub(crate) fn discover_primary(state: &mut ModelState, copy: CopyId, epoch: Epoch) {
    let node = state.node_mut(copy);
    node.step_down();
    node.config_epoch = epoch;
    node.current_epoch = node.current_epoch.max(epoch);
}

/// The offsets up to which a node can currently receive an epoch's stream.
pub(crate) fn receivable_offsets(
    config: &Config,
    state: &ModelState,
    copy: CopyId,
    epoch: Epoch,
) -> Vec<usize> {
    if !is_reachable(state, copy, epoch)
        || !(accepts_primary(config, state, copy, epoch) || config.has_fault(ProtocolFault::AckToOldEpoch))
    {
        return Vec::new();
    }
    let sent = state.epoch_messages(epoch);
    (usize::from(sent.inherited)..=sent.stream.len()).collect()
}

/// Receives an epoch's replication stream up to an offset, syncs the new entries to disk, and acknowledges
/// them.
///
/// The node truncates its log to the common prefix. Only entries from lower epochs can be truncated, because
/// only a primary with a higher epoch is allowed to discard an entry.
pub(crate) fn receive(config: &Config, state: &mut ModelState, copy: CopyId, epoch: Epoch, offset: usize) {
    if !accepts_primary(config, state, copy, epoch) {
        // `ProtocolFault::AckToOldEpoch`: the node acknowledges only its offset, like `REPLCONF ACK`.
        acknowledge(state, copy, epoch, state.node(copy).log.len());
        return;
    }
    let sent = state.epoch_messages(epoch);
    let streamed = sent.stream.prefix(offset);
    let own = state.node(copy).log;
    let shared = own.common_prefix_len(&streamed);
    let rest = &own.entries()[shared..];
    let wiped = config.has_fault(ProtocolFault::EmptyPrimaryWipesReplica)
        && sent.primary.is_some_and(|primary| state.node(primary).generation > 0);
    let may_cut = if config.is_relaxed(RelaxedRule::UnrestrictedTruncation) {
        epoch
    } else {
        config.voted_epoch(epoch)
    };
    let log = if rest.iter().all(|entry| entry.epoch < may_cut) || wiped {
        streamed
    } else if shared == streamed.len() && rest.iter().all(|entry| entry.epoch == epoch) {
        // This packet is stale, because the replica's log is already further ahead.
        own
    } else {
        // The epoch has two histories, and this replica has entries that are missing from the incoming one.
        // The replica rejects the stream without dropping or acknowledging anything.
        return;
    };
    record_truncation(config, state, copy, &own, &log);
    let node = state.node_mut(copy);
    node.log = log;
    let still_candidate = node.is_candidate && epoch < node.current_epoch;
    node.step_down();
    node.is_candidate = still_candidate;
    node.config_epoch = epoch;
    node.current_epoch = node.current_epoch.max(epoch);
    acknowledge(state, copy, epoch, log.len());
}

fn acknowledge(state: &mut ModelState, copy: CopyId, epoch: Epoch, offset: usize) {
    let generation = usize::from(state.node(copy).generation);
    let ack = &mut state.epoch_messages_mut(epoch).acks[copy.index()][generation];
    *ack = (*ack).max(offset as u8);
}

/// Records a violation if a node in the newest in-sync set lost a saved entry from its log.
fn record_truncation(config: &Config, state: &mut ModelState, copy: CopyId, old: &Log, new: &Log) {
    if !committed_isr(config, state, state.newest_epoch()).contains(copy, state.node(copy).generation) {
        return;
    }
    let saved = state.saved.entries().iter().enumerate();
    let lost = saved
        .filter(|&(at, entry)| old.entries().get(at) == Some(entry))
        .any(|(at, entry)| new.entries().get(at) != Some(entry));
    state.broken.saved_cut |= lost;
}
