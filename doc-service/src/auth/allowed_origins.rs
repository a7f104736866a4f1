//! Decides which web pages can use the service, based on the `Host` and `Origin` headers.
//!
//! Any web page can make a browser send requests to any address, including localhost. API clients do not send
//! an `Origin` header, so they are allowed.
//!
//! - **Cross-origin requests.** The service only responds to its own pages and to pages whose origin is
//!   listed in `--allow-origin`.
//! - **DNS rebinding.** The owner of a domain can point it at 127.0.0.1, so that its pages have the same
//!   origin as the service. When tokens are not required, the service therefore only responds to known host
//!   names.
//! - **Proxies.** A proxy can expose a local-only service to remote users. When tokens are not required,
//!   requests with proxy headers are therefore rejected. Note that not every proxy sends these headers.

use std::net::{Ipv4Addr, Ipv6Addr};

use url::{Position, Url};

/// The origins that can use the service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AllowedOrigins {
    /// `--allow-origin` values, normalized as in browsers.
    pub origins: Vec<String>,
    /// The `--allow-host` values. The port is omitted if it is the default port.
    pub hosts: Vec<String>,
    /// True if requests for unknown hosts and proxied requests are rejected, which is the case when tokens
    /// are not required.
    pub checks_host: bool,
}

/// The headers that identify a request's source.
#[derive(Debug, Clone, Copy, Default)]
pub struct RequestSource<'a> {
    /// The `Host` header.
    pub host: Option<&'a str>,
    /// The `Origin` header.
    pub origin: Option<&'a str>,
    /// The `Sec-Fetch-Site` header.
    pub site: Option<&'a str>,
    /// The `Sec-Fetch-Mode` header.
    pub mode: Option<&'a str>,
    /// True if there is a header that only proxies send, such as `X-Forwarded-For`.
    pub has_proxy: bool,
}

/// A page or API client that is allowed to send this request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AllowedSender {
    /// An API client or a same-origin page.
    Own,
    /// A page from an allowed origin. Needs CORS headers.
    Allowed,
}

/// Reasons for rejecting a request based on its origin.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OriginRejection {
    /// The host name is unknown.
    #[error("host {0} is not allowed; to allow it, start the service with --allow-host {0}")]
    Host(String),
    /// The request came through a proxy, which is not allowed unless the service requires tokens.
    #[error("authentication is required behind a proxy: start the service with --secret-file FILE")]
    Proxy,
    /// The page has a different origin.
    #[error("origin {0} is not allowed; {hint}", hint = config_hint(.0))]
    Origin(String),
    /// A cross-origin request without CORS, such as for an image.
    #[error("cross-site requests are not allowed")]
    Site,
}

/// The string is not a valid origin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected SCHEME://HOST or SCHEME://HOST:PORT, such as https://docs.example")]
pub struct ParseOriginError;

impl AllowedOrigins {
    /// Checks a request's source.
    ///
    /// # Errors
    ///
    /// Returns [`OriginRejection::Origin`] or [`OriginRejection::Site`] if the request came from a disallowed
    /// origin. When host checking is enabled, also returns [`OriginRejection::Host`] for an unknown host and
    /// [`OriginRejection::Proxy`] for a proxied request.
    pub fn check(&self, source: RequestSource<'_>) -> Result<AllowedSender, OriginRejection> {
        if self.checks_host && source.has_proxy {
            return Err(OriginRejection::Proxy);
        }
        if let Some(host) = source.host.filter(|host| self.checks_host && !self.is_known_host(host)) {
            return Err(OriginRejection::Host(host.to_owned()));
        }
        match source.origin {
            Some(origin) if self.is_same_origin(origin, source.host) => Ok(AllowedSender::Own),
            Some(origin) if self.origins.iter().any(|allowed| allowed == origin) => {
                Ok(AllowedSender::Allowed)
            }
            Some(origin) => Err(OriginRejection::Origin(origin.to_owned())),
            // Allow navigation from links on other sites.
            None if source.mode == Some("navigate") => Ok(AllowedSender::Own),
            None if matches!(source.site, Some("cross-site" | "same-site")) => Err(OriginRejection::Site),
            None => Ok(AllowedSender::Own),
        }
    }

    fn is_known_host(&self, host: &str) -> bool {
        let name = without_port(host);
        name.eq_ignore_ascii_case("localhost")
            || name.parse::<Ipv4Addr>().is_ok()
            || parse_ipv6(name).is_some()
            || self.hosts.iter().any(|known| without_port(known).eq_ignore_ascii_case(name))
    }

    /// Returns true if the page was served by this service. Names passed to `--allow-host` are also accepted,
    /// because a proxy may have rewritten `Host`.
    fn is_same_origin(&self, origin: &str, host: Option<&str>) -> bool {
        let Some((scheme, authority)) = origin.split_once("://") else { return false };
        let usual_port = match scheme {
            "http" => ":80",
            "https" => ":443",
            _ => return false,
        };
        let is_it =
            |host: &str| host.strip_suffix(usual_port).unwrap_or(host).eq_ignore_ascii_case(authority);
        host.is_some_and(is_it) || self.hosts.iter().any(|host| is_it(host))
    }
}

/// Normalizes an origin as browsers do: lowercase, without the default port.
///
/// # Errors
///
/// Returns [`ParseOriginError`] if the string is not a URL with a host, or has a user, wildcard, path or
/// query.
pub fn normalize_origin(text: &str) -> Result<String, ParseOriginError> {
    let url = Url::parse(text.trim_end_matches('/')).map_err(|_| ParseOriginError)?;
    // `Url::origin` does not support app schemes, such as `tauri://localhost`.
    let (host, rest) = (&url[Position::BeforeHost..Position::AfterPort], &url[Position::BeforePath..]);
    if host.is_empty() || text.contains(['@', '*']) || !matches!(rest, "" | "/") {
        return Err(ParseOriginError);
    }
    Ok(format!("{}://{}", url.scheme(), host.to_ascii_lowercase()))
}

/// Returns a configuration hint for a rejected origin. Requests from remote pages usually come through a
/// proxy that does not forward the host name. `--allow-host` makes tokens mandatory, whereas `--allow-origin`
/// would open the service to everyone.
fn config_hint(origin: &str) -> String {
    let host = origin.strip_prefix("http://").or_else(|| origin.strip_prefix("https://"));
    match host.filter(|host| !is_local(without_port(host))) {
        Some(host) => format!("if {host} points to this service, start it with --allow-host {host}"),
        None => format!("to allow it, start the service with --allow-origin {origin}"),
    }
}

/// Returns true if a host name refers to this machine.
fn is_local(name: &str) -> bool {
    name.eq_ignore_ascii_case("localhost")
        || name.parse::<Ipv4Addr>().is_ok_and(|address| address.is_loopback())
        || parse_ipv6(name).is_some_and(|address| address.to_canonical().is_loopback())
}

/// Parses a bracketed IPv6 address.
fn parse_ipv6(name: &str) -> Option<Ipv6Addr> {
    name.strip_prefix('[')?.strip_suffix(']')?.parse().ok()
}

fn without_port(host: &str) -> &str {
    match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => host,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed_origins() -> AllowedOrigins {
        AllowedOrigins {
            origins: vec![normalize_origin("https://App.example:443/").unwrap()],
            hosts: vec!["docs.example".into()],
            checks_host: true,
        }
    }

    fn check_request(host: &'static str, origin: &'static str) -> Result<AllowedSender, OriginRejection> {
        let origin = Some(origin).filter(|origin| !origin.is_empty());
        allowed_origins().check(RequestSource { host: Some(host), origin, ..RequestSource::default() })
    }

    #[test]
    fn allows_api_clients_and_same_origin_requests() {
        for host in ["127.0.0.1:8080", "localhost", "LOCALHOST:1", "[::1]:8080", "[::1]", "docs.example:99"] {
            assert_eq!(check_request(host, ""), Ok(AllowedSender::Own), "{host}");
        }
        for (host, origin) in [
            ("127.0.0.1:8080", "http://127.0.0.1:8080"),
            ("localhost", "http://localhost"),
            ("docs.example:443", "https://docs.example"),
            // A proxy connects by IP address.
            ("127.0.0.1:8080", "https://docs.example"),
        ] {
            assert_eq!(check_request(host, origin), Ok(AllowedSender::Own), "{origin}");
        }
        assert_eq!(check_request("localhost:8080", "https://app.example"), Ok(AllowedSender::Allowed));
    }

    #[test]
    fn unknown_hosts_and_origins_are_rejected() {
        for host in ["evil.example:8080", "localhost.evil.example", "1.2.3.4.evil.example", "[evil]", ""] {
            assert_eq!(check_request(host, ""), Err(OriginRejection::Host(host.into())));
        }
        for origin in [
            "http://evil.example",
            "http://127.0.0.1:8081",
            "http://127.0.0.1",
            "https://127.0.0.1:8080.evil.example",
            "http://docs.example.evil",
            "http://app.example",
            "null",
            "file://",
        ] {
            assert_eq!(check_request("127.0.0.1:8080", origin), Err(OriginRejection::Origin(origin.into())));
        }
    }

    #[test]
    fn proxied_requests_require_tokens() {
        for (origin, message) in [
            ("https://docs.example:8443", "--allow-host docs.example:8443"),
            ("http://192.168.1.20", "--allow-host 192.168.1.20"),
            ("http://localhost:5173", "--allow-origin http://localhost:5173"),
            ("http://[::1]:5173", "--allow-origin http://[::1]:5173"),
            ("tauri://localhost", "--allow-origin tauri://localhost"),
        ] {
            let refused = OriginRejection::Origin(origin.into()).to_string();
            assert!(refused.contains(message), "{refused}");
        }
        let source =
            RequestSource { host: Some("127.0.0.1:8080"), has_proxy: true, ..RequestSource::default() };
        assert_eq!(allowed_origins().check(source), Err(OriginRejection::Proxy));
        assert_eq!(
            AllowedOrigins { checks_host: false, ..allowed_origins() }.check(source),
            Ok(AllowedSender::Own)
        );
    }

    #[test]
    fn other_origins_can_link_to_the_app_but_not_embed_it() {
        let site = |site, mode| {
            allowed_origins().check(RequestSource {
                site: Some(site),
                mode: Some(mode),
                ..RequestSource::default()
            })
        };
        assert_eq!(site("cross-site", "navigate"), Ok(AllowedSender::Own));
        assert_eq!(site("same-origin", "no-cors"), Ok(AllowedSender::Own));
        assert_eq!(site("cross-site", "no-cors"), Err(OriginRejection::Site));
        assert_eq!(site("same-site", "no-cors"), Err(OriginRejection::Site));
    }

    #[test]
    fn origin_normalization_matches_browsers() {
        assert_eq!(normalize_origin("HTTP://A.example:80"), Ok("http://a.example".into()));
        assert_eq!(normalize_origin("https://a.example:80"), Ok("https://a.example:80".into()));
        assert_eq!(normalize_origin("tauri://localhost"), Ok("tauri://localhost".into()));
        for bad in ["a.example", "*", "https://", "https://*.a.example", "https://a/b", "https://:80", "://a"]
        {
            assert_eq!(normalize_origin(bad), Err(ParseOriginError), "{bad}");
        }
    }
}
