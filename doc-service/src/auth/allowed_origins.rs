//! Decides which pages in a browser may use the service, by the headers `Host` and `Origin`.
//!
//! A browser sends requests of any page to any address, also to this computer. Programs send no `Origin`, and
//! this module lets them pass.
//!
//! - **Another origin.** A page gets an answer only if the service itself delivered it, or if
//!   `--allow-origin` names its origin.
//! - **DNS rebinding.** The owner of a name can let it point to 127.0.0.1. A page of that name then has the
//!   same origin as the service. Therefore the service answers only to names that it knows, as long as
//!   nobody needs a token.
//! - **A proxy.** It brings people from elsewhere to a service that only this computer reaches. A request
//!   with a header of a proxy is refused, as long as nobody needs a token. Not every proxy sends one.

use std::net::{Ipv4Addr, Ipv6Addr};

use url::{Position, Url};

/// The pages that may use the service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AllowedOrigins {
    /// Origins of `--allow-origin`, as browsers write them.
    pub origins: Vec<String>,
    /// Names of `--allow-host`, with a port if it is not the usual one.
    pub hosts: Vec<String>,
    /// True if other names and proxies are refused, because nobody needs a token.
    pub checks_host: bool,
}

/// Headers of a request that tell where it comes from.
#[derive(Debug, Clone, Copy, Default)]
pub struct Source<'a> {
    /// `Host`
    pub host: Option<&'a str>,
    /// `Origin`
    pub origin: Option<&'a str>,
    /// `Sec-Fetch-Site`
    pub site: Option<&'a str>,
    /// `Sec-Fetch-Mode`
    pub mode: Option<&'a str>,
    /// True if there is a header that only proxies send, such as `X-Forwarded-For`.
    pub has_proxy: bool,
}

/// A page or a program that may send this request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sender {
    /// A program, or a page of this service.
    Own,
    /// A page of an allowed origin. Its browser needs CORS headers.
    Allowed,
}

/// Reasons why a request is refused because of the page that sent it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Stranger {
    /// The name of the service is not known.
    #[error("this service is not known as {0}; start it with --allow-host {0} if it is")]
    Host(String),
    /// A proxy sent the request, and nobody needs a token.
    #[error("a proxy is in front of this service, so people need tokens: start it with --secret-file FILE")]
    Proxy,
    /// The page has another origin.
    #[error("pages of {0} may not use this service; {hint}", hint = hint(.0))]
    Origin(String),
    /// A page of another origin asks without CORS, such as for a picture.
    #[error("a page of another origin asks for this")]
    Site,
}

/// A text that is no origin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("an origin is SCHEME://HOST or SCHEME://HOST:PORT, such as https://docs.example")]
pub struct BadOrigin;

impl AllowedOrigins {
    /// Decides about a request.
    ///
    /// # Errors
    ///
    /// [`Stranger::Origin`] or [`Stranger::Site`] if a page that is not allowed sent it. If hosts are
    /// checked, [`Stranger::Host`] for an unknown host, and [`Stranger::Proxy`] if it came through a proxy.
    pub fn check(&self, source: Source<'_>) -> Result<Sender, Stranger> {
        if self.checks_host && source.has_proxy {
            return Err(Stranger::Proxy);
        }
        if let Some(host) = source.host.filter(|host| self.checks_host && !self.is_known(host)) {
            return Err(Stranger::Host(host.to_owned()));
        }
        match source.origin {
            Some(origin) if self.is_own(origin, source.host) => Ok(Sender::Own),
            Some(origin) if self.origins.iter().any(|allowed| allowed == origin) => Ok(Sender::Allowed),
            Some(origin) => Err(Stranger::Origin(origin.to_owned())),
            // A link on another page may lead here.
            None if source.mode == Some("navigate") => Ok(Sender::Own),
            None if matches!(source.site, Some("cross-site" | "same-site")) => Err(Stranger::Site),
            None => Ok(Sender::Own),
        }
    }

    fn is_known(&self, host: &str) -> bool {
        let name = without_port(host);
        name.eq_ignore_ascii_case("localhost")
            || name.parse::<Ipv4Addr>().is_ok()
            || ipv6(name).is_some()
            || self.hosts.iter().any(|known| without_port(known).eq_ignore_ascii_case(name))
    }

    /// Returns true if the page comes from this service. A proxy may have changed `Host`, so the names of
    /// `--allow-host` count too.
    fn is_own(&self, origin: &str, host: Option<&str>) -> bool {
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

/// Writes an origin as browsers do: in lower case, and without the usual port.
///
/// # Errors
///
/// [`BadOrigin`] if the text is not a URL with a host, or has a user, a wildcard, a path or a query.
pub fn origin(text: &str) -> Result<String, BadOrigin> {
    let url = Url::parse(text.trim_end_matches('/')).map_err(|_| BadOrigin)?;
    // `Url::origin` knows no schemes of applications, such as `tauri://localhost`.
    let (host, rest) = (&url[Position::BeforeHost..Position::AfterPort], &url[Position::BeforePath..]);
    if host.is_empty() || text.contains(['@', '*']) || !matches!(rest, "" | "/") {
        return Err(BadOrigin);
    }
    Ok(format!("{}://{}", url.scheme(), host.to_ascii_lowercase()))
}

/// Advice for the owner of a page that was refused. A page from elsewhere usually comes through a proxy,
/// which keeps the name of the service to itself. `--allow-host` makes people need tokens, and
/// `--allow-origin` would open the service to everybody.
fn hint(origin: &str) -> String {
    let host = origin.strip_prefix("http://").or_else(|| origin.strip_prefix("https://"));
    match host.filter(|host| !is_local(without_port(host))) {
        Some(host) => format!("if {host} is a name of this service, start it with --allow-host {host}"),
        None => format!("start it with --allow-origin {origin} if they may"),
    }
}

/// Returns true if a name stands for this computer.
fn is_local(name: &str) -> bool {
    name.eq_ignore_ascii_case("localhost")
        || name.parse::<Ipv4Addr>().is_ok_and(|address| address.is_loopback())
        || ipv6(name).is_some_and(|address| address.to_canonical().is_loopback())
}

/// Reads an IPv6 address in brackets.
fn ipv6(name: &str) -> Option<Ipv6Addr> {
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
            origins: vec![origin("https://App.example:443/").unwrap()],
            hosts: vec!["docs.example".into()],
            checks_host: true,
        }
    }

    fn sent(host: &'static str, origin: &'static str) -> Result<Sender, Stranger> {
        let origin = Some(origin).filter(|origin| !origin.is_empty());
        allowed_origins().check(Source { host: Some(host), origin, ..Source::default() })
    }

    #[test]
    fn programs_and_pages_of_the_service_pass_by_addresses_and_known_names() {
        for host in ["127.0.0.1:8080", "localhost", "LOCALHOST:1", "[::1]:8080", "[::1]", "docs.example:99"] {
            assert_eq!(sent(host, ""), Ok(Sender::Own), "{host}");
        }
        for (host, origin) in [
            ("127.0.0.1:8080", "http://127.0.0.1:8080"),
            ("localhost", "http://localhost"),
            ("docs.example:443", "https://docs.example"),
            // A proxy asks by address.
            ("127.0.0.1:8080", "https://docs.example"),
        ] {
            assert_eq!(sent(host, origin), Ok(Sender::Own), "{origin}");
        }
        assert_eq!(sent("localhost:8080", "https://app.example"), Ok(Sender::Allowed));
    }

    #[test]
    fn other_names_and_other_origins_are_refused() {
        for host in ["evil.example:8080", "localhost.evil.example", "1.2.3.4.evil.example", "[evil]", ""] {
            assert_eq!(sent(host, ""), Err(Stranger::Host(host.into())));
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
            assert_eq!(sent("127.0.0.1:8080", origin), Err(Stranger::Origin(origin.into())));
        }
    }

    #[test]
    fn behind_a_proxy_people_need_tokens() {
        for (origin, words) in [
            ("https://docs.example:8443", "--allow-host docs.example:8443"),
            ("http://192.168.1.20", "--allow-host 192.168.1.20"),
            ("http://localhost:5173", "--allow-origin http://localhost:5173"),
            ("http://[::1]:5173", "--allow-origin http://[::1]:5173"),
            ("tauri://localhost", "--allow-origin tauri://localhost"),
        ] {
            let refused = Stranger::Origin(origin.into()).to_string();
            assert!(refused.contains(words), "{refused}");
        }
        let source = Source { host: Some("127.0.0.1:8080"), has_proxy: true, ..Source::default() };
        assert_eq!(allowed_origins().check(source), Err(Stranger::Proxy));
        assert_eq!(AllowedOrigins { checks_host: false, ..allowed_origins() }.check(source), Ok(Sender::Own));
    }

    #[test]
    fn a_page_of_another_origin_may_link_here_but_not_embed_what_is_here() {
        let site = |site, mode| {
            allowed_origins().check(Source { site: Some(site), mode: Some(mode), ..Source::default() })
        };
        assert_eq!(site("cross-site", "navigate"), Ok(Sender::Own));
        assert_eq!(site("same-origin", "no-cors"), Ok(Sender::Own));
        assert_eq!(site("cross-site", "no-cors"), Err(Stranger::Site));
        assert_eq!(site("same-site", "no-cors"), Err(Stranger::Site));
    }

    #[test]
    fn an_origin_is_written_as_browsers_write_it() {
        assert_eq!(origin("HTTP://A.example:80"), Ok("http://a.example".into()));
        assert_eq!(origin("https://a.example:80"), Ok("https://a.example:80".into()));
        assert_eq!(origin("tauri://localhost"), Ok("tauri://localhost".into()));
        for bad in ["a.example", "*", "https://", "https://*.a.example", "https://a/b", "https://:80", "://a"]
        {
            assert_eq!(origin(bad), Err(BadOrigin), "{bad}");
        }
    }
}
