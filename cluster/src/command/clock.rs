//! The time and the settings that depend on it, as a command sees them.

use rustidocs_runtime::rng::Rng;

use crate::config::Config;
use crate::config::notify::Classes;
use crate::config::validated::EvictBy;
use crate::keyspace::clock::{self, Lfu};
use crate::keyspace::database::Database;
use crate::keyspace::entry::Entry;
use crate::keyspace::sieve::UNVISITED;
use crate::keyspace::tracking::NO_CLIENT;

/// Clock of one batch of requests. All commands that arrived together share one reading.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    /// Unix milliseconds.
    pub now_ms: u64,
    /// Settings of LFU, if the eviction policy uses it.
    pub lfu: Option<Lfu>,
    /// True if the eviction policy is SIEVE.
    pub sieve: bool,
    /// True if access by this client does not count as use (CLIENT NO-TOUCH).
    pub no_touch: bool,
    /// Keyspace events that are published.
    pub notify: Classes,
    /// True if expired keys are hidden and not removed. So it is on a replica, whose primary removes them.
    pub keeps_expired: bool,
    /// One command in this many is counted for hot keys; 0 means none.
    pub hot_keys_ratio: u32,
    /// Length from which new strings are compressed, bytes.
    pub compress_from_bytes: usize,
    /// The id of the client.
    pub client: u64,
    /// The database of the client.
    pub database: Database,
    /// Number of databases.
    pub databases: u16,
    /// True if the node is in cluster mode.
    pub is_cluster: bool,
}

impl Clock {
    /// Creates the clock of this moment.
    #[inline]
    pub fn at(now_ms: u64, config: &Config) -> Clock {
        let lfu = (config.maxmemory_policy.by == EvictBy::Lfu)
            .then_some(Lfu { log_factor: config.lfu_log_factor, decay_min: config.lfu_decay_min });
        Clock {
            now_ms,
            lfu,
            sieve: config.maxmemory_policy.by == EvictBy::Sieve,
            no_touch: false,
            notify: config.notify,
            keeps_expired: false,
            hot_keys_ratio: config.hot_keys_ratio,
            compress_from_bytes: config.compress_from_bytes,
            client: NO_CLIENT,
            database: Database::FIRST,
            databases: config.databases as u16,
            is_cluster: config.cluster_enabled,
        }
    }

    /// Returns the access clock of a key that is created now.
    #[inline]
    pub fn new_key(&self) -> u32 {
        match self.lfu {
            Some(lfu) => lfu.new_key(self.now_ms),
            None if self.sieve => UNVISITED,
            None => clock::lru(self.now_ms),
        }
    }

    /// Records the use of a key.
    #[inline]
    pub fn touch(&self, entry: &mut Entry, rng: &mut Rng) {
        if self.no_touch {
            return;
        }
        let clock = match self.lfu {
            None => clock::lru(self.now_ms),
            Some(lfu) => lfu.used(entry.clock(), self.now_ms, rng),
        };
        entry.set_clock(clock);
    }
}
