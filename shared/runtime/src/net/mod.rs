//! TCP connections, plain or encrypted. Above this module, nothing knows which of them it has.
//!
//! A connection begins plain. [`TcpStream::with_client_tls`] and [`TcpStream::with_server_tls`] encrypt it.

mod halves;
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

use self::halves::Half;
pub use self::halves::{ReadHalf, WriteHalf};
pub use self::listener::{Detached, TcpListener, listen};
pub use super::tcp::resolve;
pub use tokio::io::Interest;

/// First byte of every TLS handshake (RFC 8446, 5.1).
const TLS_HANDSHAKE_RECORD: u8 = 22;

type Encrypted = Mutex<TlsStream<tcp::TcpStream>>;

/// A connection.
#[derive(Debug)]
pub struct TcpStream(Link);

#[derive(Debug)]
enum Link {
    Plain(tcp::TcpStream),
    /// The methods that share a reference need the lock. Only one task uses a connection, so it never waits.
    Encrypted(Box<Encrypted>),
}

impl TcpStream {
    /// Connects to an address.
    ///
    /// # Errors
    ///
    /// The name cannot be resolved, or none of its addresses accepts the connection.
    pub async fn connect(to: impl ToSocketAddrs) -> io::Result<TcpStream> {
        tcp::TcpStream::connect(to).await.map(|stream| TcpStream(Link::Plain(stream)))
    }

    /// Connects to a server, for small writes that are sent at once. With `tls`, the connection is encrypted.
    ///
    /// # Errors
    ///
    /// `AddrNotAvailable` if `port` is 0. Also if the connection or the TLS handshake fails.
    pub async fn connect_with(host: &str, port: u16, tls: Option<&ClientTls>) -> io::Result<TcpStream> {
        if port == 0 {
            // A node tells port 0 for connections that it does not accept.
            let why = if tls.is_some() { "it has no port for TLS" } else { "it has no port without TLS" };
            return Err(io::Error::new(io::ErrorKind::AddrNotAvailable, why));
        }
        let stream = TcpStream::connect((host, port)).await?;
        stream.set_nodelay(true)?;
        let Some(tls) = tls else { return Ok(stream) };
        let mut stream = stream.with_client_tls(tls, host)?;
        stream.handshake().await?;
        Ok(stream)
    }

    /// Encrypts the connection as a client of `host`, a name or an IP address.
    ///
    /// # Errors
    ///
    /// The connection is encrypted already, `host` is not a valid name, or the TLS session cannot be set up.
    pub fn with_client_tls(self, tls: &ClientTls, host: &str) -> io::Result<TcpStream> {
        self.encrypted(|stream| tls.connect(stream, host))
    }

    /// Encrypts the connection as a server.
    ///
    /// # Errors
    ///
    /// The connection is encrypted already, or the TLS session cannot be set up.
    pub fn with_server_tls(self, tls: &ServerTls) -> io::Result<TcpStream> {
        self.encrypted(|stream| tls.accept(stream))
    }

    fn encrypted(
        self,
        begin: impl FnOnce(tcp::TcpStream) -> io::Result<TlsStream<tcp::TcpStream>>,
    ) -> io::Result<TcpStream> {
        match self.0 {
            Link::Plain(stream) => Ok(TcpStream(Link::Encrypted(Box::new(Mutex::new(begin(stream)?))))),
            Link::Encrypted(_) => Err(io::Error::other("the connection is encrypted already")),
        }
    }

    /// Completes the TLS handshake; on a plain connection it returns at once. Without this call, the first
    /// read or write does it.
    ///
    /// # Errors
    ///
    /// The connection breaks, or one side does not trust the other. The error says why.
    pub async fn handshake(&mut self) -> io::Result<()> {
        let Link::Encrypted(stream) = &mut self.0 else { return Ok(()) };
        let stream = stream.get_mut();
        let done = poll_fn(|cx| stream.poll_handshake(cx)).await;
        if done.is_err() {
            // If a socket is closed while it has unread bytes, the system takes the reason back.
            let ended = poll_fn(|cx| stream.poll_end(cx));
            let _ended = timeout(Duration::from_millis(TLS_REASON_MS_MAX), ended).await;
        }
        done
    }

    /// True if the other side of a plain connection begins with a TLS handshake. Waits for its first byte,
    /// which stays there to be read.
    ///
    /// # Errors
    ///
    /// The connection breaks before a byte arrives.
    pub async fn begins_with_tls(&self) -> io::Result<bool> {
        let Link::Plain(stream) = &self.0 else { return Ok(false) };
        let mut first = [0];
        let read = stream.peek(&mut first).await?;
        Ok(read > 0 && first == [TLS_HANDSHAKE_RECORD])
    }

    /// True if the connection is encrypted.
    pub fn is_encrypted(&self) -> bool {
        matches!(self.0, Link::Encrypted(_))
    }

    /// Tells the other side of an encrypted connection that no more comes, if its socket takes that at once.
    /// On a plain connection, the system does this.
    pub fn say_goodbye(&mut self) {
        if let Link::Encrypted(stream) = &mut self.0 {
            let _said = stream.get_mut().poll_goodbye(&mut Context::from_waker(Waker::noop()));
        }
    }

    fn with_socket<T>(&self, question: impl FnOnce(&tcp::TcpStream) -> T) -> T {
        match &self.0 {
            Link::Plain(stream) => question(stream),
            Link::Encrypted(stream) => question(stream.lock().socket()),
        }
    }

    /// Address of this end.
    ///
    /// # Errors
    ///
    /// The system cannot report the address of the socket.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.with_socket(tcp::TcpStream::local_addr)
    }

    /// Address of the other end.
    ///
    /// # Errors
    ///
    /// The socket is no longer connected.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.with_socket(tcp::TcpStream::peer_addr)
    }

    /// Sends small writes at once.
    ///
    /// # Errors
    ///
    /// The system refuses the socket option.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        self.with_socket(|stream| stream.set_nodelay(nodelay))
    }

    /// Reads the bytes that have arrived.
    ///
    /// # Errors
    ///
    /// `WouldBlock` if no bytes have arrived. Any other error means that the connection is broken.
    pub fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        match &self.0 {
            Link::Plain(stream) => stream.try_read(buffer),
            Link::Encrypted(stream) => {
                let mut buffer = ReadBuf::new(buffer);
                at_once(|cx| stream.lock().poll_read(cx, &mut |bytes| fill(&mut buffer, bytes)))
            }
        }
    }

    /// Reads like [`TcpStream::try_read`], to the end of a buffer.
    ///
    /// # Errors
    ///
    /// `WouldBlock` if no bytes have arrived. Any other error means that the connection is broken.
    pub fn try_read_buf(&self, buffer: &mut impl BufMut) -> io::Result<usize> {
        match &self.0 {
            Link::Plain(stream) => stream.try_read_buf(buffer),
            Link::Encrypted(stream) => at_once(|cx| {
                stream.lock().poll_read(cx, &mut |bytes| {
                    let taken = bytes.len().min(buffer.remaining_mut());
                    buffer.put_slice(&bytes[..taken]);
                    taken
                })
            }),
        }
    }

    /// Writes the bytes that the socket takes now, and returns their number.
    ///
    /// # Errors
    ///
    /// `WouldBlock` if the socket takes nothing now; the next write must then begin with the same bytes. Any
    /// other error means that the connection is broken.
    pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        match &self.0 {
            Link::Plain(stream) => stream.try_write(bytes),
            Link::Encrypted(stream) => at_once(|cx| stream.lock().poll_write(cx, bytes)),
        }
    }

    /// Waits until the connection is ready for one of these operations.
    ///
    /// # Errors
    ///
    /// The runtime is shutting down. A broken connection may show only in the next read or write.
    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        match &self.0 {
            Link::Plain(stream) => stream.ready(interest).await,
            Link::Encrypted(stream) => poll_fn(|cx| stream.lock().poll_ready(cx, interest)).await,
        }
    }

    /// Waits until there are bytes to read.
    ///
    /// # Errors
    ///
    /// The runtime is shutting down. A broken connection may show only in the next read or write.
    pub async fn readable(&self) -> io::Result<()> {
        self.ready(Interest::READABLE).await.map(drop)
    }

    /// Waits until the socket takes bytes.
    ///
    /// # Errors
    ///
    /// The runtime is shutting down. A broken connection may show only in the next read or write.
    pub async fn writable(&self) -> io::Result<()> {
        self.ready(Interest::WRITABLE).await.map(drop)
    }

    /// Splits the connection into a half for reading and one for writing. One task uses both.
    pub fn split(&mut self) -> (ReadHalf<'_>, WriteHalf<'_>) {
        match &mut self.0 {
            Link::Plain(stream) => {
                let (reader, writer) = stream.split();
                (ReadHalf(Half::Plain(reader)), WriteHalf(Half::Plain(writer)))
            }
            Link::Encrypted(stream) => {
                (ReadHalf(Half::Encrypted(stream)), WriteHalf(Half::Encrypted(stream)))
            }
        }
    }
}

/// Runs an operation that must not wait.
fn at_once<T>(operation: impl FnOnce(&mut Context<'_>) -> Poll<io::Result<T>>) -> io::Result<T> {
    match operation(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(done) => done,
        Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
    }
}

/// Puts as many bytes into a buffer as it has room for, and returns their number.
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
            Link::Plain(stream) => Pin::new(stream).poll_read(cx, buffer),
            Link::Encrypted(stream) => {
                stream.get_mut().poll_read(cx, &mut |bytes| fill(buffer, bytes)).map_ok(drop)
            }
        }
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().0 {
            Link::Plain(stream) => Pin::new(stream).poll_write(cx, bytes),
            Link::Encrypted(stream) => stream.get_mut().poll_write(cx, bytes),
        }
    }

    /// Does nothing: written bytes are with the system already.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().0 {
            Link::Plain(stream) => Pin::new(stream).poll_shutdown(cx),
            Link::Encrypted(stream) => stream.get_mut().poll_shutdown(cx),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().0 {
            Link::Plain(stream) => Pin::new(stream).poll_write_vectored(cx, parts),
            Link::Encrypted(stream) => {
                let first = parts.iter().find(|part| !part.is_empty());
                stream.get_mut().poll_write(cx, first.map_or(&[][..], |part| &part[..]))
            }
        }
    }

    fn is_write_vectored(&self) -> bool {
        matches!(&self.0, Link::Plain(stream) if stream.is_write_vectored())
    }
}

/// Makes the system check that a silent peer still exists. The first probe comes after this time.
///
/// # Errors
///
/// The system refuses a socket option, for example because `after` is zero or too long.
pub fn keep_alive(stream: &TcpStream, after: Duration) -> io::Result<()> {
    stream.with_socket(|stream| tcp::keep_alive(stream, after))
}
