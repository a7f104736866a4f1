//! RDB errors.

/// An error reading RDB data.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The version is unknown, or the checksum is wrong.
    #[error("unknown RDB version or checksum mismatch")]
    Envelope,
    /// The data violates the format.
    #[error("the data is corrupted: {0}")]
    Damaged(&'static str),
    /// The file cannot be read.
    #[error("cannot read the snapshot: {0}")]
    Io(String),
    /// The data is valid but unsupported.
    #[error("this node does not support {0}")]
    Lacks(String),
    /// An error that occurred while reading the value of a key in a snapshot.
    #[error("key '{key}' in database {database}: {error}")]
    InKey {
        /// The escaped key name.
        key: String,
        /// The database index.
        database: usize,
        /// The underlying error.
        error: Box<Error>,
    },
}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Error {
        Error::Io(error.to_string())
    }
}
