//! Hot keys: the most accessed keys over the last few seconds (`HOTKEYS LIST`).
//!
//! One in every `hotkeys-sample-ratio` commands is sampled into a fixed-size table using the Misra-Gries
//! algorithm ("Finding repeated elements", 1982). The algorithm never overcounts, and undercounts by at most
//! the sample count divided by the table size.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use parking_lot::Mutex;
use shared::limits::{HOT_KEY_BYTES_MAX, HOT_KEYS_MAX, HOT_KEYS_WINDOW_MS};

type Counts = BTreeMap<Box<[u8]>, u64>;

/// Per-key sample counts.
#[derive(Default)]
pub struct HotKeys(Mutex<SampleWindows>);

#[derive(Default)]
struct SampleWindows {
    /// Index of the current sampling window, counted from the Unix epoch.
    number: u64,
    /// Number of commands that each sample represents.
    ratio: u32,
    present: Counts,
    last: Counts,
}

impl SampleWindows {
    /// Discards samples that are too old or were taken at a different ratio.
    fn advance(&mut self, ratio: u32, now_ms: u64) {
        let number = now_ms / HOT_KEYS_WINDOW_MS;
        if ratio == self.ratio && number == self.number + 1 {
            (self.number, self.last) = (number, std::mem::take(&mut self.present));
        } else if ratio != self.ratio || number.abs_diff(self.number) > 1 {
            // Going back one window is not a clock jump: another worker's batch may have a slightly older
            // time.
            *self = SampleWindows { number, ratio, ..SampleWindows::default() };
        }
    }
}

impl HotKeys {
    /// Records a sample representing `ratio` commands on a key.
    pub fn record_sample(&self, key: &[u8], ratio: u32, now_ms: u64) {
        if key.len() > HOT_KEY_BYTES_MAX {
            return;
        }
        let mut windows = self.0.lock();
        windows.advance(ratio, now_ms);
        let counts = &mut windows.present;
        if let Some(count) = counts.get_mut(key) {
            *count += 1;
        } else if counts.len() < HOT_KEYS_MAX {
            counts.insert(key.into(), 1);
        } else {
            counts.retain(|_, count| {
                *count -= 1;
                *count > 0
            });
        }
    }

    /// Returns keys with estimated command counts, hottest first. Keys sampled only once may be noise and are
    /// omitted.
    pub fn list(&self, ratio: u32, now_ms: u64) -> Vec<(Box<[u8]>, u64)> {
        let mut windows = self.0.lock();
        windows.advance(ratio, now_ms);
        let mut samples = windows.last.clone();
        for (key, count) in &windows.present {
            *samples.entry(key.clone()).or_default() += count;
        }
        drop(windows);
        let repeated = samples.into_iter().filter(|(_, count)| *count > 1);
        let mut hot: Vec<_> = repeated.map(|(key, count)| (key, count * u64::from(ratio))).collect();
        hot.sort_by_key(|(_, commands)| Reverse(*commands));
        hot
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_new_hot_key_using_bounded_memory() {
        let hot_keys = HotKeys::default();
        for number in 0..100_000_u32 {
            let (is_hot, cold) = (number >= 50_000 && number % 50 == 0, number.to_be_bytes());
            hot_keys.record_sample(if is_hot { b"hot" } else { &cold }, 1, 0);
        }
        assert!(hot_keys.0.lock().present.len() <= HOT_KEYS_MAX);
        let [(key, commands)] = &hot_keys.list(1, 0)[..] else { panic!("one key is repeated") };
        assert_eq!(&**key, b"hot");
        assert!((1_000 - 100_000 / HOT_KEYS_MAX as u64..=1_000).contains(commands), "{commands}");
    }

    #[test]
    fn samples_expire_after_two_windows() {
        let hot_keys = HotKeys::default();
        for window in [5, 5, 6, 6, 5] {
            hot_keys.record_sample(b"k", 10, window * HOT_KEYS_WINDOW_MS);
        }
        let commands = |window| hot_keys.list(10, window * HOT_KEYS_WINDOW_MS).first().map(|hot| hot.1);
        assert_eq!([6, 7, 8].map(commands), [Some(50), Some(30), None]);
    }
}
