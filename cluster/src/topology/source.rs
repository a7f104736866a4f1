//! The address of a replica's primary.

use std::fmt;

use super::Address;

/// A primary, as given to REPLICAOF.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrimaryAddress {
    /// The primary's hostname or IP address.
    pub host: String,
    /// The primary's client port.
    pub port: u16,
}

impl PrimaryAddress {
    /// Creates a primary address from a cluster node's address.
    pub fn from_address(address: Address) -> PrimaryAddress {
        PrimaryAddress { host: address.host(), port: address.port }
    }
}

impl fmt::Display for PrimaryAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}
