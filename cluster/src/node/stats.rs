//! Counters of the node, for INFO.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use rustidocs_runtime::rng;
use rustidocs_runtime::time::Duration;

use super::clients::Clients;
use super::histogram::Histogram;
use super::latency::{Counts, Distribution};
use super::traffic::{Rates, Traffic};
use crate::command::CommandError;
use crate::keyspace::Keyspace;

/// Largest number of error codes that are counted by themselves. They have a limit because their texts can
/// come from requests of clients.
const ERROR_CODES_MAX: usize = 128;

/// Name under which all further codes are counted, as in Valkey.
const FURTHER_CODES: &str = "ERRORSTATS_OVERFLOW";

/// Counters since the start or the last CONFIG RESETSTAT.
pub struct Stats {
    connections: AtomicU64,
    rejected: AtomicU64,
    unblocked: AtomicU64,
    evicted: AtomicU64,
    counters: [AtomicU64; Counter::COUNT],
    by_command: Box<[CommandStats]>,
    /// The setting `latency-tracking`.
    tracks_latency: AtomicBool,
    /// The traffic of the clients at the last reset.
    traffic_before: Mutex<Traffic>,
    /// The present traffic of the clients.
    pub rates: Mutex<Rates>,
    /// The most memory that was seen in use, bytes.
    peak_bytes: AtomicU64,
    /// The counters of the keyspace at the last reset.
    lookups_before: Mutex<Lookups>,
    errors: Mutex<BTreeMap<String, u64>>,
    /// Durations of commands. They are counted only with `http-port`, where they can be read.
    pub command_durations: Histogram,
    /// Counters of the HTTP port.
    pub http: HttpStats,
}

/// Counters that only INFO reads.
#[derive(Debug, Clone, Copy)]
pub enum Counter {
    /// Clients that were disconnected because of `client-query-buffer-limit`.
    QueryLimitDisconnections,
    /// Clients that were disconnected because they did not read.
    OutputLimitDisconnections,
    /// Bytes that came from the primary.
    ReplicationInputBytes,
    /// Bytes that went to replicas.
    ReplicationOutputBytes,
    /// Replicas that needed a full sync of at least one range.
    FullSyncs,
    /// Replicas that got all that they lacked from the log.
    PartialSyncs,
    /// Time for removing expired keys in the background, microseconds.
    ExpiryMicros,
}

impl Counter {
    const COUNT: usize = Counter::ExpiryMicros as usize + 1;
}

/// Counters of the HTTP port, since the start.
#[derive(Default)]
pub struct HttpStats {
    /// Number of open connections.
    pub connections: AtomicUsize,
    /// Number of responses for each status.
    pub responses: Mutex<BTreeMap<u16, u64>>,
    /// Times from the head of a request to its response.
    pub durations: Histogram,
}

/// The counters of one command.
#[derive(Default)]
struct CommandStats {
    name: &'static str,
    /// Calls that are not in `durations`. So a call costs one addition with and without `latency-tracking`.
    calls: AtomicU64,
    /// The first call makes it, because most commands are never used.
    durations: OnceLock<Distribution>,
    nanos: AtomicU64,
    rejected: AtomicU64,
    failed: AtomicU64,
}

/// The statistics of one command.
pub struct CommandCalls {
    /// Its name, such as `get` or `config|get`.
    pub name: &'static str,
    /// Number of calls.
    pub calls: u64,
    /// Duration of all calls, microseconds.
    pub took_us: u64,
    /// Durations of the calls that ran here while `latency-tracking` was on.
    pub durations: Counts,
    /// Number of calls that were refused before they ran.
    pub rejected: u64,
    /// Number of calls that returned an error.
    pub failed: u64,
}

impl Stats {
    /// Counters with one row for each of these commands and subcommands.
    pub fn new(names: impl Iterator<Item = &'static str>) -> Stats {
        Stats {
            connections: AtomicU64::new(0),
            rejected: AtomicU64::new(0),
            unblocked: AtomicU64::new(0),
            evicted: AtomicU64::new(0),
            counters: Default::default(),
            tracks_latency: AtomicBool::new(false),
            traffic_before: Mutex::default(),
            rates: Mutex::default(),
            peak_bytes: AtomicU64::new(0),
            by_command: names.map(|name| CommandStats { name, ..CommandStats::default() }).collect(),
            lookups_before: Mutex::default(),
            errors: Mutex::default(),
            command_durations: Histogram::default(),
            http: HttpStats::default(),
        }
    }
}

/// Statistics of forwarding, and the id of this process for nodes that forward to it.
pub struct Proxy {
    /// A random number, which changes with each start.
    pub run: u64,
    /// Number of forwarded requests. The parts of split ones count too.
    pub forwarded: AtomicU64,
    /// Number of split requests.
    pub split: AtomicU64,
    /// Number of requests that were sent again.
    pub again: AtomicU64,
    /// Number of open connections that belong to a single client.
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

/// Counters of the keyspace's partitions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Lookups {
    /// Number of look-ups that found their key.
    pub hits: u64,
    /// Number of look-ups that did not find it.
    pub misses: u64,
    /// Number of keys that were removed because their deadline had passed.
    pub expired: u64,
    /// Number of fields of hashes that were removed for that reason.
    pub expired_fields: u64,
}

impl Lookups {
    /// The counts since the start.
    fn of(keyspace: &Keyspace) -> Lookups {
        keyspace.stats().fold(Lookups::default(), |sum, stats| Lookups {
            hits: sum.hits + stats.hits(),
            misses: sum.misses + stats.misses(),
            expired: sum.expired + stats.expired(),
            expired_fields: sum.expired_fields + stats.expired_fields(),
        })
    }
}

impl Stats {
    /// Counts an accepted client.
    pub fn connected(&self) {
        self.connections.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a client that was refused because of `maxclients`.
    pub fn rejected(&self) {
        self.rejected.fetch_add(1, Ordering::Relaxed);
    }

    /// Adds to a counter.
    pub fn count(&self, counter: Counter, more: u64) {
        self.counters[counter as usize].fetch_add(more, Ordering::Relaxed);
    }

    /// The value of a counter.
    pub fn counted(&self, counter: Counter) -> u64 {
        self.counters[counter as usize].load(Ordering::Relaxed)
    }

    /// Turns the recording of each command's durations on or off.
    pub fn track_latency(&self, is_on: bool) {
        self.tracks_latency.store(is_on, Ordering::Relaxed);
    }

    /// Takes the memory in use as a sample, bytes. Returns the largest sample.
    pub fn sample_memory(&self, used: u64) -> u64 {
        self.peak_bytes.fetch_max(used, Ordering::Relaxed).max(used)
    }

    /// The traffic of all clients since the last reset.
    pub fn traffic(&self, clients: &Clients) -> Traffic {
        clients.traffic().since(*self.traffic_before.lock())
    }

    /// Counts a blocked client that was served.
    pub fn unblocked(&self) {
        self.unblocked.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts evicted keys.
    pub fn evicted(&self, keys: u64) {
        self.evicted.fetch_add(keys, Ordering::Relaxed);
    }

    /// Counts calls of the command or subcommand in this row, and their duration. Each counts with their
    /// mean. A forwarded call has no duration.
    pub fn called(&self, row: usize, calls: u64, took: Duration) {
        let (Some(stats), took_ns) = (self.by_command.get(row), took.as_nanos() as u64) else { return };
        stats.nanos.fetch_add(took_ns, Ordering::Relaxed);
        if took_ns > 0 && self.tracks_latency.load(Ordering::Relaxed) {
            stats.durations.get_or_init(Distribution::default).add(calls, took_ns / calls.max(1));
        } else {
            stats.calls.fetch_add(calls, Ordering::Relaxed);
        }
    }

    /// Counts a call that was refused before it ran.
    #[cold]
    pub fn command_rejected(&self, index: usize) {
        if let Some(stats) = self.by_command.get(index) {
            stats.rejected.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Counts a call that returned an error.
    #[cold]
    pub fn command_failed(&self, index: usize) {
        if let Some(stats) = self.by_command.get(index) {
            stats.failed.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Counts an error reply.
    pub fn failed(&self, error: &CommandError) {
        let code = error.code();
        let mut errors = self.errors.lock();
        let is_counted = errors.len() < ERROR_CODES_MAX || errors.contains_key(&code);
        *errors.entry(if is_counted { code } else { FURTHER_CODES.to_owned() }).or_default() += 1;
    }

    /// Number of connections, refused connections, served blocked clients, and evicted keys.
    pub fn totals(&self) -> [u64; 4] {
        [&self.connections, &self.rejected, &self.unblocked, &self.evicted]
            .map(|counter| counter.load(Ordering::Relaxed))
    }

    /// The counters of each command and subcommand, in the order of their rows.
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

    /// The counts of the keyspace since the last reset.
    pub fn lookups(&self, keyspace: &Keyspace) -> Lookups {
        let (now, before) = (Lookups::of(keyspace), *self.lookups_before.lock());
        Lookups {
            hits: now.hits.saturating_sub(before.hits),
            misses: now.misses.saturating_sub(before.misses),
            expired: now.expired.saturating_sub(before.expired),
            expired_fields: now.expired_fields.saturating_sub(before.expired_fields),
        }
    }

    /// Number of replies for each error code.
    pub fn errors(&self) -> Vec<(String, u64)> {
        self.errors.lock().iter().map(|(code, count)| (code.clone(), *count)).collect()
    }

    /// Resets all counters.
    pub fn reset(&self, keyspace: &Keyspace, clients: &Clients) {
        *self.traffic_before.lock() = clients.traffic();
        self.by_command.iter().filter_map(|stats| stats.durations.get()).for_each(Distribution::clear);
        *self.lookups_before.lock() = Lookups::of(keyspace);
        let totals = [&self.connections, &self.rejected, &self.unblocked, &self.evicted];
        let by_command = self.by_command.iter();
        let by_command =
            by_command.flat_map(|stats| [&stats.calls, &stats.nanos, &stats.rejected, &stats.failed]);
        let all = totals.into_iter().chain(&self.counters).chain(by_command);
        all.for_each(|counter| counter.store(0, Ordering::Relaxed));
        self.errors.lock().clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_error_is_left_out_of_the_count() {
        let stats = Stats::new(std::iter::empty());
        let codes = 2 * ERROR_CODES_MAX as u64;
        (0..codes).for_each(|code| stats.failed(&CommandError::owned(format!("CODE{code} of a client"))));
        let errors = stats.errors();
        assert_eq!(errors.len(), ERROR_CODES_MAX + 1);
        assert_eq!(errors.iter().map(|(_, count)| count).sum::<u64>(), codes);
    }
}
