//! The kinds of ends that a connection can have.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::unix::UnixStream;
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};

/// The node's end of a connection.
pub(super) enum Socket {
    /// A client on the network.
    Tcp(TcpStream),
    /// A client on the Unix socket.
    Unix(UnixStream),
    /// A client inside this process.
    Local(DuplexStream),
}

impl Socket {
    /// Returns the TCP stream. Replication and the import of slots need one.
    pub(super) fn tcp(&mut self) -> Option<&mut TcpStream> {
        match self {
            Socket::Tcp(stream) => Some(stream),
            Socket::Unix(_) | Socket::Local(_) => None,
        }
    }

    /// Writes the bytes that the other end takes now, and returns their number.
    #[inline]
    pub(super) fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self {
            Socket::Tcp(stream) => Pin::new(stream).poll_write(cx, bytes),
            Socket::Unix(stream) => Pin::new(stream).poll_write(cx, bytes),
            Socket::Local(stream) => Pin::new(stream).poll_write(cx, bytes),
        }
    }
}

impl AsyncRead for Socket {
    #[inline]
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Socket::Tcp(stream) => Pin::new(stream).poll_read(cx, buffer),
            Socket::Unix(stream) => Pin::new(stream).poll_read(cx, buffer),
            Socket::Local(stream) => Pin::new(stream).poll_read(cx, buffer),
        }
    }
}
