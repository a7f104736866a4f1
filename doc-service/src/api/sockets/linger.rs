//! A socket that closes in such a way that the client can read the last message, and that waits for no client
//! for ever.
//!
//! If a socket is closed while it has unread bytes, TCP resets the connection. The client then loses data
//! that it has not read yet, such as the close frame or the answer with the reason. Therefore the service
//! reads and drops incoming bytes for a while, as HTTP servers do ("lingering close").
//!
//! A client that reads nothing keeps an answer in memory and occupies a connection. The service closes it
//! after a while.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Sleep, sleep, timeout};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::incoming::{Incoming, PermitState};

/// Time that a closed client has to read the reason and to stop sending.
const LINGER_MAX: Duration = Duration::from_secs(5);

/// Time after which a client is closed if it reads nothing of what is written to it.
const STALL_MAX: Duration = Duration::from_secs(30);

/// Size of the buffer for dropped bytes.
const WASTE_BYTES: usize = 16 * 1024;

/// A socket that lingers when it is dropped. It keeps its place meanwhile.
pub(super) struct Lingering {
    stream: Option<TcpStream>,
    incoming: Arc<Incoming>,
    permit: PermitState,
    /// Runs while the client reads nothing.
    stalled: Option<Pin<Box<Sleep>>>,
}

impl Lingering {
    pub(super) fn new(stream: TcpStream, incoming: Arc<Incoming>) -> Lingering {
        Lingering { stream: Some(stream), incoming, permit: PermitState::None, stalled: None }
    }

    /// Runs a write, and fails if the client reads nothing for [`STALL_MAX`].
    fn write_with<T>(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        work: impl FnOnce(Pin<&mut TcpStream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let done = self.as_mut().with(|stream| work(stream, context));
        if done.is_ready() {
            self.stalled = None;
            return done;
        }
        let stalled = self.stalled.get_or_insert_with(|| Box::pin(sleep(STALL_MAX)));
        stalled.as_mut().poll(context).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }

    fn with<T>(
        self: Pin<&mut Self>,
        work: impl FnOnce(Pin<&mut TcpStream>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        match &mut self.get_mut().stream {
            Some(stream) => work(Pin::new(stream)),
            // Only `drop` takes the stream.
            None => Poll::Ready(Err(io::ErrorKind::NotConnected.into())),
        }
    }
}

impl AsyncRead for Lingering {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Lingering { incoming, permit, .. } = &mut *self;
        ready!(incoming.poll_permit(permit, context))?;
        let before = into.filled().len();
        ready!(self.as_mut().with(|stream| stream.poll_read(context, into)))?;
        self.incoming.note(into.filled().len() - before);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Lingering {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.write_with(context, |stream, context| stream.poll_write(context, bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.write_with(context, |stream, context| stream.poll_flush(context))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.with(|stream| stream.poll_shutdown(context))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.write_with(context, |stream, context| stream.poll_write_vectored(context, parts))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }
}

impl Drop for Lingering {
    fn drop(&mut self) {
        // When the service stops, there is no runtime on which the socket could linger.
        if let (Some(stream), Ok(_)) = (self.stream.take(), tokio::runtime::Handle::try_current()) {
            task::spawn(linger(stream, self.incoming.clone()));
        }
    }
}

async fn linger(mut stream: TcpStream, incoming: Arc<Incoming>) {
    let farewell = async {
        let shut = std::future::poll_fn(|context| Pin::new(&mut stream).poll_shutdown(context)).await;
        let mut waste = vec![0; WASTE_BYTES];
        while shut.is_ok() {
            stream.readable().await?;
            match stream.try_read(&mut waste) {
                Ok(0) => break,
                Err(error) if error.kind() != io::ErrorKind::WouldBlock => break,
                _ => {}
            }
        }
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

    use super::super::incoming::tests::stranger;
    use super::*;

    async fn pair() -> (Lingering, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (server, _) = listener.accept().await.unwrap();
        (Lingering::new(server, Arc::new(stranger())), client)
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_takes_nothing_is_let_go_after_a_while() {
        let (mut server, _client) = pair().await;
        let started = Instant::now();
        let ended = server.write_all(&vec![0; 64 << 20]).await;
        assert_eq!(ended.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert!(started.elapsed() >= STALL_MAX);
    }

    #[tokio::test]
    async fn one_that_reads_gets_everything() {
        let (mut server, mut client) = pair().await;
        let writing = task::spawn(async move { server.write_all(&vec![7; 16 << 20]).await });
        let mut all = Vec::new();
        client.read_to_end(&mut all).await.unwrap();
        assert_eq!(all.len(), 16 << 20);
        writing.await.unwrap().unwrap();
    }
}
