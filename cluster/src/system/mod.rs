//! Host and process information.
//!
//! - [`logging`]: the process's event log.
//! - [`memory`]: the memory that is still available.

pub mod logging;
pub mod memory;

use std::path::Path;

use rustidocs_runtime::fs;

/// OS name, release and architecture.
pub fn name() -> String {
    let uname = rustix::system::uname();
    let [name, release, machine] = [uname.sysname(), uname.release(), uname.machine()];
    format!("{} {} {}", name.to_string_lossy(), release.to_string_lossy(), machine.to_string_lossy())
}

/// Resident set size in bytes; 0 if unavailable.
pub fn resident_bytes() -> usize {
    let statm = fs::read_to_string("/proc/self/statm").unwrap_or_default();
    let pages: usize = statm.split(' ').nth(1).and_then(|pages| pages.parse().ok()).unwrap_or_default();
    pages * rustix::param::page_size()
}

/// Total system memory in bytes, if available.
pub fn total_memory_bytes() -> Option<usize> {
    let meminfo = fs::read_to_string("/proc/meminfo").ok()?;
    let kibibytes = meminfo.strip_prefix("MemTotal:")?.split_whitespace().next()?;
    kibibytes.parse::<usize>().ok()?.checked_mul(1_024)
}

/// The process's user and system CPU time in seconds; 0 if unavailable.
pub fn cpu_seconds() -> (f64, f64) {
    let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    // The name before the last parenthesis can contain any character. The times are the 12th and 13th fields
    // after it.
    let fields: Vec<_> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    let ticks = |at: usize| fields.get(at).and_then(|field| field.parse::<f64>().ok()).unwrap_or_default();
    let per_second = rustix::param::clock_ticks_per_second().max(1) as f64;
    (ticks(11) / per_second, ticks(12) / per_second)
}

/// Number of open files and sockets, if available.
pub fn open_files() -> Option<u64> {
    // Exclude the descriptor used for the listing.
    Some((fs::read_dir("/proc/self/fd").ok()?.count() as u64).saturating_sub(1))
}

/// The process's open file limit, if any.
pub fn open_file_limit() -> Option<u64> {
    rustix::process::getrlimit(rustix::process::Resource::Nofile).current
}

/// Free and total bytes on the file system containing `folder`, if available.
pub fn disk_space(folder: &Path) -> Option<(u64, u64)> {
    let disk = rustix::fs::statvfs(folder).ok()?;
    Some((disk.f_bavail.saturating_mul(disk.f_frsize), disk.f_blocks.saturating_mul(disk.f_frsize)))
}
