//! TLS settings (`tls-*`).

use std::path::PathBuf;

use rustidocs_runtime::tls::Versions;

use super::settings::RawSettings;

/// Client certificate policy (`tls-auth-clients`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuthClients {
    /// No certificate is requested.
    No,
    /// A certificate is optional, but must be valid if provided.
    Optional,
    /// A valid certificate is required.
    Yes,
}

/// Paths to a certificate and its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdentityFiles {
    /// The certificate chain.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}

/// Validated TLS settings.
#[derive(Debug, Clone)]
pub struct TlsConfig {
    /// TLS client port; 0 for none.
    pub port: u16,
    /// The identity presented to clients.
    pub identity: Option<IdentityFiles>,
    /// The identity presented on outgoing connections, if it differs from the server identity.
    pub client_identity: Option<IdentityFiles>,
    /// Trusted CA certificates.
    pub authorities: Option<PathBuf>,
    /// Client certificate policy.
    pub auth_clients: AuthClients,
    /// TLS versions accepted from clients.
    pub versions: Versions,
    /// True to encrypt the bus and all outgoing connections to other nodes, except replication.
    pub cluster: bool,
    /// True if this node replicates over an encrypted connection.
    pub replication: bool,
}

impl TlsConfig {
    /// Validates the settings. Errors give the setting name and the reason.
    pub(super) fn from_settings(settings: &RawSettings) -> Result<TlsConfig, (&'static str, String)> {
        let text = |name| settings.get(name).unwrap_or_default();
        // Paths are relative to the node's directory, as in redis-server.
        let file = |name| {
            Some(text(name)).filter(|name| !name.is_empty()).map(|name| PathBuf::from(text("dir")).join(name))
        };
        let pair = |certificate, key| match (file(certificate), file(key)) {
            (Some(certificate), Some(key)) => Ok(Some(IdentityFiles { certificate, key })),
            (None, None) => Ok(None),
            (Some(_), None) => Err((key, format!("{certificate} requires a matching key"))),
            (None, Some(_)) => Err((certificate, format!("{key} requires a matching certificate"))),
        };
        let config = TlsConfig {
            port: text("tls-port").parse().unwrap_or_default(),
            identity: pair("tls-cert-file", "tls-key-file")?,
            client_identity: pair("tls-client-cert-file", "tls-client-key-file")?,
            authorities: file("tls-ca-cert-file"),
            auth_clients: match text("tls-auth-clients") {
                "no" => AuthClients::No,
                "optional" => AuthClients::Optional,
                _ => AuthClients::Yes,
            },
            versions: text("tls-protocols").parse().map_err(|why| ("tls-protocols", why))?,
            cluster: text("tls-cluster") == "yes",
            replication: text("tls-replication") == "yes",
        };
        if config.is_enabled() {
            config.check()?;
        }
        if text("cluster-enabled") == "yes" {
            config.check_in_cluster(text("port") == "0")?;
        }
        Ok(config)
    }

    /// True if any connection is encrypted.
    pub fn is_enabled(&self) -> bool {
        self.port != 0 || self.cluster || self.replication
    }

    fn check(&self) -> Result<(), (&'static str, String)> {
        if self.identity.is_none() {
            let why = "TLS requires both tls-cert-file and tls-key-file";
            return Err(("tls-cert-file", why.into()));
        }
        if self.authorities.is_none() && (self.cluster || self.replication) {
            let why = "a CA certificate is required to verify other nodes";
            return Err(("tls-ca-cert-file", why.into()));
        }
        if self.authorities.is_none() && self.auth_clients != AuthClients::No {
            let why = "a CA certificate is required to verify clients; if they have no certificates, set \
                 tls-auth-clients to no";
            return Err(("tls-ca-cert-file", why.into()));
        }
        Ok(())
    }

    /// Checks that other nodes can connect. `no_plain` is true if there may be no plaintext port.
    fn check_in_cluster(&self, no_plain: bool) -> Result<(), (&'static str, String)> {
        for (name, is_on) in [("tls-cluster", self.cluster), ("tls-replication", self.replication)] {
            if is_on && self.port == 0 {
                return Err((
                    "tls-port",
                    format!("required by {name}, because other nodes connect to this port"),
                ));
            }
            if !is_on && self.port != 0 && no_plain {
                return Err((
                    name,
                    "must be yes when there is no plaintext port, so that nodes can reach each other".into(),
                ));
            }
        }
        Ok(())
    }
}
