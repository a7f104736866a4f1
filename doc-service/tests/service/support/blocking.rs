//! A blocking WebSocket for typists whose service is killed while they type.

use std::io::ErrorKind;
use std::net::TcpStream;

use bytes::Bytes;
use rustidocs_runtime::time::Duration;
use shared::protocol::{Message, StateVector};
use tokio_tungstenite::tungstenite::{self, WebSocket};

/// Time limit for a handshake. A service that is stopped accepts connections but does not answer.
const HANDSHAKE: Duration = Duration::from_secs(1);

/// A connection to a document.
pub(crate) struct Socket(WebSocket<TcpStream>);

/// Error: the service is gone.
#[derive(Debug)]
pub(crate) struct Gone;

impl Socket {
    /// Connects with `saved=1` and asks for the document. `server` is `HOST:PORT`, or `HOST:PORT#TOKEN`.
    /// `timeout` is the limit for each read.
    pub(crate) fn open(server: &str, document: &str, timeout: Duration) -> Result<Socket, Gone> {
        let (server, token) = server.split_once('#').unwrap_or((server, ""));
        let stream = TcpStream::connect(server).map_err(|_| Gone)?;
        stream.set_read_timeout(Some(HANDSHAKE)).map_err(|_| Gone)?;
        let url = format!("ws://{server}/ws/{document}?saved=1&token={token}");
        let (socket, _) = tungstenite::client(url, stream).map_err(|_| Gone)?;
        socket.get_ref().set_read_timeout(Some(timeout)).map_err(|_| Gone)?;
        let mut socket = Socket(socket);
        socket.send(&Message::SyncStep1(&StateVector::new().encode()))?;
        Ok(socket)
    }

    /// Sends a message.
    pub(crate) fn send(&mut self, message: &Message<'_>) -> Result<(), Gone> {
        self.0.send(message.encode().into()).map_err(|_| Gone)
    }

    /// Returns the next message, if one arrives in time.
    pub(crate) fn read(&mut self) -> Result<Option<Bytes>, Gone> {
        loop {
            match self.0.read() {
                Ok(tungstenite::Message::Binary(frame)) => return Ok(Some(frame)),
                Ok(tungstenite::Message::Close(_)) => return Err(Gone),
                Ok(_) => {}
                Err(tungstenite::Error::Io(error))
                    if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) =>
                {
                    return Ok(None);
                }
                Err(_) => return Err(Gone),
            }
        }
    }
}
