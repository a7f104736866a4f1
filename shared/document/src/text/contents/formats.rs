//! Text formatting attributes. They are repeated for every text run, so their total size in the output is
//! limited.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde_json::Value;

use super::json::parse;

/// Per-format overhead in bytes, excluding name and value.
const ENTRY_BYTES: usize = 64;

/// The formats active at a text position, by name.
#[derive(Default)]
pub(crate) struct Formats<'a> {
    active: BTreeMap<&'a str, &'a str>,
    bytes: usize,
}

/// Remaining budget for bytes that are written more than once. Every text run repeats its formats, and every
/// attribute re-escapes its value. Without a limit, a document of a few megabytes could exhaust memory.
pub(crate) struct ByteBudget(Cell<usize>);

impl<'a> Formats<'a> {
    /// Sets a formatting attribute for the text that follows. `value` is JSON, and null clears the attribute.
    pub(crate) fn set(&mut self, name: &'a str, value: &'a str) {
        let is_end = parse(value).is_null();
        let old = if is_end { self.active.remove(name) } else { self.active.insert(name, value) };
        let bytes = |value: &str| ENTRY_BYTES + name.len() + value.len();
        self.bytes -= old.map_or(0, bytes);
        self.bytes += if is_end { 0 } else { bytes(value) };
    }

    pub(super) fn is_empty(&self) -> bool {
        self.active.is_empty()
    }

    /// Returns the formats for one text run. The formats are omitted if they would exceed the budget.
    pub(crate) fn for_run(&self, budget: &ByteBudget) -> Vec<(&'a str, Value)> {
        if !budget.take(self.bytes) {
            return Vec::new();
        }
        self.active.iter().map(|(name, value)| (*name, parse(value))).collect()
    }
}

impl ByteBudget {
    pub(crate) fn with_limit(bytes: usize) -> ByteBudget {
        ByteBudget(Cell::new(bytes))
    }

    /// Consumes bytes from the budget. Returns false if too few remain.
    pub(crate) fn take(&self, bytes: usize) -> bool {
        let left = self.0.get().checked_sub(bytes);
        self.0.set(left.unwrap_or(0));
        left.is_some()
    }

    /// Returns true if the budget was exceeded, meaning the output is incomplete.
    pub(crate) fn is_exceeded(&self) -> bool {
        self.0.get() == 0
    }
}
