//! Records that a replica holds back, because other parts of their writes have not come yet.

use persistence::{Offsets, RequiredEnds};
use shared::limits::RANGES;

/// Records that are neither in the log nor applied.
#[derive(Default)]
pub(super) struct HeldRecords {
    /// Runs of records with their ranges, as they came.
    runs: Vec<(usize, Vec<u8>)>,
    /// Bytes of each range.
    bytes: Offsets,
    required: RequiredEnds,
}

impl HeldRecords {
    pub(super) fn push(&mut self, range: usize, records: &[u8]) {
        self.required.add(records);
        self.bytes[range] += records.len() as u64;
        self.runs.push((range, records.to_vec()));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes.iter().sum()
    }

    /// Returns true if logs with these ends and the held records together have only whole writes.
    pub(super) fn are_whole(&self, ends: &Offsets) -> bool {
        (0..RANGES).all(|range| self.required.is_met(range, ends[range] + self.bytes[range]))
    }

    pub(super) fn runs(&self) -> Vec<(usize, &[u8])> {
        self.runs.iter().map(|(range, records)| (*range, records.as_slice())).collect()
    }
}
