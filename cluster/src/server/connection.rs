//! A connection: reads from the socket, runs every complete request, and answers all of them with one write.
//! [`waits`]: waits between requests. [`unsent`]: holds back replies until their writes were sent to the
//! replicas. [`socket`]: the node's end of the connection. [`unix`]: clients on the Unix socket.
//! [`own_thread`]: slow scripts.

mod own_thread;
mod socket;
pub(super) mod unix;
mod unsent;
mod waits;

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};

use rustidocs_runtime::net::{Detached, TcpStream};
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::{
    BATCH_REPLY_BYTES_MAX, TLS_HANDSHAKE_MS_MAX, UNAUTHENTICATED_BATCH_REPLY_BYTES_MAX,
    UNAUTHENTICATED_UNSENT_BYTES_MAX, UNSENT_BYTES_MAX,
};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, DuplexStream, ReadBuf};

use self::socket::Socket;
use self::unsent::Unsent;
use super::access;
use super::barrier::Barrier;
use super::blocked::BlockedOn;
use super::dispatch::{BatchOutcome, Next, RequestBatch};
use super::scratch::{READ_BYTES, SCRATCH, Scratch};
use super::session::Session;
use crate::node::stats::Counter;
use crate::node::{Node, busy_poll};
use crate::pubsub::outbox::Taken;

/// Number of bytes of pushed messages that are sent with one write.
const PUSHED_BYTES: usize = 64 * 1024;

/// Longest replies that wait until the other ready connections were read, bytes.
const DEFERRED_BYTES_MAX: usize = 4 * 1024;

/// Longest time for telling a client that it is refused, milliseconds.
const REFUSAL_MS: u64 = 1_000;

/// The reason why a connection ends.
#[derive(Debug)]
enum CloseReason {
    /// The client has closed it.
    Gone,
    /// The client asked for it, broke the protocol, or was killed. Waiting replies are sent first.
    Asked,
}

/// The reason why a connection takes no more requests for now.
struct Suspend {
    /// The outcome of the last batch, with the barriers that its replies wait for.
    outcome: BatchOutcome,
    /// The replies of this node, if replies of other nodes belong between them.
    own: Vec<u8>,
    /// The event that the last request waits for.
    blocked_on: Option<BlockedOn>,
    /// True if more requests or unsent replies are there, but other connections run first.
    yields: bool,
}

impl Suspend {
    /// For a connection that only waits for this barrier.
    fn held(barrier: Barrier) -> Suspend {
        let outcome = BatchOutcome { barriers: vec![barrier], ..BatchOutcome::default() };
        Suspend { outcome, own: Vec::new(), blocked_on: None, yields: false }
    }
}

/// Serves a connection until it ends.
pub(super) async fn serve(node: Arc<Node>, stream: Detached, peer: SocketAddr, local: SocketAddr) {
    let stream = match stream.attach() {
        Ok(stream) => stream,
        Err(error) => return tracing::warn!(%error, "a connection could not be taken over"),
    };
    if let Some(refusal) = refusal(&node, peer) {
        node.stats.rejected();
        // A client that does not read the message is not waited for.
        let mut stream = stream;
        let written = stream.write_all(refusal);
        let _written = time::timeout(Duration::from_millis(REFUSAL_MS), written).await;
        stream.say_goodbye();
        return;
    }
    let session = new_session(&node, peer, local, stream.is_encrypted());
    let mut connection = Connection::new(node, Socket::Tcp(stream), session);
    if let Some(stream) = connection.stream.tcp().filter(|stream| stream.is_encrypted())
        && let Err(error) = handshake(stream).await
    {
        return tracing::info!(%peer, %error, "Error accepting a client connection");
    }
    let why = connection.run().await;
    connection.stream.tcp().into_iter().for_each(TcpStream::say_goodbye);
    tracing::trace!(id = connection.session.client.id, ?why, "connection ended");
}

/// Registers an accepted client, and returns its session.
fn new_session(node: &Node, peer: SocketAddr, local: SocketAddr, encrypted: bool) -> Session {
    node.stats.connected();
    let client = node.clients.add(peer, local, encrypted, time::now_ms());
    Session::new(client, access::is_open(node))
}

/// Serves a client inside this process until it drops its end.
pub(super) async fn serve_local(node: Arc<Node>, stream: DuplexStream, session: Session) {
    Connection::new(node, Socket::Local(stream), session).run().await;
}

/// Agrees on the keys of an encrypted connection.
async fn handshake(stream: &mut TcpStream) -> io::Result<()> {
    let done = time::timeout(Duration::from_millis(TLS_HANDSHAKE_MS_MAX), stream.handshake()).await;
    done.unwrap_or_else(|_| Err(io::Error::new(io::ErrorKind::TimedOut, "the TLS handshake took too long")))
}

/// The reason why a new connection is refused, if it is.
pub(super) fn refusal(node: &Node, peer: SocketAddr) -> Option<&'static [u8]> {
    let config = node.config();
    if node.clients.len() >= config.maxclients {
        return Some(b"-ERR max number of clients reached\r\n");
    }
    if is_kept_out(node, peer) {
        return Some(
            b"-DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the \
              default user. In this mode connections are only accepted from the loopback interface. Set a password \
              (requirepass), or set protected-mode to no.\r\n",
        );
    }
    None
}

/// True if protected mode refuses a client with this address.
pub(super) fn is_kept_out(node: &Node, peer: SocketAddr) -> bool {
    node.config().protected_mode && !peer.ip().to_canonical().is_loopback() && access::is_open(node)
}

struct Connection {
    node: Arc<Node>,
    stream: Socket,
    session: Session,
    /// Input that is not a complete request yet, or comes after a request that waits. Mostly empty, because
    /// requests are read into the scratch buffers.
    input: Vec<u8>,
    /// Length that `input` must have before it is decoded again.
    needed: usize,
    /// Replies that the socket did not take at once. The first `sent` bytes are sent already.
    output: Vec<u8>,
    sent: usize,
    /// True if the connection ends once `output` is sent.
    closing: bool,
    /// True while `output` is held back because its writes are not in the log yet.
    held_back: bool,
    /// Set while `output` is held back because its writes were not sent to the replicas yet.
    unsent: Option<Unsent>,
    /// Time since which more bytes wait than the soft limit allows.
    over_since: Option<Instant>,
}

impl Drop for Connection {
    /// Removes the client from the registry and ends its WATCH, however the connection ends, even by a panic
    /// in a command.
    fn drop(&mut self) {
        self.session.watch.end(&self.node.keyspace);
        if self.unsent.is_some() {
            self.node.replication.feeds.sent.leave(self.session.client.id);
        }
        self.node.monitors.remove(&self.session.client);
        if self.session.client.outbox.was_over_limit() {
            self.node.stats.count(Counter::OutputLimitDisconnections, 1);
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
            if let Err(reason) = stopped {
                return reason;
            }
        }
    }

    /// Reads, runs and writes until there is nothing to do, or a request waits for something.
    fn poll_batches(&mut self, cx: &mut Context<'_>) -> Poll<Result<Suspend, CloseReason>> {
        loop {
            self.check_limit()?;
            if let Some(barrier) = ready!(self.poll_sent(cx))? {
                return Poll::Ready(Ok(Suspend::held(barrier)));
            }
            let flushed = self.poll_pushes(cx)?.is_ready();
            if self.closing && flushed {
                return Poll::Ready(Err(CloseReason::Asked));
            }
            if self.closing || self.output.len() - self.sent > UNSENT_BYTES_MAX {
                return Poll::Pending;
            }
            let suspend = ready!(self.poll_requests(cx))?;
            if !suspend.outcome.barriers.is_empty()
                || suspend.outcome.forwarded.is_some()
                || suspend.blocked_on.is_some()
            {
                return Poll::Ready(Ok(suspend));
            }
            if suspend.yields {
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
        }
    }

    /// Runs the requests that are there, or reads some first.
    fn poll_requests(&mut self, cx: &mut Context<'_>) -> Poll<Result<Suspend, CloseReason>> {
        SCRATCH.with_borrow_mut(|scratch| {
            scratch.clear();
            let mut suspend = if self.input.is_empty() {
                let mut buffer = ReadBuf::new(&mut scratch.input);
                ready!(Pin::new(&mut self.stream).poll_read(cx, &mut buffer))
                    .map_err(|_| CloseReason::Gone)?;
                let filled = buffer.filled().len();
                if filled == 0 {
                    return Poll::Ready(Err(CloseReason::Gone));
                }
                self.session.client.traffic.read(filled);
                let input = std::mem::take(&mut scratch.input);
                let (consumed, suspend) = self.run_requests(&input[..filled], scratch);
                self.input.extend_from_slice(&input[consumed..filled]);
                scratch.input = input;
                suspend
            } else {
                if self.input.len() < self.needed {
                    self.input
                        .reserve(READ_BYTES.max((self.needed - self.input.len()).min(self.input.len())));
                    ready!(self.poll_more(cx))?;
                }
                let mut input = std::mem::take(&mut self.input);
                let (consumed, suspend) = self.run_requests(&input, scratch);
                if consumed < input.len() {
                    input.drain(..consumed);
                    self.input = input;
                }
                suspend
            };
            busy_poll::served();
            if !scratch.output.is_empty() || suspend.outcome.forwarded.is_some() {
                self.note_unsent(suspend.outcome.unsent);
            }
            if suspend.outcome.forwarded.is_some() {
                suspend.own.extend_from_slice(&scratch.output);
            } else if !suspend.outcome.barriers.is_empty() || self.unsent.is_some() {
                self.output.extend_from_slice(&scratch.output);
            } else if suspend.blocked_on.is_none()
                && !self.closing
                && (1..=DEFERRED_BYTES_MAX).contains(&scratch.output.len())
            {
                // Writes that follow each other wake their clients less often. This saves a tenth of the
                // processor time with 50 clients at pipeline 16.
                self.output.extend_from_slice(&scratch.output);
                suspend.yields = true;
            } else {
                self.answer(cx, &scratch.output)?;
            }
            Poll::Ready(Ok(suspend))
        })
    }

    /// Ends the connection if more bytes wait than `client-output-buffer-limit` allows.
    fn check_limit(&mut self) -> Result<(), CloseReason> {
        let unsent = (self.output.len() - self.sent) as u64;
        self.session.client.unsent_bytes.store(unsent as usize, Ordering::Relaxed);
        if unsent <= READ_BYTES as u64 {
            self.over_since = None;
            return Ok(());
        }
        if !self.session.authenticated && unsent > UNAUTHENTICATED_UNSENT_BYTES_MAX as u64 {
            tracing::debug!(
                id = self.session.client.id,
                "closing a client that takes no replies and owes a password"
            );
            return Err(CloseReason::Gone);
        }
        let config = self.node.config();
        let subscribed = self.session.subscribed();
        let limit = if subscribed { config.output_limit_pubsub } else { config.output_limit_normal };
        let over_soft = limit.soft_bytes > 0 && unsent > limit.soft_bytes;
        self.over_since = if over_soft { self.over_since.or_else(|| Some(Instant::now())) } else { None };
        let soft = Duration::from_secs(limit.soft_s);
        let over_long = self.over_since.is_some_and(|since| since.elapsed() >= soft);
        if limit.hard_bytes > 0 && unsent > limit.hard_bytes || over_long {
            tracing::warn!(id = self.session.client.id, unsent, "closing a client that takes no replies");
            self.node.stats.count(Counter::OutputLimitDisconnections, 1);
            return Err(CloseReason::Gone);
        }
        Ok(())
    }

    /// Runs every complete request in `input`, up to [`BATCH_REPLY_BYTES_MAX`] of replies. Returns the number
    /// of bytes that were used, and the event that the last request waits for.
    fn run_requests(&mut self, input: &[u8], scratch: &mut Scratch) -> (usize, Suspend) {
        access::refresh(&self.node, &mut self.session);
        let mut batch = RequestBatch::new(&self.node, time::now_ms());
        self.session.client.input_bytes.store(input.len(), Ordering::Relaxed);
        // CONFIG SET also protects programs whose connections stay open for months.
        self.session.consistency = self.session.asked_consistency.unwrap_or(batch.config.consistency);
        if self.session.tracking.is_some() {
            // A reply then proves that the client has every push from before its request.
            self.session.client.outbox.take().iter().for_each(|push| scratch.output.extend_from_slice(push));
        }
        let (mut consumed, mut yields) = (0, false);
        let reply_bytes_max = if self.session.authenticated {
            BATCH_REPLY_BYTES_MAX
        } else {
            UNAUTHENTICATED_BATCH_REPLY_BYTES_MAX
        };
        let blocked_on = loop {
            if scratch.output.len() > reply_bytes_max {
                (self.needed, yields) = (0, true);
                break None;
            }
            match batch.next(&input[consumed..], &mut self.session, scratch) {
                Next::Ran { bytes } => consumed += bytes,
                Next::Blocked { bytes, on } => {
                    consumed += bytes;
                    // The input after it is decoded again later.
                    self.needed = 0;
                    break Some(on);
                }
                Next::Incomplete { needed } => {
                    self.needed = needed;
                    if (input.len() - consumed) as u64 > self.node.config().query_buffer_bytes_max {
                        tracing::warn!(
                            id = self.session.client.id,
                            "closing a client beyond client-query-buffer-limit"
                        );
                        self.node.stats.count(Counter::QueryLimitDisconnections, 1);
                        consumed = input.len();
                        self.closing = true;
                    }
                    break None;
                }
                Next::Later => {
                    self.needed = 0;
                    break None;
                }
                Next::Close => {
                    consumed = input.len();
                    self.closing = true;
                    break None;
                }
            }
        };
        self.session.client.input_bytes.store(input.len() - consumed, Ordering::Relaxed);
        let outcome = batch.end(&mut self.session);
        access::refresh(&self.node, &mut self.session);
        (consumed, Suspend { outcome, own: Vec::new(), blocked_on, yields })
    }

    /// Sends replies at once, if no others wait before them. Keeps the part that the socket does not take.
    fn answer(&mut self, cx: &mut Context<'_>, replies: &[u8]) -> Result<(), CloseReason> {
        let mut rest = replies;
        if self.output.is_empty() {
            while !rest.is_empty() {
                match self.stream.poll_write(cx, rest) {
                    Poll::Ready(Ok(written)) => {
                        self.session.client.traffic.wrote(written);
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

    /// Sends waiting replies and pushed messages. Messages leave the outbox only as fast as the client reads
    /// them, so the limit of the outbox bounds them.
    fn poll_pushes(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), CloseReason>> {
        loop {
            let flushed = self.poll_flush(cx)?;
            let room = if flushed.is_ready() { PUSHED_BYTES } else { 0 };
            match self.session.client.outbox.poll_take(cx, &mut self.output, room) {
                Taken::Closed => return Poll::Ready(Err(CloseReason::Asked)),
                Taken::Some => {}
                Taken::Nothing => return flushed.map(Ok),
            }
        }
    }

    /// Sends waiting replies.
    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), CloseReason>> {
        while self.sent < self.output.len() {
            let written = ready!(self.stream.poll_write(cx, &self.output[self.sent..]));
            let written = written.map_err(|_| CloseReason::Gone)?;
            self.sent += written;
            self.session.client.traffic.wrote(written);
            self.session.client.unsent_bytes.store(self.output.len() - self.sent, Ordering::Relaxed);
        }
        self.sent = 0;
        if self.output.capacity() > READ_BYTES {
            self.output = Vec::new();
        } else {
            self.output.clear();
        }
        Poll::Ready(Ok(()))
    }

    /// Reads more input after that in `input`.
    fn poll_more(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), CloseReason>> {
        let read = ready!(pin!(self.stream.read_buf(&mut self.input)).poll(cx));
        match read {
            Ok(0) | Err(_) => Poll::Ready(Err(CloseReason::Gone)),
            Ok(bytes) => {
                self.session.client.traffic.read(bytes);
                Poll::Ready(Ok(()))
            }
        }
    }
}
