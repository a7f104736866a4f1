//! A size-limited cache of the values from one node.
//!
//! Values are stored in two generations. When the young generation fills up, it replaces the old generation.
//! Reading a value moves it back to the young generation, so hot keys stay cached.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::time::Instant;

/// Per-entry overhead in bytes, excluding key and value.
const ENTRY_BYTES: usize = 128;

/// A value, or `None` for a missing key.
pub(super) type CachedValue = Option<Bytes>;

/// The cached values from one node.
pub(super) struct Store {
    young: BTreeMap<Box<[u8]>, CachedValue>,
    old: BTreeMap<Box<[u8]>, CachedValue>,
    young_bytes: usize,
    generation_bytes_max: usize,
    /// When the lease expires. After that, cached values may be stale, because an invalidation could have
    /// been delayed.
    pub(super) trusted_until: Option<Instant>,
}

impl Store {
    pub(super) fn new(bytes_max: usize) -> Store {
        let (young, old) = Default::default();
        Store { young, old, young_bytes: 0, generation_bytes_max: bytes_max / 2, trusted_until: None }
    }

    pub(super) fn get(&mut self, key: &[u8], now: Instant) -> Option<CachedValue> {
        self.trusted_until.filter(|until| now < *until)?;
        if let Some(value) = self.young.get(key) {
            return Some(value.clone());
        }
        let value = self.old.remove(key)?;
        self.put(key, value.clone());
        Some(value)
    }

    pub(super) fn put(&mut self, key: &[u8], value: CachedValue) {
        self.remove(key);
        let bytes = size(key, &value);
        if bytes > self.generation_bytes_max {
            return;
        }
        if self.young_bytes + bytes > self.generation_bytes_max {
            (self.old, self.young_bytes) = (std::mem::take(&mut self.young), 0);
        }
        self.young_bytes += bytes;
        self.young.insert(key.into(), value);
    }

    pub(super) fn remove(&mut self, key: &[u8]) {
        self.old.remove(key);
        self.young_bytes -= self.young.remove(key).map_or(0, |value| size(key, &value));
    }

    pub(super) fn clear(&mut self) {
        (self.young, self.old, self.young_bytes) = Default::default();
    }
}

fn size(key: &[u8], value: &CachedValue) -> usize {
    ENTRY_BYTES + key.len() + value.as_ref().map_or(0, Bytes::len)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::Duration;

    #[test]
    fn hot_key_stays_cached_until_lease_expires() {
        let (mut store, now) = (Store::new(20 * ENTRY_BYTES), Instant::now());
        let end = now + Duration::from_secs(1);
        store.trusted_until = Some(end);
        store.put(b"hot", None);
        for key in 0..1_000_u32 {
            store.put(&key.to_be_bytes(), None);
            assert_eq!(store.get(b"hot", now), Some(None));
        }
        assert!(store.young.len() + store.old.len() <= 20);
        assert_eq!(store.get(b"hot", end), None);
    }
}
