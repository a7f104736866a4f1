//! The steps, with their conditions and effects.

use super::state::{
    ElectionState, Elections, InSyncSet, ModelNode, SHARDS, ShardRole, Vote, bit, shard_of, shard_peer,
};
use super::{ElectionFault, ShardVotes, has_vote, nodes_in_other_shards};

/// A step. Nodes 0, 1 and 2 are the initial primaries, and 3, 4 and 5 their replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionAction {
    /// A node becomes a candidate in this epoch.
    BecomeCandidate(usize, u8),
    /// A candidate gives up because its primary is reachable again or it has crashed.
    GiveUp(usize),
    /// A primary votes for a candidate.
    Vote(usize, usize),
    /// A candidate becomes primary.
    Win(usize),
    /// A primary learns who won the election for the given shard and epoch.
    Hear(usize, usize, usize),
    /// A primary learns that a known candidate was not elected.
    Withdraw(usize, usize),
    /// A primary steps down.
    Resign(usize),
    /// The first shard's primary proposes an in-sync set, with or without its replica.
    Propose(usize, bool),
    /// A primary records the proposed in-sync set.
    Record(usize, usize),
    /// The proposed in-sync set is committed.
    Commit(usize),
    /// The primary reports a write as saved without replicating it.
    SaveAlone(usize),
    /// A primary grants a lease to a node in the first shard, and will not vote for any other node in that
    /// shard.
    Promise(usize, usize),
    /// The lease expires.
    RunOut(usize),
}

pub(super) fn enabled_actions(model: &ShardVotes, state: &ElectionState, actions: &mut Vec<ElectionAction>) {
    for (at, node) in state.nodes.iter().enumerate() {
        let shard = shard_of(at);
        if node.role != ShardRole::Serves
            && node.candidate_epoch == 0
            && state.candidacies < model.candidacies
        {
            // The candidate may or may not have received the other nodes' epochs.
            let highest = state.nodes.iter().map(|node| node.epoch).max().unwrap_or(0);
            actions.push(ElectionAction::BecomeCandidate(at, highest + 1));
            actions.extend(
                (node.epoch < highest).then_some(ElectionAction::BecomeCandidate(at, node.epoch + 1)),
            );
        }
        if node.candidate_epoch != 0 {
            actions.push(ElectionAction::GiveUp(at));
            actions.extend(
                nodes_in_other_shards(shard)
                    .filter(|&voter| can_vote(state, voter, at))
                    .map(|voter| ElectionAction::Vote(voter, at)),
            );
            if winning_votes(model, node, shard).is_some() {
                actions.push(ElectionAction::Win(at));
            }
        }
        if has_vote(node) {
            gossip_actions(state, at, actions);
        }
        if node.role == ShardRole::Serves && state.resigns < model.resigns {
            actions.push(ElectionAction::Resign(at));
        }
        if shard == 0 && node.role == ShardRole::Serves {
            primary_actions(model, state, at, actions);
        }
        if node.promised != 0 {
            actions.push(ElectionAction::RunOut(at));
        }
    }
}

/// Returns the steps in which a primary receives election results through gossip.
fn gossip_actions(state: &ElectionState, at: usize, actions: &mut Vec<ElectionAction>) {
    let node = &state.nodes[at];
    for (shard, elected) in state.elected.iter().enumerate() {
        let known = if shard == shard_of(at) { node.term } else { node.elections[shard].term };
        let newer = (usize::from(known) + 1..elected.len()).filter(|&epoch| elected[epoch] != 0);
        actions.extend(newer.map(|epoch| ElectionAction::Hear(at, shard, epoch)));
    }
    for candidate in nodes_in_other_shards(shard_of(at)) {
        let vote = vote_for(node, candidate);
        if vote != 0 && state.nodes[candidate].candidate_epoch != vote {
            actions.push(ElectionAction::Withdraw(at, candidate));
        }
    }
}

fn vote_for(node: &ModelNode, candidate: usize) -> u8 {
    node.elections[shard_of(candidate)].votes[candidate / SHARDS]
}

fn primary_actions(model: &ShardVotes, state: &ElectionState, at: usize, actions: &mut Vec<ElectionAction>) {
    let node = &state.nodes[at];
    let proposes = node.recorded_by != 0;
    if !proposes && state.changes < model.changes {
        let replica = &state.nodes[shard_peer(at)];
        let follows =
            replica.role == ShardRole::Follows && replica.candidate_epoch == 0 && replica.term <= node.term;
        actions.push(ElectionAction::Propose(at, false));
        actions.extend(follows.then_some(ElectionAction::Propose(at, true)));
    }
    if proposes {
        let records = |voter: &usize| {
            let voter = &state.nodes[*voter];
            has_vote(voter)
                && node.recorded.term >= voter.elections[0].max_possible_term()
                && node.recorded > voter.recorded
        };
        actions
            .extend(nodes_in_other_shards(0).filter(records).map(|voter| ElectionAction::Record(voter, at)));
        if nodes_in_other_shards(0)
            .any(|voter| node.recorded_by & 1 << voter != 0 && can_rely_on_voter(model, state, at, voter))
        {
            actions.push(ElectionAction::Commit(at));
        }
    }
    let pending = if proposes { node.recorded.copies } else { 0 };
    if node.waits_for | pending == bit(at) {
        actions.push(ElectionAction::SaveAlone(at));
    }
    if model.lease {
        let promises = |voter: &usize| {
            let voter = &state.nodes[*voter];
            has_vote(voter) && node.term >= voter.elections[0].max_possible_term() && voter.promised == 0
        };
        actions.extend(
            nodes_in_other_shards(0).filter(promises).map(|voter| ElectionAction::Promise(voter, at)),
        );
    }
}

/// Returns true if a primary can rely on the sets recorded and leases granted by a voter. This is false if
/// the voter may have been replaced.
fn can_rely_on_voter(model: &ShardVotes, state: &ElectionState, at: usize, voter: usize) -> bool {
    let least = state.nodes[at].elections[shard_of(voter)].max_possible_term();
    model.has_fault(ElectionFault::CountsOnTheDeposed) || state.nodes[voter].term >= least
}

/// Returns true if a node in the first shard holds a lease, so it can reply without contacting other nodes.
pub(super) fn has_lease(model: &ShardVotes, state: &ElectionState, at: usize) -> bool {
    state.nodes[at].role == ShardRole::Serves
        && nodes_in_other_shards(0)
            .any(|voter| state.nodes[voter].promised == bit(at) && can_rely_on_voter(model, state, at, voter))
}

fn can_vote(state: &ElectionState, voter: usize, candidate: usize) -> bool {
    let (node, epoch) = (&state.nodes[voter], state.nodes[candidate].candidate_epoch);
    let shard = shard_of(candidate);
    let first = shard == 0;
    has_vote(node)
        && epoch > node.last_vote
        && epoch >= node.epoch
        && epoch > node.elections[shard].max_possible_term()
        && !(first && node.recorded.copies & bit(candidate) == 0)
        && !(first && node.promised != 0 && node.promised != bit(candidate))
}

/// Returns the votes that elect a candidate. Both other shards must have voted, and neither vote may indicate
/// that the other voter might have been replaced.
fn winning_votes(model: &ShardVotes, candidate: &ModelNode, shard: usize) -> Option<[Vote; 2]> {
    let [one, other] = [1, 2].map(|step| (shard + step) % SHARDS);
    let votes = [candidate.votes[one]?, candidate.votes[other]?];
    let agree = votes[0].elections[other].max_possible_term() <= votes[1].term
        && votes[1].elections[one].max_possible_term() <= votes[0].term;
    (agree || model.has_fault(ElectionFault::CountsVotesOfTheDeposed)).then_some(votes)
}

pub(super) fn perform(model: &ShardVotes, state: &mut ElectionState, action: ElectionAction) {
    match action {
        ElectionAction::BecomeCandidate(at, epoch) => {
            state.candidacies += 1;
            (state.nodes[at].epoch, state.nodes[at].candidate_epoch) = (epoch, epoch);
        }
        ElectionAction::GiveUp(at) => end_candidacy(&mut state.nodes[at]),
        ElectionAction::Vote(voter, candidate) => vote(state, voter, candidate),
        ElectionAction::Win(at) => win(model, state, at),
        ElectionAction::Hear(at, shard, epoch) => {
            observe_election(&mut state.nodes[at], shard, epoch as u8, shard == shard_of(at))
        }
        ElectionAction::Withdraw(at, candidate) => {
            let epoch = usize::from(vote_for(&state.nodes[at], candidate));
            let elected = &state.elected[shard_of(candidate)];
            // The candidate also reports the epoch in which it was last elected.
            let newest = (1..=epoch).rev().find(|&epoch| elected[epoch] & bit(candidate) != 0).unwrap_or(0);
            let known = &mut state.nodes[at].elections[shard_of(candidate)];
            known.votes[candidate / SHARDS] = 0;
            if !model.has_fault(ElectionFault::ForgetsWhoWon) {
                known.observe_term(newest as u8);
            }
            state.withdrawn |= newest < epoch;
        }
        ElectionAction::Resign(at) => {
            state.resigns += 1;
            state.nodes[at].role = ShardRole::Resigned;
        }
        ElectionAction::Propose(at, with) => propose(state, at, with),
        ElectionAction::Record(voter, at) => {
            state.nodes[voter].recorded = state.nodes[at].recorded;
            state.nodes[at].recorded_by |= 1 << voter;
        }
        ElectionAction::Commit(at) => {
            let node = &mut state.nodes[at];
            (node.waits_for, node.recorded_by) = (node.recorded.copies, 0);
        }
        ElectionAction::SaveAlone(at) => {
            state.lacks = bit(shard_peer(at));
            state.lost |= state.elected[0]
                .iter()
                .skip(usize::from(state.nodes[at].term) + 1)
                .any(|&elected| elected != 0);
        }
        ElectionAction::Promise(voter, at) => state.nodes[voter].promised = bit(at),
        ElectionAction::RunOut(voter) => state.nodes[voter].promised = 0,
    }
}

fn end_candidacy(node: &mut ModelNode) {
    (node.candidate_epoch, node.votes) = (0, [None; SHARDS]);
}

fn vote(state: &mut ElectionState, voter: usize, candidate: usize) {
    let (epoch, shard) = (state.nodes[candidate].candidate_epoch, shard_of(candidate));
    state.successor_voted |= state.nodes[voter].term > 0;
    let node = &mut state.nodes[voter];
    let mut elections = node.elections;
    elections[shard_of(voter)] = Elections { term: node.term, votes: [0; 2] };
    let vote = Vote { term: node.term, elections, recorded: node.recorded };
    (node.last_vote, node.epoch) = (epoch, epoch);
    node.elections[shard].votes[candidate / SHARDS] = epoch;
    state.nodes[candidate].votes[shard_of(voter)] = Some(vote);
}

/// Promotes a candidate to primary, merging in the election state and recorded in-sync sets from its votes.
fn win(model: &ShardVotes, state: &mut ElectionState, at: usize) {
    let shard = shard_of(at);
    let Some(votes) = winning_votes(model, &state.nodes[at], shard) else { return };
    state.elected_after_vain_vote |= state.withdrawn;
    let node = &mut state.nodes[at];
    let epoch = node.candidate_epoch;
    end_candidacy(node);
    (node.role, node.term) = (ShardRole::Serves, epoch);
    if !model.has_fault(ElectionFault::VotesSayNothing) {
        for vote in &votes {
            node.elections.iter_mut().zip(&vote.elections).for_each(|(mine, theirs)| mine.merge(theirs));
            node.recorded = vote.recorded.max(node.recorded);
        }
    }
    if shard == 0 {
        node.waits_for = votes.iter().fold(bit(at), |copies, vote| copies | vote.recorded.copies);
        state.lost |= state.lacks & bit(at) != 0
            && state.elected[0][usize::from(epoch)..].iter().all(|&elected| elected == 0);
    }
    let elected = &mut state.elected[shard][usize::from(epoch)];
    state.elected_twice |= *elected & !bit(at) != 0;
    *elected |= bit(at);
}

fn observe_election(node: &mut ModelNode, shard: usize, epoch: u8, own: bool) {
    node.epoch = node.epoch.max(epoch);
    if !own {
        return node.elections[shard].observe_term(epoch);
    }
    // The new primary has now inherited this node's voter state.
    end_candidacy(node);
    node.role = ShardRole::Follows;
    node.elections = Default::default();
    node.waits_for = 0;
    node.recorded_by = 0;
}

fn propose(state: &mut ElectionState, at: usize, with: bool) {
    state.changes += 1;
    if with {
        // The replica has caught up. From now on, the primary waits for it.
        state.lacks &= !bit(shard_peer(at));
    }
    let node = &mut state.nodes[at];
    let copies = if with { 0b11 } else { bit(at) };
    let version = if node.recorded.term == node.term { node.recorded.version + 1 } else { 1 };
    node.recorded = InSyncSet { term: node.term, version, copies };
    node.recorded_by = 1 << at;
}
