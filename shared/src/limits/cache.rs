//! Limits for using the node as a cache. See `docs/building/cache.md`.

/// Maximum number of HTTP connections per node. This limit is needed because each connection may buffer a
/// value, and `maxclients` counts only active requests.
pub const NODE_HTTP_CONNECTIONS_MAX: usize = 1_024;

/// Maximum size of a value written over HTTP, in bytes. The node keeps three copies of the value in memory
/// until it is stored.
pub const NODE_HTTP_VALUE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Timeout for an HTTP request head, in milliseconds. Also closes idle connections.
pub const NODE_HTTP_HEAD_MS_MAX: u64 = 30_000;

/// Timeout for an HTTP request including its body, in milliseconds. Long enough for a failover at the default
/// node timeout. The client then has the same amount of time to read the response.
pub const NODE_HTTP_REQUEST_MS_MAX: u64 = 60_000;

/// Buffer size in each direction between a node and an in-process client, in bytes.
pub const LOCAL_CLIENT_BUFFER_BYTES: usize = 64 * 1024;

/// Maximum number of running and completed invalidations that a node tracks. At the limit, the oldest
/// completed invalidation is evicted.
pub const INVALIDATIONS_MAX: usize = 64;

/// Maximum length of an invalidation pattern, in bytes. The pattern is sent once for each slot.
pub const INVALIDATION_PATTERN_BYTES_MAX: usize = 1_024;

/// Number of slots per round trip during an invalidation, if the slots are full.
pub const INVALIDATION_SLOTS_PER_ROUND_MIN: usize = 64;

/// Number of slots per round trip during an invalidation, if the slots are nearly empty.
pub const INVALIDATION_SLOTS_PER_ROUND_MAX: usize = 1_024;

/// Number of keys scanned per slot in each invalidation round. The worker's other clients wait for the
/// duration of one round.
pub const INVALIDATION_KEYS_PER_STEP: usize = 64;

/// How long an invalidation can go without progress before it fails, in milliseconds. This is long enough for
/// several failovers.
pub const INVALIDATION_STALL_MS_MAX: u64 = 120_000;

/// Maximum number of hot key candidates to track. With a limit of N, any key that accounts for more than 1/N
/// of the samples is guaranteed to be included.
pub const HOT_KEYS_MAX: usize = 512;

/// Maximum length of a tracked key, in bytes.
pub const HOT_KEY_BYTES_MAX: usize = 1_024;

/// Length of a hot key counting window, in milliseconds. The current and previous windows are used.
pub const HOT_KEYS_WINDOW_MS: u64 = 10_000;

/// Maximum number of reads tracked per partition for CLIENT TRACKING, which adds up to about a million per
/// node. Reading a long key counts as several reads.
pub const TRACKED_READS_PER_PARTITION_MAX: usize = 4_096;

/// Maximum size of the push messages queued for a tracking client, in bytes. A client that exceeds the limit
/// is disconnected, which signals that its cache is invalid.
pub const TRACKING_PUSH_BYTES_MAX: usize = 32 * 1024 * 1024;

/// How long near cache entries from a node stay valid, in milliseconds, measured from when the last answered
/// request was sent. Limits staleness if the node becomes unreachable.
pub const NEAR_CACHE_LEASE_MS: u64 = 1_000;

/// Maximum number of in-flight near cache reads per node. The same limit applies to queued reads.
pub const NEAR_CACHE_READS_MAX: usize = 256;

/// Range of string sizes that are compressed, in bytes. Shorter strings barely shrink, and decompressing
/// longer strings would hold the lock for too long on each read.
pub const COMPRESSED_VALUE_BYTES: std::ops::RangeInclusive<usize> = 64..=8 * 1024 * 1024;
