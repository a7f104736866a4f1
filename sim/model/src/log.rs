//! A shard's replication log, which the model limits to a few entries.

use std::hash::{Hash, Hasher};

/// A cluster epoch: `currentEpoch`, `configEpoch` or `lastVoteEpoch`. 0 means none.
pub type Epoch = u8;

/// Maximum number of entries per log. Also limits the number of client writes.
pub const ENTRIES_MAX: usize = 3;

/// One write in a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct LogEntry {
    /// Config epoch of the primary that accepted the write.
    pub epoch: Epoch,
    /// The sequence number of the client write. A real implementation has no access to it, and considers
    /// entries equal if their position and epoch match.
    pub write: u8,
}

/// The log of a node. Its length is the replication offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Log {
    entries: [LogEntry; ENTRIES_MAX],
    len: u8,
}

/// Packs the whole log into a single number for speed, because hashing accounts for a third of the checker's
/// run time.
impl Hash for Log {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let start = u64::from(self.len);
        let join =
            |sum: u64, entry: &LogEntry| sum << 16 | u64::from(entry.epoch) << 8 | u64::from(entry.write);
        hasher.write_u64(self.entries.iter().fold(start, join));
    }
}

impl Log {
    /// Number of entries.
    pub fn len(&self) -> usize {
        usize::from(self.len)
    }

    /// Returns true if the log is empty.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The entries in order.
    pub fn entries(&self) -> &[LogEntry] {
        &self.entries[..self.len()]
    }

    /// Appends an entry. Does nothing if the log is full, but the limit on writes ensures that this never
    /// happens.
    pub fn push(&mut self, entry: LogEntry) {
        if let Some(place) = self.entries.get_mut(usize::from(self.len)) {
            *place = entry;
            self.len += 1;
        }
    }

    /// Returns the first `len` entries. The remaining entries are zeroed so that equal logs produce identical
    /// model states.
    pub fn prefix(mut self, len: usize) -> Log {
        for entry in self.entries.iter_mut().skip(len) {
            *entry = LogEntry::default();
        }
        self.len = self.len.min(u8::try_from(len).unwrap_or(u8::MAX));
        self
    }

    /// Length of the common prefix of two logs. As in a real implementation, only epochs and positions are
    /// compared.
    pub fn common_prefix_len(&self, other: &Log) -> usize {
        self.entries().iter().zip(other.entries()).take_while(|(a, b)| a.epoch == b.epoch).count()
    }

    /// Returns true if the other log is a prefix of this one. The write numbers are compared too.
    pub fn starts_with(&self, other: &Log) -> bool {
        self.entries().starts_with(other.entries())
    }
}
