//! Tracks updates that were received on the channel but not found in the log. A Redis client can publish an
//! update without logging it, in which case the update is only persisted when the state is written.

use std::collections::HashMap;

use bytes::Bytes;

/// Received updates that may be missing from the log.
#[derive(Debug, Default)]
pub struct UnloggedUpdates {
    /// Maps each update to the number of saves that had started when it was received.
    heard: HashMap<Bytes, u64>,
    saves: u64,
}

impl UnloggedUpdates {
    /// Records a remote update received on the channel.
    pub fn record_received(&mut self, update: Bytes) {
        self.heard.entry(update).or_insert(self.saves);
    }

    /// Records an update that was read from the log.
    pub fn record_logged(&mut self, update: &[u8]) {
        self.heard.remove(update);
    }

    /// Records the start of a save, which reads the log entries of all updates received so far.
    pub fn begin_save(&mut self) {
        self.saves += 1;
    }

    /// Returns true if an update received before the save started has still not been found in the log.
    pub fn has_missing(&self) -> bool {
        self.heard.values().any(|saves| *saves < self.saves)
    }

    /// Drops the updates received before the save started, because they are now part of the stored state.
    pub fn remove_saved(&mut self) {
        self.heard.retain(|_, saves| *saves == self.saves);
        self.heard.shrink_to_fit();
    }

    /// Drops all tracked updates. Used when another service has trimmed the log, because the updates can no
    /// longer be found there.
    pub fn clear(&mut self) {
        self.heard = HashMap::new();
    }

    /// Returns the number of updates.
    #[cfg(feature = "sim")]
    pub fn count(&self) -> usize {
        self.heard.len()
    }
}
