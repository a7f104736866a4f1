//! Plain TCP sockets, under [`super::net`].

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use rustix::net::sockopt;
use tokio::net::TcpSocket;

pub use tokio::net::tcp::{ReadHalf, WriteHalf};
pub use tokio::net::{TcpListener, TcpStream, ToSocketAddrs};

/// Listens on an address, on the current runtime. A listener on an IPv6 address takes no IPv4 connections.
/// They need a listener of their own.
///
/// # Errors
///
/// The address is in use, does not belong to this machine, or needs privileges.
pub fn listen(address: SocketAddr, backlog: u32) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    if address.is_ipv6() {
        sockopt::set_ipv6_v6only(&socket, true)?;
    }
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(backlog)
}

/// Makes the system check that a silent peer still exists, as in redis-server. The first probe comes after
/// this time. Three more follow, each after a third of it. Then the connection breaks.
///
/// # Errors
///
/// The system refuses a socket option, for example because `after` is zero or too long.
pub fn keep_alive(stream: &TcpStream, after: Duration) -> io::Result<()> {
    sockopt::set_socket_keepalive(stream, true)?;
    sockopt::set_tcp_keepidle(stream, after)?;
    sockopt::set_tcp_keepintvl(stream, (after / 3).max(Duration::from_secs(1)))?;
    sockopt::set_tcp_keepcnt(stream, 3)?;
    Ok(())
}

/// A connection without a runtime. It is on its way from the runtime that accepted it to the one that serves
/// it.
#[derive(Debug)]
pub struct Detached(std::net::TcpStream);

impl Detached {
    /// Takes a connection from the runtime of this thread.
    ///
    /// # Errors
    ///
    /// The runtime cannot deregister the socket.
    pub fn from(stream: TcpStream) -> io::Result<Detached> {
        stream.into_std().map(Detached)
    }

    /// Gives the connection to the runtime of this thread.
    ///
    /// # Errors
    ///
    /// The runtime cannot register the socket.
    pub fn attach(self) -> io::Result<TcpStream> {
        TcpStream::from_std(self.0)
    }
}

/// Returns the addresses of a host.
///
/// # Errors
///
/// The name is not known, or nobody answers.
pub async fn resolve(host: &str) -> io::Result<Vec<IpAddr>> {
    Ok(tokio::net::lookup_host((host, 0)).await?.map(|address| address.ip()).collect())
}
