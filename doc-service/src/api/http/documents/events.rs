//! `/documents/{id}/events`: streams JSON events, either as server-sent events or over a WebSocket. The
//! WebSocket also accepts commands.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::ws::{Message, Utf8Bytes, WebSocket, WebSocketUpgrade};
use axum::extract::{FromRequestParts, Query, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::response::IntoResponse;
use bytes::Bytes;
use futures_util::stream::{self, SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout};
use serde::Deserialize;
use serde_json::{Value, json};
use shared::limits::{API_JSON_BYTES_MAX, SHEET_MESSAGES_BURST_MAX, SHEET_MESSAGES_PER_SECOND_MAX};
use utoipa::IntoParams;

use super::DocumentPath;
use crate::api::http::caller::bearer_token;
use crate::api::http::layers::conditions::parse_revision;
use crate::api::http::websocket::{accept, reject_socket};
use crate::api::http::{HttpError, HttpResult, PathParam};
use crate::api::sockets::incoming::InboundLimiter;
use crate::api::sockets::socket::{self, authorize, close_gracefully, read_error_reason};
use crate::auth::{AccessRole, Authorization};
use crate::replica::Replicas;
use crate::replica::calls::revision;
use crate::replica::calls::{CommandEnvelope, Problem};
use crate::replica::events::EventFollower;
use crate::replica::events::event::event_revision;
use crate::runtime::log::record_socket_document;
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
    /// The revision that the client has. The stream resumes after it, or starts with the full content.
    base: Option<String>,
}

/// Streams a document's current content, followed by each change.
///
/// The data of each server-sent event is one `Event`. WebSocket clients receive the events as text messages,
/// and can send `{"id": 1, "commands": […]}`.
///
/// # Errors
///
/// Fails if permission is denied, or the document does not exist or cannot be loaded right now.
#[utoipa::path(get, path = "/documents/{id}/events", tag = "content", operation_id = "follow_events",
    params(DocumentPath, EventsQuery, ("Last-Event-ID" = Option<String>, Header, nullable = false,
        description = "Same as `base`, and takes precedence. Browsers send it when they reconnect.")),
    responses((status = 200,
        description = "A stream whose data are `Event` objects.", content_type = "text/event-stream", body = String)))]
pub async fn follow(
    State(replicas): State<Arc<Replicas>>,
    path: PathParam<DocumentPath>,
    mut parts: Parts,
) -> HttpResult {
    let incoming = parts.extensions.get::<Arc<InboundLimiter>>().cloned();
    let incoming = incoming.ok_or_else(|| HttpError::unavailable("connection details are unavailable"))?;
    let upgrade = WebSocketUpgrade::from_request_parts(&mut parts, &()).await;
    let asked = DocumentPath::parse(path).and_then(|id| {
        let EventsQuery { token, base } = Query::try_from_uri(&parts.uri)?.0;
        let header = parts.headers.get("last-event-id").and_then(|id| id.to_str().ok());
        Ok((
            id,
            bearer_token(&parts.headers).map(str::to_owned).or(token),
            header.map(str::to_owned).or(base),
        ))
    });
    let Ok(upgrade) = upgrade else {
        let (id, token, base) = asked?;
        let authorization = authorize(replicas.service(), &incoming, token.as_deref(), id).await?;
        return sse_response(&replicas, authorization, base).await;
    };
    Ok(accept(upgrade, API_JSON_BYTES_MAX, incoming, |socket, incoming| async move {
        let (id, token, base) = match asked {
            Ok(asked) => asked,
            Err(error) => return reject_socket(socket, replicas.service(), error).await,
        };
        record_socket_document(&id);
        match authorize(replicas.service(), &incoming, token.as_deref(), id).await {
            Ok(authorization) => serve(socket, &incoming, &replicas, &authorization, base).await,
            Err(reason) => socket::reject(socket, replicas.service(), &reason).await,
        }
    }))
}

/// Subscribes to a document. Readers cannot resume, because past events may contain deleted content.
async fn subscribe(
    replicas: &Replicas,
    authorization: &Authorization,
    base: Option<String>,
) -> Result<EventFollower, Problem> {
    let id = authorization.document();
    let base = base.filter(|_| authorization.permissions().write);
    let base = match base.as_deref().and_then(parse_revision) {
        Some(base) => {
            revision::hash_of(replicas.service(), id, authorization.claims().holder(), base).await?
        }
        None => None,
    };
    replicas.registry.subscribe(id, base).await
}

async fn sse_response(replicas: &Replicas, authorization: Authorization, base: Option<String>) -> HttpResult {
    let permit = replicas.service().auth.quotas.acquire(authorization.claims(), None)?;
    let follower = subscribe(replicas, &authorization, base).await?;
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
        let head = event_revision(json).map_or_else(Vec::new, |id| [b"id: ", id, b"\n"].concat());
        [[&head[..], b"data: "].concat().into(), json.clone(), Bytes::from_static(b"\n\n")]
    };
    if events.is_empty() {
        vec![Bytes::from_static(b":\n\n")]
    } else {
        events.iter().flat_map(frame).collect()
    }
}

/// Encodes the error message for a rejected request or the end of the stream.
fn encode_error(problem: Problem, id: Value) -> Bytes {
    let mut message = json!(problem.details());
    message["type"] = "error".into();
    if !id.is_null() {
        message["id"] = id;
    }
    message.to_string().into()
}

async fn serve(
    socket: WebSocket,
    incoming: &InboundLimiter,
    replicas: &Replicas,
    authorization: &Authorization,
    base: Option<String>,
) {
    let (came_at, (mut sink, mut stream)) = (Instant::now(), socket.split());
    let served = async {
        let _permit = replicas.service().auth.quotas.acquire(authorization.claims(), None)?;
        let follower = subscribe(replicas, authorization, base).await.map_err(Problem::into_close_reason)?;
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
                return Err(CloseReason::Rejected("commands must be sent as JSON in text frames".into()));
            }
            Ok(Some(Ok(Message::Ping(carried) | Message::Pong(carried)))) => {
                incoming.mark_control_handled(carried.len());
                continue;
            }
            Ok(Some(Err(error))) => {
                return read_error_reason(error, API_JSON_BYTES_MAX).map_or(Ok(()), Err);
            }
        }
        incoming.mark_handled();
        if let Some(time) = rate.take(Instant::now()) {
            sleep(time).await;
        }
    }
}

/// Runs the commands in a message, and returns the reply. The message's `id` is echoed in the reply.
async fn handle_message(replicas: &Replicas, authorization: &Authorization, text: &str) -> Bytes {
    let mut message = match serde_json::from_str::<Value>(text) {
        Ok(message) => message,
        Err(error) => return encode_error(Problem::invalid(error), Value::Null),
    };
    let id = message.as_object_mut().and_then(|fields| fields.remove("id")).unwrap_or_default();

    match run_commands(replicas, authorization, message).await {
        Ok(mut reply) => {
            reply["type"] = "result".into();
            reply["id"] = id;
            reply.to_string().into()
        }
        Err(problem) => encode_error(problem, id),
    }
}

async fn run_commands(
    replicas: &Replicas,
    authorization: &Authorization,
    envelope: Value,
) -> Result<Value, Problem> {
    let claims = authorization.claims();
    let document = authorization.document();
    let auth = &replicas.service().auth;
    auth.require_role(claims, document, AccessRole::Write).await.map_err(CloseReason::from)?;

    let call = CommandEnvelope::parse(envelope)?.into_call(claims)?;
    Ok(replicas.call(document, call).await?.into_message())
}
