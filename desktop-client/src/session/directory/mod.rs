//! Lists, creates, renames and deletes documents.
//!
//! # Layout
//!
//! - [`service`]: accesses the list through the document service over HTTP.
//! - [`cluster`]: accesses the cluster's keys directly over RESP.

use bytes::Bytes;
use hyper::Method;
use rustidocs_document::DocumentKind;
use rustidocs_document::catalog::DocumentListView;
use rustidocs_document::users::AccessRole;
use serde::{Deserialize, Serialize};
use shared::names::DocumentId;

use super::Body;
use super::limits::{DIRECTORY_DEADLINE, SEARCH_DEADLINE};
use super::server::ServerAddress;
use super::status::Outage;
use crate::i18n::tr;

pub mod cluster;
pub mod service;

/// An entry in the document list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DocumentEntry {
    /// The document id.
    pub id: DocumentId,
    /// Text document or spreadsheet.
    pub kind: DocumentKind,
    /// The document title, or the id if the document is untitled.
    pub title: String,
    /// Additional metadata from the service.
    pub facts: DocumentDetails,
}

/// Per-user document metadata. Without a document service, only the times are available.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DocumentDetails {
    /// Creation time, in Unix milliseconds.
    #[serde(deserialize_with = "rustidocs_document::api::millis::deserialize")]
    pub created: u64,
    /// Last modification time, in Unix milliseconds.
    #[serde(deserialize_with = "rustidocs_document::api::millis::deserialize")]
    pub modified: u64,
    /// The user's role for this document.
    pub role: Option<AccessRole>,
    /// The id of the folder that contains the document. Empty if there is none.
    pub folder_id: String,
    /// The path of that folder.
    pub folder: String,
    /// The name of the user who last edited the document. May be empty.
    pub changed_by: String,
    /// An opaque record of the imported file's line endings and byte order mark.
    pub line_endings: String,
    /// True if the user has starred the document.
    pub starred: bool,
    /// A snippet of the text around a search match.
    pub excerpt: Option<String>,
    /// True if the document cannot be read from the cluster.
    pub damaged: bool,
    /// True if an administrator must confirm who has access after a repair.
    pub quarantined: bool,
}

/// A filter on the list. The default matches everything.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ListFilter {
    /// Search terms to match against the title or content. Without a document service, this is the only
    /// supported filter, and it matches titles only.
    pub search: String,
    /// The list view to show.
    pub view: DocumentListView,
    /// The id of the folder to list.
    pub folder: Option<String>,
}

/// The listed documents and the user's permissions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing {
    /// The documents, most recently modified first. Older documents may only appear in search results.
    pub entries: Vec<DocumentEntry>,
    /// The user's role for the listed documents.
    pub role: AccessRole,
    /// True if the user can create documents.
    pub may_create: bool,
}

/// Document list requests from the UI.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DirectoryRequest {
    /// Creates a document. An existing document with this id is left unchanged.
    Create {
        /// The document id. A random id is generated if omitted.
        id: Option<DocumentId>,
        /// Text document or spreadsheet.
        kind: DocumentKind,
        /// The document title.
        title: String,
        /// The id of the folder. Ignored without a document service.
        folder: Option<String>,
    },
    /// Renames a document.
    Rename(DocumentId, String),
    /// Deletes a document for everyone.
    Delete(DocumentId),
}

/// Request errors, with user-facing messages.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DirectoryError {
    /// The server is unreachable or not responding.
    #[error("{}", tr("Can’t connect to the server."))]
    Unreachable,
    /// The server rejected the request or is not trusted.
    #[error("{0}")]
    Rejected(String),
    /// The server cannot handle the request right now. A retry may succeed.
    #[error("{0}")]
    Unavailable(String),
    /// The user does not have the required permission.
    #[error("{0}")]
    AccessDenied(String),
}

/// A client for the document list.
#[derive(Debug)]
pub enum Directory {
    /// Accesses the list through a document service.
    Service(service::ServiceDirectory),
    /// Accesses the keys in the cluster directly.
    Cluster(cluster::ClusterDirectory),
}

impl Directory {
    /// Creates a document list client for the given server.
    pub fn new(server: &ServerAddress) -> Directory {
        match server {
            ServerAddress::Service(address) => Directory::Service(service::ServiceDirectory(address.clone())),
            ServerAddress::Cluster { url, .. } => {
                Directory::Cluster(cluster::ClusterDirectory::new(url.clone()))
            }
        }
    }

    /// Lists the documents that match the filter.
    ///
    /// # Errors
    /// Fails if the server is unreachable or rejects the request.
    pub async fn list(&self, wanted: &ListFilter) -> Result<Listing, DirectoryError> {
        let deadline = if *wanted == ListFilter::default() { DIRECTORY_DEADLINE } else { SEARCH_DEADLINE };
        match self {
            Directory::Service(service) => service.list(wanted, deadline).await,
            Directory::Cluster(cluster) => cluster.list(&wanted.search, deadline).await,
        }
    }

    /// Creates a document and returns its id and kind. If it already exists, it is left unchanged and its
    /// actual kind is returned.
    ///
    /// # Errors
    ///
    /// Returns [`DirectoryError::Unreachable`] if the server cannot be reached. Also fails if the server
    /// rejects the request, for example because of a missing permission.
    pub async fn create(
        &self,
        id: Option<DocumentId>,
        kind: DocumentKind,
        title: &str,
        folder: Option<&str>,
    ) -> Result<(DocumentId, DocumentKind), DirectoryError> {
        match self {
            Directory::Service(service) => service.create(id, kind, title, folder).await,
            Directory::Cluster(cluster) => cluster.create(id, kind, title).await,
        }
    }

    /// Returns a document's kind, creating the document if it is missing.
    ///
    /// # Errors
    ///
    /// Fails if the document is in the trash, because reusing its id would make it impossible to restore. See
    /// also [`Directory::create`].
    pub async fn find_or_create(
        &self,
        id: &DocumentId,
        kind: DocumentKind,
    ) -> Result<DocumentKind, DirectoryError> {
        if let Directory::Service(service) = self {
            let trash = format!("/trash/{}", super::url::path_segment(id.as_str()));
            match service.find(id).await {
                Ok(None) if service.call(Method::GET, &trash, Body::Empty).await.is_ok() => {
                    return Err(DirectoryError::AccessDenied(tr("This document was deleted.").to_owned()));
                }
                Err(DirectoryError::Unreachable) => return Err(DirectoryError::Unreachable),
                _ => {}
            }
        }
        Ok(self.create(Some(id.clone()), kind, id.as_str(), None).await?.1)
    }

    /// Looks up a document. Returns `None` if it does not exist.
    ///
    /// # Errors
    ///
    /// Returns [`DirectoryError::Unreachable`] if the server cannot be reached. Also fails if the server
    /// rejects the request, for example because of a missing permission.
    pub async fn find(&self, id: &DocumentId) -> Result<Option<DocumentEntry>, DirectoryError> {
        match self {
            Directory::Service(service) => service.find(id).await,
            Directory::Cluster(cluster) => cluster.find(id).await,
        }
    }

    /// Renames a document.
    ///
    /// # Errors
    ///
    /// Returns [`DirectoryError::Unreachable`] if the server cannot be reached. Also fails if the server
    /// rejects the request, for example because of a missing permission.
    pub async fn rename(&self, id: &DocumentId, title: &str) -> Result<(), DirectoryError> {
        match self {
            Directory::Service(service) => service.rename(id, title).await,
            Directory::Cluster(cluster) => cluster.rename(id, title).await,
        }
    }

    /// Sends an arbitrary request to the service and returns the JSON response.
    ///
    /// # Errors
    ///
    /// Returns [`DirectoryError::Rejected`] if there is no document service, or
    /// [`DirectoryError::Unreachable`] if the server cannot be reached. Also fails if the server rejects the
    /// request, for example because of a missing permission.
    pub async fn call(&self, method: Method, path: &str, body: Body) -> Result<Bytes, DirectoryError> {
        match self {
            Directory::Service(service) => service.call(method, path, body).await,
            Directory::Cluster(_) => {
                Err(DirectoryError::Rejected(tr("This feature requires a RustiDocs server.").to_owned()))
            }
        }
    }

    /// Returns the reason why the service cannot save edits. Returns `None` if it can, or does not respond.
    pub async fn outage(&self) -> Option<Outage> {
        match self {
            Directory::Service(service) => service.outage().await,
            Directory::Cluster(_) => None,
        }
    }

    /// Deletes a document for everyone.
    ///
    /// # Errors
    ///
    /// Returns [`DirectoryError::Unreachable`] if the server cannot be reached. Also fails if the server
    /// rejects the request, for example because of a missing permission.
    pub async fn delete(&self, id: &DocumentId) -> Result<(), DirectoryError> {
        match self {
            Directory::Service(service) => service.delete(id).await,
            Directory::Cluster(cluster) => cluster.delete(id).await,
        }
    }
}

/// A document's metadata as JSON. Fields added by other versions are ignored.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Meta {
    id: String,
    kind: String,
    #[serde(default)]
    title: String,
    #[serde(flatten)]
    facts: DocumentDetails,
}

impl Meta {
    pub(super) fn from_entry(DocumentEntry { id, kind, title, facts }: DocumentEntry) -> Meta {
        Meta { id: id.to_string(), kind: kind.as_str().to_owned(), title, facts }
    }

    /// Returns `None` if this version of the app cannot open the document.
    pub(super) fn into_entry(self) -> Option<DocumentEntry> {
        let id: DocumentId = self.id.parse().ok()?;
        let kind = self.kind.parse().ok()?;
        let title = if self.title.trim().is_empty() { id.to_string() } else { self.title };
        Some(DocumentEntry { id, kind, title, facts: self.facts })
    }
}
