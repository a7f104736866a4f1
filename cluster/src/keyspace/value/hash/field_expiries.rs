//! Hash field expiry times. Fields are identified by position to avoid storing names twice.

use std::collections::{BTreeMap, BTreeSet};

use crate::keyspace::entry::NEVER;

/// Estimated size of the two trees' root nodes, in bytes.
const ROOTS_BYTES: usize = 352;

/// Estimated memory usage of one expiry time across both trees, in bytes. Assumes that tree nodes are about
/// two-thirds full.
const DEADLINE_BYTES: usize = 48;

/// Field expiry times in Unix milliseconds. Nothing is stored for fields that do not expire.
#[derive(Debug, Clone, Default)]
pub(super) struct FieldExpiries {
    by_position: BTreeMap<u32, u64>,
    by_time: BTreeSet<(u64, u32)>,
}

impl FieldExpiries {
    pub(super) fn len(&self) -> usize {
        self.by_position.len()
    }

    pub(super) fn memory_bytes(&self) -> usize {
        ROOTS_BYTES + self.len() * DEADLINE_BYTES
    }

    /// Returns the expiry of the field at `position`, or [`NEVER`].
    pub(super) fn get(&self, position: usize) -> u64 {
        self.by_position.get(&(position as u32)).copied().unwrap_or(NEVER)
    }

    /// Sets the expiry of the field at `position`; [`NEVER`] clears it.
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

    /// Updates the expiries after a swap-remove in which the field at `last` replaced the field at
    /// `position`.
    pub(super) fn swap_remove(&mut self, position: usize, last: usize) {
        self.set(position, self.get(last));
        self.set(last, NEVER);
    }

    /// Returns the earliest expiry, or [`NEVER`].
    pub(super) fn earliest(&self) -> u64 {
        self.by_time.first().map_or(NEVER, |(deadline, _)| *deadline)
    }

    /// Returns the latest expiry, or [`NEVER`].
    pub(super) fn latest(&self) -> u64 {
        self.by_time.last().map_or(NEVER, |(deadline, _)| *deadline)
    }

    /// Returns the positions of fields that expired before `now_ms`, earliest first.
    pub(super) fn expired(&self, now_ms: u64) -> impl Iterator<Item = usize> {
        self.by_time.range(..(now_ms, 0)).map(|(_, position)| *position as usize)
    }
}
