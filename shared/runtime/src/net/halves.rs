//! The read and write halves of a connection, which let a task read and write concurrently.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::super::tcp;
use super::{EncryptedStream, fill};

/// The read half.
#[derive(Debug)]
pub struct ReadHalf<'a>(pub(super) Half<'a, tcp::ReadHalf<'a>>);

/// The write half.
#[derive(Debug)]
pub struct WriteHalf<'a>(pub(super) Half<'a, tcp::WriteHalf<'a>>);

/// One half of a plaintext connection, or a reference to a whole TLS connection.
#[derive(Debug)]
pub(super) enum Half<'a, P> {
    Plain(P),
    Encrypted(&'a EncryptedStream),
}

impl AsyncRead for ReadHalf<'_> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match &mut self.get_mut().0 {
            Half::Plain(half) => Pin::new(half).poll_read(cx, buffer),
            Half::Encrypted(stream) => {
                stream.lock().poll_read(cx, &mut |bytes| fill(buffer, bytes)).map_ok(drop)
            }
        }
    }
}

impl AsyncWrite for WriteHalf<'_> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().0 {
            Half::Plain(half) => Pin::new(half).poll_write(cx, bytes),
            Half::Encrypted(stream) => stream.lock().poll_write(cx, bytes),
        }
    }

    /// No-op: written bytes have already been handed to the OS.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().0 {
            Half::Plain(half) => Pin::new(half).poll_shutdown(cx),
            Half::Encrypted(stream) => stream.lock().poll_shutdown(cx),
        }
    }
}
