//! Connects to a document service and defines the connection errors.

use std::io;

use rustidocs_runtime::client::{Address, Encryption};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::tls::TrustError;

use crate::i18n::{tr, tr_dynamic};

/// An error connecting to the service.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The server or network is unavailable.
    #[error("{0}")]
    Away(#[from] io::Error),
    /// The server is not trusted. Contains a user-facing message.
    #[error("{0}")]
    Distrusted(String),
}

/// Connects to the document service at `host:port`.
pub(super) async fn connect(
    authority: &str,
    encryption: Option<&Encryption>,
) -> Result<TcpStream, ConnectError> {
    let Some(encryption) = encryption else {
        let stream = TcpStream::connect(authority).await?;
        stream.set_nodelay(true)?;
        return Ok(stream);
    };
    let tls = encryption.load().await;
    let tls = tls.map_err(|why| ConnectError::Distrusted(tr!("Couldn’t load certificates: {why}.", why)))?;
    let address: Address = authority.parse().map_err(io::Error::other)?;
    let connected = TcpStream::connect_with(address.host(), address.port(), Some(&tls)).await;
    connected.map_err(|error| match TrustError::from_io_error(&error) {
        Some(why) => ConnectError::Distrusted(untrusted_message(authority, &why)),
        None => ConnectError::Away(error),
    })
}

fn untrusted_message(authority: &str, why: &TrustError) -> String {
    let words = tr!("{authority} is not trusted: {why}.", authority, why = tr_dynamic(&why.to_string()));
    match why {
        TrustError::Authority => format!(
            "{words} {}",
            tr("To trust your own certificate authority, start the app with --tls-ca-cert FILE.")
        ),
        _ => words,
    }
}
