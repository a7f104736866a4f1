//! Latencies: the distribution of a command's durations, and the spikes of the latency monitor.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time::{self, Duration};

use crate::config::Config;

/// Each doubling of the duration has 2 to the power of this many buckets. So a bucket is at most 1/32 of its
/// durations wide.
const PRECISION_BITS: u32 = 5;

/// Longer durations count as this one, nanoseconds. It is about 18 minutes.
const DURATION_NS_MAX: u64 = (1 << 40) - 1;

/// Most spikes that are kept of one event, as in Redis.
const SPIKES_MAX: usize = 160;

/// Counts of durations, in buckets that grow with the duration. Workers add to it without a lock.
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

/// The longest duration in a bucket, nanoseconds.
fn upper_bound_ns(bucket: usize) -> u64 {
    let shift = (bucket >> PRECISION_BITS).saturating_sub(1);
    (((bucket - (shift << PRECISION_BITS)) as u64 + 1) << shift) - 1
}

impl Distribution {
    /// Counts this many events that each took so many nanoseconds.
    #[inline]
    pub fn add(&self, count: u64, each_ns: u64) {
        self.0[bucket(each_ns.min(DURATION_NS_MAX))].fetch_add(count, Ordering::Relaxed);
    }

    /// Returns the counts at this moment.
    pub fn counts(&self) -> Counts {
        let counts = self.0.iter().map(|count| count.load(Ordering::Relaxed)).enumerate();
        let mut sum = 0;
        let used = counts.filter(|(_, count)| *count > 0).map(|(bucket, count)| {
            sum += count;
            (upper_bound_ns(bucket), sum)
        });
        Counts(used.collect())
    }

    /// Forgets all events.
    pub fn clear(&self) {
        self.0.iter().for_each(|count| count.store(0, Ordering::Relaxed));
    }
}

/// Ascending durations in nanoseconds, each with the number of events that took at most so long.
#[derive(Default)]
pub struct Counts(Vec<(u64, u64)>);

impl Counts {
    /// Number of all events.
    pub fn total(&self) -> u64 {
        self.0.last().map_or(0, |(_, sum)| *sum)
    }

    /// The duration that this percentage of the events did not exceed, nanoseconds; 0 without events.
    pub fn percentile_ns(&self, percent: f64) -> u64 {
        let rank = ((self.total() as f64 * percent / 100.0).ceil() as u64).min(self.total());
        self.0.iter().find(|(_, sum)| *sum >= rank).map_or(0, |(bound, _)| *bound)
    }

    /// The cumulative counts by the bounds of LATENCY HISTOGRAM: 1,024 ns and its doublings, in whole
    /// microseconds. Bounds that add no event are left out.
    pub fn by_doubling_us(&self) -> BTreeMap<u64, u64> {
        let bound_us = |bound_ns: u64| (bound_ns + 1).next_power_of_two().max(1_024) / 1_000;
        // The last sum for a bound stays.
        self.0.iter().map(|(bound_ns, sum)| (bound_us(*bound_ns), *sum)).collect()
    }
}

/// The longest run of an event in one second.
#[derive(Debug, Clone, Copy)]
pub struct Spike {
    /// The second, in Unix time.
    pub at_s: u64,
    /// Duration, milliseconds.
    pub took_ms: u64,
}

/// The spikes of one event.
#[derive(Debug, Clone, Default)]
pub struct History {
    /// The latest ones, the oldest first.
    pub spikes: VecDeque<Spike>,
    /// The longest duration ever, milliseconds.
    pub longest_ms: u64,
}

/// Events that took at least `latency-monitor-threshold`, by their names in Redis.
#[derive(Default)]
pub struct LatencyMonitor(Mutex<BTreeMap<&'static str, History>>);

impl LatencyMonitor {
    /// Records an event if it took long enough.
    #[inline]
    pub fn note(&self, event: &'static str, took: Duration, config: &Config) {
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
    pub fn all(&self) -> BTreeMap<&'static str, History> {
        self.0.lock().clone()
    }

    /// Forgets the events whose names are chosen. Returns their number.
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
    fn a_duration_is_at_most_a_thirty_second_below_the_bound_of_its_bucket() {
        let around_doublings = (1..40).flat_map(|bits| [(1 << bits) - 1, 1 << bits, (1 << bits) + 1]);
        for duration in (0..5_000).chain(around_doublings) {
            let bound = upper_bound_ns(bucket(duration));
            assert!((duration..=duration + duration / 32).contains(&bound), "{duration}: {bound}");
        }
    }

    #[test]
    fn percentiles_and_doublings_count_every_event() {
        let distribution = Distribution::default();
        for (count, each_ns) in [(50, 500), (40, 1_023), (9, 20_000), (1, u64::MAX)] {
            distribution.add(count, each_ns);
        }
        let counts = distribution.counts();
        let percentiles = [0.0, 50.0, 51.0, 99.0, 100.0].map(|percent| counts.percentile_ns(percent));
        assert_eq!(percentiles, [503, 503, 1_023, 20_479, DURATION_NS_MAX]);
        assert_eq!(Vec::from_iter(counts.by_doubling_us()), [(1, 90), (32, 99), (1_099_511_627, 100)]);
    }
}
