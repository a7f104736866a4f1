//! The clients that have sent MONITOR, and the lines that they get.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use parking_lot::RwLock;
use rustidocs_runtime::time;

use super::clients::Client;
use crate::keyspace::database::Database;

/// Most bytes that wait for one monitor. A monitor that falls further behind is disconnected.
const UNSENT_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Most bytes of a request that a line shows. Escapes make a line up to four times as long.
const SHOWN_BYTES_MAX: usize = 1024 * 1024;

/// The monitors of a node.
#[derive(Default)]
pub struct Monitors {
    clients: RwLock<Vec<Arc<Client>>>,
    /// True if there is one. Every command reads this, and takes no lock.
    any: AtomicBool,
}

impl Monitors {
    /// True if a client monitors.
    #[inline]
    pub fn any(&self) -> bool {
        self.any.load(Ordering::Relaxed)
    }

    /// Makes a client a monitor, unless it is one.
    pub fn add(&self, client: &Arc<Client>) {
        let mut clients = self.clients.write();
        if !client.monitors.swap(true, Ordering::Relaxed) {
            clients.push(Arc::clone(client));
        }
        self.any.store(true, Ordering::Relaxed);
    }

    /// Ends the monitoring of a client. It gets no line after this. Returns false if it was no monitor.
    pub fn remove(&self, client: &Client) -> bool {
        if !client.monitors.swap(false, Ordering::Relaxed) {
            return false;
        }
        let mut clients = self.clients.write();
        clients.retain(|other| other.id != client.id);
        self.any.store(!clients.is_empty(), Ordering::Relaxed);
        true
    }

    /// Sends a request to all monitors. `origin` is the address of its client, or `lua`.
    pub fn feed(&self, database: Database, origin: &str, words: &[&[u8]]) {
        let line = line(time::now_us(), database, origin, words);
        for client in self.clients.read().iter() {
            if client.outbox.push(line.clone()) > UNSENT_BYTES_MAX {
                tracing::warn!(id = client.id, "a monitor does not take its lines: disconnected");
                client.outbox.close_for_limit();
            }
        }
    }
}

/// Encodes `+1700000000.000001 [0 127.0.0.1:5000] "get" "key"`.
fn line(now_us: u64, database: Database, origin: &str, words: &[&[u8]]) -> Bytes {
    let (seconds, micros, database) = (now_us / 1_000_000, now_us % 1_000_000, database.number());
    let mut line = format!("+{seconds}.{micros:06} [{database} {origin}]").into_bytes();
    let mut room = SHOWN_BYTES_MAX;
    // Writing to a Vec does not fail.
    for (index, word) in words.iter().enumerate() {
        if room == 0 {
            let _ = write!(line, " \"... ({} more arguments)\"", words.len() - index);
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

/// Appends a byte as redis-cli shows it between quotes.
fn escape(byte: u8, line: &mut Vec<u8>) {
    match byte {
        b'\'' => line.push(byte),
        0x07 => line.extend_from_slice(b"\\a"),
        0x08 => line.extend_from_slice(b"\\b"),
        _ => line.extend(byte.escape_ascii()),
    }
}
