//! The administrator's view of the servers that store the documents (`GET /cluster`).

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::Timestamp;

/// The state of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClusterReport {
    /// The machines, sorted by name.
    pub machines: Vec<MachineReport>,
    /// Explains why the loss of a machine would cause an outage. `None` if the cluster can survive the loss
    /// of any single machine.
    pub risk: Option<String>,
    /// Time of the last complete backup.
    pub last_backup: Option<Timestamp>,
    /// Current problems. Causes are listed before their effects.
    #[serde(default)]
    pub problems: Vec<Problem>,
}

/// A fault that needs an administrator's attention if it persists.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct Problem {
    /// The type of problem.
    pub kind: ProblemKind,
    /// The machine at fault.
    pub machine: String,
    /// A sentence that describes the problem and names the machine.
    pub message: String,
    /// A suggested fix.
    pub advice: String,
}

/// The type of a problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProblemKind {
    /// A node does not respond.
    NotResponding,
    /// A node cannot write its log, because its disk is full or has failed.
    LogFailed,
    /// The files of some slots are corrupt.
    DamagedSlots,
    /// A replica could not replace its primary, and neither could any other replica in the shard.
    NotElectable,
    /// A service cannot use its object store, search index or backup destination.
    StoreUnavailable,
    /// A shard failed to save a test write.
    NotSaving,
    /// A machine's clock disagrees with the majority.
    WrongClock,
}

/// A group of nodes that share a hostname, or that share an IP address if they do not announce a hostname.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MachineReport {
    /// The hostname or IP address.
    pub name: String,
    /// True if all nodes on this machine respond.
    pub is_up: bool,
    /// Number of slots owned by the primaries on this machine, out of 16,384.
    pub slots: usize,
    /// The replicas on this machine, excluding those whose primary owns no slots.
    pub replicas: Vec<ReplicaReport>,
}

/// A replica on a machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReplicaReport {
    /// The machine that hosts this replica's primary.
    pub of: String,
    /// Replication lag in bytes. `None` if the replica is not currently replicating.
    pub lag_bytes: Option<u64>,
}
