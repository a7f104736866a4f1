//! Reasons why a client does not believe a server, in words for the person at the client.

use std::io;

use rustls::{CertificateError, Error};

/// The reason why an encrypted connection was given up here. The words continue a sentence about the server.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Distrust {
    /// No authority that the client believes has signed the certificate.
    #[error("its certificate is signed by an authority that this computer does not know")]
    Authority,
    /// The certificate is for another host.
    #[error("its certificate is for another name")]
    Name,
    /// The certificate has ended, or is not valid yet.
    #[error("its certificate is not valid today")]
    Time,
    /// Something else is wrong with the certificate.
    #[error("its certificate cannot be used ({0})")]
    Certificate(String),
    /// The answer is not TLS.
    #[error("it does not encrypt: perhaps its address begins with http://")]
    Plain,
}

impl Distrust {
    /// Finds the reason in the error of a handshake. `None` if the error has another cause, such as the
    /// network.
    pub fn of(error: &io::Error) -> Option<Distrust> {
        use CertificateError::{
            Expired, ExpiredContext, NotValidForName, NotValidForNameContext, NotValidYet,
            NotValidYetContext, UnknownIssuer,
        };
        match error.get_ref()?.downcast_ref::<Error>()? {
            Error::InvalidCertificate(wrong) => Some(match wrong {
                UnknownIssuer => Distrust::Authority,
                NotValidForName | NotValidForNameContext { .. } => Distrust::Name,
                Expired | ExpiredContext { .. } | NotValidYet | NotValidYetContext { .. } => Distrust::Time,
                wrong => Distrust::Certificate(wrong.to_string()),
            }),
            Error::InvalidMessage(_) => Some(Distrust::Plain),
            _ => None,
        }
    }
}
