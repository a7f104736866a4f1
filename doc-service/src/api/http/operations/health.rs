//! `/healthz`, `/metrics` and `/cluster`.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use rustidocs_document::cluster::ClusterReport;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::time::{Duration, timeout};
use serde_json::{Value, json};
use shared::names::{DEFAULT_WORKSPACE, workspace_key};

use crate::api::http::{Caller, HttpError, NoQuery};
use crate::auth::Role;
use crate::auth::claims::Scope;
use crate::runtime::metrics::{Readings, disk_bytes};
use crate::runtime::survey;
use crate::service::Service;

/// Longest time for which `/metrics` waits for the cluster. Its own counters matter most when that is away.
const READINGS_MAX: Duration = Duration::from_secs(3);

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
    caller: Result<Caller, HttpError>,
) -> Result<Json<Value>, HttpError> {
    let may_know =
        caller.is_ok_and(|Caller(claims)| service.auth.allow_everywhere(&claims, Role::Admin).is_ok());
    match service.health.ask().await {
        Ok(saved) => {
            // Edits are saved without the object store, so this is no reason to take the service away.
            let versions = match service.history.as_ref().map(|history| history.store.is_away()) {
                Some(false) => "ok",
                Some(true) => "the object store is away",
                None => "off",
            };
            let mut health = json!({ "status": "ok", "saved": saved.to_string(), "versions": versions });
            if service.health.is_damaged() {
                health["status"] = "damaged".into();
                health["damage"] = if may_know { service.damage().await?.into() } else { Value::Null };
            }
            Ok(Json(health))
        }
        Err(problem) if may_know => Err(HttpError::unavailable(problem)),
        Err(_) => Err(HttpError::unavailable(SECRET_REASON)),
    }
}

/// Returns the counters in Prometheus's text format, to a token for them or for everything.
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
    if claims.scope != Scope::Metrics {
        service.auth.allow_everywhere(&claims, Role::Admin)?;
    }
    let count = service.client.call(Command::new("ZCARD").key(workspace_key(DEFAULT_WORKSPACE)).idempotent());
    let client = service.client.config();
    let (documents, cluster) =
        tokio::join!(biased; timeout(READINGS_MAX, count), timeout(READINGS_MAX, survey::report(&client)));
    let saved = service.health.looks().borrow().clone();
    let text = service.metrics.text(Readings {
        saved_meaning: saved.map_or_else(|_| "nothing is saved now".to_owned(), |it| it.to_string()),
        documents: documents.ok().and_then(|count| count.ok()?.as_int()?.try_into().ok()),
        room_bytes: service.memory.reserved() as u64,
        disk: service.data.as_deref().and_then(|data| disk_bytes(data).ok()),
        cluster: cluster.ok().and_then(Result::ok),
    });
    Ok(([(CONTENT_TYPE, crate::runtime::metrics::MEDIA_TYPE)], text))
}

/// Returns the machines with their slots and replicas, and whether any one of them may die.
///
/// # Errors
///
/// The sender is no administrator of everything, or no node answers.
#[utoipa::path(get, path = "/cluster", tag = "service",
    responses((status = 200, description = "The machines.", body = ClusterReport)))]
pub async fn cluster(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
) -> Result<Json<ClusterReport>, HttpError> {
    service.auth.allow_everywhere(&claims, Role::Admin)?;
    survey::report(&service.client.config()).await.map(Json).map_err(HttpError::unavailable)
}
