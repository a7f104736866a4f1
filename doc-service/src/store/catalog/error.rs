//! Errors from document operations.

use rustidocs_runtime::client::ClientError;
use shared::error_code::ErrorCode;
use shared::names::DocumentId;

use crate::auth::folders::FolderError;
use crate::runtime::outbox::cluster_error_code;

/// Reasons why an operation on a document failed.
#[derive(Debug, thiserror::Error)]
pub enum CatalogError {
    /// The object store is unavailable. The cause is only logged, as it may contain addresses.
    #[error("the object store for version history and trash is unreachable: try again later")]
    StoreUnavailable,
    /// The document does not exist.
    #[error("document {0} not found")]
    Unknown(DocumentId),
    /// A document with this id already exists.
    #[error("document {0} already exists")]
    Exists(DocumentId),
    /// The request is invalid. Contains the reason.
    #[error("{0}")]
    Invalid(String),
    /// The caller lacks a permission, or the request conflicts with other documents or folders. Contains the
    /// reason.
    #[error("{1}")]
    Rejected(ErrorCode, String),
    /// The folder or the permissions have changed since they were read.
    #[error("someone else has just moved this document or changed who has access: try again")]
    AccessChanged,
    /// The owner's budget for this resource, given in MiB, would be exceeded.
    #[error("this would exceed the owner's {0} budget of {1} MiB: ask an administrator to raise it")]
    OverBudget(&'static str, u32),
    /// The document's data in the cluster is unreadable.
    #[error("the document is corrupt: {0}")]
    Damaged(String),
    /// A queue is full, or a wait for memory, a lock or a save has timed out.
    #[error("the service is busy: try again in a moment")]
    Busy,
    /// The formulas were not calculated in time.
    #[error("formulas are still being calculated: try again in a moment")]
    Calculating,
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
    /// Returns a machine-readable code for the reason.
    pub fn code(&self) -> ErrorCode {
        match self {
            CatalogError::StoreUnavailable => ErrorCode::StoreUnavailable,
            CatalogError::Unknown(_) => ErrorCode::NoDocument,
            CatalogError::Exists(_) => ErrorCode::Exists,
            CatalogError::Invalid(_) => ErrorCode::Invalid,
            CatalogError::Rejected(code, _) => code.clone(),
            CatalogError::AccessChanged => ErrorCode::Conflict,
            CatalogError::OverBudget(..) => ErrorCode::OverBudget,
            CatalogError::Damaged(_) => ErrorCode::Corrupt,
            CatalogError::Busy => ErrorCode::Busy,
            CatalogError::Calculating => ErrorCode::Calculating,
            CatalogError::Search(_) => ErrorCode::SearchUnavailable,
            CatalogError::TooBig(_) => ErrorCode::InsufficientMemory,
            CatalogError::Cluster(error) => cluster_error_code(error),
        }
    }

    /// Creates a [`CatalogError::Invalid`] from a reason.
    pub fn rejected(why: impl ToString) -> CatalogError {
        CatalogError::Invalid(why.to_string())
    }

    /// Creates an error for corrupt data.
    pub fn corrupt(why: impl ToString) -> CatalogError {
        CatalogError::Damaged(why.to_string())
    }
}

impl From<FolderError> for CatalogError {
    fn from(error: FolderError) -> CatalogError {
        match error {
            FolderError::Rejected(code, message) => CatalogError::Rejected(code, message),
            FolderError::Cluster(error) => CatalogError::Cluster(error),
        }
    }
}
