//! MONITOR clients and their output.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use parking_lot::RwLock;
use rustidocs_runtime::time;

use super::clients::ClientInfo;
use crate::keyspace::database::Database;

/// Maximum number of bytes queued per monitor. A monitor that falls further behind is disconnected.
const UNSENT_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Maximum number of request bytes shown per line. Escaping can make the line up to four times this size.
const SHOWN_BYTES_MAX: usize = 1024 * 1024;

/// The node's MONITOR clients.
#[derive(Default)]
pub struct Monitors {
    clients: RwLock<Vec<Arc<ClientInfo>>>,
    /// True if there are any monitors. Read by every command without locking.
    any: AtomicBool,
}

impl Monitors {
    /// True if any client is monitoring.
    #[inline]
    pub fn is_active(&self) -> bool {
        self.any.load(Ordering::Relaxed)
    }

    /// Registers a client as a monitor if it is not one already.
    pub fn add(&self, client: &Arc<ClientInfo>) {
        let mut clients = self.clients.write();
        if !client.monitors.swap(true, Ordering::Relaxed) {
            clients.push(Arc::clone(client));
        }
        self.any.store(true, Ordering::Relaxed);
    }

    /// Unregisters a monitor, which receives no further output. Returns false if it was not a monitor.
    pub fn remove(&self, client: &ClientInfo) -> bool {
        if !client.monitors.swap(false, Ordering::Relaxed) {
            return false;
        }
        let mut clients = self.clients.write();
        clients.retain(|other| other.id != client.id);
        self.any.store(!clients.is_empty(), Ordering::Relaxed);
        true
    }

    /// Sends a request to all monitors. `origin` is the client address, or `lua`.
    pub fn feed(&self, database: Database, origin: &str, argv: &[&[u8]]) {
        let line = format_line(time::now_us(), database, origin, argv);
        for client in self.clients.read().iter() {
            if client.outbox.push(line.clone()) > UNSENT_BYTES_MAX {
                tracing::warn!(id = client.id, "disconnecting a slow MONITOR client");
                client.outbox.close_for_limit();
            }
        }
    }
}

/// Formats a line of MONITOR output, such as `+1700000000.000001 [0 127.0.0.1:5000] "get" "key"`.
fn format_line(now_us: u64, database: Database, origin: &str, argv: &[&[u8]]) -> Bytes {
    let (seconds, micros, database) = (now_us / 1_000_000, now_us % 1_000_000, database.number());
    let mut line = format!("+{seconds}.{micros:06} [{database} {origin}]").into_bytes();
    let mut room = SHOWN_BYTES_MAX;
    // Writing to a Vec cannot fail.
    for (index, word) in argv.iter().enumerate() {
        if room == 0 {
            let _ = write!(line, " \"... ({} more arguments)\"", argv.len() - index);
            break;
        }
        let (shown, rest) = word.split_at(word.len().min(room));
        room = room.saturating_sub(word.len() + 1);
        line.extend_from_slice(b" \"");
        shown.iter().for_each(|byte| escape(*byte, &mut line));
        if !rest.is_empty() {
            let _ = write!(line, "... ({} more bytes)", rest.len());
        }
        line.push(b'"');
    }
    line.extend_from_slice(b"\r\n");
    line.into()
}

/// Appends a byte, escaped as in redis-cli's quoted strings.
fn escape(byte: u8, line: &mut Vec<u8>) {
    match byte {
        b'\'' => line.push(byte),
        0x07 => line.extend_from_slice(b"\\a"),
        0x08 => line.extend_from_slice(b"\\b"),
        _ => line.extend(byte.escape_ascii()),
    }
}
