//! Publishes the awareness renewals of all documents together.
//!
//! An idle Yjs client repeats its state every 15 s, and its peers only drop it after 30 s. A renewal can
//! therefore wait, and share its round trip to the cluster with those of other documents. It is harmless if a
//! newer state overtakes it, because the higher clock wins.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::join_all;
use parking_lot::Mutex;
use rustidocs_runtime::client::document::DocumentClient;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, sleep, timeout};

/// Maximum time that a renewal waits for others.
const DELAY: Duration = Duration::from_secs(1);

/// Timeout for publishing a batch. By then, the clients have sent their next renewals.
const DEADLINE: Duration = Duration::from_secs(15);

/// Maximum number of waiting renewals, and maximum size of each one in bytes.
const WAITING_MAX: usize = 4_096;
const RENEWAL_BYTES_MAX: usize = 4 * 1024;

/// The renewals that wait to be published.
#[derive(Debug, Default)]
pub struct Renewals(Arc<Mutex<Vec<(DocumentClient, Bytes)>>>);

impl Renewals {
    /// Queues a renewal. Returns it if it is large or the queue is full.
    pub(super) fn push(&self, document: &DocumentClient, update: Bytes) -> Option<Bytes> {
        let mut waiting = self.0.lock();
        if waiting.len() >= WAITING_MAX || update.len() > RENEWAL_BYTES_MAX {
            return Some(update);
        }
        waiting.push((document.clone(), update));
        if waiting.len() > 1 {
            return None;
        }

        let queue = self.0.clone();
        task::spawn(async move {
            sleep(DELAY).await;
            let batch = std::mem::take(&mut *queue.lock());
            let publications = batch.iter().map(|(document, update)| document.publish_awareness(update));
            // A room notices on its own if the cluster is unavailable.
            let _ = timeout(DEADLINE, join_all(publications)).await;
        });
        None
    }
}
