//! Lets a room write small messages straight to a client's socket, without waking the client's task.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker, ready};

use bytes::{Buf, Bytes};
use parking_lot::Mutex;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::Instant;
use shared::protocol::heartbeat::PART_BYTES_MAX;
use tokio::io::AsyncWrite;
use tokio::sync::watch;
use tokio_tungstenite::tungstenite::protocol::frame::FrameHeader;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};

use super::incoming::InboundLimiter;
use crate::auth::{AccessRole, Action};
use crate::runtime::metrics::Metrics;
use crate::runtime::outbox::DirectWriter;

/// Size of a frame header for a message of up to [`PART_BYTES_MAX`] bytes (RFC 6455, 5.2).
const HEADER_BYTES_MAX: usize = 4;

/// A socket that the client's task and its room both write to.
#[derive(Debug)]
pub(super) struct SharedSocket {
    /// `None` once the connection is closed.
    pub(super) stream: Option<TcpStream>,
    /// True from a write by the client's task until its flush, when a frame may be incomplete.
    pub(super) is_busy: bool,
    /// Wakes the client's task to send the backlog.
    task: Waker,
    /// The part of a direct write that did not fit in the socket. It must be sent before anything else.
    backlog: Bytes,
    /// The time of the last direct write.
    written_at: Option<Instant>,
}

impl SharedSocket {
    pub(super) fn new(stream: TcpStream) -> SharedSocket {
        SharedSocket {
            stream: Some(stream),
            is_busy: false,
            task: Waker::noop().clone(),
            backlog: Bytes::new(),
            written_at: None,
        }
    }

    pub(super) fn stream(&mut self) -> io::Result<Pin<&mut TcpStream>> {
        self.stream.as_mut().map(Pin::new).ok_or_else(|| io::ErrorKind::NotConnected.into())
    }

    pub(super) fn poll_backlog(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while let Some(stream) = self.stream.as_mut().filter(|_| !self.backlog.is_empty()) {
            match ready!(Pin::new(stream).poll_write(context, &self.backlog))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                written => self.backlog.advance(written),
            }
        }
        Poll::Ready(Ok(()))
    }

    /// Accepts whole frames, unless an earlier write is unfinished.
    pub(super) fn try_write(&mut self, frames: Vec<u8>) -> bool {
        let is_idle = !self.is_busy && self.backlog.is_empty();
        let Some(stream) = self.stream.as_ref().filter(|_| is_idle) else { return false };
        // The client's task reports any error when it retries.
        let written = stream.try_write(&frames).unwrap_or(0);
        self.written_at = Some(Instant::now());
        if written < frames.len() {
            self.backlog = Bytes::from(frames).slice(written..);
            self.task.wake_by_ref();
        }
        true
    }
}

/// Returns the time at which a room last wrote straight to a client's socket.
pub(super) fn last_write(incoming: &InboundLimiter) -> Option<Instant> {
    incoming.socket.get()?.upgrade()?.lock().written_at
}

/// Sends whatever direct writes leave unsent. Returns if the connection fails.
pub(super) async fn finish_writes(incoming: &InboundLimiter) {
    let Some(socket) = incoming.socket.get().and_then(Weak::upgrade) else { return };
    std::future::poll_fn(|context| {
        let mut socket = socket.lock();
        socket.task.clone_from(context.waker());
        if ready!(socket.poll_backlog(context)).is_ok() { Poll::Pending } else { Poll::Ready(()) }
    })
    .await;
}

/// Frames messages for a y-websocket client.
#[derive(Debug)]
pub(super) struct DirectWebSocket {
    pub(super) socket: Weak<Mutex<SharedSocket>>,
    /// The client's role, unless the document never needs to be redacted for readers.
    pub(super) role: Option<watch::Receiver<AccessRole>>,
    pub(super) metrics: Arc<Metrics>,
}

impl DirectWriter for DirectWebSocket {
    fn try_send(&self, messages: &[Bytes]) -> bool {
        let bytes: usize = messages.iter().map(Bytes::len).sum();
        if bytes > PART_BYTES_MAX
            || self.role.as_ref().is_some_and(|role| !Action::ReadHistory.is_allowed_for(*role.borrow()))
        {
            return false;
        }
        let header = FrameHeader { opcode: OpCode::Data(Data::Binary), ..FrameHeader::default() };
        let mut frames = Vec::with_capacity(bytes + messages.len() * HEADER_BYTES_MAX);
        for message in messages {
            // Writing to a vector cannot fail.
            let _ = header.format(message.len() as u64, &mut frames);
            frames.extend_from_slice(message);
        }
        let is_sent = self.socket.upgrade().is_some_and(|socket| socket.lock().try_write(frames));
        if is_sent {
            self.metrics.sent_bytes_total.inc_by(bytes as u64);
        }
        is_sent
    }
}
