//! Messages on their way from a room to the cluster: edits, awareness updates, stateless messages, and the
//! question whether the edits are saved.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::Poll;

use bytes::Bytes;
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::{FuturesUnordered, StreamExt};
use rustidocs_runtime::client::ClientError;
use rustidocs_runtime::client::document::{DocumentClient, LogId};
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::{
    ROOM_PRESENCE_PUBLISHING_BYTES_MAX, ROOM_PRESENCE_PUBLISHING_MAX, ROOM_PUBLISHING_BYTES_MAX,
    ROOM_PUBLISHING_MAX,
};
use shared::protocol::Message;

use super::in_flight::PublicationNumber;
use super::request::Stateless;
use super::state::Publication;
use crate::runtime::metrics::Metrics;

/// Time limit for publishing an awareness message. A caret position that arrives later is useless.
const PRESENCE_MAX: Duration = Duration::from_secs(5);

/// All running publications, as futures that the room's task polls.
pub(super) struct Publications {
    document_client: DocumentClient,
    metrics: Arc<Metrics>,
    edits: FuturesUnordered<BoxFuture<'static, Result<LogId, ClientError>>>,
    edit_bytes: Arc<AtomicUsize>,
    presence: FuturesUnordered<BoxFuture<'static, ()>>,
    /// Only the first of them runs. Calls that run together can overtake each other, and these messages have
    /// no clock that would tell their order.
    stateless: VecDeque<BoxFuture<'static, ()>>,
    /// Bytes of the awareness and stateless messages.
    presence_bytes: Arc<AtomicUsize>,
    barrier: Option<BoxFuture<'static, PublicationNumber>>,
}

/// Result of a publication.
pub(super) enum Arrived {
    /// An edit is in the log and on the channel, or could not be published.
    Edit(Result<LogId, ClientError>),
    /// Every edit up to this publication is saved.
    Saved(PublicationNumber),
}

impl Publications {
    pub(super) fn new(document_client: DocumentClient, metrics: Arc<Metrics>) -> Publications {
        let (edits, presence) = (FuturesUnordered::new(), FuturesUnordered::new());
        let (edit_bytes, presence_bytes) = Default::default();
        Publications {
            document_client,
            metrics,
            edits,
            edit_bytes,
            presence,
            stateless: VecDeque::new(),
            presence_bytes,
            barrier: None,
        }
    }

    /// Adds an edit. [`Publications::send_new`] sends it.
    pub(super) fn publish(&mut self, Publication { update, author }: Publication) {
        let (document_client, counted) = (self.document_client.clone(), Waiting::count(&self.metrics));
        let held = Held::new(&self.edit_bytes, update.len());
        let publish = async move {
            let _both = (counted, held);
            document_client.publish_as(update, author).await
        };
        self.edits.push(publish.boxed());
    }

    /// Adds an awareness update. [`Publications::send_new`] sends it.
    pub(super) fn announce(&mut self, update: Bytes) {
        let document_client = self.document_client.clone();
        let publish =
            self.unlogged(update.len(), async move { document_client.publish_awareness(&update).await });
        self.presence.extend(publish);
    }

    /// Adds a stateless message. [`Publications::next`] sends it.
    pub(super) fn broadcast(&mut self, Stateless { sender, payload }: Stateless) {
        let document_client = self.document_client.clone();
        let publish = self.unlogged(payload.len(), async move {
            document_client.publish_message(&Message::Stateless { sender, payload: &payload }).await
        });
        self.stateless.extend(publish);
    }

    /// Gives a publication for the channel only its time limit. Returns `None` if too many wait already.
    fn unlogged(
        &self,
        bytes: usize,
        publish: impl Future<Output = Result<(), ClientError>> + Send + 'static,
    ) -> Option<BoxFuture<'static, ()>> {
        if self.presence.len() + self.stateless.len() >= ROOM_PRESENCE_PUBLISHING_MAX
            || self.presence_bytes.load(Ordering::Relaxed) >= ROOM_PRESENCE_PUBLISHING_BYTES_MAX
        {
            // Clients send their caret position again every few seconds.
            tracing::debug!("an awareness or stateless message is left out: too many wait for the cluster");
            return None;
        }
        let held = Held::new(&self.presence_bytes, bytes);
        let publish = async move {
            match timeout(PRESENCE_MAX, publish).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => {
                    tracing::debug!(%error, "an awareness or stateless message was not published")
                }
                Err(_) => tracing::debug!("an awareness or stateless message took too long"),
            }
            drop(held);
        };
        Some(publish.boxed())
    }

    /// Polls all new publications. They are sent in the order of their first poll, and a question whether
    /// edits are saved covers those that were sent before it. Returns an error if an edit could not be
    /// published.
    pub(super) async fn send_new(&mut self) -> Result<(), ClientError> {
        std::future::poll_fn(|context| {
            while let Poll::Ready(Some(result)) = self.edits.poll_next_unpin(context) {
                if let Err(error) = result {
                    return Poll::Ready(Err(error));
                }
            }
            while let Poll::Ready(Some(())) = self.presence.poll_next_unpin(context) {}
            Poll::Ready(Ok(()))
        })
        .await
    }

    /// Asks if everything up to this publication is saved, unless such a question is still open.
    pub(super) fn await_saved(&mut self, publication: PublicationNumber) {
        if self.barrier.is_some() {
            return;
        }
        let document_client = self.document_client.clone();
        let barrier = async move {
            document_client.saved().await;
            publication
        };
        self.barrier = Some(barrier.boxed());
    }

    /// Waits for the next result. It is cancel safe.
    pub(super) async fn next(&mut self) -> Arrived {
        loop {
            tokio::select! {
                biased;
                Some(result) = self.edits.next(), if !self.edits.is_empty() => return Arrived::Edit(result),
                Some(()) = self.presence.next(), if !self.presence.is_empty() => {}
                () = some(self.stateless.front_mut()) => drop(self.stateless.pop_front()),
                publication = some(self.barrier.as_mut()) => {
                    self.barrier = None;
                    return Arrived::Saved(publication);
                }
            }
        }
    }

    /// Returns true if no edit is being published.
    pub(super) fn is_quiet(&self) -> bool {
        self.edits.is_empty()
    }

    /// Returns the bytes of all edits that are being published.
    pub(super) fn bytes(&self) -> usize {
        self.edit_bytes.load(Ordering::Relaxed)
    }

    /// Returns true if more edits may be added. This limits the edits that wait for the cluster.
    pub(super) fn has_room(&self) -> bool {
        self.edits.len() < ROOM_PUBLISHING_MAX && self.bytes() < ROOM_PUBLISHING_BYTES_MAX
    }
}

/// Counts an edit as waiting until it is published or given up.
struct Waiting(Arc<Metrics>);

impl Waiting {
    fn count(metrics: &Arc<Metrics>) -> Waiting {
        metrics.edits_waiting.inc();
        Waiting(metrics.clone())
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.0.edits_waiting.dec();
    }
}

/// Counts the bytes of a waiting message until it is published or given up.
struct Held {
    all: Arc<AtomicUsize>,
    bytes: usize,
}

impl Held {
    fn new(all: &Arc<AtomicUsize>, bytes: usize) -> Held {
        all.fetch_add(bytes, Ordering::Relaxed);
        Held { all: all.clone(), bytes }
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.all.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// Waits for a future that may be missing.
async fn some<T>(future: Option<&mut BoxFuture<'static, T>>) -> T {
    match future {
        Some(future) => future.await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::client::Client;
    use rustidocs_runtime::testing::Node;
    use rustidocs_runtime::testing::folder::TempFolder;

    use super::*;

    #[tokio::test]
    async fn carets_that_wait_for_the_cluster_are_bounded_and_edits_are_none_of_them() {
        let folder = TempFolder::new("publications");
        let node = Node::redis(folder.path(), &[]);
        let client = Client::connect_url(&node.url()).await.unwrap();
        let document_client = DocumentClient::new(&client, &"notes".parse().unwrap());
        let mut publications = Publications::new(document_client, Arc::default());
        for _ in 0..ROOM_PRESENCE_PUBLISHING_MAX + 10 {
            publications.announce(Bytes::from_static(&[0]));
        }
        assert_eq!(publications.presence.len(), ROOM_PRESENCE_PUBLISHING_MAX);
        assert!(publications.is_quiet() && publications.has_room());
        // They are sent, and then there is room for others.
        publications.send_new().await.unwrap();
        let all = async {
            while !publications.presence.is_empty() {
                publications.send_new().await.unwrap();
                tokio::task::yield_now().await;
            }
        };
        timeout(rustidocs_runtime::testing::wait::TIMEOUT, all).await.unwrap();
    }
}
