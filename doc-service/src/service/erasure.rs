//! Erases the personal data of a former member.

use rustidocs_document::users::Author;
use rustidocs_document::users::member::ERASED_NAME;
use rustidocs_runtime::rng::random_id;
use shared::names::DocumentId;

use super::Service;
use crate::auth::members::Account;
use crate::store::catalog::{CatalogError, MetaLookup};
use crate::store::comments::{Comments, Threads};

impl Service {
    /// Replaces a member's name in the comments of all documents, including the names of their tokens.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails. Some documents may already have been changed.
    pub async fn erase_from_comments(&self, member: &str) -> Result<(), CatalogError> {
        for key in self.client.scan("doc:{*}:comments").await? {
            let id = str::from_utf8(&key)
                .ok()
                .and_then(|key| key.strip_prefix("doc:{")?.strip_suffix("}:comments"));
            let Some(id) = id.and_then(|id| id.parse::<DocumentId>().ok()) else { continue };
            let MetaLookup::Document(meta) = self.catalog.find(&id).await? else { continue };
            let comments = Comments::for_document(&self.client, &id);
            if !erase_name(&mut comments.threads().await?, member) {
                continue;
            }
            let erase = |threads: &mut Threads| {
                erase_name(threads, member);
                Ok::<_, CatalogError>(())
            };
            let change = random_id();
            comments.update(&self.auth.folders.locate(meta).await?, (&change, &change), erase).await?;
        }
        Ok(())
    }

    /// Replaces the names of erased members among the authors of records that are never rewritten, such as
    /// versions.
    ///
    /// # Errors
    ///
    /// Fails if the member list cannot be read.
    pub async fn hide_erased_names(&self, authors: Vec<&mut Author>) -> Result<(), CatalogError> {
        if !self.auth.supports_links() || authors.iter().all(|author| author.id.is_none()) {
            return Ok(());
        }
        let team = self.auth.members.team().await?;
        for author in authors {
            let account = member_of(author).and_then(|id| team.accounts.get(id));
            if account.is_some_and(Account::is_erased) {
                author.name = Some(ERASED_NAME.to_owned());
            }
        }
        Ok(())
    }
}

/// Returns the id of the member behind an author. A personal token's id starts with that of its owner.
fn member_of(author: &Author) -> Option<&str> {
    author.id.as_ref()?.split('.').next()
}

/// Returns true if any name has changed.
fn erase_name(threads: &mut Threads, member: &str) -> bool {
    let is_member = |author: &&mut Author| member_of(author) == Some(member);
    let mut has_changed = false;
    for thread in threads.values_mut() {
        let named = thread.comments.iter_mut().flat_map(|it| it.mentions.iter_mut().chain([&mut it.author]));
        for author in named.chain(&mut thread.closed_by).filter(is_member) {
            has_changed |= author.name.replace(ERASED_NAME.to_owned()).as_deref() != Some(ERASED_NAME);
        }
    }
    has_changed
}
