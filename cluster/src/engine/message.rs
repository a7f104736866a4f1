//! Messages exchanged between engines.

use std::collections::BTreeMap;

use persistence::StoreId;
use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use crate::topology::{
    Address, Hostname, InSyncSet, Member, RunId, Shard, ShardId, ShardTerms, Topology, TransferId,
};

/// A cluster bus message. Preceded on the wire by the sender's ID.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Message {
    /// Requests a pong.
    Ping(Heartbeat),
    /// Reply to a ping or meet.
    Pong(Heartbeat),
    /// Requests a pong and admission to the cluster.
    Meet(Heartbeat),
    /// Reports that a majority of primaries considers the given node to have failed.
    Fail(NodeId),
    /// Identifies the current owner of a set of slots. Sent in reply to a stale claim.
    Update(Claim),
    /// A new in-sync set from a shard's primary. Takes effect once a majority has recorded it.
    InSync(ShardId, InSyncSet),
    /// Confirms that the in-sync set has been written to disk.
    Recorded(ShardId, InSyncAck),
    /// Requests a vote.
    VoteRequest(Box<VoteRequest>),
    /// Grants a vote.
    Vote(Vote),
    /// Requests a handover from the sender's primary (`CLUSTER FAILOVER`).
    Handover,
    /// Announces the sender's shutdown. A primary sends it to the replica that should take over; a replica
    /// broadcasts it.
    Stopping,
    /// Confirms that the primary for the given term has stepped down and that the replica is fully caught up.
    Resigned(Epoch),
    /// Queries the outcome of a transfer. Sent by the source shard's primary.
    TransferQuery(TransferQuery),
    /// Reports that the sender has not accepted the slots and never will. If it does own the slots, it
    /// replies with its claim instead.
    TransferRefused(TransferId),
    /// Requests permission from the current owner to claim a slot. Sent by a primary after it has imported
    /// the slot one key at a time.
    ClaimRequest(ClaimRequest),
    /// Reply to a claim request: true if the owner has released the slot.
    ClaimAnswer(TransferId, bool),
}

/// A request to claim a slot that was imported key by key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClaimRequest {
    /// The claim ID.
    pub id: TransferId,
    /// The slot.
    pub slot: Slot,
}

/// A query about slots transferred to another shard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransferQuery {
    /// The transfer ID.
    pub id: TransferId,
    /// The slots that were handed off.
    pub slots: SlotSet,
}

/// Acknowledgment that a node has persisted an in-sync set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InSyncAck {
    /// The term of the primary that sent the in-sync set.
    pub term: Epoch,
    /// The set's version within that term.
    pub version: u64,
    /// The per-shard terms recorded by this voter. If they show that another voter's term has ended, the two
    /// voters cannot count toward the same quorum.
    pub terms: ShardTerms,
}

/// A vote request from a node that is a candidate to become its shard's primary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VoteRequest {
    /// The election epoch, which becomes the candidate's term if it wins.
    pub epoch: Epoch,
    /// The shard.
    pub shard: ShardId,
    /// The candidate's store ID.
    pub store: StoreId,
    /// The slots that the candidate would own if elected.
    pub slots: SlotSet,
    /// The config epoch of these slots, according to the candidate.
    pub config_epoch: Epoch,
    /// The candidate's latest in-sync set. Treated as if the primary had sent it.
    pub in_sync: Option<InSyncSet>,
    /// True for a manual failover (`CLUSTER FAILOVER`), where the primary need not have failed.
    pub manual: bool,
    /// The term of a primary that stepped down in favor of the candidate. Leases granted to that primary no
    /// longer apply.
    pub resigned: Option<Epoch>,
}

/// A vote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Vote {
    /// The election epoch.
    pub epoch: Epoch,
    /// The shard holding the election.
    pub shard: ShardId,
    /// The in-sync set that the voter had recorded when it voted. The voter never records an older set
    /// afterward.
    pub recorded: InSyncSet,
    /// The voter's records for every shard except the candidate's, including the voter's own shard. The new
    /// primary needs these records to vote in those shards' elections, and the old primary may have had the
    /// only other copy.
    pub others: BTreeMap<ShardId, Shard>,
}

/// The payload of a PING, PONG or MEET: the sender's state, and gossip about a few other nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Heartbeat {
    /// The highest epoch the sender has seen.
    pub current_epoch: Epoch,
    /// The epoch of the sender's own claims.
    pub config_epoch: Epoch,
    /// The sender's primary, or `None` if the sender is itself a primary.
    pub primary: Option<NodeId>,
    /// The sender's shard.
    pub shard: ShardId,
    /// For a primary, the epoch in which it was elected. For a replica, the election epoch of its shard's
    /// latest known primary.
    pub term: Epoch,
    /// The epoch in which the sender is a candidate, or 0 if none. Votes cast for the sender in any other
    /// epoch up to the current one are no longer valid.
    pub candidate_epoch: Epoch,
    /// For a primary, whether it is serving requests and still has the same store as when it was elected. For
    /// a replica, whether its data is complete.
    pub serving: bool,
    /// End of the sender's log: the replication offset.
    pub offset: u64,
    /// The time at which the ping was sent, according to the sender's clock. The pong echoes this value.
    pub stamp: u64,
    /// Lease duration in milliseconds; 0 for none. A primary's ping asks the peer not to vote for a
    /// replacement for this long, and the pong grants the request.
    pub lease_ms: u64,
    /// In a pong, true if the sender has voted to replace the primary that pinged it, or has recorded a newer
    /// primary for that shard. The sender will not grant that primary any more leases.
    pub overruled: bool,
    /// In a pong that grants a lease, the per-shard terms recorded by the sender, as in [`InSyncAck`].
    pub terms: ShardTerms,
    /// Election priority (`replica-priority`). Among replicas with the same offset, the one with the lowest
    /// value starts an election first. A replica with priority 0 never starts one.
    pub priority: u32,
    /// The sender's address. If it has no IP, the message's source IP is used.
    pub address: Address,
    /// A hostname that can be advertised to clients instead of the IP address.
    pub hostname: Hostname,
    /// The condition of the sender's log.
    pub log: LogCondition,
    /// The sender's run ID. Used to detect a second process running on a copy of the node's data directory.
    pub run: RunId,
    /// True if the sender's cluster state is `ok`.
    pub up: bool,
    /// The slots that the sender claims.
    pub slots: SlotSet,
    /// Gossip entries about other nodes.
    pub rumors: Vec<GossipEntry>,
}

/// The condition of a node's log, as far as it concerns other nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogCondition {
    /// The node has no log, so it cannot have replicas.
    Disabled,
    /// The node has a log.
    Enabled,
    /// The node was restored from a copy, so it does not vote. Sent only from format level 2 on.
    Restored,
}

/// A gossip entry: one node's report about another node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GossipEntry {
    /// The node that this gossip entry describes.
    pub node: NodeId,
    /// The address of the node being described.
    pub address: Option<Address>,
    /// The health of the node being described, as seen by the sender.
    pub health: GossipedHealth,
}

/// A node's health, as reported by a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GossipedHealth {
    /// The node is responding.
    Reachable,
    /// The node may have failed (PFAIL).
    Suspected,
    /// The node has failed (FAIL).
    Failed,
}

/// A node's claim to a set of slots in a given epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    /// The owner.
    pub node: NodeId,
    /// The epoch of the claim.
    pub config_epoch: Epoch,
    /// The owner's shard.
    pub shard: ShardId,
    /// The epoch in which the owner was elected.
    pub term: Epoch,
    /// All slots that the node owns.
    pub slots: SlotSet,
}

impl Claim {
    /// Returns a member's claim.
    pub fn for_member(topology: &Topology, member: &Member) -> Claim {
        Claim {
            node: member.id,
            config_epoch: member.config_epoch,
            shard: member.shard,
            term: member.term,
            slots: topology.claimed_by(member),
        }
    }
}
