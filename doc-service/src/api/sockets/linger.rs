//! A socket that closes gracefully, so the client can read the last message, but never waits indefinitely.
//!
//! Closing a socket with unread bytes makes TCP reset the connection. The client then loses unread data, such
//! as the close frame or error response. The service therefore reads and discards incoming bytes for a while,
//! as HTTP servers do ("lingering close").
//!
//! A client that never reads would keep a response in memory and tie up a connection, so it is eventually
//! disconnected.

use std::future::Future;
use std::io;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use parking_lot::Mutex;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Sleep, sleep, timeout};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};

use super::direct::SharedSocket;
use super::incoming::{InboundLimiter, PermitState};

/// Grace period after closing a connection, during which the client can read the close reason and stop
/// sending.
const LINGER_MAX: Duration = Duration::from_secs(5);

/// Timeout for a client that stops reading.
const STALL_MAX: Duration = Duration::from_secs(30);

/// Size of the discard buffer.
const WASTE_BYTES: usize = 16 * 1024;

/// Bytes read per system call when the caller's buffer is smaller. This lets idle WebSockets have tiny
/// buffers without slowing down large messages.
const READ_AHEAD_BYTES: usize = 16 * 1024;

/// A socket that performs a lingering close when dropped. It keeps its connection slot until the close
/// completes.
pub(super) struct LingeringSocket {
    socket: Arc<Mutex<SharedSocket>>,
    /// Bytes that did not fit in the last caller's buffer.
    unread: Bytes,
    incoming: Arc<InboundLimiter>,
    permit: PermitState,
    /// Timer that runs while the client is not reading.
    stalled: Option<Pin<Box<Sleep>>>,
}

impl LingeringSocket {
    pub(super) fn new(stream: TcpStream, incoming: Arc<InboundLimiter>) -> LingeringSocket {
        let socket = Arc::new(Mutex::new(SharedSocket::new(stream)));
        let _ = incoming.socket.set(Arc::downgrade(&socket));
        LingeringSocket { socket, unread: Bytes::new(), incoming, permit: PermitState::None, stalled: None }
    }

    /// Runs a write, and fails if the client reads nothing for [`STALL_MAX`].
    fn write_with<T>(
        &mut self,
        context: &mut Context<'_>,
        work: impl FnOnce(Pin<&mut TcpStream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let mut socket = self.socket.lock();
        socket.is_busy = true;
        let is_drained = socket.poll_backlog(context)?.is_ready();
        let done = if is_drained { work(socket.stream()?, context) } else { Poll::Pending };
        if done.is_ready() {
            self.stalled = None;
            return done;
        }
        let stalled = self.stalled.get_or_insert_with(|| Box::pin(sleep(STALL_MAX)));
        stalled.as_mut().poll(context).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }

    fn read_ahead(&mut self, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let mut socket = self.socket.lock();
        if !self.unread.is_empty() {
            into.put_slice(&self.unread.split_to(self.unread.len().min(into.remaining())));
        } else if into.remaining() >= READ_AHEAD_BYTES {
            return socket.stream()?.poll_read(context, into);
        } else {
            let mut buffer = [MaybeUninit::uninit(); READ_AHEAD_BYTES];
            let mut buffer = ReadBuf::uninit(&mut buffer);
            ready!(socket.stream()?.poll_read(context, &mut buffer))?;
            let (first, rest) = buffer.filled().split_at(buffer.filled().len().min(into.remaining()));
            into.put_slice(first);
            self.unread = Bytes::copy_from_slice(rest);
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncRead for LingeringSocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let LingeringSocket { incoming, permit, .. } = &mut *self;
        ready!(incoming.poll_permit(permit, context))?;
        let before = into.filled().len();
        ready!(self.read_ahead(context, into))?;
        self.incoming.record_bytes(into.filled().len() - before);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for LingeringSocket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.write_with(context, |stream, context| stream.poll_write(context, bytes))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = self.write_with(context, |stream, context| stream.poll_flush(context));
        flushed.map_ok(|()| self.socket.lock().is_busy = false)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.socket.lock().stream()?.poll_shutdown(context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.write_with(context, |stream, context| stream.poll_write_vectored(context, parts))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }
}

impl Drop for LingeringSocket {
    fn drop(&mut self) {
        // During shutdown, no runtime is available to run the lingering close.
        if let (Some(stream), Ok(_)) =
            (self.socket.lock().stream.take(), tokio::runtime::Handle::try_current())
        {
            task::spawn(linger(stream, self.incoming.clone()));
        }
    }
}

async fn linger(mut stream: TcpStream, incoming: Arc<InboundLimiter>) {
    let farewell = async {
        stream.shutdown().await?;
        let mut waste = vec![0; WASTE_BYTES];
        while stream.read(&mut waste).await? > 0 {}
        io::Result::Ok(())
    };
    tokio::select! {
        biased;
        () = incoming.evicted() => {}
        _ = timeout(LINGER_MAX, farewell) => {}
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::net::TcpListener;
    use rustidocs_runtime::time::Instant;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::super::incoming::tests::unauthenticated;
    use super::*;

    async fn pair() -> (LingeringSocket, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (server, _) = listener.accept().await.unwrap();
        (LingeringSocket::new(server, Arc::new(unauthenticated())), client)
    }

    #[tokio::test(start_paused = true)]
    async fn client_that_never_reads_times_out() {
        let (mut server, _client) = pair().await;
        let started = Instant::now();
        let ended = server.write_all(&vec![0; 64 << 20]).await;
        assert_eq!(ended.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert!(started.elapsed() >= STALL_MAX);
    }

    #[tokio::test]
    async fn small_reads_return_all_bytes_in_order() {
        let (mut server, mut client) = pair().await;
        client.write_all(&Vec::from_iter(0..=255)).await.unwrap();
        for expected in 0..=255 {
            assert_eq!(server.read_u8().await.unwrap(), expected);
        }
    }

    #[tokio::test]
    async fn direct_writes_are_completed_and_never_interleaved() {
        const LARGE: usize = 16 << 20;
        let (mut server, mut client) = pair().await;
        let socket = server.socket.clone();
        server.write_u8(1).await.unwrap();
        assert!(!socket.lock().try_write(vec![9]), "a frame may be incomplete until the flush");
        server.flush().await.unwrap();
        assert!(socket.lock().try_write(vec![2; LARGE]));
        assert!(!socket.lock().try_write(vec![9]), "the socket should be full");
        task::spawn(async move {
            server.write_u8(3).await?;
            server.flush().await?;
            super::super::direct::finish_writes(&server.incoming).await;
            io::Result::Ok(())
        });
        let mut received = vec![0; LARGE + 2];
        client.read_exact(&mut received).await.unwrap();
        assert!(received == [vec![1], vec![2; LARGE], vec![3]].concat());
        // Now the task has nothing of its own to write.
        assert!(socket.lock().try_write(vec![4; LARGE + 2]));
        timeout(STALL_MAX, client.read_exact(&mut received)).await.unwrap().unwrap();
    }

    #[tokio::test]
    async fn client_that_keeps_reading_receives_all_data() {
        let (mut server, mut client) = pair().await;
        let writing = task::spawn(async move { server.write_all(&vec![7; 16 << 20]).await });
        let mut all = Vec::new();
        client.read_to_end(&mut all).await.unwrap();
        assert_eq!(all.len(), 16 << 20);
        writing.await.unwrap().unwrap();
    }
}
