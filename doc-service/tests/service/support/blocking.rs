//! A blocking WebSocket client for tests that kill the service while users are typing.

use std::io::ErrorKind;
use std::net::TcpStream;

use bytes::Bytes;
use rustidocs_runtime::time::Duration;
use shared::protocol::{Message, StateVector};
use tokio_tungstenite::tungstenite::{self, WebSocket};

/// Handshake timeout. A paused service accepts connections but never responds.
const HANDSHAKE: Duration = Duration::from_secs(1);

/// A connection to a document.
pub(crate) struct Socket(WebSocket<TcpStream>);

/// The error returned when the service is down.
#[derive(Debug)]
pub(crate) struct Disconnected;

impl Socket {
    /// Connects with `saved=1` and requests the document. `server` is `HOST:PORT` or `HOST:PORT#TOKEN`.
    /// `timeout` applies to each read.
    pub(crate) fn open(server: &str, document: &str, timeout: Duration) -> Result<Socket, Disconnected> {
        let (server, token) = server.split_once('#').unwrap_or((server, ""));
        let stream = TcpStream::connect(server).map_err(|_| Disconnected)?;
        stream.set_read_timeout(Some(HANDSHAKE)).map_err(|_| Disconnected)?;
        // Typists reconnect with an empty document, so they need the echo of the edits that they resend.
        let url = format!("ws://{server}/ws/{document}?saved=1&echo=1&token={token}");
        let (socket, _) = tungstenite::client(url, stream).map_err(|_| Disconnected)?;
        socket.get_ref().set_read_timeout(Some(timeout)).map_err(|_| Disconnected)?;
        let mut socket = Socket(socket);
        socket.send(&Message::SyncStep1(&StateVector::new().encode()))?;
        Ok(socket)
    }

    /// Sends a message.
    pub(crate) fn send(&mut self, message: &Message<'_>) -> Result<(), Disconnected> {
        self.0.send(message.encode().into()).map_err(|_| Disconnected)
    }

    /// Returns the next message, if one arrives in time.
    pub(crate) fn read(&mut self) -> Result<Option<Bytes>, Disconnected> {
        loop {
            match self.0.read() {
                Ok(tungstenite::Message::Binary(frame)) => return Ok(Some(frame)),
                Ok(tungstenite::Message::Close(_)) => return Err(Disconnected),
                Ok(_) => {}
                Err(tungstenite::Error::Io(error))
                    if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) =>
                {
                    return Ok(None);
                }
                Err(_) => return Err(Disconnected),
            }
        }
    }
}
