//! `/changes`: a WebSocket that notifies an app when it should read something again
//! (`docs/decisions/change-notifications.md`).
//!
//! | query | watches |
//! |---|---|
//! | none | the document list |
//! | `document=ID` | the metadata and comments of a document |
//! | `content=ID` | its content, for live ranges and charts |
//!
//! The service sends the text `changed` once it is watching and after changes, with
//! [pulses](shared::protocol::pulse) in between. The client sends nothing.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;

use axum::Extension;
use axum::extract::Query;
use axum::extract::rejection::QueryRejection;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::http::HeaderMap;
use axum::response::Response;
use futures_util::stream::SplitSink;
use futures_util::{SinkExt, StreamExt};
use rustidocs_catalog::notifications::Topic;
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout};
use serde::Deserialize;
use shared::names::{DEFAULT_WORKSPACE, DocumentId};

use super::HttpError;
use super::caller::bearer;
use super::websocket::accept;
use crate::api::sockets::incoming::Incoming;
use crate::api::sockets::pulse::Pulse;
use crate::api::sockets::socket::hang_up;
use crate::auth::authorization::permissions_changed;
use crate::auth::gate::Visible;
use crate::auth::{Claims, Role};
use crate::replica::Replicas;
use crate::runtime::outbox::CloseReason;

/// Minimum time between two notifications. A list changes with every save, and costs more to read.
const DOCUMENT_PAUSE: Duration = Duration::from_secs(1);
const LIST_PAUSE: Duration = Duration::from_secs(4);

/// Maximum time between two notifications. It covers lost messages, and RESP clients that write keys.
const REFRESH_EVERY: Duration = Duration::from_secs(60);

/// The largest control frame, bytes (RFC 6455, 5.5).
const INCOMING_BYTES_MAX: usize = 125;

/// Query of `/changes`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Watched {
    document: Option<String>,
    content: Option<String>,
    /// An alternative to the header, as for the other WebSockets.
    token: Option<String>,
}

struct Watcher {
    replicas: Arc<Replicas>,
    incoming: Arc<Incoming>,
    token: Option<String>,
    /// `None` for the list.
    document: Option<DocumentId>,
    is_content: bool,
}

pub(super) async fn upgrade(
    Extension(replicas): Extension<Arc<Replicas>>,
    Extension(incoming): Extension<Arc<Incoming>>,
    query: Result<Query<Watched>, QueryRejection>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, HttpError> {
    let Query(Watched { document, content, token }) = query?;
    let (is_content, token) = (content.is_some(), bearer(&headers).map(str::to_owned).or(token));
    if is_content && document.is_some() {
        return Err(HttpError::bad_request("specify either document or content, not both"));
    }
    let document = document.or(content).map(|id| id.parse()).transpose().map_err(HttpError::bad_request)?;
    let upgrade = upgrade.map_err(|_| HttpError::upgrade_required("this address needs a WebSocket"))?;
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
        hang_up(sink, stream, connected_at, &reason).await;
    }))
}

impl Watcher {
    async fn serve(&self, sink: &mut SplitSink<WebSocket, Message>) -> Result<Infallible, CloseReason> {
        let service = self.replicas.service();
        let mut permissions = service.auth.subscribe();
        let claims = self.authorize().await?;
        self.incoming.admit(&claims)?;
        let _permit =
            service.watcher_quotas.take(&claims, self.document.as_ref().filter(|_| self.is_content))?;
        let visible = match &self.document {
            Some(id) => Visible::Document(id.clone()),
            None => service.auth.listed(&claims, None).await?,
        };
        let mut replica = None;
        let (mut changes, document, pause) = match &visible {
            Visible::Document(id) if self.is_content => {
                let opened = self.replicas.registry.open(id).await;
                (
                    replica.insert(opened.map_err(|problem| problem.into_close_reason())?).changes(),
                    Some(id),
                    DOCUMENT_PAUSE,
                )
            }
            Visible::Document(id) => {
                (service.notifications.watch(Topic::Document(id)), Some(id), DOCUMENT_PAUSE)
            }
            Visible::Workspace(name) => (
                service.notifications.watch(Topic::List(name.as_deref().unwrap_or(DEFAULT_WORKSPACE))),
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
                    () = permissions_changed(&mut permissions, document) => {}
                    () = sleep(REFRESH_EVERY) => {}
                }
                permissions = permissions.resubscribe();
                self.authorize().await
            };
            let round = async {
                sink.send(Message::text("changed")).await.map_err(|_| CloseReason::GoingAway)?;
                Pulse::Wanted.during(sink, pin!(next_change)).await
            };
            timeout(2 * REFRESH_EVERY, round).await.map_err(|_| CloseReason::TooSlow)??;
        }
    }

    /// Checks the token. This happens before every notification.
    async fn authorize(&self) -> Result<Claims, CloseReason> {
        let auth = &self.replicas.service().auth;
        let claims = auth.enter(self.token.as_deref(), self.incoming.address()).await?;
        if let Some(id) = &self.document {
            auth.allow(&claims, id, Role::Read).await?;
        }
        Ok(claims)
    }
}
