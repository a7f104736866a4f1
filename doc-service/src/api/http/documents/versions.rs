//! `/documents/{id}/versions` and `…/revert`: list, name, read, compare and restore versions. Versions expose
//! deleted content, so all of these endpoints require the `write` role.

use axum::Json;
use axum::body::{Body, to_bytes};
use axum::extract::Query;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::IntoResponse;
use rustidocs_document::history::schema::{Changes, VersionList, VersionReason};
use rustidocs_document::users::Author;
use rustidocs_document::users::member::AuditAction;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::time::now_ms;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use shared::limits::{HTTP_BODY_BYTES_MAX, VERSION_NAME_BYTES_MAX, VERSIONS_LISTED_MAX};
use utoipa::{IntoParams, ToSchema};

use super::content::{ReadContentQuery, WriteConditions, negotiate_content, response};
use super::upload::Binary;
use super::{DocumentPath, DocumentRequest};
use crate::api::http::{EmptyQuery, HttpError, HttpResult};
use crate::replica::calls::call::{ApiTask, WriteOp};
use crate::replica::calls::{ApiCall, Problem, changes, reads, versions};
use crate::store::history::versions::{Marker, RevertedEdits};

/// The version path parameter.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct VersionPath<'a> {
    /// The version id, or `current`.
    pub(crate) version: &'a str,
}

/// Query parameters for listing versions.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct VersionsQuery {
    /// The last version id in the previous response. Only older versions are listed.
    before: Option<String>,
}

/// Query parameters for comparing versions.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ChangesQuery {
    /// The version to compare with. If omitted, authorship is reported for the entire content.
    since: Option<String>,
}

/// Request to revert one author's edits.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Revert {
    /// The author, as shown in the version list. All users of a share link count as one author.
    author: Author,
    /// Revert edits made since this time, in Unix milliseconds.
    since: u64,
}

/// The response to a restore or revert.
#[derive(Debug, ToSchema)]
#[expect(dead_code, reason = "only used for the response schema")]
struct RestoreResult {
    /// The version from just before the operation, which can be restored to undo it. Omitted if nothing
    /// changed.
    undo: Option<String>,
}

/// Request to save the current content as a named version.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CreateVersionRequest {
    #[schema(example = "Sent to the board", min_length = 1, max_length = 200)]
    name: String,
}

/// A newly named version.
#[derive(Debug, Serialize, ToSchema)]
struct NamedVersion {
    id: String,
}

/// Lists the versions of a document.
#[utoipa::path(get, path = "/documents/{id}/versions", tag = "versions", operation_id = "list_versions",
    params(DocumentPath, VersionsQuery),
    responses((status = 200, description = "The list of versions.", body = VersionList)))]
pub(crate) async fn list(asked: DocumentRequest<'_>) -> HttpResult {
    let DocumentRequest { service, claims, id, parts, .. } = asked;
    let VersionsQuery { before } = Query::try_from_uri(&parts.uri)?.0;
    let before = before
        .map(|id| id.parse())
        .transpose()
        .map_err(|_| HttpError::bad_request("`before` must be a version id"))?;
    let (history, meta, _turn) =
        (versions::history(service)?, service.info(id).await?, service.acquire_work_permit(claims).await?);
    let mut versions =
        history.timeline(&meta).await?.versions(&meta, before, VERSIONS_LISTED_MAX + 1, now_ms()).await?;
    let more = versions.len() > VERSIONS_LISTED_MAX;
    versions.truncate(VERSIONS_LISTED_MAX);
    Ok(Json(VersionList { versions, more }).into_response())
}

/// Saves the current content as a named version.
#[utoipa::path(post, path = "/documents/{id}/versions", tag = "versions", operation_id = "name_version",
    params(DocumentPath), request_body = CreateVersionRequest,
    responses((status = 201, description = "The version was saved.", body = NamedVersion)))]
pub(crate) async fn name(asked: DocumentRequest<'_>, body: Body) -> HttpResult {
    let DocumentRequest { service, claims, id, parts, .. } = asked;
    let CreateVersionRequest { name } = read_json(parts, body).await?;
    if name.trim().is_empty() || name.len() > VERSION_NAME_BYTES_MAX || name.contains(char::is_control) {
        return Err(Problem::invalid(format!(
            "the name must be a single line of 1 to {VERSION_NAME_BYTES_MAX} bytes"
        ))
        .with_pointer("/name")
        .into());
    }
    versions::history(service)?;
    service.info(id).await?;
    let marker = Marker {
        version: Some(VersionReason::Named),
        label: Some(name),
        undone: None,
        author: claims.author(),
    };
    let id = versions::create_version(service, id, &marker).await?.to_string();
    Ok((StatusCode::CREATED, Json(NamedVersion { id })).into_response())
}

/// Reads a version in any supported content format.
#[utoipa::path(get, path = "/documents/{id}/versions/{version}", tag = "versions", operation_id = "read_version",
    params(DocumentPath, VersionPath, ReadContentQuery),
    responses((status = 200, description = "The document at this version.", content(
        (String = "text/plain"), (String = "text/markdown"), (String = "text/html"), (String = "text/csv"),
        (String = "text/tab-separated-values"), (Object = "application/json"), (Binary = "application/vnd.yjs.update"),
        (Binary = "application/zip"), (Binary = "application/vnd.openxmlformats-officedocument.wordprocessingml.document"),
        (Binary = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")))))]
pub(crate) async fn read(asked: DocumentRequest<'_>, VersionPath { version }: VersionPath<'_>) -> HttpResult {
    let DocumentRequest { service, claims, id, parts, .. } = asked;
    let (formats, query) = negotiate_content(parts)?;
    if query.root.is_some() {
        return Err(HttpError::bad_request("a root can only be selected in the current document"));
    }
    let (_, _, document) = versions::state(service, claims, id, version).await?;
    let body = reads::export(service, claims, document, formats, query.sheet).await?;
    super::export::respond(asked, body, query.locale.as_deref(), Some(version)).await
}

/// Shows the changes and their authors. Text documents are compared word by word, and spreadsheets cell by
/// cell.
#[utoipa::path(get, path = "/documents/{id}/versions/{version}/changes", tag = "versions",
    params(DocumentPath, VersionPath, ChangesQuery),
    responses((status = 200, description = "The list of changes.", body = Changes)))]
pub(crate) async fn changes(
    asked: DocumentRequest<'_>,
    VersionPath { version }: VersionPath<'_>,
) -> HttpResult {
    let DocumentRequest { service, claims, id, parts, .. } = asked;
    let ChangesQuery { since } = Query::try_from_uri(&parts.uri)?.0;
    Ok(Json(changes::diff_versions(service, claims, id, version, since.as_deref()).await?).into_response())
}

/// Restores a version as a new edit. The previous content is saved as a version.
#[utoipa::path(post, path = "/documents/{id}/versions/{version}/restore", tag = "versions",
    operation_id = "restore_version", params(DocumentPath, VersionPath, WriteConditions),
    responses((status = 200, description = "The edit was saved.", body = RestoreResult)))]
pub(crate) async fn restore(
    asked: DocumentRequest<'_>,
    VersionPath { version }: VersionPath<'_>,
) -> HttpResult {
    let DocumentRequest { service, claims, id, parts, .. } = asked;
    Query::<EmptyQuery>::try_from_uri(&parts.uri).map(drop)?;
    let (after, _, earlier) = versions::state(service, claims, id, version).await?;
    let undone = RevertedEdits { after: (after.ms, after.sequence), by: None };
    roll_back(asked, WriteOp::Restore(earlier.update), undone).await
}

/// Reverts all edits made by one user, or through one share link, since a given time. The revert is applied
/// as a new edit, and other users' work is preserved.
#[utoipa::path(post, path = "/documents/{id}/revert", tag = "versions", params(DocumentPath, WriteConditions),
    request_body = Revert,
    responses((status = 200, description = "The edit was saved.", body = RestoreResult)))]
pub(crate) async fn revert(asked: DocumentRequest<'_>, body: Body) -> HttpResult {
    let DocumentRequest { service, claims, id, parts, .. } = asked;
    let Revert { author, since } = read_json(parts, body).await?;
    let after = since.checked_sub(1).map_or(LogId::START, |ms| LogId { ms, sequence: u64::MAX });
    // Two concurrent reverts would both restore the deleted content.
    let _only = service.reverts.acquire(Some(id.to_string().into())).await;
    let update = changes::revert(service, claims, id, author.clone(), after).await?;
    let undone = RevertedEdits { after: (after.ms, after.sequence), by: Some(author) };
    roll_back(asked, WriteOp::Revert(update), undone).await
}

async fn roll_back(asked: DocumentRequest<'_>, write: WriteOp, undone: RevertedEdits) -> HttpResult {
    let DocumentRequest { replicas, service, claims, id, parts } = asked;
    // The URL is enough to identify a restore, whose position changes if the version is `current`.
    let body = undone.by.as_ref().and_then(|_| serde_json::to_vec(&undone).ok()).unwrap_or_default();
    let conditions = WriteConditions::from_parts(parts)?;
    let call = conditions.apply_to(ApiCall::new(claims, None, ApiTask::Write(write))?, parts, &body)?;
    let answer = replicas.call(id, call).await?;
    let detail = match &undone.by {
        Some(author) => format!("reverted edits by {}", author.name.as_deref().unwrap_or("somebody")),
        None => format!("version {}-{}", undone.after.0, undone.after.1),
    };
    let marker = Marker { undone: Some(undone), author: claims.author(), ..Marker::default() };
    versions::create_version(service, id, &marker).await?;
    service.auth.audit.record(claims, AuditAction::Restored, Some(id), detail).await;
    Ok(response(answer))
}

async fn read_json<T: DeserializeOwned>(parts: &Parts, body: Body) -> HttpResult<T> {
    Query::<EmptyQuery>::try_from_uri(&parts.uri).map(drop)?;
    let body = to_bytes(body, HTTP_BODY_BYTES_MAX)
        .await
        .map_err(|_| HttpError::too_large("the request body is too large"))?;
    Ok(Json::from_bytes(&body)?.0)
}
