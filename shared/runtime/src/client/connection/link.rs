//! A permanent link to a node. It replaces its connection when that breaks.

use std::fmt::Display;
use std::sync::Arc;

use tokio::sync::{Semaphore, mpsc, oneshot};

use super::Connection;
use super::pipeline::Pipeline;
use super::request::{Answer, Failure, QueuedRequest, Replies, Request};
use crate::client::backoff::Backoff;
use crate::rng::Rng;
use crate::task;
use crate::time::{Duration, Instant, timeout_at};
use shared::limits::{IN_FLIGHT_BYTES_MAX, IN_FLIGHT_REQUESTS_MAX};
use shared::resp::Value;

/// Opens the connections of a link. Its `Display` text is the address of the node.
pub trait Connector: Display + Send + Sync + 'static {
    /// The replies to a request.
    type Replies: Replies;

    /// Time until an unused connection is closed, and then the unused link; `None` for never.
    const IDLE_MAX: Option<Duration> = None;

    /// Connects, and does the handshake. Returns the connection, and an empty collection of replies.
    ///
    /// # Errors
    ///
    /// [`Failure`] if the node cannot be reached in time, or refuses the handshake.
    fn connect(&self) -> impl Future<Output = Result<(Connection, Self::Replies), Failure>> + Send;

    /// Ends when the node has no use for a connection any more. Returns the reason.
    fn gone(&self) -> impl Future<Output = String> + Send {
        std::future::pending()
    }

    /// Called when a connection breaks or cannot be made.
    fn lost(&self) {}
}

/// A link to one node. Requests are sent in the order in which they come, as long as one connection lasts.
///
/// The link connects when there is something to send. If the connection breaks, every request in flight
/// fails, and the next request connects again. After a failed attempt to connect, all requests fail at once
/// until the next attempt is due.
#[derive(Debug)]
pub struct Link<R = Vec<Value>> {
    requests: mpsc::Sender<QueuedRequest<R>>,
    room: Arc<Semaphore>,
}

impl<R: Replies> Link<R> {
    /// A link to the node of this connector. After a failed attempt to connect, it waits for this backoff.
    pub fn new(connector: impl Connector<Replies = R>, backoff: Backoff) -> Link<R> {
        let (sender, requests) = mpsc::channel(IN_FLIGHT_REQUESTS_MAX);
        task::spawn(LinkTask { connector, requests, backoff, rng: Rng::from_system() }.run());
        Link { requests: sender, room: Arc::new(Semaphore::new(IN_FLIGHT_BYTES_MAX)) }
    }

    /// True if it takes no more requests.
    pub fn is_closed(&self) -> bool {
        self.requests.is_closed()
    }

    /// Sends a request, and waits for its result at most until `deadline`.
    pub async fn send(&self, request: Request, deadline: Instant) -> Answer<R> {
        let answer = self.queue(request, deadline).await?;
        let late = |_| Err(Failure::Unknown("no answer before the deadline".to_owned()));
        timeout_at(deadline, answer).await.unwrap_or_else(late)
    }

    /// Puts a request into the queue, at most until `deadline`. Returns its result as a future. Only the
    /// timeout of the request ends that.
    ///
    /// # Errors
    ///
    /// [`Failure::NotSent`] if the queue has no room before `deadline`. The future fails if the connection
    /// cannot be made or is lost.
    pub async fn queue(
        &self,
        request: Request,
        deadline: Instant,
    ) -> Result<impl Future<Output = Answer<R>>, Failure> {
        let full = || Failure::NotSent("too much is in flight to this node".to_owned());
        let share = u32::try_from(request.bytes.len().min(IN_FLIGHT_BYTES_MAX)).unwrap_or(u32::MAX);
        let room = timeout_at(deadline, Arc::clone(&self.room).acquire_many_owned(share)).await;
        let room = room.ok().and_then(Result::ok).ok_or_else(full)?;
        let (answer, answered) = oneshot::channel();
        let queued = timeout_at(deadline, self.requests.send(QueuedRequest { request, answer, room })).await;
        queued.ok().and_then(Result::ok).ok_or_else(full)?;
        Ok(async {
            let given_up = |_| Err(Failure::Unknown("the connection was given up".to_owned()));
            answered.await.unwrap_or_else(given_up)
        })
    }
}

/// The task of a link.
struct LinkTask<C: Connector> {
    connector: C,
    requests: mpsc::Receiver<QueuedRequest<C::Replies>>,
    backoff: Backoff,
    rng: Rng,
}

impl<C: Connector> LinkTask<C> {
    async fn run(mut self) {
        while let Some(first) = self.next().await {
            match self.connector.connect().await {
                Ok((connection, none)) => {
                    self.backoff.reset();
                    let mut pipeline = Pipeline::new(connection, none, C::IDLE_MAX);
                    pipeline.admit(first);
                    let why = pipeline.run(&mut self.requests, self.connector.gone()).await;
                    let Some(why) = why else { return };
                    tracing::debug!(node = %self.connector, %why, "connection lost");
                    pipeline.fail(&format!("{}: {why}", self.connector));
                    self.connector.lost();
                }
                Err(failure) => {
                    tracing::debug!(node = %self.connector, why = failure.words(), "no connection");
                    self.connector.lost();
                    let _ = first.answer.send(Err(failure.clone()));
                    self.refuse_for_a_while(&failure).await;
                }
            }
        }
        self.requests.close();
        while let Ok(queued) = self.requests.try_recv() {
            let _ = queued.answer.send(Err(Failure::NotSent("the link was idle".to_owned())));
        }
    }

    /// The next request; `None` if none can come, or if none has come for long.
    async fn next(&mut self) -> Option<QueuedRequest<C::Replies>> {
        let next = self.requests.recv();
        match C::IDLE_MAX {
            Some(idle) => timeout_at(Instant::now() + idle, next).await.ok().flatten(),
            None => next.await,
        }
    }

    /// Lets every request fail at once, until the next attempt to connect is due.
    async fn refuse_for_a_while(&mut self, failure: &Failure) {
        let until = Instant::now() + self.backoff.wait(&mut self.rng);
        while let Ok(Some(queued)) = timeout_at(until, self.requests.recv()).await {
            let _ = queued.answer.send(Err(failure.clone()));
        }
    }
}
