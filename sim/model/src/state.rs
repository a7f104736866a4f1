//! Model state: disks, memory, messages, and the replies that clients have received.

use crate::config::Config;
use crate::ids::{COPIES_MAX, CopyId, P1, VOTERS, VoterId};
use crate::isr::Isr;
use crate::log::{Epoch, Log};
use crate::messages::{EPOCHS_MAX, EpochMessages};

/// One state of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ModelState {
    /// The nodes P1, R1 and R2.
    pub copies: [CopyState; COPIES_MAX],
    /// The voters P2 and P3, sorted by value. They are symmetric, so this halves the state space.
    pub voters: [Voter; VOTERS],
    /// The messages of each epoch, from epoch 1 on.
    pub epochs: [EpochMessages; EPOCHS_MAX],
    /// The log entries that have been reported to clients as saved. Reporting an entry implies that all
    /// earlier entries are saved too.
    pub saved: Log,
    /// The QUORUM read, if there was one.
    pub read: Option<QuorumRead>,
    /// Event counts so far, checked against the bounds.
    pub spent: EventCounts,
    /// Violations on the path to this state that are not visible in the state itself.
    pub broken: Violations,
}

/// The state of one node in the shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct CopyState {
    /// The log, on disk and in memory.
    pub log: Log,
    /// Length of the synced log prefix. A replica receives and syncs in one step. It never acknowledges
    /// unsynced data, so that data counts as not received.
    pub synced: u8,
    /// Generation number of the data directory, stored on disk. Each new directory has a new number. A real
    /// implementation uses a random id.
    pub generation: u8,
    /// The persisted value of `currentEpoch`.
    pub current_epoch: Epoch,
    /// `configEpoch`, stored on disk: the epoch of the newest primary known to this node.
    pub config_epoch: Epoch,
    /// True if the node is a candidate in `current_epoch`. This flag is not persisted.
    pub is_candidate: bool,
    /// True if the node is the primary for `config_epoch`. This flag is not persisted.
    pub is_primary: bool,
    /// The offset that a node must reach before the primary can add it to an in-sync set. It covers all
    /// writes that the primary inherited or confirmed to clients, and is not persisted.
    pub floor: u8,
    /// True if the process is stopped (SIGSTOP). A stopped node takes no steps, and its incoming messages are
    /// delayed.
    pub frozen: bool,
}

/// A primary of another shard. All of its state is on disk, except the lease.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Voter {
    /// `lastVoteEpoch` of this shard.
    pub last_vote: Epoch,
    /// The shard's highest config epoch known to this voter.
    pub config_epoch: Epoch,
    /// The votes cast in each epoch, with one bit per candidate.
    pub votes: [u8; EPOCHS_MAX],
    /// For each epoch, the version of the newest in-sync set that this voter has recorded.
    pub recorded: [u8; EPOCHS_MAX],
    /// The epoch of the primary to which this voter has granted a lease, or 0 if there is none.
    pub promised: Epoch,
    /// The epoch of the primary that relies on this voter's lease. Stored here rather than in the primary's
    /// state because voters are reordered.
    pub believed: Epoch,
}

/// A QUORUM read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct QuorumRead {
    /// The node that received the read.
    pub copy: CopyId,
    /// The epoch in which this node was primary.
    pub epoch: Epoch,
    /// Everything that was saved when the client sent the read.
    pub must_show: Log,
    /// A bit mask of the nodes that have confirmed their primary since the read began.
    pub confirmed: u8,
    /// True if the client has received the reply.
    pub answered: bool,
}

/// Event counts so far, checked against the bounds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct EventCounts {
    /// Client writes.
    pub writes: u8,
    /// Crashes.
    pub crashes: u8,
    /// Data directories lost.
    pub empties: u8,
    /// Data directories restored from an old copy.
    pub restores: u8,
    /// Number of times a primary has been paused.
    pub freezes: u8,
    /// In-sync sets proposed.
    pub isr_changes: u8,
    /// Elections started.
    pub candidacies: u8,
}

/// Detected invariant violations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Violations {
    /// A persisted epoch decreased.
    pub epoch_went_back: bool,
    /// Two different writes at one position were reported as *saved*.
    pub saved_twice: bool,
    /// A node in the in-sync set removed a saved entry from its log.
    pub saved_cut: bool,
    /// A node was elected in the highest epoch while missing saved writes.
    pub elected_without_saved: bool,
    /// A QUORUM read missed a write that was saved before the read began.
    pub read_missed: bool,
}

impl ModelState {
    /// The initial state: P1 is primary in epoch 1, all other nodes are in sync, and there are no writes.
    pub fn initial(config: &Config) -> ModelState {
        let follower = CopyState { current_epoch: 1, config_epoch: 1, ..CopyState::default() };
        let mut epochs = [EpochMessages::default(); EPOCHS_MAX];
        epochs[0].primary = Some(P1);
        epochs[0].elected = P1.bit();
        epochs[0].sets[0] = config.node_ids().fold(Isr::default(), |isr, copy| isr.with(copy, 0));
        let mut copies = [follower; COPIES_MAX];
        copies[P1.index()].is_primary = true;
        ModelState {
            copies,
            voters: [Voter { config_epoch: 1, ..Voter::default() }; VOTERS],
            epochs,
            saved: Log::default(),
            read: None,
            spent: EventCounts::default(),
            broken: Violations::default(),
        }
    }

    /// Returns the state of a node in the shard.
    pub fn node(&self, id: CopyId) -> &CopyState {
        &self.copies[id.index()]
    }

    /// Returns a mutable reference to the state of a node in the shard.
    pub fn node_mut(&mut self, id: CopyId) -> &mut CopyState {
        &mut self.copies[id.index()]
    }

    /// Returns the state of a voter.
    pub fn voter(&self, id: VoterId) -> &Voter {
        &self.voters[id.index()]
    }

    /// Mutable access to a voter.
    pub fn voter_mut(&mut self, id: VoterId) -> &mut Voter {
        &mut self.voters[id.index()]
    }

    /// The messages of an epoch.
    pub fn epoch_messages(&self, epoch: Epoch) -> &EpochMessages {
        &self.epochs[epoch_index(epoch)]
    }

    /// Mutable access to an epoch's messages.
    pub fn epoch_messages_mut(&mut self, epoch: Epoch) -> &mut EpochMessages {
        &mut self.epochs[epoch_index(epoch)]
    }

    /// The highest epoch that has a primary.
    pub fn newest_epoch(&self) -> Epoch {
        epochs().rev().find(|&epoch| self.epoch_messages(epoch).elected != 0).unwrap_or(0)
    }

    /// Version of the newest in-sync set that a majority has recorded in an epoch. The primary counts toward
    /// the majority, so one voter is enough.
    pub fn recorded_version(&self, epoch: Epoch) -> usize {
        self.voters.iter().map(|voter| usize::from(voter.recorded[epoch_index(epoch)])).max().unwrap_or(0)
    }

    /// Records that these entries have been reported to clients as saved.
    pub fn report_saved(&mut self, reported: Log) {
        if reported.starts_with(&self.saved) {
            self.saved = reported;
        } else if !self.saved.starts_with(&reported) {
            self.broken.saved_twice = true;
        }
    }
}

impl CopyState {
    /// Demotes a node to a replica. Its log is treated as synced from this point, because a crash before the
    /// flush completes is equivalent to a crash before this step.
    pub fn step_down(&mut self) {
        self.is_primary = false;
        self.is_candidate = false;
        self.floor = 0;
        self.synced = self.log.len() as u8;
    }

    /// Returns true if this is the primary of `config_epoch` and is not frozen.
    pub fn is_serving(&self) -> bool {
        self.is_primary && !self.frozen
    }
}

impl Config {
    /// The ids of the shard's nodes in this configuration.
    pub fn node_ids(&self) -> impl Iterator<Item = CopyId> + use<> {
        (0..self.copies as u8).map(CopyId)
    }
}

/// All voters.
pub fn voter_ids() -> impl Iterator<Item = VoterId> {
    (0..VOTERS as u8).map(VoterId)
}

/// All epochs.
pub fn epochs() -> impl DoubleEndedIterator<Item = Epoch> {
    1..=EPOCHS_MAX as Epoch
}

/// The array index of an epoch.
pub(crate) fn epoch_index(epoch: Epoch) -> usize {
    usize::from(epoch) - 1
}
