//! The interface between the outbox and a means of delivery.

use rustidocs_runtime::time::Duration;
use serde::{Deserialize, Serialize};

/// A message. Its id and body are the same on every attempt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// A random id, by which a recipient can detect duplicates.
    pub id: String,
    /// The content, in a format that the courier defines.
    pub body: String,
    /// Number of attempts started.
    pub(super) attempts: usize,
}

/// Reasons why an attempt fails.
#[derive(Debug, thiserror::Error)]
pub enum DeliveryError {
    /// A later attempt may succeed.
    #[error("{0}")]
    Temporary(String),
    /// The recipient will never accept the message.
    #[error("{0}")]
    Permanent(String),
}

/// Sends the messages of one queue.
pub trait Courier: Send + Sync + 'static {
    /// Timeout for one attempt.
    const DEADLINE: Duration;

    /// Maximum number of concurrent attempts by one service.
    const ATTEMPTS_MAX: usize;

    /// Identifies a message's recipient. A service sends one message at a time to each.
    fn recipient(message: &Message) -> String;

    /// Makes one attempt to deliver a message.
    fn deliver(&self, message: &Message) -> impl Future<Output = Result<(), DeliveryError>> + Send;
}
