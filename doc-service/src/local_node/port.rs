//! The port of the node. The first start chooses it, and names the folder of the node's files after it. Later
//! starts take the port from that name, so that Redis clients find the node again.

use std::net::SocketAddr;
use std::path::Path;

use rustidocs_runtime::fs;
use rustidocs_runtime::net::TcpListener;
use rustidocs_runtime::time::{Duration, Instant, sleep};

use super::LocalNodeError;
use crate::config::invitation::FIRST_PORT;

/// Ports that the first start tries.
const PORTS: std::ops::RangeInclusive<u16> = FIRST_PORT..=7_099;

/// Distance from the port for clients to the port of the cluster bus.
const BUS_OFFSET: u16 = 10_000;

/// Time that the node of a killed service has to write its log to disk and to end.
const FREE_DEADLINE: Duration = Duration::from_secs(20);

/// Interval between two checks of a port.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// Returns the first of the ports for the `count` nodes with these files, when they are free.
pub(super) async fn of(folder: &Path, count: u16) -> Result<u16, LocalNodeError> {
    if let Some(first) = known(folder, count)? {
        let deadline = Instant::now() + FREE_DEADLINE;
        while let Some(port) = taken(first, count).await {
            if Instant::now() >= deadline {
                return Err(LocalNodeError::PortInUse(port, folder.display().to_string()));
            }
            sleep(LOOK_EVERY).await;
        }
        return Ok(first);
    }
    for first in PORTS {
        if taken(first, count).await.is_none() {
            return Ok(first);
        }
    }
    Err(LocalNodeError::NoPort(*PORTS.start(), *PORTS.end()))
}

/// Returns the port of the first of the `count` nodes with these files, if it is running.
pub(super) async fn in_use(folder: &Path, count: u16) -> Option<u16> {
    taken(known(folder, count).ok()??, 1).await
}

/// The port of the first node of an earlier start. There may be `count` nodes in a row.
pub(super) fn known(folder: &Path, count: u16) -> Result<Option<u16>, LocalNodeError> {
    let ports = ports(folder)?;
    match ports.iter().min().zip(ports.iter().max()) {
        Some((first, last)) if last - first >= count => {
            Err(LocalNodeError::SeveralNodes(folder.display().to_string()))
        }
        found => Ok(found.map(|(first, _)| *first)),
    }
}

/// Returns true if a node has run on these files.
pub(super) fn has_data(folder: &Path) -> Result<bool, LocalNodeError> {
    let has_files = |port: &u16| fs::read_dir(folder.join(port.to_string())).is_ok_and(|it| it.count() > 0);
    Ok(ports(folder)?.iter().any(has_files))
}

fn ports(folder: &Path) -> Result<Vec<u16>, LocalNodeError> {
    let entries =
        fs::read_dir(folder).map_err(|it| LocalNodeError::File(folder.display().to_string(), it))?;
    Ok(entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect())
}

/// Returns the port of one of these nodes if another program has it, or the port of its bus.
async fn taken(first: u16, count: u16) -> Option<u16> {
    for node in first..first.saturating_add(count) {
        for port in [node, node.saturating_add(BUS_OFFSET)] {
            if TcpListener::bind(SocketAddr::from(([127, 0, 0, 1], port))).await.is_err() {
                return Some(node);
            }
        }
    }
    None
}
