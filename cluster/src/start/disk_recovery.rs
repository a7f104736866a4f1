//! Recovery from a full or failing disk. A log that has failed never accepts writes again, so once the disk
//! works, the node is restarted within its process. To the rest of the cluster, this is an ordinary restart.

use std::io::{self, Write};
use std::path::Path;

use rustidocs_runtime::fs;
use rustidocs_runtime::time::{self, Duration, Instant};

use super::{NodeError, RunningNode};
use crate::config::RawSettings;
use crate::log::damage::log_dir;
use crate::node::Node;

/// Interval between disk checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Minimum time between restarts, in case the disk keeps failing.
pub const RESTART_INTERVAL: Duration = Duration::from_secs(10);

/// Free space required for a restart.
const FREE_BYTES_MIN: u64 = 4 * 1024 * 1024;

/// Size of the test file, which detects I/O errors, and quotas that free space does not reflect.
const PROBE_BYTES: usize = 1024 * 1024;

/// Waits until nodes with a failed log can be restarted, and returns their indexes.
pub async fn wait_until_writable(nodes: &[RunningNode], not_before: Instant) -> Vec<usize> {
    time::sleep_until(not_before).await;
    loop {
        time::sleep(CHECK_INTERVAL).await;
        let is_ready = |node: &Node| needs_restart(node) && is_writable(node);
        let ready: Vec<usize> = (0..nodes.len()).filter(|index| is_ready(nodes[*index].node())).collect();
        if !ready.is_empty() {
            return ready;
        }
    }
}

/// Stops a node whose log has failed. Returns the settings to restart it with, including any changed by
/// `CONFIG SET`.
///
/// # Errors
///
/// The log's files cannot be evicted from the page cache.
pub fn stop_for_restart(running: RunningNode) -> Result<RawSettings, NodeError> {
    tracing::warn!("the disk is writable again; restarting the node");
    let (settings, path) = (running.node().settings(), log_dir(&running.node().config()));
    // Closing the log returns the original failure, which has already been logged.
    let _failed = running.stop();
    evict_from_page_cache(&path).map_err(|source| NodeError::File { path, source })?;
    Ok(settings)
}

/// Makes recovery read from the disk. After a failed fsync, the page cache can hold data that was never
/// written.
fn evict_from_page_cache(dir: &Path) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if fs::metadata(&path)?.is_dir() { evict_from_page_cache(&path)? } else { fs::evict_cached(&path)? }
    }
    Ok(())
}

/// True if the log of a member of a replicated shard has failed. A node with the only copy of its data keeps
/// serving reads until an operator restarts it.
fn needs_restart(node: &Node) -> bool {
    let (Some(store), Some(bus)) = (node.log.store(), &node.bus) else { return false };
    store.check().is_err()
        && bus.read(|engine| {
            let topology = engine.topology();
            topology.peers().any(|peer| peer.shard == topology.me().shard)
        })
}

fn is_writable(node: &Node) -> bool {
    let config = node.config();
    // Check this first, so that the test file does not use up space that another node needs.
    if fs::free_bytes(&log_dir(&config)).is_ok_and(|free| free < FREE_BYTES_MIN) {
        return false;
    }
    let probe = config.dir.join("space-probe.tmp");
    let written = fs::File::create(&probe).and_then(|mut file| {
        file.write_all(&vec![0; PROBE_BYTES])?;
        file.sync_all()
    });
    written.and(fs::remove_file(&probe)).is_ok()
}
