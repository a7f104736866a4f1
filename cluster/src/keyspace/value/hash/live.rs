//! A read-only view of a hash that hides expired fields.
//!
//! A primary removes expired fields before a command accesses the hash. A replica must keep them until the
//! removal is replicated, so it hides them instead.

use super::HashRef;

/// A hash's unexpired fields at a point in time.
#[derive(Debug, Clone, Copy)]
pub struct LiveHash<'h> {
    hash: HashRef<'h>,
    /// The time used to check for expired fields, in Unix milliseconds, or 0 if no field has expired.
    now_ms: u64,
}

impl<'h> LiveHash<'h> {
    /// Creates a view of a hash as of `now_ms` (Unix milliseconds).
    #[inline]
    pub fn new(hash: HashRef<'h>, now_ms: u64) -> LiveHash<'h> {
        LiveHash { hash, now_ms: if hash.earliest_expiry() < now_ms { now_ms } else { 0 } }
    }

    /// Returns the number of fields.
    #[allow(clippy::len_without_is_empty, reason = "a hash with only expired fields is treated as missing")]
    pub fn len(self) -> usize {
        self.hash.len() - self.hash.expired(self.now_ms).count()
    }

    /// Returns the value of a field.
    #[inline]
    pub fn get(self, name: &[u8]) -> Option<&'h [u8]> {
        self.hash.get(name).filter(|_| self.is_visible(name))
    }

    /// Returns a field's expiry, like [`HashRef::expiry`], or `None` if the field does not exist.
    pub fn expiry(self, name: &[u8]) -> Option<u64> {
        self.get(name).map(|_| self.hash.expiry(name))
    }

    /// Iterates over fields and values.
    pub fn iter(self) -> impl Iterator<Item = (&'h [u8], &'h [u8])> {
        self.hash
            .fields()
            .filter(move |field| field.expiry >= self.now_ms)
            .map(|field| (field.name, field.value))
    }

    /// Calls `visit` for a batch of fields, like [`HashRef::scan`].
    pub fn scan(self, cursor: u64, count: usize, mut visit: impl FnMut(&[u8], &[u8])) -> u64 {
        self.hash.scan(cursor, count, |name, value| {
            if self.is_visible(name) {
                visit(name, value);
            }
        })
    }

    /// Returns the fields at `indices` in [`LiveHash::iter`] order.
    pub fn fields_at(self, indices: &[usize]) -> impl Iterator<Item = (&'h [u8], &'h [u8])> {
        // Read a packed hash in one pass; use random access for an indexed one.
        let all: Option<Vec<_>> =
            (matches!(self.hash, HashRef::Packed(_)) && indices.len() > 1).then(|| self.iter().collect());
        // For each hidden field, the number of visible fields before it.
        let mut hidden: Vec<usize> = self.hash.expired(self.now_ms).collect();
        hidden.sort_unstable();
        hidden.iter_mut().enumerate().for_each(|(earlier, index)| *index -= earlier);
        indices.iter().filter_map(move |&index| match &all {
            Some(all) => all.get(index).copied(),
            None => self.hash.at(index + hidden.partition_point(|before| *before <= index)),
        })
    }

    #[inline]
    fn is_visible(self, name: &[u8]) -> bool {
        self.now_ms == 0 || self.hash.expiry(name) >= self.now_ms
    }
}
