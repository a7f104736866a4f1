//! The recovery report.

use std::fmt;
use std::path::PathBuf;

use rustidocs_runtime::time::Duration;

/// Recovery results for all ranges.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveryReport {
    /// The report for each range, ordered by range number.
    pub ranges: Vec<RangeReport>,
    /// Duration of the recovery.
    pub elapsed: Duration,
}

/// Recovery results for one range.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RangeReport {
    /// Number of entries restored from the base file.
    pub entries: u64,
    /// Number of mutations replayed from the log.
    pub effects: u64,
    /// Number of mutations skipped because the base file already includes them.
    pub covered: u64,
    /// Bytes read.
    pub bytes: u64,
    /// The partially written log tail that was truncated, if any.
    pub torn: Option<TornTail>,
    /// Leftover files that were removed.
    pub removed: Vec<PathBuf>,
}

/// A log tail left incomplete by a crash.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TornTail {
    /// The file.
    pub file: PathBuf,
    /// The position at which the file was truncated.
    pub at: u64,
    /// Number of bytes truncated.
    pub bytes: u64,
}

impl RecoveryReport {
    /// All truncated tails, in range order.
    pub fn truncated_tails(&self) -> impl Iterator<Item = &TornTail> {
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
            "{} snapshot entries and {} logged writes ({} skipped as already applied) from {} bytes in {:.3} s",
            self.sum(|range| range.entries),
            self.sum(|range| range.effects),
            self.sum(|range| range.covered),
            self.sum(|range| range.bytes),
            self.elapsed.as_secs_f64()
        )?;
        self.truncated_tails().try_for_each(|torn| write!(f, "; {torn}"))
    }
}

impl fmt::Display for TornTail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: torn write at byte {}, {} bytes truncated", self.file.display(), self.at, self.bytes)
    }
}
