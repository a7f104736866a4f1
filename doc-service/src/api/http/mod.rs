//! HTTP: documents, health, metrics, and the upgrade to WebSocket.
//!
//! # Layout
//!
//! - [`websocket`]: `/ws/{ID}`: upgrades a request to a WebSocket that joins a room. [`sheets`]:
//!   `/sheets/{ID}`: the same for a browser that shows a sheet. `/hocuspocus`: for HocuspocusProvider.
//! - `changes`: `/changes`: notifications for the apps.
//! - [`page`]: `/`, `/d/{ID}`: the application in the browser.
//! - [`documents`]: documents and their content. [`team`]: users and permissions.
//! - [`operations`]: health, metrics, webhooks and the API description.
//! - [`caller`]: the token of a request. [`origin`]: pages of other origins.
//! - [`query`]: parameters in addresses. [`error`]: answers to failed requests.

pub mod caller;
mod changes;
pub mod documents;
pub mod error;
pub mod operations;
pub mod origin;
pub mod page;
pub mod query;
pub mod sheets;
pub mod team;
pub mod websocket;

use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, Request, State};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{delete, get, patch, post, put};
use axum::{Extension, Router};
pub use caller::Caller;
pub use error::HttpError;
pub use query::NoQuery;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::{FILE_BYTES_MAX, HTTP_BODY_BYTES_MAX};

use crate::replica::Replicas;

/// Time limit for a request, from its head to its answer, including the arrival of its body. It does not
/// apply to WebSockets, as they are answered at once.
const REQUEST_DEADLINE: Duration = Duration::from_secs(30);

/// The same for a file that becomes a document. Each of its steps has a limit of its own. With a
/// shorter limit, a person would read that nothing was done, and find the document later.
const FILE_DEADLINE: Duration = Duration::from_secs(120);

/// Routes of the service.
pub fn router(replicas: Arc<Replicas>) -> Router {
    let service = replicas.service().clone();
    let one = get(documents::export::read).patch(documents::rename).delete(documents::delete);
    Router::new()
        .route("/", get(page::page))
        .route("/d/{*id}", get(page::page))
        .route("/assets/{name}", get(page::asset))
        .route("/service-worker.js", get(page::service_worker))
        .route("/licences", get(page::licences))
        .route("/help", get(operations::help::text))
        .route("/documents", get(documents::list).post(documents::create))
        // The name of a document may contain slashes, as in `project/42/page`.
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
        .route("/sharing/{*id}", put(team::members::share))
        .route("/members", get(team::members::list).post(team::members::add))
        .route("/members/{id}", patch(team::members::change).delete(team::members::remove))
        .route("/members/{id}/invitations", post(team::members::invite))
        .route("/audit", get(team::members::audit))
        .route(
            "/session",
            get(team::session::ways).post(team::session::sign_in).delete(team::session::sign_out),
        )
        .route("/oidc", get(team::session::oidc))
        .route("/stars/{*id}", put(documents::shortcuts::star).delete(documents::shortcuts::unstar))
        .route("/recent/{*id}", put(documents::shortcuts::opened))
        .route("/copies/{*id}", post(documents::shortcuts::copy))
        .route("/trash", get(documents::trash::list))
        .route("/trash/{id}", delete(documents::trash::purge))
        .route("/trash/{id}/restore", post(documents::trash::restore))
        .route("/webhooks", get(operations::webhooks::list).post(operations::webhooks::add))
        .route("/webhooks/{id}", delete(operations::webhooks::remove))
        .route("/openapi.json", get(operations::openapi::description))
        .route("/healthz", get(operations::health::healthz))
        .route("/metrics", get(operations::health::metrics))
        .route("/cluster", get(operations::health::cluster))
        .layer(middleware::from_fn_with_state(service.clone(), websocket::elsewhere))
        .route("/ws/{*id}", get(websocket::upgrade))
        .route("/hocuspocus", get(websocket::hocuspocus))
        .route("/sheets/{*id}", get(sheets::upgrade).layer(Extension(replicas.clone())))
        .route("/changes", get(changes::upgrade).layer(Extension(replicas.clone())))
        .fallback(websocket::nowhere)
        .method_not_allowed_fallback(not_that)
        .layer(middleware::from_fn_with_state(replicas, documents::content::intercept))
        .layer(middleware::from_fn_with_state(service.clone(), origin::guard))
        .layer(DefaultBodyLimit::max(HTTP_BODY_BYTES_MAX))
        .layer(middleware::from_fn_with_state(REQUEST_DEADLINE, in_time))
        .layer(middleware::map_response(page::guard))
        .with_state(service)
}

async fn in_time(State(deadline): State<Duration>, request: Request, next: Next) -> Response {
    let path = request.uri().path();
    let deadline =
        if path == "/files" || documents::content::is_content(path) { FILE_DEADLINE } else { deadline };
    match timeout(deadline, next.run(request)).await {
        Ok(response) => response,
        Err(_) => HttpError::too_slow("the request did not arrive or finish in time").into_response(),
    }
}

async fn not_that() -> HttpError {
    HttpError::method_not_allowed("this cannot be done at this address")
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
    async fn a_body_that_never_comes_is_not_waited_for() {
        let layer = middleware::from_fn_with_state(Duration::from_millis(5), in_time);
        let router = Router::new().route("/", post(|_: Bytes| async {})).layer(layer);
        let body = Body::from_stream(futures_util::stream::pending::<Result<Bytes, std::io::Error>>());
        let request = Request::post("/").body(body).unwrap();
        let response = TowerToHyperService::new(router).call(request).await.unwrap();
        assert_eq!(response.status(), StatusCode::REQUEST_TIMEOUT);
    }
}
