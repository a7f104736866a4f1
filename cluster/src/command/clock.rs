//! The current time and related settings used when executing a command.

use rustidocs_runtime::rng::Rng;

use crate::config::Config;
use crate::config::notify::Classes;
use crate::config::validated::EvictionCriterion;
use crate::keyspace::clock::{self, Lfu};
use crate::keyspace::database::Database;
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::sieve::UNVISITED;
use crate::keyspace::tracking::NO_CLIENT;

/// The clock for a batch of requests. Fast commands that arrive together share the same timestamp.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    /// Unix milliseconds.
    pub now_ms: u64,
    /// LFU settings, if the eviction policy is LFU.
    pub lfu: Option<Lfu>,
    /// True if the eviction policy is SIEVE.
    pub sieve: bool,
    /// True if this client's commands do not update key access times (CLIENT NO-TOUCH).
    pub no_touch: bool,
    /// Enabled keyspace events.
    pub notify: Classes,
    /// True if expired keys are hidden rather than removed. Replicas do this, leaving removal to the primary.
    pub keeps_expired: bool,
    /// The hot key sampling ratio: a value of N samples one in every N commands, and 0 disables sampling.
    pub hot_keys_ratio: u32,
    /// Minimum size at which new strings are compressed, in bytes.
    pub compress_from_bytes: usize,
    /// The client ID.
    pub client: u64,
    /// The client's selected database.
    pub database: Database,
    /// Number of databases.
    pub databases: u16,
    /// True if the node is in cluster mode.
    pub is_cluster: bool,
}

impl Clock {
    /// Creates a clock for the given time.
    #[inline]
    pub fn at(now_ms: u64, config: &Config) -> Clock {
        let lfu = (config.maxmemory_policy.by == EvictionCriterion::Lfu)
            .then_some(Lfu { log_factor: config.lfu_log_factor, decay_min: config.lfu_decay_min });
        Clock {
            now_ms,
            lfu,
            sieve: config.maxmemory_policy.by == EvictionCriterion::Sieve,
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

    /// Returns the initial access clock for a new key.
    #[inline]
    pub fn initial_access_clock(&self) -> u32 {
        match self.lfu {
            Some(lfu) => lfu.initial_clock(self.now_ms),
            None if self.sieve => UNVISITED,
            None => clock::lru(self.now_ms),
        }
    }

    /// Records a key access.
    #[inline]
    pub fn touch(&self, entry: &mut KeyEntry, rng: &mut Rng) {
        if self.no_touch {
            return;
        }
        let clock = match self.lfu {
            None => clock::lru(self.now_ms),
            Some(lfu) => lfu.after_access(entry.clock(), self.now_ms, rng),
        };
        entry.set_clock(clock);
        entry.mark_used();
    }
}
