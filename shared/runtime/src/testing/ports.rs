//! Allocates ports that no concurrent test is using.
//!
//! A port is reserved with a file lock, which the OS releases when the process exits. Concurrent tests
//! therefore never share a port, even though nextest runs each in its own process. The ports and their bus
//! ports (port + 10,000) are below the ephemeral range.

use std::net::TcpListener;
use std::path::Path;

use parking_lot::Mutex;
use rustix::process::geteuid;

use crate::fs::{File, create_dir_all};
use crate::rng::Rng;

const FIRST: u64 = 10_500;
/// The upper limit for port allocation, chosen so that an allocated port never collides with a bus port, even
/// at the end of a consecutive range.
const LAST: u64 = FIRST + BUS_OFFSET as u64 - 100;

/// Offset from a port to its bus port.
pub const BUS_OFFSET: u16 = 10_000;

static TAKEN: Mutex<Vec<File>> = Mutex::new(Vec::new());

/// Reserves a free port on 127.0.0.1 whose bus port is also free. The reservation lasts until this process
/// exits.
pub fn free_port() -> u16 {
    consecutive_free_ports(1)
}

/// Reserves `count` consecutive ports and returns the first. Used for servers that need more than one port.
pub fn consecutive_free_ports(count: u16) -> u16 {
    // One directory per user, because users cannot write to each other's lock files.
    let folder = std::env::temp_dir().join(format!("rustidocs-test-ports-{}", geteuid().as_raw()));
    create_dir_all(&folder).expect("failed to create the port lock directory");
    let mut rng = Rng::from_system();
    for _ in 0..1_000 {
        let first = (FIRST + rng.below(LAST - FIRST)) as u16;
        let locks: Option<Vec<File>> =
            (first..first + count).map(|port| try_reserve(&folder, port)).collect();
        if let Some(locks) = locks {
            TAKEN.lock().extend(locks);
            return first;
        }
    }
    panic!("could not find {count} consecutive free ports between {FIRST} and {LAST}");
}

/// Tries to reserve a port. Returns `None` if another test has reserved it or it is already in use.
fn try_reserve(folder: &Path, port: u16) -> Option<File> {
    let lock = File::create(folder.join(port.to_string())).expect("failed to create the port lock file");
    let free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
    (lock.try_lock().is_ok() && free(port) && free(port + BUS_OFFSET)).then_some(lock)
}
