//! The link with which the first person enters, printed when the service has just made its secret.

use std::io::{IsTerminal, Write, stdout};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::address;
use super::claims::{Claims, Identity, Role, Scope};
use super::gate::{Auth, now_s};

/// Time for which the link is valid, seconds: 30 days.
const VALID_S: u64 = 30 * 24 * 3_600;

/// Prints the link to the terminal. Without a terminal, standard output is a log, and no log may have a
/// token: then the log says how to get one.
pub fn print(auth: &Auth, listen: SocketAddr, encrypted: bool) {
    if !stdout().is_terminal() {
        tracing::info!(
            "the secret is new; `rustidocs-server token --everything --role admin --secret-file FILE` prints \
             the first token"
        );
        return;
    }
    let Some(link) = link(auth, listen, encrypted) else { return };
    let words = format!(
        "\n  Open this link to enter. It is valid for 30 days, and whoever has it may do everything:\n\n  {link}\n\n"
    );
    // Without a reader there is nobody to tell.
    let _ = stdout().write_all(words.as_bytes());
}

fn link(auth: &Auth, listen: SocketAddr, encrypted: bool) -> Option<String> {
    let (scope, role, identity) = (Scope::Everything, Role::Admin, Some(Identity::default()));
    let claims = Claims { scope, role, identity, expires: Some(now_s() + VALID_S), link: None };
    let path = address::path(None, &auth.sign(&claims)?);
    let scheme = if encrypted { "https" } else { "http" };
    Some(format!("{scheme}://{}{path}", host(auth, listen)))
}

/// The name of the service, or an address where this machine reaches it.
fn host(auth: &Auth, listen: SocketAddr) -> String {
    if let Some(host) = auth.allowed_origins.hosts.first() {
        return host.clone();
    }
    let here = if listen.ip().is_unspecified() { IpAddr::V4(Ipv4Addr::LOCALHOST) } else { listen.ip() };
    SocketAddr::new(here, listen.port()).to_string()
}
