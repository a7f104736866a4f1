//! This node's view of each cluster member, including itself.

use std::collections::BTreeMap;

use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::address::{Address, Hostname};
use super::contact::Contact;
use super::moment::MonotonicTime;
use super::shard::ShardId;

/// This node's view of a cluster member.
#[derive(Debug, Clone)]
pub struct Member {
    /// The node ID; random and temporary during the handshake.
    pub id: NodeId,
    /// The address. `None` if a different node was found at the last known address (`noaddr`).
    pub address: Option<Address>,
    /// The last announced hostname, which can be given to clients instead of the IP.
    pub hostname: Hostname,
    /// True if the node's log is enabled, according to its latest report. A node without a log cannot have
    /// replicas.
    pub keeps_log: bool,
    /// The node's progress in joining the cluster.
    pub stage: JoinStage,
    /// The member's health from the local node's point of view.
    pub health: Health,
    /// The node's primary; `None` if it is a primary.
    pub primary: Option<NodeId>,
    /// The shard that the node belongs to.
    pub shard: ShardId,
    /// The epoch in which the node was elected. Applies only to primaries.
    pub term: Epoch,
    /// For a primary, true if it is serving the log that it had when it was elected. For a replica, true if
    /// its log is complete.
    pub serving: bool,
    /// The time at which the node started reporting that it is not serving, if applicable.
    pub idle_since: Option<MonotonicTime>,
    /// The last `replica-priority` that the node reported, or 0 if it never fails over automatically.
    pub priority: u32,
    /// The node's last reported replication offset (the end of its log).
    pub offset: u64,
    /// The config epoch of the node's slot claims.
    pub config_epoch: Epoch,
    /// The slots that the node owns. Kept in sync with the owner map by [`super::Topology`].
    pub(super) slots: SlotSet,
    /// The ping and pong times, and the state of the outgoing link.
    pub contact: Contact,
    /// Failure reports: the nodes that reported this member as unreachable, each with the time of its latest
    /// report.
    pub reports: BTreeMap<NodeId, MonotonicTime>,
}

/// A node's progress in joining the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JoinStage {
    /// The node's address is known, but its ID is not known yet.
    Handshake {
        /// When the handshake started. Used to detect a handshake timeout.
        since: MonotonicTime,
        /// True to send MEET, which adds the node to the cluster. Otherwise PING is sent.
        meet: bool,
    },
    /// The node is a cluster member and can own slots.
    Joined,
}

/// A node's health as seen by another node (Redis Cluster specification, failure detection).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    /// The node is responding.
    Reachable,
    /// PFAIL: the peer has not responded to this node within the node timeout.
    Suspected,
    /// FAIL: a majority of the primaries that own slots have reported the node as unreachable.
    Failed {
        /// When this node learned of the failure.
        since: MonotonicTime,
    },
}

impl Member {
    /// Creates a member from just an ID and address.
    pub fn new(id: NodeId, address: Option<Address>, stage: JoinStage) -> Member {
        Member {
            id,
            address,
            hostname: Hostname::default(),
            keeps_log: true,
            stage,
            health: Health::Reachable,
            primary: None,
            shard: ShardId(id),
            term: Epoch::default(),
            serving: true,
            idle_since: None,
            priority: 0,
            offset: 0,
            config_epoch: Epoch::default(),
            slots: SlotSet::new(),
            contact: Contact::default(),
            reports: BTreeMap::new(),
        }
    }

    /// Returns the slots that the node owns.
    pub fn slots(&self) -> &SlotSet {
        &self.slots
    }

    /// True if the handshake is complete.
    pub fn has_joined(&self) -> bool {
        self.stage == JoinStage::Joined
    }

    /// True if the node is a primary in the cluster, whether or not it owns slots.
    pub fn is_primary(&self) -> bool {
        self.has_joined() && self.primary.is_none()
    }

    /// True if the node owns slots, in which case its reports count toward failure detection.
    pub fn is_voter(&self) -> bool {
        self.has_joined() && !self.slots.is_empty()
    }

    /// True if the member is considered reachable from this node.
    pub fn is_reachable(&self) -> bool {
        self.health == Health::Reachable
    }

    /// True if the member is reachable and its link is open. When a process crashes, its link closes long
    /// before the node timeout expires.
    pub fn is_connected(&self) -> bool {
        self.is_reachable() && self.contact.open_link().is_some()
    }
}
