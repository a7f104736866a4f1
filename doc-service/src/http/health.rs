//! `/healthz` and `/metrics`.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use serde_json::{Value, json};

use super::caller::bearer;
use super::{Caller, HttpError, NoQuery};
use crate::auth::Role;
use crate::service::Service;

/// The answer for strangers if something is wrong.
const SECRET_REASON: &str =
    "documents cannot be edited and saved now; ask with a token for everything to learn why";

/// Needs no token, so that every monitor can ask. Returns 200 if every primary has just saved a write, and
/// 503 otherwise. The reason has addresses of the cluster, so only whoever may do everything is told.
///
/// # Errors
///
/// 503: the cluster does not save now.
#[utoipa::path(get, path = "/healthz", tag = "service", security(()),
    responses((status = 200, description = "Edits are saved.", body = Object)))]
pub async fn healthz(
    State(service): State<Arc<Service>>,
    _: NoQuery,
    headers: HeaderMap,
) -> Result<Json<Value>, HttpError> {
    match service.health.ask().await {
        Ok(saved) => Ok(Json(json!({ "status": "ok", "saved": saved.to_string() }))),
        Err(problem) if may_know(&service, &headers).await => Err(HttpError::unavailable(problem)),
        Err(_) => Err(HttpError::unavailable(SECRET_REASON)),
    }
}

async fn may_know(service: &Service, headers: &HeaderMap) -> bool {
    let claims = service.auth.enter(bearer(headers)).await;
    claims.is_ok_and(|claims| service.auth.allow_everywhere(&claims, Role::Admin).is_ok())
}

/// Returns the counters in Prometheus's text format, to whoever may do everything.
///
/// # Errors
///
/// The sender lacks the right.
#[utoipa::path(get, path = "/metrics", tag = "service",
    responses((status = 200, description = "The counters.", body = String, content_type = "application/openmetrics-text")))]
pub async fn metrics(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
) -> Result<impl IntoResponse, HttpError> {
    service.auth.allow_everywhere(&claims, Role::Admin)?;
    let saved = service.health.looks().borrow().clone();
    let text =
        service.metrics.text(&saved.map_or_else(|_| "nothing is saved now".to_owned(), |it| it.to_string()));
    Ok(([(CONTENT_TYPE, crate::metrics::MEDIA_TYPE)], text))
}
