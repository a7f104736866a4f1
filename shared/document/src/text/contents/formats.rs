//! Formats of letters, and a bound on their repetition.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde_json::Value;
use shared::limits::DOCUMENT_BYTES_MAX;

use super::json::parsed;

/// Memory of one format beside its name and value, bytes.
const ENTRY_BYTES: usize = 64;

/// The active formats at one place of a text, by name.
#[derive(Default)]
pub(super) struct Formats<'a> {
    active: BTreeMap<&'a str, &'a str>,
    bytes: usize,
}

/// Bytes that may still be written more than once. Each run of letters repeats its formats, and each
/// attribute escapes its value again. Without a bound, a document of a few megabytes could fill any memory.
pub(crate) struct ByteBudget(Cell<usize>);

impl<'a> Formats<'a> {
    /// Sets a format from here on. `value` is JSON; null ends the format.
    pub(super) fn change(&mut self, name: &'a str, value: &'a str) {
        let is_end = parsed(value).is_null();
        let old = if is_end { self.active.remove(name) } else { self.active.insert(name, value) };
        let bytes = |value: &str| ENTRY_BYTES + name.len() + value.len();
        self.bytes -= old.map_or(0, bytes);
        self.bytes += if is_end { 0 } else { bytes(value) };
    }

    pub(super) fn is_empty(&self) -> bool {
        self.active.is_empty()
    }

    /// Returns the formats of one run of letters, or none if there is no room for them.
    pub(super) fn of_run(&self, budget: &ByteBudget) -> Vec<(&'a str, Value)> {
        if !budget.take(self.bytes) {
            return Vec::new();
        }
        self.active.iter().map(|(name, value)| (*name, parsed(value))).collect()
    }
}

impl ByteBudget {
    pub(super) fn new() -> ByteBudget {
        ByteBudget(Cell::new(DOCUMENT_BYTES_MAX))
    }

    pub(crate) fn of(bytes: usize) -> ByteBudget {
        ByteBudget(Cell::new(bytes))
    }

    /// Takes some bytes. Returns false if fewer were left.
    pub(crate) fn take(&self, bytes: usize) -> bool {
        let left = self.0.get().checked_sub(bytes);
        self.0.set(left.unwrap_or(0));
        left.is_some()
    }

    /// Returns true if something had no budget. Then the output is not complete.
    pub(super) fn is_over(&self) -> bool {
        self.0.get() == 0
    }
}
