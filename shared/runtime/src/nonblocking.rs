//! Non-blocking socket reads and writes, for tasks that also do other work.

use std::io;
use std::task::Poll;

use bytes::BytesMut;

use super::net::TcpStream;
use crate::time::{Instant, sleep_until};

/// Read buffer size in bytes.
pub const READ_BYTES: usize = 64 * 1024;

/// Writes as much as possible without blocking and returns the byte count.
///
/// # Errors
///
/// Fails if the connection is broken and this call wrote nothing. A full send buffer is not an error.
pub fn write(stream: &TcpStream, bytes: &[u8]) -> io::Result<usize> {
    write_with(bytes, |bytes| stream.try_write(bytes))
}

fn write_with(bytes: &[u8], mut try_write: impl FnMut(&[u8]) -> io::Result<usize>) -> io::Result<usize> {
    let mut written = 0;
    while written < bytes.len() {
        match try_write(&bytes[written..]) {
            Ok(more) => written += more,
            // The peer may have received the bytes written before an error, so report them. The next call
            // returns the error.
            Err(error) if written > 0 || error.kind() == io::ErrorKind::WouldBlock => break,
            Err(error) => return Err(error),
        }
    }
    Ok(written)
}

/// Performs a single read from the socket. Returns true if any bytes were read.
///
/// # Errors
///
/// Fails if the connection is broken or was closed by the peer.
pub fn read(stream: &TcpStream, input: &mut BytesMut) -> io::Result<bool> {
    input.reserve(READ_BYTES);
    match stream.try_read_buf(input) {
        Ok(0) => Err(io::Error::other("the server closed the connection")),
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(false),
        Err(error) => Err(error),
    }
}

/// Lets the tasks that are ready run first, so that their output can share a write. Unlike tokio's
/// `yield_now`, this does not poll for I/O, which would cost a system call.
pub async fn after_ready_tasks() {
    let mut has_yielded = false;
    std::future::poll_fn(|context| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// Waits until the deadline, or forever if there is none.
pub(crate) async fn wait_until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}

/// Waits for `future`, or forever if there is none. Intended for optional branches of `select!`.
pub async fn or_pending<T>(future: Option<impl Future<Output = T>>) -> T {
    match future {
        Some(future) => future.await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_bytes_written_before_an_error() {
        let mut results = [Ok(3), Err(io::ErrorKind::ConnectionReset.into())].into_iter();
        assert_eq!(write_with(b"INCR k", |_| results.next().unwrap()).unwrap(), 3);
        let mut gone = |_: &[u8]| Err(io::ErrorKind::ConnectionReset.into());
        assert_eq!(write_with(b"R k", &mut gone).unwrap_err().kind(), io::ErrorKind::ConnectionReset);
    }
}
