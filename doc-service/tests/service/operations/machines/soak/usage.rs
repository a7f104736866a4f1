//! Measures the resources that a machine uses, and detects steady growth.

use std::fmt;
use std::fs;
use std::path::Path;

use rustidocs_runtime::testing::guide::Servers;

/// A shorter run is still warming up, so its growth means nothing.
const SAMPLES_MIN: usize = 20;
/// The peak of a run's last quarter may exceed its earlier peak by this factor.
const GROWTH_MAX: f64 = 1.15;

/// The totals for all processes of a machine, and for its data directory.
#[derive(Clone, Copy, Default)]
pub(super) struct Usage {
    /// Resident memory, without the pages of the binaries.
    memory_kib: u64,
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

    /// Ignores a process that has just exited.
    fn add_process(&mut self, directory: &Path) {
        let status = fs::read_to_string(directory.join("status")).unwrap_or_default();
        let field = |name: &str| -> Option<u64> {
            status.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?.parse().ok()
        };
        self.memory_kib += field("RssAnon:").unwrap_or(0);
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
        formatter.write_str(&self.figures().map(|(unit, amount)| format!("{amount} {unit}")).join(", "))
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
        if after as f64 > before as f64 * GROWTH_MAX {
            growth.push(format!("grew from {before} to {after} {unit}"));
        }
    }
    growth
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
