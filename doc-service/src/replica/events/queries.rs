//! Answers the queries of WebSocket and Redis clients.

use bytes::Bytes;
use futures_util::FutureExt;
use rustidocs_runtime::time::{Duration, timeout};
use serde_json::{Value, json};
use shared::names::DocumentId;

use crate::auth::AuthorizedDocument;
use crate::replica::Replicas;
use crate::replica::calls::Problem;
use crate::replica::calls::messages::Query;
use crate::replica::calls::revision::{self, Revision};

/// Timeout for the full content, which may have to be calculated first.
const CONTENT_DEADLINE: Duration = Duration::from_secs(30);

impl Replicas {
    /// Answers a query, and returns the fields of the `result`. It reflects every write that this service has
    /// answered. The caller must have checked permissions: past events can contain deleted content.
    ///
    /// # Errors
    ///
    /// Fails if the document does not exist, or cannot be loaded right now.
    pub async fn query(&self, id: &AuthorizedDocument, query: Query) -> Result<Value, Problem> {
        match query {
            Query::Content => {
                let (_, events) = self.events_after(id, None).await?;
                let Some(Value::Object(mut content)) = events.into_iter().next() else {
                    return Err(Problem::unavailable("failed to read the content"));
                };
                content.retain(|name, _| name != "type" && name != "author");
                Ok(content.into())
            }
            Query::Changes(base) => {
                let base = revision::hash_of(self.service(), id, None, base).await?;
                let (revision, events) = self.events_after(id, base).await?;
                Ok(json!({ "revision": revision, "events": events }))
            }
            Query::Users => {
                let (revision, users) = self.registry.open(id).await?.users().await?;
                Ok(json!({ "revision": Revision::State(revision).to_string(), "users": users }))
            }
        }
    }

    /// Waits until subscribers have been sent the events for all edits so far, unless that takes too long.
    /// Takes the revisions that some writes have produced, and returns the revisions of their events.
    pub async fn flush_events(&self, id: &DocumentId, writes: Vec<u64>) -> Vec<u64> {
        let Some(replica) = self.registry.get(id) else { return writes };
        replica.flush_events(writes.clone()).await.unwrap_or(writes)
    }

    /// Returns the events with which a new subscription starts, and the revision that they lead to.
    async fn events_after(
        &self,
        id: &AuthorizedDocument,
        base: Option<u64>,
    ) -> Result<(Value, Vec<Value>), Problem> {
        self.registry.open(id).await?.flush_events(Vec::new()).await?;
        let follower = self.registry.subscribe(id, base).await?;
        let events = if follower.start.is_resumed {
            follower.next().now_or_never().unwrap_or(Ok(Vec::new()))?
        } else {
            let events = timeout(CONTENT_DEADLINE, follower.next()).await;
            events.map_err(|_| Problem::unavailable("timed out reading the content"))??
        };

        let parse = |event: &Bytes| serde_json::from_slice::<Value>(event).map_err(Problem::corrupt);
        let events: Vec<Value> = events.iter().map(parse).collect::<Result<_, _>>()?;
        let revision = match events.last() {
            Some(last) => last["revision"].clone(),
            None => Revision::State(follower.start.revision).to_string().into(),
        };
        Ok((revision, events))
    }
}
