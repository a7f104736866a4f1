//! Node counters for INFO.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use rustidocs_runtime::rng;
use rustidocs_runtime::time::Duration;

use super::clients::Clients;
use super::histogram::Histogram;
use super::latency::{CumulativeCounts, Distribution};
use super::traffic::{Rates, Traffic};
use crate::command::CommandError;
use crate::keyspace::Keyspace;

/// Maximum number of error codes tracked individually. Capped because codes can come from client requests.
const ERROR_CODES_MAX: usize = 128;

/// The catch-all name for error codes beyond the tracking limit, as in Valkey.
const FURTHER_CODES: &str = "ERRORSTATS_OVERFLOW";

/// Counters since startup or the last CONFIG RESETSTAT.
#[derive(Default)]
pub struct Stats {
    counters: [AtomicU64; Counter::COUNT],
    by_command: Box<[CommandStats]>,
    /// The `latency-tracking` setting.
    tracks_latency: AtomicBool,
    /// Client traffic at the last reset.
    traffic_before: Mutex<Traffic>,
    /// Current client traffic rates.
    pub rates: Mutex<Rates>,
    /// Peak observed memory usage, in bytes.
    peak_bytes: AtomicU64,
    /// Keyspace counters at the last reset.
    lookups_before: Mutex<KeyspaceCounters>,
    errors: Mutex<BTreeMap<String, u64>>,
    /// Command durations. These are exposed over HTTP, so they are only recorded when `http-port` is set.
    pub command_durations: Histogram,
    /// HTTP counters.
    pub http: HttpStats,
}

/// Counters that are reported by INFO and the metrics endpoint.
#[derive(Debug, Clone, Copy)]
pub enum Counter {
    /// Accepted connections.
    Connections,
    /// Connections rejected due to limits or protected mode.
    RejectedConnections,
    /// Blocked clients that were served.
    UnblockedClients,
    /// Keys evicted due to `maxmemory`.
    EvictedKeys,
    /// Clients disconnected for exceeding `client-query-buffer-limit`.
    QueryLimitDisconnections,
    /// Clients disconnected for not reading their output.
    OutputLimitDisconnections,
    /// Bytes received from the primary.
    ReplicationInputBytes,
    /// Bytes sent to replicas.
    ReplicationOutputBytes,
    /// Replicas that needed a full sync of at least one range.
    FullSyncs,
    /// Number of replicas that caught up with a partial sync.
    PartialSyncs,
    /// Time spent on background key expiry, in microseconds.
    ExpiryMicros,
}

impl Counter {
    const COUNT: usize = Counter::ExpiryMicros as usize + 1;
}

/// HTTP counters since startup.
#[derive(Default)]
pub struct HttpStats {
    /// Number of open connections.
    pub connections: AtomicUsize,
    /// Response counts by status code.
    pub responses: Mutex<BTreeMap<u16, u64>>,
    /// Time from receiving the request headers to sending the response.
    pub durations: Histogram,
}

/// Per-command counters.
#[derive(Default)]
struct CommandStats {
    name: &'static str,
    /// Number of calls that are not recorded in `durations`. Counting them separately means that each call
    /// updates only one counter, whether or not `latency-tracking` is enabled.
    calls: AtomicU64,
    /// Initialized on first call, since most commands are never used.
    durations: OnceLock<Distribution>,
    nanos: AtomicU64,
    rejected: AtomicU64,
    failed: AtomicU64,
}

/// Statistics for one command.
pub struct CommandCalls {
    /// The command name, such as `get` or `config|get`.
    pub name: &'static str,
    /// Number of calls.
    pub calls: u64,
    /// Total duration, in microseconds.
    pub took_us: u64,
    /// Durations of calls executed locally with `latency-tracking` on.
    pub durations: CumulativeCounts,
    /// Number of calls rejected before execution.
    pub rejected: u64,
    /// Number of calls that returned an error.
    pub failed: u64,
}

impl Stats {
    /// Creates counters with one row per command and subcommand.
    pub fn new(names: impl Iterator<Item = &'static str>) -> Stats {
        let by_command = names.map(|name| CommandStats { name, ..CommandStats::default() }).collect();
        Stats { by_command, ..Stats::default() }
    }
}

/// Forwarding statistics, and the ID that identifies this process to the nodes that forward requests to it.
pub struct Proxy {
    /// A random number, regenerated on each start.
    pub run: u64,
    /// Number of forwarded requests, including parts of split requests.
    pub forwarded: AtomicU64,
    /// Number of split requests.
    pub split: AtomicU64,
    /// Number of retried requests.
    pub again: AtomicU64,
    /// Number of open dedicated connections.
    pub dedicated: Arc<AtomicUsize>,
}

impl Default for Proxy {
    fn default() -> Proxy {
        Proxy {
            run: rng::random_u64(),
            forwarded: AtomicU64::new(0),
            split: AtomicU64::new(0),
            again: AtomicU64::new(0),
            dedicated: Arc::default(),
        }
    }
}

/// Keyspace partition counters.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct KeyspaceCounters {
    /// Number of successful key lookups.
    pub hits: u64,
    /// Number of failed key lookups.
    pub misses: u64,
    /// Number of expired keys removed.
    pub expired: u64,
    /// Number of expired hash fields removed.
    pub expired_fields: u64,
}

impl KeyspaceCounters {
    /// Reads the keyspace's cumulative counters since startup.
    fn from_keyspace(keyspace: &Keyspace) -> KeyspaceCounters {
        keyspace.stats().fold(KeyspaceCounters::default(), |sum, stats| KeyspaceCounters {
            hits: sum.hits + stats.hits(),
            misses: sum.misses + stats.misses(),
            expired: sum.expired + stats.expired(),
            expired_fields: sum.expired_fields + stats.expired_fields(),
        })
    }
}

impl Stats {
    /// Adds to a counter.
    pub fn increment(&self, counter: Counter, more: u64) {
        self.counters[counter as usize].fetch_add(more, Ordering::Relaxed);
    }

    /// The value of a counter.
    pub fn counter_value(&self, counter: Counter) -> u64 {
        self.counters[counter as usize].load(Ordering::Relaxed)
    }

    /// Enables or disables per-command latency tracking.
    pub fn track_latency(&self, is_on: bool) {
        self.tracks_latency.store(is_on, Ordering::Relaxed);
    }

    /// Records a memory usage sample in bytes and returns the peak.
    pub fn sample_memory(&self, used: u64) -> u64 {
        self.peak_bytes.fetch_max(used, Ordering::Relaxed).max(used)
    }

    /// Total client traffic since the last reset.
    pub fn traffic(&self, clients: &Clients) -> Traffic {
        clients.traffic().since(*self.traffic_before.lock())
    }

    /// Records calls to the command or subcommand in `row`, using the mean duration for each call. No
    /// duration is recorded for forwarded calls.
    pub fn record_calls(&self, row: usize, calls: u64, took: Duration) {
        let (Some(stats), took_ns) = (self.by_command.get(row), took.as_nanos() as u64) else { return };
        stats.nanos.fetch_add(took_ns, Ordering::Relaxed);
        if took_ns > 0 && self.tracks_latency.load(Ordering::Relaxed) {
            stats.durations.get_or_init(Distribution::default).add(calls, took_ns / calls.max(1));
        } else {
            stats.calls.fetch_add(calls, Ordering::Relaxed);
        }
    }

    /// Counts a call rejected before execution.
    #[cold]
    pub fn record_rejected_call(&self, index: usize) {
        if let Some(stats) = self.by_command.get(index) {
            stats.rejected.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Counts a call that returned an error.
    #[cold]
    pub fn record_failed_call(&self, index: usize) {
        if let Some(stats) = self.by_command.get(index) {
            stats.failed.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Counts an error reply.
    pub fn record_error(&self, error: &CommandError) {
        let code = error.code();
        let mut errors = self.errors.lock();
        let is_counted = errors.len() < ERROR_CODES_MAX || errors.contains_key(&code);
        *errors.entry(if is_counted { code } else { FURTHER_CODES.to_owned() }).or_default() += 1;
    }

    /// Counters for each command and subcommand, in row order.
    pub fn by_command(&self) -> impl Iterator<Item = CommandCalls> {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        self.by_command.iter().map(move |stats| {
            let durations = stats.durations.get().map(Distribution::counts).unwrap_or_default();
            CommandCalls {
                name: stats.name,
                calls: load(&stats.calls) + durations.total(),
                durations,
                took_us: load(&stats.nanos) / 1_000,
                rejected: load(&stats.rejected),
                failed: load(&stats.failed),
            }
        })
    }

    /// The name of the command or subcommand in a row.
    pub fn row_name(&self, row: usize) -> Option<&'static str> {
        self.by_command.get(row).map(|stats| stats.name)
    }

    /// Keyspace counters since the last reset.
    pub fn lookups(&self, keyspace: &Keyspace) -> KeyspaceCounters {
        let (now, before) = (KeyspaceCounters::from_keyspace(keyspace), *self.lookups_before.lock());
        KeyspaceCounters {
            hits: now.hits.saturating_sub(before.hits),
            misses: now.misses.saturating_sub(before.misses),
            expired: now.expired.saturating_sub(before.expired),
            expired_fields: now.expired_fields.saturating_sub(before.expired_fields),
        }
    }

    /// Reply counts by error code.
    pub fn errors(&self) -> Vec<(String, u64)> {
        self.errors.lock().iter().map(|(code, count)| (code.clone(), *count)).collect()
    }

    /// Resets all counters.
    pub fn reset(&self, keyspace: &Keyspace, clients: &Clients) {
        *self.traffic_before.lock() = clients.traffic();
        self.by_command.iter().filter_map(|stats| stats.durations.get()).for_each(Distribution::clear);
        *self.lookups_before.lock() = KeyspaceCounters::from_keyspace(keyspace);
        let by_command = self.by_command.iter();
        let by_command =
            by_command.flat_map(|stats| [&stats.calls, &stats.nanos, &stats.rejected, &stats.failed]);
        let all = self.counters.iter().chain(by_command);
        all.for_each(|counter| counter.store(0, Ordering::Relaxed));
        self.errors.lock().clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_error_is_counted() {
        let stats = Stats::new(std::iter::empty());
        let codes = 2 * ERROR_CODES_MAX as u64;
        (0..codes)
            .for_each(|code| stats.record_error(&CommandError::owned(format!("CODE{code} of a client"))));
        let errors = stats.errors();
        assert_eq!(errors.len(), ERROR_CODES_MAX + 1);
        assert_eq!(errors.iter().map(|(_, count)| count).sum::<u64>(), codes);
    }
}
