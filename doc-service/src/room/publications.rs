//! In-flight messages from a room to the cluster: edits, awareness updates, stateless messages, and save
//! checks.

use std::collections::VecDeque;
use std::sync::Arc;
use std::task::Poll;

use bytes::Bytes;
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::{FuturesUnordered, StreamExt};
use prometheus_client::metrics::gauge::Gauge;
use rustidocs_runtime::client::ClientError;
use rustidocs_runtime::client::document::{DocumentClient, LogId};
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::{
    ROOM_PRESENCE_PUBLISHING_BYTES_MAX, ROOM_PRESENCE_PUBLISHING_MAX, ROOM_PUBLISHING_BYTES_MAX,
    ROOM_PUBLISHING_MAX,
};
use shared::protocol::Message;

use super::in_flight::PublicationNumber;
use super::request::StatelessMessage;
use super::state::Publication;
use crate::runtime::metrics::Metrics;

/// Timeout for publishing an awareness message. After this long, the cursor position is too stale to be
/// useful.
const PRESENCE_MAX: Duration = Duration::from_secs(5);

/// All in-flight publications, as futures polled by the room's task.
pub(super) struct Publications {
    document_client: Arc<DocumentClient>,
    metrics: Arc<Metrics>,
    edits: FuturesUnordered<BoxFuture<'static, Result<LogId, ClientError>>>,
    edit_bytes: Gauge,
    presence: FuturesUnordered<BoxFuture<'static, ()>>,
    /// Stateless messages are published one at a time, because concurrent calls can be reordered and these
    /// messages have no clock to restore their order.
    stateless: VecDeque<BoxFuture<'static, ()>>,
    /// Total size of the pending awareness and stateless messages, in bytes.
    presence_bytes: Gauge,
    barrier: Option<BoxFuture<'static, PublicationNumber>>,
}

/// Result of a publication.
pub(super) enum PublishOutcome {
    /// The result of writing an edit to the log and publishing it on the channel.
    Edit(Result<LogId, ClientError>),
    /// Every edit up to this publication is saved.
    Saved(PublicationNumber),
}

impl Publications {
    pub(super) fn new(document_client: DocumentClient, metrics: Arc<Metrics>) -> Publications {
        Publications {
            document_client: Arc::new(document_client),
            metrics,
            edits: FuturesUnordered::new(),
            edit_bytes: Gauge::default(),
            presence: FuturesUnordered::new(),
            stateless: VecDeque::new(),
            presence_bytes: Gauge::default(),
            barrier: None,
        }
    }

    /// Queues an edit to be sent by [`Publications::send_new`].
    pub(super) fn publish(&mut self, Publication { update, author }: Publication) {
        let document_client = self.document_client.clone();
        let counted = GaugeGuard::new(&self.metrics.edits_waiting, 1);
        let held = GaugeGuard::new(&self.edit_bytes, update.len());
        let publish = async move {
            let _both = (counted, held);
            document_client.publish_as(update, author).await
        };
        self.edits.push(publish.boxed());
    }

    /// Queues an awareness update to be sent by [`Publications::send_new`].
    pub(super) fn announce(&mut self, update: Bytes) {
        let document_client = self.document_client.clone();
        let publish =
            self.channel_only(update.len(), async move { document_client.publish_awareness(&update).await });
        self.presence.extend(publish);
    }

    /// Queues a stateless message to be sent by [`Publications::next`].
    pub(super) fn broadcast(&mut self, StatelessMessage { sender, payload }: StatelessMessage) {
        let document_client = self.document_client.clone();
        let publish = self.channel_only(payload.len(), async move {
            document_client.publish_message(&Message::Stateless { sender, payload: &payload }).await
        });
        self.stateless.extend(publish);
    }

    /// Adds a timeout to a channel-only publication. Returns `None` if too many are pending.
    fn channel_only(
        &self,
        bytes: usize,
        publish: impl Future<Output = Result<(), ClientError>> + Send + 'static,
    ) -> Option<BoxFuture<'static, ()>> {
        if self.presence.len() + self.stateless.len() >= ROOM_PRESENCE_PUBLISHING_MAX
            || self.presence_bytes.get() as usize >= ROOM_PRESENCE_PUBLISHING_BYTES_MAX
        {
            // Clients resend their caret position every few seconds.
            tracing::debug!("dropped an awareness or stateless message: the publish queue is full");
            return None;
        }
        let held = GaugeGuard::new(&self.presence_bytes, bytes);
        let publish = async move {
            match timeout(PRESENCE_MAX, publish).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => {
                    tracing::debug!(%error, "failed to publish an awareness or stateless message")
                }
                Err(_) => tracing::debug!("timed out publishing an awareness or stateless message"),
            }
            drop(held);
        };
        Some(publish.boxed())
    }

    /// Polls all new publications. They are sent in the order in which they are first polled, and a save
    /// check covers all publications sent before it. Returns an error if an edit could not be published.
    pub(super) async fn send_new(&mut self) -> Result<(), ClientError> {
        std::future::poll_fn(|context| {
            while let Poll::Ready(Some(result)) = self.edits.poll_next_unpin(context) {
                result?;
            }
            while let Poll::Ready(Some(())) = self.presence.poll_next_unpin(context) {}
            Poll::Ready(Ok(()))
        })
        .await
    }

    /// Starts checking whether all edits up to this publication are saved, unless a check is already pending.
    pub(super) fn start_save_check(&mut self, publication: PublicationNumber) {
        if self.barrier.is_some() {
            return;
        }
        let document_client = self.document_client.clone();
        let barrier = async move {
            document_client.wait_until_saved().await;
            publication
        };
        self.barrier = Some(barrier.boxed());
    }

    /// Waits for the next result. Cancel safe.
    pub(super) async fn next(&mut self) -> PublishOutcome {
        loop {
            tokio::select! {
                biased;
                Some(result) = self.edits.next(), if !self.edits.is_empty() => return PublishOutcome::Edit(result),
                Some(()) = self.presence.next(), if !self.presence.is_empty() => {}
                () = or_pending(self.stateless.front_mut()) => drop(self.stateless.pop_front()),
                publication = or_pending(self.barrier.as_mut()) => {
                    self.barrier = None;
                    return PublishOutcome::Saved(publication);
                }
            }
        }
    }

    /// Returns true if no edit is being published.
    pub(super) fn is_idle(&self) -> bool {
        self.edits.is_empty()
    }

    /// Returns the total size of in-flight edits, in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.edit_bytes.get() as usize
    }

    /// Returns true if more edits can be queued. This limits the backlog of edits waiting to be sent to the
    /// cluster.
    pub(super) fn has_capacity(&self) -> bool {
        self.edits.len() < ROOM_PUBLISHING_MAX && self.bytes() < ROOM_PUBLISHING_BYTES_MAX
    }
}

/// Adds an amount to a gauge until it is dropped, so that canceled publications are subtracted too.
struct GaugeGuard(Gauge, i64);

impl GaugeGuard {
    fn new(gauge: &Gauge, amount: usize) -> GaugeGuard {
        gauge.inc_by(amount as i64);
        GaugeGuard(gauge.clone(), amount as i64)
    }
}

impl Drop for GaugeGuard {
    fn drop(&mut self) {
        self.0.dec_by(self.1);
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::client::Client;
    use rustidocs_runtime::testing::TestNode;
    use rustidocs_runtime::testing::test_dir::TestDir;

    use super::*;

    #[tokio::test]
    async fn pending_awareness_updates_and_edits_have_separate_limits() {
        let folder = TestDir::new("publications");
        let node = TestNode::start_redis(folder.path(), &[]);
        let client = Client::connect_url(&node.url()).await.unwrap();
        let document_client = DocumentClient::new(&client, &"notes".parse().unwrap());
        let mut publications = Publications::new(document_client, Arc::default());
        for _ in 0..ROOM_PRESENCE_PUBLISHING_MAX + 10 {
            publications.announce(Bytes::from_static(&[0]));
        }
        assert_eq!(publications.presence.len(), ROOM_PRESENCE_PUBLISHING_MAX);
        assert!(publications.is_idle() && publications.has_capacity());
        // Sending the pending updates frees up capacity.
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
