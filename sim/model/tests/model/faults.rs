//! Breaks each rule in turn. The checker must find the violation that the rule prevents.

use failover_model::config::{Config, ProtocolFault, RestartPolicy};

use crate::check::assert_violates;

const PRIMARY: &str = "one primary per epoch";
const KEPT: &str = "a primary has all saved writes";
const DISK: &str = "saved writes survive one lost disk";
const ONCE: &str = "one saved write per position";
const CUT: &str = "saved writes are never truncated";
const NAMES: &str = "one write per epoch and position";
const READ: &str = "a QUORUM read is never stale";
const ALONE: &str = "only the newest primary serves requests without a quorum";

const TWO: Config = Config { writes: 2, isr_changes: 2, candidacies: 2, ..Config::QUIET };
const THREE: Config = Config { copies: 3, ..TWO };
const HISTORIES: Config = Config { restart: RestartPolicy::NewHistory, epochs: 5, ..TWO };

/// Generates a test for each fault.
macro_rules! found {
    ($($name:ident: $fault:ident, $config:expr, $invariant:expr;)*) => {$(
        #[test]
        fn $name() {
            assert_violates(ProtocolFault::$fault, $config.with_fault(ProtocolFault::$fault), $invariant);
        }
    )*};
}

found! {
    vote_not_persisted: VoteNotPersisted, Config { copies: 3, crashes: 2, candidacies: 2, ..Config::QUIET }, PRIMARY;
    ack_to_old_epoch: AckToOldEpoch, TWO, ONCE;
    saved_before_shrink_is_recorded: SavedBeforeShrinkIsRecorded, TWO, KEPT;
    records_after_voting: RecordsAfterVoting, TWO, KEPT;
    promises_after_voting: PromisesAfterVoting, Config { lease: true, ..TWO }, ALONE;
    candidate_out_of_isr: CandidateOutOfIsr, TWO, KEPT;
    empty_primary_wipes_replica: EmptyPrimaryWipesReplica, Config { empties: 1, ..TWO }, CUT;
    old_primary_keeps_answering: OldPrimaryKeepsAnswering, Config { lease: true, ..TWO }, ALONE;
    empty_primary_serves: EmptyPrimaryServes, Config { empties: 1, ..HISTORIES }, ONCE;
    empty_replica_elected: EmptyReplicaElected, Config { empties: 1, ..TWO }, KEPT;
    ack_of_an_older_log: AckOfAnOlderLog, Config { empties: 1, ..TWO }, KEPT;
    restarted_primary_goes_on: RestartedPrimaryGoesOn, Config { crashes: 1, ..TWO }, KEPT;
    restarted_primary_writes_twice: RestartedPrimaryGoesOn, Config { crashes: 1, ..TWO }, NAMES;
    recorded_before_caught_up: RecordedBeforeCaughtUp, TWO, KEPT;
    entered_but_not_waited_for: EnteredButNotWaitedFor, TWO, KEPT;
    shard_votes_twice: ShardVotesTwice, Config { writes: 1, isr_changes: 1, candidacies: 3, ..THREE }, KEPT;
    read_by_majority_of_copies: ReadByMajorityOfCopies, Config { writes: 1, isr_changes: 1, candidacies: 1, read: true, ..THREE }, READ;
    read_shows_unsaved: ReadShowsUnsaved, Config { read: true, ..TWO }, KEPT;
    saved_by_majority_of_copies: SavedByMajorityOfCopies, THREE, KEPT;
    wakes_with_its_lease: WakesWithItsLease, Config { freezes: 1, lease: true, ..TWO }, ALONE;
    older_role_wins: OlderRoleWins, Config { restores: 1, candidacies: 3, writes: 1, ..TWO }, KEPT;
    minimum_of_one_copy: MinimumOfOneCopy, Config { min_copies: 2, empties: 1, writes: 1, candidacies: 0, ..THREE }, DISK;
    voter_forgets_promise: VoterForgetsPromise, Config { crashes: 1, lease: true, ..TWO }, ALONE;
}
