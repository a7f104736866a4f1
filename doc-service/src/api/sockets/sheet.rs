//! The WebSocket of one browser that shows a sheet.

use std::pin::pin;
use std::sync::Arc;

use axum::extract::ws::{Message, WebSocket};
use bytes::Bytes;
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::time::{Duration, Instant, MissedTickBehavior, interval, sleep};
use shared::limits::{SHEET_MESSAGE_BYTES_MAX, SHEET_MESSAGES_BURST_MAX, SHEET_MESSAGES_PER_SECOND_MAX};

use crate::api::sockets::incoming::Incoming;
use crate::api::sockets::pulse::Pulse;
use crate::api::sockets::rate::Rate;
use crate::api::sockets::socket::{broken, hang_up};
use crate::auth::{Authorization, Permissions};
use crate::replica::Replicas;
use crate::replica::registry::Viewer;
use crate::replica::view::request::{Numbered, Request, ViewRequest};
use crate::replica::view::view_outbox::{Next, ViewOutbox};
use crate::runtime::outbox::CloseReason;

/// Interval between two pings.
const PING_EVERY: Duration = Duration::from_secs(20);

/// A browser is closed after this time of silence. It answers pings by itself.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// A message that takes this long holds up the others. Its browser must wait before the next one.
const COSTLY: Duration = Duration::from_millis(5);

/// Length of that pause, in times of the message.
const PAUSE_FACTOR: u32 = 4;

/// Serves one browser until it leaves or is closed. `page` is the id that its page has chosen.
pub async fn serve(
    socket: WebSocket,
    incoming: &Incoming,
    replicas: Arc<Replicas>,
    authorization: Authorization,
    pulse: Pulse,
    page: Option<u64>,
) {
    let (came_at, id) = (Instant::now(), authorization.document());
    let (mut sink, mut stream) = socket.split();
    let mut connection = replicas.pages.connect(page);
    let permit = match replicas.service().auth.quotas.take(authorization.claims(), Some(id)) {
        Ok(permit) => permit,
        Err(reason) => return hang_up(sink, stream, came_at, &reason).await,
    };
    let joined = pulse
        .during(
            &mut sink,
            pin!(replicas.registry.view(id, authorization.permissions(), authorization.claims().author())),
        )
        .await;
    let viewer = match joined {
        Ok(viewer) => viewer,
        Err(reason) => return hang_up(sink, stream, came_at, &reason).await,
    };
    let metrics = &replicas.service().metrics;
    metrics.clients.inc();
    metrics.connections_total.inc();
    let reason = tokio::select! {
        biased;
        () = connection.replaced() => None,
        reason = write(&viewer.view_outbox, &mut sink, pulse) => reason,
        denied = authorization.ended() => Some(denied.into()),
        reason = read(&viewer, incoming, &mut stream, &authorization) => reason,
    };
    viewer.leave(permit).await;
    metrics.clients.dec();
    if let Some(reason) = reason {
        tracing::info!(document = %id, code = reason.code(), %reason, "a browser with a sheet was closed");
        hang_up(sink, stream, came_at, &reason).await;
    }
}

/// Hands the messages of the browser to the sheet. Returns the reason to close, or `None` if the browser
/// left.
async fn read(
    viewer: &Viewer,
    incoming: &Incoming,
    stream: &mut SplitStream<WebSocket>,
    authorization: &Authorization,
) -> Option<CloseReason> {
    let mut rate = Rate::of(SHEET_MESSAGES_PER_SECOND_MAX, SHEET_MESSAGES_BURST_MAX, Instant::now());
    let mut heard_at = Instant::now();
    let mut ticks = interval(PING_EVERY / 4);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    incoming.handled();
    let mut permissions = authorization.permissions();
    loop {
        follow(viewer, authorization, &mut permissions).await;
        let message = tokio::select! {
            biased;
            message = stream.next() => message,
            _ = ticks.tick() => {
                if incoming.has_sign_of_life() {
                    heard_at = Instant::now();
                }
                if heard_at.elapsed() >= IDLE_AFTER {
                    return Some(CloseReason::Idle);
                }
                continue;
            }
        };
        match message? {
            Ok(Message::Text(text)) => match Numbered::parse(&text) {
                Ok(asked) => {
                    // The right may have changed while the message was awaited.
                    follow(viewer, authorization, &mut permissions).await;
                    let took = viewer.ask(named(asked, authorization)).await;
                    if took >= COSTLY {
                        // The others get most of the sheet's time.
                        sleep(took * PAUSE_FACTOR).await;
                    }
                }
                Err(error) => viewer.refuse(error).await,
            },
            Ok(Message::Binary(_)) => {
                return Some(CloseReason::Refused(
                    "messages about a sheet must be JSON in text frames".into(),
                ));
            }
            Ok(Message::Ping(carried) | Message::Pong(carried)) => {
                incoming.handled_control(carried.len());
                continue;
            }
            Ok(Message::Close(_)) => return None,
            Err(error) => return broken(error, SHEET_MESSAGE_BYTES_MAX),
        }
        incoming.handled();
        if let Some(time) = rate.take(Instant::now()) {
            sleep(time).await;
        }
    }
}

/// Tells the sheet if the permissions of the browser have changed.
async fn follow(viewer: &Viewer, authorization: &Authorization, permissions: &mut Permissions) {
    if *permissions != authorization.permissions() {
        *permissions = authorization.permissions();
        viewer.allow(*permissions).await;
    }
}

/// Puts the name of the token, if it has one, into what the browser says about its person.
fn named(mut asked: Numbered, authorization: &Authorization) -> Numbered {
    let identity = authorization.claims().identity.as_ref();
    if let Request::View(ViewRequest::Person { name, .. }) = &mut asked.request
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
    pulse: Pulse,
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
            Some(Next::Update(frame)) => Message::Text(frame.into()),
            Some(Next::Close(reason)) => return Some(reason),
            Some(Next::Nothing) => continue,
            None => Message::Ping(Bytes::new()),
        };
        if pulse.feed(sink, message).await.is_err() || sink.flush().await.is_err() {
            return None;
        }
    }
}
