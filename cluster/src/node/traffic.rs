//! Bytes and system calls of connections, and the rates that INFO calls instantaneous.

use std::sync::atomic::{AtomicU64, Ordering};

use rustidocs_runtime::time::Instant;

/// The counters of one connection. Only its own task adds to them, so workers share no cache line for this.
#[derive(Default)]
pub struct ClientTraffic {
    input_bytes: AtomicU64,
    output_bytes: AtomicU64,
    reads: AtomicU64,
    writes: AtomicU64,
    commands: AtomicU64,
}

/// Adds to a counter that has one writer. That needs no atomic addition.
#[inline]
fn add(counter: &AtomicU64, more: u64) {
    counter.store(counter.load(Ordering::Relaxed) + more, Ordering::Relaxed);
}

impl ClientTraffic {
    /// Counts a read of this many bytes.
    #[inline]
    pub fn read(&self, bytes: usize) {
        add(&self.input_bytes, bytes as u64);
        add(&self.reads, 1);
    }

    /// Counts a write of this many bytes.
    #[inline]
    pub fn wrote(&self, bytes: usize) {
        add(&self.output_bytes, bytes as u64);
        add(&self.writes, 1);
    }

    /// Counts handled requests.
    #[inline]
    pub fn ran(&self, commands: u64) {
        add(&self.commands, commands);
    }

    /// The counts since the connection began.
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

/// The counts of one or more connections.
#[derive(Debug, Clone, Copy, Default)]
pub struct Traffic {
    /// Bytes that were received.
    pub input_bytes: u64,
    /// Bytes that were sent.
    pub output_bytes: u64,
    /// Number of reads that returned bytes.
    pub reads: u64,
    /// Number of writes.
    pub writes: u64,
    /// Number of handled requests.
    pub commands: u64,
}

impl Traffic {
    /// The sum of both.
    pub fn plus(self, other: Traffic) -> Traffic {
        self.with(other, u64::saturating_add)
    }

    /// The growth since earlier counts.
    pub fn since(self, earlier: Traffic) -> Traffic {
        self.with(earlier, u64::saturating_sub)
    }

    fn with(self, other: Traffic, combine: impl Fn(u64, u64) -> u64) -> Traffic {
        Traffic {
            input_bytes: combine(self.input_bytes, other.input_bytes),
            output_bytes: combine(self.output_bytes, other.output_bytes),
            reads: combine(self.reads, other.reads),
            writes: combine(self.writes, other.writes),
            commands: combine(self.commands, other.commands),
        }
    }
}

/// The traffic in the time between the last two samples.
#[derive(Default)]
pub struct Rates {
    last: Option<(Instant, Traffic)>,
    /// The counts for one second.
    pub per_second: Traffic,
}

impl Rates {
    /// Takes the counts since the start as a sample.
    pub fn sample(&mut self, total: Traffic) {
        let now = Instant::now();
        if let Some((then, before)) = self.last.replace((now, total)) {
            let passed_ms = ((now - then).as_millis() as u64).max(1);
            self.per_second = total.with(before, |now, then| now.saturating_sub(then) * 1_000 / passed_ms);
        }
    }
}
