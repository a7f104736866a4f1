//! Counters of the service, and the text of `/metrics`.

mod histogram;
mod text;

use std::sync::atomic::{AtomicU64, Ordering};

pub use histogram::Histogram;

/// Counters and gauges of the whole service. They are updated without locks, and read only for `/metrics`.
#[derive(Debug, Default)]
pub struct Metrics {
    /// Documents open now.
    pub rooms: Gauge,
    /// WebSocket clients connected now.
    pub clients: Gauge,
    /// Edits that are being written to the log now. There are many if the cluster is slow or cannot be
    /// reached.
    pub edits_waiting: Gauge,
    /// Documents closed because the cluster did not answer in time.
    pub away_total: Counter,
    /// WebSocket clients ever connected.
    pub clients_total: Counter,
    /// Edits received from WebSocket clients.
    pub edits_received_total: Counter,
    /// Edits from elsewhere that arrived on a channel and were applied.
    pub edits_heard_total: Counter,
    /// Bytes of messages received from WebSocket clients.
    pub received_bytes_total: Counter,
    /// Bytes of messages sent to WebSocket clients.
    pub sent_bytes_total: Counter,
    /// Clients refused or closed because of the data that they sent.
    pub refused_total: Counter,
    /// Clients closed because they read too slowly.
    pub too_slow_total: Counter,
    /// Messages on a document's channel, or entries of its log, that were not applied because they are
    /// malformed or hostile.
    pub bad_messages_total: Counter,
    /// Documents rebuilt from their snapshot and log after damage.
    pub rebuilt_total: Counter,
    /// Snapshots written.
    pub snapshots_total: Counter,
    /// States that were written, each in the place of a log.
    pub states_total: Counter,
    /// Snapshots that could not be written.
    pub snapshot_failures_total: Counter,
    /// Time that rooms spent encoding snapshots. Edits wait meanwhile.
    pub snapshot_stall: Histogram,
    /// Time from publishing an edit to its return on the channel.
    pub seen: Histogram,
    /// Time from publishing an edit to the reply that confirms it as saved.
    pub saved: Histogram,
}

/// A number that only grows.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    /// Adds to the counter.
    pub fn add(&self, count: u64) {
        self.0.fetch_add(count, Ordering::Relaxed);
    }

    /// Returns the value.
    pub fn value(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// The current number of something.
#[derive(Debug, Default)]
pub struct Gauge(AtomicU64);

impl Gauge {
    /// Adds one.
    pub fn up(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    /// Subtracts one.
    pub fn down(&self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }

    /// Returns the value.
    pub fn value(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}
