//! The WebSocket behind a browser's spreadsheet view.

use std::pin::pin;
use std::sync::Arc;

use axum::extract::ws::{Message, WebSocket};
use bytes::Bytes;
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::time::{Duration, Instant, MissedTickBehavior, interval, sleep};
use shared::limits::{SHEET_MESSAGE_BYTES_MAX, SHEET_MESSAGES_BURST_MAX, SHEET_MESSAGES_PER_SECOND_MAX};

use crate::api::sockets::heartbeat::HeartbeatMode;
use crate::api::sockets::incoming::InboundLimiter;
use crate::api::sockets::rate::RateLimiter;
use crate::api::sockets::socket::{close_gracefully, read_error_reason};
use crate::auth::{Authorization, Permissions};
use crate::replica::Replicas;
use crate::replica::registry::Viewer;
use crate::replica::view::request::{BrowserRequest, NumberedRequest, ViewRequest};
use crate::replica::view::view_outbox::{ViewOutbox, ViewWriterAction};
use crate::runtime::outbox::CloseReason;

/// Ping interval.
const PING_EVERY: Duration = Duration::from_secs(20);

/// Idle timeout. Browsers reply to pings automatically.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// A message that takes this long delays other clients, so its sender is paused before the next one.
const COSTLY: Duration = Duration::from_millis(5);

/// Length of that pause, as a multiple of the processing time.
const PAUSE_FACTOR: u32 = 4;

/// Serves one browser until it leaves or is closed. `page` is the id chosen by its tab.
pub async fn serve(
    socket: WebSocket,
    incoming: &InboundLimiter,
    replicas: Arc<Replicas>,
    authorization: Authorization,
    pulse: HeartbeatMode,
    page: Option<u64>,
) {
    let (came_at, id) = (Instant::now(), authorization.document());
    let (mut sink, mut stream) = socket.split();
    let mut connection = replicas.pages.connect(page);
    let permit = match replicas.service().auth.quotas.acquire(authorization.claims(), Some(id)) {
        Ok(permit) => permit,
        Err(reason) => return close_gracefully(sink, stream, came_at, &reason).await,
    };
    let joined = pulse
        .during(
            &mut sink,
            pin!(replicas.registry.view(id, authorization.permissions(), authorization.claims().author())),
        )
        .await;
    let viewer = match joined {
        Ok(viewer) => viewer,
        Err(reason) => return close_gracefully(sink, stream, came_at, &reason).await,
    };
    let metrics = &replicas.service().metrics;
    metrics.clients.inc();
    metrics.connections_total.inc();
    let reason = tokio::select! {
        biased;
        () = connection.replaced() => None,
        reason = write(&viewer.view_outbox, &mut sink, pulse) => reason,
        denied = authorization.wait_revoked() => Some(denied.into()),
        reason = read(&viewer, incoming, &mut stream, &authorization) => reason,
    };
    viewer.leave(permit).await;
    metrics.clients.dec();
    if let Some(reason) = reason {
        tracing::info!(document = %id, code = reason.code(), %reason, "disconnected a spreadsheet client");
        close_gracefully(sink, stream, came_at, &reason).await;
    }
}

/// Forwards the browser's messages to the spreadsheet. Returns the close reason, or `None` if the browser
/// left.
async fn read(
    viewer: &Viewer,
    incoming: &InboundLimiter,
    stream: &mut SplitStream<WebSocket>,
    authorization: &Authorization,
) -> Option<CloseReason> {
    let mut rate =
        RateLimiter::with_limits(SHEET_MESSAGES_PER_SECOND_MAX, SHEET_MESSAGES_BURST_MAX, Instant::now());
    let mut heard_at = Instant::now();
    let mut ticks = interval(PING_EVERY / 4);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    incoming.mark_handled();
    let mut permissions = authorization.permissions();
    loop {
        sync_permissions(viewer, authorization, &mut permissions).await;
        let message = tokio::select! {
            biased;
            message = stream.next() => message,
            _ = ticks.tick() => {
                if incoming.has_activity() {
                    heard_at = Instant::now();
                }
                if heard_at.elapsed() >= IDLE_AFTER {
                    return Some(CloseReason::Idle);
                }
                continue;
            }
        };
        match message? {
            Ok(Message::Text(text)) => match NumberedRequest::parse(&text) {
                Ok(asked) => {
                    // Permissions may have changed while waiting for the message.
                    sync_permissions(viewer, authorization, &mut permissions).await;
                    let took = viewer.submit(with_token_name(asked, authorization)).await;
                    if took >= COSTLY {
                        // Leave most of the processing time to other clients.
                        sleep(took * PAUSE_FACTOR).await;
                    }
                }
                Err(error) => viewer.reject(error).await,
            },
            Ok(Message::Binary(_)) => {
                return Some(CloseReason::Refused(
                    "spreadsheet messages must be sent as JSON in text frames".into(),
                ));
            }
            Ok(Message::Ping(carried) | Message::Pong(carried)) => {
                incoming.mark_control_handled(carried.len());
                continue;
            }
            Ok(Message::Close(_)) => return None,
            Err(error) => return read_error_reason(error, SHEET_MESSAGE_BYTES_MAX),
        }
        incoming.mark_handled();
        if let Some(time) = rate.take(Instant::now()) {
            sleep(time).await;
        }
    }
}

/// Notifies the spreadsheet if the browser's permissions changed.
async fn sync_permissions(viewer: &Viewer, authorization: &Authorization, permissions: &mut Permissions) {
    if *permissions != authorization.permissions() {
        *permissions = authorization.permissions();
        viewer.set_permissions(*permissions).await;
    }
}

/// Overrides the user name in the browser's message with the token's, if it has one.
fn with_token_name(mut asked: NumberedRequest, authorization: &Authorization) -> NumberedRequest {
    let identity = authorization.claims().identity.as_ref();
    if let BrowserRequest::View(ViewRequest::Person { name, .. }) = &mut asked.request
        && let Some(own) = identity.and_then(|identity| identity.name.as_ref())
    {
        name.clone_from(own);
    }
    asked
}

/// Sends the latest state whenever the browser has read the last one.
async fn write(
    view_outbox: &ViewOutbox,
    sink: &mut SplitSink<WebSocket, Message>,
    pulse: HeartbeatMode,
) -> Option<CloseReason> {
    let mut pings = interval(PING_EVERY);
    pings.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let next = async {
            tokio::select! {
                biased;
                next = view_outbox.next() => Some(next),
                _ = pings.tick() => None,
            }
        };
        let message = match pulse.during(sink, pin!(next)).await {
            Some(ViewWriterAction::Update(frame)) => Message::Text(frame.into()),
            Some(ViewWriterAction::Close(reason)) => return Some(reason),
            Some(ViewWriterAction::Nothing) => continue,
            None => Message::Ping(Bytes::new()),
        };
        if pulse.feed(sink, message).await.is_err() || sink.flush().await.is_err() {
            return None;
        }
    }
}
