//! The document list, read over RESP from the same cluster keys that the document service uses.

use rustidocs_catalog::Catalog;
use rustidocs_document::DocumentKind;
use rustidocs_document::catalog::{Meta, MetaLookup, Search, Sharing};
use rustidocs_document::users::AccessRole;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::rng::random_id;
use rustidocs_runtime::time::{Duration, now_ms, timeout};
use shared::names::{CONTROL_CHANNEL, DEFAULT_WORKSPACE, DocumentId};
use tokio::sync::OnceCell;

use super::{DirectoryError, DocumentEntry, Listing};
use crate::i18n::tr;
use crate::session::connection::cluster::config;
use crate::session::connection::control::deletion_message;
use crate::session::limits::{DIRECTORY_DEADLINE, DIRECTORY_DOCUMENTS_MAX};

/// A client for the document list stored in the cluster at `url`.
#[derive(Debug)]
pub struct ClusterDirectory {
    url: String,
    client: OnceCell<Client>,
}

impl ClusterDirectory {
    /// Creates a document list client for the given cluster.
    pub fn new(url: String) -> ClusterDirectory {
        ClusterDirectory { url, client: OnceCell::new() }
    }

    pub(super) async fn list(&self, search: &str, deadline: Duration) -> Result<Listing, DirectoryError> {
        with_timeout(deadline, async {
            let (catalog, search) = (self.catalog().await?, Search::new(search));
            let documents = catalog.search(DEFAULT_WORKSPACE, &search, 0, DIRECTORY_DOCUMENTS_MAX).await?;
            let entries = documents.into_iter().map(entry).collect();
            Ok(Listing { entries, role: AccessRole::Admin, may_create: true })
        })
        .await
    }

    pub(super) async fn create(
        &self,
        id: Option<DocumentId>,
        kind: DocumentKind,
        title: &str,
    ) -> Result<(DocumentId, DocumentKind), DirectoryError> {
        let id = id.map_or_else(|| random_id().parse(), Ok);
        let id = id.map_err(|_| DirectoryError::Rejected(tr("Couldn’t create the document.").into()))?;
        with_timeout(DIRECTORY_DEADLINE, async {
            let catalog = self.catalog().await?;
            // Like anything that is created over Redis, it is not shared with members.
            let sharing = Sharing::for_applications();
            let meta = Meta { kind, title: title.to_owned(), sharing, ..Meta::default_for(&id, now_ms()) };
            if catalog.create(&meta, Vec::new()).await? {
                return Ok((id.clone(), kind));
            }
            let there = catalog.find(&id).await?;
            Ok((id.clone(), if let MetaLookup::Document(meta) = there { meta.kind } else { kind }))
        })
        .await
    }

    pub(super) async fn find(&self, id: &DocumentId) -> Result<Option<DocumentEntry>, DirectoryError> {
        with_timeout(DIRECTORY_DEADLINE, async {
            match self.catalog().await?.find(id).await? {
                MetaLookup::Document(meta) => Ok(Some(entry(meta))),
                MetaLookup::Nothing | MetaLookup::Deleted => Ok(None),
            }
        })
        .await
    }

    pub(super) async fn rename(&self, id: &DocumentId, title: &str) -> Result<(), DirectoryError> {
        with_timeout(DIRECTORY_DEADLINE, async { self.catalog().await?.rename(id, title).await }).await
    }

    pub(super) async fn delete(&self, id: &DocumentId) -> Result<(), DirectoryError> {
        with_timeout(DIRECTORY_DEADLINE, async {
            let catalog = self.catalog().await?;
            let workspace = match catalog.find(id).await? {
                MetaLookup::Document(meta) => meta.workspace,
                MetaLookup::Nothing | MetaLookup::Deleted => DEFAULT_WORKSPACE.to_owned(),
            };
            catalog.delete(id, &workspace).await?;
            // This message tells document services and other apps connected to the cluster to close the
            // document.
            let publish = Command::new("PUBLISH").arg(CONTROL_CHANNEL).arg(deletion_message(id));
            if let Err(error) = self.client().await?.call(publish).await {
                tracing::warn!(%error, "failed to broadcast the deletion");
            }
            Ok(())
        })
        .await
    }

    async fn catalog(&self) -> Result<Catalog, ClientError> {
        Ok(Catalog::new(self.client().await?.clone()))
    }

    async fn client(&self) -> Result<&Client, ClientError> {
        let connect = || async {
            let config = config(&self.url).map_err(|error| ClientError::Unreachable(error.to_string()))?;
            Client::connect(config).await
        };
        self.client.get_or_try_init(connect).await
    }
}

async fn with_timeout<T>(
    deadline: Duration,
    work: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, DirectoryError> {
    match timeout(deadline, work).await {
        Ok(Ok(done)) => Ok(done),
        Ok(Err(ClientError::Server(error))) => {
            tracing::info!(%error, "directory request rejected");
            Err(DirectoryError::Rejected(tr("The server rejected the request.").into()))
        }
        Ok(Err(error)) => {
            tracing::info!(%error, "directory is unreachable");
            Err(DirectoryError::Unreachable)
        }
        Err(_) => Err(DirectoryError::Unreachable),
    }
}

fn entry(Meta { id, kind, title, created, modified, line_endings, .. }: Meta) -> DocumentEntry {
    let facts =
        super::DocumentDetails { created, modified, line_endings, ..super::DocumentDetails::default() };
    DocumentEntry { id, kind, title, facts }
}
