//! `/documents/{id}/events`: streams JSON events, either as server-sent events or over a WebSocket. The
//! WebSocket also accepts commands.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::ws::{Message, Utf8Bytes, WebSocket, WebSocketUpgrade};
use axum::extract::{FromRequestParts, Query};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::response::IntoResponse;
use bytes::Bytes;
use futures_util::stream::{self, SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout};
use serde::Deserialize;
use serde_json::{Value, json};
use shared::limits::{PROGRAM_JSON_BYTES_MAX, SHEET_MESSAGES_BURST_MAX, SHEET_MESSAGES_PER_SECOND_MAX};
use shared::names::DocumentId;
use utoipa::IntoParams;

use super::DocumentPath;
use crate::api::http::caller::bearer_token;
use crate::api::http::websocket::{accept, reject_socket};
use crate::api::http::{HttpError, HttpResult};
use crate::api::sockets::incoming::InboundLimiter;
use crate::api::sockets::socket::{self, authorize, close_gracefully, read_error_reason};
use crate::auth::{AccessRole, Authorization};
use crate::replica::Replicas;
use crate::replica::calls::{ApiCall, Problem};
use crate::replica::events::EventFollower;
use crate::replica::events::event::event_id;
use crate::runtime::outbox::CloseReason;
use crate::runtime::rate::RateLimiter;

/// Idle time before a comment or ping is sent. Proxies close connections that stay idle.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

/// Idle timeout for WebSockets.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// Query parameters.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct EventsQuery {
    /// The access token. Browsers pass it here because neither `EventSource` nor `WebSocket` can send custom
    /// headers.
    token: Option<String>,
    /// Same as the `Last-Event-ID` header, which takes precedence.
    last_event_id: Option<String>,
}

/// A message from a WebSocket client.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct CommandMessage {
    /// An arbitrary value that is echoed in the reply.
    #[serde(default, rename = "request")]
    _request: serde::de::IgnoredAny,
    commands: Value,
    locale: Option<String>,
    if_match: Option<String>,
    idempotency_key: Option<String>,
}

/// Streams a document's current content, followed by each change.
///
/// The data of each server-sent event is one `Event`. WebSocket clients receive the events as text messages,
/// and can send `{"request": 1, "commands": […]}`.
///
/// # Errors
///
/// Fails if permission is denied, or the document does not exist or cannot be loaded right now.
#[utoipa::path(get, path = "/documents/{id}/events", tag = "content", operation_id = "follow",
    params(DocumentPath, EventsQuery, ("Last-Event-ID" = Option<String>, Header, nullable = false,
        description = "The ID of the last event received. The stream resumes after it, or restarts with \
                       the full content.")),
    responses((status = 200,
        description = "A stream whose data are `Event` objects.", content_type = "text/event-stream", body = String)))]
pub async fn follow(
    replicas: Arc<Replicas>,
    id: Result<DocumentId, HttpError>,
    mut parts: Parts,
) -> HttpResult {
    let incoming = parts.extensions.get::<Arc<InboundLimiter>>().cloned();
    let incoming = incoming.ok_or_else(|| HttpError::unavailable("connection details are unavailable"))?;
    let upgrade = WebSocketUpgrade::from_request_parts(&mut parts, &()).await;
    let asked = id.and_then(|id| {
        let EventsQuery { token, last_event_id } = Query::try_from_uri(&parts.uri)?.0;
        let header = parts.headers.get("last-event-id").and_then(|id| id.to_str().ok());
        Ok((
            id,
            bearer_token(&parts.headers).map(str::to_owned).or(token),
            header.map(str::to_owned).or(last_event_id),
        ))
    });
    let Ok(upgrade) = upgrade else {
        let (id, token, after) = asked?;
        let authorization = authorize(replicas.service(), &incoming, token.as_deref(), id).await?;
        return sse_response(&replicas, authorization, after).await;
    };
    Ok(accept(upgrade, PROGRAM_JSON_BYTES_MAX, incoming, |socket, incoming| async move {
        let (id, token, after) = match asked {
            Ok(asked) => asked,
            Err(error) => return reject_socket(socket, replicas.service(), error).await,
        };
        match authorize(replicas.service(), &incoming, token.as_deref(), id).await {
            Ok(authorization) => serve(socket, &incoming, &replicas, &authorization, after).await,
            Err(reason) => socket::reject(socket, replicas.service(), &reason).await,
        }
    }))
}

/// Subscribes to a document. Readers cannot resume, because past events may contain deleted content.
async fn subscribe(
    replicas: &Replicas,
    authorization: &Authorization,
    after: Option<String>,
) -> Result<EventFollower, Problem> {
    let after = after.filter(|_| authorization.permissions().write);
    replicas.registry.subscribe(authorization.document(), after).await
}

async fn sse_response(
    replicas: &Replicas,
    authorization: Authorization,
    after: Option<String>,
) -> HttpResult {
    let permit = replicas.service().auth.quotas.acquire(authorization.claims(), None)?;
    let follower = subscribe(replicas, &authorization, after).await?;
    let ended = Box::pin(async move {
        let _permit = permit;
        authorization.wait_revoked().await
    });
    let chunks = stream::unfold(Some((follower, ended)), |open| async move {
        let (follower, mut ended) = open?;
        let next = tokio::select! {
            biased;
            denied = &mut ended => Err(denied.into()),
            next = timeout(KEEP_ALIVE, follower.next()) => next.unwrap_or(Ok(Vec::new())),
        };
        Some(match next {
            Ok(events) => (encode_sse(&events), Some((follower, ended))),
            Err(reason) => (encode_sse(&[encode_error(reason.into(), Value::Null)]), None),
        })
    });
    // nginx would hold events back until its buffer is full.
    let headers = [
        (CONTENT_TYPE.as_str(), "text/event-stream"),
        (CACHE_CONTROL.as_str(), "no-store"),
        ("x-accel-buffering", "no"),
    ];
    Ok((headers, Body::from_stream(chunks.flat_map(stream::iter).map(Ok::<_, Infallible>))).into_response())
}

/// Encodes events as `text/event-stream` without copying. An empty list becomes a comment.
fn encode_sse(events: &[Bytes]) -> Vec<Bytes> {
    let frame = |json: &Bytes| {
        let head = event_id(json).map_or_else(Vec::new, |id| [b"id: ", id, b"\n"].concat());
        [[&head[..], b"data: "].concat().into(), json.clone(), Bytes::from_static(b"\n\n")]
    };
    if events.is_empty() {
        vec![Bytes::from_static(b":\n\n")]
    } else {
        events.iter().flat_map(frame).collect()
    }
}

/// Encodes the error message for a rejected request or the end of the stream.
fn encode_error(problem: Problem, request: Value) -> Bytes {
    let mut message = json!(problem.details());
    message["type"] = "error".into();
    if !request.is_null() {
        message["request"] = request;
    }
    message.to_string().into()
}

async fn serve(
    socket: WebSocket,
    incoming: &InboundLimiter,
    replicas: &Replicas,
    authorization: &Authorization,
    after: Option<String>,
) {
    let (came_at, (mut sink, mut stream)) = (Instant::now(), socket.split());
    let served = async {
        let _permit = replicas.service().auth.quotas.acquire(authorization.claims(), None)?;
        let follower = subscribe(replicas, authorization, after).await.map_err(Problem::into_close_reason)?;
        tokio::select! {
            biased;
            denied = authorization.wait_revoked() => Err(denied.into()),
            ended = write(&follower, &mut sink) => ended,
            ended = read(replicas, authorization, incoming, &follower, &mut stream) => ended,
        }
    };
    if let Err(reason) = served.await {
        close_gracefully(sink, stream, came_at, &reason).await;
    }
}

/// Sends events until the client disconnects or the connection must be closed.
async fn write(
    follower: &EventFollower,
    sink: &mut SplitSink<WebSocket, Message>,
) -> Result<(), CloseReason> {
    let mut pinged_at = Instant::now();
    loop {
        let events = timeout(KEEP_ALIVE, follower.next()).await.unwrap_or(Ok(Vec::new()))?;
        let mut messages: Vec<_> =
            events.into_iter().flat_map(Utf8Bytes::try_from).map(Message::Text).collect();
        if pinged_at.elapsed() >= KEEP_ALIVE {
            pinged_at = Instant::now();
            messages.push(Message::Ping(Bytes::new()));
        }
        if sink.send_all(&mut stream::iter(messages).map(Ok)).await.is_err() {
            return Ok(());
        }
    }
}

/// Handles the client's messages in order until the client disconnects or the connection must be closed.
async fn read(
    replicas: &Replicas,
    authorization: &Authorization,
    incoming: &InboundLimiter,
    follower: &EventFollower,
    stream: &mut SplitStream<WebSocket>,
) -> Result<(), CloseReason> {
    let mut rate =
        RateLimiter::with_limits(SHEET_MESSAGES_PER_SECOND_MAX, SHEET_MESSAGES_BURST_MAX, Instant::now());
    incoming.mark_handled();
    loop {
        match timeout(IDLE_AFTER, stream.next()).await {
            Err(_) if incoming.has_activity() => continue,
            Err(_) => return Err(CloseReason::Idle),
            Ok(None | Some(Ok(Message::Close(_)))) => return Ok(()),
            Ok(Some(Ok(Message::Text(text)))) => {
                authorization.throttle().await;
                follower.notify(handle_message(replicas, authorization, &text).await)
            }
            Ok(Some(Ok(Message::Binary(_)))) => {
                return Err(CloseReason::Refused("commands must be sent as JSON in text frames".into()));
            }
            Ok(Some(Ok(Message::Ping(carried) | Message::Pong(carried)))) => {
                incoming.mark_control_handled(carried.len());
                continue;
            }
            Ok(Some(Err(error))) => {
                return read_error_reason(error, PROGRAM_JSON_BYTES_MAX).map_or(Ok(()), Err);
            }
        }
        incoming.mark_handled();
        if let Some(time) = rate.take(Instant::now()) {
            sleep(time).await;
        }
    }
}

async fn handle_message(replicas: &Replicas, authorization: &Authorization, text: &str) -> Bytes {
    let message = serde_json::from_str::<Value>(text);
    let request = message.as_ref().map_or(Value::Null, |message| message["request"].clone());
    let carried_out = async {
        let (claims, id) = (authorization.claims(), authorization.document());
        replicas
            .service()
            .auth
            .require_role(claims, id, AccessRole::Write)
            .await
            .map_err(CloseReason::from)?;
        let CommandMessage { commands, locale, if_match, idempotency_key, .. } =
            message.and_then(serde_json::from_value).map_err(Problem::invalid)?;
        let [locale, if_match, key] = [&locale, &if_match, &idempotency_key].map(Option::as_deref);
        replicas.call(id, ApiCall::from_commands(claims, commands, locale, if_match, key)?).await
    };
    match carried_out.await {
        Ok(answer) => {
            let mut answer = answer.into_message();
            (answer["type"], answer["request"]) = ("answer".into(), request);
            answer.to_string().into()
        }
        Err(problem) => encode_error(problem, request),
    }
}
