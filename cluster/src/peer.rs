//! Nodes that keys are sent to, and open connections to them.

use parking_lot::Mutex;
use rustidocs_runtime::client::connection::Connection;
use rustidocs_runtime::time::{Duration, Instant};

/// Time until an unused connection is closed.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// Largest number of unused connections that are kept.
const IDLE_CONNECTIONS_MAX: usize = 64;

/// A node that keys are sent to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    /// Its name or IP.
    pub host: String,
    /// Its port for clients.
    pub port: String,
    /// The arguments of AUTH; none if the node has no password.
    pub auth: Vec<Vec<u8>>,
    /// The number of the database that gets the keys.
    pub database: i64,
}

/// Connections to recent targets, to be used again.
#[derive(Default)]
pub struct Targets {
    idle: Mutex<Vec<(Target, Instant, Connection)>>,
}

impl Targets {
    /// A connection to this node that was kept and still stands.
    pub fn take(&self, target: &Target) -> Option<Connection> {
        let mut idle = self.idle.lock();
        idle.retain(|(_, since, _)| since.elapsed() < IDLE_MAX);
        let place = idle.iter().position(|(known, ..)| known == target)?;
        Some(idle.swap_remove(place).2).filter(Connection::is_quiet)
    }

    /// Number of connections that are kept.
    pub fn kept(&self) -> usize {
        self.idle.lock().len()
    }

    /// Keeps a connection for the next keys, if there is room.
    pub fn keep(&self, target: Target, connection: Connection) {
        let mut idle = self.idle.lock();
        if idle.len() < IDLE_CONNECTIONS_MAX {
            idle.push((target, Instant::now(), connection));
        }
    }
}
