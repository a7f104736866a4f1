//! Session limits. Constant names end with their unit. Limits shared by the client and server are in
//! `shared::limits`.

use rustidocs_runtime::time::Duration;
use shared::limits::{DOCUMENT_BYTES_MAX, MESSAGE_BYTES_MAX};

/// Maximum number of unsaved edits to queue before merging adjacent edits. This corresponds to 20 minutes of
/// fast typing.
pub const PENDING_ENTRIES_MAX: usize = 8_192;

/// Maximum size of a merged update or paste chunk, in bytes. An update of this size can be sent within
/// [`SEND_DEADLINE`] over an 18 kbit/s connection.
pub const PENDING_MERGE_BYTES_MAX: usize = 128 * 1024;

/// Maximum total size of unsaved edits, in bytes. The room rejects new edits beyond this limit.
pub const PENDING_BYTES_MAX: usize = DOCUMENT_BYTES_MAX;

/// Size in bytes at which a journal is rewritten with only the pending edits.
pub const JOURNAL_REWRITE_BYTES: u64 = 4 * 1024 * 1024;

/// Maximum delay between a journal write and its fsync.
pub const JOURNAL_SYNC_WAIT: Duration = Duration::from_millis(200);

/// Capacity of the edit queue from the UI thread to the session thread. Typing produces about 20 edits per
/// second. If the queue is full, the UI buffers the edits and submits them later as a single update.
pub const EDIT_QUEUE_MAX: usize = 4_096;

/// Maximum number of keystrokes to buffer while a document loads. This is enough for ten minutes of fast
/// typing.
pub const TYPE_AHEAD_KEYS_MAX: usize = 4_096;

/// Maximum number of recently viewed documents that are kept in memory to preserve their undo history,
/// selection and scroll position.
pub const HIDDEN_PAGES_MAX: usize = 5;

/// Minimum interval between event batches sent to the UI (one frame).
pub const BATCH_WAIT: Duration = Duration::from_millis(16);

/// Maximum number of remote updates in a batch before they are merged.
pub const BATCH_UPDATES_MAX: usize = 512;

/// Minimum interval between awareness messages for the local caret.
pub const CARET_WAIT: Duration = Duration::from_millis(50);

/// Interval for resending the awareness state (y-protocols: half the timeout).
pub const PRESENCE_REPEAT: Duration = Duration::from_secs(15);

/// Time after which an unresponsive peer is considered offline (`outdatedTimeout` in y-protocols).
pub const PRESENCE_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of peers shown.
pub const PEERS_MAX: usize = 1_024;

/// Connect timeout, including the handshake.
pub const CONNECT_DEADLINE: Duration = Duration::from_secs(5);

/// Timeout for receiving the document state on a new connection.
pub const SYNC_DEADLINE: Duration = Duration::from_secs(15);

/// How long the cluster channel can be down before the app goes offline. This is long enough to cover a slot
/// migration.
pub const RESUME_DEADLINE: Duration = Duration::from_secs(2);

/// The interval at which an app that is connected directly to the cluster repeats its request to keep the
/// document open. After a restart, the document service resumes saving the document within this interval.
pub const HOLD_REPEAT: Duration = Duration::from_secs(10);

/// Interval between pings to a cluster node.
pub const PING_WAIT: Duration = Duration::from_secs(2);

/// How long a connection must stay open to be considered stable, which indicates that the server is accepting
/// our messages.
pub const LINK_HELD_MIN: Duration = Duration::from_secs(5);

/// Delay before reconnecting to a server that is rejecting our edits. A retry may succeed if space has been
/// freed in the meantime.
pub const REFUSED_WAIT: Duration = Duration::from_secs(60);

/// Pause between health checks while saving is overdue.
pub const HEALTH_WAIT: Duration = Duration::from_secs(5);

/// Timeout for a health check. During an outage, the service waits for several timeouts of its own.
pub const HEALTH_DEADLINE: Duration = Duration::from_secs(20);

/// Timeout for writing one frame to the socket. A connection that receives no data times out sooner.
pub const SEND_DEADLINE: Duration = Duration::from_secs(60);

/// Timeout for closing a connection cleanly.
pub const LINK_CLOSE_DEADLINE: Duration = Duration::from_millis(300);

/// Timeout for a document list response, and for each subsequent chunk.
pub const DIRECTORY_DEADLINE: Duration = Duration::from_secs(5);

/// Timeout from the start of a file upload to the start of the response. The service's own timeout is
/// shorter.
pub const FILE_DEADLINE: Duration = Duration::from_secs(150);

/// Timeout for a search request, which may have to scan all document titles.
pub const SEARCH_DEADLINE: Duration = Duration::from_secs(35);

/// Polling interval while change notifications are unavailable.
pub const DIRECTORY_WAIT: Duration = Duration::from_secs(4);

/// Maximum number of documents in the list: one page. The sidebar says so when it is full.
pub const DIRECTORY_DOCUMENTS_MAX: usize = shared::limits::PAGE_ITEMS_MAX;

/// Maximum service response size in bytes. A version diff contains two copies of the text.
pub const DIRECTORY_ANSWER_BYTES_MAX: usize = 4 * DOCUMENT_BYTES_MAX;

/// How long the session keeps trying to save pending edits after the window closes. Edits that are still
/// unsaved remain in the journal.
pub const CLOSE_DEADLINE: Duration = Duration::from_millis(1_500);

/// Minimum interval between scans for a document's extra Yjs root types.
pub const OTHER_ROOTS_WAIT_MS: u64 = 2_000;

/// Delay between a document change and the next write of its local copy.
pub const COPY_WAIT: Duration = Duration::from_secs(20);

/// Maximum number of documents for which unsaved edits from previous runs are uploaded concurrently.
pub const LEFTOVER_ROOMS_MAX: usize = 64;

const _: () = assert!(PENDING_MERGE_BYTES_MAX <= MESSAGE_BYTES_MAX && PENDING_BYTES_MAX >= MESSAGE_BYTES_MAX);
const _: () = assert!(PRESENCE_REPEAT.as_millis() * 2 <= PRESENCE_TIMEOUT.as_millis());
