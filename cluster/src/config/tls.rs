//! Settings of TLS (`tls-*`).

use std::path::PathBuf;

use rustidocs_runtime::tls::Versions;

use super::settings::Settings;

/// Certificates that the node asks of encrypted clients (`tls-auth-clients`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuthClients {
    /// None.
    No,
    /// One that is valid, if the client has one.
    Optional,
    /// A valid one.
    Yes,
}

/// A certificate and its key, as files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdentityFiles {
    /// The certificate, and those that lead to its authority.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}

/// Validated settings of TLS.
#[derive(Debug, Clone)]
pub struct TlsConfig {
    /// Port for encrypted clients; 0 for none.
    pub port: u16,
    /// What the node shows to its clients.
    pub identity: Option<IdentityFiles>,
    /// What the node shows where it is a client itself, if that is something else.
    pub client_identity: Option<IdentityFiles>,
    /// Certificates of the authorities that are believed.
    pub authorities: Option<PathBuf>,
    /// Certificates that clients need.
    pub auth_clients: AuthClients,
    /// Versions of TLS for clients.
    pub versions: Versions,
    /// True if the bus is encrypted, and all connections on which this node is a client of another one,
    /// except for replication.
    pub cluster: bool,
    /// True if this node replicates over an encrypted connection.
    pub replication: bool,
}

impl TlsConfig {
    /// Validates the settings. The error names one of them, and the reason.
    pub(super) fn of(settings: &Settings) -> Result<TlsConfig, (&'static str, String)> {
        let text = |name| settings.get(name).unwrap_or_default();
        // Names of files are relative to the folder of the node, as in redis-server.
        let file = |name| {
            Some(text(name)).filter(|name| !name.is_empty()).map(|name| PathBuf::from(text("dir")).join(name))
        };
        let pair = |certificate, key| match (file(certificate), file(key)) {
            (Some(certificate), Some(key)) => Ok(Some(IdentityFiles { certificate, key })),
            (None, None) => Ok(None),
            (Some(_), None) => Err((key, format!("{certificate} needs its key"))),
            (None, Some(_)) => Err((certificate, format!("{key} needs its certificate"))),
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
        if config.is_used() {
            config.check()?;
        }
        if text("cluster-enabled") == "yes" {
            config.check_in_cluster(text("port") == "0")?;
        }
        Ok(config)
    }

    /// True if any connection is encrypted.
    pub fn is_used(&self) -> bool {
        self.port != 0 || self.cluster || self.replication
    }

    fn check(&self) -> Result<(), (&'static str, String)> {
        if self.identity.is_none() {
            let why = "TLS needs a certificate and its key: tls-cert-file and tls-key-file";
            return Err(("tls-cert-file", why.into()));
        }
        if self.authorities.is_none() && (self.cluster || self.replication) {
            let why = "the authority that signs the certificates of nodes must be named";
            return Err(("tls-ca-cert-file", why.into()));
        }
        if self.authorities.is_none() && self.auth_clients != AuthClients::No {
            let why = "the authority that signs the certificates of clients must be named; without such certificates, tls-auth-clients is no";
            return Err(("tls-ca-cert-file", why.into()));
        }
        Ok(())
    }

    /// Checks that other nodes can connect. `no_plain` is true if there may be no plain port.
    fn check_in_cluster(&self, no_plain: bool) -> Result<(), (&'static str, String)> {
        for (name, is_on) in [("tls-cluster", self.cluster), ("tls-replication", self.replication)] {
            if is_on && self.port == 0 {
                return Err(("tls-port", format!("{name} needs it: other nodes connect there")));
            }
            if !is_on && self.port != 0 && no_plain {
                return Err((name, "without a plain port, nodes must reach each other with TLS: yes".into()));
            }
        }
        Ok(())
    }
}
