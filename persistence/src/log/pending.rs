//! A range's pending mutations, queued for the writer.

use std::sync::Arc;

use shared::limits::RANGE_PENDING_BYTES_MAX;
use shared::slot::Slot;

use super::LogFile;
use crate::dependency::DEPENDENCY_BYTES;
use crate::generation::{AppendOutcome, Generation};
use crate::record::DEPENDENCY_SLOT;
use crate::record_buffer::{InvalidRecordItem, RecordBuffer};

#[derive(Debug)]
pub(crate) struct PendingRecords {
    records: RecordBuffer,
    /// The generation of the next batch that the writer will take.
    generation: Generation,
    /// Incremental files that the writer must switch to, in order. The list is almost always empty and never
    /// has more than one element.
    next_logs: Vec<NextLog>,
    /// Position of the dependency in the records, if they include part of a multi-slot write. The writer
    /// fills it in.
    dependency: Option<usize>,
}

/// An incremental file that the writer must switch to.
#[derive(Debug)]
pub(crate) struct NextLog {
    pub(crate) log: Arc<LogFile>,
    /// Offset at which the log stream restarts, if any. The old stream is then discarded.
    pub(crate) restart: Option<u64>,
}

impl PendingRecords {
    /// Creates an empty buffer for a log stream that ends at the given offset.
    pub(crate) fn new(end: u64) -> PendingRecords {
        let records = RecordBuffer::new(end);
        PendingRecords { records, generation: Generation(1), next_logs: Vec::new(), dependency: None }
    }

    #[inline]
    pub(crate) fn append(
        &mut self,
        slot: Slot,
        encode: impl FnOnce(&mut Vec<u8>),
    ) -> Result<AppendOutcome, InvalidRecordItem> {
        self.records.push(slot.number(), encode)?;
        Ok(self.outcome())
    }

    /// Appends a mutation that is part of a multi-slot write.
    pub(crate) fn append_part(
        &mut self,
        slot: Slot,
        effect: &[u8],
    ) -> Result<AppendOutcome, InvalidRecordItem> {
        if self.dependency.is_none() {
            self.records.push(DEPENDENCY_SLOT, |bytes| bytes.extend_from_slice(&[0; DEPENDENCY_BYTES]))?;
            self.dependency = Some(self.records.len() - DEPENDENCY_BYTES);
        }
        self.append(slot, |bytes| bytes.extend_from_slice(effect))
    }

    /// Appends complete, sealed records from another node's log verbatim.
    pub(crate) fn append_records(&mut self, records: &[u8]) -> AppendOutcome {
        self.records.append_sealed(records);
        self.outcome()
    }

    #[inline]
    fn outcome(&self) -> AppendOutcome {
        AppendOutcome {
            generation: self.generation,
            backpressure: self.records.len() > RANGE_PENDING_BYTES_MAX,
        }
    }

    /// End of the log stream, including pending data.
    pub(crate) fn end(&self) -> u64 {
        self.records.end()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.records.len()
    }

    /// Requests that the writer switch to another incremental file. Returns the generation after which the
    /// switch is complete. If the log stream restarts, nothing may be appended until then.
    pub(crate) fn switch(&mut self, next: NextLog) -> Generation {
        if let Some(start) = next.restart {
            self.records = RecordBuffer::new(start);
            self.dependency = None;
        }
        self.next_logs.push(next);
        self.generation
    }

    /// Moves the pending records to `into`, which must be empty. Their CRCs have not been computed yet. Later
    /// appends belong to generation `next`. Returns the position of the dependency within the records, and
    /// the incremental files to switch to.
    pub(crate) fn take(&mut self, next: Generation, into: &mut Vec<u8>) -> (Option<usize>, Vec<NextLog>) {
        self.generation = next;
        if !self.records.is_empty() {
            self.records.take(into);
        }
        (self.dependency.take(), std::mem::take(&mut self.next_logs))
    }
}
