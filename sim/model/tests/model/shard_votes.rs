//! Tests concurrent elections in three shards, first with the correct protocol and then with each rule broken
//! in turn.

use failover_model::shard_votes::{AFTER_VAIN_VOTE, ElectionFault, KEPT, SUCCESSOR_VOTES, ShardVotes};

use crate::check::{assert_holds, assert_violates};

const THREE_SHARDS: ShardVotes =
    ShardVotes { candidacies: 2, changes: 1, resigns: 0, lease: false, fault: None };

#[test]
fn invariants_hold_when_voters_are_replaced() {
    assert_holds(
        "three shards, two candidacies",
        ShardVotes { resigns: 1, ..THREE_SHARDS },
        &[SUCCESSOR_VOTES, AFTER_VAIN_VOTE],
    );
}

#[test]
fn invariants_hold_when_voters_are_replaced_while_leases_are_active() {
    assert_holds(
        "three shards, two candidacies, leases",
        ShardVotes { changes: 0, lease: true, ..THREE_SHARDS },
        &[SUCCESSOR_VOTES],
    );
}

#[test]
#[cfg(feature = "deep")]
fn invariants_hold_in_a_larger_model_when_voters_are_replaced() {
    let model = ShardVotes { changes: 2, resigns: 1, ..THREE_SHARDS };
    assert_holds("three shards, two candidacies, two changes", model, &[SUCCESSOR_VOTES, AFTER_VAIN_VOTE]);
}

/// Generates a test for each fault.
macro_rules! found {
    ($($name:ident: $fault:ident, $model:expr, $invariant:expr;)*) => {$(
        #[test]
        fn $name() {
            assert_violates(ElectionFault::$fault, ShardVotes { fault: Some(ElectionFault::$fault), ..$model }, $invariant);
        }
    )*};
}

found! {
    votes_say_nothing: VotesSayNothing, THREE_SHARDS, KEPT;
    counts_on_the_deposed: CountsOnTheDeposed, THREE_SHARDS, KEPT;
    counts_votes_of_the_deposed: CountsVotesOfTheDeposed, THREE_SHARDS, KEPT;
    forgets_who_won: ForgetsWhoWon, THREE_SHARDS, KEPT;
}
