//! TLS using rustls. Certificates, keys and trusted CAs are all loaded from PEM files.
//!
//! # Layout
//!
//! - [`ServerTls`], [`ClientTls`]: server and client configuration. [`super::net`] applies them to its
//!   connections.
//! - [`pem`]: PEM files. [`TrustError`]: server verification errors.
//! - `stream`: a TLS session over a socket. `session`: the session itself, without I/O.

pub mod pem;
mod session;
mod stream;
mod trust_error;

use std::net::IpAddr;
use std::str::FromStr;
use std::sync::Arc;
use std::{fmt, io};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{UnbufferedClientConnection, WebPkiServerVerifier};
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{UnbufferedServerConnection, WebPkiClientVerifier};
use rustls::version::{TLS12, TLS13};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, ServerConfig,
    SignatureScheme, SupportedProtocolVersion,
};
use tokio::io::{AsyncRead, AsyncWrite};

use self::pem::{Identity, PemError, RootCertificates};
use self::session::TlsEndpoint;
pub(super) use self::session::TlsSession;
pub(super) use self::stream::TlsStream;
pub use self::trust_error::TrustError;

/// The TLS versions a server supports: `TLSv1.2` and `TLSv1.3`.
#[derive(Debug, Clone)]
pub struct Versions(Vec<&'static SupportedProtocolVersion>);

impl Default for Versions {
    fn default() -> Versions {
        Versions(vec![&TLS13, &TLS12])
    }
}

/// Parses space-separated names. An empty list means all versions.
impl FromStr for Versions {
    type Err = String;

    fn from_str(text: &str) -> Result<Versions, String> {
        let version = |name: &str| match name.to_ascii_lowercase().as_str() {
            "tlsv1.2" => Ok(&TLS12),
            "tlsv1.3" => Ok(&TLS13),
            _ => Err(format!("unsupported protocol {name}: use TLSv1.2 or TLSv1.3")),
        };
        let versions = text.split_whitespace().map(version).collect::<Result<Vec<_>, _>>()?;
        Ok(if versions.is_empty() { Versions::default() } else { Versions(versions) })
    }
}

/// A server's client certificate policy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClientCertificates {
    /// No certificate is requested.
    Ignored,
    /// A client certificate is optional. If the client presents one, it must be signed by one of these CAs.
    Optional(RootCertificates),
    /// Every client must present a certificate signed by one of the given CAs.
    Required(RootCertificates),
}

/// Server-side TLS configuration. Cheap to clone.
#[derive(Clone)]
pub struct ServerTls(Arc<ServerConfig>);

impl ServerTls {
    /// Creates a server configuration with this certificate. `protocols` are the ALPN protocol names.
    ///
    /// # Errors
    /// Fails if a file has no usable content, or the key does not match the certificate.
    pub fn new(
        identity: &Identity,
        clients: &ClientCertificates,
        versions: &Versions,
        protocols: &[&str],
    ) -> Result<ServerTls, PemError> {
        let provider = provider();
        let verifier = match clients {
            ClientCertificates::Ignored => WebPkiClientVerifier::no_client_auth(),
            ClientCertificates::Optional(authorities) | ClientCertificates::Required(authorities) => {
                let roots = Arc::new(authorities.roots()?);
                let builder = WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(&provider));
                let builder = match clients {
                    ClientCertificates::Optional(_) => builder.allow_unauthenticated(),
                    _ => builder,
                };
                builder.build().map_err(|error| authorities.invalid(error.to_string()))?
            }
        };
        let config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&versions.0)
            .map_err(|error| identity.rejection_error(&error))?
            .with_client_cert_verifier(verifier)
            .with_single_cert(identity.certificates()?, identity.key()?);
        let mut config = config.map_err(|error| identity.rejection_error(&error))?;
        config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
        Ok(ServerTls(Arc::new(config)))
    }

    /// Starts a session on a socket.
    pub(super) fn accept<S>(&self, socket: S) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let side = UnbufferedServerConnection::new(Arc::clone(&self.0)).map_err(io::Error::other)?;
        Ok(TlsStream::new(socket, TlsEndpoint::Server(side)))
    }
}

/// Controls verification of the names in a server's certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostnameVerification {
    /// One of the names in the certificate must match the target host.
    Checked,
    /// Host names are not checked. Use this when the CAs only issue certificates to trusted servers, for
    /// example within a cluster.
    Ignored,
}

/// Client-side TLS configuration. Cheap to clone.
#[derive(Clone)]
pub struct ClientTls(Arc<ClientConfig>);

impl ClientTls {
    /// Creates a client configuration that trusts the given CAs, and presents a client certificate when the
    /// server requests one.
    ///
    /// # Errors
    /// Fails if a file has no usable content, or the key does not match the certificate.
    pub fn new(
        authorities: &RootCertificates,
        identity: Option<&Identity>,
        names: HostnameVerification,
    ) -> Result<ClientTls, PemError> {
        let provider = provider();
        let refused = |why: String| authorities.invalid(why);
        let roots = Arc::new(authorities.roots()?);
        let chains = WebPkiServerVerifier::builder_with_provider(roots, Arc::clone(&provider))
            .build()
            .map_err(|error| refused(error.to_string()))?;
        let config = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&Versions::default().0)
            .map_err(|error| refused(error.to_string()))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(Verifier { chains, names }));
        let config = match identity {
            None => config.with_no_client_auth(),
            Some(identity) => config
                .with_client_auth_cert(identity.certificates()?, identity.key()?)
                .map_err(|error| identity.rejection_error(&error))?,
        };
        Ok(ClientTls(Arc::new(config)))
    }

    /// Creates a configuration that rejects every server, for libraries that need one even without TLS.
    ///
    /// # Errors
    /// Fails if the cryptography provider supports none of the [`Versions`].
    pub fn trusting_nobody() -> Result<ClientTls, Error> {
        let config = ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&Versions::default().0)?
            .with_root_certificates(RootCertStore::empty())
            .with_no_client_auth();
        Ok(ClientTls(Arc::new(config)))
    }

    /// Returns the rustls configuration, for libraries that open their own connections.
    pub fn into_config(self) -> ClientConfig {
        Arc::unwrap_or_clone(self.0)
    }

    /// Starts a session on a socket connected to `host`, a name or IP address.
    pub(super) fn connect<S>(&self, socket: S, host: &str) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let name = match host.parse::<IpAddr>() {
            Ok(ip) => ServerName::from(ip.to_canonical()),
            Err(_) => ServerName::try_from(host.to_owned()).map_err(io::Error::other)?,
        };
        let side = UnbufferedClientConnection::new(Arc::clone(&self.0), name).map_err(io::Error::other)?;
        Ok(TlsStream::new(socket, TlsEndpoint::Client(side)))
    }
}

impl fmt::Debug for ServerTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ServerTls")
    }
}

impl fmt::Debug for ClientTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ClientTls")
    }
}

#[expect(deprecated, reason = "lacks post-quantum key exchange; see docs/decisions/tls.md for the rationale")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

/// Verifies server certificates.
#[derive(Debug)]
struct Verifier {
    chains: Arc<WebPkiServerVerifier>,
    names: HostnameVerification,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        use CertificateError::{NotValidForName, NotValidForNameContext};
        match self.chains.verify_server_cert(certificate, intermediates, name, ocsp, now) {
            // The name is checked last, so all other checks have passed.
            Err(Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. }))
                if self.names == HostnameVerification::Ignored =>
            {
                Ok(ServerCertVerified::assertion())
            }
            verified => verified,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chains.supported_verify_schemes()
    }
}
