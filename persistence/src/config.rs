//! Store configuration.

use std::path::PathBuf;

/// The fsync policy (Redis's `appendfsync`): determines when written data becomes durable if no caller is
/// waiting.
///
/// [`Store::wait_durable`](crate::Store::wait_durable) triggers an immediate fsync under every policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fsync {
    /// Fsync after every batch of writes. The caller waits for the fsync before replying.
    Always = 0,
    /// Fsync once per second if there is new data.
    EverySecond = 1,
    /// Do not fsync. The operating system decides when to flush data to disk.
    No = 2,
}

impl Fsync {
    pub(crate) fn from_code(code: u8) -> Fsync {
        match code {
            0 => Fsync::Always,
            1 => Fsync::EverySecond,
            _ => Fsync::No,
        }
    }
}

/// Thresholds that trigger a log rewrite. They work as in Redis, but apply to each range separately.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RewritePolicy {
    /// `auto-aof-rewrite-percentage`: minimum log size as a percentage of the base file size. 0 disables
    /// automatic rewrites.
    pub percentage: u32,
    /// `auto-aof-rewrite-min-size`: minimum size of the whole store in bytes. The minimum for a single range
    /// is 1/16 of this value.
    pub min_bytes: u64,
}

impl Default for RewritePolicy {
    /// Redis's defaults: 100 percent, 64 MiB.
    fn default() -> RewritePolicy {
        RewritePolicy { percentage: 100, min_bytes: 64 * 1024 * 1024 }
    }
}

/// Options for opening a store.
#[derive(Debug, Clone)]
pub struct Config {
    /// The directory, created if missing. Only one process can have it open at a time.
    pub dir: PathBuf,
    /// The fsync policy.
    pub fsync: Fsync,
    /// Thresholds for rewriting a range.
    pub rewriting: RewritePolicy,
    /// Whether recovery truncates a partially written log tail left by a crash. If false, a partial tail is
    /// treated as corruption (`aof-load-truncated`).
    pub cut_torn: bool,
    /// Corrupt ranges to leave untouched. They appear empty and must not be appended to.
    pub skipped: Vec<usize>,
}

impl Config {
    /// Creates a configuration for the given directory, using Redis's defaults.
    pub fn new(dir: impl Into<PathBuf>) -> Config {
        let (fsync, rewriting) = (Fsync::EverySecond, RewritePolicy::default());
        Config { dir: dir.into(), fsync, rewriting, cut_torn: true, skipped: Vec::new() }
    }
}
