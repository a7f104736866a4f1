//! Measures the resources that a machine uses, and detects steady growth.

use std::fmt;
use std::fs;
use std::path::Path;

use rustidocs_runtime::testing::binary;
use rustidocs_runtime::testing::guide::Servers;

/// A shorter run is still warming up, so its growth means nothing.
const SAMPLES_MIN: usize = 20;
/// The peak of a run's last quarter may exceed its earlier peak by this factor.
const PEAK_GROWTH_MAX: f64 = 1.15;
/// The mean memory of a run's last quarter may exceed that of its third quarter by this factor, which is 10%
/// per hour in a two-hour run. Some growth is expected, because the ledger keeps the history of its edits.
const MEMORY_GROWTH_MAX: f64 = 1.05;

/// The totals for all processes of a machine, and for its data directory.
#[derive(Clone, Copy, Default)]
pub(super) struct Usage {
    /// Resident memory, without the pages of the binaries.
    memory_kib: u64,
    /// The part of the memory that the cluster's nodes use.
    node_memory_kib: u64,
    threads: u64,
    /// Includes sockets.
    open_files: u64,
    stored_files: u64,
    disk_kib: u64,
}

impl Usage {
    pub(super) fn measure(servers: &Servers, machine: u8) -> Usage {
        let mut usage = Usage::default();
        for pid in servers.machines.processes(machine) {
            usage.add_process(&Path::new("/proc").join(pid.as_raw_nonzero().to_string()));
        }
        usage.add_directory(&servers.data_dir(machine));
        usage
    }

    /// Returns the median of each figure. A single sample says little, because indexing a document briefly
    /// takes tens of megabytes.
    pub(super) fn median(samples: &[Usage]) -> Usage {
        let median = |figure: fn(&Usage) -> u64| {
            let mut amounts: Vec<u64> = samples.iter().map(figure).collect();
            amounts.sort_unstable();
            amounts[amounts.len() / 2]
        };
        Usage {
            memory_kib: median(|usage| usage.memory_kib),
            node_memory_kib: median(|usage| usage.node_memory_kib),
            threads: median(|usage| usage.threads),
            open_files: median(|usage| usage.open_files),
            stored_files: median(|usage| usage.stored_files),
            disk_kib: median(|usage| usage.disk_kib),
        }
    }

    /// Ignores a process that has just exited.
    fn add_process(&mut self, directory: &Path) {
        let status = fs::read_to_string(directory.join("status")).unwrap_or_default();
        let field = |name: &str| -> Option<u64> {
            status.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?.parse().ok()
        };
        let memory_kib = field("RssAnon:").unwrap_or(0);
        self.memory_kib += memory_kib;
        if fs::read_to_string(directory.join("comm")).is_ok_and(|name| name.trim_end() == binary::NODE) {
            self.node_memory_kib += memory_kib;
        }
        self.threads += field("Threads:").unwrap_or(0);
        self.open_files += fs::read_dir(directory.join("fd")).map_or(0, Iterator::count) as u64;
    }

    /// Ignores a file that has just been deleted.
    fn add_directory(&mut self, directory: &Path) {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            match entry.metadata() {
                Ok(metadata) if metadata.is_dir() => self.add_directory(&entry.path()),
                Ok(metadata) => {
                    self.stored_files += 1;
                    self.disk_kib += metadata.len().div_ceil(1024);
                }
                Err(_) => {}
            }
        }
    }

    fn figures(self) -> [(&'static str, u64); 5] {
        [
            ("KiB of memory", self.memory_kib),
            ("threads", self.threads),
            ("open files", self.open_files),
            ("stored files", self.stored_files),
            ("KiB on disk", self.disk_kib),
        ]
    }
}

impl fmt::Display for Usage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let figures = self.figures().map(|(unit, amount)| format!("{amount} {unit}")).join(", ");
        write!(formatter, "{figures}; the nodes use {} KiB of the memory", self.node_memory_kib)
    }
}

/// Describes each figure that is still growing at the end of a run. Compares peaks, because logs grow until
/// they are rewritten, and a restart frees memory.
pub(super) fn find_growth(samples: &[Usage]) -> Vec<String> {
    if samples.len() < SAMPLES_MIN {
        return Vec::new();
    }
    let (earlier, last_quarter) = samples.split_at(samples.len() - samples.len() / 4);
    let peak = |samples: &[Usage], figure: usize| {
        samples.iter().map(|usage| usage.figures()[figure].1).max().unwrap_or(0)
    };
    let mut growth = Vec::new();
    for (figure, (unit, _)) in Usage::default().figures().into_iter().enumerate() {
        let before = peak(earlier, figure);
        let after = peak(last_quarter, figure);
        if after as f64 > before as f64 * PEAK_GROWTH_MAX {
            growth.push(format!("grew from {before} to {after} {unit}"));
        }
    }
    growth
}

/// Describes a rising trend in the memory of a machine that was never restarted. A slow leak is smaller than
/// the variation between samples, so it hardly changes the peaks.
///
/// The first half of the run is ignored. A node's histograms, timing wheels, write buffers and TLS session
/// cache are bounded, but they are allocated on demand, over the course of dozens of faults.
pub(super) fn find_memory_trend(samples: &[Usage]) -> Option<String> {
    if samples.len() < SAMPLES_MIN {
        return None;
    }
    let quarter = samples.len() / 4;
    let mean_from = |start: usize| {
        samples[start..start + quarter].iter().map(|usage| usage.memory_kib).sum::<u64>() / quarter as u64
    };
    let before = mean_from(samples.len() - 2 * quarter);
    let after = mean_from(samples.len() - quarter);
    let is_growing = after as f64 > before as f64 * MEMORY_GROWTH_MAX;
    is_growing.then(|| format!("the mean memory grew from {before} to {after} KiB"))
}

#[test]
fn slow_leak_is_detected_but_warming_up_is_not() {
    let run = |memory_kib: fn(u64) -> u64| {
        let samples = (0..40).map(|round| Usage { memory_kib: memory_kib(round), ..Usage::default() });
        find_memory_trend(&samples.collect::<Vec<_>>())
    };
    let leak = run(|round| 1_000 + round * 8 + round % 2 * 100);
    assert_eq!(leak.as_deref(), Some("the mean memory grew from 1246 to 1326 KiB"));
    assert_eq!(run(|round| 1_000 + round.min(20) * 25 + round % 2 * 100), None);
}

#[test]
fn steady_growth_is_detected_but_a_sawtooth_is_not() {
    let run = |disk_kib: fn(u64) -> u64| {
        let samples = (1..=40).map(|round| Usage { disk_kib: disk_kib(round), ..Usage::default() });
        find_growth(&samples.collect::<Vec<_>>())
    };
    assert_eq!(run(|round| 100 + round * 10), ["grew from 400 to 500 KiB on disk"]);
    assert_eq!(run(|round| 100 + round % 7 * 10), [] as [String; 0]);
}
