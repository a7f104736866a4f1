//! The messages sent in one epoch. Messages are never removed, so each can be delivered immediately, late,
//! more than once or not at all. This lets the checker cover message loss, delay, duplication and reordering,
//! as well as every kind of partition, including one-way partitions.

use std::hash::{Hash, Hasher};

use crate::ids::{COPIES_MAX, CopyId};
use crate::isr::Isr;
use crate::log::{Epoch, Log};

/// Maximum number of epochs in a model.
pub const EPOCHS_MAX: usize = 5;
/// Maximum number of in-sync sets per epoch, including the first.
pub const SETS_MAX: usize = 4;

/// A candidate's request for votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct VoteRequest {
    /// The highest config epoch known to the candidate.
    pub config_epoch: Epoch,
    /// The generation of the candidate's log.
    pub generation: u8,
}

/// All messages sent in one epoch. Messages from voters are excluded because they are stored in each voter's
/// state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EpochMessages {
    /// The candidates' requests for votes.
    pub requests: [Option<VoteRequest>; COPIES_MAX],
    /// Votes by a primary of the same shard, one bit for each node. They exist only with
    /// `Fault::ShardVotesTwice`.
    pub second_votes: u8,
    /// A bit mask of the nodes that were elected.
    pub elected: u8,
    /// The primary that sends the replication stream in this epoch.
    pub primary: Option<CopyId>,
    /// The longest log that the primary has streamed. Every prefix with at least `inherited` entries has also
    /// been sent.
    pub stream: Log,
    /// Length of the primary's log when it was elected.
    pub inherited: u8,
    /// The highest offset acknowledged as synced, per node and log generation.
    pub acks: [[u8; 2]; COPIES_MAX],
    /// The proposed in-sync sets, by version. Only the first epoch has a version 0.
    pub sets: [Isr; SETS_MAX],
}

/// In most states, most epochs have no messages. For speed, the fields of an empty epoch are not hashed.
impl Hash for EpochMessages {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let silent = *self == EpochMessages::default();
        silent.hash(hasher);
        if !silent {
            let EpochMessages { requests, second_votes, elected, primary, stream, inherited, acks, sets } =
                self;
            (requests, second_votes, elected, primary, stream, inherited, acks, sets).hash(hasher);
        }
    }
}

impl EpochMessages {
    /// Version of the newest in-sync set that was sent.
    pub fn latest_isr_version(&self) -> usize {
        self.sets.iter().rposition(|set| !set.is_empty()).unwrap_or(0)
    }

    /// Returns the highest offset that a node acknowledged in this epoch, across all generations of its log.
    pub fn acked_offset(&self, copy: CopyId) -> usize {
        usize::from(self.acks[copy.index()].into_iter().max().unwrap_or(0))
    }

    /// The highest offset that a node acknowledged with this log.
    pub fn acked_offset_for_log(&self, copy: CopyId, generation: u8) -> usize {
        usize::from(self.acks[copy.index()][usize::from(generation)])
    }
}
