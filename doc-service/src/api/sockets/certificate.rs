//! The TLS certificate for HTTPS and secure WebSockets. It can be reloaded without a restart. Existing
//! connections are unaffected, and new connections use the new certificate.

use std::io;
use std::sync::Arc;

use parking_lot::RwLock;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, sleep, timeout};
use rustidocs_runtime::tls::pem::{Identity, PemError};
use rustidocs_runtime::tls::{ClientCertificates, ServerTls, Versions};
use shared::limits::{TLS_FILES_LOOK_MS, TLS_HANDSHAKE_MS_MAX};

use crate::config::CertificateFiles;

/// The only protocol that the service speaks over TLS.
const PROTOCOLS: &[&str] = &["http/1.1"];

/// The currently loaded certificate.
#[derive(Debug)]
pub struct Certificate {
    files: CertificateFiles,
    /// The file contents, and the TLS acceptor built from them.
    present: RwLock<(Identity, ServerTls)>,
}

impl Certificate {
    /// Loads the certificate and key files.
    ///
    /// # Errors
    /// Fails if the certificate or key file is unreadable or invalid.
    pub fn read(files: CertificateFiles) -> Result<Certificate, PemError> {
        let identity = Identity::read(&files.certificate, &files.key)?;
        let tls = server(&identity)?;
        Ok(Certificate { files, present: RwLock::new((identity, tls)) })
    }

    /// Performs the TLS handshake with a client.
    ///
    /// # Errors
    /// Fails if the client does not speak TLS, rejects the certificate, or times out.
    pub async fn accept_tls(&self, socket: TcpStream) -> io::Result<TcpStream> {
        let mut socket = socket.with_server_tls(&self.present.read().1.clone())?;
        timeout(Duration::from_millis(TLS_HANDSHAKE_MS_MAX), socket.handshake()).await??;
        Ok(socket)
    }

    /// Reloads the files whenever they change. Never returns.
    pub async fn reload_loop(self: Arc<Certificate>) {
        let mut last_error = None;
        loop {
            sleep(Duration::from_millis(TLS_FILES_LOOK_MS)).await;
            let reader = Arc::clone(&self);
            let Ok(renewed) = task::spawn_blocking(move || reader.reload()).await else { continue };
            let now = renewed.as_ref().err().map(ToString::to_string);
            match renewed {
                Ok(true) => tracing::info!("reloaded the TLS certificate"),
                // The files may be mid-write. Repeated errors are logged once.
                Err(error) if last_error != now => {
                    tracing::warn!(%error, "failed to reload the TLS certificate; keeping the old one")
                }
                _ => {}
            }
            last_error = now;
        }
    }

    /// Reloads the certificate and key files. Returns true if they have changed.
    fn reload(&self) -> Result<bool, PemError> {
        let identity = Identity::read(&self.files.certificate, &self.files.key)?;
        if identity == self.present.read().0 {
            return Ok(false);
        }
        let tls = server(&identity)?;
        *self.present.write() = (identity, tls);
        Ok(true)
    }
}

fn server(identity: &Identity) -> Result<ServerTls, PemError> {
    ServerTls::new(identity, &ClientCertificates::Ignored, &Versions::default(), PROTOCOLS)
}
