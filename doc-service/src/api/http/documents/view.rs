//! `/documents/{id}/view`: upgrades a request to the WebSocket used by the web app's spreadsheet view.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::extract::ws::WebSocketUpgrade;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::http::HeaderMap;
use serde::Deserialize;
use shared::limits::SHEET_MESSAGE_BYTES_MAX;

use super::DocumentPath;
use crate::api::http::caller::bearer_token;
use crate::api::http::websocket::{accept, reject_socket};
use crate::api::http::{HttpError, HttpResult, PathParam, QueryParams};
use crate::api::sockets;
use crate::api::sockets::heartbeat::HeartbeatMode;
use crate::api::sockets::incoming::InboundLimiter;
use crate::api::sockets::sheet;
use crate::replica::Replicas;
use crate::runtime::log::record_socket_document;

/// Query parameters.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TokenQuery {
    /// The access token. Passed in the query because browsers cannot set headers on WebSocket requests.
    token: Option<String>,
    /// `pulse=1`: enables heartbeats.
    #[serde(default)]
    pulse: HeartbeatMode,
    /// A random number shared by all of a browser tab's connections.
    page: Option<u64>,
}

/// Upgrades to a WebSocket that speaks the [`crate::replica::view`] protocol.
///
/// # Errors
///
/// Fails if the request is malformed or is not a WebSocket upgrade.
pub async fn upgrade(
    State(replicas): State<Arc<Replicas>>,
    Extension(incoming): Extension<Arc<InboundLimiter>>,
    path: PathParam<DocumentPath>,
    query: QueryParams<TokenQuery>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> HttpResult {
    let asked = DocumentPath::parse(path).and_then(|id| Ok((id, query?.0)));
    let Ok(upgrade) = upgrade else {
        asked?;
        return Err(HttpError::upgrade_required(
            "this endpoint requires a WebSocket connection; to view the spreadsheet, open /d/ID",
        ));
    };
    Ok(accept(upgrade, SHEET_MESSAGE_BYTES_MAX, incoming, |socket, incoming| async move {
        let (id, query) = match asked {
            Ok(asked) => asked,
            Err(error) => return reject_socket(socket, replicas.service(), error).await,
        };
        record_socket_document(&id);
        let token = bearer_token(&headers).or(query.token.as_deref());
        match sockets::socket::authorize(replicas.service(), &incoming, token, id).await {
            Ok(authorization) => {
                sheet::serve(socket, &incoming, replicas, authorization, query.pulse, query.page).await
            }
            Err(reason) => sockets::socket::reject(socket, replicas.service(), &reason).await,
        }
    }))
}
