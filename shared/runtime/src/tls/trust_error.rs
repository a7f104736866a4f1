//! User-facing errors for failed server verification.

use std::io;

use rustls::{CertificateError, Error};

/// The reason the client aborted a TLS connection. The error message is a fragment to be embedded in a
/// sentence about the server.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TrustError {
    /// The certificate is not signed by a trusted CA.
    #[error("its certificate is signed by an unknown authority")]
    Authority,
    /// The certificate was issued for a different host.
    #[error("its certificate does not match the host name")]
    Name,
    /// The certificate has expired or is not yet valid.
    #[error("its certificate has expired or is not yet valid")]
    Time,
    /// The certificate is invalid for another reason.
    #[error("its certificate is invalid ({0})")]
    Certificate(String),
    /// The server did not respond with TLS.
    #[error("it does not use TLS: check whether the address should start with http://")]
    Plain,
}

impl TrustError {
    /// Extracts the reason from a handshake error. Returns `None` for other causes, such as network errors.
    pub fn from_io_error(error: &io::Error) -> Option<TrustError> {
        use CertificateError::{
            Expired, ExpiredContext, NotValidForName, NotValidForNameContext, NotValidYet,
            NotValidYetContext, UnknownIssuer,
        };
        match error.get_ref()?.downcast_ref::<Error>()? {
            Error::InvalidCertificate(wrong) => Some(match wrong {
                UnknownIssuer => TrustError::Authority,
                NotValidForName | NotValidForNameContext { .. } => TrustError::Name,
                Expired | ExpiredContext { .. } | NotValidYet | NotValidYetContext { .. } => TrustError::Time,
                wrong => TrustError::Certificate(wrong.to_string()),
            }),
            Error::InvalidMessage(_) => Some(TrustError::Plain),
            _ => None,
        }
    }
}
