//! The list of documents: read, create, rename, delete.
//!
//! # Layout
//!
//! - [`service`]: by HTTP from the document service. [`links`]: links to a document.
//! - [`cluster`]: by RESP from the cluster's own keys.

use rustidocs_document::Kind;
use rustidocs_document::people::Role;
use serde::Deserialize;
use shared::names::DocumentId;

use super::limits::{DIRECTORY_DEADLINE, SEARCH_DEADLINE};
use super::server::Server;

pub mod cluster;
pub mod links;
pub mod service;

pub use links::{Link, LinkRequest, Links};

/// One document of the list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Its id.
    pub id: DocumentId,
    /// Text or sheet.
    pub kind: Kind,
    /// Its title. A document without a title has its id here.
    pub title: String,
    /// Time of the last change, Unix milliseconds; 0 if it is not known.
    pub modified_ms: u64,
}

/// Documents of the list, and what the person may do there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing {
    /// The documents, the last changed first. There may be older ones, which only a search finds.
    pub entries: Vec<Entry>,
    /// The person's role in them.
    pub role: Role,
    /// True if the person may create documents.
    pub may_create: bool,
}

/// Requests of the window about the list of documents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DirectoryRequest {
    /// Creates a document. A document that already has this id stays as it is.
    Create {
        /// Its id. Without one the document gets a random id.
        id: Option<DocumentId>,
        /// Text or sheet.
        kind: Kind,
        /// Its title.
        title: String,
    },
    /// Gives a document another title.
    Rename(DocumentId, String),
    /// Deletes a document for everybody.
    Delete(DocumentId),
}

/// Reasons why a request failed, as sentences for the person.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DirectoryError {
    /// The server cannot be reached, or does not answer.
    #[error("The server cannot be reached.")]
    Unreachable,
    /// The server refused the request, or is not trusted.
    #[error("{0}")]
    Refused(String),
    /// The person has no right to this.
    #[error("{0}")]
    Barred(String),
}

/// Access to the list of documents.
#[derive(Debug)]
pub enum Directory {
    /// Through a document service.
    Service(service::ServiceDirectory),
    /// Through the cluster's own keys.
    Cluster(cluster::ClusterDirectory),
}

impl Directory {
    /// The list of this server.
    pub fn new(server: &Server) -> Directory {
        match server {
            Server::Service { authority, prefix, encryption, token } => {
                let (authority, prefix) = (authority.clone(), prefix.clone());
                let (encryption, token) = (encryption.clone(), token.clone());
                Directory::Service(service::ServiceDirectory::new(authority, prefix, encryption, token))
            }
            Server::Cluster { url, .. } => Directory::Cluster(cluster::ClusterDirectory::new(url.clone())),
        }
    }

    /// The documents whose titles have the letters of `search`. An empty search finds all.
    ///
    /// # Errors
    /// The server cannot be reached, or refuses.
    pub async fn list(&self, search: &str) -> Result<Listing, DirectoryError> {
        let deadline = if search.is_empty() { DIRECTORY_DEADLINE } else { SEARCH_DEADLINE };
        let mut listing = match self {
            Directory::Service(service) => service.list(search, deadline).await?,
            Directory::Cluster(cluster) => cluster.list(search, deadline).await?,
        };
        listing.entries.sort_by(|a, b| b.modified_ms.cmp(&a.modified_ms).then_with(|| a.id.cmp(&b.id)));
        Ok(listing)
    }

    /// Creates a document, and returns its id and kind. A document that exists already stays as it is. Then
    /// the result has the kind of that document.
    ///
    /// # Errors
    ///
    /// [`DirectoryError::Unreachable`] if the server cannot be reached. Otherwise the reason why the request
    /// was refused, such as a missing right.
    pub async fn create(
        &self,
        id: Option<DocumentId>,
        kind: Kind,
        title: &str,
    ) -> Result<(DocumentId, Kind), DirectoryError> {
        match self {
            Directory::Service(service) => service.create(id, kind, title).await,
            Directory::Cluster(cluster) => cluster.create(id, kind, title).await,
        }
    }

    /// The kind of a document. `None` if the document does not exist.
    ///
    /// # Errors
    ///
    /// [`DirectoryError::Unreachable`] if the server cannot be reached. Otherwise the reason why the request
    /// was refused, such as a missing right.
    pub async fn kind(&self, id: &DocumentId) -> Result<Option<Kind>, DirectoryError> {
        match self {
            Directory::Service(service) => service.kind(id).await,
            Directory::Cluster(cluster) => cluster.kind(id).await,
        }
    }

    /// Gives a document another title.
    ///
    /// # Errors
    ///
    /// [`DirectoryError::Unreachable`] if the server cannot be reached. Otherwise the reason why the request
    /// was refused, such as a missing right.
    pub async fn rename(&self, id: &DocumentId, title: &str) -> Result<(), DirectoryError> {
        match self {
            Directory::Service(service) => service.rename(id, title).await,
            Directory::Cluster(cluster) => cluster.rename(id, title).await,
        }
    }

    /// Carries out a request about the links to a document. Returns all links after it.
    ///
    /// # Errors
    ///
    /// [`DirectoryError::Refused`] without a document service. [`DirectoryError::Unreachable`] if the server
    /// cannot be reached. Otherwise the reason why the request was refused, such as a missing right.
    pub async fn links(&self, id: &DocumentId, request: LinkRequest) -> Result<Links, DirectoryError> {
        match self {
            Directory::Service(service) => service.links(id, request).await,
            Directory::Cluster(_) => {
                Err(DirectoryError::Refused("Links need a document service.".to_owned()))
            }
        }
    }

    /// Deletes a document for everybody.
    ///
    /// # Errors
    ///
    /// [`DirectoryError::Unreachable`] if the server cannot be reached. Otherwise the reason why the request
    /// was refused, such as a missing right.
    pub async fn delete(&self, id: &DocumentId) -> Result<(), DirectoryError> {
        match self {
            Directory::Service(service) => service.delete(id).await,
            Directory::Cluster(cluster) => cluster.delete(id).await,
        }
    }
}

/// A document as JSON. Fields of other versions are ignored.
#[derive(Debug, Deserialize)]
struct Meta {
    id: String,
    kind: String,
    #[serde(default)]
    title: String,
    #[serde(default)]
    modified: u64,
}

impl Meta {
    /// Returns `None` if this version cannot open the document.
    fn entry(self) -> Option<Entry> {
        let id: DocumentId = self.id.parse().ok()?;
        let kind = self.kind.parse().ok()?;
        let title = if self.title.trim().is_empty() { id.to_string() } else { self.title };
        Some(Entry { id, kind, title, modified_ms: self.modified })
    }
}
