//! A client connection, which reads from the socket, runs every complete request, and replies with a single
//! write. [`blocking`]: handles waiting between requests. [`held_replies`]: delays replies until their writes
//! have been sent to the replicas. [`socket`]: the server side of the connection. [`unix`]: Unix socket
//! clients. [`script_thread`]: runs slow scripts.

mod blocking;
mod held_replies;
mod script_thread;
mod socket;
pub(super) mod unix;

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};

use rustidocs_runtime::net::{DetachedStream, TcpStream};
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::{
    BATCH_REPLY_BYTES_MAX, TLS_HANDSHAKE_MS_MAX, UNAUTHENTICATED_BATCH_REPLY_BYTES_MAX,
    UNAUTHENTICATED_UNSENT_BYTES_MAX, UNSENT_BYTES_MAX,
};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, DuplexStream, ReadBuf};

use self::held_replies::HeldReplies;
use self::socket::Socket;
use super::access;
use super::barrier::Barrier;
use super::blocked::BlockReason;
use super::dispatch::{BatchOutcome, DispatchResult, RequestBatch};
use super::scratch::{READ_BYTES, SCRATCH, Scratch};
use super::session::Session;
use crate::node::Node;
use crate::node::stats::Counter;
use crate::pubsub::outbox::OutboxPoll;

/// Number of bytes of push messages to send per write.
const PUSHED_BYTES: usize = 64 * 1024;

/// Maximum number of reply bytes that can be deferred while the worker reads from other ready connections.
const DEFERRED_BYTES_MAX: usize = 4 * 1024;

/// Timeout for sending the error reply to a rejected client, in milliseconds.
const REFUSAL_MS: u64 = 1_000;

/// The reason a connection closed.
#[derive(Debug)]
enum CloseReason {
    /// The client disconnected.
    Gone,
    /// The client has stopped sending, and no more requests can run. It may still be reading, so pending
    /// replies are sent first.
    InputEnded,
    /// The client quit, violated the protocol, or was killed. Pending replies are sent first.
    Asked,
}

/// The reason a connection has paused request processing.
struct Suspension {
    /// The outcome of the last batch, with the barriers that its replies wait for.
    outcome: BatchOutcome,
    /// Local replies, if remote replies must be interleaved with them.
    own: Vec<u8>,
    /// The event the last request is blocked on.
    blocked_on: Option<BlockReason>,
    /// True if requests or unsent replies remain, but other connections should run first.
    yields: bool,
}

impl Suspension {
    /// Creates a suspension that waits for a single barrier.
    fn on_barrier(barrier: Barrier) -> Suspension {
        let outcome = BatchOutcome { barriers: vec![barrier], ..BatchOutcome::default() };
        Suspension { outcome, own: Vec::new(), blocked_on: None, yields: false }
    }

    /// True if the connection must wait for something before it runs more requests.
    fn must_wait(&self) -> bool {
        !self.outcome.barriers.is_empty() || self.outcome.forwarded.is_some() || self.blocked_on.is_some()
    }
}

/// Serves a connection until it closes.
pub(super) async fn serve(node: Arc<Node>, stream: DetachedStream, peer: SocketAddr, local: SocketAddr) {
    let stream = match stream.attach() {
        Ok(stream) => stream,
        Err(error) => return tracing::warn!(%error, "cannot register a connection"),
    };
    if let Some(refusal) = rejection_reason(&node, peer) {
        node.stats.increment(Counter::RejectedConnections, 1);
        return reject(stream, refusal).await;
    }

    let session = new_session(&node, peer, local, stream.is_encrypted());
    let mut connection = Connection::new(node, Socket::Tcp(stream), session);
    if let Some(stream) = connection.stream.tcp().filter(|stream| stream.is_encrypted())
        && let Err(error) = handshake(stream).await
    {
        return tracing::info!(%peer, %error, "Error accepting a client connection");
    }

    let why = connection.run().await;
    if let Some(stream) = connection.stream.tcp() {
        stream.send_close_notify();
    }
    tracing::trace!(id = connection.session.client.id, ?why, "connection ended");
}

/// Sends an error to a client that is not accepted.
async fn reject(mut stream: TcpStream, error: &[u8]) {
    // Do not wait for a client that is not reading the message.
    let _written = time::timeout(Duration::from_millis(REFUSAL_MS), stream.write_all(error)).await;
    stream.send_close_notify();
}

/// Registers an accepted client, and returns its session.
fn new_session(node: &Node, peer: SocketAddr, local: SocketAddr, encrypted: bool) -> Session {
    node.stats.increment(Counter::Connections, 1);
    let client = node.clients.add(peer, local, encrypted, time::now_ms());
    Session::new(client, access::is_passwordless(node))
}

/// Serves an in-process client until it closes its end of the stream.
pub(super) async fn serve_local(node: Arc<Node>, stream: DuplexStream, session: Session) {
    Connection::new(node, Socket::Local(stream), session).run().await;
}

/// Performs the TLS handshake.
async fn handshake(stream: &mut TcpStream) -> io::Result<()> {
    let done = time::timeout(Duration::from_millis(TLS_HANDSHAKE_MS_MAX), stream.handshake()).await;
    done.unwrap_or_else(|_| Err(io::Error::new(io::ErrorKind::TimedOut, "the TLS handshake timed out")))
}

/// Returns the reason for rejecting a new connection, if any.
pub(super) fn rejection_reason(node: &Node, peer: SocketAddr) -> Option<&'static [u8]> {
    let config = node.config();
    if node.clients.len() >= config.maxclients {
        return Some(b"-ERR max number of clients reached\r\n");
    }
    if is_denied_by_protected_mode(node, peer) {
        return Some(
            b"-DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the \
              default user. In this mode connections are only accepted from the loopback interface. Set a password \
              (requirepass), or set protected-mode to no.\r\n",
        );
    }
    None
}

/// True if protected mode rejects this address.
pub(super) fn is_denied_by_protected_mode(node: &Node, peer: SocketAddr) -> bool {
    node.config().protected_mode && !peer.ip().to_canonical().is_loopback() && access::is_passwordless(node)
}

struct Connection {
    node: Arc<Node>,
    stream: Socket,
    session: Session,
    /// An incomplete request, or input received after a blocked request. This is usually empty, since
    /// requests are read into the scratch buffers.
    input: Vec<u8>,
    /// The length that `input` must reach before decoding is retried.
    needed: usize,
    /// Replies that could not be written to the socket immediately. The first `sent` bytes have already been
    /// written.
    output: Vec<u8>,
    sent: usize,
    /// True to close the connection once `output` is sent.
    closing: bool,
    /// True while `output` is held back because its writes are not in the log yet.
    held_back: bool,
    /// Set while `output` is held back until its writes are sent to the replicas.
    unsent: Option<HeldReplies>,
    /// The time at which pending output exceeded the soft limit.
    over_since: Option<Instant>,
}

impl Drop for Connection {
    /// Unregisters the client and unwatches its keys whenever the connection ends, even if a command panics.
    fn drop(&mut self) {
        self.session.watch.clear(&self.node);
        if self.unsent.is_some() {
            self.node.replication.feeds.sent.remove_waiter(self.session.client.id);
        }
        self.node.monitors.remove(&self.session.client);
        if self.session.client.outbox.was_over_limit() {
            self.node.stats.increment(Counter::OutputLimitDisconnections, 1);
        }
        self.node.clients.remove(self.session.client.id);
    }
}

impl Connection {
    fn new(node: Arc<Node>, stream: Socket, session: Session) -> Connection {
        Connection {
            node,
            stream,
            session,
            input: Vec::new(),
            needed: 0,
            output: Vec::new(),
            sent: 0,
            closing: false,
            held_back: false,
            unsent: None,
            over_since: None,
        }
    }

    async fn run(&mut self) -> CloseReason {
        loop {
            let stopped = match poll_fn(|cx| self.poll_batches(cx)).await {
                Ok(suspend) => self.wait(suspend).await,
                Err(reason) => Err(reason),
            };
            match stopped {
                Ok(()) => {}
                Err(CloseReason::InputEnded) => self.closing = true,
                Err(reason) => return reason,
            }
        }
    }

    /// Reads requests, executes them and writes the replies until the connection is idle or a request blocks.
    fn poll_batches(&mut self, cx: &mut Context<'_>) -> Poll<Result<Suspension, CloseReason>> {
        loop {
            self.check_output_limit()?;
            if let Some(barrier) = ready!(self.poll_sent(cx))? {
                return Poll::Ready(Ok(Suspension::on_barrier(barrier)));
            }

            let flushed = self.poll_pushes(cx)?.is_ready();
            if self.closing && flushed {
                return Poll::Ready(Err(CloseReason::Asked));
            }
            if self.closing || self.unsent_bytes() > UNSENT_BYTES_MAX {
                return Poll::Pending;
            }

            let suspend = ready!(self.poll_requests(cx))?;
            if suspend.must_wait() {
                return Poll::Ready(Ok(suspend));
            }
            if suspend.yields {
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
        }
    }

    /// Runs buffered requests, reading from the socket first if needed.
    fn poll_requests(&mut self, cx: &mut Context<'_>) -> Poll<Result<Suspension, CloseReason>> {
        SCRATCH.with_borrow_mut(|scratch| {
            scratch.clear();
            let mut suspend = if self.input.is_empty() {
                ready!(self.poll_new_requests(cx, scratch))?
            } else {
                ready!(self.poll_buffered_requests(cx, scratch))?
            };
            self.send_or_hold_replies(cx, &scratch.output, &mut suspend)?;
            Poll::Ready(Ok(suspend))
        })
    }

    /// Reads requests into the worker's scratch buffer and runs them there. Only the rest is copied to
    /// `input`.
    #[inline]
    fn poll_new_requests(
        &mut self,
        cx: &mut Context<'_>,
        scratch: &mut Scratch,
    ) -> Poll<Result<Suspension, CloseReason>> {
        let mut buffer = ReadBuf::new(&mut scratch.input);
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut buffer)).map_err(|_| CloseReason::Gone)?;
        let filled = buffer.filled().len();
        if filled == 0 {
            return Poll::Ready(Err(self.end_of_input()));
        }
        self.session.client.traffic.read(filled);

        let input = std::mem::take(&mut scratch.input);
        let (consumed, suspend) = self.run_requests(&input[..filled], scratch);
        self.input.extend_from_slice(&input[consumed..filled]);
        scratch.input = input;
        Poll::Ready(Ok(suspend))
    }

    /// Runs the requests in `input`, reading more first if the next request is incomplete.
    #[inline]
    fn poll_buffered_requests(
        &mut self,
        cx: &mut Context<'_>,
        scratch: &mut Scratch,
    ) -> Poll<Result<Suspension, CloseReason>> {
        if self.input.len() < self.needed {
            // The client chooses `needed`, so the buffer at most doubles.
            let missing = self.needed - self.input.len();
            let growth = missing.min(self.input.len()).max(READ_BYTES);
            self.input.reserve(growth);
            ready!(self.poll_read_more(cx))?;
        }

        let mut input = std::mem::take(&mut self.input);
        let (consumed, suspend) = self.run_requests(&input, scratch);
        if consumed < input.len() {
            input.drain(..consumed);
            self.input = input;
        }
        Poll::Ready(Ok(suspend))
    }

    /// Sends a batch's replies, or stores them if they must wait.
    #[inline]
    fn send_or_hold_replies(
        &mut self,
        cx: &mut Context<'_>,
        replies: &[u8],
        suspend: &mut Suspension,
    ) -> Result<(), CloseReason> {
        let has_forwarded = suspend.outcome.forwarded.is_some();
        if !replies.is_empty() || has_forwarded {
            self.hold_until_sent(suspend.outcome.unsent);
        }
        if has_forwarded {
            suspend.own.extend_from_slice(replies);
            return Ok(());
        }
        if !suspend.outcome.barriers.is_empty() || self.unsent.is_some() {
            self.output.extend_from_slice(replies);
            return Ok(());
        }

        // Back-to-back writes wake clients less often. This saves 10% of CPU time with 50 clients at
        // pipeline 16.
        let is_small = (1..=DEFERRED_BYTES_MAX).contains(&replies.len());
        if is_small && suspend.blocked_on.is_none() && !self.closing {
            self.output.extend_from_slice(replies);
            suspend.yields = true;
            return Ok(());
        }
        self.send_replies(cx, replies)
    }

    /// Returns the number of bytes in `output` that have not been written to the socket.
    fn unsent_bytes(&self) -> usize {
        self.output.len() - self.sent
    }

    /// Closes the connection if pending output exceeds `client-output-buffer-limit`.
    fn check_output_limit(&mut self) -> Result<(), CloseReason> {
        let unsent = self.unsent_bytes();
        self.session.client.unsent_bytes.store(unsent, Ordering::Relaxed);
        if unsent <= READ_BYTES {
            self.over_since = None;
            return Ok(());
        }

        let id = self.session.client.id;
        if !self.session.authenticated && unsent > UNAUTHENTICATED_UNSENT_BYTES_MAX {
            tracing::debug!(id, "closing an unauthenticated client that is not reading replies");
            return Err(CloseReason::Gone);
        }

        let config = self.node.config();
        let subscribed = self.session.is_subscribed();
        let limit = if subscribed { config.output_limit_pubsub } else { config.output_limit_normal };
        let exceeds = |limit_bytes: u64| limit_bytes > 0 && unsent as u64 > limit_bytes;
        if exceeds(limit.soft_bytes) {
            self.over_since.get_or_insert_with(Instant::now);
        } else {
            self.over_since = None;
        }

        let grace_period = Duration::from_secs(limit.soft_s);
        let is_overdue = self.over_since.is_some_and(|since| since.elapsed() >= grace_period);
        if exceeds(limit.hard_bytes) || is_overdue {
            tracing::warn!(id, unsent, "closing a client that is not reading replies");
            self.node.stats.increment(Counter::OutputLimitDisconnections, 1);
            return Err(CloseReason::Gone);
        }
        Ok(())
    }

    /// Runs the complete requests in `input` as one batch. The batch ends early when the replies reach
    /// [`BATCH_REPLY_BYTES_MAX`] bytes, or when a request changes a setting that the batch shares. Returns
    /// the number of bytes consumed and the event that the last request is blocked on.
    fn run_requests(&mut self, input: &[u8], scratch: &mut Scratch) -> (usize, Suspension) {
        access::refresh(&self.node, &mut self.session);
        let _appends = self.node.log.store().map(persistence::Store::begin_batch);
        let mut batch = RequestBatch::new(&self.node, time::now_ms());
        self.session.client.input_bytes.store(input.len(), Ordering::Relaxed);
        // This lets CONFIG SET apply to clients that stay connected for months.
        self.session.consistency = self.session.asked_consistency.unwrap_or(batch.config.consistency);
        self.session.ends_batch = false;

        // This guarantees that a client receives all push messages queued before a request ahead of that
        // request's reply.
        if self.session.tracking.is_some() {
            for push in self.session.client.outbox.take() {
                scratch.output.extend_from_slice(&push);
            }
        }

        let reply_bytes_max = if self.session.authenticated {
            BATCH_REPLY_BYTES_MAX
        } else {
            UNAUTHENTICATED_BATCH_REPLY_BYTES_MAX
        };
        let mut consumed = 0;
        let mut yields = false;
        let blocked_on = loop {
            if scratch.output.len() > reply_bytes_max || self.session.ends_batch {
                self.needed = 0;
                yields = true;
                break None;
            }
            match batch.run_next(&input[consumed..], &mut self.session, scratch) {
                DispatchResult::Ran { bytes } => consumed += bytes,
                DispatchResult::Blocked { bytes, on } => {
                    consumed += bytes;
                    // The remaining input is decoded again later.
                    self.needed = 0;
                    break Some(on);
                }
                DispatchResult::Incomplete { needed } => {
                    self.needed = needed;
                    if (input.len() - consumed) as u64 > self.node.config().query_buffer_bytes_max {
                        let id = self.session.client.id;
                        tracing::warn!(id, "closing a client that exceeded client-query-buffer-limit");
                        self.node.stats.increment(Counter::QueryLimitDisconnections, 1);
                        consumed = input.len();
                        self.closing = true;
                    }
                    break None;
                }
                DispatchResult::Later => {
                    self.needed = 0;
                    break None;
                }
                DispatchResult::Close => {
                    consumed = input.len();
                    self.closing = true;
                    break None;
                }
            }
        };

        self.session.client.input_bytes.store(input.len() - consumed, Ordering::Relaxed);
        let outcome = batch.end(&mut self.session);
        access::refresh(&self.node, &mut self.session);
        (consumed, Suspension { outcome, own: Vec::new(), blocked_on, yields })
    }

    /// Sends replies immediately unless earlier replies are still queued. Buffers any data that the socket
    /// does not accept.
    fn send_replies(&mut self, cx: &mut Context<'_>, replies: &[u8]) -> Result<(), CloseReason> {
        let mut rest = replies;
        if self.output.is_empty() {
            while !rest.is_empty() {
                match self.stream.poll_write(cx, rest) {
                    Poll::Ready(Ok(written)) => {
                        self.session.client.traffic.record_write(written);
                        rest = &rest[written..];
                    }
                    Poll::Ready(Err(_)) => return Err(CloseReason::Gone),
                    Poll::Pending => break,
                }
            }
        }
        self.output.extend_from_slice(rest);
        Ok(())
    }

    /// Sends pending replies and push messages. The outbox is drained only as fast as the client reads, so
    /// the outbox limit caps the total size of pending messages.
    fn poll_pushes(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), CloseReason>> {
        loop {
            let flushed = self.poll_flush(cx)?;
            let room = if flushed.is_ready() { PUSHED_BYTES } else { 0 };
            match self.session.client.outbox.poll_take(cx, &mut self.output, room) {
                OutboxPoll::Closed => return Poll::Ready(Err(CloseReason::Asked)),
                OutboxPoll::Some => {}
                OutboxPoll::Nothing => return flushed.map(Ok),
            }
        }
    }

    /// Sends pending replies.
    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), CloseReason>> {
        while self.sent < self.output.len() {
            let written = ready!(self.stream.poll_write(cx, &self.output[self.sent..]));
            let written = written.map_err(|_| CloseReason::Gone)?;
            self.sent += written;
            self.session.client.traffic.record_write(written);
            self.session.client.unsent_bytes.store(self.unsent_bytes(), Ordering::Relaxed);
        }

        self.sent = 0;
        if self.output.capacity() > READ_BYTES {
            self.output = Vec::new();
        } else {
            self.output.clear();
        }
        Poll::Ready(Ok(()))
    }

    /// Returns the meaning of an empty read. In-process clients never half-close their connections.
    fn end_of_input(&self) -> CloseReason {
        if matches!(self.stream, Socket::Local(_)) { CloseReason::Gone } else { CloseReason::InputEnded }
    }

    /// Reads more data into `input`.
    fn poll_read_more(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), CloseReason>> {
        let read = ready!(pin!(self.stream.read_buf(&mut self.input)).poll(cx));
        match read {
            Ok(0) => Poll::Ready(Err(self.end_of_input())),
            Err(_) => Poll::Ready(Err(CloseReason::Gone)),
            Ok(bytes) => {
                self.session.client.traffic.read(bytes);
                Poll::Ready(Ok(()))
            }
        }
    }
}
