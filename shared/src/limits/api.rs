//! Limits for API requests. See `docs/building/http-api.md`.

/// Maximum JSON request size, in bytes.
pub const API_JSON_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Maximum number of commands per request.
pub const API_COMMANDS_MAX: usize = 1_000;

/// Maximum number of text matches that one command can change. The merge engine traverses the text once per
/// match.
pub const TEXT_MATCHES_MAX: usize = 1_000;

/// Maximum number of document replicas that a service keeps in memory for API clients. At the limit, the
/// least recently used replica is evicted.
pub const API_SESSIONS_MAX: usize = 256;

/// Maximum number of queued requests per document.
pub const API_WAITING_MAX: usize = 256;

/// Maximum amount of text returned by a request to read values, in bytes.
pub const API_VALUES_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Maximum `Idempotency-Key` length, in bytes.
pub const IDEMPOTENCY_KEY_BYTES_MAX: usize = 255;

/// Maximum number of idempotency keys per document. At the limit, the oldest key is evicted.
pub const IDEMPOTENCY_KEYS_MAX: usize = 10_000;

/// How long a document's idempotency keys are retained after the last one was added, in seconds.
pub const IDEMPOTENCY_KEPT_SECONDS: u64 = 24 * 3_600;

/// Maximum number of documents for which one service holds a replica.
pub const REPLICAS_MAX: usize = 8_192;

/// Maximum number of changes per document waiting to be turned into feed events. Further changes are
/// coalesced.
pub const FEED_PENDING_MAX: usize = 128;

/// Maximum number of feed subscribers per document.
pub const FEED_FOLLOWERS_MAX: usize = 2_000;

/// Maximum bytes of recent events kept per document for resuming clients.
pub const FEED_KEPT_BYTES_MAX: usize = 1024 * 1024;

/// Number of items per page if a request has no `limit`.
pub const PAGE_ITEMS_DEFAULT: usize = 100;

/// Maximum number of items per page.
pub const PAGE_ITEMS_MAX: usize = 1_000;

/// Maximum number of webhooks per cluster.
pub const WEBHOOKS_MAX: usize = 16;

/// Maximum webhook URL length, in bytes.
pub const WEBHOOK_URL_BYTES_MAX: usize = 2_048;

/// Maximum number of queued messages per webhook. The messages with the latest retry time are evicted first.
pub const WEBHOOK_WAITING_MAX: usize = 100_000;

/// Maximum number of concurrent requests from one service to one webhook.
pub const WEBHOOK_REQUESTS_MAX: usize = 8;
