//! Bounds of versions and the trash: `docs/VERSIONS.md`.

/// Bytes of a document's edits that wait in the cluster before they go to the object store together.
pub const HISTORY_BATCH_BYTES: usize = 256 * 1024;

/// Bytes of edits after which the history gets a whole state again, unless the state is longer. A version is
/// made from the last state before it.
pub const HISTORY_REPLAY_BYTES: usize = 1024 * 1024;

/// Most bytes that a service adds to the cluster while the object store is away. Further edits are in no
/// version of their own.
pub const HISTORY_WAITING_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Most documents whose history waits for an upload by one service. Others wait until they are closed again.
pub const HISTORY_UPLOADS_MAX: usize = 100_000;

/// Most bytes of one object after unpacking, and of all edits that lead to one version.
pub const HISTORY_READ_BYTES_MAX: usize = 512 * 1024 * 1024;

/// Most versions in one answer.
pub const VERSIONS_LISTED_MAX: usize = 100;

/// Most authors that are named for one version.
pub const VERSION_AUTHORS_MAX: usize = 20;

/// Longest name of a version, bytes.
pub const VERSION_NAME_BYTES_MAX: usize = 200;

/// Most documents in the list of the trash.
pub const TRASH_LISTED_MAX: usize = 1_000;

/// Days for which a document stays in the trash.
pub const TRASH_DAYS: u64 = 30;

/// Days after which only the last version of each day is listed, and those with a name.
pub const VERSIONS_THINNED_DAYS: u64 = 30;

/// Most cells of one sheet in the changes of a version, and most columns among them.
pub const CHANGES_CELLS_MAX: usize = 10_000;
/// See [`CHANGES_CELLS_MAX`].
pub const CHANGES_COLUMNS_MAX: usize = 50;
