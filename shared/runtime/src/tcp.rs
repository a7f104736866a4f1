//! The plain TCP sockets underlying [`super::net`].

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use rustix::net::sockopt;
use tokio::net::TcpSocket;

pub use tokio::net::{TcpListener, TcpStream, ToSocketAddrs};

/// Listens on an address, using the current runtime. An IPv6 listener does not accept IPv4 connections, so
/// IPv4 needs a separate listener.
///
/// # Errors
///
/// Fails if the address is in use, is not local, or requires privileges.
pub fn listen(address: SocketAddr, backlog: u32) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    if address.is_ipv6() {
        sockopt::set_ipv6_v6only(&socket, true)?;
    }
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(backlog)
}

/// Enables TCP keepalive as redis-server does. The first probe is sent after the given idle time. Three more
/// follow at intervals of one third of that time, and then the connection is dropped.
///
/// # Errors
///
/// Fails if the OS rejects a socket option, for example because `after` is zero or too long.
pub fn keep_alive(stream: &TcpStream, after: Duration) -> io::Result<()> {
    sockopt::set_socket_keepalive(stream, true)?;
    sockopt::set_tcp_keepidle(stream, after)?;
    sockopt::set_tcp_keepintvl(stream, (after / 3).max(Duration::from_secs(1)))?;
    sockopt::set_tcp_keepcnt(stream, 3)?;
    Ok(())
}

/// A connection being handed over from the runtime that accepted it to the runtime that will serve it. It is
/// not registered with either runtime.
#[derive(Debug)]
pub struct DetachedStream(std::net::TcpStream);

impl DetachedStream {
    /// Detaches a connection from the current runtime.
    ///
    /// # Errors
    ///
    /// Fails if the runtime cannot deregister the socket.
    pub fn from(stream: TcpStream) -> io::Result<DetachedStream> {
        stream.into_std().map(DetachedStream)
    }

    /// Attaches the connection to the current runtime.
    ///
    /// # Errors
    ///
    /// Fails if the runtime cannot register the socket.
    pub fn attach(self) -> io::Result<TcpStream> {
        TcpStream::from_std(self.0)
    }
}

/// Resolves a host name.
///
/// # Errors
///
/// Fails if the name is unknown, or the resolver does not respond.
pub async fn resolve(host: &str) -> io::Result<Vec<IpAddr>> {
    Ok(tokio::net::lookup_host((host, 0)).await?.map(|address| address.ip()).collect())
}
