//! The behavior of an active primary, which accepts and syncs writes, maintains the in-sync set, and confirms
//! writes as *saved*.

use crate::config::{Config, ProtocolFault};
use crate::ids::CopyId;
use crate::isr::Isr;
use crate::log::{Epoch, LogEntry};
use crate::messages::SETS_MAX;
use crate::state::{ModelState, epoch_index};
use crate::voter;

pub(crate) fn can_write(config: &Config, state: &ModelState, primary: CopyId) -> bool {
    state.node(primary).is_serving() && state.spent.writes < config.writes
}

/// Accepts a client write and streams it to the replicas before it is synced to disk.
pub(crate) fn write(state: &mut ModelState, primary: CopyId) {
    state.spent.writes += 1;
    let write = state.spent.writes;
    let node = state.node_mut(primary);
    let epoch = node.config_epoch;
    node.log.push(LogEntry { epoch, write });
    state.epoch_messages_mut(epoch).stream = state.node(primary).log;
}

pub(crate) fn can_sync(state: &ModelState, primary: CopyId) -> bool {
    let node = state.node(primary);
    node.is_serving() && usize::from(node.synced) < node.log.len()
}

pub(crate) fn sync(state: &mut ModelState, primary: CopyId) {
    let node = state.node_mut(primary);
    node.synced = node.log.len() as u8;
}

/// The in-sync sets that a primary may propose now.
///
/// Only one proposal can be pending at a time, so a majority must record it before the next is made. A
/// proposed set contains the primary and nodes that have caught up in this epoch. A node has caught up once
/// it has acknowledged every write that the primary inherited or confirmed to a client.
pub(crate) fn proposals(config: &Config, state: &ModelState, primary: CopyId) -> Vec<Isr> {
    let node = state.node(primary);
    if !node.is_serving() || state.spent.isr_changes >= config.isr_changes {
        return Vec::new();
    }
    let sent = state.epoch_messages(node.config_epoch);
    let newest = sent.latest_isr_version();
    if newest != state.recorded_version(node.config_epoch) || newest + 1 >= SETS_MAX {
        return Vec::new();
    }
    let mut sets = vec![Isr::default().with(primary, node.generation)];
    for copy in config.node_ids().filter(|&copy| copy != primary) {
        let generation = state.node(copy).generation;
        let caught_up = sent.acked_offset_for_log(copy, generation) >= usize::from(node.floor);
        if caught_up || config.has_fault(ProtocolFault::RecordedBeforeCaughtUp) {
            sets.extend(sets.clone().into_iter().map(|set| set.with(copy, generation)));
        }
    }
    let min_copies = if config.has_fault(ProtocolFault::MinimumOfOneCopy) { 1 } else { config.min_copies };
    sets.retain(|&set| set != sent.sets[newest] && set.logs().count() >= min_copies);
    sets
}

/// Sends an in-sync set to the voters. From now on, the primary waits for acknowledgments from the nodes in
/// that set.
pub(crate) fn propose(state: &mut ModelState, primary: CopyId, set: Isr) {
    state.spent.isr_changes += 1;
    let sent = state.epoch_messages_mut(state.node(primary).config_epoch);
    let version = sent.latest_isr_version() + 1;
    sent.sets[version] = set;
}

/// Returns the newest in-sync set that a majority has recorded in an epoch, or [`initial_isr`] if none has
/// been recorded yet.
pub(crate) fn committed_isr(config: &Config, state: &ModelState, epoch: Epoch) -> Isr {
    let recorded = state.epoch_messages(epoch).sets[state.recorded_version(epoch)];
    if recorded.is_empty() { initial_isr(config, state, epoch) } else { recorded }
}

/// Returns the nodes whose acknowledgments the primary needs in this epoch, along with their offsets. This
/// includes every node that could be elected based on an in-sync set that voters may have recorded.
///
/// These are the members of the committed and pending sets. Only acknowledgments for the log listed in the
/// set count.
pub(crate) fn required_acks(
    config: &Config,
    state: &ModelState,
    primary: CopyId,
    epoch: Epoch,
) -> Vec<(CopyId, usize)> {
    let sent = state.epoch_messages(epoch);
    let (committed, pending) = (committed_isr(config, state, epoch), sent.sets[sent.latest_isr_version()]);
    let named = match config.fault {
        Some(ProtocolFault::SavedBeforeShrinkIsRecorded) if !pending.is_empty() => pending,
        Some(ProtocolFault::EnteredButNotWaitedFor) => committed,
        _ => committed.union(pending),
    };
    let acked = |copy, generation| match config.fault {
        Some(ProtocolFault::AckOfAnOlderLog) => sent.acked_offset(copy),
        _ => sent.acked_offset_for_log(copy, generation),
    };
    let logs = named.logs().filter(|&(copy, _)| copy != primary);
    logs.map(|(copy, generation)| (copy, acked(copy, generation))).collect()
}

/// The nodes that a new primary waits for until a majority has recorded the primary's own in-sync set. Each
/// vote carries the voter's recorded set, and the result is the union of those sets.
///
/// Any other node could only be elected based on an older set. That would require a vote from one of the same
/// voters, which no longer record sets for older epochs. A new history inherits all sets of its epoch,
/// including the first, because they are stored on the primary's own disk.
fn initial_isr(config: &Config, state: &ModelState, epoch: Epoch) -> Isr {
    let voted = config.voted_epoch(epoch);
    if voted != epoch {
        return state
            .epoch_messages(voted)
            .sets
            .into_iter()
            .fold(initial_isr(config, state, voted), Isr::union);
    }
    let primary = state.epoch_messages(epoch).primary.map_or(0, CopyId::bit);
    let voters = state.voters.iter().filter(|voter| voter.votes[epoch_index(epoch)] & primary != 0);
    voters.map(|voter| voter::last_isr_before(state, voter, epoch)).fold(Isr::default(), Isr::union)
}

/// The log length that the primary can report as saved: synced locally and acknowledged as synced by every
/// required node.
pub(crate) fn safe_offset(config: &Config, state: &ModelState, primary: CopyId) -> usize {
    let node = state.node(primary);
    if config.has_fault(ProtocolFault::SavedByMajorityOfCopies) {
        let sent = state.epoch_messages(node.config_epoch);
        let mut offsets: Vec<_> =
            config.node_ids().filter(|&copy| copy != primary).map(|copy| sent.acked_offset(copy)).collect();
        offsets.sort_unstable();
        return offsets[offsets.len() - config.copies / 2].min(usize::from(node.synced));
    }
    let offsets =
        required_acks(config, state, primary, node.config_epoch).into_iter().map(|(_, offset)| offset);
    offsets.fold(usize::from(node.synced), usize::min)
}

/// Returns true if any write is ready to be confirmed. The primary always confirms all safe writes;
/// confirming fewer is equivalent to replying earlier.
pub(crate) fn can_reply(config: &Config, state: &ModelState, primary: CopyId) -> bool {
    let node = state.node(primary);
    if !node.is_serving() {
        return false;
    }
    let safe = safe_offset(config, state, primary);
    safe > 0 && (safe > usize::from(node.floor) || !state.saved.starts_with(&node.log.prefix(safe)))
}

/// Notifies clients that their writes are saved.
pub(crate) fn reply(config: &Config, state: &mut ModelState, primary: CopyId) {
    let safe = safe_offset(config, state, primary);
    let node = state.node_mut(primary);
    node.floor = node.floor.max(safe as u8);
    let reported = node.log.prefix(safe);
    state.report_saved(reported);
}
