//! `/documents/{id}/events`: server-sent events, or the same JSON over a WebSocket that also takes commands.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::ws::{Message, Utf8Bytes, WebSocket, WebSocketUpgrade};
use axum::extract::{FromRequestParts, Query};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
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
use crate::api::http::HttpError;
use crate::api::http::caller::bearer;
use crate::api::http::websocket::{accept, turn_away};
use crate::api::sockets::incoming::Incoming;
use crate::api::sockets::rate::Rate;
use crate::api::sockets::socket::{self, broken, enter, hang_up};
use crate::auth::{Authorization, Role};
use crate::replica::Replicas;
use crate::replica::calls::{Call, Problem};
use crate::replica::events::Follower;
use crate::replica::events::event::{Event, id_of};
use crate::runtime::outbox::CloseReason;

/// Time of silence after which a comment or a ping is sent. Proxies close connections that are silent for
/// long.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

/// A WebSocket is closed after this time without a sign of life.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// Query of the address.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct Following {
    /// The token, for browsers: neither `EventSource` nor `WebSocket` can send headers.
    token: Option<String>,
    /// The same as the header `Last-Event-ID`, which counts if there are both.
    last_event_id: Option<String>,
}

/// A message of a WebSocket client.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Commands {
    /// Any value. The answer repeats it.
    #[serde(default, rename = "request")]
    _request: serde::de::IgnoredAny,
    commands: Value,
    locale: Option<String>,
    if_match: Option<String>,
    idempotency_key: Option<String>,
}

/// Follows a document: first its content, then each change.
///
/// The data of each server-sent event is one `Event`. A request for a WebSocket gets them as text messages,
/// and can send `{"request": 1, "commands": […]}`.
///
/// # Errors
///
/// The sender lacks the right, there is no such document, or it cannot be loaded now.
#[utoipa::path(get, path = "/documents/{id}/events", tag = "content", operation_id = "follow",
    params(DocumentPath, Following, ("Last-Event-ID" = Option<String>, Header, nullable = false,
        description = "The id of the last event that arrived. The events go on after it, or begin with the content.")),
    responses((status = 200, description = "The events.", content_type = "text/event-stream", body = Event)))]
pub async fn follow(
    replicas: Arc<Replicas>,
    id: Result<DocumentId, HttpError>,
    mut parts: Parts,
) -> Result<Response, HttpError> {
    let incoming = parts.extensions.get::<Arc<Incoming>>().cloned();
    let incoming = incoming.ok_or_else(|| HttpError::unavailable("the connection is not known"))?;
    let upgrade = WebSocketUpgrade::from_request_parts(&mut parts, &()).await;
    let asked = id.and_then(|id| {
        let Following { token, last_event_id } = Query::try_from_uri(&parts.uri)?.0;
        let header = parts.headers.get("last-event-id").and_then(|id| id.to_str().ok());
        Ok((
            id,
            bearer(&parts.headers).map(str::to_owned).or(token),
            header.map(str::to_owned).or(last_event_id),
        ))
    });
    let Ok(upgrade) = upgrade else {
        let (id, token, after) = asked?;
        let authorization =
            enter(replicas.service(), &incoming, token.as_deref(), id).await.map_err(Problem::from)?;
        return server_sent(&replicas, authorization, after).await;
    };
    Ok(accept(upgrade, PROGRAM_JSON_BYTES_MAX, incoming, |socket, incoming| async move {
        let (id, token, after) = match asked {
            Ok(asked) => asked,
            Err(error) => return turn_away(socket, replicas.service(), error).await,
        };
        match enter(replicas.service(), &incoming, token.as_deref(), id).await {
            Ok(authorization) => serve(socket, &incoming, &replicas, &authorization, after).await,
            Err(reason) => socket::turn_away(socket, replicas.service(), &reason).await,
        }
    }))
}

async fn server_sent(
    replicas: &Replicas,
    authorization: Authorization,
    after: Option<String>,
) -> Result<Response, HttpError> {
    let permit = replicas.service().auth.quotas.take(authorization.claims(), None).map_err(Problem::from)?;
    let follower = replicas.registry.follow(authorization.document(), after).await?;
    let ended = Box::pin(async move {
        let _permit = permit;
        authorization.ended().await
    });
    let chunks = stream::unfold(Some((follower, ended)), |open| async move {
        let (follower, mut ended) = open?;
        let next = tokio::select! {
            biased;
            denied = &mut ended => Err(denied.into()),
            next = timeout(KEEP_ALIVE, follower.next()) => next.unwrap_or(Ok(Vec::new())),
        };
        Some(match next {
            Ok(events) => (framed(&events), Some((follower, ended))),
            Err(reason) => (framed(&[error(reason.into(), Value::Null)]), None),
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

/// Writes events as `text/event-stream`, without copying them. No events become a comment.
fn framed(events: &[Bytes]) -> Vec<Bytes> {
    let frame = |json: &Bytes| {
        let head = id_of(json).map_or_else(Vec::new, |id| [b"id: ", id, b"\n"].concat());
        [[&head[..], b"data: "].concat().into(), json.clone(), Bytes::from_static(b"\n\n")]
    };
    if events.is_empty() {
        vec![Bytes::from_static(b":\n\n")]
    } else {
        events.iter().flat_map(frame).collect()
    }
}

/// Writes the message about a refused request, or about the end of the events.
fn error(problem: Problem, request: Value) -> Bytes {
    let mut message = json!(problem.details());
    message["type"] = "error".into();
    if !request.is_null() {
        message["request"] = request;
    }
    message.to_string().into()
}

async fn serve(
    socket: WebSocket,
    incoming: &Incoming,
    replicas: &Replicas,
    authorization: &Authorization,
    after: Option<String>,
) {
    let (came_at, (mut sink, mut stream)) = (Instant::now(), socket.split());
    let served = async {
        let _permit = replicas.service().auth.quotas.take(authorization.claims(), None)?;
        let follower = replicas
            .registry
            .follow(authorization.document(), after)
            .await
            .map_err(Problem::into_close_reason)?;
        tokio::select! {
            biased;
            denied = authorization.ended() => Err(denied.into()),
            ended = write(&follower, &mut sink) => ended,
            ended = read(replicas, authorization, incoming, &follower, &mut stream) => ended,
        }
    };
    if let Err(reason) = served.await {
        hang_up(sink, stream, came_at, &reason).await;
    }
}

/// Sends events until the client is gone, or must be closed.
async fn write(follower: &Follower, sink: &mut SplitSink<WebSocket, Message>) -> Result<(), CloseReason> {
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

/// Carries out the client's messages, one after the other, until it is gone or must be closed.
async fn read(
    replicas: &Replicas,
    authorization: &Authorization,
    incoming: &Incoming,
    follower: &Follower,
    stream: &mut SplitStream<WebSocket>,
) -> Result<(), CloseReason> {
    let mut rate = Rate::of(SHEET_MESSAGES_PER_SECOND_MAX, SHEET_MESSAGES_BURST_MAX, Instant::now());
    incoming.handled();
    loop {
        match timeout(IDLE_AFTER, stream.next()).await {
            Err(_) if incoming.has_sign_of_life() => continue,
            Err(_) => return Err(CloseReason::Idle),
            Ok(None | Some(Ok(Message::Close(_)))) => return Ok(()),
            Ok(Some(Ok(Message::Text(text)))) => {
                follower.notify(answer(replicas, authorization, &text).await)
            }
            Ok(Some(Ok(Message::Binary(_)))) => {
                return Err(CloseReason::Refused("commands are JSON in text frames".into()));
            }
            Ok(Some(Ok(Message::Ping(carried) | Message::Pong(carried)))) => {
                incoming.handled_control(carried.len());
                continue;
            }
            Ok(Some(Err(error))) => return broken(error, PROGRAM_JSON_BYTES_MAX).map_or(Ok(()), Err),
        }
        incoming.handled();
        if let Some(time) = rate.take(Instant::now()) {
            sleep(time).await;
        }
    }
}

async fn answer(replicas: &Replicas, authorization: &Authorization, text: &str) -> Bytes {
    let message = serde_json::from_str::<Value>(text);
    let request = message.as_ref().map_or(Value::Null, |message| message["request"].clone());
    let carried_out = async {
        let (claims, id) = (authorization.claims(), authorization.document());
        replicas.service().auth.allow(claims, id, Role::Write).await.map_err(CloseReason::from)?;
        let Commands { commands, locale, if_match, idempotency_key, .. } =
            message.and_then(serde_json::from_value).map_err(Problem::invalid)?;
        let [locale, if_match, key] = [&locale, &if_match, &idempotency_key].map(Option::as_deref);
        replicas.call(id, Call::of_commands(claims, commands, locale, if_match, key)?).await
    };
    match carried_out.await {
        Ok(answer) => {
            let mut answer = answer.into_message();
            (answer["type"], answer["request"]) = ("answer".into(), request);
            answer.to_string().into()
        }
        Err(problem) => error(problem, request),
    }
}
