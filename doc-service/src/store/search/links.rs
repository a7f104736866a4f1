//! Links between documents (`docs/decisions/links.md`). Only documents in the caller's list are considered.
//!
//! All methods fail if the index is not ready in time or a cluster request fails.

use std::collections::BTreeSet;
use std::sync::Arc;

use rustidocs_document::DocumentKind;
use rustidocs_document::api::Page;
use rustidocs_document::catalog::paths::path_keys;
use rustidocs_markdown::{is_markdown, links, local_path, wiki_link};
use rustidocs_runtime::task;
use shared::limits::PAGE_ITEMS_MAX;

use super::tags::{Tag, for_paths};
use super::{DocumentFinder, SearchCriteria, full_text};
use crate::auth::Claims;
use crate::auth::claims::TokenScope;
use crate::auth::folders::{FolderTree, Place, StoredFolder};
use crate::store::catalog::{CatalogError, Meta, Search};
use crate::store::paging::PageQuery;

/// Maximum number of suggestions for a partly typed link.
const SUGGESTIONS_MAX: usize = 8;

/// Number of different links after which the rest of a document is not searched.
const LINKS_MAX: usize = 10_000;

/// Maximum number of different spellings of a link that are checked per document.
const SPELLINGS_MAX: usize = 16;

type Found<T> = Result<Vec<T>, CatalogError>;

/// Looks up the links of one document on behalf of one user.
pub(crate) struct LinkFinder<'a> {
    finder: &'a DocumentFinder,
    claims: &'a Claims,
    document: Meta,
    folders: Arc<FolderTree>,
}

impl<'a> LinkFinder<'a> {
    pub(crate) async fn new(
        finder: &'a DocumentFinder,
        claims: &'a Claims,
        document: Meta,
    ) -> Result<LinkFinder<'a>, CatalogError> {
        let folders = finder.auth.folders.tree().await?;
        let document = folders.with_former_paths(folders.locate(document));
        Ok(LinkFinder { finder, claims, document, folders })
    }

    /// Returns the document that a URL refers to, if any.
    pub(crate) async fn resolve(&self, url: &str) -> Found<Meta> {
        let path = local_path(url).unwrap_or_default();
        let candidates = self.named(vec![path_keys(&path)]).await?;
        Ok(Vec::from_iter(resolve(&self.folders, &self.document, &path, &candidates).cloned()))
    }

    /// Returns documents whose title matches the typed text.
    pub(crate) async fn suggest(&self, typed: &str) -> Found<Meta> {
        let found = self.list(None, typed, PageQuery::first(SUGGESTIONS_MAX)).await?.data.into_iter();
        Ok(found.filter(|it| it.id != self.document.id && Search::new(typed).matches(&it.title)).collect())
    }

    /// Returns a page of the documents that link to this one.
    pub(crate) async fn backlinks(&self, page: PageQuery) -> Result<Page<Meta>, CatalogError> {
        let (mut namesakes, mut found) = (self.named(self.document.paths().collect()).await?, Vec::new());
        // A former title such as "Untitled document" can be common enough to fill the list.
        namesakes.extend(self.named(vec![path_keys(&self.document.title)]).await?);
        let tags = for_paths(self.document.paths(), |key| Tag::LinksTo(key));
        let Page { data: mut sources, next_cursor } = self.list(Some(tags), "", page).await?;
        sources.retain(|it| {
            it.id != self.document.id && it.kind == DocumentKind::Text && is_markdown(&it.title)
        });
        for source in sources {
            let text = full_text::text(&self.finder.client, &source.id).await?;
            let (namesakes, target) = (namesakes.clone(), [self.document.clone()]);
            let folders = self.folders.clone();
            let verify = move || {
                let paths =
                    linked_paths(&text).into_iter().filter(|it| source.resolve_link(it, &target).is_some());
                let is_link = |path: String| leads_to(&folders, &source, &path, &target[0], &namesakes);
                paths.take(SPELLINGS_MAX).any(is_link).then_some(source)
            };
            found.extend(task::spawn_blocking(verify).await.map_err(full_text::search_error)?);
        }
        Ok(Page { data: found, next_cursor })
    }

    /// Returns an unambiguous wiki link to each target. In a long list, the links use ids, which is faster.
    pub(crate) async fn wiki_links(&self, targets: &[Meta]) -> Found<String> {
        let titles = targets.iter().filter(|_| targets.len() <= SUGGESTIONS_MAX).map(|it| &it.title);
        let namesakes = self.named(titles.map(|it| path_keys(it)).collect()).await?;
        let link = |target: &Meta| {
            let mut paths = [target.title.clone(), target.path()].into_iter();
            let path = paths.find(|it| leads_to(&self.folders, &self.document, it, target, &namesakes));
            wiki_link(&path.unwrap_or_else(|| format!("/d/{}", target.id)), &target.title)
        };
        Ok(targets.iter().map(link).collect())
    }

    async fn named(&self, paths: Vec<Vec<String>>) -> Found<Meta> {
        let tags = for_paths(paths, |key| Tag::Named(key));
        Ok(self.list(Some(tags), "", PageQuery::first(PAGE_ITEMS_MAX)).await?.data)
    }

    async fn list(
        &self,
        tags: Option<Vec<String>>,
        search: &str,
        page: PageQuery,
    ) -> Result<Page<Meta>, CatalogError> {
        if matches!(self.claims.scope, TokenScope::Document(_)) {
            return page.select_by_key("document", vec![self.document.clone()], |meta| meta.id.to_string());
        }
        let workspace = self.document.workspace.clone();
        let wanted = SearchCriteria { workspace, search: search.into(), tags, page, ..Default::default() };
        Ok(self
            .finder
            .list(self.claims, &wanted)
            .await?
            .map(|summary| self.folders.with_former_paths(summary.meta)))
    }
}

fn leads_to(folders: &FolderTree, source: &Meta, path: &str, target: &Meta, candidates: &[Meta]) -> bool {
    resolve(folders, source, path, candidates).is_some_and(|it| it.id == target.id)
}

/// Returns the document that a link refers to.
///
/// Anyone can give their own folders and documents any name, and share them. Names therefore only decide
/// which document is nearest among those that the same people control. Of all others, the team's are
/// preferred, and then the oldest.
fn resolve<'m>(folders: &FolderTree, source: &Meta, path: &str, candidates: &'m [Meta]) -> Option<&'m Meta> {
    let (near, far): (Vec<_>, Vec<_>) = candidates.iter().partition(|it| is_near(folders, source, it));
    source.resolve_link(path, near).or_else(|| {
        let keys = path_keys(path);
        let matching = far.into_iter().filter(|it| source.resolve_link(path, [*it]).is_some());
        matching.min_by_key(|it| {
            let is_former_path = !path_keys(&it.path()).ends_with(&keys);
            (is_former_path, it.sharing.owner().is_some(), it.created, &it.id)
        })
    })
}

/// Returns true if two documents are in the same top-level folder, or have the same author and owner.
fn is_near(folders: &FolderTree, one: &Meta, other: &Meta) -> bool {
    let top = |meta: &Meta| folders.lineage(&meta.folder_id).last().map(|(id, _)| id);
    // A document that was given to its owner, or added to their folder, still uses its author's budget.
    let controller = |meta: &Meta| {
        let is_members_team_folder =
            |(_, top): (&str, &StoredFolder)| matches!(top.parent, Place::Team(_)) && !top.creator.is_empty();
        let is_in_team_folder = folders.lineage(&meta.folder_id).last().is_some_and(is_members_team_folder);
        (!is_in_team_folder).then(|| (meta.sharing.owner.clone(), meta.charged_to.clone()))
    };
    top(one).is_some() && top(one) == top(other)
        || controller(one).is_some() && controller(one) == controller(other)
}

/// Returns the decoded paths of a document's relative links.
pub(super) fn linked_paths(text: &str) -> BTreeSet<String> {
    let mut paths = BTreeSet::new();
    for part in full_text::parts(text) {
        if paths.len() >= LINKS_MAX {
            break;
        }
        // One document must not be able to stop the indexer.
        let links = std::panic::catch_unwind(|| links(part));
        paths.extend(links.iter().flatten().filter_map(|link| local_path(&link.url)));
    }
    paths
}

#[cfg(test)]
mod tests {
    #[test]
    fn finds_links_at_the_end_of_a_long_document() {
        let text = format!("[[First]]\n\n{}[[Last]]", "```\n\n[[Code]] and more\n```\n\n".repeat(10_000));
        assert_eq!(Vec::from_iter(super::linked_paths(&text)), ["First", "Last"]);
    }
}
