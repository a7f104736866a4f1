//! Reads sections of several logs for a replica, in an order that keeps the parts of a multi-slot write
//! together.

use super::piece::LogChunk;
use crate::dependency::{Dependency, RequiredOffsets};
use crate::error::Error;

/// The records that a replica is missing, across all ranges.
///
/// A replica buffers records until their dependencies are met. With this ordering, it never has to buffer
/// much more than one generation.
#[derive(Debug, Default)]
pub struct Backlog {
    /// The log sections that still have unread records.
    sources: Vec<Source>,
    required: RequiredOffsets,
}

#[derive(Debug)]
struct Source {
    range: usize,
    piece: LogChunk,
    /// The next record and its offset.
    record: Vec<u8>,
    offset: u64,
    /// The ordering key of the record's dependency, if it has one.
    order: Option<u64>,
}

impl Source {
    /// Reads the next record. Returns false if there are no more records.
    fn advance(&mut self) -> Result<bool, Error> {
        self.offset += self.record.len() as u64;
        self.record.clear();
        let more = self.piece.read(&mut self.record, 1)?;
        self.order = Dependency::from_records(&self.record).next().map(|dependency| dependency.order);
        Ok(more)
    }
}

impl Backlog {
    /// Adds a range's [`LogChunk`], starting at `offset`.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`LogChunk::read`].
    pub fn add(&mut self, range: usize, offset: u64, piece: LogChunk) -> Result<(), Error> {
        let mut source = Source { range, piece, record: Vec::new(), offset, order: None };
        if source.advance()? {
            self.sources.push(source);
        }
        Ok(())
    }

    /// Replaces the contents of `into` with the next records of one range, up to about `bytes` bytes. Returns
    /// the range, or `None` when done.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`LogChunk::read`].
    pub fn read(&mut self, into: &mut Vec<u8>, bytes: usize) -> Result<Option<usize>, Error> {
        into.clear();
        let Some(index) = self.next_source() else { return Ok(None) };
        let range = self.sources[index].range;
        loop {
            let source = &mut self.sources[index];
            into.extend_from_slice(&source.record);
            self.required.add(&source.record);
            if !source.advance()? {
                self.sources.remove(index);
                return Ok(Some(range));
            }
            // A record with a dependency starts a new batch, so that the replica can apply all preceding
            // records.
            if into.len() >= bytes || source.order.is_some() || self.next_source() != Some(index) {
                return Ok(Some(range));
            }
        }
    }

    /// Selects the next record. Prefers a record that the replica is waiting for, then a record without a
    /// dependency, and finally the oldest record.
    fn next_source(&self) -> Option<usize> {
        let rank = |source: &Source| (self.required.is_met(source.range, source.offset), source.order);
        (0..self.sources.len()).min_by_key(|index| rank(&self.sources[*index]))
    }
}
