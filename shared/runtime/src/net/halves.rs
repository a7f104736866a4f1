//! The halves of a connection, for a task that reads and writes at the same time.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::super::tcp;
use super::{Encrypted, fill};

/// The half for reading.
#[derive(Debug)]
pub struct ReadHalf<'a>(pub(super) Half<'a, tcp::ReadHalf<'a>>);

/// The half for writing.
#[derive(Debug)]
pub struct WriteHalf<'a>(pub(super) Half<'a, tcp::WriteHalf<'a>>);

/// A half of a plain connection, or the whole of an encrypted one.
#[derive(Debug)]
pub(super) enum Half<'a, P> {
    Plain(P),
    Encrypted(&'a Encrypted),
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

    /// Does nothing: written bytes are with the system already.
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
