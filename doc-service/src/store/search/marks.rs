//! A user's starred and recent documents: the sorted sets `docs:stars:WHO` and `docs:recent:WHO`.

use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::now_ms;
use sha1::{Digest, Sha1};
use shared::limits::{RECENT_MAX, STARS_MAX};
use shared::names::DocumentId;

use crate::auth::Claims;

/// A per-user mark on a document. If tokens are not required, everyone counts as the same user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DocumentMark {
    /// The user starred the document.
    Star,
    /// The user opened the document.
    Opened,
}

impl DocumentMark {
    /// Returns the documents with this mark, most recent first. Marks in a corrupt slot are skipped.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn list(self, client: &Client, claims: &Claims) -> Result<Vec<DocumentId>, ClientError> {
        let ids = match client.call(Command::new("ZREVRANGE").key(self.key(claims)).int(0).int(-1)).await {
            Err(error) if error.is_corruption() => return Ok(Vec::new()),
            ids => ids?,
        };
        Ok(ids.elements().unwrap_or_default().iter().filter_map(|id| id.as_str()?.parse().ok()).collect())
    }

    /// Sets or removes the mark. If the user has too many marks, the oldest is evicted.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn set(
        self,
        client: &Client,
        claims: &Claims,
        id: &DocumentId,
        is_set: bool,
    ) -> Result<(), ClientError> {
        let (key, kept) = (self.key(claims), if self == DocumentMark::Star { STARS_MAX } else { RECENT_MAX });
        let add = Command::new("ZADD").key(&key).arg(now_ms().to_string());
        let change = if is_set { add } else { Command::new("ZREM").key(&key) }.arg(id.as_str());
        let trim = Command::new("ZREMRANGEBYRANK").key(&key).int(0).int(-1 - kept as i64);
        client.transaction(&key, vec![change, trim]).await.map(drop)
    }

    fn key(self, claims: &Claims) -> String {
        let who = base16ct::lower::encode_string(&Sha1::digest(claims.user_key().unwrap_or_default()));
        format!("docs:{}:{who}", if self == DocumentMark::Star { "stars" } else { "recent" })
    }
}
