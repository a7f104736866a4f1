//! Connections to a document service, and the reasons why there is none.

use std::io;

use rustidocs_runtime::client::{Address, Encryption};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::tls::Distrust;

use crate::i18n::{tr, translated};

/// The reason why there is no connection.
#[derive(Debug, thiserror::Error)]
pub enum NoConnection {
    /// The server or the network is away.
    #[error("{0}")]
    Away(#[from] io::Error),
    /// The server is not trusted. This is a sentence for the person.
    #[error("{0}")]
    Distrusted(String),
}

/// Connects to the document service at `host:port`.
pub(super) async fn connect(
    authority: &str,
    encryption: Option<&Encryption>,
) -> Result<TcpStream, NoConnection> {
    let Some(encryption) = encryption else {
        let stream = TcpStream::connect(authority).await?;
        stream.set_nodelay(true)?;
        return Ok(stream);
    };
    let tls = encryption.load().await;
    let tls = tls.map_err(|why| NoConnection::Distrusted(tr!("Certificates cannot be read: {why}.", why)))?;
    let address: Address = authority.parse().map_err(io::Error::other)?;
    let connected = TcpStream::connect_with(address.host(), address.port(), Some(&tls)).await;
    connected.map_err(|error| match Distrust::of(&error) {
        Some(why) => NoConnection::Distrusted(distrusted(authority, &why)),
        None => NoConnection::Away(error),
    })
}

fn distrusted(authority: &str, why: &Distrust) -> String {
    let words = tr!("{authority} is not trusted: {why}.", authority, why = translated(&why.to_string()));
    match why {
        Distrust::Authority => format!("{words} {}", tr("If it is yours, start with --tls-ca-cert FILE.")),
        _ => words,
    }
}
