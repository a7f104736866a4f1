//! All bounds of the system. A name ends with the unit. Relations between bounds are asserted at compile
//! time.
//!
//! A module that needs a new bound adds it here, with the reason for its size.

mod cache;
mod history;
mod machine;
mod program;
mod sheet;
mod team;

pub use cache::*;
pub use history::*;
pub use machine::*;
pub use program::*;
pub use sheet::*;
pub use team::*;

/// Slots of a cluster (Redis Cluster specification, key distribution model).
pub const SLOTS: usize = 16_384;

/// Partitions of a node's keyspace, each behind one lock: slot >> 6.
pub const PARTITIONS: usize = 256;

/// Slots in one folder on the disk.
pub const SLOTS_PER_RANGE: usize = 1_024;

/// Slot ranges, and so folders, of a node.
pub const RANGES: usize = SLOTS / SLOTS_PER_RANGE;

/// Most nodes of a cluster: the specification's "up to 1000 nodes".
pub const CLUSTER_NODES_MAX: usize = 1_000;

/// Most transfers of slots between shards that a node takes part in or waits to begin.
pub const TRANSFERS_MAX: usize = 64;

/// Most transfers of slots that a shard has taken and still remembers. The oldest are forgotten.
pub const TRANSFERS_TAKEN_MAX: usize = 64;

/// Most transfers of slots in `nodes.conf`.
pub const TRANSFERS_RECORDED_MAX: usize = TRANSFERS_MAX + TRANSFERS_TAKEN_MAX;

/// Length of the journal of `nodes.conf`, bytes. It has room for some fifty changes of a small cluster. A
/// change that does not fit replaces the file at once.
pub const NODES_CONF_JOURNAL_BYTES: usize = 128 * 1024;

/// Most completed transfers of slots that `CLUSTER GETSLOTMIGRATIONS` still shows.
pub const TRANSFERS_SHOWN_MAX: usize = 16;

/// Longest time for which a request waits for a slot that is changing its owner, milliseconds. Usually it
/// waits about ten.
pub const TRANSFER_WAIT_MS: u64 = 5_000;

/// Most transfers that a node remembers to have refused for good. The oldest are forgotten.
pub const TRANSFERS_REFUSED_MAX: usize = 1_024;

/// Most copies of a shard that must have a write before it counts as saved, including the primary's. Further
/// replicas follow, but nobody waits for them.
pub const IN_SYNC_COPIES_MAX: usize = 16;

/// Highest epoch that a node accepts. Otherwise one forged packet could use up all epochs for elections.
pub const EPOCH_MAX: u64 = 1 << 48;

/// Largest packet of the cluster bus, bytes. A published message and its channel must fit into one packet.
pub const BUS_PACKET_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Largest packet of any other kind, bytes. A node keeps this much memory for every peer that connects,
/// before it knows the peer. A vote with the in-sync sets of 1,400 shards fits.
pub const GOSSIP_PACKET_BYTES_MAX: usize = 1024 * 1024;

/// Most bytes that wait in the queue of one link of the cluster bus. A peer that does not read is
/// disconnected before its messages fill the node's memory.
pub const BUS_QUEUE_BYTES_MAX: usize = 2 * BUS_PACKET_BYTES_MAX;

/// Most changes of a node's subscriptions that it sends one by one. A peer that missed more gets the whole
/// set, which takes 2 KiB.
pub const INTEREST_CHANGES_MAX: usize = 256;

/// Longest time for which the confirmation of a SUBSCRIBE waits until all peers know of it, milliseconds. A
/// peer that has not answered by then gets the whole set again, on another link.
pub const INTEREST_HEARD_MS_MAX: u64 = 500;

/// Time for which peers go on sending messages after the last subscriber has left, milliseconds. A subscriber
/// that returns within this time need not wait.
pub const INTEREST_KEPT_MS_MAX: u64 = 1_000;

/// Most incoming links of the cluster bus: one from each peer, and some for peers that reconnect.
pub const BUS_LINKS_MAX: usize = 2 * CLUSTER_NODES_MAX;

/// Most TLS handshakes that run at once on the cluster bus, in each direction. Each needs the thread of the
/// bus for a moment, so gossip never waits for longer than a few of them.
pub const BUS_HANDSHAKES_MAX: usize = 16;

/// Most requests of one client that a node forwards together before it answers any of them. The number is
/// lower while their replies are long.
pub const PROXY_BATCH_REQUESTS_MAX: usize = 1_024;

/// Bytes of requests of one client after which a node forwards them. The last request may exceed this.
pub const PROXY_BATCH_BYTES_MAX: usize = 1024 * 1024;

/// Connections to a peer that the clients of one worker share. With two, a long reply delays only half of the
/// clients.
pub const PROXY_LINKS_PER_PEER: usize = 2;

/// Most dedicated connections to peers. Such a connection belongs to one client while it waits for keys or
/// watches some.
pub const PROXY_DEDICATED_MAX: usize = 1_024;

/// Most unused dedicated connections that a worker keeps.
pub const PROXY_DEDICATED_IDLE_MAX: usize = 32;

/// Longest bulk string of a request or reply, bytes: Redis's `proto-max-bulk-len`.
pub const BULK_BYTES_MAX: usize = 512 * 1024 * 1024;

/// Most arguments of one request: Redis's bound on a multi bulk length.
pub const REQUEST_ARGS_MAX: usize = 1024 * 1024;

/// Longest inline request, bytes: Redis's `PROTO_INLINE_MAX_SIZE`.
pub const INLINE_BYTES_MAX: usize = 64 * 1024;

/// Most bytes of a client's requests that wait to be executed: Redis's `client-query-buffer-limit`.
pub const QUERY_BUFFER_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// Most arguments of a request from a client that must still authenticate: redis-server's bound.
pub const UNAUTHENTICATED_ARGS_MAX: usize = 10;

/// Longest argument from a client that must still authenticate, bytes: redis-server's bound.
pub const UNAUTHENTICATED_BULK_BYTES_MAX: usize = 16 * 1024;

/// Most unsent replies to a client that must still authenticate, bytes. Beyond this, its connection is
/// closed. An honest client does not ask for so much before AUTH.
pub const UNAUTHENTICATED_UNSENT_BYTES_MAX: usize = 256 * 1024;

/// Replies to such a client after which the worker serves its other clients, bytes.
pub const UNAUTHENTICATED_BATCH_REPLY_BYTES_MAX: usize = 64 * 1024;

/// Longest reply that the cluster client reads, bytes. redis-server buffers at most as much of a request.
pub const REPLY_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// Deepest nesting of a reply that the cluster client reads.
pub const REPLY_NESTING_MAX: usize = 16;

/// Most requests of the cluster client in flight on one connection. A server at full speed needs two
/// milliseconds for them.
pub const IN_FLIGHT_REQUESTS_MAX: usize = 4_096;

/// Most bytes of requests that wait for one connection or for their replies on it.
pub const IN_FLIGHT_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Bytes that the cluster client collects for one write to a socket. A longer request is written alone.
pub const WRITE_GATHER_BYTES: usize = 256 * 1024;

/// Most messages that wait in one subscription for its reader. The fastest document sends these in a fifth of
/// a second.
pub const SUBSCRIPTION_MESSAGES_MAX: usize = 4_096;

/// Most bytes of messages that wait in one subscription for its reader. The last message may exceed this.
pub const SUBSCRIPTION_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Time for which a *saved* barrier collects edits before the next one on the same shard, milliseconds.
pub const BARRIER_INTERVAL_MS: u64 = 20;

/// Most bytes of edits of one client that are published but not saved yet.
pub const UNSAVED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Edits that one request reads from the log of a document.
pub const LOG_PAGE_ENTRIES: usize = 4_096;

/// Longest log of a document that a reader accepts, bytes. This is two million edits that no service has
/// saved.
pub const LOG_BYTES_MAX: usize = STATE_BYTES_MAX;

/// Longest document id, bytes.
pub const DOCUMENT_ID_BYTES_MAX: usize = 200;

/// Longest title of a document, bytes.
pub const DOCUMENT_TITLE_BYTES_MAX: usize = 1_000;

/// Most bytes that wait to be written to one WebSocket client. With more, the client counts as too slow. This
/// is some seconds of a busy document.
pub const OUTBOX_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Most messages per second from one WebSocket client, on average. It is more than anybody types, and enough
/// for a program that pastes.
pub const CLIENT_MESSAGES_PER_SECOND_MAX: u32 = 5_000;

/// Most messages that one WebSocket client may send in one burst.
pub const CLIENT_MESSAGES_BURST_MAX: u32 = 10_000;

/// Most connections of the document service, HTTP and WebSocket, of people who have shown a right.
pub const CONNECTIONS_MAX: usize = 20_000;

/// Most connections of the document service that have not shown a right yet. One more ends an older one.
pub const STRANGERS_MAX: usize = 1_000;

/// Most bytes that a WebSocket may send before it has shown a right. The tokens of some documents fit.
pub const STRANGER_BYTES_MAX: usize = 32 * 1024;

/// Most documents that a WebSocket may ask for before it has shown a right to one.
pub const STRANGER_DOCUMENTS_MAX: usize = 16;

/// Most lines in a minute that the document service logs about strangers.
pub const STRANGER_LOG_LINES_MAX: usize = 10;

/// Longest reason in such a line, bytes.
pub const STRANGER_LOG_LINE_BYTES_MAX: usize = 300;

/// Open files that the document service keeps from its clients. It needs them for connections to nodes and
/// for the processes of sheets. With a low limit of open files, it keeps a quarter of them.
pub const OPEN_FILES_RESERVED: usize = 2_048;

/// Longest head of an HTTP request, bytes. The longest token fits, beside some cookies.
pub const HTTP_HEAD_BYTES_MAX: usize = 16 * 1024;

/// Most documents that the document service holds open.
pub const ROOMS_MAX: usize = 10_000;

/// Most documents that one client opens through one WebSocket, as HocuspocusProvider can.
pub const SOCKET_DOCUMENTS_MAX: usize = 100;

/// Longest text of a stateless message of HocuspocusProvider, bytes.
pub const STATELESS_BYTES_MAX: usize = 64 * 1024;

/// Most stateless messages in a second from one client for one document. A faster client has to wait.
pub const STATELESS_PER_SECOND_MAX: u32 = 100;

/// Most stateless messages that such a client sends at once.
pub const STATELESS_BURST_MAX: u32 = 100;

/// Most WebSocket clients of one document.
pub const ROOM_CLIENTS_MAX: usize = 2_000;

/// Most WebSockets of one person, in the whole document service. Everybody with the same link or token counts
/// as one person. The last connection to a document counts until the document is closed.
pub const PERSON_CONNECTIONS_MAX: usize = 1_000;

/// Most sheets that one person has open in browsers.
pub const PERSON_SHEETS_MAX: usize = 64;

/// Most browsers of one person that look at one sheet document.
pub const PERSON_SHEET_VIEWERS_MAX: usize = 250;

const _: () = assert!(
    PERSON_CONNECTIONS_MAX <= ROOM_CLIENTS_MAX / 2
        && PERSON_SHEETS_MAX <= ENGINES_MAX / 2
        && PERSON_SHEET_VIEWERS_MAX <= SHEET_VIEWERS_MAX / 2,
    "one person leaves room for others"
);

/// Most requests that wait for the room of one document. When it is reached, the service stops reading from
/// the clients of the document.
pub const ROOM_INBOX_MESSAGES_MAX: usize = 1_024;

/// Most edits of one document that wait for the reply to their publishing. When it is reached, the service
/// stops reading from the clients of the document.
pub const ROOM_PUBLISHING_MAX: usize = 4_096;

/// Most bytes of such edits. The last one may exceed this.
pub const ROOM_PUBLISHING_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Most awareness and stateless messages of one document that wait for the reply to their publishing. Further
/// ones are dropped.
pub const ROOM_PRESENCE_PUBLISHING_MAX: usize = 4_096;

/// Most bytes of such messages. The last one may exceed this.
pub const ROOM_PRESENCE_PUBLISHING_BYTES_MAX: usize = AWARENESS_BYTES_MAX;

/// Most messages that the room of one document handles together and relays as one.
pub const ROOM_BATCH_MESSAGES: usize = 256;

/// Longest body of an HTTP request, bytes.
pub const HTTP_BODY_BYTES_MAX: usize = 64 * 1024;

/// Longest name of a workspace, bytes.
pub const WORKSPACE_BYTES_MAX: usize = 200;

/// Most documents in one reply to a list request.
pub const DOCUMENTS_LISTED_MAX: usize = 1_000;

/// Longest token, bytes. Proxies take some 8 KiB of headers.
pub const TOKEN_BYTES_MAX: usize = 4 * 1024;

/// Shortest secret that signs tokens, bytes: the length of its hash (RFC 7518, 3.2).
pub const TOKEN_SECRET_BYTES_MIN: usize = 32;

/// Longest set of public keys (JWKS), bytes. That is room for some hundred keys.
pub const JWKS_BYTES_MAX: usize = 256 * 1024;

/// Longest name or id of a person in a token, bytes.
pub const PERSON_BYTES_MAX: usize = 200;

/// Longest author of an edit, bytes of JSON. It has a name, an id and a link, whose characters may be
/// escaped.
pub const AUTHOR_BYTES_MAX: usize = 8 * PERSON_BYTES_MAX;

/// Most links to one document that are valid at the same time.
pub const DOCUMENT_LINKS_MAX: usize = 1_000;

/// Most changes of links that wait for a connection. One that missed some checks its right anyway.
pub const LINK_CHANGES_MAX: usize = 64;

/// Longest request on the control channel, bytes.
pub const CONTROL_REQUEST_BYTES_MAX: usize = 16 * 1024;

/// Longest id or reply channel of a request on the control channel, bytes.
pub const CONTROL_NAME_BYTES_MAX: usize = 200;

/// Most requests of the control channel that are handled at the same time.
pub const CONTROL_REQUESTS_MAX: usize = 64;

/// Longest message on a document's channel and longest edit in its log, bytes. Redis disconnects subscribers
/// that are 32 MB behind.
pub const MESSAGE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Longest message of a WebSocket client, bytes. This allows a paste of 64 MiB, or a week of offline edits.
/// The service reads it in pieces.
pub const LONG_MESSAGE_BYTES_MAX: usize = 65 * 1024 * 1024;

/// Length from which on a message counts as long, bytes. The service reads at most [`LONG_MESSAGES_MAX`] long
/// messages at the same time. Others wait.
pub const LONG_MESSAGE_BYTES_MIN: usize = 1024 * 1024;

/// Most long messages that the service reads at the same time, from all WebSocket clients.
pub const LONG_MESSAGES_MAX: usize = 8;

/// Most of those that come from one person.
pub const PERSON_LONG_MESSAGES_MAX: usize = 2;

/// Slowest pace of a long message while others may wait for its place, bytes per second: one megabit.
pub const LONG_MESSAGE_BYTES_PER_SECOND_MIN: usize = 125_000;

/// Length of the pieces into which a longer update is cut, bytes. Each piece is merged in a millisecond, and
/// relayed before the next.
pub const PIECE_BYTES: usize = 256 * 1024;

/// Longest awareness state of one client, bytes of JSON. It has room for a name, a caret and a small picture.
/// The client sends it again whenever its caret moves.
pub const AWARENESS_STATE_BYTES_MAX: usize = 128 * 1024;

/// Most bytes of the awareness states of all clients of a document. Later states are dropped.
pub const AWARENESS_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Most clients in one awareness message.
pub const AWARENESS_CLIENTS_MAX: usize = 1_024;

/// Most Yjs clients in the messages of one WebSocket client. A program usually has one for each document.
/// Some programs combine a few.
pub const CONNECTION_PRESENCES_MAX: usize = 16;

/// Largest document that editors and imports make, as one Yjs update, bytes. The longest message fits in
/// addition to the earlier content.
pub const DOCUMENT_BYTES_MAX: usize = 128 * 1024 * 1024;

/// Highest weight of a document that a service accepts, however much memory it has, bytes. A document weighs
/// at least four times as much as its encoding.
pub const DOCUMENT_WEIGHT_BYTES_MAX: usize = 8 * DOCUMENT_BYTES_MAX;

/// Longest saved document that is loaded, bytes. It is twice what a service accepts, because two services may
/// accept edits at the same moment.
pub const STATE_BYTES_MAX: usize = DOCUMENT_WEIGHT_BYTES_MAX / 2;

/// Highest clock of a client. The merge engine computes lengths and differences of clocks with 32 signed
/// bits.
pub const CLOCK_MAX: u32 = (1 << 31) - 1;

/// Most blocks, and most values in them, in one update from a client. Each takes about 250 bytes of memory
/// once applied.
pub const UPDATE_BLOCKS_MAX: usize = 1 << 20;

/// Most clients whose edits one update may contain. A state that merges years of sessions has fewer.
pub const UPDATE_CLIENTS_MAX: usize = 1 << 16;

/// Most edits between the same neighbours that the merge engine examines for one update. Two people who each
/// insert 2,000 times at the same place without seeing each other need 4 million examinations. This takes
/// less than 0.4 s of processor time (example `replay crowd`, release).
pub const UPDATE_LOOKS_MAX: usize = 1 << 22;

/// Most updates of a document that wait for an edit they build on. The service publishes over two
/// connections, so its edits may come in another order. All that it has in flight fits.
pub const PENDING_UPDATES_MAX: usize = 2 * ROOM_PUBLISHING_MAX;

/// Most bytes of updates of a document that wait for an edit they build on.
pub const PENDING_BYTES_MAX: usize = MESSAGE_BYTES_MAX;

/// Longest formula of a cell, bytes.
pub const FORMULA_BYTES_MAX: usize = 8 * 1024;

/// Longest formula of a cell in its stored form, bytes. This form is longer, because it has ids instead of
/// addresses.
pub const FORMULA_STORED_BYTES_MAX: usize = 64 * 1024;

/// Most unsent replies to one client, bytes. Beyond this, a node stops reading from the client. A client that
/// sends all its requests before it reads any reply stays below.
pub const UNSENT_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Replies to one client after which the worker serves its other clients, bytes. The last reply may exceed
/// this.
pub const BATCH_REPLY_BYTES_MAX: usize = 1024 * 1024;

/// Deepest nesting of shared types, and of plain values in one of them. A list inside a list in an editor
/// takes two or three levels. A recursive reader needs about 2 KiB of stack for each level.
pub const UPDATE_NESTING_MAX: usize = 256;

/// Most roots that are named in the list of a document's other roots.
pub const ROOTS_LISTED_MAX: usize = 100;

/// Longest name of a root in that list, characters.
pub const ROOT_NAME_CHARS_MAX: usize = 40;

/// Most data in `meta`, and beside the characters in `content`, that is not listed, bytes. Programs keep a
/// title or a few formats there.
pub const ROOT_USUAL_BYTES_MAX: usize = 4 * 1024;

/// Longest effect or entry in a file of a range, bytes. No command of a client is longer. Together with
/// [`RECORD_BYTES_TARGET`] it fits into a length field of 32 bits.
pub const ITEM_BYTES_MAX: usize = 2 * QUERY_BUFFER_BYTES_MAX;

/// Length at which a record takes no more items, bytes. Recovery reads this much at once, and a damaged
/// record costs at most this much.
pub const RECORD_BYTES_TARGET: usize = 1024 * 1024;

/// Effects of one range that may wait in memory for the disk, bytes. Beyond this, replies are held back. The
/// fastest writer on one range needs half a second for this much.
pub const RANGE_PENDING_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Memory that the pending buffer of a range keeps after a burst, bytes. The fastest writer fills it in two
/// milliseconds.
pub const RANGE_PENDING_BYTES_KEPT: usize = 1024 * 1024;

/// Written records that wait for the link of a replica, bytes. The fastest writer needs some seconds for this
/// much. A link that is further behind begins again, from the files of the log.
pub const FOLLOWED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Most stretches in the history of a log. A replica that missed more failovers needs a full sync.
pub const HISTORY_STRETCHES_MAX: usize = 16;

/// Time for which the writer collects effects if nobody waits for them, milliseconds. SIGKILL may take these
/// writes, which were never called saved.
pub const WRITE_DELAY_MS: u64 = 2;

/// Time between two fsyncs under `appendfsync everysec` if nobody waits, milliseconds.
pub const FSYNC_INTERVAL_MS: u64 = 1_000;

/// Longest time for a TLS handshake, milliseconds. It takes about one with a client that answers at once.
pub const TLS_HANDSHAKE_MS_MAX: u64 = 10_000;

/// Longest time for which a connection stays open after a failed TLS handshake, so that the other side can
/// read the reason, milliseconds.
pub const TLS_REASON_MS_MAX: u64 = 1_000;

/// Time between two looks at the files of certificates, milliseconds. Changed ones are used from then on.
pub const TLS_FILES_LOOK_MS: u64 = 5_000;

/// Bytes written to a log before the system is told to write them to the disk. A later fsync finds at most
/// this much left to do.
pub const WRITEBACK_BYTES: u64 = 1024 * 1024;

/// First length of a store's journal, bytes. It has room for a few dozen group commits.
pub const JOURNAL_BYTES_MIN: usize = 256 * 1024;

/// Greatest length of a store's journal, bytes. A full journal makes all waiting callers wait for an fsync of
/// every log.
pub const JOURNAL_BYTES_MAX: usize = 256 * JOURNAL_BYTES_MIN;

/// Factor by which a store's journal grows when it is half full, up to [`JOURNAL_BYTES_MAX`].
pub const JOURNAL_GROWTH: usize = 4;

/// Most bytes that a store's journal takes at once. If there are more, they are made durable in the logs.
pub const JOURNAL_RECORD_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// Most files that are synced at the same time.
pub const FSYNC_THREADS_MAX: usize = 4;

const _: () =
    assert!(ITEM_BYTES_MAX + RECORD_BYTES_TARGET + 64 <= u32::MAX as usize, "a record's length has 32 bits");
const _: () = assert!(
    RANGE_PENDING_BYTES_KEPT <= RANGE_PENDING_BYTES_MAX && RECORD_BYTES_TARGET <= RANGE_PENDING_BYTES_MAX
);

/// Most fields, members or elements of one value. Records are numbered with 32 bits.
pub const COLLECTION_ENTRIES_MAX: usize = u32::MAX as usize - 1;

/// Most repeated members in one reply to a RANDMEMBER command. A client cannot want more, and a node can hold
/// this many.
pub const RANDOM_MEMBERS_MAX: usize = 16 * 1024 * 1024;

/// Most fields of a hash kept packed: Redis's `hash-max-listpack-entries`.
pub const HASH_PACKED_ENTRIES_MAX: usize = 512;

/// Longest field or value of a hash kept packed, bytes: Redis's `hash-max-listpack-value`.
pub const HASH_PACKED_BYTES_MAX: usize = 64;

/// Largest node of a list, bytes, unless it has only one element: Redis's `list-max-listpack-size -2`.
pub const LIST_NODE_BYTES_MAX: usize = 8 * 1024;

/// Most members of a set of integers kept sorted and packed: Redis's `set-max-intset-entries`.
pub const SET_INTEGERS_MAX: usize = 512;

/// Most members of a set of strings kept packed: Redis 7.2's `set-max-listpack-entries`.
pub const SET_PACKED_ENTRIES_MAX: usize = 128;

/// Longest member of a set kept packed, bytes: Redis 7.2's `set-max-listpack-value`.
pub const SET_PACKED_BYTES_MAX: usize = 64;

/// Most members of a sorted set kept packed: Redis's `zset-max-listpack-entries`.
pub const SORTED_SET_COMPACT_ENTRIES_MAX: usize = 128;

/// Longest member of a sorted set kept packed, bytes: Redis's `zset-max-listpack-value`.
pub const SORTED_SET_COMPACT_BYTES_MAX: usize = 64;

/// Length at which a block of a stream is closed, bytes: Redis's `stream-node-max-bytes`.
pub const STREAM_BLOCK_BYTES_MAX: usize = 4 * 1024;

/// Entries at which a block of a stream is closed: Redis's `stream-node-max-entries`.
pub const STREAM_BLOCK_ENTRIES_MAX: usize = 100;

/// Largest sum of names and values of one stream entry, bytes: Redis's `STREAM_LISTPACK_MAX_SIZE`.
pub const STREAM_ENTRY_BYTES_MAX: usize = 1 << 30;

const _: () = assert!(SLOTS.is_multiple_of(PARTITIONS) && SLOTS.is_multiple_of(RANGES));
const _: () = assert!(
    (SLOTS / PARTITIONS) <= SLOTS_PER_RANGE && SLOTS_PER_RANGE.is_multiple_of(SLOTS / PARTITIONS),
    "a partition lies in one range"
);
const _: () = assert!(MESSAGE_BYTES_MAX <= IN_FLIGHT_BYTES_MAX && MESSAGE_BYTES_MAX <= UNSAVED_BYTES_MAX);
const _: () = assert!(MESSAGE_BYTES_MAX <= DOCUMENT_BYTES_MAX && STATE_BYTES_MAX <= BULK_BYTES_MAX);
const _: () = assert!(LONG_MESSAGE_BYTES_MAX <= DOCUMENT_BYTES_MAX && PIECE_BYTES < LONG_MESSAGE_BYTES_MIN);
const _: () =
    assert!(SHEET_VIEWERS_MAX <= AWARENESS_CLIENTS_MAX && SHEET_MESSAGE_BYTES_MAX <= MESSAGE_BYTES_MAX);
const _: () =
    assert!(AWARENESS_STATE_BYTES_MAX <= AWARENESS_BYTES_MAX && AWARENESS_BYTES_MAX < MESSAGE_BYTES_MAX);
