//! The server address, as specified on the command line.

use std::fmt;
use std::path::Path;
use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rustidocs_runtime::client::config::ParseUrlError;
use rustidocs_runtime::client::{ClientConfig, Encryption};
use serde_json::Value;
use shared::names::DocumentId;
use url::Url;

use super::url::path_segment;

/// The address of the server that stores the documents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServerAddress {
    /// A document service: `ws://host:port`, or `wss://host:port` for encrypted connections.
    Service(ServiceAddress),
    /// A cluster without a document service: `redis://[user:password@]host:port`, or `rediss://…`.
    Cluster {
        /// The full URL, including the password.
        url: String,
        /// The seed nodes, as comma-separated `host:port` pairs.
        seeds: String,
    },
}

/// The address and credentials of a document service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ServiceAddress {
    /// `host:port`.
    pub authority: String,
    /// The path prefix if the service is behind a proxy, such as `/docs`. Usually empty.
    pub prefix: String,
    /// The TLS settings, if connections are encrypted.
    pub encryption: Option<Encryption>,
    /// The token, if the service needs one.
    pub token: Option<Token>,
}

/// A document service token. Redacted in logs.
#[derive(Clone, PartialEq, Eq)]
pub struct Token(String);

impl Token {
    /// The `Authorization` header value.
    pub fn authorization(&self) -> String {
        format!("Bearer {}", self.0)
    }

    /// Returns true if the token is marked as read-only. This is only a hint, since the link's role may have
    /// changed on the service.
    pub fn is_read_only(&self) -> bool {
        unverified_claims(&self.0)["role"] == "read"
    }
}

/// Returns a token's claims, or null if it is malformed.
pub(super) fn unverified_claims(token: &str) -> Value {
    let claims = token.split('.').nth(1).and_then(|claims| URL_SAFE_NO_PAD.decode(claims).ok());
    claims.and_then(|claims| serde_json::from_slice(&claims).ok()).unwrap_or_default()
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token")
    }
}

impl ServerAddress {
    /// Sets the token. Clusters do not use tokens.
    ///
    /// # Errors
    /// Fails if the string is not a valid token.
    pub fn with_token(mut self, text: String) -> Result<ServerAddress, ServerAddressError> {
        match &mut self {
            ServerAddress::Service(service) if is_token(&text) => service.token = Some(Token(text)),
            _ => return Err(ServerAddressError::Token),
        }
        Ok(self)
    }

    /// Trusts the CAs in the certificate file at `path`, unless the address already specifies a CA file.
    ///
    /// # Errors
    /// Fails if the address does not use TLS or the path is not valid UTF-8.
    pub fn with_ca_file(mut self, path: &Path) -> Result<ServerAddress, ServerAddressError> {
        match &mut self {
            ServerAddress::Service(ServiceAddress { encryption: Some(encryption), .. }) => {
                encryption.authorities.get_or_insert_with(|| path.to_owned());
            }
            ServerAddress::Cluster { url, .. } if url.starts_with("rediss://") => {
                let unfit =
                    || ServerAddressError::Encryption(format!("{} is not valid UTF-8", path.display()));
                let path = path.to_str().ok_or_else(unfit)?;
                if !url.contains("ssl_ca_certs=") {
                    let sign = if url.contains('?') { '&' } else { '?' };
                    url.push_str(&format!("{sign}ssl_ca_certs={}", path_segment(path)));
                }
            }
            _ => return Err(ServerAddressError::NotEncrypted),
        }
        Ok(self)
    }

    /// True if the user supplied a token.
    pub fn has_token(&self) -> bool {
        matches!(self, ServerAddress::Service(ServiceAddress { token: Some(_), .. }))
    }

    /// Returns a document's URL in the web app, or `None` for a cluster without a document service.
    pub fn document_url(&self, document: &DocumentId) -> Option<String> {
        Some(self.base_url()? + &document.web_app_path())
    }

    /// The web app's base URL.
    pub fn base_url(&self) -> Option<String> {
        match self {
            ServerAddress::Service(ServiceAddress { authority, prefix, encryption, .. }) => {
                Some(origin(authority, encryption.is_some()) + prefix)
            }
            ServerAddress::Cluster { .. } => None,
        }
    }

    /// `HOST:PORT`, for messages about the server.
    pub fn host_and_port(&self) -> &str {
        match self {
            ServerAddress::Service(service) => &service.authority,
            ServerAddress::Cluster { seeds, .. } => seeds,
        }
    }
}

/// A service's origin as browsers serialize it, without the default port.
fn origin(authority: &str, is_encrypted: bool) -> String {
    let (scheme, usual_port) = if is_encrypted { ("https", ":443") } else { ("http", ":80") };
    format!("{scheme}://{}", authority.strip_suffix(usual_port).unwrap_or(authority))
}

fn is_token(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

/// An error parsing a server address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ServerAddressError {
    /// The address does not begin with `ws://`, `wss://`, `redis://` or `rediss://`.
    #[error("the server address must start with ws:// or redis:// (wss:// or rediss:// for TLS)")]
    Scheme,
    /// A TLS parameter is invalid.
    #[error("{0}")]
    Encryption(String),
    /// Certificates were given for an unencrypted address.
    #[error("certificates require an encrypted connection: use https://, wss:// or rediss://")]
    NotEncrypted,
    /// The token contains invalid characters, or the server is a cluster.
    #[error("invalid access token: make sure you copied the whole link")]
    Token,
    /// The host is missing, or the port is not valid.
    #[error("the server address must be ws://HOST:PORT, ws://HOST:PORT/PATH or redis://HOST:PORT")]
    Authority,
}

impl FromStr for ServerAddress {
    type Err = ServerAddressError;

    fn from_str(text: &str) -> Result<ServerAddress, ServerAddressError> {
        // A cluster address may list several hosts, so it is not a URL.
        let (scheme, _) = text.split_once("://").ok_or(ServerAddressError::Scheme)?;
        match scheme {
            "ws" | "http" => parse_service(text, false),
            "wss" | "https" => parse_service(text, true),
            "redis" | "rediss" => {
                let config: ClientConfig = text.parse().map_err(encryption_error)?;
                let seeds: Vec<String> = config.seeds.iter().map(ToString::to_string).collect();
                Ok(ServerAddress::Cluster { url: text.to_owned(), seeds: seeds.join(",") })
            }
            _ => Err(ServerAddressError::Scheme),
        }
    }
}

/// Formats the address without its password. The result is also used to name the local directory for this
/// server.
impl fmt::Display for ServerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ServerAddress::Service(ServiceAddress { authority, prefix, encryption, .. }) => {
                write!(f, "{}://{authority}{prefix}", if encryption.is_some() { "wss" } else { "ws" })
            }
            ServerAddress::Cluster { url, seeds } if url.starts_with("rediss") => {
                write!(f, "rediss://{seeds}")
            }
            ServerAddress::Cluster { seeds, .. } => write!(f, "redis://{seeds}"),
        }
    }
}

fn encryption_error(bad: ParseUrlError) -> ServerAddressError {
    match bad {
        ParseUrlError::Encryption(_) => ServerAddressError::Encryption(bad.to_string()),
        _ => ServerAddressError::Authority,
    }
}

fn parse_service(text: &str, is_encrypted: bool) -> Result<ServerAddress, ServerAddressError> {
    let is_plain =
        |url: &Url| url.username().is_empty() && url.password().is_none() && url.fragment().is_none();
    let url = Url::parse(text).ok().filter(is_plain).ok_or(ServerAddressError::Authority)?;
    let (Some(host), Some(port @ 1..)) = (url.host_str(), url.port_or_known_default()) else {
        return Err(ServerAddressError::Authority);
    };
    let encryption = match Encryption::from_query(url.query().unwrap_or_default()) {
        parameters if is_encrypted => Some(parameters.map_err(encryption_error)?),
        parameters if parameters == Ok(Encryption::default()) => None,
        _ => return Err(ServerAddressError::NotEncrypted),
    };
    let prefix = url.path().trim_end_matches('/').to_owned();
    let authority = format!("{host}:{port}");
    Ok(ServerAddress::Service(ServiceAddress { authority, prefix, encryption, token: None }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_common_address_forms() {
        let service = |authority: &str| {
            Ok(ServerAddress::Service(ServiceAddress {
                authority: authority.into(),
                prefix: String::new(),
                encryption: None,
                token: None,
            }))
        };
        assert_eq!("ws://127.0.0.1:8080".parse(), service("127.0.0.1:8080"));
        assert_eq!("ws://docs.example/".parse(), service("docs.example:80"));
        assert_eq!("ws://[::1]:8080".parse(), service("[::1]:8080"));
        assert_eq!("ws://[::1]".parse(), service("[::1]:80"));
        let encrypted: ServerAddress = "wss://docs.example/?ssl_ca_certs=/ca.pem".parse().unwrap();
        assert_eq!(encrypted.to_string(), "wss://docs.example:443");
        let document = "team/plan".parse().unwrap();
        assert_eq!(encrypted.document_url(&document).unwrap(), "https://docs.example/d/team/plan");
        let proxied: ServerAddress = "http://example.org/our/docs/".parse().unwrap();
        assert_eq!(proxied.to_string(), "ws://example.org:80/our/docs");
        assert_eq!(proxied.document_url(&document).unwrap(), "http://example.org/our/docs/d/team/plan");
        let plain: ServerAddress = "ws://docs.example:8080".parse().unwrap();
        assert_eq!(plain.document_url(&document).unwrap(), "http://docs.example:8080/d/team/plan");
        assert!(matches!(
            encrypted,
            ServerAddress::Service(ServiceAddress {
                encryption: Some(Encryption { authorities: Some(_), .. }),
                ..
            })
        ));
        let cluster: ServerAddress = "rediss://localhost:7000".parse().unwrap();
        assert_eq!(cluster.to_string(), "rediss://localhost:7000");
        assert_eq!(cluster.document_url(&document), None);
        let cluster: ServerAddress = "redis://ana:secret@localhost:7000".parse().unwrap();
        assert_eq!(cluster.to_string(), "redis://localhost:7000", "no password is shown or stored");
        assert!(matches!(cluster, ServerAddress::Cluster { url, .. } if url.contains("secret")));
    }

    #[test]
    fn ca_file_requires_tls_and_can_be_overridden_by_url() {
        let with = |text: &str| text.parse::<ServerAddress>().unwrap().with_ca_file(Path::new("/our ca.pem"));
        let named = |server: Result<ServerAddress, ServerAddressError>| match server.unwrap() {
            ServerAddress::Service(ServiceAddress { encryption, .. }) => {
                encryption.unwrap().authorities.unwrap()
            }
            ServerAddress::Cluster { url, .. } => {
                let config: ClientConfig = url.parse().unwrap();
                config.encryption.unwrap().authorities.unwrap()
            }
        };
        for address in ["https://a", "rediss://a:1", "rediss://a:1/0?ssl_check_hostname=false"] {
            assert_eq!(named(with(address)), Path::new("/our ca.pem"), "{address}");
        }
        for address in ["wss://a/?ssl_ca_certs=/b", "rediss://a:1?ssl_ca_certs=/b"] {
            assert_eq!(named(with(address)), Path::new("/b"), "{address}");
        }
        for address in ["http://a", "redis://a:1"] {
            assert_eq!(with(address), Err(ServerAddressError::NotEncrypted), "{address}");
        }
        assert_eq!(
            "http://a?ssl_ca_certs=/b".parse::<ServerAddress>(),
            Err(ServerAddressError::NotEncrypted)
        );
    }

    #[test]
    fn token_is_sent_but_not_displayed() {
        let server: ServerAddress = "ws://a:1".parse().unwrap();
        let server = server.with_token("x.Y-_9".into()).unwrap();
        assert!(!format!("{server:?} {server}").contains("x.Y"));
        let ServerAddress::Service(ServiceAddress { token: Some(token), .. }) = &server else {
            panic!("{server:?}")
        };
        assert_eq!(token.authorization(), "Bearer x.Y-_9");
        assert_eq!(server.with_token("a\r\nb".into()), Err(ServerAddressError::Token));
        let cluster: ServerAddress = "redis://a:1".parse().unwrap();
        assert_eq!(cluster.with_token("x".into()), Err(ServerAddressError::Token));
    }

    #[test]
    fn read_only_token_is_detected_locally() {
        let is_for_reading =
            |claims: &str| Token(format!("e30.{}.signature", URL_SAFE_NO_PAD.encode(claims))).is_read_only();
        assert!(is_for_reading(r#"{"document":"notes","role":"read"}"#));
        assert!(!is_for_reading(r#"{"document":"notes","role":"write"}"#) && !is_for_reading("read"));
        assert!(!Token("no-jwt".into()).is_read_only());
    }

    #[test]
    fn invalid_address_is_rejected_with_clear_message() {
        for (text, why) in [
            ("127.0.0.1:8080", ServerAddressError::Scheme),
            ("ftp://a", ServerAddressError::Scheme),
            ("ws://", ServerAddressError::Authority),
            ("ws://a:0", ServerAddressError::Authority),
            ("ws://a:99999", ServerAddressError::Authority),
            ("ws://a b:1", ServerAddressError::Authority),
            ("redis://a:x", ServerAddressError::Authority),
        ] {
            assert_eq!(text.parse::<ServerAddress>(), Err(why), "{text}");
        }
        for text in ["wss://a?ssl_ca=/b", "rediss://a?ssl_ca=/b"] {
            assert!(
                matches!(text.parse::<ServerAddress>(), Err(ServerAddressError::Encryption(_))),
                "{text}"
            );
        }
    }
}
