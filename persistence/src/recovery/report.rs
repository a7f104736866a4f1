//! The report of a recovery.

use std::fmt;
use std::path::PathBuf;

use rustidocs_runtime::time::Duration;

/// Findings in all ranges.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveryReport {
    /// Each range, in order.
    pub ranges: Vec<RangeReport>,
    /// Duration of the recovery.
    pub elapsed: Duration,
}

/// Findings in one range.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RangeReport {
    /// Entries restored from the base.
    pub entries: u64,
    /// Effects replayed.
    pub effects: u64,
    /// Effects that were skipped, because the base holds them already.
    pub covered: u64,
    /// Bytes read.
    pub bytes: u64,
    /// The torn end of the log, if one was cut off.
    pub torn: Option<TornTail>,
    /// Files of unfinished steps that were removed.
    pub removed: Vec<PathBuf>,
}

/// The end of a log that a crash left unfinished.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TornTail {
    /// The file.
    pub file: PathBuf,
    /// Byte of the file from which it was cut off.
    pub at: u64,
    /// Number of bytes that were cut off.
    pub bytes: u64,
}

impl RecoveryReport {
    /// Every torn end that was cut off, in the order of the ranges.
    pub fn torn(&self) -> impl Iterator<Item = &TornTail> {
        self.ranges.iter().filter_map(|range| range.torn.as_ref())
    }

    fn sum(&self, of: impl Fn(&RangeReport) -> u64) -> u64 {
        self.ranges.iter().map(of).sum()
    }
}

impl fmt::Display for RecoveryReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} entries and {} effects ({} more are in the bases) from {} bytes in {:.3} s",
            self.sum(|range| range.entries),
            self.sum(|range| range.effects),
            self.sum(|range| range.covered),
            self.sum(|range| range.bytes),
            self.elapsed.as_secs_f64()
        )?;
        self.torn().try_for_each(|torn| write!(f, "; {torn}"))
    }
}

impl fmt::Display for TornTail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: torn at byte {}, {} bytes cut off", self.file.display(), self.at, self.bytes)
    }
}
