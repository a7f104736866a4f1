//! Node addresses: IP, ports and hostname.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;
use std::sync::Arc;

/// Maximum hostname length in bytes. The cluster bus encodes the length in a single byte.
const HOSTNAME_BYTES_MAX: usize = u8::MAX as usize;

/// A node's address for clients and peers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address {
    /// The IP address, or `None` if it is not known yet. A node discovers its own IP from the first peer that
    /// sends it MEET.
    pub ip: Option<IpAddr>,
    /// Client port; 0 if all clients use TLS.
    pub port: u16,
    /// TLS client port; 0 if none.
    pub tls_port: u16,
    /// Cluster bus port.
    pub bus_port: u16,
}

impl Address {
    /// Placeholder for an unknown address.
    pub const UNKNOWN: Address = Address { ip: None, port: 0, tls_port: 0, bus_port: 0 };

    /// Returns a copy of the address whose client port is the TLS or plaintext port, depending on the
    /// connection type.
    #[must_use]
    pub fn for_transport(self, encrypted: bool) -> Address {
        if encrypted { Address { port: self.tls_port, ..self } } else { self }
    }

    /// True if the two addresses share an IP and at least one port, and therefore belong to the same process.
    pub fn overlaps(&self, other: &Address) -> bool {
        let same = |port: u16, other: u16| port != 0 && port == other;
        self.ip == other.ip
            && (same(self.bus_port, other.bus_port)
                || same(self.port, other.port)
                || same(self.tls_port, other.tls_port))
    }

    /// The cluster bus address; `None` while the IP is unknown.
    pub fn bus(&self) -> Option<SocketAddr> {
        self.ip.map(|ip| SocketAddr::new(ip, self.bus_port))
    }

    /// The client address; `None` while the IP or port is unknown.
    pub fn client(&self) -> Option<SocketAddr> {
        self.ip.filter(|_| self.port != 0).map(|ip| SocketAddr::new(ip, self.port))
    }

    /// The IP as a string; empty while unknown, as in Redis.
    pub fn host(&self) -> String {
        self.ip.map(|ip| ip.to_string()).unwrap_or_default()
    }
}

/// A name that can be given to clients instead of an IP (`cluster-announce-hostname`); empty if unset. Cheap
/// to clone.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Hostname(Arc<str>);

/// A hostname validation error, worded as in redis-server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidHostname {
    /// Longer than 255 bytes.
    #[error("Hostnames must be less than 256 characters")]
    TooLong,
    /// Contains an invalid character, such as one that would split a `CLUSTER NODES` line.
    #[error("Hostnames may only contain alphanumeric characters, hyphens or dots")]
    Character,
}

impl Hostname {
    /// The name, if set.
    pub fn get(&self) -> Option<&str> {
        (!self.0.is_empty()).then_some(&*self.0)
    }
}

impl FromStr for Hostname {
    type Err = InvalidHostname;

    fn from_str(text: &str) -> Result<Hostname, InvalidHostname> {
        if text.len() > HOSTNAME_BYTES_MAX {
            return Err(InvalidHostname::TooLong);
        }
        let known = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'.';
        if text.bytes().all(known) { Ok(Hostname(text.into())) } else { Err(InvalidHostname::Character) }
    }
}

/// `ip:port@bus-port`, as used in `nodes.conf` and `CLUSTER NODES`.
impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}@{}", self.host(), self.port, self.bus_port)
    }
}
