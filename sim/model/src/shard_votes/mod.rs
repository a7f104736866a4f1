//! A model of concurrent elections in three shards, where the voters are elected too. The checker explores
//! every interleaving.
//!
//! The main model tracks the full log of one shard and has a fixed set of voters. This model has three
//! shards, each with a primary and a replica. Instead of tracking their logs, it records only whether the new
//! primary is missing a saved write, since that is all that matters for a vote. Only the first shard saves
//! writes, but all three hold elections.
//!
//! - [`state`]: the state of the nodes. [`rules`]: the steps, with their conditions and effects.

pub mod rules;
pub mod state;

use stateright::{Model, Property};

use self::rules::ElectionAction;
use self::state::{ElectionState, ModelNode, NODES, shard_of};

/// Bounds on the number of events in the model, and an optional injected fault.
#[derive(Clone, Copy, Debug)]
pub struct ShardVotes {
    /// Total number of elections across all shards, at most [`state::EPOCHS_MAX`].
    pub candidacies: u8,
    /// Number of changes to the first shard's in-sync set.
    pub changes: u8,
    /// Number of times that a primary steps down.
    pub resigns: u8,
    /// Whether the model includes leases, which let a primary reply without contacting other nodes.
    pub lease: bool,
    /// The injected fault, if any.
    pub fault: Option<ElectionFault>,
}

/// An omitted rule. The checker must find the resulting violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionFault {
    /// A vote omits the voter's election state for other shards, so a new primary has only the state it had
    /// as a replica.
    VotesSayNothing,
    /// A primary relies on a voter despite having voted for that voter's successor.
    CountsOnTheDeposed,
    /// A candidate counts the votes of two voters even though one of them has voted to replace the other.
    CountsVotesOfTheDeposed,
    /// A node discards its record of a vote when the election ends, even if the candidate won.
    ForgetsWhoWon,
}

impl ShardVotes {
    pub(crate) fn has_fault(&self, fault: ElectionFault) -> bool {
        self.fault == Some(fault)
    }
}

/// A node can be elected only if it has all saved writes. No write is saved in an old term.
pub const KEPT: &str = "a primary has all saved writes";
/// At most one node per shard can serve requests under a lease.
pub const ALONE: &str = "at most one node replies without a quorum";
/// At most one node in a shard is elected in an epoch.
pub const ONE: &str = "one primary per epoch";
/// Goal: a new primary inherited its shard's vote and used it to elect a candidate.
pub const SUCCESSOR_VOTES: &str = "a successor votes";
/// Goal: an election succeeds even though a voter previously voted for a losing candidate.
pub const AFTER_VAIN_VOTE: &str = "an election follows an unsuccessful vote";

impl Model for ShardVotes {
    type State = ElectionState;
    type Action = ElectionAction;

    fn init_states(&self) -> Vec<ElectionState> {
        vec![ElectionState::initial()]
    }

    fn actions(&self, state: &ElectionState, actions: &mut Vec<ElectionAction>) {
        rules::enabled_actions(self, state, actions);
    }

    /// Returns `None` if a step changes nothing.
    fn next_state(&self, last: &ElectionState, action: ElectionAction) -> Option<ElectionState> {
        let mut next = *last;
        rules::perform(self, &mut next, action);
        let next = next.canonical();
        (next != *last).then_some(next)
    }

    fn properties(&self) -> Vec<Property<ShardVotes>> {
        vec![
            Property::always(KEPT, |_, state: &ElectionState| !state.lost),
            Property::always(ONE, |_, state: &ElectionState| !state.elected_twice),
            Property::always(ALONE, |model: &ShardVotes, state: &ElectionState| {
                !(rules::has_lease(model, state, 0) && rules::has_lease(model, state, state::SHARDS))
            }),
            Property::sometimes(SUCCESSOR_VOTES, |_, state: &ElectionState| state.successor_voted),
            Property::sometimes(AFTER_VAIN_VOTE, |_, state: &ElectionState| state.elected_after_vain_vote),
        ]
    }
}

/// The nodes of the other shards.
pub(crate) fn nodes_in_other_shards(shard: usize) -> impl Iterator<Item = usize> {
    (0..NODES).filter(move |&node| shard_of(node) != shard)
}

pub(crate) fn has_vote(node: &ModelNode) -> bool {
    node.role != state::ShardRole::Follows
}
