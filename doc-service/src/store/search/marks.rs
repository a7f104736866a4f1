//! The stars of a person, and the documents that they have opened: sorted sets `docs:stars:WHO` and
//! `docs:recent:WHO`.

use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::now_ms;
use sha1::{Digest, Sha1};
use shared::limits::{RECENT_MAX, STARS_MAX};
use shared::names::DocumentId;

use crate::auth::Claims;

/// What a person remembers of a document. Where nobody needs a token, everybody is the same person.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    /// They have given it a star.
    Star,
    /// They have opened it.
    Opened,
}

impl Mark {
    /// Returns the documents with this mark, the last marked first. Marks in a damaged slot are left out.
    ///
    /// # Errors
    ///
    /// The cluster fails.
    pub async fn list(self, client: &Client, claims: &Claims) -> Result<Vec<DocumentId>, ClientError> {
        match client.call(Command::new("ZREVRANGE").key(self.key(claims)).int(0).int(-1)).await {
            Err(error) if error.is_damage() => Ok(Vec::new()),
            ids => Ok(ids?
                .elements()
                .unwrap_or_default()
                .iter()
                .filter_map(|id| id.as_str()?.parse().ok())
                .collect()),
        }
    }

    /// Sets or removes the mark. Of too many marks, the oldest goes.
    ///
    /// # Errors
    ///
    /// The cluster fails.
    pub async fn set(
        self,
        client: &Client,
        claims: &Claims,
        id: &DocumentId,
        is_set: bool,
    ) -> Result<(), ClientError> {
        let (key, kept) = (self.key(claims), if self == Mark::Star { STARS_MAX } else { RECENT_MAX });
        let add = Command::new("ZADD").key(&key).arg(now_ms().to_string());
        let change = if is_set { add } else { Command::new("ZREM").key(&key) }.arg(id.as_str());
        let trim = Command::new("ZREMRANGEBYRANK").key(&key).int(0).int(-1 - kept as i64);
        client.transaction(&key, vec![change, trim]).await.map(drop)
    }

    fn key(self, claims: &Claims) -> String {
        let who = Sha1::digest(claims.holder().unwrap_or_default());
        format!("docs:{}:{who:x}", if self == Mark::Star { "stars" } else { "recent" })
    }
}
