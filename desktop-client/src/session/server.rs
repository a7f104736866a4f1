//! The server's address, as on the command line.

use std::fmt;
use std::path::Path;
use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rustidocs_runtime::client::config::BadUrl;
use rustidocs_runtime::client::{ClientConfig, Encryption};
use serde_json::Value;
use shared::names::DocumentId;
use url::Url;

use super::url::path_segment;

/// The server that holds the documents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Server {
    /// A document service: `ws://host:port`, or `wss://host:port` for encrypted connections.
    Service {
        /// `host:port`.
        authority: String,
        /// The path under which a proxy serves the service, such as `/docs`. Usually it is empty.
        prefix: String,
        /// Set if the connections are encrypted.
        encryption: Option<Encryption>,
        /// The token, if the service needs one.
        token: Option<Token>,
    },
    /// A cluster without a document service: `redis://[user:password@]host:port`, or `rediss://…`.
    Cluster {
        /// The whole address, with the password.
        url: String,
        /// `host:port` of the first nodes to ask, with commas between them.
        seeds: String,
    },
}

/// A token of a document service. Logs do not show it.
#[derive(Clone, PartialEq, Eq)]
pub struct Token(String);

impl Token {
    /// The value of the header `Authorization`.
    pub fn authorization(&self) -> String {
        format!("Bearer {}", self.0)
    }

    /// Returns true if the token says that it is only for reading. The service decides: a link may have got
    /// another role since.
    pub fn is_for_reading(&self) -> bool {
        let claims = self.0.split('.').nth(1).and_then(|claims| URL_SAFE_NO_PAD.decode(claims).ok());
        let claims = claims.and_then(|claims| serde_json::from_slice::<Value>(&claims).ok());
        claims.is_some_and(|claims| claims["role"] == "read")
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token")
    }
}

impl Server {
    /// Uses this token from now on. A cluster has no tokens.
    ///
    /// # Errors
    /// The text is no token.
    pub fn with_token(mut self, text: String) -> Result<Server, BadServer> {
        match &mut self {
            Server::Service { token, .. } if is_token(&text) => *token = Some(Token(text)),
            Server::Service { .. } | Server::Cluster { .. } => return Err(BadServer::Token),
        }
        Ok(self)
    }

    /// Believes servers with a certificate of these authorities, unless the address names others. `path` is a
    /// file with certificates.
    ///
    /// # Errors
    /// The connections are not encrypted, or the path is no text.
    pub fn with_authorities(mut self, path: &Path) -> Result<Server, BadServer> {
        match &mut self {
            Server::Service { encryption: Some(encryption), .. } => {
                encryption.authorities.get_or_insert_with(|| path.to_owned());
            }
            Server::Cluster { url, .. } if url.starts_with("rediss://") => {
                let unfit = || BadServer::Encryption(format!("{} is no text", path.display()));
                let path = path.to_str().ok_or_else(unfit)?;
                if !url.contains("ssl_ca_certs=") {
                    let sign = if url.contains('?') { '&' } else { '?' };
                    url.push_str(&format!("{sign}ssl_ca_certs={}", path_segment(path)));
                }
            }
            Server::Service { .. } | Server::Cluster { .. } => return Err(BadServer::NotEncrypted),
        }
        Ok(self)
    }

    /// True if the person came with a token.
    pub fn has_token(&self) -> bool {
        matches!(self, Server::Service { token: Some(_), .. })
    }

    /// The address of a document's page for browsers. A cluster without a document service has no pages.
    pub fn page(&self, document: &DocumentId) -> Option<String> {
        Some(self.root()? + &document.page_path())
    }

    /// The beginning of the addresses of all pages.
    pub fn root(&self) -> Option<String> {
        match self {
            Server::Service { authority, prefix, encryption, .. } => {
                Some(origin(authority, encryption.is_some()) + prefix)
            }
            Server::Cluster { .. } => None,
        }
    }

    /// `HOST:PORT`, for a sentence about the server.
    pub fn place(&self) -> &str {
        match self {
            Server::Service { authority, .. } => authority,
            Server::Cluster { seeds, .. } => seeds,
        }
    }
}

/// The origin of a service's pages, as browsers write it: without the usual port.
fn origin(authority: &str, is_encrypted: bool) -> String {
    let (scheme, usual_port) = if is_encrypted { ("https", ":443") } else { ("http", ":80") };
    format!("{scheme}://{}", authority.strip_suffix(usual_port).unwrap_or(authority))
}

fn is_token(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

/// Reasons why a text is not the address of a server.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BadServer {
    /// The address does not begin with `ws://`, `wss://`, `redis://` or `rediss://`.
    #[error(
        "a server's address begins with ws:// or redis://, or with wss:// or rediss:// if it is encrypted"
    )]
    Scheme,
    /// A parameter about encryption is wrong.
    #[error("{0}")]
    Encryption(String),
    /// Certificates are named, but the address is not encrypted.
    #[error("this address is not encrypted, so no certificate is checked: use https://, wss:// or rediss://")]
    NotEncrypted,
    /// The token has other letters than a token, or the server is a cluster.
    #[error("this is not a token of a document service: copy the whole link")]
    Token,
    /// The host is missing, or the port is not valid.
    #[error("a server's address is ws://HOST:PORT, ws://HOST:PORT/PATH or redis://HOST:PORT")]
    Authority,
}

impl FromStr for Server {
    type Err = BadServer;

    fn from_str(text: &str) -> Result<Server, BadServer> {
        // The address of a cluster may name several hosts, so it is no URL.
        let (scheme, _) = text.split_once("://").ok_or(BadServer::Scheme)?;
        match scheme {
            "ws" | "http" => service(text, false),
            "wss" | "https" => service(text, true),
            "redis" | "rediss" => {
                let config: ClientConfig = text.parse().map_err(encryption)?;
                let seeds: Vec<String> = config.seeds.iter().map(ToString::to_string).collect();
                Ok(Server::Cluster { url: text.to_owned(), seeds: seeds.join(",") })
            }
            _ => Err(BadServer::Scheme),
        }
    }
}

/// The address without a password. The folder for the server on this computer is named after it.
impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Server::Service { authority, prefix, encryption: None, .. } => {
                write!(f, "ws://{authority}{prefix}")
            }
            Server::Service { authority, prefix, .. } => write!(f, "wss://{authority}{prefix}"),
            Server::Cluster { url, seeds } if url.starts_with("rediss") => write!(f, "rediss://{seeds}"),
            Server::Cluster { seeds, .. } => write!(f, "redis://{seeds}"),
        }
    }
}

fn encryption(bad: BadUrl) -> BadServer {
    match bad {
        BadUrl::Encryption(_) => BadServer::Encryption(bad.to_string()),
        _ => BadServer::Authority,
    }
}

fn service(text: &str, is_encrypted: bool) -> Result<Server, BadServer> {
    let is_plain =
        |url: &Url| url.username().is_empty() && url.password().is_none() && url.fragment().is_none();
    let url = Url::parse(text).ok().filter(is_plain).ok_or(BadServer::Authority)?;
    let (Some(host), Some(port @ 1..)) = (url.host_str(), url.port_or_known_default()) else {
        return Err(BadServer::Authority);
    };
    let encryption = match Encryption::from_query(url.query().unwrap_or_default()) {
        parameters if is_encrypted => Some(parameters.map_err(encryption)?),
        parameters if parameters == Ok(Encryption::default()) => None,
        _ => return Err(BadServer::NotEncrypted),
    };
    let prefix = url.path().trim_end_matches('/').to_owned();
    Ok(Server::Service { authority: format!("{host}:{port}"), prefix, encryption, token: None })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_as_people_write_them() {
        let service = |authority: &str| {
            Ok(Server::Service {
                authority: authority.into(),
                prefix: String::new(),
                encryption: None,
                token: None,
            })
        };
        assert_eq!("ws://127.0.0.1:8080".parse(), service("127.0.0.1:8080"));
        assert_eq!("ws://docs.example/".parse(), service("docs.example:80"));
        assert_eq!("ws://[::1]:8080".parse(), service("[::1]:8080"));
        assert_eq!("ws://[::1]".parse(), service("[::1]:80"));
        let encrypted: Server = "wss://docs.example/?ssl_ca_certs=/ca.pem".parse().unwrap();
        assert_eq!(encrypted.to_string(), "wss://docs.example:443");
        let document = "team/plan".parse().unwrap();
        assert_eq!(encrypted.page(&document).unwrap(), "https://docs.example/d/team/plan");
        let proxied: Server = "http://example.org/our/docs/".parse().unwrap();
        assert_eq!(proxied.to_string(), "ws://example.org:80/our/docs");
        assert_eq!(proxied.page(&document).unwrap(), "http://example.org/our/docs/d/team/plan");
        let plain: Server = "ws://docs.example:8080".parse().unwrap();
        assert_eq!(plain.page(&document).unwrap(), "http://docs.example:8080/d/team/plan");
        assert!(matches!(
            encrypted,
            Server::Service { encryption: Some(Encryption { authorities: Some(_), .. }), .. }
        ));
        let cluster: Server = "rediss://localhost:7000".parse().unwrap();
        assert_eq!(cluster.to_string(), "rediss://localhost:7000");
        assert_eq!(cluster.page(&document), None);
        let cluster: Server = "redis://ana:secret@localhost:7000".parse().unwrap();
        assert_eq!(cluster.to_string(), "redis://localhost:7000", "no password is shown or stored");
        assert!(matches!(cluster, Server::Cluster { url, .. } if url.contains("secret")));
    }

    #[test]
    fn an_authority_is_for_encrypted_servers_and_the_address_comes_first() {
        let with = |text: &str| text.parse::<Server>().unwrap().with_authorities(Path::new("/our ca.pem"));
        let named = |server: Result<Server, BadServer>| match server.unwrap() {
            Server::Service { encryption, .. } => encryption.unwrap().authorities.unwrap(),
            Server::Cluster { url, .. } => {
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
            assert_eq!(with(address), Err(BadServer::NotEncrypted), "{address}");
        }
        assert_eq!("http://a?ssl_ca_certs=/b".parse::<Server>(), Err(BadServer::NotEncrypted));
    }

    #[test]
    fn a_token_is_sent_but_not_shown() {
        let server: Server = "ws://a:1".parse().unwrap();
        let server = server.with_token("x.Y-_9".into()).unwrap();
        assert!(!format!("{server:?} {server}").contains("x.Y"));
        let Server::Service { token: Some(token), .. } = &server else { panic!("{server:?}") };
        assert_eq!(token.authorization(), "Bearer x.Y-_9");
        assert_eq!(server.with_token("a\r\nb".into()), Err(BadServer::Token));
        let cluster: Server = "redis://a:1".parse().unwrap();
        assert_eq!(cluster.with_token("x".into()), Err(BadServer::Token));
    }

    #[test]
    fn a_token_tells_a_reader_before_the_service_does() {
        let is_for_reading = |claims: &str| {
            Token(format!("e30.{}.signature", URL_SAFE_NO_PAD.encode(claims))).is_for_reading()
        };
        assert!(is_for_reading(r#"{"document":"notes","role":"read"}"#));
        assert!(!is_for_reading(r#"{"document":"notes","role":"write"}"#) && !is_for_reading("read"));
        assert!(!Token("no-jwt".into()).is_for_reading());
    }

    #[test]
    fn what_is_no_address_is_refused_in_plain_words() {
        for (text, why) in [
            ("127.0.0.1:8080", BadServer::Scheme),
            ("ftp://a", BadServer::Scheme),
            ("ws://", BadServer::Authority),
            ("ws://a:0", BadServer::Authority),
            ("ws://a:99999", BadServer::Authority),
            ("ws://a b:1", BadServer::Authority),
            ("redis://a:x", BadServer::Authority),
        ] {
            assert_eq!(text.parse::<Server>(), Err(why), "{text}");
        }
        for text in ["wss://a?ssl_ca=/b", "rediss://a?ssl_ca=/b"] {
            assert!(matches!(text.parse::<Server>(), Err(BadServer::Encryption(_))), "{text}");
        }
    }
}
