//! HTTP access control: passwords, protected mode, and cross-site requests.
//!
//! Any web page can make a browser send requests to localhost. If a password is set, this is harmless, since
//! browsers never attach bearer tokens automatically. If no password is set, the node rejects requests
//! initiated by web pages.

use std::net::{IpAddr, SocketAddr};

use hyper::StatusCode;
use hyper::header::{AUTHORIZATION, HOST, HeaderMap, ORIGIN, WWW_AUTHENTICATE};
use hyper::http::uri::Authority;

use super::exchange::{HttpError, RequestContext, Result};
use crate::acl::log::{DenialReason, DeniedAttempt};
use crate::acl::user::DEFAULT;
use crate::config::Config;
use crate::node::Node;
use crate::server::access::{self, requirements::allows_command};
use crate::server::command::connection::auth::constant_time_eq;
use crate::server::connection::is_denied_by_protected_mode;

/// The credential required to access a URL path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RequiredCredential {
    Nothing,
    /// `metrics-token` or the password.
    MetricsToken,
    /// A user's password.
    Password,
}

/// Rejects a request that is not authorized for a path.
pub(super) fn check(exchange: &RequestContext, needs: RequiredCredential) -> Result<()> {
    let (config, headers) = (exchange.node.config(), &exchange.head.headers);
    if is_denied_by_protected_mode(&exchange.node, exchange.peer) {
        return forbid(
            "Protected mode only allows local connections. Set requirepass, or set protected-mode to no.",
        );
    }
    let token = config.metrics_token.as_bytes();
    let shows_token =
        || !token.is_empty() && bearer_token(headers).is_some_and(|shown| constant_time_eq(token, shown));
    if needs == RequiredCredential::Nothing || needs == RequiredCredential::MetricsToken && shows_token() {
        return Ok(());
    }
    if !exchange.has_password {
        check_without_password(exchange, &config)?;
    }
    if needs == RequiredCredential::MetricsToken { check_command(exchange, "info") } else { Ok(()) }
}

/// Authenticates a request with `PASSWORD` (default user) or `USER:PASSWORD` and returns the user. A request
/// cannot select a user that has no password, because any web page could then act as that user.
pub(super) fn authenticated_user(node: &Node, headers: &HeaderMap, peer: SocketAddr) -> Option<Vec<u8>> {
    let token = bearer_token(headers)?;
    let named =
        token.iter().position(|byte| *byte == b':').map(|colon| (&token[..colon], &token[colon + 1..]));
    let is_right = |(name, password): &(&[u8], &[u8])| {
        access::user(node, name).is_some_and(|user| user.passwords().is_some() && user.accepts(password))
    };
    let shown = std::iter::once((DEFAULT, token)).chain(named).find(is_right);
    if shown.is_none() && !constant_time_eq(node.config().metrics_token.as_bytes(), token) {
        // Only log the text before the colon if it is a known username, since it could otherwise be part of a
        // password.
        let user = named.map(|(name, _)| name).filter(|name| access::user(node, name).is_some());
        let (object, user) = (b"HTTP".to_vec(), user.unwrap_or(DEFAULT).to_vec());
        access::record_denial(
            node,
            format!("addr={peer}"),
            DeniedAttempt { denied: DenialReason::Auth, context: "toplevel", object, user },
        );
    }
    shown.map(|(name, _)| name.to_vec())
}

/// Rejects a request if the user is not allowed to run the command that corresponds to the request path.
pub(super) fn check_command(exchange: &RequestContext, name: &str) -> Result<()> {
    if access::user(&exchange.node, &exchange.user).is_some_and(|user| allows_command(&user, name)) {
        return Ok(());
    }
    forbid(&format!("This endpoint requires permission to run the command '{name}'."))
}

fn check_without_password(exchange: &RequestContext, config: &Config) -> Result<()> {
    let headers = &exchange.head.headers;
    // A wrong password for a named user does not fall back to the default user's permissions.
    let names_user = bearer_token(headers).is_some_and(|token| token.contains(&b':'));
    if names_user || !access::is_passwordless(&exchange.node) {
        let message = "The password is missing or wrong. Send it as 'Authorization: Bearer PASSWORD'.";
        return Err(HttpError::new(StatusCode::UNAUTHORIZED, message).with_header(WWW_AUTHENTICATE, "Bearer"));
    }
    // `none` means the user typed the URL.
    if headers.contains_key(ORIGIN) || headers.get("sec-fetch-site").is_some_and(|site| site != "none") {
        return forbid("Web pages cannot access a node that has no password.");
    }
    if !is_own_host(config, headers) {
        return forbid(
            "A node without a password only accepts requests for localhost, its IP address or its hostname.",
        );
    }
    Ok(())
}

fn forbid(message: &str) -> Result<()> {
    Err(HttpError::new(StatusCode::FORBIDDEN, message))
}

fn bearer_token(headers: &HeaderMap) -> Option<&[u8]> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.as_bytes().split_at_checked("Bearer ".len())?;
    scheme.eq_ignore_ascii_case(b"Bearer ").then_some(token)
}

/// Returns true if the request is addressed to this node. A web page can point its own hostname at 127.0.0.1
/// (DNS rebinding), making the node appear to have the same origin. This can only be detected from the `Host`
/// header.
fn is_own_host(config: &Config, headers: &HeaderMap) -> bool {
    // Browsers always send the `Host` header.
    let Some(host) = headers.get(HOST) else { return true };
    let Ok(authority) = Authority::try_from(host.as_bytes()) else { return false };
    let host = authority.host();
    host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
        || host.eq_ignore_ascii_case("localhost")
        || config.cluster_announce_hostname.get().is_some_and(|own| own.eq_ignore_ascii_case(host))
}
