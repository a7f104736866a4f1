//! A TLS session over a socket.
//!
//! Each write produces one TLS record. The data only counts as written once the socket has accepted the whole
//! record, since the peer cannot read a partial record. As with a plain socket, the caller can therefore tell
//! which data may have arrived if the connection is lost, and no flush is needed.

use std::cell::RefCell;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};

use super::session::{PlaintextSink, TlsEndpoint, TlsSession};

/// Maximum record payload in bytes (RFC 8446, 5.1).
const RECORD_BYTES: usize = 16 * 1024;

/// Number of ciphertext bytes per read.
const READ_BYTES: usize = 64 * 1024;

thread_local! {
    /// Ciphertext buffer, shared by all connections on a thread so that idle connections need no buffer of
    /// their own.
    static RECORDS: RefCell<Vec<u8>> = RefCell::new(vec![0; READ_BYTES]);
}

/// A TLS session over a socket.
#[derive(Debug)]
pub(crate) struct TlsStream<S> {
    socket: S,
    session: TlsSession,
    /// Length in bytes of the data in a partially written record. The next write must start with the same
    /// data.
    unfinished: usize,
    /// True once the handshake is complete and all handshake data has been sent.
    is_ready: bool,
    /// True once close_notify has been sent to the peer.
    sent_close_notify: bool,
    /// The error that terminated the read side. It is deferred until all previously received data has been
    /// read.
    broken: Option<io::Error>,
}

impl<S: AsyncRead + AsyncWrite + Unpin> TlsStream<S> {
    pub(super) fn new(socket: S, side: TlsEndpoint) -> TlsStream<S> {
        TlsStream::from_parts(socket, TlsSession::new(side))
    }

    pub(crate) fn from_parts(socket: S, session: TlsSession) -> TlsStream<S> {
        TlsStream { socket, session, unfinished: 0, is_ready: false, sent_close_notify: false, broken: None }
    }

    pub(crate) fn into_parts(self) -> (S, TlsSession) {
        (self.socket, self.session)
    }

    pub(crate) fn socket(&self) -> &S {
        &self.socket
    }

    /// Drives the handshake.
    pub(crate) fn poll_handshake(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.is_ready {
            self.session.advance()?;
            ready!(self.poll_flush(cx))?;
            if self.session.is_open {
                self.is_ready = true;
            } else if self.session.is_ended {
                let why = "the peer closed the connection during the TLS handshake";
                return Poll::Ready(Err(io::Error::new(io::ErrorKind::UnexpectedEof, why)));
            } else {
                ready!(self.poll_receive(cx, &mut |_| 0))?;
            }
        }
        Poll::Ready(Ok(()))
    }

    /// Reads data and returns the number of bytes read, or 0 at the end of the stream.
    pub(crate) fn poll_read(
        &mut self,
        cx: &mut Context<'_>,
        reader: PlaintextSink<'_>,
    ) -> Poll<io::Result<usize>> {
        if self.broken.is_none() {
            ready!(self.poll_handshake(cx))?;
        }
        // The first data may arrive with the end of the handshake.
        if self.session.has_data() {
            return Poll::Ready(Ok(self.session.take_data(reader)));
        }
        if let Some(error) = self.broken.take() {
            return Poll::Ready(Err(error));
        }
        let mut read = 0;
        while read == 0 && !self.session.is_ended && !self.session.has_data() {
            let received = ready!(self.poll_receive(cx, &mut |bytes| {
                let taken = reader(bytes);
                read += taken;
                taken
            }));
            match received {
                Err(error) if read > 0 => self.broken = Some(error),
                received => received?,
            }
        }
        Poll::Ready(Ok(read))
    }

    /// Writes some or all of `data` and returns the number of bytes written.
    pub(crate) fn poll_write(&mut self, cx: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.poll_handshake(cx))?;
        if self.unfinished == 0 {
            let record = &data[..data.len().min(RECORD_BYTES)];
            if record.is_empty() {
                return Poll::Ready(Ok(0));
            }
            self.session.encrypt(record)?;
            self.unfinished = record.len();
        }
        ready!(self.poll_flush(cx))?;
        match std::mem::take(&mut self.unfinished) {
            written if written <= data.len() => Poll::Ready(Ok(written)),
            _ => Poll::Ready(Err(io::Error::other("a write was retried with different data"))),
        }
    }

    /// Waits until the stream is readable or writable. As with a plain socket, an error marks the stream as
    /// ready and is returned by the next read or write. There may still be replies to read after a write has
    /// failed.
    pub(crate) fn poll_ready(&mut self, cx: &mut Context<'_>, interest: Interest) -> Poll<io::Result<Ready>> {
        let mut found = Ready::EMPTY;
        if interest.is_writable() && self.poll_flush(cx).is_ready() {
            found |= Ready::WRITABLE;
        }
        if interest.is_readable()
            && let Poll::Ready(readable) = self.poll_readable(cx)
        {
            self.broken = readable.err().or(self.broken.take());
            found |= Ready::READABLE;
        }
        if found.is_empty() { Poll::Pending } else { Poll::Ready(Ok(found)) }
    }

    fn poll_readable(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_handshake(cx))?;
        while !self.session.has_data() && !self.session.is_ended && self.broken.is_none() {
            ready!(self.poll_receive(cx, &mut |_| 0))?;
        }
        Poll::Ready(Ok(()))
    }

    /// Sends close_notify to the peer. Any further data from the peer is read and discarded.
    pub(crate) fn poll_close_notify(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.is_ready && !std::mem::replace(&mut self.sent_close_notify, true) {
            self.session.send_close_notify()?;
        }
        self.poll_flush(cx)
    }

    /// Like `poll_close_notify`, but also shuts down the socket's write side.
    pub(crate) fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_close_notify(cx))?;
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }

    /// Flushes pending data, then discards all input until the peer closes the connection.
    pub(crate) fn poll_drain(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_flush(cx))?;
        ready!(Pin::new(&mut self.socket).poll_shutdown(cx))?;
        RECORDS.with_borrow_mut(|records| {
            loop {
                let mut buffer = ReadBuf::new(records);
                ready!(Pin::new(&mut self.socket).poll_read(cx, &mut buffer))?;
                if buffer.filled().is_empty() {
                    return Poll::Ready(Ok(()));
                }
            }
        })
    }

    /// Reads from the socket once.
    fn poll_receive(&mut self, cx: &mut Context<'_>, reader: PlaintextSink<'_>) -> Poll<io::Result<()>> {
        let received = RECORDS.with_borrow_mut(|records| {
            let mut buffer = ReadBuf::new(records);
            ready!(Pin::new(&mut self.socket).poll_read(cx, &mut buffer))?;
            match buffer.filled_mut() {
                // Many peers close without close_notify. Higher-level protocols detect truncation.
                [] => {
                    self.session.is_ended = true;
                    Poll::Ready(Ok(()))
                }
                // After sending close_notify, discard further input.
                _ if self.sent_close_notify => Poll::Ready(Ok(())),
                records => Poll::Ready(self.session.receive(records, reader)),
            }
        });
        if matches!(received, Poll::Ready(Err(_))) {
            // Send the alert if that can be done without blocking.
            let _sent = self.poll_flush(cx);
        }
        received
    }

    /// Sends pending ciphertext.
    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.session.pending_ciphertext().is_empty() {
            match ready!(Pin::new(&mut self.socket).poll_write(cx, self.session.pending_ciphertext()))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                sent => self.session.mark_sent(sent),
            }
        }
        Poll::Ready(Ok(()))
    }
}
