//! Signs and sends a webhook's messages, using the symmetric signature scheme from Standard Webhooks 1.0.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyper::header::CONTENT_TYPE;
use hyper::{Method, Request};
use ring::hmac;
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::time::{Duration, now_ms};
use shared::limits::WEBHOOK_REQUESTS_MAX;

use super::{SECRET_PREFIX, Webhook};
use crate::runtime::fetch::{Failure, fetch};
use crate::store::outbox::{Courier, DeliveryError, Message};

impl Courier for Webhook {
    const DEADLINE: Duration = Duration::from_secs(15);
    const ATTEMPTS_MAX: usize = WEBHOOK_REQUESTS_MAX;

    /// An endpoint accepts concurrent requests, so no message waits for another.
    fn recipient(message: &Message) -> String {
        message.id.clone()
    }

    async fn deliver(&self, message: &Message) -> Result<(), DeliveryError> {
        send(self, message).await.map_err(|why| DeliveryError::Temporary(why.to_string()))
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
