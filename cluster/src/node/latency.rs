//! Per-command latency distributions, and the spikes recorded by the latency monitor.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time::{self, Duration};

use crate::config::Config;

/// Base-2 logarithm of the number of buckets per power of two. A bucket's width is therefore at most 1/32 of
/// its value.
const PRECISION_BITS: u32 = 5;

/// Durations are clamped to this many nanoseconds (about 18 minutes).
const DURATION_NS_MAX: u64 = (1 << 40) - 1;

/// Maximum number of spikes retained per event, as in Redis.
const SPIKES_MAX: usize = 160;

/// A histogram that uses wider buckets for longer durations. Workers update it without locking.
pub struct Distribution(Box<[AtomicU64]>);

impl Default for Distribution {
    fn default() -> Distribution {
        Distribution((0..=bucket(DURATION_NS_MAX)).map(|_| AtomicU64::new(0)).collect())
    }
}

#[inline]
fn bucket(duration_ns: u64) -> usize {
    let shift = (duration_ns | 1).ilog2().saturating_sub(PRECISION_BITS);
    ((u64::from(shift) << PRECISION_BITS) + (duration_ns >> shift)) as usize
}

/// A bucket's maximum duration, in nanoseconds.
fn upper_bound_ns(bucket: usize) -> u64 {
    let shift = (bucket >> PRECISION_BITS).saturating_sub(1);
    (((bucket - (shift << PRECISION_BITS)) as u64 + 1) << shift) - 1
}

impl Distribution {
    /// Records `count` events, each lasting `each_ns` nanoseconds.
    #[inline]
    pub fn add(&self, count: u64, each_ns: u64) {
        self.0[bucket(each_ns.min(DURATION_NS_MAX))].fetch_add(count, Ordering::Relaxed);
    }

    /// Returns a snapshot of the counts.
    pub fn counts(&self) -> CumulativeCounts {
        let counts = self.0.iter().map(|count| count.load(Ordering::Relaxed)).enumerate();
        let mut sum = 0;
        let used = counts.filter(|(_, count)| *count > 0).map(|(bucket, count)| {
            sum += count;
            (upper_bound_ns(bucket), sum)
        });
        CumulativeCounts(used.collect())
    }

    /// Clears all counts.
    pub fn clear(&self) {
        self.0.iter().for_each(|count| count.store(0, Ordering::Relaxed));
    }
}

/// Durations in nanoseconds, in ascending order, each paired with its cumulative event count.
#[derive(Default)]
pub struct CumulativeCounts(Vec<(u64, u64)>);

impl CumulativeCounts {
    /// Total number of events.
    pub fn total(&self) -> u64 {
        self.0.last().map_or(0, |(_, sum)| *sum)
    }

    /// The given percentile in nanoseconds, or 0 if there are no events.
    pub fn percentile_ns(&self, percent: f64) -> u64 {
        let rank = ((self.total() as f64 * percent / 100.0).ceil() as u64).min(self.total());
        self.0.iter().find(|(_, sum)| *sum >= rank).map_or(0, |(bound, _)| *bound)
    }

    /// Cumulative counts for the LATENCY HISTOGRAM buckets: powers of two from 1,024 ns, in whole
    /// microseconds. Empty buckets are omitted.
    pub fn power_of_two_buckets_us(&self) -> BTreeMap<u64, u64> {
        let bound_us = |bound_ns: u64| (bound_ns + 1).next_power_of_two().max(1_024) / 1_000;
        // If several buckets map to the same bound, the last cumulative count is used.
        self.0.iter().map(|(bound_ns, sum)| (bound_us(*bound_ns), *sum)).collect()
    }
}

/// An event's peak latency within one second.
#[derive(Debug, Clone, Copy)]
pub struct Spike {
    /// Unix time in seconds.
    pub at_s: u64,
    /// Duration in milliseconds.
    pub took_ms: u64,
}

/// One event's spike history.
#[derive(Debug, Clone, Default)]
pub struct LatencyHistory {
    /// Recent spikes, oldest first.
    pub spikes: VecDeque<Spike>,
    /// All-time maximum, in milliseconds.
    pub longest_ms: u64,
}

/// Events that took at least `latency-monitor-threshold`, keyed by Redis event name.
#[derive(Default)]
pub struct LatencyMonitor(Mutex<BTreeMap<&'static str, LatencyHistory>>);

impl LatencyMonitor {
    /// Records an event if it reaches the threshold.
    #[inline]
    pub fn record(&self, event: &'static str, took: Duration, config: &Config) {
        if took >= config.latency_threshold {
            self.add(event, took.as_millis() as u64);
        }
    }

    #[cold]
    fn add(&self, event: &'static str, took_ms: u64) {
        let (mut events, at_s) = (self.0.lock(), time::now_ms() / 1_000);
        let history = events.entry(event).or_default();
        history.longest_ms = history.longest_ms.max(took_ms);
        match history.spikes.back_mut() {
            Some(last) if last.at_s == at_s => last.took_ms = last.took_ms.max(took_ms),
            _ => history.spikes.push_back(Spike { at_s, took_ms }),
        }
        if history.spikes.len() > SPIKES_MAX {
            history.spikes.pop_front();
        }
    }

    /// All events with spikes, sorted by name.
    pub fn all(&self) -> BTreeMap<&'static str, LatencyHistory> {
        self.0.lock().clone()
    }

    /// Clears the events selected by `is_chosen` and returns the number of events cleared.
    pub fn reset(&self, is_chosen: impl Fn(&str) -> bool) -> usize {
        let mut events = self.0.lock();
        let before = events.len();
        events.retain(|name, _| !is_chosen(name));
        before - events.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bucket_upper_bound_has_bounded_relative_error() {
        let around_doublings = (1..40).flat_map(|bits| [(1 << bits) - 1, 1 << bits, (1 << bits) + 1]);
        for duration in (0..5_000).chain(around_doublings) {
            let bound = upper_bound_ns(bucket(duration));
            assert!((duration..=duration + duration / 32).contains(&bound), "{duration}: {bound}");
        }
    }

    #[test]
    fn percentiles_and_histogram_count_every_event() {
        let distribution = Distribution::default();
        for (count, each_ns) in [(50, 500), (40, 1_023), (9, 20_000), (1, u64::MAX)] {
            distribution.add(count, each_ns);
        }
        let counts = distribution.counts();
        let percentiles = [0.0, 50.0, 51.0, 99.0, 100.0].map(|percent| counts.percentile_ns(percent));
        assert_eq!(percentiles, [503, 503, 1_023, 20_479, DURATION_NS_MAX]);
        assert_eq!(
            Vec::from_iter(counts.power_of_two_buckets_us()),
            [(1, 90), (32, 99), (1_099_511_627, 100)]
        );
    }
}
