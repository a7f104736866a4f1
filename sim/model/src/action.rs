//! The steps of the model.

use crate::ids::{CopyId, VoterId};
use crate::isr::Isr;
use crate::log::Epoch;

/// A single state transition in the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ModelAction {
    /// The primary adds a client's write to its log and streams it.
    Write(CopyId),
    /// The primary's log is synced.
    Sync(CopyId),
    /// A node receives an epoch's replication stream up to an offset, syncs the data to disk, and
    /// acknowledges it.
    Receive(CopyId, Epoch, usize),
    /// A node discovers a primary with a higher epoch through gossip.
    Learn(CopyId, Epoch),
    /// The primary confirms all safely replicated writes as *saved*.
    AnswerSaved(CopyId),
    /// The primary sends a new in-sync set to the voters.
    Propose(CopyId, Isr),
    /// A voter records this version of an epoch's in-sync set, and the primary is notified.
    Record(VoterId, Epoch, u8),
    /// A node bumps its epoch and requests votes.
    BecomeCandidate(CopyId),
    /// A candidate becomes a replica again.
    GiveUp(CopyId),
    /// A voter votes for a node in an epoch.
    Vote(VoterId, CopyId, Epoch),
    /// The old primary of the shard votes too (`Fault::ShardVotesTwice`).
    SecondVote(CopyId, CopyId, Epoch),
    /// A candidate counts its votes and becomes primary.
    Win(CopyId),
    /// A voter replies to a ping, granting the primary a lease.
    Promise(VoterId, CopyId),
    /// A lease granted by a voter expires.
    RunOut(VoterId),
    /// The primary is paused.
    Freeze(CopyId),
    /// The paused primary resumes.
    Wake(CopyId),
    /// A node crashes and restarts.
    Crash(CopyId),
    /// A node crashes and restarts with an empty data directory.
    LoseData(CopyId),
    /// A primary restarts from a copy of its directory that predates its election.
    Restore(CopyId),
    /// A voter crashes and restarts.
    CrashVoter(VoterId),
    /// A client sends a QUORUM read to a primary.
    AskRead(CopyId),
    /// A replica confirms that the node handling the read is still its primary.
    ConfirmRead(CopyId),
    /// The primary replies to the read.
    AnswerRead,
}
