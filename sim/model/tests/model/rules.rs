//! Checks the protocol under various bounds, with no faults injected.

use failover_model::config::{Config, RelaxedRule, RestartPolicy};
use failover_model::goals;

use crate::check::assert_holds;

const TWO: Config = Config { writes: 2, isr_changes: 2, candidacies: 2, ..Config::QUIET };
const THREE: Config = Config { copies: 3, isr_changes: 1, ..TWO };
const HISTORIES: Config = Config { restart: RestartPolicy::NewHistory, epochs: 5, ..TWO };

#[test]
fn invariants_hold_for_two_node_shard_with_crashes() {
    let config = Config { crashes: 2, candidacies: 3, ..TWO };
    assert_holds(
        "two copies, two crashes",
        config,
        &[
            goals::FAILOVER,
            goals::SAVED_AFTER_FAILOVER,
            goals::SHRINK,
            goals::REENTRY,
            goals::REJOIN,
            goals::REELECTION,
        ],
    );
}

#[test]
fn invariants_hold_for_two_node_shard_with_three_writes() {
    let config = Config { writes: 3, crashes: 1, ..TWO };
    assert_holds(
        "two copies, three writes, a crash",
        config,
        &[goals::FAILOVER, goals::REENTRY, goals::REJOIN],
    );
}

#[test]
fn invariants_hold_for_two_node_shard_with_five_epochs() {
    let config = Config { writes: 1, epochs: 5, candidacies: 5, ..TWO };
    assert_holds("two copies, five epochs", config, &[goals::FAILOVER, goals::REENTRY, goals::REJOIN]);
}

#[test]
fn invariants_hold_for_three_node_shard() {
    assert_holds(
        "three copies",
        THREE,
        &[goals::FAILOVER, goals::SAVED_AFTER_FAILOVER, goals::SHRINK, goals::REJOIN],
    );
}

#[test]
fn invariants_hold_for_three_node_shard_with_in_sync_set_changes() {
    let config = Config { writes: 1, isr_changes: 3, candidacies: 1, ..THREE };
    assert_holds(
        "three copies, three changes of the in-sync set",
        config,
        &[goals::FAILOVER, goals::REENTRY],
    );
}

#[test]
fn invariants_hold_for_three_node_shard_with_a_crash() {
    let config = Config { writes: 1, crashes: 1, ..THREE };
    assert_holds(
        "three copies, a crash",
        config,
        &[goals::FAILOVER, goals::SHRINK, goals::REJOIN, goals::REELECTION],
    );
}

#[test]
fn invariants_hold_when_a_node_restarts_empty() {
    let config = Config { empties: 1, candidacies: 3, ..TWO };
    assert_holds(
        "two copies, one comes back empty",
        config,
        &[goals::EMPTY_PRIMARY, goals::SHRINK, goals::REENTRY],
    );
}

#[test]
fn invariants_hold_when_one_of_three_nodes_restarts_empty() {
    let config = Config { writes: 1, empties: 1, ..THREE };
    assert_holds("three copies, one comes back empty", config, &[goals::EMPTY_PRIMARY, goals::SHRINK]);
}

#[test]
fn saved_writes_survive_a_crash_and_a_lost_disk() {
    let config = Config { min_copies: 2, writes: 1, crashes: 1, empties: 1, candidacies: 1, ..THREE };
    assert_holds("three copies, a minimum of two, two faults", config, &[goals::EMPTY_PRIMARY]);
}

#[test]
fn invariants_hold_when_a_primary_is_restored_from_an_old_copy() {
    let config = Config { restores: 1, candidacies: 4, ..TWO };
    assert_holds("two copies, a restored primary", config, &[goals::RESTORED_PRIMARY]);
}

#[test]
fn invariants_hold_with_a_quorum_read() {
    let config = Config { writes: 1, isr_changes: 2, candidacies: 1, read: true, ..THREE };
    assert_holds("three copies, a QUORUM read", config, &[goals::READ_AFTER_FAILOVER]);
}

#[test]
fn invariants_hold_with_a_quorum_read_and_a_crash() {
    let config = Config { crashes: 1, isr_changes: 1, read: true, ..TWO };
    assert_holds("two copies, a QUORUM read, a crash", config, &[goals::READ_AFTER_FAILOVER]);
}

#[test]
fn invariants_hold_with_leases_and_a_frozen_primary() {
    let config = Config { crashes: 1, freezes: 1, writes: 1, isr_changes: 0, lease: true, ..THREE };
    assert_holds("three copies, leases, a freeze, a crash", config, &[goals::LEASE_AFTER_WAKING]);
}

#[test]
fn restarted_primary_can_resume_with_a_new_replication_history() {
    let config = Config { crashes: 1, ..HISTORIES };
    assert_holds(
        "two copies, a crash, new histories",
        config,
        &[goals::FAILOVER, goals::SHRINK, goals::REJOIN],
    );
}

#[test]
fn invariants_hold_for_three_node_shard_with_new_histories() {
    let config = Config { copies: 3, writes: 1, crashes: 1, isr_changes: 1, ..HISTORIES };
    assert_holds("three copies, a crash, new histories", config, &[goals::FAILOVER]);
}

#[test]
fn replica_logs_can_be_safely_truncated_when_a_new_history_starts() {
    let config =
        Config { crashes: 1, isr_changes: 1, ..HISTORIES }.without_rule(RelaxedRule::UnrestrictedTruncation);
    assert_holds("two copies, a crash, unrestricted truncation", config, &[goals::FAILOVER]);
}

#[test]
fn candidate_can_keep_acknowledging_writes_until_elected() {
    let config = Config { crashes: 1, ..TWO }.without_rule(RelaxedRule::AcksAsCandidate);
    assert_holds("two copies, a crash, candidates acknowledge", config, &[goals::FAILOVER]);
}

#[test]
fn invariants_hold_without_candidate_config_epoch_check() {
    let config = Config { writes: 1, isr_changes: 2, ..THREE }.without_rule(RelaxedRule::StaleConfigEpoch);
    assert_holds("three copies, stale config epochs", config, &[goals::FAILOVER]);
}

/// The same checks with wider bounds. Each takes a few minutes.
#[cfg(feature = "deep")]
mod deep {
    use super::*;

    const THREE: Config = Config { copies: 3, ..TWO };

    #[test]
    fn invariants_hold_for_three_node_shard_with_a_crash() {
        assert_holds(
            "deep: three copies, a crash",
            Config { crashes: 1, ..THREE },
            &[goals::REENTRY, goals::REELECTION],
        );
    }

    #[test]
    fn invariants_hold_when_one_of_three_nodes_restarts_empty() {
        let config = Config { writes: 1, empties: 1, ..THREE };
        assert_holds(
            "deep: three copies, one comes back empty",
            config,
            &[goals::EMPTY_PRIMARY, goals::REENTRY],
        );
    }

    #[test]
    fn invariants_hold_with_a_crash_and_a_restart_that_loses_data() {
        let config = Config { crashes: 2, empties: 1, candidacies: 3, ..TWO };
        assert_holds("deep: two copies, two crashes, one comes back empty", config, &[goals::EMPTY_PRIMARY]);
    }

    #[test]
    fn invariants_hold_with_new_histories_and_two_crashes() {
        let config = Config { crashes: 2, ..HISTORIES };
        assert_holds("deep: two copies, two crashes, new histories", config, &[goals::FAILOVER]);
    }

    #[test]
    fn invariants_hold_with_a_quorum_read() {
        let config = Config { read: true, ..THREE };
        assert_holds("deep: three copies, a QUORUM read", config, &[goals::READ_AFTER_FAILOVER]);
    }

    #[test]
    fn invariants_hold_with_leases_and_two_crashes() {
        let config = Config { crashes: 2, freezes: 1, writes: 1, candidacies: 3, lease: true, ..TWO };
        assert_holds("deep: two copies, leases, a freeze, two crashes", config, &[goals::LEASE_AFTER_WAKING]);
    }

    #[test]
    fn invariants_hold_without_candidate_config_epoch_check() {
        let config = THREE.without_rule(RelaxedRule::StaleConfigEpoch);
        assert_holds("deep: three copies, stale config epochs", config, &[goals::FAILOVER]);
    }
}
