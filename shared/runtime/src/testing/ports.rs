//! Ports that no other test uses at the same time.
//!
//! A port is reserved by a lock on a file. The operating system releases the lock when the process ends. So
//! tests that run at the same time never share a port, although nextest runs each in its own process. The
//! ports, and their bus ports (port + 10,000), are below the system's range for outgoing connections.

use std::net::TcpListener;
use std::path::Path;

use parking_lot::Mutex;

use crate::fs::{File, create_dir_all};
use crate::rng::Rng;

const FIRST: u64 = 10_500;
/// No port is the bus port of another one, also at the end of a row.
const LAST: u64 = FIRST + BUS_OFFSET as u64 - 100;

/// Difference between a port and its bus port.
pub const BUS_OFFSET: u16 = 10_000;

static TAKEN: Mutex<Vec<File>> = Mutex::new(Vec::new());

/// A free port on 127.0.0.1, whose bus port is free too. No other test gets it before this process ends.
pub fn free_port() -> u16 {
    free_ports_in_a_row(1)
}

/// The first of `count` such ports with consecutive numbers, for servers that need several.
pub fn free_ports_in_a_row(count: u16) -> u16 {
    let folder = std::env::temp_dir().join("rustidocs-test-ports");
    create_dir_all(&folder).expect("a folder for the locks of ports");
    let mut rng = Rng::from_system();
    for _ in 0..1_000 {
        let first = (FIRST + rng.below(LAST - FIRST)) as u16;
        let locks: Option<Vec<File>> = (first..first + count).map(|port| take(&folder, port)).collect();
        if let Some(locks) = locks {
            TAKEN.lock().extend(locks);
            return first;
        }
    }
    panic!("no {count} free ports in a row between {FIRST} and {LAST}");
}

/// Locks this port. Returns `None` if another test has it, or if a program listens there.
fn take(folder: &Path, port: u16) -> Option<File> {
    let lock = File::create(folder.join(port.to_string())).expect("the lock of a port");
    let free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
    (lock.try_lock().is_ok() && free(port) && free(port + BUS_OFFSET)).then_some(lock)
}
