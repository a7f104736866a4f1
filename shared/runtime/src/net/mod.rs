//! Plaintext or encrypted TCP connections. The difference is invisible to higher layers.
//!
//! A connection starts as plaintext. [`TcpStream::with_client_tls`] and [`TcpStream::with_server_tls`]
//! encrypt it.

mod listener;

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::BufMut;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf, Ready};

use super::tcp::{self, ToSocketAddrs};
use super::time::timeout;
use super::tls::{ClientTls, ServerTls, TlsStream};
use shared::limits::TLS_REASON_MS_MAX;

pub use self::listener::{DetachedStream, TcpListener, listen};
pub use super::tcp::resolve;
pub use tokio::io::Interest;

/// First byte of every TLS handshake (RFC 8446, 5.1).
const TLS_HANDSHAKE_RECORD: u8 = 22;

/// The read half of a connection.
pub type ReadHalf<'a> = tokio::io::ReadHalf<&'a mut TcpStream>;

/// The write half of a connection.
pub type WriteHalf<'a> = tokio::io::WriteHalf<&'a mut TcpStream>;

/// A connection.
#[derive(Debug)]
pub struct TcpStream(Transport);

#[derive(Debug)]
enum Transport {
    Plain(tcp::TcpStream),
    /// The lock is needed by methods that take `&self`. It is never contended, because only one task uses a
    /// connection.
    Encrypted(Box<Mutex<TlsStream<tcp::TcpStream>>>),
}

impl TcpStream {
    /// Connects to an address.
    ///
    /// # Errors
    ///
    /// Fails if the name cannot be resolved, or none of its addresses accepts the connection.
    pub async fn connect(to: impl ToSocketAddrs) -> io::Result<TcpStream> {
        tcp::TcpStream::connect(to).await.map(|stream| TcpStream(Transport::Plain(stream)))
    }

    /// Connects to a server with Nagle's algorithm disabled. With `tls`, the connection is encrypted.
    ///
    /// # Errors
    ///
    /// Fails with `AddrNotAvailable` if `port` is 0. Also fails if the connection attempt or the TLS
    /// handshake fails.
    pub async fn connect_with(host: &str, port: u16, tls: Option<&ClientTls>) -> io::Result<TcpStream> {
        if port == 0 {
            // A node advertises port 0 for connection types it does not accept.
            let why =
                if tls.is_some() { "the node has no TLS port" } else { "the node has no plaintext port" };
            return Err(io::Error::new(io::ErrorKind::AddrNotAvailable, why));
        }
        let stream = TcpStream::connect((host, port)).await?;
        stream.set_nodelay(true)?;
        stream.start_tls(tls, host).await
    }

    /// Performs the client's TLS handshake if `tls` is given. `host` is the server's name or IP address.
    ///
    /// # Errors
    ///
    /// Fails if the TLS session cannot be set up or the handshake fails.
    pub async fn start_tls(self, tls: Option<&ClientTls>, host: &str) -> io::Result<TcpStream> {
        let Some(tls) = tls else { return Ok(self) };
        let mut stream = self.with_client_tls(tls, host)?;
        stream.handshake().await?;
        Ok(stream)
    }

    /// Starts a TLS client session on the connection. `host` is the server's name or IP address.
    ///
    /// # Errors
    ///
    /// Fails if the connection is already encrypted, `host` is not a valid name, or the TLS session cannot be
    /// set up.
    pub fn with_client_tls(self, tls: &ClientTls, host: &str) -> io::Result<TcpStream> {
        self.into_encrypted(|stream| tls.connect(stream, host))
    }

    /// Starts a TLS server session on the connection.
    ///
    /// # Errors
    ///
    /// Fails if the connection is already encrypted, or the TLS session cannot be set up.
    pub fn with_server_tls(self, tls: &ServerTls) -> io::Result<TcpStream> {
        self.into_encrypted(|stream| tls.accept(stream))
    }

    fn into_encrypted(
        self,
        begin: impl FnOnce(tcp::TcpStream) -> io::Result<TlsStream<tcp::TcpStream>>,
    ) -> io::Result<TcpStream> {
        match self.0 {
            Transport::Plain(stream) => {
                Ok(TcpStream(Transport::Encrypted(Box::new(Mutex::new(begin(stream)?)))))
            }
            Transport::Encrypted(_) => Err(io::Error::other("the connection is already encrypted")),
        }
    }

    /// Completes the TLS handshake, which otherwise happens on the first read or write. Returns immediately
    /// on a plaintext connection.
    ///
    /// # Errors
    ///
    /// Fails if the connection is lost or either side cannot verify the other. The error gives the reason.
    pub async fn handshake(&mut self) -> io::Result<()> {
        let Transport::Encrypted(stream) = &mut self.0 else { return Ok(()) };
        let stream = stream.get_mut();
        let done = poll_fn(|cx| stream.poll_handshake(cx)).await;
        if done.is_err() {
            // Closing a socket with unread data makes the OS discard the TLS alert that explains the failure.
            let ended = poll_fn(|cx| stream.poll_drain(cx));
            let _ended = timeout(Duration::from_millis(TLS_REASON_MS_MAX), ended).await;
        }
        done
    }

    /// Returns true if the first data received on a plaintext connection is a TLS handshake. Waits for the
    /// first byte without consuming it.
    ///
    /// # Errors
    ///
    /// Fails if the connection is lost before any data arrives.
    pub async fn peer_starts_tls_handshake(&self) -> io::Result<bool> {
        let Transport::Plain(stream) = &self.0 else { return Ok(false) };
        let mut first = [0];
        let read = stream.peek(&mut first).await?;
        Ok(read > 0 && first == [TLS_HANDSHAKE_RECORD])
    }

    /// True if the connection is encrypted.
    pub fn is_encrypted(&self) -> bool {
        matches!(self.0, Transport::Encrypted(_))
    }

    /// Sends a TLS close_notify alert, if that can be done without blocking. On a plaintext connection, the
    /// OS signals the end of the stream instead.
    pub fn send_close_notify(&mut self) {
        if let Transport::Encrypted(stream) = &mut self.0 {
            let _sent = stream.get_mut().poll_close_notify(&mut Context::from_waker(Waker::noop()));
        }
    }

    fn with_socket<T>(&self, question: impl FnOnce(&tcp::TcpStream) -> T) -> T {
        match &self.0 {
            Transport::Plain(stream) => question(stream),
            Transport::Encrypted(stream) => question(stream.lock().socket()),
        }
    }

    /// Returns the local address.
    ///
    /// # Errors
    ///
    /// Fails if the OS cannot report the socket's address.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.with_socket(tcp::TcpStream::local_addr)
    }

    /// Returns the peer's address.
    ///
    /// # Errors
    ///
    /// Fails if the socket is no longer connected.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.with_socket(tcp::TcpStream::peer_addr)
    }

    /// Sets whether small writes are sent immediately.
    ///
    /// # Errors
    ///
    /// Fails if the OS rejects the socket option.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        self.with_socket(|stream| stream.set_nodelay(nodelay))
    }

    /// Reads available bytes without blocking.
    ///
    /// # Errors
    ///
    /// Fails with `WouldBlock` if no data is available. Any other error means the connection is broken.
    pub fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        match &self.0 {
            Transport::Plain(stream) => stream.try_read(buffer),
            Transport::Encrypted(stream) => {
                let mut buffer = ReadBuf::new(buffer);
                poll_once(|cx| stream.lock().poll_read(cx, &mut |bytes| fill(&mut buffer, bytes)))
            }
        }
    }

    /// Like [`TcpStream::try_read`], but appends to a buffer.
    ///
    /// # Errors
    ///
    /// Fails with `WouldBlock` if no data is available. Any other error means the connection is broken.
    pub fn try_read_buf(&self, buffer: &mut impl BufMut) -> io::Result<usize> {
        match &self.0 {
            Transport::Plain(stream) => stream.try_read_buf(buffer),
            Transport::Encrypted(stream) => poll_once(|cx| {
                stream.lock().poll_read(cx, &mut |bytes| {
                    let taken = bytes.len().min(buffer.remaining_mut());
                    buffer.put_slice(&bytes[..taken]);
                    taken
                })
            }),
        }
    }

    /// Writes without blocking and returns the number of bytes written.
    ///
    /// # Errors
    ///
    /// Fails with `WouldBlock` if the socket is not writable; the next write must then start with the same
    /// bytes. Any other error means the connection is broken.
    pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        match &self.0 {
            Transport::Plain(stream) => stream.try_write(bytes),
            Transport::Encrypted(stream) => poll_once(|cx| stream.lock().poll_write(cx, bytes)),
        }
    }

    /// Waits until the connection is ready for any of the requested operations.
    ///
    /// # Errors
    ///
    /// Fails if the runtime is shutting down. A broken connection may not surface until the next read or
    /// write.
    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        match &self.0 {
            Transport::Plain(stream) => stream.ready(interest).await,
            Transport::Encrypted(stream) => poll_fn(|cx| stream.lock().poll_ready(cx, interest)).await,
        }
    }

    /// Waits until the socket is readable.
    ///
    /// # Errors
    ///
    /// Fails if the runtime is shutting down. A broken connection may not surface until the next read or
    /// write.
    pub async fn readable(&self) -> io::Result<()> {
        self.ready(Interest::READABLE).await.map(drop)
    }

    /// Splits the connection into read and write halves, for use by a single task.
    pub fn split(&mut self) -> (ReadHalf<'_>, WriteHalf<'_>) {
        tokio::io::split(self)
    }
}

/// Polls an operation once, without waiting.
fn poll_once<T>(operation: impl FnOnce(&mut Context<'_>) -> Poll<io::Result<T>>) -> io::Result<T> {
    match operation(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(done) => done,
        Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
    }
}

/// Copies as many bytes as fit into a buffer and returns the count.
fn fill(buffer: &mut ReadBuf<'_>, bytes: &[u8]) -> usize {
    let taken = bytes.len().min(buffer.remaining());
    buffer.put_slice(&bytes[..taken]);
    taken
}

impl AsyncRead for TcpStream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match &mut self.get_mut().0 {
            Transport::Plain(stream) => Pin::new(stream).poll_read(cx, buffer),
            Transport::Encrypted(stream) => {
                stream.get_mut().poll_read(cx, &mut |bytes| fill(buffer, bytes)).map_ok(drop)
            }
        }
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().0 {
            Transport::Plain(stream) => Pin::new(stream).poll_write(cx, bytes),
            Transport::Encrypted(stream) => stream.get_mut().poll_write(cx, bytes),
        }
    }

    /// No-op: written bytes have already been handed to the OS.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().0 {
            Transport::Plain(stream) => Pin::new(stream).poll_shutdown(cx),
            Transport::Encrypted(stream) => stream.get_mut().poll_shutdown(cx),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().0 {
            Transport::Plain(stream) => Pin::new(stream).poll_write_vectored(cx, parts),
            Transport::Encrypted(stream) => {
                let first = parts.iter().find(|part| !part.is_empty());
                stream.get_mut().poll_write(cx, first.map_or(&[][..], |part| &part[..]))
            }
        }
    }

    fn is_write_vectored(&self) -> bool {
        matches!(&self.0, Transport::Plain(stream) if stream.is_write_vectored())
    }
}

/// Enables TCP keepalive, sending the first probe after the given idle time.
///
/// # Errors
///
/// Fails if the OS rejects a socket option, for example because `after` is zero or too long.
pub fn keep_alive(stream: &TcpStream, after: Duration) -> io::Result<()> {
    stream.with_socket(|stream| tcp::keep_alive(stream, after))
}
