//! Publishes messages to all services and RESP-only clients.

use rustidocs_runtime::client::{Client, Command};
use serde_json::{Value, json};
use shared::names::{CONTROL_CHANNEL, DocumentId};

/// Publishes a message on a cluster-wide channel. On failure, the message is lost.
async fn publish(client: &Client, channel: &str, message: &Value) {
    let publish = Command::new("PUBLISH").arg(channel).arg(message.to_string());
    if let Err(error) = client.call(publish).await {
        tracing::warn!(%error, channel, "failed to publish a notification");
    }
}

/// The permissions that a change may have affected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PermissionChange {
    /// Anyone's permissions.
    All,
    /// The sessions of the member with this id.
    Sessions(String),
    /// Access to one document.
    Document(DocumentId),
}

/// Notifies all services that permissions have changed, so that they reauthorize the affected connections.
pub async fn permissions_changed(client: &Client, change: &PermissionChange) {
    let mut message = json!({ "event": "links", "document": null });
    match change {
        PermissionChange::All => {}
        PermissionChange::Sessions(member) => message["member"] = json!(member),
        PermissionChange::Document(id) => message["document"] = json!(id.as_str()),
    }
    publish(client, CONTROL_CHANNEL, &message).await;
}

/// Notifies all services that a document was deleted, so they close it.
pub async fn document_deleted(client: &Client, document: &DocumentId) {
    publish(client, CONTROL_CHANNEL, &json!({ "event": "deleted", "document": document.as_str() })).await;
}

/// Notifies all services that a webhook was added or removed.
pub async fn webhooks_changed(client: &Client) {
    publish(client, CONTROL_CHANNEL, &json!({ "event": "webhooks" })).await;
}
