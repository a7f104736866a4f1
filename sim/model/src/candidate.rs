//! Elections, in which a node becomes a candidate and is then promoted to primary.

use crate::config::{Config, ProtocolFault};
use crate::ids::{CopyId, VOTERS};
use crate::messages::VoteRequest;
use crate::state::{ModelState, epoch_index, voter_ids};

/// Returns true if a node may become a candidate. The model has no failure detection: a node may start an
/// election at any time. This covers every FAIL, including false positives.
pub(crate) fn can_become_candidate(config: &Config, state: &ModelState, copy: CopyId) -> bool {
    let node = state.node(copy);
    !node.is_primary
        && !node.is_candidate
        && !node.frozen
        && config.next_epoch(node.current_epoch) <= config.epochs
        && state.spent.candidacies < config.candidacies
}

/// Bumps `currentEpoch` on disk and requests votes.
pub(crate) fn become_candidate(config: &Config, state: &mut ModelState, copy: CopyId) {
    state.spent.candidacies += 1;
    let node = state.node_mut(copy);
    node.current_epoch = config.next_epoch(node.current_epoch);
    node.is_candidate = true;
    let epoch = node.current_epoch;
    let request = VoteRequest { config_epoch: node.config_epoch, generation: node.generation };
    state.epoch_messages_mut(epoch).requests[copy.index()] = Some(request);
}

/// Reverts a candidate to a replica. The votes it received in that epoch become void, because only the
/// candidate counts them.
pub(crate) fn abandon_election(state: &mut ModelState, copy: CopyId) {
    state.node_mut(copy).is_candidate = false;
}

/// Returns true if a candidate has a majority of the votes. Each of the three shards has one vote, so a
/// majority requires two. The candidate's own shard does not vote.
pub(crate) fn can_win(config: &Config, state: &ModelState, copy: CopyId) -> bool {
    let node = state.node(copy);
    if !node.is_candidate || node.frozen {
        return false;
    }
    let epoch = epoch_index(node.current_epoch);
    let votes = voter_ids().filter(|&voter| state.voter(voter).votes[epoch] & copy.bit() != 0).count();
    let second = config.has_fault(ProtocolFault::ShardVotesTwice)
        && state.epochs[epoch].second_votes & copy.bit() != 0;
    votes + usize::from(second) >= VOTERS
}

/// Promotes the candidate to primary. The new epoch starts from the candidate's current log.
pub(crate) fn win(state: &mut ModelState, copy: CopyId) {
    let node = state.node_mut(copy);
    node.step_down();
    node.is_primary = true;
    node.config_epoch = node.current_epoch;
    node.floor = node.synced;
    let (epoch, log) = (node.config_epoch, node.log);
    let sent = state.epoch_messages_mut(epoch);
    sent.primary = Some(copy);
    sent.elected |= copy.bit();
    sent.stream = log;
    sent.inherited = log.len() as u8;
    // Votes may be counted late. If another primary has a newer epoch by then, the winner of this election
    // cannot serve requests.
    if epoch == state.newest_epoch() && !log.starts_with(&state.saved) {
        state.broken.elected_without_saved = true;
    }
}
