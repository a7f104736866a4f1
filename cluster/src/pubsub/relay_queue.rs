//! Requests from a replica's clients to relay sharded channels from the primary. They are served by
//! [`crate::replication::channel_relay`].

use bytes::Bytes;
use parking_lot::{Mutex, Once};
use tokio::sync::{Notify, watch};

/// The channels that are waiting to be relayed. Each request has a number, starting at 1.
#[derive(Default)]
pub struct RelayQueue {
    pending: Mutex<RelayRequests>,
    added: Notify,
    /// The number of the last request that has succeeded or failed.
    completed: watch::Sender<u64>,
    /// Starts the relay when it is first needed.
    pub started: Once,
}

/// A batch of requests.
#[derive(Default)]
pub struct RelayRequests {
    /// The requested channels.
    pub channels: Vec<Bytes>,
    /// The number of the last request.
    pub last: u64,
}

impl RelayQueue {
    /// Adds a request and returns its number.
    pub fn push(&self, channels: impl Iterator<Item = Bytes>) -> u64 {
        let mut pending = self.pending.lock();
        pending.channels.extend(channels);
        pending.last += 1;
        self.added.notify_one();
        pending.last
    }

    /// Waits for requests and removes them from the queue. Cancel safe.
    pub async fn take(&self) -> RelayRequests {
        loop {
            self.added.notified().await;
            let mut pending = self.pending.lock();
            if !pending.channels.is_empty() {
                return RelayRequests { channels: std::mem::take(&mut pending.channels), last: pending.last };
            }
        }
    }

    /// Marks the requests up to this number as completed.
    pub fn complete(&self, number: u64) {
        self.completed.send_replace(number);
    }

    /// Waits until a request has succeeded or failed.
    pub async fn wait_until_completed(&self, number: u64) {
        let mut completed = self.completed.subscribe();
        // This cannot fail, because the queue owns the sender.
        let _completed = completed.wait_for(|completed| *completed >= number).await;
    }
}
