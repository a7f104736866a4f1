//! The connection to a document service: WebSocket frames of the y-websocket protocol, with
//! `?saved=1&access=1&pulse=1`.

use std::collections::VecDeque;

use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use parking_lot::Mutex;
use rustidocs_document::people::Access;
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::task;
use rustidocs_runtime::time::timeout;
use serde_json::Value;
use shared::limits::MESSAGE_BYTES_MAX;
use shared::names::DocumentId;
use shared::protocol::pulse::{Parts, SILENCE_MAX};
use shared::protocol::{Message, StateVector};
use tokio::sync::mpsc;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::http::header::AUTHORIZATION;
use tokio_tungstenite::tungstenite::http::{HeaderValue, Response, StatusCode};
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error as WebSocketError, Message as Frame};
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

use super::{CONNECTION_QUEUE_MAX, Connection, ConnectionError};
use crate::i18n::tr;
use crate::session::connect::{self, NoConnection};
use crate::session::limits::{CONNECT_DEADLINE, LINK_CLOSE_DEADLINE, SEND_DEADLINE};
use crate::session::notice::sentence;
use crate::session::room::{FromServer, ToServer};
use crate::session::server::Token;
use crate::session::url::path_segment;

/// The close code of the document service for a deleted document.
const CLOSED_AS_DELETED: u16 = 4410;

/// The close codes of the document service for a person without a right. The right may have ended just now.
const CLOSED_WITHOUT_RIGHT: [u16; 2] = [4401, 4403];

/// Returns true if the server closes because it refuses a message. Then connecting again does not help. Such
/// a code means a broken rule or a message that is too big (RFC 6455, 7.4.1), or a reason like those of
/// HTTP's 4xx.
fn is_refusal(code: u16) -> bool {
    matches!(code, 1008 | 1009 | 4400..=4499)
}

type Socket = WebSocketStream<TcpStream>;

/// Connects a document through the service at `host:port`, which a proxy may serve under `prefix`.
///
/// # Errors
///
/// [`ConnectionError::Unreachable`] if the service does not answer or closes the connection,
/// [`ConnectionError::Refused`] if it is not trusted or refuses the handshake, [`ConnectionError::Barred`] if
/// the token gives no right to the document.
pub async fn connect(
    authority: &str,
    prefix: &str,
    encryption: Option<&Encryption>,
    token: Option<&Token>,
    document: &DocumentId,
) -> Result<Connection, ConnectionError> {
    let silent = |_| ConnectionError::Unreachable("the server does not answer".into());
    let path = format!("/ws/{}?saved=1&access=1&pulse=1", path_segment(document.as_str()));
    let attempt = timeout(CONNECT_DEADLINE, handshake(authority, prefix, encryption, token, &path)).await;
    let mut socket = attempt.map_err(silent)??;
    // The service begins with the right of the person, or closes because there is none.
    let first = timeout(CONNECT_DEADLINE, socket.next()).await.map_err(silent)?;
    let first = first.and_then(Result::ok).ok_or(ConnectionError::Unreachable("it was closed".into()))?;
    let access = match &first {
        Frame::Close(Some(frame)) if CLOSED_WITHOUT_RIGHT.contains(&frame.code.into()) => {
            return Err(ConnectionError::Barred(sentence(&frame.reason)));
        }
        Frame::Close(frame) if frame.as_ref().is_none_or(|frame| !is_refusal(frame.code.into())) => {
            return Err(ConnectionError::Unreachable("it closes connections".into()));
        }
        Frame::Binary(bytes) => right_in(bytes),
        _ => None,
    };
    let (to_server, from_room) = mpsc::channel(CONNECTION_QUEUE_MAX);
    let (to_room, from_server) = mpsc::channel(CONNECTION_QUEUE_MAX);
    let (sink, stream) = socket.split();
    let task = task::spawn(async move {
        let sent = Mutex::default();
        let mut reader = Reader { to_room, sent: &sent, parts: Parts::default() };
        // A long paste on a slow line must not keep the signs of life from being read.
        let why = tokio::select! {
            biased;
            why = reader.run(first, stream) => why,
            why = write(sink, from_room, &sent) => why,
        };
        tracing::info!(why, "the connection is gone");
    });
    Ok(Connection { to_server, from_server, access: access.unwrap_or_else(Access::of_everybody), task })
}

/// The right in a message, if the message is about it.
fn right_in(message: &[u8]) -> Option<Access> {
    match Message::decode(message) {
        Ok(Message::Access(json)) => Access::from_json(json),
        _ => None,
    }
}

/// Opens a WebSocket to a path of the service.
pub(crate) async fn handshake(
    authority: &str,
    prefix: &str,
    encryption: Option<&Encryption>,
    token: Option<&Token>,
    path: &str,
) -> Result<Socket, ConnectionError> {
    let stream = connect::connect(authority, encryption).await.map_err(|error| match error {
        NoConnection::Away(error) => ConnectionError::Unreachable(error.to_string()),
        NoConnection::Distrusted(words) => ConnectionError::Refused(words),
    })?;
    let address = format!("ws://{authority}{prefix}{path}");
    let mut request = address.into_client_request().map_err(no_handshake)?;
    if let Some(value) = token.and_then(|token| HeaderValue::from_str(&token.authorization()).ok()) {
        request.headers_mut().insert(AUTHORIZATION, value);
    }
    let config = WebSocketConfig::default()
        .max_message_size(Some(MESSAGE_BYTES_MAX))
        .max_frame_size(Some(MESSAGE_BYTES_MAX));
    let (socket, _) = client_async_with_config(request, stream, Some(config)).await.map_err(no_handshake)?;
    Ok(socket)
}

/// Only an HTTP answer is a refusal. A connection that breaks during the handshake is not.
fn no_handshake(error: WebSocketError) -> ConnectionError {
    match error {
        WebSocketError::Http(answer) => refused(&answer),
        _ => ConnectionError::Unreachable(error.to_string()),
    }
}

fn refused(answer: &Response<Option<Vec<u8>>>) -> ConnectionError {
    let status = answer.status();
    let body: Value =
        serde_json::from_slice(answer.body().as_deref().unwrap_or_default()).unwrap_or_default();
    match status {
        // A proxy says so while the service starts again.
        _ if status.is_server_error() => ConnectionError::Unreachable(status.to_string()),
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => ConnectionError::Barred(
            body["error"].as_str().map_or(tr("You may not open this.").to_owned(), sentence),
        ),
        _ => {
            ConnectionError::Refused(tr!("There is no document service at this address ({status}).", status))
        }
    }
}

/// Numbers of the edits that went out on this connection and are not saved yet, in order.
#[derive(Debug, Default)]
struct Sent {
    numbers: VecDeque<u64>,
    saved: u64,
}

impl Sent {
    fn push(&mut self, number: u64) {
        self.numbers.push_back(number);
    }

    /// Records that the service saved `count` edits of this connection in all. Returns the number of the last
    /// one, if that is new.
    fn saved(&mut self, count: u64) -> Option<u64> {
        let mut last = None;
        while self.saved < count {
            last = Some(self.numbers.pop_front()?);
            self.saved += 1;
        }
        last
    }
}

/// The half of a connection that reads.
struct Reader<'a> {
    to_room: mpsc::Sender<FromServer>,
    sent: &'a Mutex<Sent>,
    parts: Parts,
}

impl Reader<'_> {
    /// Runs until the connection is gone. Returns the reason. `frame` is the first frame of the service.
    async fn run(&mut self, mut frame: Frame, mut stream: SplitStream<Socket>) -> &'static str {
        loop {
            if let Err(why) = self.receive(frame).await {
                return why;
            }
            frame = match timeout(SILENCE_MAX, stream.next()).await {
                Ok(Some(Ok(frame))) => frame,
                Ok(Some(Err(_)) | None) => return "it was closed",
                Err(_) => return "the server is silent",
            };
        }
    }

    async fn receive(&mut self, frame: Frame) -> Result<(), &'static str> {
        let bytes = match frame {
            Frame::Binary(frame) => match self.parts.take(frame) {
                Ok(Some(bytes)) => bytes,
                Ok(None) => return Ok(()),
                Err(_) => return Err("the server sent what cannot be read"),
            },
            Frame::Close(reason) => {
                let Some(CloseFrame { code, reason }) = reason else { return Err("the server closed it") };
                let code = u16::from(code);
                tracing::info!(code, %reason, "the server closes the connection");
                if code == CLOSED_AS_DELETED {
                    self.forward(FromServer::Deleted).await;
                } else if CLOSED_WITHOUT_RIGHT.contains(&code) {
                    self.forward(FromServer::Barred(reason.as_str().to_owned())).await;
                } else if is_refusal(code) {
                    self.forward(FromServer::Refused(reason.as_str().to_owned())).await;
                }
                return Err("the server closed it");
            }
            _ => return Ok(()),
        };
        let owned = |part: &[u8]| bytes.slice_ref(part);
        let message = match Message::decode(&bytes) {
            Ok(Message::SyncStep1(known)) => match StateVector::decode(known) {
                Ok(known) => FromServer::Asked(known),
                Err(_) => return Err("the server sent what cannot be read"),
            },
            Ok(Message::SyncStep2(update)) => {
                self.forward(FromServer::Update(owned(update))).await;
                FromServer::Synced
            }
            Ok(Message::Update(update)) => FromServer::Update(owned(update)),
            Ok(Message::Awareness(update)) => FromServer::Presence(owned(update)),
            Ok(Message::QueryAwareness) => FromServer::PresenceAsked,
            Ok(Message::PermissionDenied(why)) => {
                tracing::warn!(why, "the server did not take a message");
                return Ok(());
            }
            Ok(Message::Saved { edits, .. }) => {
                let Some(number) = self.sent.lock().saved(edits) else { return Ok(()) };
                FromServer::Saved(number)
            }
            Ok(Message::Access(json)) => match Access::from_json(json) {
                Some(access) => FromServer::Access(access),
                None => return Err("the server sent what cannot be read"),
            },
            // It is for clients with HocuspocusProvider.
            Ok(Message::Stateless { .. }) => return Ok(()),
            Err(_) => return Err("the server sent what cannot be read"),
        };
        self.forward(message).await;
        Ok(())
    }

    /// A closed document takes no messages. The writer then still sends its last ones, and ends the
    /// connection.
    async fn forward(&mut self, message: FromServer) {
        let _ = self.to_room.send(message).await;
    }
}

/// Sends the messages of the room until the connection is gone. Returns the reason.
async fn write(
    mut sink: SplitSink<Socket, Frame>,
    mut from_room: mpsc::Receiver<ToServer>,
    sent: &Mutex<Sent>,
) -> &'static str {
    while let Some(message) = from_room.recv().await {
        let message = match &message {
            ToServer::Ask(known) => Message::SyncStep1(&known.encode()).encode(),
            ToServer::Update { number, update } => {
                sent.lock().push(*number);
                Message::Update(update).encode()
            }
            ToServer::Answer(update) => Message::SyncStep2(update).encode(),
            ToServer::Presence(update) => Message::Awareness(update).encode(),
        };
        match timeout(SEND_DEADLINE, sink.send(Frame::Binary(message.into()))).await {
            Ok(Ok(())) => {}
            Ok(Err(_)) => return "it was closed",
            Err(_) => return "the server takes nothing",
        }
    }
    let _ = timeout(LINK_CLOSE_DEADLINE, sink.close()).await;
    "the document was closed"
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use rustidocs_document::people::Role;
    use rustidocs_runtime::net::TcpListener;
    use rustidocs_runtime::testing::{Certificates, TempFolder};
    use rustidocs_runtime::tls::pem::Identity;
    use rustidocs_runtime::tls::{ClientCertificates, ServerTls, Versions};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Connects to a server that handles the connection with `serve`.
    fn connected<F: Future<Output = ()>>(
        serve: impl FnOnce(TcpStream) -> F,
    ) -> (tokio::runtime::Runtime, Result<Connection, ConnectionError>) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let connection = runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let authority = listener.local_addr().unwrap().to_string();
            let document = "notes".parse().unwrap();
            let server = async { serve(listener.accept().await.unwrap().0).await };
            tokio::join!(connect(&authority, "", None, None, &document), server).0
        });
        (runtime, connection)
    }

    #[test]
    fn a_server_that_refuses_a_message_is_heard_with_its_reason() {
        for (code, reason) in
            [(4400, "message refused"), (4413, "the document is too big"), (1009, "too big")]
        {
            let (runtime, connection) = connected(async |stream| {
                let mut socket = tokio_tungstenite::accept_async(stream).await.unwrap();
                let frame = CloseFrame { code: code.into(), reason: reason.into() };
                socket.close(Some(frame)).await.unwrap();
            });
            let received = runtime.block_on(async { connection.unwrap().from_server.recv().await });
            assert_eq!(received, Some(FromServer::Refused(reason.into())), "{code}");
        }
    }

    /// The first message of a service.
    fn greeting(role: Role) -> Frame {
        let access = Access { role, ..Access::of_everybody() };
        Frame::Binary(Message::Access(&access.to_json()).encode().into())
    }

    #[test]
    fn a_person_is_told_their_right_first_and_why_they_have_none() {
        let revoked = || CloseFrame { code: 4401.into(), reason: "this link was revoked".into() };
        let (_, connection) = connected(async |stream| {
            let mut socket = tokio_tungstenite::accept_async(stream).await.unwrap();
            socket.close(Some(revoked())).await.unwrap();
        });
        assert!(
            matches!(&connection, Err(ConnectionError::Barred(why)) if why == "This link was revoked."),
            "{connection:?}"
        );

        let (runtime, connection) = connected(async |stream| {
            let mut socket = tokio_tungstenite::accept_async(stream).await.unwrap();
            socket.send(greeting(Role::Read)).await.unwrap();
            socket.close(Some(revoked())).await.unwrap();
        });
        let mut connection = connection.unwrap();
        assert_eq!(connection.access.role, Role::Read);
        let mut received = || runtime.block_on(connection.from_server.recv());
        assert!(matches!(received(), Some(FromServer::Access(_))));
        assert_eq!(received(), Some(FromServer::Barred("this link was revoked".into())));
    }

    #[test]
    fn an_encrypted_service_is_believed_if_its_authority_is() {
        let folder = TempFolder::new("wss");
        let certificates = Certificates::new(folder.path(), "ours");
        let [certificate, key] = certificates.issue("service").map(PathBuf::from);
        let identity = Identity::read(&certificate, &key).unwrap();
        let (ignored, all) = (ClientCertificates::Ignored, Versions::default());
        let tls = ServerTls::new(&identity, &ignored, &all, &["http/1.1"]).unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let ours = Encryption { authorities: Some(certificates.authority().into()), ..Encryption::default() };
        for (encryption, is_believed) in [(ours, true), (Encryption::default(), false)] {
            let connection = runtime.block_on(async {
                let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
                let authority = listener.local_addr().unwrap().to_string();
                let document = "notes".parse().unwrap();
                let server = async {
                    let stream = listener.accept().await.unwrap().0.with_server_tls(&tls).unwrap();
                    let socket = tokio_tungstenite::accept_async(stream).await;
                    match socket {
                        Ok(mut socket) => socket.send(greeting(Role::Write)).await.is_ok(),
                        Err(_) => false,
                    }
                };
                tokio::join!(connect(&authority, "", Some(&encryption), None, &document), server)
            });
            assert!(connection.0.is_ok() == is_believed && connection.1 == is_believed, "{connection:?}");
            if let Err(ConnectionError::Refused(why)) = connection.0 {
                assert!(why.contains("an authority that this computer does not know"), "{why}");
            } else {
                assert!(is_believed, "{connection:?}");
            }
        }
    }

    #[test]
    fn only_an_answer_is_a_refusal_and_its_words_are_told() {
        let (_, connection) = connected(async |stream| drop(stream));
        assert!(matches!(connection, Err(ConnectionError::Unreachable(_))), "{connection:?}");
        let answered = |answer: &'static str| {
            let (_, connection) = connected(async |mut stream| {
                assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
                stream.write_all(format!("HTTP/1.1 {answer}").as_bytes()).await.unwrap();
            });
            connection.unwrap_err()
        };
        let refused =
            answered("403 Forbidden\r\ncontent-length: 29\r\n\r\n{\"error\":\"not known as docs\"}");
        assert!(
            matches!(&refused, ConnectionError::Barred(why) if why == "Not known as docs."),
            "{refused:?}"
        );
        let other = answered("404 Not Found\r\ncontent-length: 0\r\n\r\n");
        assert!(
            matches!(&other, ConnectionError::Refused(why) if why.contains("no document service")),
            "{other:?}"
        );
        let starting = answered("502 Bad Gateway\r\ncontent-length: 0\r\n\r\n");
        assert!(matches!(starting, ConnectionError::Unreachable(_)), "{starting:?}");
    }

    #[test]
    fn saved_counts_edits_of_this_connection() {
        let mut sent = Sent::default();
        [3, 4, 9].into_iter().for_each(|number| sent.push(number));
        assert_eq!(sent.saved(0), None);
        assert_eq!(sent.saved(2), Some(4));
        assert_eq!(sent.saved(2), None, "a repeated word is no news");
        assert_eq!(sent.saved(3), Some(9));
        assert_eq!(sent.saved(7), None, "more than was sent is nobody's");
    }
}
