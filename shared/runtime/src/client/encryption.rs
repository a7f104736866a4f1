//! TLS files specified in a URL: `rediss://HOST:PORT?ssl_ca_certs=FILE`.

use std::path::PathBuf;

use super::config::{ParseUrlError, decode_component};
use crate::task;
use crate::tls::pem::{Identity, PemError, RootCertificates};
use crate::tls::{ClientTls, HostnameVerification};

/// The certificates a client trusts and presents. Parameter names follow redis-py.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Encryption {
    /// `ssl_ca_certs`: CA certificates for verifying servers. If `None`, the system's CA certificates are
    /// used.
    pub authorities: Option<PathBuf>,
    /// `ssl_certfile`: the client certificate, for servers that request one.
    pub certificate: Option<PathBuf>,
    /// `ssl_keyfile`: the client certificate's private key. `None` means the key is in the certificate file.
    pub key: Option<PathBuf>,
    /// `ssl_check_hostname=false`: trusts any server with a certificate from these CAs, regardless of host
    /// name.
    pub any_host: bool,
}

impl Encryption {
    /// Parses a URL's query string, ignoring unrelated parameters.
    ///
    /// # Errors
    /// Fails if an `ssl_` parameter is unknown or has an invalid value.
    pub fn from_query(query: &str) -> Result<Encryption, ParseUrlError> {
        let mut encryption = Encryption::default();
        for pair in query.split('&').filter(|pair| pair.starts_with("ssl_")) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let value = decode_component(value)?;
            let wrong = || ParseUrlError::Encryption(pair.to_owned());
            match name {
                "ssl_ca_certs" if !value.is_empty() => encryption.authorities = Some(value.into()),
                "ssl_certfile" if !value.is_empty() => encryption.certificate = Some(value.into()),
                "ssl_keyfile" if !value.is_empty() => encryption.key = Some(value.into()),
                "ssl_check_hostname" => {
                    encryption.any_host = match value.to_ascii_lowercase().as_str() {
                        "true" | "yes" | "1" => false,
                        "false" | "no" | "0" => true,
                        _ => return Err(wrong()),
                    };
                }
                _ => return Err(wrong()),
            }
        }
        if encryption.key.is_some() && encryption.certificate.is_none() {
            return Err(ParseUrlError::Encryption("ssl_keyfile requires ssl_certfile".to_owned()));
        }
        Ok(encryption)
    }

    /// Loads the files. Called for each connection, so certificates can be rotated without a restart.
    ///
    /// # Errors
    /// Returns a message explaining why a file could not be used.
    pub async fn load(&self) -> Result<ClientTls, String> {
        let files = self.clone();
        let read = task::spawn_blocking(move || files.read()).await;
        read.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
    }

    fn read(&self) -> Result<ClientTls, PemError> {
        let authorities = match &self.authorities {
            Some(file) => RootCertificates::read(file)?,
            None => RootCertificates::from_system()?,
        };
        let identity = match &self.certificate {
            Some(file) => Some(Identity::read(file, self.key.as_ref().unwrap_or(file))?),
            None => None,
        };
        let names = if self.any_host { HostnameVerification::Ignored } else { HostnameVerification::Checked };
        ClientTls::new(&authorities, identity.as_ref(), names)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_file_paths_from_url_query_string() {
        let read = Encryption::from_query;
        let query = "protocol=3&ssl_ca_certs=/etc/my%20ca.pem&ssl_certfile=/a.pem&ssl_check_hostname=False";
        let encryption = read(query).unwrap();
        assert_eq!(encryption.authorities, Some("/etc/my ca.pem".into()));
        assert_eq!((encryption.certificate, encryption.any_host), (Some("/a.pem".into()), true));
        assert_eq!(read(""), Ok(Encryption::default()));
        for bad in
            ["ssl_cert=/a", "ssl_ca_certs", "ssl_check_hostname=maybe", "ssl_keyfile=/a", "ssl_ca_certs=%z"]
        {
            assert!(read(bad).is_err(), "{bad}");
        }
    }
}
