//! The undo log, which restores the keyspace when a script is aborted.
//!
//! A value that existed before the script is *original*. The log keeps an original value when the script
//! removes or replaces it, and records how to reverse each in-place edit. Anything else found under a changed
//! key was created by the script, so a rollback simply discards it. The cost is proportional to the size of
//! the changes, not to the size of the values.
//!
//! # Layout
//!
//! - `edit`: mutable access to a collection, and the steps that reverse its changes.
//! - `hash`: the same for a hash, which may be packed into its entry.
//! - `list`, `members`: reversible operations on lists, and on hashes, sets and sorted sets. Those for
//!   streams are in `value::stream`.

mod edit;
mod hash;
mod list;
mod members;

use std::collections::BTreeMap;
use std::ops::Range;

use shared::slot::Slot;

pub use self::edit::Edit;
pub use self::hash::HashEdit;

use self::edit::Steps;
use super::Partitions;
use super::entry::{KeyEntry, ValueRef};
use super::value::Value;

/// The information needed to reverse a transaction's changes.
#[derive(Default)]
pub struct UndoLog {
    /// Every changed key, with the history of its current value if that value is original.
    changed: BTreeMap<Box<[u8]>, Option<Original>>,
    /// Original values that are no longer in the keyspace.
    removed: Vec<(Original, KeyEntry)>,
}

/// The history of an original value.
pub struct Original {
    key: Box<[u8]>,
    /// Unix milliseconds, or [`NEVER`](super::entry::NEVER).
    expiry: u64,
    steps: Steps,
}

impl Original {
    fn of(entry: &KeyEntry) -> Original {
        Original { key: entry.key().into(), expiry: entry.expiry(), steps: Steps::default() }
    }
}

impl UndoLog {
    /// Records that an entry was added under a key that did not exist. If the entry was moved from another
    /// key, `original` is the result of [`UndoLog::detach`].
    pub fn attach(&mut self, key: &[u8], original: Option<Original>) {
        self.changed.insert(key.into(), original);
    }

    /// Records that an entry is leaving its key. Returns the entry's history if its value is original.
    pub fn detach(&mut self, entry: &KeyEntry) -> Option<Original> {
        self.history(entry).take()
    }

    /// Takes ownership of an entry that was removed or replaced.
    pub fn keep(&mut self, entry: KeyEntry) {
        if let Some(original) = self.detach(&entry) {
            self.removed.push((original, entry));
        }
    }

    /// Copies an entry that is about to change. Later changes to its key need no undo steps.
    pub fn copy(&mut self, entry: &KeyEntry) {
        if let Some(original) = self.detach(entry) {
            self.removed.push((original, entry.clone()));
        }
    }

    /// Returns the history of the entry's value, or `None` if the value is not original. Must be called
    /// before the entry's expiry changes.
    pub fn history(&mut self, entry: &KeyEntry) -> &mut Option<Original> {
        self.changed.entry(entry.key().into()).or_insert_with(|| Some(Original::of(entry)))
    }

    /// Saves the given byte ranges and the length of a string that is about to be edited in place.
    pub fn save_bytes(&mut self, entry: &KeyEntry, ranges: impl Iterator<Item = Range<usize>>) {
        let Some(string) = entry.as_string_entry() else { return };
        let Some(steps) = self.steps(entry) else { return };
        let old = string.value();
        for range in ranges {
            let (len, start) = (old.len(), range.start.min(old.len()));
            let bytes = old[start..range.end.min(len)].to_vec();
            steps.push(bytes.len(), move |entry| {
                if let Some(string) = entry.as_string_entry_mut() {
                    string.resize(len);
                    string.value_mut()[start..start + bytes.len()].copy_from_slice(&bytes);
                }
            });
        }
    }

    /// Returns the steps that an in-place edit of this entry must add to, or `None` if it needs none.
    fn steps(&mut self, entry: &KeyEntry) -> Option<&mut Steps> {
        let Original { steps, .. } = self.history(entry).as_ref()?;
        // Switching to a copy limits the log to about twice the size of the values that were changed.
        if steps.bytes() > entry.memory() || may_change_encoding(entry) {
            self.copy(entry);
        }
        Some(&mut self.changed.get_mut(entry.key())?.as_mut()?.steps)
    }

    /// Restores every changed key. The partitions of these keys must still be locked.
    pub fn roll_back(mut self, partitions: &mut dyn Partitions) {
        for (key, original) in self.changed {
            let slot = Slot::for_key(&key);
            let partition = partitions.partition(slot.partition());
            let entry = partition.find(slot, &key).and_then(|position| partition.remove(slot, position));
            self.removed.extend(original.zip(entry));
        }
        for (Original { key, expiry, steps }, mut entry) in self.removed {
            steps.apply(&mut entry);
            if entry.key() != &*key {
                entry = entry.renamed(&key);
            }
            entry.set_expiry(expiry);
            entry.remeasure();
            let slot = Slot::for_key(&key);
            partitions.partition(slot.partition()).insert(slot, entry);
        }
    }
}

/// Returns true if an edit could convert the value to another encoding, which undo steps cannot reverse. Such
/// collections are small, and a string is converted only by its first edit.
fn may_change_encoding(entry: &KeyEntry) -> bool {
    match entry.value() {
        ValueRef::Str(string) => !string.is_edited(),
        ValueRef::PackedHash(_) => true,
        ValueRef::Object(value) => match value {
            Value::Hash(_) => false,
            Value::Set(set) => set.is_packed(),
            Value::SortedSet(set) => set.is_packed(),
            Value::Cold(_) => true,
            // Only the layout of their nodes can change.
            Value::List(_) | Value::Stream(_) => false,
        },
    }
}
