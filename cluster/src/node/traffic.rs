//! Per-connection byte and syscall counters, and the instantaneous rates reported by INFO.

use std::sync::atomic::{AtomicU64, Ordering};

use rustidocs_runtime::time::Instant;

/// Per-connection counters. Only the connection's task writes them, so workers do not contend on a cache
/// line.
#[derive(Default)]
pub struct ClientTraffic {
    input_bytes: AtomicU64,
    output_bytes: AtomicU64,
    reads: AtomicU64,
    writes: AtomicU64,
    commands: AtomicU64,
}

/// Increments a counter. The counter has only one writer, so an atomic add is not needed.
#[inline]
fn add(counter: &AtomicU64, more: u64) {
    counter.store(counter.load(Ordering::Relaxed) + more, Ordering::Relaxed);
}

impl ClientTraffic {
    /// Records a read of `bytes` bytes.
    #[inline]
    pub fn read(&self, bytes: usize) {
        add(&self.input_bytes, bytes as u64);
        add(&self.reads, 1);
    }

    /// Records a write of `bytes` bytes.
    #[inline]
    pub fn record_write(&self, bytes: usize) {
        add(&self.output_bytes, bytes as u64);
        add(&self.writes, 1);
    }

    /// Counts handled requests.
    #[inline]
    pub fn record_commands(&self, commands: u64) {
        add(&self.commands, commands);
    }

    /// Totals since the connection opened.
    pub fn total(&self) -> Traffic {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Traffic {
            input_bytes: load(&self.input_bytes),
            output_bytes: load(&self.output_bytes),
            reads: load(&self.reads),
            writes: load(&self.writes),
            commands: load(&self.commands),
        }
    }
}

/// Totals for one or more connections.
#[derive(Debug, Clone, Copy, Default)]
pub struct Traffic {
    /// Bytes received.
    pub input_bytes: u64,
    /// Bytes sent.
    pub output_bytes: u64,
    /// Number of non-empty reads.
    pub reads: u64,
    /// Number of writes.
    pub writes: u64,
    /// Number of handled requests.
    pub commands: u64,
}

impl Traffic {
    /// Returns the sum of two sets of traffic totals.
    pub fn plus(self, other: Traffic) -> Traffic {
        self.zip_with(other, u64::saturating_add)
    }

    /// Returns the increase since `earlier`.
    pub fn since(self, earlier: Traffic) -> Traffic {
        self.zip_with(earlier, u64::saturating_sub)
    }

    fn zip_with(self, other: Traffic, combine: impl Fn(u64, u64) -> u64) -> Traffic {
        Traffic {
            input_bytes: combine(self.input_bytes, other.input_bytes),
            output_bytes: combine(self.output_bytes, other.output_bytes),
            reads: combine(self.reads, other.reads),
            writes: combine(self.writes, other.writes),
            commands: combine(self.commands, other.commands),
        }
    }
}

/// Traffic between the last two samples.
#[derive(Default)]
pub struct Rates {
    last: Option<(Instant, Traffic)>,
    /// Per-second rates.
    pub per_second: Traffic,
}

impl Rates {
    /// Records a sample of the totals since startup.
    pub fn sample(&mut self, total: Traffic) {
        let now = Instant::now();
        if let Some((then, before)) = self.last.replace((now, total)) {
            let passed_ms = ((now - then).as_millis() as u64).max(1);
            self.per_second =
                total.zip_with(before, |now, then| now.saturating_sub(then) * 1_000 / passed_ms);
        }
    }
}
