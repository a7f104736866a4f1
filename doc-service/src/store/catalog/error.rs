//! Errors of operations on documents.

use rustidocs_runtime::client::ClientError;
use shared::names::DocumentId;

/// Reasons why an operation on a document failed.
#[derive(Debug, thiserror::Error)]
pub enum CatalogError {
    /// The object store does not answer. The log has the reason, which may name addresses.
    #[error("the object store with the versions and the trash cannot be reached: try again later")]
    StoreAway,
    /// The document does not exist.
    #[error("there is no document {0}")]
    Unknown(DocumentId),
    /// A document with this id exists already.
    #[error("there is a document {0} already")]
    Exists(DocumentId),
    /// The request is not valid. The text gives the reason.
    #[error("{0}")]
    Refused(String),
    /// The data of the document in the cluster cannot be read.
    #[error("the document is damaged: {0}")]
    Damaged(String),
    /// Too many documents are read at the same time.
    #[error("the service reads many documents now: try again in a moment")]
    Busy,
    /// The index of words is not ready, or has failed. The text says which.
    #[error("{0}")]
    Search(String),
    /// The document needs more memory than the service has for one, namely this many bytes.
    #[error("the document needs about {} MiB of memory: start the service with a larger --memory", .0 >> 20)]
    TooBig(usize),
    /// The request to the cluster failed.
    #[error("the cluster: {0}")]
    Cluster(#[from] ClientError),
}

impl CatalogError {
    /// Makes a [`CatalogError::Refused`] from a reason.
    pub fn refused(why: impl ToString) -> CatalogError {
        CatalogError::Refused(why.to_string())
    }
}
