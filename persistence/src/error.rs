//! Store errors. The error messages include the file and offset.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A store error.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The operating system reported an error.
    #[error("{}: {doing}: {source}", file.display())]
    Io {
        /// The name of the failed operation, for use in error messages such as "cannot write".
        doing: &'static str,
        /// The file or directory.
        file: PathBuf,
        /// The OS error, shared because every waiting caller receives it.
        source: Arc<io::Error>,
    },
    /// The directory is already open in another process, or in another store in this process.
    #[error("{}: in use by another process{}", dir.display(), owner.as_deref().map(|id| format!(" ({id})")).unwrap_or_default())]
    InUse {
        /// The directory.
        dir: PathBuf,
        /// The process id found in the lock file.
        owner: Option<String>,
    },
    /// The file has corruption that could not have been caused by a crash.
    #[error("{}: damaged at byte {offset}: {what}", file.display())]
    Damaged {
        /// The file.
        file: PathBuf,
        /// Zero-based byte offset in the file.
        offset: u64,
        /// Description of the problem.
        what: String,
    },
    /// The file has an unsupported format version.
    #[error("{}: unsupported format version {found} (supported: {known})", file.display())]
    Version {
        /// The file.
        file: PathBuf,
        /// The version in the file.
        found: u16,
        /// The supported version.
        known: u16,
    },
    /// The caller rejected a base file entry or a logged mutation during recovery.
    #[error("{}: cannot replay the record at byte {offset}: {reason}", file.display())]
    Replay {
        /// The file.
        file: PathBuf,
        /// Byte offset of the record in the file.
        offset: u64,
        /// The reason that the caller gave for the rejection.
        reason: String,
    },
    /// An earlier write or fsync failed, or the store was closed. The store no longer accepts or acknowledges
    /// writes.
    #[error("the store no longer accepts writes: {reason}")]
    Poisoned {
        /// The first failure.
        reason: Arc<str>,
    },
    /// The range is already being rewritten.
    #[error("range {range} is already being rewritten")]
    RewriteRunning {
        /// The range, 0 to 15.
        range: usize,
    },
    /// The caller never started dumping a slot, so no log offset was recorded for it.
    #[error("slot {slot} was not dumped")]
    SlotNotDumped {
        /// The slot.
        slot: u16,
    },
    /// The follower was dropped because it fell too far behind or its log restarted.
    #[error("the follower fell too far behind the log")]
    Behind,
    /// The records are incomplete or do not continue the range's log stream.
    #[error("range {range}: {what}")]
    Unfit {
        /// The range, 0 to 15.
        range: usize,
        /// Description of the problem.
        what: &'static str,
    },
    /// The range number is out of bounds.
    #[error("range {range} does not exist")]
    NoSuchRange {
        /// The requested number.
        range: usize,
    },
}

impl Error {
    pub(crate) fn damaged(file: &Path, offset: u64, what: impl Into<String>) -> Error {
        Error::Damaged { file: file.to_path_buf(), offset, what: what.into() }
    }
}

/// Adds the operation and file to an I/O error.
pub(crate) trait IoContext<T> {
    fn io_context(self, doing: &'static str, file: &Path) -> Result<T, Error>;
}

impl<T> IoContext<T> for io::Result<T> {
    fn io_context(self, doing: &'static str, file: &Path) -> Result<T, Error> {
        self.map_err(|error| Error::Io { doing, file: file.to_path_buf(), source: Arc::new(error) })
    }
}
