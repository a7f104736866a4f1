//! The hash function of the slot tables.

use std::hash::{BuildHasher, Hasher};

use foldhash::quality::FixedState;

/// Hashes keys. Each keyspace has its own seed, so that clients cannot choose keys that collide.
#[derive(Clone, Copy)]
pub struct KeyHasher(u64);

impl KeyHasher {
    /// Creates the hasher with this seed.
    pub fn new(seed: u64) -> KeyHasher {
        KeyHasher(seed)
    }

    /// Returns the hash of a key.
    #[inline]
    pub fn hash(&self, key: &[u8]) -> u64 {
        let mut hasher = FixedState::with_seed(self.0).build_hasher();
        hasher.write(key);
        hasher.finish()
    }
}
