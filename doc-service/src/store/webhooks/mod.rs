//! Webhooks: outgoing requests when a document is created, changed or deleted (`docs/building/http-api.md`).
//!
//! Webhooks and their pending messages are stored in the cluster, so messages survive restarts and any
//! service can deliver them. Delivery is at least once.
//!
//! # Layout
//!
//! - `queue`: a webhook's pending messages. `delivery`: signs and sends them.

mod delivery;
mod queue;

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use queue::{DeliveryQueue, Subject};
use rustidocs_document::catalog::Meta;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::rng;
use rustidocs_runtime::task::JoinSet;
use rustidocs_runtime::time::{Duration, now_ms, timeout};
use serde::{Deserialize, Serialize};
use shared::limits::{WEBHOOK_URL_BYTES_MAX, WEBHOOKS_MAX};
use tokio::sync::Notify;
use url::Url;
use utoipa::ToSchema;

use crate::auth::Claims;
use crate::runtime::announce;

/// Key of the hash that maps webhook ids to JSON.
const KEY: &str = "docs:{webhooks}:all";

/// The prefix that precedes the Base64-encoded key in a secret, as defined by Standard Webhooks.
const SECRET_PREFIX: &str = "whsec_";

/// Interval for reloading webhooks, in case a notification is lost.
const LOAD_EVERY: Duration = Duration::from_secs(60);

/// A URL that receives document events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Webhook {
    /// The webhook id.
    pub id: String,
    /// The URL.
    pub url: String,
    /// The subscribed events.
    pub events: Vec<EventType>,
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
}

/// A webhook and its delivery status.
#[derive(Debug, Serialize, ToSchema)]
pub struct WebhookStatus {
    #[serde(flatten)]
    webhook: Webhook,
    /// Number of entries in the webhook's delivery queue.
    waiting: u64,
    /// Time and reason of the last failed attempt.
    last_failure: Option<String>,
}

/// A document event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub enum EventType {
    /// The document was created or first saved.
    #[serde(rename = "document.created")]
    Created,
    /// The content or title changed.
    #[serde(rename = "document.changed")]
    Changed,
    /// The document was deleted.
    #[serde(rename = "document.deleted")]
    Deleted,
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
    known: Mutex<Arc<[Webhook]>>,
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
        CreateWebhookRequest { url, events }: CreateWebhookRequest,
        by: &Claims,
    ) -> Result<Webhook, WebhookError> {
        let url = validate_url(&url).map_err(|why| WebhookError::Invalid("url", why))?;
        let mut events = events.unwrap_or(vec![EventType::Created, EventType::Changed, EventType::Deleted]);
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
        let webhook = Webhook { id, url: url.into(), events, secret, by_member, sponsors };
        let json = serde_json::to_vec(&webhook).unwrap_or_default();
        self.client.call(Command::new("HSET").key(KEY).arg(&webhook.id).arg(json).idempotent()).await?;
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
            let (waiting, last_failure) = DeliveryQueue::new(&self.client, &webhook.id).status().await?;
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
        DeliveryQueue::new(&self.client, id).clear().await.map(|()| true)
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

    /// Queues a document creation event.
    pub async fn notify_created(&self, meta: &Meta) {
        self.queue(EventType::Created, meta).await;
    }

    /// Queues a document change event. Consecutive changes are coalesced.
    pub async fn notify_changed(&self, meta: &Meta) {
        self.queue(EventType::Changed, meta).await;
    }

    /// Queues a document deletion event.
    pub async fn notify_deleted(&self, meta: &Meta) {
        self.queue(EventType::Deleted, meta).await;
    }

    /// Loads the webhooks from the cluster. On failure, the cached ones are kept.
    pub async fn load(&self) {
        match self.read().await {
            Ok(webhooks) => *self.known.lock() = webhooks.into(),
            Err(error) => tracing::warn!(%error, "failed to load webhooks"),
        }
    }

    /// Makes [`Webhooks::run`] reload the webhooks.
    pub fn reload(&self) {
        self.outdated.notify_one();
    }

    /// Delivers messages. Each webhook has its own task, so a slow one does not block the rest.
    pub async fn run(&self) -> Infallible {
        // Dropping a `JoinSet` aborts its task.
        let mut running: BTreeMap<String, JoinSet<Infallible>> = BTreeMap::new();
        loop {
            let known = self.known.lock().clone();
            running.retain(|id, _| known.iter().any(|webhook| webhook.id == *id));
            for webhook in known.iter() {
                running.entry(webhook.id.clone()).or_insert_with(|| {
                    let mut task = JoinSet::new();
                    task.spawn(delivery::run(self.client.clone(), webhook.clone()));
                    task
                });
            }
            let _ = timeout(LOAD_EVERY, self.outdated.notified()).await;
            self.load().await;
        }
    }

    async fn queue(&self, event: EventType, meta: &Meta) {
        let known = self.known.lock().clone();
        for webhook in known.iter().filter(|webhook| webhook.events.contains(&event)) {
            let queued = DeliveryQueue::new(&self.client, &webhook.id)
                .add(event, Subject::from_meta(meta), now_ms())
                .await;
            if let Err(error) = queued {
                tracing::error!(
                    %error,
                    webhook = webhook.id,
                    document = %meta.id,
                    ?event,
                    "dropped a webhook message"
                );
            }
        }
    }

    async fn announce(&self) {
        // The next request to this service sees the new list.
        self.load().await;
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
