//! `docs:control`: requests from RESP-only clients. See `doc-service/CONTROL.md` for the protocol.
//!
//! # Layout
//!
//! - [`request`]: the messages.
//! - [`handler`]: executes requests and publishes the replies.

pub mod handler;
pub mod request;

use std::sync::Arc;

use request::ControlMessage;
use rustidocs_runtime::client::{Client, ClientError, Subscription, SubscriptionEvent};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, sleep};
use shared::limits::CONTROL_REQUESTS_MAX;
use shared::names::CONTROL_CHANNEL;
use tokio::sync::Semaphore;

use crate::replica::Replicas;
use crate::runtime::announce::PermissionChange;

/// Delay between attempts to restore a rejected subscription.
const RESUBSCRIBE_DELAY: Duration = Duration::from_secs(1);

/// Subscribes to the control channel. [`serve`] receives all subsequent requests.
///
/// # Errors
///
/// Fails if the cluster is unavailable.
pub async fn subscribe(client: &Client) -> Result<Subscription, ClientError> {
    client.subscribe(CONTROL_CHANNEL).await
}

/// Serves requests, at most [`CONTROL_REQUESTS_MAX`] at a time. The rest are queued. If a node rejects the
/// subscription after a reconnect, for example because it is busy with a script, subscribes again.
pub async fn serve(replicas: Arc<Replicas>, mut subscription: Subscription) {
    let permits = Arc::new(Semaphore::new(CONTROL_REQUESTS_MAX));
    loop {
        let payload = match subscription.next().await {
            Some(SubscriptionEvent::Message { payload, .. }) => payload,
            Some(SubscriptionEvent::Lost) => continue,
            // Requests lost while disconnected receive no reply, so the client must retry. Notifications
            // about share link changes may have been lost too.
            event @ (Some(SubscriptionEvent::Resumed) | None) => {
                if event.is_none() {
                    subscription = resubscribe(&replicas.service().client).await;
                }
                replicas.service().auth.recheck_permissions(PermissionChange::All);
                replicas.service().catalog.webhooks.reload();
                continue;
            }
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
}

async fn resubscribe(client: &Client) -> Subscription {
    loop {
        sleep(RESUBSCRIBE_DELAY).await;
        match subscribe(client).await {
            Ok(subscription) => return subscription,
            Err(error) => tracing::warn!(%error, "failed to subscribe to {CONTROL_CHANNEL}; will retry"),
        }
    }
}
