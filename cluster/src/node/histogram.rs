//! Duration histograms for `/metrics`.
//!
//! The histogram in prometheus-client takes a lock and records one duration at a time. This implementation
//! lets workers record a whole batch of commands at once.

use std::sync::atomic::{AtomicU64, Ordering};

use rustidocs_runtime::time::Duration;

/// Bucket upper bounds in microseconds. Longer durations are counted in an overflow bucket.
const BOUNDS_US: [u64; 14] =
    [5, 10, 50, 100, 500, 1_000, 2_500, 5_000, 10_000, 50_000, 100_000, 500_000, 1_000_000, 5_000_000];

/// A histogram of durations.
#[derive(Default)]
pub struct Histogram {
    buckets: [AtomicU64; BOUNDS_US.len() + 1],
    sum_ns: AtomicU64,
}

impl Histogram {
    /// Records `count` events with a total duration of `took`, using the mean duration for each event.
    pub fn observe(&self, count: u64, took: Duration) {
        let took_ns = took.as_nanos() as u64;
        let bucket = BOUNDS_US.partition_point(|bound| (bound * 1_000).saturating_mul(count) < took_ns);
        self.buckets[bucket].fetch_add(count, Ordering::Relaxed);
        self.sum_ns.fetch_add(took_ns, Ordering::Relaxed);
    }

    /// Returns each bucket's upper bound in seconds and its non-cumulative count. The last bound is infinite.
    pub fn buckets(&self) -> Vec<(f64, u64)> {
        let bounds = BOUNDS_US.iter().map(|bound| *bound as f64 / 1e6).chain([f64::INFINITY]);
        bounds.zip(self.buckets.iter().map(|count| count.load(Ordering::Relaxed))).collect()
    }

    /// Returns the total duration in seconds.
    pub fn sum_s(&self) -> f64 {
        self.sum_ns.load(Ordering::Relaxed) as f64 / 1e9
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batch_is_bucketed_by_its_mean_duration() {
        let histogram = Histogram::default();
        histogram.observe(100, Duration::from_millis(1));
        histogram.observe(1, Duration::from_secs(6));
        let used: Vec<_> = histogram.buckets().into_iter().filter(|(_, count)| *count > 0).collect();
        assert_eq!((used, histogram.sum_s()), (vec![(0.000_01, 100), (f64::INFINITY, 1)], 6.001));
    }
}
