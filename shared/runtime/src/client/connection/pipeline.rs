//! A pipelined connection that sends requests and receives replies in order.
//!
//! A single task handles both sending and receiving. It batches all queued requests, writes as much as the
//! socket accepts, and then reads.

use std::collections::VecDeque;
use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{Buf, BytesMut};
use tokio::sync::{Notify, OwnedSemaphorePermit, mpsc, oneshot};

use super::RespConnection;
use super::request::{Failure, LinkRequest, QueuedRequest, Replies, Reply, RequestResult};
use crate::nonblocking;
use crate::time::{Duration, Instant};
use shared::limits::{IN_FLIGHT_REQUESTS_MAX, WRITE_GATHER_BYTES};

/// The next connection id. Ids are unique within the process.
static CONNECTIONS: AtomicU64 = AtomicU64::new(1);

/// When another connection to the same node times out, this one is closed too if it has received nothing for
/// this long. If the route is broken, the timeouts would otherwise add up, one connection after the other.
const SILENCE_MAX: Duration = Duration::from_secs(4);

/// An established connection and its in-flight requests.
pub(super) struct Pipeline<R> {
    connection: RespConnection,
    number: u64,
    /// An empty reply collection, used as the initial value for each request.
    none: R,
    /// Idle timeout, after which the connection is closed.
    idle_max: Option<Duration>,
    output: BytesMut,
    /// Requests awaiting replies, oldest first.
    in_flight: VecDeque<InFlight<R>>,
    /// Total bytes queued for output on this connection.
    queued: u64,
    /// Total bytes written to the socket on this connection.
    written: u64,
    /// The time when data was last received from the server, or when the first request after an idle period
    /// was sent.
    waiting_since: Instant,
    /// The time when data was last received from the server.
    received: Instant,
}

/// A request awaiting replies.
struct InFlight<R> {
    /// Number of outstanding replies.
    missing: usize,
    replies: R,
    /// `None` for the pipeline's internal requests.
    answer: Option<oneshot::Sender<RequestResult<R>>>,
    /// Offset of the request's first byte in the output stream.
    start: u64,
    timeout: Duration,
    _room: Option<OwnedSemaphorePermit>,
}

impl<R: Replies> Pipeline<R> {
    pub(super) fn new(connection: RespConnection, none: R, idle_max: Option<Duration>) -> Pipeline<R> {
        Pipeline {
            connection,
            number: CONNECTIONS.fetch_add(1, Ordering::Relaxed),
            none,
            idle_max,
            output: BytesMut::with_capacity(nonblocking::READ_BYTES),
            in_flight: VecDeque::new(),
            queued: 0,
            written: 0,
            waiting_since: Instant::now(),
            received: Instant::now(),
        }
    }

    /// Sends a request. The request is dropped if the caller is no longer waiting, and rejected if it is
    /// pinned to another connection.
    pub(super) fn admit(&mut self, queued: QueuedRequest<R>) {
        let QueuedRequest { request, answer, room } = queued;
        if answer.is_closed() {
            return;
        }
        if request.only_on.is_some_and(|number| number != self.number) {
            let _ = answer.send(Err(Failure::NotSent("the original connection was closed".to_owned())));
            return;
        }
        self.enqueue(&request, Some(answer), Some(room));
    }

    fn enqueue(
        &mut self,
        request: &LinkRequest,
        answer: Option<oneshot::Sender<RequestResult<R>>>,
        room: Option<OwnedSemaphorePermit>,
    ) {
        if self.in_flight.is_empty() {
            self.waiting_since = Instant::now();
        }
        let mut replies = self.none.clone();
        replies.reserve(request.replies);
        self.in_flight.push_back(InFlight {
            missing: request.replies,
            replies,
            answer,
            start: self.queued,
            timeout: request.timeout,
            _room: room,
        });
        self.queued += request.bytes.len() as u64;
        self.output.extend_from_slice(&request.bytes);
    }

    /// Drives the connection until it fails, its idle timeout expires, or the `gone` future completes, and
    /// returns the reason. Returns `None` if all senders have been dropped. `timeouts` is shared with the
    /// other connections to the node.
    pub(super) async fn run(
        &mut self,
        requests: &mut mpsc::Receiver<QueuedRequest<R>>,
        gone: impl Future<Output = String>,
        timeouts: &Notify,
    ) -> Option<String> {
        let (mut gone, mut other_timeout) = (pin!(gone), pin!(timeouts.notified()));
        let mut open = true;
        loop {
            while open && self.has_capacity() {
                match requests.try_recv() {
                    Ok(queued) => self.admit(queued),
                    Err(mpsc::error::TryRecvError::Empty) => break,
                    Err(mpsc::error::TryRecvError::Disconnected) => open = false,
                }
            }
            // Replies may have arrived before a write fails.
            let written = self.write();
            if let Err(error) = self.read().and(written) {
                return Some(error.to_string());
            }
            if !open && self.in_flight.is_empty() {
                return None;
            }
            let (timeout, why) = match self.in_flight.front() {
                Some(oldest) => (Some(oldest.timeout), "timed out waiting for a reply"),
                None => (self.idle_max, "idle"),
            };
            let deadline = timeout.map(|timeout| self.waiting_since + timeout);
            let room = open && self.has_capacity();
            tokio::select! {
                biased;
                ready = self.connection.ready(&self.output) => {
                    if let Err(error) = ready {
                        return Some(error.to_string());
                    }
                }
                queued = requests.recv(), if room => match queued {
                    Some(queued) => {
                        self.admit(queued);
                        nonblocking::after_ready_tasks().await;
                    }
                    None => open = false,
                },
                why = &mut gone => return Some(why),
                () = nonblocking::wait_until(deadline) => {
                    if !self.in_flight.is_empty() {
                        timeouts.notify_waiters();
                    }
                    return Some(why.to_owned());
                }
                () = &mut other_timeout => {
                    if self.received.elapsed() >= SILENCE_MAX {
                        return Some("another connection timed out waiting for a reply".to_owned());
                    }
                    other_timeout.set(timeouts.notified());
                }
            }
        }
    }

    /// Fails every in-flight request. A request counts as not sent if none of its bytes reached the socket.
    pub(super) fn fail(&mut self, why: &str) {
        for request in self.in_flight.drain(..) {
            let failure = if request.start >= self.written { Failure::NotSent } else { Failure::Unknown };
            request.answer.map(|answer| answer.send(Err(failure(why.to_owned()))));
        }
    }

    fn has_capacity(&self) -> bool {
        self.in_flight.len() < IN_FLIGHT_REQUESTS_MAX && self.output.len() < WRITE_GATHER_BYTES
    }

    fn write(&mut self) -> io::Result<()> {
        let bytes = nonblocking::write(&self.connection.stream, &self.output)?;
        self.output.advance(bytes);
        self.written += bytes as u64;
        Ok(())
    }

    /// Reads only once, so that a busy connection cannot starve the task's other work.
    fn read(&mut self) -> io::Result<()> {
        if !self.connection.try_fill()? {
            return Ok(());
        }
        self.received = Instant::now();
        // Data received for a canceled request does not reset the timeout. Otherwise later requests would
        // have to wait for the entire unwanted reply.
        let oldest = self.in_flight.front().and_then(|oldest| oldest.answer.as_ref());
        if !oldest.is_some_and(oneshot::Sender::is_closed) {
            self.waiting_since = self.received;
        }
        while let Some(length) = self.connection.find_reply()? {
            self.waiting_since = self.received;
            let Some(oldest) = self.in_flight.front_mut() else {
                return Err(io::Error::other("received a reply with no pending request"));
            };
            oldest.replies.take(&mut self.connection, length)?;
            oldest.missing -= 1;
            if oldest.missing == 0 {
                self.complete_oldest();
            }
        }
        Ok(())
    }

    /// Completes the oldest request, which has received all its replies.
    fn complete_oldest(&mut self) {
        let Some(InFlight { replies, answer: Some(answer), timeout, .. }) = self.in_flight.pop_front() else {
            return;
        };
        if let Some(bytes) = replies.follow_up() {
            self.enqueue(&LinkRequest { bytes, replies: 1, timeout, only_on: None }, None, None);
        }
        let _ = answer.send(Ok(Reply { values: replies, connection: self.number }));
    }
}
