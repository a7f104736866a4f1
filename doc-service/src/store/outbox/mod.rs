//! The outbox: email and webhook messages that have yet to be delivered (`docs/decisions/outbox.md`).
//!
//! Messages are stored in the cluster, so they survive restarts and any service can deliver them. Delivery is
//! at least once.
//!
//! # Layout
//!
//! - `queue`: stores messages and schedules their attempts. `courier`: the interface for sending one.
//! - `event`: the content of webhook messages. [`mail`]: composes and sends email.

mod courier;
mod event;
pub mod mail;
mod queue;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use courier::{Courier, DeliveryError, Message};
pub use event::{EventType, Subject};
pub use queue::{DeliveryFailure, DeliveryQueue};
use rustidocs_runtime::task::JoinSet;
use rustidocs_runtime::time::{Duration, now_ms, sleep, timeout};

/// Polling interval for messages that have become due.
const POLL_EVERY: Duration = Duration::from_secs(1);

/// Delivers a queue's messages until the future is dropped. No attempt waits for another recipient's.
pub async fn deliver<C: Courier>(queue: DeliveryQueue, courier: C) -> ! {
    let courier = Arc::new(courier);
    let mut attempts = JoinSet::new();
    let mut busy = BTreeSet::new();
    loop {
        let due = queue.claim_due::<C>(now_ms(), busy.clone()).await.unwrap_or_else(|error| {
            tracing::debug!(%error, queue = queue.key(), "failed to read a delivery queue");
            Vec::new()
        });
        for message in due {
            busy.insert(C::recipient(&message));
            attempts.spawn(attempt(queue.clone(), Arc::clone(&courier), message));
        }

        if busy.is_empty() {
            sleep(POLL_EVERY).await;
            continue;
        }
        let mut finished = timeout(POLL_EVERY, attempts.join_next()).await.ok().flatten();
        while let Some(result) = finished {
            match result {
                Ok(recipient) => _ = busy.remove(&recipient),
                // The recipient of a failed task is unknown, and must not stay blocked.
                Err(_) => busy.clear(),
            }
            finished = attempts.try_join_next();
        }
    }
}

/// Tries to deliver a message, and records the result. Returns the recipient.
async fn attempt<C: Courier>(queue: DeliveryQueue, courier: Arc<C>, message: Message) -> String {
    let result = timeout(C::DEADLINE, courier.deliver(&message)).await;
    let result = result.unwrap_or_else(|_| Err(DeliveryError::Temporary("the request timed out".into())));
    let recipient = C::recipient(&message);
    let id = message.id.clone();
    if let Err(error) = &result {
        tracing::info!(queue = queue.key(), id, %error, "delivery failed");
    }
    match queue.record_attempt(message, result, now_ms()).await {
        Ok(false) => {}
        Ok(true) => tracing::error!(queue = queue.key(), id, "giving up on a delivery"),
        Err(error) => tracing::warn!(queue = queue.key(), id, %error, "a message will be redelivered"),
    }
    recipient
}
