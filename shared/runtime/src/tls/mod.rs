//! TLS by rustls: certificates, keys, and whom a connection believes. Everything is read from PEM files.
//!
//! # Layout
//!
//! - [`ServerTls`], [`ClientTls`]: the two ends. [`super::net`] puts them on its connections.
//! - [`pem`]: the files. [`Distrust`]: why a server is not believed.
//! - `stream`: a socket with a session on it. `session`: the session itself, without a socket.

mod distrust;
pub mod pem;
mod session;
mod stream;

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
    CertificateError, ClientConfig, DigitallySignedStruct, Error, ServerConfig, SignatureScheme,
    SupportedProtocolVersion,
};
use tokio::io::{AsyncRead, AsyncWrite};

pub use self::distrust::Distrust;
use self::pem::{Authorities, BadPem, Identity};
pub(super) use self::session::Session;
use self::session::Side;
pub(super) use self::stream::TlsStream;

/// The versions of TLS that a server speaks: `TLSv1.2` and `TLSv1.3`.
#[derive(Debug, Clone)]
pub struct Versions(Vec<&'static SupportedProtocolVersion>);

impl Default for Versions {
    fn default() -> Versions {
        Versions(vec![&TLS13, &TLS12])
    }
}

/// Parses names with spaces between them. No name means all versions.
impl FromStr for Versions {
    type Err = String;

    fn from_str(text: &str) -> Result<Versions, String> {
        let version = |name: &str| match name.to_ascii_lowercase().as_str() {
            "tlsv1.2" => Ok(&TLS12),
            "tlsv1.3" => Ok(&TLS13),
            _ => Err(format!("{name} is not spoken here; TLSv1.2 and TLSv1.3 are")),
        };
        let versions = text.split_whitespace().map(version).collect::<Result<Vec<_>, _>>()?;
        Ok(if versions.is_empty() { Versions::default() } else { Versions(versions) })
    }
}

/// What a server asks of the certificates of its clients.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClientCertificates {
    /// None is asked for.
    Ignored,
    /// A client without one is welcome. If it has one, these authorities must have signed it.
    Optional(Authorities),
    /// Every client needs one that these authorities have signed.
    Required(Authorities),
}

/// The server's end of encrypted connections. Cloning is cheap.
#[derive(Clone)]
pub struct ServerTls(Arc<ServerConfig>);

impl ServerTls {
    /// A server with this certificate. `protocols` are the names of the protocols above TLS (ALPN).
    ///
    /// # Errors
    /// A file holds nothing useful, or the key does not belong to the certificate.
    pub fn new(
        identity: &Identity,
        clients: &ClientCertificates,
        versions: &Versions,
        protocols: &[&str],
    ) -> Result<ServerTls, BadPem> {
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
                builder.build().map_err(|error| authorities.bad(error.to_string()))?
            }
        };
        let config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&versions.0)
            .map_err(|error| identity.bad(&error))?
            .with_client_cert_verifier(verifier)
            .with_single_cert(identity.certificates()?, identity.key()?);
        let mut config = config.map_err(|error| identity.bad(&error))?;
        config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
        Ok(ServerTls(Arc::new(config)))
    }

    /// Begins a session on a socket.
    pub(super) fn accept<S>(&self, socket: S) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let side = UnbufferedServerConnection::new(Arc::clone(&self.0)).map_err(io::Error::other)?;
        Ok(TlsStream::new(socket, Side::Server(side)))
    }
}

/// The names in the certificate of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ServerNames {
    /// One of them must be the host that the client connects to.
    Checked,
    /// They do not matter. The authorities sign only servers that may be believed, as between the nodes of a
    /// cluster.
    Ignored,
}

/// The client's end of encrypted connections. Cloning is cheap.
#[derive(Clone)]
pub struct ClientTls(Arc<ClientConfig>);

impl ClientTls {
    /// A client that believes servers with a certificate of these authorities. It shows its own certificate
    /// to servers that ask for one.
    ///
    /// # Errors
    /// A file holds nothing useful, or the key does not belong to the certificate.
    pub fn new(
        authorities: &Authorities,
        identity: Option<&Identity>,
        names: ServerNames,
    ) -> Result<ClientTls, BadPem> {
        let provider = provider();
        let refused = |why: String| authorities.bad(why);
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
                .map_err(|error| identity.bad(&error))?,
        };
        Ok(ClientTls(Arc::new(config)))
    }

    /// Begins a session on a socket that is connected to `host`, a name or an IP address.
    pub(super) fn connect<S>(&self, socket: S, host: &str) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let name = match host.parse::<IpAddr>() {
            Ok(ip) => ServerName::from(ip.to_canonical()),
            Err(_) => ServerName::try_from(host.to_owned()).map_err(io::Error::other)?,
        };
        let side = UnbufferedClientConnection::new(Arc::clone(&self.0), name).map_err(io::Error::other)?;
        Ok(TlsStream::new(socket, Side::Client(side)))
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

#[expect(
    deprecated,
    reason = "it lacks post-quantum key exchange: docs/decisions/tls.md says why it is used"
)]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

/// Decides which servers are believed.
#[derive(Debug)]
struct Verifier {
    chains: Arc<WebPkiServerVerifier>,
    names: ServerNames,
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
            // The name is checked last, when everything else is right.
            Err(Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. }))
                if self.names == ServerNames::Ignored =>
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
