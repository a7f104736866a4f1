//! Per-partition WATCH state.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use hashbrown::HashMap;

/// A flag that is set when a watched key changes. It causes the client's transaction to abort.
pub type WatchFlag = Arc<AtomicBool>;

/// A partition's watched keys.
#[derive(Default)]
pub struct WatchedKeys {
    keys: HashMap<Box<[u8]>, Vec<WatchFlag>, foldhash::quality::RandomState>,
}

impl WatchedKeys {
    /// Sets `flag` the next time the key changes.
    pub fn watch(&mut self, key: &[u8], flag: &WatchFlag) {
        let flags = self.keys.entry(key.into()).or_default();
        if !flags.iter().any(|other| Arc::ptr_eq(other, flag)) {
            flags.push(Arc::clone(flag));
        }
    }

    /// Stops watching a key.
    pub fn unwatch(&mut self, key: &[u8], flag: &WatchFlag) {
        if let Some(flags) = self.keys.get_mut(key) {
            flags.retain(|other| !Arc::ptr_eq(other, flag));
            if flags.is_empty() {
                self.keys.remove(key);
            }
        }
    }

    /// Flags all watchers of a modified key.
    #[inline]
    pub fn mark_changed(&self, key: &[u8]) {
        if !self.keys.is_empty() {
            self.notify_watchers(key);
        }
    }

    /// Returns the watched keys.
    pub fn keys(&self) -> impl Iterator<Item = &[u8]> {
        self.keys.keys().map(AsRef::as_ref)
    }

    #[cold]
    fn notify_watchers(&self, key: &[u8]) {
        for flag in self.keys.get(key).into_iter().flatten() {
            flag.store(true, Ordering::Release);
        }
    }
}
