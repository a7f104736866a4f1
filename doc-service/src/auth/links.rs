//! Links to documents, kept in the cluster: the hash `doc:{ID}:links`, in the slot of the document.
//!
//! A link is a token that is valid only while this hash has its id. So a revoked link ends everywhere, and
//! the links of a deleted document end with it. The hash holds no token, and nobody can make one from it.

use rustidocs_runtime::client::{Client, ClientError, Command, Watched};
use rustidocs_runtime::rng;
use serde::{Deserialize, Serialize};
use serde_json::json;
use shared::limits::DOCUMENT_LINKS_MAX;
use shared::names::DocumentId;

use super::claims::{Claims, Role};

/// A link to a document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct Link {
    /// Its id, which is the field in the hash.
    #[serde(default)]
    pub id: String,
    /// The role of everybody who has it.
    pub role: Role,
    /// The name that others see, if the link is for one person.
    pub name: Option<String>,
    /// Time of its creation, Unix seconds.
    pub created: u64,
    /// Its end, Unix seconds.
    pub expires: Option<u64>,
    /// The member who has made it. It gives no more than this member may do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_member: Option<String>,
    /// The link with which it was made. It gives no more than that link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_link: Option<String>,
}

impl Link {
    /// Binds a link to the right of its maker. The session of a member ends, but its right does not.
    pub fn made_by(self, maker: &Claims) -> Link {
        let end = maker.expires.filter(|_| maker.member().is_none());
        let expires = self.expires.into_iter().chain(end).min();
        Link { expires, by_member: maker.member().map(str::to_owned), by_link: maker.link.clone(), ..self }
    }
}

/// The links of all documents.
#[derive(Debug)]
pub struct Links {
    client: Client,
}

impl Links {
    /// The links in the cluster of this client.
    pub fn new(client: Client) -> Links {
        Links { client }
    }

    /// Returns the links of a document, oldest first. Removes those whose time is over.
    ///
    /// # Errors
    ///
    /// [`ClientError`] if the cluster cannot be reached or refuses the command.
    pub async fn list(&self, document: &DocumentId, now_s: u64) -> Result<Vec<Link>, ClientError> {
        let key = document.links_key();
        let fields =
            self.client.call(Command::new("HGETALL").key(&key)).await?.into_pairs().unwrap_or_default();
        let links = fields.iter().filter_map(|(id, link)| read(id.as_str()?, link.as_bytes()?));
        let (mut links, over): (Vec<Link>, Vec<Link>) =
            links.partition(|link| link.expires.is_none_or(|expires| expires > now_s));
        if !over.is_empty() {
            let remove =
                over.iter().fold(Command::new("HDEL").key(&key), |remove, link| remove.arg(&link.id));
            self.client.call(remove.idempotent()).await?;
        }
        links.sort_by(|one, other| (one.created, &one.id).cmp(&(other.created, &other.id)));
        Ok(links)
    }

    /// Returns one link. A revoked link is not there.
    ///
    /// # Errors
    ///
    /// [`ClientError`] if the cluster cannot be reached or refuses the command.
    pub async fn find(&self, document: &DocumentId, id: &str) -> Result<Option<Link>, ClientError> {
        let found = self.client.call(Command::new("HGET").key(document.links_key()).arg(id)).await?;
        Ok(found.as_bytes().and_then(|link| read(id, link)))
    }

    /// Adds a link with a new id, or returns `None` if the document has too many. `link.id` does not matter.
    ///
    /// # Errors
    ///
    /// [`ClientError`] if the cluster cannot be reached or refuses the command.
    pub async fn add(&self, document: &DocumentId, link: Link) -> Result<Option<Link>, ClientError> {
        if self.list(document, link.created).await?.len() >= DOCUMENT_LINKS_MAX {
            return Ok(None);
        }
        let link = Link { id: format!("{:016x}", rng::random_u64()), ..link };
        self.client.call(set(&document.links_key(), &link)).await?;
        Ok(Some(link))
    }

    /// Gives a link another role, and returns it. Whoever raises it becomes its maker. Returns `None` if it
    /// does not exist, also if it is revoked at the same time.
    ///
    /// # Errors
    ///
    /// [`ClientError`] if the cluster cannot be reached or refuses the command.
    pub async fn change(
        &self,
        document: &DocumentId,
        id: &str,
        role: Role,
        by: &Claims,
    ) -> Result<Option<Link>, ClientError> {
        let keys = [document.links_key()];
        let [key] = &keys;
        loop {
            let mut link = None;
            let get = Command::new("HGET").key(key).arg(id);
            let changed = self.client.watched(&keys, vec![get], |replies| {
                let found = replies.first().and_then(|found| read(id, found.as_bytes()?))?;
                let found = if role > found.role { found.made_by(by) } else { found };
                Some(vec![set(key, link.insert(Link { role, ..found }))])
            });
            match changed.await? {
                Watched::Done(_) => return Ok(link),
                Watched::NotWanted => return Ok(None),
                Watched::Changed => {}
            }
        }
    }

    /// Removes a link. Returns false if there was none.
    ///
    /// # Errors
    ///
    /// [`ClientError`] if the cluster cannot be reached or refuses the command.
    pub async fn remove(&self, document: &DocumentId, id: &str) -> Result<bool, ClientError> {
        let remove = Command::new("HDEL").key(document.links_key()).arg(id).idempotent();
        Ok(self.client.call(remove).await?.as_int() == Some(1))
    }
}

/// Returns the command that writes a link into the hash with this key.
pub fn set(key: &str, link: &Link) -> Command {
    Command::new("HSET").key(key).arg(&link.id).arg(json!(link).to_string()).idempotent()
}

fn read(id: &str, link: &[u8]) -> Option<Link> {
    let link: Link = serde_json::from_slice(link).ok()?;
    Some(Link { id: id.to_owned(), ..link })
}
