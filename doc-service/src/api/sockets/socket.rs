//! Connects the state machine of one client to a real WebSocket: reads frames, writes the outbox, and watches
//! the time limits.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;

use axum::extract::ws::{CloseFrame, Message, WebSocket};
use bytes::Bytes;
use futures_util::stream::{FuturesUnordered, SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use rustidocs_document::update::{Bounds, Pieces};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, sleep, sleep_until, timeout};
use shared::limits::{LONG_MESSAGE_BYTES_MAX, LONG_MESSAGE_BYTES_MIN, PIECE_BYTES};
use shared::names::DocumentId;
use shared::protocol;
use tokio::sync::watch;
use tokio_tungstenite::tungstenite;

use super::connection::{Connection, Output, REASSURE_EVERY, TICK_EVERY, reassurance};
use super::incoming::{self, Incoming};
use super::pulse::Pulse;
use crate::auth::{Authorization, Role};
use crate::room::long_edit::LongEdit;
use crate::room::registry::Membership;
use crate::room::{Question, Request};
use crate::runtime::outbox::{CloseReason, Frame, Outbox, Waiting};
use crate::service::Service;

/// Time limit for a client's answer to a close frame.
const CLOSE_DEADLINE: Duration = Duration::from_secs(2);

/// Shortest time from the start of a connection to its close. Versions of y-websocket before 3.1 reconnect
/// 0.1 s after every close, even after a final code.
const STAY_MIN: Duration = Duration::from_secs(2);

/// Messages that only some clients understand. They ask for them in the query of their address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Wishes {
    /// `?saved=1`: which edits are *saved*.
    pub saved: bool,
    /// `?access=1`: the right of the client, before all other messages and whenever it changes.
    pub access: bool,
    /// `?pulse=1`: signs of life.
    pub pulse: Pulse,
}

/// Checks the right of a WebSocket to a document. From then on it is no stranger.
///
/// # Errors
/// It has no right, or there is no place for it.
pub async fn enter(
    service: &Service,
    incoming: &Incoming,
    token: Option<&str>,
    id: DocumentId,
) -> Result<Authorization, CloseReason> {
    let claims = service.auth.enter(token, incoming.address()).await?;
    let authorization = Authorization::begin(Arc::clone(&service.auth), claims, id).await?;
    incoming.enter(&authorization)?;
    Ok(authorization)
}

/// Serves one client until it leaves or is closed.
pub async fn serve(
    socket: WebSocket,
    incoming: &Incoming,
    service: Arc<Service>,
    authorization: Authorization,
    wishes: Wishes,
) {
    let came_at = Instant::now();
    let (mut sink, stream) = socket.split();
    let changes = wishes.access.then(|| authorization.changes());
    // It does not wait for the document, which may be long.
    if wishes.access && sink.send(Message::Binary(access(&authorization))).await.is_err() {
        return;
    }
    let outbox = Outbox::to(incoming.received());
    let id = authorization.document();
    let permit = match service.auth.quotas.take(authorization.claims(), None) {
        Ok(permit) => permit,
        Err(reason) => return hang_up(sink, stream, came_at, &reason).await,
    };
    let joined = service.directory.join(id, outbox.clone(), wishes.saved);
    let joined = wishes.pulse.during(&mut sink, pin!(joined)).await;
    let member = match joined {
        Ok(member) => member,
        Err(reason) => return hang_up(sink, stream, came_at, &reason).await,
    };
    member.request(Request::Author(authorization.claims().author().into())).await;
    service.metrics.clients.inc();
    service.metrics.connections_total.inc();
    let mut client = ConnectedClient { service, outbox, member, stream, sink };
    let reason = client.until_closed(incoming, &authorization, changes, wishes.pulse).await;
    client.member.leave(Some(permit)).await;
    client.service.metrics.clients.dec();
    match reason {
        Some(reason) => {
            client.count(&reason);
            tracing::info!(document = %id, code = reason.code(), %reason, "a client was closed");
            hang_up(client.sink, client.stream, came_at, &reason).await;
        }
        None => tracing::debug!(document = %id, "a client left"),
    }
}

/// Closes a client that asked for something that does not exist, and sends it the reason.
pub async fn turn_away(socket: WebSocket, service: &Service, reason: &CloseReason) {
    service.metrics.refused_total.inc();
    let (sink, stream) = socket.split();
    hang_up(sink, stream, Instant::now(), reason).await;
}

struct ConnectedClient {
    service: Arc<Service>,
    outbox: Outbox,
    member: Membership,
    stream: SplitStream<WebSocket>,
    sink: SplitSink<WebSocket, Message>,
}

impl ConnectedClient {
    /// Reads and writes at the same time. Returns the reason to close, or `None` if the client left.
    async fn until_closed(
        &mut self,
        incoming: &Incoming,
        authorization: &Authorization,
        changes: Option<watch::Receiver<Role>>,
        pulse: Pulse,
    ) -> Option<CloseReason> {
        let ConnectedClient { service, outbox, member, stream, sink } = self;
        let writing = write(service, outbox, sink, pulse);
        // With many clients, this task wakes mostly to write. `FuturesUnordered` polls the reader only if it
        // was woken itself. Each read clears a whole buffer, even if nothing has arrived.
        let reading = read(service, incoming, outbox, member, stream, authorization);
        let mut reading: FuturesUnordered<_> = [reading].into_iter().collect();
        tokio::select! {
            biased;
            reason = writing => reason,
            denied = authorization.ended() => Some(denied.into()),
            never = tell_changes(outbox, authorization, changes) => match never {},
            reason = reading.next() => reason.flatten(),
        }
    }

    fn count(&self, reason: &CloseReason) {
        let metrics = &self.service.metrics;
        match reason {
            CloseReason::TooSlow => _ = metrics.too_slow_total.inc(),
            CloseReason::NotBinary
            | CloseReason::Refused(_)
            | CloseReason::BadAddress(_)
            | CloseReason::ReadOnly
            | CloseReason::NoRight(_)
            | CloseReason::Elsewhere(_)
            | CloseReason::TooBig(..) => {
                metrics.refused_total.inc();
            }
            _ => {}
        }
    }
}

/// Tells a client each change of its right.
pub(super) async fn tell_changes(
    outbox: &Outbox,
    authorization: &Authorization,
    changes: Option<watch::Receiver<Role>>,
) -> Infallible {
    if let Some(mut changes) = changes {
        while changes.changed().await.is_ok() {
            outbox.push(&[access(authorization)]);
        }
    }
    std::future::pending().await
}

/// The message about the current right of a client.
pub(super) fn access(authorization: &Authorization) -> Bytes {
    protocol::Message::Access(&authorization.access().to_json()).encode().into()
}

async fn read(
    service: &Service,
    incoming: &Incoming,
    outbox: &Outbox,
    member: &Membership,
    stream: &mut SplitStream<WebSocket>,
    authorization: &Authorization,
) -> Option<CloseReason> {
    let identity = authorization.claims().identity.clone();
    let mut connection = Connection::new(authorization.permissions(), identity, Instant::now());
    let mut ticks = service.beat.interval(TICK_EVERY);
    let mut outputs = Vec::new();
    // Holds the last long frame until the next read has begun. Otherwise the WebSocket would reuse its buffer
    // for the next read, and keep the long buffer for ever.
    let mut _long_frame = Bytes::new();
    incoming.handled();
    loop {
        let is_message = tokio::select! {
            biased;
            frame = stream.next() => match frame {
                None => return None,
                Some(Err(error)) => return broken(error, LONG_MESSAGE_BYTES_MAX),
                Some(Ok(frame)) => {
                    let now = Instant::now();
                    connection.set_rights(authorization.permissions());
                    match frame {
                        Message::Binary(frame) => {
                            service.metrics.received_bytes_total.inc_by(frame.len() as u64);
                            connection.binary(&frame, now, &mut |output| outputs.push(output));
                            _long_frame = if frame.len() > PIECE_BYTES { frame } else { Bytes::new() };
                        }
                        Message::Text(_) => connection.text(&mut |output| outputs.push(output)),
                        Message::Ping(carried) | Message::Pong(carried) => {
                            connection.sign_of_life(now);
                            incoming.handled_control(carried.len());
                            continue;
                        }
                        Message::Close(_) => return None,
                    }
                    true
                }
            },
            _ = ticks.tick() => {
                _long_frame = Bytes::new();
                let now = Instant::now();
                if incoming.has_sign_of_life() {
                    connection.sign_of_life(now);
                }
                connection.tick(now, &mut |output| outputs.push(output));
                false
            }
        };
        match carry_out(outputs.drain(..), &mut connection, member, outbox).await {
            Ok(()) => {}
            Err(Stop::Close(reason)) => return Some(reason),
            // The last message of the room is in the outbox, and the writer sends it.
            Err(Stop::RoomGone) => std::future::pending().await,
        }
        // After a tick, a message may be only partly received.
        if is_message {
            incoming.handled();
        }
    }
}

/// Waits for the answer of the room to a question, and returns the time that it took. `None` if the room is
/// gone. Many may ask about a long document at once, and the client would not wait without a message.
async fn answer(member: &Membership, question: Question, outbox: &Outbox) -> Option<Duration> {
    let mut asked = pin!(member.ask(question));
    loop {
        match timeout(REASSURE_EVERY, asked.as_mut()).await {
            Ok(took) => return took,
            Err(_) => _ = outbox.push(&[reassurance()]),
        }
    }
}

/// Reasons to read no more from a client.
pub(super) enum Stop {
    /// The room is gone.
    RoomGone,
    /// The client must be closed.
    Close(CloseReason),
}

/// Does what the state machine of a client wants.
pub(super) async fn carry_out(
    outputs: impl Iterator<Item = Output>,
    connection: &mut Connection,
    member: &Membership,
    outbox: &Outbox,
) -> Result<(), Stop> {
    let there = |is_there: bool| if is_there { Ok(()) } else { Err(Stop::RoomGone) };
    for output in outputs {
        match output {
            Output::Room(request) => there(member.request(request).await)?,
            Output::Ask(question) => {
                let took = answer(member, question, outbox).await.ok_or(Stop::RoomGone)?;
                connection.answered(took, Instant::now());
            }
            Output::Cut { update, is_answer } => {
                let cut = task::spawn_blocking(move || LongEdit::cut(update, is_answer)).await;
                let refused = |error: task::JoinError| CloseReason::Refused(error.to_string());
                for request in cut.map_err(refused).and_then(|cut| cut).map_err(Stop::Close)? {
                    there(member.request_and_wait(request).await)?;
                }
            }
            Output::Send(message) => {
                outbox.push(&[message]);
            }
            Output::Ping => outbox.ping(),
            Output::Wait(time) => sleep(time).await,
            Output::Close(reason) => return Err(Stop::Close(reason)),
        }
    }
    Ok(())
}

/// Converts a failed read into a close reason, or `None` if the connection is gone. `bytes_max` is the
/// longest message of this socket.
pub fn broken(error: axum::Error, bytes_max: usize) -> Option<CloseReason> {
    match error.into_inner().downcast_ref::<tungstenite::Error>() {
        Some(tungstenite::Error::Capacity(_)) => Some(CloseReason::TooBig("the message", bytes_max)),
        Some(tungstenite::Error::Utf8(_)) => Some(CloseReason::NotBinary),
        Some(tungstenite::Error::Io(error)) => incoming::refusal(error),
        Some(tungstenite::Error::Protocol(
            tungstenite::error::ProtocolError::ResetWithoutClosingHandshake,
        )) => None,
        Some(tungstenite::Error::Protocol(error)) => Some(CloseReason::Refused(error.to_string())),
        _ => None,
    }
}

async fn write(
    service: &Service,
    outbox: &Outbox,
    sink: &mut SplitSink<WebSocket, Message>,
    pulse: Pulse,
) -> Option<CloseReason> {
    loop {
        let frames = match pulse.during(sink, pin!(outbox.wait())).await {
            Waiting::Close(reason) => return Some(reason),
            Waiting::Frames(frames) => frames,
        };
        // The socket (`linger`) closes a client that reads nothing for a long time.
        let written = async {
            let mut bytes = 0;
            for frame in frames {
                match frame {
                    Frame::Message(message) if message.len() > LONG_MESSAGE_BYTES_MIN => {
                        bytes += message.len() as u64;
                        let pieces = pulse.during(sink, pin!(in_pieces(message))).await;
                        for piece in pieces {
                            pulse.feed(sink, Message::Binary(piece)).await?;
                        }
                    }
                    Frame::Message(message) => {
                        bytes += message.len() as u64;
                        pulse.feed(sink, Message::Binary(message)).await?;
                    }
                    Frame::Ping => sink.feed(Message::Ping(Bytes::new())).await?,
                }
            }
            sink.flush().await?;
            service.metrics.sent_bytes_total.inc_by(bytes);
            Ok::<(), axum::Error>(())
        };
        tokio::select! {
            biased;
            written = written => match written {
                Ok(()) => {}
                Err(_gone) => return None,
            },
            reason = outbox.closed() => return Some(reason),
        }
    }
}

/// Cuts a message with a long update into several. A y-websocket client reconnects if it gets no complete
/// message for 30 s, so it would never get a long document over a slow line.
pub(super) async fn in_pieces(message: Bytes) -> Box<dyn Iterator<Item = Bytes> + Send> {
    let (update, is_answer) = match protocol::Message::decode_long(&message) {
        Ok(protocol::Message::SyncStep2(update)) => (message.slice_ref(update), true),
        Ok(protocol::Message::Update(update)) => (message.slice_ref(update), false),
        _ => return Box::new([message].into_iter()),
    };
    let cut = task::spawn_blocking(move || Pieces::of(update, Bounds::DOCUMENT, PIECE_BYTES)).await;
    let Ok(Ok(pieces)) = cut else { return Box::new([message].into_iter()) };
    let mut pieces = pieces.peekable();
    Box::new(std::iter::from_fn(move || {
        let piece = pieces.next()?;
        // An answer to step 1 tells the client that everything has arrived, so only the last piece is one.
        let message = match is_answer && pieces.peek().is_none() {
            true => protocol::Message::SyncStep2(&piece).encode(),
            false => protocol::Message::Update(&piece).encode(),
        };
        Some(message.into())
    }))
}

/// Sends the close frame, then reads until the client has answered it. Closing at once could reset the
/// connection before the client has read the reason.
pub async fn hang_up(
    mut sink: SplitSink<WebSocket, Message>,
    mut stream: SplitStream<WebSocket>,
    came_at: Instant,
    reason: &CloseReason,
) {
    if *reason != CloseReason::GoingAway {
        sleep_until(came_at + STAY_MIN).await;
    }
    let frame = CloseFrame { code: reason.code(), reason: reason.words().into() };
    let farewell = async {
        if sink.send(Message::Close(Some(frame))).await.is_ok() {
            while let Some(Ok(frame)) = stream.next().await {
                if matches!(frame, Message::Close(_)) {
                    break;
                }
            }
        }
    };
    let _ = timeout(CLOSE_DEADLINE, farewell).await;
}
