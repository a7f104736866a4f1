//! Accepts connections and hands them off to the runtime that serves them.

use std::io;
use std::net::SocketAddr;

use parking_lot::Mutex;

use super::super::tcp::{self, ToSocketAddrs};
use super::super::tls::{TlsSession, TlsStream};
use super::{TcpStream, Transport};

/// Accepts connections, which start out unencrypted.
pub struct TcpListener(tcp::TcpListener);

impl TcpListener {
    /// Listens on an address.
    ///
    /// # Errors
    ///
    /// Fails if the address is in use, is not local, or requires privileges.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<TcpListener> {
        tcp::TcpListener::bind(address).await.map(TcpListener)
    }

    /// Waits for the next connection.
    ///
    /// # Errors
    ///
    /// Fails if the OS cannot accept the connection, for example because the process has too many open files.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        let (stream, peer) = self.0.accept().await?;
        Ok((TcpStream(Transport::Plain(stream)), peer))
    }

    /// Returns the listening address.
    ///
    /// # Errors
    ///
    /// Fails if the OS cannot report the socket's address.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

/// Listens on an address, using the current runtime. An IPv6 listener does not accept IPv4 connections, so
/// IPv4 needs a separate listener.
///
/// # Errors
///
/// Fails if the address is in use, is not local, or requires privileges.
pub fn listen(address: SocketAddr, backlog: u32) -> io::Result<TcpListener> {
    tcp::listen(address, backlog).map(TcpListener)
}

/// A connection being handed over from the runtime that accepted it to the runtime that will serve it. It is
/// not registered with either runtime.
#[derive(Debug)]
pub struct DetachedStream {
    socket: tcp::DetachedStream,
    session: Option<Box<TlsSession>>,
}

impl DetachedStream {
    /// Detaches a connection from the current runtime.
    ///
    /// # Errors
    ///
    /// Fails if the runtime cannot deregister the socket.
    pub fn from(stream: TcpStream) -> io::Result<DetachedStream> {
        let (socket, session) = match stream.0 {
            Transport::Plain(socket) => (socket, None),
            Transport::Encrypted(stream) => {
                let (socket, session) = stream.into_inner().into_parts();
                (socket, Some(Box::new(session)))
            }
        };
        Ok(DetachedStream { socket: tcp::DetachedStream::from(socket)?, session })
    }

    /// Attaches the connection to the current runtime.
    ///
    /// # Errors
    ///
    /// Fails if the runtime cannot register the socket.
    pub fn attach(self) -> io::Result<TcpStream> {
        let socket = self.socket.attach()?;
        Ok(TcpStream(match self.session {
            None => Transport::Plain(socket),
            Some(session) => {
                Transport::Encrypted(Box::new(Mutex::new(TlsStream::from_parts(socket, *session))))
            }
        }))
    }
}
