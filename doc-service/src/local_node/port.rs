//! The port of the node. The first start chooses it, and names the folder of the node's files after it. Later
//! starts take the port from that name, so that Redis clients find the node again.

use std::net::SocketAddr;
use std::path::Path;

use shared::rt::fs;
use shared::rt::net::TcpListener;
use shared::rt::time::{Duration, Instant, sleep};

use super::LocalNodeError;

/// Ports that the first start tries, as is usual for Redis Cluster.
const PORTS: std::ops::RangeInclusive<u16> = 7_000..=7_099;

/// Distance from the port for clients to the port of the cluster bus.
const BUS_OFFSET: u16 = 10_000;

/// Time that the node of a killed service has to write its log to disk and to end.
const FREE_DEADLINE: Duration = Duration::from_secs(20);

/// Interval between two checks of a port.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// Returns the port for the node with these files, when it is free.
pub(super) async fn of(folder: &Path) -> Result<u16, LocalNodeError> {
    if let Some(port) = known(folder)? {
        let deadline = Instant::now() + FREE_DEADLINE;
        while !is_free(port).await {
            if Instant::now() >= deadline {
                return Err(LocalNodeError::PortInUse(port, folder.display().to_string()));
            }
            sleep(LOOK_EVERY).await;
        }
        return Ok(port);
    }
    for port in PORTS {
        if is_free(port).await {
            return Ok(port);
        }
    }
    Err(LocalNodeError::NoPort(*PORTS.start(), *PORTS.end()))
}

/// Returns the port of the node with these files, if it is running.
pub(super) async fn in_use(folder: &Path) -> Option<u16> {
    let port = known(folder).ok()??;
    (!is_free(port).await).then_some(port)
}

/// The port of an earlier start.
fn known(folder: &Path) -> Result<Option<u16>, LocalNodeError> {
    let name = || folder.display().to_string();
    let entries = fs::read_dir(folder).map_err(|error| LocalNodeError::File(name(), error))?;
    let mut ports = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    match (ports.next(), ports.next()) {
        (port, None) => Ok(port),
        _ => Err(LocalNodeError::SeveralNodes(name())),
    }
}

async fn is_free(port: u16) -> bool {
    for port in [port, port + BUS_OFFSET] {
        if TcpListener::bind(SocketAddr::from(([127, 0, 0, 1], port))).await.is_err() {
            return false;
        }
    }
    true
}
