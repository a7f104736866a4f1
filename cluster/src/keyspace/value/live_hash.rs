//! A hash as readers see it: without its overdue fields.
//!
//! A primary removes overdue fields before a command gets the hash. A replica must keep them until its
//! primary has removed them, so it hides them.

use super::Hash;

/// The fields of a hash that have not expired at one moment.
#[derive(Debug, Clone, Copy)]
pub struct LiveHash<'h> {
    hash: &'h Hash,
    /// The moment, Unix milliseconds. It is 0 if no field is overdue.
    now_ms: u64,
}

impl<'h> LiveHash<'h> {
    /// Creates the view of a hash at a moment, Unix milliseconds.
    #[inline]
    pub fn new(hash: &'h Hash, now_ms: u64) -> LiveHash<'h> {
        LiveHash { hash, now_ms: if hash.earliest_deadline() < now_ms { now_ms } else { 0 } }
    }

    /// Returns the number of fields.
    #[allow(clippy::len_without_is_empty, reason = "a key whose fields are all overdue is not found")]
    pub fn len(self) -> usize {
        self.hash.len() - self.hash.overdue(self.now_ms).count()
    }

    /// Returns the value of a field.
    #[inline]
    pub fn get(self, name: &[u8]) -> Option<&'h [u8]> {
        self.hash.get(name).filter(|_| self.shows(name))
    }

    /// Returns the deadline of a field, like [`Hash::deadline`]. Returns `None` if the field does not exist.
    pub fn deadline(self, name: &[u8]) -> Option<u64> {
        self.get(name).map(|_| self.hash.deadline(name))
    }

    /// Returns fields and values.
    pub fn iter(self) -> impl Iterator<Item = (&'h [u8], &'h [u8])> {
        self.hash.iter().filter(move |(name, _)| self.shows(name))
    }

    /// Calls `visit` for some fields, like [`Hash::scan`].
    pub fn scan(self, cursor: u64, count: usize, mut visit: impl FnMut(&[u8], &[u8])) -> u64 {
        self.hash.scan(cursor, count, |name, value| {
            if self.shows(name) {
                visit(name, value);
            }
        })
    }

    /// Returns the fields with these indices of [`LiveHash::iter`].
    pub fn pick(self, indices: &[usize]) -> impl Iterator<Item = (&'h [u8], &'h [u8])> {
        // A packed hash is read once from front to back, an indexed one at each index.
        let all: Option<Vec<_>> =
            (self.hash.is_packed() && indices.len() > 1).then(|| self.hash.iter().collect());
        // For each hidden field, the number of shown ones before it.
        let mut hidden: Vec<usize> = self.hash.overdue(self.now_ms).collect();
        hidden.sort_unstable();
        hidden.iter_mut().enumerate().for_each(|(earlier, index)| *index -= earlier);
        indices.iter().filter_map(move |&index| match &all {
            Some(all) => all.get(index).copied(),
            None => self.hash.at(index + hidden.partition_point(|before| *before <= index)),
        })
    }

    #[inline]
    fn shows(self, name: &[u8]) -> bool {
        self.now_ms == 0 || self.hash.deadline(name) >= self.now_ms
    }
}
