//! The HTTP API, which covers documents, health checks, metrics and WebSocket upgrades.
//!
//! # Layout
//!
//! - [`websocket`]: `/ws/{ID}` upgrades a request to a WebSocket that joins a room, and `/hocuspocus` serves
//!   HocuspocusProvider clients. [`sheets`]: `/sheets/{ID}` is the WebSocket endpoint for spreadsheets in the
//!   web app.
//! - `changes`: `/changes`, which sends change notifications to the desktop and web apps.
//! - [`web_app`]: `/`, `/d/{ID}`: the web app.
//! - [`documents`]: documents and their content. [`team`]: users and permissions.
//! - [`operations`]: health, metrics, webhooks and the API description.
//! - `mcp`: `/mcp`, which offers these routes to AI agents as tools.
//! - [`caller`]: request tokens. [`origin`]: cross-origin requests.
//! - [`query`]: query parameters. [`error`]: error responses. `conditions`: conditional requests.

pub mod caller;
mod changes;
mod conditions;
pub mod documents;
pub mod error;
mod mcp;
pub mod operations;
pub mod origin;
pub mod query;
pub mod sheets;
pub mod team;
pub mod web_app;
pub mod websocket;

use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, Request, State};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{delete, get, patch, post, put};
use axum::{Extension, Router};
pub use caller::{Caller, DocumentCaller};
pub use error::{HttpError, HttpResult, JsonBody, PathParam, QueryParams};
pub use query::EmptyQuery;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::{FILE_BYTES_MAX, HTTP_BODY_BYTES_MAX, PROGRAM_JSON_BYTES_MAX};

use crate::replica::Replicas;

/// Timeout for handling a request, measured from when its headers arrive and including the body upload. Does
/// not affect WebSockets, because the upgrade response is sent immediately.
const REQUEST_DEADLINE: Duration = Duration::from_secs(30);

/// Request timeout for file imports. Each step also has its own timeout. If this value were shorter, the
/// request could report a failure even though the document ends up being created.
const FILE_DEADLINE: Duration = Duration::from_secs(120);

/// Builds the service's router.
pub fn router(replicas: Arc<Replicas>) -> Router {
    let service = replicas.service().clone();
    let one = get(documents::export::read).patch(documents::rename).delete(documents::delete);
    let create = post(documents::create).layer(DefaultBodyLimit::max(PROGRAM_JSON_BYTES_MAX));
    let api = Router::new()
        .route("/", get(web_app::serve_app))
        .route("/d/{*id}", get(web_app::serve_app))
        .route("/assets/{name}", get(web_app::asset))
        .route("/service-worker.js", get(web_app::service_worker))
        .route("/licences", get(web_app::licenses))
        .route("/help", get(operations::help::text))
        .route("/documents", create.get(documents::list))
        // Document names may contain slashes, as in `project/42/page`.
        .route("/documents/{*id}", one.layer(Extension(replicas.clone())))
        .route("/files", post(documents::files::import).layer(DefaultBodyLimit::max(FILE_BYTES_MAX)))
        .route(
            "/pastes/{*id}",
            post(documents::text_files::paste).layer(DefaultBodyLimit::max(FILE_BYTES_MAX)),
        )
        .route("/roots/{*id}", get(documents::roots::list).delete(documents::roots::remove))
        .route("/access", get(team::access::access))
        .route(
            "/links/{*id}",
            get(team::links::list)
                .post(team::links::make)
                .patch(team::links::change)
                .delete(team::links::revoke),
        )
        .route("/sharing/{*id}", put(team::sharing::share))
        .route("/quarantine", delete(team::sharing::release_all))
        .route("/folders", get(team::sharing::list_folders))
        .route(
            "/folders/{*path}",
            put(team::sharing::share_folder)
                .patch(team::sharing::rename_folder)
                .delete(team::sharing::unshare_folder),
        )
        .route("/requests/{*id}", post(team::inbox::request_access))
        .route("/inbox", get(team::inbox::list))
        .route("/inbox/{item}", delete(team::inbox::dismiss))
        .route("/inbox/{item}/grant", post(team::inbox::grant))
        .route("/members", get(team::members::list).post(team::members::add))
        .route("/members/{id}", patch(team::members::change).delete(team::members::remove))
        .route("/members/{id}/invitations", post(team::members::invite))
        .route("/members/{id}/sessions", get(team::session::list))
        .route("/members/{id}/sessions/{session}", delete(team::session::end))
        .route("/members/{id}/usage", get(team::members::usage))
        .route("/audit", get(team::audit::list))
        .route("/audit/export", get(team::audit::export))
        .route("/session/link", post(team::session::send_link))
        .route(
            "/session",
            get(team::session::ways).post(team::session::sign_in).delete(team::session::sign_out),
        )
        .route("/oidc", get(team::session::oidc))
        .route("/stars/{*id}", put(documents::shortcuts::star).delete(documents::shortcuts::unstar))
        .route("/recent/{*id}", put(documents::shortcuts::opened))
        .route("/copies/{*id}", post(documents::shortcuts::copy))
        .route("/trash", get(documents::trash::list))
        .route("/trash/{id}", delete(documents::trash::purge).get(documents::trash::status))
        .route("/trash/{id}/restore", post(documents::trash::restore))
        .route("/webhooks", get(operations::webhooks::list).post(operations::webhooks::add))
        .route("/webhooks/{id}", delete(operations::webhooks::remove))
        .route("/openapi.json", get(operations::openapi::description))
        .route("/healthz", get(operations::health::healthz))
        .route("/metrics", get(operations::health::metrics))
        .route("/cluster", get(operations::health::cluster))
        .layer(middleware::from_fn_with_state(service.clone(), websocket::handle_misdirected_upgrade))
        .route("/ws/{*id}", get(websocket::upgrade))
        .route("/hocuspocus", get(websocket::hocuspocus))
        .route("/sheets/{*id}", get(sheets::upgrade).layer(Extension(replicas.clone())))
        .route("/changes", get(changes::upgrade).layer(Extension(replicas.clone())))
        .fallback(websocket::fallback)
        .method_not_allowed_fallback(unsupported_method)
        .layer(middleware::from_fn_with_state(replicas.clone(), documents::content::intercept));
    let tools = Extension((api.clone().with_state::<()>(service.clone()), replicas));
    api.route("/mcp", post(mcp::serve).fallback(unsupported_method).layer(tools))
        .layer(middleware::from_fn(conditions::enforce))
        .layer(middleware::from_fn_with_state(service.clone(), origin::check_origin))
        .layer(DefaultBodyLimit::max(HTTP_BODY_BYTES_MAX))
        .layer(middleware::from_fn_with_state(REQUEST_DEADLINE, enforce_timeout))
        .layer(middleware::map_response(web_app::add_security_headers))
        .with_state(service)
}

async fn enforce_timeout(State(deadline): State<Duration>, request: Request, next: Next) -> Response {
    let path = request.uri().path();
    let deadline = if path == "/files" || documents::content::is_file_transfer_path(path) {
        FILE_DEADLINE
    } else {
        deadline
    };
    match timeout(deadline, next.run(request)).await {
        Ok(response) => response,
        Err(_) => HttpError::request_timeout("the request timed out").into_response(),
    }
}

async fn unsupported_method() -> HttpError {
    HttpError::method_not_allowed("method not allowed for this endpoint")
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use axum::http::StatusCode;
    use bytes::Bytes;
    use hyper::service::Service as _;
    use hyper_util::service::TowerToHyperService;

    use super::*;

    #[tokio::test]
    async fn request_times_out_if_body_never_arrives() {
        let layer = middleware::from_fn_with_state(Duration::from_millis(5), enforce_timeout);
        let router = Router::new().route("/", post(|_: Bytes| async {})).layer(layer);
        let body = Body::from_stream(futures_util::stream::pending::<Result<Bytes, std::io::Error>>());
        let request = Request::post("/").body(body).unwrap();
        let response = TowerToHyperService::new(router).call(request).await.unwrap();
        assert_eq!(response.status(), StatusCode::REQUEST_TIMEOUT);
    }
}
