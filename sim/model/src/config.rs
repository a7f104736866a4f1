//! Model-checking bounds, and the faults that a check must detect.

use crate::log::Epoch;

/// Bounds on the number of events in the model, and an optional injected fault.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    /// Number of nodes in the shard: 2 for P1 and R1, or 3 to add R2.
    pub copies: usize,
    /// Minimum size of an in-sync set (`cluster-min-in-sync-copies`).
    pub min_copies: usize,
    /// Number of client writes, at most [`crate::log::ENTRIES_MAX`].
    pub writes: u8,
    /// Number of crashes of shard nodes and voters. After each crash, the node restarts with all of its
    /// synced data.
    pub crashes: u8,
    /// Number of nodes that restart with an empty data directory but keep their `nodes.conf`.
    pub empties: u8,
    /// Number of primaries that restart from an old copy of their directory.
    pub restores: u8,
    /// Number of times a primary is paused and resumed (SIGSTOP, SIGCONT).
    pub freezes: u8,
    /// Number of new in-sync sets that primaries propose.
    pub isr_changes: u8,
    /// Number of elections started by the shard's nodes.
    pub candidacies: u8,
    /// Highest epoch, at most [`crate::messages::EPOCHS_MAX`].
    pub epochs: u8,
    /// Whether the model includes a QUORUM read.
    pub read: bool,
    /// Whether the model includes leases, which let a primary reply without contacting other nodes.
    pub lease: bool,
    /// A primary's behavior after a restart.
    pub restart: RestartPolicy,
    /// The injected fault, if any.
    pub fault: Option<ProtocolFault>,
    /// An optional rule to disable, which must not affect safety.
    pub relaxed: Option<RelaxedRule>,
}

impl Config {
    /// A configuration in which no events are allowed.
    pub const QUIET: Config = Config {
        copies: 2,
        min_copies: 1,
        writes: 0,
        crashes: 0,
        empties: 0,
        restores: 0,
        freezes: 0,
        isr_changes: 0,
        candidacies: 0,
        epochs: 3,
        read: false,
        lease: false,
        restart: RestartPolicy::ElectedAgain,
        fault: None,
        relaxed: None,
    };

    /// Returns a copy of this configuration with the given fault injected.
    pub const fn with_fault(self, fault: ProtocolFault) -> Config {
        Config { fault: Some(fault), ..self }
    }

    /// Returns a copy of this configuration with the given rule disabled.
    pub const fn without_rule(self, rule: RelaxedRule) -> Config {
        Config { relaxed: Some(rule), ..self }
    }

    /// The epoch in which a candidate at epoch `current` requests votes.
    pub(crate) fn next_epoch(&self, current: Epoch) -> Epoch {
        match self.restart {
            RestartPolicy::ElectedAgain => current + 1,
            RestartPolicy::NewHistory => self.voted_epoch(current) + 2,
        }
    }

    /// Maps an epoch to the epoch in which its primary was elected. With [`RestartPolicy::NewHistory`], each
    /// election spans two epochs.
    pub(crate) fn voted_epoch(&self, epoch: Epoch) -> Epoch {
        match self.restart {
            RestartPolicy::ElectedAgain => epoch,
            RestartPolicy::NewHistory => (epoch - 1) | 1,
        }
    }

    pub(crate) fn is_relaxed(&self, rule: RelaxedRule) -> bool {
        self.relaxed == Some(rule)
    }

    pub(crate) fn has_fault(&self, fault: ProtocolFault) -> bool {
        self.fault == Some(fault)
    }
}

/// How a primary behaves if it restarts and still has the log that it had when it was elected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestartPolicy {
    /// The primary serves no requests until it is elected again, like any other node in the in-sync set.
    ElectedAgain,
    /// The primary immediately resumes its epoch with a new replication history, and waits for the same
    /// replicas as before. It can do this only once. A replica that has more data rejects the new history.
    /// Under this policy, elections use odd epochs, and the following even epoch represents the second
    /// history.
    NewHistory,
}

/// An omitted or broken rule. The checker must find the resulting violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProtocolFault {
    /// `lastVoteEpoch` is not persisted before the vote is sent, so a crash loses it.
    VoteNotPersisted,
    /// A replica acknowledges replicated data from any node, regardless of that node's epoch.
    AckToOldEpoch,
    /// The primary uses a smaller in-sync set before a majority has recorded it.
    SavedBeforeShrinkIsRecorded,
    /// A voter records in-sync sets from an epoch older than the one it last voted in.
    RecordsAfterVoting,
    /// A voter grants a lease to the primary of an epoch older than the one it last voted in.
    PromisesAfterVoting,
    /// Voters do not check that the candidate is in the in-sync set that they recorded.
    CandidateOutOfIsr,
    /// A primary restarts with no data and continues in the same epoch. Its replicas then replace their logs
    /// with the empty log.
    EmptyPrimaryWipesReplica,
    /// The old primary serves requests at consistency level ONE without a lease.
    OldPrimaryKeepsAnswering,
    /// A primary restarts with no data and continues in the same epoch with a new replication history. The
    /// replicas reject the primary's log.
    EmptyPrimaryServes,
    /// In-sync sets list nodes instead of logs, so a node remains in the set after restarting with no data.
    EmptyReplicaElected,
    /// The primary counts acknowledgments that a node sent before it lost its data and restarted.
    AckOfAnOlderLog,
    /// A primary continues in its old epoch after a restart, despite losing its unsynced log tail.
    RestartedPrimaryGoesOn,
    /// A new primary includes all of its replicas in its first in-sync set, even a replica that is missing
    /// acknowledged writes.
    RecordedBeforeCaughtUp,
    /// The primary does not wait for a replica that is joining the in-sync set until a majority has recorded
    /// the new set.
    EnteredButNotWaitedFor,
    /// The primary also votes on its own shard, so that shard's vote counts once for the old primary and once
    /// for the new one.
    ShardVotesTwice,
    /// The primary replies *saved* once a majority of the shard's nodes have acknowledged, whether or not
    /// they are in sync.
    SavedByMajorityOfCopies,
    /// A QUORUM read returns a write before the entire in-sync set has acknowledged it.
    ReadShowsUnsaved,
    /// QUORUM reads are confirmed by any majority of the shard's nodes, whether or not they are in sync.
    ReadByMajorityOfCopies,
    /// A primary keeps using its old lease after being paused.
    WakesWithItsLease,
    /// A voter votes immediately after a restart, even though it may have granted a lease.
    VoterForgetsPromise,
    /// Voters accept a candidate whose config epoch shows that it was restored from an old copy of its
    /// directory.
    OlderRoleWins,
    /// The primary ignores the minimum size of the in-sync set.
    MinimumOfOneCopy,
}

/// A protocol rule that is useful but not required by any invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RelaxedRule {
    /// A candidate keeps acknowledging the old primary until it is promoted.
    AcksAsCandidate,
    /// Voters do not check that the candidate's config epoch is at least as high as their own. The check is
    /// required if directories can be restored ([`ProtocolFault::OlderRoleWins`]).
    StaleConfigEpoch,
    /// A replica that has more data than its restarted primary accepts the new history and discards the extra
    /// data.
    UnrestrictedTruncation,
}
