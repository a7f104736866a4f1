//! System-wide limits. Each constant's name includes its unit. Relationships between limits are checked at
//! compile time.
//!
//! Add new limits here, with the rationale for their value.

mod api;
mod cache;
mod history;
mod machine;
mod sheet;
mod team;

pub use api::*;
pub use cache::*;
pub use history::*;
pub use machine::*;
pub use sheet::*;
pub use team::*;

/// Number of hash slots (Redis Cluster specification, key distribution model).
pub const SLOTS: usize = 16_384;

/// Number of partitions in a node's keyspace, each with its own lock. A slot's partition index is slot >> 6.
pub const PARTITIONS: usize = 256;

/// Slots per on-disk directory.
pub const SLOTS_PER_RANGE: usize = 1_024;

/// Number of slot ranges per node. Each range has its own directory.
pub const RANGES: usize = SLOTS / SLOTS_PER_RANGE;

/// Maximum number of nodes in a cluster. The Redis Cluster specification is designed for "up to 1000 nodes".
pub const CLUSTER_NODES_MAX: usize = 1_000;

/// Maximum number of active or queued slot transfers per node.
pub const TRANSFERS_MAX: usize = 64;

/// Maximum number of accepted slot transfers that a shard keeps a record of. The oldest records are evicted
/// first.
pub const TRANSFERS_TAKEN_MAX: usize = 64;

/// Maximum number of slot transfers in `nodes.conf`.
pub const TRANSFERS_RECORDED_MAX: usize = TRANSFERS_MAX + TRANSFERS_TAKEN_MAX;

/// Size of the `nodes.conf` journal, in bytes. This is enough for about fifty changes in a small cluster. If
/// a change does not fit, the file is rewritten immediately.
pub const NODES_CONF_JOURNAL_BYTES: usize = 128 * 1024;

/// Maximum number of completed slot transfers listed by `CLUSTER GETSLOTMIGRATIONS`.
pub const TRANSFERS_SHOWN_MAX: usize = 16;

/// Maximum time a request waits for a slot handover, in milliseconds. A typical wait is about 10 ms.
pub const TRANSFER_WAIT_MS: u64 = 5_000;

/// Maximum number of permanently rejected transfers that a node keeps a record of. The oldest records are
/// evicted first.
pub const TRANSFERS_REFUSED_MAX: usize = 1_024;

/// Maximum number of nodes, including the primary, that must store a write before it counts as saved.
/// Additional replicas are updated asynchronously.
pub const IN_SYNC_COPIES_MAX: usize = 16;

/// Highest epoch that a node accepts. Without this limit, a single forged packet could use up all the epochs
/// available for elections.
pub const EPOCH_MAX: u64 = 1 << 48;

/// Maximum cluster bus packet size, in bytes. A published message and its channel must fit in one packet.
pub const BUS_PACKET_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Maximum size of any packet other than a published message, in bytes. This also limits the memory that a
/// peer can use before it has been identified. It is large enough for a vote that contains the in-sync sets
/// of 1,400 shards.
pub const GOSSIP_PACKET_BYTES_MAX: usize = 1024 * 1024;

/// Maximum bytes queued on one cluster bus link. A peer that stops reading is disconnected before its
/// messages exhaust the node's memory.
pub const BUS_QUEUE_BYTES_MAX: usize = 2 * BUS_PACKET_BYTES_MAX;

/// Maximum number of subscription changes that a node sends incrementally. A peer that missed more than this
/// is sent the full 2 KiB set.
pub const INTEREST_CHANGES_MAX: usize = 256;

/// Maximum time a SUBSCRIBE confirmation waits for all peers to acknowledge it, in milliseconds. A peer that
/// has not replied by then receives the full set again over another link.
pub const INTEREST_ACK_MS_MAX: u64 = 500;

/// How long peers keep forwarding messages after the last subscriber leaves, in milliseconds. A client that
/// resubscribes within this period does not have to wait.
pub const INTEREST_KEPT_MS_MAX: u64 = 1_000;

/// Maximum number of inbound cluster bus links: one per peer, plus headroom for reconnects.
pub const BUS_LINKS_MAX: usize = 2 * CLUSTER_NODES_MAX;

/// Maximum number of concurrent TLS handshakes on the cluster bus, per direction. Each handshake briefly
/// blocks the bus thread, so this limits how long gossip can be delayed.
pub const BUS_HANDSHAKES_MAX: usize = 16;

/// Maximum number of requests from one client that a node forwards in a batch before replying. The node uses
/// smaller batches when replies are large.
pub const PROXY_BATCH_REQUESTS_MAX: usize = 1_024;

/// Size at which a client's batch of requests is forwarded, in bytes. The last request may push the batch
/// over this limit.
pub const PROXY_BATCH_BYTES_MAX: usize = 1024 * 1024;

/// Number of connections that each worker opens to a peer and shares among its clients. With two connections,
/// a large reply delays only half of the clients.
pub const PROXY_LINKS_PER_PEER: usize = 2;

/// Maximum number of dedicated peer connections. A client has exclusive use of a connection while it is
/// blocked on keys or watching them.
pub const PROXY_DEDICATED_MAX: usize = 1_024;

/// Maximum number of idle dedicated connections per worker.
pub const PROXY_DEDICATED_IDLE_MAX: usize = 32;

/// Maximum bulk string size in a request or reply, in bytes: Redis's `proto-max-bulk-len`.
pub const BULK_BYTES_MAX: usize = 512 * 1024 * 1024;

/// Maximum number of arguments per request: Redis's multibulk length limit.
pub const REQUEST_ARGS_MAX: usize = 1024 * 1024;

/// Maximum inline request size, in bytes: Redis's `PROTO_INLINE_MAX_SIZE`.
pub const INLINE_BYTES_MAX: usize = 64 * 1024;

/// Maximum bytes of pending requests per client: Redis's `client-query-buffer-limit`.
pub const QUERY_BUFFER_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// Maximum number of arguments per request from an unauthenticated client, as in redis-server.
pub const UNAUTHENTICATED_ARGS_MAX: usize = 10;

/// Maximum argument size from an unauthenticated client, in bytes, as in redis-server.
pub const UNAUTHENTICATED_BULK_BYTES_MAX: usize = 16 * 1024;

/// Maximum size of the unsent replies to an unauthenticated client, in bytes. A client that exceeds the limit
/// is disconnected. Legitimate clients never request this much data before AUTH.
pub const UNAUTHENTICATED_UNSENT_BYTES_MAX: usize = 256 * 1024;

/// Number of reply bytes that a worker produces for an unauthenticated client before yielding to other
/// clients.
pub const UNAUTHENTICATED_BATCH_REPLY_BYTES_MAX: usize = 64 * 1024;

/// Maximum reply size that the cluster client accepts, in bytes. This matches redis-server's request buffer
/// limit.
pub const REPLY_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// Maximum nesting depth that the cluster client accepts in a reply.
pub const REPLY_NESTING_MAX: usize = 16;

/// Maximum number of in-flight requests per cluster client connection. At peak throughput, a server handles
/// this many in two milliseconds.
pub const IN_FLIGHT_REQUESTS_MAX: usize = 4_096;

/// Maximum bytes of queued or in-flight requests per connection.
pub const IN_FLIGHT_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Maximum number of bytes that the cluster client batches into one socket write. Larger requests are written
/// separately.
pub const WRITE_GATHER_BYTES: usize = 256 * 1024;

/// Maximum number of messages queued per subscription. This corresponds to 200 ms of traffic on the busiest
/// document.
pub const SUBSCRIPTION_MESSAGES_MAX: usize = 4_096;

/// Maximum number of bytes queued per subscription. The last message may push the queue over this limit.
pub const SUBSCRIPTION_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Minimum interval between *saved* barriers on the same shard, in milliseconds. Edits are batched during
/// this interval. It grows to twice as much on a service with many open documents.
pub const BARRIER_INTERVAL_MS: u64 = 20;

/// Maximum bytes of published but unsaved edits per client.
pub const UNSAVED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Number of edits read from a document's log in each request.
pub const LOG_PAGE_ENTRIES: usize = 4_096;

/// Maximum document log size that a reader accepts, in bytes. This is enough for a backlog of two million
/// edits that have not been saved by a service.
pub const LOG_BYTES_MAX: usize = STATE_BYTES_MAX;

/// Maximum document id length, in bytes.
pub const DOCUMENT_ID_BYTES_MAX: usize = 200;

/// Maximum document title length, in bytes.
pub const DOCUMENT_TITLE_BYTES_MAX: usize = 1_000;

/// Maximum number of bytes queued for a WebSocket client before it is considered too slow. This amounts to a
/// few seconds of traffic on a busy document.
pub const OUTBOX_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Maximum sustained message rate for one WebSocket client, per second. This is faster than anyone can type,
/// and high enough for a script that pastes text.
pub const CLIENT_MESSAGES_PER_SECOND_MAX: u32 = 5_000;

/// Maximum message burst from one WebSocket client.
pub const CLIENT_MESSAGES_BURST_MAX: u32 = 10_000;

/// Maximum number of authorized HTTP and WebSocket connections to the document service.
pub const CONNECTIONS_MAX: usize = 20_000;

/// Maximum number of connections to the document service that are not yet authorized. At the limit, each new
/// connection evicts an older one.
pub const STRANGERS_MAX: usize = 1_000;

/// Maximum number of bytes that a WebSocket client can send before it is authorized. This leaves room for
/// several document tokens.
pub const STRANGER_BYTES_MAX: usize = 32 * 1024;

/// Maximum number of documents that a WebSocket client can request before it has been authorized for any of
/// them.
pub const STRANGER_DOCUMENTS_MAX: usize = 16;

/// Maximum number of log lines per minute that the document service writes about unauthorized clients.
pub const STRANGER_LOG_LINES_MAX: usize = 10;

/// Maximum length of the reason in a log line about an unauthorized client, in bytes.
pub const STRANGER_LOG_LINE_BYTES_MAX: usize = 300;

/// Number of file descriptors that the document service reserves for node connections and spreadsheet
/// processes. If the open file limit is low, a quarter of the limit is reserved instead.
pub const OPEN_FILES_RESERVED: usize = 2_048;

/// Maximum HTTP request head size, in bytes. Large enough for the largest token plus some cookies.
pub const HTTP_HEAD_BYTES_MAX: usize = 16 * 1024;

/// Maximum number of open documents in the document service.
pub const ROOMS_MAX: usize = 10_000;

/// Maximum number of documents multiplexed over one WebSocket, as with HocuspocusProvider.
pub const SOCKET_DOCUMENTS_MAX: usize = 100;

/// Maximum HocuspocusProvider stateless message size, in bytes.
pub const STATELESS_BYTES_MAX: usize = 64 * 1024;

/// Maximum number of stateless messages per second, per client and document. Faster clients are throttled.
pub const STATELESS_PER_SECOND_MAX: u32 = 100;

/// Maximum burst of stateless messages per client and document.
pub const STATELESS_BURST_MAX: u32 = 100;

/// Maximum number of WebSocket clients per document.
pub const ROOM_CLIENTS_MAX: usize = 2_000;

/// Maximum number of WebSockets per user across the document service. Everyone sharing a link or token counts
/// as one user. The last connection to a document is counted until the document is closed.
pub const PERSON_CONNECTIONS_MAX: usize = 1_000;

/// Maximum number of spreadsheets that one user can have open in the web app.
pub const PERSON_SHEETS_MAX: usize = 64;

/// Maximum number of web client sessions per user and spreadsheet.
pub const PERSON_SHEET_VIEWERS_MAX: usize = 250;

const _: () = assert!(
    PERSON_CONNECTIONS_MAX <= ROOM_CLIENTS_MAX / 2
        && PERSON_SHEETS_MAX <= ENGINES_MAX / 2
        && PERSON_SHEET_VIEWERS_MAX <= SHEET_VIEWERS_MAX / 2,
    "one user must not exhaust the shared limit"
);

/// Maximum number of requests queued for a document's room. At the limit, the service stops reading from that
/// document's clients.
pub const ROOM_INBOX_MESSAGES_MAX: usize = 1_024;

/// Maximum number of edits per document awaiting a publish acknowledgment. At the limit, the service stops
/// reading from that document's clients.
pub const ROOM_PUBLISHING_MAX: usize = 4_096;

/// Maximum total size of the edits awaiting a publish acknowledgment, in bytes. The last edit may push the
/// total over this limit.
pub const ROOM_PUBLISHING_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Maximum number of awareness and stateless messages per document that can be waiting for a publish
/// acknowledgment. Additional messages are dropped.
pub const ROOM_PRESENCE_PUBLISHING_MAX: usize = 4_096;

/// Maximum total size of the awareness and stateless messages awaiting a publish acknowledgment, in bytes.
/// The last message may push the total over this limit.
pub const ROOM_PRESENCE_PUBLISHING_BYTES_MAX: usize = AWARENESS_BYTES_MAX;

/// Maximum number of messages that a room processes and relays as one batch.
pub const ROOM_BATCH_MESSAGES: usize = 256;

/// Maximum HTTP request body size, in bytes.
pub const HTTP_BODY_BYTES_MAX: usize = 64 * 1024;

/// Maximum workspace name length, in bytes.
pub const WORKSPACE_BYTES_MAX: usize = 200;

/// Maximum number of documents whose metadata is read at once.
pub const DOCUMENTS_LISTED_MAX: usize = 1_000;

/// Maximum token size, in bytes. Proxies accept about 8 KiB of headers.
pub const TOKEN_BYTES_MAX: usize = 4 * 1024;

/// Minimum size of the token signing secret, in bytes. This equals the size of the hash output (RFC 7518,
/// 3.2).
pub const TOKEN_SECRET_BYTES_MIN: usize = 32;

/// Maximum public key set (JWKS) size, in bytes. Large enough for a few hundred keys.
pub const JWKS_BYTES_MAX: usize = 256 * 1024;

/// Maximum user name or id length in a token, in bytes.
pub const PERSON_BYTES_MAX: usize = 200;

/// Maximum size of an edit's author information, in bytes of JSON. Large enough for a name, an id and a link,
/// even when escaped.
pub const AUTHOR_BYTES_MAX: usize = 8 * PERSON_BYTES_MAX;

/// Maximum number of links per document. At the limit, a new link replaces an expired one.
pub const DOCUMENT_LINKS_MAX: usize = 1_000;

/// Maximum number of link changes queued per connection. If the queue overflows, the connection still
/// rechecks its permissions.
pub const LINK_CHANGES_MAX: usize = 64;

/// Maximum control channel request size, in bytes.
pub const CONTROL_REQUEST_BYTES_MAX: usize = 16 * 1024;

/// Maximum length of a control request's id or reply channel, in bytes.
pub const CONTROL_NAME_BYTES_MAX: usize = 200;

/// Maximum number of concurrent control channel requests.
pub const CONTROL_REQUESTS_MAX: usize = 64;

/// Maximum size of a document channel message or log entry, in bytes. Redis disconnects subscribers that fall
/// 32 MB behind.
pub const MESSAGE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Maximum size of a message from a WebSocket client, in bytes. This is enough for a 64 MiB paste or a week
/// of offline edits. The service reads such messages in chunks.
pub const LONG_MESSAGE_BYTES_MAX: usize = 65 * 1024 * 1024;

/// Size at which a message counts as large, in bytes. The service reads at most [`LONG_MESSAGES_MAX`] large
/// messages concurrently and queues the rest.
pub const LONG_MESSAGE_BYTES_MIN: usize = 1024 * 1024;

/// Maximum number of large messages read concurrently across all WebSocket clients.
pub const LONG_MESSAGES_MAX: usize = 8;

/// Maximum number of concurrent large messages per user.
pub const PERSON_LONG_MESSAGES_MAX: usize = 2;

/// Minimum transfer rate for a large message, in bytes per second (1 Mbit/s). It is enforced when other
/// clients may be waiting to send large messages.
pub const LONG_MESSAGE_BYTES_PER_SECOND_MIN: usize = 125_000;

/// Chunk size for splitting large updates, in bytes. Each chunk takes about a millisecond to merge and is
/// relayed before the next chunk is processed.
pub const PIECE_BYTES: usize = 256 * 1024;

/// Maximum awareness state per client, in bytes of JSON. Large enough for a name, a caret and a small image.
/// The client resends it whenever its caret moves.
pub const AWARENESS_STATE_BYTES_MAX: usize = 128 * 1024;

/// Maximum total size of a document's awareness states, in bytes. Once the limit is reached, new states are
/// dropped.
pub const AWARENESS_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Maximum number of clients per awareness message.
pub const AWARENESS_CLIENTS_MAX: usize = 1_024;

/// Maximum number of Yjs clients per WebSocket client. Most apps use one per document, but some combine a
/// few.
pub const CONNECTION_PRESENCES_MAX: usize = 16;

/// Maximum size of a document produced by editors and imports, in bytes, when encoded as a single Yjs update.
/// This leaves room to apply a maximum-size message to existing content.
pub const DOCUMENT_BYTES_MAX: usize = 128 * 1024 * 1024;

/// Maximum estimated memory usage of a document that a service accepts, in bytes, regardless of available
/// memory. The estimate is at least four times the document's encoded size.
pub const DOCUMENT_WEIGHT_BYTES_MAX: usize = 8 * DOCUMENT_BYTES_MAX;

/// Maximum size of a saved document that can be loaded, in bytes. This is twice the size that a service
/// accepts, because two services may accept edits concurrently.
pub const STATE_BYTES_MAX: usize = DOCUMENT_WEIGHT_BYTES_MAX / 2;

/// Maximum client clock. The merge engine uses signed 32-bit integers for lengths and clock differences.
pub const CLOCK_MAX: u32 = (1 << 31) - 1;

/// Maximum number of blocks in a client update. The limit also applies to the values inside the blocks. Each
/// block or value uses about 250 bytes of memory once applied.
pub const UPDATE_BLOCKS_MAX: usize = 1 << 20;

/// Maximum number of distinct clients per update. Even a document with years of editing sessions stays below
/// this limit.
pub const UPDATE_CLIENTS_MAX: usize = 1 << 16;

/// Maximum number of competing edits at the same position that the merge engine examines per update. If two
/// users each make 2,000 concurrent insertions at the same position, merging them requires 4 million checks
/// and less than 0.4 s of CPU time (measured with the `replay crowd` example in a release build).
pub const UPDATE_LOOKS_MAX: usize = 1 << 22;

/// Maximum number of updates per document waiting on a missing dependency. The service publishes over two
/// connections, so its edits may arrive out of order. The limit covers all edits that the service can have in
/// flight.
pub const PENDING_UPDATES_MAX: usize = 2 * ROOM_PUBLISHING_MAX;

/// Maximum total size, in bytes, of a document's updates that are waiting for a missing dependency.
pub const PENDING_BYTES_MAX: usize = MESSAGE_BYTES_MAX;

/// Maximum number of rows, columns, values and filters in a pivot table's definition, in total.
pub const PIVOT_FIELDS_MAX: usize = 32;

/// Maximum number of cells that a pivot table fills.
pub const PIVOT_CELLS_MAX: usize = 500_000;

/// Maximum length of a number format in a pivot table, in bytes.
pub const PIVOT_FORMAT_BYTES_MAX: usize = 128;

/// Maximum number of items that the apps list for a pivot table's filter.
pub const PIVOT_LISTED_ITEMS_MAX: usize = 200;

/// Maximum cell formula length, in bytes.
pub const FORMULA_BYTES_MAX: usize = 8 * 1024;

/// Maximum stored formula length, in bytes. The stored form is longer because it uses ids instead of
/// addresses.
pub const FORMULA_STORED_BYTES_MAX: usize = 64 * 1024;

/// Maximum size of a client's unsent replies, in bytes. At the limit, the node stops reading from the client.
/// The limit is high enough for clients that send all their requests before reading any replies.
pub const UNSENT_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Number of reply bytes that a worker produces for one client before yielding to other clients. The last
/// reply may push the total over this limit.
pub const BATCH_REPLY_BYTES_MAX: usize = 1024 * 1024;

/// Maximum nesting depth for shared types and for the plain values they contain. A nested list in an editor
/// uses two or three levels. A recursive reader needs about 2 KiB of stack per level.
pub const UPDATE_NESTING_MAX: usize = 256;

/// Maximum length of a name in the list of additional root types, in characters.
pub const ROOT_NAME_CHARS_MAX: usize = 40;

/// Size threshold, in bytes, above which data in `meta` or non-text data in `content` is reported as an
/// additional root type. Smaller amounts are normal, because clients often store a title or formatting there.
pub const ROOT_USUAL_BYTES_MAX: usize = 4 * 1024;

/// Maximum size of a logged write or entry in a range file, in bytes. No client command is larger. The sum of
/// this and [`RECORD_BYTES_TARGET`] fits in a 32-bit length field.
pub const ITEM_BYTES_MAX: usize = 2 * QUERY_BUFFER_BYTES_MAX;

/// Maximum size of the log records and messages that a script has produced, in bytes. They are held in memory
/// until the script finishes, and are then logged as one write.
pub const SCRIPT_WRITES_BYTES_MAX: usize = ITEM_BYTES_MAX / 2;

/// Time after which a thread that is blocked by a script counts as stalled, in milliseconds.
pub const LOCK_STALL_MS: u64 = 1_000;

/// Maximum size of a record in which `repair` corrects a flipped bit, in bytes. At this size, the CRC never
/// mistakes two flipped bits for one, and mistakes other damage for one flipped bit once in 65,536 cases.
pub const CORRECTED_RECORD_BYTES_MAX: usize = 8 * 1024;

/// Size at which a record is sealed, in bytes. This determines how much data recovery reads at a time, and
/// limits how much is lost if a record is corrupted.
pub const RECORD_BYTES_TARGET: usize = 1024 * 1024;

/// Maximum size of the writes buffered per range before they reach disk, in bytes. Beyond this, replies are
/// delayed. At peak throughput, a single range reaches the limit in half a second.
pub const RANGE_PENDING_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Capacity that a range's pending buffer retains after a burst, in bytes. This is two milliseconds of writes
/// at peak throughput.
pub const RANGE_PENDING_BYTES_KEPT: usize = 1024 * 1024;

/// Maximum size of the written records queued for a replication link, in bytes. This is a few seconds of
/// writes at peak throughput. A link that lags by more than this restarts from the log files.
pub const FOLLOWED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Maximum number of spans in a log's history. A replica that has missed more failovers than this needs a
/// full sync.
pub const HISTORY_STRETCHES_MAX: usize = 16;

/// How long writes are batched when no caller is waiting, in milliseconds. These writes can be lost on
/// SIGKILL, but they have not been reported as saved.
pub const WRITE_DELAY_MS: u64 = 2;

/// Fsync interval under `appendfsync everysec` when no caller is waiting, in milliseconds.
pub const FSYNC_INTERVAL_MS: u64 = 1_000;

/// TLS handshake timeout, in milliseconds. A responsive client takes about 1 ms.
pub const TLS_HANDSHAKE_MS_MAX: u64 = 10_000;

/// Maximum time a connection lingers after a failed TLS handshake so the peer can read the reason, in
/// milliseconds.
pub const TLS_REASON_MS_MAX: u64 = 1_000;

/// Polling interval for certificate files, in milliseconds. Changed files are reloaded.
pub const TLS_FILES_LOOK_MS: u64 = 5_000;

/// Number of bytes written to a log before OS writeback is triggered. This limits the amount of data that a
/// later fsync has to flush.
pub const WRITEBACK_BYTES: u64 = 1024 * 1024;

/// Initial size of a store's journal, in bytes. This is enough for a few dozen group commits.
pub const JOURNAL_BYTES_MIN: usize = 256 * 1024;

/// Maximum size of a store's journal, in bytes. When it is full, all pending callers wait for an fsync of
/// every log.
pub const JOURNAL_BYTES_MAX: usize = 256 * JOURNAL_BYTES_MIN;

/// Factor by which a store's journal grows when it is half full, up to [`JOURNAL_BYTES_MAX`].
pub const JOURNAL_GROWTH: usize = 4;

/// Maximum size of one journal write, in bytes. Larger batches are made durable in the logs instead.
pub const JOURNAL_RECORD_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// Maximum number of files synced concurrently.
pub const FSYNC_THREADS_MAX: usize = 4;

const _: () = assert!(
    ITEM_BYTES_MAX + RECORD_BYTES_TARGET + 64 <= u32::MAX as usize,
    "a record length must fit in 32 bits"
);
const _: () = assert!(
    RANGE_PENDING_BYTES_KEPT <= RANGE_PENDING_BYTES_MAX && RECORD_BYTES_TARGET <= RANGE_PENDING_BYTES_MAX
);

/// Maximum number of fields, members or elements per value. Records have 32-bit indexes.
pub const COLLECTION_ENTRIES_MAX: usize = u32::MAX as usize - 1;

/// Maximum number of members in a RANDMEMBER reply that allows duplicates. The limit is high enough for any
/// client and low enough for the reply to fit in memory.
pub const RANDOM_MEMBERS_MAX: usize = 16 * 1024 * 1024;

/// Maximum number of fields in a packed hash: Redis's `hash-max-listpack-entries`.
pub const HASH_PACKED_ENTRIES_MAX: usize = 512;

/// Maximum field or value size in a packed hash, in bytes: Redis's `hash-max-listpack-value`.
pub const HASH_PACKED_BYTES_MAX: usize = 64;

/// Maximum size of a multi-element list node, in bytes: Redis's `list-max-listpack-size -2`.
pub const LIST_NODE_BYTES_MAX: usize = 8 * 1024;

/// Maximum number of members in a sorted, packed integer set: Redis's `set-max-intset-entries`.
pub const SET_INTEGERS_MAX: usize = 512;

/// Maximum number of members in a packed string set: Redis 7.2's `set-max-listpack-entries`.
pub const SET_PACKED_ENTRIES_MAX: usize = 128;

/// Maximum member size in a packed set, in bytes: Redis 7.2's `set-max-listpack-value`.
pub const SET_PACKED_BYTES_MAX: usize = 64;

/// Maximum number of members in a packed sorted set: Redis's `zset-max-listpack-entries`.
pub const SORTED_SET_COMPACT_ENTRIES_MAX: usize = 128;

/// Maximum member size in a packed sorted set, in bytes: Redis's `zset-max-listpack-value`.
pub const SORTED_SET_COMPACT_BYTES_MAX: usize = 64;

/// Size at which a stream block is closed, in bytes: Redis's `stream-node-max-bytes`.
pub const STREAM_BLOCK_BYTES_MAX: usize = 4 * 1024;

/// Entry count at which a stream block is closed: Redis's `stream-node-max-entries`.
pub const STREAM_BLOCK_ENTRIES_MAX: usize = 100;

/// Maximum total size of a stream entry's names and values, in bytes: Redis's `STREAM_LISTPACK_MAX_SIZE`.
pub const STREAM_ENTRY_BYTES_MAX: usize = 1 << 30;

const _: () = assert!(SLOTS.is_multiple_of(PARTITIONS) && SLOTS.is_multiple_of(RANGES));
const _: () = assert!(
    (SLOTS / PARTITIONS) <= SLOTS_PER_RANGE && SLOTS_PER_RANGE.is_multiple_of(SLOTS / PARTITIONS),
    "a partition must not span ranges"
);
const _: () = assert!(MESSAGE_BYTES_MAX <= IN_FLIGHT_BYTES_MAX && MESSAGE_BYTES_MAX <= UNSAVED_BYTES_MAX);
const _: () = assert!(MESSAGE_BYTES_MAX <= DOCUMENT_BYTES_MAX && STATE_BYTES_MAX <= BULK_BYTES_MAX);
const _: () = assert!(LONG_MESSAGE_BYTES_MAX <= DOCUMENT_BYTES_MAX && PIECE_BYTES < LONG_MESSAGE_BYTES_MIN);
const _: () =
    assert!(SHEET_VIEWERS_MAX <= AWARENESS_CLIENTS_MAX && SHEET_MESSAGE_BYTES_MAX <= MESSAGE_BYTES_MAX);
const _: () =
    assert!(AWARENESS_STATE_BYTES_MAX <= AWARENESS_BYTES_MAX && AWARENESS_BYTES_MAX < MESSAGE_BYTES_MAX);
