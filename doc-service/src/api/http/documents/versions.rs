//! `/documents/{id}/versions`: list, name, read, compare and restore versions. `…/revert`. They show what was
//! deleted, so all of this needs the role `write`.

use axum::Json;
use axum::body::{Body, to_bytes};
use axum::extract::Query;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use rustidocs_document::history::shapes::{Changes, Reason, VersionList};
use rustidocs_document::people::Author;
use rustidocs_document::people::member::Action;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::time::now_ms;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use shared::limits::{HTTP_BODY_BYTES_MAX, VERSION_NAME_BYTES_MAX, VERSIONS_LISTED_MAX};
use shared::names::DocumentId;
use utoipa::{IntoParams, ToSchema};

use super::DocumentPath;
use super::content::{Conditions, ReadContent, content_wanted, response};
use super::upload::Binary;
use crate::api::http::{HttpError, NoQuery};
use crate::auth::Claims;
use crate::replica::Replicas;
use crate::replica::calls::call::{Task, Write};
use crate::replica::calls::{Call, Problem, changes, reads, versions};
use crate::service::Service;
use crate::store::history::versions::{Marker, Undone};

/// The version in an address.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct VersionPath<'a> {
    /// The id of the version, or `current`.
    pub(crate) version: &'a str,
}

/// Query of the list.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct Page {
    /// The id of the last version of the answer before. Only older ones are listed.
    before: Option<String>,
}

/// Query of the changes.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct Since {
    /// The version to compare with. Without it, all content has its author.
    since: Option<String>,
}

/// Request to take back the edits of one author.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Revert {
    /// The author, as a version names them. A link stands for everybody who has used it.
    author: Author,
    /// The time from which their edits go, Unix milliseconds.
    since: u64,
}

/// The answer to a restore or a revert.
#[derive(Debug, ToSchema)]
#[expect(dead_code, reason = "it only describes the answer")]
struct Restored {
    /// The version just before it. It is missing if nothing has changed.
    undo: Option<String>,
}

/// Request to name the current content.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NewVersion {
    #[schema(example = "Sent to the board", min_length = 1, max_length = 200)]
    name: String,
}

/// A version that was just named.
#[derive(Debug, Serialize, ToSchema)]
struct NamedVersion {
    id: String,
}

/// Lists the versions of a document.
#[utoipa::path(get, path = "/documents/{id}/versions", tag = "versions", operation_id = "list_versions",
    params(DocumentPath, Page), responses((status = 200, description = "The versions.", body = VersionList)))]
pub(crate) async fn list(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    parts: &Parts,
) -> Result<Response, HttpError> {
    let Page { before } = Query::try_from_uri(&parts.uri)?.0;
    let before = before
        .map(|id| id.parse())
        .transpose()
        .map_err(|_| HttpError::bad_request("before is not the id of a version"))?;
    let (history, meta, _turn) =
        (versions::history(service)?, service.info(id).await?, service.turn(claims).await?);
    let mut versions =
        history.timeline(&meta).await?.versions(&meta, before, VERSIONS_LISTED_MAX + 1, now_ms()).await?;
    let more = versions.len() > VERSIONS_LISTED_MAX;
    versions.truncate(VERSIONS_LISTED_MAX);
    Ok(Json(VersionList { versions, more }).into_response())
}

/// Gives the current content a name.
#[utoipa::path(post, path = "/documents/{id}/versions", tag = "versions", operation_id = "name_version",
    params(DocumentPath), request_body = NewVersion,
    responses((status = 201, description = "The version is saved.", body = NamedVersion)))]
pub(crate) async fn name(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    parts: &Parts,
    body: Body,
) -> Result<Response, HttpError> {
    let NewVersion { name } = json(parts, body).await?;
    if name.trim().is_empty() || name.len() > VERSION_NAME_BYTES_MAX || name.contains(char::is_control) {
        return Err(Problem::invalid(format!("a name is one line of 1 to {VERSION_NAME_BYTES_MAX} bytes"))
            .within("/name")
            .into());
    }
    versions::history(service)?;
    service.info(id).await?;
    let marker =
        Marker { version: Some(Reason::Named), label: Some(name), undone: None, author: claims.author() };
    let id = versions::mark(service, id, &marker).await?.to_string();
    Ok((StatusCode::CREATED, Json(NamedVersion { id })).into_response())
}

/// Reads a version, in the formats of the content.
#[utoipa::path(get, path = "/documents/{id}/versions/{version}", tag = "versions", operation_id = "read_version",
    params(DocumentPath, VersionPath, ReadContent), responses((status = 200, description = "The version.", content(
        (String = "text/plain"), (String = "text/markdown"), (String = "text/html"), (String = "text/csv"),
        (String = "text/tab-separated-values"), (Object = "application/json"), (Binary = "application/vnd.yjs.update"),
        (Binary = "application/zip"), (Binary = "application/vnd.openxmlformats-officedocument.wordprocessingml.document"),
        (Binary = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")))))]
pub(crate) async fn read(
    replicas: &Replicas,
    claims: &Claims,
    id: &DocumentId,
    VersionPath { version }: VersionPath<'_>,
    parts: &Parts,
) -> Result<Response, HttpError> {
    let (service, (formats, query)) = (replicas.service(), content_wanted(parts)?);
    let (_, _, document) = versions::state(service, claims, id, version).await?;
    let body = reads::export(service, claims, document, formats, query.sheet).await?;
    super::export::respond(replicas, claims, id, body, query.locale.as_deref(), Some(version)).await
}

/// Tells who has changed what: word by word in a text, and cell by cell in a sheet.
#[utoipa::path(get, path = "/documents/{id}/versions/{version}/changes", tag = "versions",
    params(DocumentPath, VersionPath, Since), responses((status = 200, description = "The changes.", body = Changes)))]
pub(crate) async fn changes(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    VersionPath { version }: VersionPath<'_>,
    parts: &Parts,
) -> Result<Response, HttpError> {
    let Since { since } = Query::try_from_uri(&parts.uri)?.0;
    Ok(Json(changes::changes(service, claims, id, version, since.as_deref()).await?).into_response())
}

/// Brings back the content of a version, as a new edit. The content before it becomes a version.
#[utoipa::path(post, path = "/documents/{id}/versions/{version}/restore", tag = "versions",
    operation_id = "restore_version", params(DocumentPath, VersionPath, Conditions),
    responses((status = 200, description = "The edit is saved.", body = Restored)))]
pub(crate) async fn restore(
    replicas: &Replicas,
    claims: &Claims,
    id: &DocumentId,
    VersionPath { version }: VersionPath<'_>,
    parts: &Parts,
) -> Result<Response, HttpError> {
    Query::<NoQuery>::try_from_uri(&parts.uri).map(drop)?;
    let (after, _, earlier) = versions::state(replicas.service(), claims, id, version).await?;
    let undone = Undone { after: (after.ms, after.sequence), by: None };
    go_back(replicas, claims, id, (Write::Restore(earlier.update), undone), parts).await
}

/// Takes back all that one person or link has done since a time, as a new edit. The work of all others stays.
#[utoipa::path(post, path = "/documents/{id}/revert", tag = "versions", params(DocumentPath), request_body = Revert,
    responses((status = 200, description = "The edit is saved.", body = Restored)))]
pub(crate) async fn revert(
    replicas: &Replicas,
    claims: &Claims,
    id: &DocumentId,
    parts: &Parts,
    body: Body,
) -> Result<Response, HttpError> {
    let Revert { author, since } = json(parts, body).await?;
    let after = since.checked_sub(1).map_or(LogId::START, |ms| LogId { ms, sequence: u64::MAX });
    // Two of these at the same time would both bring back what was deleted.
    let _only = replicas.service().reverts.take(Some(id.to_string())).await;
    let update = changes::revert(replicas.service(), claims, id, author.clone(), after).await?;
    let undone = Undone { after: (after.ms, after.sequence), by: Some(author) };
    go_back(replicas, claims, id, (Write::Revert(update), undone), parts).await
}

async fn go_back(
    replicas: &Replicas,
    claims: &Claims,
    id: &DocumentId,
    (write, undone): (Write, Undone),
    parts: &Parts,
) -> Result<Response, HttpError> {
    let (service, asked) = (replicas.service(), serde_json::to_vec(&undone).unwrap_or_default());
    let call = Conditions::of(parts)?.on(Call::new(claims, None, Task::Write(write))?, parts, &asked)?;
    let answer = replicas.call(id, call).await?;
    let detail = match &undone.by {
        Some(author) => format!("without the edits of {}", author.name.as_deref().unwrap_or("somebody")),
        None => format!("version {}-{}", undone.after.0, undone.after.1),
    };
    versions::mark(
        service,
        id,
        &Marker { undone: Some(undone), author: claims.author(), ..Marker::default() },
    )
    .await?;
    service.auth.audit.record(claims, Action::Restored, Some(id), detail).await;
    Ok(response(answer))
}

async fn json<T: DeserializeOwned>(parts: &Parts, body: Body) -> Result<T, HttpError> {
    Query::<NoQuery>::try_from_uri(&parts.uri).map(drop)?;
    let body = to_bytes(body, HTTP_BODY_BYTES_MAX)
        .await
        .map_err(|_| HttpError::too_large("the body is too long"))?;
    Ok(Json::from_bytes(&body)?.0)
}
