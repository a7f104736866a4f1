//! `/healthz`, `/metrics` and `/cluster`.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use rustidocs_document::cluster::{ClusterReport, ProblemKind};
use rustidocs_runtime::client::Command;
use rustidocs_runtime::time::{Duration, now_ms, timeout};
use serde_json::{Value, json};
use shared::error_code::ErrorCode;
use shared::names::{DEFAULT_WORKSPACE, workspace_key};

use crate::api::http::{Caller, EmptyQuery, GlobalAdmin, HttpError, HttpResult};
use crate::auth::claims::TokenScope;
use crate::auth::{Action, Resource};
use crate::runtime::health::HealthReport;
use crate::runtime::metrics::{SampledMetrics, disk_bytes};
use crate::service::Service;

/// Timeout for optional readings. It keeps the service's own metrics available during a cluster outage, when
/// they are needed most.
const READINGS_MAX: Duration = Duration::from_secs(3);

/// The failure reason shown to unauthorized callers.
const SECRET_REASON: &str =
    "documents cannot be edited or saved right now; use a server-wide token to see details";

/// Returns 200 if this service can save edits to at least one shard, and 503 otherwise. No token is required,
/// so any load balancer can call this endpoint. The `status` is `ok`, `damaged` or `degraded`. Details
/// contain cluster addresses, so they are only shown to global administrators.
///
/// # Errors
///
/// Fails with 503 if the service cannot save any edits, or its replicas are catching up after a start.
#[utoipa::path(get, path = "/healthz", tag = "service", operation_id = "check_health",
    security(()),
    responses((status = 200, description = "The service is saving edits.", body = Object)))]
pub async fn healthz(
    State(service): State<Arc<Service>>,
    _: EmptyQuery,
    caller: Result<Caller, HttpError>,
) -> HttpResult<Json<Value>> {
    let may_know = caller.is_ok_and(|Caller(_, claims, _)| claims.is_global_admin());
    let HealthReport { saved, shard_errors, cluster, is_catching_up, releases } =
        service.health.request_check().await;
    let problems = cluster.problems;
    // The apps show this cause to users whose edits are pending.
    let is_server_down = problems.iter().any(|it| it.kind == ProblemKind::NotResponding);
    let cause = if is_server_down { ErrorCode::ServersDown } else { ErrorCode::Unhealthy };
    let saved = saved.map_err(|error| {
        let causes = problems.iter().filter(|it| it.kind != ProblemKind::NotSaving);
        let reason = causes.fold(format!("{error}."), |reason, it| format!("{reason} {}", it.message));
        HttpError::new(cause.clone(), if may_know { &reason } else { SECRET_REASON })
    })?;
    if is_catching_up {
        return Err(HttpError::new(ErrorCode::Unhealthy, "this server's replicas are still catching up"));
    }

    let versions = match service.history.as_ref().map(|history| history.store.is_unavailable()) {
        Some(false) => "ok",
        Some(true) => "the object store is unavailable",
        None => "off",
    };
    let mut health = json!({
        "status": if problems.is_empty() { "ok" } else { "degraded" },
        "saved": saved.to_string(),
        "versions": versions,
        "unavailable_shards": shard_errors.len(),
    });
    if !shard_errors.is_empty() {
        health["code"] = cause.as_str().into();
    }
    if problems.iter().any(|it| it.kind == ProblemKind::DamagedSlots) {
        health["status"] = "damaged".into();
        health["damage"] = Value::Null;
    }
    if may_know {
        if let Ok(Some(damage)) = timeout(READINGS_MAX, service.corruption_report(&problems)).await {
            health["damage"] = damage.into();
        }
        health["problems"] = json!(problems);
        health["releases"] = json!(releases.releases);
        health["format"] = releases.format.into();
        let age_ms = cluster.last_backup.map(|time| now_ms().saturating_sub(time.as_millis()));
        health["last_backup_age_seconds"] = age_ms.map(|ms| ms / 1_000).into();
    }
    Ok(Json(health))
}

/// Returns metrics in the Prometheus text format. Requires a metrics or full-access token.
///
/// # Errors
///
/// Fails if permission is denied.
#[utoipa::path(get, path = "/metrics", tag = "service", operation_id = "read_metrics",
    responses((status = 200,
        description = "The current metrics.", body = String, content_type = "application/openmetrics-text")))]
pub async fn metrics(Caller(service, claims, _): Caller) -> HttpResult<impl IntoResponse> {
    if claims.scope != TokenScope::Metrics {
        service.auth.authorize(&claims, Action::Operate, Resource::Service).await?;
    }
    let count = service.client.call(Command::new("ZCARD").key(workspace_key(DEFAULT_WORKSPACE)).idempotent());
    let check = timeout(READINGS_MAX, service.health.request_check());
    let (documents, report) = tokio::join!(biased; timeout(READINGS_MAX, count), check);
    // A slow check continues in the background, and the next scrape reports its result.
    let HealthReport { saved, cluster, releases, .. } =
        report.unwrap_or_else(|_| service.health.last_check());
    let text = service.metrics.text(SampledMetrics {
        saved_meaning: saved.map_or_else(|_| "saving is unavailable".to_owned(), |it| it.to_string()),
        documents: documents.ok().and_then(|count| count.ok()?.as_int()?.try_into().ok()),
        room_bytes: service.memory.reserved() as u64,
        disk: service.data.as_deref().and_then(|data| disk_bytes(data).ok()),
        cluster: Some(cluster).filter(|it| !it.machines.is_empty()),
        releases,
    });
    Ok(([(CONTENT_TYPE, crate::runtime::metrics::MEDIA_TYPE)], text))
}

/// Lists the cluster's servers with their slots, replicas and problems, and reports whether the cluster can
/// survive the loss of any single server.
///
/// # Errors
///
/// Fails if the caller is not a global administrator, or no node responds.
#[utoipa::path(get, path = "/cluster", tag = "service", operation_id = "read_cluster",
    responses((status = 200, description = "The status of each machine.", body = ClusterReport)))]
pub async fn cluster(GlobalAdmin(service, ..): GlobalAdmin) -> HttpResult<Json<ClusterReport>> {
    let report = service.health.request_check().await.cluster;
    if report.machines.is_empty() {
        return Err(HttpError::new(ErrorCode::Unhealthy, report.risk.unwrap_or_default()));
    }
    Ok(Json(report))
}
