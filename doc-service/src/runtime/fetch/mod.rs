//! Sends outgoing HTTP requests: webhooks, sign-in, S3 and health checks.
//!
//! `transport` is reqwest, except in the simulation, whose sockets reqwest cannot use. The rationale is in
//! `docs/decisions/tls.md`.

#[cfg_attr(feature = "sim", path = "simulated.rs")]
mod transport;

use std::error::Error;
use std::io;

use bytes::Bytes;
use http_body_util::combinators::UnsyncBoxBody;
use hyper::Response;
use hyper::http::request::Builder;
use rustidocs_runtime::client::Encryption;
use url::{Host, Url};

/// The reason a request failed.
pub type Failure = Box<dyn Error + Send + Sync>;

/// A response whose body has not been read yet. Dropping it closes the connection.
pub type FetchResponse = Response<UnsyncBoxBody<Bytes, io::Error>>;

/// The way to reach a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    /// Ignores the proxy settings.
    Direct,
    /// Follows `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY`.
    SystemProxy,
}

impl Route {
    /// Returns the usual route to a URL. A proxy would take loopback and link-local addresses, such as a
    /// cloud's metadata service, to mean its own machine.
    pub fn to(url: &Url) -> Route {
        let is_link_local = match url.host() {
            Some(Host::Ipv4(address)) => address.is_link_local(),
            Some(Host::Ipv6(address)) => address.is_unicast_link_local(),
            _ => false,
        };
        if is_loopback(url) || is_link_local { Route::Direct } else { Route::SystemProxy }
    }
}

/// Sends a request with the method and headers of `head`, by [the usual route](Route::to). Does not follow
/// redirects, which could lead to an unencrypted URL, and does not retry. The caller sets the timeout, and
/// limits the size of the response.
///
/// # Errors
///
/// Fails if the server is unreachable or untrusted, or if its response is not valid HTTP. The message does
/// not include the URL, which may contain a secret.
pub async fn fetch(
    url: &Url,
    head: Builder,
    body: Bytes,
    encryption: &Encryption,
) -> Result<FetchResponse, Failure> {
    fetch_by(Route::to(url), url, head, body, encryption).await
}

/// Like [`fetch`], by the given route.
///
/// # Errors
///
/// See [`fetch`].
pub async fn fetch_by(
    route: Route,
    url: &Url,
    head: Builder,
    body: Bytes,
    encryption: &Encryption,
) -> Result<FetchResponse, Failure> {
    transport::send(route, url, head.body(body)?, encryption).await
}

/// Returns true if the URL's host is this machine.
pub fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_addresses_bypass_the_proxy() {
        for (url, route) in [
            ("http://localhost:3000/keys", Route::Direct),
            ("https://127.0.0.2/", Route::Direct),
            ("http://[::1]/", Route::Direct),
            ("http://169.254.169.254/latest", Route::Direct),
            ("https://localhost.example/", Route::SystemProxy),
            ("http://10.0.0.7/", Route::SystemProxy),
        ] {
            assert_eq!(Route::to(&url.parse().unwrap()), route, "{url}");
        }
    }
}
