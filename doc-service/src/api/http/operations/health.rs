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

use crate::api::http::{Caller, EmptyQuery, HttpError};
use crate::auth::AccessRole;
use crate::auth::claims::TokenScope;
use crate::runtime::cluster_status;
use crate::runtime::metrics::{SampledMetrics, disk_bytes};
use crate::service::Service;

/// How long `/metrics` waits for the cluster. The timeout keeps the service's own metrics available during a
/// cluster outage, when they are needed most.
const READINGS_MAX: Duration = Duration::from_secs(3);

/// The failure reason shown to unauthorized callers.
const SECRET_REASON: &str =
    "documents cannot be edited or saved right now; use a server-wide token to see details";

/// Returns 200 if every primary successfully saves a test write, and 503 otherwise. No token is required, so
/// any monitoring system can call this endpoint. The failure reason contains cluster addresses, so it is only
/// shown to global administrators.
///
/// # Errors
///
/// Fails with 503 if the cluster is currently unable to save edits.
#[utoipa::path(get, path = "/healthz", tag = "service", security(()),
    responses((status = 200, description = "The service is healthy and saving edits.", body = Object)))]
pub async fn healthz(
    State(service): State<Arc<Service>>,
    _: EmptyQuery,
    caller: Result<Caller, HttpError>,
) -> Result<Json<Value>, HttpError> {
    let may_know = caller
        .is_ok_and(|Caller(claims)| service.auth.require_global_role(&claims, AccessRole::Admin).is_ok());
    match service.health.request_check().await {
        Ok(saved) => {
            // Saving edits does not depend on the object store, so an object store outage does not make the
            // service unhealthy.
            let versions = match service.history.as_ref().map(|history| history.store.is_unavailable()) {
                Some(false) => "ok",
                Some(true) => "the object store is unavailable",
                None => "off",
            };
            let mut health = json!({ "status": "ok", "saved": saved.to_string(), "versions": versions });
            if service.health.is_damaged() {
                health["status"] = "damaged".into();
                health["damage"] =
                    if may_know { service.corruption_report().await?.into() } else { Value::Null };
            }
            Ok(Json(health))
        }
        Err(problem) if may_know => Err(HttpError::unavailable(problem)),
        Err(_) => Err(HttpError::unavailable(SECRET_REASON)),
    }
}

/// Returns metrics in the Prometheus text format. Requires a metrics or full-access token.
///
/// # Errors
///
/// Fails if permission is denied.
#[utoipa::path(get, path = "/metrics", tag = "service",
    responses((status = 200,
        description = "The current metrics.", body = String, content_type = "application/openmetrics-text")))]
pub async fn metrics(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: EmptyQuery,
) -> Result<impl IntoResponse, HttpError> {
    if claims.scope != TokenScope::Metrics {
        service.auth.require_global_role(&claims, AccessRole::Admin)?;
    }
    let count = service.client.call(Command::new("ZCARD").key(workspace_key(DEFAULT_WORKSPACE)).idempotent());
    let client = service.client.config();
    let (documents, cluster) = tokio::join!(biased; timeout(READINGS_MAX, count), timeout(READINGS_MAX, cluster_status::report(&client)));
    let saved = service.health.subscribe().borrow().clone();
    let text = service.metrics.text(SampledMetrics {
        saved_meaning: saved.map_or_else(|_| "saving is unavailable".to_owned(), |it| it.to_string()),
        documents: documents.ok().and_then(|count| count.ok()?.as_int()?.try_into().ok()),
        room_bytes: service.memory.reserved() as u64,
        disk: service.data.as_deref().and_then(|data| disk_bytes(data).ok()),
        cluster: cluster.ok().and_then(Result::ok),
    });
    Ok(([(CONTENT_TYPE, crate::runtime::metrics::MEDIA_TYPE)], text))
}

/// Lists the cluster's servers with their slots and replicas, and reports whether the cluster can survive the
/// loss of any single server.
///
/// # Errors
///
/// Fails if the caller is not a global administrator, or no node responds.
#[utoipa::path(get, path = "/cluster", tag = "service",
    responses((status = 200, description = "The status of each machine.", body = ClusterReport)))]
pub async fn cluster(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: EmptyQuery,
) -> Result<Json<ClusterReport>, HttpError> {
    service.auth.require_global_role(&claims, AccessRole::Admin)?;
    cluster_status::report(&service.client.config()).await.map(Json).map_err(HttpError::unavailable)
}
