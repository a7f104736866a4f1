//! Errors of RDB data.

/// The reason why RDB data is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The version is unknown, or the checksum is wrong.
    #[error("the version of the RDB format is unknown, or the checksum is wrong")]
    Envelope,
    /// A rule of the format is broken.
    #[error("the data is damaged: {0}")]
    Damaged(&'static str),
    /// The data is valid, but a node has no place for it.
    #[error("this node cannot hold {0}")]
    Lacks(String),
    /// An error in the value of one key of a snapshot.
    #[error("key '{key}' in database {database}: {error}")]
    InKey {
        /// The name of the key, escaped.
        key: String,
        /// The number of its database.
        database: usize,
        /// The error of its value.
        error: Box<Error>,
    },
}
