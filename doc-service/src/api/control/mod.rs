//! `docs:control`: requests of clients that speak RESP only. The protocol is in `doc-service/CONTROL.md`.
//!
//! # Layout
//!
//! - [`request`]: the messages.
//! - [`claim`]: decides which of several services answers.
//! - [`answer`]: carries out requests and answers them.

pub mod answer;
pub mod claim;
pub mod request;

use std::sync::Arc;

use request::ControlMessage;
use rustidocs_runtime::client::{Client, ClientError, Event, Subscription};
use rustidocs_runtime::task;
use shared::limits::CONTROL_REQUESTS_MAX;
use shared::names::CONTROL_CHANNEL;
use tokio::sync::Semaphore;

use crate::replica::Replicas;

/// Subscribes to the control channel. [`serve`] gets all requests from now on.
///
/// # Errors
///
/// The cluster does not answer.
pub async fn subscribe(client: &Client) -> Result<Subscription, ClientError> {
    client.subscribe(CONTROL_CHANNEL).await
}

/// Answers requests until the subscription ends. It works on at most [`CONTROL_REQUESTS_MAX`] at the same
/// time; others wait.
pub async fn serve(replicas: Arc<Replicas>, mut subscription: Subscription) {
    let permits = Arc::new(Semaphore::new(CONTROL_REQUESTS_MAX));
    while let Some(event) = subscription.next().await {
        let payload = match event {
            Event::Message { payload, .. } => payload,
            // Requests that were lost with a connection get no answer. The client must ask again. News of
            // links may be lost too.
            Event::Resumed => {
                replicas.service().auth.links_changed(None);
                replicas.service().catalog.webhooks.reload();
                continue;
            }
            Event::Lost => continue,
        };
        let message = ControlMessage::read(&payload);
        if message == ControlMessage::Nothing {
            continue;
        }
        let Ok(permit) = permits.clone().acquire_owned().await else { return };
        let replicas = replicas.clone();
        task::spawn(async move {
            answer::answer(&replicas, message).await;
            drop(permit);
        });
    }
    tracing::error!("the subscription to {CONTROL_CHANNEL} has ended");
}
