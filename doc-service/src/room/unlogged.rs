//! Updates that a room heard on the channel and has not found in the log. A Redis client may publish an
//! update without a log entry. Only a state keeps such an update.

use std::collections::HashMap;

use bytes::Bytes;

/// Heard updates that the log may lack.
#[derive(Debug, Default)]
pub struct Unlogged {
    /// Each update, with the number of saves that had begun when it was heard.
    heard: HashMap<Bytes, u64>,
    saves: u64,
}

impl Unlogged {
    /// Records an update of somebody else that came on the channel.
    pub fn heard(&mut self, update: Bytes) {
        self.heard.entry(update).or_insert(self.saves);
    }

    /// Records an update that was read from the log.
    pub fn found(&mut self, update: &[u8]) {
        self.heard.remove(update);
    }

    /// Records that a save begins. It reads the entries of all updates that were heard until now.
    pub fn begin_save(&mut self) {
        self.saves += 1;
    }

    /// Returns true if an update that was heard before the save is still not found.
    pub fn has_missing(&self) -> bool {
        self.heard.values().any(|saves| *saves < self.saves)
    }

    /// Forgets the updates that were heard before the save, because it has written them with the state.
    pub fn forget_saved(&mut self) {
        self.heard.retain(|_, saves| *saves == self.saves);
        self.heard.shrink_to_fit();
    }

    /// Forgets all updates. Another service has trimmed the log, so they cannot be found any more.
    pub fn forget_all(&mut self) {
        self.heard = HashMap::new();
    }

    /// Returns the number of updates.
    #[cfg(feature = "sim")]
    pub fn held(&self) -> usize {
        self.heard.len()
    }
}
