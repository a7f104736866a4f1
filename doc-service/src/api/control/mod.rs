//! `docs:control`: requests from RESP-only clients. See `doc-service/CONTROL.md` for the protocol.
//!
//! # Layout
//!
//! - [`request`]: the messages.
//! - [`claim`]: decides which service instance handles a request.
//! - [`handler`]: executes requests and publishes the replies.

pub mod claim;
pub mod handler;
pub mod request;

use std::sync::Arc;

use request::ControlMessage;
use rustidocs_runtime::client::{Client, ClientError, Subscription, SubscriptionEvent};
use rustidocs_runtime::task;
use shared::limits::CONTROL_REQUESTS_MAX;
use shared::names::CONTROL_CHANNEL;
use tokio::sync::Semaphore;

use crate::replica::Replicas;

/// Subscribes to the control channel. [`serve`] receives all subsequent requests.
///
/// # Errors
///
/// Fails if the cluster is unavailable.
pub async fn subscribe(client: &Client) -> Result<Subscription, ClientError> {
    client.subscribe(CONTROL_CHANNEL).await
}

/// Serves requests until the subscription ends, at most [`CONTROL_REQUESTS_MAX`] at a time. The rest are
/// queued.
pub async fn serve(replicas: Arc<Replicas>, mut subscription: Subscription) {
    let permits = Arc::new(Semaphore::new(CONTROL_REQUESTS_MAX));
    while let Some(event) = subscription.next().await {
        let payload = match event {
            SubscriptionEvent::Message { payload, .. } => payload,
            // Requests lost while disconnected receive no reply, so the client must retry. Notifications
            // about share link changes may have been lost too.
            SubscriptionEvent::Resumed => {
                replicas.service().auth.recheck_permissions(None);
                replicas.service().catalog.webhooks.reload();
                continue;
            }
            SubscriptionEvent::Lost => continue,
        };
        let message = ControlMessage::read(&payload);
        if message == ControlMessage::Nothing {
            continue;
        }
        let Ok(permit) = permits.clone().acquire_owned().await else { return };
        let replicas = replicas.clone();
        task::spawn(async move {
            handler::handle_request(&replicas, message).await;
            drop(permit);
        });
    }
    tracing::error!("lost the subscription to {CONTROL_CHANNEL}");
}
