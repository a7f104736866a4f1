//! This node's view of each cluster member, including itself.

use std::collections::BTreeMap;

use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::address::{Address, Hostname};
use super::contact::Contact;
use super::moment::Moment;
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
    /// Whether it last reported keeping a log. Without one it cannot have replicas.
    pub keeps_log: bool,
    /// Its progress in joining the cluster.
    pub stage: JoinStage,
    /// Its health, as seen by this node.
    pub health: Health,
    /// The node's primary; `None` if it is a primary.
    pub primary: Option<NodeId>,
    /// The shard it belongs to.
    pub shard: ShardId,
    /// For a primary: the epoch in which it was elected.
    pub term: Epoch,
    /// For a primary: it serves the log that it was elected with. For a replica: its log is complete.
    pub serving: bool,
    /// When it started reporting that it is not serving, if applicable.
    pub idle_since: Option<Moment>,
    /// For a replica: its last reported `replica-priority`.
    pub priority: u32,
    /// Its last reported log end (replication offset).
    pub offset: u64,
    /// The epoch of its slot claims.
    pub config_epoch: Epoch,
    /// The slots it owns. Kept in sync with the owner map by [`super::Topology`].
    pub(super) slots: SlotSet,
    /// Pings, pongs and the outgoing link.
    pub contact: Contact,
    /// Failure reports: the nodes that consider it unreachable, and when each last reported.
    pub reports: BTreeMap<NodeId, Moment>,
}

/// A node's progress in joining the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JoinStage {
    /// Its address is known, but not yet its ID.
    Handshake {
        /// When the handshake started. It eventually times out.
        since: Moment,
        /// True to send MEET, which adds it to the cluster; otherwise PING is sent.
        meet: bool,
    },
    /// It belongs to the cluster and can own slots.
    Joined,
}

/// A node's health as seen by another node (Redis Cluster specification, failure detection).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    /// The node is responding.
    Reachable,
    /// PFAIL: it has not responded to this node within the node timeout.
    Suspected,
    /// FAIL: a majority of slot-owning primaries suspect it.
    Failed {
        /// When this node learned of the failure.
        since: Moment,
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

    /// The slots it owns.
    pub fn slots(&self) -> &SlotSet {
        &self.slots
    }

    /// True if the handshake is complete.
    pub fn has_joined(&self) -> bool {
        self.stage == JoinStage::Joined
    }

    /// True if it is a cluster primary, with or without slots.
    pub fn is_primary(&self) -> bool {
        self.has_joined() && self.primary.is_none()
    }

    /// True if it owns slots, so its reports count toward failure detection.
    pub fn is_voter(&self) -> bool {
        self.has_joined() && !self.slots.is_empty()
    }

    /// True if this node considers it reachable.
    pub fn is_reachable(&self) -> bool {
        self.health == Health::Reachable
    }

    /// True if it is reachable and its link is open. A dead process's link closes long before the node
    /// timeout.
    pub fn is_linked(&self) -> bool {
        self.is_reachable() && self.contact.open_link().is_some()
    }
}
