//! The administrator's view of the servers that store the documents (`GET /cluster`).

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The state of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClusterReport {
    /// The machines, sorted by name.
    pub machines: Vec<MachineReport>,
    /// Explains why the loss of a machine would cause an outage. `None` if the cluster can survive the loss
    /// of any single machine.
    pub risk: Option<String>,
    /// Time of the last complete backup in Unix milliseconds.
    pub last_backup: Option<u64>,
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
