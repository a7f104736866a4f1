//! Tracks updates that were received on the channel but not found in the log. A Redis client can publish an
//! update without logging it, in which case the update is only persisted when the state is written. A
//! failover can also lose an entry after it was seen.
//!
//! An update stays here until a save finds it in the log or in a state, so that each snapshot can name the
//! edits that it contains beyond its log position.

use std::collections::HashMap;

use bytes::Bytes;
use rustidocs_document::update::{Update, UpdateLimits};
use shared::protocol::StateVector;

use super::echo::is_covered;

/// A state that another service has saved. The log entries that it covers may be gone.
pub(super) struct SavedState<'a> {
    state: Update<'a>,
    clocks: StateVector,
}

impl<'a> SavedState<'a> {
    pub(super) fn parse(state: &'a [u8]) -> Option<SavedState<'a>> {
        let state = Update::parse(state, UpdateLimits::DOCUMENT).ok()?;
        let last_blocks = state.clients().filter_map(<[_]>::last);
        let clocks = last_blocks.map(|block| (block.id.client, block.end())).collect();
        Some(SavedState { state, clocks })
    }

    /// Returns true if the state has all insertions and deletions of an update.
    pub(super) fn contains(&self, update: &[u8]) -> bool {
        Update::parse(update, UpdateLimits::DOCUMENT).is_ok_and(|update| {
            update.blocks.iter().all(|block| block.end() <= self.clocks.clock(block.id.client))
                && update.deletes.iter().all(|delete| is_covered(delete, &self.state.deletes))
        })
    }
}

/// Received updates that may be missing from the log.
#[derive(Debug, Default)]
pub struct UnloggedUpdates {
    /// Maps each update to the number of saves that had started when it was received.
    received: HashMap<Bytes, u64>,
    saves: u64,
}

impl UnloggedUpdates {
    /// Records an update that the room received from the cluster outside a save.
    pub fn record_received(&mut self, update: Bytes) {
        self.received.entry(update).or_insert(self.saves);
    }

    /// Records an update that a save has read from the log.
    pub fn record_logged(&mut self, update: &[u8]) {
        self.received.remove(update);
    }

    /// Records the start of a save, which reads the log entries of all updates received so far.
    pub fn begin_save(&mut self) {
        self.saves += 1;
    }

    /// Returns true if an update received before the save started has still not been found in the log.
    pub fn has_missing(&self) -> bool {
        self.received.values().any(|saves| *saves < self.saves)
    }

    /// Drops the updates received before the save started, because they are now part of the stored state.
    pub fn remove_saved(&mut self) {
        self.received.retain(|_, saves| *saves == self.saves);
        self.received.shrink_to_fit();
    }

    /// Drops the updates that another service's state contains, because they can no longer be found in the
    /// log.
    pub(super) fn remove_contained(&mut self, state: &SavedState<'_>) {
        self.received.retain(|update, _| !state.contains(update));
    }

    /// Returns the updates in no particular order.
    pub fn updates(&self) -> impl Iterator<Item = &Bytes> {
        self.received.keys()
    }

    /// Returns true if saves have found all received updates.
    pub fn is_empty(&self) -> bool {
        self.received.is_empty()
    }

    /// Drops all tracked updates. Used when the document is reloaded, because the next save writes the state.
    pub fn clear(&mut self) {
        self.received = HashMap::new();
    }

    /// Returns the number of updates.
    #[cfg(feature = "sim")]
    pub fn count(&self) -> usize {
        self.received.len()
    }
}
