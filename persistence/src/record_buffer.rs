//! A buffer of records whose items are encoded in place. CRCs are not set yet.

use shared::limits::{ITEM_BYTES_MAX, RECORD_BYTES_TARGET};

use crate::record::{ITEM_HEADER_BYTES, RECORD_HEADER_BYTES};

/// New records for one file. Items are added to the last record until it is full.
#[derive(Debug, Default)]
pub(crate) struct RecordBuffer {
    bytes: Vec<u8>,
    /// Start of the last record in `bytes`.
    record: usize,
    /// Offset of `bytes[0]`.
    start: u64,
    /// True if the last record is sealed and accepts no more items.
    closed: bool,
}

/// The encoded item is too large for its length field, or the encoder removed existing bytes.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct InvalidRecordItem;

impl RecordBuffer {
    /// Creates an empty buffer whose first record will have the given offset.
    pub(crate) fn new(start: u64) -> RecordBuffer {
        RecordBuffer { bytes: Vec::new(), record: 0, start, closed: false }
    }

    /// Adds an item; `encode` appends its bytes. Nothing is added on error or if `encode` panics.
    #[inline]
    pub(crate) fn push(
        &mut self,
        slot: u16,
        encode: impl FnOnce(&mut Vec<u8>),
    ) -> Result<(), InvalidRecordItem> {
        let mut open =
            RollbackGuard { len: self.bytes.len(), record: self.record, buffer: self, done: false };
        let buffer = &mut *open.buffer;
        if buffer.bytes.len() - buffer.record >= RECORD_BYTES_TARGET
            || buffer.bytes.is_empty()
            || buffer.closed
        {
            buffer.open_record();
        }
        let at = buffer.bytes.len();
        let [low, high] = slot.to_le_bytes();
        buffer.bytes.extend_from_slice(&[low, high, 0, 0, 0, 0]);
        encode(&mut buffer.bytes);
        let end = buffer.bytes.len();
        let Some(length) = end.checked_sub(at + ITEM_HEADER_BYTES).filter(|length| *length <= ITEM_BYTES_MAX)
        else {
            return Err(InvalidRecordItem);
        };
        // The lengths fit: an item is at most ITEM_BYTES_MAX, and a record at most RECORD_BYTES_TARGET more.
        // `limits` asserts this.
        buffer.bytes[at + 2..at + 6].copy_from_slice(&(length as u32).to_le_bytes());
        let (record, payload) = (buffer.record, end - buffer.record - RECORD_HEADER_BYTES);
        buffer.bytes[record + 4..record + 8].copy_from_slice(&(payload as u32).to_le_bytes());
        buffer.closed = false;
        open.done = true;
        Ok(())
    }

    /// Appends complete, sealed records. The first must start at the buffer's end offset.
    pub(crate) fn append_sealed(&mut self, records: &[u8]) {
        self.bytes.extend_from_slice(records);
        self.closed = true;
    }

    fn open_record(&mut self) {
        self.record = self.bytes.len();
        self.bytes.extend_from_slice(&[0; 8]);
        self.bytes.extend_from_slice(&(self.start + self.record as u64).to_le_bytes());
    }

    /// The buffer's end offset.
    pub(crate) fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }

    pub(crate) fn len(&self) -> usize {
        self.bytes.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Moves the records to `spare` without computing their CRCs. The buffer takes over the allocation of
    /// `spare` and continues at the next offset.
    pub(crate) fn take(&mut self, spare: &mut Vec<u8>) {
        self.start = self.end();
        self.record = 0;
        self.closed = false;
        spare.clear();
        std::mem::swap(&mut self.bytes, spare);
    }
}

/// Rolls back a partially encoded item.
struct RollbackGuard<'a> {
    buffer: &'a mut RecordBuffer,
    len: usize,
    record: usize,
    done: bool,
}

impl Drop for RollbackGuard<'_> {
    #[inline]
    fn drop(&mut self) {
        if !self.done {
            self.buffer.bytes.truncate(self.len);
            self.buffer.record = self.record;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::{Items, RecordHeader, record_crc, seal};

    fn records(mut bytes: Vec<u8>) -> Vec<(u64, usize)> {
        seal(&mut bytes);
        let (mut at, mut found) = (0, Vec::new());
        while at < bytes.len() {
            let raw: &[u8; 16] = bytes[at..at + 16].try_into().unwrap();
            let header = RecordHeader::decode(raw);
            let payload = &bytes[at + 16..at + 16 + header.length as usize];
            assert_eq!(header.crc, record_crc(raw, payload));
            found.push((header.offset, Items::new(payload).map(Result::unwrap).count()));
            at += 16 + header.length as usize;
        }
        found
    }

    #[test]
    fn items_are_packed_into_one_record_until_it_is_full() {
        let mut buffer = RecordBuffer::new(1_000);
        for _ in 0..3 {
            buffer.push(1, |bytes| bytes.extend_from_slice(b"small")).unwrap();
        }
        buffer.push(1, |bytes| bytes.resize(bytes.len() + RECORD_BYTES_TARGET, 7)).unwrap();
        let second = buffer.end();
        buffer.push(2, |bytes| bytes.push(1)).unwrap();
        let (end, mut taken) = (buffer.end(), Vec::new());
        buffer.take(&mut taken);
        assert_eq!(records(taken), [(1_000, 4), (second, 1)]);
        assert!(buffer.is_empty());
        assert_eq!(buffer.end(), end);
        buffer.push(2, |bytes| bytes.push(1)).unwrap();
        let mut taken = Vec::new();
        buffer.take(&mut taken);
        assert_eq!(records(taken), [(end, 1)]);
    }

    #[test]
    fn failed_item_is_rolled_back() {
        let mut buffer = RecordBuffer::new(0);
        assert_eq!(buffer.push(1, Vec::clear), Err(InvalidRecordItem));
        assert!(buffer.is_empty());
        buffer.push(1, |bytes| bytes.push(7)).unwrap();
        let end = buffer.end();
        let panicked = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            let _ = buffer.push(1, |bytes| {
                bytes.push(1);
                assert!(bytes.is_empty(), "simulated encoder failure");
            });
        }));
        assert!(panicked.is_err());
        assert_eq!(buffer.end(), end);
        let mut taken = Vec::new();
        buffer.take(&mut taken);
        assert_eq!(records(taken), [(0, 1)]);
    }
}
