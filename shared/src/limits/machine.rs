//! Constants shared by the service and its nodes in a self-organizing cluster.

/// Nodes per machine: a primary, and a replica of another machine's primary. Their ports are consecutive.
pub const MACHINE_NODES: u16 = 2;

/// Minimum number of machines that keeps a majority when one fails.
pub const MACHINES_FOR_FAILOVER: usize = 3;

/// The `replica-priority` that signals a node's machine is leaving. It spreads by gossip and ranks last in
/// elections, which suits such a machine.
pub const LEAVING_PRIORITY: u32 = i32::MAX as u32;

/// Marker file next to the node directories, indicating that the cluster no longer needs them.
pub const LEFT_FILE: &str = "left";
