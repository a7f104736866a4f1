//! Connections to nodes, used by the cluster client and the node's proxy.
//!
//! # Layout
//!
//! - [`RespConnection`]: a socket with a reply decoder.
//! - [`link`]: a persistent link to a node. Connects lazily and reconnects after a failure.
//! - [`pipeline`]: a single connection used by a link. Sends requests and receives replies in order.
//! - [`dialer`]: opens the cluster client's connections, through another node if necessary.
//! - [`handshake`]: connection setup for the cluster client (RESP3 negotiation and AUTH).
//! - [`request`]: request and result types for links.

mod dialer;
mod handshake;
mod link;
mod pipeline;
mod request;

use std::io;

use bytes::{Buf, BytesMut};
use futures_util::FutureExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest, Ready};

pub(crate) use self::dialer::{Dialer, NodeConnector};
pub use self::link::{Connector, NodeLink};
pub use self::request::{Failure, LinkRequest, Replies, Reply, RequestResult};
use crate::net::TcpStream;
use crate::nonblocking::READ_BYTES;
use crate::time::{Instant, timeout_at};
use crate::tls::ClientTls;
use shared::resp::{Protocol, ReplyDecoder, Value, write};

/// A connection to a server that speaks RESP.
#[derive(Debug)]
pub struct RespConnection {
    /// The socket.
    pub stream: TcpStream,
    /// The reply decoder. Defaults to RESP2.
    pub decoder: ReplyDecoder,
    /// Bytes received but not yet decoded.
    pub input: BytesMut,
}

impl RespConnection {
    /// Opens a connection, encrypted if `tls` is given.
    ///
    /// # Errors
    /// Fails on an I/O error or a timeout, or if either side cannot verify the other's certificate.
    pub async fn open(
        host: &str,
        port: u16,
        tls: Option<&ClientTls>,
        deadline: Instant,
    ) -> io::Result<RespConnection> {
        let stream = timeout_at(deadline, TcpStream::connect_with(host, port, tls)).await??;
        Ok(RespConnection::new(stream))
    }

    fn new(stream: TcpStream) -> RespConnection {
        RespConnection { stream, decoder: ReplyDecoder::new(Protocol::Resp2), input: BytesMut::new() }
    }

    /// True if the peer has neither closed the connection nor sent anything.
    pub fn is_idle(&self) -> bool {
        let read = self.stream.try_read(&mut [0]);
        self.input.is_empty() && read.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
    }

    /// Sends bytes.
    ///
    /// # Errors
    /// Fails on an I/O error or a timeout.
    pub async fn write(&mut self, bytes: &[u8], deadline: Instant) -> io::Result<()> {
        timeout_at(deadline, self.stream.write_all(bytes)).await?
    }

    /// Reads a reply.
    ///
    /// # Errors
    /// Fails on an I/O error, a timeout, or an invalid reply.
    pub async fn read(&mut self, deadline: Instant) -> io::Result<Value> {
        let length = timeout_at(deadline, self.wait_for_reply()).await??;
        self.decoder.take(&mut self.input, length).map_err(io::Error::other)
    }

    /// Sends one command.
    pub(crate) async fn send(&mut self, argv: &[impl AsRef<[u8]>], deadline: Instant) -> io::Result<()> {
        let mut request = Vec::new();
        write::request(&mut request, argv);
        self.write(&request, deadline).await
    }

    /// Sends one command and reads its reply.
    pub(crate) async fn call(&mut self, argv: &[&str], deadline: Instant) -> io::Result<Value> {
        self.send(argv, deadline).await?;
        self.read(deadline).await
    }

    /// Waits until the socket is readable or, if there is `output` to send, writable.
    pub(crate) async fn ready(&self, output: &[u8]) -> io::Result<Ready> {
        let both = Interest::READABLE | Interest::WRITABLE;
        self.stream.ready(if output.is_empty() { Interest::READABLE } else { both }).await
    }

    /// Reads once without waiting. Returns true if any bytes arrived.
    pub(crate) fn try_fill(&mut self) -> io::Result<bool> {
        // Decoded replies share the buffer, so reserving usually allocates a new one.
        if self.input.capacity() - self.input.len() < READ_BYTES / 4 {
            self.input.reserve(READ_BYTES);
        }
        // Unlike `try_read`, this treats a short read as a drained socket, which saves a system call.
        match tokio::task::unconstrained(self.stream.read_buf(&mut self.input)).now_or_never().transpose()? {
            Some(0) => Err(io::Error::other("the server closed the connection")),
            read => Ok(read.is_some()),
        }
    }

    /// Returns the length of the first buffered reply, or `None` if it is incomplete. Skips pushes, which are
    /// purely informational on a connection without subscriptions.
    ///
    /// # Errors
    /// Fails if the reply is invalid.
    pub fn find_reply(&mut self) -> io::Result<Option<usize>> {
        while let Some(length) = self.decoder.find(&self.input).map_err(io::Error::other)? {
            if self.input.first() != Some(&b'>') {
                return Ok(Some(length));
            }
            self.input.advance(length);
        }
        Ok(None)
    }

    /// Like [`RespConnection::find_reply`], but waits until the reply is complete.
    ///
    /// # Errors
    /// Fails on an I/O error or an invalid reply.
    pub async fn wait_for_reply(&mut self) -> io::Result<usize> {
        loop {
            if let Some(length) = self.find_reply()? {
                return Ok(length);
            }
            if self.stream.read_buf(&mut self.input).await? == 0 {
                return Err(io::Error::other("the server closed the connection"));
            }
        }
    }
}
