//! Connects to a document service and defines the connection errors.

use std::io;

use rustidocs_runtime::client::{Address, Encryption};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::tls::TrustError;

use super::connection::ConnectionError;
use crate::i18n::{tr, tr_dynamic};

/// Connects to the document service at `host:port`.
pub(super) async fn connect(
    authority: &str,
    encryption: Option<&Encryption>,
) -> Result<TcpStream, ConnectionError> {
    let unreachable = |error: io::Error| ConnectionError::Unreachable(error.to_string());
    let Some(encryption) = encryption else {
        let stream = TcpStream::connect(authority).await.map_err(unreachable)?;
        return stream.set_nodelay(true).map(|()| stream).map_err(unreachable);
    };
    let tls = encryption.load().await;
    let tls = tls.map_err(|why| ConnectionError::Rejected(tr!("Couldn’t load certificates: {why}.", why)))?;
    let address: Address = authority.parse().map_err(io::Error::other).map_err(unreachable)?;
    let connected = TcpStream::connect_with(address.host(), address.port(), Some(&tls)).await;
    connected.map_err(|error| match TrustError::from_io_error(&error) {
        Some(why) => ConnectionError::Rejected(untrusted_message(authority, &why)),
        None => unreachable(error),
    })
}

fn untrusted_message(authority: &str, why: &TrustError) -> String {
    let message = tr!("{authority} is not trusted: {why}.", authority, why = tr_dynamic(&why.to_string()));
    match why {
        TrustError::Authority => format!(
            "{message} {}",
            tr("To trust your own certificate authority, start the app with --tls-ca-cert FILE.")
        ),
        _ => message,
    }
}
