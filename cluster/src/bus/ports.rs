//! A node's bound and announced ports.

use std::net::IpAddr;

use crate::config::Config;
use crate::topology::Address;

/// Default offset of the bus port from the client port (Redis Cluster specification).
pub const BUS_PORT_OFFSET: u16 = 10_000;

/// The ports a node listens on.
#[derive(Debug, Clone, Copy)]
pub struct Ports {
    /// Client port; 0 for none.
    pub clients: u16,
    /// TLS client port; 0 for none.
    pub tls: u16,
    /// Bus port.
    pub bus: u16,
}

/// The cluster bus port for a node with client port `port`.
pub fn port(config: &Config, port: u16) -> u16 {
    // Config validation rejects ports that would overflow, and Linux's default ephemeral port range is low
    // enough. If the sum still overflows, it saturates, and binding to the highest port produces a clear
    // error.
    if config.cluster_port == 0 { port.saturating_add(BUS_PORT_OFFSET) } else { config.cluster_port }
}

/// Returns the address advertised to peers. This is the configured announce address if set, or the actual
/// address otherwise.
pub(super) fn advertised_address(config: &Config, ports: Ports, known: Option<IpAddr>) -> Address {
    let (mut port, mut tls_port) = (config.cluster_announce_port, config.cluster_announce_tls_port);
    if config.tls.cluster && tls_port == 0 {
        // Per redis.conf, cluster-announce-port is the TLS port in this case.
        tls_port = std::mem::take(&mut port);
    }
    // Disabled ports are not announced.
    let announced = |announced: u16, real: u16| if announced == 0 || real == 0 { real } else { announced };
    let bus_port =
        if config.cluster_announce_bus_port == 0 { ports.bus } else { config.cluster_announce_bus_port };
    Address {
        ip: config.cluster_announce_ip.or(known),
        port: announced(port, ports.clients),
        tls_port: announced(tls_port, ports.tls),
        bus_port,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::RawSettings;

    /// The client, TLS and bus ports advertised with these settings.
    fn advertised_ports(clients: u16, settings: &[(&str, &str)]) -> [u16; 3] {
        let mut all = RawSettings::default();
        let files = [("tls-cert-file", "a"), ("tls-key-file", "a"), ("tls-ca-cert-file", "a")];
        for (name, value) in files.iter().chain(settings) {
            all.force_set(name, &[value]).unwrap();
        }
        let ports = Ports { clients, tls: 7_443, bus: 17_443 };
        let Address { port, tls_port, bus_port, .. } =
            advertised_address(&Config::from_settings(&all).unwrap(), ports, None);
        [port, tls_port, bus_port]
    }

    #[test]
    fn announced_ports_override_listening_ports() {
        let announced = ("cluster-announce-port", "6379");
        let announced_tls = ("cluster-announce-tls-port", "6380");
        let (tls, bus) = (("tls-cluster", "yes"), ("cluster-announce-bus-port", "6381"));
        assert_eq!(advertised_ports(7_000, &[]), [7_000, 7_443, 17_443]);
        assert_eq!(advertised_ports(7_000, &[announced, announced_tls, bus]), [6_379, 6_380, 6_381]);
        assert_eq!(advertised_ports(7_000, &[tls, announced, announced_tls]), [6_379, 6_380, 17_443]);
        // With tls-cluster, cluster-announce-port on its own sets the TLS port.
        assert_eq!(advertised_ports(7_000, &[tls, announced]), [7_000, 6_379, 17_443]);
        // Disabled ports are never announced.
        assert_eq!(advertised_ports(0, &[tls, announced, announced_tls]), [0, 6_380, 17_443]);
    }
}
