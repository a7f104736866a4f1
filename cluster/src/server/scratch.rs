//! Per-worker buffers shared among connections. Idle connections hold no buffers, and a busy worker's buffers
//! stay in the CPU cache.

use std::cell::RefCell;
use std::ops::Range;

use crate::command::pending_effects::PendingEffects;

/// Bytes per read.
pub(super) const READ_BYTES: usize = 64 * 1024;

/// Maximum reply buffer size to retain, in bytes. Larger buffers are freed.
const KEEP_BYTES_MAX: usize = 1024 * 1024;

/// A worker's scratch buffers.
pub(super) struct Scratch {
    pub(super) input: Box<[u8]>,
    pub(super) output: Vec<u8>,
    pub(super) arg_ranges: Vec<Range<usize>>,
    /// The next request's arguments, for prefetching.
    pub(super) prefetch_arg_ranges: Vec<Range<usize>>,
    pub(super) effects: PendingEffects,
}

impl Scratch {
    pub(super) fn new() -> Scratch {
        Scratch {
            input: vec![0; READ_BYTES].into(),
            output: Vec::with_capacity(READ_BYTES),
            arg_ranges: Vec::new(),
            prefetch_arg_ranges: Vec::new(),
            effects: PendingEffects::default(),
        }
    }

    /// Prepares the buffers for the next connection.
    pub(super) fn clear(&mut self) {
        if self.input.len() != READ_BYTES {
            // The buffers were lost in a panic. Without this, every later connection would read nothing and
            // be closed.
            *self = Scratch::new();
        }
        self.output.clear();
        if self.output.capacity() > KEEP_BYTES_MAX {
            self.output = Vec::with_capacity(READ_BYTES);
        }
        if self.arg_ranges.capacity() > READ_BYTES {
            self.arg_ranges = Vec::new();
        }
    }
}

thread_local! {
    /// The worker's scratch buffers, which are never borrowed across an await point.
    pub(super) static SCRATCH: RefCell<Scratch> = RefCell::new(Scratch::new());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buffers_are_usable_after_a_panic() {
        let mut scratch = Scratch::new();
        drop(std::mem::take(&mut scratch.input));
        scratch.clear();
        assert_eq!(scratch.input.len(), READ_BYTES);
    }
}
