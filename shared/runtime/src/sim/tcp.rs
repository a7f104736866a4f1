//! A simulated machine's sockets. Extends turmoil's sockets with non-blocking calls.

use std::future::poll_fn;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::BufMut;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};
use tokio::time::{Sleep, sleep};

pub use turmoil::ToSocketAddrs;

/// Maximum bytes per read.
const READ_BYTES: usize = 16 * 1024;

/// Time after which a connection that accepts no data fails. turmoil never retransmits, so a sender with a
/// full window would otherwise never learn that its peer closed the connection during a partition.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// A TCP connection.
#[derive(Debug)]
pub struct TcpStream {
    stream: Mutex<turmoil::net::TcpStream>,
    local: SocketAddr,
    peer: SocketAddr,
    /// The [`STALL_TIMEOUT`], while a write is waiting.
    stall: Mutex<Option<Pin<Box<Sleep>>>>,
}

impl TcpStream {
    fn from_turmoil(stream: turmoil::net::TcpStream) -> io::Result<TcpStream> {
        let (local, peer) = (stream.local_addr()?, stream.peer_addr()?);
        Ok(TcpStream { stream: Mutex::new(stream), local, peer, stall: Mutex::default() })
    }

    /// Connects to an address.
    ///
    /// # Errors
    ///
    /// Fails if nothing is listening at the address, or it is unreachable on the simulated network.
    pub async fn connect(to: impl ToSocketAddrs) -> io::Result<TcpStream> {
        TcpStream::from_turmoil(turmoil::net::TcpStream::connect(to).await?)
    }

    /// Returns the local address.
    ///
    /// # Errors
    ///
    /// Never fails in the simulation.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.local)
    }

    /// Returns the peer's address.
    ///
    /// # Errors
    ///
    /// Never fails in the simulation.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.peer)
    }

    /// No-op: every write is already sent as a separate segment.
    ///
    /// # Errors
    ///
    /// Never fails in the simulation.
    pub fn set_nodelay(&self, _: bool) -> io::Result<()> {
        Ok(())
    }

    /// Reads available bytes without blocking. Must not be called while another task is waiting on the
    /// connection.
    ///
    /// # Errors
    ///
    /// Fails with `WouldBlock` if no data is available. Any other error means the connection is broken.
    pub fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut buffer = ReadBuf::new(buffer);
        match self.read(&mut Context::from_waker(Waker::noop()), &mut buffer) {
            Poll::Ready(read) => read.map(|()| buffer.filled().len()),
            Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
        }
    }

    /// Like [`TcpStream::try_read`], but appends to a buffer.
    ///
    /// # Errors
    ///
    /// Fails with `WouldBlock` if no data is available. Any other error means the connection is broken.
    pub fn try_read_buf(&self, buffer: &mut impl BufMut) -> io::Result<usize> {
        let mut bytes = vec![0; READ_BYTES];
        let read = self.try_read(&mut bytes)?;
        buffer.put_slice(&bytes[..read]);
        Ok(read)
    }

    /// Waits for data and reads it without consuming it.
    ///
    /// # Errors
    ///
    /// Fails if the connection is lost before any data arrives.
    pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut buffer = ReadBuf::new(buffer);
        poll_fn(|cx| self.stream.lock().poll_peek(cx, &mut buffer)).await?;
        Ok(buffer.filled().len())
    }

    /// Writes without blocking and returns the number of bytes written.
    ///
    /// # Errors
    ///
    /// Fails with `WouldBlock` if the socket is not writable. Any other error means the connection is broken.
    pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.lock().try_write(bytes).inspect(|_| *self.stall.lock() = None)
    }

    /// Waits until the connection is ready for any of the requested operations.
    ///
    /// # Errors
    ///
    /// Fails if the connection has not been writable for a long time.
    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        poll_fn(|cx| {
            let (mut stream, mut ready) = (self.stream.lock(), Ready::EMPTY);
            let mut byte = [0];
            if interest.is_readable() && stream.poll_peek(cx, &mut ReadBuf::new(&mut byte)).is_ready() {
                ready |= Ready::READABLE;
            }
            if interest.is_writable() {
                let is_writable = pin!(stream.writable()).poll(cx).is_ready();
                self.check_stall(cx, is_writable)?;
                if is_writable {
                    ready |= Ready::WRITABLE;
                }
            }
            if ready.is_empty() { Poll::Pending } else { Poll::Ready(Ok(ready)) }
        })
        .await
    }

    /// Fails once the connection has not been writable for [`STALL_TIMEOUT`].
    fn check_stall(&self, cx: &mut Context<'_>, is_writable: bool) -> io::Result<()> {
        let mut stall = self.stall.lock();
        if is_writable {
            *stall = None;
        } else if stall.get_or_insert_with(|| Box::pin(sleep(STALL_TIMEOUT))).as_mut().poll(cx).is_ready() {
            return Err(io::ErrorKind::TimedOut.into());
        }
        Ok(())
    }

    fn read(&self, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream.lock()).poll_read(cx, buffer)
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.read(cx, buffer)
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut *self.stream.lock()).poll_write(cx, bytes);
        self.check_stall(cx, written.is_ready())?;
        written
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream.lock()).poll_shutdown(cx)
    }
}

/// Accepts connections.
pub struct TcpListener(turmoil::net::TcpListener);

impl TcpListener {
    /// Listens on an address, which must be 0.0.0.0 or loopback.
    ///
    /// # Errors
    ///
    /// Fails if the port is in use, or the address is unsupported.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<TcpListener> {
        turmoil::net::TcpListener::bind(address).await.map(TcpListener)
    }

    /// Waits for the next connection.
    ///
    /// # Errors
    ///
    /// Fails only if the simulated network reports an error for the socket.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        let (stream, peer) = self.0.accept().await?;
        Ok((TcpStream::from_turmoil(stream)?, peer))
    }

    /// Returns the listening address.
    ///
    /// # Errors
    ///
    /// Fails only if the simulated network reports an error for the socket.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

/// Listens on an address, which must be 0.0.0.0 or loopback.
///
/// # Errors
///
/// Fails if the port is in use, or the address is unsupported.
pub fn listen(address: SocketAddr, _: u32) -> io::Result<TcpListener> {
    match pin!(turmoil::net::TcpListener::bind(address)).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(listener) => listener.map(TcpListener),
        Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
    }
}

/// No-op: in the simulation, a peer's connections are always closed when it goes down.
///
/// # Errors
///
/// Never fails in the simulation.
pub fn keep_alive(_: &TcpStream, _: Duration) -> io::Result<()> {
    Ok(())
}

/// A connection being handed over between simulated threads.
#[derive(Debug)]
pub struct DetachedStream(TcpStream);

impl DetachedStream {
    /// Detaches a connection.
    ///
    /// # Errors
    ///
    /// Never fails in the simulation.
    pub fn from(stream: TcpStream) -> io::Result<DetachedStream> {
        Ok(DetachedStream(stream))
    }

    /// Returns the connection.
    ///
    /// # Errors
    ///
    /// Never fails in the simulation.
    pub fn attach(self) -> io::Result<TcpStream> {
        Ok(self.0)
    }
}

/// Returns the address of a simulated machine.
///
/// # Errors
///
/// Never fails.
pub async fn resolve(host: &str) -> io::Result<Vec<IpAddr>> {
    Ok(vec![turmoil::lookup(host)])
}
