//! Bounds of a session, with their units last. Bounds that both ends of a socket share are in
//! `shared::limits`.

use rustidocs_runtime::time::Duration;
use shared::limits::{DOCUMENT_BYTES_MAX, MESSAGE_BYTES_MAX};

/// Most unsaved edits in the queue before neighbours are merged: 20 minutes of fast typing.
pub const PENDING_ENTRIES_MAX: usize = 8_192;

/// Longest update that merging makes, and longest piece of a paste, bytes. A line of 18 kbit/s takes it
/// within [`SEND_DEADLINE`].
pub const PENDING_MERGE_BYTES_MAX: usize = 128 * 1024;

/// Most bytes of edits that wait to be saved. Beyond this the room takes no more edits.
pub const PENDING_BYTES_MAX: usize = DOCUMENT_BYTES_MAX;

/// Size at which a journal is written again with only the pending edits, bytes.
pub const JOURNAL_REWRITE_BYTES: u64 = 4 * 1024 * 1024;

/// Longest time between a write to a journal and its fsync.
pub const JOURNAL_SYNC_WAIT: Duration = Duration::from_millis(200);

/// Length of the queue of edits from the window's thread to the session's thread. A typist makes 20 edits a
/// second. If the queue is full, the window keeps the edits and hands them over later as one update.
pub const EDIT_QUEUE_MAX: usize = 4_096;

/// Most keys that the window keeps until a document has arrived: ten minutes of fast typing.
pub const TYPE_AHEAD_KEYS_MAX: usize = 4_096;

/// Most requests of the window that have no answer yet.
pub const REQUEST_QUEUE_MAX: usize = 256;

/// Shortest time between two batches to the window: one frame.
pub const BATCH_WAIT: Duration = Duration::from_millis(16);

/// Most updates of others in one batch before they are merged into one.
pub const BATCH_UPDATES_MAX: usize = 512;

/// Shortest time between two awareness messages about the person's own caret.
pub const CARET_WAIT: Duration = Duration::from_millis(50);

/// Time after which an awareness state is sent again (y-protocols: half of the timeout).
pub const PRESENCE_REPEAT: Duration = Duration::from_secs(15);

/// Time after which a silent peer counts as gone (y-protocols `outdatedTimeout`).
pub const PRESENCE_TIMEOUT: Duration = Duration::from_secs(30);

/// Most peers that are shown.
pub const PEERS_MAX: usize = 1_024;

/// Longest wait for a connection, with its handshake.
pub const CONNECT_DEADLINE: Duration = Duration::from_secs(5);

/// Longest wait for the document's state on a new connection.
pub const SYNC_DEADLINE: Duration = Duration::from_secs(15);

/// Longest loss of the cluster's channel before the window is offline. A slot that moves is back sooner.
pub const RESUME_DEADLINE: Duration = Duration::from_secs(2);

/// Time between two requests of a window on the cluster that the document service holds its document open. A
/// restarted service saves the document again after this time at most.
pub const HOLD_REPEAT: Duration = Duration::from_secs(10);

/// Time between two pings to a node of the cluster.
pub const PING_WAIT: Duration = Duration::from_secs(2);

/// Time after which a connection counts as good: the server accepts the messages of this window.
pub const LINK_HELD_MIN: Duration = Duration::from_secs(5);

/// Waiting time before a new connection to a server that refuses the window's edits. Somebody may make room
/// meanwhile.
pub const REFUSED_WAIT: Duration = Duration::from_secs(60);

/// Longest wait until the system takes one frame. A silent connection ends sooner.
pub const SEND_DEADLINE: Duration = Duration::from_secs(60);

/// Longest wait for the clean end of a connection.
pub const LINK_CLOSE_DEADLINE: Duration = Duration::from_millis(300);

/// Longest wait for an answer about the list of documents, and for each further part of it.
pub const DIRECTORY_DEADLINE: Duration = Duration::from_secs(5);

/// Longest time to send a file, until its answer begins. The service gives up before.
pub const FILE_DEADLINE: Duration = Duration::from_secs(150);

/// Longest wait for a search, which may read every title.
pub const SEARCH_DEADLINE: Duration = Duration::from_secs(35);

/// Polling interval while change notifications are unavailable.
pub const DIRECTORY_WAIT: Duration = Duration::from_secs(4);

/// Most documents in the list.
pub const DIRECTORY_DOCUMENTS_MAX: usize = 1_000;

/// Longest answer of the service, bytes. The changes of a version have two texts.
pub const DIRECTORY_ANSWER_BYTES_MAX: usize = 4 * DOCUMENT_BYTES_MAX;

/// Longest time for which a closed window still saves its last edits. The journal keeps the rest.
pub const CLOSE_DEADLINE: Duration = Duration::from_millis(1_500);

/// Shortest time between two lists of a document's other roots.
pub const OTHER_ROOTS_WAIT_MS: u64 = 2_000;

/// Time between a change of a document and the next write of its local copy.
pub const COPY_WAIT: Duration = Duration::from_secs(20);

/// Most documents for which edits of earlier windows are delivered at the same time.
pub const LEFTOVER_ROOMS_MAX: usize = 64;

const _: () = assert!(PENDING_MERGE_BYTES_MAX <= MESSAGE_BYTES_MAX && PENDING_BYTES_MAX >= MESSAGE_BYTES_MAX);
const _: () = assert!(PRESENCE_REPEAT.as_millis() * 2 <= PRESENCE_TIMEOUT.as_millis());
