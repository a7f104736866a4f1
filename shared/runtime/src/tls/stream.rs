//! A socket with a TLS session on it.
//!
//! A write is one record. It counts as written when the socket has taken all of the record, because the other
//! side can read no part of one. So a writer knows what may have arrived when a connection breaks, as on a
//! plain socket, and there is nothing to flush.

use std::cell::RefCell;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};

use super::session::{Reader, Session, Side};

/// Most data in one record, bytes (RFC 8446, 5.1).
const RECORD_BYTES: usize = 16 * 1024;

/// Number of encrypted bytes that are read at once.
const READ_BYTES: usize = 64 * 1024;

thread_local! {
    /// Buffer for encrypted bytes. All connections of a thread share it, so that quiet ones need no memory.
    static RECORDS: RefCell<Vec<u8>> = RefCell::new(vec![0; READ_BYTES]);
}

/// A socket with a session on it.
#[derive(Debug)]
pub(crate) struct TlsStream<S> {
    socket: S,
    session: Session,
    /// Length of the data whose record the socket has not taken completely, bytes. The next write must begin
    /// with the same data.
    unfinished: usize,
    /// True once the handshake is complete and sent.
    is_ready: bool,
    /// True once the other side was told that no more comes.
    said_goodbye: bool,
    /// The error that ended the reading side, until a read returns it. What arrived before it is read first.
    broken: Option<io::Error>,
}

impl<S: AsyncRead + AsyncWrite + Unpin> TlsStream<S> {
    pub(super) fn new(socket: S, side: Side) -> TlsStream<S> {
        TlsStream::from_parts(socket, Session::new(side))
    }

    pub(crate) fn from_parts(socket: S, session: Session) -> TlsStream<S> {
        TlsStream { socket, session, unfinished: 0, is_ready: false, said_goodbye: false, broken: None }
    }

    pub(crate) fn into_parts(self) -> (S, Session) {
        (self.socket, self.session)
    }

    pub(crate) fn socket(&self) -> &S {
        &self.socket
    }

    /// Does the handshake.
    pub(crate) fn poll_handshake(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.is_ready {
            self.session.advance()?;
            ready!(self.poll_flush(cx))?;
            if self.session.is_open {
                self.is_ready = true;
            } else if self.session.is_ended {
                let why = "the other side ended the connection during the TLS handshake";
                return Poll::Ready(Err(io::Error::new(io::ErrorKind::UnexpectedEof, why)));
            } else {
                ready!(self.poll_receive(cx, &mut |_| 0))?;
            }
        }
        Poll::Ready(Ok(()))
    }

    /// Reads data, and returns its length. Zero means that no more comes.
    pub(crate) fn poll_read(&mut self, cx: &mut Context<'_>, reader: Reader<'_>) -> Poll<io::Result<usize>> {
        if self.broken.is_none() {
            ready!(self.poll_handshake(cx))?;
        }
        // The first data may come together with the end of the handshake.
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

    /// Writes the beginning of `data`, and returns its length.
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
            _ => Poll::Ready(Err(io::Error::other("a write did not repeat the data of the one before"))),
        }
    }

    /// Waits until data can be read or written. As on a plain socket, an error makes the stream ready: the
    /// next read or write returns it. Replies may have arrived before a write failed.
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

    /// Tells the other side that no more data comes. What it still sends is read and dropped.
    pub(crate) fn poll_goodbye(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.is_ready && !std::mem::replace(&mut self.said_goodbye, true) {
            self.session.say_goodbye()?;
        }
        self.poll_flush(cx)
    }

    /// Does the same, and ends the sending side of the socket.
    pub(crate) fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_goodbye(cx))?;
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }

    /// Sends what waits, and reads on until the other side has ended the connection. What it says is dropped.
    pub(crate) fn poll_end(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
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
    fn poll_receive(&mut self, cx: &mut Context<'_>, reader: Reader<'_>) -> Poll<io::Result<()>> {
        let received = RECORDS.with_borrow_mut(|records| {
            let mut buffer = ReadBuf::new(records);
            ready!(Pin::new(&mut self.socket).poll_read(cx, &mut buffer))?;
            match buffer.filled_mut() {
                // Many programs end without saying so. The protocols above know if something is missing.
                [] => {
                    self.session.is_ended = true;
                    Poll::Ready(Ok(()))
                }
                // Who has said goodbye wants no more.
                _ if self.said_goodbye => Poll::Ready(Ok(())),
                records => Poll::Ready(self.session.receive(records, reader)),
            }
        });
        if matches!(received, Poll::Ready(Err(_))) {
            // The other side is told why, if the socket takes it at once.
            let _told = self.poll_flush(cx);
        }
        received
    }

    /// Sends the encrypted bytes that wait.
    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.session.unsent().is_empty() {
            match ready!(Pin::new(&mut self.socket).poll_write(cx, self.session.unsent()))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                sent => self.session.sent(sent),
            }
        }
        Poll::Ready(Ok(()))
    }
}
