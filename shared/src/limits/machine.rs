//! Constants shared by the service and its nodes in a self-organizing cluster.

/// Number of copies of each shard, including the primary. Each copy is on a different machine.
pub const SHARD_COPIES: usize = 3;

/// Number of copies that must persist a write before it counts as saved, from [`SHARD_COPIES`] machines on.
pub const SAVED_COPIES_MIN: usize = 2;

/// Number of nodes on each machine. One is a primary, and the others are replicas of other machines'
/// primaries. They listen on consecutive ports.
pub const MACHINE_NODES: u16 = SHARD_COPIES as u16;

/// Minimum number of machines needed to retain a majority when one fails.
pub const MACHINES_FOR_FAILOVER: usize = 3;

/// The `replica-priority` value that signals that a node's machine is leaving the cluster. The value
/// propagates through gossip, and has the useful side effect of ranking the node last in elections.
pub const LEAVING_PRIORITY: u32 = i32::MAX as u32;

/// Marker file next to the node directories, indicating that the cluster no longer needs them.
pub const LEFT_FILE: &str = "left";

/// Marker file in a node's directory, indicating that the directory was rolled back to a snapshot.
pub const ROLLED_BACK_FILE: &str = "rolled-back";

/// Maximum difference between two clocks that still agree, in milliseconds.
pub const CLOCK_SKEW_MS_MAX: u64 = 2_000;

/// How long a jump of the system clock is ignored if no majority of machines can confirm or reject it, in
/// milliseconds. The jump may be a correction, so it cannot be ignored indefinitely.
pub const CLOCK_JUMP_IGNORED_MS: u64 = 15 * 60_000;

/// Maximum number of machines whose clocks are compared, which limits the traffic in a large cluster.
pub const CLOCKS_COMPARED_MAX: usize = 7;
