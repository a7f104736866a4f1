//! The connection to a document service: the y-websocket protocol, with `?saved=1&access=1&pulse=1`.

use std::collections::VecDeque;

use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use parking_lot::Mutex;
use rustidocs_document::users::Access;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::task;
use rustidocs_runtime::time::timeout;
use serde_json::Value;
use shared::limits::MESSAGE_BYTES_MAX;
use shared::names::DocumentId;
use shared::protocol::heartbeat::{MessageAssembler, SILENCE_MAX};
use shared::protocol::{Message, StateVector};
use tokio::sync::mpsc;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::http::header::AUTHORIZATION;
use tokio_tungstenite::tungstenite::http::{HeaderValue, Response, StatusCode};
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error as WebSocketError, Message as Frame};
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

use super::{CONNECTION_QUEUE_MAX, ConnectionError, DocumentConnection};
use crate::i18n::tr;
use crate::session::connect;
use crate::session::error_message::{close_message, problem_message};
use crate::session::limits::{CONNECT_DEADLINE, LINK_CLOSE_DEADLINE, SEND_DEADLINE};
use crate::session::room::{RoomInboundMessage, RoomOutboundMessage};
use crate::session::server::ServiceAddress;
use crate::session::url::path_segment;

/// The service's close code for a deleted document.
const CLOSED_AS_DELETED: u16 = 4410;

/// The close codes that the service sends when a user's access is denied or revoked.
const CLOSED_WITHOUT_ACCESS: [u16; 2] = [4401, 4403];

/// Returns true if the close code means the server rejected a message, so reconnecting will not help: a
/// policy violation, an oversized message (RFC 6455, 7.4.1), or the equivalent of an HTTP 4xx.
fn is_rejection(code: u16) -> bool {
    matches!(code, 1008 | 1009 | 4400..=4499)
}

type Socket = WebSocketStream<TcpStream>;

/// Opens a document connection to the service.
///
/// # Errors
///
/// Returns [`ConnectionError::Unreachable`] if the service does not respond or closes the connection,
/// [`ConnectionError::Rejected`] if it is not trusted or rejects the handshake, or
/// [`ConnectionError::AccessDenied`] if the token does not grant access to the document.
pub async fn connect(
    service: &ServiceAddress,
    document: &DocumentId,
    created: Option<u64>,
) -> Result<DocumentConnection, ConnectionError> {
    let silent = |_| ConnectionError::Unreachable("the server is not responding".into());
    let mut path = format!("/ws/{}?saved=1&access=1&pulse=1", path_segment(document.as_str()));
    path.extend(created.map(|created| format!("&copy_created={created}")));
    let attempt = timeout(CONNECT_DEADLINE, handshake(service, &path)).await;
    let mut socket = attempt.map_err(silent)??;
    // The service first sends the user's access level, or closes the connection if the user has no access.
    let first = timeout(CONNECT_DEADLINE, socket.next()).await.map_err(silent)?;
    let first =
        first.and_then(Result::ok).ok_or(ConnectionError::Unreachable("the connection was closed".into()))?;
    let access = match &first {
        Frame::Close(Some(frame)) if CLOSED_WITHOUT_ACCESS.contains(&frame.code.into()) => {
            return Err(ConnectionError::AccessDenied(close_message(&frame.reason)));
        }
        Frame::Close(frame) if frame.as_ref().is_none_or(|frame| !is_rejection(frame.code.into())) => {
            return Err(ConnectionError::Unreachable("the server is rejecting connections".into()));
        }
        Frame::Binary(bytes) => parse_access(bytes),
        _ => None,
    };
    let (to_server, from_room) = mpsc::channel(CONNECTION_QUEUE_MAX);
    let (to_room, from_server) = mpsc::channel(CONNECTION_QUEUE_MAX);
    let (sink, stream) = socket.split();
    let task = task::spawn(async move {
        let sent = Mutex::default();
        let mut reader = Reader { to_room, sent: &sent, parts: MessageAssembler::default() };
        // A large paste on a slow connection must not block reading heartbeats.
        let why = tokio::select! {
            biased;
            why = reader.run(first, stream) => why,
            why = write(sink, from_room, &sent) => why,
        };
        tracing::info!(why, "the connection was lost");
    });
    let access = access.unwrap_or_else(Access::without_auth);
    Ok(DocumentConnection { to_server, from_server, access, task })
}

/// Extracts the access level, if this is an access message.
fn parse_access(message: &[u8]) -> Option<Access> {
    match Message::decode(message) {
        Ok(Message::Access(json)) => Access::from_json(json),
        _ => None,
    }
}

/// Opens a WebSocket to a path on the service.
pub(crate) async fn handshake(service: &ServiceAddress, path: &str) -> Result<Socket, ConnectionError> {
    let ServiceAddress { authority, prefix, encryption, token } = service;
    let stream = connect::connect(authority, encryption.as_ref()).await?;
    let address = format!("ws://{authority}{prefix}{path}");
    let mut request = address.into_client_request().map_err(handshake_error)?;
    if let Some(value) = token.as_ref().and_then(|token| HeaderValue::from_str(&token.authorization()).ok()) {
        request.headers_mut().insert(AUTHORIZATION, value);
    }
    let config = WebSocketConfig::default()
        .max_message_size(Some(MESSAGE_BYTES_MAX))
        .max_frame_size(Some(MESSAGE_BYTES_MAX));
    let (socket, _) =
        client_async_with_config(request, stream, Some(config)).await.map_err(handshake_error)?;
    Ok(socket)
}

/// Classifies a handshake error. An HTTP response counts as a rejection, but a dropped connection does not.
fn handshake_error(error: WebSocketError) -> ConnectionError {
    match error {
        WebSocketError::Http(answer) => rejection_error(&answer),
        _ => ConnectionError::Unreachable(error.to_string()),
    }
}

fn rejection_error(answer: &Response<Option<Vec<u8>>>) -> ConnectionError {
    let status = answer.status();
    let body: Value =
        serde_json::from_slice(answer.body().as_deref().unwrap_or_default()).unwrap_or_default();
    match status {
        // A proxy returns this while the service restarts.
        _ if status.is_server_error() => ConnectionError::Unreachable(status.to_string()),
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => ConnectionError::AccessDenied(
            problem_message(&body)
                .unwrap_or_else(|| tr("You don’t have permission to open this document.").to_owned()),
        ),
        _ => ConnectionError::Rejected(tr!(
            "No RustiDocs server was found at this address ({status}).",
            status
        )),
    }
}

/// Sequence numbers of edits sent on this connection but not yet saved, in order.
#[derive(Debug, Default)]
struct SentEdits {
    numbers: VecDeque<u64>,
    saved: u64,
}

impl SentEdits {
    /// Records that the service has saved a total of `count` edits from this connection. Returns the sequence
    /// number of the last saved edit if that number increased.
    fn mark_saved(&mut self, count: u64) -> Option<u64> {
        let mut last = None;
        while self.saved < count {
            last = Some(self.numbers.pop_front()?);
            self.saved += 1;
        }
        last
    }
}

/// The read half of a connection.
struct Reader<'a> {
    to_room: mpsc::Sender<RoomInboundMessage>,
    sent: &'a Mutex<SentEdits>,
    parts: MessageAssembler,
}

impl Reader<'_> {
    /// Runs until the connection is lost, and returns the reason. `frame` is the service's first frame.
    async fn run(&mut self, mut frame: Frame, mut stream: SplitStream<Socket>) -> &'static str {
        loop {
            if let Err(why) = self.receive(frame).await {
                return why;
            }
            frame = match timeout(SILENCE_MAX, stream.next()).await {
                Ok(Some(Ok(frame))) => frame,
                Ok(Some(Err(_)) | None) => return "the connection was closed",
                Err(_) => return "the server stopped responding",
            };
        }
    }

    async fn receive(&mut self, frame: Frame) -> Result<(), &'static str> {
        const MALFORMED: &str = "the server sent a malformed message";
        let bytes = match frame {
            Frame::Binary(frame) => match self.parts.push_frame(frame) {
                Ok(Some(bytes)) => bytes,
                Ok(None) => return Ok(()),
                Err(_) => return Err(MALFORMED),
            },
            Frame::Close(None) => return Err("the server closed the connection"),
            Frame::Close(Some(CloseFrame { code, reason })) => {
                let code = u16::from(code);
                tracing::info!(code, %reason, "connection closed by the server");
                if code == CLOSED_AS_DELETED {
                    self.forward(RoomInboundMessage::Deleted).await;
                } else if CLOSED_WITHOUT_ACCESS.contains(&code) {
                    self.forward(RoomInboundMessage::AccessDenied(close_message(&reason))).await;
                } else if is_rejection(code) {
                    self.forward(RoomInboundMessage::Rejected(reason.as_str().to_owned())).await;
                }
                return Err("the server closed the connection");
            }
            _ => return Ok(()),
        };
        let owned = |part: &[u8]| bytes.slice_ref(part);
        let message = match Message::decode(&bytes) {
            Ok(Message::SyncStep1(known)) => {
                RoomInboundMessage::Asked(StateVector::decode(known).map_err(|_| MALFORMED)?)
            }
            Ok(Message::SyncStep2(update)) => {
                self.forward(RoomInboundMessage::Update(owned(update))).await;
                RoomInboundMessage::Synced
            }
            Ok(Message::Update(update)) => RoomInboundMessage::Update(owned(update)),
            Ok(Message::Awareness(update)) => RoomInboundMessage::Presence(owned(update)),
            Ok(Message::QueryAwareness) => RoomInboundMessage::PresenceAsked,
            Ok(Message::PermissionDenied(why)) => {
                tracing::warn!(why, "the server rejected a message");
                return Ok(());
            }
            Ok(Message::Saved { edits, .. }) => {
                let Some(number) = self.sent.lock().mark_saved(edits) else { return Ok(()) };
                RoomInboundMessage::Saved(number)
            }
            Ok(Message::Access(json)) => {
                RoomInboundMessage::Access(Access::from_json(json).ok_or(MALFORMED)?)
            }
            // Only relevant to HocuspocusProvider clients.
            Ok(Message::Stateless { .. }) => return Ok(()),
            Err(_) => return Err(MALFORMED),
        };
        self.forward(message).await;
        Ok(())
    }

    /// Forwards a message to the room. If the document has been closed, the message is dropped, but the
    /// writer still flushes its queue before closing the connection.
    async fn forward(&mut self, message: RoomInboundMessage) {
        let _ = self.to_room.send(message).await;
    }
}

/// Sends the room's messages until the connection is lost, and returns the reason.
async fn write(
    mut sink: SplitSink<Socket, Frame>,
    mut from_room: mpsc::Receiver<RoomOutboundMessage>,
    sent: &Mutex<SentEdits>,
) -> &'static str {
    while let Some(message) = from_room.recv().await {
        let message = match &message {
            RoomOutboundMessage::Ask(known) => Message::SyncStep1(&known.encode()).encode(),
            RoomOutboundMessage::Update { number, update } => {
                sent.lock().numbers.push_back(*number);
                Message::Update(update).encode()
            }
            RoomOutboundMessage::Answer(update) => Message::SyncStep2(update).encode(),
            RoomOutboundMessage::Presence(update) => Message::Awareness(update).encode(),
        };
        match timeout(SEND_DEADLINE, sink.send(Frame::Binary(message.into()))).await {
            Ok(Ok(())) => {}
            Ok(Err(_)) => return "the connection was closed",
            Err(_) => return "timed out sending to the server",
        }
    }
    let _ = timeout(LINK_CLOSE_DEADLINE, sink.close()).await;
    "the document was closed"
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use rustidocs_document::users::AccessRole;
    use rustidocs_runtime::client::Encryption;
    use rustidocs_runtime::net::TcpListener;
    use rustidocs_runtime::testing::{Certificates, TestDir};
    use rustidocs_runtime::tls::pem::Identity;
    use rustidocs_runtime::tls::{ClientCertificates, ServerTls, Versions};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Connects to a server that handles the connection with `serve`.
    fn connect_to_mock<F: Future<Output = ()>>(
        serve: impl FnOnce(TcpStream) -> F,
    ) -> (tokio::runtime::Runtime, Result<DocumentConnection, ConnectionError>) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let connection = runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let authority = listener.local_addr().unwrap().to_string();
            let document = "notes".parse().unwrap();
            let server = async { serve(listener.accept().await.unwrap().0).await };
            let service = ServiceAddress { authority, ..ServiceAddress::default() };
            tokio::join!(connect(&service, &document, None), server).0
        });
        (runtime, connection)
    }

    #[test]
    fn reports_reason_when_server_rejects_message() {
        for (code, reason) in
            [(4400, "message rejected"), (4413, "the document is too big"), (1009, "too big")]
        {
            let (runtime, connection) = connect_to_mock(async |stream| {
                let mut socket = tokio_tungstenite::accept_async(stream).await.unwrap();
                let frame = CloseFrame { code: code.into(), reason: reason.into() };
                socket.close(Some(frame)).await.unwrap();
            });
            let received = runtime.block_on(async { connection.unwrap().from_server.recv().await });
            assert_eq!(received, Some(RoomInboundMessage::Rejected(reason.into())), "{code}");
        }
    }

    /// The first message that the service sends on a new connection.
    fn greeting(role: AccessRole) -> Frame {
        let access = Access { role, ..Access::without_auth() };
        Frame::Binary(Message::Access(&access.to_json()).encode().into())
    }

    #[test]
    fn connect_returns_the_access_level_or_a_rejection_reason() {
        let revoked =
            || CloseFrame { code: 4401.into(), reason: "link_revoked: this link was revoked".into() };
        let (_, connection) = connect_to_mock(async |stream| {
            let mut socket = tokio_tungstenite::accept_async(stream).await.unwrap();
            socket.close(Some(revoked())).await.unwrap();
        });
        assert!(
            matches!(&connection, Err(ConnectionError::AccessDenied(why)) if why == "This link was revoked. Ask for a new one."),
            "{connection:?}"
        );

        let (runtime, connection) = connect_to_mock(async |stream| {
            let mut socket = tokio_tungstenite::accept_async(stream).await.unwrap();
            socket.send(greeting(AccessRole::Read)).await.unwrap();
            socket.close(Some(revoked())).await.unwrap();
        });
        let mut connection = connection.unwrap();
        assert_eq!(connection.access.role, AccessRole::Read);
        let mut received = || runtime.block_on(connection.from_server.recv());
        assert!(matches!(received(), Some(RoomInboundMessage::Access(_))));
        assert_eq!(
            received(),
            Some(RoomInboundMessage::AccessDenied("This link was revoked. Ask for a new one.".into()))
        );
    }

    #[test]
    fn accepts_tls_certificate_signed_by_trusted_ca() {
        let folder = TestDir::new("wss");
        let certificates = Certificates::new(folder.path(), "ours");
        let [certificate, key] = certificates.issue("service").map(PathBuf::from);
        let identity = Identity::read(&certificate, &key).unwrap();
        let (ignored, all) = (ClientCertificates::Ignored, Versions::default());
        let tls = ServerTls::new(&identity, &ignored, &all, &["http/1.1"]).unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let ours =
            Encryption { authorities: Some(certificates.ca_certificate().into()), ..Encryption::default() };
        for (encryption, is_believed) in [(ours, true), (Encryption::default(), false)] {
            let connection = runtime.block_on(async {
                let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
                let authority = listener.local_addr().unwrap().to_string();
                let document = "notes".parse().unwrap();
                let server = async {
                    let stream = listener.accept().await.unwrap().0.with_server_tls(&tls).unwrap();
                    let socket = tokio_tungstenite::accept_async(stream).await;
                    match socket {
                        Ok(mut socket) => socket.send(greeting(AccessRole::Write)).await.is_ok(),
                        Err(_) => false,
                    }
                };
                let service =
                    ServiceAddress { authority, encryption: Some(encryption), ..Default::default() };
                tokio::join!(connect(&service, &document, None), server)
            });
            assert!(connection.0.is_ok() == is_believed && connection.1 == is_believed, "{connection:?}");
            if let Err(ConnectionError::Rejected(why)) = connection.0 {
                assert!(why.contains("an unknown authority"), "{why}");
            } else {
                assert!(is_believed, "{connection:?}");
            }
        }
    }

    #[test]
    fn only_http_responses_are_treated_as_rejections() {
        let (_, connection) = connect_to_mock(async |stream| drop(stream));
        assert!(matches!(connection, Err(ConnectionError::Unreachable(_))), "{connection:?}");
        let answered = |answer: &str| {
            let (_, connection) = connect_to_mock(async |mut stream| {
                assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
                stream.write_all(format!("HTTP/1.1 {answer}").as_bytes()).await.unwrap();
            });
            connection.unwrap_err()
        };
        let body = r#"{"code":"forbidden_origin","detail":"not known as docs"}"#;
        let refused = answered(&format!("403 Forbidden\r\ncontent-length: {}\r\n\r\n{body}", body.len()));
        assert!(
            matches!(&refused, ConnectionError::AccessDenied(why) if why.contains("requests at this address")),
            "{refused:?}"
        );
        let other = answered("404 Not Found\r\ncontent-length: 0\r\n\r\n");
        assert!(
            matches!(&other, ConnectionError::Rejected(why) if why.contains("No RustiDocs server")),
            "{other:?}"
        );
        let starting = answered("502 Bad Gateway\r\ncontent-length: 0\r\n\r\n");
        assert!(matches!(starting, ConnectionError::Unreachable(_)), "{starting:?}");
    }

    #[test]
    fn saved_edit_count_is_tracked_per_connection() {
        let mut sent = SentEdits::default();
        [3, 4, 9].into_iter().for_each(|number| sent.numbers.push_back(number));
        assert_eq!(sent.mark_saved(0), None);
        assert_eq!(sent.mark_saved(2), Some(4));
        assert_eq!(sent.mark_saved(2), None, "a duplicate acknowledgment is ignored");
        assert_eq!(sent.mark_saved(3), Some(9));
        assert_eq!(sent.mark_saved(7), None, "acknowledging unsent edits has no effect");
    }
}
