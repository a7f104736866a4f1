//! A user's view of the document list, filtered by permissions, folders, stars and search terms.
//!
//! The indexes are only used to select candidates. Each result is then read from the cluster and
//! checked against the user's permissions.
//!
//! # Layout
//!
//! - `listing`: builds a page of the list.
//! - `mirror`: keeps an index up to date. `tags`: what it filters by. `full_text`: text and excerpts.
//! - [`marks`]: a user's starred and recent documents. `links`: links between documents.

mod full_text;
pub(crate) mod links;
mod listing;
pub mod marks;
mod mirror;
mod tags;

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

use mirror::Mirror;
pub use mirror::parse_time;
use rustidocs_catalog::Catalog;
use rustidocs_document::catalog::DocumentListView;
use rustidocs_document::catalog::search::fold;
use rustidocs_document::catalog::sharing::APPLICATIONS;
use rustidocs_runtime::client::Client;
use rustidocs_runtime::fs;
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout};
use rustidocs_search::{Recency, SearchIndex};
use shared::limits::{DOCUMENTS_LISTED_MAX, WORKSPACES_KEPT_MAX};
use shared::names::{DEFAULT_WORKSPACE, DocumentId};
pub use tags::Tag;
use tokio::sync::Notify;

use crate::auth::authorizer::role_for_listed_document;
use crate::auth::claims::TokenScope;
use crate::auth::folders::{FolderTree, Place};
use crate::auth::scope::Pattern;
use crate::auth::{AccessRole, Action, Auth, Claims};
use crate::store::catalog::{CatalogError, Meta};
use crate::store::paging::PageQuery;

/// Maximum and minimum interval for writing the indexes to disk and erasing deleted documents from them.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(60);
const UPKEEP_PAUSE: Duration = Duration::from_secs(1);

/// The subdirectories of the two indexes.
const LIST_INDEX: &str = "list-index";
const TEXT_INDEX: &str = "text-index";

/// Handles document listing and search.
#[derive(Debug)]
pub struct DocumentFinder {
    client: Client,
    auth: Arc<Auth>,
    /// Where the indexes of the default workspace are stored. All others are in memory.
    directory: Option<PathBuf>,
    deleted: Notify,
    workspaces: parking_lot::Mutex<HashMap<String, (Arc<Workspace>, Instant)>>,
}

/// Search criteria.
#[derive(Debug, Default)]
pub struct SearchCriteria {
    /// The workspace.
    pub workspace: String,
    /// Search terms for the title or content.
    pub search: String,
    /// The ids of folders, one of which must contain a document, directly or in a subfolder.
    pub folders: Option<Vec<String>>,
    /// Tags of which a document must have at least one.
    pub tags: Option<Vec<String>>,
    /// Which subset of the user's documents to list.
    pub view: DocumentListView,
    /// The page to return.
    pub page: PageQuery,
}

/// Lists have their own small index, so that they do not wait for text to be indexed or verified.
#[derive(Debug)]
struct Workspace {
    list: Mirror,
    text: Mirror,
}

impl DocumentFinder {
    /// Creates a finder. Without a directory, it keeps its indexes in memory.
    pub fn new(client: Client, auth: Arc<Auth>, directory: Option<PathBuf>) -> DocumentFinder {
        DocumentFinder {
            client,
            auth,
            directory,
            deleted: Notify::new(),
            workspaces: parking_lot::Mutex::default(),
        }
    }

    /// Updates the indexes on disk, and erases deleted documents from them, until the future is dropped.
    pub async fn run(&self) -> ! {
        let Some(directory) = &self.directory else { std::future::pending().await };
        let workspace = self.workspace(DEFAULT_WORKSPACE);
        loop {
            sleep(UPKEEP_PAUSE).await;
            for (name, mirror) in [(LIST_INDEX, &workspace.list), (TEXT_INDEX, &workspace.text)] {
                let mut has_work = mirror.is_failing() || fs::metadata(directory.join(name)).is_ok();
                while has_work {
                    let erased = mirror.with_committed(SearchIndex::erase).await;
                    has_work = erased
                        .inspect_err(|error| tracing::warn!(%error, "postponed the upkeep of {name}"))
                        .unwrap_or(false);
                }
            }
            let _ = timeout(UPKEEP_INTERVAL, self.deleted.notified()).await;
        }
    }

    /// Returns true if an index cannot be written to its directory.
    pub fn is_failing(&self) -> bool {
        if self.directory.is_none() {
            return false;
        }
        let workspace = self.workspace(DEFAULT_WORKSPACE);
        workspace.list.is_failing() || workspace.text.is_failing()
    }

    /// Starts erasing deleted documents from the index files now, instead of within a minute.
    pub fn erase_deleted(&self) {
        self.deleted.notify_one();
    }

    /// Returns the documents in a workspace whose data cannot be read from the cluster.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails or the document list itself is corrupt.
    pub async fn unreadable_documents(&self, workspace: &str) -> Result<Vec<DocumentId>, CatalogError> {
        let catalog = Catalog::new(self.client.clone());
        let mut ids = catalog.ids(workspace, 0, usize::MAX).await?;
        // A damaged file affects whole slots, so one document of each slot is enough.
        let (mut slots, mut damaged) = (HashSet::new(), HashSet::new());
        let samples: Vec<_> = ids.iter().filter(|id| slots.insert(id.slot())).cloned().collect();
        for samples in samples.chunks(DOCUMENTS_LISTED_MAX) {
            let metas = catalog.find_existing(samples).await?;
            damaged.extend(metas.iter().filter(|meta| meta.damaged).map(|meta| meta.id.slot()));
        }
        ids.retain(|id| damaged.contains(&id.slot()));
        Ok(ids)
    }

    /// Returns the current metadata of the matching documents in the default workspace. If tags are given,
    /// only the documents that have one of them are read.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn documents(
        &self,
        tags: &[Tag<'_>],
        is_wanted: impl Fn(&Meta) -> bool,
    ) -> Result<Vec<Meta>, CatalogError> {
        let filter = Vec::from_iter((!tags.is_empty()).then(|| tags.iter().map(|tag| tag.name()).collect()));
        let find = move |index: &mut SearchIndex| index.find(&filter, "", usize::MAX);
        let ids = parse_ids(&self.workspace(DEFAULT_WORKSPACE).list.with_current(find).await?);
        let mut metas = Vec::new();
        for ids in ids.chunks(DOCUMENTS_LISTED_MAX) {
            let found = Catalog::new(self.client.clone()).find_existing(ids).await?;
            metas.extend(found.into_iter().filter(|meta| !meta.damaged && is_wanted(meta)));
        }
        Ok(metas.into_iter().map(|meta| self.auth.revocations.restrict(meta)).collect())
    }

    /// Returns true if a folder or one of its subfolders contains a document.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn has_documents(&self, tree: &FolderTree, id: &str) -> Result<bool, CatalogError> {
        let filter = [vec![Tag::Within(tree, id).name()]];
        let workspace = self.workspace(&tree.workspace(&Place::Folder(id.to_owned())));
        Ok(!workspace.list.with_current(move |index| index.find(&filter, "", 1)).await?.is_empty())
    }

    /// Returns the size of each member's documents and their histories, in bytes. The trash is not included.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn stored_bytes(&self, members: &[String]) -> Result<Vec<u64>, CatalogError> {
        let filters: Vec<_> = members.iter().map(|id| [vec![Tag::Payer(id).name()]]).collect();
        let sum = move |index: &mut SearchIndex| filters.iter().map(|it| index.total_bytes(it)).collect();
        self.workspace(DEFAULT_WORKSPACE).list.with_current(sum).await
    }

    async fn search_index(
        &self,
        claims: &Claims,
        wanted: &SearchCriteria,
        mut filter: Vec<Vec<String>>,
        start: Recency,
        limit: usize,
    ) -> Result<Vec<(Recency, String)>, CatalogError> {
        if wanted.folders.as_ref().is_some_and(Vec::is_empty) {
            return Ok(Vec::new());
        }
        let workspace = self.workspace(&wanted.workspace);
        let query = fold(wanted.search.trim());
        let needs_links = wanted.tags.iter().flatten().any(|it| it.starts_with(tags::LINKS_TO));
        let mut mirror = if query.is_empty() && !needs_links { &workspace.list } else { &workspace.text };
        let only_shared = wanted.view == DocumentListView::Shared;
        if let Some(ids) = &wanted.folders {
            let tree = self.auth.folders.tree().await?;
            filter.push(ids.iter().map(|id| Tag::Within(&tree, id).name()).collect());
        }
        filter.extend(wanted.tags.clone());
        if let TokenScope::Documents(patterns) = &claims.scope {
            let tags = patterns.iter().map(|pattern| match pattern {
                Pattern::Below(prefix) => Tag::Below(prefix.as_str()).name(),
                Pattern::Id(id) => {
                    mirror = &workspace.text;
                    Tag::Id(id.as_str()).name()
                }
            });
            filter.push(tags.collect());
        } else if only_shared || !claims.has_unconditional_access() {
            filter.push(access_tags(claims, &*self.auth.folders.tree().await?, only_shared));
        }
        let has_words = !query.is_empty();
        let find = move |index: &mut SearchIndex| index.find_from(&filter, &query, start, limit);
        if has_words { mirror.with_committed(find).await } else { mirror.with_current(find).await }
    }

    fn workspace(&self, name: &str) -> Arc<Workspace> {
        let mut workspaces = self.workspaces.lock();
        if !workspaces.contains_key(name) && workspaces.len() >= WORKSPACES_KEPT_MAX {
            // The default workspace holds the lock on its directory.
            let others = workspaces.iter().filter(|(name, _)| *name != DEFAULT_WORKSPACE);
            let oldest = others.map(|(name, (_, used_at))| (*used_at, name.clone())).min();
            oldest.and_then(|(_, name)| workspaces.remove(&name));
        }
        let (workspace, used_at) = workspaces.entry(name.to_owned()).or_insert_with(|| {
            let directory = self.directory.as_ref().filter(|_| name == DEFAULT_WORKSPACE);
            let mirror = |index: &str, has_text| {
                let directory = directory.map(|it| it.join(index));
                Mirror::new(self.client.clone(), self.auth.folders.clone(), name, directory, has_text)
            };
            let workspace = Workspace { list: mirror(LIST_INDEX, false), text: mirror(TEXT_INDEX, true) };
            (Arc::new(workspace), Instant::now())
        });
        *used_at = Instant::now();
        workspace.clone()
    }
}

/// Returns tags of which every document that the caller can read has at least one. With `only_shared`, they
/// only cover what was shared with the caller by name or through a group.
fn access_tags(claims: &Claims, tree: &FolderTree, only_shared: bool) -> Vec<String> {
    let mut tags = vec![Tag::SharedWith(claims.member().unwrap_or(APPLICATIONS))];
    tags.extend(claims.groups.iter().map(|id| Tag::SharedWith(id)));
    let folders = if only_shared { tree.shared_with(claims) } else { tree.granting_access(claims) };
    tags.extend(folders.into_iter().map(|id| Tag::Within(tree, id)));
    if !only_shared {
        tags.push(Tag::Everyone);
        tags.extend(claims.member().map(Tag::Owner));
        if claims.is_global_admin() {
            tags.extend([Tag::Owner(""), Tag::Quarantined]);
        }
    }
    tags.into_iter().map(Tag::name).collect()
}

fn parse_ids(ids: &[String]) -> Vec<DocumentId> {
    ids.iter().filter_map(|id| id.parse().ok()).collect()
}

impl SearchCriteria {
    /// Returns the caller's role for a document that belongs in the results.
    fn role_if_listed(&self, claims: &Claims, meta: &Meta, folders: &FolderTree) -> Option<AccessRole> {
        let is_shared_with = |me: &str| {
            let inherited = folders.inherited_by(meta);
            let grants = inherited.folders.iter().map(|(_, folder)| &folder.grants);
            inherited.root.member() != Some(me)
                && grants.chain([&meta.sharing]).any(|it| claims.named_role(it).is_some())
        };
        let is_within = |ids: &Vec<String>| {
            folders.lineage(&meta.folder_id).any(|(id, _)| ids.iter().any(|wanted| wanted == id))
        };
        let matches = (meta.workspace == self.workspace || meta.damaged)
            && self.folders.as_ref().is_none_or(is_within)
            && (self.view != DocumentListView::Shared || claims.member().is_some_and(is_shared_with));
        let action =
            if self.view == DocumentListView::Comments { Action::ReadComments } else { Action::Read };
        role_for_listed_document(claims, meta, folders).filter(|role| matches && action.is_allowed_for(*role))
    }
}
