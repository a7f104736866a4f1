//! Webhooks: requests to other programs when a document is created, changed or deleted (`docs/API.md`).
//!
//! The cluster keeps the webhooks and their waiting messages. So messages survive a restart, and any service
//! may deliver them. A message arrives at least once.
//!
//! # Layout
//!
//! - `queue`: the waiting messages of one webhook. `delivery`: signs and sends them.

mod delivery;
mod queue;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use queue::{Queue, Subject};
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

use crate::runtime::announce;

/// Key of all webhooks, a hash. A field is the id of one, and its value is JSON.
const KEY: &str = "docs:{webhooks}:all";

/// Start of a secret (Standard Webhooks). The key follows in Base64.
const SECRET_PREFIX: &str = "whsec_";

/// Time between two reads of the webhooks without news of them. The news may be lost.
const LOAD_EVERY: Duration = Duration::from_secs(60);

/// An address that is told about documents.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Webhook {
    /// Its id.
    pub id: String,
    /// The address.
    pub url: String,
    /// The events that it gets.
    pub events: Vec<EventType>,
    /// The secret with which its messages are signed. It is told only once, when the webhook is added.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub secret: String,
}

/// Request to add a webhook.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewWebhook {
    /// An address with `https` or `http`.
    #[schema(example = "https://example.org/hooks/documents")]
    url: String,
    /// The events that it gets; if missing, all.
    #[schema(min_items = 1)]
    events: Option<Vec<EventType>>,
}

/// A webhook, and how its deliveries go.
#[derive(Debug, Serialize, ToSchema)]
pub struct WebhookStatus {
    #[serde(flatten)]
    webhook: Webhook,
    /// Number of entries in its queue.
    waiting: u64,
    /// Time and reason of the last attempt that has failed.
    last_failure: Option<String>,
}

/// An event of a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub enum EventType {
    /// It was created, or saved for the first time.
    #[serde(rename = "document.created")]
    Created,
    /// Its content or its title has changed.
    #[serde(rename = "document.changed")]
    Changed,
    /// It was deleted.
    #[serde(rename = "document.deleted")]
    Deleted,
}

/// Reasons why a webhook is not added.
#[derive(Debug, thiserror::Error)]
pub enum WebhookError {
    /// A field of the request is not valid: its name, and the reason.
    #[error("{1}")]
    Invalid(&'static str, String),
    /// There are too many.
    #[error("there can be at most {WEBHOOKS_MAX} webhooks: remove one")]
    Full,
    /// The cluster cannot be asked.
    #[error("the cluster: {0}")]
    Cluster(#[from] ClientError),
}

/// The webhooks of a cluster.
#[derive(Debug)]
pub struct Webhooks {
    client: Client,
    /// The webhooks as they were read last. Without any, a save costs no request.
    known: Mutex<Arc<[Webhook]>>,
    outdated: Notify,
}

impl Webhooks {
    /// Starts without webhooks, until they are [loaded](Webhooks::load).
    pub fn new(client: Client) -> Webhooks {
        Webhooks { client, known: Mutex::default(), outdated: Notify::new() }
    }

    /// Adds a webhook. Returns it with its secret.
    ///
    /// # Errors
    ///
    /// The address is not valid, there are too many, or the cluster does not answer.
    pub async fn add(&self, NewWebhook { url, events }: NewWebhook) -> Result<Webhook, WebhookError> {
        let url = checked(&url).map_err(|why| WebhookError::Invalid("url", why))?;
        let mut events = events.unwrap_or(vec![EventType::Created, EventType::Changed, EventType::Deleted]);
        events.sort_unstable();
        events.dedup();
        if events.is_empty() {
            return Err(WebhookError::Invalid(
                "events",
                "name at least one event, or leave the list out".into(),
            ));
        }
        if self.read().await?.len() >= WEBHOOKS_MAX {
            return Err(WebhookError::Full);
        }
        let mut key = [0; 32];
        rng::fill(&mut key);
        let (id, secret) =
            (format!("{:016x}", rng::random_u64()), format!("{SECRET_PREFIX}{}", STANDARD.encode(key)));
        let webhook = Webhook { id, url: url.into(), events, secret };
        let json = serde_json::to_vec(&webhook).unwrap_or_default();
        self.client.call(Command::new("HSET").key(KEY).arg(&webhook.id).arg(json).idempotent()).await?;
        self.announce().await;
        Ok(webhook)
    }

    /// Lists the webhooks, without their secrets.
    ///
    /// # Errors
    ///
    /// The cluster does not answer.
    pub async fn list(&self) -> Result<Vec<WebhookStatus>, ClientError> {
        let mut listed = Vec::new();
        for webhook in self.read().await? {
            let (waiting, last_failure) = Queue::new(&self.client, &webhook.id).status().await?;
            let webhook = Webhook { secret: String::new(), ..webhook };
            listed.push(WebhookStatus { webhook, waiting, last_failure });
        }
        Ok(listed)
    }

    /// Removes a webhook with its waiting messages. Returns false if there is none with this id.
    ///
    /// # Errors
    ///
    /// The cluster does not answer.
    pub async fn remove(&self, id: &str) -> Result<bool, ClientError> {
        if self.client.call(Command::new("HDEL").key(KEY).arg(id)).await?.as_int() != Some(1) {
            return Ok(false);
        }
        self.announce().await;
        Queue::new(&self.client, id).clear().await.map(|()| true)
    }

    /// Queues the news that a document was created.
    pub async fn created(&self, meta: &Meta) {
        self.queue(EventType::Created, meta).await;
    }

    /// Queues the news that a document has changed. Changes that follow each other become one message.
    pub async fn changed(&self, meta: &Meta) {
        self.queue(EventType::Changed, meta).await;
    }

    /// Queues the news that a document was deleted.
    pub async fn deleted(&self, meta: &Meta) {
        self.queue(EventType::Deleted, meta).await;
    }

    /// Reads the webhooks from the cluster. If that fails, those that are known stay.
    pub async fn load(&self) {
        match self.read().await {
            Ok(webhooks) => *self.known.lock() = webhooks.into(),
            Err(error) => tracing::warn!(%error, "the webhooks cannot be read"),
        }
    }

    /// Makes [`Webhooks::run`] read the webhooks again.
    pub fn reload(&self) {
        self.outdated.notify_one();
    }

    /// Delivers messages. Each webhook has a task, so that a slow one holds up no other.
    pub async fn run(&self) -> Infallible {
        // A task ends when its set is dropped.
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
            let queued = Queue::new(&self.client, &webhook.id).add(event, Subject::of(meta), now_ms()).await;
            if let Err(error) = queued {
                tracing::error!(%error, webhook = webhook.id, document = %meta.id, ?event, "a message is lost");
            }
        }
    }

    async fn announce(&self) {
        // The next request to this service finds the new list.
        self.load().await;
        self.reload();
        announce::webhooks(&self.client).await;
    }

    async fn read(&self) -> Result<Vec<Webhook>, ClientError> {
        let all = self.client.call(Command::new("HGETALL").key(KEY).idempotent()).await?.into_pairs();
        let read = all.iter().flatten().filter_map(|(_, json)| serde_json::from_slice(json.as_bytes()?).ok());
        let mut webhooks: Vec<Webhook> = read.collect();
        webhooks.sort_by(|one, other| one.id.cmp(&other.id));
        Ok(webhooks)
    }
}

fn checked(address: &str) -> Result<Url, String> {
    let url = Url::parse(address).map_err(|error| format!("this is not an address: {error}"))?;
    if !["http", "https"].contains(&url.scheme()) || address.len() > WEBHOOK_URL_BYTES_MAX {
        return Err(format!(
            "an address begins with https or http, and has at most {WEBHOOK_URL_BYTES_MAX} bytes"
        ));
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err("an address has no user and no password: check the signature instead".to_owned());
    }
    Ok(url)
}
