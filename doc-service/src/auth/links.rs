//! Share links. They are stored in the `doc:{ID}:links` hash, which is in the same slot as the document.
//!
//! A link is a token that is only valid while this hash contains its id. Revoking a link or deleting its
//! document therefore invalidates the link everywhere. Tokens are not stored in the hash and cannot be
//! derived from it.

use std::collections::BTreeSet;
use std::sync::Arc;

use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use rustidocs_runtime::rng::random_id;
use serde::{Deserialize, Serialize};
use serde_json::json;
use shared::limits::DOCUMENT_LINKS_MAX;
use shared::names::DocumentId;

use super::claims::{AccessRole, Claims};
use super::revocations::Revocations;

/// A link to a document, as it is stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShareLink {
    /// The link id, which is also its field name in the hash.
    #[serde(default)]
    pub id: String,
    /// The role that the link grants.
    pub role: AccessRole,
    /// The display name, if the link is for a single user.
    pub name: Option<String>,
    /// Creation time, in Unix seconds.
    pub created: u64,
    /// Expiry, in Unix seconds.
    pub expires: Option<u64>,
    /// The member who created the link. The link never grants more access than that member has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_member: Option<String>,
    /// The administrators who had recovered the creator's account. The link works only while they are
    /// administrators.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub sponsors: BTreeSet<String>,
    /// The parent link that was used to create this link, which earlier versions allowed. A link never grants
    /// more access than its parent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_link: Option<String>,
    /// Changes whenever the role is lowered, which revokes the old version.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub version: String,
}

impl ShareLink {
    fn version_id(&self) -> String {
        format!("{}-{}", self.id, self.version)
    }

    /// Returns true if the link has expired at this time, given in Unix seconds.
    pub fn is_expired(&self, now_s: u64) -> bool {
        self.expires.is_some_and(|expires| expires <= now_s)
    }

    /// Ties a link to its creator's permissions. A link created by a member remains valid after the member's
    /// session ends.
    pub fn with_creator(self, maker: &Claims) -> ShareLink {
        let end = maker.expires.filter(|_| maker.member().is_none());
        let expires = self.expires.into_iter().chain(end).min();
        ShareLink {
            expires,
            by_member: maker.member().map(str::to_owned),
            sponsors: maker.sponsors.clone(),
            by_link: None,
            ..self
        }
    }
}

/// The links of all documents.
#[derive(Debug)]
pub struct Links {
    pub(super) client: Client,
    pub(super) revocations: Arc<Revocations>,
}

impl Links {
    /// Returns a document's links, oldest first. This includes expired links, which are only removed to make
    /// room for new ones, because the clock may be wrong.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn list(&self, document: &DocumentId) -> Result<Vec<ShareLink>, ClientError> {
        let get = Command::new("HGETALL").key(document.links_key());
        let fields = self.client.call(get).await?.into_pairs().unwrap_or_default();
        let mut links: Vec<ShareLink> =
            fields.iter().filter_map(|(id, link)| read(id.as_str()?, link.as_bytes()?)).collect();
        links.retain(|link| !self.is_revoked(link));
        links.sort_by(|one, other| (one.created, &one.id).cmp(&(other.created, &other.id)));
        Ok(links)
    }

    /// Looks up a link. A revoked link is treated as nonexistent.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn find(&self, document: &DocumentId, id: &str) -> Result<Option<ShareLink>, ClientError> {
        let found = self.client.call(Command::new("HGET").key(document.links_key()).arg(id)).await?;
        Ok(found.as_bytes().and_then(|link| read(id, link)).filter(|link| !self.is_revoked(link)))
    }

    fn is_revoked(&self, link: &ShareLink) -> bool {
        self.revocations.contains(&link.id) || self.revocations.contains(&link.version_id())
    }

    /// Adds a link with a new id, or returns `None` if the document already has too many links. `link.id` is
    /// ignored.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn add(
        &self,
        document: &DocumentId,
        link: ShareLink,
    ) -> Result<Option<ShareLink>, ClientError> {
        let links = self.list(document).await?;
        if links.len() >= DOCUMENT_LINKS_MAX {
            let expired = links.iter().filter(|old| old.is_expired(link.created));
            let Some(oldest) = expired.min_by_key(|old| old.expires) else { return Ok(None) };
            self.remove(document, &oldest.id).await?;
        }
        let link = ShareLink { id: random_id(), ..link };
        self.client.call(store_command(&document.links_key(), &link)).await?;
        Ok(Some(link))
    }

    /// Changes a link's role and returns the link. A user who upgrades the role is recorded as the link's
    /// creator. Returns `None` if the link does not exist or is revoked concurrently.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn set_role(
        &self,
        document: &DocumentId,
        id: &str,
        role: AccessRole,
        by: &Claims,
    ) -> Result<Option<ShareLink>, ClientError> {
        let keys = [document.links_key()];
        let [key] = &keys;
        loop {
            let (mut link, mut revoked) = (None, Vec::new());
            let get = Command::new("HGET").key(key).arg(id);
            let changed = self.client.watched_transaction(&keys, vec![get], |replies| {
                let found = replies.first().and_then(|found| read(id, found.as_bytes()?))?;
                let mut found = Some(found).filter(|link| !self.is_revoked(link))?;
                if role > found.role {
                    found = found.with_creator(by);
                } else if role < found.role {
                    revoked.push(found.version_id());
                    found.version = random_id();
                }
                Some(vec![store_command(key, link.insert(ShareLink { role, ..found }))])
            });
            match changed.await? {
                WatchOutcome::Done(_) => {
                    self.revocations.add(revoked).await;
                    return Ok(link);
                }
                WatchOutcome::NotWanted => return Ok(None),
                WatchOutcome::Changed => {}
            }
        }
    }

    /// Removes a link. Returns false if the link did not exist.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn remove(&self, document: &DocumentId, id: &str) -> Result<bool, ClientError> {
        let remove = Command::new("HDEL").key(document.links_key()).arg(id).idempotent();
        Ok(self.client.call(remove).await?.as_int() == Some(1))
    }
}

/// Returns the command that writes a link into the hash with this key.
pub fn store_command(key: &str, link: &ShareLink) -> Command {
    Command::new("HSET").key(key).arg(&link.id).arg(json!(link).to_string()).idempotent()
}

fn read(id: &str, link: &[u8]) -> Option<ShareLink> {
    let link: ShareLink = serde_json::from_slice(link).ok()?;
    Some(ShareLink { id: id.to_owned(), ..link })
}
