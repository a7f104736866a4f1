//! A user's view of the document list, filtered by permissions, folders, stars and search terms.
//!
//! The in-memory data is only used to select candidates. Each result is then read from the cluster and
//! checked against the user's permissions.
//!
//! # Layout
//!
//! - `metadata_cache`: workspace metadata. `full_text`: the search index and excerpts.
//! - [`marks`]: a user's starred and recent documents.

mod full_text;
pub mod marks;
mod metadata_cache;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use full_text::WorkspaceIndex;
use futures_util::future::try_join_all;
use marks::DocumentMark;
use metadata_cache::MetadataCache;
use rustidocs_catalog::Catalog;
use rustidocs_document::catalog::search::normalize;
use rustidocs_document::catalog::{DocumentListView, DocumentSummary, is_in_folder};
use rustidocs_runtime::client::Client;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, timeout};
use shared::limits::{DOCUMENTS_LISTED_MAX, SEARCH_BYTES_MAX, SEARCH_EXCERPTS_MAX, WORKSPACES_KEPT_MAX};
use shared::names::{DEFAULT_WORKSPACE, DocumentId};
use tokio::sync::Mutex;

use crate::auth::authorizer::role_for_listed_document;
use crate::auth::claims::TokenScope;
use crate::auth::folders::Folders;
use crate::auth::scope::root_document;
use crate::auth::{AccessRole, Auth, Claims};
use crate::store::catalog::{CatalogError, Meta, Search};
use crate::store::comments;

/// How long a search waits for the index.
const INDEX_DEADLINE: Duration = Duration::from_secs(25);

/// Stored bytes that every document counts as in addition to its content.
const DOCUMENT_OVERHEAD_BYTES: u64 = 2_048;

/// Handles document listing and search.
#[derive(Debug)]
pub struct DocumentFinder {
    client: Client,
    auth: Arc<Auth>,
    workspaces: parking_lot::Mutex<HashMap<String, (Arc<Workspace>, Instant)>>,
}

/// Search criteria.
#[derive(Debug)]
pub struct SearchCriteria {
    /// The workspace.
    pub workspace: String,
    /// Search terms for the title or content.
    pub search: String,
    /// A folder, including its subfolders.
    pub folder: Option<String>,
    /// Which subset of the user's documents to list.
    pub view: DocumentListView,
    /// Number of documents to skip.
    pub offset: usize,
    /// Maximum number of results.
    pub limit: usize,
}

#[derive(Debug, Default)]
struct Workspace {
    mirror: Mutex<MetadataCache>,
    words: Arc<Mutex<WorkspaceIndex>>,
}

impl DocumentFinder {
    /// Creates a finder with an empty cache.
    pub fn new(client: Client, auth: Arc<Auth>) -> DocumentFinder {
        DocumentFinder { client, auth, workspaces: parking_lot::Mutex::default() }
    }

    /// Lists the documents that a user can read, most recently modified first.
    ///
    /// # Errors
    ///
    /// Fails if the query is too long, the index is not ready in time, or a cluster request fails.
    pub async fn list(
        &self,
        claims: &Claims,
        wanted: &SearchCriteria,
    ) -> Result<Vec<DocumentSummary>, CatalogError> {
        let (catalog, query) = (Catalog::new(self.client.clone()), normalize(wanted.search.trim()));
        if wanted.search.len() > SEARCH_BYTES_MAX {
            return Err(CatalogError::Refused(format!(
                "the search query must be at most {SEARCH_BYTES_MAX} bytes"
            )));
        }
        let stars = DocumentMark::Star.list(&self.client, claims).await?;
        let is_plain = wanted.folder.is_none() && query.is_empty();
        let (ids, mut skipped) = match wanted.view {
            DocumentListView::All if is_plain && claims.scope == TokenScope::Everything => {
                let last = wanted.offset.saturating_add(wanted.limit).saturating_sub(1);
                (catalog.ids(&wanted.workspace, wanted.offset, last).await?, wanted.offset)
            }
            DocumentListView::All | DocumentListView::Shared => {
                (self.candidates(claims, wanted, &query).await?, 0)
            }
            DocumentListView::Starred | DocumentListView::Recent | DocumentListView::Comments => {
                let mut ids = match (wanted.view, claims.author().id) {
                    (DocumentListView::Starred, _) => stars.clone(),
                    (DocumentListView::Comments, Some(person)) => {
                        comments::documents_needing_attention(&self.client, &person).await?
                    }
                    (DocumentListView::Comments, None) => Vec::new(),
                    _ => DocumentMark::Opened.list(&self.client, claims).await?,
                };
                if !query.is_empty() {
                    let found: HashSet<_> =
                        self.candidates(claims, wanted, &query).await?.into_iter().collect();
                    ids.retain(|id| found.contains(id));
                }
                (ids, 0)
            }
        };
        let (stars, mut listed): (HashSet<_>, _) = (stars.into_iter().collect(), Vec::new());
        let mut rest = &ids[..];
        while !rest.is_empty() && listed.len() < wanted.limit {
            let missing = (wanted.offset - skipped).saturating_add(wanted.limit - listed.len());
            let some;
            (some, rest) = rest.split_at(missing.min(DOCUMENTS_LISTED_MAX).min(rest.len()));
            let metas = catalog.find_existing(some).await?;
            let folders = self.folders(claims, folder_ids(metas.iter())).await?;
            for meta in metas {
                let meta = self.auth.revocations.restrict(meta);
                match wanted.role_if_listed(claims, &meta, &folders) {
                    Some(_) if skipped < wanted.offset => skipped += 1,
                    Some(role) => listed.push(DocumentSummary {
                        role,
                        starred: stars.contains(&meta.id),
                        excerpt: None,
                        meta,
                    }),
                    None => {}
                }
            }
        }
        let first =
            listed.iter_mut().filter(|it| !query.is_empty() && !it.meta.damaged).take(SEARCH_EXCERPTS_MAX);
        try_join_all(first.map(|it| full_text::add_excerpt(&self.client, it, &query))).await?;
        Ok(listed)
    }

    /// Returns the documents in a workspace whose data cannot be read from the cluster.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails or the document list itself is corrupt.
    pub async fn unreadable_documents(&self, workspace: &str) -> Result<Vec<DocumentId>, CatalogError> {
        let known = self.workspace(workspace).mirror.lock().await.refresh(&self.client, workspace).await?;
        Ok(known.iter().filter(|it| it.meta.damaged).map(|it| it.meta.id.clone()).collect())
    }

    /// Returns the current metadata of the documents in a workspace that match a filter. The filter must only
    /// depend on fields whose changes update the document list.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn documents(
        &self,
        workspace: &str,
        is_wanted: impl Fn(&Meta) -> bool,
    ) -> Result<Vec<Meta>, CatalogError> {
        let known = self.workspace(workspace).mirror.lock().await.refresh(&self.client, workspace).await?;
        let ids: Vec<_> =
            known.iter().filter(|it| is_wanted(&it.meta)).map(|it| it.meta.id.clone()).collect();
        let mut metas = Vec::new();
        for ids in ids.chunks(DOCUMENTS_LISTED_MAX) {
            metas.extend(Catalog::new(self.client.clone()).find_existing(ids).await?);
        }
        metas.retain(|meta| !meta.damaged && is_wanted(meta));
        Ok(metas.into_iter().map(|meta| self.auth.revocations.restrict(meta)).collect())
    }

    /// Returns the stored bytes by owner. Unless the count `is_exact`, it includes recently deleted
    /// documents.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn storage_by_owner(&self, is_exact: bool) -> Result<HashMap<String, u64>, CatalogError> {
        let workspace = self.workspace(DEFAULT_WORKSPACE);
        let mut mirror = workspace.mirror.lock().await;
        if is_exact {
            mirror.expire();
        }
        let known = mirror.refresh(&self.client, DEFAULT_WORKSPACE).await?;
        let mut sizes = HashMap::<&str, u64>::new();
        for meta in known.iter().map(|it| &it.meta) {
            let root = mirror.find(&root_document(&meta.id)).unwrap_or(meta);
            let size = sizes.entry(root.budget_holder().unwrap_or_default()).or_default();
            *size = size.saturating_add(meta.stored_bytes).saturating_add(DOCUMENT_OVERHEAD_BYTES);
        }
        Ok(sizes.into_iter().map(|(owner, size)| (owner.to_owned(), size)).collect())
    }

    /// Reads the shared folders that can give the caller access to these documents.
    async fn folders(&self, claims: &Claims, mut ids: BTreeSet<&String>) -> Result<Folders, CatalogError> {
        ids.retain(|_| claims.scope != TokenScope::Everything || claims.member().is_some());
        Ok(self.auth.members.folders(ids).await?)
    }

    async fn candidates(
        &self,
        claims: &Claims,
        wanted: &SearchCriteria,
        query: &str,
    ) -> Result<Vec<DocumentId>, CatalogError> {
        let workspace = self.workspace(&wanted.workspace);
        let known = workspace.mirror.lock().await.refresh(&self.client, &wanted.workspace).await?;
        let mut in_content = HashSet::new();
        if !query.is_empty() {
            let (client, known, query) = (self.client.clone(), known.clone(), query.to_owned());
            let found = async {
                let mut words = workspace.words.clone().lock_owned().await;
                // Indexing continues even if the caller stops waiting.
                task::spawn(async move { words.find(&client, &known, query).await }).await
            };
            let late =
                |_| CatalogError::Search("documents are still being indexed: try again shortly".into());
            in_content =
                timeout(INDEX_DEADLINE, found).await.map_err(late)?.map_err(full_text::search_error)??;
        }
        let ids = folder_ids(known.iter().map(|it| &it.meta));
        let folders = self.folders(claims, ids).await?;
        let search = Search::new(query);
        let found =
            known.iter().filter(|it| in_content.contains(&it.number) || search.matches_normalized(&it.title));
        let found = found.filter(|it| wanted.role_if_listed(claims, &it.meta, &folders).is_some());
        Ok(found.map(|it| it.meta.id.clone()).collect())
    }

    fn workspace(&self, name: &str) -> Arc<Workspace> {
        let mut workspaces = self.workspaces.lock();
        if !workspaces.contains_key(name) && workspaces.len() >= WORKSPACES_KEPT_MAX {
            let oldest = workspaces.values().map(|(_, used_at)| *used_at).min();
            workspaces.retain(|_, (_, used_at)| Some(*used_at) != oldest);
        }
        let (workspace, used_at) =
            workspaces.entry(name.to_owned()).or_insert((Arc::default(), Instant::now()));
        *used_at = Instant::now();
        workspace.clone()
    }
}

fn folder_ids<'m>(metas: impl Iterator<Item = &'m Meta>) -> BTreeSet<&'m String> {
    metas.flat_map(|meta| &meta.shared_folders).collect()
}

impl SearchCriteria {
    /// Returns the caller's role for a document that belongs in the results.
    fn role_if_listed(&self, claims: &Claims, meta: &Meta, folders: &Folders) -> Option<AccessRole> {
        let is_shared_with = |me: &str| {
            let inherited = meta.shared_folders.iter().filter_map(|id| Some(&folders.0.get(id)?.sharing));
            meta.sharing.owner != me && inherited.chain([&meta.sharing]).any(|it| it.people.contains_key(me))
        };
        let matches = (meta.workspace == self.workspace || meta.damaged)
            && self.folder.as_ref().is_none_or(|folder| is_in_folder(&meta.folder, folder))
            && (self.view != DocumentListView::Shared || claims.member().is_some_and(is_shared_with));
        role_for_listed_document(claims, meta, folders).filter(|_| matches)
    }
}
