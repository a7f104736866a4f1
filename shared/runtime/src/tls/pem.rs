//! PEM files: certificates, keys and authorities. They are compared by their contents, so that a changed file
//! is seen whatever its times say.

use std::path::{Path, PathBuf};
use std::{fmt, io};

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{Error, RootCertStore};

use crate::fs;

/// Places where systems keep the authorities that browsers believe too: Debian and Arch, then Fedora.
const SYSTEM_AUTHORITIES: [&str; 2] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"];

/// The reason why a file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum BadPem {
    /// It cannot be read.
    #[error("{path}: {source}")]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// Its contents are of no use.
    #[error("{path}: {why}")]
    Useless {
        /// The file.
        path: PathBuf,
        /// The reason.
        why: String,
    },
}

/// A file as it was read.
#[derive(Clone, PartialEq, Eq)]
struct PemFile {
    path: PathBuf,
    text: Vec<u8>,
}

impl PemFile {
    fn read(path: &Path) -> Result<PemFile, BadPem> {
        let path = path.to_owned();
        match fs::read(&path) {
            Ok(text) => Ok(PemFile { path, text }),
            Err(source) => Err(BadPem::Unreadable { path, source }),
        }
    }

    fn bad(&self, why: impl Into<String>) -> BadPem {
        BadPem::Useless { path: self.path.clone(), why: why.into() }
    }

    fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, BadPem> {
        let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&self.text).collect();
        match certificates {
            Ok(certificates) if certificates.is_empty() => Err(self.bad("it holds no certificate")),
            Ok(certificates) => Ok(certificates),
            Err(error) => Err(self.bad(error.to_string())),
        }
    }
}

/// It shows no contents, because they may be a key.
impl fmt::Debug for PemFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.path.fmt(f)
    }
}

/// A certificate, with those that lead to its authority, and its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    certificate: PemFile,
    key: PemFile,
}

impl Identity {
    /// Reads both files.
    ///
    /// # Errors
    /// One of them cannot be read.
    pub fn read(certificate: &Path, key: &Path) -> Result<Identity, BadPem> {
        Ok(Identity { certificate: PemFile::read(certificate)?, key: PemFile::read(key)? })
    }

    pub(super) fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, BadPem> {
        self.certificate.certificates()
    }

    pub(super) fn key(&self) -> Result<PrivateKeyDer<'static>, BadPem> {
        PrivateKeyDer::from_pem_slice(&self.key.text)
            .map_err(|_| self.key.bad("it holds no private key, or one with a password"))
    }

    /// The reason why rustls does not take this certificate and this key.
    pub(super) fn bad(&self, error: &Error) -> BadPem {
        match error {
            Error::InconsistentKeys(_) => {
                self.key.bad(format!("the key does not belong to {}", self.certificate.path.display()))
            }
            error => self.certificate.bad(error.to_string()),
        }
    }
}

/// Authorities whose certificates are believed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Authorities(PemFile);

impl Authorities {
    /// Reads a file with one or more certificates.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn read(path: &Path) -> Result<Authorities, BadPem> {
        PemFile::read(path).map(Authorities)
    }

    /// Reads the authorities of the operating system.
    ///
    /// # Errors
    /// The system has none at the usual places.
    pub fn of_system() -> Result<Authorities, BadPem> {
        let [first, other] = SYSTEM_AUTHORITIES.map(Path::new);
        Authorities::read(first).or_else(|error| Authorities::read(other).map_err(|_| error))
    }

    pub(super) fn roots(&self) -> Result<RootCertStore, BadPem> {
        let mut roots = RootCertStore::empty();
        let (added, _) = roots.add_parsable_certificates(self.0.certificates()?);
        if added == 0 { Err(self.0.bad("none of its certificates can be read")) } else { Ok(roots) }
    }

    pub(super) fn bad(&self, why: String) -> BadPem {
        self.0.bad(why)
    }
}
