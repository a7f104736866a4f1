//! Publishes messages for all services, and for clients that speak RESP only.

use rustidocs_runtime::client::{Client, Command};
use serde_json::{Value, json};
use shared::names::{CONTROL_CHANNEL, DocumentId};

/// Publishes a message on a channel of the whole cluster. A message that cannot be published is lost.
pub async fn publish(client: &Client, channel: &str, message: &Value) {
    let publish = Command::new("PUBLISH").arg(channel).arg(message.to_string());
    if let Err(error) = client.call(publish).await {
        tracing::warn!(%error, channel, "an answer was not published");
    }
}

/// Tells all services that permissions have changed, in one document or in any, so that open connections
/// check theirs.
pub async fn links(client: &Client, document: Option<&DocumentId>) {
    publish(
        client,
        CONTROL_CHANNEL,
        &json!({ "event": "links", "document": document.map(DocumentId::as_str) }),
    )
    .await;
}

/// Tells all services that a document was deleted, so that they close it.
pub async fn deletion(client: &Client, document: &DocumentId) {
    publish(client, CONTROL_CHANNEL, &json!({ "event": "deleted", "document": document.as_str() })).await;
}

/// Tells all services that a webhook was added or removed.
pub async fn webhooks(client: &Client) {
    publish(client, CONTROL_CHANNEL, &json!({ "event": "webhooks" })).await;
}
