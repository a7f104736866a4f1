//! The node's certificates and the client and server TLS contexts built from them. Certificates can be
//! reloaded without a restart: existing connections stay open, and new connections use the new certificates.

use std::io;
use std::sync::Arc;

use parking_lot::RwLock;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::tls::pem::{Identity, PemError, RootCertificates};
use rustidocs_runtime::tls::{ClientCertificates, ClientTls, HostnameVerification, ServerTls};

use crate::config::Config;
use crate::config::tls::{AuthClients, IdentityFiles, TlsConfig};

/// The raw file contents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct PemFiles {
    identity: Option<Identity>,
    client_identity: Option<Identity>,
    authorities: Option<RootCertificates>,
}

impl PemFiles {
    fn read(config: &TlsConfig) -> Result<PemFiles, PemError> {
        let read = |files: &IdentityFiles| Identity::read(&files.certificate, &files.key);
        Ok(PemFiles {
            identity: config.identity.as_ref().map(read).transpose()?,
            client_identity: config.client_identity.as_ref().map(read).transpose()?,
            authorities: config.authorities.as_deref().map(RootCertificates::read).transpose()?,
        })
    }
}

/// TLS contexts built from the files. All are unset if TLS is disabled.
#[derive(Debug, Default)]
struct TlsContexts {
    /// The file names.
    config: Option<TlsConfig>,
    files: PemFiles,
    /// The TLS context for client connections.
    server: Option<ServerTls>,
    /// The TLS context for inbound cluster bus links. It always requests a certificate from the peer.
    node_server: Option<ServerTls>,
    /// The TLS context for connections to other nodes.
    node_client: Option<ClientTls>,
}

impl TlsContexts {
    fn build(config: TlsConfig, files: PemFiles) -> Result<TlsContexts, PemError> {
        let clients = match (&files.authorities, config.auth_clients) {
            (Some(authorities), AuthClients::Yes) => ClientCertificates::Required(authorities.clone()),
            (Some(authorities), AuthClients::Optional) => ClientCertificates::Optional(authorities.clone()),
            _ => ClientCertificates::Ignored,
        };
        let mut ends = TlsContexts::default();
        if let Some(identity) = &files.identity {
            ends.server = Some(ServerTls::new(identity, &clients, &config.versions, &[])?);
            if let Some(authorities) = &files.authorities {
                let nodes = ClientCertificates::Required(authorities.clone());
                ends.node_server = Some(ServerTls::new(identity, &nodes, &config.versions, &[])?);
                let shown = files.client_identity.as_ref().unwrap_or(identity);
                // As in redis-server, any peer with a certificate from the CA is trusted as a node,
                // regardless of address.
                ends.node_client =
                    Some(ClientTls::new(authorities, Some(shown), HostnameVerification::Ignored)?);
            }
        }
        Ok(TlsContexts { config: Some(config), files, ..ends })
    }
}

/// The current certificates.
#[derive(Debug, Default)]
pub struct Tls(RwLock<Arc<TlsContexts>>);

impl Tls {
    /// Loads the configured files and starts using them.
    ///
    /// # Errors
    /// Fails if a file is unreadable or invalid. The old certificates remain in effect.
    pub fn read(&self, config: &Config) -> Result<(), PemError> {
        let ends = match &config.tls {
            tls if tls.is_enabled() => TlsContexts::build(tls.clone(), PemFiles::read(tls)?)?,
            _ => TlsContexts::default(),
        };
        *self.0.write() = Arc::new(ends);
        Ok(())
    }

    /// Reloads the files if they have changed. Returns true if they were reloaded.
    ///
    /// # Errors
    /// Fails if a file is unreadable or invalid. The old certificates remain in effect.
    pub fn reload(&self) -> Result<bool, PemError> {
        let old = Arc::clone(&self.0.read());
        let Some(config) = &old.config else { return Ok(false) };
        let files = PemFiles::read(config)?;
        if files == old.files {
            return Ok(false);
        }
        let new = Arc::new(TlsContexts::build(config.clone(), files)?);
        let mut present = self.0.write();
        // CONFIG SET may have switched to other files in the meantime.
        let renews = Arc::ptr_eq(&present, &old);
        if renews {
            *present = new;
        }
        Ok(renews)
    }

    /// The TLS context for client connections.
    ///
    /// # Errors
    /// Fails if the node has no certificate.
    pub fn server(&self) -> io::Result<ServerTls> {
        self.0.read().server.clone().ok_or_else(no_certificate_error)
    }

    /// Returns the TLS context for connections to other nodes, or `None` if `encrypted` is false.
    ///
    /// # Errors
    /// Fails if encryption is required but the node has no certificate.
    pub fn internode_context(&self, encrypted: bool) -> io::Result<Option<ClientTls>> {
        if !encrypted {
            return Ok(None);
        }
        self.0.read().node_client.clone().ok_or_else(no_certificate_error).map(Some)
    }

    /// True if there is a certificate for links between nodes.
    pub fn has_node_certificate(&self) -> bool {
        self.0.read().node_client.is_some()
    }

    /// Performs the TLS handshake on an outgoing cluster bus link to the node at `host`.
    ///
    /// # Errors
    /// Fails if either node rejects the other's certificate, or if the connection fails.
    pub async fn connect_to_node(&self, link: TcpStream, host: &str) -> io::Result<TcpStream> {
        link.set_nodelay(true)?;
        let tls = self.0.read().node_client.clone().ok_or_else(no_certificate_error)?;
        let mut link = link.with_client_tls(&tls, host)?;
        link.handshake().await?;
        Ok(link)
    }

    /// Performs the TLS handshake on an incoming cluster bus link.
    ///
    /// # Errors
    /// Fails if either node rejects the other's certificate, or if the connection fails.
    pub async fn accept_node(&self, link: TcpStream) -> io::Result<TcpStream> {
        link.set_nodelay(true)?;
        let tls = self.0.read().node_server.clone().ok_or_else(no_certificate_error)?;
        let mut link = link.with_server_tls(&tls)?;
        link.handshake().await?;
        Ok(link)
    }
}

fn no_certificate_error() -> io::Error {
    io::Error::other("no TLS certificate is configured")
}
