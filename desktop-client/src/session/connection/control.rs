//! Handles the `docs:control` channel (`doc-service/CONTROL.md`) when the desktop app is connected directly
//! to the cluster.
//!
//! If a document service is running, the app requests that it keep the document open. This is required for
//! edits made over RESP to be saved for all users. The same channel notifies the app when the document is
//! deleted.

use rustidocs_runtime::client::{Client, Command, Subscription, SubscriptionEvent};
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::rng::random_u64;
use rustidocs_runtime::time::{MissedTickBehavior, interval};
use serde_json::{Value, json};
use shared::names::{CONTROL_CHANNEL, DocumentId};

use crate::session::limits::HOLD_REPEAT;

/// Requests that a service keep the document open, and repeats the request periodically in case a service
/// starts later. Returns when the document is deleted.
pub(super) async fn keep_open_until_deleted(client: &Client, document: &DocumentId) {
    let mut repeats = interval(HOLD_REPEAT);
    repeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut control = None;
    loop {
        tokio::select! {
            _ = repeats.tick() => {
                if control.is_none() {
                    control = client.subscribe(CONTROL_CHANNEL).await.ok();
                }
                // A deletion is announced only once, possibly before we subscribed or while the subscription
                // was down.
                let deleted = Command::new("HEXISTS").key(document.meta_key()).arg("deleted");
                if client.call(deleted).await.is_ok_and(|answer| answer.as_int() == Some(1)) {
                    return;
                }
                let publish = Command::new("PUBLISH").arg(CONTROL_CHANNEL).arg(keep_open_request(document, random_u64()));
                if let Err(error) = client.call(publish).await {
                    tracing::info!(%error, "failed to send the save request");
                }
            }
            event = or_pending(control.as_mut().map(Subscription::next)) => match event {
                Some(SubscriptionEvent::Message { payload, .. }) if is_deletion_of(&payload, document) => return,
                Some(_) => {}
                None => control = None,
            },
        }
    }
}

/// The message announcing a document's deletion.
pub(in crate::session) fn deletion_message(document: &DocumentId) -> String {
    json!({ "event": "deleted", "document": document.as_str() }).to_string()
}

fn is_deletion_of(payload: &[u8], document: &DocumentId) -> bool {
    serde_json::from_slice::<Value>(payload)
        .is_ok_and(|message| message["event"] == "deleted" && message["document"] == document.as_str())
}

/// Builds the request to keep the document open. The reply is ignored because editing also works without a
/// service.
fn keep_open_request(document: &DocumentId, number: u64) -> String {
    let id = format!("{number:016x}");
    json!({ "reply": format!("{CONTROL_CHANNEL}:answer:{id}"), "id": id, "op": "open", "document": document.as_str() })
        .to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_is_well_formed_for_any_document_name() {
        let document: DocumentId = "Ana's\"plan\"".parse().unwrap();
        let request: Value = serde_json::from_str(&keep_open_request(&document, 7)).unwrap();
        assert_eq!(request["op"], "open");
        assert_eq!(request["document"], "Ana's\"plan\"");
        assert_eq!(request["id"], "0000000000000007");
        assert_ne!(request["reply"], CONTROL_CHANNEL, "replies must not go to every service");
    }

    #[test]
    fn ignores_deletion_of_other_documents() {
        let [plan, other]: [DocumentId; 2] = ["Ana's\"plan\"", "other"].map(|id| id.parse().unwrap());
        assert!(is_deletion_of(deletion_message(&plan).as_bytes(), &plan));
        assert!(!is_deletion_of(deletion_message(&other).as_bytes(), &plan));
        assert!(!is_deletion_of(keep_open_request(&plan, 7).as_bytes(), &plan));
        assert!(!is_deletion_of(b"deleted", &plan));
    }
}
