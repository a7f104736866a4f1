//! `/audit`: searches and exports the audit log.

use axum::Json;
use axum::body::Body;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use futures_util::stream;
use rustidocs_document::users::member::{AuditAction, AuditEntry};
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::time::Duration;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::{IntoParams, ToSchema};

use crate::api::http::{Caller, HttpError, HttpResult};
use crate::auth::{AccessRole, Claims};
use crate::service::Service;
use crate::store::audit::{AuditFilter, search};
use crate::store::catalog::CatalogError;

const CSV_HEADER: &str = "id,time,action,repeats,name,member,link,from,document,detail\r\n";

/// Query parameters for `GET /audit`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AuditQuery {
    /// The `next` value of the previous response, or an entry id. Only older entries are listed.
    before: Option<String>,
    /// Only list the actions of the member or share link with this id.
    user: Option<String>,
    /// Only list actions on the document with this id.
    document: Option<String>,
}

/// One page of the audit log.
#[derive(Debug, Serialize, ToSchema)]
pub struct AuditList {
    /// The entries, newest first. With a filter, a page can be empty even though there are more.
    entries: Vec<AuditEntry>,
    /// True if there may be older entries.
    more: bool,
    /// The value of `before` for the next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<String>,
}

/// Lists who signed in, and who opened, shared, exported, deleted or restored documents.
///
/// # Errors
///
/// Fails if the caller is not a global administrator, or the cluster or the object store is unavailable.
#[utoipa::path(get, path = "/audit", tag = "rights", operation_id = "audit", params(AuditQuery),
    responses((status = 200, description = "The audit log entries.", body = AuditList)))]
pub async fn list(Caller(service, claims, query): Caller<AuditQuery>) -> HttpResult<Json<AuditList>> {
    let (filter, before) = authorize(&service, &claims, query)?;
    let (entries, next) = search(&service.client, service.history.as_deref(), &filter, before).await?;
    Ok(Json(AuditList { entries, more: next.is_some(), next: next.map(|id| id.to_string()) }))
}

/// Downloads all matching entries as CSV. If reading fails halfway, the connection is closed with an error.
///
/// # Errors
///
/// Fails if the caller is not a global administrator, or the cluster or the object store is unavailable.
#[utoipa::path(get, path = "/audit/export", tag = "rights", operation_id = "export_audit", params(AuditQuery),
    responses((status = 200, description = "The audit log entries.", content((String = "text/csv")))))]
pub async fn export(Caller(service, claims, query): Caller<AuditQuery>) -> HttpResult {
    let (filter, before) = authorize(&service, &claims, query)?;
    service.auth.audit.flush(true).await;
    service.auth.audit.record(&claims, AuditAction::Exported, None, "audit log").await;
    let (first, next) = csv_page(&service, &filter, before).await?;
    let rest = stream::try_unfold(next, move |before| {
        let (service, filter) = (service.clone(), filter.clone());
        async move {
            match before {
                Some(_) => csv_page(&service, &filter, before).await.map(Some),
                None => Ok(None),
            }
        }
    });
    let all = stream::StreamExt::chain(stream::iter([Ok(format!("{CSV_HEADER}{first}"))]), rest);
    let file = "attachment; filename=\"audit-log.csv\"";
    let headers = [(CONTENT_TYPE, "text/csv; charset=utf-8"), (CONTENT_DISPOSITION, file)];
    Ok((headers, Body::from_stream(all)).into_response())
}

fn authorize(
    service: &Service,
    claims: &Claims,
    query: AuditQuery,
) -> HttpResult<(AuditFilter, Option<LogId>)> {
    service.auth.require_global_role(claims, AccessRole::Admin)?;
    let AuditQuery { before, user, document } = query;
    let before = before.map(|id| id.parse().ok().filter(|id| *id > LogId::START));
    let before =
        before.map(|id| id.ok_or_else(|| HttpError::bad_request("`before` must be an audit log entry id")));
    Ok((AuditFilter { user, document }, before.transpose()?))
}

async fn csv_page(
    service: &Service,
    filter: &AuditFilter,
    before: Option<LogId>,
) -> Result<(String, Option<LogId>), CatalogError> {
    let (entries, next) = search(&service.client, service.history.as_deref(), filter, before).await?;
    Ok((entries.into_iter().map(csv_row).collect(), next))
}

fn csv_row(AuditEntry { id, time, action, by, from, document, detail, repeats }: AuditEntry) -> String {
    let time = humantime::format_rfc3339_millis(std::time::UNIX_EPOCH + Duration::from_millis(time));
    let (action, repeats) = (json!(action).as_str().map(String::from), repeats.map(|it| it.to_string()));
    let fields = [
        Some(id),
        Some(time.to_string()),
        action,
        repeats,
        by.name,
        by.id,
        by.link,
        Some(from),
        document,
        Some(detail),
    ];
    let quoted = fields.map(Option::unwrap_or_default).map(|field| {
        // Users choose names and titles, which a spreadsheet app must not run as formulas.
        let guard = if field.trim_start().starts_with(['=', '+', '-', '@']) { "'" } else { "" };
        format!("\"{guard}{}\"", field.replace('"', "\"\""))
    });
    quoted.join(",") + "\r\n"
}
