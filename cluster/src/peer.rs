//! Key migration targets and their pooled connections.

use parking_lot::Mutex;
use rustidocs_runtime::client::connection::RespConnection;
use rustidocs_runtime::time::{Duration, Instant};

/// Idle connection timeout.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// Maximum number of idle connections.
const IDLE_CONNECTIONS_MAX: usize = 64;

/// A destination node for migrated keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MigrationTarget {
    /// Hostname or IP address.
    pub host: String,
    /// Client port.
    pub port: String,
    /// AUTH arguments; empty if the node has no password.
    pub auth: Vec<Vec<u8>>,
    /// Destination database index.
    pub database: i64,
}

/// A pool of connections to recent targets.
#[derive(Default)]
pub struct TargetPool {
    idle: Mutex<Vec<(MigrationTarget, Instant, RespConnection)>>,
}

impl TargetPool {
    /// Takes a live pooled connection to `target`.
    pub fn take(&self, target: &MigrationTarget) -> Option<RespConnection> {
        let mut idle = self.idle.lock();
        idle.retain(|(_, since, _)| since.elapsed() < IDLE_MAX);
        let place = idle.iter().position(|(known, ..)| known == target)?;
        Some(idle.swap_remove(place).2).filter(RespConnection::is_idle)
    }

    /// Number of idle connections.
    pub fn idle_count(&self) -> usize {
        self.idle.lock().len()
    }

    /// Returns a connection to the pool, unless the pool is full.
    pub fn release(&self, target: MigrationTarget, connection: RespConnection) {
        let mut idle = self.idle.lock();
        if idle.len() < IDLE_CONNECTIONS_MAX {
            idle.push((target, Instant::now(), connection));
        }
    }
}
