//! `/documents/{id}/revisions` and `…/revert`: list, name, read, compare and restore revisions. They
//! expose deleted content, so all of these endpoints require the `write` role.

use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::IntoResponse;
use rustidocs_document::api::{Page, Timestamp};
use rustidocs_document::history::schema::{Changes, HistoryEntry, HistoryReason};
use rustidocs_document::users::Author;
use rustidocs_runtime::client::document::LogId;
use serde::{Deserialize, Serialize};
use shared::limits::VERSION_NAME_BYTES_MAX;
use utoipa::{IntoParams, ToSchema};

use super::content::ReadContentQuery;
use super::request::{DocumentRequest, Editor, HistoryReader, VersionRestorer};
use super::upload::Binary;
use super::{DocumentPath, response};
use crate::api::http::layers::conditions::WriteConditions;
use crate::api::http::query::Paged;
use crate::api::http::{HttpError, HttpResult, JsonObject, PathParam, RequestBody};
use crate::replica::calls::call::WriteOp;
use crate::replica::calls::{Problem, changes, reads, versions};
use crate::store::history::versions::{Marker, RevertedEdits};
use crate::store::paging::PageQuery;

/// The revision path parameter.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct RevisionPath {
    /// A revision from the history, an `ETag`, a response or an event, or `current`.
    revision: String,
}

/// The name of the list in cursors.
const LIST: &str = "revisions";

type HistoryEntryPage = Page<HistoryEntry>;

/// Query parameters for comparing revisions.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ChangesQuery {
    /// The earlier revision to compare with. If omitted, authorship is reported for the entire content.
    base: Option<String>,
}

/// Request to revert one author's edits.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Revert {
    /// The author, as shown in the history. All users of a share link count as one author.
    author: Author,
    /// Revert edits made since this time.
    since: Timestamp,
}

/// The response to a restore or revert.
#[derive(Debug, ToSchema)]
#[expect(dead_code, reason = "only used for the response schema")]
struct RestoreResult {
    /// The revision from just before the operation, which can be restored to undo it. Omitted if nothing
    /// changed.
    undo: Option<String>,
}

/// Request to save the current content in the history under a name.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NameRevisionRequest {
    #[schema(example = "Sent to the board", min_length = 1, max_length = 200)]
    name: String,
}

/// A newly named revision.
#[derive(Debug, Serialize, ToSchema)]
struct NamedRevision {
    revision: String,
}

/// Lists the revisions in a document's history, newest first.
#[utoipa::path(get, path = "/documents/{id}/revisions", tag = "history", operation_id = "list_revisions",
    params(DocumentPath, PageQuery),
    responses((status = 200, description = "A page of the history.", body = HistoryEntryPage)))]
pub(crate) async fn list(HistoryReader(request, query): HistoryReader<Paged>) -> HttpResult {
    let DocumentRequest { service, claims, id, .. } = &request;
    let page = query.page().within(id.as_str());
    let limit = page.limit()?;
    let before = page.log_position(LIST)?;
    let entries = versions::list(service, claims, id, before, limit + 1).await?;
    Ok(Json(page.cut_page(LIST, entries, |last, _| last.revision.clone())?).into_response())
}

/// Saves the current content in the history under a name.
#[utoipa::path(post, path = "/documents/{id}/revisions", tag = "history", operation_id = "name_revision",
    params(DocumentPath), request_body = NameRevisionRequest,
    responses((status = 201, description = "The revision was named.", body = NamedRevision)))]
pub(crate) async fn name(Editor(mut request, _): Editor, body: RequestBody) -> HttpResult {
    let NameRevisionRequest { name } = request.receive(body).await?.parse_json()?;
    let DocumentRequest { service, claims, id, .. } = &request;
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
        version: Some(HistoryReason::Named),
        label: Some(name),
        undone: None,
        author: claims.author(),
    };
    let revision = versions::create_version(service, id, &marker).await?.to_string();
    Ok((StatusCode::CREATED, Json(NamedRevision { revision })).into_response())
}

/// Reads a revision in any supported content format.
#[utoipa::path(get, path = "/documents/{id}/revisions/{revision}", tag = "history", operation_id = "read_revision",
    params(DocumentPath, RevisionPath, ReadContentQuery),
    responses((status = 200, description = "The document at this revision.", content(
        (String = "text/plain"), (String = "text/markdown"), (String = "text/html"), (String = "text/csv"),
        (String = "text/tab-separated-values"), (Object = "application/json"), (Binary = "application/vnd.yjs.update"),
        (Binary = "application/zip"), (Binary = "application/vnd.openxmlformats-officedocument.wordprocessingml.document"),
        (Binary = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")))))]
pub(crate) async fn read(
    HistoryReader(request, query): HistoryReader<ReadContentQuery>,
    path: PathParam<RevisionPath>,
) -> HttpResult {
    let Path(RevisionPath { revision }) = &path?;
    let DocumentRequest { service, claims, id, .. } = &request;
    let formats = query.formats(&request.parts.headers)?;
    if query.root.is_some() {
        return Err(HttpError::bad_request("a root can only be selected in the current document"));
    }
    let (_, _, document) = versions::state(service, claims, id, revision).await?;
    let body = reads::export(service, claims, document, formats, query.sheet).await?;
    super::export::respond(&request, body, query.locale.as_deref(), Some(revision)).await
}

/// Shows the changes and their authors. Text documents are compared word by word, and spreadsheets cell by
/// cell.
#[utoipa::path(get, path = "/documents/{id}/revisions/{revision}/changes", tag = "history",
    operation_id = "list_changes", params(DocumentPath, RevisionPath, ChangesQuery),
    responses((status = 200, description = "The list of changes.", body = Changes)))]
pub(crate) async fn changes(
    HistoryReader(request, ChangesQuery { base }): HistoryReader<ChangesQuery>,
    path: PathParam<RevisionPath>,
) -> HttpResult {
    let Path(RevisionPath { revision }) = &path?;
    let DocumentRequest { service, claims, id, .. } = &request;
    Ok(Json(changes::diff_versions(service, claims, id, revision, base.as_deref()).await?).into_response())
}

/// Restores a revision as a new edit. The previous content stays in the history.
#[utoipa::path(post, path = "/documents/{id}/revisions/{revision}/restore", tag = "history",
    operation_id = "restore_revision", params(DocumentPath, RevisionPath, WriteConditions),
    responses((status = 200, description = "The edit was saved.", body = RestoreResult)))]
pub(crate) async fn restore(
    VersionRestorer(request, _): VersionRestorer,
    path: PathParam<RevisionPath>,
) -> HttpResult {
    let Path(RevisionPath { revision }) = &path?;
    let DocumentRequest { service, claims, id, .. } = &request;
    let (after, _, earlier) = versions::state(service, claims, id, revision).await?;
    let undone = RevertedEdits { after: (after.ms, after.sequence), by: None };
    roll_back(&request, WriteOp::Restore(earlier.update), undone).await
}

/// Reverts all edits made by one user, or through one share link, since a given time. The revert is applied
/// as a new edit, and other users' work is preserved.
#[utoipa::path(post, path = "/documents/{id}/revert", tag = "history", operation_id = "revert_edits",
    params(DocumentPath, WriteConditions),
    request_body = Revert,
    responses((status = 200, description = "The edit was saved.", body = RestoreResult)))]
pub(crate) async fn revert(
    VersionRestorer(mut request, _): VersionRestorer,
    body: RequestBody,
) -> HttpResult {
    let JsonObject(Revert { author, since }) = request.receive(body).await?.parse_json()?;
    let after = since.as_millis().checked_sub(1).map_or(LogId::START, |ms| LogId { ms, sequence: u64::MAX });
    let undone = RevertedEdits { after: (after.ms, after.sequence), by: Some(author) };
    roll_back(&request, WriteOp::Revert(None), undone).await
}

async fn roll_back(request: &DocumentRequest, write: WriteOp, undone: RevertedEdits) -> HttpResult {
    let DocumentRequest { id, approval, .. } = request;
    // The URL is enough to identify a restore, whose position changes if the revision is `current`.
    let body = undone.by.as_ref().and_then(|_| serde_json::to_vec(&undone).ok()).unwrap_or_default();
    let mut call = request.write_call(write, None, &body)?;
    call.options.undone = Some(undone.clone());
    let answer = request.replicas.call(id, call).await?;

    let detail = match &undone.by {
        Some(author) => format!("reverted edits by {}", author.shown_name("somebody")),
        None => format!("version {}-{}", undone.after.0, undone.after.1),
    };
    approval.done(detail).await;
    Ok(response(answer))
}
