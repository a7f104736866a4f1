//! Builds one page of a user's document list: finds the candidates, and keeps those that the user can read.

use std::collections::HashSet;

use futures_util::future::try_join_all;
use rustidocs_catalog::Catalog;
use rustidocs_document::api::Page;
use rustidocs_document::catalog::search::fold;
use rustidocs_document::catalog::{DocumentListView, DocumentSummary};
use rustidocs_search::Recency;
use serde::{Deserialize, Serialize};
use shared::limits::{SEARCH_BYTES_MAX, SEARCH_EXCERPTS_MAX};
use shared::names::DocumentId;

use super::marks::DocumentMark;
use super::{DocumentFinder, SearchCriteria, Tag, full_text, mirror};
use crate::auth::Claims;
use crate::auth::claims::TokenScope;
use crate::store::catalog::CatalogError;
use crate::store::comments;
use crate::store::paging::{PageBreak, outdated_cursor};

/// The name of the list in cursors.
const LIST: &str = "documents";

/// A document that may belong in the list. In a list by time, the greatest comes first.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Candidate {
    time: u64,
    tie_breaker: u64,
    id: String,
}

/// Where a page starts.
enum PageStart {
    /// At the top of the list.
    Top,
    /// After this document, in a list by time.
    After(Candidate),
    /// Between two documents, in any other list.
    Between(PageBreak),
}

impl DocumentFinder {
    /// Lists the documents that a user can read: the most relevant first if there are search terms, and
    /// otherwise the most recently modified.
    ///
    /// # Errors
    ///
    /// Fails if the query is too long, the limit or the cursor is invalid, the index is not ready in time, or
    /// a cluster request fails.
    pub async fn list(
        &self,
        claims: &Claims,
        wanted: &SearchCriteria,
    ) -> Result<Page<DocumentSummary>, CatalogError> {
        if wanted.search.len() > SEARCH_BYTES_MAX {
            let message = format!("the search query must be at most {SEARCH_BYTES_MAX} bytes");
            return Err(CatalogError::rejected(message));
        }
        let query = fold(wanted.search.trim());
        let limit = wanted.page.limit()?;
        let stars = DocumentMark::Star.list(&self.client, claims).await?;
        let marked = self.marked_documents(claims, wanted.view, &stars).await?;
        let stars: HashSet<DocumentId> = stars.into_iter().collect();
        let is_by_time = query.is_empty() && marked.is_none();
        let start = match is_by_time {
            true => wanted.page.position(LIST)?.map_or(PageStart::Top, PageStart::After),
            false => wanted.page.position(LIST)?.map_or(PageStart::Top, PageStart::Between),
        };

        // One extra document shows whether there is another page.
        let mut listed = Vec::new();
        let mut seen = HashSet::new();
        let mut count = limit + 2;
        loop {
            let mut candidates = self.candidates(claims, wanted, marked.as_deref(), &start, count).await?;
            let is_complete = marked.is_some() || candidates.len() < count;
            let skipped = match start.index_in(&candidates) {
                Some(index) => index,
                None if is_complete => return Err(outdated_cursor()),
                None => candidates.len(),
            };
            candidates.drain(..skipped);
            candidates.retain(|candidate| seen.insert(candidate.id.clone()));
            for some in candidates.chunks(limit + 1) {
                listed.extend(self.readable(claims, wanted, some, &stars).await?);
                if listed.len() > limit {
                    break;
                }
            }
            if is_complete || listed.len() > limit {
                break;
            }
            count = count.saturating_mul(4);
        }

        let page = match is_by_time {
            true => wanted.page.cut_page(LIST, listed, |(last, _), _| last.clone())?,
            false => wanted.page.cut_page(LIST, listed, |(last, _), (next, _)| PageBreak {
                last: last.id.clone(),
                next: next.id.clone(),
            })?,
        };
        let mut page = page.map(|(_, summary)| summary);
        let found = page.data.iter_mut().filter(|summary| !query.is_empty() && !summary.meta.damaged);
        let first = found.take(SEARCH_EXCERPTS_MAX);
        try_join_all(first.map(|summary| full_text::add_excerpt(&self.client, summary, &query))).await?;
        Ok(page)
    }

    /// Returns all documents of a view that has its own list, or `None` for any other view.
    async fn marked_documents(
        &self,
        claims: &Claims,
        view: DocumentListView,
        stars: &[DocumentId],
    ) -> Result<Option<Vec<DocumentId>>, CatalogError> {
        Ok(match view {
            DocumentListView::All | DocumentListView::Shared | DocumentListView::Templates => None,
            DocumentListView::Starred => Some(stars.to_vec()),
            DocumentListView::Recent => Some(DocumentMark::Opened.list(&self.client, claims).await?),
            DocumentListView::Comments => Some(match claims.author().id {
                Some(user) => comments::documents_needing_attention(&self.client, &user).await?,
                None => Vec::new(),
            }),
        })
    }

    /// Returns the first `count` candidates, or all `marked` documents that match. Some may precede `start`.
    async fn candidates(
        &self,
        claims: &Claims,
        wanted: &SearchCriteria,
        marked: Option<&[DocumentId]>,
        start: &PageStart,
        count: usize,
    ) -> Result<Vec<Candidate>, CatalogError> {
        let newest = match start {
            PageStart::After(last) => Recency { time: last.time, version: last.tie_breaker },
            PageStart::Top | PageStart::Between(_) => Recency::NEWEST,
        };
        let has_query = !fold(wanted.search.trim()).is_empty();
        let is_unfiltered = wanted.view == DocumentListView::All
            && wanted.folders.is_none()
            && wanted.tags.is_none()
            && !has_query
            && claims.scope == TokenScope::Everything
            && claims.has_unconditional_access();

        let found = match marked {
            None if is_unfiltered => {
                let listed = mirror::read_newest(&self.client, &wanted.workspace, newest.time, count).await?;
                return Ok(listed
                    .into_iter()
                    .map(|(id, time)| Candidate { time, tie_breaker: 0, id })
                    .collect());
            }
            None => self.search_index(claims, wanted, Vec::new(), newest, count).await?,
            Some(ids) if has_query => {
                let among = vec![ids.iter().map(|id| Tag::Id(id.as_str()).name()).collect()];
                self.search_index(claims, wanted, among, newest, usize::MAX).await?
            }
            Some(ids) => {
                return Ok(ids
                    .iter()
                    .map(|id| Candidate { id: id.to_string(), ..Candidate::default() })
                    .collect());
            }
        };
        let candidate = |(recency, id): (Recency, String)| Candidate {
            time: recency.time,
            tie_breaker: recency.version,
            id,
        };
        Ok(found.into_iter().map(candidate).collect())
    }

    /// Reads the candidates from the cluster, and returns those that belong in the list.
    async fn readable(
        &self,
        claims: &Claims,
        wanted: &SearchCriteria,
        candidates: &[Candidate],
        stars: &HashSet<DocumentId>,
    ) -> Result<Vec<(Candidate, DocumentSummary)>, CatalogError> {
        let ids: Vec<DocumentId> =
            candidates.iter().filter_map(|candidate| candidate.id.parse().ok()).collect();
        let metas = Catalog::new(self.client.clone()).find_existing(&ids).await?;
        let folders = self.auth.folders.tree_for(&metas).await?;

        let mut listed = Vec::new();
        let mut candidates = candidates.iter();
        for meta in metas {
            // The metadata is in the same order, without the documents that no longer exist.
            let candidate = candidates.find(|candidate| candidate.id == meta.id.as_str());
            let meta = self.auth.revocations.restrict(meta);
            if let Some((candidate, role)) = candidate.zip(wanted.role_if_listed(claims, &meta, &folders)) {
                let starred = stars.contains(&meta.id);
                listed.push((
                    candidate.clone(),
                    DocumentSummary { meta: folders.locate(meta), role, starred, excerpt: None },
                ));
            }
        }
        Ok(listed)
    }
}

impl PageStart {
    /// Returns the index of the page's first candidate, or `None` if the page break is not among them.
    fn index_in(&self, candidates: &[Candidate]) -> Option<usize> {
        match self {
            PageStart::Top => Some(0),
            PageStart::After(last) => Some(candidates.partition_point(|candidate| candidate >= last)),
            PageStart::Between(page_break) => {
                page_break.locate(|id| candidates.iter().position(|candidate| candidate.id == id))
            }
        }
    }
}
