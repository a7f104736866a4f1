//! Files for encrypted connections, as named in an address: `rediss://HOST:PORT?ssl_ca_certs=FILE`.

use std::path::PathBuf;

use super::config::{BadUrl, decoded};
use crate::task;
use crate::tls::pem::{Authorities, BadPem, Identity};
use crate::tls::{ClientTls, ServerNames};

/// The certificates that a client trusts and shows. The parameters have the names of redis-py.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Encryption {
    /// `ssl_ca_certs`: certificates of the authorities that sign servers. `None` means those of the system.
    pub authorities: Option<PathBuf>,
    /// `ssl_certfile`: the certificate of the client, for servers that ask for one.
    pub certificate: Option<PathBuf>,
    /// `ssl_keyfile`: its key. `None` means that the file of the certificate holds it too.
    pub key: Option<PathBuf>,
    /// `ssl_check_hostname=false`: any server with a certificate of these authorities is believed, whatever
    /// host it is for.
    pub any_host: bool,
}

impl Encryption {
    /// Reads the query of an address. Parameters for other purposes are ignored.
    ///
    /// # Errors
    /// A parameter that begins with `ssl_` is not known, or has no valid value.
    pub fn from_query(query: &str) -> Result<Encryption, BadUrl> {
        let mut encryption = Encryption::default();
        for pair in query.split('&').filter(|pair| pair.starts_with("ssl_")) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let value = decoded(value)?;
            let wrong = || BadUrl::Encryption(pair.to_owned());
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
            return Err(BadUrl::Encryption("ssl_keyfile without ssl_certfile".to_owned()));
        }
        Ok(encryption)
    }

    /// Reads the files. This is done for each connection, so that new certificates need no restart.
    ///
    /// # Errors
    /// A file cannot be used, in words.
    pub async fn load(&self) -> Result<ClientTls, String> {
        let files = self.clone();
        let read = task::spawn_blocking(move || files.read()).await;
        read.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
    }

    fn read(&self) -> Result<ClientTls, BadPem> {
        let authorities = match &self.authorities {
            Some(file) => Authorities::read(file)?,
            None => Authorities::of_system()?,
        };
        let identity = match &self.certificate {
            Some(file) => Some(Identity::read(file, self.key.as_ref().unwrap_or(file))?),
            None => None,
        };
        let names = if self.any_host { ServerNames::Ignored } else { ServerNames::Checked };
        ClientTls::new(&authorities, identity.as_ref(), names)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_query_names_files() {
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
