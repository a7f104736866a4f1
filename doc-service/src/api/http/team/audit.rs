//! `/audit`: searches and exports the audit log.

use axum::Json;
use axum::body::Body;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use futures_util::stream;
use rustidocs_document::api::{Page, Timestamp};
use rustidocs_document::users::member::AuditEntry;
use rustidocs_runtime::client::document::LogId;
use serde::Deserialize;
use serde_json::json;
use shared::limits::PAGE_ITEMS_MAX;
use utoipa::IntoParams;

use crate::api::http::query::Paged;
use crate::api::http::{GlobalAdmin, HttpResult};
use crate::auth::{Action, Resource};
use crate::service::Service;
use crate::store::audit::{AuditFilter, search};
use crate::store::catalog::CatalogError;
use crate::store::paging::PageQuery;

/// The name of the list in cursors.
const LIST: &str = "audit";

const CSV_HEADER: &str = "id,time,action,repeats,name,member,link,from,document,detail\r\n";

/// Query parameters for `GET /audit`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AuditQuery {
    /// Only list the actions of the member or share link with this id.
    user: Option<String>,
    /// Only list actions on the document with this id.
    document: Option<String>,
}

type AuditEntryPage = Page<AuditEntry>;

/// Lists who signed in, and who opened, shared, exported, deleted or restored documents, newest first.
///
/// # Errors
///
/// Fails if the caller is not a global administrator, or the cluster or the object store is unavailable.
#[utoipa::path(get, path = "/audit", tag = "team", operation_id = "list_audit_entries",
    params(AuditQuery, PageQuery),
    responses((status = 200, description = "The audit log entries.", body = AuditEntryPage)))]
pub async fn list(
    GlobalAdmin(service, _, query): GlobalAdmin<Paged<AuditQuery>>,
) -> HttpResult<Json<AuditEntryPage>> {
    let (page, AuditQuery { user, document }) = query.split();
    let filter = AuditFilter { user, document };
    let before = page.log_position(LIST)?;
    let (data, next) =
        search(&service.client, service.history.as_deref(), &filter, before, page.limit()?).await?;
    Ok(Json(Page { data, next_cursor: next.map(|id| page.cursor_at(LIST, &id.to_string())) }))
}

/// Downloads all matching entries as CSV. If reading fails halfway, the connection is closed with an error.
///
/// # Errors
///
/// Fails if the caller is not a global administrator, or the cluster or the object store is unavailable.
#[utoipa::path(get, path = "/audit/export", tag = "team", operation_id = "export_audit", params(AuditQuery),
    responses((status = 200, description = "The audit log entries.", content((String = "text/csv")))))]
pub async fn export(GlobalAdmin(service, claims, query): GlobalAdmin<AuditQuery>) -> HttpResult {
    let filter = AuditFilter { user: query.user, document: query.document };
    let approval = service.auth.authorize(&claims, Action::ExportAuditLog, Resource::Service).await?;
    service.auth.audit.flush(true).await;
    approval.done("audit log").await;
    let (first, next) = csv_page(&service, &filter, None).await?;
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

async fn csv_page(
    service: &Service,
    filter: &AuditFilter,
    before: Option<LogId>,
) -> Result<(String, Option<LogId>), CatalogError> {
    let (entries, next) =
        search(&service.client, service.history.as_deref(), filter, before, PAGE_ITEMS_MAX).await?;
    Ok((entries.into_iter().map(csv_row).collect(), next))
}

fn csv_row(AuditEntry { id, time, action, by, from, document, detail, repeats }: AuditEntry) -> String {
    let time = Timestamp::from_millis(time);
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
