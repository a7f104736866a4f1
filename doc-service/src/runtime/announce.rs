//! Publishes messages to all services and RESP-only clients.

use rustidocs_runtime::client::{Client, Command};
use serde_json::{Value, json};
use shared::names::{CONTROL_CHANNEL, DocumentId};

/// Publishes a message on a cluster-wide channel. On failure, the message is lost.
pub async fn publish(client: &Client, channel: &str, message: &Value) {
    let publish = Command::new("PUBLISH").arg(channel).arg(message.to_string());
    if let Err(error) = client.call(publish).await {
        tracing::warn!(%error, channel, "failed to publish a reply");
    }
}

/// Notifies all services that permissions have changed, either for one document or globally, so that they
/// reauthorize their open connections.
pub async fn permissions_changed(client: &Client, document: Option<&DocumentId>) {
    publish(
        client,
        CONTROL_CHANNEL,
        &json!({ "event": "links", "document": document.map(DocumentId::as_str) }),
    )
    .await;
}

/// Notifies all services that a document was deleted, so they close it.
pub async fn document_deleted(client: &Client, document: &DocumentId) {
    publish(client, CONTROL_CHANNEL, &json!({ "event": "deleted", "document": document.as_str() })).await;
}

/// Notifies all services that a webhook was added or removed.
pub async fn webhooks_changed(client: &Client) {
    publish(client, CONTROL_CHANNEL, &json!({ "event": "webhooks" })).await;
}
