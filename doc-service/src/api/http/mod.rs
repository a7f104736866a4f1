//! The HTTP API, which covers documents, health checks, metrics and WebSocket upgrades.
//!
//! # Layout
//!
//! - [`routes`]: every route, with its limits. [`layers`]: the middleware that runs before the handlers.
//! - [`websocket`]: `/ws/{ID}` upgrades a request to a WebSocket that joins a room, and `/hocuspocus` serves
//!   HocuspocusProvider clients.
//! - `changes`: `/changes`, which sends change notifications to the desktop and web apps.
//! - [`web_app`]: `/`, `/d/{ID}`: the web app.
//! - [`documents`]: documents and their content. [`team`]: users and permissions.
//! - [`operations`]: health, metrics, webhooks and the API description.
//! - `mcp`: `/mcp`, which offers these routes to AI agents as tools.
//! - [`caller`]: request tokens. [`query`]: query parameters. [`body`]: request bodies.
//! - [`error`]: error responses.

pub mod body;
pub mod caller;
mod changes;
pub mod documents;
pub mod error;
pub mod layers;
mod mcp;
pub mod operations;
pub mod patch;
mod query;
pub mod routes;
pub mod team;
pub mod web_app;
pub mod websocket;

use std::sync::Arc;

use axum::extract::FromRef;
pub use body::{JsonBody, JsonObject, RequestBody};
pub use caller::{Caller, DocumentCaller, GlobalAdmin};
pub use error::{HttpError, HttpResult, PathParam, QueryParams};
pub use query::EmptyQuery;
pub use routes::router;

use crate::replica::Replicas;
use crate::service::Service;

/// The state that all handlers share.
#[derive(Debug, Clone)]
pub struct ApiState {
    replicas: Arc<Replicas>,
}

impl ApiState {
    fn service(&self) -> &Arc<Service> {
        self.replicas.service()
    }
}

impl FromRef<ApiState> for Arc<Service> {
    fn from_ref(state: &ApiState) -> Arc<Service> {
        state.service().clone()
    }
}

impl FromRef<ApiState> for Arc<Replicas> {
    fn from_ref(state: &ApiState) -> Arc<Replicas> {
        state.replicas.clone()
    }
}
