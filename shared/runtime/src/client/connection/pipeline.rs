//! One connection: it sends requests and receives their replies, in order.
//!
//! One task does both. It takes all waiting requests and writes them together, as far as the socket takes
//! them. Then it reads.

use std::collections::VecDeque;
use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{Buf, BytesMut};
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};

use super::Connection;
use super::request::{Answer, Failure, QueuedRequest, Replies, Reply, Request};
use crate::net::Interest;
use crate::ready;
use crate::time::{Duration, Instant, sleep_until};
use shared::limits::{IN_FLIGHT_REQUESTS_MAX, WRITE_GATHER_BYTES};

/// Number of the next connection. Numbers are unique in the process.
static CONNECTIONS: AtomicU64 = AtomicU64::new(1);

/// A connection that is ready for commands, with the requests in flight on it.
pub(super) struct Pipeline<R> {
    connection: Connection,
    number: u64,
    /// The replies to a request before the first one.
    none: R,
    /// Time until the connection is closed if nobody uses it.
    idle_max: Option<Duration>,
    output: BytesMut,
    /// Requests that wait for replies, oldest first.
    in_flight: VecDeque<InFlight<R>>,
    /// Bytes put into the output since the connection began.
    queued: u64,
    /// Bytes that the socket has taken since the connection began.
    written: u64,
    /// Time of the last bytes from the server, or of the first request after a rest.
    heard: Instant,
}

/// A request that waits for replies.
struct InFlight<R> {
    /// Number of replies that are still to come.
    missing: usize,
    replies: R,
    /// `None` for a request of the pipeline itself.
    answer: Option<oneshot::Sender<Answer<R>>>,
    /// Position of its first byte in the output.
    start: u64,
    timeout: Duration,
    _room: Option<OwnedSemaphorePermit>,
}

impl<R: Replies> Pipeline<R> {
    pub(super) fn new(connection: Connection, none: R, idle_max: Option<Duration>) -> Pipeline<R> {
        Pipeline {
            connection,
            number: CONNECTIONS.fetch_add(1, Ordering::Relaxed),
            none,
            idle_max,
            output: BytesMut::with_capacity(ready::READ_BYTES),
            in_flight: VecDeque::new(),
            queued: 0,
            written: 0,
            heard: Instant::now(),
        }
    }

    /// Sends a request. Drops it if nobody waits for it any more. Refuses it if it was meant for another
    /// connection.
    pub(super) fn admit(&mut self, queued: QueuedRequest<R>) {
        let QueuedRequest { request, answer, room } = queued;
        if answer.is_closed() {
            return;
        }
        if request.only_on.is_some_and(|number| number != self.number) {
            let _ = answer.send(Err(Failure::NotSent("the connection it was meant for is gone".to_owned())));
            return;
        }
        self.put(&request, Some(answer), Some(room));
    }

    fn put(
        &mut self,
        request: &Request,
        answer: Option<oneshot::Sender<Answer<R>>>,
        room: Option<OwnedSemaphorePermit>,
    ) {
        if self.in_flight.is_empty() {
            self.heard = Instant::now();
        }
        self.in_flight.push_back(InFlight {
            missing: request.replies,
            replies: self.none.clone(),
            answer,
            start: self.queued,
            timeout: request.timeout,
            _room: room,
        });
        self.queued += request.bytes.len() as u64;
        self.output.extend_from_slice(&request.bytes);
    }

    /// Runs until the connection breaks, is not used any more, or the node is `gone`. Returns the reason.
    /// Returns `None` when nobody can send requests any more.
    pub(super) async fn run(
        &mut self,
        requests: &mut mpsc::Receiver<QueuedRequest<R>>,
        gone: impl Future<Output = String>,
    ) -> Option<String> {
        let mut gone = pin!(gone);
        let mut open = true;
        loop {
            while open && self.has_room() {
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
                Some(oldest) => (Some(oldest.timeout), "no reply in time"),
                None => (self.idle_max, "idle"),
            };
            let deadline = timeout.map(|timeout| self.heard + timeout);
            let interest = if self.output.is_empty() {
                Interest::READABLE
            } else {
                Interest::READABLE | Interest::WRITABLE
            };
            let room = open && self.has_room();
            tokio::select! {
                biased;
                ready = self.connection.stream.ready(interest) => {
                    if let Err(error) = ready {
                        return Some(error.to_string());
                    }
                }
                queued = requests.recv(), if room => match queued {
                    Some(queued) => self.admit(queued),
                    None => open = false,
                },
                why = &mut gone => return Some(why),
                () = until(deadline) => return Some(why.to_owned()),
            }
        }
    }

    /// Ends every request in flight with an error. If the socket took no byte of a request, it was not sent.
    pub(super) fn fail(&mut self, why: &str) {
        for request in self.in_flight.drain(..) {
            let failure = if request.start >= self.written {
                Failure::NotSent(why.to_owned())
            } else {
                Failure::Unknown(why.to_owned())
            };
            request.answer.map(|answer| answer.send(Err(failure)));
        }
    }

    fn has_room(&self) -> bool {
        self.in_flight.len() < IN_FLIGHT_REQUESTS_MAX && self.output.len() < WRITE_GATHER_BYTES
    }

    fn write(&mut self) -> io::Result<()> {
        let bytes = ready::write(&self.connection.stream, &self.output)?;
        self.output.advance(bytes);
        self.written += bytes as u64;
        Ok(())
    }

    /// Reads only once, so that a busy connection does not keep the task from its other work.
    fn read(&mut self) -> io::Result<()> {
        let connection = &mut self.connection;
        if !ready::read(&connection.stream, &mut connection.input)? {
            return Ok(());
        }
        // Parts of a reply that nobody waits for any more do not keep the connection alive. Otherwise, the
        // requests behind it would wait for all of it.
        let is_given_up = |answer: &oneshot::Sender<Answer<R>>| answer.is_closed();
        let oldest = self.in_flight.front().and_then(|oldest| oldest.answer.as_ref());
        if !oldest.is_some_and(is_given_up) {
            self.heard = Instant::now();
        }
        while let Some(length) = self.connection.find_reply()? {
            self.heard = Instant::now();
            let Some(oldest) = self.in_flight.front_mut() else {
                return Err(io::Error::other("a reply to nothing"));
            };
            oldest.replies.take(&mut self.connection, length)?;
            oldest.missing -= 1;
            if oldest.missing == 0 {
                self.answer();
            }
        }
        Ok(())
    }

    /// Ends the oldest request, which has all its replies.
    fn answer(&mut self) {
        let Some(InFlight { replies, answer: Some(answer), timeout, .. }) = self.in_flight.pop_front() else {
            return;
        };
        if let Some(bytes) = replies.follow_up() {
            self.put(&Request { bytes, replies: 1, timeout, only_on: None }, None, None);
        }
        let _ = answer.send(Ok(Reply { values: replies, connection: self.number }));
    }
}

async fn until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}
