//! Tracks which writes to a key were sent, acknowledged or saved, and which have an unknown outcome.
//!
//! Each key has a single client that waits for every reply, so its write order is known.

use std::collections::{BTreeMap, BTreeSet};

use shared::slot::Slot;

/// The type of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyKind {
    /// `SET key n`, with increasing numbers.
    Register,
    /// `INCR key`.
    Counter,
    /// `XADD key * n n`, with increasing numbers.
    Stream,
    /// A stream that a script writes, together with other keys ([`crate::job`]).
    Job,
}

/// A key and its writes, numbered from 1.
#[derive(Debug, Clone)]
pub(crate) struct Key {
    pub(crate) name: String,
    pub(crate) database: &'static str,
    pub(crate) slot: Slot,
    pub(crate) kind: KeyKind,
    /// Number of the last write that was sent.
    pub(crate) sent: u64,
    /// Writes that were acknowledged but may be lost.
    pub(crate) answered: BTreeSet<u64>,
    /// Writes that must never be lost.
    pub(crate) saved: BTreeSet<u64>,
    /// Writes that may have been applied, or may be applied later.
    pub(crate) unknown: BTreeSet<u64>,
}

impl Key {
    pub(crate) fn new(name: String, database: &'static str, kind: KeyKind) -> Key {
        let slot = Slot::for_key(name.as_bytes());
        let (answered, saved, unknown) = Default::default();
        Key { name, database, slot, kind, sent: 0, answered, saved, unknown }
    }

    /// The last write that must never be lost, or 0 if there is none.
    pub(crate) fn last_saved(&self) -> u64 {
        self.saved.last().copied().unwrap_or(0)
    }

    /// Marks writes as saved.
    pub(crate) fn mark_saved(&mut self, writes: &[u64]) {
        for write in writes {
            self.answered.remove(write);
            self.saved.insert(*write);
        }
    }
}

/// The write outcomes observed by all clients.
#[derive(Debug, Default)]
pub(crate) struct Oracle {
    pub(crate) keys: BTreeMap<String, Key>,
    /// Shard and name of each user and function that must never be lost.
    pub(crate) globals: Vec<(usize, String)>,
}
