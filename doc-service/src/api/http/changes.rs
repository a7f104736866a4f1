//! `/changes`: a WebSocket that notifies an app when to refetch something
//! (`docs/decisions/one-replica.md`).
//!
//! | query | watches |
//! |---|---|
//! | none | the document list |
//! | `document=ID` | the metadata and comments of a document |
//! | `content=ID` | the content of a document, for live ranges and charts |
//!
//! The service sends the text message `changed` when the subscription starts and after changes, with
//! [heartbeats](shared::protocol::heartbeat) in between. The client does not send any messages.

use std::pin::pin;
use std::sync::Arc;

use axum::Extension;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::extract::{Query, State};
use axum::http::HeaderMap;
use futures_util::stream::SplitSink;
use futures_util::{SinkExt, StreamExt};
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout};
use serde::Deserialize;
use shared::names::{DEFAULT_WORKSPACE, DocumentId};

use super::caller::bearer_token;
use super::websocket::accept;
use super::{HttpError, HttpResult, QueryParams};
use crate::api::sockets::heartbeat::HeartbeatMode;
use crate::api::sockets::incoming::InboundLimiter;
use crate::api::sockets::socket::close_gracefully;
use crate::auth::authorization::PermissionWatcher;
use crate::auth::authorizer::ListScope;
use crate::auth::{Action, Claims, Resource};
use crate::replica::Replicas;
use crate::runtime::outbox::CloseReason;

/// Minimum interval between notifications. It is longer for the document list, which changes with every save
/// and is more expensive to fetch.
const DOCUMENT_PAUSE: Duration = Duration::from_secs(1);
const LIST_PAUSE: Duration = Duration::from_secs(4);

/// Maximum time between notifications, as a fallback for lost messages and for RESP clients that write keys
/// directly.
const REFRESH_EVERY: Duration = Duration::from_secs(60);

/// Maximum control frame size, in bytes (RFC 6455, 5.5).
const INCOMING_BYTES_MAX: usize = 125;

/// Query parameters for `/changes`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct WatchQuery {
    document: Option<String>,
    content: Option<String>,
    /// The access token, as an alternative to the `Authorization` header. The other WebSocket endpoints
    /// accept it too.
    token: Option<String>,
}

struct Watcher {
    replicas: Arc<Replicas>,
    incoming: Arc<InboundLimiter>,
    token: Option<String>,
    /// The document to watch, or `None` to watch the document list.
    document: Option<DocumentId>,
    is_content: bool,
}

pub(super) async fn upgrade(
    State(replicas): State<Arc<Replicas>>,
    Extension(incoming): Extension<Arc<InboundLimiter>>,
    query: QueryParams<WatchQuery>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> HttpResult {
    let Query(WatchQuery { document, content, token }) = query?;
    let (is_content, token) = (content.is_some(), bearer_token(&headers).map(str::to_owned).or(token));
    if is_content && document.is_some() {
        return Err(HttpError::bad_request("specify either document or content, not both"));
    }
    let document = document.or(content).map(|id| id.parse()).transpose().map_err(HttpError::bad_request)?;
    let upgrade =
        upgrade.map_err(|_| HttpError::upgrade_required("this endpoint requires a WebSocket connection"))?;
    Ok(accept(upgrade, INCOMING_BYTES_MAX, incoming, move |socket, incoming| async move {
        let watcher = Watcher { replicas, incoming, token, document, is_content };
        let (connected_at, (mut sink, mut stream)) = (Instant::now(), socket.split());
        let closed =
            async { while let Some(Ok(Message::Ping(_) | Message::Pong(_))) = stream.next().await {} };
        let Err(reason) = tokio::select! {
            biased;
            () = closed => return,
            ended = watcher.serve(&mut sink) => ended,
        };
        close_gracefully(sink, stream, connected_at, &reason).await;
    }))
}

impl Watcher {
    async fn serve(&self, sink: &mut SplitSink<WebSocket, Message>) -> Result<!, CloseReason> {
        let service = self.replicas.service();
        let mut permissions = PermissionWatcher::new(&service.auth);
        let claims = self.authorize().await?;
        service.auth.throttle(&claims).await?;
        self.incoming.admit(&claims)?;
        let _permit =
            service.watcher_quotas.acquire(&claims, self.document.as_ref().filter(|_| self.is_content))?;
        let visible = match &self.document {
            Some(id) => ListScope::Document(id.clone()),
            None => service.auth.list_scope(&claims, None).await?,
        };
        let mut replica = None;
        let (mut changes, document, pause) = match &visible {
            ListScope::Document(id) if self.is_content => {
                let opened = self.replicas.registry.open(id).await;
                (
                    replica.insert(opened.map_err(|problem| problem.into_close_reason())?).changes(),
                    Some(id),
                    DOCUMENT_PAUSE,
                )
            }
            ListScope::Document(id) => {
                (service.notifications.watch(ChangeTopic::Document(id)), Some(id), DOCUMENT_PAUSE)
            }
            ListScope::Workspace(name) => (
                service.notifications.watch(ChangeTopic::List(name.as_deref().unwrap_or(DEFAULT_WORKSPACE))),
                None,
                LIST_PAUSE,
            ),
        };
        loop {
            changes.mark_unchanged();
            let next_change = async {
                sleep(pause).await;
                tokio::select! {
                    biased;
                    changed = changes.changed() => changed.map_err(|_| CloseReason::reloading())?,
                    () = permissions.changed(&claims, document) => {}
                    () = sleep(REFRESH_EVERY) => {}
                }
                self.authorize().await
            };
            let round = async {
                sink.send(Message::text("changed")).await.map_err(|_| CloseReason::GoingAway)?;
                HeartbeatMode::Wanted.run_with_heartbeats(sink, pin!(next_change)).await
            };
            timeout(2 * REFRESH_EVERY, round).await.map_err(|_| CloseReason::TooSlow)??;
        }
    }

    /// Validates the token. Called before every notification.
    async fn authorize(&self) -> Result<Claims, CloseReason> {
        let auth = &self.replicas.service().auth;
        let claims = auth.authenticate(self.token.as_deref(), self.incoming.address()).await?;
        if let Some(id) = &self.document {
            auth.authorize(&claims, Action::ReadMetadata, Resource::Document(id)).await?;
        }
        Ok(claims)
    }
}
