//! Reads and writes on a socket without waiting, for tasks with several duties.

use std::io;

use bytes::BytesMut;

use super::net::TcpStream;

/// Buffer space for one read, bytes.
pub const READ_BYTES: usize = 64 * 1024;

/// Writes as many bytes as the socket takes now, and returns their number.
///
/// # Errors
///
/// The connection is broken, and this call has written nothing. A full socket is not an error.
pub fn write(stream: &TcpStream, bytes: &[u8]) -> io::Result<usize> {
    write_with(bytes, |bytes| stream.try_write(bytes))
}

fn write_with(bytes: &[u8], mut try_write: impl FnMut(&[u8]) -> io::Result<usize>) -> io::Result<usize> {
    let mut written = 0;
    while written < bytes.len() {
        match try_write(&bytes[written..]) {
            Ok(more) => written += more,
            // The other side may have got the bytes before an error, and the caller must know that. The next
            // call returns the error.
            Err(error) if written > 0 || error.kind() == io::ErrorKind::WouldBlock => break,
            Err(error) => return Err(error),
        }
    }
    Ok(written)
}

/// Reads once. Returns true if there were any bytes.
///
/// # Errors
///
/// The other side has closed the connection, or it is broken.
pub fn read(stream: &TcpStream, input: &mut BytesMut) -> io::Result<bool> {
    input.reserve(READ_BYTES);
    match stream.try_read_buf(input) {
        Ok(0) => Err(io::Error::other("the server closed the connection")),
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(false),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_that_were_written_before_an_error_are_counted() {
        let mut results = [Ok(3), Err(io::ErrorKind::ConnectionReset.into())].into_iter();
        assert_eq!(write_with(b"INCR k", |_| results.next().unwrap()).unwrap(), 3);
        let mut gone = |_: &[u8]| Err(io::ErrorKind::ConnectionReset.into());
        assert_eq!(write_with(b"R k", &mut gone).unwrap_err().kind(), io::ErrorKind::ConnectionReset);
    }
}
