//! A persistent link to a node that reconnects when its connection is lost.

use std::fmt::Display;
use std::sync::Arc;

use tokio::sync::{Notify, Semaphore, mpsc, oneshot};

use super::RespConnection;
use super::pipeline::Pipeline;
use super::request::{Failure, LinkRequest, QueuedRequest, Replies, RequestResult};
use crate::client::backoff::Backoff;
use crate::rng::Rng;
use crate::task;
use crate::time::{Duration, Instant, timeout_at};
use shared::limits::{IN_FLIGHT_BYTES_MAX, IN_FLIGHT_REQUESTS_MAX};
use shared::resp::Value;

/// Opens a link's connections. Its `Display` output is the node's address.
pub trait Connector: Display + Send + Sync + 'static {
    /// The replies to a request.
    type Replies: Replies;

    /// How long the connection can stay idle before it is closed. The link itself is closed later. `None`
    /// disables the timeout.
    const IDLE_MAX: Option<Duration> = None;

    /// Connects and performs the handshake. Returns the connection and an empty reply collection.
    ///
    /// # Errors
    ///
    /// Returns [`Failure`] if the node cannot be reached in time or rejects the handshake.
    fn connect(&self) -> impl Future<Output = Result<(RespConnection, Self::Replies), Failure>> + Send;

    /// Waits until the connection to the node is no longer needed, and returns the reason.
    fn gone(&self) -> impl Future<Output = String> + Send {
        std::future::pending()
    }

    /// Returns a signal that is shared by all links to this node, and raised when one of them times out.
    fn timeouts(&self) -> Option<Arc<Notify>> {
        None
    }

    /// Called when a connection is lost or cannot be established.
    fn on_connection_lost(&self) {}
}

/// A link to one node. Within a connection, requests are sent in submission order.
///
/// The link connects lazily. If the connection is lost, all in-flight requests fail and the next request
/// reconnects. After a failed connection attempt, requests fail immediately until the next attempt is due.
#[derive(Debug)]
pub struct NodeLink<R = Vec<Value>> {
    requests: mpsc::Sender<QueuedRequest<R>>,
    room: Arc<Semaphore>,
}

impl<R: Replies> NodeLink<R> {
    /// Creates a link to the connector's node, using the given backoff between failed connection attempts.
    pub fn new(connector: impl Connector<Replies = R>, backoff: Backoff) -> NodeLink<R> {
        let (sender, requests) = mpsc::channel(IN_FLIGHT_REQUESTS_MAX);
        task::spawn(run_link(connector, requests, backoff));
        NodeLink { requests: sender, room: Arc::new(Semaphore::new(IN_FLIGHT_BYTES_MAX)) }
    }

    /// True if the link no longer accepts requests.
    pub fn is_closed(&self) -> bool {
        self.requests.is_closed()
    }

    /// Sends a request and waits for the result until `deadline`.
    pub async fn send(&self, request: LinkRequest, deadline: Instant) -> RequestResult<R> {
        self.send_in_turn(request, deadline, ()).await
    }

    /// Like [`NodeLink::send`], but drops the lock guard `turn` as soon as the request is queued.
    pub(crate) async fn send_in_turn<T>(
        &self,
        request: LinkRequest,
        deadline: Instant,
        turn: T,
    ) -> RequestResult<R> {
        let answer = self.queue(request, deadline).await?;
        drop(turn);
        let late = |_| Err(Failure::Unknown("timed out waiting for a response".to_owned()));
        timeout_at(deadline, answer).await.unwrap_or_else(late)
    }

    /// Enqueues a request, waiting for space until `deadline`. Returns a future for the result, which is
    /// subject only to the request's own timeout.
    ///
    /// # Errors
    ///
    /// Returns [`Failure::NotSent`] if the queue is still full at `deadline`. The future fails if the
    /// connection cannot be established or is lost.
    pub async fn queue(
        &self,
        request: LinkRequest,
        deadline: Instant,
    ) -> Result<impl Future<Output = RequestResult<R>>, Failure> {
        let full = || Failure::NotSent("too many requests are in flight to this node".to_owned());
        let share = u32::try_from(request.bytes.len().min(IN_FLIGHT_BYTES_MAX)).unwrap_or(u32::MAX);
        let room = timeout_at(deadline, Arc::clone(&self.room).acquire_many_owned(share)).await;
        let room = room.ok().and_then(Result::ok).ok_or_else(full)?;
        let (answer, answered) = oneshot::channel();
        let queued = timeout_at(deadline, self.requests.send(QueuedRequest { request, answer, room })).await;
        queued.ok().and_then(Result::ok).ok_or_else(full)?;
        Ok(async {
            let given_up =
                |_| Err(Failure::Unknown("the connection was dropped before a reply arrived".to_owned()));
            answered.await.unwrap_or_else(given_up)
        })
    }
}

/// Serves a link's requests until the queue is closed or has been idle too long.
async fn run_link<C: Connector>(
    connector: C,
    mut requests: mpsc::Receiver<QueuedRequest<C::Replies>>,
    mut backoff: Backoff,
) {
    let mut rng = Rng::from_system();
    while let Some(first) = match C::IDLE_MAX {
        Some(idle) => timeout_at(Instant::now() + idle, requests.recv()).await.ok().flatten(),
        None => requests.recv().await,
    } {
        match connector.connect().await {
            Ok((connection, none)) => {
                backoff.reset();
                let mut pipeline = Pipeline::new(connection, none, C::IDLE_MAX);
                pipeline.admit(first);
                let timeouts = connector.timeouts().unwrap_or_default();
                let why = pipeline.run(&mut requests, connector.gone(), &timeouts).await;
                let Some(why) = why else { return };
                tracing::debug!(node = %connector, %why, "connection lost");
                pipeline.fail(&format!("{}: {why}", connector));
                connector.on_connection_lost();
            }
            Err(failure) => {
                tracing::debug!(node = %connector, why = failure.message(), "failed to connect");
                connector.on_connection_lost();
                let _ = first.answer.send(Err(failure.clone()));
                // Every request fails immediately until the next connection attempt is due.
                let until = Instant::now() + backoff.next_delay(&mut rng);
                while let Ok(Some(queued)) = timeout_at(until, requests.recv()).await {
                    let _ = queued.answer.send(Err(failure.clone()));
                }
            }
        }
    }
    requests.close();
    while let Ok(queued) = requests.try_recv() {
        let _ = queued.answer.send(Err(Failure::NotSent("the connection was idle".to_owned())));
    }
}
