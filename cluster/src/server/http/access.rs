//! Access to the HTTP port: passwords, protected mode, and web pages.
//!
//! Any web page can make its visitor's browser send requests to a port on localhost. With a password that is
//! harmless, because a browser never adds a bearer token by itself. Without one, the node refuses requests
//! that a page has caused.

use std::net::{IpAddr, SocketAddr};

use hyper::StatusCode;
use hyper::header::{AUTHORIZATION, HOST, HeaderMap, ORIGIN, WWW_AUTHENTICATE};
use hyper::http::uri::Authority;

use super::exchange::{Exchange, Failure, Result};
use crate::acl::log::{Denied, Refusal};
use crate::acl::user::DEFAULT;
use crate::config::Config;
use crate::node::Node;
use crate::server::access::{self, needs::has_command};
use crate::server::command::connection::auth::same;
use crate::server::connection::is_kept_out;

/// The secret that a path needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    Nothing,
    /// `metrics-token` or the password.
    MetricsToken,
    /// The password of a user.
    Password,
}

/// Refuses a request that may not use a path.
pub(super) fn check(exchange: &Exchange, needs: Needs) -> Result<()> {
    let (config, headers) = (exchange.node.config(), &exchange.head.headers);
    if is_kept_out(&exchange.node, exchange.peer) {
        return forbid(
            "Protected mode admits only this machine. Set requirepass, or set protected-mode to no.",
        );
    }
    let token = config.metrics_token.as_bytes();
    let shows_token = || !token.is_empty() && bearer_token(headers).is_some_and(|shown| same(token, shown));
    if needs == Needs::Nothing || needs == Needs::MetricsToken && shows_token() {
        return Ok(());
    }
    if !exchange.has_password {
        check_without_password(exchange, &config)?;
    }
    if needs == Needs::MetricsToken { check_command(exchange, "info") } else { Ok(()) }
}

/// Returns the user whose password a request shows, as `PASSWORD` of the default user or as `USER:PASSWORD`.
/// A user without passwords cannot be named, because a web page could do that too.
pub(super) fn user_shown(node: &Node, headers: &HeaderMap, peer: SocketAddr) -> Option<Vec<u8>> {
    let token = bearer_token(headers)?;
    let named =
        token.iter().position(|byte| *byte == b':').map(|colon| (&token[..colon], &token[colon + 1..]));
    let is_right = |(name, password): &(&[u8], &[u8])| {
        access::user(node, name).is_some_and(|user| user.passwords().is_some() && user.accepts(password))
    };
    let shown = std::iter::once((DEFAULT, token)).chain(named).find(is_right);
    if shown.is_none() && !same(node.config().metrics_token.as_bytes(), token) {
        // What comes before the colon may be a part of a password, unless it is the name of a user.
        let user = named.map(|(name, _)| name).filter(|name| access::user(node, name).is_some());
        let (object, user) = (b"HTTP".to_vec(), user.unwrap_or(DEFAULT).to_vec());
        access::record(
            node,
            format!("addr={peer}"),
            Refusal { denied: Denied::Auth, context: "toplevel", object, user },
        );
    }
    shown.map(|(name, _)| name.to_vec())
}

/// Refuses a request whose user may not run the command that tells the same as its path.
pub(super) fn check_command(exchange: &Exchange, name: &str) -> Result<()> {
    if access::user(&exchange.node, &exchange.user).is_some_and(|user| has_command(&user, name)) {
        return Ok(());
    }
    forbid(&format!("This path needs the right to run the command '{name}'."))
}

fn check_without_password(exchange: &Exchange, config: &Config) -> Result<()> {
    let headers = &exchange.head.headers;
    // A wrong password of a user does not fall back to the rights of the default user.
    let names_user = bearer_token(headers).is_some_and(|token| token.contains(&b':'));
    if names_user || !access::is_open(&exchange.node) {
        let message = "The password is missing or wrong. Send it as 'Authorization: Bearer PASSWORD'.";
        return Err(Failure::new(StatusCode::UNAUTHORIZED, message).with(WWW_AUTHENTICATE, "Bearer"));
    }
    // `none` means that the person typed the address.
    if headers.contains_key(ORIGIN) || headers.get("sec-fetch-site").is_some_and(|site| site != "none") {
        return forbid("Web pages may not use a node that has no password.");
    }
    if !is_own_host(config, headers) {
        return forbid(
            "A node without a password answers only to localhost, its IP address or its hostname.",
        );
    }
    Ok(())
}

fn forbid(message: &str) -> Result<()> {
    Err(Failure::new(StatusCode::FORBIDDEN, message))
}

fn bearer_token(headers: &HeaderMap) -> Option<&[u8]> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.as_bytes().split_at_checked("Bearer ".len())?;
    scheme.eq_ignore_ascii_case(b"Bearer ").then_some(token)
}

/// True if the request names this node. A page can point its own name at 127.0.0.1 (DNS rebinding). The
/// browser then takes the node for the page's own server, and only `Host` shows it.
fn is_own_host(config: &Config, headers: &HeaderMap) -> bool {
    // Browsers always send it.
    let Some(host) = headers.get(HOST) else { return true };
    let Ok(authority) = Authority::try_from(host.as_bytes()) else { return false };
    let host = authority.host();
    host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
        || host.eq_ignore_ascii_case("localhost")
        || config.cluster_announce_hostname.get().is_some_and(|own| own.eq_ignore_ascii_case(host))
}
