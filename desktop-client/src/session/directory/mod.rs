//! The list of documents: read, create, rename, delete.
//!
//! # Layout
//!
//! - [`service`]: by HTTP from the document service.
//! - [`cluster`]: by RESP from the cluster's own keys.

use bytes::Bytes;
use hyper::Method;
use rustidocs_document::Kind;
use rustidocs_document::catalog::View;
use rustidocs_document::people::Role;
use serde::{Deserialize, Serialize};
use shared::names::DocumentId;

use super::Body;
use super::limits::{DIRECTORY_DEADLINE, SEARCH_DEADLINE};
use super::server::Server;
use crate::i18n::tr;

pub mod cluster;
pub mod service;

/// One document of the list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Its id.
    pub id: DocumentId,
    /// Text or sheet.
    pub kind: Kind,
    /// Its title. A document without a title has its id here.
    pub title: String,
    /// What else a service tells of it.
    pub facts: Facts,
}

/// The facts about a document for one person. A cluster without a service tells only the time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Facts {
    /// Time of its last change, Unix milliseconds.
    pub modified: u64,
    /// The person's role in it.
    pub role: Option<Role>,
    /// Its folder, or nothing.
    pub folder: String,
    /// The name of the person who changed it last, or nothing.
    pub changed_by: String,
    /// True if the person has given it a star.
    pub starred: bool,
    /// Some words of it around one that was searched.
    pub excerpt: Option<String>,
    /// True if the cluster cannot read it.
    pub damaged: bool,
}

/// A part of the list. The default is all of it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Wanted {
    /// Words that title or content have. A cluster without a service looks only at these, and only in titles.
    pub search: String,
    /// The view.
    pub view: View,
    /// The folder.
    pub folder: Option<String>,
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
    #[error("{}", tr("The server cannot be reached."))]
    Unreachable,
    /// The server refused the request, or is not trusted.
    #[error("{0}")]
    Refused(String),
    /// The server cannot do this now. The same request may succeed later.
    #[error("{0}")]
    Unavailable(String),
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

    /// The documents that are wanted.
    ///
    /// # Errors
    /// The server cannot be reached, or refuses.
    pub async fn list(&self, wanted: &Wanted) -> Result<Listing, DirectoryError> {
        let deadline = if *wanted == Wanted::default() { DIRECTORY_DEADLINE } else { SEARCH_DEADLINE };
        match self {
            Directory::Service(service) => service.list(wanted, deadline).await,
            Directory::Cluster(cluster) => cluster.list(&wanted.search, deadline).await,
        }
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

    /// Sends any request to the service. Returns the JSON of its answer.
    ///
    /// # Errors
    ///
    /// [`DirectoryError::Refused`] without a document service. [`DirectoryError::Unreachable`] if the server
    /// cannot be reached. Otherwise the reason why the request was refused, such as a missing right.
    pub async fn call(&self, method: Method, path: &str, body: Body) -> Result<Bytes, DirectoryError> {
        match self {
            Directory::Service(service) => service.call(method, path, body).await,
            Directory::Cluster(_) => {
                Err(DirectoryError::Refused(tr("This needs a document service.").to_owned()))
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
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Meta {
    id: String,
    kind: String,
    #[serde(default)]
    title: String,
    #[serde(flatten)]
    facts: Facts,
}

impl Meta {
    pub(super) fn of(Entry { id, kind, title, facts }: Entry) -> Meta {
        Meta { id: id.to_string(), kind: kind.as_str().to_owned(), title, facts }
    }

    /// Returns `None` if this version cannot open the document.
    pub(super) fn entry(self) -> Option<Entry> {
        let id: DocumentId = self.id.parse().ok()?;
        let kind = self.kind.parse().ok()?;
        let title = if self.title.trim().is_empty() { id.to_string() } else { self.title };
        Some(Entry { id, kind, title, facts: self.facts })
    }
}
