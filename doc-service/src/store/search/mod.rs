//! The list of documents as one person sees it: by their permissions, folders, stars, and the words that they
//! search.
//!
//! What a service keeps in memory only chooses candidates. Each document in an answer is read from the
//! cluster, and the right to it is checked then.
//!
//! # Layout
//!
//! - `mirror`: the metadata of a workspace. `words`: the index of its words, and excerpts.
//! - [`marks`]: the stars of a person, and what they have opened.

pub mod marks;
mod mirror;
mod words;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use futures_util::future::try_join_all;
use marks::Mark;
use mirror::Mirror;
use rustidocs_catalog::Catalog;
use rustidocs_document::catalog::search::plain;
use rustidocs_document::catalog::{Listed, View};
use rustidocs_runtime::client::Client;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, timeout};
use shared::limits::{DOCUMENTS_LISTED_MAX, SEARCH_BYTES_MAX, SEARCH_EXCERPTS_MAX, WORKSPACES_KEPT_MAX};
use shared::names::DocumentId;
use tokio::sync::Mutex;
use words::Words;

use crate::auth::Claims;
use crate::auth::claims::Scope;
use crate::auth::gate::role_in;
use crate::store::catalog::{CatalogError, Meta, Search};
use crate::store::comments;

/// Longest wait of a search for the index.
const INDEX_DEADLINE: Duration = Duration::from_secs(25);

/// Finds documents.
#[derive(Debug)]
pub struct Finder {
    client: Client,
    workspaces: parking_lot::Mutex<HashMap<String, (Arc<Workspace>, Instant)>>,
}

/// What somebody looks for.
#[derive(Debug)]
pub struct Wanted {
    /// The workspace.
    pub workspace: String,
    /// Words of the title or the content.
    pub search: String,
    /// A folder. The folders in it count too.
    pub folder: Option<String>,
    /// The part of their documents.
    pub view: View,
    /// Number of documents to skip.
    pub offset: usize,
    /// Most documents in the answer.
    pub limit: usize,
}

#[derive(Debug, Default)]
struct Workspace {
    mirror: Mutex<Mirror>,
    words: Arc<Mutex<Words>>,
}

impl Finder {
    /// Starts without any workspace in memory.
    pub fn new(client: Client) -> Finder {
        Finder { client, workspaces: parking_lot::Mutex::default() }
    }

    /// Lists documents that somebody may read, the last changed first.
    ///
    /// # Errors
    ///
    /// The search is too long, the index is not ready in time, or the cluster fails.
    pub async fn list(&self, claims: &Claims, wanted: &Wanted) -> Result<Vec<Listed>, CatalogError> {
        let (catalog, query) = (Catalog::new(self.client.clone()), plain(wanted.search.trim()));
        if wanted.search.len() > SEARCH_BYTES_MAX {
            return Err(CatalogError::Refused(format!("a search has at most {SEARCH_BYTES_MAX} bytes")));
        }
        let stars = Mark::Star.list(&self.client, claims).await?;
        let is_plain = wanted.folder.is_none() && query.is_empty();
        let (ids, mut skipped) = match wanted.view {
            View::All if is_plain && claims.scope == Scope::Everything => {
                let last = wanted.offset.saturating_add(wanted.limit).saturating_sub(1);
                (catalog.ids(&wanted.workspace, wanted.offset, last).await?, wanted.offset)
            }
            View::All | View::Shared => (self.candidates(claims, wanted, &query).await?, 0),
            View::Starred | View::Recent | View::Comments => {
                let mut ids = match (wanted.view, claims.author().id) {
                    (View::Starred, _) => stars.clone(),
                    (View::Comments, Some(person)) => comments::waiting_for(&self.client, &person).await?,
                    (View::Comments, None) => Vec::new(),
                    _ => Mark::Opened.list(&self.client, claims).await?,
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
            for meta in catalog.existing(some).await? {
                match role_in(claims, &meta).filter(|_| wanted.takes(claims, &meta)) {
                    Some(_) if skipped < wanted.offset => skipped += 1,
                    Some(role) => {
                        listed.push(Listed { role, starred: stars.contains(&meta.id), excerpt: None, meta })
                    }
                    None => {}
                }
            }
        }
        let first =
            listed.iter_mut().filter(|it| !query.is_empty() && !it.meta.damaged).take(SEARCH_EXCERPTS_MAX);
        try_join_all(first.map(|it| words::add_excerpt(&self.client, it, &query))).await?;
        Ok(listed)
    }

    /// Returns the documents of a workspace that the cluster cannot read.
    ///
    /// # Errors
    ///
    /// The cluster fails, or the list itself is damaged.
    pub async fn damaged(&self, workspace: &str) -> Result<Vec<DocumentId>, CatalogError> {
        let known = self.workspace(workspace).mirror.lock().await.current(&self.client, workspace).await?;
        Ok(known.iter().filter(|it| it.meta.damaged).map(|it| it.meta.id.clone()).collect())
    }

    async fn candidates(
        &self,
        claims: &Claims,
        wanted: &Wanted,
        query: &str,
    ) -> Result<Vec<DocumentId>, CatalogError> {
        let workspace = self.workspace(&wanted.workspace);
        let known = workspace.mirror.lock().await.current(&self.client, &wanted.workspace).await?;
        let mut in_content = HashSet::new();
        if !query.is_empty() {
            let (client, known, query) = (self.client.clone(), known.clone(), query.to_owned());
            let found = async {
                let mut words = workspace.words.clone().lock_owned().await;
                // The index grows on when nobody waits for it any more.
                task::spawn(async move { words.find(&client, &known, query).await }).await
            };
            let late = |_| {
                CatalogError::Search("the service is still reading the documents: search again soon".into())
            };
            in_content = timeout(INDEX_DEADLINE, found).await.map_err(late)?.map_err(words::failed)??;
        }
        let search = Search::new(query);
        let found =
            known.iter().filter(|it| in_content.contains(&it.number) || search.finds_plain(&it.title));
        let found = found.filter(|it| role_in(claims, &it.meta).is_some() && wanted.takes(claims, &it.meta));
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

impl Wanted {
    fn takes(&self, claims: &Claims, meta: &Meta) -> bool {
        let is_in = |folder: &String| {
            meta.folder.strip_prefix(folder).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let names =
            |me: &str| meta.sharing.as_ref().is_some_and(|it| it.owner != me && it.people.contains_key(me));
        (meta.workspace == self.workspace || meta.damaged)
            && self.folder.as_ref().is_none_or(is_in)
            && (self.view != View::Shared || claims.member().is_some_and(names))
    }
}
