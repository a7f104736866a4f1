//! Connection transport types.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::unix::UnixStream;
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};

/// The node's end of a connection.
pub(super) enum Socket {
    /// A network client.
    Tcp(TcpStream),
    /// A Unix socket client.
    Unix(UnixStream),
    /// An in-process client.
    Local(DuplexStream),
}

impl Socket {
    /// Returns the TCP stream, which replication and slot import require.
    pub(super) fn tcp(&mut self) -> Option<&mut TcpStream> {
        match self {
            Socket::Tcp(stream) => Some(stream),
            Socket::Unix(_) | Socket::Local(_) => None,
        }
    }

    /// Writes as much as possible without blocking and returns the byte count.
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
