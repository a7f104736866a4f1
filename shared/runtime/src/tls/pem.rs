//! PEM files containing certificates, keys and CAs. Files are compared by content, so changes are detected
//! regardless of timestamps.

use std::path::{Path, PathBuf};
use std::{fmt, io};

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{Error, RootCertStore};

use crate::fs;

/// Locations of the system CA bundle, which browsers also trust. The first path is for Debian and Arch, and
/// the second is for Fedora.
const SYSTEM_AUTHORITIES: [&str; 2] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"];

/// The reason a PEM file is unusable.
#[derive(Debug, thiserror::Error)]
pub enum PemError {
    /// The file cannot be read.
    #[error("{path}: {source}")]
    Unreadable {
        /// The path of the file.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The file has no usable content.
    #[error("{path}: {why}")]
    Useless {
        /// The path of the file.
        path: PathBuf,
        /// The reason the file is unusable.
        why: String,
    },
}

/// A loaded PEM file.
#[derive(Clone, PartialEq, Eq)]
struct PemFile {
    path: PathBuf,
    text: Vec<u8>,
}

impl PemFile {
    fn read(path: &Path) -> Result<PemFile, PemError> {
        let path = path.to_owned();
        match fs::read(&path) {
            Ok(text) => Ok(PemFile { path, text }),
            Err(source) => Err(PemError::Unreadable { path, source }),
        }
    }

    fn invalid(&self, why: impl Into<String>) -> PemError {
        PemError::Useless { path: self.path.clone(), why: why.into() }
    }

    fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, PemError> {
        let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&self.text).collect();
        match certificates {
            Ok(certificates) if certificates.is_empty() => Err(self.invalid("no certificate found")),
            Ok(certificates) => Ok(certificates),
            Err(error) => Err(self.invalid(error.to_string())),
        }
    }
}

/// Omits the contents, which may be a private key.
impl fmt::Debug for PemFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.path.fmt(f)
    }
}

/// A certificate chain and its private key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    certificate: PemFile,
    key: PemFile,
}

impl Identity {
    /// Reads the certificate and private key files.
    ///
    /// # Errors
    /// Fails if either file cannot be read.
    pub fn read(certificate: &Path, key: &Path) -> Result<Identity, PemError> {
        Ok(Identity { certificate: PemFile::read(certificate)?, key: PemFile::read(key)? })
    }

    pub(super) fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, PemError> {
        self.certificate.certificates()
    }

    pub(super) fn key(&self) -> Result<PrivateKeyDer<'static>, PemError> {
        PrivateKeyDer::from_pem_slice(&self.key.text)
            .map_err(|_| self.key.invalid("no private key found, or the key is password-protected"))
    }

    /// Explains why rustls rejected this certificate and key.
    pub(super) fn rejection_error(&self, error: &Error) -> PemError {
        match error {
            Error::InconsistentKeys(_) => {
                self.key.invalid(format!("the key does not match {}", self.certificate.path.display()))
            }
            error => self.certificate.invalid(error.to_string()),
        }
    }
}

/// Trusted certificate authorities.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RootCertificates(PemFile);

impl RootCertificates {
    /// Reads a file with one or more certificates.
    ///
    /// # Errors
    /// Fails if the file cannot be read.
    pub fn read(path: &Path) -> Result<RootCertificates, PemError> {
        PemFile::read(path).map(RootCertificates)
    }

    /// Loads the system CAs. As in OpenSSL, `SSL_CERT_FILE` names a file to use instead.
    ///
    /// # Errors
    /// Fails if that file cannot be read, or no CA bundle is found in the standard locations.
    pub fn from_system() -> Result<RootCertificates, PemError> {
        if let Some(file) = std::env::var_os("SSL_CERT_FILE").filter(|file| !file.is_empty()) {
            return RootCertificates::read(Path::new(&file));
        }
        let [first, other] = SYSTEM_AUTHORITIES.map(Path::new);
        RootCertificates::read(first).or_else(|error| RootCertificates::read(other).map_err(|_| error))
    }

    pub(super) fn roots(&self) -> Result<RootCertStore, PemError> {
        let mut roots = RootCertStore::empty();
        let (added, _) = roots.add_parsable_certificates(self.0.certificates()?);
        if added == 0 { Err(self.0.invalid("no valid certificates found")) } else { Ok(roots) }
    }

    pub(super) fn invalid(&self, why: String) -> PemError {
        self.0.invalid(why)
    }
}
