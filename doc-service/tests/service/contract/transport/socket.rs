//! The JSON WebSocket.

use std::io::ErrorKind;
use std::net::TcpStream;

use rustidocs_runtime::testing::service::full_path;
use rustidocs_runtime::testing::wait;
use serde_json::Value;
use tokio_tungstenite::tungstenite::{self, Message, WebSocket};

use super::{Answer, Answers, Broken};
use crate::contract::run::POLL_INTERVAL;

pub(crate) struct JsonSocket(WebSocket<TcpStream>);

impl JsonSocket {
    /// Connects, and resumes after the revision `base` if there is one.
    pub(crate) fn open(service: &str, document: &str, base: Option<&str>) -> Result<JsonSocket, Broken> {
        let query = base.map(|base| format!("?base={base}")).unwrap_or_default();
        let url = format!("ws://{service}{}{query}", full_path(&format!("/documents/{document}/events")));
        let stream = TcpStream::connect(service).map_err(|_| Broken)?;
        stream.set_nodelay(true).map_err(|_| Broken)?;
        stream.set_read_timeout(Some(wait::TIMEOUT)).map_err(|_| Broken)?;

        let (socket, _) = tungstenite::client(url, stream).map_err(|_| Broken)?;
        socket.get_ref().set_read_timeout(Some(POLL_INTERVAL)).map_err(|_| Broken)?;
        Ok(JsonSocket(socket))
    }

    /// Returns the next message, if one arrives soon.
    pub(crate) fn receive(&mut self) -> Result<Option<Value>, Broken> {
        match self.0.read() {
            Ok(Message::Text(json)) => Ok(Some(serde_json::from_str(&json).unwrap())),
            Ok(Message::Close(_)) => Err(Broken),
            Ok(_) => Ok(None),
            Err(tungstenite::Error::Io(error)) if error.kind() == ErrorKind::WouldBlock => Ok(None),
            Err(_) => Err(Broken),
        }
    }
}

pub(super) fn send(answers: &mut Answers<'_>) -> Result<(), Broken> {
    let mut socket = JsonSocket::open(answers.target.service, answers.target.document, None)?;
    for edit in answers.edits {
        socket.0.send(edit.message().to_string().into()).map_err(|_| Broken)?;
    }

    while answers.is_waiting() {
        let Some(message) = socket.receive()? else { continue };
        match Answer::from_message(&message) {
            // Without an id, this may also be the error that ends the stream.
            Some(Answer::Unavailable(_)) if message["id"].is_null() => return Err(Broken),
            Some(answer) => answers.record(&message["id"], answer),
            None => {}
        }
    }
    Ok(())
}
