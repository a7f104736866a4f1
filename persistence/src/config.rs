//! Configuration of a store.

use std::path::PathBuf;

/// The fsync policy, Redis's `appendfsync`: it decides when written bytes become durable if nobody waits for
/// them.
///
/// [`Store::wait_durable`](crate::Store::wait_durable) starts an fsync at once under every policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fsync {
    /// An fsync after every group of effects. The caller waits for it before it replies.
    Always,
    /// An fsync once a second, if there are new bytes.
    EverySecond,
    /// No fsync: the operating system decides.
    No,
}

impl Fsync {
    pub(crate) fn from_code(code: u8) -> Fsync {
        match code {
            0 => Fsync::Always,
            1 => Fsync::EverySecond,
            _ => Fsync::No,
        }
    }

    pub(crate) fn code(self) -> u8 {
        match self {
            Fsync::Always => 0,
            Fsync::EverySecond => 1,
            Fsync::No => 2,
        }
    }
}

/// The conditions under which the log of a range is due for rewriting. They are Redis's, applied to each
/// range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rewriting {
    /// `auto-aof-rewrite-percentage`: the log must have at least this many percent of the length of the base.
    /// 0 means never.
    pub percentage: u32,
    /// `auto-aof-rewrite-min-size`, bytes: the least size of the whole store. A range needs a sixteenth of
    /// it.
    pub min_bytes: u64,
}

impl Default for Rewriting {
    /// Redis's defaults: 100 percent, 64 MiB.
    fn default() -> Rewriting {
        Rewriting { percentage: 100, min_bytes: 64 * 1024 * 1024 }
    }
}

/// Settings with which a store is opened.
#[derive(Debug, Clone)]
pub struct Config {
    /// The directory; it is made if it is missing. Only one process at a time can have it open.
    pub dir: PathBuf,
    /// The fsync policy.
    pub fsync: Fsync,
    /// The conditions for rewriting a range.
    pub rewriting: Rewriting,
    /// True if recovery cuts off the torn end that a crash left in a log. If false, a torn end is damage
    /// (`aof-load-truncated`).
    pub cut_torn: bool,
    /// Damaged ranges that are left alone. They seem empty, and nothing may be appended to them.
    pub skipped: Vec<usize>,
}

impl Config {
    /// Redis's defaults, in this directory.
    pub fn new(dir: impl Into<PathBuf>) -> Config {
        let (fsync, rewriting) = (Fsync::EverySecond, Rewriting::default());
        Config { dir: dir.into(), fsync, rewriting, cut_torn: true, skipped: Vec::new() }
    }
}
