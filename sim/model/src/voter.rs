//! Voters (P2 and P3), which record in-sync sets and vote.

use crate::config::{Config, ProtocolFault, RelaxedRule};
use crate::ids::{CopyId, VoterId};
use crate::isr::Isr;
use crate::log::Epoch;
use crate::state::{ModelState, Voter, epoch_index};

/// The versions of an epoch's in-sync set that a voter may record now.
///
/// A voter does not record sets for epochs older than its last vote in this shard, because the candidate it
/// voted for relies on the set recorded at the time of the vote.
pub(crate) fn recordable_versions(
    config: &Config,
    state: &ModelState,
    voter: VoterId,
    epoch: Epoch,
) -> Vec<u8> {
    let v = state.voter(voter);
    if epoch < v.min_accepted_epoch(config, ProtocolFault::RecordsAfterVoting) {
        return Vec::new();
    }
    (v.recorded[epoch_index(epoch)] + 1..=state.epoch_messages(epoch).latest_isr_version() as u8).collect()
}

impl Voter {
    /// The lowest epoch for which the voter still accepts requests: the epoch of its last vote, or of the
    /// newest known primary if that is higher. With the `forgets_vote` fault, the last vote is ignored.
    pub(crate) fn min_accepted_epoch(&self, config: &Config, forgets_vote: ProtocolFault) -> Epoch {
        if config.has_fault(forgets_vote) { self.config_epoch } else { self.last_vote.max(self.config_epoch) }
    }
}

/// Persists an in-sync set and notifies the primary.
pub(crate) fn record(state: &mut ModelState, voter: VoterId, epoch: Epoch, version: u8) {
    let v = state.voter_mut(voter);
    v.recorded[epoch_index(epoch)] = version;
    v.config_epoch = v.config_epoch.max(epoch);
}

/// Returns true if a voter votes for this candidate.
///
/// Each epoch must have only one primary, which must have all saved writes. The voter therefore rejects:
///
/// - an epoch that does not exceed both its last vote and its known config epoch
/// - a candidate whose config epoch is older than the voter's
/// - a candidate outside the voter's last recorded in-sync set
/// - any other candidate while a lease it granted to a primary is active
pub(crate) fn can_vote(
    config: &Config,
    state: &ModelState,
    voter: VoterId,
    copy: CopyId,
    epoch: Epoch,
) -> bool {
    let v = state.voter(voter);
    let Some(request) = state.epoch_messages(epoch).requests[copy.index()] else { return false };
    let promised_to_other = v.promised != 0 && state.epoch_messages(v.promised).primary != Some(copy);
    let accepts_older_role =
        config.is_relaxed(RelaxedRule::StaleConfigEpoch) || config.has_fault(ProtocolFault::OlderRoleWins);
    epoch > v.last_vote.max(v.config_epoch)
        && (request.config_epoch >= v.config_epoch || accepts_older_role)
        && !promised_to_other
        && in_sync(config, last_isr_before(state, v, epoch), copy, request.generation)
}

/// Casts a vote. `lastVoteEpoch` is persisted before the vote is sent.
pub(crate) fn vote(state: &mut ModelState, voter: VoterId, copy: CopyId, epoch: Epoch) {
    let v = state.voter_mut(voter);
    v.last_vote = epoch;
    v.votes[epoch_index(epoch)] |= copy.bit();
}

/// Crashes and restarts a voter. All of its state is on disk except the lease it granted, so it waits one
/// lease period before voting again. This is equivalent to persisting the lease.
pub(crate) fn crash(config: &Config, state: &mut ModelState, voter: VoterId) {
    let v = state.voter_mut(voter);
    if config.has_fault(ProtocolFault::VoteNotPersisted) {
        v.last_vote = 0;
    }
    if config.has_fault(ProtocolFault::VoterForgetsPromise) {
        v.promised = 0;
    }
}

/// Implements `ProtocolFault::ShardVotesTwice`. A primary that has not yet discovered its successor votes in
/// its own shard's election, following the normal voting rules. It then stops serving requests.
pub(crate) fn can_vote_again(
    config: &Config,
    state: &ModelState,
    holder: CopyId,
    copy: CopyId,
    epoch: Epoch,
) -> bool {
    let node = state.node(holder);
    let sent = state.epoch_messages(node.config_epoch);
    config.has_fault(ProtocolFault::ShardVotesTwice)
        && node.is_serving()
        && holder != copy
        && epoch > node.current_epoch
        && state.epoch_messages(epoch).requests[copy.index()].is_some_and(|request| {
            in_sync(config, sent.sets[sent.latest_isr_version()], copy, request.generation)
        })
}

pub(crate) fn vote_again(state: &mut ModelState, holder: CopyId, copy: CopyId, epoch: Epoch) {
    let node = state.node_mut(holder);
    node.step_down();
    node.current_epoch = epoch;
    state.epoch_messages_mut(epoch).second_votes |= copy.bit();
}

/// The last in-sync set that a voter recorded in any epoch below `epoch`.
pub(crate) fn last_isr_before(state: &ModelState, voter: &Voter, epoch: Epoch) -> Isr {
    let newest = (1..epoch).rev().find(|&epoch| voter.recorded[epoch_index(epoch)] > 0).unwrap_or(1);
    state.epoch_messages(newest).sets[usize::from(voter.recorded[epoch_index(newest)])]
}

fn in_sync(config: &Config, set: Isr, copy: CopyId, generation: u8) -> bool {
    match config.fault {
        Some(ProtocolFault::CandidateOutOfIsr) => true,
        Some(ProtocolFault::EmptyReplicaElected) => set.contains_node(copy),
        _ => set.contains(copy, generation),
    }
}
