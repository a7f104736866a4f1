//! New connections, and their way to the runtime that serves them.

use std::io;
use std::net::SocketAddr;

use parking_lot::Mutex;

use super::super::tcp::{self, ToSocketAddrs};
use super::super::tls::{Session, TlsStream};
use super::{Link, TcpStream};

/// Accepts connections. They are plain at first.
pub struct TcpListener(tcp::TcpListener);

impl TcpListener {
    /// Listens on an address.
    ///
    /// # Errors
    ///
    /// The address is in use, does not belong to this machine, or needs privileges.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<TcpListener> {
        tcp::TcpListener::bind(address).await.map(TcpListener)
    }

    /// Waits for the next connection.
    ///
    /// # Errors
    ///
    /// The system cannot accept the connection, for example because the process has too many open files.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        let (stream, peer) = self.0.accept().await?;
        Ok((TcpStream(Link::Plain(stream)), peer))
    }

    /// The address on which it listens.
    ///
    /// # Errors
    ///
    /// The system cannot report the address of the socket.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

/// Listens on an address, on the current runtime. A listener on an IPv6 address takes no IPv4 connections.
/// They need a listener of their own.
///
/// # Errors
///
/// The address is in use, does not belong to this machine, or needs privileges.
pub fn listen(address: SocketAddr, backlog: u32) -> io::Result<TcpListener> {
    tcp::listen(address, backlog).map(TcpListener)
}

/// A connection without a runtime. It is on its way from the runtime that accepted it to the one that serves
/// it.
#[derive(Debug)]
pub struct Detached {
    socket: tcp::Detached,
    session: Option<Box<Session>>,
}

impl Detached {
    /// Takes a connection from the runtime of this thread.
    ///
    /// # Errors
    ///
    /// The runtime cannot deregister the socket.
    pub fn from(stream: TcpStream) -> io::Result<Detached> {
        let (socket, session) = match stream.0 {
            Link::Plain(socket) => (socket, None),
            Link::Encrypted(stream) => {
                let (socket, session) = stream.into_inner().into_parts();
                (socket, Some(Box::new(session)))
            }
        };
        Ok(Detached { socket: tcp::Detached::from(socket)?, session })
    }

    /// Gives the connection to the runtime of this thread.
    ///
    /// # Errors
    ///
    /// The runtime cannot register the socket.
    pub fn attach(self) -> io::Result<TcpStream> {
        let socket = self.socket.attach()?;
        Ok(TcpStream(match self.session {
            None => Link::Plain(socket),
            Some(session) => Link::Encrypted(Box::new(Mutex::new(TlsStream::from_parts(socket, *session)))),
        }))
    }
}
