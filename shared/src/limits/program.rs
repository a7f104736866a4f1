//! Bounds of the requests of programs: `docs/API.md`.

/// Most bytes of a request in JSON.
pub const PROGRAM_JSON_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Most commands in one request.
pub const PROGRAM_COMMANDS_MAX: usize = 1_000;

/// Most places in a text that one command changes. The merge engine walks through the text for each.
pub const TEXT_MATCHES_MAX: usize = 1_000;

/// Most documents of which a service holds a replica for programs. The one that was used least recently makes
/// room.
pub const PROGRAM_SESSIONS_MAX: usize = 256;

/// Most requests that wait for one document.
pub const PROGRAM_WAITING_MAX: usize = 256;

/// Most bytes of the texts in the answer to a read of values.
pub const PROGRAM_VALUES_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Most bytes of an `Idempotency-Key`.
pub const IDEMPOTENCY_KEY_BYTES_MAX: usize = 255;

/// Most keys that a document remembers. The oldest one makes room.
pub const IDEMPOTENCY_KEYS_MAX: usize = 10_000;

/// Time for which a document remembers its keys after the last one, seconds.
pub const IDEMPOTENCY_KEPT_SECONDS: u64 = 24 * 3_600;

/// Maximum number of documents with a replica in one service.
pub const REPLICAS_MAX: usize = 8_192;

/// Maximum number of changes to one document that wait to become events. Further changes are merged.
pub const FEED_PENDING_MAX: usize = 128;

/// Most programs that follow one document.
pub const FEED_FOLLOWERS_MAX: usize = 2_000;

/// Most bytes of the last events of a document, for programs that resume.
pub const FEED_KEPT_BYTES_MAX: usize = 1024 * 1024;

/// Most webhooks of a cluster.
pub const WEBHOOKS_MAX: usize = 16;

/// Longest address of a webhook, bytes.
pub const WEBHOOK_URL_BYTES_MAX: usize = 2_048;

/// Most messages that wait for one webhook. Those whose next attempt is furthest away make room.
pub const WEBHOOK_WAITING_MAX: usize = 100_000;

/// Most requests that one service sends to one webhook at the same time.
pub const WEBHOOK_REQUESTS_MAX: usize = 8;
