//! The deadlines of a hash's fields. A field is named by its position, so no name is stored twice.

use std::collections::{BTreeMap, BTreeSet};

use crate::keyspace::entry::NEVER;

/// Estimated memory of the first nodes of both trees, bytes.
const ROOTS_BYTES: usize = 352;

/// Estimated memory of one deadline in both trees, bytes. Their nodes are about two thirds full.
const DEADLINE_BYTES: usize = 48;

/// Deadlines in Unix milliseconds. Fields without one take no memory here.
#[derive(Debug, Clone, Default)]
pub(super) struct FieldDeadlines {
    by_position: BTreeMap<u32, u64>,
    by_time: BTreeSet<(u64, u32)>,
}

impl FieldDeadlines {
    pub(super) fn len(&self) -> usize {
        self.by_position.len()
    }

    pub(super) fn memory_bytes(&self) -> usize {
        ROOTS_BYTES + self.len() * DEADLINE_BYTES
    }

    /// Returns the deadline of the field at a position, or [`NEVER`].
    pub(super) fn get(&self, position: usize) -> u64 {
        self.by_position.get(&(position as u32)).copied().unwrap_or(NEVER)
    }

    /// Sets the deadline of the field at a position; [`NEVER`] removes it.
    pub(super) fn set(&mut self, position: usize, deadline: u64) {
        let position = position as u32;
        if let Some(old) = self.by_position.remove(&position) {
            self.by_time.remove(&(old, position));
        }
        if deadline != NEVER {
            self.by_position.insert(position, deadline);
            self.by_time.insert((deadline, position));
        }
    }

    /// Follows the removal of the field at `position`, whose place the field at `last` has taken.
    pub(super) fn swap_remove(&mut self, position: usize, last: usize) {
        self.set(position, self.get(last));
        self.set(last, NEVER);
    }

    /// Returns the earliest deadline, or [`NEVER`].
    pub(super) fn earliest(&self) -> u64 {
        self.by_time.first().map_or(NEVER, |(deadline, _)| *deadline)
    }

    /// Returns the latest deadline, or [`NEVER`].
    pub(super) fn latest(&self) -> u64 {
        self.by_time.last().map_or(NEVER, |(deadline, _)| *deadline)
    }

    /// Returns the positions of the fields whose deadline is before `now_ms`, the earliest first.
    pub(super) fn overdue(&self, now_ms: u64) -> impl Iterator<Item = usize> {
        self.by_time.range(..(now_ms, 0)).map(|(_, position)| *position as usize)
    }
}
