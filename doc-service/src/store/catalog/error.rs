//! Errors from document operations.

use rustidocs_runtime::client::ClientError;
use shared::names::DocumentId;

/// Reasons why an operation on a document failed.
#[derive(Debug, thiserror::Error)]
pub enum CatalogError {
    /// The object store is unavailable. The cause is only logged, as it may contain addresses.
    #[error("the object store for version history and trash is unreachable: try again later")]
    StoreAway,
    /// The document does not exist.
    #[error("document {0} not found")]
    Unknown(DocumentId),
    /// A document with this id already exists.
    #[error("document {0} already exists")]
    Exists(DocumentId),
    /// The request is invalid. Contains the reason.
    #[error("{0}")]
    Refused(String),
    /// The caller lacks a permission. Contains the reason.
    #[error("{0}")]
    Forbidden(String),
    /// The request conflicts with other documents or folders. Contains the reason.
    #[error("{0}")]
    Conflict(String),
    /// The owner's budget for this resource, given in MiB, would be exceeded.
    #[error("this would exceed the owner's {0} budget of {1} MiB: ask an administrator to raise it")]
    OverBudget(&'static str, u32),
    /// The document's data in the cluster is unreadable.
    #[error("the document is corrupt: {0}")]
    Damaged(String),
    /// Too many concurrent document reads.
    #[error("the service is busy loading documents: try again in a moment")]
    Busy,
    /// The search index is not ready or has failed. See the message for details.
    #[error("{0}")]
    Search(String),
    /// The document exceeds the per-document memory limit, given in bytes.
    #[error("the document needs about {} MiB of memory: start the service with a larger --memory, or raise the member's budget", .0 >> 20)]
    TooBig(usize),
    /// The request to the cluster failed.
    #[error("cluster error: {0}")]
    Cluster(#[from] ClientError),
}

impl CatalogError {
    /// Creates a [`CatalogError::Refused`] from a reason.
    pub fn rejected(why: impl ToString) -> CatalogError {
        CatalogError::Refused(why.to_string())
    }

    /// Creates an error for corrupt data.
    pub fn corrupt(why: impl ToString) -> CatalogError {
        CatalogError::Damaged(why.to_string())
    }
}
