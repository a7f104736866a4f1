//! Drives a client's state machine over a real WebSocket: reads frames, writes the outbox, and enforces
//! timeouts.

use std::pin::{Pin, pin};
use std::sync::Arc;

use axum::extract::ws::{CloseFrame, Message, WebSocket};
use bytes::Bytes;
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use rustidocs_catalog::Catalog;
use rustidocs_document::update::{UpdateChunks, UpdateLimits};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, sleep, sleep_until, timeout};
use shared::limits::{LONG_MESSAGE_BYTES_MAX, LONG_MESSAGE_BYTES_MIN, PIECE_BYTES};
use shared::names::DocumentId;
use shared::protocol;
use tokio::sync::watch;
use tokio_tungstenite::tungstenite;

use super::connection::{ConnectionState, Output, TICK_EVERY};
use super::direct::{self, DirectWebSocket, finish_writes};
use super::heartbeat::HeartbeatMode;
use super::incoming::{self, InboundLimiter};
use super::redactor::Redactor;
use crate::auth::{AccessRole, Authorization};
use crate::room::RoomRequest;
use crate::room::registry::Membership;
use crate::runtime::metrics::Metrics;
use crate::runtime::outbox::{CloseReason, Extras, Outbox, OutboxFrame, WriterAction, keepalive_message};
use crate::service::Service;

/// Timeout for the client's reply to a close frame.
const CLOSE_DEADLINE: Duration = Duration::from_secs(2);

/// Minimum connection lifetime. Before version 3.1, y-websocket reconnects 0.1 s after every close, even if
/// the close code indicates a permanent error.
const STAY_MIN: Duration = Duration::from_secs(2);

/// Optional messages that only some clients understand. Enabled through query parameters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProtocolExtensions {
    /// `?saved=1`: reports which edits are *saved*.
    pub saved: bool,
    /// `?access=1`: reports the client's access level on connect and whenever it changes.
    pub access: bool,
    /// `?echo=1`: returns the client's own edits once they are *seen*.
    pub echo: bool,
    /// `?pulse=1`: heartbeats.
    pub pulse: HeartbeatMode,
}

/// Authorizes a WebSocket for a document and marks the connection as authenticated.
///
/// # Errors
/// Fails if permission is denied, or no slot is available.
pub async fn authorize(
    service: &Service,
    incoming: &InboundLimiter,
    token: Option<&str>,
    id: DocumentId,
) -> Result<Authorization, CloseReason> {
    let claims = service.auth.authenticate(token, incoming.address()).await?;
    service.auth.throttle(&claims).await?;
    let authorization = Authorization::begin(Arc::clone(&service.auth), claims, id).await?;
    incoming.admit_websocket(&authorization)?;
    Ok(authorization)
}

/// Checks that a client's copy belongs to the document that has this id now. `created` is the creation time
/// of the copy's document, in Unix milliseconds.
///
/// # Errors
/// Fails if that document was deleted and its id was reused, or if the cluster is unavailable.
pub async fn check_copy(service: &Service, id: &DocumentId, created: u64) -> Result<(), CloseReason> {
    match Catalog::new(service.client.clone()).is_replaced(id, created).await {
        Ok(true) => Err(CloseReason::Deleted),
        Ok(false) => Ok(()),
        // The room reports the damage.
        Err(error) if error.is_corruption() => Ok(()),
        Err(error) => Err(CloseReason::ClusterUnavailable(error.to_string())),
    }
}

/// Serves one client until it disconnects or the service closes the connection.
pub async fn serve(
    socket: WebSocket,
    incoming: &InboundLimiter,
    service: Arc<Service>,
    authorization: Authorization,
    extensions: ProtocolExtensions,
) {
    let came_at = Instant::now();
    let (mut sink, mut stream) = socket.split();
    let changes = extensions.access.then(|| authorization.changes());
    // Sent without waiting for the document, which may be large.
    if extensions.access && sink.send(Message::Binary(access_message(&authorization))).await.is_err() {
        return;
    }

    let extras = if extensions.echo { Extras::Echo } else { Extras::None };
    let outbox = Outbox::with_extras(extras, incoming.bytes_received());
    let id = authorization.document();
    let permit = match service.auth.quotas.acquire(authorization.claims(), None) {
        Ok(permit) => permit,
        Err(reason) => return close_gracefully(sink, stream, came_at, &reason).await,
    };
    let joined = Box::pin(service.directory.join(id, outbox.clone(), extensions.saved));
    let joined = extensions.pulse.run_with_heartbeats(&mut sink, pin!(joined)).await;
    let member = match joined {
        Ok(member) => member,
        Err(reason) => return close_gracefully(sink, stream, came_at, &reason).await,
    };
    member.request(RoomRequest::Author(authorization.claims().author().into())).await;
    service.metrics.clients.inc();
    service.metrics.connections_total.inc();

    // Reads and writes concurrently. There is no close reason if the client left.
    let reason = tokio::select! {
        biased;
        reason = write(&service, incoming, &authorization, &outbox, &mut sink, extensions.pulse) => reason,
        () = finish_writes(incoming) => None,
        denied = authorization.wait_revoked() => Some(denied.into()),
        never = notify_access_changes(&outbox, &authorization, changes) => match never {},
        reason = read(&service, incoming, &outbox, &member, &mut stream, &authorization) => reason,
    };

    let Some(reason) = reason else {
        // The outbox stays open, because the room would otherwise discard the client's last edits.
        drop((sink, stream));
        member.leave(Some(permit)).await;
        service.metrics.clients.dec();
        return tracing::debug!("client disconnected");
    };

    // Stops direct writes, which must not outlast the client's access.
    outbox.close(CloseReason::GoingAway);
    member.leave(Some(permit)).await;
    service.metrics.clients.dec();
    record_close(&service.metrics, &reason);
    tracing::info!(code = reason.code(), %reason, "disconnected a client");
    close_gracefully(sink, stream, came_at, &reason).await;
}

/// Disconnects a client that requested a nonexistent resource, and includes the reason in the close frame.
pub async fn reject(socket: WebSocket, service: &Service, reason: &CloseReason) {
    service.metrics.refused_total.inc();
    let (sink, stream) = socket.split();
    close_gracefully(sink, stream, Instant::now(), reason).await;
}

/// Counts a client that was disconnected for being too slow or for sending something invalid.
fn record_close(metrics: &Metrics, reason: &CloseReason) {
    match reason {
        CloseReason::TooSlow => _ = metrics.too_slow_total.inc(),
        CloseReason::NotBinary
        | CloseReason::Rejected(_)
        | CloseReason::BadAddress(..)
        | CloseReason::ReadOnly
        | CloseReason::Unauthorized(..)
        | CloseReason::Forbidden(..)
        | CloseReason::TooBig(..)
        | CloseReason::DocumentFull(_) => _ = metrics.refused_total.inc(),
        _ => {}
    }
}

/// Notifies a client whenever its access changes.
pub(super) async fn notify_access_changes(
    outbox: &Outbox,
    authorization: &Authorization,
    changes: Option<watch::Receiver<AccessRole>>,
) -> ! {
    if let Some(mut changes) = changes {
        while changes.changed().await.is_ok() {
            outbox.push(&[access_message(authorization)]);
        }
    }
    std::future::pending().await
}

/// Encodes the client's current access as a message.
pub(super) fn access_message(authorization: &Authorization) -> Bytes {
    protocol::Message::Access(&authorization.access().to_json()).encode().into()
}

async fn read(
    service: &Service,
    incoming: &InboundLimiter,
    outbox: &Outbox,
    member: &Membership,
    stream: &mut SplitStream<WebSocket>,
    authorization: &Authorization,
) -> Option<CloseReason> {
    let identity = authorization.claims().verified_author();
    let mut connection = ConnectionState::new(authorization.permissions(), identity, Instant::now());
    let mut timer = pin!(sleep_until(connection.next_tick()));
    let mut outputs = Vec::new();
    // Holds the last large frame until the next read starts. Otherwise the WebSocket would reuse the large
    // buffer and never free it.
    let mut _long_frame = Bytes::new();
    incoming.mark_handled();
    loop {
        let tick_at = service.beat.round_down(connection.next_tick(), TICK_EVERY);
        if tick_at != timer.deadline() {
            timer.as_mut().reset(tick_at);
        }
        let is_message = tokio::select! {
            biased;
            frame = stream.next() => match frame {
                None => return None,
                Some(Err(error)) => return read_error_reason(error, LONG_MESSAGE_BYTES_MAX),
                Some(Ok(frame)) => {
                    let now = Instant::now();
                    connection.permissions = authorization.permissions();
                    // This frame's bytes must not count as activity again at the next tick.
                    incoming.has_activity();
                    record_sent(&mut connection, incoming);
                    match frame {
                        Message::Binary(frame) if frame.starts_with(b"{\"") => {
                            return Some(CloseReason::NotBinary);
                        }
                        Message::Binary(frame) => {
                            service.metrics.received_bytes_total.inc_by(frame.len() as u64);
                            connection.on_binary(&frame, now, &mut |output| outputs.push(output));
                            _long_frame = if frame.len() > PIECE_BYTES { frame } else { Bytes::new() };
                        }
                        Message::Text(_) => return Some(CloseReason::NotBinary),
                        Message::Ping(carried) | Message::Pong(carried) => {
                            connection.record_activity(now);
                            incoming.mark_control_handled(carried.len());
                            continue;
                        }
                        Message::Close(_) => return None,
                    }
                    true
                }
            },
            () = &mut timer => {
                _long_frame = Bytes::new();
                let now = Instant::now();
                if incoming.has_activity() {
                    connection.record_activity(now);
                }
                record_sent(&mut connection, incoming);
                connection.tick(now, &mut |output| outputs.push(output));
                false
            }
        };
        if let Err(reason) = execute(outputs.drain(..), &mut connection, member, outbox, authorization).await
        {
            return Some(reason);
        }
        // After a tick, a message may be only partly received.
        if is_message {
            incoming.mark_handled();
        }
    }
}

fn record_sent(connection: &mut ConnectionState, incoming: &InboundLimiter) {
    if let Some(at) = direct::last_write(incoming) {
        connection.record_sent(at);
    }
}

/// Awaits work that blocks the connection's reader, and so its ticks. Sends keepalives in the meantime,
/// because a client reconnects if it receives nothing, for example while its large paste is being paced.
async fn with_keepalives<F: Future>(outbox: &Outbox, mut work: Pin<Box<F>>) -> F::Output {
    loop {
        // The next regular keepalive may be almost due, so wait only as long as a tick would.
        match timeout(TICK_EVERY, work.as_mut()).await {
            Ok(output) => return output,
            Err(_) => _ = outbox.push(&[keepalive_message()]),
        }
    }
}

/// Performs the actions produced by a client's state machine.
pub(super) async fn execute(
    outputs: impl Iterator<Item = Output>,
    connection: &mut ConnectionState,
    member: &Membership,
    outbox: &Outbox,
    authorization: &Authorization,
) -> Result<(), CloseReason> {
    for output in outputs {
        let mut is_open = true;
        match output {
            Output::Room(request) => is_open = member.request(request).await,
            Output::Ask(question) => {
                with_keepalives(outbox, Box::pin(authorization.throttle())).await;
                match with_keepalives(outbox, Box::pin(member.query(question))).await {
                    Some(took) => connection.on_query_done(took, Instant::now()),
                    None => is_open = false,
                }
            }
            Output::Cut { update, is_answer } => {
                is_open = with_keepalives(outbox, Box::pin(member.send_in_chunks(update, is_answer))).await?;
            }
            Output::Send(message) => _ = outbox.push(&[message]),
            Output::Ping => outbox.ping(),
            Output::Wait(time) => with_keepalives(outbox, Box::pin(sleep(time))).await,
            Output::Close(reason) => return Err(reason),
        }
        if !is_open {
            // The room's final message is in the outbox, and the writer will send it.
            std::future::pending::<()>().await;
        }
    }
    Ok(())
}

/// Converts a read error into a close reason, or `None` if the connection has closed. `bytes_max` is the
/// socket's message size limit.
pub fn read_error_reason(error: axum::Error, bytes_max: usize) -> Option<CloseReason> {
    match error.into_inner().downcast_ref::<tungstenite::Error>() {
        Some(tungstenite::Error::Capacity(_)) => Some(CloseReason::TooBig("the message", bytes_max)),
        Some(tungstenite::Error::Utf8(_)) => Some(CloseReason::NotBinary),
        Some(tungstenite::Error::Io(error)) => incoming::limit_violation(error),
        Some(tungstenite::Error::Protocol(
            tungstenite::error::ProtocolError::ResetWithoutClosingHandshake,
        )) => None,
        Some(tungstenite::Error::Protocol(error)) => Some(CloseReason::Rejected(error.to_string())),
        _ => None,
    }
}

async fn write(
    service: &Arc<Service>,
    incoming: &InboundLimiter,
    authorization: &Authorization,
    outbox: &Outbox,
    sink: &mut SplitSink<WebSocket, Message>,
    pulse: HeartbeatMode,
) -> Option<CloseReason> {
    let mut redactor = Redactor::new(service.clone(), authorization.document().clone());
    loop {
        outbox.allow_direct_writes(Arc::new(DirectWebSocket {
            socket: incoming.socket.get().cloned().unwrap_or_default(),
            role: (!redactor.is_unnecessary()).then(|| authorization.changes()),
            metrics: service.metrics.clone(),
        }));
        let mut frames = match pulse.run_with_heartbeats(sink, pin!(outbox.wait())).await {
            WriterAction::Close(reason) => return Some(reason),
            WriterAction::Frames(frames) => frames,
        };
        if !authorization.permissions().write
            && let Err(reason) =
                pulse.run_with_heartbeats(sink, Box::pin(redactor.redact(&mut frames)).as_mut()).await
        {
            return Some(reason);
        }

        // The socket (`linger`) closes clients that stop reading for too long.
        let written = async {
            let mut bytes = 0;
            for frame in frames {
                match frame {
                    OutboxFrame::Message(message) if message.len() > LONG_MESSAGE_BYTES_MIN => {
                        bytes += message.len() as u64;
                        let pieces = pulse.run_with_heartbeats(sink, pin!(split_message(message))).await;
                        for piece in pieces {
                            pulse.write_chunked(sink, Message::Binary(piece)).await?;
                        }
                    }
                    OutboxFrame::Message(message) => {
                        bytes += message.len() as u64;
                        pulse.write_chunked(sink, Message::Binary(message)).await?;
                    }
                    OutboxFrame::Ping => sink.feed(Message::Ping(Bytes::new())).await?,
                }
            }
            sink.flush().await?;
            service.metrics.sent_bytes_total.inc_by(bytes);
            Ok::<(), axum::Error>(())
        };
        tokio::select! {
            biased;
            written = written => written.ok()?,
            reason = outbox.closed() => return Some(reason),
        }
    }
}

/// Splits a large update into several messages. A y-websocket client reconnects after 30 s without a complete
/// message, so without splitting, a large document would never load over a slow connection.
pub(super) async fn split_message(message: Bytes) -> Box<dyn Iterator<Item = Bytes> + Send> {
    let (update, is_answer) = match protocol::Message::decode_unbounded(&message) {
        Ok(protocol::Message::SyncStep2(update)) => (message.slice_ref(update), true),
        Ok(protocol::Message::Update(update)) => (message.slice_ref(update), false),
        _ => return Box::new([message].into_iter()),
    };

    let cut =
        task::spawn_blocking(move || UpdateChunks::new(update, UpdateLimits::DOCUMENT, PIECE_BYTES)).await;
    let Ok(Ok(pieces)) = cut else { return Box::new([message].into_iter()) };
    let mut pieces = pieces.peekable();
    Box::new(std::iter::from_fn(move || {
        let piece = pieces.next()?;
        // A reply to sync step 1 tells the client that the sync is complete, so only the last chunk is sent
        // as a reply.
        let message = if is_answer && pieces.peek().is_none() {
            protocol::Message::SyncStep2(&piece).encode()
        } else {
            protocol::Message::Update(&piece).encode()
        };
        Some(message.into())
    }))
}

/// Sends the close frame, then reads until the client replies. Closing immediately could reset the connection
/// before the client reads the reason.
pub async fn close_gracefully(
    mut sink: SplitSink<WebSocket, Message>,
    mut stream: SplitStream<WebSocket>,
    came_at: Instant,
    reason: &CloseReason,
) {
    if *reason != CloseReason::GoingAway {
        sleep_until(came_at + STAY_MIN).await;
    }
    let frame = CloseFrame { code: reason.code(), reason: reason.message().into() };
    let farewell = async {
        if sink.send(Message::Close(Some(frame))).await.is_ok() {
            while !matches!(stream.next().await, None | Some(Err(_) | Ok(Message::Close(_)))) {}
        }
    };
    let _ = timeout(CLOSE_DEADLINE, farewell).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn client_receives_keepalives_while_its_reader_is_blocked() {
        let outbox = Outbox::default();
        with_keepalives(&outbox, Box::pin(sleep(TICK_EVERY / 2))).await;
        assert_eq!(outbox.bytes(), 0);

        with_keepalives(&outbox, Box::pin(sleep(TICK_EVERY * 7 / 2))).await;
        let keepalives = vec![OutboxFrame::Message(keepalive_message()); 3];
        assert_eq!(outbox.wait().await, WriterAction::Frames(keepalives.into()));
    }
}
