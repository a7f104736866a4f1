//! Webhooks: outgoing requests when a document or its comments change (`docs/building/http-api.md`).
//!
//! Webhooks are stored in the cluster, and each has its own queue in the [outbox].
//!
//! # Layout
//!
//! - `delivery`: signs and sends a message.

mod delivery;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures_util::future::join_all;
use parking_lot::Mutex;
use rustidocs_document::catalog::Meta;
use rustidocs_document::users::Author;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::rng;
use rustidocs_runtime::task::JoinSet;
use rustidocs_runtime::time::{Duration, now_ms, timeout};
use serde::{Deserialize, Serialize};
use shared::limits::{WEBHOOK_URL_BYTES_MAX, WEBHOOKS_MAX};
use tokio::sync::Notify;
use url::Url;
use utoipa::ToSchema;

use super::outbox::{self, DeliveryFailure, DeliveryQueue, EventType, Subject};
use crate::auth::Claims;
use crate::auth::scope::Pattern;
use crate::runtime::announce;

/// Key of the hash that maps webhook ids to JSON.
const KEY: &str = "docs:{webhooks}:all";

/// The prefix that precedes the Base64-encoded key in a secret, as defined by Standard Webhooks.
const SECRET_PREFIX: &str = "whsec_";

/// Interval for reloading webhooks, in case a notification is lost.
const LOAD_EVERY: Duration = Duration::from_secs(60);

/// Delay before loading the webhooks again after a failure.
const LOAD_RETRY_AFTER: Duration = Duration::from_secs(1);

/// Maximum number of authors that one save announces. Guests can use any number of names.
const AUTHORS_MAX: usize = 100;

/// Selects the events that a webhook receives. An event must pass every field that is set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct WebhookFilter {
    /// Document ids, or prefixes such as `project/*`.
    documents: Option<Vec<String>>,
    /// A workspace name.
    workspace: Option<String>,
    /// The ids of authors to ignore, such as the script that receives the webhook.
    except_authors: Vec<String>,
}

impl WebhookFilter {
    /// Rejects arrays, which serde would read as the fields in order.
    fn from_object<'de, D: serde::Deserializer<'de>>(input: D) -> Result<WebhookFilter, D::Error> {
        WebhookFilter::deserialize(serde_json::Map::deserialize(input)?).map_err(serde::de::Error::custom)
    }

    fn accepts(&self, subject: &Subject) -> bool {
        let covers = |pattern: &String| {
            pattern.parse::<Pattern>().is_ok_and(|it| subject.id.parse().is_ok_and(|id| it.covers(&id)))
        };
        self.documents.as_ref().is_none_or(|patterns| patterns.iter().any(covers))
            && self.workspace.as_ref().is_none_or(|name| *name == subject.workspace)
            && !subject.author.iter().flat_map(|it| &it.id).any(|id| self.except_authors.contains(id))
    }
}

/// A URL that receives document events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Webhook {
    /// The webhook id.
    pub id: String,
    /// The URL.
    pub url: String,
    /// The subscribed events.
    pub events: Vec<EventType>,
    /// Further conditions.
    #[serde(default)]
    pub filter: WebhookFilter,
    /// The signing secret. Only returned once, when the webhook is added.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub secret: String,
    /// The member who added the webhook. It is removed when they are no longer an administrator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_member: Option<String>,
    /// The administrators who had recovered that member's account. The same rule applies to them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub sponsors: BTreeSet<String>,
}

/// Request to add a webhook.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateWebhookRequest {
    /// An `https` or `http` URL.
    #[schema(example = "https://example.org/hooks/documents")]
    url: String,
    /// The events to subscribe to. Defaults to all.
    #[schema(min_items = 1)]
    events: Option<Vec<EventType>>,
    #[serde(default, deserialize_with = "WebhookFilter::from_object")]
    filter: WebhookFilter,
}

/// A webhook and its delivery status.
#[derive(Debug, Serialize, ToSchema)]
pub struct WebhookStatus {
    /// The webhook, without its secret.
    #[serde(flatten)]
    pub webhook: Webhook,
    /// Number of entries in the webhook's delivery queue.
    waiting: u64,
    /// The last failed attempt.
    last_failure: Option<DeliveryFailure>,
}

/// Reasons why a webhook cannot be added.
#[derive(Debug, thiserror::Error)]
pub enum WebhookError {
    /// A request field is invalid. Contains the field name and the reason.
    #[error("{1}")]
    Invalid(&'static str, String),
    /// There are too many webhooks.
    #[error("the limit of {WEBHOOKS_MAX} webhooks has been reached: remove a webhook first")]
    Full,
    /// The cluster is unavailable.
    #[error("cluster error: {0}")]
    Cluster(#[from] ClientError),
}

/// The webhooks registered in a cluster.
#[derive(Debug)]
pub struct Webhooks {
    client: Client,
    /// The cached webhooks. When no webhooks are registered, the cache avoids an extra request on each save.
    known: Mutex<Option<Arc<[Webhook]>>>,
    outdated: Notify,
}

impl Webhooks {
    /// Creates an empty instance. The webhooks must be [loaded](Webhooks::load) separately.
    pub fn new(client: Client) -> Webhooks {
        Webhooks { client, known: Mutex::default(), outdated: Notify::new() }
    }

    /// Adds a webhook and returns it, including its signing secret.
    ///
    /// # Errors
    ///
    /// Fails if the URL is invalid, there are too many webhooks, or the cluster is unavailable.
    pub async fn add(
        &self,
        CreateWebhookRequest { url, events, filter }: CreateWebhookRequest,
        by: &Claims,
    ) -> Result<Webhook, WebhookError> {
        use EventType::{Changed, CommentChanged, CommentCreated, Created, Deleted};
        let url = validate_url(&url).map_err(|why| WebhookError::Invalid("url", why))?;
        if let Some(error) = filter.documents.iter().flatten().find_map(|it| it.parse::<Pattern>().err()) {
            return Err(WebhookError::Invalid("filter/documents", error.to_string()));
        }
        let mut events = events.unwrap_or(vec![Created, Changed, Deleted, CommentCreated, CommentChanged]);
        events.sort_unstable();
        events.dedup();
        if events.is_empty() {
            return Err(WebhookError::Invalid(
                "events",
                "specify at least one event, or omit the list".into(),
            ));
        }
        if self.read().await?.len() >= WEBHOOKS_MAX {
            return Err(WebhookError::Full);
        }
        let mut key = [0; 32];
        rng::fill(&mut key);
        let (id, secret) =
            (format!("{:016x}", rng::random_u64()), format!("{SECRET_PREFIX}{}", STANDARD.encode(key)));
        let (by_member, sponsors) = (by.member().map(str::to_owned), by.sponsors.clone());
        let webhook = Webhook { id, url: url.into(), events, filter, secret, by_member, sponsors };
        let json = serde_json::to_vec(&webhook).unwrap_or_default();
        let add = Command::new("HSET").key(KEY).arg(&webhook.id).arg(json).idempotent();
        self.client.durable_transaction(KEY, &[add]).await?;
        self.announce().await;
        Ok(webhook)
    }

    /// Lists the webhooks, without their secrets.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unavailable.
    pub async fn list(&self) -> Result<Vec<WebhookStatus>, ClientError> {
        let mut listed = Vec::new();
        for webhook in self.read().await? {
            let (waiting, last_failure) = self.queue_of(&webhook.id).status().await?;
            let webhook = Webhook { secret: String::new(), ..webhook };
            listed.push(WebhookStatus { webhook, waiting, last_failure });
        }
        Ok(listed)
    }

    /// Removes a webhook and its pending messages. Returns false if the id is unknown.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unavailable.
    pub async fn remove(&self, id: &str) -> Result<bool, ClientError> {
        if self.client.call(Command::new("HDEL").key(KEY).arg(id)).await?.as_int() != Some(1) {
            return Ok(false);
        }
        self.announce().await;
        self.queue_of(id).clear().await.map(|()| true)
    }

    /// Removes the webhooks that a member added, including through an account that they recovered.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unavailable.
    pub async fn remove_added_by(&self, member: &str) -> Result<(), ClientError> {
        let is_theirs = |it: &&Webhook| it.by_member.iter().chain(&it.sponsors).any(|id| id == member);
        for webhook in self.read().await?.iter().filter(is_theirs) {
            self.remove(&webhook.id).await?;
        }
        Ok(())
    }

    /// Queues an event that cannot be retried, because its operation has already succeeded.
    pub async fn notify(&self, event: EventType, subject: Subject) {
        if let Err(error) = Box::pin(self.queue(event, std::slice::from_ref(&subject))).await {
            tracing::error!(%error, document = subject.id, ?event, "dropped a webhook message");
        }
    }

    /// Queues a change event for each [encoded author](Author::encode), and waits until the events are saved.
    ///
    /// # Errors
    ///
    /// Fails if the queues are temporarily unavailable. The caller must try again.
    pub async fn notify_edits(&self, meta: &Meta, authors: BTreeSet<&[u8]>) -> Result<(), ClientError> {
        if self.known.lock().as_ref().is_some_and(|known| known.is_empty()) {
            return Ok(());
        }
        let subjects = authors.into_iter().take(AUTHORS_MAX).map(|it| Subject::new(meta, Author::decode(it)));
        let subjects: Vec<_> = subjects.collect();
        match Box::pin(self.queue(EventType::Changed, &subjects)).await {
            // A corrupt or overwritten queue must not prevent every document from being saved.
            Err(error) if error.is_corruption() || matches!(error, ClientError::Server(_)) => {
                tracing::error!(%error, document = %meta.id, "dropped a webhook message");
                Ok(())
            }
            queued => queued,
        }
    }

    /// Loads the webhooks from the cluster.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unavailable. The cached webhooks are then kept.
    pub async fn load(&self) -> Result<Arc<[Webhook]>, ClientError> {
        let read = self.read().await.inspect_err(|error| tracing::debug!(%error, "failed to load webhooks"));
        Ok(self.known.lock().insert(read?.into()).clone())
    }

    /// Makes [`Webhooks::run`] reload the webhooks.
    pub fn reload(&self) {
        self.outdated.notify_one();
    }

    /// Delivers messages. Each webhook has its own task, so a slow one does not block the rest.
    pub async fn run(&self) -> ! {
        // Dropping a `JoinSet` aborts its task.
        let mut running: BTreeMap<String, JoinSet<!>> = BTreeMap::new();
        loop {
            let pause = if self.load().await.is_ok() { LOAD_EVERY } else { LOAD_RETRY_AFTER };
            let known = self.known.lock().clone().unwrap_or_default();
            running.retain(|id, _| known.iter().any(|webhook| webhook.id == *id));
            for webhook in known.iter() {
                running.entry(webhook.id.clone()).or_insert_with(|| {
                    let mut task = JoinSet::new();
                    task.spawn(outbox::deliver(self.queue_of(&webhook.id), webhook.clone()));
                    task
                });
            }
            let _ = timeout(pause, self.outdated.notified()).await;
        }
    }

    async fn queue(&self, event: EventType, subjects: &[Subject]) -> Result<(), ClientError> {
        let known = self.known.lock().clone();
        let known = if let Some(known) = known { known } else { self.load().await? };
        let mut writes = Vec::new();
        for webhook in known.iter().filter(|webhook| webhook.events.contains(&event)) {
            for subject in subjects.iter().filter(|subject| webhook.filter.accepts(subject)) {
                let queue = self.queue_of(&webhook.id);
                writes.push(async move { queue.add_event(event, subject.clone(), now_ms()).await });
            }
        }
        join_all(writes).await.into_iter().collect()
    }

    fn queue_of(&self, webhook: &str) -> DeliveryQueue {
        DeliveryQueue::new(self.client.clone(), format!("docs:{{webhooks}}:queue:{webhook}"))
    }

    async fn announce(&self) {
        // The next request to this service sees the new list.
        let _ = self.load().await;
        self.reload();
        announce::webhooks_changed(&self.client).await;
    }

    async fn read(&self) -> Result<Vec<Webhook>, ClientError> {
        let all = self.client.call(Command::new("HGETALL").key(KEY).idempotent()).await?.into_pairs();
        let read = all.iter().flatten().filter_map(|(_, json)| serde_json::from_slice(json.as_bytes()?).ok());
        let mut webhooks: Vec<Webhook> = read.collect();
        webhooks.sort_by(|one, other| one.id.cmp(&other.id));
        Ok(webhooks)
    }
}

fn validate_url(address: &str) -> Result<Url, String> {
    let url = Url::parse(address).map_err(|error| format!("invalid URL: {error}"))?;
    if !["http", "https"].contains(&url.scheme()) || address.len() > WEBHOOK_URL_BYTES_MAX {
        return Err(format!("the URL must use http or https and be at most {WEBHOOK_URL_BYTES_MAX} bytes"));
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err(
            "the URL must not contain credentials: use the webhook signature to authenticate requests"
                .to_owned(),
        );
    }
    Ok(url)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filter_must_be_an_object() {
        let parse = |filter| {
            serde_json::from_str::<CreateWebhookRequest>(&format!(r#"{{"url":"x","filter":{filter}}}"#))
        };
        assert_eq!(parse(r#"{"workspace":"a"}"#).unwrap().filter.workspace.as_deref(), Some("a"));
        assert!(parse("[]").is_err());
    }
}
