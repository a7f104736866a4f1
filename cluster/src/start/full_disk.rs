//! Recovery from a full disk. A log that has failed never accepts writes again, so once there is space, the
//! node is restarted within its process. To the rest of the cluster, this is an ordinary restart.

use rustidocs_runtime::fs;
use rustidocs_runtime::time::{self, Duration, Instant};

use super::{NodeError, RunningNode};
use crate::log::damage::log_dir;
use crate::node::Node;

/// Interval between checks for free space.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Minimum time between restarts, in case the disk keeps filling up.
pub const RESTART_INTERVAL: Duration = Duration::from_secs(10);

/// Free space required for a restart.
const FREE_BYTES_MIN: u64 = 4 * 1024 * 1024;

/// Size of the test file, which detects quotas and other limits that free space does not reflect.
const PROBE_BYTES: usize = 1024 * 1024;

/// Waits until nodes that ran out of space can be restarted, and returns their indexes.
pub async fn wait_for_space(nodes: &[RunningNode], not_before: Instant) -> Vec<usize> {
    time::sleep_until(not_before).await;
    loop {
        time::sleep(CHECK_INTERVAL).await;
        let is_ready = |node: &Node| needs_restart(node) && has_space(node);
        let ready: Vec<usize> = (0..nodes.len()).filter(|index| is_ready(nodes[*index].node())).collect();
        if !ready.is_empty() {
            return ready;
        }
    }
}

/// Restarts a node with its current settings, including any changed by `CONFIG SET`.
///
/// # Errors
///
/// The node cannot start ([`RunningNode::start`]).
pub fn restart(running: RunningNode) -> Result<RunningNode, NodeError> {
    tracing::warn!("the disk is writable again; restarting the node");
    let settings = running.node().settings();
    // Closing the log returns the original failure, which has already been logged.
    let _failed = running.stop();
    RunningNode::start(settings)
}

/// True if a member of a replicated shard has run out of space. A node with the only copy of its data keeps
/// serving reads until an operator restarts it.
fn needs_restart(node: &Node) -> bool {
    let (Some(store), Some(bus)) = (node.log.store(), &node.bus) else { return false };
    store.is_out_of_space()
        && bus.read(|engine| {
            let topology = engine.topology();
            topology.peers().any(|peer| peer.shard == topology.me().shard)
        })
}

fn has_space(node: &Node) -> bool {
    let config = node.config();
    // Check this first, so that the test file does not use up space that another node needs.
    let disk = rustix::fs::statvfs(log_dir(&config));
    if disk.is_ok_and(|disk| disk.f_bavail.saturating_mul(disk.f_frsize) < FREE_BYTES_MIN) {
        return false;
    }
    let probe = config.dir.join("space-probe.tmp");
    let written = fs::write(&probe, vec![0; PROBE_BYTES]);
    written.and(fs::remove_file(&probe)).is_ok()
}
