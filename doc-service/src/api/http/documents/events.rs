//! `/documents/{id}/events`: streams JSON events, either as server-sent events or over a WebSocket. The
//! WebSocket also accepts commands.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::ws::WebSocketUpgrade;
use axum::extract::{FromRequestParts, Query, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::response::IntoResponse;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use rustidocs_runtime::time::timeout;
use serde::Deserialize;
use serde_json::Value;
use shared::limits::API_JSON_BYTES_MAX;
use utoipa::IntoParams;

use super::DocumentPath;
use crate::api::http::caller::bearer_token;
use crate::api::http::layers::conditions::parse_revision;
use crate::api::http::websocket::{accept, reject_socket};
use crate::api::http::{HttpError, HttpResult, PathParam};
use crate::api::sockets::incoming::InboundLimiter;
use crate::api::sockets::json::{self, KEEP_ALIVE};
use crate::api::sockets::socket::{self, authorize};
use crate::auth::Authorization;
use crate::replica::Replicas;
use crate::replica::calls::{Problem, messages, revision};
use crate::replica::events::EventFollower;
use crate::replica::events::event::event_revision;
use crate::runtime::log::record_socket_document;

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
/// and can send edits and queries, such as `{"id": 1, "commands": […]}` or `{"get": "users"}`.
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
            Ok(authorization) => {
                let subscribing = Box::pin(subscribe(&replicas, &authorization, base));
                json::serve(socket, &incoming, &replicas, &authorization, subscribing).await;
            }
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
            Err(reason) => (encode_sse(&[encode_error(reason.into())]), None),
        })
    });
    // nginx would hold events back until its buffer is full.
    let headers = [
        (CONTENT_TYPE.as_str(), "text/event-stream"),
        (CACHE_CONTROL.as_str(), "no-store"),
        ("x-accel-buffering", "no"),
    ];
    Ok((headers, Body::from_stream(chunks.flat_map(stream::iter).map(Ok::<_, !>))).into_response())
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

/// Encodes the error message for the end of the stream.
fn encode_error(problem: Problem) -> Bytes {
    messages::answer(Err(problem), Value::Null).to_string().into()
}
