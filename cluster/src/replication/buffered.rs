//! Buffers log records on a replica until all parts of a write have arrived.

use persistence::{Offsets, RequiredOffsets};
use shared::limits::RANGES;

/// Records that are not yet logged or applied.
#[derive(Default)]
pub(super) struct BufferedRecords {
    /// Record batches and their ranges, in arrival order.
    runs: Vec<(usize, Vec<u8>)>,
    /// Buffered bytes per range.
    bytes: Offsets,
    required: RequiredOffsets,
}

impl BufferedRecords {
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

    /// Returns true if every write would be complete after appending the buffered records to the logs. `ends`
    /// contains the logs' current end offsets.
    pub(super) fn has_only_complete_writes(&self, ends: &Offsets) -> bool {
        (0..RANGES).all(|range| self.required.is_met(range, ends[range] + self.bytes[range]))
    }

    pub(super) fn runs(&self) -> Vec<(usize, &[u8])> {
        self.runs.iter().map(|(range, records)| (*range, records.as_slice())).collect()
    }
}
