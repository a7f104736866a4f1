//! The certificates of the node, and the two ends of encrypted connections that are made of them. They are
//! read anew without a restart: open connections go on, and new ones use the new certificates.

use std::io;
use std::sync::Arc;

use parking_lot::RwLock;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::tls::pem::{Authorities, BadPem, Identity};
use rustidocs_runtime::tls::{ClientCertificates, ClientTls, ServerNames, ServerTls};

use crate::config::Config;
use crate::config::tls::{AuthClients, IdentityFiles, TlsConfig};

/// The files, as they were read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Files {
    identity: Option<Identity>,
    client_identity: Option<Identity>,
    authorities: Option<Authorities>,
}

impl Files {
    fn read(config: &TlsConfig) -> Result<Files, BadPem> {
        let read = |files: &IdentityFiles| Identity::read(&files.certificate, &files.key);
        Ok(Files {
            identity: config.identity.as_ref().map(read).transpose()?,
            client_identity: config.client_identity.as_ref().map(read).transpose()?,
            authorities: config.authorities.as_deref().map(Authorities::read).transpose()?,
        })
    }
}

/// What is made of the files. All ends are missing if TLS is not used.
#[derive(Debug, Default)]
struct Ends {
    /// The names of the files.
    config: Option<TlsConfig>,
    files: Files,
    /// For connections of clients.
    server: Option<ServerTls>,
    /// For the links of the cluster bus that other nodes open. A certificate is always asked for.
    node_server: Option<ServerTls>,
    /// For connections to other nodes.
    node_client: Option<ClientTls>,
}

impl Ends {
    fn of(config: TlsConfig, files: Files) -> Result<Ends, BadPem> {
        let clients = match (&files.authorities, config.auth_clients) {
            (Some(authorities), AuthClients::Yes) => ClientCertificates::Required(authorities.clone()),
            (Some(authorities), AuthClients::Optional) => ClientCertificates::Optional(authorities.clone()),
            _ => ClientCertificates::Ignored,
        };
        let mut ends = Ends::default();
        if let Some(identity) = &files.identity {
            ends.server = Some(ServerTls::new(identity, &clients, &config.versions, &[])?);
            if let Some(authorities) = &files.authorities {
                let nodes = ClientCertificates::Required(authorities.clone());
                ends.node_server = Some(ServerTls::new(identity, &nodes, &config.versions, &[])?);
                let shown = files.client_identity.as_ref().unwrap_or(identity);
                // As in redis-server, a node is who has a certificate of the authority, whatever its address.
                ends.node_client = Some(ClientTls::new(authorities, Some(shown), ServerNames::Ignored)?);
            }
        }
        Ok(Ends { config: Some(config), files, ..ends })
    }
}

/// The present certificates.
#[derive(Debug, Default)]
pub struct Tls(RwLock<Arc<Ends>>);

impl Tls {
    /// Reads the files of this configuration, and uses them from now on.
    ///
    /// # Errors
    /// A file cannot be used. The old certificates stay.
    pub fn read(&self, config: &Config) -> Result<(), BadPem> {
        let ends = match &config.tls {
            tls if tls.is_used() => Ends::of(tls.clone(), Files::read(tls)?)?,
            _ => Ends::default(),
        };
        *self.0.write() = Arc::new(ends);
        Ok(())
    }

    /// Reads the files, and uses them if they have changed. Returns true if they have.
    ///
    /// # Errors
    /// A file cannot be used. The old certificates stay.
    pub fn renew(&self) -> Result<bool, BadPem> {
        let old = Arc::clone(&self.0.read());
        let Some(config) = &old.config else { return Ok(false) };
        let files = Files::read(config)?;
        if files == old.files {
            return Ok(false);
        }
        let new = Arc::new(Ends::of(config.clone(), files)?);
        let mut present = self.0.write();
        // CONFIG SET may have named other files meanwhile.
        let renews = Arc::ptr_eq(&present, &old);
        if renews {
            *present = new;
        }
        Ok(renews)
    }

    /// The end for connections of clients.
    ///
    /// # Errors
    /// The node has no certificate.
    pub fn server(&self) -> io::Result<ServerTls> {
        self.0.read().server.clone().ok_or_else(missing)
    }

    /// The end for connections to other nodes; `None` if they are not `encrypted`.
    ///
    /// # Errors
    /// They are, but the node has no certificate.
    pub fn for_nodes(&self, encrypted: bool) -> io::Result<Option<ClientTls>> {
        if !encrypted {
            return Ok(None);
        }
        self.0.read().node_client.clone().ok_or_else(missing).map(Some)
    }

    /// True if there is a certificate for links between nodes.
    pub fn is_for_nodes(&self) -> bool {
        self.0.read().node_client.is_some()
    }

    /// Encrypts a link to the cluster bus of the node at `host`.
    ///
    /// # Errors
    /// One of the nodes does not believe the other, or the connection broke.
    pub async fn connect_to_node(&self, link: TcpStream, host: &str) -> io::Result<TcpStream> {
        link.set_nodelay(true)?;
        let tls = self.0.read().node_client.clone().ok_or_else(missing)?;
        let mut link = link.with_client_tls(&tls, host)?;
        link.handshake().await?;
        Ok(link)
    }

    /// Encrypts a link to this node's cluster bus.
    ///
    /// # Errors
    /// One of the nodes does not believe the other, or the connection broke.
    pub async fn accept_node(&self, link: TcpStream) -> io::Result<TcpStream> {
        link.set_nodelay(true)?;
        let tls = self.0.read().node_server.clone().ok_or_else(missing)?;
        let mut link = link.with_server_tls(&tls)?;
        link.handshake().await?;
        Ok(link)
    }
}

fn missing() -> io::Error {
    io::Error::other("there is no certificate for encrypted connections")
}
