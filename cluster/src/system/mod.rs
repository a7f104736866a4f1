//! Facts about the machine and the process.
//!
//! - [`logging`]: the event log of the process.

pub mod logging;

use std::path::Path;

use rustidocs_runtime::fs;

/// Name, release and architecture of the system.
pub fn name() -> String {
    let uname = rustix::system::uname();
    let [name, release, machine] = [uname.sysname(), uname.release(), uname.machine()];
    format!("{} {} {}", name.to_string_lossy(), release.to_string_lossy(), machine.to_string_lossy())
}

/// Resident memory of the process, bytes; 0 if the system does not report it.
pub fn resident_bytes() -> usize {
    let statm = fs::read_to_string("/proc/self/statm").unwrap_or_default();
    let pages: usize = statm.split(' ').nth(1).and_then(|pages| pages.parse().ok()).unwrap_or_default();
    pages * rustix::param::page_size()
}

/// Memory of the machine, bytes, if the system reports it.
pub fn total_memory_bytes() -> Option<usize> {
    let meminfo = fs::read_to_string("/proc/meminfo").ok()?;
    let kibibytes = meminfo.strip_prefix("MemTotal:")?.split_whitespace().next()?;
    kibibytes.parse::<usize>().ok()?.checked_mul(1_024)
}

/// Processor time of the process, user and system, seconds; 0 if the system does not report it.
pub fn cpu_seconds() -> (f64, f64) {
    let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    // The name before the last parenthesis may contain any characters. The times are the 12th and 13th field
    // after it.
    let fields: Vec<_> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    let ticks = |at: usize| fields.get(at).and_then(|field| field.parse::<f64>().ok()).unwrap_or_default();
    let per_second = rustix::param::clock_ticks_per_second().max(1) as f64;
    (ticks(11) / per_second, ticks(12) / per_second)
}

/// Number of open files and sockets of the process, if the system reports it.
pub fn open_files() -> Option<u64> {
    // The listing itself is one of them.
    Some((fs::read_dir("/proc/self/fd").ok()?.count() as u64).saturating_sub(1))
}

/// Most files that the process may have open, if there is a limit.
pub fn open_files_max() -> Option<u64> {
    rustix::process::getrlimit(rustix::process::Resource::Nofile).current
}

/// Free and total space of the file system with this folder, bytes, if the system reports them.
pub fn disk_space(folder: &Path) -> Option<(u64, u64)> {
    let disk = rustix::fs::statvfs(folder).ok()?;
    Some((disk.f_bavail.saturating_mul(disk.f_frsize), disk.f_blocks.saturating_mul(disk.f_frsize)))
}
