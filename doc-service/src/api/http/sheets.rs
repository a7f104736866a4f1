//! `/sheets/{ID}`: upgrades a request to a WebSocket that shows a sheet in a browser.

use std::sync::Arc;

use axum::Extension;
use axum::extract::rejection::{PathRejection, QueryRejection};
use axum::extract::ws::WebSocketUpgrade;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::{Path, Query};
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use shared::limits::SHEET_MESSAGE_BYTES_MAX;

use super::HttpError;
use super::caller::bearer;
use super::query::Switch;
use super::websocket::{accept, document, turn_away};
use crate::api::sockets;
use crate::api::sockets::incoming::Incoming;
use crate::api::sockets::pulse::Pulse;
use crate::api::sockets::sheet;
use crate::replica::Replicas;

/// Query of the address.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TokenQuery {
    /// The token, as a browser cannot send headers with a WebSocket.
    token: Option<String>,
    /// `pulse=1`: the browser wants signs of life.
    #[serde(default)]
    pulse: Switch,
    /// A random number that a page uses for all its connections.
    page: Option<u64>,
}

/// Upgrades to a WebSocket with the messages of [`crate::replica::view`].
///
/// # Errors
///
/// The request is malformed, or is no upgrade to a WebSocket.
pub async fn upgrade(
    Extension(replicas): Extension<Arc<Replicas>>,
    Extension(incoming): Extension<Arc<Incoming>>,
    id: Result<Path<String>, PathRejection>,
    query: Result<Query<TokenQuery>, QueryRejection>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, HttpError> {
    let asked = document(id).and_then(|id| Ok((id, query?.0)));
    let Ok(upgrade) = upgrade else {
        asked?;
        return Err(HttpError::upgrade_required(
            "a sheet is shown here by a WebSocket, see the page at /d/ID",
        ));
    };
    Ok(accept(upgrade, SHEET_MESSAGE_BYTES_MAX, incoming, |socket, incoming| async move {
        let (id, query) = match asked {
            Ok(asked) => asked,
            Err(error) => return turn_away(socket, replicas.service(), error).await,
        };
        let token = bearer(&headers).or(query.token.as_deref());
        let pulse = Pulse::of(query.pulse == Switch::On);
        match sockets::socket::enter(replicas.service(), &incoming, token, id).await {
            Ok(authorization) => {
                sheet::serve(socket, &incoming, replicas, authorization, pulse, query.page).await
            }
            Err(reason) => sockets::socket::turn_away(socket, replicas.service(), &reason).await,
        }
    }))
}
