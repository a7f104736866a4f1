//! Limits for version history and the trash. See `docs/using/history.md`.

/// Size at which a document's batched edits are uploaded from the cluster to the object store, in bytes.
pub const HISTORY_BATCH_BYTES: usize = 256 * 1024;

/// Amount of edit data between full states in the history, in bytes. If the state is larger than this, its
/// size is used instead. Each version is rebuilt from the preceding state.
pub const HISTORY_REPLAY_BYTES: usize = 1024 * 1024;

/// Maximum number of bytes that a service buffers in the cluster while the object store is unavailable.
/// Further edits are not recorded as separate versions.
pub const HISTORY_WAITING_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Maximum number of bytes per minute that a service writes to an S3 store. Each object is also kept in the
/// cluster for up to two minutes.
pub const OBJECT_COPIES_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Maximum number of documents per service with a pending history upload. Additional documents are uploaded
/// the next time they are closed.
pub const HISTORY_UPLOADS_MAX: usize = 100_000;

/// Maximum decompressed size of a history object, in bytes. The same limit applies to the combined edits
/// needed to rebuild a version.
pub const HISTORY_READ_BYTES_MAX: usize = 512 * 1024 * 1024;

/// Maximum number of authors listed per version.
pub const VERSION_AUTHORS_MAX: usize = 20;

/// Maximum version name length, in bytes.
pub const VERSION_NAME_BYTES_MAX: usize = 200;

/// Default trash retention period, in days.
pub const TRASH_DAYS: u64 = 30;

/// Maximum speed of the trash clock, relative to a service's running time. At this speed, it catches up on a
/// day of downtime in an hour.
pub const TRASH_CLOCK_SPEED_MAX: u64 = 24;

/// Age, in days, at which the version history is thinned out. Beyond this age, only named versions and the
/// last version of each day are listed.
pub const VERSIONS_THINNED_DAYS: u64 = 30;

/// Maximum number of cells and columns per sheet in a version diff.
pub const CHANGES_CELLS_MAX: usize = 10_000;
/// See [`CHANGES_CELLS_MAX`].
pub const CHANGES_COLUMNS_MAX: usize = 50;
