//! Signs and sends a webhook's messages, using the symmetric signature scheme from Standard Webhooks 1.0.

use std::convert::Infallible;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures_util::future::join_all;
use hyper::header::CONTENT_TYPE;
use hyper::{Method, Request};
use ring::hmac;
use rustidocs_runtime::client::{Client, Encryption};
use rustidocs_runtime::time::{Duration, now_ms, sleep, timeout};

use super::queue::{DeliveryQueue, Message, REQUEST_DEADLINE};
use super::{SECRET_PREFIX, Webhook};
use crate::runtime::fetch::{Failure, fetch};

/// Polling interval for an empty queue.
const POLL_EVERY: Duration = Duration::from_secs(1);

/// Delivers messages until the future is dropped.
pub(super) async fn run(client: Client, webhook: Webhook) -> Infallible {
    let queue = DeliveryQueue::new(&client, &webhook.id);
    loop {
        let due = queue.claim_due(now_ms()).await.unwrap_or_else(|error| {
            tracing::debug!(%error, webhook = webhook.id, "failed to read a webhook queue");
            Vec::new()
        });
        if due.is_empty() {
            sleep(POLL_EVERY).await;
        }
        join_all(due.into_iter().map(|message| attempt(&queue, &webhook, message))).await;
    }
}

async fn attempt(queue: &DeliveryQueue<'_>, webhook: &Webhook, message: Message) {
    let sent = timeout(REQUEST_DEADLINE, send(webhook, &message)).await;
    let result = sent.unwrap_or_else(|_| Err("the request timed out".into())).map_err(|why| why.to_string());
    let (id, webhook) = (message.id.clone(), &webhook.id);
    if let Err(why) = &result {
        tracing::info!(webhook, id, why, "webhook delivery failed");
    }
    match queue.record_attempt(message, result, now_ms()).await {
        Ok(false) => {}
        Ok(true) => tracing::error!(webhook, id, "giving up on a webhook delivery"),
        Err(error) => tracing::warn!(webhook, id, %error, "a webhook message will be redelivered"),
    }
}

async fn send(webhook: &Webhook, Message { id, body, .. }: &Message) -> Result<(), Failure> {
    let timestamp = now_ms() / 1_000;
    let key = STANDARD.decode(webhook.secret.trim_start_matches(SECRET_PREFIX))?;
    let signed = format!("{id}.{timestamp}.{body}");
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), signed.as_bytes());
    let head = Request::builder()
        .method(Method::POST)
        .header(CONTENT_TYPE, "application/json")
        .header("webhook-id", id)
        .header("webhook-timestamp", timestamp)
        .header("webhook-signature", format!("v1,{}", STANDARD.encode(signature)));
    let url = url::Url::parse(&webhook.url)?;
    let status = fetch(&url, head, body.clone().into(), &Encryption::default()).await?.status();
    if status.is_success() { Ok(()) } else { Err(format!("the endpoint returned {status}").into()) }
}
