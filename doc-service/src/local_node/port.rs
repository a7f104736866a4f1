//! Selects the node's port. The port is chosen on first start and used as the name of the node's directory.
//! Later starts read it from the directory name, so it stays stable for Redis clients.

use std::net::SocketAddr;
use std::path::Path;

use rustidocs_runtime::fs;
use rustidocs_runtime::net::TcpListener;
use rustidocs_runtime::time::{Duration, Instant, sleep};

use super::{LocalNodeError, file_error};
use crate::config::invitation::FIRST_PORT;

/// Ports to try on first start.
const PORTS: std::ops::RangeInclusive<u16> = FIRST_PORT..=7_099;

/// Offset from the client port to the cluster bus port.
const BUS_OFFSET: u16 = 10_000;

/// How long to wait for the previous node to flush its log and exit after its service was killed.
const FREE_DEADLINE: Duration = Duration::from_secs(20);

/// Port polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// Waits until the ports for the `count` nodes in this directory are free, then returns the first port.
pub(super) async fn choose(folder: &Path, count: u16) -> Result<u16, LocalNodeError> {
    if let Some(first) = previous_port(folder, count)? {
        let deadline = Instant::now() + FREE_DEADLINE;
        while let Some(port) = find_busy_port(first, count).await {
            if Instant::now() >= deadline {
                return Err(LocalNodeError::PortInUse(port, folder.display().to_string()));
            }
            sleep(LOOK_EVERY).await;
        }
        return Ok(first);
    }
    for first in PORTS {
        if find_busy_port(first, count).await.is_none() {
            return Ok(first);
        }
    }
    Err(LocalNodeError::NoPort(*PORTS.start(), *PORTS.end()))
}

/// Returns the first node's port if that node is running. `count` is the number of nodes in the directory.
pub(super) async fn running_node_port(folder: &Path, count: u16) -> Option<u16> {
    find_busy_port(previous_port(folder, count).ok()??, 1).await
}

/// Returns the port that the first node used in a previous run. The directory may contain `count` nodes on
/// consecutive ports.
pub(super) fn previous_port(folder: &Path, count: u16) -> Result<Option<u16>, LocalNodeError> {
    let ports = ports(folder)?;
    match ports.iter().min().zip(ports.iter().max()) {
        Some((first, last)) if last - first >= count => {
            Err(LocalNodeError::SeveralNodes(folder.display().to_string()))
        }
        found => Ok(found.map(|(first, _)| *first)),
    }
}

/// Returns true if a node has run in this directory.
pub(super) fn has_data(folder: &Path) -> Result<bool, LocalNodeError> {
    let has_files = |port: &u16| fs::read_dir(folder.join(port.to_string())).is_ok_and(|it| it.count() > 0);
    Ok(ports(folder)?.iter().any(has_files))
}

/// Returns the ports of the nodes that have a subdirectory.
pub(super) fn ports(folder: &Path) -> Result<Vec<u16>, LocalNodeError> {
    let entries = fs::read_dir(folder).map_err(file_error(folder))?;
    Ok(entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect())
}

/// Checks the nodes' client and cluster bus ports, and returns a port that another process is already using,
/// if any.
async fn find_busy_port(first: u16, count: u16) -> Option<u16> {
    for node in first..first.saturating_add(count) {
        for port in [node, node.saturating_add(BUS_OFFSET)] {
            if TcpListener::bind(SocketAddr::from(([127, 0, 0, 1], port))).await.is_err() {
                return Some(node);
            }
        }
    }
    None
}
