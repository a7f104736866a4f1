//! Connections to nodes. The cluster client and the proxy of a node use them.
//!
//! # Layout
//!
//! - [`Connection`]: a socket that reads replies.
//! - [`link`]: the permanent link to a node. It connects when there is something to send, and again after a
//!   loss.
//! - [`pipeline`]: one connection of a link. It sends requests and receives their replies, in order.
//! - [`handshake`]: the start of a connection of the cluster client: RESP3 if the server knows it, and AUTH.
//! - [`request`]: requests on a link, and their results.

mod handshake;
mod link;
mod pipeline;
mod request;

use std::io;

use bytes::{Buf, BytesMut};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub(crate) use self::handshake::{NodeConnector, connect};
pub use self::link::{Connector, Link};
pub use self::request::{Answer, Failure, Replies, Reply, Request};
use crate::net::TcpStream;
use crate::time::{Instant, timeout_at};
use crate::tls::ClientTls;
use shared::resp::{Protocol, ReplyDecoder, Value};

/// A connection to a server that speaks RESP.
#[derive(Debug)]
pub struct Connection {
    /// The socket.
    pub stream: TcpStream,
    /// Reads replies as RESP2, unless changed.
    pub decoder: ReplyDecoder,
    /// Bytes that were received and not decoded yet.
    pub input: BytesMut,
}

impl Connection {
    /// Opens a connection. It is encrypted if `tls` is given.
    ///
    /// # Errors
    /// An error of the operating system, the deadline has passed, or one side does not believe the other.
    pub async fn open(
        host: &str,
        port: u16,
        tls: Option<&ClientTls>,
        deadline: Instant,
    ) -> io::Result<Connection> {
        let stream = timeout_at(deadline, TcpStream::connect_with(host, port, tls)).await??;
        Ok(Connection { stream, decoder: ReplyDecoder::new(Protocol::Resp2), input: BytesMut::new() })
    }

    /// True if the other side has neither closed the connection nor sent anything.
    pub fn is_quiet(&self) -> bool {
        let read = self.stream.try_read(&mut [0]);
        self.input.is_empty() && read.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
    }

    /// Sends bytes.
    ///
    /// # Errors
    /// An error of the operating system, or the deadline has passed.
    pub async fn write(&mut self, bytes: &[u8], deadline: Instant) -> io::Result<()> {
        timeout_at(deadline, self.stream.write_all(bytes)).await?
    }

    /// Reads a reply.
    ///
    /// # Errors
    /// An error of the operating system, the deadline has passed, or the reply is invalid.
    pub async fn read(&mut self, deadline: Instant) -> io::Result<Value> {
        let length = timeout_at(deadline, self.wait_for_reply()).await??;
        self.decoder.take(&mut self.input, length).map_err(io::Error::other)
    }

    /// The length of the reply at the beginning of the input; `None` if it is incomplete. Pushes are skipped.
    /// On a connection without subscriptions, they are only information about the server.
    ///
    /// # Errors
    /// The reply is invalid.
    pub fn find_reply(&mut self) -> io::Result<Option<usize>> {
        while let Some(length) = self.decoder.find(&self.input).map_err(io::Error::other)? {
            if self.input.first() != Some(&b'>') {
                return Ok(Some(length));
            }
            self.input.advance(length);
        }
        Ok(None)
    }

    /// Like [`Connection::find_reply`], but waits until the reply is complete.
    ///
    /// # Errors
    /// An error of the operating system, or the reply is invalid.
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
